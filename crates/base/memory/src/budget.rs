//! Memory budgets, and reservations of bytes in them.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::cache::Caches;

/// A memory limit with the bytes that are in use. A budget can be divided into parts, which are budgets too. It is
/// cheap to clone, and clones share the same bytes.
#[derive(Clone)]
pub struct Budget {
    /// The counters of this budget, of the budget that it is a part of, and so on up to the root.
    levels: Arc<[Arc<Level>]>,
    shared: Arc<Shared>,
    /// The first waiting reservation holds this lock and the others wait for it, so that small reservations cannot
    /// starve a large one.
    queue: Arc<tokio::sync::Mutex<()>>,
}

#[derive(Debug)]
struct Level {
    name: &'static str,
    max_bytes: usize,
    used: AtomicUsize,
    peak: AtomicUsize,
}

impl Level {
    fn has_room(&self, bytes: usize) -> bool {
        bytes <= self.max_bytes.saturating_sub(self.used.load(Ordering::Relaxed))
    }

    fn note_peak(&self) {
        self.peak.fetch_max(self.used.load(Ordering::Relaxed), Ordering::Relaxed);
    }

    fn subtract(&self, bytes: usize) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }
}

/// The state that a root budget shares with all its parts.
#[derive(Debug, Default)]
struct Shared {
    /// Notified when bytes are released in any part.
    freed: Notify,
    levels: Mutex<Vec<Arc<Level>>>,
    caches: Caches,
}

/// The memory usage of one budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Usage {
    pub name: &'static str,
    pub max_bytes: usize,
    pub used_bytes: usize,
    /// The highest value of `used_bytes` so far.
    pub peak_bytes: usize,
}

impl Budget {
    /// Creates a root budget.
    pub fn new(name: &'static str, max_bytes: usize) -> Self {
        Self::below(name, max_bytes, &[], Arc::default())
    }

    /// Creates a budget without a limit, which only counts.
    pub fn unlimited() -> Self {
        Self::new("unlimited", usize::MAX)
    }

    /// Creates a part of this budget. A reservation must fit into the part and into this budget, so the limits of the
    /// parts may add up to more than the limit of this budget.
    #[must_use]
    pub fn part(&self, name: &'static str, max_bytes: usize) -> Self {
        Self::below(name, max_bytes.min(self.max_bytes()), &self.levels, self.shared.clone())
    }

    fn below(name: &'static str, max_bytes: usize, above: &[Arc<Level>], shared: Arc<Shared>) -> Self {
        let own = Arc::new(Level { name, max_bytes, used: AtomicUsize::new(0), peak: AtomicUsize::new(0) });
        shared.levels.lock().push(own.clone());
        let levels = std::iter::once(own).chain(above.iter().cloned()).collect();
        Budget { levels, shared, queue: Arc::default() }
    }

    fn own(&self) -> &Level {
        // `below` creates every budget with at least one level.
        &self.levels[0]
    }

    pub fn max_bytes(&self) -> usize {
        self.own().max_bytes
    }

    pub fn used_bytes(&self) -> usize {
        self.own().used.load(Ordering::Relaxed)
    }

    /// Returns the usage of the root budget and all its parts, in the order of creation. Parts with the same name are
    /// summed.
    pub fn usage(&self) -> Vec<Usage> {
        let mut found: Vec<Usage> = Vec::new();
        for level in self.shared.levels.lock().iter() {
            let Level { name, max_bytes, ref used, ref peak } = **level;
            let (used_bytes, peak_bytes) = (used.load(Ordering::Relaxed), peak.load(Ordering::Relaxed));
            match found.iter_mut().find(|usage| usage.name == name) {
                Some(usage) => {
                    usage.max_bytes = usage.max_bytes.saturating_add(max_bytes);
                    usage.used_bytes += used_bytes;
                    usage.peak_bytes += peak_bytes;
                }
                None => found.push(Usage { name, max_bytes, used_bytes, peak_bytes }),
            }
        }
        found
    }

    /// Creates an empty reservation, which can grow.
    pub fn empty(&self) -> Reservation {
        Reservation { budget: self.clone(), bytes: 0 }
    }

    /// Reserves bytes if they are free, or can be freed by evicting cache entries. Does not wait.
    pub fn try_reserve(&self, bytes: usize) -> Option<Reservation> {
        self.take(bytes).then(|| Reservation { budget: self.clone(), bytes })
    }

