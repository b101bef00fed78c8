//! Answers queries for quantities, time series, labels and trees from summaries, and reads only the rest from samples.
//!
//! Summaries and samples divide the work by time and by service, so no profile counts twice. See ADR 26.

mod borders;
mod function;
mod labels;
pub(crate) mod loads;
pub(crate) mod plan;
mod sections;
mod size;
mod totals;
mod trees;

use std::slice;

use flamestore_contract::{Answer, Merger, Query, QueryResult, produce, whole};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, Matcher, Select, TimeRange};
use futures::{StreamExt, TryStreamExt};

use crate::limits::TenantLimits;
use crate::session::{MAX_MERGES, Session};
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

/// The sum of the answers of samples.
struct MergedRest(Answer<Merger>);

impl MergedRest {
    async fn with(self, query: &Query, stored: Answer<QueryResult>) -> Result<Answer<QueryResult>, Fault> {
        let (merger, mut merged) = self.0.split();
        let merger = merger.add(merged.add(stored)).await?;
        Ok(merger.answer(query, merged))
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
            Query::Tree(query) => return Box::pin(self.stored_tree(tenant, query)).await,
            Query::Quantities(query) if query.steps.has_weights => None,
            Query::Quantities(query) if query.points.reads_samples() => {
                Box::pin(self.stored_function(tenant, query)).await?
            }
            Query::Quantities(query) => Box::pin(self.stored_quantities(tenant, query)).await?,
            Query::Series(query) => Box::pin(self.stored_series(tenant, query)).await?,
            Query::Labels(query) => Box::pin(self.stored_labels(tenant, query)).await?,
            Query::Points(query) if query.joins_points && !query.timed => {
                Box::pin(self.stored_totals(tenant, query)).await?
            }
            _ => None,
        };
        let Some(Summarised { answer, rest }) = found else { return Ok(None) };
        self.merge_rest(tenant, &rest).await?.with(query, answer).await.map(Some)
    }

    async fn merge_rest(&self, tenant: &TenantLimits, rest: &[Query]) -> Result<MergedRest, Fault> {
        let mut merger = Merger::new(self.max_bytes);
        let mut merged = Answer::whole(());
        let reads = Vec::from_iter(rest.iter().map(|query| Box::pin(self.read_rest(tenant, query))));
        let mut answers = futures::stream::iter(reads).buffered(MAX_MERGES);
        while let Some(answer) = answers.try_next().await? {
            merger = merger.add(merged.add(answer)).await?;
        }
        Ok(MergedRest(merged.map(|()| merger)))
    }

    async fn read_rest(&self, tenant: &TenantLimits, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut parts = produce(|out| async move { self.read_samples(tenant, slice::from_ref(query), &out).await });
        whole(query, &mut parts, self.max_bytes).await
    }
}
