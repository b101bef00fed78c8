//! Runs the steps of a comparison, and has its result.
//!
//! 1. `runs` decides whether the sides are runs that end, in which unchanged code keeps its amount instead of its rate.
//! 2. [`moves`] and [`causes`] explain the difference in shares.
//! 3. The other stacks give the change that all functions share, if they pass the test of [`load`](crate::load).
//! 4. `filter` drops the causes that are not worth a row, and `ranking` gives each function its kind and its rank.
//! 5. `rows` builds the rows that a caller asks for.

mod filter;
mod ranking;
mod rows;
mod runs;

use std::sync::Arc;

use flamestore_report::{Conclusion, RowKind};

use crate::causes::{self, Causes};
use crate::explanation::Explanation;
use crate::ids::{ByFunction, ByKey, FunctionId};
use crate::keys::Keys;
use crate::load::Rest;
use crate::moves;
use crate::noise::Noise;
use crate::setting::{Runs, Setting};
use crate::sides::Sides;
use crate::stacks::Stacks;
use filter::CauseFilter;
pub use filter::{MIN_CAUSE, may_be_missed};
use ranking::{Ranked, Ranking};

/// Counts whose ratio is nearer to 1 are equal. The server derives them from rates, so they are not exact: 10,000 and 10,005
/// requests are the same work.
const SAME_COUNTS: f64 = 0.001;

/// The explained difference between two sides.
#[derive(Debug)]
pub struct Comparison {
    /// The relative change of the cost of an instance. `None` if a side is empty.
    pub change: Option<f64>,
    /// A `change` up to this size is noise.
    pub noise: f64,
    /// The same for a change of the cost of all instances together.
    pub total_noise: f64,
    /// The relative change that all functions share. 0 if it is within noise, or if most of the work did not move together.
    pub common: f64,
    /// Whether some frames did not fit into memory.
    pub is_truncated: bool,
    /// Whether the sides were compared as runs that end. `common` and the rows are then about amounts.
    pub is_of_runs: bool,
    /// Whether more compilation was found, and taken for a warm-up.
    pub is_warming_up: bool,
    /// Whether a growth is no cause because it [may be missed time](may_be_missed), or may have come from the start-up.
    pub has_unsampled_growth: bool,
    pub explanation: Explanation,
    /// All functions, in the order of the rows.
    ranked: Vec<Ranked>,
    names: ByFunction<Arc<str>>,
    keys: Keys,
    /// The values of the keys as they were stored, before any move was undone.
    sums: ByKey<Sides<f64>>,
    profiled: Sides<f64>,
    /// The ratio between the sides for code that did not change.
    scale: f64,
    /// The ratio between the work of two runs, by their counts. 1 without counts.
    work_ratio: f64,
}

impl Comparison {
    pub(crate) fn new(
        stacks: Stacks,
        names: ByFunction<Arc<str>>,
        keys: Keys,
        sums: ByKey<Sides<f64>>,
        noise: &Noise,
        setting: &Setting,
    ) -> Comparison {
        let mut comparison = Comparison {
            change: None,
            noise: 0.0,
            total_noise: 0.0,
            common: 0.0,
            is_truncated: false,
            is_of_runs: false,
            is_warming_up: false,
            has_unsampled_growth: false,
            explanation: Explanation::default(),
            ranked: Vec::new(),
            names,
            keys,
            sums,
            profiled: setting.profiled.into(),
            scale: 1.0,
            work_ratio: setting.work_ratio.filter(|ratio| (ratio - 1.0).abs() > SAME_COUNTS).unwrap_or(1.0),
        };
        if comparison.has_both_sides() {
            comparison.explain(stacks, noise, setting);
        } else {
            comparison.ranked = ranking::by_size(&comparison);
        }
        comparison
    }

    pub fn verdict(&self) -> Conclusion {
        match self.ranked.first().map(|row| row.kind) {
            _ if self.change.is_none() => Conclusion::NoData,
            Some(RowKind::Slower | RowKind::Faster) => Conclusion::Changed,
            _ => Conclusion::without_causes(self.common),
        }
    }

