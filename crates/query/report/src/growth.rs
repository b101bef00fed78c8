//! The response of `/api/v1/growth`. `docs/reference/openapi.yaml` describes its fields.

use serde::{Deserialize, Serialize};

/// Values are those of one instance, in the unit of the profile.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GrowthReport {
    pub profile_type: String,
    pub unit: String,
    /// The number of processes that were read, and their time together. A restart begins another process.
    pub processes: usize,
    pub seconds: f64,
    /// The number of these processes that start with a fall of the level. A cache that is emptied looks the same.
    pub assumed_restarts: usize,
    /// The number of instances in the range of which no process was read. A leak in only these is not seen.
    pub unread_instances: usize,
    pub per_hour: f64,
    /// The number of rows before the limit.
    pub matched: usize,
    /// The largest growth first.
    pub rows: Vec<GrowthRow>,
}

/// The stacks that end in a function.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GrowthRow {
    pub name: String,
    /// The nearest own code in these stacks, unless the function is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    pub per_hour: f64,
    /// The number of processes that `per_hour` is of: all, or those in which it grows steadily.
    pub processes: usize,
    /// The level at the end of the latest process.
    pub level: f64,
    /// Whether it grows throughout, and beyond its scatter.
    pub is_steady: bool,
}
