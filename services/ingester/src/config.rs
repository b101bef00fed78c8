//! Derives the settings of the storage engine from the configuration.

use std::time::Duration;

use flamestore_engine::EngineConfig;
use flamestore_server::Context;
use flamestore_wal::WalOptions;

/// Memory of all heads as a multiple of `ingester.max_head_bytes`: new heads grow while older ones are flushed.
const MEMORY_PER_HEAD_BYTES: usize = 2;

pub(crate) fn engine(Context { config, memory, .. }: &Context) -> EngineConfig {
    let ingester = &config.ingester;
    let defaults = EngineConfig::in_dir(&config.pyroscopedb.data_path);
    EngineConfig {
        wal: WalOptions {
            segment_bytes: ingester.wal_segment_bytes,
            max_batch_bytes: ingester.wal_commit_bytes,
            max_queue_bytes: ingester.wal_queue_bytes,
            max_queue_wait: config.distributor.push_timeout,
            ..WalOptions::default()
        },
        max_block_duration: config.pyroscopedb.max_block_duration.min(ingester.max_head_age),
        max_head_bytes: ingester.max_head_bytes,
        max_memory_bytes: ingester
            .max_head_bytes
            .saturating_mul(MEMORY_PER_HEAD_BYTES)
            .saturating_add(config.distributor.max_inflight_bytes),
        max_replay_head_bytes: ingester.max_head_bytes.saturating_mul(MEMORY_PER_HEAD_BYTES),
        max_push_wait: config.distributor.push_timeout.max(Duration::from_secs(1)),
        shutdown_flush_timeout: config.server.graceful_shutdown_timeout,
        max_push_memory_bytes: memory.largest_heads_bytes,
        ..defaults
    }
}