    pub(crate) fn caches(&self) -> &Caches {
        &self.shared.caches
    }

    /// Reserves bytes that are already in use, even if this exceeds the limit.
    pub fn count(&self, bytes: usize) -> Reservation {
        self.add(bytes);
        Reservation { budget: self.clone(), bytes }
    }

    /// Waits until the bytes are free and reserves them. Waiting reservations are served in the order of their calls.
    /// Returns `None` after `max_wait`, or at once if the bytes exceed a limit.
    pub async fn reserve(&self, bytes: usize, max_wait: Duration) -> Option<Reservation> {
        if !self.can_ever_fit(bytes) {
            return None;
        }
        // If the lock is free, no other reservation is waiting.
        if self.queue.try_lock().is_ok()
            && let Some(reserved) = self.try_reserve(bytes)
        {
            return Some(reserved);
        }
        let waiting = async {
            let _first = self.queue.lock().await;
            loop {
                let freed = self.shared.freed.notified();
                tokio::pin!(freed);
                // Registers before the attempt, so that bytes released after it are not missed.
                freed.as_mut().enable();
                if let Some(reserved) = self.try_reserve(bytes) {
                    return reserved;
                }
                freed.await;
            }
        };
        tokio::time::timeout(max_wait, waiting).await.ok()
    }

    /// Returns whether the bytes are free without evicting cache entries.
    pub fn has_room(&self, bytes: usize) -> bool {
        self.levels.iter().all(|level| level.has_room(bytes))
    }

    /// Returns whether this budget, or one that it is a part of, is used up.
    pub fn is_full(&self) -> bool {
        self.levels.iter().any(|level| level.used.load(Ordering::Relaxed) >= level.max_bytes)
    }

    /// Returns the limit of the root budget.
    pub fn whole_bytes(&self) -> usize {
        self.levels.last().map_or(0, |level| level.max_bytes)
    }

    /// Returns whether the bytes would be free if nothing else were in use.
    pub fn can_ever_fit(&self, bytes: usize) -> bool {
        self.levels.iter().all(|level| bytes <= level.max_bytes)
    }

    /// Adds bytes to all levels if they fit. Evicts cache entries if only the root budget is too full.
    fn take(&self, bytes: usize) -> bool {
        self.take_free(bytes) || {
            let missing = self.over(bytes);
            missing > 0 && self.has_own_room(bytes) && self.shared.caches.release(missing) && self.take_free(bytes)
        }
    }

    /// Returns by how many bytes the root budget would exceed its limit after adding `bytes`.
    fn over(&self, bytes: usize) -> usize {
        let over = |whole: &Arc<Level>| {
            whole.used.load(Ordering::Relaxed).saturating_add(bytes).saturating_sub(whole.max_bytes)
        };
        self.levels.last().map_or(0, over)
    }

    /// Returns whether the bytes fit into all levels below the root.
    fn has_own_room(&self, bytes: usize) -> bool {
        let parts = self.levels.split_last().map_or(&[][..], |(_, parts)| parts);
        parts.iter().all(|level| level.has_room(bytes))
    }

    fn take_free(&self, bytes: usize) -> bool {
        for (taken, level) in self.levels.iter().enumerate() {
            let fits = |used: usize| used.checked_add(bytes).filter(|sum| *sum <= level.max_bytes);
            if level.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, fits).is_err() {
                self.levels.iter().take(taken).for_each(|level| level.subtract(bytes));
                return false;
            }
        }
        self.levels.iter().for_each(|level| level.note_peak());
        true
    }

    fn add(&self, bytes: usize) {
        for level in self.levels.iter() {
            level.used.fetch_add(bytes, Ordering::Relaxed);
            level.note_peak();
        }
        let over = self.over(0);
        if over > 0 {
            self.shared.caches.release(over);
        }
    }

    fn give_back(&self, bytes: usize) {
        if bytes > 0 {
            self.levels.iter().for_each(|level| level.subtract(bytes));
            self.shared.freed.notify_waiters();
        }
    }
}

impl fmt::Debug for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Budget({}: {} of {} bytes)", self.own().name, self.used_bytes(), self.max_bytes())
    }
}

/// Reserved bytes, which are released on drop.
#[derive(Debug)]
#[must_use = "dropping a reservation releases its bytes"]
pub struct Reservation {
    budget: Budget,
    bytes: usize,
}

