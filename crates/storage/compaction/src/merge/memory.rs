//! Counts the memory of a merge, to decide when large tables are written to disk.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed};

use flamestore_block::Meta;
use flamestore_block::meta::DatasetRows;
use flamestore_memory::Reservation;
use flamestore_model::Fault;
use parking_lot::Mutex;

/// Maximum number of rows of a page. A reader keeps one page per column, both compressed and decoded.
const PAGE_ROWS: u64 = 64 << 10;
/// Maximum number of rows of series, profiles and names that are decoded at once.
const PORTION_ROWS: u64 = 16 << 10;

/// Factor for uncounted memory, because encoders and decoders need as much memory as the counted tables.
const HELD_PER_COUNTED: usize = 2;

/// The memory counter of one merge. It is cheap to clone.
#[derive(Debug, Clone)]
pub(crate) struct Memory {
    counts: Arc<Counts>,
}

#[derive(Debug)]
struct Counts {
    budget: usize,
    certain: usize,
    /// Reservation in the memory budget of the process.
    reserved: Mutex<Reservation>,
    now: AtomicUsize,
    peak: AtomicUsize,
    cancel: AtomicBool,
}

impl Memory {
    /// Creates a counter with a limit of `max_bytes`. `reserved` is the minimum that the merge needs.
    pub(crate) fn of(max_bytes: u64, reserved: Reservation) -> Self {
        let budget = usize::try_from(max_bytes).unwrap_or(usize::MAX);
        let counts = Counts {
            budget,
            certain: reserved.bytes(),
            reserved: Mutex::new(reserved),
            now: AtomicUsize::new(0),
            peak: AtomicUsize::new(0),
            cancel: AtomicBool::new(false),
        };
        Memory { counts: Arc::new(counts) }
    }

    /// Counts `bytes` until the result is dropped.
    pub(crate) fn hold(&self, bytes: usize) -> CountedMemory {
        let mut held = CountedMemory { memory: self.clone(), bytes: 0 };
        held.set(bytes);
        held
    }

    /// Returns whether tables should be written to disk. This starts at half of the budget, because the rest is for
    /// data that must stay in memory. Also returns true if other components need the memory.
    pub(crate) fn is_short(&self) -> bool {
        self.counts.now.load(Relaxed) > self.counts.budget / 2 || self.counts.reserved.lock().budget().is_full()
    }

    pub(crate) fn peak(&self) -> u64 {
        self.counts.peak.load(Relaxed) as u64
    }

    /// Cancels the merge.
    pub(crate) fn cancel(&self) {
        self.counts.cancel.store(true, Relaxed);
    }

    /// Fails if the merge was cancelled.
    pub(crate) fn check_cancelled(&self) -> Result<(), Fault> {
        if self.counts.cancel.load(Relaxed) {
            return Err(Fault::unavailable("a compaction was broken off: it is done again"));
        }
        Ok(())
    }
}

/// Counted memory, released on drop.
#[derive(Debug)]
pub(crate) struct CountedMemory {
    memory: Memory,
    bytes: usize,
}

impl CountedMemory {
    /// Changes the counted size.
    pub(crate) fn set(&mut self, bytes: usize) {
        let counts = &self.memory.counts;
        if bytes >= self.bytes {
            let now = counts.now.fetch_add(bytes - self.bytes, Relaxed) + (bytes - self.bytes);
            counts.peak.fetch_max(now, Relaxed);
        } else {
            counts.now.fetch_sub(self.bytes - bytes, Relaxed);
        }
        self.bytes = bytes;
        let mut reserved = counts.reserved.lock();
        reserved.set((counts.now.load(Relaxed) * HELD_PER_COUNTED).max(counts.certain));
    }
}

impl Drop for CountedMemory {
    fn drop(&mut self) {
        self.set(0);
    }
}

/// Maximum memory for reading one table of a dataset: one page of each column, twice. Profiles and samples need
/// that for each place of a series.
pub(crate) fn reader_bytes(block: &Meta, rows: &DatasetRows) -> u64 {
    let pages = |rows: u64, most: u64, width: u64| rows.min(most) * width * 2;
    let trees = pages(rows.stacktraces.count, PAGE_ROWS, 12).max(pages(rows.fn_tree.count, PAGE_ROWS, 8));
    let functions = pages(rows.functions.count, PORTION_ROWS, 100);
    let locations = pages(rows.locations.count, PAGE_ROWS, 24);
    let places = block.places_of_series();
    let profiles =
        pages(rows.samples.count, places * PAGE_ROWS, 16) + pages(rows.profiles.count, places * PORTION_ROWS, 40);
    trees.max(functions).max(locations).max(profiles + pages(rows.series.count, 1 << 8, 600))
}

/// Maximum memory of the pages that a source keeps from one dataset to the next: one page of each column of all tables.
pub(crate) fn kept_page_bytes(block: &Meta) -> u64 {
    let [_, .., last] = &*block.datasets else { return 0 };
    let DatasetRows { series, profiles, samples, stacktraces, fn_tree, locations, functions, .. } = last.rows;
    let tables = [
        (series, PORTION_ROWS, 120),
        (profiles, PORTION_ROWS, 40),
        (samples, PAGE_ROWS, 16),
        (stacktraces, PAGE_ROWS, 12),
        (fn_tree, PAGE_ROWS, 8),
        (locations, PAGE_ROWS, 24),
        (functions, PORTION_ROWS, 100),
    ];
    tables
        .into_iter()
        .map(|(rows, page_rows, width)| rows.first.saturating_add(rows.count).min(page_rows) * width)
        .sum()
}

#[cfg(test)]
mod tests {
    use flamestore_memory::Budget;

    use super::*;

    #[test]
    fn the_peak_is_the_maximum_of_concurrent_memory() {
        let budget = Budget::new("whole", 200);
        let memory = Memory::of(100, budget.try_reserve(30).unwrap());
        let mut a = memory.hold(40);
        assert!(!memory.is_short());
        let b = memory.hold(20);
        assert!(memory.is_short());
        a.set(10);
        drop(b);
        a.set(30);
        drop(a);
        assert_eq!((memory.peak(), memory.is_short(), budget.used_bytes()), (60, false, 30));
        let _c = memory.hold(45);
        assert_eq!((memory.is_short(), budget.used_bytes()), (false, 90));
        let _others = budget.count(110);
        assert!(memory.is_short());
    }
}
