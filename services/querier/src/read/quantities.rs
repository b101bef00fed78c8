//! Computes rates and levels where the blocks are.
//!
//! The interval and the gaps of an instance follow from all its profiles, so one process must see them all. The
//! store-gateway of a service reads its blocks of the whole range, gets the last minutes from the ingesters with the query,
//! and returns the sums of the steps.

use std::collections::BTreeMap;

use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, QuantityQuery, Query, QueryResult, combine, produce, timed_points,
};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, FaultId, SeriesPoints, TenantId};
use flamestore_remote::AMOUNTS_SINCE;
use flamestore_ring::Role;
use flamestore_tasks::blocking;
use futures::{StreamExt, TryStreamExt, stream};

use super::gateways::{Division, Shares};
use super::ingesters::Ingesters;
use super::sources::Sources;

/// Number of queries whose points are read from the ingesters concurrently.
const PARALLEL_READS: usize = 4;

impl Sources<'_> {
    /// All queries must be for quantities.
    pub(super) async fn quantities(
        &self,
        tenant: &TenantId,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let sums: Vec<&QuantityQuery> = queries
            .iter()
            .filter_map(|query| if let Query::Quantities(query) = query { Some(query) } else { None })
            .collect();
        let Shares { shares, layout } = self.shares(tenant, queries, Division::Services).await?;
        // Reading samples costs far more than sending points, so a few services over a long range are spread by time.
        let is_better_by_time = sums.iter().any(|query| query.points.reads_samples())
            && self.shares(tenant, queries, Division::ServicesAndTime).await?.shares.len() > shares.len();
        let has_older = self.shared.cluster.ring(Role::StoreGateway).members().any(|it| it.protocol < AMOUNTS_SINCE);
        if is_better_by_time || has_older || (layout.is_none() && !shares.is_empty()) {
            return self.sum_here(tenant, &sums, out).await;
        }
        let recent = match self.recent_points(tenant, &sums).await {
            Err(fault) if fault.id == FaultId::MergeTooLarge => return self.sum_here(tenant, &sums, out).await,
            recent => recent?,
        };
        // The queries of each store-gateway, and the points of services without blocks.
        let mut by_member: BTreeMap<usize, Vec<Query>> =
            shares.iter().map(|it| (it.owner.member, Vec::new())).collect();
        let mut own = Vec::with_capacity(sums.len());
        for (query, answer) in sums.iter().zip(recent) {
            let (points, rest) = answer.split();
            let mut of_member: BTreeMap<usize, Vec<SeriesPoints>> = BTreeMap::new();
            for series in points {
                let service = series.labels.get(SERVICE_NAME).unwrap_or_default();
                of_member
                    .entry(layout.as_ref().map_or(0, |layout| layout.owner(service).member))
                    .or_default()
                    .push(series);
            }
            for (member, queries) in &mut by_member {
                let more = of_member.remove(member).unwrap_or_default().into();
                queries.push(Query::Quantities(QuantityQuery { more, ..(*query).clone() }));
            }
            own.push(rest.map(|()| of_member.into_values().flatten().collect::<Vec<_>>()));
        }
        if own.iter().any(|own| !self.shared.reads.point_memory.fits(&own.value)) {
            drop((own, by_member));
            return self.sum_here(tenant, &sums, out).await;
        }
        let mut sources = vec![produce(|out| async move { self.sum_points(&sums, own, &out).await })];
        for (share, queries) in shares.into_iter().zip(by_member.into_values()) {
            sources.push(self.gateway(tenant, share, queries.into()));
        }
        combine(queries, sources, self.merge_limits(), out).await
    }

    /// Returns the points that the ingesters have for each query.
    async fn recent_points(
        &self,
        tenant: &TenantId,
        sums: &[&QuantityQuery],
    ) -> Result<Vec<Answer<Vec<SeriesPoints>>>, Fault> {
        let ingesters = Ingesters(Sources { ..*self });
        let max_bytes = self.shared.max_merge_bytes / sums.len();
        let mut reads = Vec::with_capacity(sums.len());
        for query in sums {
            reads.push(timed_points(&ingesters, tenant, &query.points, query.steps.window, max_bytes));
        }
        stream::iter(reads).buffered(PARALLEL_READS).try_collect().await
    }

    async fn sum_points(
        &self,
        sums: &[&QuantityQuery],
        each: Vec<Answer<Vec<SeriesPoints>>>,
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        for (query, answer) in sums.iter().zip(each) {
            let (points, rest) = answer.split();
            let mut result = None;
            if !points.is_empty() {
                let mut sum = query.empty_sum(self.shared.max_merge_bytes);
                let window = query.steps.window;
                let selector = query.points.select.selector.clone();
                let sum = blocking(move || sum.add(window, &points, &selector).map(|()| sum)).await??;
                result = Some(QueryResult::Quantities(Box::new(sum)));
            }
            out.send(AnswerPart { answer: rest.map(|()| result), is_last: true, memory: None }).await;
        }
        Ok(())
    }

    /// Reads the points of all sources, in as many windows as they need.
    async fn sum_here(&self, tenant: &TenantId, sums: &[&QuantityQuery], out: &AnswerSender) -> Result<(), Fault> {
        for query in sums {
            out.send(AnswerPart::last(query.sum(self.cluster, tenant, &self.shared.reads.point_memory).await?)).await;
        }
        Ok(())
    }
}
