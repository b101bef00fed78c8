//! Chooses the names at which the first compaction divides a large tenant.
//!
//! Later compactions merge only blocks with the same shard. So the names are chosen for the size of the longest window, and
//! are kept as long as they fit.

use std::collections::BTreeSet;

use flamestore_block::{Meta, Shard};

use crate::plan::PlanConfig;
use crate::split::{even_cuts, sizes};

/// A window is divided only if it has at least this fraction of a full block. A smaller one may be a single burst.
const MIN_WINDOW_FRACTION: u64 = 16;
/// The rate of profiles is measured over at least this time.
const MIN_MEASURED_NANOS: u64 = 300_000_000_000;
/// Names are chosen again if they give this many times the necessary blocks.
const MAX_EXCESS: usize = 4;

/// The first service of each shard but the first, sorted.
pub(crate) struct Cuts(Vec<String>);

impl Cuts {
    /// The names that the latest compaction has used.
    pub(crate) fn latest(blocks: &[Meta]) -> Self {
        let shards = || blocks.iter().filter(|block| block.shard.is_range());
        let Some(newest) = shards().max_by_key(|block| block.max_time_nanos) else { return Cuts(Vec::new()) };
        let middle = newest.min_time_nanos.midpoint(newest.max_time_nanos);
        let siblings = shards().filter(|block| block.level == newest.level && block.range().contains(middle));
        let ends = siblings.flat_map(|block| [&block.shard.from].into_iter().chain(&block.shard.until));
        Cuts(Vec::from_iter(BTreeSet::from_iter(ends.filter(|name| !name.is_empty()).cloned())))
    }

    /// Returns the names for blocks that have all services. `window` has them, and the other blocks of their window.
    pub(crate) fn for_blocks(&mut self, blocks: &[&Meta], window: &[&Meta], config: &PlanConfig) -> Vec<String> {
        let max_bytes = config.limits.max_bytes;
        let range = blocks.iter().map(|block| block.range()).reduce(|a, b| a.span(b));
        let measured = range.map_or(0, |range| range.to_nanos.abs_diff(range.from_nanos)).max(MIN_MEASURED_NANOS);
        let factor = config.ranges.last().map_or(1.0, |longest| longest.as_nanos() as f64 / measured as f64);
        let expected = |bytes: u64| (bytes as f64 * factor.max(1.0)) as u64;
        let services: Vec<(&str, u64)> =
            sizes(blocks.iter().copied()).into_iter().map(|(name, size)| (name, expected(size.bytes))).collect();

        // A service that is larger than a block leaves its shard anyway.
        let bytes_of = |shard: &Shard| {
            let ordinary = services.iter().filter(|(name, bytes)| shard.has(name) && *bytes <= max_bytes);
            ordinary.map(|(_, bytes)| *bytes).fold(0, u64::saturating_add)
        };
        let shards = Shard::default().cut(&self.0);
        let fit = shards.len() > 1 && shards.iter().all(|shard| bytes_of(shard) <= max_bytes.saturating_mul(2));
        if fit && window.iter().any(|block| block.shard.is_range()) {
            return self.0.clone();
        }
        if window.iter().map(|block| block.stats.bytes).sum::<u64>() < max_bytes / MIN_WINDOW_FRACTION {
            return Vec::new();
        }
        // Symbols and roll-ups need the last quarter.
        let new = even_cuts(&services, max_bytes / 4 * 3);
        if new.is_empty() {
            return new;
        }
        if !fit || shards.len() > MAX_EXCESS * (new.len() + 1) {
            self.0 = new;
        }
        self.0.clone()
    }
}
