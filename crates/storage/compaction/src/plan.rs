//! Decides which blocks are merged, as a pure function of the list of blocks.
//!
//! Each range divides time into windows. A block belongs to the window of its first profile. When a window is over, its
//! blocks of lower levels are merged into one block of the level of the range, starting with the shortest range. So
//! each profile is rewritten once per range. The current window is compacted only if it has very many blocks.
//!
//! A large tenant is also sorted by service on the way, as in a distribution sort with one pass for each level. A job
//! has a bounded size, reads its sources whole, and cuts its result into narrower shards than they have. The jobs of the
//! next level each take one of these shards. The blocks of a window are divided into `groups` by shard, and each group
//! into `batches` by size; `shards` chooses the cuts.

#[cfg(test)]
mod fleet_tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Ulid};
use flamestore_model::TimeRange;

use crate::batches::{batches, first_ingester};
use crate::groups::{groups, join_neighbours};
use crate::merge::memory::reader_bytes;
use crate::shards::{self, Cuts};
use crate::split::{BlockLimits, bytes};
use crate::window::Window;

/// Number of flushed blocks from which the current window is compacted too.
pub const MAX_OPEN_BLOCKS: usize = 12;
/// Maximum number of blocks of one job. Each needs open readers and a table of stacks.
pub const MAX_SOURCES: usize = 128;

/// Memory of an open source in addition to pages: the footers of its files, and small files.
const SOURCE_BYTES: u64 = 256 << 10;
/// The first compaction of a window with more than two full blocks has a multiple of this many jobs, so that several
/// compactors can share it evenly.
const SPREAD_JOBS: u64 = 4;

#[derive(Debug, Clone)]
pub struct PlanConfig {
    /// The lengths of the windows. Each should be a multiple of the previous one.
    pub ranges: Vec<Duration>,
    /// Time after the end of a window until all its blocks are expected to exist.
    pub settle: Duration,
    /// Maximum memory of a job. Reading its sources takes at most half of it, as estimated by [`memory`]. So it limits
    /// how many blocks are merged at once, but never prevents a merge.
    pub max_memory_bytes: u64,
    pub limits: BlockLimits,
}

impl PlanConfig {
    pub(crate) fn last_level(&self) -> u32 {
        u32::try_from(self.ranges.len()).unwrap_or(u32::MAX)
    }
}

/// A merge of blocks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Job {
    /// Level of the new blocks.
    pub level: u32,
    /// Sorted by the time of the first profile. A single source is split, or rewritten without its deleted profiles.
    pub sources: Vec<Meta>,
    /// The services at which the result is divided, whatever its size.
    pub cuts: Vec<String>,
    pub limits: BlockLimits,
}

impl Job {
    /// The id of the job. It depends only on the sources and the level, so all compactors get the same id.
    pub fn id(&self) -> Ulid {
        let sources: BTreeSet<Ulid> = self.sources.iter().map(|s| s.ulid).collect();
        let start = sources.first().map_or(0, |id| id.unix_ms());
        let sources: Vec<u8> = sources.iter().flat_map(|id| id.0.to_be_bytes()).collect();
        block_id(start, &[b"job", &self.level.to_le_bytes(), &sources])
    }

    /// The total size of the sources.
    pub fn bytes(&self) -> u64 {
        bytes(&Vec::from_iter(&self.sources))
    }
}