    /// Returns the number of functions on both sides.
    pub fn functions(&self) -> usize {
        self.ranked.len()
    }

    fn has_both_sides(&self) -> bool {
        [self.total(FunctionId::ROOT), self.profiled].iter().all(|values| values.before > 0.0 && values.after > 0.0)
    }

    fn explain(&mut self, stacks: Stacks, noise: &Noise, setting: &Setting) {
        self.change = Some(self.total(FunctionId::ROOT).ratio() / self.profiled.ratio() - 1.0);
        self.noise = noise.of_cost;
        self.total_noise = noise.of_total;
        self.is_of_runs = self.are_runs(setting.runs, &stacks, noise);
        let expected = self.expected_scale();
        let moves = moves::undo(stacks, &self.names, &mut self.keys, &self.sums, noise, expected);
        let runs = if self.is_of_runs { setting.runs } else { Runs::No };
        let causes = causes::find(&moves.stacks, &self.names, &mut self.keys, noise, expected, runs);
        self.find_load(&causes, noise);
        self.explanation = Explanation::new(&moves, &causes, &self.names);

        let filter = CauseFilter::new(self, &causes, noise, setting);
        let is_warming_up = filter.is_warming_up;
        let has_unsampled_growth = filter.has_unsampled_growth();
        self.ranked = Ranking { comparison: self, moves: &moves, causes: &causes, filter, noise }.rank();
        self.is_warming_up = is_warming_up;
        self.has_unsampled_growth = has_unsampled_growth;
    }

    /// Sets `common` and `scale` by the change of the stacks without a cause:
    ///
    /// | their change | `common` | functions are measured against |
    /// |---|---|---|
    /// | is within noise | 0 | these stacks |
    /// | is shared by most of them, and so is load | that change | these stacks |
    /// | is in only some of them | 0 | equal cost |
    fn find_load(&mut self, causes: &Causes, noise: &Noise) {
        let common = self.scale_with_missed_time(causes) / self.expected_scale() - 1.0;
        if common.abs() <= noise.of_cost {
            self.scale = causes.scale;
        } else if self.rest(causes, noise).has_moved_by(1.0 + common) {
            self.scale = causes.scale;
            self.common = common;
        } else {
            self.scale = self.expected_scale();
        }
        // The expected scale of runs includes the ratio of their counts. That ratio is load too, so `common` must include it.
        if self.is_of_runs && self.work_ratio != 1.0 {
            self.common = (1.0 + self.common) * self.work_ratio - 1.0;
        }
    }

    fn rest<'a>(&self, causes: &'a Causes, noise: &Noise) -> Rest<'a> {
        let changed = causes.found.values().filter(|cause| self.shows_in_cost(cause, causes));
        Rest {
            stacks: &causes.rest,
            excluded: causes.background + changed.map(|cause| cause.values.before).sum::<f64>(),
            baseline: self.baseline(),
            expected_scale: self.expected_scale(),
            sample_weight: noise.sample_weight,
        }
    }

    /// Returns the ratio between the sides in the stacks without a cause. A frame such as `[not sampled]` counts among them if it
    /// [may be missed time](may_be_missed), because that time was spent in these stacks.
    fn scale_with_missed_time(&self, causes: &Causes) -> f64 {
        let mut missed = causes.found.values().filter(|cause| self.is_missed_time(cause, causes)).peekable();
        if missed.peek().is_none() {
            return causes.scale;
        }
        causes.rest.iter().copied().chain(missed.map(|cause| cause.values)).sum::<Sides<f64>>().ratio()
    }

    /// Returns the ratio between the sides at equal cost.
    fn expected_scale(&self) -> f64 {
        if self.is_of_runs { self.work_ratio } else { self.profiled.ratio() }
    }

    /// Returns the change of some stacks as a part of the baseline.
    fn change_of(&self, values: Sides<f64>) -> f64 {
        if self.change.is_some() { values.change(self.scale) / self.baseline() } else { 0.0 }
    }

    fn baseline(&self) -> f64 {
        self.total(FunctionId::ROOT).before
    }

    fn total(&self, function: FunctionId) -> Sides<f64> {
        self.sums[self.keys.total(function)]
    }
}
