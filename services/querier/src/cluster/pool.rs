//! Distributes the queries of a query-frontend over the queriers of the cluster.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Answer, Query, QueryResult, Reader, Scope};
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_remote::{Peers, ReceivedAnswer};
use flamestore_ring::{Cluster, Member, Role};
use futures::StreamExt;

use super::can_try_another;
use super::split::split;
use crate::merge;

/// Maximum number of queriers that are tried for one query.
const MAX_TRIES: usize = 3;

/// Maximum number of concurrent parts of one query.
const PARALLEL_PARTS: usize = 4;

/// Returns the interval into which the queries of a tenant are split. Zero disables splitting.
pub type SplitIntervals = Arc<dyn Fn(&TenantId) -> Duration + Send + Sync>;

/// Sends queries, and the parts of split queries, to the queriers round-robin. If a querier fails, the next one is
/// tried.
pub struct QuerierPool {
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    intervals: SplitIntervals,
    max_merge_bytes: usize,
    /// Number of queries so far, which determines the first querier of the next one.
    queries: AtomicUsize,
}

impl QuerierPool {
    /// `max_merge_bytes` limits the memory of an answer that is merged from several parts.
    pub fn new(cluster: Arc<Cluster>, peers: Arc<Peers>, intervals: SplitIntervals, max_merge_bytes: usize) -> Self {
        QuerierPool { cluster, peers, intervals, max_merge_bytes, queries: AtomicUsize::new(0) }
    }

    async fn read_part(&self, tenant: &TenantId, query: &Query) -> Result<ReceivedAnswer, Fault> {
        let ring = self.cluster.ring(Role::Querier);
        let mut queriers: Vec<&Member> = ring.members().collect();
        if !queriers.is_empty() {
            let first = self.queries.fetch_add(1, Ordering::Relaxed) % queriers.len();
            queriers.rotate_left(first);
        }
        self.peers.unresponsive_last(&mut queriers, |member| &member.id);
        let mut last = Fault::of(FaultId::PartUnreachable, "no querier is running: start one");
        for querier in queriers.into_iter().take(MAX_TRIES) {
            let peer = self.peers.at(&querier.grpc_address, &querier.id)?;
            match peer.read(tenant, &Scope::Everything, query).await {
                Ok(received) => return Ok(received),
                Err(fault) if can_try_another(&fault) => {
                    tracing::warn!(%tenant, %fault, "sending the query to the next querier");
                    last = fault;
                }
                Err(fault) => return Err(fault),
            }
        }
        Err(last)
    }
}

#[async_trait]
impl Reader for QuerierPool {
    async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let parts = split(query, (self.intervals)(tenant));
        if parts.len() == 1 {
            return Ok(self.read_part(tenant, query).await?.answer);
        }
        let calls: Vec<_> = parts.iter().map(|part| self.read_part(tenant, part)).collect();
        let answers = futures::stream::iter(calls).buffer_unordered(PARALLEL_PARTS);
        merge::merge(query, self.max_merge_bytes, Box::pin(answers)).await
    }
}
