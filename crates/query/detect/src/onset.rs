//! Finds the start of a known leak in one process.
//!
//! A ramp through a whole life misses the start by hours, because the pace of a leak changes with the load. The search
//! therefore reads only a window around it, and moves that back while the level grows from its beginning. It knows the
//! stacks and about their pace, so it also sees a growth that is too short or too small to be a finding itself.
//!
//! In one window, the levels 5 6 7 8 9 mean [`Onset::Earlier`], 5 5 5 6 7 mean [`Onset::At`], and 5 5 5 5 5 mean
//! [`Onset::Absent`].

use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::history::History;
use crate::leaks::Leak;
use crate::lives::ProcessLifetime;
use crate::ramp::relative_loads;
use crate::statistics::median;
use crate::trend::Level;

/// A window has this time, or a fifth of a longer life.
const MIN_WINDOW_MS: i64 = 6 * HOUR_MS;
/// Maximum number of windows that are read.
const MAX_WINDOWS: usize = 4;
/// A window with fewer cells gives no answer.
const MIN_POINTS: usize = 4;
/// The number of starts that are tried within a window, and before it. In six hours, they are five minutes apart.
const STARTS: i32 = 72;
/// The pace can differ from the known one by this factor, as between night and day. That many paces are tried to each
/// side.
const MAX_PACE: f64 = 2.0;
const PACES: i32 = 10;
/// A start within the window must fit better by this factor than no growth, and than growth all the time. It has one
/// more parameter, so it always fits a little better. A growth by 20 MiB in the last two hours has a start if the level
/// varies by 8 MiB, but not if it varies by 12.
const MIN_ADVANTAGE: f64 = 1.3;
/// A start counts as an end of the window if it is this near to it, plus the time in which the leak adds this part to
/// the level. A leak of 10 MiB an hour in a place of 50 MiB has a margin of 45 minutes.
const MARGIN_MS: i64 = 15 * MINUTE_MS;
const DRIFT: f64 = 0.1;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Onset {
    /// It grows from the start.
    Earlier,
    At(i64),
    Absent,
}

/// Returns when a known leak began in a life. The search goes back from about a time. Returns `None` if
/// there is too little data.
pub(crate) async fn onset<H: History>(
    history: &H,
    common_caller: Option<&str>,
    life: &ProcessLifetime,
    leak: &Leak,
    around_ms: i64,
) -> Result<Option<Onset>, H::Error> {
    let scope = &life.scope;
    let length_ms = MIN_WINDOW_MS.max(scope.length() / 5);
    let mut from_ms = (around_ms - length_ms / 2).min(scope.until_ms - length_ms).max(scope.from_ms);
    let mut growing_since_ms = None;
    for _ in 0..MAX_WINDOWS {
        let window = scope.during(from_ms, scope.until_ms.min(from_ms + length_ms));
        let levels = life.levels(history, common_caller, &window).await?;
        match fit(&levels.of(&leak.function), &levels.without(&[leak.function.as_str()]), leak.ramp.slope) {
            Some(Onset::Earlier) if from_ms > scope.from_ms => growing_since_ms = Some(from_ms),
            Some(Onset::Absent) | None if growing_since_ms.is_some() => return Ok(growing_since_ms.map(Onset::At)),
            found => return Ok(found),
        }
        from_ms = (from_ms - length_ms / 2).max(scope.from_ms);
    }
    Ok(Some(Onset::Earlier))
}

#[derive(Debug, Clone, Copy)]
struct Fit {
    start_ms: f64,
    /// The level without the growth, at the first point.
    base: f64,
    /// The sum of the absolute deviations, on which a spike has little effect. An unusual pace increases it.
    error: f64,
}

