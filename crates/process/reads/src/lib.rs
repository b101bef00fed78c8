//! Opens the caches for reading heads and blocks, which the ingester, the querier and the store-gateway of a process
//! share.

mod disk_cache;
mod metrics;

use std::sync::Arc;

use flamestore_block::BlockCache;
use flamestore_config::Role;
use flamestore_model::Fault;
use flamestore_objstore::DiskCache;
use flamestore_scan::{ReadConfig, ReadContext};
use flamestore_server::Context;
use tokio::sync::OnceCell;

pub use metrics::ReadMetrics;

#[derive(Clone)]
pub struct SharedReads {
    pub context: Arc<ReadContext>,
    pub metrics: Arc<ReadMetrics>,
    disk_cache: Option<DiskCache>,
}

impl SharedReads {
    /// Creates the caches at the first call.
    pub async fn of(process: &Context) -> Result<Self, Fault> {
        process.shared(Arc::<OnceCell<Self>>::default).get_or_try_init(|| Self::open(process)).await.cloned()
    }

    async fn open(process: &Context) -> Result<Self, Fault> {
        let Context { config, clock, .. } = process;
        let (querier, bucket, memory) = (&config.querier, process.bucket()?.for_queries(), &process.memory.budget);
        let mut disk_cache = None;
        if querier.disk_cache_bytes > 0 && config.target.runs(Role::StoreGateway) {
            match bucket.is_remote() {
                true => disk_cache = Some(DiskCache::open(&querier.disk_cache_dir, querier.disk_cache_bytes).await?),
                false => tracing::info!("querier.disk_cache_bytes has no effect: the bucket is a local directory"),
            }
        }
        let max_bytes = querier.block_cache_bytes;
        let cache = BlockCache::within(&memory.part("block_cache", max_bytes), disk_cache.clone(), max_bytes as u64);
        let config = ReadConfig {
            max_query_memory_bytes: querier.max_query_bytes.saturating_mul(querier.max_concurrent),
            max_merge_bytes: querier.max_query_bytes,
            result_cache_bytes: querier.result_cache_bytes,
            ..ReadConfig::in_dir(&config.pyroscopedb.data_path)
        };
        let (observer, names) = (metrics::Recorder::new(process), process.debuginfo()?);
        let context = ReadContext::with_symbolizers(&config, bucket, cache, memory, clock.clone(), observer, names);
        Ok(SharedReads { context, metrics: process.metrics.get(), disk_cache })
    }

    /// Removes deleted blocks from the disk cache until the future is dropped. Returns if there is no such cache.
    pub async fn clean_disk_cache(&self, process: &Context) {
        if let Some(cache) = &self.disk_cache {
            disk_cache::clean_periodically(process, cache).await;
        }
    }

    pub fn update_metrics(&self) {
        self.metrics.update(&self.context);
    }
}
