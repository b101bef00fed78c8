//! Divides a group of blocks into batches, each of which is the sources of one job.
//!
//! An ingester keeps its services from flush to flush. So batches are formed by ingester: a job then has all profiles
//! of its services, and writes their symbols once. The batches must be about equal, because all are cut at the same names.

use flamestore_block::{Meta, Origin};

use crate::merge::memory::kept_page_bytes;
use crate::plan::{MAX_SOURCES, PlanConfig, memory};
use crate::split::{Size, sizes};

/// The load of a job that reaches its limit of bytes, memory or sources.
pub(crate) const FULL_LOAD: u64 = 1 << 20;
/// Memory for pages that are kept between services does not reduce a job to fewer blocks than this.
const MIN_SOURCES: u64 = 6;

/// Returns the share of one job that these sources take. Any two fit into a job.
pub(crate) fn load(blocks: &[&Meta], config: &PlanConfig) -> u64 {
    let budget = config.max_memory_bytes / 2;
    let share = |part: u64, whole: u64| part.saturating_mul(FULL_LOAD) / whole.max(1);
    let of_block = |block: &&Meta| {
        // A merge is slower if it cannot keep pages, but that is better than merging very few blocks.
        let needs = memory(block);
        let needs = needs.max(needs.saturating_add(kept_page_bytes(block)).min(budget / MIN_SOURCES));
        let largest = share(needs, budget).max(share(block.stats.bytes, config.limits.max_job_bytes()));
        largest.clamp(FULL_LOAD / MAX_SOURCES as u64, FULL_LOAD / 2)
    };
    blocks.iter().map(of_block).sum()
}

/// The first ingester, by name, that has flushed profiles of a block. A split passes it on to all its blocks.
pub(crate) fn first_ingester(block: &Meta) -> &str {
    block.origins().iter().map(Origin::flushed_by).find(|name| !name.is_empty()).unwrap_or_default()
}

/// Returns batches that fit the limits of a job, each sorted by time. Their number is a multiple of `multiple_of` if
/// the sizes of the ingesters allow it.
pub(crate) fn batches<'a>(mut group: Vec<&'a Meta>, multiple_of: u64, config: &PlanConfig) -> Vec<Vec<&'a Meta>> {
    group.sort_by_key(|block| (block.min_time_nanos, block.ulid));
    // The merge could only divide a single service by time again.
    let is_one_service = sizes(group.iter().copied()).len() == 1;
    let units = if is_one_service { group.chunks(1).collect() } else { by_ingester(&mut group, config) };

    let mut load_left: u64 = units.iter().map(|unit| load(unit, config)).sum();
    let mut batches_left = load_left.div_ceil(FULL_LOAD).next_multiple_of(multiple_of);
    let mut batches = Vec::new();
    let mut open = Vec::new();
    let mut open_load = 0;
    let mut open_size = Size::default();
    for unit in units {
        let unit_load = load(unit, config);
        let unit_size = sizes(unit.iter().copied()).into_values().next().unwrap_or_default();
        let equal_load = load_left.div_ceil(batches_left.max(load_left.div_ceil(FULL_LOAD)));
        let has_its_share = open.len() > 1 && open_load + unit_load / 2 > equal_load;
        let is_full =
            open_load + unit_load > FULL_LOAD || (is_one_service && !open_size.plus(unit_size).fits(config.limits));
        if !open.is_empty() && (has_its_share || is_full) {
            batches.push(std::mem::take(&mut open));
            load_left -= open_load;
            batches_left = batches_left.saturating_sub(1);
            open_load = 0;
            open_size = Size::default();
        }
        open.extend_from_slice(unit);
        open_load += unit_load;
        open_size = open_size.plus(unit_size);
    }
    batches.push(open);
    for batch in &mut batches {
        batch.sort_by_key(|block| (block.min_time_nanos, block.ulid));
    }
    batches
}

/// Returns the blocks of each ingester together, or one by one if they are too much for a job.
fn by_ingester<'a, 'g>(group: &'g mut [&'a Meta], config: &PlanConfig) -> Vec<&'g [&'a Meta]> {
    group.sort_by_key(|&block| first_ingester(block));
    let runs = group.chunk_by(|a, b| first_ingester(a) == first_ingester(b));
    runs.flat_map(|run| run.chunks(if load(run, config) <= FULL_LOAD { run.len() } else { 1 })).collect()
}
