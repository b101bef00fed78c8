//! Finds what queries lack because profiles have expired: those that only summaries still have, and the holes in these.

use std::future::ready;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_contract::{AnswerPart, FoundSummary, Query, QueryResult, SharedLabels, SummarySearch, produce};
use flamestore_flamegraph::summary::Section;
use flamestore_model::dropped::UsedLabels;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::DAY_NANOS;
use flamestore_model::{AskedType, Completeness, Fault, Missing, Select, TenantId, TimeRange};
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::limits::{QueryLimits, TenantLimits};
use crate::session::Session;
use crate::summaries::plan::{is_day, profiles_from};

/// Number of days whose summaries are searched concurrently.
const PARALLEL_DAYS: usize = 16;

/// Asks a querier what reads of samples lack. Its answer has only that statement.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ExpiredRequest {
    tenant: TenantId,
    selects: Vec<Select>,
}

/// Answers questions about summaries for a [`Session`] whose reader has only samples.
#[async_trait]
pub trait RemoteQuerier: Send + Sync {
    /// Runs a request, and returns what its answer lacks.
    async fn completeness(&self, limits: &Arc<QueryLimits>, request: ExpiredRequest) -> Result<Completeness, Fault>;
}

/// Returns the selection of a query within the time of summaries. `None` if these do not outlast profiles.
fn in_history(query: &Query, tenant: &TenantLimits) -> Option<Select> {
    let kept = TimeRange { from_nanos: tenant.summaries_from_nanos?, ..TimeRange::ALL };
    let (select, range) = match query {
        Query::Cost { .. } => return None,
        Query::Quantities(query) => (&query.points.select, query.steps.window),
        query => query.select().map(|select| (select, select.range))?,
    };
    Some(Select { range: range.cut(kept), ..select.clone() }).filter(|select| !select.range.is_empty())
}

impl Session {
    /// Returns what the summaries lack of a query.
    pub(crate) async fn missing_in_summaries(
        &self,
        tenant: &TenantLimits,
        query: &Query,
    ) -> Result<Completeness, Fault> {
        self.holes(tenant, &Vec::from_iter(in_history(query, tenant))).await
    }

    /// Returns what the samples lack of some queries.
    pub(crate) async fn missing_in_samples(
        &self,
        tenant: &TenantLimits,
        queries: &[Query],
    ) -> Result<Completeness, Fault> {
        let selects: Vec<Select> = queries.iter().filter_map(|query| in_history(query, tenant)).collect();
        match self.querier.as_ref().filter(|_| !selects.is_empty()) {
            Some(querier) => {
                let request = ExpiredRequest { tenant: tenant.id.clone(), selects };
                querier.completeness(&self.limits, request).await
            }
            None => self.expired_of(tenant, &selects).await,
        }
    }

    pub async fn expired(&self, request: ExpiredRequest) -> Result<(), Fault> {
        for tenant in self.limits.tenants.iter().filter(|tenant| tenant.id == request.tenant) {
            self.report.add(Default::default(), &self.expired_of(tenant, &request.selects).await?);
        }
        Ok(())
    }

    async fn holes(&self, tenant: &TenantLimits, selects: &[Select]) -> Result<Completeness, Fault> {
        let mut found = Completeness::default();
        if !selects.is_empty() {
            let holes = self.reader.holes(&tenant.id).await?;
            let has_hole = |select: &Select| holes.iter().any(|hole| hole.concerns(&select.selector, select.range));
            let lacks_some = selects.iter().any(has_hole) || Box::pin(self.awaits_summary(tenant, selects)).await?;
            found.add_if(lacks_some, Missing::History);
        }
        Ok(found)
    }

    /// Returns whether there are selected profiles that are too old to be read, and that no summary has yet.
    async fn awaits_summary(&self, tenant: &TenantLimits, selects: &[Select]) -> Result<bool, Fault> {
        let expired = TimeRange { to_nanos: tenant.kept_from_nanos.saturating_sub(1), ..TimeRange::ALL };
        let ranges = selects.iter().map(|select| select.range.cut(expired)).filter(|range| !range.is_empty());
        let Some(range) = ranges.reduce(TimeRange::span) else { return Ok(false) };
        let everything = Select::everything(range);
        let any = if let [only] = selects { only } else { &everything };
        let search = SummarySearch { select: Some(any), ..SummarySearch::within(range) };
        let summaries = self.reader.summaries(&tenant.id, search).await?.value;
        let is_outdated = |hour: &FoundSummary, select: &Select| {
            let is_selected = |service: &String| select.selector.admits(SERVICE_NAME, service);
            !select.range.cut(hour.window).cut(expired).is_empty()
                && hour.changed.as_ref().is_none_or(|changed| changed.iter().any(is_selected))
        };
        if summaries.iter().any(|hour| !is_day(hour) && selects.iter().any(|select| is_outdated(hour, select))) {
            return Ok(true);
        }
        let mut queries = Vec::new();
        for gap in without_hours(range, &summaries) {
            let in_gap = selects.iter().map(|select| Select { range: select.range.cut(gap), ..select.clone() });
            queries.extend(in_gap.filter(|it| !it.range.is_empty()).map(|select| Query::Cost { select, exact: false }));
        }
        if queries.is_empty() {
            return Ok(false);
        }
        let parts = produce(|out| async move { self.reader.read(&tenant.id, &queries, &out).await });
        let has_profiles = |part: AnswerPart| match part.answer.value {
            Some(QueryResult::Cost(cost)) => ready(cost.heads.profiles + cost.blocks.profiles > 0),
            _ => ready(false),
        };
        parts.try_any(has_profiles).await
    }

