//! Lists the ingesters of a cluster that may have profiles that are not in listed blocks. A query uses one snapshot: it
//! reads the listed blocks, and from each of these ingesters the other profiles. So every profile is read once,
//! regardless of concurrent flushes and compactions.
//!
//! An ingester is added before it acknowledges the first profile of a tenant. The edit that lists its last block may
//! remove it. A single-process server never adds an entry.

use std::collections::HashSet;
use std::sync::Arc;

use flamestore_block::{Meta, Origin};
use flamestore_clock::Clock;
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::Bucket;
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::snapshot::Snapshot;
use crate::store::Index;

/// Number of `meta.json` files that are read concurrently to rebuild a missing index.
pub const PARALLEL_METAS: usize = 64;
/// Number of indexes that are updated concurrently.
pub const PARALLEL_TENANTS: usize = 16;

/// One ingester of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The name, as in [`Origin::ingester`].
    pub ingester: String,
    /// The profiles of all earlier epochs are in listed blocks.
    pub from_epoch: u64,
}

impl Snapshot {
    pub fn writer(&self, ingester: &str) -> Option<&Writer> {
        self.writers.iter().find(|writer| writer.ingester == ingester)
    }

    /// Adds an ingester. An existing entry does not change.
    pub fn enter_writer(&mut self, ingester: &str, from_epoch: u64) {
        if self.writer(ingester).is_none() {
            self.writers.push(Writer { ingester: ingester.to_owned(), from_epoch });
            self.writers.sort_by(|a, b| a.ingester.cmp(&b.ingester));
        }
    }

    pub fn remove_writer(&mut self, ingester: &str) {
        self.writers.retain(|writer| writer.ingester != ingester);
    }

    /// Adds the flushed blocks of an ingester, and records that all epochs before `from_epoch` are listed. Blocks are
    /// skipped if their profiles are in a listed block, or were in one that has been deleted.
    pub fn list_flushed(&mut self, ingester: &str, from_epoch: u64, flushed: &[Meta]) {
        self.list_new(flushed);
        if let Some(writer) = self.writers.iter_mut().find(|writer| writer.ingester == ingester) {
            writer.from_epoch = writer.from_epoch.max(from_epoch);
        }
    }

    /// Adds blocks whose profiles are in no listed block and were in none that has been deleted.
    pub fn list_new(&mut self, flushed: &[Meta]) {
        let known: HashSet<&Origin> = self.origins().collect();
        let new: Vec<Meta> = flushed.iter().filter(|meta| !known.contains(&meta.origin)).cloned().collect();
        new.into_iter().for_each(|meta| self.add(meta));
    }

    /// The epochs of an ingester whose profiles are in listed blocks, or in blocks that were deleted or lost.
    pub fn epochs_of(&self, ingester: &str) -> HashSet<u64> {
        self.origins().filter(|origin| origin.ingester == ingester).map(|origin| origin.epoch).collect()
    }
}

/// Removes the registrations of an ingester from all indexes. Stops if `check` fails for a tenant. Returns the number
/// of removed registrations.
///
/// Queries and deletions then ignore this ingester. Profiles that exist only on its disk are missing from answers, and
/// these answers are not marked as partial.
pub async fn remove_writer(
    bucket: &Bucket,
    clock: &Arc<dyn Clock>,
    name: &str,
    check: impl Fn(&TenantId) -> Result<(), Fault>,
) -> Result<usize, Fault> {
    let tenants: Vec<TenantId> =
        bucket.list_dirs("").await?.iter().filter_map(|name| TenantId::parse(name).ok()).collect();
    let check = &check;
    let removing = futures::stream::iter(tenants).map(|tenant| async move {
        let index = Index::new(bucket.clone(), tenant.clone(), clock.clone());
        if !index.latest().await?.snapshot.is_ok_and(|snapshot| snapshot.writer(name).is_some()) {
            return Ok(0);
        }
        check(&tenant)?;
        let remove = |snapshot: &mut Snapshot| {
            snapshot.remove_writer(name);
            Ok(())
        };
        Box::pin(index.amend(PARALLEL_METAS, remove)).await?;
        Ok::<usize, Fault>(1)
    });
    removing.buffer_unordered(PARALLEL_TENANTS).try_fold(0, async |sum, one| Ok(sum + one)).await
}

#[cfg(test)]
mod tests {
    use flamestore_block::Ulid;

    use super::*;
    use crate::snapshot::Why;
    use crate::view::tests::{compacted, meta};

    #[test]
    fn flushed_blocks_are_listed_only_once() {
        let mut listed = Snapshot::empty("t");
        listed.enter_writer("i", 1);
        listed.enter_writer("i", 9);
        let (a, b, c) = (meta(1, 0), meta(2, 0), meta(3, 0));
        // A compactor has already merged two of the blocks.
        listed.add(compacted(10, 1, &[&a, &b]));
        listed.list_flushed("i", 4, &[a, b, c]);
        assert_eq!(listed.blocks.iter().map(|b| b.ulid.0).collect::<Vec<_>>(), [3, 10]);
        assert_eq!(listed.writer("i").unwrap().from_epoch, 4);
        listed.kill(Ulid(3), Why::Retention, 1);
        listed.list_flushed("i", 2, &[meta(3, 0)]);
        assert!(listed.block(Ulid(3)).is_none(), "deleted blocks are not listed again");
        assert_eq!(listed.writer("i").unwrap().from_epoch, 4, "it never decreases");
        assert_eq!(listed.epochs_of("i"), HashSet::from([1, 2, 3]));
        listed.remove_writer("i");
        assert!(listed.writers.is_empty());
    }

    #[test]
    fn the_first_snapshot_with_writers_can_still_be_read() {
        let stored = include_bytes!("../../../tests/golden/index/2.json.zst");
        let read = Snapshot::from_bytes(stored).unwrap();
        assert_eq!((read.version, read.seq, read.blocks.len()), (2, 2, 1));
        let writer = Writer { ingester: "vm-295855c6d8d2".into(), from_epoch: 1_797_946_920_112 };
        assert_eq!(read.writers, [writer]);
    }

    #[test]
    fn only_snapshots_with_writers_have_version_2() {
        let mut listed = Snapshot::empty("t");
        let version = |snapshot: &Snapshot| Snapshot::from_bytes(&snapshot.to_bytes().unwrap()).unwrap().version;
        assert_eq!(version(&listed), 1);
        listed.enter_writer("i", 1);
        assert_eq!(version(&listed), 2);
    }
}
