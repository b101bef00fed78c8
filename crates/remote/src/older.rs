//! Reads from a member of an earlier version during a rolling upgrade. It takes one query for each call, and knows neither
//! sums nor samples, so these are made of its points and trees.

use std::collections::BTreeSet;

use async_trait::async_trait;
use flamestore_api::{Answer, AnswerPart, AnswerSender, Query, QueryResult, Reader, Scope};
use flamestore_flamegraph::SampleTable;
use flamestore_model::{Fault, FaultId, Matcher, TenantId, TimeRange, TreeQuery};

use crate::client::GrpcPeer;

/// The first protocol with whole requests, shares of blocks, several queries in a read, sums and samples.
pub const STREAMS_SINCE: u32 = 3;
/// The first protocol with durations of points.
const DURATIONS_SINCE: u32 = 2;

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
                    let message = format!("{id} runs an older version without rates and levels: finish the upgrade");
                    return Err(Fault::of(FaultId::PartUnreachable, message));
                }
                Query::Series(query) => AnswerPart::last(query.sum(self, tenant).await?),
                Query::Quantities(query) => {
                    AnswerPart::last(query.sum(self, tenant, self.peer.memory.max_bytes()).await?)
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
    /// Lists the profiles, and sends the tree of each. The returned answer has no samples.
    async fn samples(
        &self,
        tenant: &TenantId,
        query: &TreeQuery,
        out: &AnswerSender,
    ) -> Result<Answer<QueryResult>, Fault> {
        let mut merged = Answer::whole(());
        let listed = merged.add(self.points(tenant, query).await?);
        let names: BTreeSet<&str> = listed.iter().flat_map(|series| series.labels.iter()).map(|it| &*it.name).collect();
        let mut profiles = BTreeSet::new();
        for series in &listed {
            profiles.extend(series.points.iter().map(|point| (&series.labels, point.time_nanos, point.profile_id)));
        }
        for (labels, time_nanos, id) in profiles {
            // The labels that the series lacks exclude the other series of the profile.
            let own = names.iter().map(|name| Matcher::equal(*name, labels.get(name).unwrap_or_default()));
            let mut one = query.clone();
            one.select.selector.matchers.extend(own);
            one.select.range = TimeRange { from_nanos: time_nanos, to_nanos: time_nanos };
            one.select.profile_ids = vec![id];
            let table = SampleTable::of_tree(labels.clone(), time_nanos, merged.add(self.tree(tenant, &one).await?));
            out.send(AnswerPart::more(QueryResult::Samples(table))).await;
        }
        Ok(merged.map(|()| QueryResult::Samples(SampleTable::default())))
    }
}
