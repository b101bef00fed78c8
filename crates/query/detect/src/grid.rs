//! The shares of all functions over time, for all versions together.
//!
//! The grid divides a history into cells, and reads one tree for each. Two days have 48 cells of an hour, and a month
//! has 180 of four hours. It shows about when a share changed, and how much that share usually varies.

use std::collections::BTreeSet;

use flamestore_model::time::HOUR_MS;

use crate::fleet::{Fleet, floor_to, usual_length};
use crate::function_shares::{FunctionKey, Portion};
use crate::history::{History, HistoryScope};
use crate::reader::{Cell, Reader};
use crate::statistics::{Share, excess_variance};
use crate::timeline::{Point, Timeline};

/// Maximum number of cells that are shorter than an hour.
const MAX_SHORT_CELLS: i64 = 50;
/// Maximum number of longer cells. It bounds the trees that a search of a month reads.
const MAX_CELLS: i64 = 190;

#[derive(Debug)]
pub(crate) struct Grid {
    /// The length of a cell. The first and the last one can be shorter.
    pub(crate) step_ms: i64,
    /// The cells that have data.
    pub(crate) cells: Vec<Cell>,
    /// The versions of each cell.
    mixes: Vec<VersionMix>,
    /// The cost of an instance in each cell.
    costs: Vec<f64>,
}

/// The span with the most instances in a cell, and its part of them.
#[derive(Debug, Clone, Copy, Default)]
struct VersionMix {
    span: usize,
    part: f64,
}

impl VersionMix {
    fn of(fleet: &Fleet, scope: &HistoryScope) -> VersionMix {
        let all = fleet.load_of_all(scope).instance_ms;
        let parts = fleet.spans.iter().map(|span| fleet.load(span, scope.from_ms, scope.until_ms).instance_ms / all);
        let mixes = parts.enumerate().map(|(span, part)| VersionMix { span, part });
        mixes.max_by(|a, b| a.part.total_cmp(&b.part)).unwrap_or_default()
    }

    /// A canary in one pod of ten makes another mix.
    fn is_like(self, other: VersionMix) -> bool {
        self.span == other.span && (self.part - other.part).abs() < 0.05
    }
}

/// Divides a scope at the multiples of a step.
pub(crate) fn divide(scope: &HistoryScope, step_ms: i64) -> Vec<HistoryScope> {
    let starts = (floor_to(scope.from_ms, step_ms)..scope.until_ms).step_by(step_ms as usize);
    starts.map(|start| scope.during(start.max(scope.from_ms), (start + step_ms).min(scope.until_ms))).collect()
}

impl Grid {
    pub(crate) async fn read<H: History>(reader: &mut Reader<'_, H>, fleet: &Fleet) -> Result<Grid, H::Error> {
        let whole = HistoryScope::all(fleet.whole.from_ms, fleet.whole.until_ms);
        let step_ms =
            usual_length(whole.length(), MAX_SHORT_CELLS).min(HOUR_MS).max(usual_length(whole.length(), MAX_CELLS));
        let mut scopes = divide(&whole, step_ms);
        scopes.retain(|scope| fleet.load_of_all(scope).covered_ms > 0.0);
        let cells = reader.cells(scopes).await?;
        let mixes = cells.iter().map(|cell| VersionMix::of(fleet, &cell.scope)).collect();
        let costs = cells.iter().map(|cell| fleet.load_of_all(&cell.scope).per_instance()).collect();
        Ok(Grid { step_ms, cells, mixes, costs })
    }

    /// `is_removed` also gets the index of the span with the most instances in a cell.
    pub(crate) fn remove_cells(&mut self, is_removed: impl Fn(usize, &HistoryScope) -> bool) {
        for at in (0..self.cells.len()).rev() {
            if is_removed(self.mixes[at].span, &self.cells[at].scope) {
                self.cells.remove(at);
                self.mixes.remove(at);
                self.costs.remove(at);
            }
        }
    }

    /// Returns the keys that reach a share in some cell.
    pub(crate) fn keys(&self, min_share: f64) -> BTreeSet<FunctionKey> {
        let all = self.cells.iter().flat_map(|cell| cell.shares.iter());
        all.filter(|(_, share)| *share >= min_share).map(|(key, _)| key).collect()
    }