/// Returns the jobs that can run now, most urgent first. Each block is in at most one job. `blocks` must not include
/// quarantined blocks. Blocks in `rewrite` have deleted profiles. They are rewritten alone if no other job
/// includes them. The jobs are final only if none of their sources is [brief](Meta::is_brief).
pub fn plan(blocks: &[Meta], rewrite: &BTreeSet<Ulid>, now_ms: i64, config: &PlanConfig) -> Vec<Job> {
    let mut jobs = Vec::new();
    let mut taken = BTreeSet::new();
    let mut cuts = Cuts::of(blocks, config);
    let last_level = config.last_level();
    let limits = config.limits;
    for block in blocks.iter().filter(|block| limits.spans_days(block)) {
        taken.insert(block.ulid);
        jobs.push(Job { level: 1, sources: vec![block.clone()], cuts: Vec::new(), limits });
    }
    // Its parts belong to any of the windows that it spans, so these wait.
    let waiting = disjoint(jobs.iter().flat_map(|job| &job.sources).map(Meta::range).collect());
    for (level, range) in (1u32..).zip(&config.ranges) {
        let mut windows: BTreeMap<Window, Vec<&Meta>> = BTreeMap::new();
        for block in blocks.iter().filter(|block| block.level <= level && block.level < last_level) {
            windows.entry(Window::of(block, *range)).or_default().push(block);
        }
        for (window, all) in windows {
            let members: Vec<&Meta> = all.iter().copied().filter(|block| block.level < level).collect();
            // A window waits for the jobs of shorter ranges in it. Otherwise their results would become a second block
            // later.
            let waits = |block: &&Meta| taken.contains(&block.ulid) || (level > 1 && overlaps(&waiting, block.range()));
            let is_over = window.over_at(config.settle) <= now_ms.saturating_mul(1_000_000);
            let is_due = is_over || (level == 1 && is_crowded(&members, limits));
            if !is_due || members.iter().any(waits) {
                continue;
            }
            // Once some jobs are done, dividing the rest again would only make the jobs smaller.
            let is_spread = level == 1 && members.len() == all.len() && bytes(&members) / 2 > limits.max_bytes;
            let mut groups = groups(members, config);
            if level == last_level {
                groups = join_neighbours(groups, config);
            }
            for group in groups {
                let mut batches = batches(group.clone(), if is_spread { SPREAD_JOBS } else { 1 }, config);
                batches.retain(|batch| is_worth_a_job(batch, limits));
                let has_cuts = level < last_level && !batches.is_empty();
                let of_group = if has_cuts { cuts.for_group(&group, level, batches.len()) } else { Vec::new() };
                for batch in batches {
                    taken.extend(batch.iter().map(|block| block.ulid));
                    let cuts = shards::for_batch(&of_group, &batch, limits);
                    jobs.push(Job { level, sources: batch.into_iter().cloned().collect(), cuts, limits });
                }
            }
        }
    }
    let free = || blocks.iter().filter(|block| !taken.contains(&block.ulid));
    // Earlier versions have written blocks of any size. They are split one at a time, the newest first.
    let oversized = free().filter(|block| is_oversized(block, config)).max_by_key(|block| block.max_time_nanos);
    let needs_rewrite = |block: &&Meta| rewrite.contains(&block.ulid);
    for block in free().filter(needs_rewrite).chain(oversized.filter(|block| !needs_rewrite(block))) {
        // Only blocks of level 1 and higher can replace others.
        jobs.push(Job { level: block.level.max(1), sources: vec![block.clone()], cuts: Vec::new(), limits });
    }
    jobs
}

/// Returns whether the flushed blocks of a window are merged before it is over. They are if one ingester has very many,
/// or if they are very many and small. A large fleet always has many blocks, but each service is only in a few of them.
fn is_crowded(flushed: &[&Meta], limits: BlockLimits) -> bool {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for block in flushed {
        *counts.entry(first_ingester(block)).or_default() += 1;
    }
    let are_many_and_small = flushed.len() >= MAX_OPEN_BLOCKS && bytes(flushed) <= limits.max_bytes;
    are_many_and_small || counts.values().any(|count| *count >= MAX_OPEN_BLOCKS)
}

/// A single block waits for the next level, unless it is a flushed one that is too large.
fn is_worth_a_job(batch: &[&Meta], limits: BlockLimits) -> bool {
    match batch {
        [only] => only.level == 0 && only.stats.bytes > limits.max_bytes,
        _ => true,
    }
}

