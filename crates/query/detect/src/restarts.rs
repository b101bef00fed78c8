//! Finds the times at which a process restarted under its name.
//!
//! No label shows that, so a restart is inferred from a fall of the level. A garbage collection also lowers the level
//! at once, but it is soon back. There are two tests:
//!
//! - [`restarts`] compares the means of 45 minutes on each side. It finds a fall even among large collections.
//! - [`sudden_falls`] compares three profiles on each side. It finds the restarts of a process that lives for only
//!   minutes.

use flamestore_model::time::MINUTE_MS;

use crate::history::LoadPoint;
use crate::statistics::median;

/// A restart lowers the level below this part. A cache that drops a tenth of the heap does not.
const MAX_REMAINING: f64 = 0.75;
/// The fall also has this many standard deviations. Profiles that happen to follow collections for a while do not.
const MIN_SCORE: f64 = 4.5;
/// The time on each side, and the minimum number of its points.
const SIDE_MS: i64 = 45 * MINUTE_MS;
const MIN_POINTS: usize = 5;
/// Points that are this far apart are assumed to have different profiles. One profile can fill several points.
const PROFILE_INTERVAL_MS: i64 = 5 * MINUTE_MS;
/// The median of the absolute difference of two standard normal values.
const MEDIAN_DIFFERENCE: f64 = 0.954;

/// A sudden fall has this many times the usual difference between two points. A level that falls with the load does
/// not.
const MIN_FALL_STEPS: f64 = 3.0;
/// This many points after a sudden fall are all below as many before it. The end of a spike fails that.
const FALL_POINTS: usize = 3;

/// The logarithms of the levels of a process.
struct LogLevels {
    values: Vec<f64>,
    /// The numbers of points in a side, and in the interval of a profile.
    width: usize,
    lag: usize,
    /// The standard deviation of one profile.
    noise: f64,
}

struct Fall {
    /// The index of the first low point.
    at: usize,
    /// Its size, weighted by the number of profiles on its sides.
    weight: f64,
}

/// Returns the times of the lasting falls. Of those within one side, the clearest counts.
pub(crate) fn restarts(points: &[LoadPoint], step_ms: i64) -> Vec<i64> {
    let levels = LogLevels::of(points, step_ms);
    let candidates = MIN_POINTS..=points.len().saturating_sub(MIN_POINTS);
    let mut falls = Vec::from_iter(candidates.filter_map(|at| levels.fall_at(at)));
    falls.sort_by(|a, b| b.weight.total_cmp(&a.weight));
    let mut kept: Vec<usize> = Vec::new();
    for fall in falls {
        if kept.iter().all(|other| other.abs_diff(fall.at) >= levels.width) {
            kept.push(fall.at);
        }
    }
    kept.sort_unstable();
    kept.into_iter().map(|at| points[at].time_ms).collect()
}

impl LogLevels {
    fn of(points: &[LoadPoint], step_ms: i64) -> LogLevels {
        let values = Vec::from_iter(points.iter().map(|point| point.per_instance().max(1.0).ln()));
        let lag = ((PROFILE_INTERVAL_MS + step_ms - 1) / step_ms) as usize;
        let differences = values.iter().zip(values.iter().skip(lag)).map(|(a, b)| (a - b).abs());
        let noise = median(differences).unwrap_or(0.0) / MEDIAN_DIFFERENCE;
        LogLevels { values, width: MIN_POINTS.max((SIDE_MS / step_ms) as usize), lag, noise }
    }

    fn fall_at(&self, at: usize) -> Option<Fall> {
        let earlier = &self.values[at.saturating_sub(self.width)..at];
        let later = &self.values[at..self.values.len().min(at + self.width)];
        let mean = |side: &[f64]| side.iter().sum::<f64>() / side.len() as f64;
        let size = mean(earlier) - mean(later);
        let error = (self.lag as f64 / earlier.len() as f64 + self.lag as f64 / later.len() as f64).sqrt();
        if size < (-MAX_REMAINING.ln()).max(MIN_SCORE * self.noise * error) {
            return None;
        }
        // A spike raises only the mean, so the medians must fall too.
        let remaining = (median(later.iter().copied())? - median(earlier.iter().copied())?).exp();
        (remaining < MAX_REMAINING).then_some(Fall { at, weight: size / error })
    }
}

