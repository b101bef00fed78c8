//! Derives the settings of the storage engine from the configuration.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use flamestore_config::Config;
use flamestore_config::sections::Backend;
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
/// Default times between two uploads of the WAL archive, if pushes wait for them and if not.
const WAITING_INTERVAL: Duration = Duration::from_millis(500);
const ASYNC_INTERVAL: Duration = Duration::from_secs(1);
/// With `auto`, a push waits at most this long for the bucket. SDKs give up after 10 s or more.
const MAX_ARCHIVE_LAG: Duration = Duration::from_secs(2);
/// With `auto`, this many pushes in a row get an upload at once. They cost half a cent on S3.
const BURST_UPLOADS: u32 = 1000;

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

pub(crate) fn shares_disk_with_bucket(context: &Context, bucket: &Bucket) -> bool {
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
    let data_path = &context.config.pyroscopedb.data_path;
    let me = context.me();
    let is_single_on_other_disk = context.is_standalone && !shares_disk_with_bucket(context, bucket);
    let mode = copy_mode(&context.config, is_single_on_other_disk);
    let copy_interval = match (context.config.ingester.log_copy_interval, mode) {
        (Duration::ZERO, CopyMode::Sync) => WAITING_INTERVAL,
        (Duration::ZERO, CopyMode::SyncWithFallback { max_lag, .. }) => WAITING_INTERVAL.min(max_lag / 2),
        (Duration::ZERO, _) => ASYNC_INTERVAL,
        (interval, _) => interval,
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

fn copy_mode(config: &Config, is_single_on_other_disk: bool) -> CopyMode {
    match config.ingester.log_copy.as_str() {
        "none" => CopyMode::None,
        "async" => CopyMode::Async,
        "sync" => CopyMode::Sync,
        _ if config.ingester.replication_factor > 1 => CopyMode::Sync,
        _ if config.storage.backend != Backend::Filesystem => mode_for_object_store(config),
        // Without a copy, nothing would tell its replacement of the lost profiles.
        _ if is_single_on_other_disk => CopyMode::Async,
        _ => CopyMode::None,
    }
}

fn mode_for_object_store(config: &Config) -> CopyMode {
    // After half of this timeout, a push is overdue and is not acknowledged.
    let max_lag = MAX_ARCHIVE_LAG.min(config.distributor.push_timeout * 2 / 5);
    match config.ingester.log_copy_interval {
        Duration::ZERO => CopyMode::SyncWithFallback { max_lag, burst_uploads: BURST_UPLOADS },
        interval if interval <= max_lag / 2 => CopyMode::SyncWithFallback { max_lag, burst_uploads: 0 },
        // A push cannot wait for an upload that is so rare.
        _ => CopyMode::Async,
    }
}

#[cfg(test)]
mod tests {
    use flamestore_config::{LoadContext, Loaded, load};

    use super::*;

    fn mode_with_s3(flag: &str) -> CopyMode {
        let flags = ["-storage.backend=s3", "-storage.s3.bucket-name=profiles", flag].map(String::from);
        let Loaded::Run(config) = load(&flags, &LoadContext::of_process("")).unwrap() else { panic!("{flag}") };
        copy_mode(&config, false)
    }

    #[test]
    fn with_an_object_store_pushes_wait_unless_a_setting_says_otherwise() {
        let waits = |max_lag_ms, burst_uploads| CopyMode::SyncWithFallback {
            max_lag: Duration::from_millis(max_lag_ms),
            burst_uploads,
        };
        for (flag, mode) in [
            ("-ingester.log-copy=auto", waits(2000, BURST_UPLOADS)),
            ("-distributor.push.timeout=1s", waits(400, BURST_UPLOADS)),
            ("-distributor.push.timeout=1m", waits(2000, BURST_UPLOADS)),
            ("-ingester.log-copy-interval=1s", waits(2000, 0)),
            ("-ingester.log-copy-interval=10s", CopyMode::Async),
            ("-distributor.replication-factor=3", CopyMode::Sync),
            ("-ingester.log-copy=sync", CopyMode::Sync),
            ("-ingester.log-copy=async", CopyMode::Async),
            ("-ingester.log-copy=none", CopyMode::None),
        ] {
            assert_eq!(mode_with_s3(flag), mode, "{flag}");
        }
    }
}
