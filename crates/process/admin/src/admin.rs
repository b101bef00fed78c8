//! Reads and changes the index of a tenant, and keeps the store of a standalone process up to date.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_block::{Block, BlockCache, Meta, Shard, Ulid};
use flamestore_clock::{Clock, Rng};
use flamestore_compaction::RetentionRules;
use flamestore_index::{Index, LocalStore, Snapshot, View};
use flamestore_limits::{Limits, Overrides};
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use flamestore_summary::{Section, SummaryInfo, SummaryReader, join_sections};
use futures::{StreamExt, TryStreamExt};
use parking_lot::Mutex;

use crate::deletion_clock::DeletionClock;

/// Cache size for footers and series of the blocks that are merged. Samples are not cached.
const CACHE_BYTES: u64 = 8 << 20;

#[derive(Debug, Clone)]
pub struct AdminConfig {
    pub cleanup_interval: Duration,
    pub deletion_delay: Duration,
    /// If false, no block is ever marked or deleted.
    pub cleanup_enabled: bool,
    /// Maximum total size of the blocks of a tenant. `None` means no limit.
    pub max_tenant_bytes: Option<u64>,
    /// Number of `meta.json` objects that are read concurrently.
    pub max_parallel_metas: usize,
}

pub struct AdminParts {
    pub bucket: Bucket,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub peers: Arc<dyn DeletionPeers>,
    /// `None` in a cluster.
    pub store: Option<Arc<dyn LocalStore>>,
    pub observer: Arc<dyn AdminObserver>,
}

/// The processes that take part in a deletion.
#[async_trait]
pub trait DeletionPeers: Send + Sync {
    /// Returns after all profiles of the tenant that were acknowledged before the call are in blocks.
    async fn flush(&self, tenant: &TenantId) -> Result<(), Fault>;

    /// Makes the queriers read the index now. They use their last one while the bucket is away.
    async fn refresh_queriers(&self, _tenant: &TenantId) {}

    async fn remove_debug_info(&self, _tenant: &TenantId) -> Result<(), Fault> {
        Ok(())
    }
}

pub trait AdminObserver: Send + Sync {
    /// An object is damaged.
    fn corrupt(&self, _tenant: &TenantId, _fault: &Fault) {}
}

pub struct Admin {
    pub(crate) config: AdminConfig,
    pub parts: AdminParts,
    pub deletion_clock: DeletionClock,
    /// Held during an index change and the update of the local store, so that updates have the order of the changes.
    pub publish_lock: tokio::sync::Mutex<()>,
    cache: Arc<BlockCache>,
    /// Has an entry only for tenants with an index in the bucket.
    changes: Mutex<HashMap<TenantId, u64>>,
}

impl Admin {
    pub fn new(config: AdminConfig, parts: AdminParts) -> Arc<Self> {
        let deletion_clock = DeletionClock::new(parts.clock.clone(), config.deletion_delay);
        let (publish_lock, changes) = Default::default();
        Arc::new(Admin { config, parts, deletion_clock, publish_lock, cache: BlockCache::new(CACHE_BYTES), changes })
    }

    pub fn index(&self, tenant: &TenantId) -> Index {
        Index::new(self.parts.bucket.clone(), tenant.clone(), self.parts.clock.clone())
    }

    /// Reads the blocks of a tenant and reports damaged objects.
    pub async fn view(&self, index: &Index) -> Result<View, Fault> {
        let known = self.local_blocks(index.tenant());
        let view = Box::pin(index.view_knowing(known, self.config.max_parallel_metas)).await?;
        self.report_damage(index, &view);
        Ok(view)
    }

    /// Like [`Admin::view`], but [lists no blocks of a long history](Index::view_for_plans). A cleanup must not use it.
    pub async fn view_for_plans(&self, index: &Index) -> Result<View, Fault> {
        let view = index.view_for_plans(self.local_blocks(index.tenant()), self.config.max_parallel_metas).await?;
        self.report_damage(index, &view);
        Ok(view)
    }

