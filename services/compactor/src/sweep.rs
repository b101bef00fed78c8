//! Deletes the objects of marked blocks, interrupted compactions and interrupted uploads.
//!
//! Marked blocks are deleted in batches. A batch has a lease, so several compactors divide the work, and it reads and edits the
//! index once.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use flamestore_block::meta::{META_FILE, meta_key};
use flamestore_block::ulid::block_id;
use flamestore_block::upload::SAFE_UPLOAD_TIME;
use flamestore_block::{Meta, Ulid};
use flamestore_index::{Dead, Index, Snapshot, View};
use flamestore_model::{Fault, TenantId, TimeRange};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt, stream};

use crate::lease::TenantLeases;
use crate::run::Compactor;

/// Maximum number of blocks in a batch.
pub const BATCH_BLOCKS: usize = 256;
/// Number of folders that are deleted or examined concurrently.
pub(crate) const PARALLEL_FOLDERS: usize = 16;
/// Number of concurrent deletions in each folder. All folders together take a quarter of the bucket's request slots.
const PARALLEL_OBJECTS: usize = 4;
/// An edit of this range loads no manifest, so its cost does not depend on the history. No manifest has dead blocks.
const AFTER_ALL_BLOCKS: TimeRange = TimeRange { from_nanos: i64::MAX, to_nanos: i64::MAX };
/// Maximum number of objects of a block, with a reserve for later versions.
const MAX_OBJECTS: usize = 64;
/// Time after its last object in which a compaction may still commit a block.
const MAX_MERGE_UPLOAD: Duration = Duration::from_secs(3600);

/// The objects that were deleted.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Swept {
    pub(crate) bytes: u64,
    /// Number of blocks that had any.
    pub(crate) blocks: u64,
}

/// A block that the index does not list.
#[derive(Clone, Copy)]
struct Orphan {
    ulid: Ulid,
    /// The age at which it is deleted.
    delay: Duration,
}

impl Compactor {
    /// Deletes the objects of marked blocks whose delay is over. If `at_once` is set, the disk is full: it ignores the delay,
    /// and writes no leases. Also returns the last error.
    pub(crate) async fn sweep(&self, index: &Index, view: &View, at_once: bool) -> (Swept, Result<(), Fault>) {
        let mut swept = Swept::default();
        let mut due: Vec<&Dead> =
            view.snapshot.dead.iter().filter(|dead| (at_once && dead.bytes > 0) || self.is_due(dead)).collect();
        if at_once {
            let last = self.delete_marked(index, view, &due, &mut swept).await;
            return (swept, last);
        }
        // Blocks that become due later come last, so compactors that start at different times form the same batches.
        due.sort_by_key(|dead| (dead.marked_ms, dead.ulid));
        let mut last = Ok(());
        for batch in due.chunks(BATCH_BLOCKS) {
            let job = block_id(0, &[b"cleanup", &batch[0].ulid.0.to_le_bytes()]);
            let unread = TenantLeases::default();
            let Some(lease) = Box::pin(self.leases.lease(index.tenant(), job, Vec::new(), &unread)).await else {
                continue;
            };
            let work = Box::pin(self.sweep_batch(index, view, batch, &mut swept));
            // An error does not prevent the deletion of other blocks.
            last = self.leases.hold_during(&lease, work).await.and(last);
            self.leases.release(&lease).await;
        }
        (swept, last)
    }

    fn is_due(&self, dead: &Dead) -> bool {
        let delay_ms = i64::try_from(self.config.admin.deletion_delay.as_millis()).unwrap_or(i64::MAX);
        dead.marked_ms.saturating_add(delay_ms) <= self.admin.deletion_clock.now_millis()
    }

    /// Since `view`, another compactor may have deleted blocks of the batch, or restored them after a corrected retention.
    async fn sweep_batch(&self, index: &Index, view: &View, batch: &[&Dead], swept: &mut Swept) -> Result<(), Fault> {
        let ids: BTreeSet<Ulid> = batch.iter().map(|dead| dead.ulid).collect();
        let root = index.latest_root().await??;
        let still_due = Vec::from_iter(root.dead().iter().filter(|dead| ids.contains(&dead.ulid) && self.is_due(dead)));
        self.delete_marked(index, view, &still_due, swept).await
    }

