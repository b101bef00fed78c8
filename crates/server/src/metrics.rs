//! Records the metrics that all roles share: requests, the bucket, memory and reads.

use std::any::Any;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_debuginfo::{DebuginfoObserver, DownloadResult, Quality, Uploaded};
use flamestore_model::{Fault, Reads, TenantId};
use flamestore_objstore::{BucketCall, BucketOperation};
use flamestore_rpc::{ObservedRequest, RequestObserver};
use flamestore_scan::ReadObserver;
use flamestore_tasks::QueueObserver;
use flamestore_telemetry::metrics::gauge;
use flamestore_telemetry::metrics::objstore::{BucketMetrics, Operation};
use flamestore_telemetry::{Metrics, Traces};

use crate::context::Context;
use crate::listeners::OpenConnections;
use crate::memory::Memory;
use crate::node::TICK;

/// Value of the `bucket` label. A process has one bucket.
const BUCKET: &str = "primary";
/// Value of the label `cache` for footers, series and symbols of blocks.
const TABLES: &str = "tables";
/// Value of the label `cache` for partial query results.
const RESULTS: &str = "results";
/// Value of the label `cache` for pages of block files on disk.
const DISK: &str = "disk";

pub(crate) struct Recorder {
    metrics: Arc<Metrics>,
    bucket: BucketMetrics,
    traces: Traces,
    clock: Arc<dyn Clock>,
}

impl Recorder {
    pub(crate) fn new(metrics: Arc<Metrics>, traces: Traces, clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Recorder { bucket: metrics.objstore.of(BUCKET), metrics, traces, clock })
    }

    pub(crate) async fn count_connections(self: Arc<Self>, open: OpenConnections) {
        loop {
            for (protocol, connections) in [("http", open.http()), ("grpc", open.grpc())] {
                self.metrics.http.tcp_connections.with([protocol]).set(gauge(connections));
            }
            tokio::time::sleep(TICK).await;
        }
    }

    fn now_seconds(&self) -> i64 {
        self.clock.now_millis() / 1000
    }

    /// Updates the gauges of memory and caches.
    pub(crate) fn update(&self, context: &Context) {
        let Memory { budget, parts, .. } = &context.memory;
        let memory = &self.metrics.memory;
        for (part, bytes) in parts.parts().into_iter().chain([("process", budget.max_bytes())]) {
            memory.budget_bytes.with([part]).set(gauge(bytes));
        }
        for usage in budget.usage() {
            memory.reserved_bytes.with([usage.name]).set(gauge(usage.used_bytes));
            memory.peak_bytes.with([usage.name]).set(gauge(usage.peak_bytes));
        }
        if let Some(reads) = context.opened_reads.get() {
            for (cache, bytes) in
                [(TABLES, reads.cache.bytes()), (RESULTS, reads.result_cache_bytes()), (DISK, reads.cache.disk_bytes())]
            {
                self.metrics.query.cache_bytes.with([cache]).set(gauge(bytes));
            }
        }
        self.metrics.forget_idle_tenants(self.now_seconds().unsigned_abs());
    }
}

impl fmt::Debug for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recorder").finish_non_exhaustive()
    }
}

impl QueueObserver for Recorder {
    fn busy(&self, running: usize, waiting: usize) {
        self.metrics.query.in_progress.set(gauge(running));
        self.metrics.query.queue_length.set(gauge(waiting));
    }

    fn waited(&self, seconds: f64) {
        self.metrics.query.queue_duration_seconds.observe(seconds);
    }
}

