//! Reads from a member of an earlier version during a rolling upgrade. It takes one query for each call, and knows neither
//! sums nor samples, so these are made of its points and trees.

use std::collections::BTreeSet;

use async_trait::async_trait;
use flamestore_contract::{
    Answer, AnswerPart, AnswerSender, AnswerStream, Query, QueryResult, Reader, Scope, produce, timed_points,
};
use flamestore_flamegraph::SampleTable;
use flamestore_model::{Fault, FaultId, Matcher, Select, TenantId, TimeRange, TreeQuery};
use futures::TryStreamExt;

use crate::client::GrpcPeer;

/// The first protocol with whole requests, shares of blocks, several queries in a read, sums and samples.
pub const STREAMS_SINCE: u32 = 3;
/// The first protocol whose quantities conserve work, and whose requests add up the types of a word.
pub const AMOUNTS_SINCE: u32 = 5;
/// The first protocol in which all readers send signs of life, and whose ingesters stand in for others and drop a late push
/// that another one has stored.
pub const STAND_INS_SINCE: u32 = 5;
/// The first protocol whose distributors share their targets.
pub(crate) const TARGETS_SINCE: u32 = 5;
/// The first protocol whose store-gateways sum a share of the instances.
pub const INSTANCE_SHARES_SINCE: u32 = 6;
/// The first protocol whose distributors tell each other what they have admitted.
pub const CHARGES_SINCE: u32 = 6;
/// Earlier queriers mix the workloads of a service, and would search waiting for locks by shares.
pub const WORKLOADS_SINCE: u32 = 6;
/// The first protocol with durations of points.
const DURATIONS_SINCE: u32 = 2;
/// The first protocol whose members keep the losses when they edit an index.
pub const LOSSES_SINCE: u32 = 7;
/// The first protocol whose queriers list the deploys of several subjects in one request.
pub const FURTHER_SUBJECTS_SINCE: u32 = 8;
/// Shorter ranges are not halved.
const MIN_HALVED_NANOS: i64 = 1_000_000_000;

pub(crate) struct OlderPeer<'a> {
    pub(crate) peer: &'a GrpcPeer,
    pub(crate) scope: &'a Scope,
}

#[async_trait]
impl Reader for OlderPeer<'_> {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        for query in queries {
            let part = match query {
                Query::Points(points) if points.timed && self.peer.member.protocol < DURATIONS_SINCE => {
                    let id = &self.peer.member.id;
                    let message = format!("{id} runs an older version without rates and gauges: finish the upgrade");
                    return Err(Fault::of(FaultId::PartUnreachable, message));
                }
                Query::Points(_) | Query::Spans(_) => self.list(tenant, query, out).await?,
                Query::Series(query) => {
                    let points = self.points_in_parts(tenant, &query.points);
                    let part_bytes = self.peer.memory.max_bytes();
                    AnswerPart::last(query.sum(points, part_bytes, out).await?)
                }
                Query::Quantities(query) => {
                    let max_bytes = self.peer.memory.max_bytes();
                    let (mut points, rest) = timed_points(self, tenant, &query.points, max_bytes).await?.split();
                    points.extend_from_slice(&query.more);
                    let sum = query.sum(points, max_bytes).await?;
                    AnswerPart::last(rest.map(|()| sum))
                }
                Query::Samples(query) => AnswerPart::last(self.samples(tenant, query, out).await?),
                _ => self.peer.read_one(tenant, self.scope, query).await?,
            };
            out.send(part).await;
        }
        Ok(())
    }
}

impl OlderPeer<'_> {
    /// Reads halves of the range while the member refuses it as too large. Returns the last part.
    async fn list(&self, tenant: &TenantId, query: &Query, out: &AnswerSender) -> Result<AnswerPart, Fault> {
        let mut query = query.clone();
        let mut later = Vec::new();
        loop {
            let part = self.peer.read_one(tenant, self.scope, &query).await;
            let Some(Select { range, .. }) = query.select_mut() else { return part };
            let length = range.to_nanos.saturating_sub(range.from_nanos);
            match part {
                Err(fault) if fault.id == FaultId::MergeTooLarge && length > MIN_HALVED_NANOS => {
                    let middle = range.from_nanos + length / 2;
                    later.push(TimeRange { from_nanos: middle + 1, ..*range });
                    range.to_nanos = middle;
                }
                part => {
                    let Some(next) = later.pop() else { return part };
                    *range = next;
                    out.send(AnswerPart { is_last: false, ..part? }).await;
                }
            }
        }
    }

    fn points_in_parts<'s>(&'s self, tenant: &'s TenantId, query: &TreeQuery) -> AnswerStream<'s> {
        let queries = [Query::Points(query.clone())];
        produce(|out| async move { self.read(tenant, &queries, &out).await })
    }

    /// Lists the profiles, and sends the tree of each. The returned answer has no samples.
    async fn samples(
        &self,
        tenant: &TenantId,
        query: &TreeQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let mut merged = Answer::whole(());
        let mut parts = self.points_in_parts(tenant, query);
        while let Some(part) = parts.try_next().await? {
            let Some(listed) = merged.add(part.answer) else { continue };
            let listed = Answer::whole(listed).points()?.value;
            let mut names = BTreeSet::new();
            let mut profiles = BTreeSet::new();
            for series in &listed {
                names.extend(series.labels.iter().map(|label| &*label.name));
                profiles.extend(series.points.iter().map(|point| (&series.labels, point.time_nanos, point.profile_id)));
            }
            for (labels, time_nanos, id) in profiles {
                // The labels that the series lacks exclude the other series of the profile.
                let own = names.iter().map(|name| Matcher::equal(*name, labels.get(name).unwrap_or_default()));
                let mut one = query.clone();
                one.select.selector.matchers.extend(own);
                one.select.range = TimeRange { from_nanos: time_nanos, to_nanos: time_nanos };
                one.select.profile_ids = vec![id];
                let tree = merged.add(self.tree(tenant, &one).await?);
                if (1..=tree.len() as u32).any(|node| tree.is_cut(node)) {
                    let message =
                        "a single profile of the export exceeds the memory of a query (querier.max_query_bytes)";
                    return Err(Fault::of(FaultId::MergeTooLarge, message));
                }
                out.send(AnswerPart::more(QueryResult::Samples(SampleTable::of_tree(
                    labels.clone(),
                    time_nanos,
                    tree,
                ))))
                .await;
            }
        }
        Ok(merged.map(|()| QueryResult::Samples(SampleTable::default())))
    }
}
