//! Manifests: immutable objects with the compacted blocks, or the summaries, of some settled days.
//!
//! A snapshot names one list, and the list names the manifests. An edit that changes none of their entries keeps the list.
//! The id of such an object has the number of the snapshot for which it was written in place of a time, and the hash of its
//! content. So it can be cached by its id, and only that one snapshot can begin to name it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_model::{Fault, TenantId, TimeRange};
use flamestore_summary::SummaryInfo;
use futures::{StreamExt, TryStreamExt};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use serde::{Deserialize, Serialize};

use crate::encoding::decode;
use crate::root::Root;
use crate::snapshot::Snapshot;
use crate::store::{Index, SUFFIX};

/// Number of manifests that are read, written or deleted concurrently.
pub(crate) const PARALLEL_MANIFESTS: usize = 32;
/// A small estimate gives the cache few shards, each of which can hold large manifests.
const ESTIMATED_ENTRIES: usize = 64;
/// Estimate for the names and allocations of an entry.
const HEAP_BYTES: usize = 64;

/// A snapshot's description of its manifests. Most flushes and queries learn from it that they need none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Settled {
    pub(crate) list: Ulid,
    /// The end of the latest range in the list.
    pub(crate) until_nanos: i64,
    /// The highest epoch in the list.
    pub(crate) last_epoch: u64,
    /// A process has found the list or a manifest damaged. Every edit must then rebuild the index.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_damaged: bool,
}

#[derive(Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ManifestList {
    /// Sorted by their content, and then by time.
    pub(crate) manifests: Vec<Manifest>,
}

/// The entry of a manifest in the list.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Manifest {
    pub(crate) id: Ulid,
    pub(crate) content: Content,
    /// The start of its first day. It has the entries that begin from then until the first day of the next manifest.
    pub(crate) first_day_nanos: i64,
    /// Spans the profiles of its blocks, or those on which its summaries depend.
    pub(crate) range: TimeRange,
    /// The last flush of each ingester in its blocks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) last_flushes: Vec<Origin>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Content {
    Blocks,
    Summaries,
}

impl Manifest {
    /// `entries` has only blocks or only summaries, and at least one.
    pub(crate) fn of(id: Ulid, content: Content, first_day_nanos: i64, entries: &Snapshot) -> Self {
        let ranges = entries.blocks.iter().map(Meta::range).chain(entries.summaries.iter().map(SummaryInfo::inputs));
        let mut last_epochs = BTreeMap::<&str, u64>::new();
        for origin in entries.origins().filter(|origin| origin.is_flush()) {
            let last = last_epochs.entry(&origin.ingester).or_default();
            *last = origin.epoch.max(*last);
        }
        let last_flushes = last_epochs.into_iter().map(|(name, epoch)| Origin { ingester: name.to_owned(), epoch });
        let range = ranges.reduce(TimeRange::span).unwrap_or(TimeRange::ALL);
        Manifest { id, content, first_day_nanos, range, last_flushes: last_flushes.collect() }
    }
}

impl Settled {
    pub(crate) fn of(id: Ulid, ManifestList { manifests }: &ManifestList) -> Self {
        let flushes = manifests.iter().flat_map(|manifest| &manifest.last_flushes);
        Settled {
            list: id,
            until_nanos: manifests.iter().map(|manifest| manifest.range.to_nanos).max().unwrap_or(i64::MIN),
            last_epoch: flushes.map(|origin| origin.epoch).max().unwrap_or(0),
            is_damaged: false,
        }
    }
}

/// Returns the id of a manifest or a list that is written for a snapshot.
pub(crate) fn object_id(seq: u64, bytes: &[u8]) -> Ulid {
    block_id(seq, &[bytes])
}

/// The inverse of [`object_id`].
fn written_for(id: Ulid) -> u64 {
    id.unix_ms()
}

/// Decoded manifests and lists, of any tenants.
#[derive(Debug)]
pub struct ManifestCache(Cache<(TenantId, Ulid), Decoded, ByMemory>);

#[derive(Debug, Clone)]
pub(crate) enum Decoded {
    List(Arc<ManifestList>),
    Manifest(Arc<Snapshot>),
}

#[derive(Debug, Clone)]
struct ByMemory;

impl Weighter<(TenantId, Ulid), Decoded> for ByMemory {
    fn weight(&self, _: &(TenantId, Ulid), decoded: &Decoded) -> u64 {
        fn bytes<T>(entries: &[T]) -> usize {
            size_of_val(entries) + entries.len() * HEAP_BYTES
        }
        let of_block = |meta: &Meta| bytes(&meta.origins) + bytes(&meta.datasets) + bytes(&meta.files);
        let total = match decoded {
            Decoded::List(list) => {
                bytes(&list.manifests) + list.manifests.iter().map(|it| bytes(&it.last_flushes)).sum::<usize>()
            }
            Decoded::Manifest(entries) => {
                bytes(&entries.blocks) + bytes(&entries.summaries) + entries.blocks.iter().map(of_block).sum::<usize>()
            }
        };
        (total + size_of::<Snapshot>()) as u64
    }
}

