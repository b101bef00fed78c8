//! The in-memory cache of all open blocks, with one size limit.

use std::any::Any;
use std::fmt;
use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Arc, Weak};
use std::time::Duration;

use flamestore_flamegraph::NamesWithOrigins;
use flamestore_memory::{Budget, CacheMemory, Release};
use flamestore_model::{Fault, TenantId};
use flamestore_objstore::{Account, DiskCache};
use flamestore_stacks::Symbols;
use flamestore_stacks::native::UsedTables;
use quick_cache::sync::{Cache, DefaultLifecycle, GuardResult, PlaceholderGuard};
use quick_cache::{DefaultHashBuilder, Weighter};

use crate::layout::Resolution;
use crate::meta::Meta;
use crate::read::file::OpenFile;
use crate::read::folder::DecodedKey;
use crate::read::footer::PageIndex;
use crate::read::naming::NameSources;
use crate::read::rollup::Buckets;
use crate::read::series::SeriesRows;
use crate::read::symbols::AllSymbols;
use crate::ulid::Ulid;

/// Caches footers, series, roll-ups and symbols of recently read blocks. A process should have only one.
pub struct BlockCache {
    entries: Cache<Key, Entry, Bytes>,
    max_bytes: u64,
    memory: Arc<CacheMemory>,
    /// The disk cache of file contents, which is used on a miss.
    disk: Option<DiskCache>,
    asked: AtomicU64,
    loaded: AtomicU64,
    pub(crate) pages: Arc<AtomicU64>,
}

/// The key of a cache entry.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    pub(crate) tenant: TenantId,
    pub(crate) block: Ulid,
    pub(crate) item: CachedItem,
}

/// The kind of a cache entry. Datasets are identified by their index in the meta.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum CachedItem {
    /// The `meta.json` of a block or of another folder of tables.
    Meta,
    Decoded(DecodedKey),
    /// The footer of the file with this name.
    Footer(&'static str),
    /// The page index of a row group of a large file.
    Pages(&'static str, u32),
    /// The stored bytes of `profiles.parquet` that one checksum covers.
    ProfilesPiece(u64),
    Series(u32),
    /// Only the symbols that flame graphs need.
    Names(u32),
    /// The names with their origins.
    NamesWithOrigins(u32),
    Symbols(u32),
    RollUp(Resolution, u32),
}

#[derive(Clone)]
pub(crate) enum Entry {
    Meta(Arc<Meta>),
    Decoded { value: Arc<dyn Any + Send + Sync>, bytes: usize },
    Footer(Arc<OpenFile>),
    Pages(Arc<PageIndex>),
    Piece(bytes::Bytes),
    Series(Arc<SeriesRows>),
    Names(Arc<Symbols>, NameSources),
    Symbols(Arc<AllSymbols>, NameSources),
    NamesWithOrigins(Arc<NamesWithOrigins>, NameSources),
    RollUp(Arc<Buckets>),
}

impl Entry {
    pub(crate) fn sources(&self) -> Option<&NameSources> {
        match self {
            Entry::Names(_, sources) | Entry::Symbols(_, sources) | Entry::NamesWithOrigins(_, sources) => {
                Some(sources)
            }
            _ => None,
        }
    }
}

/// The result of [`BlockCache::claim`].
pub(crate) enum Claim<'a> {
    Cached(Entry),
    Load(Slot<'a>),
    /// Another query is loading the entry.
    Taken,
}

/// Other queries wait for the entry until this is filled or dropped.
pub(crate) struct Slot<'a>(PlaceholderGuard<'a, Key, Entry, Bytes, DefaultHashBuilder, DefaultLifecycle<Key, Entry>>);

/// Computes the memory of an entry in bytes.
#[derive(Debug, Clone, Copy)]
struct Bytes;

/// Overhead of an entry in addition to its content.
const ENTRY_BYTES: u64 = 256;
/// Size of a typical entry, from which the capacity of the hash table is derived.
const USUAL_ENTRY_BYTES: u64 = 64 << 10;

impl Weighter<Key, Entry> for Bytes {
    fn weight(&self, _: &Key, entry: &Entry) -> u64 {
        let content = match entry {
            Entry::Meta(meta) => meta.memory_bytes(),
            Entry::Decoded { bytes, .. } => *bytes,
            Entry::Footer(f) => f.bytes(),
            Entry::Pages(p) => p.bytes(),
            Entry::Piece(piece) => piece.len(),
            Entry::Series(s) => s.bytes(),
            Entry::Names(s, _) => s.bytes(),
            Entry::Symbols(s, _) => s.bytes(),
            Entry::NamesWithOrigins(s, _) => s.bytes(),
            Entry::RollUp(b) => b.bytes(),
        };
        ENTRY_BYTES + (content + entry.sources().map_or(0, |sources| sources.tables.bytes())) as u64
    }
}

impl BlockCache {
    /// The cache has several shards, depending on the number of cores. An entry larger than a shard is not stored.
    pub fn new(max_bytes: u64) -> Arc<Self> {
        Self::above(None, max_bytes)
    }

