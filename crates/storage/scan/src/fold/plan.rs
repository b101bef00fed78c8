//! Divides the runs of a query into reads that fit into memory.
//!
//! The rows of an instance wait until all its series are read. A page has whole series, so reads are cut between blocks and
//! between instances, where they share few pages.

use std::collections::BTreeMap;

use flamestore_block::read::batches_of;
use flamestore_flamegraph::quantity::{Fold, SeriesPlace};
use flamestore_model::TimeRange;
use foldhash::HashMap;

use super::read::Unread;

/// Sorted by block and row.
pub(super) type Runs = Vec<Unread<SeriesPlace>>;

/// Sizes are estimates, for the rows in `range`.
#[derive(Clone, Copy)]
pub(super) struct ReadPlan {
    pub(super) range: TimeRange,
    pub(super) max_bytes: usize,
}

impl ReadPlan {
    /// Divides the instances so that the last minutes of each part fit into memory. Usually there is one part.
    pub(super) fn by_carried_rows(self, runs: Runs, carried_nanos: i64) -> Vec<Runs> {
        let share = (carried_nanos as f64 / self.times(&runs).nanos().max(1) as f64).min(1.0);
        let bytes = self
            .bytes_by_instance(&runs)
            .into_iter()
            .map(|(instance, bytes)| (instance, (bytes as f64 * share) as usize));
        divide_instances(runs, bytes, self.max_bytes)
    }

    /// Divides the blocks into periods. Blocks that overlap much stay together, because their instances would wait. An hour of
    /// a block that is sorted by hour counts as a block.
    pub(super) fn by_blocks(self, runs: Runs) -> Vec<Runs> {
        let mut lengths = Vec::new();
        // The times and the sizes of the blocks of the last period.
        let mut period = Vec::<(TimeRange, usize)>::new();
        for of_block in runs.chunk_by(|a, b| (a.block, a.run.hour) == (b.block, b.run.hour)) {
            let times = self.times(of_block);
            let bytes = self.bytes(of_block);
            let is_full = period.iter().map(|(_, bytes)| bytes).sum::<usize>() + bytes > self.max_bytes;
            let later = TimeRange { to_nanos: i64::MAX, ..times };
            let waiting: f64 = period.iter().map(|(times, bytes)| *bytes as f64 * times.share_in(later)).sum();
            match lengths.last_mut() {
                Some(length) if !is_full || waiting > self.max_bytes as f64 / 2.0 => *length += of_block.len(),
                _ => {
                    lengths.push(of_block.len());
                    period.clear();
                }
            }
            period.push((times, bytes));
        }
        let mut runs = runs.into_iter();
        lengths.into_iter().map(|length| runs.by_ref().take(length).collect()).collect()
    }

    /// Divides the instances of a period. One that does not fit is alone.
    pub(super) fn by_instances(self, runs: Runs) -> Vec<Runs> {
        let bytes = self.bytes_by_instance(&runs);
        divide_instances(runs, bytes, self.max_bytes)
    }

    /// Returns the time up to which the next read of some runs fits into memory. That is not all of them only for an instance
    /// that is too large, such as hundreds of processes with equal labels. Each read continues where the last one ended.
    pub(super) fn next_until(self, runs: &Runs) -> i64 {
        let share = self.max_bytes as f64 / self.bytes(runs) as f64;
        let times = self.times(runs);
        if share >= 1.0 {
            i64::MAX
        } else {
            times.from_nanos.saturating_add((times.nanos().max(1) as f64 * share) as i64)
        }
    }

    pub(super) fn bytes(self, runs: &[Unread<SeriesPlace>]) -> usize {
        self.bytes_by_instance(runs).values().sum()
    }

    /// Assumes that the longest series of an instance in a block or in its hour has all its profiles.
    fn bytes_by_instance(self, runs: &[Unread<SeriesPlace>]) -> BTreeMap<u32, usize> {
        let mut bytes = BTreeMap::new();
        let mut profiles = HashMap::<_, usize>::default();
        for unread in runs {
            let rows = unread.run.rows_within(self.range) as usize;
            let known = profiles.entry((origin_of(unread), unread.run.hour)).or_default();
            let new_profiles = rows.saturating_sub(*known);
            *known += new_profiles;
            *bytes.entry(unread.target.instance).or_default() +=
                rows * Fold::ROW_BYTES + new_profiles * Fold::PROFILE_BYTES;
        }
        bytes
    }

    fn times(self, runs: &[Unread<SeriesPlace>]) -> TimeRange {
        runs.iter().map(|unread| unread.run.range).reduce(TimeRange::span).unwrap_or(self.range).cut(self.range)
    }
}

/// Identifies the block of a run, and its instance in that block.
pub(super) fn origin_of(unread: &Unread<SeriesPlace>) -> u64 {
    u64::from(unread.block) << 32 | unread.run.instance.map_or(0, |instance| u64::from(instance.id))
}

/// `bytes` has the size of each instance, in their order.
fn divide_instances(runs: Runs, bytes: impl IntoIterator<Item = (u32, usize)>, max_bytes: usize) -> Vec<Runs> {
    let batches = batches_of(max_bytes as u64, bytes, |(_, bytes)| *bytes as u64);
    let mut parts: Vec<Runs> = batches.iter().map(|_| Vec::new()).collect();
    for unread in runs {
        parts[batches.partition_point(|batch| batch[0].0 <= unread.target.instance) - 1].push(unread);
    }
    parts
}
