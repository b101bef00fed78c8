//! Lists the ingesters of a cluster that may have profiles that are not in listed blocks. A query uses one snapshot: it
//! reads the listed blocks, and from each of these ingesters the other profiles. So every profile is read once,
//! regardless of concurrent flushes and compactions.
//!
//! An ingester is added before it acknowledges the first profile of a tenant. The edit that lists its last block may
//! remove it. A single-process server never adds an entry.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::{Meta, Origin};
use flamestore_clock::Clock;
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::snapshot::Snapshot;
use crate::store::Index;

/// Number of `meta.json` files that are read concurrently to rebuild a missing index.
pub const PARALLEL_METAS: usize = 64;
/// Number of indexes that are updated concurrently.
pub const PARALLEL_TENANTS: usize = 16;
/// Profiles are usually at most this old when they arrive.
pub const USUAL_AGE_MS: i64 = 600_000;
/// Interval at which queriers and ingesters check whether an index has gone back.
pub const CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// An ingester with many tenants takes longer. It writes its entry again within this time if the index has lost it.
pub const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(300);

/// One ingester of a tenant.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Writer {
    /// The name, as in [`Origin::ingester`].
    pub ingester: String,
    /// The profiles of all earlier epochs are in listed blocks.
    pub from_epoch: u64,
    /// Its other profiles are not older than this. Absent if unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from_nanos: Option<i64>,
}

impl Writer {
    /// Returns whether the profiles outside of listed blocks may be in a time range.
    pub fn may_have(&self, range: TimeRange) -> bool {
        self.from_nanos.is_none_or(|from_nanos| from_nanos <= range.to_nanos)
    }
}

impl Snapshot {
    pub fn writer(&self, ingester: &str) -> Option<&Writer> {
        self.writers.iter().find(|writer| writer.ingester == ingester)
    }

    /// Adds an ingester or updates its entry.
    pub fn enter_writer(&mut self, ingester: &str, from_epoch: u64, from_nanos: Option<i64>) {
        let from_epoch = self.writer(ingester).map_or(from_epoch, |known| known.from_epoch.max(from_epoch));
        self.remove_writer(ingester);
        self.writers.push(Writer { ingester: ingester.to_owned(), from_epoch, from_nanos });
        self.writers.sort_by(|a, b| a.ingester.cmp(&b.ingester));
    }

    pub fn remove_writer(&mut self, ingester: &str) {
        self.writers.retain(|writer| writer.ingester != ingester);
    }

    /// Adds flushed blocks whose profiles are in no listed block and were in none that has been deleted. Deletions that
    /// are later than their profiles apply to them.
    pub fn list_new<'a>(&mut self, flushed: impl IntoIterator<Item = &'a Meta>) {
        let unlisted: Vec<&Meta> = flushed.into_iter().filter(|meta| self.block(meta.ulid).is_none()).collect();
        if unlisted.is_empty() {
            return;
        }
        let oldest = unlisted.iter().map(|meta| meta.origin.epoch).min();
        let mut known: HashSet<&Origin> = self.origins().filter(|origin| Some(origin.epoch) >= oldest).collect();
        let new: Vec<Meta> = unlisted.into_iter().filter(|meta| known.insert(&meta.origin)).cloned().collect();
        for meta in new {
            self.apply_deletions(&meta);
            self.outdate_summaries(&meta);
            self.add(meta);
        }
    }
}

/// Returns the indexes that list an ingester as a writer, each with its entry.
pub async fn registrations(bucket: &Bucket, clock: &Arc<dyn Clock>, name: &str) -> Result<Vec<(Index, Writer)>, Fault> {
    let tenants: Vec<TenantId> =
        bucket.list_dirs("").await?.iter().filter_map(|name| TenantId::parse(name).ok()).collect();
    let reads = futures::stream::iter(tenants).map(|tenant| async move {
        let index = Index::new(bucket.clone(), tenant, clock.clone());
        let writer = index.latest_root().await?.ok().and_then(|root| root.writer(name).cloned());
        Ok(writer.map(|writer| (index, writer)))
    });
    reads.buffer_unordered(PARALLEL_TENANTS).try_filter_map(async |found| Ok(found)).try_collect().await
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
        listed.enter_writer("i", 1, None);
        let a = meta(1, 0);
        let b = meta(2, 0);
        let c = meta(3, 0);
        // A compactor has already merged two of the blocks.
        listed.add(compacted(10, 1, &[&a, &b]));
        listed.list_new(&[a, b, c.clone(), Meta { ulid: Ulid(4), ..c }]);
        listed.enter_writer("i", 4, None);
        assert_eq!(listed.blocks.iter().map(|b| b.ulid.0).collect::<Vec<_>>(), [3, 10]);
        assert_eq!(listed.writer("i").unwrap().from_epoch, 4);
        listed.kill(Ulid(3), Why::Retention, 1);
        listed.list_new(&[meta(3, 0)]);
        listed.enter_writer("i", 2, None);
        assert!(listed.block(Ulid(3)).is_none(), "deleted blocks are not listed again");
        assert_eq!(listed.writer("i").unwrap().from_epoch, 4, "it never decreases");
        assert_eq!(HashSet::from_iter(listed.origins().map(|origin| origin.epoch)), HashSet::<u64>::from([1, 2, 3]));
        listed.remove_writer("i");
        assert!(listed.writers.is_empty());
    }

    #[test]
    fn the_first_snapshot_with_writers_can_still_be_read() {
        let stored = include_bytes!("../../../../tests/golden/index/2.json.zst");
        let read = Snapshot::from_bytes(stored).unwrap();
        assert_eq!((read.version, read.seq, read.blocks.len()), (2, 2, 1));
        let writer = Writer { ingester: "vm-295855c6d8d2".into(), from_epoch: 1_797_946_920_112, from_nanos: None };
        assert_eq!(read.writers, [writer]);
    }

    #[test]
    fn only_snapshots_with_writers_have_version_2() {
        let mut listed = Snapshot::empty("t");
        let version = |snapshot: &Snapshot| Snapshot::from_bytes(&snapshot.to_bytes().unwrap()).unwrap().version;
        assert_eq!(version(&listed), 1);
        listed.enter_writer("i", 1, None);
        assert_eq!(version(&listed), 2);
    }
}
