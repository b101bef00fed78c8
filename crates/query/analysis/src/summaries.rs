//! Answers queries for quantities, time series and labels from summaries, and reads only the rest from samples.
//!
//! Summaries and samples divide the work by time and by service, so no profile counts twice. See ADR 26.

mod borders;
mod function;
mod labels;
pub(crate) mod loads;
pub(crate) mod plan;
mod sections;
mod size;

use flamestore_contract::{Answer, Merger, Query, QueryResult, produce, whole};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Matcher, Select, TimeRange};

use crate::limits::TenantLimits;
use crate::session::Session;
use plan::Plan;

/// From this length of a range, it pays to ask summaries which series a query needs.
pub(crate) const LONG_RANGE_NANOS: i64 = 6 * 3_600_000_000_000;

/// The part of an answer that summaries have, and the queries for the rest.
struct Summarised {
    answer: Answer<QueryResult>,
    rest: Vec<Query>,
}

impl Summarised {
    fn of(plan: &Plan, result: QueryResult, rest: impl Fn((Option<&str>, TimeRange)) -> Query) -> Self {
        Summarised { answer: plan.answer().map(|()| result), rest: plan.rest().map(rest).collect() }
    }
}

pub(crate) fn narrowed(select: &mut Select, service: Option<&str>) {
    select.selector.matchers.extend(service.map(|service| Matcher::equal(SERVICE_NAME, service)));
}

impl Session {
    /// Returns `None` if no summary helps.
    pub(crate) async fn summarised(
        &self,
        tenant: &TenantLimits,
        query: &Query,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        if query.select().is_none_or(|select| select.filters_samples() || !select.profile_ids.is_empty()) {
            return Ok(None);
        }
        let found = match query {
            Query::Quantities(query) if query.steps.has_weights => None,
            Query::Quantities(query) if query.points.reads_samples() => {
                Box::pin(self.stored_function(tenant, query)).await?
            }
            Query::Quantities(query) => Box::pin(self.stored_quantities(tenant, query)).await?,
            Query::Series(query) => Box::pin(self.stored_series(tenant, query)).await?,
            Query::Labels(query) => Box::pin(self.stored_labels(tenant, query)).await?,
            _ => None,
        };
        let Some(Summarised { answer, rest }) = found else { return Ok(None) };
        let (stored, mut merged) = answer.split();
        let mut merger = Merger::new(self.max_bytes).add(stored).await?;
        let rest = &rest;
        let mut parts = produce(|out| async move { self.read_samples(tenant, rest, &out).await });
        for query in rest {
            merger = merger.add(merged.add(whole(query, &mut parts, self.max_bytes).await?)).await?;
        }
        Ok(Some(merged.map(|()| merger.finish(query))))
    }
}
