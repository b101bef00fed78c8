//! The response of `/api/v1/compare`.

pub(crate) mod words;

use flamestore_model::QuantityKind;
use flamestore_model::marks::{Marks, described};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::answer::{ComparisonAnswer, RowNote};
use crate::gate::{ConditionResult, Doubt, IterationChange};
use crate::graph::DifferenceGraph;
use crate::model_schemas::{Mark, variants};
use crate::regressions::SourcePosition;
use crate::traffic::TrafficChange;

/// Shares and changes are fractions: 0.2 means 20 %. A *cost* is the [rate or gauge](quantities.md) of one running
/// instance, so the number of pods, the length of the ranges and missing data do not change it.
/// [Idle time](quantities.md#instances-and-gaps) counts as zero.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "ComparisonReport")]
pub struct Report {
    pub profile_type: String,
    pub unit: String,
    /// `rate` is the unit per second, and `level` is a gauge.
    #[schemars(schema_with = "variants::<QuantityKind>")]
    pub quantity: QuantityKind,
    pub left: SideSummary,
    pub right: SideSummary,
    /// Present if [counts of requests](findings.md#counts-of-requests) cover both sides.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<TrafficChange>,
    /// The relative change of the cost. It is `null` if a side is empty.
    pub change: Option<f64>,
    /// The relative change of `value`, or of `sum` for runs. It is absent if the sides are `concurrent`, or one is
    /// empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_change: Option<f64>,
    /// A `change` up to this size is noise.
    pub noise: f64,
    /// A `totalChange` up to this size is noise. It is absent without that change, and for runs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub total_noise: Option<f64>,
    /// The relative change that all functions share, as load causes it. It is 0 if it is within noise, or if most of
    /// the work did not move together.
    pub common: f64,
    /// The sides share at least half of the shorter one's time, as a canary does.
    pub concurrent: bool,
    pub verdict: Conclusion,
    #[serde(default)]
    pub answer: ComparisonAnswer,
    pub warnings: Vec<Warning>,
    /// The number of functions on both sides.
    pub functions: usize,
    /// The number of rows before `limit`.
    pub matched: usize,
    /// The functions by kind: `slower` and `faster`, `traffic`, `moved`, `follows`, `noise`. Causes and moved functions are sorted
    /// by the size of `change`. Of those that follow, functions that could also be the cause come first, and the others
    /// by the change that it brings. Noise starts with near misses, and goes on by the size of `change`.
    pub rows: Vec<Row>,
    /// The amounts that add up. They are absent if a side is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub breakdown: Option<Breakdown>,
    /// How to fix the iterations, if the sides are [runs that may have a fixed time](findings.md#runs). The rows then show only
    /// where that time went, and not whether an iteration is slower.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub benchmark_advice: Option<String>,
    /// The time of an iteration of each benchmark in `files`, if it stands in for the time of such runs. The one that has
    /// grown most is first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub iterations: Vec<IterationChange>,
    /// The reasons why the rows may not support [a verdict](findings.md#conditions-and-doubts), also without `conditions`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubts: Vec<Doubt>,
    /// The results of the `conditions` of the request, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<ConditionResult>,
    /// The right side of the request became the baseline, which is `left` here.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub swapped: bool,
    /// The sides have different conditions on `span_name`. A `moved` function then does the same work as one of the other side.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_endpoints: bool,
    /// Only if the request has `graph`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub graph: Option<DifferenceGraph>,
    /// The type is a gauge, of which Pyroscope's calls give [the mean](differences.md#gauges). `unequal-sides` does not concern them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_means: bool,
    /// A querier sets it, and the query-frontend removes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub evidence: Option<GateEvidence>,
}

/// The facts about the functions that a gate judges, whatever rows the request lists.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GateEvidence {
    /// All causes, and a large function of a compiler if there is one.
    pub rows: Vec<Row>,
    /// Some function has a notable share of both sides.
    pub has_common_function: bool,
}

impl Report {
    /// Sets the file of each row. `file_of` returns the file in a label.
    pub fn set_files(&mut self, file_of: impl Fn(&str) -> Option<String>) {
        for row in &mut self.rows {
            row.file = file_of(&row.name);
        }
    }

