//! Finds the lasting rises of one share in the grid.
//!
//! Two adjacent windows slide over the cells. A rise is a difference between them that exceeds sampling and the usual
//! variation of that share, lasts for hours, and does not return each day. Narrow windows find large steps, and wide
//! ones find small steps in few samples. A cell between the windows can hold the step itself:
//!
//! ```text
//!   share    2 2 2 3 5 5 5
//!           [before] [after]      a width of 3, and a gap of 1
//! ```

use flamestore_compare::{MIN_CAUSE, Sides};
use flamestore_model::time::HOUR_MS;

use super::MIN_AGE_MS;
use crate::change_point::MIN_DURATION_MS;
use crate::contrast::MIN_DEVIATION;
use crate::deploys::MIN_EARLY_CHANGE;
use crate::function_shares::FunctionKey;
use crate::grid::Grid;
use crate::history::HistoryScope;
use crate::reader::Cell;
use crate::statistics::{CLEAR_SCORE, Share};
use crate::timeline::{Point, Timeline};

/// A window of more than three cells is tried only if it has at most this many samples. A service with 500 samples in a
/// cell gets windows of 9 and 27 cells. One with 5,000 gets neither.
const MAX_WIDE_SAMPLES: f64 = 20_000.0;

/// A rise of a key within some cells.
#[derive(Debug)]
pub(super) struct ShareRise {
    pub(super) key: FunctionKey,
    pub(super) scope: HistoryScope,
    pub(super) levels: Sides<f64>,
    /// Its size in standard deviations.
    pub(super) score: f64,
}

impl ShareRise {
    pub(super) fn size(&self) -> f64 {
        self.levels.after - self.levels.before
    }

    pub(super) fn overlaps(&self, other: &ShareRise) -> bool {
        self.scope.from_ms <= other.scope.until_ms && other.scope.from_ms <= self.scope.until_ms
    }
}

/// The numbers of cells in each of two windows, and between them.
#[derive(Clone, Copy)]
struct Shape {
    width: usize,
    gap: usize,
}

/// Returns the lasting rises of a key. Of overlapping ones, the clearest stays.
pub(super) fn lasting_rises(grid: &Grid, key: FunctionKey) -> Vec<ShareRise> {
    let timeline = grid.timeline(&[key]);
    let mut all = Vec::from_iter(shapes(&timeline).flat_map(|shape| rises_of_shape(grid, key, &timeline, shape)));
    all.sort_by(|a, b| b.score.total_cmp(&a.score));
    let mut kept: Vec<ShareRise> = Vec::new();
    for rise in all {
        if !kept.iter().any(|other| rise.overlaps(other)) {
            kept.push(rise);
        }
    }
    kept
}

/// Returns the large rises of the last minutes against the time before a young step, the clearest first. The last cell
/// can have up to an hour, and would hide them.
pub(super) fn young_rises(grid: &Grid, latest: &Cell) -> Vec<ShareRise> {
    let until_ms = latest.scope.until_ms;
    let scope = HistoryScope::all(until_ms - MIN_AGE_MS, until_ms);
    let baseline_ms = grid.step_ms.max(HOUR_MS);
    let mut rises = Vec::new();
    for (key, _) in latest.shares.iter().filter(|(_, share)| *share >= MIN_EARLY_CHANGE / 2.0) {
        let timeline = grid.timeline(&[key]);
        let baseline = timeline.within(scope.from_ms - baseline_ms, scope.from_ms);
        let shares = Sides { before: pooled(baseline), after: latest.shares.share(&[key]) };
        let levels = shares.map(|share| share.value);
        if baseline.is_empty() || levels.after - levels.before < MIN_EARLY_CHANGE * (1.0 - levels.after) {
            continue;
        }
        let variance = grid.variance(&timeline, baseline_ms as f64, Some(until_ms - 1));
        let score = shares.before.score(shares.after, variance + MIN_DEVIATION.powi(2));
        if score >= CLEAR_SCORE && !timeline.is_daily(latest.scope.from_ms, levels, 0) {
            rises.push(ShareRise { key, scope: scope.clone(), levels, score });
        }
    }
    rises.sort_by(|a, b| b.score.total_cmp(&a.score));
    rises
}