/// Returns the same times as sorted ranges that do not overlap.
fn disjoint(mut ranges: Vec<TimeRange>) -> Vec<TimeRange> {
    ranges.sort_by_key(|range| range.from_nanos);
    let mut joined: Vec<TimeRange> = Vec::new();
    for range in ranges {
        match joined.last_mut().filter(|last| last.overlaps(range)) {
            Some(last) => *last = last.span(range),
            None => joined.push(range),
        }
    }
    joined
}

fn overlaps(disjoint: &[TimeRange], range: TimeRange) -> bool {
    let first = disjoint.partition_point(|it| it.to_nanos < range.from_nanos);
    disjoint.get(first).is_some_and(|it| it.overlaps(range))
}

fn is_oversized(block: &Meta, config: &PlanConfig) -> bool {
    let can_be_split = !block.shard.is_one_service() || block.min_time_nanos < block.max_time_nanos;
    block.level > 0 && block.stats.bytes / 2 > config.limits.max_bytes && can_be_split
}

/// Returns the time, in Unix milliseconds, at which [`plan`] can return jobs for the same blocks. Returns `None` if it
/// never will.
pub fn next_due(blocks: &[Meta], now_ms: i64, config: &PlanConfig) -> Option<i64> {
    if !plan(blocks, &BTreeSet::new(), now_ms, config).is_empty() {
        return Some(now_ms);
    }
    let ranges = (1u32..).zip(&config.ranges);
    let ends = ranges.flat_map(|(level, range)| {
        let windows = blocks.iter().filter(move |block| block.level < level).map(|block| Window::of(block, *range));
        windows.map(|window| window.over_at(config.settle).saturating_add(999_999).div_euclid(1_000_000))
    });
    ends.filter(|end| *end > now_ms).min()
}

/// Estimates the memory for reading a source: pages of its largest dataset, and the footers of its files.
pub fn memory(block: &Meta) -> u64 {
    let pages = block.datasets.iter().map(|dataset| reader_bytes(block, &dataset.rows)).max().unwrap_or(0);
    pages + SOURCE_BYTES
}

#[cfg(test)]
mod tests {
    use flamestore_block::Origin;
    use flamestore_block::meta::{DatasetMeta, DatasetRows, Rows};
    use proptest::prelude::*;

    use super::*;

    const HOUR: i64 = 3_600_000;

    fn block(id: u128, level: u32, minute: i64) -> Meta {
        Meta {
            version: 1,
            ulid: Ulid(id),
            tenant: "t".into(),
            min_time_nanos: minute * 60_000_000_000,
            max_time_nanos: (minute + 14) * 60_000_000_000,
            level,
            origin: Origin { ingester: "i".into(), epoch: id as u64 },
            sources: vec![],
            origins: vec![],
            deletions: vec![],
            stats: flamestore_block::meta::BlockStats { series: 1, profiles: 10, samples: 1000, bytes: 5000 },
            datasets: [].into(),
            shard: Default::default(),
            frame_rules: 0,
            files: vec![],
        }
    }

    fn config() -> PlanConfig {
        PlanConfig {
            ranges: [1, 2, 8].map(|h| Duration::from_secs(3600 * h)).to_vec(),
            settle: Duration::from_secs(600),
            max_memory_bytes: 1 << 30,
            limits: BlockLimits::default(),
        }
    }

    fn plan(blocks: &[Meta], now_ms: i64, config: &PlanConfig) -> Vec<Job> {
        super::plan(blocks, &BTreeSet::new(), now_ms, config)
    }

    fn ids(jobs: &[Job]) -> Vec<(u32, Vec<u128>)> {
        jobs.iter().map(|j| (j.level, j.sources.iter().map(|s| s.ulid.0).collect())).collect()
    }