    async fn delete_marked(&self, index: &Index, view: &View, due: &[&Dead], swept: &mut Swept) -> Result<(), Fault> {
        for dead in due {
            tracing::info!(
                target: "compactor", tenant = %index.tenant(), block = %dead.ulid, why = dead.why.as_str(),
                bytes = dead.bytes, "compactor: cleanup: deleting block"
            );
        }
        let (deleted, last) = self.delete_blocks(index.tenant(), due.iter().map(|dead| dead.ulid).collect()).await;
        if deleted.is_empty() {
            return last;
        }
        for dead in due.iter().filter(|dead| deleted.contains(&dead.ulid)) {
            swept.bytes += dead.bytes;
            swept.blocks += u64::from(dead.bytes > 0);
        }
        // The index entries are removed last, so that a partly deleted block cannot become live again.
        let forget = |snapshot: &mut Snapshot| {
            snapshot.dead.retain(|dead| !deleted.contains(&dead.ulid));
            Ok(())
        };
        last.and(self.admin.edit_within(index, view, AFTER_ALL_BLOCKS, forget).await)
    }

    /// Deletes blocks that the index does not list, if they are old enough that no process is still writing or about to
    /// list them.
    pub(crate) async fn sweep_orphans(&self, index: &Index, view: &View) -> Result<(), Fault> {
        let tenant = index.tenant();
        // While all its sources are live, another compactor may create the same block and list it at any moment.
        let counts = |source: &Ulid| view.snapshot.block(*source).is_some();
        let is_needed = |meta: &&Meta| !meta.sources.is_empty() && meta.sources.iter().all(counts);
        let orphans = view.orphans.iter().filter(|meta| !is_needed(meta)).map(|meta| meta.ulid);
        let unlisted: Vec<Ulid> = orphans.chain(view.partial.iter().copied()).collect();
        let mut abandoned = Vec::new();
        let mut last = Ok(());
        let mut checks = stream::iter(self.with_delays(tenant, view, unlisted).await)
            .map(|orphan| async move { (orphan, self.is_old(tenant, orphan).await) })
            .buffered(PARALLEL_FOLDERS);
        while let Some((orphan, is_old)) = checks.next().await {
            match is_old {
                Ok(true) => abandoned.push(orphan),
                Ok(false) => {}
                Err(fault) => last = Err(fault),
            }
        }
        for batch in abandoned.chunks(BATCH_BLOCKS) {
            // A rebuilt index may list a block in the meantime.
            let _publishing = self.admin.publish_lock.lock().await;
            let Ok(latest) = index.latest().await?.snapshot else { break };
            let mut batch = batch.to_vec();
            batch.retain(|orphan| latest.block(orphan.ulid).is_none());
            let mut results =
                stream::iter(batch).map(|orphan| self.sweep_orphan(tenant, view, orphan)).buffered(PARALLEL_FOLDERS);
            while let Some(result) = results.next().await {
                last = result.and(last);
            }
        }
        last
    }

    /// Leaves out the blocks that are kept at any age. A deletion request shortens the delay.
    async fn with_delays(&self, tenant: &TenantId, view: &View, unlisted: Vec<Ulid>) -> Vec<Orphan> {
        let usual = self.admin.parts.overrides.of(tenant).compactor_partial_block_deletion_delay.enabled();
        let is_requested =
            |ulid: Ulid| view.snapshot.deletions.iter().any(|it| it.awaits_cleanup() && it.may_concern(ulid));
        let mut shortened = usual;
        if unlisted.iter().copied().any(is_requested) {
            let delay = self.config.admin.deletion_delay.max(self.upload_delay(tenant).await);
            shortened = Some(usual.map_or(delay, |usual| usual.min(delay)));
        }
        let with_delay = |ulid| Some(Orphan { ulid, delay: if is_requested(ulid) { shortened? } else { usual? } });
        unlisted.into_iter().filter_map(with_delay).collect()
    }

    /// Returns whether a block has objects, and all are older than its delay. Removes a folder without objects.
    async fn is_old(&self, tenant: &TenantId, orphan: Orphan) -> Result<bool, Fault> {
        let Some(written_ms) = self.last_written(tenant, orphan.ulid).await? else {
            self.bucket.remove_folder(&block_folder(tenant, orphan.ulid)).await;
            return Ok(false);
        };
        let age_ms = self.admin.deletion_clock.now_millis().saturating_sub(written_ms);
        Ok(u128::try_from(age_ms).is_ok_and(|age_ms| age_ms > orphan.delay.as_millis()))
    }

