//! Chooses queriers by their load. Reads through them for the requests that the query-frontend computes itself: files and
//! pprofs.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use async_trait::async_trait;
use flamestore_contract::{AnswerSender, Query, Reader, Scope};
use flamestore_model::{Fault, TenantId};
use flamestore_remote::Failover;
use flamestore_ring::{Member, Role};
use flamestore_server::Context;
use parking_lot::Mutex;

pub(crate) struct QuerierPool {
    pub(crate) context: Arc<Context>,
    /// Number of lists so far, which determines the first querier of the next one.
    turn: AtomicUsize,
    /// The number of requests and reads at each querier that has some.
    assigned: Mutex<HashMap<String, usize>>,
}

/// Counts a request or a read at a querier.
pub(crate) struct Assignment<'a> {
    assigned: &'a Mutex<HashMap<String, usize>>,
    querier: Member,
}

impl Drop for Assignment<'_> {
    fn drop(&mut self) {
        let mut assigned = self.assigned.lock();
        assigned.entry(self.querier.id.clone()).and_modify(|count| *count -= 1);
        assigned.retain(|_, count| *count > 0);
    }
}

impl QuerierPool {
    pub(crate) fn new(context: Arc<Context>) -> Self {
        QuerierPool { context, turn: AtomicUsize::new(0), assigned: Mutex::default() }
    }

    /// Returns the querier of this process, and then the others round-robin. Those that have failed lately follow. The querier
    /// of this process is last if it is impaired and another one is not.
    pub(crate) fn queriers(&self) -> Vec<Member> {
        let ring = self.context.cluster.ring(Role::Querier);
        let me = self.context.me();
        let mut queriers: Vec<Member> = ring.members().filter(|member| member.id != me.id).cloned().collect();
        let first = self.turn.fetch_add(1, Ordering::Relaxed) % queriers.len().max(1);
        queriers.rotate_left(first);
        queriers.sort_by_cached_key(|member| self.context.peers.is_avoided(member));
        if me.has(Role::Querier) {
            let is_last = is_impaired(&me) && !queriers.iter().all(is_impaired);
            queriers.insert(if is_last { queriers.len() } else { 0 }, me);
        }
        queriers
    }

    /// Takes the first querier among those whose slots are used least.
    pub(crate) fn assign(&self, queriers: &mut Vec<Member>) -> Option<Assignment<'_>> {
        let mut assigned = self.assigned.lock();
        let load = |querier: &Member| {
            let used = assigned.get(&querier.id).map_or(0, |count| count * 1000 / self.slots_of(querier));
            (is_impaired(querier), self.context.peers.is_avoided(querier), used)
        };
        let querier = queriers.remove((0..queriers.len()).min_by_key(|at| load(&queriers[*at]))?);
        *assigned.entry(querier.id.clone()).or_default() += 1;
        Some(Assignment { assigned: &self.assigned, querier })
    }

    pub(crate) fn slots_of(&self, querier: &Member) -> usize {
        querier.query_slots.unwrap_or(self.context.config.querier.max_concurrent).max(1)
    }

    /// Tries the assigned querier, and then the others.
    pub(crate) fn failover<'a>(&'a self, first: Option<&'a Assignment<'_>>, others: &'a [Member]) -> Failover<'a> {
        let members = first.map(|first| &first.querier).into_iter().chain(others);
        Failover::new(&self.context.peers, Role::Querier, members)
    }
}

fn is_impaired(querier: &Member) -> bool {
    querier.lacks_bucket || querier.is_withdrawn
}

#[async_trait]
impl Reader for QuerierPool {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let mut others = self.queriers();
        let first = self.assign(&mut others);
        self.failover(first.as_ref(), &others).read(tenant, |_| &Scope::Everything, queries, out).await
    }
}
