//! Rates and levels: the one definition of the numbers that people read. See docs/reference/quantities.md.
//!
//! The steps, for each service:
//!
//! 1. [`instances`] finds the series that belong to one process.
//! 2. [`readings`] turns each profile into a value, and the time for which the value holds.
//! 3. [`gaps`] extends readings over time in which their instance is alive but has no profile.
//! 4. [`sum`] integrates the readings over the steps of a range, and [`weights`] plans a flame graph with the same
//!    weights. [`mod@loads`] integrates them for a summary instead.

mod extent;
mod gaps;
mod instances;
mod loads;
mod readings;
mod sum;
mod totals;
mod weights;

pub use flamestore_model::QuantityKind;
use flamestore_model::{Annotation, ProfileId};
use serde::{Deserialize, Serialize};

use crate::group::LabelList;
pub use extent::CoveredTime;
pub use loads::{loads, summary_range};
pub use sum::{BYTES_PER_POINT, QuantitySum, read_range};
pub use weights::{TreePart, TreePlan};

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
    /// The mean of all instances together, over the part of the step that has data.
    pub value: f64,
    /// The mean number of instances in that time.
    pub instances: f64,
    /// The annotations of the profiles that start in the step. Only the total has them.
    pub annotations: Vec<Annotation>,
    pub exemplar: Option<StepExemplar>,
}

/// The profile that contributes most to a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepExemplar {
    pub profile_id: ProfileId,
    pub time_ms: i64,
    /// The stored value of the profile.
    pub total: i64,
}

/// The quantities of a whole range. All are 0 if it has no data.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// The mean of all instances together, over the time with data.
    pub mean: f64,
    pub per_instance: f64,
    /// The mean number of instances, over the time with data.
    pub instances: f64,
    /// The part of the range that has data, from 0 to 1. The gaps of single instances reduce it in proportion.
    pub coverage: f64,
    /// The time in which any instance has data.
    pub covered_seconds: f64,
    /// The time with data, summed over the instances.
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
}
