//! Finds, reads and trims the snapshots in the bucket.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Ulid;
use flamestore_clock::Clock;
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::{Bucket, sealed};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::excerpt::{Excerpt, Need};
use crate::manifest::ManifestCache;
use crate::root::Root;
use crate::snapshot::Snapshot;
use crate::{live_ids, removed};

/// Number of old snapshots to keep for readers that have just listed them.
pub const KEEP_SNAPSHOTS: usize = 8;
/// The snapshot before the latest one helps to rebuild a damaged index.
const MIN_SNAPSHOTS: usize = 2;
/// Minimum age of a snapshot before it is trimmed. Otherwise a delayed writer could create a snapshot with a number
/// that was already used.
pub const KEEP_SNAPSHOTS_FOR: Duration = Duration::from_secs(3600);
/// The bound of the cache that an [`Index`] has for itself. It is enough for several million entries.
const OWN_CACHE_BYTES: u64 = 2 << 30;

pub(crate) const SUFFIX: &str = ".json.zst";

/// The index of one tenant. It keeps the manifests that it has read, so one value should serve one round of work.
#[derive(Debug, Clone)]
pub struct Index {
    bucket: Bucket,
    tenant: TenantId,
    clock: Arc<dyn Clock>,
    pub(crate) cache: Arc<ManifestCache>,
}

/// The latest snapshot, or the error if it cannot be read.
#[derive(Debug)]
pub struct Latest {
    /// Number of the snapshot. 0 if there is none.
    pub seq: u64,
    /// Compressed size in the bucket, without manifests.
    pub bytes: u64,
    /// Write time by the clock of the object store. `None` if no listing shows the snapshot yet.
    pub modified_ms: Option<i64>,
    /// Without the blocks in `removed`.
    pub snapshot: Result<Snapshot, Fault>,
    /// Blocks that were removed without a new snapshot; see [`crate::removed`].
    pub removed: Vec<Ulid>,
    /// Whether the listing shows a list of ids.
    pub has_live_ids: bool,
}

/// Like [`Latest`], but as it is stored: without manifests, and with the blocks in `removed`.
pub(crate) struct Newest {
    pub(crate) seq: u64,
    bytes: u64,
    modified_ms: Option<i64>,
    pub(crate) root: Result<Root, Fault>,
    pub(crate) removed: Vec<Ulid>,
    has_live_ids: bool,
}

/// Tells apart snapshots with the same number. Numbers are used again after the bucket was restored or emptied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Stamp {
    pub seq: u64,
    bytes: u64,
    modified_ms: i64,
}

/// The objects of the index that a listing shows.
#[derive(Default)]
struct Listed {
    /// Numbers of the snapshots and their write times, sorted.
    snapshots: Vec<(u64, i64)>,
    removed: Vec<Ulid>,
    has_live_ids: bool,
}

pub(crate) struct Found {
    bytes: u64,
    pub(crate) root: Result<Root, Fault>,
}

/// An object with the number of the first snapshot that the last trim kept. All later ones exist.
#[derive(Serialize, Deserialize)]
struct KeptFrom {
    kept_from: u64,
}

impl Index {
    pub fn new(bucket: Bucket, tenant: TenantId, clock: Arc<dyn Clock>) -> Self {
        Index::with_cache(bucket, tenant, clock, ManifestCache::new(OWN_CACHE_BYTES))
    }

    /// For a value that is kept for long.
    pub fn with_cache(bucket: Bucket, tenant: TenantId, clock: Arc<dyn Clock>, cache: Arc<ManifestCache>) -> Self {
        Index { bucket, tenant, clock, cache }
    }

