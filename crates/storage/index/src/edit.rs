//! Writes the next snapshot.

use std::sync::Arc;
use std::time::Duration;

use flamestore_block::{Meta, Ulid};
use flamestore_model::{Fault, TimeRange};
use flamestore_objstore::Put;
use futures::{StreamExt, TryStreamExt};

use crate::divide::Divided;
use crate::excerpt::{Excerpt, Need};
use crate::manifest::{Decoded, PARALLEL_MANIFESTS, Settled};
use crate::root::Root;
use crate::snapshot::Snapshot;
use crate::store::{Index, Newest};
use crate::writers::PARALLEL_METAS;

/// Maximum duration of an edit. It must be well below [`KEEP_SNAPSHOTS_FOR`](crate::store::KEEP_SNAPSHOTS_FOR).
const MAX_EDIT: Duration = Duration::from_secs(600);
/// Maximum number of conflicts with other writers before an edit fails.
const MAX_TRIES: usize = 32;

/// The snapshot to which one attempt applies its change.
struct Start {
    stored: Excerpt,
    /// It differs from the snapshot in the bucket, even without a change.
    is_repair: bool,
}

enum Outcome {
    Edited(Excerpt),
    /// The index is missing or damaged, and the caller has not rebuilt that snapshot from the blocks.
    NeedsRebuild(Option<Fault>),
}

