//! Records the events of the store as metrics and spans.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_engine::{CutReason, EngineObserver, EngineStats, FlushedBlock, Replayed};
use flamestore_model::{Fault, TenantId};
use flamestore_server::{Context, LossMetrics, Memory};
use flamestore_telemetry::Traces;
use flamestore_telemetry::metrics::{TENANT, gauge, metrics};
use flamestore_wal::{Batch, WalObserver};
use parking_lot::Mutex;

/// The disk counts as slow for some time after a sync has taken this long.
const SLOW_SYNC: Duration = Duration::from_secs(1);
const SLOW_FOR: Duration = Duration::from_secs(30);

metrics! {
    pub(crate) struct HeadMetrics("ingester") {
        /// Memory of all heads by type of content.
        size_bytes: Gauge["type"] = "pyroscope_head_size_bytes";
        /// Profiles in memory.
        profiles: Gauge = "pyroscope_head_profiles";
        /// Samples in memory.
        samples: Gauge = "pyroscope_head_samples";
        /// Series in memory.
        series: Gauge = "pyroscope_tsdb_head_series";
        /// Estimated memory limit at which heads would no longer be flushed too early; 0 if they are not.
        memory_needed_bytes: Gauge = "flamestore_ingester_memory_needed_bytes";
        /// Size of a flushed block.
        flushed_block_size_bytes: Histogram = "pyroscope_head_flushed_block_size_bytes", object_bytes;
        /// Time to flush a block.
        flushed_block_duration_seconds: Histogram = "pyroscope_head_flushed_block_duration_seconds", work_seconds;
        /// Series per flushed block.
        flushed_block_series: Histogram = "pyroscope_head_flushed_block_series", numbers;
        /// Samples per flushed block.
        flushed_block_samples: Histogram = "pyroscope_head_flushed_block_samples", numbers;
        /// Profiles per flushed block.
        flushed_block_profiles: Histogram = "pyroscope_head_flushed_block_profiles", numbers;
        /// Time range of a flushed block.
        block_duration_seconds: Histogram = "pyroscope_head_block_duration_seconds", span_seconds;
        /// Block flushes by status.
        flushed_blocks_total: Counter["status"] = "pyroscope_head_flushed_blocks_total";
        /// Head flushes by reason.
        flushed_reason_total: Counter["reason"] = "pyroscope_head_flushed_reason_total";
        /// Rows written to blocks.
        rows_written_total: Counter = "pyroscope_rows_written_total";
        /// Profiles that were stored without some labels. `threads`: labels of threads and cores had their share of the
        /// limit of series. `surplus`: the labels of a pod exceeded `limits.max_label_names_per_series`. `samples`: samples
        /// lost labels to any limit, which includes `threads`.
        dropped_labels_total: Counter["reason", TENANT] = "flamestore_ingester_profiles_with_dropped_labels_total";
        /// Profiles that were older than `recording_rules.evaluation_delay` when they were stored. Queries have them,
        /// but recording rules may not.
        late_profiles_total: Counter[TENANT] = "flamestore_ingester_late_profiles_total";
    }
}

metrics! {
    pub struct WalMetrics("write-ahead log") {
        /// Duration of fdatasync.
        fsync_duration_seconds: Histogram = "flamestore_wal_fsync_duration_seconds", quick_seconds;
        /// Pushes that shared one fdatasync.
        commit_records: Histogram = "flamestore_wal_commit_records", numbers;
        /// Bytes written to the write-ahead log.
        written_bytes_total: Counter = "flamestore_wal_written_bytes_total";
        /// Records written to the write-ahead log.
        records_total: Counter = "flamestore_wal_records_total";
        /// Failed log writes, plus one per second while the log stays unwritable and pushes are rejected.
        failures_total: Counter = "flamestore_wal_failures_total";
        /// Size of the write-ahead log on disk.
        size_bytes: Gauge = "flamestore_wal_size_bytes";
        /// Log segments on disk.
        segments: Gauge = "flamestore_wal_segments";
        /// Records replayed at startup.
        replayed_records_total: Counter = "flamestore_wal_replayed_records_total";
        /// Unacknowledged bytes truncated from the end of the write-ahead log at startup.
        torn_bytes_total: Counter = "flamestore_wal_torn_bytes_total";
        /// Recently flushed blocks that the bucket lacked at the last replay, as after a restore from an older backup.
        /// Their profiles are lost unless the log still had them.
        absent_blocks: Gauge = "flamestore_wal_replay_absent_blocks";
        /// Duration of the last replay.
        replay_duration_seconds: GaugeF64 = "flamestore_wal_replay_duration_seconds";
        /// Age of the oldest record of the write-ahead log that is not in the WAL archive.
        copy_lag_seconds: GaugeF64 = "flamestore_wal_copy_lag_seconds";
        /// Pushes that were acknowledged from the disk with `ingester.log_copy: auto`, because the WAL archive was late.
        acknowledged_from_disk_total: Counter = "flamestore_wal_acknowledged_from_disk_total";
        /// WAL archives of other ingesters that this one has taken over.
        takeovers_total: Counter = "flamestore_wal_takeovers_total";
        /// Reads that this ingester got as the failover ingester of another one.
        stand_in_reads_total: Counter = "flamestore_wal_stand_in_reads_total";
        /// Retried profiles that another ingester has stored too. Queries count them twice until a compactor has merged
        /// the copies. Both ingesters can report the same profile.
        stored_twice_total: Counter = "flamestore_wal_profiles_stored_twice_total";
    }
}

