//! A head with its lock and its named symbols. The symbols of a head only grow, so a query names only the new ones.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use flamestore_head::DatasetHead;
use flamestore_memory::{Budget, CacheMemory, Release};
use flamestore_model::dropped::DROPPED_LABEL;
use flamestore_model::{BuildId, Select, StoredSeries};
use flamestore_stacks::native::{UsedTables, unnamed_locations};
use flamestore_stacks::{Reinterner, Symbols};
use parking_lot::{MappedRwLockReadGuard, Mutex, RwLock, RwLockReadGuard, RwLockWriteGuard};
use tokio::runtime::Handle;

use crate::naming::{NamedSymbols, QueryTables, StoredSymbols};

/// A head that appends and queries share. Queries take the read lock; an append takes the write lock and waits for them.
pub struct SharedHead {
    head: RwLock<DatasetHead>,
    builds: Mutex<Builds>,
    names: OnceLock<Arc<HeadNames>>,
    /// Queries read it without the lock.
    has_dropped_labels: AtomicBool,
}

/// The builds of the unnamed locations of a head.
#[derive(Default)]
struct Builds {
    ids: BTreeSet<BuildId>,
    /// Number of locations that were checked.
    locations: usize,
}

/// A cache of the named symbols of one head. Appends never take its lock.
struct HeadNames {
    symbols: RwLock<Option<NamedSymbols>>,
    memory: Arc<CacheMemory>,
    /// Number of updates that could not read a table.
    failures: AtomicU64,
}

impl SharedHead {
    pub fn new(head: DatasetHead) -> Self {
        SharedHead {
            head: RwLock::new(head),
            builds: Mutex::default(),
            names: OnceLock::new(),
            has_dropped_labels: false.into(),
        }
    }

    /// Must be called before the series are appended.
    pub fn note_series(&self, series: &[StoredSeries]) {
        if series.iter().any(|one| one.labels.get(DROPPED_LABEL).is_some()) {
            self.has_dropped_labels.store(true, Ordering::Release);
        }
    }

    pub(crate) fn has_dropped_labels(&self) -> bool {
        self.has_dropped_labels.load(Ordering::Acquire)
    }

    pub fn read(&self) -> RwLockReadGuard<'_, DatasetHead> {
        self.head.read()
    }

    pub fn write(&self) -> RwLockWriteGuard<'_, DatasetHead> {
        self.head.write()
    }

    pub fn is_locked(&self) -> bool {
        self.head.is_locked()
    }

    /// Returns the symbols with names, at least of the stacks that the head has now. `None` if the stored symbols are to
    /// be used.
    ///
    /// This blocks. The caller must hold no memory for reading: queries wait for that while they hold the result.
    pub(crate) fn named<'a>(
        self: &'a Arc<Self>,
        tables: &QueryTables,
        select: &Select,
    ) -> Option<MappedRwLockReadGuard<'a, Reinterner>> {
        let (builds, stacks) = self.builds_and_stacks(select)?;
        let runtime = Handle::current();
        let symbolizer = runtime.block_on(tables.symbolizer());
        if !UsedTables::of(&builds, symbolizer).has_table() {
            if let Some(names) = self.names.get()
                && let Some(mut slot) = names.symbols.try_write()
            {
                *slot = None;
                names.memory.set(0);
            }
            return None;
        }
        let names = self.names.get_or_init(|| HeadNames::new(&tables.context.heads));
        let is_current = |named: &NamedSymbols| named.tables.is_current(symbolizer);
        let is_complete = |named: &NamedSymbols| named.interner.stack_ids().len() >= stacks;
        let failures = names.failures.load(Ordering::Relaxed);
        let mut found = names.symbols.read();
        if !found.as_ref().is_some_and(|named| is_complete(named) && is_current(named)) {
            drop(found);
            let mut slot = names.symbols.write();
            // Queries that have waited for a failing bucket do not try it again, one after the other.
            if names.failures.load(Ordering::Relaxed) == failures {
                let known = slot.take().filter(is_current).unwrap_or_default();
                names.memory.set(known.interner.bytes());
                *slot = runtime.block_on(tables.extend(known, self.clone()));
                names.memory.set(slot.as_ref().map_or(0, |named| named.interner.bytes()));
                if slot.as_ref().is_none_or(|named| named.tables.has_failed()) {
                    names.failures.fetch_add(1, Ordering::Relaxed);
                }
            }
            found = RwLockWriteGuard::downgrade(slot);
        }
        if found.as_ref().is_none_or(|named| !is_complete(named) || named.tables.has_failed()) {
            tables.head_lacks_names.store(true, Ordering::Relaxed);
        }
        RwLockReadGuard::try_map(found, |named| Some(&named.as_ref().filter(|named| is_complete(named))?.interner)).ok()
    }

    /// Returns the builds of unnamed locations and the number of stacks. `None` if there are no such builds, or if no
    /// profile matches.
    fn builds_and_stacks(&self, select: &Select) -> Option<(BTreeSet<BuildId>, usize)> {
        let mut builds = self.builds.lock();
        let head = self.head.read();
        let symbols = head.symbols();
        let new = unnamed_locations(symbols, builds.locations);
        builds.ids.extend(new.into_keys());
        builds.locations = symbols.locations.len();
        let ids = builds.ids.clone();
        drop(builds);
        (!ids.is_empty() && head.has_match(select)).then_some((ids, symbols.stacks.parent.len()))
    }
}

impl StoredSymbols for SharedHead {
    fn with<T>(&self, read: impl FnOnce(&Symbols) -> T) -> T {
        read(self.head.read().symbols())
    }
}

impl fmt::Debug for SharedHead {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.head, f)
    }
}

impl HeadNames {
    fn new(budget: &Budget) -> Arc<Self> {
        let memory = Arc::new(CacheMemory::new(budget));
        let names = Arc::new(HeadNames { symbols: RwLock::default(), memory, failures: AtomicU64::new(0) });
        let releases: Weak<Self> = Arc::downgrade(&names);
        budget.add_cache(&names.memory, releases);
        names
    }
}

impl Release for HeadNames {
    /// Symbols that a query uses stay.
    fn release(&self, _: usize) -> usize {
        let Some(mut symbols) = self.symbols.try_write() else { return usize::MAX };
        *symbols = None;
        0
    }
}
