//! Computes the advice for all services of a tenant now and then, so that the first page need not do it for each visitor.

use flamestore_analysis::Caller;
use flamestore_analysis::advice::AdviceRequest;
use flamestore_model::{QueryText, Selector, TypeWanted};
use flamestore_report::advice::AdviceReport;
use flamestore_server::Context;

use super::state::Findings;
use crate::search;

/// With at most this many services, a page gets its own advice quickly.
const FEW_SERVICES: usize = 10;
const EVERY_MS: i64 = 15 * 60_000;
const RANGE_MS: i64 = 3_600_000;
/// Large fleets have summaries of this length.
const SUMMARY_MS: i64 = 5 * 60_000;
const MAX_ITEMS: usize = 50;
const MAX_BYTES: usize = 128 << 10;

/// Returns whether the stored advice must be replaced. A failed attempt also waits for the next period.
pub(super) fn is_due(before: &Findings, services: usize, now_ms: i64) -> bool {
    let services_before = before.services.as_ref().map_or(0, |it| it.judged + it.not_judged);
    let is_new_period = before.evaluated_at_ms.is_none_or(|at_ms| at_ms / EVERY_MS != now_ms / EVERY_MS);
    is_new_period || (services_before > FEW_SERVICES) != (services > FEW_SERVICES)
}

/// Returns the advice of the last hour. `None` if there are few services, or if it is incomplete or too large to store.
pub(super) async fn of_last_hour(context: &Context, caller: &Caller, services: usize) -> Option<AdviceReport> {
    if services <= FEW_SERVICES {
        return None;
    }
    let until_ms = context.clock.now_millis() / SUMMARY_MS * SUMMARY_MS;
    let all = QueryText { profile_type: TypeWanted::Unsaid, selector: Selector::default(), offset_ms: 0 };
    let request = AdviceRequest::new(all, until_ms - RANGE_MS, until_ms, MAX_ITEMS);
    let report = search::advice(context, caller, request).await;
    let report =
        report.inspect_err(|fault| tracing::warn!(%fault, "cannot compute the advice for all services")).ok()?;
    let fits = serde_json::to_vec(&report).is_ok_and(|json| json.len() <= MAX_BYTES);
    (fits && report.services > 0 && !caller.report.lacks_data()).then_some(report)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::watch::state::WatchedServices;

    #[test]
    fn advice_is_due_once_in_a_period_and_when_a_fleet_becomes_large() {
        let services = Some(WatchedServices { judged: 4, not_judged: 6, ..WatchedServices::default() });
        let before = Findings { evaluated_at_ms: Some(EVERY_MS), services, ..Findings::default() };
        assert!(!is_due(&before, 10, 2 * EVERY_MS - 1));
        assert!(is_due(&before, 10, 2 * EVERY_MS));
        assert!(is_due(&before, 11, EVERY_MS + 1));
    }
}
