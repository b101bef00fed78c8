//! The state of the programs and pods that distributors profile, and of the profiles and peers that they refuse.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TargetsReport {
    pub targets: Vec<TargetRow>,
    /// The parts of the configuration without effect.
    pub ignored: Vec<String>,
    /// The reasons why targets may be missing from the list, each with its distributor.
    pub problems: Vec<String>,
    /// A distributor did not answer.
    pub partial: bool,
    /// The peers that were refused in the last day, the latest first.
    pub refused: Vec<RefusedPeer>,
    /// The services and reasons with refused or dropped data in the last day, the latest first.
    pub refusals: Vec<RefusalRow>,
}

/// The profiles of one service that were refused, or have lost a part, for one reason.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RefusalRow {
    /// Empty if the request had no valid credential or tenant.
    pub tenant: String,
    /// Empty if the request could not be read far enough.
    pub service: String,
    /// The id of an error, or a word that starts with `dropped-` if the push has succeeded.
    pub reason: String,
    /// The latest error.
    pub message: String,
    pub remedy: String,
    /// A request whose profiles are unknown counts as one.
    pub profiles: u64,
    pub last_ms: i64,
}

/// The requests from one address that were refused for one reason.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct RefusedPeer {
    pub address: String,
    /// The label `reason` of `flamestore_auth_refused_total`.
    pub reason: String,
    /// The error of the first request.
    pub message: String,
    pub user_agent: String,
    pub requests: u64,
    pub last_ms: i64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct TargetRow {
    pub service: String,
    pub tenant: String,
    /// The name of the processes, a URL without credentials, or the address of a pod.
    pub target: String,
    /// `NAMESPACE/NAME`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pod: Option<String>,
    pub distributor: String,
    /// The processes that are being profiled, or 1 if the address answers.
    pub instances: usize,
    pub pushed: u64,
    pub dropped: u64,
    pub problems: Vec<TargetProblem>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TargetProblem {
    pub reason: String,
    pub message: String,
}
