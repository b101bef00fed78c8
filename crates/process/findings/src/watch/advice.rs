//! Computes the advice for all services of a tenant now and then, so that the first page need not do it for each visitor.

use std::collections::BTreeSet;

use flamestore_analysis::Caller;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_model::{QueryText, Selector, TypeWanted};
use flamestore_report::advice::AdviceReport;
use flamestore_server::Context;

use super::state::Findings;
use crate::search;

/// With at most this many services, a page gets its own advice quickly.
pub const MAX_SERVICES_WITHOUT_STORED_ADVICE: usize = 10;
const EVERY_MS: i64 = 15 * 60_000;
const RANGE_MS: i64 = 3_600_000;
/// Evaluations that fail or have partial data leave the stored advice as it is. It is shown for at most this time.
const MAX_AGE_MS: i64 = 3_600_000;
/// Large fleets have summaries of this length.
const SUMMARY_MS: i64 = 5 * 60_000;
const MAX_ITEMS: usize = 50;
/// Maximum size of the stored advice, beside one name for each service.
const MAX_BYTES: usize = 128 << 10;

/// Returns the advice to store. `services` are those with recent profiles.
pub(super) async fn updated(
    context: &Context,
    caller: &Caller,
    before: &Findings,
    services: &BTreeSet<String>,
    now_ms: i64,
) -> Option<AdviceReport> {
    if services.len() <= MAX_SERVICES_WITHOUT_STORED_ADVICE {
        return None;
    }
    let mut report = match is_due(before, now_ms) {
        true => of_last_hour(context, caller, now_ms).await.filter(|report| fits(report, services))?,
        false => before.advice.clone()?,
    };
    keep_only(&mut report, services);
    Some(report)
}

pub(super) fn is_recent(report: &AdviceReport, now_ms: i64) -> bool {
    now_ms.saturating_sub(report.until_ms) <= MAX_AGE_MS
}

/// Advice is computed once in a period, also if that fails, and when a fleet becomes large.
fn is_due(before: &Findings, now_ms: i64) -> bool {
    let tried_ms = before.advice.as_ref().map(|report| report.until_ms).or(before.evaluated_at_ms);
    let was_small =
        before.services.as_ref().is_none_or(|it| it.judged + it.not_judged <= MAX_SERVICES_WITHOUT_STORED_ADVICE);
    was_small || tried_ms.is_none_or(|at_ms| at_ms / EVERY_MS != now_ms / EVERY_MS)
}

/// Returns `None` if the advice is incomplete.
async fn of_last_hour(context: &Context, caller: &Caller, now_ms: i64) -> Option<AdviceReport> {
    let until_ms = now_ms / SUMMARY_MS * SUMMARY_MS;
    let all = QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::default(), offset_ms: 0 };
    let request = AdviceRequest::new(all, until_ms - RANGE_MS, until_ms, MAX_ITEMS);
    let report = search::advice(context, caller, request).await;
    let report =
        report.inspect_err(|fault| tracing::warn!(%fault, "cannot compute the advice for all services")).ok()?;
    (report.services > 0 && caller.report.completeness().is_complete()).then_some(report)
}

/// The advice of a large fleet names most of its services as skipped.
fn fits(report: &AdviceReport, services: &BTreeSet<String>) -> bool {
    let name_bytes: usize = services.iter().map(|name| name.len() + r#""","#.len()).sum();
    serde_json::to_vec(report).is_ok_and(|json| json.len() <= MAX_BYTES + name_bytes)
}

/// Removes the other services, such as those whose profiles were deleted.
fn keep_only(report: &mut AdviceReport, services: &BTreeSet<String>) {
    let listed = report.advice.len();
    report.advice.retain(|item| services.contains(&item.service));
    report.matched = report.matched.saturating_sub(listed - report.advice.len());
    for names in [&mut report.not_judged, &mut report.skipped, &mut report.with_unknown_code] {
        names.retain(|name| services.contains(name));
    }
}

#[cfg(test)]
mod tests {
    use flamestore_report::current::WatchedServices;

    use super::*;

    fn evaluated(at_ms: i64, services: usize) -> Findings {
        let services = Some(WatchedServices { judged: 4, not_judged: services - 4, ..WatchedServices::default() });
        Findings { evaluated_at_ms: Some(at_ms), services, ..Findings::default() }
    }

    #[test]
    fn advice_is_due_once_in_a_period_and_when_a_fleet_becomes_large() {
        assert!(!is_due(&evaluated(EVERY_MS, 11), 2 * EVERY_MS - 1));
        assert!(is_due(&evaluated(EVERY_MS, 11), 2 * EVERY_MS));
        assert!(is_due(&evaluated(EVERY_MS, 10), EVERY_MS + 1));
    }

    #[test]
    fn the_advice_of_ten_thousand_services_can_be_stored() {
        let services = BTreeSet::from_iter((0..10_000).map(|number| format!("namespace/service-{number}")));
        let report = AdviceReport { skipped: services.iter().cloned().collect(), ..AdviceReport::default() };
        assert!(fits(&report, &services));
        assert!(!fits(&report, &BTreeSet::new()));
    }

    #[test]
    fn an_evaluation_with_partial_data_does_not_use_up_a_period() {
        let advice = Some(AdviceReport { until_ms: EVERY_MS, ..AdviceReport::default() });
        assert!(is_due(&Findings { advice, ..evaluated(2 * EVERY_MS, 11) }, 2 * EVERY_MS + 1));
    }
}
