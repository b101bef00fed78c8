//! Answers one query from the pieces of a plan and the samples of its rest.

use async_trait::async_trait;
use flamestore_contract::{Answer, FoundSummary, Merger, Query, QueryResult};
use flamestore_model::marks::Mark;
use flamestore_model::{Fault, TimeRange};
use futures::{StreamExt, TryFutureExt, TryStreamExt};

use super::execute::{Attempt, execute};
use super::interrupt::{Interrupt, Skipped};
use super::plan::{Needs, Plan, Planner};
use super::whole::WholeServices;
use crate::limits::TenantLimits;
use crate::session::{MAX_MERGES, Session};

/// How summaries answer one kind of query.
#[async_trait]
pub(super) trait Projection: Send + Sync {
    fn needs(&self) -> Needs;

    /// Returns the part of an overlap with the range that a summary answers exactly.
    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange>;

    /// Returns the sum of the pieces of a plan.
    async fn read_pieces(
        &self,
        session: &Session,
        tenant: &TenantLimits,
        plan: &Plan,
    ) -> Result<QueryResult, Interrupt>;

    /// Whether the sizes of the blocks are looked up, because they may answer with less work.
    fn may_prefer_blocks(&self) -> bool {
        true
    }
}

struct Projecting<'a> {
    session: &'a Session,
    tenant: &'a TenantLimits,
    query: &'a Query,
    projection: &'a dyn Projection,
    needs: Needs,
    /// Only for time series.
    whole: Option<WholeServices>,
}

#[async_trait]
impl Attempt for Projecting<'_> {
    type Output = Option<Answer<QueryResult>>;

    async fn run(&mut self, planner: &mut Planner<'_>) -> Result<Self::Output, Interrupt> {
        let Projecting { session, tenant, query, projection, .. } = *self;
        let part_of = |summary: &FoundSummary, overlap| projection.part_of(summary, overlap);
        let Some(mut plan) = planner.plan(tenant, &self.needs, &part_of).await? else { return Ok(None) };
        if let Some(whole) = &mut self.whole
            && !whole.take_from(&mut plan)
        {
            return Err(Interrupt::preferring_samples());
        }
        let answer = session.answer_plan(tenant, query, &plan, projection.read_pieces(session, tenant, &plan)).await?;
        if let Some(whole) = &mut self.whole
            && whole.add_divided(&plan, &answer)
        {
            // `take_from` takes the new services from the next plan.
            return Err(Interrupt::skipping(Skipped::default()));
        }
        Ok(Some(answer))
    }
}

impl Session {
    /// Returns `None` if no summary helps.
    pub(super) async fn project(
        &self,
        tenant: &TenantLimits,
        query: &Query,
        projection: &dyn Projection,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let mut needs = projection.needs();
        if projection.may_prefer_blocks() && !needs.prefers_samples {
            let part_of = |summary: &FoundSummary, overlap| projection.part_of(summary, overlap);
            needs.prefers_samples = self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        }
        let whole = matches!(query, Query::Quantities(_) | Query::Series(_)).then(WholeServices::default);
        execute(self, Projecting { session: self, tenant, query, projection, needs, whole }).await
    }

    /// Reads the pieces of a plan and the samples of its rest side by side, and adds them up.
    pub(super) async fn answer_plan<E: From<Fault>>(
        &self,
        tenant: &TenantLimits,
        query: &Query,
        plan: &Plan,
        of_pieces: impl Future<Output = Result<QueryResult, E>>,
    ) -> Result<Answer<QueryResult>, E> {
        let of_rest = self.merge_rest(tenant, query, plan).err_into::<E>();
        let (stored, rest) = futures::try_join!(of_pieces, Box::pin(of_rest))?;
        if let Some(contested) = &self.contested {
            let sections = plan.pieces.iter().flat_map(|piece| &piece.sections);
            let marked = sections.filter(|chosen| chosen.marks.contains(Mark::TWO_PROFILERS));
            contested.extend(marked.map(|chosen| chosen.section.service.to_string()));
        }
        let (merger, mut merged) = rest.split();
        let merger = merger.add(merged.add(plan.answer().map(|()| stored))).await?;
        Ok(merger.answer(query, merged))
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
}
