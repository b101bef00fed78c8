//! Brings the stored findings into the answer of a search, so that a gate and an alert agree.
//!
//! A search can lose a cause that it has found before, for example while a young JVM scatters. The stored finding stays open
//! until profiles show its end, so a gate counts it too.

use flamestore_analysis::Caller;
use flamestore_analysis::regressions::RegressionRequest;
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::{MatchOp, QueryText, Selector};
use flamestore_report::regressions::{Regression, RegressionReport, RegressionState, Relation, ServiceCheck};
use flamestore_server::Context;

use crate::watch::{apply_acceptance, stored_findings};

/// Marks the regressions that users have accepted. They stay open if the stored state cannot be read.
pub(super) async fn mark_accepted(context: &Context, caller: &Caller, report: &mut RegressionReport) {
    if report.regressions.is_empty() && report.notices.is_empty() {
        return;
    }
    for tenant in &caller.limits.tenants() {
        let stored = stored_findings(context, tenant).await.unwrap_or_else(|fault| {
            tracing::warn!(%tenant, %fault, "cannot read the accepted regressions");
            Vec::new()
        });
        report.regressions.iter_mut().chain(&mut report.notices).for_each(|one| one.keep_id_of(&stored));
        apply_acceptance(&stored, &mut report.regressions);
        apply_acceptance(&stored, &mut report.notices);
    }
}

/// Adds the open stored findings of the selection that the search has missed. If they cannot be read, the report is partial.
pub async fn add_stored_findings(
    context: &Context,
    caller: &Caller,
    request: &RegressionRequest,
    report: &mut RegressionReport,
) {
    for tenant in &caller.limits.tenants() {
        match stored_findings(context, tenant).await {
            Ok(stored) => add_missed(stored, request, report),
            Err(fault) => {
                report.partial = true;
                report.partial_reason = Some(format!("the answer is partial: {}", fault.message));
            }
        }
    }
}

fn add_missed(mut stored: Vec<Regression>, request: &RegressionRequest, report: &mut RegressionReport) {
    stored.retain(|one| one.state == RegressionState::Open && one.since_ms < request.until_ms);
    stored.retain(|one| was_examined(one, report) && is_selected(one, &request.selector) && !is_listed(one, report));
    for finding in stored {
        // The search may have it only as a notice.
        report.notices.retain(|notice| notice.id != finding.id);
        let list = if finding.is_notice { &mut report.notices } else { &mut report.regressions };
        list.push(Regression { is_stored: true, ..finding });
    }
    report.remove_echoes();
    report.sort();
}

fn was_examined(finding: &Regression, report: &RegressionReport) -> bool {
    report.services.iter().chain(&report.notice_services).any(|check| {
        let ServiceCheck { service, workload, container, deployment, .. } = check;
        check.profile_type == finding.profile_type
            && finding.may_be_of_program(service, workload.as_deref(), container.as_deref(), deployment)
    })
}

/// Returns whether a selector admits each label value that a finding is confined to.
pub(crate) fn is_selected(finding: &Regression, selector: &Selector) -> bool {
    let own = QueryText::selector_of(&finding.comparison.query).unwrap_or_default();
    let mut values = own.matchers.iter().filter(|matcher| matcher.op == MatchOp::Equal);
    values.all(|matcher| selector.admits(&matcher.name, &matcher.value))
        && finding.label.as_ref().is_none_or(|label| selector.admits(&label.name, &label.value))
        && finding.endpoint.as_ref().is_none_or(|endpoint| selector.admits(SPAN_NAME, endpoint))
}

/// Returns whether the search has the cause with at least the stored weight. It may know that the cause has ended.
fn is_listed(stored: &Regression, report: &RegressionReport) -> bool {
    let notices: &[Regression] = if stored.is_notice { &report.notices } else { &[] };
    report.regressions.iter().chain(notices).any(|one| {
        let has_ended_before = one.ended_ms.is_some_and(|ended_ms| ended_ms <= stored.since_ms);
        !has_ended_before && (one.id == stored.id || one.relation(stored) == Relation::Same)
    })
}

#[cfg(test)]
mod tests {
    use flamestore_report::regressions::QueryWindow;
    use serde_json::json;

    use super::*;

    const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

    fn stored() -> Regression {
        let query = format!(r#"{CPU}{{service_name="shop", env="staging", version="2"}}"#);
        Regression {
            id: "random".into(),
            service: "shop".into(),
            profile_type: CPU.into(),
            function: "random".into(),
            version: Some("2".into()),
            since_ms: 1000,
            comparison: QueryWindow { query, ..QueryWindow::default() },
            ..Regression::default()
        }
    }

    /// Returns the report of a search that has examined `shop`.
    fn completed(stored: Regression, selector: &str, found: &[Regression]) -> RegressionReport {
        let checks = json!([{"service": "shop", "profileType": CPU, "status": "examined"}]);
        let (notices, regressions) = found.iter().cloned().partition(|one| one.is_notice);
        let services = serde_json::from_value(checks).unwrap();
        let mut report = RegressionReport { regressions, notices, services, ..RegressionReport::default() };
        let request =
            RegressionRequest { selector: QueryText::selector_of(selector).unwrap(), from_ms: 1, until_ms: 2000 };
        add_missed(vec![stored], &request, &mut report);
        report
    }

    #[test]
    fn an_open_stored_finding_replaces_the_notice_of_a_later_search() {
        let report = completed(stored(), "{}", &[Regression { is_notice: true, ..stored() }]);
        assert_eq!(report.regressions, [Regression { is_stored: true, ..stored() }]);
        assert!(report.notices.is_empty());
    }

    #[test]
    fn a_search_that_has_the_cause_decides_its_state() {
        let ended = Regression { state: RegressionState::Resolved, ended_ms: Some(1500), ..stored() };
        for found in [stored(), ended] {
            assert_eq!(completed(stored(), "{}", std::slice::from_ref(&found)).regressions, [found]);
        }
    }

    #[test]
    fn only_open_findings_of_the_selection_are_added() {
        let is_added = |stored, selector| !completed(stored, selector, &[]).regressions.is_empty();
        assert!(is_added(stored(), r#"{env=~"stag.*", team="a"}"#));
        assert!(!is_added(stored(), r#"{env="production"}"#));
        assert!(!is_added(stored(), r#"{version="3"}"#));
        assert!(!is_added(Regression { service: "mail".into(), ..stored() }, "{}"));
        assert!(!is_added(Regression { since_ms: 2000, ..stored() }, "{}"));
        for state in [RegressionState::Accepted, RegressionState::Resolved] {
            assert!(!is_added(Regression { state, ..stored() }, "{}"));
        }
    }
}