    #[test]
    fn the_id_of_a_job_depends_on_its_blocks_and_level() {
        let job = |level, ids: &[u128]| Job {
            level,
            sources: ids.iter().map(|id| block(*id, 0, 1)).collect(),
            cuts: vec![],
            limits: BlockLimits::default(),
        };
        assert_eq!(job(1, &[1, 2]).id(), job(1, &[2, 1]).id());
        assert_ne!(job(1, &[1, 2]).id(), job(2, &[1, 2]).id());
        assert_ne!(job(1, &[1, 2]).id(), job(1, &[1, 2, 3]).id());
    }

    #[test]
    fn a_window_is_compacted_when_it_is_over() {
        let blocks: Vec<Meta> = (0..8).map(|i| block(i + 1, 0, i as i64 * 15)).collect();
        assert_eq!(plan(&blocks, HOUR, &config()), []);
        let settled = HOUR + 600_000;
        assert_eq!(ids(&plan(&blocks, settled, &config())), [(1, vec![1, 2, 3, 4])]);
        assert_eq!(ids(&plan(&blocks, 3 * HOUR, &config())), [(1, vec![1, 2, 3, 4]), (1, vec![5, 6, 7, 8])]);
    }

    #[test]
    fn the_next_job_is_due_when_it_is_said_to_be() {
        let mut blocks: Vec<Meta> = (0..3).map(|i| block(i + 1, 0, i as i64 * 15)).collect();
        let mut now = 0;
        let mut due = Vec::new();
        while let Some(next) = next_due(&blocks, now, &config()) {
            assert!(next > now && plan(&blocks, next - 1, &config()).is_empty());
            now = next;
            if let Some(job) = plan(&blocks, now, &config()).pop() {
                blocks = vec![Meta { level: job.level, ..job.sources[0].clone() }, block(10 + now as u128, 0, 70)];
                due.push(now);
            }
            if due.len() == 2 {
                break;
            }
        }
        assert_eq!(due, [HOUR + 600_000, 2 * HOUR + 600_000]);
    }

    #[test]
    fn each_range_merges_the_results_of_the_previous_one() {
        let blocks = [block(1, 1, 0), block(2, 1, 60), block(3, 0, 65), block(4, 2, 120)];
        assert_eq!(ids(&plan(&blocks, 10 * HOUR, &config())), [(2, vec![1, 2, 3])], "one alone is no job of level 1");
        let blocks = [block(1, 2, 0), block(2, 2, 120), block(3, 1, 240), block(4, 3, 480)];
        assert_eq!(ids(&plan(&blocks, 10 * HOUR, &config())), [(3, vec![1, 2, 3])]);
    }

    #[test]
    fn a_month_becomes_one_block_per_day_with_one_rewrite_per_range() {
        const DAYS: i64 = 30;
        let config = PlanConfig { ranges: [1, 6, 24].map(|h| Duration::from_secs(3600 * h)).to_vec(), ..config() };
        let mut blocks = Vec::new();
        let mut next = 0;
        let mut written = BTreeMap::new();
        for quarter in 0..DAYS * 96 + 4 {
            for job in plan(&blocks, quarter * 900_000 + 600_000, &config) {
                let of = |block: &Meta| job.sources.iter().any(|s| s.ulid == block.ulid);
                let profiles: u64 = job.sources.iter().map(|s| s.stats.profiles).sum();
                *written.entry(job.level).or_insert(0) += profiles;
                next += 1;
                let mut made = Meta { level: job.level, ulid: Ulid(next), ..job.sources[0].clone() };
                made.stats.profiles = profiles;
                blocks.retain(|block| !of(block));
                blocks.push(made);
            }
            if quarter < DAYS * 96 {
                next += 1;
                blocks.push(block(next, 0, quarter * 15));
            }
        }
        assert_eq!((blocks.len() as i64, blocks.iter().all(|b| b.level == 3)), (DAYS, true));
        let all = 10 * 96 * DAYS as u64;
        assert_eq!(written, BTreeMap::from([(1, all), (2, all), (3, all)]));
    }

