//! The state of a running store. One lock protects the list of epochs in memory and the list of committed blocks.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use flamestore_block::ulid::block_id;
use flamestore_block::{Block, Meta, Origin, Ulid};
use flamestore_clock::Clock;
use flamestore_contract::{AnswerSender, Query, produce};
use flamestore_index::hidden;
use flamestore_memory::Budget;
use flamestore_model::{Completeness, Fault, Hole, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use flamestore_scan::{ReadContext, ReadSnapshot};
use flamestore_summary::ListedSummary;
use flamestore_wal::Wal;
use futures::TryStreamExt;
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;

use crate::config::EngineConfig;
use crate::cuts::origin_name;
use crate::demand::Demand;
use crate::duplicates::ProfileIds;
use crate::epoch::{Epoch, Guard};
use crate::flushed;
use crate::log_copy::LogCopier;
use crate::observe::{CutReason, EngineObserver, EngineStats};
use crate::recent_blocks::RecentBlocks;
use crate::recovery::OtherIngesters;
use crate::stand_in::AbsentLogs;

/// The maximum number of series of a tenant between two cuts. It is called at every push; `None` means no limit.
pub type MaxSeries = Arc<dyn Fn(&TenantId) -> Option<u64> + Send + Sync>;

pub(crate) struct Store {
    pub(crate) config: EngineConfig,
    pub(crate) bucket: Bucket,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) observer: Arc<dyn EngineObserver>,
    pub(crate) max_series: MaxSeries,
    /// The name of this store.
    pub(crate) ingester: String,
    pub(crate) wal: Wal,
    /// `None` in a standalone process without a copy of its log.
    pub(crate) copier: Option<LogCopier>,
    pub(crate) ids: Mutex<ProfileIds>,
    /// The last record of the start. Its profiles are in heads before they are copied, unlike later ones.
    pub(crate) replayed_lsn: AtomicU64,
    pub(crate) others: Arc<dyn OtherIngesters>,
    pub(crate) absent_logs: AbsentLogs,
    /// Tenants whose index listed this store as retired at its start.
    pub(crate) retired_in: Vec<TenantId>,
    /// Tenants whose index listed this store as a writer at its start.
    pub(crate) writer_in: HashSet<TenantId>,
    pub(crate) recent_blocks: RecentBlocks,
    pub(crate) reads: Arc<ReadContext>,
    /// Memory for profiles that are not in blocks yet.
    pub(crate) budget: Budget,
    /// Counts the memory for writing blocks.
    pub(crate) flush_budget: Budget,
    pub(crate) state: RwLock<State>,
    pub(crate) demand: Mutex<Demand>,
    /// Notified after a cut.
    pub(crate) wake_flusher: Notify,
    /// Held during a flush, so that flushes do not run concurrently.
    pub(crate) flush_lock: tokio::sync::Mutex<()>,
    /// Held while the log of another ingester is in memory, so that pushes keep half of it.
    pub(crate) replay_lock: Arc<tokio::sync::Mutex<()>>,
    /// The value that is saved in the data folder.
    pub(crate) flushed_below: AtomicU64,
    /// The log has not been trimmed since the last flush.
    pub(crate) needs_trim: AtomicBool,
    /// Whether the last attempt to flush has failed.
    pub(crate) has_flush_failed: AtomicBool,
    /// The memory for which the last push has waited in vain. 0 if it has got its memory.
    pub(crate) lacking_bytes: AtomicUsize,
    /// See [`crate::log_space`].
    pub(crate) log_space_bytes: AtomicU64,
    pub(crate) closing: AtomicBool,
}

/// Changes happen under one lock, so that a snapshot has every profile either in a head or in a block.
pub(crate) struct State {
    pub(crate) current: Arc<Epoch>,
    /// Epochs that were cut, oldest first. Profiles that are still in their heads are in no block.
    pub(crate) flushing: Vec<Arc<Epoch>>,
    pub(crate) blocks: HashMap<TenantId, TenantBlocks>,
}

#[derive(Clone, Default)]
pub(crate) struct TenantBlocks {
    pub(crate) blocks: Arc<Vec<Arc<Block>>>,
    /// Some blocks of the tenant cannot be read.
    pub(crate) partial: bool,
    /// In a cluster, the index snapshot at which blocks were last handed over. Queries that use an earlier snapshot
    /// cannot be answered.
    pub(crate) oldest_snapshot: u64,
    /// The last epoch that was handed over. A snapshot from before a restore lacks it, but may have a later number.
    pub(crate) handed_over: Option<u64>,
    pub(crate) summaries: Arc<IndexSummaries>,
}

