//! The outcomes of the gates of `/api/v1/compare` and `/api/v1/regressions`, and the facts about files that they take.

use std::borrow::Cow;
use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::runs::RunKind;

/// The default of `minDuration`: a version or restart that has run for less time cannot pass.
pub const DEFAULT_MIN_DURATION: &str = "15m";
/// The name of the whole profile in [`ConditionResult::found`].
pub const TOTAL: &str = "total";
/// Maximum number of functions in the text of a result.
const MAX_NAMED: usize = 5;

/// The two files from which the sides of a comparison were loaded.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Files {
    pub left: FileFacts,
    pub right: FileFacts,
}

/// The facts in a file that its stored profiles lack.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct FileFacts {
    pub run: RunKind,
    /// The time of an iteration of each benchmark, as its tool has printed it.
    #[serde(default)]
    pub iteration_nanos: BTreeMap<String, f64>,
}

/// The result of a [condition](findings.md#conditions-and-doubts).
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ConditionResult {
    pub condition: String,
    pub outcome: ConditionOutcome,
    /// The measurement, in words.
    pub text: String,
    /// The functions or benchmarks for which the condition is true, the largest change first. `total` means the whole profile.
    pub found: Vec<String>,
    /// Present if the outcome is `undecided`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub doubt: Option<Doubt>,
}

impl ConditionResult {
    /// Returns a sentence such as `regression>5% holds: shop.Price (+20.00%).` `shown` formats the text, which has
    /// names from profiles.
    pub fn words(&self, shown: impl Fn(&str) -> String) -> String {
        let outcome = match self.outcome {
            ConditionOutcome::Holds => "holds",
            ConditionOutcome::Passes => "does not hold",
            ConditionOutcome::Undecided => "is undecided",
        };
        format!("{} {outcome}: {}.", self.condition, shown(&self.text))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum ConditionOutcome {
    /// The condition is true, so a build should fail.
    Holds,
    /// The condition is false.
    Passes,
    /// The profiles support neither answer.
    Undecided,
}

/// A reason why the profiles may not support a verdict.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Doubt {
    /// One of [these names](findings.md#conditions-and-doubts). Later versions can add others.
    pub id: Cow<'static, str>,
    /// A clause, such as `the runs have too few samples`.
    pub reason: Cow<'static, str>,
    /// An instruction, without a period.
    pub remedy: Cow<'static, str>,
    /// The right profiles are missing, so every condition is undecided, and plain sums mislead too.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lacks_profiles: bool,
}

impl Doubt {
    pub const fn new(id: &'static str, reason: &'static str, remedy: &'static str) -> Doubt {
        Doubt {
            id: Cow::Borrowed(id),
            reason: Cow::Borrowed(reason),
            remedy: Cow::Borrowed(remedy),
            lacks_profiles: false,
        }
    }

    pub const fn with_missing_profiles(mut self) -> Doubt {
        self.lacks_profiles = true;
        self
    }

    /// Appends the reason to the text of a result.
    pub fn qualify(&self, text: &str) -> String {
        format!("{text}, but {}", self.reason)
    }
}

/// The time of an iteration of a benchmark on both sides, as its tool has printed it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct IterationChange {
    pub name: String,
    pub before_nanos: f64,
    pub after_nanos: f64,
    /// The name, the change and both times, in words.
    pub text: String,
}

/// The answer whether [a rollout](findings.md#rollouts) may go on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RolloutResult {
    pub outcome: RolloutOutcome,
    /// The reason for the outcome, in words.
    pub text: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum RolloutOutcome {
    /// There is enough data, and no regression in it.
    Passes,
    /// There is a regression.
    Fails,
    /// Regressions may be missing. A later request can have a result.
    Partial,
    /// There is too little data to tell. A later request can have a result.
    TooLittleData,
}

/// Joins the first texts, and counts the others.
pub fn listed(texts: &[String]) -> String {
    if texts.len() <= MAX_NAMED {
        return texts.join(", ");
    }
    format!("{} and {} more", texts[..MAX_NAMED].join(", "), texts.len() - MAX_NAMED)
}