impl ManifestCache {
    pub fn new(max_bytes: u64) -> Arc<Self> {
        Arc::new(ManifestCache(Cache::with_weighter(ESTIMATED_ENTRIES, max_bytes, ByMemory)))
    }
}

impl Index {
    fn manifests_folder(&self) -> String {
        format!("{}/manifests", self.folder())
    }

    pub(crate) fn manifest_key(&self, id: Ulid) -> String {
        format!("{}/{id}{SUFFIX}", self.manifests_folder())
    }

    pub(crate) fn cached(&self, id: Ulid) -> Option<Decoded> {
        self.cache.0.get(&(self.tenant().clone(), id))
    }

    pub(crate) fn remember(&self, id: Ulid, decoded: Decoded) {
        self.cache.0.insert((self.tenant().clone(), id), decoded);
    }

    pub(crate) fn forget_cached(&self, id: Ulid) {
        self.cache.0.remove(&(self.tenant().clone(), id));
    }

    /// Fails with a [loss of data](Fault::is_data_loss) if the list is damaged or missing.
    pub(crate) async fn read_list(&self, id: Ulid) -> Result<Arc<ManifestList>, Fault> {
        match self.read_immutable(id, |bytes| Ok(Decoded::List(Arc::new(decode(bytes)?)))).await? {
            Decoded::List(list) => Ok(list),
            Decoded::Manifest(_) => Err(Fault::corrupt(format!("{} is no list", self.manifest_key(id)))),
        }
    }

    /// Fails with a [loss of data](Fault::is_data_loss) if the manifest is damaged or missing.
    pub(crate) async fn read_manifest(&self, id: Ulid) -> Result<Arc<Snapshot>, Fault> {
        match self.read_immutable(id, |bytes| Ok(Decoded::Manifest(Arc::new(Snapshot::from_bytes(bytes)?)))).await? {
            Decoded::Manifest(entries) => Ok(entries),
            Decoded::List(_) => Err(Fault::corrupt(format!("{} is no manifest", self.manifest_key(id)))),
        }
    }

    /// Concurrent calls share one request.
    async fn read_immutable(&self, id: Ulid, decode: fn(&[u8]) -> Result<Decoded, Fault>) -> Result<Decoded, Fault> {
        let key = self.manifest_key(id);
        let checked = |bytes: &[u8]| match object_id(written_for(id), bytes) == id {
            true => decode(bytes).map_err(|fault| fault.at(&key)),
            false => Err(Fault::corrupt(format!("{key} is damaged: its content does not have the hash in its name"))),
        };
        let read = async {
            let found = self.bucket().understand(&key, checked).await?;
            found.unwrap_or_else(|| Err(Fault::corrupt(format!("{key} is missing, but the index names it"))))
        };
        self.cache.0.get_or_insert_async(&(self.tenant().clone(), id), read).await
    }

    /// Deletes the manifests and lists that no snapshot from `oldest` on names, as far as they were written for earlier ones.
    ///
    /// A snapshot names only objects of the snapshot before it and objects that were written for itself. So an object that
    /// `oldest` could name but does not is never named again, whatever edits are running.
    pub(crate) async fn sweep_manifests(&self, oldest: u64, newest: u64) -> Result<(), Fault> {
        let objects = self.bucket().list_files(&self.manifests_folder()).await?;
        let ids = objects.iter().filter_map(|object| Ulid::parse(object.name().strip_suffix(SUFFIX)?));
        let mut unused: BTreeSet<Ulid> = ids.filter(|id| written_for(*id) <= oldest).collect();
        // The newest one matters if a backup has mixed the snapshots from before and after a restore.
        for seq in [oldest, newest] {
            if unused.is_empty() {
                return Ok(());
            }
            // A later trim passes a damaged snapshot.
            let Some(Root { settled, .. }) = self.read(seq).await?.and_then(|found| found.root.ok()) else {
                return Ok(());
            };
            let Some(settled) = settled else { continue };
            let list = match self.read_list(settled.list).await {
                Err(fault) if fault.is_data_loss() => return Ok(()),
                list => list?,
            };
            unused.remove(&settled.list);
            for manifest in &list.manifests {
                unused.remove(&manifest.id);
            }
        }
        let delete = |id: Ulid| async move { self.bucket().delete(&self.manifest_key(id)).await };
        futures::stream::iter(unused).map(delete).buffer_unordered(PARALLEL_MANIFESTS).try_collect().await
    }
}
