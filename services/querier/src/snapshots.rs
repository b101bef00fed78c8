//! Caches the newest index snapshot of each queried tenant.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_index::store::{KEEP_SNAPSHOTS_FOR, Latest};
use flamestore_index::{Index, Snapshot};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::Bucket;
use parking_lot::Mutex;

/// Maximum number of tenants with a cached snapshot. The least recently used one is evicted.
const MAX_TENANTS: usize = 1000;
/// Number of `meta.json` objects that are read concurrently if there is no index.
const PARALLEL: usize = 64;

pub(crate) struct Snapshots {
    bucket: Bucket,
    clock: Arc<dyn Clock>,
    cached: Mutex<HashMap<TenantId, CachedSnapshot>>,
}

#[derive(Clone)]
struct CachedSnapshot {
    snapshot: Arc<Snapshot>,
    /// Monotonic time of the last check that it is the newest.
    checked_nanos: u64,
}

impl Snapshots {
    pub(crate) fn new(bucket: Bucket, clock: Arc<dyn Clock>) -> Self {
        Snapshots { bucket, clock, cached: Mutex::default() }
    }

    /// Returns the newest snapshot. If the cached one is still the newest, this costs one request, for an object that
    /// does not exist yet.
    pub(crate) async fn newest(&self, tenant: &TenantId) -> Result<Arc<Snapshot>, Fault> {
        let index = Index::new(self.bucket.clone(), tenant.clone(), self.clock.clone());
        let now = self.clock.monotonic_nanos();
        let cached = self.cached.lock().get(tenant).cloned();
        let snapshot = match cached {
            Some(cached) if is_recent(now, cached.checked_nanos) => match index.newer(cached.snapshot.seq).await {
                Ok(None) => cached.snapshot,
                Ok(Some(newer)) => Arc::new(newer),
                Err(fault) if fault.kind == Kind::Corrupt => self.read(&index).await?,
                Err(fault) => return Err(fault),
            },
            _ => self.read(&index).await?,
        };
        self.cache(tenant, &snapshot, now);
        Ok(snapshot)
    }

    /// Returns the snapshot that was the newest at the last check.
    pub(crate) fn cached(&self, tenant: &TenantId) -> Option<Arc<Snapshot>> {
        self.cached.lock().get(tenant).map(|cached| cached.snapshot.clone())
    }

    /// Reads the index. If it does not exist or is damaged, builds a snapshot from the blocks.
    async fn read(&self, index: &Index) -> Result<Arc<Snapshot>, Fault> {
        match index.latest().await? {
            Latest { seq, snapshot: Ok(snapshot), .. } if seq > 0 => Ok(Arc::new(snapshot)),
            _ => Ok(Arc::new(Box::pin(index.view(PARALLEL)).await?.snapshot)),
        }
    }

    fn cache(&self, tenant: &TenantId, snapshot: &Arc<Snapshot>, now: u64) {
        let mut cached = self.cached.lock();
        if cached.get(tenant).is_some_and(|known| known.snapshot.seq > snapshot.seq) {
            return;
        }
        if cached.len() >= MAX_TENANTS && !cached.contains_key(tenant) {
            let oldest = cached.iter().min_by_key(|(_, entry)| entry.checked_nanos).map(|(tenant, _)| tenant.clone());
            oldest.and_then(|oldest| cached.remove(&oldest));
        }
        cached.insert(tenant.clone(), CachedSnapshot { snapshot: snapshot.clone(), checked_nanos: now });
    }
}

/// Returns whether all snapshots since the last check still exist, so that [`Index::newer`] can find the newest one.
fn is_recent(now: u64, checked_nanos: u64) -> bool {
    u128::from(now.saturating_sub(checked_nanos)) < KEEP_SNAPSHOTS_FOR.as_nanos() / 2
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use flamestore_clock::ManualClock;

    use super::*;

    #[tokio::test]
    async fn the_newest_snapshot_is_found_even_if_the_next_one_was_trimmed() {
        let (bucket, clock) = (Bucket::in_memory(), ManualClock::at_nanos(1));
        let tenant = TenantId::parse("t").unwrap();
        let snapshots = Snapshots::new(bucket.clone(), clock.clone());
        assert_eq!(snapshots.newest(&tenant).await.unwrap().seq, 0);
        let index = Index::new(bucket, tenant.clone(), clock.clone());
        let enter = async |name: &str| {
            let entered = index.amend(1, |s| {
                s.enter_writer(name, 1, None);
                Ok(())
            });
            entered.await.unwrap()
        };
        enter("a").await;
        enter("b").await;
        assert_eq!(snapshots.newest(&tenant).await.unwrap().writers.len(), 2);
        for n in 0..20 {
            enter(&n.to_string()).await;
        }
        clock.advance(Duration::from_secs(1 << 33));
        index.trim(None).await.unwrap();
        assert_eq!(snapshots.newest(&tenant).await.unwrap().seq, 22);
    }
}
