//! Keeps reports of costs in the result cache.
//!
//! A summary is marked or replaced whenever the profiles of its time change. So a key with the ids of all summaries of the
//! ranges needs no invalidation. Ranges with profiles that no summary has are not cached.

use std::sync::Arc;

use flamestore_contract::{FoundSummary, Query, SummarySearch};
use flamestore_flamegraph::quantity::read_range;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Select, Selector, TimeRange};
use flamestore_plan::{Session, TenantLimits, is_pseudo_label, profiles_from, without_hours};
use flamestore_report::costs::{CostReport, CostRow};

use super::{CostsRequest, compute_reports};
use crate::known_time::first_data_nanos;

/// Like [`compute_reports`](crate::costs::compute_reports).
pub(super) async fn cached_reports(
    session: &Session,
    requests: &[CostsRequest],
    ranges: &[Option<TimeRange>],
) -> Result<Vec<CostReport>, Fault> {
    let compute = || Box::pin(compute_reports(session, requests, ranges));
    let ([tenant], Some(cache)) = (&session.limits.tenants[..], session.reader.result_cache()) else {
        return Ok(compute().await?.0);
    };
    let Some(key) = cache_key(session, tenant, requests, ranges).await? else { return Ok(compute().await?.0) };
    if let Some(reports) = cache.get(&tenant.id, &key).await.and_then(|found| found.downcast().ok()) {
        return Ok(Arc::unwrap_or_clone(reports));
    }
    let (reports, sources) = compute().await?;
    // The lookup tables that have named samples are not known here.
    if !sources.has_samples && session.report.totals().is_none_or(|totals| totals.completeness.is_complete()) {
        let bytes = reports.iter().map(report_bytes).sum();
        cache.insert(&tenant.id, &key, Arc::new(reports.clone()), bytes, &sources.symbol_tables);
    }
    Ok(reports)
}

/// Returns a text with everything on which the reports depend. `None` if they cannot be cached.
async fn cache_key(
    session: &Session,
    tenant: &TenantLimits,
    requests: &[CostsRequest],
    ranges: &[Option<TimeRange>],
) -> Result<Option<String>, Fault> {
    let limits = (&session.limits.own_code, tenant.includes_stripped, tenant.summaries_from_nanos.is_some());
    let mut key = format!("costs {requests:?} {ranges:?} {limits:?}");
    for range in ranges.iter().flatten() {
        let Some(summaries) = complete_summaries(session, tenant, &requests[0].selector, *range).await? else {
            return Ok(None);
        };
        for summary in summaries {
            let has_profiles = summary.window.from_nanos >= profiles_from(&summary, tenant);
            key += &format!(" {:x} {has_profiles}", summary.id);
        }
        let known_from_nanos = first_data_nanos(session, tenant, *range).await?.max(range.from_nanos);
        key += &format!(" {known_from_nanos}");
    }
    Ok(Some(format!("{key} {:?}", session.reader.holes(&tenant.id).await?)))
}

/// Returns the summaries in and around a range, if they have exactly the selected profiles of that time.
async fn complete_summaries(
    session: &Session,
    tenant: &TenantLimits,
    selector: &Selector,
    range: TimeRange,
) -> Result<Option<Vec<FoundSummary>>, Fault> {
    let select = Select { selector: selector.clone(), ..Select::everything(read_range(range)) };
    if select.range.to_nanos / 1_000_000 >= session.limits.now_ms || selector.matchers.iter().any(is_pseudo_label) {
        return Ok(None);
    }
    let search = SummarySearch { select: Some(&select), ..SummarySearch::within(select.range) };
    let found = session.reader.summaries(&tenant.id, search).await?;
    if found.is_partial() || found.value.is_empty() || !found.value.iter().all(|it| is_current(it, selector)) {
        return Ok(None);
    }
    let in_gap = |range| Query::Cost { select: Select { range, ..select.clone() }, exact: false };
    let queries = Vec::from_iter(without_hours(select.range, &found.value).into_iter().map(in_gap));
    let mut costs = session.read_all(&queries);
    for _ in &queries {
        let cost = costs.next().await?.cost()?;
        if cost.is_partial() || cost.value.heads.profiles + cost.value.blocks.profiles > 0 {
            return Ok(None);
        }
    }
    Ok(Some(found.value))
}

fn is_current(summary: &FoundSummary, selector: &Selector) -> bool {
    let is_selected = |service: &String| selector.admits(SERVICE_NAME, service);
    summary.deleted.is_empty() && summary.changed.as_ref().is_some_and(|changed| !changed.iter().any(is_selected))
}

fn report_bytes(report: &CostReport) -> usize {
    let of_rows = report.rows.iter().flat_map(|row| [&row.name].into_iter().chain(&row.library).chain(&row.file));
    let texts = of_rows.chain(report.left_out.iter().flat_map(|left_out| &left_out.services));
    size_of::<CostReport>() + report.rows.len() * size_of::<CostRow>() + texts.map(String::len).sum::<usize>()
}
