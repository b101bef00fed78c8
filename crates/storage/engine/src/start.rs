//! Starts a store: opens the log, loads the list of blocks and replays the log.

use std::error::Error;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use flamestore_index::writers::PARALLEL_TENANTS;
use flamestore_index::{Index, LostPart, Snapshot};
use flamestore_model::{Fault, TenantId};
use flamestore_recovery::RecentIds;
use flamestore_tasks::{blocking, cores};
use futures::{StreamExt, TryFutureExt, TryStreamExt};
use parking_lot::{Mutex, RwLock};
use tokio::sync::Notify;

use crate::cuts::Cuts;
use crate::duplicates::ProfileIds;
use crate::engine::{Engine, EngineParts};
use crate::epoch::Epoch;
use crate::generation::OpenedLog;
use crate::observe::Replayed;
use crate::replay::{Flushed, LogSummary, Replay};
use crate::stand_in::AbsentLogs;
use crate::store::{State, Store, next_number};
use crate::{catalog, flushed, recent_blocks, set_aside};

/// Number of the last segments in which a start looks for profiles that were retried elsewhere.
const RETRIED_SEGMENTS: usize = 2;

impl Engine {
    /// Loads the list of blocks and replays the log. Call it again after a failure or an eviction.
    pub async fn start(&self) -> Result<Replayed, Fault> {
        if self.store().is_some() {
            return Err(Fault::internal("the store was started twice"));
        }
        let EngineParts { config, bucket, reads, memory, clock, observer, .. } = self.parts.clone();
        let started = clock.monotonic_nanos();
        let dir = config.data_dir.clone();
        let OpenedLog { name, wal, records, copier } = Box::pin(self.open_log()).await?;
        let flushed_below = flushed::load(&dir)?;
        let recent_blocks = recent_blocks::load(&dir)?;
        let cuts = Cuts::load(&dir)?;
        // The first epoch precedes the deletions that the catalog does not show yet.
        let opened_ms = clock.now_millis();
        let has_written = !recent_blocks.is_empty();
        let logs_set_aside = set_aside::folders(&dir)?;
        // A single process answers queries from all blocks, and a log that was set aside has earlier epochs.
        let from_epoch = (!self.recovery.process.is_standalone && logs_set_aside.is_empty()).then_some(flushed_below);
        let found = catalog::load(self.catalog_source(&name, from_epoch), recent_blocks).await?;
        if found.is_empty && has_written {
            tracing::error!(
                data_dir = %dir.display(),
                "the bucket is empty, but the store of this data folder has written blocks: if profiles are missing, storage.* \
                 names another bucket or prefix than before"
            );
        }
        let mut flushed = Flushed {
            committed: found.committed,
            below: flushed_below,
            absent: found.absent,
            deleted: found.deleted,
            ingester: name.clone(),
            ..Flushed::default()
        };
        if !self.recovery.process.is_standalone {
            // Clients may have retried pushes whose responses the previous process did not send.
            let last = records.segments[records.segments.len().saturating_sub(RETRIED_SEGMENTS)..].to_vec();
            let newest_ids = blocking(move || LogSummary::of(&last, flushed_below).newest_ids).await?;
            flushed.elsewhere = self.recovery.others.find_logged(&name, &newest_ids).await;
        }
        let budget = memory.part("heads", config.max_memory_bytes);
        let replay =
            Replay::new(records, flushed.clone(), cuts.clone(), budget.clone(), config.max_replay_head_bytes, cores());
        let max_new_ids = if self.recovery.process.is_standalone { 0 } else { config.max_recent_ids };
        // A placeholder: it is replaced after the replay, before the first push.
        let current = Epoch::new(0, wal.next_lsn(), budget.clone());
        let store = Arc::new(Store {
            ids: Mutex::new(ProfileIds::new(RecentIds::new(config.max_recent_ids, clock.clone()), max_new_ids)),
            config,
            bucket,
            clock,
            observer,
            max_series: self.max_series.clone(),
            ingester: name,
            wal,
            copier,
            others: self.recovery.others.clone(),
            absent_logs: AbsentLogs::new(&dir)?,
            retired_in: found.retired_in,
            writer_in: found.writer_in,
            recent_blocks: found.recent_blocks,
            reads,
            budget,
            flush_budget: memory.part("flush", usize::MAX),
            state: RwLock::new(State { current, flushing: Vec::new(), blocks: found.blocks }),
            demand: Mutex::default(),
            wake_flusher: Notify::new(),
            flush_lock: tokio::sync::Mutex::new(()),
            replay_lock: Arc::default(),
            replayed_lsn: 0.into(),
            flushed_below: flushed_below.into(),
            needs_trim: false.into(),
            has_flush_failed: false.into(),
            lacking_bytes: 0.into(),
            log_space_bytes: u64::MAX.into(),
            closing: false.into(),
        });
        store.load_ids().await?;
        let replayed = store.replay(replay, found.last_epoch.max(flushed_below), opened_ms).await?;
        let replayed = Replayed { absent_blocks: flushed.absent.len(), took: store.clock.since(started), ..replayed };
        store.observer.replayed(&replayed);
        if replayed.damaged > 0 {
            store.observer.log_damaged();
            Box::pin(self.record_damage(&store, flushed_below)).await;
        }
        // Skipped records are no longer needed. If records are damaged, the log stays for inspection until the next
        // flush.
        if replayed.damaged == 0
            && let Err(fault) = store.trim()
        {
            tracing::warn!(error = &fault as &(dyn Error + 'static), "the log could not be trimmed; it is tried again");
        }
        for folder in logs_set_aside {
            Box::pin(store.push_again(&folder, &flushed, &cuts)).await?;
        }
        match self.recovery.process.is_standalone {
            true => Box::pin(store.leave_cluster()).await?,
            false => Box::pin(store.list_blocks_of_single_process(&found.to_list)).await?,
        }
        store.replayed_lsn.store(store.wal.tail().synced_lsn(), Ordering::Relaxed);
        store.measure_log_space();
        *self.store.write() = Some(store);
        Ok(replayed)
    }

    /// Records a loss for each tenant to which the damaged records may belong. A failure does not stop the start.
    async fn record_damage(&self, store: &Store, from_ms: u64) {
        let is_standalone = self.recovery.process.is_standalone;
        let mut tenants = store.writer_in.clone();
        if is_standalone {
            tenants.extend(store.tenants_in_heads());
            tenants.extend(store.state.read().blocks.keys().cloned());
        }
        let part = LostPart::DamagedRecords(store.ingester.clone());
        let recorded = self.record_loss(&part, from_ms, tenants.into_iter().collect()).await.and_then(|snapshots| {
            snapshots.iter().filter(|_| is_standalone).try_for_each(|(tenant, snapshot)| store.follow(tenant, snapshot))
        });
        if let Err(fault) = recorded {
            tracing::error!(%fault, "the log is damaged, and answers cannot be marked as partial");
        }
    }

    pub(crate) fn catalog_source<'a>(&'a self, ingester: &'a str, from_epoch: Option<u64>) -> catalog::Source<'a> {
        let EngineParts { config, bucket, reads, clock, .. } = &self.parts;
        let cache = &reads.cache;
        let observer = &*reads.observer;
        let parallel_metas = config.max_parallel_metas;
        catalog::Source { bucket, cache, clock, ingester, observer, parallel_metas, from_epoch }
    }
}

impl Store {
    /// Removes the entries that this store has left in indexes as an ingester of a cluster.
    async fn leave_cluster(&self) -> Result<(), Fault> {
        for tenant in self.retired_in.iter().chain(&self.writer_in) {
            self.flush_now().await?;
            let leave = |snapshot: &mut Snapshot| {
                snapshot.remove_writer(&self.ingester);
                snapshot.end_retirement(&self.ingester);
            };
            self.follow(tenant, &self.list_flushed(tenant, leave).await?)?;
        }
        Ok(())
    }

    /// A single process leaves its last blocks to the next cleanup, but a cluster reads only listed ones.
    pub(crate) async fn list_blocks_of_single_process(&self, tenants: &[TenantId]) -> Result<(), Fault> {
        let edits: Vec<_> = tenants.iter().map(|tenant| self.list_flushed(tenant, |_| {}).map_ok(drop)).collect();
        futures::stream::iter(edits).buffer_unordered(PARALLEL_TENANTS).try_collect().await
    }

    /// Lists all flushed blocks of a tenant, and then applies `change` in the same edit.
    async fn list_flushed(&self, tenant: &TenantId, change: impl Fn(&mut Snapshot)) -> Result<Snapshot, Fault> {
        let index = Index::new(self.bucket.clone(), tenant.clone(), self.clock.clone());
        let view = index.view_knowing(self.block_ids(tenant), self.config.max_parallel_metas).await?;
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            change(snapshot);
            Ok(())
        };
        index.edit(&view.snapshot, edit).await
    }

    /// Restores the heads and opens an epoch after all earlier ones.
    async fn replay(&self, mut replay: Replay, last_epoch: u64, opened_ms: i64) -> Result<Replayed, Fault> {
        let rest = loop {
            let round;
            (round, replay) = blocking(move || (replay.round(), replay)).await?;
            let round = round?;
            self.copier.iter().for_each(|copier| copier.opened(replay.last_epoch));
            match round.stopped_at {
                Some(last_lsn) => self.flush_part(&round.epochs, &mut replay.cuts, last_lsn).await?,
                None => break round.epochs,
            }
        };
        let mut ids = self.ids.lock();
        replay.restored_ids.iter().for_each(|id| ids.insert(*id));
        ids.insert_committed(std::mem::take(&mut replay.committed_ids));
        drop(ids);
        let current = self.open_epoch(next_number(replay.last_epoch.max(last_epoch), opened_ms));
        let mut state = self.state.write();
        state.current = current;
        state.flushing = rest;
        Ok(replay.found())
    }
}
