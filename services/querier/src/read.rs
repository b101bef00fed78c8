//! Reads each profile of a cluster exactly once, also during flushes, compactions and restarts.
//!
//! A query uses one snapshot of the tenant's index, the newest one. Store-gateways read the blocks that the snapshot
//! lists. The ingesters that it lists as writers read their profiles that are in none of these blocks. If an ingester
//! no longer has some of those profiles, because newer snapshots list their blocks, it refuses the query. The query is
//! then repeated with a newer snapshot.

mod gateways;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Answer, Query, QueryResult, Reader, Scope, Unlisted};
use flamestore_clock::Clock;
use flamestore_index::{Snapshot, Writer};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_query::{ReceivedAnswer, merge};
use flamestore_remote::{Peers, is_unreachable};
use flamestore_ring::Cluster;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;

use crate::snapshots::Snapshots;

/// Maximum number of snapshots that a query tries.
const MAX_TRIES: usize = 8;
/// Timeout for an ingester that sent no recent heartbeat or did not respond to the last call.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(2);

/// Reads from the store-gateways and ingesters of the cluster.
pub(crate) struct ClusterReader {
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    snapshots: Snapshots,
    max_merge_bytes: usize,
}

/// The answer of one store-gateway or ingester.
type PendingAnswer<'a> = BoxFuture<'a, Result<ReceivedAnswer, Fault>>;

impl ClusterReader {
    /// `max_merge_bytes` limits the memory of a merged answer.
    pub(crate) fn new(
        cluster: Arc<Cluster>,
        peers: Arc<Peers>,
        bucket: Bucket,
        clock: Arc<dyn Clock>,
        max_merge_bytes: usize,
    ) -> Self {
        ClusterReader { cluster, peers, snapshots: Snapshots::new(bucket, clock), max_merge_bytes }
    }

    async fn read_at(&self, tenant: &TenantId, listed: &Snapshot, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut answers: FuturesUnordered<PendingAnswer<'_>> = FuturesUnordered::new();
        for writer in &listed.writers {
            answers.push(Box::pin(self.read_ingester(tenant, listed, writer, query)));
        }
        answers.extend(self.read_gateways(tenant, listed, query)?);
        merge(query, self.max_merge_bytes, answers).await
    }

    /// Reads the profiles of an ingester that are not in listed blocks. If it does not respond, the answer is partial,
    /// because no other process has these profiles.
    async fn read_ingester(
        &self,
        tenant: &TenantId,
        listed: &Snapshot,
        writer: &Writer,
        query: &Query,
    ) -> Result<ReceivedAnswer, Fault> {
        let missing = |why: &str| {
            tracing::warn!(%tenant, ingester = writer.ingester, why, "an ingester is missing: the answer is partial");
            let missing = vec![format!("ingester {}", writer.ingester)];
            let answer = Answer { partial: true, missing, ..Answer::whole(query.empty_result()) };
            Ok(ReceivedAnswer { answer, memory: self.peers.local.memory.empty() })
        };
        let Some(member) = self.cluster.member(&writer.ingester) else {
            return missing("it is not a member of the cluster");
        };
        let mut listed_epochs: Vec<u64> =
            listed.epochs_of(&writer.ingester).into_iter().filter(|epoch| *epoch >= writer.from_epoch).collect();
        listed_epochs.sort_unstable();
        let unlisted = Unlisted { snapshot: listed.seq, from_epoch: writer.from_epoch, listed_epochs };
        let peer = self.peers.of(&member);
        let scope = Scope::Unlisted(unlisted);
        let answer = peer.read(tenant, &scope, query);
        let answer = match self.cluster.is_healthy(&member) && !self.peers.is_avoided(&member) {
            true => answer.await,
            false => match tokio::time::timeout(UNRESPONSIVE_TIMEOUT, answer).await {
                Ok(answer) => answer,
                Err(_) => return missing("it does not respond"),
            },
        };
        match answer {
            Err(fault) if is_unreachable(&fault) => missing(&fault.message),
            answer => answer,
        }
    }
}

#[async_trait]
impl Reader for ClusterReader {
    async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut tries = 1;
        loop {
            let listed = self.snapshots.newest(tenant).await?;
            match self.read_at(tenant, &listed, query).await {
                Err(fault) if fault.id == FaultId::IndexMoved && tries < MAX_TRIES => tries += 1,
                answer => return answer,
            }
        }
    }
}
