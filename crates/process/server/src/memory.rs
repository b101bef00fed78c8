//! Fits the limits of the components to the memory and the cores of the process.

use flamestore_config::Config;
use flamestore_memory::{Budget, Limit, MemorySplit, MemoryUse, split};
use flamestore_tasks::cores;

/// Memory for heads as a multiple of `ingester.max_head_bytes`, if there is little of it. New heads grow while older ones
/// are written as blocks, and running pushes and the block writer need as much again.
const SMALL_HEADS_FACTOR: usize = 4;
/// With more memory, pushes and the writer get this much. Heads are then cut at two thirds of the rest, because they shrink
/// when they are cut, and are written long before the new ones are as large.
const BESIDE_HEADS_BYTES: usize = 128 << 20;
/// The memory that `auto` assumes if the system reports no limit.
const ASSUMED_LIMIT_BYTES: usize = 4 << 30;
/// With `auto`, each cache gets the memory for queries divided by this number, but at least [`MIN_CACHE_BYTES`].
const CACHE_SHARE: usize = 4;
const MIN_CACHE_BYTES: usize = 32 << 20;
/// With `auto`, there are only as many compactions at a time as get this much memory each.
const MIN_JOB_BYTES: usize = 256 << 20;
/// By default, a tenant can have one series for this many bytes of `ingester.max_head_bytes`.
const HEAD_BYTES_PER_SERIES: usize = 2 << 10;
/// Advice about the memory limit is rounded up to a multiple of this.
const ADVICE_STEP_BYTES: usize = 256 << 20;
/// Memory of a compaction as a multiple of `compactor.max_memory_bytes`, which does not include encoders and decoders.
const COMPACTION_FACTOR: usize = 2;
/// Minimum memory of a query. If there is not enough, the number of concurrent queries is reduced.
const MIN_QUERY_BYTES: usize = 16 << 20;

/// The memory budget of the process, and the limits of its components.
#[derive(Debug, Clone)]
pub struct Memory {
    pub budget: Budget,
    pub parts: MemorySplit,
    /// The maximum memory for heads, regardless of the configuration.
    pub largest_heads_bytes: usize,
    /// The limits before they were lowered.
    configured: MemorySplit,
    used: Vec<MemoryUse>,
}

impl Memory {
    /// Returns the memory limit at which `auto` allows heads of this size.
    pub fn limit_for_heads(&self, head_bytes: usize) -> usize {
        let configured = MemorySplit { heads: usize::MAX, ..self.configured };
        let is_enough = |limit: &usize| max_head_bytes(configured.within(*limit, &self.used).heads) >= head_bytes;
        let limits = (1..=usize::from(u16::MAX)).map(|steps| steps.saturating_mul(ADVICE_STEP_BYTES));
        limits.clone().find(is_enough).or_else(|| limits.clone().next_back()).unwrap_or_default()
    }
}

/// The size at which heads are cut, given all memory for them.
fn max_head_bytes(heads_bytes: usize) -> usize {
    (heads_bytes / SMALL_HEADS_FACTOR).max(heads_bytes.saturating_sub(BESIDE_HEADS_BYTES) / 3 * 2)
}

/// The inverse of [`max_head_bytes`], rounded up.
fn heads_bytes(max_head_bytes: usize) -> usize {
    let large = max_head_bytes.div_ceil(2).saturating_mul(3).saturating_add(BESIDE_HEADS_BYTES);
    max_head_bytes.saturating_mul(SMALL_HEADS_FACTOR).min(large)
}