fn shapes(timeline: &Timeline) -> impl Iterator<Item = Shape> {
    let samples_of_cell = pooled(&timeline.points).samples / timeline.points.len().max(1) as f64;
    let with_gap = [1, 3, 9, 27].map(|width| Shape { width, gap: 1 });
    let all = [Shape { width: 1, gap: 0 }].into_iter().chain(with_gap);
    all.filter(move |shape| shape.width <= 3 || shape.width as f64 * samples_of_cell <= MAX_WIDE_SAMPLES)
}

fn rises_of_shape(grid: &Grid, key: FunctionKey, timeline: &Timeline, Shape { width, gap }: Shape) -> Vec<ShareRise> {
    let points = &timeline.points;
    let lag_ms = (width.min(2) + gap) as f64 * timeline.step_ms as f64;
    // Most keys have no candidate, and need no variance.
    let mut variance_over_time = None;
    let mut rises = Vec::new();
    for boundary in 1..points.len().saturating_sub(gap) {
        let before = &points[boundary.saturating_sub(width)..boundary];
        let after = &points[boundary + gap..(boundary + gap + width).min(points.len())];
        let shares = Sides { before, after }.map(pooled);
        if is_negligible(shares) {
            continue;
        }
        let variance = *variance_over_time.get_or_insert_with(|| grid.variance(timeline, lag_ms, None));
        let score = shares.before.score(shares.after, variance + MIN_DEVIATION.powi(2));
        let levels = shares.map(|share| share.value);
        let time_ms = points[boundary].from_ms;
        if score >= CLEAR_SCORE
            && lasts(timeline, time_ms, after[0].from_ms, levels)
            && !timeline.is_daily(time_ms, levels, 0)
        {
            let scope = HistoryScope::all(points[boundary - 1].from_ms, after[0].until_ms);
            rises.push(ShareRise { key, scope, levels, score });
        }
    }
    rises
}

fn pooled(points: &[Point]) -> Share {
    Share::pooled(points.iter().map(Point::share))
}

/// Returns whether a difference is too small for a cause, or within the least noise. 80 % of the smallest cause is
/// enough here, because the contrast measures it again.
fn is_negligible(Sides { before, after }: Sides<Share>) -> bool {
    after.value - before.value < 0.8 * MIN_CAUSE * (1.0 - before.value)
        || before.score(after, MIN_DEVIATION.powi(2)) < CLEAR_SCORE
}

/// Returns whether the medians of the hours until `before_ms` and from `after_ms` on differ by half of a rise. Those
/// around a spike, or around the end of a dip, do not.
fn lasts(timeline: &Timeline, before_ms: i64, after_ms: i64, levels: Sides<f64>) -> bool {
    let length_ms = (MIN_DURATION_MS + timeline.step_ms).max(3 * timeline.step_ms);
    let earlier = timeline.median(before_ms - length_ms, before_ms).unwrap_or(levels.before);
    let later = timeline.median(after_ms, after_ms + length_ms).unwrap_or(levels.after);
    later - earlier.max(levels.before) >= 0.5 * (levels.after - levels.before)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hours(samples: f64, share: impl Fn(i64) -> f64) -> Timeline {
        let point =
            |hour| Point { from_ms: hour * HOUR_MS, until_ms: (hour + 1) * HOUR_MS, value: share(hour), samples };
        Timeline { step_ms: HOUR_MS, points: (0..24).map(point).collect() }
    }

    #[test]
    fn only_a_service_with_few_samples_gets_wide_windows() {
        let widest = |samples| shapes(&hours(samples, |_| 0.1)).map(|shape| shape.width).max();
        assert_eq!([500.0, 5_000.0].map(widest), [Some(27), Some(3)]);
    }

    #[test]
    fn a_step_lasts_and_neither_a_spike_nor_the_end_of_a_dip_does() {
        let lasts_at_noon = |is_high: fn(i64) -> bool| {
            let timeline = hours(1e6, |hour| if is_high(hour) { 0.2 } else { 0.1 });
            lasts(&timeline, 12 * HOUR_MS, 12 * HOUR_MS, Sides { before: 0.1, after: 0.2 })
        };
        assert!(lasts_at_noon(|hour| hour >= 12));
        assert!(!lasts_at_noon(|hour| hour == 12));
        assert!(!lasts_at_noon(|hour| hour != 11));
    }
}