    /// Creates a cache above a disk cache. A miss reads from the disk cache first, then from the bucket.
    pub fn above(disk: Option<DiskCache>, max_bytes: u64) -> Arc<Self> {
        Self::within(&Budget::unlimited(), disk, max_bytes)
    }

    /// Like [`BlockCache::above`], but the cache releases memory if other components need it. Their reservations are in
    /// `budget`.
    pub fn within(budget: &Budget, disk: Option<DiskCache>, max_bytes: u64) -> Arc<Self> {
        let usual = usize::try_from(max_bytes / USUAL_ENTRY_BYTES).unwrap_or(usize::MAX).max(16);
        let entries = Cache::with_weighter(usual, max_bytes, Bytes);
        let memory = Arc::new(CacheMemory::new(budget));
        let cache = Arc::new(BlockCache {
            entries,
            max_bytes,
            memory,
            disk,
            asked: AtomicU64::new(0),
            loaded: AtomicU64::new(0),
            pages: Arc::default(),
        });
        let releases: Weak<Self> = Arc::downgrade(&cache);
        budget.add_cache(&cache.memory, releases);
        cache
    }

    /// The total size of the entries.
    pub fn bytes(&self) -> u64 {
        self.entries.weight()
    }

    pub fn max_bytes(&self) -> u64 {
        self.max_bytes
    }

    /// Updates the reservation.
    fn count(&self) {
        self.memory.set(usize::try_from(self.bytes()).unwrap_or(usize::MAX));
    }

    /// The size of the disk cache.
    pub fn disk_bytes(&self) -> u64 {
        self.disk.as_ref().map_or(0, DiskCache::bytes)
    }

    pub(crate) fn disk(&self) -> Option<&DiskCache> {
        self.disk.as_ref()
    }

    /// Number of lookups since the start.
    pub fn lookups(&self) -> u64 {
        self.asked.load(Relaxed)
    }

    /// Number of lookups that were not in memory.
    pub fn misses(&self) -> u64 {
        self.loaded.load(Relaxed)
    }

    /// Number of data pages that queries and merges have decompressed since the start.
    pub fn decoded_pages(&self) -> u64 {
        self.pages.load(Relaxed)
    }

    /// Returns the entry if it is cached.
    pub(crate) fn look(&self, account: Option<&Account>, key: &Key) -> Option<Entry> {
        self.asked.fetch_add(1, Relaxed);
        let found = self.entries.get(key);
        self.loaded.fetch_add(u64::from(found.is_none()), Relaxed);
        if let Some(account) = account {
            account.table(found.is_some());
        }
        found
    }

    /// Returns the lookup tables on which an entry depends. `None` if it is missing or depends on none.
    pub(crate) fn tables_of(&self, key: &Key) -> Option<UsedTables> {
        let entry = self.entries.peek(key)?;
        entry.sources().map(|sources| &sources.tables).filter(|tables| !tables.is_empty()).cloned()
    }

    /// Removes an entry with `stale` tables, unless another query has replaced it.
    pub(crate) fn forget(&self, key: &Key, stale: &UsedTables) {
        self.entries.remove_if(key, |entry| entry.sources().is_some_and(|sources| sources.tables == *stale));
    }

    pub(crate) fn keep(&self, entries: impl IntoIterator<Item = (Key, Entry)>) {
        entries.into_iter().for_each(|(key, entry)| self.entries.insert(key, entry));
        self.count();
    }

    /// Does not wait, so that a query can load several entries with one read.
    pub(crate) fn claim(&self, key: &Key) -> Claim<'_> {
        match self.entries.get_value_or_guard(key, Some(Duration::ZERO)) {
            GuardResult::Value(entry) => Claim::Cached(entry),
            GuardResult::Guard(guard) => Claim::Load(Slot(guard)),
            GuardResult::Timeout => Claim::Taken,
        }
    }

    pub(crate) fn fill(&self, Slot(guard): Slot<'_>, entry: Entry) {
        // It fails only if the key was removed meanwhile.
        drop(guard.insert(entry));
        self.count();
    }

    /// Returns an entry, and loads it if it is missing. Concurrent lookups of the same key load it only once. `account`
    /// belongs to the calling query. `load` should be boxed, because every caller's future includes it several times,
    /// and thread stacks are small.
    pub(crate) async fn get(
        &self,
        account: Option<&Account>,
        key: Key,
        load: impl Future<Output = Result<Entry, Fault>>,
    ) -> Result<Entry, Fault> {
        self.asked.fetch_add(1, Relaxed);
        let mut cached = true;
        let load = async {
            cached = false;
            self.loaded.fetch_add(1, Relaxed);
            load.await
        };
        let found = self.entries.get_or_insert_async(&key, load).await;
        if !cached {
            self.count();
        }
        if let Some(account) = account {
            account.table(cached);
        }
        found
    }
}

impl Release for BlockCache {
    fn release(&self, bytes: usize) -> usize {
        self.entries.set_capacity(self.entries.weight().saturating_sub(bytes as u64).max(1));
        self.entries.set_capacity(self.max_bytes);
        usize::try_from(self.bytes()).unwrap_or(usize::MAX)
    }
}

impl fmt::Debug for BlockCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "BlockCache({} of {} bytes)", self.bytes(), self.max_bytes)
    }
}
