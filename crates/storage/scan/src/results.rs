//! A cache of partial query results. An entry is the result of one query for one block, or for all blocks of a time
//! window, or for some summaries.
//!
//! Blocks are immutable, and deletions that hide profiles in them are part of the key. So an entry becomes stale only if
//! it has native code, and a lookup table of that code appears, changes or is deleted.

use std::any::Any;
use std::borrow::Borrow;
use std::collections::BTreeSet;
use std::fmt::Write;
use std::ops::Range;
use std::sync::{Arc, Weak};

use async_trait::async_trait;
use flamestore_block::{Block, Ulid};
use flamestore_contract::{CachedResult, ResultCache};
use flamestore_memory::{Budget, CacheMemory, Release};
use flamestore_model::{Select, TenantId, TimeRange, TreeQuery};
use flamestore_stacks::native::UsedTables;
use quick_cache::sync::{Cache, DefaultLifecycle, PlaceholderGuard};
use quick_cache::{DefaultHashBuilder, OptionsBuilder, Weighter};

use crate::naming::QueryTables;
use crate::read_context::ReadContext;

/// Overhead of an entry in addition to its result, block ids and texts.
const ENTRY_BYTES: u64 = 256;
/// Size of a typical entry, from which the capacity of the hash table is derived.
const TYPICAL_ENTRY_BYTES: u64 = 64 << 10;
/// A result larger than one fourth of the cache is not stored, because it would evict too many others.
const MAX_ENTRY_FRACTION: u64 = 4;

pub(crate) struct PartCache {
    parts: Option<Cache<Key, CacheEntry, EntryWeight>>,
    max_part_bytes: u64,
    memory: Arc<CacheMemory>,
}

/// The blocks and the query of a cached result.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    tenant: TenantId,
    blocks: Vec<Ulid>,
    /// The datasets of the blocks that are read only in part, each with the index of its block.
    shares: Vec<(usize, Vec<Range<usize>>)>,
    /// The intersection of the query's time range with a block that is only partly in it. `None` if the range covers
    /// the blocks.
    cut: Option<TimeRange>,
    /// The canonical text of the query without its time range.
    query: Arc<str>,
    /// The canonical text of the deletions that hide profiles in the blocks.
    hidden: String,
}

#[derive(Clone)]
struct CacheEntry {
    /// The result and its size in bytes. `None` if it was too large for the cache; with other names it may fit.
    part: Option<(Arc<dyn Any + Send + Sync>, usize)>,
    tables: UsedTables,
}

/// The result of a cache lookup.
pub(crate) enum CachedPart<P> {
    /// The result and its size in bytes.
    Cached(Arc<P>, usize),
    /// The result was computed before and was too large for the cache.
    TooLarge,
    Missing,
}

/// The result of a cache lookup that may grant the right to compute a missing entry.
pub(crate) enum CachedOrCompute<'r, P> {
    Cached(Arc<P>, UsedTables),
    /// The entry is missing. The caller must compute it; other queries for the same key wait.
    Compute(ComputePermit<'r>),
    /// The result is too large for the cache, or the cache is disabled.
    TooLarge,
}

/// The exclusive right to compute an entry. If it is dropped without a result, the next waiting query gets it.
pub(crate) struct ComputePermit<'r> {
    guard: PlaceholderGuard<'r, Key, CacheEntry, EntryWeight, DefaultHashBuilder, DefaultLifecycle<Key, CacheEntry>>,
    results: &'r PartCache,
}

impl PartCache {
    /// `max_bytes` of 0 disables the cache. The cache shrinks if other components need the memory of the budget.
    pub(crate) fn new(max_bytes: u64, budget: &Budget) -> Arc<Self> {
        let expected_entries = usize::try_from(max_bytes / TYPICAL_ENTRY_BYTES).unwrap_or(usize::MAX).max(16);
        let options = OptionsBuilder::new()
            // Entries are few and large, so one shard uses the capacity best. The lock is held only briefly.
            .shards(1)
            .estimated_items_capacity(expected_entries)
            .weight_capacity(max_bytes)
            .build()
            .ok()
            .filter(|_| max_bytes > 0);
        let parts = options.map(|options| {
            Cache::with_options(options, EntryWeight, DefaultHashBuilder::default(), DefaultLifecycle::default())
        });
        let memory = Arc::new(CacheMemory::new(budget));
        let results = Arc::new(PartCache { parts, max_part_bytes: max_bytes / MAX_ENTRY_FRACTION, memory });
        let releases: Weak<Self> = Arc::downgrade(&results);
        budget.add_cache(&results.memory, releases);
        results
    }

