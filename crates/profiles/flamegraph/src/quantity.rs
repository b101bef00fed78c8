//! Rates and levels: the one definition of the numbers that people read. See docs/reference/quantities.md.
//!
//! The steps, with the profiles that [`context`] names:
//!
//! 1. [`catalog`] finds the series that belong to one process. [`fold`] collects their rows, and takes one instance at a time
//!    through the next steps.
//! 2. [`readings`] gives each profile its place in time. [`schedule`] finds the interval where a profile does not tell it.
//! 3. [`presence`] finds the time in which an instance ran, or lacks data. That changes no amount.
//! 4. [`sum`] integrates the readings over the steps of a range, and [`weights`] plans a flame graph with the same
//!    weights. [`mod@loads`] and [`day`] integrate them for a summary instead.

mod catalog;
mod context;
mod day;
mod extent;
mod finder;
mod fold;
mod instance;
mod loads;
mod placement;
mod presence;
mod readings;
mod rows;
mod schedule;
mod sets;
mod sum;
mod totals;
mod weights;

pub use flamestore_model::QuantityKind;
use flamestore_model::marks::Marks;
use flamestore_model::{Annotation, Labels, ProfileId};
use serde::{Deserialize, Serialize};

use crate::group::{LabelList, exemplar_labels};
pub use catalog::SeriesCatalog;
pub use context::{near_range, reach_range, read_range};
pub use day::{DayMinutes, DaySum};
pub use extent::CoveredTime;
pub use finder::{InstanceFinder, SeriesInstance};
pub use fold::{Fold, FoldOptions, InstanceSum, SeriesPlace};
pub use instance::Instance;
pub(crate) use instance::{Part, SeriesGroup};
pub use loads::{InstanceLoad, LoadSum, WindowLoad};
pub use presence::MAX_GAP;
pub use rows::ProfileRows;
pub use sum::QuantitySum;
pub use weights::{TreePart, TreePlan, tolerated_error};

/// Data of at most this length is a short run, if its range is more than twice as long.
const SHORT_RUN_MS: i64 = 60_000;
/// A step is a spike if it is so many times as high as all others.
const SPIKE_FACTOR: f64 = 1.25;

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct QuantityOptions {
    /// `None`: only summaries.
    pub step_ms: Option<i64>,
    pub group_by: Vec<String>,
    /// Maximum number of listed groups. 0: all.
    pub limit: usize,
    /// Maximum number of listed groups with points. 0: all.
    pub points_limit: usize,
    pub exemplars: bool,
    /// Gives the exemplars their labels.
    #[serde(default)]
    pub exemplar_labels: bool,
    /// The range ends in the present, so no stored work is after it.
    #[serde(default)]
    pub ends_now: bool,
    /// The labels that [`QuantitySum::tree_plans_by`] will get. `None` allows all, and keeps the weights of each series.
    #[serde(default)]
    pub plans_by: Option<Vec<String>>,
    /// The caller uses only the points. The other figures may then be inexact for the hours at the ends of the range.
    #[serde(default)]
    pub only_points: bool,
}

/// The quantities of a selection.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Quantities {
    pub kind: QuantityKind,
    pub total: QuantitySeries,
    /// Sorted by share (descending), then by labels.
    pub groups: Vec<QuantitySeries>,
    /// Number of groups, listed or not.
    pub total_groups: usize,
    /// The groups that are not listed, together.
    pub rest: Option<QuantitySeries>,
    /// Some values are a function's share of a summary, which may count a profile on the wrong side of the end of a step.
    #[serde(default)]
    pub is_estimate: bool,
    /// The longest time that a profile stands for. The newest data can be this much delayed.
    #[serde(skip)]
    pub longest_profile_ms: i64,
}

impl Quantities {
    /// Sets the length of time over which [`Summary::range_mean`] is taken.
    pub fn set_range_seconds(&mut self, seconds: f64) {
        self.each_series().for_each(|series| series.summary.range_seconds = seconds);
    }

    /// Removes the newest points for which some instances have yet to send. They would look like a drop of the load.
    pub fn drop_unfinished_points(&mut self, step_ms: i64, complete_until_ms: i64) {
        // Outstanding profiles hardly change a step that has more data than this.
        let needed_ms = step_ms.min(SHORT_RUN_MS);
        for QuantitySeries { points, summary, .. } in self.each_series().filter(|series| !series.points.is_empty()) {
            let complete = points.partition_point(|point| point.time_ms.saturating_add(needed_ms) <= complete_until_ms);
            let Some(usual) = points[..complete].last().map(|point| point.instances) else { continue };
            let finished = points.iter().rposition(|point| point.instances >= 0.99 * usual).unwrap_or(0);
            points.truncate(finished + 1);
            summary.describe_steps(points);
        }
    }

