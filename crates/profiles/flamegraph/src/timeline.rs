//! The timeline of the legacy render response, with a value for each step. Steps without data are zero.

use flamestore_model::time::{DAY_SECONDS, HOUR_SECONDS, MINUTE_SECONDS};

/// Maximum number of steps of a timeline. With the step of [`render_step_seconds`], a range has fewer than 2,200 steps
/// unless it is decades long.
pub const MAX_STEPS: i64 = 50_000;

/// Approximate number of steps of a range.
const STEPS: i64 = 1_500;
const MIN_STEP_MS: i64 = 15_000;

/// (maximum step in milliseconds, rounded step in seconds)
const ROUNDED: &[(i64, i64)] = &[
    (17_500, 15),
    (25_000, 20),
    (45_000, 30),
    (90_000, MINUTE_SECONDS),
    (210_000, 2 * MINUTE_SECONDS),
    (450_000, 5 * MINUTE_SECONDS),
    (750_000, 10 * MINUTE_SECONDS),
    (1_050_000, 15 * MINUTE_SECONDS),
    (1_500_000, 20 * MINUTE_SECONDS),
    (45 * MINUTE_SECONDS * 1000, 30 * MINUTE_SECONDS),
    (90 * MINUTE_SECONDS * 1000, HOUR_SECONDS),
    (150 * MINUTE_SECONDS * 1000, 2 * HOUR_SECONDS),
    (270 * MINUTE_SECONDS * 1000, 3 * HOUR_SECONDS),
    (9 * HOUR_SECONDS * 1000, 6 * HOUR_SECONDS),
    (24 * HOUR_SECONDS * 1000, 12 * HOUR_SECONDS),
    (7 * DAY_SECONDS * 1000, DAY_SECONDS),
    (21 * DAY_SECONDS * 1000, 7 * DAY_SECONDS),
    (42 * DAY_SECONDS * 1000, 30 * DAY_SECONDS),
];
const LONGEST: i64 = 365 * DAY_SECONDS;

/// Returns the timeline step for a range in seconds. This is a round number near 1/1500 of the range, and at least 15
/// s.
pub fn render_step_seconds(from_ms: i64, until_ms: i64) -> i64 {
    let exact_step = (until_ms.saturating_sub(from_ms) / STEPS).max(MIN_STEP_MS);
    ROUNDED.iter().find(|(up_to, _)| exact_step <= *up_to).map_or(LONGEST, |(_, step)| *step)
}

/// Sample `i` is the value at `start_seconds + i * step_seconds`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Timeline {
    /// Seconds since the epoch, a multiple of the step.
    pub start_seconds: i64,
    pub step_seconds: i64,
    pub samples: Vec<u64>,
}

impl Timeline {
    /// Sums points (milliseconds, value) by step. Both ends of the range are rounded down to a multiple of the step.
    /// Points before the range are ignored. If there are points after it, the timeline has more steps than the range,
    /// because the newest profiles belong to a step that has not ended. It has at most [`MAX_STEPS`] steps.
    pub fn of(points: impl IntoIterator<Item = (i64, f64)>, from_ms: i64, until_ms: i64, step_seconds: i64) -> Self {
        let step = step_seconds.max(1);
        let floor = |ms: i64| ms.div_euclid(1000).div_euclid(step);
        let first = floor(from_ms);
        let steps = floor(until_ms).saturating_sub(first).clamp(0, MAX_STEPS);
        let mut samples = vec![0u64; steps as usize];
        for (ms, value) in points {
            let step_index = floor(ms).saturating_sub(first);
            let Some(step_index) = usize::try_from(step_index).ok().filter(|_| step_index < MAX_STEPS) else {
                continue;
            };
            if step_index >= samples.len() {
                samples.resize(step_index + 1, 0);
            }
            samples[step_index] = samples[step_index].saturating_add(value as u64);
        }
        Timeline { start_seconds: first * step, step_seconds: step, samples }
    }
}