    fn count(&self) {
        self.memory.set(usize::try_from(self.bytes()).unwrap_or(usize::MAX));
    }

    /// The total size of the entries.
    pub(crate) fn bytes(&self) -> u64 {
        self.parts.as_ref().map_or(0, Cache::weight)
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.parts.is_some()
    }

    /// Returns whether an entry has a result, which may be stale.
    pub(crate) fn has(&self, key: &Key) -> bool {
        self.parts.as_ref().and_then(|parts| parts.peek(key)).is_some_and(|entry| entry.part.is_some())
    }

    /// Looks up an entry. `P` must be the result type of the kind of query in the key.
    pub(crate) async fn get<P: Send + Sync + 'static>(&self, key: &Key, tables: &QueryTables) -> CachedPart<P> {
        let Some(entry) = self.parts.as_ref().and_then(|parts| parts.get(key)) else { return CachedPart::Missing };
        if self.remove_stale(key, &entry, tables).await {
            return CachedPart::Missing;
        }
        entry.part().map_or(CachedPart::TooLarge, |(part, bytes)| CachedPart::Cached(part, bytes))
    }

    /// Looks up an entry. If it is missing, one caller gets the permit to compute it and the others wait.
    pub(crate) async fn get_or_compute<P: Send + Sync + 'static>(
        &self,
        key: &Key,
        tables: &QueryTables,
    ) -> CachedOrCompute<'_, P> {
        let Some(parts) = &self.parts else { return CachedOrCompute::TooLarge };
        loop {
            let entry = match parts.get_value_or_guard_async(key).await {
                Ok(entry) => entry,
                Err(guard) => return CachedOrCompute::Compute(ComputePermit { guard, results: self }),
            };
            if !self.remove_stale(key, &entry, tables).await {
                let used = entry.tables.clone();
                return entry.part().map_or(CachedOrCompute::TooLarge, |(part, _)| CachedOrCompute::Cached(part, used));
            }
        }
    }

    /// Returns whether an entry is stale. If so, removes it, unless another query has replaced it.
    async fn remove_stale(&self, key: &Key, entry: &CacheEntry, tables: &QueryTables) -> bool {
        let is_stale = !tables.are_current(&entry.tables).await;
        if let Some(parts) = self.parts.as_ref().filter(|_| is_stale) {
            parts.remove_if(key, |present| present.tables == entry.tables);
        }
        is_stale
    }

    /// Removes an entry that is included in a larger one.
    pub(crate) fn forget(&self, key: &Key) {
        if let Some(parts) = &self.parts {
            parts.remove(key);
        }
    }
}

#[async_trait]
impl ResultCache for ReadContext {
    async fn get(&self, tenant: &TenantId, key: &str) -> Option<CachedResult> {
        let key = Key::without_blocks(tenant, key);
        let entry = self.results.parts.as_ref()?.get(&key)?;
        let tables = QueryTables::new(self.naming.clone(), tenant.clone());
        if self.results.remove_stale(&key, &entry, &tables).await {
            return None;
        }
        entry.part.map(|(result, _)| result)
    }

    fn insert(&self, tenant: &TenantId, key: &str, result: CachedResult, bytes: usize, tables: &BTreeSet<Arc<str>>) {
        let Some(parts) = &self.results.parts else { return };
        let tables = UsedTables::union(&Vec::from_iter(tables.iter().map(|text| UsedTables::parse(text))));
        if (key.len() + bytes) as u64 <= self.results.max_part_bytes {
            parts.insert(Key::without_blocks(tenant, key), CacheEntry { part: Some((result, bytes)), tables });
            self.results.count();
        }
    }
}

impl Release for PartCache {
    fn release(&self, bytes: usize) -> usize {
        let Some(parts) = &self.parts else { return 0 };
        let max_bytes = parts.capacity();
        parts.set_capacity(parts.weight().saturating_sub(bytes as u64).max(1));
        parts.set_capacity(max_bytes);
        usize::try_from(parts.weight()).unwrap_or(usize::MAX)
    }
}

