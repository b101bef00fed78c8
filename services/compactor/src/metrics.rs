//! The metrics of compaction, retention and cleanup.

mod tenant_blocks;

use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_compaction::MergeCost;
use flamestore_index::Why;
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::{TENANT, gauge, metrics};

use crate::free_space::RetentionStopped;

pub(crate) use tenant_blocks::{BlocksByTenant, TenantGauges, TenantJobs, TenantTotals};

metrics! {
    pub struct CompactorMetrics("compactor") {
        /// Compaction runs started.
        runs_started_total: Counter = "pyroscope_compactor_runs_started_total";
        /// Successful compaction runs.
        runs_completed_total: Counter = "pyroscope_compactor_runs_completed_total";
        /// Failed compaction runs.
        runs_failed_total: Counter = "pyroscope_compactor_runs_failed_total";
        /// Unix time of the last successful compaction run.
        last_successful_run_timestamp_seconds: Gauge = "pyroscope_compactor_last_successful_run_timestamp_seconds";
        /// Tenants discovered in the current run.
        tenants_discovered: Gauge = "pyroscope_compactor_tenants_discovered";
        /// Tenants skipped in the current run.
        tenants_skipped: Gauge = "pyroscope_compactor_tenants_skipped";
        /// Tenants processed successfully in the current run.
        tenants_processing_succeeded: Gauge = "pyroscope_compactor_tenants_processing_succeeded";
        /// Tenants that failed in the current run.
        tenants_processing_failed: Gauge = "pyroscope_compactor_tenants_processing_failed";
        /// Compaction jobs started.
        group_compaction_runs_started_total: Counter = "pyroscope_compactor_group_compaction_runs_started_total";
        /// Successful compaction jobs.
        group_compaction_runs_completed_total: Counter = "pyroscope_compactor_group_compaction_runs_completed_total";
        /// Failed compaction jobs.
        group_compactions_failures_total: Counter = "pyroscope_compactor_group_compactions_failures_total";
        /// Blocks made by compaction.
        compactor_compactions_total: Counter = "pyroscope_compactor_compactions_total";
        /// Blocks made by compaction, by level.
        compactions_total: Counter["level"] = "pyroscope_compactions_total";
        /// Duration of a compaction job.
        compaction_duration_seconds: Histogram["level"] = "pyroscope_compaction_duration_seconds", work_seconds;
        /// Size of a compacted block.
        compaction_size_bytes: Histogram["level"] = "pyroscope_compaction_size_bytes", object_bytes;
        /// CPU time spent merging blocks.
        compaction_cpu_seconds_total: CounterF64 = "flamestore_compactor_merge_cpu_seconds_total";
        /// Bytes of the blocks that were merged.
        compaction_source_bytes_total: Counter = "flamestore_compactor_merge_source_bytes_total";
        /// Bytes that merges have written to compactor.data_dir.
        compaction_spilled_bytes_total: Counter = "flamestore_compactor_merge_spilled_bytes_total";
        /// Peak accounted memory of the last merge.
        compaction_peak_memory_bytes: Gauge = "flamestore_compactor_merge_peak_memory_bytes";
        /// Samples per compacted block.
        compaction_samples: Histogram["level"] = "pyroscope_compaction_samples", numbers;
        /// Time range of a compacted block.
        compaction_range_seconds: Histogram["level"] = "pyroscope_compaction_range_seconds", span_seconds;
        /// Blocks marked to be deleted.
        blocks_marked_for_deletion_total: Counter["reason"] = "pyroscope_compactor_blocks_marked_for_deletion_total";
        /// 1 if retention stopped on a nearly full disk, because deleting freed no space (nothing_freed), only the
        /// newest blocks remain (minimum_kept), or other files fill it (other_files).
        retention_stopped: Gauge["reason"] = "flamestore_compactor_disk_retention_stopped";
        /// Estimated length of the history that the disk of the bucket can hold; 0 if it is unknown.
        disk_history_seconds: Gauge = "flamestore_compactor_disk_history_seconds";
        /// 1 if the disk of the bucket will soon be full, or is full, before profiles reach the end of their retention.
        disk_too_small: Gauge = "flamestore_compactor_disk_too_small";
        /// Blocks deleted.
        blocks_cleaned_total: Counter = "pyroscope_compactor_blocks_cleaned_total";
        /// Cleanups started.
        block_cleanup_started_total: Counter = "pyroscope_compactor_block_cleanup_started_total";
        /// Successful cleanups.
        block_cleanup_completed_total: Counter = "pyroscope_compactor_block_cleanup_completed_total";
        /// Failed cleanups.
        block_cleanup_failed_total: Counter = "pyroscope_compactor_block_cleanup_failed_total";
        /// Blocks that could not be deleted.
        block_cleanup_failures_total: Counter = "pyroscope_compactor_block_cleanup_failures_total";
        /// Unix time of the last successful cleanup.
        block_cleanup_last_successful_run_timestamp_seconds: Gauge =
            "pyroscope_compactor_block_cleanup_last_successful_run_timestamp_seconds";
        /// Summaries and parts of summaries that were computed.
        summaries_computed_total: Counter = "flamestore_compactor_summaries_computed_total";
        /// Summaries and parts of summaries that were computed and never used.
        summaries_discarded_total: Counter = "flamestore_compactor_summaries_discarded_total";
        /// Summaries of hours that the index had lost, and that a cleanup has listed again. Answers lacked them until then.
        recovered_summaries_total: Counter = "flamestore_compactor_recovered_summaries_total";
        /// Compaction jobs found leased by another compactor.
        lease_conflicts_total: Counter[TENANT] = "flamestore_compactor_lease_conflicts_total";
        /// Failed lease reads and writes; the job ran without a lease.
        lease_failures_total: Counter[TENANT] = "flamestore_compactor_lease_failures_total";
    }
}

