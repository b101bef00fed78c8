//! The responses of `/api/v1/regressions/current` and `/api/v1/regressions/accept`.

use serde::{Deserialize, Serialize};

use crate::advice::AdviceReport;
use crate::regressions::Regression;

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct CurrentReport {
    pub enabled: bool,
    pub evaluated_at_ms: Option<i64>,
    pub regressions: Vec<TrackedRegression>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<TrackedRegression>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub services: Option<WatchedServices>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<AdviceReport>,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct AcceptanceReport {
    pub regressions: Vec<TrackedRegression>,
}

#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct TrackedRegression {
    #[serde(flatten)]
    pub regression: Regression,
    pub opened_at_ms: i64,
    pub confirmed_at_ms: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolved_at_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_at_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_by: Option<String>,
}

/// Tells "no regressions" from "not judged yet".
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct WatchedServices {
    pub judged: usize,
    pub not_judged: usize,
    pub not_judged_names: Vec<String>,
}
