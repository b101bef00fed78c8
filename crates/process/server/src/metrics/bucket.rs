//! Operations on the bucket.

use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_model::Fault;
use flamestore_objstore::{BucketCall, BucketObserver, BucketOperation};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::{TENANT, metrics};

/// Value of the `bucket` label. A process has one bucket.
const BUCKET: &str = "primary";
/// The values of the label `operation` that dashboards know.
const OPERATIONS: [&str; 7] = ["get", "get_range", "iter", "exists", "upload", "delete", "attributes"];

metrics! {
    pub(super) struct BucketMetrics("object store") {
        /// Operations started.
        operations_total: Counter["bucket", "operation"] = "objstore_bucket_operations_total";
        /// Operations that failed.
        operation_failures_total: Counter["bucket", "operation"] = "objstore_bucket_operation_failures_total";
        /// Requests to a remote store that were throttled or failed, and were sent again.
        retried_requests_total: Counter = "flamestore_bucket_retried_requests_total";
        /// Duration of an operation.
        operation_duration_seconds: Histogram["bucket", "operation"] =
            "objstore_bucket_operation_duration_seconds", request_seconds;
        /// Bytes read or written by an operation.
        operation_transferred_bytes: Histogram["bucket", "operation"] =
            "objstore_bucket_operation_transferred_bytes", object_bytes;
        /// Unix time of the last successful upload.
        last_successful_upload_time: GaugeF64["bucket"] = "objstore_bucket_last_successful_upload_time";
    }
}

metrics! {
    /// Every reader of the bucket can find damage.
    pub struct DamageMetrics("object store") {
        /// Corrupt objects found.
        corrupt_objects_total: Counter[TENANT] = "flamestore_corrupt_objects_total";
    }
}

#[derive(Debug)]
pub(crate) struct BucketRecorder {
    metrics: Arc<BucketMetrics>,
    damage: Arc<DamageMetrics>,
    clock: Arc<dyn Clock>,
}

impl BucketRecorder {
    pub(crate) fn new(all: &Metrics, clock: Arc<dyn Clock>) -> Arc<Self> {
        let metrics = all.get::<BucketMetrics>();
        // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
        for labels in OPERATIONS.map(|operation| [BUCKET, operation]) {
            metrics.operations_total.with(labels);
            metrics.operation_failures_total.with(labels);
            metrics.operation_duration_seconds.with(labels);
            metrics.operation_transferred_bytes.with(labels);
        }
        Arc::new(BucketRecorder { metrics, damage: all.get(), clock })
    }
}

impl BucketObserver for BucketRecorder {
    fn observe(&self, call: BucketCall) {
        let operation = match call.op {
            BucketOperation::Put | BucketOperation::PutCreate => "upload",
            BucketOperation::Get => "get",
            BucketOperation::GetRange => "get_range",
            BucketOperation::Head => "attributes",
            BucketOperation::List => "iter",
            BucketOperation::Delete | BucketOperation::Rename => "delete",
        };
        let (metrics, labels) = (&self.metrics, [BUCKET, operation]);
        metrics.operations_total.with(labels).inc();
        metrics.operation_duration_seconds.with(labels).observe(call.seconds);
        if call.failed {
            metrics.operation_failures_total.with(labels).inc();
            return;
        }
        if call.bytes > 0 {
            metrics.operation_transferred_bytes.with(labels).observe(call.bytes as f64);
        }
        if operation == "upload" {
            metrics.last_successful_upload_time.with([BUCKET]).set((self.clock.now_millis() / 1000) as f64);
        }
    }

    fn retried(&self) {
        self.metrics.retried_requests_total.inc();
    }

    fn damaged(&self, key: &str, fault: &Fault) {
        let tenant = key.split('/').find(|part| *part != flamestore_debuginfo::FOLDER).unwrap_or_default();
        self.damage.corrupt_objects_total.with([tenant]).inc();
        tracing::error!(tenant, object = key, %fault, "an object is damaged");
    }
}
