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
    /// The number of instances that were ranked by their totals, and that of those whose stacks were not read.
    #[serde(default)]
    pub instances: usize,
    pub unread_instances: usize,
    /// Set if the profiler cannot see a leak. It says why.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub not_judged: Option<String>,
    pub per_hour: f64,
    /// The number of rows before the limit.
    pub matched: usize,
    /// Steady rows first, and then the largest growth.
    pub rows: Vec<GrowthRow>,
}

/// The stacks with the same innermost own function. It is the `caller` if one of its library calls has most of them.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct GrowthRow {
    pub name: String,
    /// The nearest own code in these stacks, unless the function is own code itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub caller: Option<String>,
    pub per_hour: f64,
    /// The number of processes that `per_hour` is of: those that have it, or those in which it grows steadily.
    pub processes: usize,
    /// The level at the end of the latest process.
    pub level: f64,
    /// Whether it grows throughout, and beyond its scatter.
    pub is_steady: bool,
    /// Empty unless a steady growth is confined to a few instances.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub instance_names: Vec<String>,
}
