//! Records reads of blocks as metrics and spans.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{Fault, Reads, TenantId};
use flamestore_scan::{ReadContext, ReadObserver};
use flamestore_server::{Context, DamageMetrics};
use flamestore_telemetry::Traces;
use flamestore_telemetry::metrics::{gauge, metrics};

/// Value of the label `cache` for footers, series and symbols of blocks.
const TABLES: &str = "tables";
/// Value of the label `cache` for partial query results.
const RESULTS: &str = "results";
/// Value of the label `cache` for pages of block files on disk.
const DISK: &str = "disk";

metrics! {
    pub struct ReadMetrics("querier") {
        /// Blocks known from the bucket.
        blocks_loaded: Gauge = "pyroscope_bucket_store_blocks_loaded";
        /// Blocks that could not be read.
        block_load_failures_total: Counter = "pyroscope_bucket_store_block_load_failures_total";
        /// Bucket read requests per query.
        bucket_requests: Histogram = "flamestore_query_bucket_requests", numbers;
        /// Bytes that one query fetched from the bucket.
        bucket_bytes: Histogram = "flamestore_query_bucket_bytes", object_bytes;
        /// Cache lookups: block tables, results (one per block) and disk pages.
        cache_lookups_total: Counter["cache"] = "flamestore_query_cache_lookups_total";
        /// Cache hits.
        cache_hits_total: Counter["cache"] = "flamestore_query_cache_hits_total";
        /// Cache size.
        cache_bytes: Gauge["cache"] = "flamestore_query_cache_bytes";
        /// Corrupt disk cache pages that were fetched from the bucket again.
        damaged_pages_total: Counter = "flamestore_disk_cache_damaged_pages_total";
    }
}

impl ReadMetrics {
    pub(crate) fn update(&self, reads: &ReadContext) {
        for (cache, bytes) in
            [(TABLES, reads.cache.bytes()), (RESULTS, reads.result_cache_bytes()), (DISK, reads.cache.disk_bytes())]
        {
            self.cache_bytes.with([cache]).set(gauge(bytes));
        }
    }
}

pub(crate) struct Recorder {
    metrics: Arc<ReadMetrics>,
    damage: Arc<DamageMetrics>,
    traces: Traces,
    clock: Arc<dyn Clock>,
}

impl Recorder {
    pub(crate) fn new(Context { metrics, traces, clock, .. }: &Context) -> Arc<Self> {
        Arc::new(Recorder {
            metrics: metrics.get(),
            damage: metrics.get(),
            traces: traces.clone(),
            clock: clock.clone(),
        })
    }
}

impl ReadObserver for Recorder {
    fn read(&self, _: &TenantId, reads: &Reads, took: Duration) {
        if reads.blocks > 0 {
            let counts = [("blocks", reads.blocks), ("requests", reads.requests), ("bytes", reads.bytes)];
            self.traces.step("block.read", &*self.clock, took, &counts);
        }
        let metrics = &self.metrics;
        metrics.bucket_requests.observe(reads.requests as f64);
        metrics.bucket_bytes.observe(reads.bytes as f64);
        for (cache, lookups, hits) in [
            (TABLES, reads.tables, reads.cached_tables),
            (RESULTS, reads.blocks, reads.cached_blocks),
            (DISK, reads.pages, reads.cached_pages),
        ] {
            metrics.cache_lookups_total.with([cache]).inc_by(lookups);
            metrics.cache_hits_total.with([cache]).inc_by(hits);
        }
        metrics.damaged_pages_total.inc_by(reads.damaged_pages);
    }

    fn unreadable(&self, tenant: &TenantId, _: &Fault) {
        self.damage.corrupt_objects_total.with([tenant.as_str()]).inc();
        self.metrics.block_load_failures_total.inc();
    }
}
