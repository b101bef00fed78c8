//! Reads through the queriers, for the requests that the query-frontend computes itself: files and pprofs, ranges that are split by time,
//! and all requests while a querier runs an older version.

use std::slice;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{AnswerSender, MergeLimits, Query, Reader, Scope, combine, produce};
use flamestore_model::{Fault, TenantId};
use flamestore_remote::Failover;
use flamestore_ring::{Member, Role};
use flamestore_server::Context;

use crate::split::split;

/// Maximum number of queriers that are tried for one request.
pub(crate) const MAX_TRIES: usize = 3;
/// Maximum number of concurrent parts of one query.
const PARALLEL_PARTS: usize = 4;

pub(crate) struct QuerierPool {
    context: Arc<Context>,
    /// Number of lists so far, which determines the first querier of the next one.
    turn: AtomicUsize,
}

impl QuerierPool {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        QuerierPool { context, turn: AtomicUsize::new(0) }
    }

    /// Returns the querier of this process, and then the others round-robin. Those that have failed lately are last.
    pub(crate) fn queriers(&self) -> Vec<Member> {
        let (ring, me) = (self.context.cluster.ring(Role::Querier), self.context.me());
        let mut queriers: Vec<Member> = ring.members().filter(|member| member.id != me.id).cloned().collect();
        let first = self.turn.fetch_add(1, Ordering::Relaxed) % queriers.len().max(1);
        queriers.rotate_left(first);
        queriers.sort_by_cached_key(|member| self.context.peers.is_avoided(member));
        if me.has(Role::Querier) {
            queriers.insert(0, me);
        }
        queriers
    }

    /// Zero if queries are not split.
    pub(crate) fn split_interval(&self, tenant: &TenantId) -> Duration {
        let Context { config, overrides, .. } = &*self.context;
        if config.target.runs(Role::Querier) {
            Duration::ZERO
        } else {
            overrides.of(tenant).split_queries_by_interval.0
        }
    }

    async fn read_at_one(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let (peers, queriers) = (&self.context.peers, self.queriers());
        let members = queriers.iter().take(MAX_TRIES).collect();
        let failover = Failover { peers, role: Role::Querier, members, scope: &Scope::Everything, hedge_after: None };
        failover.read(tenant, queries, out).await
    }
}

#[async_trait]
impl Reader for QuerierPool {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let interval = self.split_interval(tenant);
        if interval.is_zero() {
            return self.read_at_one(tenant, queries, out).await;
        }
        let limits = MergeLimits { max_bytes: self.context.config.querier.max_query_bytes, parallel: PARALLEL_PARTS };
        for query in queries {
            let (parts, mut sources) = (split(query, interval), Vec::new());
            for part in &parts {
                sources.push(produce(|out| async move { self.read_at_one(tenant, slice::from_ref(part), &out).await }));
            }
            combine(slice::from_ref(query), sources, limits, out).await?;
        }
        Ok(())
    }
}
