//! The flame graph of a comparison.

use flamestore_model::frame::CodeKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::costs::unknown_as_null;

/// It has the stored sums of both sides, like the answer of `Diff`.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct DifferenceGraph {
    pub names: Vec<String>,
    /// Seven numbers for each node: offset, total and self value of the left side, the same of the right side, and the index of its name.
    pub levels: Vec<Vec<i64>>,
    /// Those of the right side come first. Absent if some names lack theirs.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origins: Option<Vec<NameOrigin>>,
}

/// A name of the graph with one of its [origins](frames.md), on one side.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct NameOrigin {
    pub name: String,
    /// `null` for [unknown origin](frames.md#unknown-origin).
    #[serde(default, skip_serializing_if = "Option::is_none", with = "unknown_as_null")]
    #[schemars(schema_with = "unknown_as_null::schema")]
    pub kind: Option<CodeKind>,
    pub library: String,
    pub file: String,
    pub is_kind_inferred: bool,
    /// The sum of the stacks with this name and origin.
    pub total: i64,
}