impl CompactorMetrics {
    /// Creates counters with 0, because alerts on an increase would miss the first event otherwise.
    pub(crate) fn initialised(all: &Metrics) -> Arc<Self> {
        let metrics = all.get::<Self>();
        for why in Why::ALL {
            metrics.blocks_marked_for_deletion_total.with([why.as_str()]);
        }
        metrics.retention_stopped(None);
        metrics
    }

    /// `failed` is the number of `tenants` with an error. The configuration excludes `skipped` further ones.
    pub(crate) fn run_ended(&self, tenants: usize, failed: usize, skipped: usize, now_ms: i64) {
        self.tenants_skipped.set(gauge(skipped));
        self.tenants_discovered.set(gauge(tenants));
        self.tenants_processing_failed.set(gauge(failed));
        self.tenants_processing_succeeded.set(gauge(tenants.saturating_sub(failed)));
        if failed > 0 {
            self.runs_failed_total.inc();
        } else {
            self.runs_completed_total.inc();
            self.last_successful_run_timestamp_seconds.set(now_ms / 1000);
        }
    }

    pub(crate) fn compacted(&self, made: &Meta, took: Duration) {
        let level = made.level.to_string();
        let level = [level.as_str()];
        self.group_compaction_runs_completed_total.inc();
        self.compactor_compactions_total.inc();
        self.compactions_total.with(level).inc();
        self.compaction_duration_seconds.with(level).observe(took.as_secs_f64());
        self.compaction_size_bytes.with(level).observe(made.stats.bytes as f64);
        self.compaction_samples.with(level).observe(made.stats.samples as f64);
        let range = made.max_time_nanos.saturating_sub(made.min_time_nanos);
        self.compaction_range_seconds.with(level).observe(range as f64 / 1e9);
    }

    pub(crate) fn merged(&self, cost: &MergeCost) {
        self.compaction_cpu_seconds_total.inc_by(cost.cpu.as_secs_f64());
        self.compaction_source_bytes_total.inc_by(cost.source_bytes);
        self.compaction_spilled_bytes_total.inc_by(cost.spilled_bytes);
        self.compaction_peak_memory_bytes.set(gauge(cost.peak_bytes));
    }

    pub(crate) fn cleanup_ended(&self, failed: bool, now_ms: i64) {
        if failed {
            self.block_cleanup_failed_total.inc();
        } else {
            self.block_cleanup_completed_total.inc();
            self.block_cleanup_last_successful_run_timestamp_seconds.set(now_ms / 1000);
        }
    }

    pub(crate) fn marked(&self, why: Why) {
        self.blocks_marked_for_deletion_total.with([why.as_str()]).inc();
    }

    pub(crate) fn retention_stopped(&self, why: Option<RetentionStopped>) {
        for reason in RetentionStopped::ALL {
            let stopped = i64::from(why == Some(reason));
            self.retention_stopped.with([reason.as_str()]).set(stopped);
        }
    }
}