impl Reservation {
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    pub fn budget(&self) -> &Budget {
        &self.budget
    }

    /// Adds bytes to the reservation, as [`Budget::try_reserve`] does. Returns false if they are not free.
    pub fn try_grow(&mut self, bytes: usize) -> bool {
        let taken = self.budget.take(bytes);
        if taken {
            self.bytes += bytes;
        }
        taken
    }

    /// Changes the size of the reservation to the bytes in use, even if this exceeds the limit.
    pub fn set(&mut self, bytes: usize) {
        match bytes.checked_sub(self.bytes) {
            Some(more) => self.budget.add(more),
            None => self.budget.give_back(self.bytes - bytes),
        }
        self.bytes = bytes;
    }

    /// Releases all except `bytes`. A smaller reservation does not change.
    pub fn shrink_to(&mut self, bytes: usize) {
        if bytes < self.bytes {
            self.set(bytes);
        }
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.budget.give_back(self.bytes);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    const SOON: Duration = Duration::from_millis(10);
    const LATE: Duration = Duration::from_secs(60);

    #[tokio::test]
    async fn a_reservation_must_fit_into_its_part_and_into_the_whole() {
        let whole = Budget::new("whole", 100);
        let (a, b) = (whole.part("a", 70), whole.part("b", 70));
        let first = a.try_reserve(60).unwrap();
        assert!(a.try_reserve(20).is_none(), "the part is full");
        assert!(b.try_reserve(50).is_none(), "the whole is full");
        assert_eq!(b.used_bytes(), 0, "a refused reservation counts nothing");
        let (second, ()) = tokio::join!(b.reserve(50, LATE), async { drop(first) });
        assert_eq!((second.unwrap().bytes(), whole.part("c", 500).max_bytes()), (50, 100));
        assert!(a.reserve(71, LATE).await.is_none(), "a reservation above the limit does not wait");
        let _one = whole.part("b", 5).try_reserve(1).unwrap();
        let names: Vec<_> = whole.usage().iter().map(|u| (u.name, u.max_bytes, u.used_bytes, u.peak_bytes)).collect();
        assert_eq!(names, [("whole", 100, 1, 60), ("a", 70, 0, 60), ("b", 75, 1, 51), ("c", 100, 0, 0)]);
    }

    #[tokio::test]
    async fn small_reservations_do_not_overtake_a_large_one_for_ever() {
        let budget = Budget::new("whole", 100);
        let held = budget.try_reserve(50).unwrap();
        let (large, small) = tokio::join!(budget.reserve(80, LATE), async {
            let small = budget.reserve(10, SOON).await;
            drop(held);
            small.is_some()
        });
        assert!(!small, "the small reservation waits behind the large one");
        assert_eq!(large.unwrap().bytes(), 80);
        assert_eq!(budget.used_bytes(), 0);
    }

    #[test]
    fn memory_in_use_counts_beyond_the_limit() {
        let budget = Budget::new("whole", 100);
        let mut held = budget.count(130);
        assert!(budget.try_reserve(1).is_none());
        held.shrink_to(200);
        assert_eq!(budget.used_bytes(), 130);
        held.set(40);
        assert!(held.try_grow(60) && !held.try_grow(1));
    }

    proptest! {
        #[test]
        fn the_whole_is_the_sum_of_its_parts_and_within_its_bound(
            steps in prop::collection::vec((0usize..3, 0usize..60, any::<bool>()), 0..60)
        ) {
            let whole = Budget::new("whole", 100);
            let parts = [whole.part("a", 50), whole.part("b", 80), whole.part("c", 100)];
            let mut held: Vec<Reservation> = Vec::new();
            for (part, bytes, free) in steps {
                if free && !held.is_empty() {
                    drop(held.swap_remove(bytes % held.len()));
                }
                held.extend(parts[part].try_reserve(bytes));
                prop_assert_eq!(whole.used_bytes(), held.iter().map(Reservation::bytes).sum::<usize>());
                prop_assert_eq!(whole.used_bytes(), parts.iter().map(Budget::used_bytes).sum::<usize>());
                prop_assert!(whole.used_bytes() <= 100 && parts.iter().all(|p| p.used_bytes() <= p.max_bytes()));
            }
            held.clear();
            prop_assert_eq!(whole.used_bytes(), 0);
        }
    }
}