    async fn expired_of(&self, tenant: &TenantLimits, selects: &[Select]) -> Result<Completeness, Fault> {
        let mut found = self.holes(tenant, selects).await?;
        let Some(range) = selects.iter().map(|select| select.range).reduce(TimeRange::span) else { return Ok(found) };
        let mut summaries = self.reader.summaries(&tenant.id, SummarySearch::within(range)).await?.value;
        summaries.retain(|summary| summary.window.from_nanos < profiles_from(summary, tenant));
        // A day is listed before its hours.
        let days = summaries.chunk_by(|a, b| a.window.from_nanos / DAY_NANOS == b.window.from_nanos / DAY_NANOS);
        let searches: Vec<_> = days.map(|day| day_has_expired(day, selects, tenant)).collect();
        let has_expired = futures::stream::iter(searches).buffered(PARALLEL_DAYS).any(ready).await;
        found.add_if(has_expired, Missing::ExpiredProfiles);
        Ok(found)
    }
}

/// Returns the parts of a range whose hours have no summary. `summaries` is sorted by time.
pub fn without_hours(range: TimeRange, summaries: &[FoundSummary]) -> Vec<TimeRange> {
    let hours = || summaries.iter().filter(|summary| !is_day(summary)).map(|summary| summary.window);
    let starts = [range.from_nanos].into_iter().chain(hours().map(|hour| hour.to_nanos + 1));
    let ends = hours().map(|hour| hour.from_nanos - 1).chain([range.to_nanos]);
    starts
        .zip(ends)
        .map(|(from_nanos, to_nanos)| TimeRange { from_nanos, to_nanos })
        .filter(|gap| !gap.is_empty())
        .collect()
}

/// The summary of the day can rule out all its hours.
async fn day_has_expired(summaries: &[FoundSummary], selects: &[Select], tenant: &TenantLimits) -> bool {
    for summary in summaries.iter().filter(|summary| !is_day(summary) || summary.is_unchanged()) {
        match (is_day(summary), has_expired(summary, selects, tenant).await) {
            (true, false) => return false,
            (false, true) => return true,
            _ => {}
        }
    }
    false
}

/// Returns whether the window of a summary may have had selected profiles that queries no longer read.
async fn has_expired(summary: &FoundSummary, selects: &[Select], tenant: &TenantLimits) -> bool {
    let before = |nanos: i64| summary.window.cut(TimeRange { to_nanos: nanos.saturating_sub(1), ..TimeRange::ALL });
    let hidden = before(tenant.kept_from_nanos);
    let expired = before(profiles_from(summary, tenant));
    let selects: Vec<&Select> = selects.iter().filter(|select| !select.range.cut(expired).is_empty()).collect();
    let Some(files) = summary.files.as_ref().filter(|_| !selects.is_empty()) else { return false };
    let service =
        selects[0].selector.service().filter(|it| selects.iter().all(|other| other.selector.service() == Some(*it)));
    let files = service.map_or_else(|| files.clone(), |service| files.part_of(service));
    let Ok(sections) = files.sections().await else { return true };
    let gone = |section: &Section| if summary.backfilled.contains(&*section.service) { hidden } else { expired };
    selects.iter().any(|select| sections.iter().any(|it| may_match(it, select, select.range.cut(gone(it)))))
}

fn may_match(section: &Section, select: &Select, range: TimeRange) -> bool {
    let has_type = |asked| AskedType::new(asked).may_be_among(&[section.profile_type.to_string()]);
    let is_excluded = |labels: SharedLabels| {
        labels.matches(&select.selector) == Some(false)
            && !UsedLabels::of(&select.selector, &[]).is_some_and(|used| labels.may_have_lost(&used))
    };
    section.times.is_some_and(|times| !times.cut(range).is_empty())
        && select.selector.admits(SERVICE_NAME, &section.service)
        && select.profile_type.as_ref().is_none_or(has_type)
        && !SharedLabels::parse(&section.labels).is_ok_and(is_excluded)
}