impl CacheEntry {
    fn part<P: Send + Sync + 'static>(self) -> Option<(Arc<P>, usize)> {
        let (part, bytes) = self.part?;
        Some((part.downcast().ok()?, bytes))
    }
}

impl ComputePermit<'_> {
    /// Stores the result. Returns whether it was small enough.
    pub(crate) fn insert<P: Send + Sync + 'static>(self, part: &Arc<P>, bytes: usize, tables: UsedTables) -> bool {
        let fits = bytes as u64 <= self.results.max_part_bytes;
        let entry = CacheEntry { part: fits.then(|| (part.clone() as Arc<dyn Any + Send + Sync>, bytes)), tables };
        // The insert fails only if the cache was cleared in the meantime.
        let is_kept = self.guard.insert(entry).is_ok() && fits;
        self.results.count();
        is_kept
    }
}

impl Key {
    fn without_blocks(tenant: &TenantId, text: &str) -> Self {
        Key::new(tenant, text.into(), TimeRange::ALL, &Vec::<Block>::new())
    }

    /// `blocks` must either be completely in the range of the query or be a single block.
    pub(crate) fn new(tenant: &TenantId, query: Arc<str>, range: TimeRange, blocks: &[impl Borrow<Block>]) -> Self {
        let blocks = blocks.iter().map(Borrow::borrow);
        let mut hidden = String::new();
        for block in blocks.clone() {
            for part in block.hidden() {
                // Writing to a string does not fail.
                let _ = write!(hidden, "{} {:?} {:?} ", block.meta().ulid, part.selector.to_string(), part.range);
            }
        }
        let cut = blocks.clone().map(|block| block.meta().range()).find(|has| !range.covers(*has));
        let cut = cut.map(|has| TimeRange {
            from_nanos: range.from_nanos.max(has.from_nanos),
            to_nanos: range.to_nanos.min(has.to_nanos),
        });
        Key {
            tenant: tenant.clone(),
            blocks: blocks.clone().map(|block| block.meta().ulid).collect(),
            shares: blocks.enumerate().filter_map(|(at, block)| Some((at, block.restriction()?.to_vec()))).collect(),
            cut,
            query,
            hidden,
        }
    }
}

/// Returns a canonical text of a query without its time range. `kind` is the kind of the answer. Different queries have
/// different texts. `None` if the query asks not to be cached.
pub(crate) fn canonical_query(kind: &str, query: &TreeQuery) -> Option<String> {
    if query.uncached {
        return None;
    }
    let Select { profile_type, selector, range: _, profile_ids, span_ids, trace_ids, type_parts: _ } = &query.select;
    let mut matchers: Vec<String> = selector.matchers.iter().map(ToString::to_string).collect();
    matchers.sort_unstable();
    matchers.dedup();
    let mut profiles = profile_ids.clone();
    let mut spans = span_ids.clone();
    let mut traces = trace_ids.clone();
    profiles.sort_unstable();
    spans.sort_unstable();
    traces.sort_unstable();
    let profile_type = profile_type.as_ref().map(ToString::to_string);
    let call_site = &query.stacks.call_site;
    let frames = query.stacks.frames.patterns();
    let form = (query.origins, query.files, query.joins_points, query.only_loads_names);
    Some(format!(
        "{kind} {form:?} {profile_type:?} {matchers:?} {profiles:?} {spans:?} {traces:?} {call_site:?} {frames:?}"
    ))
}

/// Computes the memory of an entry in bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct EntryWeight;

impl Weighter<Key, CacheEntry> for EntryWeight {
    fn weight(&self, key: &Key, entry: &CacheEntry) -> u64 {
        let part = entry.part.as_ref().map_or(0, |(_, bytes)| *bytes) + entry.tables.bytes();
        let texts = key.query.len() + key.hidden.len() + key.blocks.len() * size_of::<Ulid>();
        let shares: usize = key.shares.iter().map(|share| size_of_val(share) + size_of_val(&*share.1)).sum();
        ENTRY_BYTES + (texts + shares + part) as u64
    }
}