#[derive(Debug)]
pub(crate) struct Recorder {
    memory: Memory,
    max_head_bytes: usize,
    recording_delay: Duration,
    head: Arc<HeadMetrics>,
    wal: Arc<WalMetrics>,
    loss: Arc<LossMetrics>,
    traces: Traces,
    clock: Arc<dyn Clock>,
    /// Monotonic time at which the last slow sync ended.
    slow_sync_nanos: Mutex<Option<u64>>,
}

impl Recorder {
    pub(crate) fn new(Context { config, memory, metrics, traces, clock, .. }: &Context) -> Arc<Self> {
        let head = metrics.get::<HeadMetrics>();
        // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
        for status in ["success", "failed"] {
            head.flushed_blocks_total.with([status]);
        }
        Arc::new(Recorder {
            memory: memory.clone(),
            max_head_bytes: config.ingester.max_head_bytes,
            recording_delay: config.recording.delay,
            head,
            wal: metrics.get(),
            loss: metrics.get(),
            traces: traces.clone(),
            clock: clock.clone(),
            slow_sync_nanos: Mutex::default(),
        })
    }

    pub(crate) fn is_disk_slow(&self) -> bool {
        self.slow_sync_nanos.lock().is_some_and(|ended| self.clock.since(ended) < SLOW_FOR)
    }

    pub(crate) fn update(&self, stats: &EngineStats) {
        self.head.size_bytes.with(["profiles"]).set(gauge(stats.head_bytes));
        self.head.series.set(gauge(stats.series));
        self.head.profiles.set(gauge(stats.profiles));
        self.head.samples.set(gauge(stats.samples));
        self.wal.size_bytes.set(gauge(stats.log_bytes));
        self.wal.segments.set(gauge(stats.log_segments));
        self.wal.copy_lag_seconds.set(stats.copy_lag.as_secs_f64());
    }

    pub(crate) fn sample_labels_dropped(&self, tenant: &TenantId) {
        self.head.dropped_labels_total.with(["samples", tenant.as_str()]).inc();
    }

    pub(crate) fn surplus_dropped(&self, tenant: &TenantId) {
        self.head.dropped_labels_total.with(["surplus", tenant.as_str()]).inc();
    }
}

impl EngineObserver for Recorder {
    fn synced(&self, took: Duration) {
        self.traces.step("log.sync", &*self.clock, took, &[]);
    }

    fn stored(&self, tenant: &TenantId, time_nanos: i64) {
        let age_nanos = u64::try_from(self.clock.now_nanos().saturating_sub(time_nanos)).unwrap_or(0);
        if Duration::from_nanos(age_nanos) > self.recording_delay {
            self.head.late_profiles_total.with([tenant.as_str()]).inc();
        }
    }

    fn log_damaged(&self) {
        self.loss.lost_total.inc();
    }

    fn acknowledged_from_disk(&self) {
        self.wal.acknowledged_from_disk_total.inc();
    }

    fn cut(&self, reason: CutReason) {
        self.head.flushed_reason_total.with([reason.as_str()]).inc();
    }

    fn head_bytes_needed(&self, bytes: Option<usize>) {
        let limit = bytes.map_or(0, |bytes| self.memory.limit_for_heads(bytes));
        if self.head.memory_needed_bytes.set(gauge(limit)) == 0 && limit > 0 {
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
        let head = &self.head;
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
        self.head.flushed_blocks_total.with(["failed"]).inc();
        tracing::error!(%tenant, err = fault as &(dyn std::error::Error + 'static), "block not written; the flush will be retried");
    }

    fn threads_dropped(&self, tenant: &TenantId) {
        self.head.dropped_labels_total.with(["threads", tenant.as_str()]).inc();
    }

    fn replayed(&self, replayed: &Replayed) {
        self.wal.replayed_records_total.inc_by(replayed.profiles + replayed.skipped);
        self.wal.torn_bytes_total.inc_by(replayed.torn_bytes);
        self.wal.absent_blocks.set(gauge(replayed.absent_blocks));
        self.wal.replay_duration_seconds.set(replayed.took.as_secs_f64());
    }
}

impl WalObserver for Recorder {
    fn committed(&self, batch: Batch) {
        if Duration::from_nanos(batch.sync_nanos) > SLOW_SYNC {
            *self.slow_sync_nanos.lock() = Some(self.clock.monotonic_nanos());
        }
        let wal = &self.wal;
        wal.fsync_duration_seconds.observe(Duration::from_nanos(batch.sync_nanos).as_secs_f64());
        wal.commit_records.observe(batch.records as f64);
        wal.written_bytes_total.inc_by(batch.bytes);
        wal.records_total.inc_by(batch.records as u64);
    }

    fn failed(&self) {
        self.wal.failures_total.inc();
    }
}