/// The summaries of the last known index, and its record of gaps.
#[derive(Default)]
pub(crate) struct IndexSummaries {
    pub(crate) listed: Vec<ListedSummary>,
    pub(crate) recent: Vec<ListedSummary>,
    pub(crate) holes: Vec<Hole>,
    pub(crate) losses: Vec<flamestore_index::Loss>,
    /// The flushed blocks that this index knows.
    pub(crate) flushes: HashSet<Ulid>,
}

impl IndexSummaries {
    pub(crate) fn is_empty(&self) -> bool {
        self.listed.is_empty() && self.recent.is_empty() && self.holes.is_empty() && self.losses.is_empty()
    }

    pub(crate) fn of(index: &flamestore_index::Snapshot) -> Arc<Self> {
        let listed = index.summaries_in(TimeRange::ALL);
        let recent = index.recent_summaries_in(TimeRange::ALL);
        let flushes = index.blocks.iter().filter(|meta| meta.level == 0).map(|meta| meta.ulid).collect();
        Arc::new(IndexSummaries {
            listed,
            recent,
            holes: index.holes_for_queries(),
            losses: index.losses.clone(),
            flushes,
        })
    }
}

impl Store {
    pub(crate) fn snapshot(&self, tenant: &TenantId) -> ReadSnapshot {
        let state = self.state.read();
        let epochs = state.flushing.iter().chain([&state.current]);
        let TenantBlocks { blocks, partial, .. } = state.blocks.get(tenant).cloned().unwrap_or_default();
        ReadSnapshot { heads: epochs.filter_map(|epoch| Some(epoch.get(tenant)? as _)).collect(), blocks, partial }
    }

    pub(crate) fn index_summaries(&self, tenant: &TenantId) -> Arc<IndexSummaries> {
        self.state.read().blocks.get(tenant).map(|known| known.summaries.clone()).unwrap_or_default()
    }

    /// Answers queries from a snapshot, and marks all answers with `missing`.
    pub(crate) async fn read_lacking(
        &self,
        tenant: &TenantId,
        snapshot: ReadSnapshot,
        missing: &Completeness,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        if missing.is_complete() {
            return self.reads.read(tenant, snapshot, queries, out).await;
        }
        let mut parts = produce(|out| async move { self.reads.read(tenant, snapshot, queries, &out).await });
        while let Some(mut part) = parts.try_next().await? {
            part.answer.completeness.merge(missing);
            out.send(part).await;
        }
        Ok(())
    }

    /// Keeps the current epoch open for a push.
    pub(crate) fn enter(&self) -> Guard {
        // A cut takes the same lock, so no push can enter an epoch that has been cut.
        self.state.read().current.enter(self.clock.monotonic_nanos())
    }

    /// Ends an epoch if it is the current one, and opens the next. An empty epoch stays open.
    pub(crate) fn cut(&self, epoch: &Epoch, reason: CutReason) {
        {
            let mut state = self.state.write();
            if state.current.number != epoch.number || state.current.is_empty() {
                return;
            }
            let next = self.next_epoch(state.current.number);
            let old = std::mem::replace(&mut state.current, next);
            let is_too_large = reason == CutReason::Size && old.head_bytes() >= self.config.max_head_bytes;
            let age = Duration::from_nanos(old.age_nanos(self.clock.monotonic_nanos()));
            *old.cut_short.lock() = (is_too_large || reason == CutReason::Memory).then_some(age);
            state.flushing.push(old);
        }
        self.observer.cut(reason);
        self.wake_flusher.notify_one();
    }

    pub(crate) fn cut_current(&self, reason: CutReason) {
        let current = self.state.read().current.clone();
        self.cut(&current, reason);
    }

    /// Ends the current epoch, even an empty one, if its number is below `first`. Deletions apply to late blocks by their
    /// epoch, so later profiles must not get into an earlier one.
    pub(crate) fn continue_from(&self, first: u64) {
        let mut state = self.state.write();
        if state.current.number >= first {
            return;
        }
        let old = std::mem::replace(&mut state.current, self.next_epoch(first - 1));
        if !old.is_unused() {
            state.flushing.push(old);
            self.wake_flusher.notify_one();
        } else if state.flushing.is_empty() {
            // Otherwise, receipts would name this log as a place with earlier profiles.
            self.copier.iter().for_each(|copier| copier.flushed(state.current.number, state.current.first_lsn));
        }
    }

