//! The ingester. Creates the storage engine of the process from the configuration, and starts it.

pub mod cluster;
pub mod settings;

use std::sync::Arc;

use flamestore_block::BlockCache;
use flamestore_clock::{Clock, Rng};
use flamestore_config::Config;
use flamestore_engine::{Engine, EngineConfig, EngineObserver, EngineParts, Replayed};
use flamestore_limits::Overrides;
use flamestore_memory::{Budget, split};
use flamestore_model::Fault;
use flamestore_objstore::{Bucket, DiskCache};

/// Dependencies of an ingester.
pub struct IngesterParts {
    pub overrides: Arc<Overrides>,
    pub bucket: Bucket,
    /// From [`disk_cache`].
    pub disk: Option<DiskCache>,
    pub memory: Budget,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub observer: Arc<dyn EngineObserver>,
    pub wal_observer: Arc<dyn flamestore_wal::WalObserver>,
}

/// Opens the disk cache. Returns `None` if it is disabled or if the bucket is a local directory.
pub async fn disk_cache(config: &Config, bucket: &Bucket) -> Result<Option<DiskCache>, Fault> {
    let querier = &config.querier;
    if querier.disk_cache_bytes == 0 {
        return Ok(None);
    }
    if !bucket.is_remote() {
        tracing::info!("querier.disk_cache_bytes has no effect: the bucket is a local directory");
        return Ok(None);
    }
    DiskCache::open(&querier.disk_cache_dir, querier.disk_cache_bytes).await.map(Some)
}

/// Creates the cache for metadata and symbols of blocks. It shrinks when other components need the memory.
pub fn block_cache(
    querier: &flamestore_config::config::QuerierSection,
    disk: Option<DiskCache>,
    memory: &Budget,
) -> Arc<BlockCache> {
    let max_bytes = querier.block_cache_bytes;
    BlockCache::within(&memory.part("block_cache", max_bytes), disk, max_bytes as u64)
}

/// Creates the storage engine. [`start`] starts it.
pub fn engine(config: &Config, parts: IngesterParts) -> Arc<Engine> {
    let IngesterParts { overrides, bucket, disk, memory, clock, rng, observer, wal_observer } = parts;
    let cache = block_cache(&config.querier, disk, &memory);
    let config = EngineConfig {
        max_push_memory_bytes: split::largest_heads_bytes(memory.max_bytes()),
        ..settings::engine(config)
    };
    let engine = Engine::new(EngineParts { config, bucket, cache, memory, clock, rng, observer, wal_observer });
    Arc::new(engine.with_max_series(Arc::new(move |tenant| overrides.of(tenant).max_series(1))))
}

/// Starts the engine, which reads the bucket and replays the log. Logs a summary.
pub async fn start(engine: &Engine) -> Result<Replayed, Fault> {
    let replayed = engine.start().await?;
    let stats = engine.stats();
    tracing::info!(
        blocks = stats.blocks,
        profiles = replayed.profiles,
        skipped = replayed.skipped,
        torn_bytes = replayed.torn_bytes,
        damaged = replayed.damaged,
        seconds = replayed.took.as_secs_f64(),
        "log replayed"
    );
    Ok(replayed)
}
