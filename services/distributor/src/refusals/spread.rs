//! Keeps the times of refused profiles, and sends them to the processes that accept pushes or answer queries.
//!
//! No push or query waits for that. A lost message is made up for by the next refusal of the service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use flamestore_model::{TenantId, TimeRange};
use flamestore_remote::{FairTable, Peers, RefusedTime};
use flamestore_ring::{Cluster, Member, Role};
use flamestore_tasks::Periodic;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::timeout;

const SEND_INTERVAL: Duration = Duration::from_millis(500);
/// A process that hangs delays the next message to the others by at most this time.
const SEND_TIMEOUT: Duration = Duration::from_secs(2);
const MAX_UNSENT_SERVICES: usize = 1024;

pub(crate) struct SpreadTimes {
    cluster: Arc<Cluster>,
    peers: Arc<Peers>,
    unsent: Mutex<FairTable<TenantId, String, ()>>,
}

impl SpreadTimes {
    pub(super) fn new(cluster: Arc<Cluster>, peers: Arc<Peers>) -> Self {
        SpreadTimes { cluster, peers, unsent: Mutex::new(FairTable::new(MAX_UNSENT_SERVICES)) }
    }

    pub(super) fn add(&self, tenant: &TenantId, service: &str, range: TimeRange) {
        self.peers.local.refused_times.add(RefusedTime { tenant: tenant.clone(), service: service.to_owned(), range });
        self.unsent.lock().entry(tenant.clone(), service.to_owned());
    }

    /// Returns the latest time of a service, at any distributor.
    pub(super) fn last(&self, tenant: &TenantId, service: &str) -> Option<TimeRange> {
        self.peers.local.refused_times.of_service(tenant, service).pop()
    }

    /// Sends until the future is dropped.
    pub(crate) async fn run(&self) {
        Periodic::every(SEND_INTERVAL).run(|| self.send()).await;
    }

    async fn send(&self) {
        let unsent = std::mem::replace(&mut *self.unsent.lock(), FairTable::new(MAX_UNSENT_SERVICES));
        let mut times = Vec::new();
        for (tenant, service, ()) in unsent.all() {
            for range in self.peers.local.refused_times.of_service(tenant, service) {
                times.push(RefusedTime { tenant: tenant.clone(), service: service.clone(), range });
            }
        }
        if times.is_empty() {
            return;
        }
        let rings = [Role::Distributor, Role::QueryFrontend, Role::Querier].map(|role| self.cluster.ring(role));
        let mut others = BTreeMap::from_iter(rings.iter().flat_map(|ring| ring.members()).map(|it| (&it.id, it)));
        others.remove(&self.peers.local.id);
        join_all(others.into_values().map(|member| timeout(SEND_TIMEOUT, self.send_to(member, &times)))).await;
    }

    async fn send_to(&self, member: &Member, times: &[RefusedTime]) {
        if let Err(fault) = self.peers.of(member).note_refused(times).await {
            tracing::debug!(%fault, "cannot send the times of refused profiles");
        }
    }
}
