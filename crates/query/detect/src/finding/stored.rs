//! The form of a finding in the bucket and between processes. Every released version must be able to read it.

use flamestore_compare::Sides;
use flamestore_report::regressions::{ALL_FUNCTIONS, InstanceCount, RegressionKind, ShareEstimate, Waiting};
use flamestore_report::traffic::TrafficChange;
use serde::{Deserialize, Serialize};

use super::{Evidence, Finding, LeakEvidence};
use crate::function_shares::FunctionKey;
use crate::history::HistoryScope;

/// It keeps the facts that a recheck needs. An episode and a creep come back as a share.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct StoredFinding {
    kind: StoredKind,
    function: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    file: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call_file: Option<String>,
    version: Option<String>,
    previous_version: Option<String>,
    since_ms: i64,
    ended_ms: Option<i64>,
    before: ShareEstimate,
    after: ShareEstimate,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    beside: Vec<FunctionKey>,
    change: f64,
    cost: f64,
    growth_per_hour: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    waiting: Option<Waiting>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    call: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    requests: Option<TrafficChange>,
    affected_instances: u32,
    instances: u32,
    baseline: HistoryScope,
    regressed: HistoryScope,
}

#[derive(PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum StoredKind {
    Deploy,
    Step,
    Growth,
}

impl From<Finding> for StoredFinding {
    fn from(finding: Finding) -> Self {
        StoredFinding {
            kind: match finding.kind() {
                RegressionKind::Deploy => StoredKind::Deploy,
                RegressionKind::Change => StoredKind::Step,
                RegressionKind::Growth => StoredKind::Growth,
            },
            growth_per_hour: finding.leak().map(|leak| leak.growth_per_hour),
            waiting: finding.waiting(),
            requests: finding.requests,
            function: finding.function,
            file: finding.file,
            call_file: finding.call_file,
            version: finding.version,
            previous_version: finding.previous_version,
            since_ms: finding.since_ms,
            ended_ms: finding.ended_ms,
            before: finding.shares.before,
            after: finding.shares.after,
            beside: finding.beside,
            change: finding.change,
            cost: finding.cost,
            call: finding.call,
            affected_instances: finding.instances.affected,
            instances: finding.instances.total,
            baseline: finding.scopes.before,
            regressed: finding.scopes.after,
        }
    }
}

impl From<StoredFinding> for Finding {
    fn from(stored: StoredFinding) -> Self {
        let evidence = if stored.kind == StoredKind::Growth {
            let growth_per_hour = stored.growth_per_hour.unwrap_or(0.0);
            Evidence::Leak(LeakEvidence { growth_per_hour, ..LeakEvidence::default() })
        } else if let Some(waiting) = stored.waiting {
            Evidence::Waiting(waiting)
        } else if stored.requests.as_ref().and_then(TrafficChange::regression).is_some() {
            Evidence::AllRequests
        } else if stored.function == ALL_FUNCTIONS {
            Evidence::AllFunctions
        } else {
            Evidence::default()
        };
        Finding {
            function: stored.function,
            file: stored.file,
            call_file: stored.call_file,
            caller: None,
            call: stored.call,
            is_restart: stored.kind == StoredKind::Deploy && stored.version.is_none(),
            version: stored.version,
            previous_version: stored.previous_version,
            since_ms: stored.since_ms,
            ended_ms: stored.ended_ms,
            shares: Sides { before: stored.before, after: stored.after },
            beside: stored.beside,
            change: stored.change,
            measured: None,
            requests: stored.requests,
            notice_reason: None,
            has_grown_as_whole: false,
            cost: stored.cost,
            instances: InstanceCount { affected: stored.affected_instances, total: stored.instances },
            effects: Vec::new(),
            scopes: Sides { before: stored.baseline, after: stored.regressed },
            evidence,
        }
    }
}
