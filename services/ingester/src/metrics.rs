//! Records the events of the store as metrics and spans.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_engine::{CutReason, EngineObserver, EngineStats, FlushedBlock, Replayed};
use flamestore_model::{Fault, TenantId};
use flamestore_server::{Context, Memory};
use flamestore_telemetry::metrics::gauge;
use flamestore_telemetry::{Metrics, Traces};
use flamestore_wal::{Batch, WalObserver};
use parking_lot::Mutex;

/// The disk counts as slow for some time after a sync has taken this long.
const SLOW_SYNC: Duration = Duration::from_secs(1);
const SLOW_FOR: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(crate) struct Recorder {
    memory: Memory,
    max_head_bytes: usize,
    metrics: Arc<Metrics>,
    traces: Traces,
    clock: Arc<dyn Clock>,
    /// Monotonic time at which the last slow sync ended.
    slow_sync_nanos: Mutex<Option<u64>>,
}

impl Recorder {
    pub(crate) fn new(Context { config, memory, metrics, traces, clock, .. }: &Context) -> Arc<Self> {
        // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
        for status in ["success", "failed"] {
            metrics.head.flushed_blocks_total.with([status]);
        }
        Arc::new(Recorder {
            memory: memory.clone(),
            max_head_bytes: config.ingester.max_head_bytes,
            metrics: metrics.clone(),
            traces: traces.clone(),
            clock: clock.clone(),
            slow_sync_nanos: Mutex::default(),
        })
    }

    pub(crate) fn is_disk_slow(&self) -> bool {
        self.slow_sync_nanos.lock().is_some_and(|ended| self.clock.since(ended) < SLOW_FOR)
    }
}

pub(crate) fn update(Context { metrics, is_standalone, .. }: &Context, stats: &EngineStats) {
    metrics.head.size_bytes.with(["profiles"]).set(gauge(stats.head_bytes));
    metrics.head.series.set(gauge(stats.series));
    metrics.head.profiles.set(gauge(stats.profiles));
    metrics.head.samples.set(gauge(stats.samples));
    metrics.wal.size_bytes.set(gauge(stats.log_bytes));
    metrics.wal.segments.set(gauge(stats.log_segments));
    metrics.wal.copy_lag_seconds.set(stats.copy_lag.as_secs_f64());
    if *is_standalone {
        metrics.query.blocks_loaded.set(gauge(stats.blocks));
    }
}

impl EngineObserver for Recorder {
    fn synced(&self, took: Duration) {
        self.traces.step("log.sync", &*self.clock, took, &[]);
    }

    fn cut(&self, reason: CutReason) {
        self.metrics.head.flushed_reason_total.with([reason.as_str()]).inc();
    }

    fn head_bytes_needed(&self, bytes: Option<usize>) {
        let limit = bytes.map_or(0, |bytes| self.memory.limit_for_heads(bytes));
        if self.metrics.head.memory_needed_bytes.set(gauge(limit)) == 0 && limit > 0 {
            tracing::warn!(
                memory_needed_mib = limit >> 20,
                head_bytes_needed = bytes,
                max_head_bytes = self.max_head_bytes,
                "heads are flushed too early, which costs CPU and storage: raise the memory limit, and \
                 ingester.max_head_bytes if it is set, or add ingesters"
            );
        }
    }

    fn flushed(&self, tenant: &TenantId, block: &FlushedBlock) {
        self.traces.step("flush", &*self.clock, block.took, &[("profiles", block.profiles), ("bytes", block.bytes)]);
        let head = &self.metrics.head;
        head.flushed_blocks_total.with(["success"]).inc();
        head.flushed_block_size_bytes.observe(block.bytes as f64);
        head.flushed_block_duration_seconds.observe(block.took.as_secs_f64());
        head.flushed_block_series.observe(block.series as f64);
        head.flushed_block_samples.observe(block.samples as f64);
        head.flushed_block_profiles.observe(block.profiles as f64);
        head.block_duration_seconds.observe(block.covers.as_secs_f64());
        head.rows_written_total.inc_by(block.profiles);
        tracing::debug!(
            %tenant,
            profiles = block.profiles,
            bytes = block.bytes,
            seconds = block.took.as_secs_f64(),
            "block written"
        );
    }

    fn flush_failed(&self, tenant: &TenantId, fault: &Fault) {
        self.metrics.head.flushed_blocks_total.with(["failed"]).inc();
        tracing::error!(%tenant, err = fault as &(dyn std::error::Error + 'static), "block not written; the flush will be retried");
    }

    fn replayed(&self, replayed: &Replayed) {
        self.metrics.wal.replayed_records_total.inc_by(replayed.profiles + replayed.skipped);
        self.metrics.wal.torn_bytes_total.inc_by(replayed.torn_bytes);
        self.metrics.wal.replay_duration_seconds.set(replayed.took.as_secs_f64());
    }
}

impl WalObserver for Recorder {
    fn committed(&self, batch: Batch) {
        if Duration::from_nanos(batch.sync_nanos) > SLOW_SYNC {
            *self.slow_sync_nanos.lock() = Some(self.clock.monotonic_nanos());
        }
        let wal = &self.metrics.wal;
        wal.fsync_duration_seconds.observe(Duration::from_nanos(batch.sync_nanos).as_secs_f64());
        wal.commit_records.observe(batch.records as f64);
        wal.written_bytes_total.inc_by(batch.bytes);
        wal.records_total.inc_by(batch.records as u64);
    }

    fn failed(&self) {
        self.metrics.wal.failures_total.inc();
    }
}