    fn report_damage(&self, index: &Index, view: &View) {
        let unreadable = view.unreadable.iter().map(|(_, fault)| fault);
        for fault in view.damaged.iter().chain(unreadable) {
            tracing::error!(
                target: "compactor", tenant = %index.tenant(), %fault, repeat_key = %format!("{} {fault}", index.tenant()),
                "compactor: an object is damaged"
            );
            self.parts.observer.corrupt(index.tenant(), fault);
        }
    }

    /// Changes the index and passes the new snapshot to the local store.
    pub async fn edit(
        &self,
        index: &Index,
        view: &View,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Snapshot, Fault> {
        let _publishing = self.publish_lock.lock().await;
        let edited = Box::pin(index.edit(&view.snapshot, change)).await?;
        self.count_change(index, view, edited.seq);
        self.follow(index.tenant(), &edited);
        Ok(edited)
    }

    /// Like [`Admin::edit`], for a change that reads and writes only the blocks and summaries that overlap `range`. Its snapshot
    /// may lack all others, so its cost does not depend on the history.
    pub async fn edit_within(
        &self,
        index: &Index,
        view: &View,
        range: TimeRange,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<(), Fault> {
        // The local store needs the whole snapshot.
        if self.parts.store.is_some() {
            return self.edit(index, view, change).await.map(drop);
        }
        let _publishing = self.publish_lock.lock().await;
        let seq = Box::pin(index.edit_within(&view.snapshot, range, change)).await?;
        self.count_change(index, view, seq);
        Ok(())
    }

    fn count_change(&self, index: &Index, before: &View, seq: u64) {
        if seq != before.snapshot.seq {
            *self.changes.lock().entry(index.tenant().clone()).or_default() += 1;
        }
    }

    /// The number of times this process has changed the index of a tenant.
    pub fn changes(&self, tenant: &TenantId) -> u64 {
        self.changes.lock().get(tenant).copied().unwrap_or(0)
    }

    /// The caller must hold [`Admin::publish_lock`].
    pub fn follow(&self, tenant: &TenantId, now: &Snapshot) {
        if let Some(Err(fault)) = self.parts.store.as_ref().map(|store| store.follow(tenant, now)) {
            tracing::error!(%tenant, %fault, "the store cannot use the changed index; it will after a restart");
        }
    }

    pub fn local_blocks(&self, tenant: &TenantId) -> Vec<Ulid> {
        self.parts.store.as_ref().map(|store| store.block_ids(tenant)).unwrap_or_default()
    }

    pub async fn open(&self, tenant: &TenantId, meta: &Meta) -> Result<Block, Fault> {
        Block::open(self.parts.bucket.clone(), tenant.clone(), meta.clone().into(), self.cache.clone())?
            .detailed()
            .await
    }

    /// Returns the sections of all types, at least for a range of services.
    pub async fn summary_sections(
        &self,
        tenant: &TenantId,
        info: &SummaryInfo,
        services: &Shard,
    ) -> Result<Arc<[Section]>, Fault> {
        let readers = SummaryReader::open_range(&self.parts.bucket, tenant, info, services, &self.cache).await?;
        join_sections(Vec::from_iter(readers.iter().map(SummaryReader::sections))).await
    }

    /// Replaces brief entries by the `meta.json` of their blocks. An entry stays brief if that is damaged or missing.
    pub async fn with_details(&self, tenant: &TenantId, blocks: &[Meta]) -> Result<Vec<Meta>, Fault> {
        let load = |at: usize| async move {
            match self.open(tenant, &blocks[at]).await {
                Err(fault) if fault.is_data_loss() => Ok(blocks[at].clone()),
                opened => Ok(Meta::clone(opened?.meta())),
            }
        };
        futures::stream::iter(0..blocks.len())
            .map(load)
            .buffered(self.config.max_parallel_metas.max(1))
            .try_collect()
            .await
    }

    /// The limits on age and total size of the blocks of a tenant.
    pub fn rules(&self, limits: &Limits) -> RetentionRules {
        let now = self.deletion_clock.now_nanos();
        let older_than =
            limits.retention().map(|d| now.saturating_sub(i64::try_from(d.as_nanos()).unwrap_or(i64::MAX)));
        RetentionRules { older_than_nanos: older_than, max_bytes: self.config.max_tenant_bytes }
    }
}
