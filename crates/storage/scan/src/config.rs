//! Limits of queries.

use std::path::{Path, PathBuf};

#[derive(Debug, Clone)]
pub struct ReadConfig {
    /// Folder for results that do not fit into memory.
    pub scratch_dir: PathBuf,
    /// Number of blocks that one query reads concurrently.
    pub max_parallel_blocks: usize,
    /// Maximum memory for reading heads and blocks, over all queries.
    pub max_query_memory_bytes: usize,
    /// Maximum memory of the merged result of one query, per tenant.
    pub max_merge_bytes: usize,
    /// Size of the cache of partial results per block. 0 disables the cache.
    pub result_cache_bytes: u64,
}

impl ReadConfig {
    pub fn in_dir(data_dir: &Path) -> Self {
        ReadConfig {
            scratch_dir: data_dir.join("scratch"),
            max_parallel_blocks: 16,
            max_query_memory_bytes: usize::MAX,
            max_merge_bytes: flamestore_flamegraph::budget::MAX_MERGE_BYTES,
            result_cache_bytes: 32 << 20,
        }
    }
}