    /// Returns the time after its last object in which something may still be committed.
    pub(crate) async fn upload_delay(&self, tenant: &TenantId) -> Duration {
        let is_compacting = self.compacting.try_lock().is_err() || self.leases.tenant_leases(tenant).await.has_others();
        if is_compacting { MAX_MERGE_UPLOAD.max(self.config.compaction_interval) } else { SAFE_UPLOAD_TIME }
    }

    async fn sweep_orphan(&self, tenant: &TenantId, view: &View, orphan: Orphan) -> Result<(), Fault> {
        let ulid = orphan.ulid;
        // Another process may have begun to write the block again while this one waited for earlier blocks.
        if !self.is_old(tenant, orphan).await? {
            return Ok(());
        }
        // The order matters: if the store is no longer writing the block, its `meta.json` either exists now or will
        // never exist.
        let may_be_written =
            self.admin.parts.store.as_ref().is_some_and(|store| store.pending_block_ids(tenant).contains(&ulid));
        let was_partial = view.partial.contains(&ulid);
        if may_be_written || self.merging.lock().iter().filter_map(Weak::upgrade).any(|ids| ids.contains(&ulid)) {
            return Ok(());
        }
        if was_partial && self.bucket.head(&meta_key(tenant, ulid)).await?.is_some() {
            return Ok(());
        }
        tracing::info!(
            target: "compactor", %tenant, block = %ulid,
            "compactor: cleanup: deleting the objects of an interrupted upload or compaction"
        );
        self.delete_block_measured(tenant, ulid, || {}).await
    }

    /// Returns the time of the last write to a block, or `None` if it has no objects.
    pub(crate) async fn last_written(&self, tenant: &TenantId, ulid: Ulid) -> Result<Option<i64>, Fault> {
        self.last_written_in(&block_folder(tenant, ulid)).await
    }

    pub(crate) async fn last_written_in(&self, folder: &str) -> Result<Option<i64>, Fault> {
        let objects: Vec<_> = self.bucket.list(folder).try_collect().await?;
        Ok(objects.iter().map(|o| o.modified_ms).max())
    }

    /// Returns the blocks that are gone, and the last error.
    pub(crate) async fn delete_blocks(
        &self,
        tenant: &TenantId,
        blocks: Vec<Ulid>,
    ) -> (BTreeSet<Ulid>, Result<(), Fault>) {
        let mut deleted = BTreeSet::new();
        let mut last = Ok(());
        let mut results = stream::iter(blocks)
            .map(|ulid| async move { self.delete_block_measured(tenant, ulid, || {}).await.map(|()| ulid) })
            .buffer_unordered(PARALLEL_FOLDERS);
        while let Some(result) = results.next().await {
            match result {
                Ok(ulid) => _ = deleted.insert(ulid),
                Err(fault) => last = Err(fault),
            }
        }
        (deleted, last)
    }

    /// Deletes a block or a summary. Its `meta.json` goes first, so that the rest no longer counts. `measure` is called
    /// before and after each group of further deletions.
    pub(crate) async fn delete_folder(&self, folder: &str, mut measure: impl FnMut() + Send) -> Result<(), Fault> {
        self.bucket.delete(&format!("{folder}/{META_FILE}")).await?;
        let (mut listed, mut keys) = (self.bucket.list(folder), Vec::new());
        while let Some(object) = listed.try_next().await? {
            keys.push(object.key);
            if keys.len() > MAX_OBJECTS {
                return Err(Fault::internal(format!(
                    "{folder} has more objects than a block can have: check its content"
                )));
            }
        }
        for group in keys.chunks(PARALLEL_OBJECTS) {
            measure();
            try_join_all(group.iter().map(|key| self.bucket.delete(key))).await?;
            measure();
        }
        self.bucket.remove_folder(folder).await;
        Ok(())
    }

    pub(crate) async fn delete_block_measured(
        &self,
        tenant: &TenantId,
        ulid: Ulid,
        measure: impl FnMut() + Send,
    ) -> Result<(), Fault> {
        let deleted = self.delete_folder(&block_folder(tenant, ulid), measure).await;
        match &deleted {
            Ok(()) => _ = self.metrics.blocks_cleaned_total.inc(),
            Err(fault) => {
                tracing::warn!(target: "compactor", %tenant, block = %ulid, %fault, "compactor: cleanup failed; it will be retried");
                self.metrics.block_cleanup_failures_total.inc();
            }
        }
        deleted
    }
}

pub(crate) fn block_folder(tenant: &TenantId, ulid: Ulid) -> String {
    format!("{tenant}/blocks/{ulid}")
}
