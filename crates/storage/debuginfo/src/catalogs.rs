//! The catalogs that this process has in memory.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use flamestore_memory::{Budget, Reservation};
use flamestore_model::TenantId;
use flamestore_objstore::document::{Document, EditLocks, Numbered};
use parking_lot::Mutex;

use crate::DebuginfoParts;
use crate::catalog::{Catalog, document};
use crate::commit::Changes;
use crate::refresh::Reads;

/// Above this number of tenants, or above their memory, the least recently used catalogs are dropped.
const MAX_TENANTS: usize = 4096;
/// The memory for catalogs is that of the process divided by this number.
const MEMORY_SHARE: usize = 16;

pub(crate) struct Catalogs {
    parts: Arc<DebuginfoParts>,
    memory: Budget,
    tenants: Mutex<HashMap<TenantId, Arc<TenantCatalog>>>,
}

/// The catalog of one tenant. `refresh.rs` reads it, and `commit.rs` changes it.
pub(crate) struct TenantCatalog {
    pub(crate) tenant: TenantId,
    pub(crate) parts: Arc<DebuginfoParts>,
    pub(crate) reads: Reads,
    pub(crate) changes: Changes,
    known: Mutex<Option<Arc<Snapshot>>>,
    memory: Budget,
    locks: EditLocks,
    used_nanos: AtomicU64,
}

/// One version of a catalog.
pub(crate) struct Snapshot {
    pub(crate) catalog: Catalog,
    pub(crate) number: u64,
    /// Monotonic time at which a listing showed it as the newest version.
    pub(crate) listed_nanos: u64,
    _memory: Reservation,
}

impl Catalogs {
    pub(crate) fn new(parts: Arc<DebuginfoParts>) -> Self {
        let memory = parts.memory.part("debug_catalogs", parts.memory.max_bytes() / MEMORY_SHARE);
        Catalogs { parts, memory, tenants: Mutex::default() }
    }

    pub(crate) fn of(&self, tenant: &TenantId) -> Arc<TenantCatalog> {
        let mut tenants = self.tenants.lock();
        let catalog = tenants.get(tenant).cloned().unwrap_or_else(|| self.add(&mut tenants, tenant));
        catalog.used_nanos.store(self.parts.clock.monotonic_nanos(), Relaxed);
        catalog
    }

    fn add(&self, tenants: &mut HashMap<TenantId, Arc<TenantCatalog>>, tenant: &TenantId) -> Arc<TenantCatalog> {
        while tenants.len() >= MAX_TENANTS || self.memory.used_bytes() > self.memory.max_bytes() {
            let idle = tenants.values().filter(|catalog| Arc::strong_count(catalog) == 1);
            let oldest = idle.min_by_key(|catalog| catalog.used_nanos.load(Relaxed));
            let Some(oldest) = oldest.map(|catalog| catalog.tenant.clone()) else { break };
            tenants.remove(&oldest);
        }
        let catalog = Arc::new(TenantCatalog {
            tenant: tenant.clone(),
            parts: self.parts.clone(),
            reads: Reads::default(),
            changes: Changes::default(),
            known: Mutex::default(),
            memory: self.memory.clone(),
            locks: EditLocks::default(),
            used_nanos: AtomicU64::default(),
        });
        tenants.insert(tenant.clone(), catalog.clone());
        catalog
    }
}

impl TenantCatalog {
    pub(crate) fn document(&self) -> Document<'_> {
        document(&self.parts.bucket, &self.locks, &self.tenant)
    }

    /// The newest version that this process has seen.
    pub(crate) fn known(&self) -> Option<Arc<Snapshot>> {
        self.known.lock().clone()
    }

    /// Keeps a version that was read or written, unless a newer one has arrived since `before` was the known one. Numbers
    /// alone cannot decide this, because they go back when a bucket is restored.
    pub(crate) fn publish(&self, before: Option<&Arc<Snapshot>>, found: Numbered<Catalog>) -> Arc<Snapshot> {
        let Numbered { value: catalog, number } = found;
        let (listed_nanos, _memory) = (self.parts.clock.monotonic_nanos(), self.memory.count(catalog.bytes()));
        let mut known = self.known.lock();
        let has_arrived = |known: &Arc<Snapshot>| before.is_none_or(|before| !Arc::ptr_eq(before, known));
        if let Some(newer) = known.as_ref().filter(|known| has_arrived(known) && known.number > number) {
            return newer.clone();
        }
        known.insert(Arc::new(Snapshot { catalog, number, listed_nanos, _memory })).clone()
    }
}
