//! Lets only one request of each tenant wait for a resource, so that tenants are served in rotation.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use flamestore_model::TenantId;
use tokio::sync::Mutex;

const QUEUES: usize = 256;

/// Stochastic fair queueing: tenants are hashed to a fixed number of queues, so none has to be created or removed.
#[derive(Debug)]
pub struct TenantQueues(Vec<Mutex<()>>);

impl Default for TenantQueues {
    fn default() -> Self {
        TenantQueues((0..QUEUES).map(|_| Mutex::new(())).collect())
    }
}

impl TenantQueues {
    /// Starts `wait` when the earlier waits of the tenant have ended.
    pub async fn in_order<T>(&self, tenant: Option<&TenantId>, wait: impl Future<Output = T>) -> T {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(tenant);
        let _first = self.0[hash as usize % QUEUES].lock().await;
        wait.await
    }
}
