//! Deletes the objects of marked blocks, interrupted compactions and interrupted uploads.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use flamestore_block::meta::{META_FILE, meta_key};
use flamestore_block::upload::SAFE_UPLOAD_TIME;
use flamestore_block::{Meta, Ulid};
use flamestore_index::{Dead, Index, Snapshot, View};
use flamestore_model::{Fault, TenantId};
use futures::TryStreamExt;

use crate::run::Compactor;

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

impl Compactor {
    /// Deletes the objects of marked blocks whose delay is over. If `at_once` is set, it ignores the delay. Also returns
    /// the last error.
    pub(crate) async fn sweep(&self, index: &Index, view: &View, at_once: bool) -> (Swept, Result<(), Fault>) {
        let now_ms = self.admin.deletion_clock.now_millis();
        let delay = i64::try_from(self.config.admin.deletion_delay.as_millis()).unwrap_or(i64::MAX);
        let due = |dead: &&Dead| (at_once && dead.bytes > 0) || dead.marked_ms.saturating_add(delay) <= now_ms;
        let mut deleted_ids = BTreeSet::new();
        let mut swept = Swept::default();
        let mut last = Ok(());
        for dead in view.snapshot.dead.iter().filter(due) {
            // Another compactor may have restored the block after a corrected retention.
            if !at_once && dead.why.is_eviction() {
                match index.latest().await {
                    Ok(latest) if latest.snapshot.as_ref().is_ok_and(|now| now.block(dead.ulid).is_some()) => continue,
                    Ok(_) => {}
                    Err(fault) => {
                        last = Err(fault);
                        break;
                    }
                }
            }
            tracing::info!(
                target: "compactor", tenant = %index.tenant(), block = %dead.ulid, why = dead.why.as_str(),
                bytes = dead.bytes, "compactor: cleanup: deleting block"
            );
            match self.delete_block(index.tenant(), dead.ulid).await {
                Ok(()) => {
                    deleted_ids.insert(dead.ulid);
                    swept.bytes += dead.bytes;
                    swept.blocks += u64::from(dead.bytes > 0);
                }
                // An error does not prevent the deletion of other blocks.
                Err(fault) => last = Err(fault),
            }
        }
        if !deleted_ids.is_empty() {
            // The index entries are removed last, so that a partly deleted block cannot become live again.
            let forget = |snapshot: &mut Snapshot| {
                snapshot.dead.retain(|d| !deleted_ids.contains(&d.ulid));
                Ok(())
            };
            last = last.and(self.admin.edit(index, view, forget).await.map(drop));
        }
        (swept, last)
    }

    /// Deletes blocks that the index does not list, if they are old enough that no process is still writing or about to
    /// list them.
    pub(crate) async fn sweep_orphans(&self, index: &Index, view: &View) -> Result<(), Fault> {
        // While all its sources are live, another compactor may create the same block and list it at any moment.
        let counts = |source: &Ulid| view.snapshot.block(*source).is_some();
        let is_needed = |meta: &&Meta| !meta.sources.is_empty() && meta.sources.iter().all(counts);
        let orphans = view.orphans.iter().filter(|meta| !is_needed(meta)).map(|meta| meta.ulid);
        for ulid in orphans.chain(view.partial.iter().copied()) {
            let Some(older_than) = self.orphan_delay(index.tenant(), view, ulid).await else { continue };
            let Some(written_ms) = self.last_written(index.tenant(), ulid).await? else {
                self.bucket.remove_folder(&block_folder(index.tenant(), ulid)).await;
                continue;
            };
            let age = self.admin.deletion_clock.now_millis().saturating_sub(written_ms);
            if u128::try_from(age).is_ok_and(|age| age > older_than.as_millis()) {
                self.sweep_orphan(index, view, ulid).await?;
            }
        }
        Ok(())
    }

    /// Returns the age at which an unlisted block is deleted, or `None` if it is kept. A deletion request shortens it.
    async fn orphan_delay(&self, tenant: &TenantId, view: &View, ulid: Ulid) -> Option<Duration> {
        let usual = self.admin.parts.overrides.of(tenant).compactor_partial_block_deletion_delay.enabled();
        if !view.snapshot.deletions.iter().any(|deletion| deletion.awaits_cleanup() && deletion.may_concern(ulid)) {
            return usual;
        }
        let delay = self.config.admin.deletion_delay.max(self.upload_delay(tenant).await);
        Some(usual.map_or(delay, |usual| usual.min(delay)))
    }

    /// Returns the time after its last object in which something may still be committed.
    pub(crate) async fn upload_delay(&self, tenant: &TenantId) -> Duration {
        let is_compacting = self.compacting.try_lock().is_err() || self.leases.tenant_leases(tenant).await.has_others();
        if is_compacting { MAX_MERGE_UPLOAD.max(self.config.compaction_interval) } else { SAFE_UPLOAD_TIME }
    }

    async fn sweep_orphan(&self, index: &Index, view: &View, ulid: Ulid) -> Result<(), Fault> {
        let tenant = index.tenant();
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
        // A rebuilt index may list the block in the meantime.
        let _publishing = self.admin.publish_lock.lock().await;
        if index.latest().await?.snapshot.is_ok_and(|latest| latest.block(ulid).is_none()) {
            tracing::info!(
                target: "compactor", %tenant, block = %ulid,
                "compactor: cleanup: deleting the objects of an interrupted upload or compaction"
            );
            self.delete_block(tenant, ulid).await?;
        }
        Ok(())
    }

    /// Returns the time of the last write to a block, or `None` if it has no objects.
    pub(crate) async fn last_written(&self, tenant: &TenantId, ulid: Ulid) -> Result<Option<i64>, Fault> {
        self.last_written_in(&block_folder(tenant, ulid)).await
    }

    pub(crate) async fn last_written_in(&self, folder: &str) -> Result<Option<i64>, Fault> {
        let objects: Vec<_> = self.bucket.list(folder).try_collect().await?;
        Ok(objects.iter().map(|o| o.modified_ms).max())
    }

    pub(crate) async fn delete_block(&self, tenant: &TenantId, ulid: Ulid) -> Result<(), Fault> {
        self.delete_block_measured(tenant, ulid, || {}).await
    }

    /// Deletes a block or a summary. Its `meta.json` goes first, so that the rest no longer counts. `measure` is called
    /// before and after each further deletion.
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
        for key in keys {
            measure();
            self.bucket.delete(&key).await?;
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