    /// Gives a cause another kind, because the requests of an endpoint explain it.
    pub fn excuse(&mut self, cause: &str, endpoint: String) {
        let of_evidence = self.evidence.iter_mut().flat_map(|evidence| &mut evidence.rows);
        for row in self.rows.iter_mut().chain(of_evidence).filter(|row| row.name == cause) {
            row.kind = RowKind::Traffic;
            row.endpoint = Some(endpoint.clone());
        }
        self.rows.sort_by_key(|row| !row.kind.is_cause());
        if let Some(Breakdown { causes, .. }) = &mut self.breakdown {
            causes.iter_mut().filter(|one| one.name == cause).for_each(|one| one.kind = RowKind::Traffic);
            causes.sort_by_key(|one| !one.kind.is_cause());
        }
    }

    /// Changes the names of functions in all fields.
    pub fn rename(&mut self, change: impl Fn(&mut String)) {
        self.rows.iter_mut().flat_map(Row::names).for_each(&change);
        for cause in self.breakdown.iter_mut().flat_map(|breakdown| &mut breakdown.causes) {
            change(&mut cause.name);
        }
    }
}

/// The measured costs of one instance on both sides.
#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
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

/// A division of all stacks among the causes and the rest. The parts add up to `whole` in `before`, `after` and
/// `difference`. The difference of a cause includes its part of a change of load. With less load, a `slower` function
/// can therefore have a negative difference.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Breakdown {
    /// All stacks.
    pub whole: CostChange,
    /// The first `limit` causes, including those that are `traffic`. `search` and `functions` do not apply.
    pub causes: Vec<CauseCost>,
    /// The further causes together, if there are any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_causes: Option<CostChange>,
    /// All other stacks.
    pub rest: CostChange,
    /// `common` is not 0, so the difference of `rest` is one of load, or of the speed of the machine.
    pub is_load: bool,
}

