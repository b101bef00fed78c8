//! Chooses the names at which the levels before the last one divide a large tenant.
//!
//! The next level merges the blocks of one shard, from several jobs and windows. So all jobs of a level in one day use
//! the same names. These are read from the blocks of that day, and further ones are added where a shard has grown too
//! large. Each day starts without any.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound::{Excluded, Included, Unbounded};
use std::time::Duration;

use flamestore_block::Meta;

use crate::plan::PlanConfig;
use crate::split::{BlockLimits, bytes, even_cuts, sizes, span};
use crate::window::Window;

/// Shards are sized for blocks of this fraction of a full one. Smaller blocks would be more, and larger ones would
/// leave too much of the sorting to the last level.
const USUAL_FRACTION: u64 = 4;
/// A job is not cut into blocks that have less than this fraction of a full one on average.
const SMALLEST_FRACTION: u64 = 32;
/// A job is not cut into more blocks than this for each of its sources.
const MAX_BLOCKS_PER_SOURCE: usize = 3;

/// The first service of each shard but the first, by the window of the longest range and by level.
pub(crate) struct Cuts {
    names: BTreeMap<(Window, u32), BTreeSet<String>>,
    longest: Duration,
    limits: BlockLimits,
}

impl Cuts {
    pub(crate) fn of(blocks: &[Meta], config: &PlanConfig) -> Self {
        let longest = config.ranges.last().copied().unwrap_or_default();
        let mut names: BTreeMap<_, BTreeSet<String>> = BTreeMap::new();
        for block in blocks.iter().filter(|block| block.level < config.last_level() && block.shard.is_range()) {
            let ends = [&block.shard.from].into_iter().chain(&block.shard.until);
            let of_level = names.entry((Window::of(block, longest), block.level)).or_default();
            of_level.extend(ends.filter(|name| !name.is_empty()).cloned());
        }
        Cuts { names, longest, limits: config.limits }
    }

    /// Returns the names for a group of blocks that is merged in so many jobs. Later groups get the same ones.
    pub(crate) fn for_group(&mut self, group: &[&Meta], level: u32, jobs: usize) -> Vec<String> {
        let day = Window::of(group[0], self.longest);
        let shard = span(group);
        let known = self.names.entry((day, level)).or_default();
        let inside = known.range::<str, _>((Excluded(&*shard.from), Unbounded)).take_while(|name| shard.has(name));
        let mut cuts: Vec<String> = inside.cloned().collect();

        let full_bytes = self.limits.max_bytes.saturating_mul(jobs as u64);
        let usual_bytes = full_bytes / USUAL_FRACTION;
        // A service that is larger than a block leaves its shard anyway.
        let services = sizes(group.iter().copied()).into_iter().map(|(name, size)| (name, size.bytes));
        let services: Vec<(&str, u64)> = services.filter(|(_, bytes)| *bytes <= full_bytes).collect();
        let shard_of = |service: &str| cuts.partition_point(|cut| **cut <= *service);
        let mut added = Vec::new();
        for of_shard in services.chunk_by(|a, b| shard_of(a.0) == shard_of(b.0)) {
            if of_shard.iter().map(|(_, bytes)| *bytes).fold(0, u64::saturating_add) / 2 > usual_bytes {
                added.extend(self.aligned(day, level, of_shard[0].0, &even_cuts(of_shard, usual_bytes)));
            }
        }
        self.names.entry((day, level)).or_default().extend(added.iter().cloned());
        cuts.extend(added);
        cuts.sort();
        cuts
    }

    /// Moves each cut down to the nearest one of a higher level, unless that would pass the cut before it or the service
    /// `first`. The earlier windows of the day have only these names left.
    fn aligned(&self, day: Window, level: u32, first: &str, cuts: &[String]) -> Vec<String> {
        let higher = self.names.range((day, level + 1)..=(day, u32::MAX)).map(|(_, names)| names);
        let before = [first].into_iter().chain(cuts.iter().map(String::as_str));
        let align = |(before, cut): (&str, &String)| {
            let between = (Excluded(before), Included(cut.as_str()));
            let nearest = higher.clone().find_map(|names| names.range::<str, _>(between).next_back());
            nearest.unwrap_or(cut).clone()
        };
        before.zip(cuts).map(align).collect()
    }
}

/// Returns the cuts of a group that one of its jobs makes. A small job, as for a late flush, makes only every second,
/// fourth or eighth one, and so on. The shards of jobs that know the same cuts then lie inside each other.
pub(crate) fn for_batch(cuts: &[String], batch: &[&Meta], limits: BlockLimits) -> Vec<String> {
    let by_size = bytes(batch) / (limits.max_bytes / SMALLEST_FRACTION).max(1);
    let max_blocks = usize::try_from(by_size).unwrap_or(usize::MAX).min(MAX_BLOCKS_PER_SOURCE * batch.len());
    let step = (cuts.len() + 1).div_ceil(max_blocks.max(1)).next_power_of_two();
    cuts.iter().skip(step - 1).step_by(step).cloned().collect()
}
