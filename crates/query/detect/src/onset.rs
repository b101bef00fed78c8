//! Finds the start of a known growth in one process.
//!
//! A line through a whole life misses the start by hours, because the pace of a leak changes with the load. The search
//! therefore reads only the hours around it. It knows the stacks and about their pace, so it also sees a growth that is
//! too short or too small to be a finding itself.

use flamestore_model::time::{HOUR_MS, MINUTE_MS};

use crate::history::History;
use crate::leaks::Leak;
use crate::levels::GaugeReadings;
use crate::lives::ProcessLifetime;
use crate::statistics::median;

/// The minimum time that one fit reads, and the maximum number of fits.
const MIN_WINDOW_MS: i64 = 6 * HOUR_MS;
const MAX_WINDOWS: usize = 4;
const MIN_POINTS: usize = 4;
/// The number of starts that are tried within a window, and before it.
const STARTS: i32 = 72;
/// The pace can differ from the known one by this factor, in this many steps to each side.
const MAX_PACE: f64 = 2.0;
const PACES: i32 = 10;
/// A start within the window must fit better by this factor than no growth, and than growth all the time.
const MIN_ADVANTAGE: f64 = 1.3;
/// A start is at an end of the window if this time, or a drift by this part of the level, explains the difference.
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
    let (scope, mut growing_ms) = (&life.scope, None);
    let length = MIN_WINDOW_MS.max(scope.length() / 5);
    let mut from_ms = (around_ms - length / 2).min(scope.until_ms - length).max(scope.from_ms);
    for _ in 0..MAX_WINDOWS {
        let window = scope.during(from_ms, scope.until_ms.min(from_ms + length));
        let levels = GaugeReadings::read(history, common_caller, &life.timeline, &window).await?;
        match fit(&levels.of(&leak.function), &levels.without(&[leak.function.as_str()]), leak.ramp.slope) {
            Some(Onset::Earlier) if from_ms > scope.from_ms => growing_ms = Some(from_ms),
            Some(Onset::Absent) | None if growing_ms.is_some() => return Ok(growing_ms.map(Onset::At)),
            found => return Ok(found),
        }
        from_ms = (from_ms - length / 2).max(scope.from_ms);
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

fn best(fits: impl Iterator<Item = Fit>) -> Option<Fit> {
    fits.min_by(|a, b| a.error.total_cmp(&b.error))
}

/// Each point is a time and a level. The part that does not grow is constant, or follows the level of the other stacks.
fn fit(points: &[(f64, f64)], others: &[f64], slope: f64) -> Option<Onset> {
    if points.len() < MIN_POINTS {
        return None;
    }
    let (first_ms, last_ms) = (points[0].0, points[points.len() - 1].0);
    let relative = |level: &f64| if others[0] > 0.0 { (level / others[0]).max(0.1) } else { 1.0 };
    let loads: [Vec<f64>; 2] = [vec![1.0; points.len()], others.iter().map(relative).collect()];
    let mut fits = Vec::new();
    for start in -STARTS..=STARTS {
        let start_ms = first_ms + (last_ms - first_ms) * f64::from(start) / f64::from(STARTS);
        for step in -PACES..=PACES {
            let pace = MAX_PACE.powf(f64::from(step) / f64::from(PACES));
            let left: Vec<f64> = points.iter().map(|p| p.1 - pace * slope * (p.0 - start_ms).max(0.0)).collect();
            for load in &loads {
                let base = median(left.iter().zip(load).map(|(left, load)| left / load))?.max(0.0);
                let error: f64 = left.iter().zip(load).map(|(left, load)| (left - base * load).abs()).sum();
                fits.push((start, Fit { start_ms, base, error: error * pace.max(1.0 / pace) }));
            }
        }
    }
    let among = |starts: std::ops::RangeInclusive<i32>| {
        best(fits.iter().filter(|(start, _)| starts.contains(start)).map(|(_, fit)| *fit))
    };
    let (found, earlier, absent) = (among(-STARTS..=STARTS)?, among(-STARTS..=0)?, among(STARTS..=STARTS)?);
    let margin = MARGIN_MS as f64 + DRIFT * found.base / slope;
    let is_earlier = earlier.error <= MIN_ADVANTAGE * found.error || found.start_ms <= first_ms + margin;
    let is_absent = absent.error <= MIN_ADVANTAGE * found.error || found.start_ms >= last_ms - margin;
    Some(if !is_earlier && !is_absent {
        Onset::At(found.start_ms as i64)
    } else if is_earlier && (!is_absent || earlier.error < absent.error) {
        Onset::Earlier
    } else {
        Onset::Absent
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Fits six hours of a level. The known pace is 10 in an hour.
    fn onset_of(level: impl Fn(f64) -> f64, others: impl Fn(f64) -> f64) -> Option<Onset> {
        let hours = (0..=18).map(|n| f64::from(n) / 3.0);
        let points: Vec<(f64, f64)> = hours.clone().map(|hours| (hours * HOUR_MS as f64, level(hours))).collect();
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
}