/// The stacks that a cause explains. `before` includes the work that it has replaced.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CauseCost {
    pub name: String,
    pub kind: RowKind,
    #[serde(flatten)]
    pub costs: CostChange,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SideSummary {
    /// The plain sum of the samples.
    pub sum: i64,
    /// The rate or level of all instances together.
    pub value: f64,
    /// The rate or level of one instance.
    pub cost: f64,
    pub instances: f64,
    pub coverage: f64,
    /// Present if only [a part of the range](findings.md#the-compared-time) is compared. All figures of the report are then of that
    /// time, except `coverage`, `marks` and the warnings about them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<ComparedTime>,
    /// The length of the run, if the sides are [runs that end](findings.md#runs). A cost times this is its amount.
    /// `common`, `verdict`, and the `kind` and `change` of rows are then about amounts.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run_seconds: Option<f64>,
    /// The side includes an [estimate](quantities.md#estimates).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub estimated: bool,
    /// The side has [too little data](quantities.md#trends) to be a baseline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sparse: bool,
    #[serde(default, with = "described", skip_serializing_if = "Marks::is_empty")]
    #[schemars(with = "Vec<Mark>")]
    pub marks: Marks,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ComparedTime {
    pub from_ms: i64,
    /// Excluded.
    pub until_ms: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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

impl Conclusion {
    /// `common` is the change that all functions share.
    pub fn without_causes(common: f64) -> Conclusion {
        if common > 0.0 {
            Conclusion::GrewAlike
        } else if common < 0.0 {
            Conclusion::ShrankAlike
        } else {
            Conclusion::Unchanged
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "ComparisonWarning")]
pub enum Warning {
    /// The coverage of the left side is below 90 %.
    LeftIncomplete,
    /// The coverage of the right side is below 90 %.
    RightIncomplete,
    /// The profiled times differ by more than 5 %, so sums mislead.
    UnequalSides,
    /// Some frames [did not fit into memory](findings.md#limits-of-comparisons) and count as their callers.
    Truncated,
    /// The right side is shorter than 30 minutes and has more JIT compilation, which is then no cause.
    WarmingUp,
    /// A growth is no cause, because it is time [without a stack](recording.md#frames-in-brackets), or may have come from the start-up.
    Unsampled,
    /// The service has counts of requests, but they do not cover both sides, or lack a label that tells them apart.
    UnusedRequests,
    /// A warning of a later version.
    #[serde(other)]
    Unknown,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RowKind {
    /// The function is a cause: it grew beyond noise, and no other function explains that.
    Slower,
    /// The function is a cause of a saving. That also needs a lower measured cost.
    Faster,
    /// The function was renamed or inlined, or another caller does its work.
    Moved,
    /// The function changed because of a cause.
    Follows,
    /// The function changed within noise, or not at all.
    Noise,
    /// The function changed with the requests of `endpoint`, at about the same cost of each.
    Traffic,
}

impl RowKind {
    pub fn is_cause(self) -> bool {
        matches!(self, RowKind::Slower | RowKind::Faster)
    }

    /// Returns whether such rows add up to the total, together with the rest.
    pub fn is_in_breakdown(self) -> bool {
        self.is_cause() || self == RowKind::Traffic
    }
}

/// One [function](frames.md) with all its lines. `before`, `after` and `difference` are its measured costs with
/// callees; a cause has only the stacks that it explains.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "ComparisonRow")]
pub struct Row {
    pub name: String,
    /// The end of the path that tells the function from its [namesakes](frames.md#functions-of-one-name). With `withFiles` in a
    /// side of the request, `name` and all other names of the response are labels that have it. Otherwise it is absent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    pub kind: RowKind,
    /// The old name of a renamed cause, the other name or place of a moved function, or the cause that a function
    /// follows.
    pub related: Option<String>,
    /// The [own function](findings.md#the-cause) that calls a cause, unless that is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    /// The function of a library that the own function of a cause calls.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<String>,
    /// The line that has most of the growth of the first row, if the sides are runs or its own function has no name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<SourcePosition>,
    /// The span name to which the growth of the first row is confined, or whose requests explain a row of `traffic`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint: Option<String>,
    /// The instances to which the growth of the first row is confined.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_names: Vec<String>,
    /// The size and the callers of a cause, or the reason why the function is none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<RowNote>,
    /// The change of the function with its callees, without `common`, relative to the whole baseline. A value of 0.2
    /// makes an instance 20 % more expensive at equal load. For a cause, it is the part that this cause explains.
    /// `--fail-if` uses it.
    pub change: f64,
    /// A `change` up to this size is noise.
    pub noise: f64,
    #[serde(flatten)]
    pub costs: CostChange,
    /// The stacks that contain the function. Recursion counts once.
    pub total: Amounts,
    /// The stacks that end in the function.
    #[serde(rename = "self")]
    pub own: Amounts,
    /// The `difference` per hour. It is set for a gauge that is `slower` if the right side has the same instances at a
    /// later time.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub growth_per_hour: Option<f64>,
    /// Up to 20 of the callers and callees that changed by the same amount and have no row.
    pub folded: Vec<String>,
    /// The number of all such callers and callees.
    pub folded_count: usize,
    /// The five callers with the largest changes.
    pub callers: Vec<Call>,
    /// The five callees with the largest changes.
    pub callees: Vec<Call>,
}

impl Row {
    fn names(&mut self) -> impl Iterator<Item = &mut String> {
        let Row { name, related, caller, call, notes, folded, callers, callees, .. } = self;
        let of_calls = callers.iter_mut().chain(callees).map(|call| &mut call.name);
        let of_notes = notes.iter_mut().flat_map(|note| &mut note.functions);
        std::iter::once(name).chain(related).chain(caller).chain(call).chain(folded).chain(of_calls).chain(of_notes)
    }
}

/// The stacks in which the function of a row has a certain caller or callee.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Call {
    pub name: String,
    pub change: f64,
    pub left: Amount,
    pub right: Amount,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Amounts {
    pub left: Amount,
    pub right: Amount,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Amount {
    pub sum: i64,
    /// The rate or level of one instance.
    pub cost: f64,
    pub share: f64,
}
