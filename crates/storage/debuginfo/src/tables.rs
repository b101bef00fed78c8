//! Looks addresses up in the tables in the bucket, through a cache of their indexes and chunks.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Weak};

use bytes::Bytes;
use flamestore_memory::{Budget, CacheMemory, Release};
use flamestore_model::{CodeAddress, Fault, SourceFrame};
use flamestore_objstore::Bucket;
use flamestore_symtab::{Chunk, TableIndex};
use futures::{StreamExt, TryStreamExt};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use tokio::sync::{Mutex, MutexGuard};
use tokio::task::coop::consume_budget;

use crate::DebuginfoParts;

/// Number of tables that are read from the bucket at a time.
const MAX_LOADING_TABLES: usize = 8;
/// The chunks of a batch are at most this far apart, so it bounds a request that joins them.
const BATCH_BYTES: u64 = 1 << 20;
/// Concurrent batches of one table.
const MAX_PARALLEL_BATCHES: usize = 4;
/// Overhead of a cache entry in addition to its content.
const ENTRY_BYTES: usize = 256;
/// Size of a typical entry, from which the capacity of the hash table is derived.
const USUAL_ENTRY_BYTES: usize = 64 << 10;

/// The place of a table in the bucket.
pub(crate) struct TableObject {
    pub(crate) key: Arc<str>,
    pub(crate) version: u64,
    pub(crate) index: Range<u64>,
}

/// The key of the object, which includes the tenant, and the offset in it.
type Key = (Arc<str>, u64);

#[derive(Clone)]
enum Entry {
    Index(Arc<TableIndex>),
    Chunk(Arc<Chunk>),
}

#[derive(Clone, Copy)]
struct EntryBytes;

impl Weighter<Key, Entry> for EntryBytes {
    fn weight(&self, _: &Key, entry: &Entry) -> u64 {
        let content = match entry {
            Entry::Index(index) => index.bytes(),
            Entry::Chunk(chunk) => chunk.bytes(),
        };
        (ENTRY_BYTES + content) as u64
    }
}

/// The addresses of one lookup and their frames so far.
struct Search {
    /// For the start and the end of each chunk that is still needed: its addresses, each with its position in `frames`.
    wanted: BTreeMap<(u64, u64), Vec<(usize, u64)>>,
    frames: Vec<Vec<SourceFrame>>,
}

impl Search {
    fn new(index: &TableIndex, addresses: &[CodeAddress]) -> Self {
        let mut wanted = BTreeMap::<_, Vec<_>>::new();
        for (position, address) in addresses.iter().enumerate() {
            if let Some(address) = index.address(*address)
                && let Some(chunk) = index.chunk_of(address)
            {
                wanted.entry((chunk.start, chunk.end)).or_default().push((position, address));
            }
        }
        Search { wanted, frames: vec![Vec::new(); addresses.len()] }
    }

    fn ranges(&self) -> Vec<Range<u64>> {
        self.wanted.keys().map(|&(start, end)| start..end).collect()
    }

    fn resolve(&mut self, range: &Range<u64>, chunk: &Chunk) {
        for (position, address) in self.wanted.remove(&(range.start, range.end)).unwrap_or_default() {
            self.frames[position] = chunk.frames(address);
        }
    }
}

pub(crate) struct Tables {
    bucket: Bucket,
    entries: Cache<Key, Entry, EntryBytes>,
    cache_memory: Arc<CacheMemory>,
    memory: Budget,
    /// A lookup holds the lock of its table while it reads. The datasets of a query need the same chunks, and find them in
    /// the cache after the wait.
    loading: [Mutex<()>; MAX_LOADING_TABLES],
}

impl Tables {
    pub(crate) fn new(parts: &DebuginfoParts, cache_bytes: usize) -> Arc<Self> {
        let memory = parts.memory.part("debug_cache", cache_bytes);
        let tables = Arc::new(Tables {
            bucket: parts.bucket.clone(),
            entries: Cache::with_weighter((cache_bytes / USUAL_ENTRY_BYTES).max(16), cache_bytes as u64, EntryBytes),
            cache_memory: Arc::new(CacheMemory::new(&memory)),
            memory,
            loading: Default::default(),
        });
        let releases: Weak<Self> = Arc::downgrade(&tables);
        tables.memory.add_cache(&tables.cache_memory, releases);
        tables
    }

