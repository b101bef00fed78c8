//! The metrics that all roles share.

mod bucket;
mod debuginfo;
mod queue;
mod requests;
mod ring;

use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::{gauge, metrics};

use crate::memory::Memory;
use crate::refusals::AccessMetrics;
use crate::reload::ReloadMetrics;
use crate::role::RoleSpec;
use crate::runtime::RuntimeMetrics;
use crate::version;

pub(crate) use bucket::BucketRecorder;
pub use bucket::DamageMetrics;
pub(crate) use debuginfo::DebuginfoMetrics;
pub(crate) use queue::QueueMetrics;
pub(crate) use requests::RequestMetrics;
pub(crate) use ring::RingMetrics;

metrics! {
    pub(crate) struct ProcessMetrics("process") {
        /// Memory budget by component; `process` is the total.
        budget_bytes: Gauge["part"] = "flamestore_memory_budget_bytes";
        /// Memory reserved from the budget; `process` is the total.
        reserved_bytes: Gauge["part"] = "flamestore_memory_reserved_bytes";
        /// Peak reserved memory since the process started.
        peak_bytes: Gauge["part"] = "flamestore_memory_peak_bytes";
        /// 1 if tenants whose names differ only in case would share data, because the storage directory ignores case.
        bucket_ignores_case: Gauge = "flamestore_bucket_ignores_case";
        /// Build information in labels; the value is always 1.
        build_info: Gauge["version", "revision", "branch", "goversion", "goos", "goarch"] = "pyroscope_build_info";
    }
}

metrics! {
    /// Every process can retire an ingester.
    pub struct LossMetrics("write-ahead log") {
        /// Events that may have lost acknowledged profiles: retirements without a WAL archive, takeovers of an
        /// archive that may lack some, damaged logs, and indexes that went back under an ingester.
        lost_total: Counter = "flamestore_wal_lost_total";
        /// Takeovers of an archive among those events. The indexes record them as losses, which end if the disk returns.
        async_takeovers_total: Counter = "flamestore_wal_async_takeovers_total";
    }
}

/// Registers all metrics of a process with these roles, so that those without labels are 0 from the start.
pub(crate) fn of_roles(roles: &[RoleSpec]) -> Metrics {
    let shared = [
        Metrics::add::<RequestMetrics>,
        Metrics::add::<AccessMetrics>,
        Metrics::add::<ReloadMetrics>,
        Metrics::add::<RuntimeMetrics>,
        Metrics::add::<QueueMetrics>,
        Metrics::add::<DebuginfoMetrics>,
        Metrics::add::<bucket::BucketMetrics>,
        Metrics::add::<DamageMetrics>,
        Metrics::add::<LossMetrics>,
        Metrics::add::<RingMetrics>,
    ];
    let metrics = Metrics::default();
    shared.iter().chain(roles.iter().flat_map(|role| role.metrics)).for_each(|add| add(&metrics));
    metrics.get::<ProcessMetrics>().build_info.with(version::labels()).set(1);
    metrics
}

impl ProcessMetrics {
    pub(crate) fn update(&self, Memory { budget, parts, .. }: &Memory) {
        for (part, bytes) in parts.parts().into_iter().chain([("process", budget.max_bytes())]) {
            self.budget_bytes.with([part]).set(gauge(bytes));
        }
        for usage in budget.usage() {
            self.reserved_bytes.with([usage.name]).set(gauge(usage.used_bytes));
            self.peak_bytes.with([usage.name]).set(gauge(usage.peak_bytes));
        }
    }
}
