//! All metrics of a process, one struct a component, with names that published dashboards use.

pub mod auth;
mod bounded;
mod build;
pub mod compactor;
pub mod debuginfo;
pub mod distributor;
pub mod expose;
pub mod family;
pub mod head;
pub mod http;
pub mod limits;
mod log;
pub mod memory;
pub mod objstore;
mod process;
pub mod query;
pub mod recording;
mod reference;
mod registrar;
pub mod regressions;
pub mod ring;
pub mod scrape;
pub mod tenant_blocks;
mod tenants;
pub mod wal;

use std::fmt;

use prometheus_client::registry::Registry;

pub use build::BuildInfo;
pub use family::{CounterBy, GaugeBy, HistogramBy};
pub use reference::reference_markdown;

use registrar::{Described, Registrar};
use tenants::TenantSeries;

/// Most tenants that have a label value of their own; the profiles of further ones count as `other`.
pub const MAX_TENANT_LABELS: usize = 500;
/// Most tenants that have histograms of their own, unless it is set.
pub const MAX_TENANT_HISTOGRAMS: usize = 20;
/// Most profile names that have a label value of their own.
pub const MAX_PROFILE_NAME_LABELS: usize = 64;
/// Most services that have a label value of their own.
pub const MAX_SERVICE_LABELS: usize = 500;
/// Most label sets of one family; further ones count as `other`.
pub const MAX_SERIES: usize = 1000;

/// The metrics of a process. Handles inside are cheap to clone and to use.
pub struct Metrics {
    registry: Registry,
    described: Vec<Described>,
    tenants: TenantSeries,
    pub http: http::HttpMetrics,
    pub auth: auth::AuthMetrics,
    pub distributor: distributor::DistributorMetrics,
    pub limits: limits::LimitMetrics,
    pub head: head::HeadMetrics,
    pub wal: wal::WalMetrics,
    pub query: query::QueryMetrics,
    pub regressions: regressions::RegressionMetrics,
    pub recording: recording::RecordingMetrics,
    pub scrape: scrape::ScrapeMetrics,
    pub debuginfo: debuginfo::DebuginfoMetrics,
    pub compactor: compactor::CompactorMetrics,
    pub objstore: objstore::ObjstoreMetrics,
    pub ring: ring::RingMetrics,
    pub memory: memory::MemoryMetrics,
}

impl Metrics {
    pub fn new(build: &BuildInfo) -> Self {
        let mut r = Registrar::default();
        build::register(&mut r, build);
        let http = http::HttpMetrics::register(&mut r);
        let auth = auth::AuthMetrics::register(&mut r);
        let distributor = distributor::DistributorMetrics::register(&mut r);
        let limits = limits::LimitMetrics::register(&mut r);
        let head = head::HeadMetrics::register(&mut r);
        let wal = wal::WalMetrics::register(&mut r);
        let query = query::QueryMetrics::register(&mut r);
        let regressions = regressions::RegressionMetrics::register(&mut r);
        let recording = recording::RecordingMetrics::register(&mut r);
        let scrape = scrape::ScrapeMetrics::register(&mut r);
        let debuginfo = debuginfo::DebuginfoMetrics::register(&mut r);
        let compactor = compactor::CompactorMetrics::register(&mut r);
        let objstore = objstore::ObjstoreMetrics::register(&mut r);
        let ring = ring::RingMetrics::register(&mut r);
        process::register(&mut r);
        log::register(&mut r);
        let memory = memory::MemoryMetrics::register(&mut r);
        let (registry, described, tenants) = r.finish();
        Metrics {
            registry,
            described,
            tenants,
            http,
            auth,
            distributor,
            limits,
            head,
            wal,
            query,
            regressions,
            recording,
            scrape,
            debuginfo,
            compactor,
            objstore,
            ring,
            memory,
        }
    }

    /// Most tenants that have histograms of their own.
    #[must_use]
    pub fn with_max_tenant_histograms(self, max: usize) -> Self {
        self.tenants.set_max_histograms(max);
        self
    }

    /// Removes the series of tenants that have pushed nothing for long. To be called every minute or so: uses are dated by it.
    pub fn forget_idle_tenants(&self, now_seconds: u64) {
        self.tenants.forget_idle(now_seconds, || self.distributor.forget_handles());
    }

    /// Answers a scrape in the format of its `Accept` header.
    pub fn expose(&self, accept: Option<&str>) -> expose::Exposed {
        expose::expose(&self.registry, expose::negotiate(accept))
    }
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Metrics").field("families", &self.described.len()).finish_non_exhaustive()
    }
}

/// Converts a number to the value of a gauge.
pub fn gauge(n: impl TryInto<i64>) -> i64 {
    n.try_into().unwrap_or(i64::MAX)
}
