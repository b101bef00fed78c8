//! Distributes queries over the queriers.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_api::{Answer, Query, QueryResult, Scope};
use flamestore_model::{Fault, TenantId};
use flamestore_query::{ReceivedAnswer, merge};
use flamestore_remote::{can_try_another, no_member};
use flamestore_ring::{Member, Role};
use flamestore_server::Context;
use futures::StreamExt;

use crate::split::split;

/// Maximum number of queriers that are tried for one query.
const MAX_TRIES: usize = 3;
/// Maximum number of concurrent parts of one query.
const PARALLEL_PARTS: usize = 4;

/// Sends queries to the querier of this process, or else their parts to the others round-robin. If a querier fails or
/// cannot read the bucket, the next one is tried.
pub(crate) struct QuerierPool {
    context: Arc<Context>,
    /// Number of queries so far, which determines the first querier of the next one.
    queries: AtomicUsize,
}

impl QuerierPool {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        QuerierPool { context, queries: AtomicUsize::new(0) }
    }

    pub(crate) async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let Context { config, overrides, .. } = &*self.context;
        let parts = match config.target.runs(Role::Querier) {
            true => Vec::new(),
            false => split(query, overrides.of(tenant).split_queries_by_interval.0),
        };
        if parts.len() <= 1 {
            return Ok(self.read_part(tenant, query).await?.answer);
        }
        let calls: Vec<_> = parts.iter().map(|part| self.read_part(tenant, part)).collect();
        let answers = futures::stream::iter(calls).buffer_unordered(PARALLEL_PARTS);
        merge(query, config.querier.max_query_bytes, Box::pin(answers)).await
    }

    async fn read_part(&self, tenant: &TenantId, query: &Query) -> Result<ReceivedAnswer, Fault> {
        let Context { cluster, peers, .. } = &*self.context;
        let (ring, me) = (cluster.ring(Role::Querier), self.context.me());
        let mut queriers: Vec<&Member> = ring.members().filter(|member| member.id != me.id).collect();
        let first = self.queries.fetch_add(1, Ordering::Relaxed) % queriers.len().max(1);
        queriers.rotate_left(first);
        queriers.sort_by_cached_key(|member| peers.is_avoided(member));
        if me.has(Role::Querier) {
            queriers.insert(0, &me);
        }
        let mut best = Err(no_member(Role::Querier));
        for querier in queriers.into_iter().take(MAX_TRIES) {
            match peers.of(querier).read(tenant, &Scope::Everything, query).await {
                Err(fault) if can_try_another(&fault) => {
                    tracing::warn!(%tenant, %fault, querier = querier.id, "a querier cannot answer");
                    best = best.or(Err(fault));
                }
                Ok(received) if received.answer.lacks_bucket() => {
                    peers.avoid(querier);
                    best = best.or(Ok(received));
                }
                answer => return answer,
            }
        }
        best
    }
}
