//! The responses of `/api/v1/regressions/current` and `/api/v1/regressions/accept`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::advice::AdviceReport;
use crate::regressions::Regression;

const FINDINGS_OF_DEPLOYMENT: usize = 2;
const MIN_KEPT_FINDINGS: usize = 200;
/// All findings of a tenant are one object in the bucket, which each evaluation reads and writes.
const MAX_KEPT_FINDINGS: usize = 1_000;

/// The findings of the continuous evaluation.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CurrentReport {
    pub enabled: bool,
    /// The time of the last evaluation. It is `null` before the first one, and for a tenant without recent profiles or
    /// findings.
    pub evaluated_at_ms: Option<i64>,
    /// Open, accepted and resolved findings, each by cost.
    pub regressions: Vec<TrackedRegression>,
    /// The findings that are only listed.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notices: Vec<TrackedRegression>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub services: Option<WatchedServices>,
    /// The [stored advice](analyses.md#stored-advice) of a recent hour, for a tenant with many services.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub advice: Option<AdviceReport>,
}

#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
pub struct AcceptanceReport {
    /// The selected findings.
    pub regressions: Vec<TrackedRegression>,
}

/// A finding of the continuous evaluation.
#[derive(Debug, Clone, PartialEq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct TrackedRegression {
    #[serde(flatten)]
    pub regression: Regression,
    pub opened_at_ms: i64,
    /// The last time at which profiles showed the regression.
    pub confirmed_at_ms: i64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub resolved_at_ms: Option<i64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_at_ms: Option<i64>,
    /// The same as `acceptance.author`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub accepted_by: Option<String>,
    /// The functions that earlier analyses named for this cause. Its alert and older links can have one of them.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub former_functions: Vec<String>,
}

/// The numbers of services, which tell "no regressions" from "not judged yet".
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct WatchedServices {
    pub judged: usize,
    pub not_judged: usize,
    /// Up to 20 of the services that are not judged.
    pub not_judged_names: Vec<String>,
    /// The number of deployments beyond the first of each service.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub further_deployments: usize,
}

impl WatchedServices {
    /// Returns the number of findings that the tenant keeps. One new library can give each deployment a few.
    pub fn max_findings(&self) -> usize {
        (FINDINGS_OF_DEPLOYMENT * (self.judged + self.further_deployments)).clamp(MIN_KEPT_FINDINGS, MAX_KEPT_FINDINGS)
    }
}

fn is_zero(count: &usize) -> bool {
    *count == 0
}
