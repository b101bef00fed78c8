//! Uploads, conversions and reads of debug information.

use std::time::Duration;

use flamestore_debuginfo::{DebuginfoObserver, DownloadResult, Quality, Uploaded};
use flamestore_model::{Fault, TenantId};
use flamestore_telemetry::metrics::{TENANT, metrics};

metrics! {
    pub(crate) struct DebuginfoMetrics("debug information") {
        /// Files from clients and from debuginfod, by result: `stored`, `not_better` or the error id.
        uploads_total: Counter[TENANT, "result"] = "flamestore_debuginfo_uploads_total";
        /// Duration of the conversion of a file to a lookup table.
        conversion_seconds: Histogram["quality"] = "flamestore_debuginfo_conversion_seconds", work_seconds;
        /// Requests to debuginfod servers, by result (`found`, `missing`, `failure`).
        debuginfod_requests_total: Counter["result"] = "flamestore_debuginfod_requests_total";
        /// Failed reads of the catalog or of a lookup table; frames may lack their names.
        read_failures_total: Counter[TENANT] = "flamestore_debuginfo_read_failures_total";
    }
}

impl DebuginfoObserver for DebuginfoMetrics {
    fn uploaded(&self, tenant: &TenantId, result: Result<Uploaded, &Fault>) {
        let result = match result {
            Ok(Uploaded::Stored) => "stored",
            Ok(Uploaded::NotBetter) => "not_better",
            Ok(Uploaded::NotOffered) => return,
            Err(fault) => fault.id.as_str(),
        };
        self.uploads_total.with([tenant.as_str(), result]).inc();
    }

    fn converted(&self, quality: Quality, took: Duration) {
        self.conversion_seconds.with([quality.as_str()]).observe(took.as_secs_f64());
    }

    fn asked_server(&self, result: DownloadResult) {
        let result = match result {
            DownloadResult::Found => "found",
            DownloadResult::Missing => "missing",
            DownloadResult::Failure => "failure",
        };
        self.debuginfod_requests_total.with([result]).inc();
    }

    fn read_failed(&self, tenant: &TenantId) {
        self.read_failures_total.with([tenant.as_str()]).inc();
    }
}
