//! Reads each profile of a cluster exactly once, also during flushes, compactions and restarts.
//!
//! A query uses one snapshot of the tenant's index, the newest one. Store-gateways read the blocks that the snapshot
//! lists. The ingesters that it lists as writers read their profiles that are in none of these blocks. If an ingester
//! no longer has some of those profiles, because newer snapshots list their blocks, it refuses the query. The query is
//! then repeated with a newer snapshot.
//!
//! If the index cannot be read, the query uses the last known snapshot and all ingesters, and its answer is partial.

mod gateways;

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Answer, MISSING_BUCKET, Query, QueryResult, Reader, Scope, Unlisted};
use flamestore_clock::Clock;
use flamestore_index::{Retired, Snapshot, Writer};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_query::{ReceivedAnswer, merge};
use flamestore_remote::{Peers, is_unreachable};
use flamestore_ring::{Cluster, Member, Role};
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;

use crate::snapshots::Snapshots;

/// Maximum number of snapshots that a query tries.
const MAX_TRIES: usize = 8;
/// Timeout for an ingester that sent no recent heartbeat or did not respond to the last call.
const UNRESPONSIVE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time in which gossip usually announces a new member.
const GOSSIP_DELAY: Duration = Duration::from_secs(3);
/// Maximum wait for the newest snapshot if an older one is known.
const INDEX_TIMEOUT: Duration = Duration::from_secs(10);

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
        let mut answer = merge(query, self.max_merge_bytes, answers).await?;
        // An ingester that runs again after its removal has profiles that it is about to store again.
        let has_returned = |retired: &&Retired| {
            let member = self.cluster.member(&retired.ingester);
            listed.writer(&retired.ingester).is_none() && member.is_some_and(|member| self.cluster.is_healthy(&member))
        };
        for retired in listed.retired.iter().filter(has_returned) {
            answer.partial = true;
            answer.missing.push(missing_ingester(&retired.ingester));
        }
        Ok(answer)
    }

    /// Reads the blocks of the last known snapshot, and everything else that the ingesters still have.
    async fn read_without_index(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut listed =
            self.snapshots.cached(tenant).map_or_else(|| Snapshot::empty(tenant.as_str()), Arc::unwrap_or_clone);
        // No ingester refuses this number as too old.
        listed.seq = u64::MAX;
        self.cluster.healthy(Role::Ingester).iter().for_each(|member| listed.enter_writer(&member.id, 0, None));
        let mut answer = self.read_at(tenant, &listed, query).await?;
        answer.partial = true;
        answer.missing.extend((!answer.lacks_bucket()).then(|| MISSING_BUCKET.to_owned()));
        Ok(answer)
    }

    async fn newest(&self, tenant: &TenantId) -> Result<Arc<Snapshot>, Fault> {
        let newest = self.snapshots.newest(tenant);
        if self.snapshots.cached(tenant).is_none() {
            return newest.await;
        }
        let late =
            |_| Err(Fault::of(FaultId::BucketFailing, format!("the bucket has not responded for {INDEX_TIMEOUT:?}")));
        tokio::time::timeout(INDEX_TIMEOUT, newest).await.unwrap_or_else(late)
    }

    /// Whether a writer has listed its last blocks since the snapshot was read. It may have stopped, too.
    async fn has_former_writer(&self, tenant: &TenantId, listed: &Snapshot) -> bool {
        let has_left = |newest: Arc<Snapshot>| listed.writers.iter().any(|it| newest.writer(&it.ingester).is_none());
        !listed.writers.is_empty() && self.newest(tenant).await.is_ok_and(has_left)
    }

    /// A starting ingester enters the index before gossip announces it, so it is awaited while the snapshot is new.
    async fn member(&self, listed: &Snapshot, writer: &Writer) -> Option<Member> {
        let age = Duration::from_millis(self.cluster.clock().now_millis().abs_diff(listed.written_ms));
        let member = self.cluster.await_member(&writer.ingester);
        tokio::time::timeout(GOSSIP_DELAY.saturating_sub(age), member).await.ok()?
    }

    /// Reads the profiles of an ingester that are not in listed blocks. If it does not respond and may have profiles
    /// in the time range, the answer is partial.
    async fn read_ingester(
        &self,
        tenant: &TenantId,
        listed: &Snapshot,
        writer: &Writer,
        query: &Query,
    ) -> Result<ReceivedAnswer, Fault> {
        let missing = |why: &str| {
            let mut answer = Answer::whole(query.empty_result());
            if query.select().is_none_or(|select| writer.may_have(select.range)) {
                tracing::warn!(%tenant, ingester = writer.ingester, why, "an ingester is missing: the answer is partial");
                (answer.partial, answer.missing) = (true, vec![missing_ingester(&writer.ingester)]);
            }
            Ok(ReceivedAnswer { answer, memory: self.peers.local.memory.empty() })
        };
        let Some(member) = self.member(listed, writer).await else {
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

/// The entry for an ingester in the missing parts of an answer.
fn missing_ingester(id: &str) -> String {
    format!("ingester {id}")
}

#[async_trait]
impl Reader for ClusterReader {
    async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let mut tries = 1;
        loop {
            let listed = match self.newest(tenant).await {
                Err(fault) if fault.id == FaultId::BucketFailing => {
                    tracing::warn!(%tenant, %fault, "the index cannot be read: the answer is partial");
                    return self.read_without_index(tenant, query).await;
                }
                listed => listed?,
            };
            match self.read_at(tenant, &listed, query).await {
                Err(fault) if fault.id == FaultId::IndexMoved && tries < MAX_TRIES => tries += 1,
                Ok(answer) if tries < MAX_TRIES && answer.partial && self.has_former_writer(tenant, &listed).await => {
                    tries += 1;
                }
                answer => return answer,
            }
        }
    }
}