    /// The newest step of a rate lacks the idle time after its last profile, so a worker's burst looks like a spike. Removes
    /// such a point, unless it stays a spike when the rest of its step is idle. `end_ms` is the end of the range.
    pub fn drop_false_spikes(&mut self, step_ms: i64, end_ms: i64, now_ms: i64) {
        if self.kind != QuantityKind::Rate {
            return;
        }
        for QuantitySeries { points, summary, .. } in self.each_series() {
            let Some((last, earlier)) = points.split_last() else { continue };
            let idle_until_ms = summary.last_ms.saturating_add(MAX_GAP / 1_000_000);
            let whole_ms = step_ms.min(end_ms.min(idle_until_ms) - last.time_ms);
            let known_share = (summary.last_ms - last.time_ms) as f64 / whole_ms.max(1) as f64;
            let spike = SPIKE_FACTOR * earlier.iter().map(|point| point.value).fold(0.0, f64::max);
            let is_false_spike = !earlier.is_empty() && last.value > spike && last.value * known_share <= spike;
            if is_false_spike && now_ms <= idle_until_ms {
                points.pop();
                summary.describe_steps(points);
            }
        }
    }

    fn each_series(&mut self) -> impl Iterator<Item = &mut QuantitySeries> {
        [&mut self.total].into_iter().chain(&mut self.groups).chain(&mut self.rest)
    }
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct QuantitySeries {
    pub labels: LabelList,
    pub summary: Summary,
    /// Sorted by time. A step without data has no point.
    pub points: Vec<QuantityPoint>,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct QuantityPoint {
    /// The start of the step.
    pub time_ms: i64,
    /// The mean of all instances together, over the part of the step in which any of them ran.
    pub value: f64,
    /// The mean number of instances in that time.
    pub instances: f64,
    /// The length of that time. It does not travel between processes.
    #[serde(skip)]
    pub seconds: f64,
    /// The annotations of the profiles that start in the step. Only the total has them.
    pub annotations: Vec<Annotation>,
    pub exemplar: Option<StepExemplar>,
}

/// The profile that contributes most to a step.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StepExemplar {
    pub profile_id: ProfileId,
    pub time_ms: i64,
    /// The stored value of the profile.
    pub total: i64,
    /// Its rate or level. A process of 0.7 does not send it.
    #[serde(default)]
    pub value: Option<f64>,
    /// The labels that all selected series of the profile have.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    labels: Option<Labels>,
}

impl StepExemplar {
    /// Returns its labels without those of its group. See [`QuantityOptions::exemplar_labels`].
    pub fn labels(&self, group_by: &[String]) -> LabelList {
        self.labels.as_ref().map(|labels| exemplar_labels(labels, group_by)).unwrap_or_default()
    }
}

/// The quantities of a whole range. All are 0 if it has no data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Summary {
    /// The rate or level, times seconds. Amounts add up over groups and over time.
    pub amount: f64,
    /// The part of `amount` that is no estimate.
    pub measured_amount: f64,
    /// The length of the range, from the first data of the tenant to the newest that can have arrived.
    pub range_seconds: f64,
    /// Whether the data is so short for its range that people should read the amount, and no rate.
    pub is_short_run: bool,
    /// The mean of all instances together, over the time in which any of them ran.
    pub mean: f64,
    pub per_instance: f64,
    /// The mean number of instances in that time.
    pub instances: f64,
    /// The part of the range that has data or is idle time, from 0 to 1. The gaps of single instances reduce it in proportion.
    pub coverage: f64,
    /// The time in which any instance ran.
    pub covered_seconds: f64,
    /// The same, summed over the instances.
    pub profiled_seconds: f64,
    /// The part of the whole selection, from 0 to 1.
    pub share: f64,
    /// The plain sum of the profiles that start in the range.
    pub sum: f64,
    /// The number of these profiles.
    pub profiles: u64,
    /// The start of the data within the range.
    pub first_ms: i64,
    /// The end of the data within the range.
    pub last_ms: i64,
    /// The largest value of the steps. 0 without steps.
    pub highest: f64,
    /// The standard deviation of the values of the steps.
    pub deviation: f64,
    /// Those of any of its profiles.
    #[serde(flatten)]
    pub marks: Marks,
}

impl Summary {
    /// The mean over the whole range. These means add up over groups.
    pub fn range_mean(&self) -> f64 {
        totals::ratio(self.amount, self.range_seconds)
    }

    /// The part of the amount that was measured, from 0 to 1.
    pub fn measured_share(&self) -> f64 {
        if self.amount > 0.0 { self.measured_amount / self.amount } else { 1.0 }
    }

    fn describe_steps(&mut self, points: &[QuantityPoint]) {
        let count = points.len() as f64;
        let mean = totals::ratio(points.iter().map(|point| point.value).sum(), count);
        let squares = points.iter().map(|point| (point.value - mean).powi(2)).sum();
        self.highest = points.iter().map(|point| point.value).fold(0.0, f64::max);
        self.deviation = totals::ratio(squares, count).sqrt();
    }
}

/// Returns whether data from `first_ms` to `last_ms` is a short run within a range.
pub fn is_short_run(first_ms: i64, last_ms: i64, range_seconds: f64) -> bool {
    let length_ms = last_ms.saturating_sub(first_ms);
    (1..=SHORT_RUN_MS).contains(&length_ms) && range_seconds * 1e3 > 2.0 * length_ms as f64
}
