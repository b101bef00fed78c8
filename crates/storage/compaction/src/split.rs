//! Divides the result of a merge into blocks of bounded size, by ranges of service names. A service that is too large for
//! one block gets blocks of its own, by time. A flushed block with profiles of many days, as from an import, is divided by day.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_block::ulid::block_id;
use flamestore_block::{Meta, Origin, Shard, Ulid, VERSION};
use flamestore_model::TimeRange;

/// The size of a job in full blocks. It bounds the time and the temporary files of a job. Smaller jobs would make fewer
/// shards in each pass, and leave the day of a large fleet less sorted.
const MAX_JOB_BLOCKS: u64 = 8;

/// The limits of a compacted block. The default has none.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockLimits {
    /// The size of a new block is estimated from its sources, so it can be somewhat larger.
    pub max_bytes: u64,
    /// Maximum number of nodes of a service, in its trees of stacks and functions. A query reads all of them together.
    pub max_service_nodes: u64,
    /// Maximum number of profiles of a service for each of its types. If they are sorted by series, a query that reads them
    /// in parts by time decodes all pages for each part.
    pub max_service_profiles: u64,
    /// 24 hours, or the longest range of compactions if that is longer.
    pub day_nanos: i64,
    /// The newest version of the block format that may be written.
    pub max_version: u32,
}

impl Default for BlockLimits {
    fn default() -> Self {
        BlockLimits {
            max_bytes: u64::MAX,
            max_service_nodes: u64::MAX,
            max_service_profiles: u64::MAX,
            day_nanos: i64::MAX,
            max_version: VERSION,
        }
    }
}

impl BlockLimits {
    /// The most bytes of the sources of a job, unless they are only two.
    pub fn max_job_bytes(self) -> u64 {
        self.max_bytes.saturating_mul(MAX_JOB_BLOCKS)
    }

    /// Such a block would be read for all the time that it spans, and would outlast the retention of its first profiles.
    pub(crate) fn spans_days(self, block: &Meta) -> bool {
        block.level == 0 && block.max_time_nanos.saturating_sub(block.min_time_nanos) > self.day_nanos
    }
}

/// The estimated size of a service after a merge.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Size {
    pub(crate) bytes: u64,
    nodes: u64,
    /// For each profile type.
    profiles: u64,
}

impl Size {
    pub(crate) fn plus(self, other: Size) -> Size {
        Size {
            bytes: self.bytes.saturating_add(other.bytes),
            nodes: self.nodes.saturating_add(other.nodes),
            profiles: self.profiles.saturating_add(other.profiles),
        }
    }

    pub(crate) fn fits(self, limits: BlockLimits) -> bool {
        self.bytes <= limits.max_bytes
            && self.nodes <= limits.max_service_nodes
            && self.profiles <= limits.max_service_profiles
    }
}

pub(crate) fn bytes(blocks: &[&Meta]) -> u64 {
    blocks.iter().map(|block| block.stats.bytes).fold(0, u64::saturating_add)
}

/// Returns the narrowest shard that contains those of the blocks.
pub(crate) fn span(blocks: &[&Meta]) -> Shard {
    let from = blocks.iter().map(|block| &block.shard.from).min();
    let ends: Option<Vec<&String>> = blocks.iter().map(|block| block.shard.until.as_ref()).collect();
    Shard { from: from.cloned().unwrap_or_default(), until: ends.and_then(|ends| ends.into_iter().max()).cloned() }
}

/// Returns the origin of a block of a split that is not the last one. It names the first ingester of the sources, by which
/// the next level forms its jobs.
pub(crate) fn origin_of_part<'a>(sources: impl Iterator<Item = &'a Meta>, part: Ulid) -> Option<Origin> {
    let first = sources.flat_map(Meta::origins).min_by_key(|&origin| (origin.flushed_by().is_empty(), origin))?;
    Some(first.split_by(part))
}

pub(crate) fn sizes<'a>(blocks: impl IntoIterator<Item = &'a Meta>) -> BTreeMap<&'a str, Size> {
    let mut sizes: BTreeMap<&str, Size> = BTreeMap::new();
    for block in blocks {
        for (dataset, bytes) in block.datasets.iter().zip(block.merged_bytes()) {
            let nodes = dataset.rows.stacktraces.count.saturating_add(dataset.rows.fn_tree.count);
            let profiles = dataset.rows.profiles.count / dataset.profile_types.len().max(1) as u64;
            let sum = sizes.entry(&dataset.service_name).or_default();
            *sum = sum.plus(Size { bytes, nodes, profiles });
        }
    }
    sizes
}

/// Returns the first service of each range but the first, so that the ranges are equal and have at most about `max_bytes`.
pub(crate) fn even_cuts(services: &[(&str, u64)], max_bytes: u64) -> Vec<String> {
    let total: u128 = services.iter().map(|(_, bytes)| u128::from(*bytes)).sum();
    let ranges = total.div_ceil(u128::from(max_bytes.max(1)));
    let mut cuts = Vec::new();
    let mut before = 0;
    let mut last = None;
    for (service, bytes) in services.iter().filter(|_| ranges > 1) {
        let range = ((before + u128::from(*bytes / 2)) * ranges / total).min(ranges - 1);
        if last.replace(range).is_some_and(|last| last < range) {
            cuts.push((*service).to_owned());
        }
        before += u128::from(*bytes);
    }
    cuts
}