/// Lowers the configured limits so that they fit into the memory limit of the process together, and logs the result.
pub(crate) fn fit(config: &mut Config, used: &[MemoryUse]) -> Memory {
    let limit = Limit::find(config.memory_limit);
    let limit_bytes = limit.bytes.and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(usize::MAX);
    let (configured, parts) = fit_within(config, limit_bytes, cores(), used);
    tracing::info!(
        limit_bytes = limit.bytes,
        limit_from = %limit.source,
        bodies = parts.bodies,
        decoding = parts.decoding,
        heads = parts.heads,
        queries = parts.queries,
        block_cache = parts.block_cache,
        result_cache = parts.result_cache,
        compaction = parts.compaction,
        max_head_bytes = config.ingester.max_head_bytes,
        max_series = config.limits.max_global_series_per_tenant,
        "memory budget"
    );
    Memory {
        budget: Budget::new("process", split::managed_bytes(limit_bytes)),
        parts,
        largest_heads_bytes: MemoryUse::Heads.share(limit_bytes, used),
        configured,
        used: used.to_vec(),
    }
}

/// Returns the limits before and after they were lowered.
fn fit_within(config: &mut Config, limit_bytes: usize, cores: usize, used: &[MemoryUse]) -> (MemorySplit, MemorySplit) {
    resolve_auto(config, if limit_bytes == usize::MAX { ASSUMED_LIMIT_BYTES } else { limit_bytes }, cores, used);
    let configured = configured(config);
    let parts = lower_limits(config, limit_bytes, used);
    if !config.values.is_given("limits.max_global_series_per_tenant") {
        let series = &mut config.limits.max_global_series_per_tenant;
        *series = (*series).max((config.ingester.max_head_bytes / HEAD_BYTES_PER_SERIES) as u64);
    }
    (configured, parts)
}

/// Replaces `auto`, which the configuration gives as the largest number.
fn resolve_auto(config: &mut Config, limit_bytes: usize, cores: usize, used: &[MemoryUse]) {
    let heads = configured(config).within(limit_bytes, used).heads;
    let Config { ingester, querier, compactor, .. } = config;
    if ingester.max_head_bytes == usize::MAX {
        ingester.max_head_bytes = max_head_bytes(heads);
    }
    let cache_bytes = (MemoryUse::Queries.share(limit_bytes, used) / CACHE_SHARE).max(MIN_CACHE_BYTES);
    if querier.block_cache_bytes == usize::MAX {
        querier.block_cache_bytes = cache_bytes;
    }
    if querier.result_cache_bytes == u64::MAX {
        querier.result_cache_bytes = cache_bytes as u64;
    }
    let compaction_bytes = MemoryUse::Compaction.share(limit_bytes, used);
    if compactor.compaction_concurrency == usize::MAX {
        let cores = if used == [MemoryUse::Compaction] { cores } else { cores / 2 };
        compactor.compaction_concurrency = cores.min(compaction_bytes / MIN_JOB_BYTES).max(1);
    }
    if compactor.max_memory_bytes == u64::MAX {
        compactor.max_memory_bytes = (compaction_bytes / compactor.compaction_concurrency.max(1)) as u64;
    }
}

fn configured(Config { distributor, ingester, querier, compactor, .. }: &Config) -> MemorySplit {
    let jobs = compactor.compaction_concurrency.max(1);
    let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
    MemorySplit {
        bodies: distributor.max_inflight_bytes,
        decoding: distributor.max_decoding_bytes,
        heads: heads_bytes(ingester.max_head_bytes),
        queries: querier.max_query_bytes.saturating_mul(querier.max_concurrent),
        block_cache: querier.block_cache_bytes,
        result_cache: size(querier.result_cache_bytes),
        compaction: size(compactor.max_memory_bytes).saturating_mul(jobs),
    }
}

