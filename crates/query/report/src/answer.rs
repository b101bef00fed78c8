//! The result of a comparison in words. The server makes it, and the web UI, flamectl and MCP print it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::RowKind;
use crate::traffic::TrafficLine;

/// The result of a comparison for people. The texts can change between versions.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct ComparisonAnswer {
    /// The [figure to show first](findings.md#the-answer). It is absent if a side is empty.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lead: Option<Figure>,
    /// The total if the cost of an instance leads, and the other way round. Runs and `concurrent` sides have only `lead`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second: Option<Figure>,
    pub tone: Tone,
    /// Such as `1 function slower, 0 faster`.
    pub conclusion: String,
    /// `lead` and `conclusion` in one line. For runs, it is only `conclusion`.
    pub headline: String,
    /// The name of `breakdown.rest`. It is absent if the rest would only repeat the whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rest: Option<Rest>,
    /// `requests` in words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub traffic: Vec<TrafficLine>,
    /// The `doubts` of the report in words. A condition can hold in spite of one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub doubts: Vec<String>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<Caveat>,
    pub kinds: KindWords,
    /// The sides are [runs](findings.md#runs), or files of runs, such as their heaps.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub are_runs: bool,
}

/// A measured change of all functions together.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ComparisonFigure")]
pub struct Figure {
    pub basis: Basis,
    pub before: f64,
    pub after: f64,
    /// The relative change.
    pub change: f64,
    /// Such as `total +98.0% (noise ±2.7%), 1.00 cores → 1.98 cores, 2 → 4 instances`, or `cost per instance +20.0% (noise ±2.7%)`.
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "FigureBasis")]
pub enum Basis {
    /// The rate or level of all instances together.
    Total,
    /// The rate or level of one instance.
    Instance,
    /// The amount of a whole run.
    Run,
}

/// Whether the leading figure shows a change of the code.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "ComparisonTone")]
pub enum Tone {
    Grew,
    Shrank,
    /// The figure is noise, load or traffic, or there is a doubt.
    #[default]
    Quiet,
}

/// The words for all stacks that no cause explains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ComparisonRest")]
pub struct Rest {
    /// `load` or `alike` if most of them changed by one factor, and otherwise empty.
    pub kind: String,
    /// Such as `more load, or a slower machine`, or `everything else`.
    pub title: String,
    /// The evidence for the title, such as `most functions grew alike`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

impl Rest {
    /// Returns the title and its reason in brackets, which tell them from the name of a function.
    pub fn words(&self) -> String {
        match &self.reason {
            Some(reason) => format!("({}: {reason})", self.title),
            None => format!("({})", self.title),
        }
    }
}

/// A remark on one row, for people. Its words can change between versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RowNote {
    /// Such as `3× as much`, `called by` or `moved from`.
    pub words: String,
    /// The functions that follow the words.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub functions: Vec<String>,
}

/// A limit of a comparison.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ComparisonCaveat")]
pub struct Caveat {
    pub kind: CaveatKind,
    /// One or more sentences.
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum CaveatKind {
    /// The rows lack some functions.
    Truncated,
    /// It is about these two sides.
    Sides,
    /// It holds for each comparison of this measure, or with such a result.
    Method,
}

/// The word for each `kind` of a row. For example, `slower` is `grew` for a gauge, and `waited more` for a lock.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KindWords {
    pub slower: String,
    pub faster: String,
    pub moved: String,
    pub follows: String,
    pub noise: String,
    pub traffic: String,
}

impl KindWords {
    pub fn of(&self, kind: RowKind) -> &str {
        match kind {
            RowKind::Slower => &self.slower,
            RowKind::Faster => &self.faster,
            RowKind::Moved => &self.moved,
            RowKind::Follows => &self.follows,
            RowKind::Noise => &self.noise,
            RowKind::Traffic => &self.traffic,
        }
    }
}