/// A block to write.
#[derive(Clone)]
pub(crate) struct Part {
    pub(crate) ulid: Ulid,
    /// Indexes of its sources, in ascending order.
    pub(crate) sources: Vec<usize>,
    pub(crate) services: BTreeSet<String>,
    pub(crate) shard: Shard,
    /// `None` for all times.
    pub(crate) range: Option<TimeRange>,
}

impl Part {
    fn of_day(&self, day: i64, limits: BlockLimits) -> Option<Part> {
        let from_nanos = day.saturating_mul(limits.day_nanos);
        let all = self.range.unwrap_or(TimeRange::ALL);
        let to_nanos = from_nanos.saturating_add(limits.day_nanos - 1).min(all.to_nanos);
        let range = TimeRange { from_nanos: from_nanos.max(all.from_nanos), to_nanos };
        (range.from_nanos <= range.to_nanos).then(|| Part { range: Some(range), ..self.clone() })
    }
}

/// `id` is the id of a result that is not divided. `cuts` are sorted names at which it is divided whatever its size, and
/// so are the numbers of `days`, unless there are none.
pub(crate) fn parts(
    sources: &[&Meta],
    id: Ulid,
    cuts: &[String],
    days: &BTreeSet<i64>,
    limits: BlockLimits,
) -> Vec<Part> {
    let whole = span(sources);
    let sizes = sizes(sources.iter().copied());
    let mut parts = Vec::new();
    // A single source is divided only for its bytes. Its nodes cannot be reduced by a split.
    let limits = if sources.len() > 1 {
        limits
    } else {
        BlockLimits { max_service_nodes: u64::MAX, max_service_profiles: u64::MAX, ..limits }
    };
    for shard in whole.cut(cuts) {
        let mut others = Vec::new();
        for (service, size) in sizes.iter().filter(|(service, _)| shard.has(service)) {
            match size.fits(limits) {
                true => others.push((*service, size.bytes)),
                false => parts.extend(of_large_service(sources, service, limits)),
            }
        }
        for shard in shard.cut(&even_cuts(&others, limits.max_bytes)) {
            let services = others.iter().filter(|(name, _)| shard.has(name)).map(|(name, _)| (*name).to_owned());
            let services = services.collect();
            let sources = (0..sources.len()).collect();
            parts.push(Part { ulid: id, sources, services, shard, range: None });
        }
    }
    parts.retain(|part| !part.services.is_empty());
    if !days.is_empty() {
        parts = days.iter().flat_map(|day| parts.iter().filter_map(|part| part.of_day(*day, limits))).collect();
    }
    if !matches!(&parts[..], [only] if only.shard == whole) {
        // Compactors with different settings must not write different blocks under one id.
        let by_day = if days.is_empty() { String::new() } else { format!(" {}", limits.day_nanos) };
        let BlockLimits { max_bytes, max_service_nodes, max_service_profiles, .. } = limits;
        let settings = format!("{max_bytes} {max_service_nodes} {max_service_profiles} {cuts:?}{by_day}");
        for (number, part) in (0u64..).zip(&mut parts) {
            part.ulid = block_id(id.unix_ms(), &[&id.0.to_be_bytes(), settings.as_bytes(), &number.to_le_bytes()]);
        }
    }
    parts
}

/// Groups the sources by time, within the limits. A source that alone is far too large is cut into equal times.
fn of_large_service(sources: &[&Meta], service: &str, limits: BlockLimits) -> Vec<Part> {
    let of_source = |(at, source): (usize, &&Meta)| {
        let dataset = source.datasets.iter().find(|dataset| dataset.service_name == service)?;
        Some((dataset.range(), at, *sizes([*source]).get(service)?))
    };
    let mut by_time: Vec<_> = sources.iter().enumerate().filter_map(of_source).collect();
    by_time.sort_by_key(|(range, at, _)| (range.from_nanos, *at));
    let mut runs: Vec<(BTreeSet<usize>, Size, TimeRange)> = Vec::new();
    for (range, at, size) in by_time {
        match runs.last_mut().filter(|(_, sum, _)| sum.plus(size).fits(limits)) {
            Some((run, sum, _)) => {
                run.insert(at);
                *sum = sum.plus(size);
            }
            None => runs.push((BTreeSet::from([at]), size, range)),
        }
    }
    let mut parts = Vec::new();
    for (run, size, range) in runs {
        let part = |range| Part {
            ulid: Ulid(0),
            sources: run.iter().copied().collect(),
            services: BTreeSet::from([service.to_owned()]),
            shard: Shard::only(service),
            range,
        };
        if size.bytes <= limits.max_bytes.saturating_add(limits.max_bytes / 2) {
            parts.push(part(None));
            continue;
        }
        let from = i128::from(range.from_nanos);
        let length = i128::from(range.to_nanos.abs_diff(range.from_nanos)) + 1;
        let count = i128::from(size.bytes.div_ceil(limits.max_bytes.max(1))).min(length);
        let start = |n: i128| from + length * n / count;
        let slice = |n| TimeRange { from_nanos: start(n) as i64, to_nanos: (start(n + 1) - 1) as i64 };
        parts.extend((0..count).map(|n| part(Some(slice(n)))));
    }
    parts
}
