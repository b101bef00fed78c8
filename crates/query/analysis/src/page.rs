//! Opens the files that the panels of a service's page will read.
//!
//! A panel finds its files one after the other: a summary, the hour before it, the blocks at the ends of the range. Each needs two
//! round trips before its first row. So the requests with which a page starts open all of them at once, beside their own work.

use flamestore_contract::{FoundSummary, Query, SummarySearch};
use flamestore_flamegraph::quantity::{QuantityOptions, reach_range};
use flamestore_flamegraph::summary::{CodeTable, SectionScope, SummaryFile};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::MINUTE_NANOS;
use flamestore_model::{Matcher, ProfileType, Selector, TimeRange};
use flamestore_plan::{LONG_RANGE_NANOS, Session, TenantLimits, is_day};
use futures::future::{Either, join_all, select};

use crate::quantities::quantity_query;
use crate::select::CheckedSelect;

/// Maximum numbers of summaries that are opened. The panels open the others.
const MAX_DAYS: usize = 32;
const MAX_HOURS: usize = 64;
const FUNCTIONS: SummaryFile = SummaryFile::Code(CodeTable::Functions);

/// The selection of a page.
pub(crate) struct Page {
    pub(crate) service: String,
    pub(crate) profile_type: ProfileType,
    pub(crate) range: TimeRange,
}

/// Does the work of a request, which does not wait for the files of the other panels.
pub(crate) async fn while_opening<T>(session: &Session, page: Page, work: impl Future<Output = T> + Unpin) -> T {
    match select(work, Box::pin(open_page(session, page))).await {
        Either::Left((done, _)) => done,
        Either::Right(((), work)) => work.await,
    }
}

/// The reads of the panels report what fails or is missing.
async fn open_page(session: &Session, page: Page) {
    let [tenant] = &session.limits.tenants[..] else { return };
    if page.range.nanos() < LONG_RANGE_NANOS {
        return;
    }
    // That includes the hour by which the list of deploys looks back.
    let around = reach_range(page.range);
    let Ok(found) = session.reader.summaries(&tenant.id, SummarySearch::within(around)).await else { return };
    // Other tenants have few profiles, and read few blocks.
    if !found.value.is_empty() {
        futures::join!(open_summaries(&found.value, &page), open_ends(session, tenant, &page));
        session.note_opened(&found.value);
    }
}

async fn open_ends(session: &Session, tenant: &TenantLimits, page: &Page) {
    let of_service = Selector { matchers: vec![Matcher::equal(SERVICE_NAME, &page.service)] };
    let wanted = CheckedSelect::new(page.profile_type.clone(), of_service);
    let read_at = async |nanos: i64| {
        let minute = TimeRange { from_nanos: nanos, to_nanos: nanos.saturating_add(MINUTE_NANOS) };
        let query = Query::Quantities(quantity_query(&wanted, minute, Some(minute), QuantityOptions::default()));
        if let Ok(answer) = session.read_rest(tenant, &query).await {
            session.note_reads_ahead(answer.reads);
        }
    };
    let end_nanos = page.range.to_nanos.min(session.limits.now_ms.saturating_mul(1_000_000));
    futures::join!(Box::pin(read_at(page.range.from_nanos)), Box::pin(read_at(end_nanos - MINUTE_NANOS)));
}

async fn open_summaries(found: &[FoundSummary], page: &Page) {
    let range = page.range;
    let (days, hours): (Vec<_>, Vec<_>) = found.iter().partition(|summary| is_day(summary));
    let mut files = Vec::new();
    for day in days.iter().filter(|day| day.window.overlaps(range)).take(MAX_DAYS) {
        for scope in [SectionScope::Service, SectionScope::Group] {
            files.extend([(day, scope, SummaryFile::Sections), (day, scope, SummaryFile::Load)]);
        }
        files.push((day, SectionScope::Service, FUNCTIONS));
        files.extend(day.is_detailed.then_some((day, SectionScope::Service, SummaryFile::Minutes)));
    }
    let day_of =
        |hour: &FoundSummary| days.iter().find(|day| day.window.covers(hour.window) && day.window.overlaps(range));
    for hour in hours.iter().filter(|hour| day_of(hour).is_none_or(|day| !range.covers(day.window))).take(MAX_HOURS) {
        files.push((hour, SectionScope::Service, SummaryFile::Sections));
        files.extend(range.covers(hour.window).then_some((hour, SectionScope::Service, FUNCTIONS)));
        files.extend(day_of(hour).is_none().then_some((hour, SectionScope::Service, SummaryFile::Load)));
    }
    let opened = files.into_iter().filter_map(|(summary, scope, file)| {
        let part = summary.files.as_ref()?.part_of(&page.service);
        Some(async move { part.open_ahead(scope, file).await })
    });
    join_all(Vec::from_iter(opened)).await;
}