    pub(crate) async fn frames(
        &self,
        table: &TableObject,
        addresses: &[CodeAddress],
    ) -> Result<Vec<Vec<SourceFrame>>, Fault> {
        let index = self.index(table).await?;
        let mut search = Search::new(&index, addresses);
        self.resolve_cached(table, &mut search).await;
        if !search.wanted.is_empty() {
            let _loading = self.lock(table).await;
            self.resolve_cached(table, &mut search).await;
            self.resolve_from_bucket(table, &mut search).await?;
        }
        Ok(search.frames)
    }

    async fn lock(&self, table: &TableObject) -> MutexGuard<'_, ()> {
        self.loading[(table.version % MAX_LOADING_TABLES as u64) as usize].lock().await
    }

    async fn index(&self, table: &TableObject) -> Result<Arc<TableIndex>, Fault> {
        let key = (table.key.clone(), table.index.start);
        if let Some(Entry::Index(index)) = self.entries.get(&key) {
            return Ok(index);
        }
        let _loading = self.lock(table).await;
        if let Some(Entry::Index(index)) = self.entries.get(&key) {
            return Ok(index);
        }
        let bytes = self.bucket.get_range(&table.key, table.index.clone()).await?;
        let index = Arc::new(self.decode(table, &table.index, bytes, TableIndex::decode).await?);
        self.insert(key, Entry::Index(index.clone()));
        Ok(index)
    }

    async fn resolve_cached(&self, table: &TableObject, search: &mut Search) {
        for range in search.ranges() {
            if let Some(Entry::Chunk(chunk)) = self.entries.get(&(table.key.clone(), range.start)) {
                search.resolve(&range, &chunk);
                consume_budget().await;
            }
        }
    }

    async fn resolve_from_bucket(&self, table: &TableObject, search: &mut Search) -> Result<(), Fault> {
        let batches = batches(search.ranges());
        let _memory = self.memory.count(batches.len().min(MAX_PARALLEL_BATCHES) * BATCH_BYTES as usize);
        let reads: Vec<_> = batches.into_iter().map(|ranges| self.read(table, ranges)).collect();
        let mut reads = futures::stream::iter(reads).buffer_unordered(MAX_PARALLEL_BATCHES);
        while let Some(batch) = reads.try_next().await? {
            for (range, bytes) in batch {
                let chunk = Arc::new(self.decode(table, &range, bytes, Chunk::decode).await?);
                search.resolve(&range, &chunk);
                self.insert((table.key.clone(), range.start), Entry::Chunk(chunk));
                // One chunk takes too little time for a blocking thread, and a batch too much for a task.
                tokio::task::yield_now().await;
            }
        }
        Ok(())
    }

    async fn read(&self, table: &TableObject, ranges: Vec<Range<u64>>) -> Result<Vec<(Range<u64>, Bytes)>, Fault> {
        let read = self.bucket.get_ranges(&table.key, &ranges).await?;
        Ok(ranges.into_iter().zip(read).collect())
    }

    /// Reads damaged bytes a second time, because the error may be in the transfer.
    async fn decode<T: Send>(
        &self,
        table: &TableObject,
        range: &Range<u64>,
        bytes: Bytes,
        decode: fn(&[u8]) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        if let Ok(decoded) = decode(&bytes) {
            return Ok(decoded);
        }
        decode(&self.bucket.get_range(&table.key, range.clone()).await?)
    }

    fn insert(&self, key: Key, entry: Entry) {
        self.entries.insert(key, entry);
        self.cache_memory.set(self.bytes());
    }

    fn bytes(&self) -> usize {
        usize::try_from(self.entries.weight()).unwrap_or(usize::MAX)
    }
}

impl Release for Tables {
    fn release(&self, bytes: usize) -> usize {
        let max_bytes = self.entries.capacity();
        self.entries.set_capacity(self.entries.weight().saturating_sub(bytes as u64).max(1));
        self.entries.set_capacity(max_bytes);
        self.bytes()
    }
}

/// Groups sorted ranges.
fn batches(ranges: Vec<Range<u64>>) -> Vec<Vec<Range<u64>>> {
    let mut batches: Vec<Vec<Range<u64>>> = Vec::new();
    for range in ranges {
        match batches.last_mut() {
            Some(batch) if range.end.saturating_sub(batch[0].start) <= BATCH_BYTES => batch.push(range),
            _ => batches.push(vec![range]),
        }
    }
    batches
}
