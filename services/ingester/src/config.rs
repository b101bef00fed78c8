//! Derives the settings of the storage engine from the configuration.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use flamestore_engine::{CopyMode, EngineConfig, OtherIngesters, Recovery};
use flamestore_objstore::Bucket;
use flamestore_recovery::WriterRecord;
use flamestore_server::{Context, process_name};
use flamestore_wal::WalOptions;
use flamestore_wal::{LogDisk, SystemDisk};

/// Maximum memory of all heads as a multiple of `ingester.max_head_bytes`: new heads grow while older ones are flushed.
const MEMORY_PER_HEAD_BYTES: usize = 2;
/// The log of an epoch can be as large as its heads, up to this size. It limits the time of a replay after a crash.
const MAX_REPLAY_BYTES: u64 = 3 << 30;
/// Bytes of the memory budget for which one recent profile id is kept. An id takes 20 to 40 bytes beside the budget.
const BUDGET_BYTES_PER_ID: usize = 384;

pub(crate) fn engine(context: &Context, bucket: &Bucket) -> EngineConfig {
    let Context { config, memory, .. } = context;
    let ingester = &config.ingester;
    let defaults = EngineConfig::in_dir(&config.pyroscopedb.data_path);
    let available = memory.parts.heads.saturating_sub(config.distributor.max_inflight_bytes);
    let all_head_bytes =
        ingester.max_head_bytes.saturating_mul(MEMORY_PER_HEAD_BYTES).min(available.max(ingester.max_head_bytes));
    // In a cluster, a refusal must reach the distributor before its timeout, also after a wait for admission.
    let max_wait = config.distributor.push_timeout / if context.is_standalone { 1 } else { 3 };
    EngineConfig {
        wal: WalOptions {
            segment_bytes: ingester.wal_segment_bytes,
            max_batch_bytes: ingester.wal_commit_bytes,
            max_queue_bytes: ingester.wal_queue_bytes,
            max_queue_wait: max_wait,
            ..WalOptions::default()
        },
        max_block_duration: config.pyroscopedb.max_block_duration.min(ingester.max_head_age),
        max_head_bytes: ingester.max_head_bytes,
        max_memory_bytes: all_head_bytes.saturating_add(config.distributor.max_inflight_bytes),
        max_replay_head_bytes: all_head_bytes,
        max_replay_bytes: (ingester.max_head_bytes as u64).clamp(defaults.max_replay_bytes, MAX_REPLAY_BYTES),
        shares_disk_with_bucket: shares_disk_with_bucket(context, bucket),
        max_push_wait: config.distributor.push_timeout.max(Duration::from_secs(1)),
        max_memory_wait: max_wait.max(Duration::from_secs(1)),
        shutdown_flush_timeout: config.server.graceful_shutdown_timeout,
        max_push_memory_bytes: memory.largest_heads_bytes,
        max_recent_ids: max_recent_ids(context),
        pacing: context.pacing(),
        ..defaults
    }
}

fn shares_disk_with_bucket(context: &Context, bucket: &Bucket) -> bool {
    let config = &context.config;
    !bucket.is_remote() && device_of(&config.storage.filesystem_dir) == device_of(&config.pyroscopedb.data_path)
}

/// The file system of a folder, which may not exist yet.
fn device_of(dir: &Path) -> Option<u64> {
    std::path::absolute(dir).ok()?.ancestors().find_map(|dir| dir.metadata().ok()).map(|found| found.dev())
}

pub(crate) fn max_recent_ids(context: &Context) -> usize {
    context.memory.budget.max_bytes() / BUDGET_BYTES_PER_ID
}

pub(crate) fn recovery(context: &Context, bucket: &Bucket, others: Arc<dyn OtherIngesters>) -> Recovery {
    let (ingester, data_path, me) = (&context.config.ingester, &context.config.pyroscopedb.data_path, context.me());
    let mode = match ingester.log_copy.as_str() {
        "none" => CopyMode::None,
        "async" => CopyMode::Async,
        "sync" => CopyMode::Sync,
        _ if ingester.replication_factor > 1 => CopyMode::Sync,
        _ if bucket.is_remote() => CopyMode::Async,
        // Without a copy, nothing would tell its replacement of the lost profiles.
        _ if context.is_standalone && !shares_disk_with_bucket(context, bucket) => CopyMode::Async,
        _ => CopyMode::None,
    };
    let copy_interval = match ingester.log_copy_interval {
        Duration::ZERO if mode == CopyMode::Sync => Duration::from_millis(500),
        Duration::ZERO => Duration::from_secs(1),
        interval => interval,
    };
    let process = WriterRecord {
        name: me.id,
        has_copy: mode != CopyMode::None,
        is_sync: mode == CopyMode::Sync,
        is_standalone: context.is_standalone,
        process: process_name(&context.config),
        data_dir: std::path::absolute(data_path).as_deref().unwrap_or(data_path).display().to_string(),
        grpc_address: me.grpc_address,
        zone: me.zone,
        ..WriterRecord::default()
    };
    let life_interval = flamestore_recovery::life_interval(context.config.ring.heartbeat_timeout);
    Recovery {
        mode,
        copy_interval,
        life_interval,
        process,
        others,
        disk: context.shared::<Arc<dyn LogDisk>>(|| Arc::new(SystemDisk)),
    }
}
