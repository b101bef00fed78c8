//! Lowers the configured memory limits of the components if the process has less memory.

use flamestore_config::Config;
use flamestore_memory::{Budget, Limit, MemorySplit, MemoryUse, split};

/// Memory for heads as a multiple of `ingester.max_head_bytes`. In addition to the heads that receive profiles, it has
/// space for heads that are being written as blocks, and for the block writer.
const HEADS_BUDGET_FACTOR: usize = 4;
/// Memory of a compaction as a multiple of `compactor.max_memory_bytes`, which does not include encoders and decoders.
const COMPACTION_FACTOR: usize = 2;
/// Maximum size of one request body as a multiple of the budget for all bodies. A body may exceed the budget while no
/// other body is received.
const MAX_BODY_FACTOR: usize = 2;
/// Minimum memory of a query. If there is not enough, the number of concurrent queries is reduced.
const MIN_QUERY_BYTES: usize = 16 << 20;

/// The memory budget of the process, and the limits of its components.
pub struct Memory {
    pub budget: Budget,
    pub parts: MemorySplit,
    /// The maximum memory for heads, regardless of the configuration.
    pub largest_heads_bytes: usize,
}

/// Lowers the configured limits so that they fit into the memory limit of the process together, and logs the result.
pub(crate) fn fit(config: &mut Config, used: &[MemoryUse]) -> Memory {
    let limit = Limit::find(config.memory_limit);
    let limit_bytes = limit.bytes.and_then(|bytes| usize::try_from(bytes).ok()).unwrap_or(usize::MAX);
    let parts = lower_limits(config, limit_bytes, used);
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
        "memory budget"
    );
    Memory {
        budget: Budget::new("process", split::managed_bytes(limit_bytes)),
        parts,
        largest_heads_bytes: MemoryUse::Heads.share(limit_bytes, used),
    }
}

fn lower_limits(config: &mut Config, limit_bytes: usize, used: &[MemoryUse]) -> MemorySplit {
    let Config { distributor, ingester, querier, compactor, limits, .. } = config;
    let jobs = compactor.compaction_concurrency.max(1);
    let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX);
    let configured = MemorySplit {
        bodies: distributor.max_inflight_bytes,
        decoding: distributor.max_decoding_bytes,
        heads: ingester.max_head_bytes.saturating_mul(HEADS_BUDGET_FACTOR),
        queries: querier.max_query_bytes.saturating_mul(querier.max_concurrent),
        block_cache: querier.block_cache_bytes,
        result_cache: size(querier.result_cache_bytes),
        compaction: size(compactor.max_memory_bytes).saturating_mul(jobs),
    };
    let mut parts = configured.within(limit_bytes, used);
    distributor.max_inflight_bytes = parts.bodies;
    distributor.max_decoding_bytes = parts.decoding;
    ingester.max_head_bytes = parts.heads / HEADS_BUDGET_FACTOR;
    // The queue of the log contains request bodies, which this budget already counts.
    ingester.wal_queue_bytes = ingester.wal_queue_bytes.min(parts.bodies);
    let max_body_mb = (parts.bodies * MAX_BODY_FACTOR) as f64 / f64::from(1 << 20);
    let body_limit = &mut limits.ingestion_body_limit_mb;
    if parts.bodies < configured.bodies && (*body_limit <= 0.0 || max_body_mb < *body_limit) {
        *body_limit = max_body_mb;
    }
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

    #[test]
    fn configured_limits_are_only_lowered_if_the_process_has_less_memory() {
        let (mut small, mut large) = (config(&[]), config(&[]));
        lower_limits(&mut large, 64 << 30, &MemoryUse::ALL);
        assert_eq!(format!("{large:?}"), format!("{:?}", config(&[])), "nothing is lowered on a large machine");
        lower_limits(&mut small, 256 << 20, &MemoryUse::ALL);
        assert!(small.ingester.max_head_bytes < large.ingester.max_head_bytes / 2);
        assert!(small.querier.max_concurrent < large.querier.max_concurrent);
        let mut set = config(&["-ingester.max-head-bytes=1000000"]);
        lower_limits(&mut set, 256 << 20, &MemoryUse::ALL);
        assert_eq!(set.ingester.max_head_bytes, 1_000_000);
    }
}
