//! Records the events of the compactor as metrics and spans.

use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_index::Why;
use flamestore_model::{Fault, TenantId};
use flamestore_server::Context;
use flamestore_telemetry::metrics::gauge;
use flamestore_telemetry::metrics::tenant_blocks::{TenantBlocks, TenantJobs};

use crate::lease::LeaseObserver;
use crate::{CompactorObserver, MergeCost, RetentionStopped, TenantTotals};

pub(crate) struct Recorder(Arc<Context>);

impl Recorder {
    pub(crate) fn new(context: Arc<Context>) -> Arc<Self> {
        // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
        for why in Why::ALL {
            context.metrics.compactor.blocks_marked_for_deletion_total.with([why.as_str()]);
        }
        let recorder = Arc::new(Recorder(context));
        recorder.retention_stopped(None);
        recorder
    }
}

impl CompactorObserver for Recorder {
    fn run_started(&self) {
        self.0.metrics.compactor.runs_started_total.inc();
    }

    fn run_ended(&self, tenants: usize, failed: usize, skipped: usize) {
        let m = &self.0.metrics.compactor;
        m.blocks.choose();
        m.tenants_skipped.set(gauge(skipped));
        m.tenants_discovered.set(gauge(tenants));
        m.tenants_processing_failed.set(gauge(failed));
        m.tenants_processing_succeeded.set(gauge(tenants.saturating_sub(failed)));
        if failed > 0 {
            m.runs_failed_total.inc();
        } else {
            m.runs_completed_total.inc();
            m.last_successful_run_timestamp_seconds.set(self.0.clock.now_millis() / 1000);
        }
    }

    fn compaction_started(&self) {
        self.0.metrics.compactor.group_compaction_runs_started_total.inc();
    }

    fn compacted(&self, _: &TenantId, made: &Meta, took: Duration) {
        let counts = [("sources", made.sources.len() as u64), ("bytes", made.stats.bytes)];
        self.0.traces.step("compaction", &*self.0.clock, took, &counts);
        let m = &self.0.metrics.compactor;
        let level = made.level.to_string();
        let level = [level.as_str()];
        m.group_compaction_runs_completed_total.inc();
        m.compactor_compactions_total.inc();
        m.compactions_total.with(level).inc();
        m.compaction_duration_seconds.with(level).observe(took.as_secs_f64());
        m.compaction_size_bytes.with(level).observe(made.stats.bytes as f64);
        m.compaction_samples.with(level).observe(made.stats.samples as f64);
        let range = made.max_time_nanos.saturating_sub(made.min_time_nanos);
        m.compaction_range_seconds.with(level).observe(range as f64 / 1e9);
    }

    fn merged(&self, _: &TenantId, cost: &MergeCost) {
        let m = &self.0.metrics.compactor;
        m.compaction_cpu_seconds_total.inc_by(cost.cpu.as_secs_f64());
        m.compaction_source_bytes_total.inc_by(cost.source_bytes);
        m.compaction_spilled_bytes_total.inc_by(cost.spilled_bytes);
        m.compaction_peak_memory_bytes.set(gauge(cost.peak_bytes));
    }

    fn compaction_failed(&self, _: &TenantId, _: &Fault) {
        self.0.metrics.compactor.group_compactions_failures_total.inc();
    }

    fn cleanup_started(&self) {
        self.0.metrics.compactor.block_cleanup_started_total.inc();
    }

    fn cleanup_ended(&self, failed: bool) {
        let m = &self.0.metrics.compactor;
        m.blocks.choose();
        if failed {
            m.block_cleanup_failed_total.inc();
        } else {
            m.block_cleanup_completed_total.inc();
            m.block_cleanup_last_successful_run_timestamp_seconds.set(self.0.clock.now_millis() / 1000);
        }
    }

    fn marked(&self, _: &TenantId, why: Why) {
        self.0.metrics.compactor.blocks_marked_for_deletion_total.with([why.as_str()]).inc();
    }

    fn deleted(&self, _: &TenantId) {
        self.0.metrics.compactor.blocks_cleaned_total.inc();
    }

    fn retention_stopped(&self, why: Option<RetentionStopped>) {
        for reason in RetentionStopped::ALL {
            let stopped = i64::from(why == Some(reason));
            self.0.metrics.compactor.retention_stopped.with([reason.as_str()]).set(stopped);
        }
    }

    fn delete_failed(&self, _: &TenantId, _: &Fault) {
        self.0.metrics.compactor.block_cleanup_failures_total.inc();
    }

    fn counted(&self, tenant: &TenantId, counted: &TenantTotals) {
        let m = &self.0.metrics.compactor;
        let blocks = TenantBlocks {
            by_level: counted.by_level.iter().map(|(level, blocks)| (*level, *blocks as u64)).collect(),
            marked: counted.marked as u64,
            partial: counted.partial as u64,
            quarantined: counted.quarantined as u64,
            lost: counted.lost as u64,
            oldest_uncompacted_seconds: counted.oldest_uncompacted.as_secs_f64(),
            index_seq: counted.index_seq,
            index_bytes: counted.index_bytes,
        };
        if m.blocks.set(tenant.as_str(), blocks) {
            // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
            for counter in [&m.corrupt_objects_total, &m.lease_conflicts_total, &m.lease_failures_total] {
                counter.with([tenant.as_str()]);
            }
        }
    }

    fn planned(&self, tenant: &TenantId, due: usize, left: usize) {
        let jobs = TenantJobs { due: due as u64, left_to_others: left as u64 };
        self.0.metrics.compactor.blocks.set_jobs(tenant.as_str(), jobs);
    }
}

impl LeaseObserver for Recorder {
    fn lease_conflict(&self, tenant: &TenantId) {
        self.0.metrics.compactor.lease_conflicts_total.with([tenant.as_str()]).inc();
    }

    fn lease_failed(&self, tenant: &TenantId, _: &Fault) {
        self.0.metrics.compactor.lease_failures_total.with([tenant.as_str()]).inc();
    }

    fn lease_damaged(&self, tenant: &TenantId, _: &Fault) {
        self.0.metrics.compactor.corrupt_objects_total.with([tenant.as_str()]).inc();
    }
}
