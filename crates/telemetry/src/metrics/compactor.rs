//! Compaction, retention and cleaning.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;

use super::family::{CounterBy, CounterF64, GaugeBy, HistogramBy};
use super::registrar::{Registrar, numbers, object_bytes, span_seconds, work_seconds};
use super::tenant_blocks::BlocksByTenant;

/// Metrics of the compactor.
#[derive(Debug)]
pub struct CompactorMetrics {
    pub runs_started_total: Counter,
    pub runs_completed_total: Counter,
    pub runs_failed_total: Counter,
    /// Unix seconds.
    pub last_successful_run_timestamp_seconds: Gauge,
    pub tenants_discovered: Gauge,
    pub tenants_skipped: Gauge,
    pub tenants_processing_succeeded: Gauge,
    pub tenants_processing_failed: Gauge,
    pub group_compaction_runs_started_total: Counter,
    pub group_compaction_runs_completed_total: Counter,
    pub group_compactions_failures_total: Counter,
    pub compactor_compactions_total: Counter,
    /// By level of the block made.
    pub compactions_total: CounterBy<1>,
    pub compaction_duration_seconds: HistogramBy<1>,
    pub compaction_size_bytes: HistogramBy<1>,
    pub compaction_cpu_seconds_total: CounterF64,
    pub compaction_source_bytes_total: Counter,
    pub compaction_spilled_bytes_total: Counter,
    /// Of the last merge.
    pub compaction_peak_memory_bytes: Gauge,
    pub compaction_samples: HistogramBy<1>,
    pub compaction_range_seconds: HistogramBy<1>,
    /// By reason: `retention`, `compaction`, `size`, `disk`.
    pub blocks_marked_for_deletion_total: CounterBy<1>,
    /// By reason. 1: the disk is nearly full and no more blocks are deleted.
    pub retention_stopped: GaugeBy<1>,
    pub blocks_cleaned_total: Counter,
    pub block_cleanup_started_total: Counter,
    pub block_cleanup_completed_total: Counter,
    pub block_cleanup_failed_total: Counter,
    pub block_cleanup_failures_total: Counter,
    /// Unix seconds.
    pub block_cleanup_last_successful_run_timestamp_seconds: Gauge,
    pub blocks: BlocksByTenant,
    /// By tenant.
    pub corrupt_objects_total: CounterBy<1>,
    pub lease_conflicts_total: CounterBy<1>,
    pub lease_failures_total: CounterBy<1>,
}

impl CompactorMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("compactor");
        CompactorMetrics {
            runs_started_total: r.counter("pyroscope_compactor_runs_started_total", "Compaction runs started"),
            runs_completed_total: r.counter("pyroscope_compactor_runs_completed_total", "Successful compaction runs"),
            runs_failed_total: r.counter("pyroscope_compactor_runs_failed_total", "Failed compaction runs"),
            last_successful_run_timestamp_seconds: r.gauge(
                "pyroscope_compactor_last_successful_run_timestamp_seconds",
                "Unix time of the last successful compaction run",
            ),
            tenants_discovered: r
                .gauge("pyroscope_compactor_tenants_discovered", "Tenants discovered in the current run"),
            tenants_skipped: r.gauge("pyroscope_compactor_tenants_skipped", "Tenants skipped in the current run"),
            tenants_processing_succeeded: r.gauge(
                "pyroscope_compactor_tenants_processing_succeeded",
                "Tenants processed successfully in the current run",
            ),
            tenants_processing_failed: r
                .gauge("pyroscope_compactor_tenants_processing_failed", "Tenants that failed in the current run"),
            group_compaction_runs_started_total: r
                .counter("pyroscope_compactor_group_compaction_runs_started_total", "Compaction jobs started"),
            group_compaction_runs_completed_total: r
                .counter("pyroscope_compactor_group_compaction_runs_completed_total", "Successful compaction jobs"),
            group_compactions_failures_total: r
                .counter("pyroscope_compactor_group_compactions_failures_total", "Failed compaction jobs"),
            compactor_compactions_total: r
                .counter("pyroscope_compactor_compactions_total", "Blocks made by compaction"),
            compactions_total: r.counter_by(
                "pyroscope_compactions_total",
                "Blocks made by compaction, by level",
                ["level"],
            ),
            compaction_duration_seconds: r.histogram_by(
                "pyroscope_compaction_duration_seconds",
                "Duration of a compaction job",
                ["level"],
                work_seconds,
            ),
            compaction_size_bytes: r.histogram_by(
                "pyroscope_compaction_size_bytes",
                "Size of a compacted block",
                ["level"],
                object_bytes,
            ),
            compaction_cpu_seconds_total: r
                .counter_f64("flamestore_compactor_merge_cpu_seconds_total", "CPU time spent merging blocks"),
            compaction_source_bytes_total: r
                .counter("flamestore_compactor_merge_source_bytes_total", "Bytes of the blocks that were merged"),
            compaction_spilled_bytes_total: r.counter(
                "flamestore_compactor_merge_spilled_bytes_total",
                "Bytes that merges have written to compactor.data_dir",
            ),
            compaction_peak_memory_bytes: r
                .gauge("flamestore_compactor_merge_peak_memory_bytes", "Peak accounted memory of the last merge"),
            compaction_samples: r.histogram_by(
                "pyroscope_compaction_samples",
                "Samples per compacted block",
                ["level"],
                numbers,
            ),
            compaction_range_seconds: r.histogram_by(
                "pyroscope_compaction_range_seconds",
                "Time range of a compacted block",
                ["level"],
                span_seconds,
            ),
            blocks_marked_for_deletion_total: r.counter_by(
                "pyroscope_compactor_blocks_marked_for_deletion_total",
                "Blocks marked to be deleted",
                ["reason"],
            ),
            retention_stopped: r.gauge_by(
                "flamestore_compactor_disk_retention_stopped",
                "1 if retention stopped on a nearly full disk, because deleting freed no space (nothing_freed) or \
                 only the newest blocks remain (minimum_kept)",
                ["reason"],
            ),
            blocks_cleaned_total: r.counter("pyroscope_compactor_blocks_cleaned_total", "Blocks deleted"),
            block_cleanup_started_total: r
                .counter("pyroscope_compactor_block_cleanup_started_total", "Cleanups started"),
            block_cleanup_completed_total: r
                .counter("pyroscope_compactor_block_cleanup_completed_total", "Successful cleanups"),
            block_cleanup_failed_total: r.counter("pyroscope_compactor_block_cleanup_failed_total", "Failed cleanups"),
            block_cleanup_failures_total: r
                .counter("pyroscope_compactor_block_cleanup_failures_total", "Blocks that could not be deleted"),
            block_cleanup_last_successful_run_timestamp_seconds: r.gauge(
                "pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds",
                "Unix time of the last successful cleanup",
            ),
            blocks: BlocksByTenant::register(r),
            corrupt_objects_total: r.counter_by(
                "flamestore_corrupt_objects_total",
                "Corrupt objects found",
                ["tenant"],
            ),
            lease_conflicts_total: r.counter_by(
                "flamestore_compactor_lease_conflicts_total",
                "Compaction jobs found leased by another compactor",
                ["tenant"],
            ),
            lease_failures_total: r.counter_by(
                "flamestore_compactor_lease_failures_total",
                "Failed lease reads and writes; the job ran without a lease",
                ["tenant"],
            ),
        }
    }
}