impl ReadObserver for Recorder {
    fn read(&self, _: &TenantId, reads: &Reads, took: Duration) {
        if reads.blocks > 0 {
            let counts = [("blocks", reads.blocks), ("requests", reads.requests), ("bytes", reads.bytes)];
            self.traces.step("block.read", &*self.clock, took, &counts);
        }
        let query = &self.metrics.query;
        query.bucket_requests.observe(reads.requests as f64);
        query.bucket_bytes.observe(reads.bytes as f64);
        for (cache, lookups, hits) in [
            (TABLES, reads.tables, reads.cached_tables),
            (RESULTS, reads.blocks, reads.cached_blocks),
            (DISK, reads.pages, reads.cached_pages),
        ] {
            query.cache_lookups_total.with([cache]).inc_by(lookups);
            query.cache_hits_total.with([cache]).inc_by(hits);
        }
        query.damaged_pages_total.inc_by(reads.damaged_pages);
    }

    fn unreadable(&self, tenant: &TenantId, _: &Fault) {
        self.metrics.compactor.corrupt_objects_total.with([tenant.as_str()]).inc();
        self.metrics.query.block_load_failures_total.inc();
    }
}

impl flamestore_objstore::BucketObserver for Recorder {
    fn observe(&self, call: BucketCall) {
        let operation = match call.op {
            BucketOperation::Put | BucketOperation::PutCreate => Operation::Upload,
            BucketOperation::Get => Operation::Get,
            BucketOperation::GetRange => Operation::GetRange,
            BucketOperation::Head => Operation::Attributes,
            BucketOperation::List => Operation::Iter,
            BucketOperation::Delete | BucketOperation::Rename => Operation::Delete,
        };
        self.bucket.record(operation, call.seconds, call.bytes, call.failed);
        if matches!(operation, Operation::Upload) && !call.failed {
            self.metrics.objstore.last_successful_upload_time.with([BUCKET]).set(self.now_seconds() as f64);
        }
    }

    fn damaged(&self, key: &str, fault: &Fault) {
        let tenant = key.split('/').find(|part| *part != flamestore_debuginfo::FOLDER).unwrap_or_default();
        self.metrics.compactor.corrupt_objects_total.with([tenant]).inc();
        tracing::error!(tenant, object = key, %fault, "an object is damaged");
    }
}

impl DebuginfoObserver for Recorder {
    fn uploaded(&self, tenant: &TenantId, result: Result<Uploaded, &Fault>) {
        let result = match result {
            Ok(Uploaded::Stored) => "stored",
            Ok(Uploaded::NotBetter) => "not_better",
            Ok(Uploaded::NotOffered) => return,
            Err(fault) => fault.id.as_str(),
        };
        self.metrics.debuginfo.uploads_total.with([tenant.as_str(), result]).inc();
    }

    fn converted(&self, quality: Quality, took: Duration) {
        self.metrics.debuginfo.conversion_seconds.with([quality.as_str()]).observe(took.as_secs_f64());
    }

    fn asked_server(&self, result: DownloadResult) {
        let result = match result {
            DownloadResult::Found => "found",
            DownloadResult::Missing => "missing",
            DownloadResult::Failure => "failure",
        };
        self.metrics.debuginfo.debuginfod_requests_total.with([result]).inc();
    }

    fn read_failed(&self, tenant: &TenantId) {
        self.metrics.debuginfo.read_failures_total.with([tenant.as_str()]).inc();
    }
}

/// Returns the label value for a method. Unknown methods share one, because clients could create many series otherwise.
fn method_label(method: &str) -> &'static str {
    match method {
        "GET" => "GET",
        "POST" => "POST",
        "gRPC" => "gRPC",
        _ => "other",
    }
}

impl RequestObserver for Recorder {
    fn started(&self, method: &str, route: &str) -> Box<dyn Any + Send + Sync> {
        Box::new(self.metrics.http.route(method_label(method), route).begin())
    }

    fn finished(&self, request: &ObservedRequest<'_>) {
        let route = self.metrics.http.route(method_label(request.method), request.route);
        route.finished(request.status_code, request.seconds, request.bytes_in, request.bytes_out);
        if request.route.contains("querier") || request.route.contains("render") {
            self.metrics.query.duration_seconds.with([request.route]).observe(request.seconds);
        }
    }

    fn panicked(&self) {
        self.metrics.http.panic_total.inc();
    }
}