/// Returns the times at which a level falls at once below a part of itself, and stays low for some points. Falls that
/// are less than `min_life_ms` apart are taken for garbage collections.
pub(crate) fn sudden_falls(points: &[LoadPoint], max_remaining: f64, min_life_ms: i64) -> Vec<i64> {
    let levels: Vec<f64> = points.iter().map(LoadPoint::per_instance).collect();
    let usual_step = median(levels.windows(2).map(|pair| (pair[1] - pair[0]).abs())).unwrap_or(0.0);
    let mut falls: Vec<i64> = Vec::new();
    for at in 1..levels.len() {
        // The point of the fall can have both processes, so the fall can go on in the next one.
        let is_deep = levels[(at + 1).min(levels.len() - 1)] < max_remaining * levels[at - 1];
        let continues_fall = falls.last() == Some(&points[at - 1].time_ms);
        if is_deep && !continues_fall && is_sudden(&levels, at, usual_step) {
            falls.push(points[at].time_ms);
        }
    }
    let is_alone = |time_ms: &i64| falls.iter().all(|other| other == time_ms || (other - time_ms).abs() >= min_life_ms);
    falls.iter().copied().filter(is_alone).collect()
}

fn is_sudden(levels: &[f64], at: usize, usual_step: f64) -> bool {
    let lowest_before = levels[at.saturating_sub(FALL_POINTS)..at].iter().copied().fold(f64::INFINITY, f64::min);
    let highest_after = levels[at..].iter().take(FALL_POINTS).copied().fold(0.0, f64::max);
    highest_after < lowest_before && levels[at - 1] - levels[at] > MIN_FALL_STEPS * usual_step
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the minutes of the restarts in 15 hours with a profile every 5 minutes, each at another time between two
    /// garbage collections.
    fn restarts_of(live: impl Fn(i64) -> f64, garbage: f64) -> Vec<i64> {
        let point = |minute: i64| {
            let phase = ((minute / 5).pow(2) as f64 * 0.618_034).fract();
            LoadPoint {
                time_ms: minute * MINUTE_MS,
                value: 1e6 * (live(minute / 5 * 5) + garbage * phase),
                instances: 1.0,
            }
        };
        restarts(&(0..900).map(point).collect::<Vec<_>>(), MINUTE_MS).into_iter().map(|time| time / MINUTE_MS).collect()
    }

    #[test]
    fn garbage_collections_and_spikes_are_no_restarts() {
        assert_eq!(restarts_of(|_| 100.0, 100.0), [0_i64; 0]);
        assert_eq!(restarts_of(|minute| if (300..320).contains(&minute) { 300.0 } else { 100.0 }, 0.0), [0_i64; 0]);
    }

    #[test]
    fn restarts_of_a_leaking_process_are_found_between_garbage_collections() {
        assert_eq!(restarts_of(|minute| 100.0 + (minute % 300) as f64, 100.0), [300, 600]);
    }

    #[test]
    fn a_cache_that_drops_a_tenth_of_the_heap_is_no_restart() {
        let falling_to = |level: f64| restarts_of(|minute| if minute < 300 { 100.0 } else { level }, 0.0).len();
        assert_eq!([90.0, 60.0].map(falling_to), [0, 1]);
    }

    #[test]
    fn neither_falling_load_nor_the_end_of_a_spike_is_a_sudden_fall() {
        let falls = |levels: [f64; 8]| {
            let points =
                (0..).zip(levels).map(|(at, value)| LoadPoint { time_ms: at * MINUTE_MS, value, instances: 1.0 });
            sudden_falls(&Vec::from_iter(points), 0.9, 7 * MINUTE_MS)
        };
        assert_eq!(falls([50.0, 60.0, 70.0, 80.0, 10.0, 20.0, 30.0, 40.0]), [4 * MINUTE_MS]);
        assert_eq!(falls([80.0, 70.0, 60.0, 50.0, 40.0, 30.0, 20.0, 10.0]), [0_i64; 0]);
        assert_eq!(falls([10.0, 10.0, 10.0, 80.0, 10.0, 10.0, 10.0, 10.0]), [0_i64; 0]);
    }
}