    fn next_epoch(&self, last: u64) -> Arc<Epoch> {
        self.open_epoch(next_number(last, self.clock.now_millis()))
    }

    pub(crate) fn open_epoch(&self, number: u64) -> Arc<Epoch> {
        self.copier.iter().for_each(|copier| copier.opened(number));
        Epoch::new(number, self.wal.next_lsn(), self.budget.clone())
    }

    /// Replaces the heads of an epoch by their block, atomically for snapshots. `block` is `None` if the heads had no
    /// samples.
    pub(crate) fn swap(&self, epoch: &Epoch, tenant: &TenantId, block: Option<Arc<Block>>) {
        let heads = {
            let mut state = self.state.write();
            let heads = epoch.remove(tenant);
            // If the heads are gone, an index snapshot already listed this block or the compacted block that replaced
            // it.
            if let Some(block) = block.filter(|_| heads.is_some()) {
                self.recent_blocks.add(tenant, block.meta().ulid);
                let of_tenant = state.blocks.entry(tenant.clone()).or_default();
                Arc::make_mut(&mut of_tenant.blocks).push(block);
            }
            heads
        };
        // Freeing a head is slow, so it happens outside the lock.
        drop(heads);
    }

    /// Switches to the blocks that an index snapshot lists and those flushed since, atomically for snapshots.
    ///
    /// Also drops heads whose block the index lists: the block was committed although this store got no confirmation,
    /// and may have been compacted since.
    pub(crate) fn follow(&self, tenant: &TenantId, now: &flamestore_index::Snapshot) -> Result<(), Fault> {
        self.continue_from(now.first_epoch_after_deletions());
        let hidden = hidden(now);
        let summaries = IndexSummaries::of(now);
        let open = |meta: &Meta| {
            Block::open(
                self.bucket.clone().for_queries(),
                tenant.clone(),
                meta.clone().into(),
                self.reads.cache.clone(),
            )
        };
        let origins: HashSet<&Origin> = now.origins().collect();
        let counts = |meta: &Meta| {
            let flushed_since = meta.level == 0 && !now.is_dead(meta.ulid) && !origins.contains(&meta.origin);
            flushed_since || now.block(meta.ulid).is_some()
        };
        let mut removed = Vec::new();
        let mut known = HashSet::new();
        let mut blocks = Vec::with_capacity(now.blocks.len());
        let heads: Vec<_> = {
            let mut state = self.state.write();
            let before = state.blocks.get(tenant).cloned().unwrap_or_default();
            for block in before.blocks.iter() {
                let meta = block.meta();
                if counts(meta) {
                    known.insert(meta.ulid);
                    blocks.push(block.clone());
                } else {
                    removed.push(meta.ulid);
                }
            }
            for meta in now.blocks.iter().filter(|meta| !known.contains(&meta.ulid)) {
                blocks.push(Arc::new(open(meta)?));
            }
            for block in &mut blocks {
                let hidden = hidden.get(&block.meta().ulid).cloned().unwrap_or_default();
                *block = Arc::new(block.hiding(hidden));
            }
            if !blocks.is_empty() || !summaries.is_empty() || state.blocks.contains_key(tenant) {
                state.blocks.insert(tenant.clone(), TenantBlocks { blocks: Arc::new(blocks), summaries, ..before });
            }
            let flushed = |epoch: &&Arc<Epoch>| origins.contains(&self.origin_of(epoch));
            state.flushing.iter().filter(flushed).filter_map(|epoch| epoch.remove(tenant)).collect()
        };
        self.recent_blocks.forget(tenant, &removed);
        if !removed.is_empty() {
            // After a restart, a block that was deleted on purpose must not look like one that the bucket has lost.
            self.recent_blocks.save(&self.config.data_dir, self.clock.now_millis()).unwrap_or_else(|fault| {
                tracing::warn!(%fault, "the list of recently written blocks cannot be saved");
            });
        }
        drop(heads);
        Ok(())
    }

