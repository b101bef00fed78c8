//! Answers queries for quantities, time series, labels and trees from summaries, and reads only the rest from samples.
//!
//! Summaries and samples divide the work by time and by service, so no profile counts twice. See ADR 26.

mod borders;
mod function;
mod labels;
pub(crate) mod loads;
pub(crate) mod page;
pub(crate) mod plan;
mod sections;
mod size;
mod totals;
mod trees;
mod whole;

use std::slice;

use flamestore_contract::{Answer, Merger, QuantityQuery, QuantitySteps, Query, QueryResult, produce, whole};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::{Fault, Matcher, Select, TimeRange};
use futures::{StreamExt, TryFutureExt, TryStreamExt};

use crate::limits::TenantLimits;
use crate::session::{MAX_MERGES, Session};
use plan::Plan;

/// From this length of a range, it pays to ask summaries which series a query needs.
pub const LONG_RANGE_NANOS: i64 = 6 * 3_600_000_000_000;

/// Why the reads of a plan have ended early.
enum Interrupted {
    Failed(Fault),
    NeedsNewPlan,
}

/// Returns a query for a part of the rest of a plan.
fn rest_of(query: &Query, service: Option<&str>, range: TimeRange) -> Query {
    let mut rest = query.clone();
    match &mut rest {
        // Quantities read around their window.
        Query::Quantities(it) => {
            *it = QuantityQuery::new(it.points.clone(), QuantitySteps { window: range, ..it.steps.clone() });
        }
        other => other.select_mut().into_iter().for_each(|select| select.range = range),
    }
    // Without origins, blocks leave out the files of some programs, which the days have.
    if let Query::Tree(tree) = &mut rest {
        tree.origins |= tree.files;
    }
    rest.select_mut().into_iter().for_each(|select| narrowed(select, service));
    rest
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
        match query {
            Query::Tree(query) => Box::pin(self.stored_tree(tenant, query)).await,
            Query::Quantities(query) if query.steps.has_weights => Ok(None),
            Query::Quantities(query) if query.points.reads_samples() => {
                Box::pin(self.stored_function(tenant, query)).await
            }
            Query::Quantities(query) => Box::pin(self.stored_quantities(tenant, query)).await,
            Query::Series(query) => Box::pin(self.stored_series(tenant, query)).await,
            Query::Labels(query) => Box::pin(self.stored_labels(tenant, query)).await,
            Query::Points(query) if query.joins_points && !query.timed => {
                Box::pin(self.stored_totals(tenant, query)).await
            }
            _ => Ok(None),
        }
    }

    /// Reads the pieces of a plan and the samples of its rest side by side, and adds them up. Returns `None` if `of_pieces` does.
    async fn answer_plan(
        &self,
        tenant: &TenantLimits,
        query: &Query,
        plan: &Plan,
        of_pieces: impl Future<Output = Result<Option<QueryResult>, Fault>>,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let of_pieces = async { of_pieces.await.map_err(Interrupted::Failed)?.ok_or(Interrupted::NeedsNewPlan) };
        let of_rest = self.merge_rest(tenant, query, plan).map_err(Interrupted::Failed);
        let (stored, rest) = match futures::try_join!(Box::pin(of_pieces), Box::pin(of_rest)) {
            Ok(both) => both,
            Err(Interrupted::NeedsNewPlan) => return Ok(None),
            Err(Interrupted::Failed(fault)) => return Err(fault),
        };
        if let Some(contested) = &self.contested {
            let sections = plan.pieces.iter().flat_map(|piece| &piece.sections);
            let marked = sections.filter(|chosen| chosen.marks.contains(Mark::TWO_PROFILERS));
            contested.extend(marked.map(|chosen| chosen.section.service.to_string()));
        }
        let (merger, mut merged) = rest.split();
        let merger = merger.add(merged.add(plan.answer().map(|()| stored))).await?;
        Ok(Some(merger.answer(query, merged)))
    }

    async fn merge_rest(&self, tenant: &TenantLimits, query: &Query, plan: &Plan) -> Result<Answer<Merger>, Fault> {
        let mut merger = Merger::new(self.max_bytes);
        let mut merged = Answer::whole(());
        let rest = plan.rest_queries(query);
        let reads = Vec::from_iter(rest.iter().map(|query| Box::pin(self.read_rest(tenant, query))));
        let mut answers = futures::stream::iter(reads).buffered(MAX_MERGES);
        while let Some(answer) = answers.try_next().await? {
            merger = merger.add(merged.add(answer)).await?;
        }
        Ok(merged.map(|()| merger))
    }

    async fn read_rest(&self, tenant: &TenantLimits, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut parts = produce(|out| async move { self.read_samples(tenant, slice::from_ref(query), &out).await });
        whole(query, &mut parts, self.max_bytes).await
    }
}
