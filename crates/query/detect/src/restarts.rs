//! Finds the times at which a process restarted under its name.
//!
//! A garbage collection also lowers the level at once, and a single profile can fill several points. So the levels of
//! a longer time on each side are compared, and the fall must exceed their noise.

use flamestore_model::time::MINUTE_MS;

use crate::history::LoadPoint;
use crate::statistics::median;

/// A restart lowers the level below this part, and by this many standard deviations.
const MAX_REMAINING: f64 = 0.75;
const MIN_SCORE: f64 = 4.5;
/// The time on each side, and the minimum number of its points.
const SIDE_MS: i64 = 45 * MINUTE_MS;
const MIN_POINTS: usize = 5;
/// Points that are this far apart are assumed to have different profiles.
const PROFILE_INTERVAL_MS: i64 = 5 * MINUTE_MS;
/// The median of the absolute difference of two standard normal values.
const MEDIAN_DIFFERENCE: f64 = 0.954;

/// A sudden fall has this many times the usual step. That many points on each side lie apart.
const MIN_FALL_STEPS: f64 = 3.0;
const FALL_POINTS: usize = 3;

/// `step` is the time between the points.
pub(crate) fn restarts(points: &[LoadPoint], step_ms: i64) -> Vec<i64> {
    let levels: Vec<f64> = points.iter().map(|point| (point.value / point.instances).max(1.0).ln()).collect();
    let width = MIN_POINTS.max((SIDE_MS / step_ms) as usize);
    let lag = ((PROFILE_INTERVAL_MS + step_ms - 1) / step_ms) as usize;
    let differences = levels.iter().zip(levels.iter().skip(lag)).map(|(a, b)| (a - b).abs());
    let noise = median(differences).unwrap_or(0.0) / MEDIAN_DIFFERENCE;
    // Returns the fall at a point in the standard deviations of one profile, if it is large enough.
    let fall_at = |at: usize| {
        let earlier = &levels[at.saturating_sub(width)..at];
        let later = &levels[at..levels.len().min(at + width)];
        let before = earlier.iter().sum::<f64>() / earlier.len() as f64;
        let after = later.iter().sum::<f64>() / later.len() as f64;
        let error = (lag as f64 / earlier.len() as f64 + lag as f64 / later.len() as f64).sqrt();
        if before - after < (-MAX_REMAINING.ln()).max(MIN_SCORE * noise * error) {
            return None;
        }
        // A spike raises only the mean.
        let remaining = (median(later.iter().copied())? - median(earlier.iter().copied())?).exp();
        (remaining < MAX_REMAINING).then_some((at, (before - after) / error))
    };
    let mut falls: Vec<(usize, f64)> =
        (MIN_POINTS..=levels.len().saturating_sub(MIN_POINTS)).filter_map(fall_at).collect();
    falls.sort_by(|(_, a), (_, b)| b.total_cmp(a));
    let mut kept: Vec<usize> = Vec::new();
    for (at, _) in falls {
        if kept.iter().all(|other| other.abs_diff(at) >= width) {
            kept.push(at);
        }
    }
    kept.sort_unstable();
    kept.into_iter().map(|at| points[at].time_ms).collect()
}

/// Returns the times at which a level falls at once below a part of itself, and stays low for some points. Unlike [`restarts`],
/// it needs only minutes of data. Falls that are less than `min_life` apart are taken for collections of garbage.
pub(crate) fn sudden_falls(points: &[LoadPoint], max_remaining: f64, min_life: i64) -> Vec<i64> {
    let levels: Vec<f64> = points.iter().map(LoadPoint::per_instance).collect();
    let usual_step = median(levels.windows(2).map(|pair| (pair[1] - pair[0]).abs())).unwrap_or(0.0);
    let mut falls: Vec<i64> = Vec::new();
    for at in 1..levels.len() {
        let lowest_before = levels[at.saturating_sub(FALL_POINTS)..at].iter().copied().fold(f64::INFINITY, f64::min);
        let highest_after = levels[at..].iter().take(FALL_POINTS).copied().fold(0.0, f64::max);
        let is_sudden = highest_after < lowest_before && levels[at - 1] - levels[at] > MIN_FALL_STEPS * usual_step;
        // The point of the fall can have both processes, so the fall can go on in the next one.
        let is_deep = levels[(at + 1).min(levels.len() - 1)] < max_remaining * levels[at - 1];
        if is_sudden && is_deep && falls.last() != Some(&points[at - 1].time_ms) {
            falls.push(points[at].time_ms);
        }
    }
    let is_alone = |time_ms: &i64| falls.iter().all(|other| other == time_ms || (other - time_ms).abs() >= min_life);
    falls.iter().copied().filter(is_alone).collect()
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
}