    #[test]
    fn a_flushed_block_of_many_days_is_divided_before_these_days_are_merged() {
        let config = PlanConfig {
            limits: BlockLimits { day_nanos: 8 * HOUR * 1_000_000, ..BlockLimits::default() },
            ..config()
        };
        let imported = Meta { max_time_nanos: 9 * HOUR * 1_000_000, ..block(1, 0, 0) };
        let blocks = [imported, block(2, 1, 120), block(3, 1, 180), block(4, 1, 600), block(5, 1, 660)];
        assert_eq!(ids(&plan(&blocks, 20 * HOUR, &config)), [(1, vec![1]), (2, vec![4, 5])]);
    }

    #[test]
    fn very_many_blocks_are_compacted_before_their_window_ends() {
        let blocks: Vec<Meta> = (0..MAX_OPEN_BLOCKS as u128).map(|i| block(i + 1, 0, 1)).collect();
        assert_eq!(plan(&blocks[1..], 60_000, &config()), []);
        assert_eq!(plan(&blocks, 60_000, &config()).len(), 1);
    }

    fn limited(max_bytes: u64) -> PlanConfig {
        PlanConfig { limits: BlockLimits { max_bytes, ..BlockLimits::default() }, ..config() }
    }

    fn of_shard(id: u128, level: u32, minute: i64, from: &str, until: &str) -> Meta {
        let until = (!until.is_empty()).then(|| until.to_owned());
        Meta { shard: flamestore_block::Shard { from: from.into(), until }, ..block(id, level, minute) }
    }

    #[test]
    fn large_blocks_of_many_ingesters_wait_for_the_end_of_their_window() {
        let flushed = |ingesters: u128| {
            let origin = |id: u128| Origin { ingester: format!("i{}", id % ingesters), epoch: id as u64 };
            Vec::from_iter((0..MAX_OPEN_BLOCKS as u128).map(|id| Meta { origin: origin(id), ..block(id, 0, 1) }))
        };
        assert_eq!(plan(&flushed(4), 60_000, &limited(20_000)), []);
        assert_eq!(plan(&flushed(4), 60_000, &limited(60_000)).len(), 1);
        assert_eq!(plan(&flushed(1), 60_000, &limited(20_000)).len(), 1);
        let by_ingester = [[0, 4, 8], [1, 5, 9], [2, 6, 10], [3, 7, 11]].map(|ids| (1, ids.to_vec()));
        assert_eq!(ids(&plan(&flushed(4), 2 * HOUR, &limited(20_000))), by_ingester);
    }

    #[test]
    fn a_wide_shard_takes_those_inside_it_unless_they_are_too_much() {
        let narrow = |id: u128| {
            let (from, until) = [("", "g"), ("g", "p"), ("p", "")][id as usize % 3];
            of_shard(id, 1, 0, from, until)
        };
        let blocks = Vec::from_iter((0..6).map(narrow).chain([block(6, 0, 60)]));
        assert_eq!(ids(&plan(&blocks, 3 * HOUR, &limited(5000))), [(2, vec![0, 1, 2, 3, 4, 5, 6])]);
        let blocks = Vec::from_iter((0..9).map(narrow).chain([block(9, 0, 60)]));
        let apart = [(2, vec![0, 3, 6]), (2, vec![1, 4, 7]), (2, vec![2, 5, 8])];
        assert_eq!(ids(&plan(&blocks, 3 * HOUR, &limited(5000))), apart);
    }

    #[test]
    fn the_last_level_joins_neighbours_but_not_across_a_gap() {
        let shards = [("", "c"), ("c", "g"), ("e", "k"), ("p", "t"), ("t", "")];
        let blocks = Vec::from_iter((0..).zip(shards).map(|(id, (from, until))| of_shard(id, 2, 0, from, until)));
        assert_eq!(ids(&plan(&blocks, 9 * HOUR, &limited(5000))), [(3, vec![0, 1, 2]), (3, vec![3, 4])]);
    }

