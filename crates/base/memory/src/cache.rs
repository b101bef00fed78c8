//! Caches that use free memory of a budget and release it when reservations need it.

use std::fmt;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

use crate::budget::{Budget, Reservation};

/// A cache that can release memory.
pub trait Release: Send + Sync {
    /// Evicts entries of about `bytes` bytes. Returns the remaining size of the cache.
    fn release(&self, bytes: usize) -> usize;
}

/// The reservation of one cache.
pub struct CacheMemory {
    held: Mutex<Reservation>,
}

impl CacheMemory {
    pub fn new(budget: &Budget) -> Self {
        CacheMemory { held: Mutex::new(budget.empty()) }
    }

    /// Sets the current size of the cache.
    pub fn set(&self, bytes: usize) {
        self.held.lock().set(bytes);
    }
}

impl fmt::Debug for CacheMemory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "CacheMemory({:?})", self.held)
    }
}

type RegisteredCache = (Weak<CacheMemory>, Weak<dyn Release>);

/// The caches of a budget and its parts.
#[derive(Default)]
pub(crate) struct Caches(Mutex<Vec<RegisteredCache>>);

impl Caches {
    pub(crate) fn add(&self, memory: Weak<CacheMemory>, cache: Weak<dyn Release>) {
        let mut caches = self.0.lock();
        // Some caches live only as long as a head.
        if caches.len() == caches.capacity() {
            caches.retain(|(memory, _)| memory.strong_count() > 0);
        }
        caches.push((memory, cache));
    }

    /// Evicts entries until about `bytes` bytes are released or the caches are empty. Returns whether any were
    /// released.
    pub(crate) fn release(&self, mut bytes: usize) -> bool {
        let caches: Vec<_> = {
            let mut caches = self.0.lock();
            caches.retain(|(memory, _)| memory.strong_count() > 0);
            caches.iter().filter_map(|(memory, cache)| Some((memory.upgrade()?, cache.upgrade()?))).collect()
        };
        let mut found = false;
        for (memory, cache) in caches {
            // If the lock is taken, the cache is updating its size or releasing memory already.
            let Some(mut held) = memory.held.try_lock() else { continue };
            let before = held.bytes();
            if before == 0 || bytes == 0 {
                continue;
            }
            held.shrink_to(cache.release(bytes));
            let freed = before - held.bytes();
            bytes = bytes.saturating_sub(freed);
            found |= freed > 0;
        }
        found
    }
}

impl fmt::Debug for Caches {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} caches", self.0.lock().len())
    }
}

impl Budget {
    /// Registers a cache, which has to release memory if a reservation does not fit otherwise.
    pub fn add_cache(&self, memory: &Arc<CacheMemory>, cache: Weak<dyn Release>) {
        self.caches().add(Arc::downgrade(memory), cache);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use super::*;

    struct Counter(AtomicUsize);

    impl Release for Counter {
        fn release(&self, bytes: usize) -> usize {
            let left = self.0.load(Relaxed).saturating_sub(bytes);
            self.0.store(left, Relaxed);
            left
        }
    }

    #[test]
    fn a_cache_makes_room_for_reservations_and_for_what_is_counted() {
        let whole = Budget::new("whole", 100);
        let (part, other) = (whole.part("cache", 60), whole.part("other", 70));
        let (memory, cache) = (Arc::new(CacheMemory::new(&part)), Arc::new(Counter(60.into())));
        let weak: Weak<Counter> = Arc::downgrade(&cache);
        whole.add_cache(&memory, weak);
        memory.set(60);
        let reserved = other.try_reserve(70).unwrap();
        assert_eq!((part.used_bytes(), whole.used_bytes()), (30, 100));
        assert!(other.try_reserve(1).is_none());
        assert_eq!(part.used_bytes(), 30, "a full part does not evict cache entries");
        let counted = whole.count(20);
        assert_eq!((part.used_bytes(), whole.used_bytes()), (10, 100));
        drop((reserved, counted));
        memory.set(50);
        drop(cache);
        assert!(whole.try_reserve(60).is_none(), "a dropped cache counts until its `CacheMemory` is dropped");
        drop(memory);
        assert_eq!(whole.used_bytes(), 0);
    }
}
