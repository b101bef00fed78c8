//! The response of `/api/v1/compare`. `docs/reference/openapi.yaml` describes its fields.
//!
//! Shares and changes are fractions: 0.2 means 20 %.

pub(crate) mod words;

use flamestore_model::QuantityKind;
use flamestore_model::marks::{Marks, described};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Report {
    pub profile_type: String,
    pub unit: String,
    pub quantity: QuantityKind,
    pub left: SideSummary,
    pub right: SideSummary,
    /// The relative change of the cost of an instance. `None` if a side is empty.
    pub change: Option<f64>,
    /// The relative change of all instances together, or of the amount of a run. `None` if the sides ran at the same time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_change: Option<f64>,
    /// A `change` up to this size is noise.
    pub noise: f64,
    /// The relative change that all functions share. 0 if it is within noise, or if most of the work did not move together.
    pub common: f64,
    /// Whether the sides ran at the same time.
    pub concurrent: bool,
    pub verdict: Conclusion,
    pub warnings: Vec<Warning>,
    /// The number of functions on both sides.
    pub functions: usize,
    /// The number of rows before the limit.
    pub matched: usize,
    pub rows: Vec<Row>,
    /// `None` if a side is empty, and from servers up to version 0.3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakdown: Option<Breakdown>,
    /// Whether the right side of the request became the baseline, which is `left` here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub swapped: bool,
}

/// The measured costs of one instance on both sides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub struct CostChange {
    pub before: f64,
    pub after: f64,
    pub difference: f64,
}

impl CostChange {
    pub fn new(before: f64, after: f64) -> Self {
        CostChange { before, after, difference: after - before }
    }
}

/// Divides all stacks among the causes and the rest, so that their costs add up to `whole`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Breakdown {
    pub whole: CostChange,
    pub causes: Vec<CauseCost>,
    /// The causes beyond the limit of the rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_causes: Option<CostChange>,
    pub rest: CostChange,
    /// Whether most of the work moved together. The change of `rest` is then one of load.
    pub is_load: bool,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct CauseCost {
    pub name: String,
    pub kind: RowKind,
    #[serde(flatten)]
    pub costs: CostChange,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SideSummary {
    pub sum: i64,
    /// The rate or level of all instances together.
    pub value: f64,
    /// The rate or level of one instance.
    pub cost: f64,
    pub instances: f64,
    pub coverage: f64,
    /// Set if the sides are runs that end. A cost times this is its amount in the run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_seconds: Option<f64>,
    /// Some of its profiles stand for more than they have measured.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub estimated: bool,
    #[serde(default, with = "described", skip_serializing_if = "Marks::is_empty")]
    pub marks: Marks,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Conclusion {
    Unchanged,
    /// Some function is slower or faster.
    Changed,
    GrewAlike,
    ShrankAlike,
    /// A side is empty.
    NoData,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Warning {
    LeftIncomplete,
    RightIncomplete,
    /// The sides were not profiled equally long, so their sums cannot be compared.
    UnequalSides,
    /// Some frames did not fit into memory and count as their callers.
    Truncated,
    /// The runtime of the right side compiles more, which is not counted as a cause.
    WarmingUp,
    /// A warning of a later version.
    #[serde(other)]
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum RowKind {
    /// The function explains a growth.
    Slower,
    Faster,
    /// The function was renamed or inlined, or its work is done elsewhere.
    Moved,
    /// The function changed because of another one.
    Follows,
    Noise,
}

impl RowKind {
    pub fn is_cause(self) -> bool {
        matches!(self, RowKind::Slower | RowKind::Faster)
    }
}

/// One function.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Row {
    pub name: String,
    pub kind: RowKind,
    /// The other name or place of a moved function, or the cause that a function follows.
    pub related: Option<String>,
    /// The own function that calls a cause, unless that is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    /// The function of a library that the own function calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<String>,
    /// The endpoint and the instances to which the first cause is confined.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_names: Vec<String>,
    /// The change with callees beyond the common change, relative to the whole baseline. For a cause, it is the part
    /// that the function explains.
    pub change: f64,
    /// A `change` up to this size is noise.
    pub noise: f64,
    /// The stacks that a cause explains, and all stacks of other functions. `None` from servers up to version 0.3.
    #[serde(flatten)]
    pub costs: Option<CostChange>,
    pub total: Amounts,
    #[serde(rename = "self")]
    pub own: Amounts,
    /// For a level that is `slower` in the same instances at a later time: the growth of its cost with callees.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growth_per_hour: Option<f64>,
    /// Some of the callers and callees that changed alike.
    pub folded: Vec<String>,
    pub folded_count: usize,
    pub callers: Vec<Call>,
    pub callees: Vec<Call>,
}

impl Row {
    pub fn cost_change(&self) -> CostChange {
        self.costs.unwrap_or(CostChange::new(self.total.left.cost, self.total.right.cost))
    }
}

/// The stacks in which the function of a row has a certain caller or callee.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Call {
    pub name: String,
    pub change: f64,
    pub left: Amount,
    pub right: Amount,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Amounts {
    pub left: Amount,
    pub right: Amount,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
pub struct Amount {
    pub sum: i64,
    /// The rate or level of one instance.
    pub cost: f64,
    pub share: f64,
}
