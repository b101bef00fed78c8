//! Computes rates and levels where the blocks are.
//!
//! The interval and the gaps of an instance follow from all its profiles, so one process must see them all. A store-gateway
//! reads some services, or some instances of a large one, in the blocks of the whole range. It gets the last minutes from the
//! ingesters with the query, and returns the sums of the steps.

use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;
use std::time::Duration;

use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, AnswerStream, QuantityQuery, Query, QueryResult, Reader, combine, next_part,
    other_series, produce, timed_points,
};
use flamestore_model::dropped::UsedLabels;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, LabelQuery, LabelsWanted, Matcher, Missing, Point, SeriesPoints, TenantId};
use futures::{StreamExt, TryStreamExt, stream};

use super::gateways::{Division, Shares};
use super::ingesters::Ingesters;
use super::sources::Sources;

/// Number of queries whose points are read from the ingesters concurrently.
const PARALLEL_READS: usize = 4;
/// Maximum time that a query of very many series waits for the others.
const MAX_WAIT: Duration = Duration::from_secs(300);
/// The points for a store-gateway must fit into one message.
const MAX_POINT_BYTES: usize = 384 << 20;

type Points = Answer<Vec<SeriesPoints>>;

impl Sources<'_> {
    /// All queries must be for quantities.
    pub(super) async fn quantities(
        &self,
        tenant: &TenantId,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let narrowed = Vec::from_iter(queries.iter().map(|query| self.with_named_services(tenant, query.clone())));
        let queries: &Vec<Query> = &stream::iter(narrowed).buffered(PARALLEL_READS).try_collect().await?;
        match self.start(tenant, queries, self.usual_bytes(queries)).await {
            Ok(mut answers) => {
                while let Some(answer) = answers.try_next().await? {
                    out.send(answer).await;
                }
            }
            Err(fault) if fault.id == FaultId::MergeTooLarge => {
                for query in queries {
                    out.send(self.with_many_points(tenant, query).await?).await;
                }
            }
            Err(fault) => return Err(fault),
        }
        Ok(())
    }

    /// Adds the services that a filter selects to it. Its [other series](other_series) would otherwise be those of the whole tenant.
    async fn with_named_services(&self, tenant: &TenantId, mut query: Query) -> Result<Query, Fault> {
        if let Some(select) = query.select_mut()
            && select.selector.service().is_none()
            && !other_series(select).is_empty()
        {
            let wanted = LabelsWanted::Of(vec![SERVICE_NAME.to_owned()]);
            let found = self.cluster.labels(tenant, &LabelQuery { select: select.clone(), wanted }).await?;
            if !found.is_partial() {
                let services = found.value.iter().flatten().map(|label| &*label.value);
                select.selector.matchers.extend(Matcher::any_of(SERVICE_NAME, services).ok());
            }
        }
        Ok(query)
    }

    /// The memory for the points of each query.
    fn usual_bytes(&self, queries: &[Query]) -> usize {
        self.shared.max_merge_bytes.min(MAX_POINT_BYTES) / queries.len()
    }

    /// Runs a query whose recent points exceed the usual memory. Only one runs at a time.
    async fn with_many_points(&self, tenant: &TenantId, query: &Query) -> Result<AnswerPart, Fault> {
        let large = &self.shared.reads.large_memory;
        let busy = || Fault::of(FaultId::MemoryFull, "other queries of very many series use the memory: retry later");
        let memory = large.reserve(large.max_bytes(), MAX_WAIT).await.ok_or_else(busy)?;
        let max_bytes = memory.bytes().max(self.shared.max_merge_bytes).min(MAX_POINT_BYTES);
        next_part(&mut self.start(tenant, slice::from_ref(query), max_bytes).await?).await
    }

    /// Reads the recent points, at most `max_bytes` for each query. Returns one part for each query.
    async fn start<'s>(
        &'s self,
        tenant: &'s TenantId,
        queries: &'s [Query],
        max_bytes: usize,
    ) -> Result<AnswerStream<'s>, Fault> {
        let sums: Vec<&QuantityQuery> = queries
            .iter()
            .filter_map(|query| if let Query::Quantities(query) = query { Some(query) } else { None })
            .collect();
        let Shares { shares, layout, profiles } = self.shares(tenant, queries, Division::Instances).await?;
        // Summing samples costs far more than sending their points, which spread by time and are cached.
        let has_few_points =
            profiles.is_some_and(|profiles| profiles <= (self.usual_bytes(queries) / 4 / size_of::<Point>()) as u64);
        if has_few_points && sums.iter().any(|query| query.points.reads_samples()) {
            let all = points_of(self.cluster, tenant, &sums, max_bytes).await?;
            return Ok(self.sum_here(sums, all));
        }
        let recent = points_of(&Ingesters(Sources { ..*self }), tenant, &sums, max_bytes).await?;
        // The queries of each store-gateway, and the points of services without blocks.
        let mut of_shares = vec![Vec::new(); shares.len()];
        let mut own = Vec::with_capacity(sums.len());
        for (query, answer) in sums.iter().zip(recent) {
            let (points, rest) = answer.split();
            // Without a layout, each store-gateway gets all points.
            let mut by_owner = BTreeMap::<Option<usize>, Vec<SeriesPoints>>::new();
            for series in points {
                let service = series.labels.get(SERVICE_NAME).unwrap_or_default();
                let owner = layout.as_ref().map(|layout| layout.owner(service).member);
                by_owner.entry(owner).or_default().push(series);
            }
            let of_all =
                if shares.is_empty() { Arc::default() } else { by_owner.remove(&None).unwrap_or_default().into() };
            for (share, queries) in shares.iter().zip(&mut of_shares) {
                let more = by_owner.remove(&Some(share.owner.member)).map_or_else(|| Arc::clone(&of_all), Arc::from);
                queries.push(Query::Quantities(QuantityQuery { more, share: share.instances, ..(*query).clone() }));
            }
            own.push(rest.map(|()| by_owner.into_values().flatten().collect()));
        }
        let mut sources = vec![self.sum_here(sums, own)];
        for (share, queries) in shares.into_iter().zip(of_shares) {
            sources.push(self.gateway(tenant, share, queries.into()));
        }
        let merged = produce(|out| async move { combine(queries, sources, self.merge_limits(), &out).await });
        Ok(merged.map_ok(with_ended_services).boxed())
    }

    fn sum_here<'s>(&'s self, sums: Vec<&'s QuantityQuery>, each: Vec<Points>) -> AnswerStream<'s> {
        produce(|out| async move {
            for (query, answer) in sums.into_iter().zip(each) {
                let (points, rest) = answer.split();
                let mut result = None;
                if !points.is_empty() {
                    result = Some(query.sum(points, self.shared.max_merge_bytes).await?);
                }
                out.send(AnswerPart { answer: rest.map(|()| result), is_last: true, memory: None }).await;
            }
            Ok(())
        })
    }
}

async fn points_of(
    reader: &dyn Reader,
    tenant: &TenantId,
    sums: &[&QuantityQuery],
    max_bytes: usize,
) -> Result<Vec<Points>, Fault> {
    let mut reads = Vec::with_capacity(sums.len());
    for query in sums {
        reads.push(timed_points(reader, tenant, &query.points, max_bytes));
    }
    let mut all: Vec<Points> = stream::iter(reads).buffered(PARALLEL_READS).try_collect().await?;
    // The readers of points do not know the labels by which these are grouped.
    for (query, points) in sums.iter().zip(&mut all) {
        if let Some(used) = UsedLabels::of(&query.points.select.selector, &query.steps.options.group_by) {
            let is_lost = points.value.iter().any(|series| used.are_lost_in(&series.labels));
            points.completeness.add_if(is_lost, Missing::DroppedLabel);
        }
    }
    Ok(all)
}

fn with_ended_services(mut part: AnswerPart) -> AnswerPart {
    if let Some(QueryResult::Quantities(sum)) = &mut part.answer.value {
        sum.end_services();
    }
    part
}
