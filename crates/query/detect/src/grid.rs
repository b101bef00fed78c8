//! The shares of all functions over time, for all versions together.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_model::time::HOUR_MS;

use crate::fleet::{Fleet, VersionSpan, floor_to, usual_length};
use crate::function_shares::{FunctionShares, Key};
use crate::history::{History, HistoryScope};
use crate::reader::Reader;
use crate::statistics::excess_variance;
use crate::timeline::{Point, Timeline};

/// Maximum numbers of cells of up to an hour, and of longer ones.
const MAX_SHORT_CELLS: i64 = 50;
const MAX_CELLS: i64 = 190;

#[derive(Debug)]
pub(crate) struct Grid {
    /// The length of a cell. The first and the last one can be shorter.
    pub(crate) step_ms: i64,
    /// The cells that have data.
    pub(crate) cells: Vec<(HistoryScope, Arc<FunctionShares>)>,
    /// The largest span in each cell, with its part of the instances.
    mixes: Vec<(usize, f64)>,
    /// The cost of an instance in each cell.
    costs: Vec<f64>,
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
        scopes.retain(|scope| fleet.load(&fleet.whole, scope.from_ms, scope.until_ms).covered_ms > 0.0);
        let cells = reader.cells(scopes).await?;
        let mix = |(scope, _): &(HistoryScope, Arc<FunctionShares>)| {
            let profiled = |span: &VersionSpan| fleet.load(span, scope.from_ms, scope.until_ms).profiled;
            let all = profiled(&fleet.whole);
            let parts = fleet.spans.iter().map(|span| profiled(span) / all).enumerate();
            parts.max_by(|a, b| a.1.total_cmp(&b.1)).unwrap_or_default()
        };
        let loads = cells.iter().map(|(scope, _)| fleet.load(&fleet.whole, scope.from_ms, scope.until_ms));
        let costs = loads.map(|load| load.per_instance()).collect();
        Ok(Grid { step_ms, mixes: cells.iter().map(mix).collect(), costs, cells })
    }

    /// Returns the keys that reach a share in some cell.
    pub(crate) fn keys(&self, min_share: f64) -> BTreeSet<Key> {
        let all = self.cells.iter().flat_map(|(_, cell)| cell.shares());
        all.filter(|(_, share)| *share >= min_share).map(|(key, _)| key).collect()
    }

    /// Returns the shares of some keys in the cells before a time in which an instance had at most a cost.
    pub(crate) fn shares_at_low_load(&self, keys: &[Key], until_ms: i64, max_cost: f64) -> Vec<f64> {
        let cells = self.cells.iter().zip(&self.costs);
        let low = cells.filter(|((scope, _), cost)| scope.until_ms <= until_ms && **cost <= max_cost);
        low.map(|((_, cell), _)| cell.share(keys).value).collect()
    }

    /// Returns whether a function appeared at about a time, while other stacks of its size vanished. A comparison does
    /// not see such a move if no label separates the versions, because both sides can have both names.
    pub(crate) fn replaces_another(&self, function: Key, time_ms: i64) -> bool {
        let reach = (4 * HOUR_MS).max(2 * self.step_ms);
        let position = |time_ms: i64| self.cells.partition_point(|(scope, _)| scope.from_ms < time_ms);
        let share = |at: usize, key: Key| self.cells[at].1.share(&[key]).value;
        let later = position(time_ms)..position(time_ms + reach);
        let Some(full) = later.max_by(|a, b| share(*a, function).total_cmp(&share(*b, function))) else { return false };
        let size = share(full, function);
        let Some(absent) = (position(time_ms - 2 * reach)..full).rfind(|at| share(*at, function) < 0.02 * size) else {
            return false;
        };
        self.cells[absent].1.shares().any(|(key, old)| {
            // Two cells must have the old stacks, so that a spike does not count.
            let old = old.min(share(absent.saturating_sub(1), key));
            let new = share(full, key);
            let keeps_sum = |at: usize| (share(at, key) + share(at, function)) / size < 1.7;
            new < 0.2 * old && (0.6..1.5).contains(&((old - new) / size)) && (absent..full).all(keeps_sum)
        })
    }

    /// Returns the share of some keys in each cell.
    pub(crate) fn timeline(&self, keys: &[Key]) -> Timeline {
        let point = |(scope, cell): &(HistoryScope, Arc<FunctionShares>)| Point {
            from_ms: scope.from_ms,
            until_ms: scope.until_ms,
            value: cell.share(keys).value,
            samples: cell.samples,
        };
        Timeline { step_ms: self.step_ms, points: self.cells.iter().map(point).collect() }
    }

    /// Returns the relative variance of the difference between two times of [a timeline](Grid::timeline), beyond that of sampling.
    /// A step at a known time does not count.
    pub(crate) fn variance(&self, timeline: &Timeline, lag_ms: f64, step_at_ms: Option<i64>) -> f64 {
        let points = &timeline.points;
        // At longer lags, a single step would be in more than a fifth of the pairs.
        let lag = lag_ms / self.step_ms as f64;
        let cells = (lag.round() as usize).clamp(1, (points.len() / 6).max(1));
        let mut pairs = Vec::new();
        for later in cells..points.len() {
            let earlier = later - cells;
            // A rollout can fill much of a short history, so both cells must have the same versions.
            let [(span, part), (later_span, later_part)] = [self.mixes[earlier], self.mixes[later]];
            let has_step =
                step_at_ms.is_some_and(|time_ms| (points[earlier].from_ms..points[later].until_ms).contains(&time_ms));
            if span == later_span && (part - later_part).abs() < 0.05 && !has_step {
                pairs.push([points[earlier].share(), points[later].share()]);
            }
        }
        // The variance of a random walk grows with the lag.
        excess_variance(pairs) * (lag / cells as f64).max(0.25)
    }
}