    pub fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    pub fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.clock
    }

    pub(crate) fn folder(&self) -> String {
        format!("{}/index", self.tenant)
    }

    pub(crate) fn key(&self, seq: u64) -> String {
        format!("{}/{seq:020}{SUFFIX}", self.folder())
    }

    fn kept_from_key(&self) -> String {
        format!("{}/kept-from.json", self.folder())
    }

    /// The numbers of the snapshots in the bucket and their write times, sorted.
    async fn numbers(&self) -> Result<Vec<(u64, i64)>, Fault> {
        Ok(self.listed().await?.snapshots)
    }

    async fn listed(&self) -> Result<Listed, Fault> {
        let mut found = Listed::default();
        for object in self.bucket.list_files(&self.folder()).await? {
            let name = object.name();
            let number = name.strip_suffix(SUFFIX).filter(|n| n.len() == 20).and_then(|n| n.parse().ok());
            found.snapshots.extend(number.map(|n| (n, object.modified_ms)));
            found.removed.extend(removed::parse(name));
            found.has_live_ids |= live_ids::parse(name).is_some();
        }
        found.snapshots.sort_unstable();
        Ok(found)
    }

    /// Returns the number and write time of the newest snapshot in a bucket listing.
    pub async fn newest(&self) -> Result<Option<(u64, i64)>, Fault> {
        Ok(self.numbers().await?.last().copied())
    }

    /// Returns the blocks that have any objects in a bucket listing.
    pub fn block_folders(&self) -> BoxFuture<'_, Result<BTreeSet<Ulid>, Fault>> {
        Box::pin(async move {
            let folders = self.bucket.list_dirs(&format!("{}/blocks", self.tenant)).await?;
            Ok(folders.iter().filter_map(|name| Ulid::parse(name)).collect())
        })
    }

    /// Returns the latest snapshot, or an empty one with number 0 if there is none. If the latest one is damaged, the
    /// error is in [`Latest::snapshot`].
    pub fn latest(&self) -> BoxFuture<'_, Result<Latest, Fault>> {
        Box::pin(async move {
            let Newest { seq, bytes, modified_ms, root, removed, has_live_ids } = self.newest_root().await?;
            let mut snapshot = self.load(root, &removed, &Need::everything()).await?.map(Excerpt::join);
            if let Ok(snapshot) = &mut snapshot {
                self.mark_removed(&removed, snapshot).await?;
            }
            Ok(Latest { seq, bytes, modified_ms, snapshot, removed, has_live_ids })
        })
    }

    /// Like [`Index::latest`], but without manifests. The inner error is that of a damaged snapshot.
    pub fn latest_root(&self) -> BoxFuture<'_, Result<Result<Root, Fault>, Fault>> {
        Box::pin(async move {
            let Newest { root, removed, .. } = self.newest_root().await?;
            if removed.is_empty() { Ok(root) } else { Ok(self.latest().await?.snapshot.map(Root::from)) }
        })
    }

    /// Adds manifests to the root of the latest snapshot. The inner error is that of a damaged index.
    pub(crate) async fn load(
        &self,
        root: Result<Root, Fault>,
        removed: &[Ulid],
        need: &Need,
    ) -> Result<Result<Excerpt, Fault>, Fault> {
        let root = match root {
            Ok(root) => root,
            Err(damage) => return Ok(Err(damage)),
        };
        // A removed block, or the damage, can be in any manifest.
        let needs_all = !removed.is_empty() || root.settled.is_some_and(|settled| settled.is_damaged);
        let need = if needs_all { &Need::everything() } else { need };
        match self.excerpt(Arc::new(root), need).await {
            Err(fault) if !fault.is_data_loss() => Err(fault),
            loaded => Ok(loaded),
        }
    }

    /// A bucket listing may be outdated, so it is only the starting point. Snapshots are written in order and trimmed
    /// from the oldest on, so all newer ones can be read one after the other.
    pub(crate) fn newest_root(&self) -> BoxFuture<'_, Result<Newest, Fault>> {
        Box::pin(async move {
            let Listed { snapshots, removed, has_live_ids } = self.listed().await?;
            let newest = snapshots.last().copied();
            let listed = newest.map_or(0, |(n, _)| n);
            let mut seq = listed;
            let mut found = None;
            if seq > 0 {
                found = self.read(seq).await?;
            }
            if found.is_none() {
                seq = self.kept_from().await?;
                if seq > 0 {
                    found = self.read(seq).await?;
                }
                if found.is_none() && (seq > 0 || listed > 0) {
                    return Err(Fault::unavailable(format!(
                        "{} was listed but does not exist: another process has trimmed the index; the call can be repeated",
                        self.key(seq.max(listed))
                    )));
                }
            }
            while let Some(next) = self.read(seq + 1).await? {
                seq += 1;
                found = Some(next);
            }
            let Found { bytes, root } =
                found.unwrap_or_else(|| Found { bytes: 0, root: Ok(Snapshot::empty(self.tenant.as_str()).into()) });
            let modified_ms = newest.filter(|(listed, _)| *listed == seq).map(|(_, modified_ms)| modified_ms);
            Ok(Newest { seq, bytes, modified_ms, root, removed, has_live_ids })
        })
    }

    /// Returns `None` if there is no snapshot with this number.
    pub(crate) async fn read(&self, seq: u64) -> Result<Option<Found>, Fault> {
        let key = self.key(seq);
        let mut bytes = 0;
        let read = |zipped: &[u8]| {
            bytes = zipped.len() as u64;
            Root::from_bytes(zipped).map_err(|fault| fault.at(&key)).and_then(|root| self.checked(root, seq))
        };
        let found = self.bucket.understand(&key, read).await?;
        Ok(found.map(|root| Found { bytes, root }))
    }

    /// Returns the first snapshot that the last trim kept. 0 if the index was never trimmed, or if unknown.
    async fn kept_from(&self) -> Result<u64, Fault> {
        let key = self.kept_from_key();
        let json = match self.bucket.get(&key).await {
            Ok(json) => json,
            Err(fault) if fault.kind == Kind::NotFound => return Ok(0),
            Err(fault) => return Err(fault),
        };
        match sealed::open(&json) {
            Ok(KeptFrom { kept_from }) => Ok(kept_from),
            // The number is needed only if a listing is outdated, and the next trim writes it again.
            Err(fault) => {
                self.bucket.damaged(&key, &fault.at(&key));
                Ok(0)
            }
        }
    }

    /// Returns what can be read of the newest snapshot whose root is not damaged. Its list of blocks is outdated or
    /// incomplete, but its deletions are still valid. Snapshots are read by name, because a listing may be outdated.
    pub(crate) async fn last_readable(&self, damaged: u64) -> Result<Option<Snapshot>, Fault> {
        for seq in (1..=damaged).rev() {
            match self.read(seq).await? {
                Some(Found { root: Ok(root), .. }) => return Box::pin(self.salvage(root)).await.map(Some),
                Some(_) => {}
                None => break,
            }
        }
        Ok(None)
    }

    fn checked(&self, root: Root, seq: u64) -> Result<Root, Fault> {
        if root.open.tenant != self.tenant.as_str() || root.seq() != seq {
            return Err(Fault::corrupt(format!("{} is a snapshot of another tenant or number", self.key(seq))));
        }
        Ok(root)
    }

    /// Identifies a snapshot without reading it. Returns `None` if it does not exist.
    pub async fn stamp(&self, seq: u64) -> Result<Option<Stamp>, Fault> {
        let object = self.bucket.head(&self.key(seq)).await?;
        Ok(object.map(|object| Stamp { seq, bytes: object.bytes, modified_ms: object.modified_ms }))
    }

    /// Deletes old snapshots with their manifests, and returns their number. Those that were written before `deleted_ms` name deleted
    /// profiles, and are kept only as long as is necessary.
    pub async fn trim(&self, deleted_ms: Option<i64>) -> Result<usize, Fault> {
        let numbers = self.numbers().await?;
        let oldest_kept = self.clock.now_millis() - KEEP_SNAPSHOTS_FOR.as_millis() as i64;
        let clean = numbers.iter().filter(|(_, written)| Some(*written) >= deleted_ms).count();
        let old = numbers.len().saturating_sub(clean.clamp(MIN_SNAPSHOTS, KEEP_SNAPSHOTS));
        let trimmed: Vec<u64> =
            numbers.iter().take(old).take_while(|(_, written)| *written < oldest_kept).map(|(seq, _)| *seq).collect();
        let Some(last) = trimmed.last() else { return Ok(0) };
        // Written before the deletions, because readers with an outdated listing use it to find the first remaining
        // snapshot.
        if *last >= self.kept_from().await? {
            let unwritable =
                |e| Fault::internal("the number of the first index snapshot cannot be encoded").caused_by(e);
            let json = serde_json::to_vec(&KeptFrom { kept_from: last + 1 }).map_err(unwritable)?;
            self.bucket.put(&self.kept_from_key(), sealed::seal(json).into()).await?;
        }
        // The manifests go first, so that the next trim repeats a failed sweep.
        if let [(oldest, _), .., (newest, _)] = numbers[trimmed.len()..] {
            Box::pin(self.sweep_manifests(oldest, newest)).await?;
        }
        // Deletes the oldest first and stops at an error, so that the remaining numbers have no gap.
        for seq in &trimmed {
            self.bucket.delete(&self.key(*seq)).await?;
        }
        Ok(trimmed.len())
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

    use flamestore_clock::ManualClock;
    use flamestore_objstore::BucketOperation;
    use flamestore_objstore_testing::{Faulty, Verdict};

    use super::*;
    use crate::snapshot::Why;
    use crate::view::tests::meta;

    fn index(bucket: &Bucket) -> Index {
        let clock = ManualClock::at_nanos(1_763_697_600_000_000_000);
        Index::new(bucket.clone(), TenantId::parse("t").unwrap(), clock)
    }

    fn adding(meta: flamestore_block::Meta) -> impl FnMut(&mut Snapshot) -> Result<(), Fault> {
        move |snapshot| {
            snapshot.add(meta.clone());
            Ok(())
        }
    }

    #[tokio::test]
    async fn each_edit_writes_the_next_snapshot_unless_nothing_changed() {
        let bucket = Bucket::in_memory();
        let index = index(&bucket);
        let empty = Snapshot::empty("t");
        assert_eq!(index.latest().await.unwrap().snapshot.unwrap(), empty);
        for i in 1..=3 {
            let now = index.edit(&empty, adding(meta(i, 0))).await.unwrap();
            assert_eq!((now.seq, now.blocks.len()), (i as u64, i as usize));
        }
        assert_eq!(index.edit(&empty, adding(meta(3, 0))).await.unwrap().seq, 3);
        let latest = index.latest().await.unwrap();
        assert_eq!((latest.seq, latest.snapshot.unwrap().blocks.len()), (3, 3));
    }

    #[tokio::test]
    async fn concurrent_edits_are_serialized() {
        let bucket = Bucket::in_memory();
        let a = index(&bucket);
        let b = index(&bucket);
        let empty = Snapshot::empty("t");
        let edits = (0..16u128).map(|i| {
            let index = if i % 2 == 0 { &a } else { &b };
            let empty = &empty;
            async move { index.edit(empty, adding(meta(i + 1, 0))).await.unwrap().seq }
        });
        let mut seqs = futures::future::join_all(edits).await;
        seqs.sort_unstable();
        assert_eq!(seqs, (1..=16).collect::<Vec<_>>());
        assert_eq!(a.latest().await.unwrap().snapshot.unwrap().blocks.len(), 16);
    }

    #[tokio::test]
    async fn a_refused_change_writes_nothing() {
        let bucket = Bucket::in_memory();
        let index = index(&bucket);
        let edited = index.edit(&Snapshot::empty("t"), |_| Err(Fault::invalid("no"))).await;
        assert_eq!(edited.unwrap_err().kind, Kind::Invalid);
        assert_eq!(index.latest().await.unwrap().seq, 0);
    }

    #[tokio::test]
    async fn a_damaged_snapshot_is_rebuilt_from_the_blocks() {
        let bucket = Bucket::in_memory();
        let index = index(&bucket);
        index.edit(&Snapshot::empty("t"), adding(meta(1, 0))).await.unwrap();
        bucket.put(&index.key(1), b"nonsense".as_slice().into()).await.unwrap();
        assert!(index.latest().await.unwrap().snapshot.is_err());
        let mut base = Snapshot::empty("t");
        base.add(meta(7, 0));
        let of_before = index.edit(&base, |_| Ok(())).await;
        assert_eq!(of_before.unwrap_err().kind, Kind::Unavailable, "blocks of the damaged snapshot may be missing");
        base.seq = 1;
        let now = index.edit(&base, |_| Ok(())).await.unwrap();
        assert_eq!((now.seq, now.block(Ulid(7)).is_some()), (2, true));
        assert!(index.latest().await.unwrap().snapshot.is_ok());
    }

    #[tokio::test]
    async fn only_old_snapshots_are_trimmed() {
        let bucket = Bucket::in_memory();
        let clock = ManualClock::at_nanos(1);
        let index = Index::new(bucket, TenantId::parse("t").unwrap(), clock.clone());
        let empty = Snapshot::empty("t");
        for i in 1..=20 {
            index.edit(&empty, adding(meta(i, 0))).await.unwrap();
        }
        assert_eq!(index.trim(None).await.unwrap(), 0);
        // Write times come from the system clock, so the manual clock must be ahead of it.
        clock.advance(Duration::from_secs(1 << 33));
        assert_eq!(index.trim(None).await.unwrap(), 20 - KEEP_SNAPSHOTS);
        assert_eq!(index.latest().await.unwrap().snapshot.unwrap().blocks.len(), 20);
        index
            .edit(&empty, |s| s.kill(Ulid(1), Why::Disk, 0).then_some(()).ok_or_else(|| Fault::invalid("")))
            .await
            .unwrap();
        assert_eq!(index.trim(Some(i64::MAX)).await.unwrap(), KEEP_SNAPSHOTS + 1 - MIN_SNAPSHOTS);
    }

    /// Returns a view of the bucket that repeats the previous listing while the flag is set.
    pub(crate) fn stale(bucket: &Bucket) -> (Bucket, Arc<AtomicBool>) {
        let stale = Arc::new(AtomicBool::new(false));
        let rule = {
            let stale = stale.clone();
            move |op: BucketOperation, _: &_| match op {
                BucketOperation::List if stale.load(SeqCst) => Verdict::StaleList,
                _ => Verdict::Pass,
            }
        };
        (bucket.clone().through(|store| Arc::new(Faulty::by_rule(store, rule))), stale)
    }

    #[tokio::test]
    async fn an_outdated_listing_does_not_hide_the_latest_snapshot() {
        let (bucket, stale) = stale(&Bucket::in_memory());
        let clock = ManualClock::at_nanos(1);
        let index = Index::new(bucket, TenantId::parse("t").unwrap(), clock.clone());
        let empty = Snapshot::empty("t");
        for listed in [0, 2] {
            assert_eq!(index.latest().await.unwrap().seq, listed);
            stale.store(true, SeqCst);
            for i in 1..=20 {
                index.edit(&empty, adding(meta(u128::from(100 * listed) + i, 0))).await.unwrap();
            }
            let written = listed + 20;
            assert_eq!(index.latest().await.unwrap().seq, written);
            // Another process with a current listing trims the snapshots of the outdated one.
            clock.advance(Duration::from_secs(1 << 32));
            stale.store(false, SeqCst);
            let other = Index::new(index.bucket.clone(), index.tenant.clone(), clock.clone());
            let listing = other.numbers().await.unwrap().len();
            assert_eq!(other.trim(None).await.unwrap(), listing - KEEP_SNAPSHOTS);
            for keep in 0..KEEP_SNAPSHOTS as u64 {
                index.bucket.get(&index.key(written - keep)).await.unwrap();
            }
            if listed == 0 {
                // Prepares the second iteration: its outdated listing shows two snapshots that are trimmed later.
                for key in (1..=written).map(|seq| index.key(seq)) {
                    index.bucket.delete(&key).await.unwrap();
                }
                index.bucket.delete(&index.kept_from_key()).await.unwrap();
                index.edit(&empty, adding(meta(1, 0))).await.unwrap();
                index.edit(&empty, adding(meta(2, 0))).await.unwrap();
            }
        }
        let (empty_listing, stale) = self::stale(&index.bucket);
        stale.store(true, SeqCst);
        let with_empty_listing = Index::new(empty_listing, index.tenant.clone(), clock);
        assert_eq!(
            with_empty_listing.latest().await.unwrap().seq,
            22,
            "the last trim stored the first remaining number"
        );
    }

    #[tokio::test]
    async fn a_bit_flip_during_a_read_does_not_count_as_damage() {
        let bucket = Bucket::in_memory();
        let plain = index(&bucket);
        plain.edit(&Snapshot::empty("t"), adding(meta(1, 0))).await.unwrap();
        let flips = AtomicU64::new(1);
        let rule = move |op: BucketOperation, _: &_| match op {
            BucketOperation::Get if flips.fetch_update(SeqCst, SeqCst, |n| n.checked_sub(1)).is_ok() => {
                Verdict::FlipBit
            }
            _ => Verdict::Pass,
        };
        let bucket = bucket.through(|store| Arc::new(Faulty::by_rule(store, rule)));
        assert_eq!(index(&bucket).latest().await.unwrap().snapshot.unwrap().blocks.len(), 1);
    }
}