    pub(crate) fn block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        let state = self.state.read();
        state.blocks.get(tenant).map(|b| b.blocks.iter().map(|b| b.meta().ulid).collect()).unwrap_or_default()
    }

    /// The ids of the blocks that the heads of a tenant will be written to.
    pub(crate) fn pending_block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        let state = self.state.read();
        state.flushing.iter().chain([&state.current]).map(|epoch| self.block_of(epoch, tenant)).collect()
    }

    pub(crate) fn tenants_in_heads(&self) -> Vec<TenantId> {
        let state = self.state.read();
        state.flushing.iter().chain([&state.current]).flat_map(|epoch| epoch.tenants()).collect()
    }

    /// The id is the same at each attempt, so a retry overwrites the same objects.
    pub(crate) fn block_of(&self, epoch: &Epoch, tenant: &TenantId) -> Ulid {
        let Origin { ingester, epoch } = self.origin_of(epoch);
        block_of(&ingester, epoch, tenant)
    }

    pub(crate) fn origin_of(&self, epoch: &Epoch) -> Origin {
        Origin { ingester: origin_name(&self.ingester, epoch.part()), epoch: epoch.number }
    }

    /// Removes an epoch whose profiles are all in blocks.
    pub(crate) fn forget(&self, epoch: &Epoch) {
        self.state.write().flushing.retain(|e| e.number != epoch.number);
    }

    /// Deletes log segments that no epoch in memory needs. If that fails, the next flush retries it.
    pub(crate) fn trim(&self) -> Result<(), Fault> {
        self.needs_trim.store(true, Ordering::Release);
        self.trim_now()?;
        self.needs_trim.store(false, Ordering::Release);
        Ok(())
    }

    fn trim_now(&self) -> Result<(), Fault> {
        let (needed, flushed_below) = {
            let state = self.state.read();
            let epochs = || state.flushing.iter().chain([&state.current]);
            (epochs().map(|e| e.first_lsn).min().unwrap_or(0), epochs().map(|e| e.number).min().unwrap_or(0))
        };
        self.copier.iter().for_each(|copier| copier.flushed(flushed_below, needed));
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-before-trim", |_| Err(Fault::unavailable("injected")));
        let marked = self.mark(flushed_below);
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-after-mark", |_| Err(Fault::unavailable("injected")));
        // Trim even if marking failed: on a full disk, the marks can only be written after the trim has freed space.
        self.wal.trim(needed)?;
        marked.or_else(|_| self.mark(flushed_below))?;
        #[cfg(debug_assertions)]
        fail::fail_point!("engine-after-trim", |_| Err(Fault::unavailable("injected")));
        Ok(())
    }

    /// Saves for the next start the list of recent blocks, and that every epoch below `flushed_below` is in blocks.
    fn mark(&self, flushed_below: u64) -> Result<(), Fault> {
        self.recent_blocks.save(&self.config.data_dir, self.clock.now_millis())?;
        if flushed_below > self.flushed_below.load(Ordering::Acquire) {
            flushed::store(&self.config.data_dir, flushed_below)?;
            self.flushed_below.store(flushed_below, Ordering::Release);
        }
        Ok(())
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing.load(Ordering::Acquire)
    }

    pub(crate) fn stats(&self) -> EngineStats {
        let state = self.state.read();
        EngineStats {
            memory_bytes: self.budget.used_bytes(),
            head_bytes: state.current.head_bytes(),
            series: state.current.series(),
            epochs_flushing: state.flushing.len(),
            log_bytes: self.wal.bytes(),
            log_segments: self.wal.segments(),
            copy_lag: self.copier.as_ref().map(LogCopier::lag).unwrap_or_default(),
            blocks: state.blocks.values().map(|b| b.blocks.len()).sum(),
            tenants: state.blocks.len(),
            profiles: state.current.profiles.load(Ordering::Relaxed),
            samples: state.current.samples.load(Ordering::Relaxed),
        }
    }
}

/// The id of the block that an epoch of a store is written to.
pub(crate) fn block_of(ingester: &str, epoch: u64, tenant: &TenantId) -> Ulid {
    block_id(epoch, &[ingester.as_bytes(), &epoch.to_le_bytes(), tenant.as_str().as_bytes()])
}

/// Returns the number of a new epoch: its opening time in Unix milliseconds, or `last + 1` if that is greater. Numbers
/// are unique even if two epochs open in the same millisecond or the clock goes back.
pub(crate) fn next_number(last: u64, now_ms: i64) -> u64 {
    u64::try_from(now_ms).unwrap_or(0).max(last.saturating_add(1))
}