    /// Returns the share of some keys in each cell.
    pub(crate) fn timeline<'a>(&self, portion: impl Into<Portion<'a>>) -> Timeline {
        let portion = portion.into();
        let points = self.cells.iter().map(|Cell { scope, shares }| {
            let Share { value, samples } = shares.share(portion);
            Point { from_ms: scope.from_ms, until_ms: scope.until_ms, value, samples }
        });
        Timeline { step_ms: self.step_ms, points: points.collect() }
    }

    /// Returns the shares of some keys in those cells before a time in which an instance cost at most `max_cost`.
    pub(crate) fn shares_at_low_load(&self, keys: &[FunctionKey], until_ms: i64, max_cost: f64) -> Vec<f64> {
        let cells = self.cells.iter().zip(&self.costs);
        let low = cells.filter(|(cell, cost)| cell.scope.until_ms <= until_ms && **cost <= max_cost);
        low.map(|(cell, _)| cell.shares.share(keys).value).collect()
    }

    /// Returns the relative variance of the difference between two times of [a timeline](Grid::timeline), beyond that
    /// of sampling. It is measured in all pairs of cells that are about `lag_ms` apart. A pair does not count if a
    /// rollout or the step at `step_at_ms` lies between its cells, because these can fill much of a short history.
    pub(crate) fn variance(&self, timeline: &Timeline, lag_ms: f64, step_at_ms: Option<i64>) -> f64 {
        let points = &timeline.points;
        let wanted_lag = lag_ms / self.step_ms as f64;
        // At longer lags, a single step would be in more than a fifth of the pairs.
        let lag = (wanted_lag.round() as usize).clamp(1, (points.len() / 6).max(1));
        let mut pairs = Vec::new();
        for later in lag..points.len() {
            let earlier = later - lag;
            let has_step =
                step_at_ms.is_some_and(|time_ms| (points[earlier].from_ms..points[later].until_ms).contains(&time_ms));
            if self.mixes[earlier].is_like(self.mixes[later]) && !has_step {
                pairs.push([points[earlier].share(), points[later].share()]);
            }
        }
        // The variance of a random walk grows with the lag.
        excess_variance(pairs) * (wanted_lag / lag as f64).max(0.25)
    }

    /// Returns whether a function appeared at about a time, while other stacks of its size vanished. A comparison does
    /// not see such a renaming if no label separates the versions, because both sides can have both names.
    ///
    /// ```text
    ///   old name   5 5 3 1 0
    ///   function   0 0 2 4 5
    ///                ^     ^
    ///           absent     peak
    /// ```
    pub(crate) fn replaces_another(&self, function: FunctionKey, time_ms: i64) -> bool {
        let reach_ms = (4 * HOUR_MS).max(2 * self.step_ms);
        let position = |time_ms: i64| self.cells.partition_point(|cell| cell.scope.from_ms < time_ms);
        let share = |at: usize| self.share_at(at, function);
        let later = position(time_ms)..position(time_ms + reach_ms);
        let Some(peak) = later.max_by(|a, b| share(*a).total_cmp(&share(*b))) else { return false };
        let mut earlier = position(time_ms - 2 * reach_ms)..peak;
        let Some(absent) = earlier.rfind(|at| share(*at) < 0.02 * share(peak)) else { return false };
        self.cells[absent].shares.iter().any(|(key, _)| self.gives_way(key, function, absent, peak))
    }

    /// Returns whether a key vanishes between two cells while a function grows from nothing to its peak:
    ///
    /// - It had its share in two cells, so it is no spike, and it keeps less than a fifth.
    /// - It loses 0.6 to 1.5 times what the function gains.
    /// - No cell between has nearly all of both.
    fn gives_way(&self, key: FunctionKey, function: FunctionKey, absent: usize, peak: usize) -> bool {
        let gain = self.share_at(peak, function);
        let old = self.share_at(absent, key).min(self.share_at(absent.saturating_sub(1), key));
        let new = self.share_at(peak, key);
        let keeps_sum = |at: usize| (self.share_at(at, key) + self.share_at(at, function)) / gain < 1.7;
        new < 0.2 * old && (0.6..1.5).contains(&((old - new) / gain)) && (absent..peak).all(keeps_sum)
    }

    fn share_at(&self, cell: usize, key: FunctionKey) -> f64 {
        self.cells[cell].shares.share(&[key]).value
    }
}