impl Index {
    /// Applies `change` to the latest snapshot and writes the result as the next one. If another writer was faster,
    /// `change` is called again with the new snapshot. `change` must be idempotent: if this call fails, the snapshot
    /// may or may not have been written. If `change` has no effect, nothing is written.
    ///
    /// If the latest snapshot is damaged or does not exist, `base` is used instead. The caller has built it from the
    /// blocks. It must have the number of the damaged snapshot, because otherwise later changes of other writers would
    /// be lost.
    pub async fn edit(
        &self,
        base: &Snapshot,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Snapshot, Fault> {
        Ok(self.edit_with_base(&Need::everything(), base, change).await?.join())
    }

    /// Like [`Index::edit`], but the snapshot of `change` may lack the blocks and summaries that do not overlap `range`.
    /// Returns only the number of the resulting snapshot, so that nothing else can take it for whole.
    pub async fn edit_within(
        &self,
        base: &Snapshot,
        range: TimeRange,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<u64, Fault> {
        Ok(self.edit_with_base(&Need::within(range), base, change).await?.root.seq())
    }

    /// Like [`Index::edit`], but builds `base` from the blocks if it is needed. This reads `parallel` `meta.json`
    /// objects concurrently.
    pub async fn amend(
        &self,
        parallel: usize,
        change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Snapshot, Fault> {
        Ok(self.edit_or_rebuild(&Need::everything(), parallel, change).await?.join())
    }

    /// [Lists](Snapshot::list_new) flushed blocks, and then applies `change` in the same edit. It loads manifests only for late
    /// profiles and for flushes that may be in them. The result has the flush ids of the blocks.
    pub async fn list_flushed(&self, flushed: &[Meta], mut change: impl FnMut(&mut Root)) -> Result<Excerpt, Fault> {
        let list = |snapshot: &mut Snapshot| {
            snapshot.list_new(flushed);
            let mut root = Root::from(std::mem::replace(snapshot, Snapshot::empty("")));
            change(&mut root);
            *snapshot = root.open;
            Ok(())
        };
        Box::pin(self.edit_or_rebuild(&Need::to_list(flushed), PARALLEL_METAS, list)).await
    }

    async fn edit_or_rebuild(
        &self,
        need: &Need,
        parallel: usize,
        mut change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Excerpt, Fault> {
        if let Outcome::Edited(edited) = Box::pin(self.try_edit(need, None, &mut change)).await? {
            return Ok(edited);
        }
        let base = self.view(parallel).await?.snapshot;
        self.edit_with_base(need, &base, change).await
    }

    async fn edit_with_base(
        &self,
        need: &Need,
        base: &Snapshot,
        mut change: impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Excerpt, Fault> {
        match Box::pin(self.try_edit(need, Some(base), &mut change)).await? {
            Outcome::Edited(edited) => Ok(edited),
            Outcome::NeedsRebuild(cause) => {
                let fault = Fault::unavailable(
                    "the index was damaged in the meantime and will be rebuilt from the blocks; the call can be repeated",
                );
                Box::pin(self.announce_damage()).await?;
                Err(cause.into_iter().fold(fault, Fault::caused_by))
            }
        }
    }

    async fn try_edit(
        &self,
        need: &Need,
        base: Option<&Snapshot>,
        change: &mut impl FnMut(&mut Snapshot) -> Result<(), Fault>,
    ) -> Result<Outcome, Fault> {
        let started = self.clock().monotonic_nanos();
        for _ in 0..MAX_TRIES {
            let Newest { seq, root, removed, .. } = self.newest_root().await?;
            let Start { stored, is_repair } = match (self.load(root, &removed, need).await?, base) {
                (Ok(stored), _) if seq > 0 => Start { stored, is_repair: false },
                (Ok(_), Some(base)) => {
                    Start { stored: Snapshot { seq, ..base.clone() }.into(), is_repair: !base.blocks.is_empty() }
                }
                (Err(_), Some(base)) if base.seq == seq => Start { stored: base.clone().into(), is_repair: true },
                (unusable, _) => return Ok(Outcome::NeedsRebuild(unusable.err())),
            };
            let mut edited = stored.clone().join();
            self.mark_removed(&removed, &mut edited).await?;
            change(&mut edited)?;
            let Divided { mut root, list, manifests, new_objects } = Divided::new(&stored, edited, seq + 1)?;
            if root == *stored.root && !is_repair {
                return Ok(Outcome::Edited(stored));
            }
            root.open.seq = seq + 1;
            root.open.written_ms = self.clock().now_millis();
            let bytes = root.to_bytes()?;
            let put = |(id, bytes): (Ulid, Vec<u8>)| async move {
                self.bucket().put(&self.manifest_key(id), bytes.into()).await
            };
            futures::stream::iter(new_objects)
                .map(put)
                .buffer_unordered(PARALLEL_MANIFESTS)
                .try_collect::<()>()
                .await?;
            if self.clock().since(started) > MAX_EDIT {
                break;
            }
            if self.bucket().put_create(&self.key(seq + 1), bytes.into()).await? == Put::Created {
                let edited = Excerpt { root: Arc::new(root), list, manifests };
                self.update_cache(&stored, &edited);
                return Ok(Outcome::Edited(edited));
            }
        }
        Err(Fault::unavailable(format!(
            "the index of tenant {} could not be written: there were too many concurrent writers, or the bucket is slow; it is \
             tried again with the next run",
            self.tenant()
        )))
    }

    fn update_cache(&self, before: &Excerpt, after: &Excerpt) {
        for id in before.manifests.keys().filter(|id| !after.manifests.contains_key(id)) {
            self.forget_cached(*id);
        }
        for (id, entries) in after.manifests.iter().filter(|(id, _)| !before.manifests.contains_key(id)) {
            self.remember(*id, Decoded::Manifest(entries.clone()));
        }
        if let Some((settled, list)) = after.root.settled.zip(after.list.clone()) {
            self.remember(settled.list, Decoded::List(list));
        }
    }

    /// Stops the edits that do not need a damaged manifest. Otherwise they could outdate every rebuild before it is written.
    async fn announce_damage(&self) -> Result<(), Fault> {
        for _ in 0..MAX_TRIES {
            let Ok(mut root) = self.newest_root().await?.root else { break };
            let Some(settled) = root.settled.filter(|settled| !settled.is_damaged) else { break };
            root.settled = Some(Settled { is_damaged: true, ..settled });
            root.open.seq += 1;
            root.open.written_ms = self.clock().now_millis();
            if self.bucket().put_create(&self.key(root.seq()), root.to_bytes()?.into()).await? == Put::Created {
                break;
            }
        }
        Ok(())
    }
}
