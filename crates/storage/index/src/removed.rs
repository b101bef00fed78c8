//! Blocks that were deleted on a full disk, which has no space for the next snapshot of the index.
//!
//! Before the files of such a block are deleted, its `meta.json` is renamed to `<tenant>/index/removed-<ULID>.json`,
//! which needs no space. From then on every reader of the index takes the block for dead, whatever the latest snapshot
//! lists. The next edit lists it as dead, and then the renamed file is deleted.

use flamestore_block::meta::meta_key;
use flamestore_block::{Meta, Ulid};
use flamestore_model::{Fault, Kind};

use crate::snapshot::{Snapshot, Why};
use crate::store::Index;

const PREFIX: &str = "removed-";
const SUFFIX: &str = ".json";

/// Parses the name of a renamed `meta.json` in the folder of the index.
pub(crate) fn parse(name: &str) -> Option<Ulid> {
    Ulid::parse(name.strip_prefix(PREFIX)?.strip_suffix(SUFFIX)?)
}

impl Index {
    fn removed_key(&self, block: Ulid) -> String {
        format!("{}/{PREFIX}{block}{SUFFIX}", self.folder())
    }

    /// Removes a block from the index without writing a snapshot. Its other objects can be deleted afterwards.
    pub async fn remove(&self, block: Ulid) -> Result<(), Fault> {
        self.bucket().rename(&meta_key(self.tenant(), block), &self.removed_key(block)).await
    }

    /// Deletes the renamed `meta.json` of a block that the latest snapshot lists as dead.
    pub async fn forget_removed(&self, block: Ulid) -> Result<(), Fault> {
        self.bucket().delete(&self.removed_key(block)).await
    }

    /// Marks removed blocks as dead.
    pub(crate) async fn mark_removed(&self, removed: &[Ulid], snapshot: &mut Snapshot) -> Result<(), Fault> {
        for block in removed.iter().filter(|block| !snapshot.is_dead(**block)).copied().collect::<Vec<_>>() {
            if snapshot.block(block).is_none() {
                // It was flushed after the snapshot. Its origins keep a log from restoring its profiles.
                match self.bucket().get(&self.removed_key(block)).await.and_then(|json| Meta::from_json(&json)) {
                    Ok(meta) => snapshot.add(meta),
                    Err(fault) if matches!(fault.kind, Kind::NotFound | Kind::Corrupt) => {}
                    Err(fault) => return Err(fault),
                }
            }
            snapshot.kill(block, Why::Disk, self.clock().now_millis());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;
    use flamestore_model::TenantId;
    use flamestore_objstore::Bucket;

    use super::*;
    use crate::view::tests::meta;

    #[tokio::test]
    async fn a_removed_block_is_dead_before_and_after_a_snapshot_says_so() {
        let bucket = Bucket::in_memory();
        let index = Index::new(bucket.clone(), TenantId::parse("t").unwrap(), ManualClock::at_nanos(1));
        for id in 1..=3 {
            let meta = meta(id, 0);
            bucket.put(&meta.key("meta.json"), meta.to_json().unwrap().into()).await.unwrap();
            if id == 2 {
                let view = index.view(1).await.unwrap();
                index
                    .edit(&view.snapshot, |s| {
                        view.list_in(s);
                        Ok(())
                    })
                    .await
                    .unwrap();
            }
        }
        // The first is listed, and the third is not yet.
        index.remove(Ulid(1)).await.unwrap();
        index.remove(Ulid(3)).await.unwrap();
        let view = index.view(1).await.unwrap();
        let ids = |blocks: &[Meta]| blocks.iter().map(|b| b.ulid.0).collect::<Vec<_>>();
        assert_eq!((ids(&view.live), view.missing.len(), view.partial.len()), (vec![2], 0, 0));
        assert_eq!(view.snapshot.origins().count(), 3);
        let edited = index.edit(&view.snapshot, |_| Ok(())).await.unwrap();
        assert_eq!((edited.seq, ids(&edited.blocks), edited.dead.len()), (2, vec![2], 2));
        for block in view.removed {
            index.forget_removed(block).await.unwrap();
        }
        let view = index.view(1).await.unwrap();
        assert_eq!((ids(&view.live), view.snapshot.dead.len(), view.removed.len()), (vec![2], 2, 0));
        assert_eq!(index.edit(&view.snapshot, |_| Ok(())).await.unwrap().seq, 2, "nothing is left to write");
    }
}