fn lower_limits(config: &mut Config, limit_bytes: usize, used: &[MemoryUse]) -> MemorySplit {
    let configured = configured(config);
    let Config { distributor, ingester, querier, compactor, .. } = config;
    let jobs = compactor.compaction_concurrency.max(1);
    let mut parts = configured.within(limit_bytes, used);
    distributor.max_inflight_bytes = parts.bodies;
    distributor.max_decoding_bytes = parts.decoding;
    ingester.max_head_bytes = ingester.max_head_bytes.min(max_head_bytes(parts.heads));
    // The queue of the log contains request bodies, which this budget already counts.
    ingester.wal_queue_bytes = ingester.wal_queue_bytes.min(parts.bodies);
    if parts.queries < configured.queries {
        // `max_query_bytes` limits only the results. The other half of the memory is for reading data.
        let results = parts.queries / 2;
        let max_concurrent = results / querier.max_query_bytes.clamp(1, MIN_QUERY_BYTES);
        querier.max_concurrent = querier.max_concurrent.min(max_concurrent).max(1);
        querier.max_query_bytes = querier.max_query_bytes.min(results / querier.max_concurrent);
    }
    querier.block_cache_bytes = parts.block_cache;
    querier.result_cache_bytes = parts.result_cache as u64;
    let job_bytes = MemoryUse::Compaction.share(limit_bytes, used) / jobs / COMPACTION_FACTOR;
    compactor.max_memory_bytes = compactor.max_memory_bytes.min(job_bytes as u64);
    for unused in MemoryUse::ALL.into_iter().filter(|work| !used.contains(work)) {
        match unused {
            // Every role gets some requests.
            MemoryUse::Requests => {}
            MemoryUse::Heads => parts.heads = 0,
            MemoryUse::Queries => (parts.queries, parts.block_cache, parts.result_cache) = (0, 0, 0),
            MemoryUse::Compaction => parts.compaction = 0,
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use flamestore_config::{LoadContext, Loaded, load};

    use super::*;

    fn config(flags: &[&str]) -> Config {
        let args: Vec<String> = flags.iter().map(|flag| (*flag).to_owned()).collect();
        match load(&args, &LoadContext::of_process(String::new())) {
            Ok(Loaded::Run(config)) => *config,
            _ => panic!("the flags do not start a server"),
        }
    }

    fn fitted(flags: &[&str], limit_bytes: usize, used: &[MemoryUse]) -> Config {
        let mut config = config(flags);
        fit_within(&mut config, limit_bytes, 8, used);
        config
    }

    #[test]
    fn heads_caches_compaction_and_the_series_limit_follow_the_memory() {
        let mib = |limit_mib: usize| {
            let Config { ingester, querier, compactor, limits, .. } = fitted(&[], limit_mib << 20, &MemoryUse::ALL);
            let sizes = [ingester.max_head_bytes, querier.block_cache_bytes, compactor.max_memory_bytes as usize];
            (sizes.map(|bytes| bytes >> 20), compactor.compaction_concurrency, limits.max_global_series_per_tenant)
        };
        assert_eq!(mib(128), ([4, 6, 3], 1, 50_000));
        // 3,028 MiB are managed. Requests take 320, queries 757 and compaction 378; 128 are beside the heads.
        assert_eq!(mib(4096), ([963, 189, 189], 1, 493_056));
        assert_eq!(mib(32_768).1, 4);
        assert_eq!(fitted(&[], 4 << 30, &[MemoryUse::Compaction]).compactor.compaction_concurrency, 8);
        assert_eq!(fitted(&[], usize::MAX, &MemoryUse::ALL).ingester.max_head_bytes >> 20, 963);
    }

    #[test]
    fn explicit_settings_are_upper_bounds() {
        let flags = [
            "-ingester.max-head-bytes=100000000",
            "-querier.result-cache-bytes=0",
            "-compactor.compaction-concurrency=2",
            "-ingester.max-global-series-per-tenant=50000",
        ];
        let large = fitted(&flags, 64 << 30, &MemoryUse::ALL);
        assert_eq!((large.ingester.max_head_bytes, large.querier.result_cache_bytes), (100_000_000, 0));
        assert_eq!((large.compactor.compaction_concurrency, large.limits.max_global_series_per_tenant), (2, 50_000));
        let small = fitted(&flags, 256 << 20, &MemoryUse::ALL);
        assert!(small.ingester.max_head_bytes < 20 << 20);
        assert!(small.querier.max_concurrent < large.querier.max_concurrent);
    }
}
