//! Finds the sampling interval of a recording that does not name it, from the times of its samples.

use std::hash::Hash;

use hashbrown::HashMap;

use crate::ingest::DEFAULT_PERIOD_NANOS;

/// Maximum number of threads whose samples are followed, and of distances that are kept.
const MAX_THREADS: usize = 1024;
const MAX_GAPS: usize = 4096;
/// A longer distance between two samples of a thread means that it has waited.
const MAX_GAP_NANOS: i64 = 90_000_000;

/// Distances between consecutive samples of a thread.
#[derive(Default)]
pub(crate) struct Gaps<Thread> {
    last: HashMap<Thread, i64, foldhash::fast::RandomState>,
    gaps: Vec<i64>,
}

impl<Thread: Hash + Eq> Gaps<Thread> {
    pub(crate) fn add_sample(&mut self, thread: Thread, nanos: i64) {
        if self.gaps.len() == MAX_GAPS {
            return;
        }
        if self.last.len() == MAX_THREADS {
            self.last.clear();
        }
        let gap = self.last.insert(thread, nanos).map(|before| nanos.saturating_sub(before));
        self.gaps.extend(gap.filter(|gap| (1..=MAX_GAP_NANOS).contains(gap)));
    }

    /// Returns the time of a sample. That of the request applies unless samples follow each other much faster: a thread
    /// cannot run for longer than the time between them.
    pub(crate) fn period_nanos(&self, requested_nanos: Option<i64>) -> Option<i64> {
        self.usual().filter(|gap| requested_nanos.is_none_or(|nanos| gap + gap / 2 < nanos)).or(requested_nanos)
    }

    /// Returns the mean of the largest group of distances that differ by at most 10 %, if it has a quarter of them.
    /// Other distances are longer, because the thread has waited, or shorter, while perf adjusts its period. Waiting
    /// alone can explain a mean above the default period, so such a group needs three quarters.
    fn usual(&self) -> Option<i64> {
        let mut gaps = self.gaps.clone();
        gaps.sort_unstable();
        let groups = gaps.iter().enumerate().filter_map(|(at, gap)| {
            let end = gaps.partition_point(|other| *other <= gap + gap / 10);
            gaps.get(at..end)
        });
        let group = groups.rev().max_by_key(|group| group.len())?;
        let mean = group.iter().sum::<i64>() / group.len() as i64;
        let quarters = if mean > DEFAULT_PERIOD_NANOS { 3 } else { 1 };
        (group.len() >= 2 && group.len() * 4 >= gaps.len() * quarters).then_some(mean)
    }
}