    #[test]
    fn the_memory_budget_limits_the_size_of_jobs() {
        let blocks: Vec<Meta> = (0..10).map(|i| block(i + 1, 0, i as i64)).collect();
        let config = PlanConfig { max_memory_bytes: 6 * memory(&blocks[0]), ..config() };
        let jobs = plan(&blocks, 9 * HOUR, &config);
        assert_eq!(Vec::from_iter(jobs.iter().map(|job| job.sources.len())), [3, 2, 3, 2]);
        let config = PlanConfig { max_memory_bytes: 1, ..config };
        let jobs = plan(&blocks, 9 * HOUR, &config);
        assert!(jobs.iter().all(|j| j.sources.len() == 2), "no block is too large: {:?}", ids(&jobs));
        assert_eq!(jobs.len(), 5);
    }

    #[test]
    fn only_the_blocks_of_a_large_service_stay_apart() {
        let with = |id: u128, services: &[(&str, u64)]| {
            let dataset = |(name, nodes): &(&str, u64)| {
                let rows = DatasetRows {
                    stacktraces: Rows { first: 0, count: *nodes },
                    fn_tree: Rows { first: 0, count: *nodes },
                    ..DatasetRows::default()
                };
                DatasetMeta { service_name: (*name).into(), rows, ..DatasetMeta::default() }
            };
            Meta { datasets: services.iter().map(dataset).collect(), ..block(id, 0, id as i64) }
        };
        let config = PlanConfig { limits: BlockLimits { max_service_nodes: 62, ..BlockLimits::default() }, ..config() };
        let sizes = [(1, 10), (2, 10), (3, 25), (4, 30), (5, 1)];
        let alone = sizes.map(|(id, nodes)| with(id, &[("a", nodes)]));
        assert_eq!(ids(&plan(&alone, 9 * HOUR, &config)), [(1, vec![1, 2]), (1, vec![4, 5])]);
        let mut mixed = sizes.map(|(id, nodes)| with(id, &[("a", nodes), ("b", 1)])).to_vec();
        mixed.push(Meta { shard: flamestore_block::Shard::only("a"), ..with(6, &[("a", 30)]) });
        assert_eq!(ids(&plan(&mixed, 9 * HOUR, &config)), [(1, vec![1, 2, 3, 4, 5])]);
    }

    #[test]
    fn a_block_with_deleted_profiles_is_rewritten_alone_or_merged() {
        let blocks = [block(1, 0, 0), block(2, 0, 15), block(3, 2, 300)];
        let rewrite = BTreeSet::from([Ulid(2), Ulid(3), Ulid(9)]);
        let jobs = |now| ids(&super::plan(&blocks, &rewrite, now, &config()));
        assert_eq!(jobs(0), [(1, vec![2]), (2, vec![3])]);
        assert_eq!(jobs(3 * HOUR), [(1, vec![1, 2]), (2, vec![3])]);
    }

    proptest! {
        #[test]
        fn jobs_are_disjoint_and_compaction_terminates(
            starts in prop::collection::vec((0u32..3, 0i64..3000), 0..60),
        ) {
            let mut blocks: Vec<Meta> =
                starts.iter().enumerate().map(|(i, (level, minute))| block(i as u128 + 1, *level, *minute)).collect();
            let mut next = 1000;
            for _ in 0..20 {
                let jobs = plan(&blocks, 1000 * HOUR, &config());
                let mut seen = std::collections::BTreeSet::new();
                for job in &jobs {
                    prop_assert!(job.sources.len() > 1);
                    for s in &job.sources {
                        prop_assert!(seen.insert(s.ulid) && s.level < job.level);
                    }
                    next += 1;
                    let mut made = block(next, job.level, 0);
                    made.min_time_nanos = job.sources.iter().map(|s| s.min_time_nanos).min().unwrap();
                    blocks.push(made);
                }
                blocks.retain(|b| !seen.contains(&b.ulid));
                if jobs.is_empty() {
                    return Ok(());
                }
            }
            prop_assert!(false, "never done");
        }
    }
}
