//! Searches for regressions on request, and marks those that users have accepted.

use flamestore_analysis::frontend::{Analyzer, Caller};
use flamestore_analysis::regressions::RegressionRequest;
use flamestore_model::Fault;
use flamestore_report::regressions::{Regression, RegressionReport, RegressionState};

/// An accepted finding is the same regression if it began within this time of it.
const SAME_START_MS: u64 = 3_600_000;

pub async fn regressions(
    frontend: &Analyzer,
    caller: &Caller,
    request: &RegressionRequest,
) -> Result<RegressionReport, Fault> {
    let mut report = frontend.regressions(caller, request).await?;
    mark_accepted(frontend, caller, &mut report.regressions).await;
    Ok(report)
}

/// Marks the open regressions that users have accepted. They stay open if the stored state cannot be read.
async fn mark_accepted(frontend: &Analyzer, caller: &Caller, regressions: &mut [Regression]) {
    if regressions.iter().all(|regression| regression.state != RegressionState::Open) {
        return;
    }
    for tenant in &caller.tenants {
        let accepted = crate::watch::accepted(frontend, tenant).await.unwrap_or_else(|fault| {
            tracing::warn!(%tenant, %fault, "cannot read the accepted regressions");
            Vec::new()
        });
        for regression in regressions.iter_mut().filter(|regression| regression.state == RegressionState::Open) {
            let key = (&regression.service, &regression.profile_type, &regression.function);
            if accepted.iter().any(|(service, profile_type, function, since_ms)| {
                (service, profile_type, function) == key && since_ms.abs_diff(regression.since_ms) <= SAME_START_MS
            }) {
                regression.state = RegressionState::Accepted;
            }
        }
    }
}