/// Finds the onset in one window. `others` are the levels of the other stacks, and `slope` is that of the known leak.
fn fit(points: &[Level], others: &[f64], slope: f64) -> Option<Onset> {
    if points.len() < MIN_POINTS {
        return None;
    }
    let first_ms = points[0].time_ms;
    let last_ms = points[points.len() - 1].time_ms;
    // The part that does not grow is constant, or follows the other stacks.
    let loads = [vec![1.0; points.len()], relative_loads(others).collect()];
    let start_ms = |start: i32| first_ms + (last_ms - first_ms) * f64::from(start) / f64::from(STARTS);
    let fit_at = |start: i32| best_with_start(points, &loads, slope, start_ms(start));
    let earlier = best((-STARTS..=0).filter_map(fit_at))?;
    let absent = fit_at(STARTS)?;
    let found = best([earlier].into_iter().chain((1..STARTS).filter_map(fit_at)).chain([absent]))?;

    let margin_ms = MARGIN_MS as f64 + DRIFT * found.base / slope;
    let may_be_earlier = earlier.error <= MIN_ADVANTAGE * found.error || found.start_ms <= first_ms + margin_ms;
    let may_be_absent = absent.error <= MIN_ADVANTAGE * found.error || found.start_ms >= last_ms - margin_ms;
    Some(if !may_be_earlier && !may_be_absent {
        Onset::At(found.start_ms as i64)
    } else if may_be_earlier && (!may_be_absent || earlier.error < absent.error) {
        Onset::Earlier
    } else {
        Onset::Absent
    })
}

/// Tries all paces with all loads.
fn best_with_start(points: &[Level], loads: &[Vec<f64>], slope: f64, start_ms: f64) -> Option<Fit> {
    let mut fits = Vec::new();
    for step in -PACES..=PACES {
        let pace = MAX_PACE.powf(f64::from(step) / f64::from(PACES));
        let growth = |point: &Level| pace * slope * (point.time_ms - start_ms).max(0.0);
        let without_growth = Vec::from_iter(points.iter().map(|point| point.value - growth(point)));
        for load in loads {
            let pairs = without_growth.iter().zip(load);
            let base = median(pairs.clone().map(|(value, load)| value / load))?.max(0.0);
            let error: f64 = pairs.map(|(value, load)| (value - base * load).abs()).sum();
            fits.push(Fit { start_ms, base, error: error * pace.max(1.0 / pace) });
        }
    }
    best(fits.into_iter())
}

fn best(fits: impl Iterator<Item = Fit>) -> Option<Fit> {
    fits.min_by(|a, b| a.error.total_cmp(&b.error))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fits six hours of a level. The known pace is 10 in an hour.
    fn onset_of(level: impl Fn(f64) -> f64, others: impl Fn(f64) -> f64) -> Option<Onset> {
        let hours = (0..=18).map(|n| f64::from(n) / 3.0);
        let points =
            Vec::from_iter(hours.clone().map(|hours| Level { time_ms: hours * HOUR_MS as f64, value: level(hours) }));
        fit(&points, &hours.map(others).collect::<Vec<_>>(), 10.0 / HOUR_MS as f64)
    }

    #[test]
    fn the_start_is_found_at_another_pace_and_despite_a_spike() {
        let level = |hours: f64| 50.0 + 20.0 * (hours - 2.5).max(0.0) + if hours == 1.0 { 40.0 } else { 0.0 };
        assert_eq!(onset_of(level, |_| 1.0), Some(Onset::At(150 * MINUTE_MS)));
    }

    #[test]
    fn growth_with_the_load_is_absent_and_growth_beside_it_is_not() {
        let load = |hours: f64| 1.0 + 0.03 * hours * hours;
        assert_eq!(onset_of(|hours| 50.0 * load(hours), load), Some(Onset::Absent));
        assert_eq!(onset_of(|hours| 50.0 * load(hours) + 10.0 * hours, load), Some(Onset::Earlier));
        assert_eq!(onset_of(|_| 0.0, load), Some(Onset::Absent));
    }

    #[test]
    fn a_start_within_the_margin_of_a_window_is_at_its_end() {
        let starting = |start: f64| onset_of(|hours| 50.0 + 10.0 * (hours - start).max(0.0), |_| 1.0);
        assert_eq!([0.5, 1.0, 5.5].map(starting), [Onset::Earlier, Onset::At(HOUR_MS), Onset::Absent].map(Some));
    }

    #[test]
    fn a_start_must_fit_clearly_better_than_no_growth() {
        let varying_by = |amount: f64| {
            let variation = |hours: f64| [0.0, amount, -amount][(3.0 * hours).round() as usize % 3];
            onset_of(|hours| 50.0 + 10.0 * (hours - 4.0).max(0.0) + variation(hours), |_| 1.0)
        };
        // Without growth, the errors are 1.42 and 1.23 times as large.
        assert_eq!([8.0, 12.0].map(varying_by), [Onset::At(4 * HOUR_MS), Onset::Absent].map(Some));
    }
}
