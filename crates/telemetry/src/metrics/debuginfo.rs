//! Debug information of native code.

use prometheus_client::metrics::gauge::Gauge;

use super::family::{CounterBy, HistogramBy};
use super::registrar::{Registrar, work_seconds};

#[derive(Debug)]
pub struct DebuginfoMetrics {
    /// By tenant and result.
    pub uploads_total: CounterBy<2>,
    /// By quality.
    pub conversion_seconds: HistogramBy<1>,
    /// By result.
    pub debuginfod_requests_total: CounterBy<1>,
    /// By tenant.
    pub read_failures_total: CounterBy<1>,
    pub files: Gauge,
    pub stored_bytes: Gauge,
}

impl DebuginfoMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("debug information");
        DebuginfoMetrics {
            uploads_total: r.counter_by(
                "flamestore_debuginfo_uploads_total",
                "Files from clients and from debuginfod, by result: `stored`, `not_better` or the error id",
                ["tenant", "result"],
            ),
            conversion_seconds: r.histogram_by(
                "flamestore_debuginfo_conversion_seconds",
                "Duration of the conversion of a file to a lookup table",
                ["quality"],
                work_seconds,
            ),
            debuginfod_requests_total: r.counter_by(
                "flamestore_debuginfod_requests_total",
                "Requests to debuginfod servers, by result (`found`, `missing`, `failure`)",
                ["result"],
            ),
            read_failures_total: r.counter_by(
                "flamestore_debuginfo_read_failures_total",
                "Failed reads of the catalog or of a lookup table; frames may lack their names",
                ["tenant"],
            ),
            files: r
                .gauge("flamestore_debuginfo_files", "Build ids with a lookup table, at the compactor's last sweep"),
            stored_bytes: r.gauge(
                "flamestore_debuginfo_stored_bytes",
                "Total size of the lookup tables, at the compactor's last sweep",
            ),
        }
    }
}
