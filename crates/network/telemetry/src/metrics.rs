//! The registry of the metrics of a process. The crate that counts a metric declares it with [`metrics!`].

mod bounded;
pub mod buckets;
mod declare;
pub mod expose;
mod family;
mod labels;
mod process;
mod reference;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use http::Extensions;
use parking_lot::{Mutex, RwLock};

pub use bounded::OTHER;
pub use declare::{MetricRow, MetricSet, Registrar};
pub use family::{By, MAX_SERIES};
pub use labels::{
    MAX_SERVICE_LABELS, MAX_TENANT_LABELS, MetricLabel, PROFILE_TYPE, SERIES_FOR_EACH_SERVICE, SERVICE, TENANT,
    USAGE_GROUP, profile_name, route,
};
pub use prometheus_client::metrics::counter::Counter;
pub use prometheus_client::metrics::gauge::Gauge;
pub use prometheus_client::metrics::histogram::Histogram;

pub use crate::declare_metrics as metrics;

/// A counter of seconds.
pub type CounterF64 = Counter<f64, AtomicU64>;
/// A gauge of a fraction or of seconds.
pub type GaugeF64 = Gauge<f64, AtomicU64>;

/// The metrics of a process.
#[derive(Default)]
pub struct Metrics {
    registrar: RwLock<Registrar>,
    /// An `Arc` of each registered set.
    sets: Mutex<Extensions>,
}

impl Metrics {
    /// Returns a set of metrics, and registers it at the first call. Hot paths keep the result.
    pub fn get<S: MetricSet>(&self) -> Arc<S> {
        self.sets.lock().get_or_insert_with(|| Arc::new(S::register(&mut self.registrar.write()))).clone()
    }

    /// Registers a set of metrics.
    pub fn add<S: MetricSet>(&self) {
        self.get::<S>();
    }

    /// Sets the maximum number of tenants that have histograms of their own.
    #[must_use]
    pub fn with_max_tenant_histograms(self, max: usize) -> Self {
        self.registrar.read().values.tenants_with_histograms.set_max(max);
        self
    }

    /// Sets the maximum number of services, and of usage groups, that have a label value of their own.
    #[must_use]
    pub fn with_max_service_labels(self, max: usize) -> Self {
        self.registrar.read().values.set_max_services(max);
        self
    }

    /// Removes the series of tenants that have pushed nothing for long. Call this at least every minute, because it
    /// also sets the time at which later uses count.
    pub fn forget_idle_tenants(&self, now_seconds: u64) {
        self.registrar.read().values.forget_idle_tenants(now_seconds);
    }

    /// Answers a scrape in the format of its `Accept` header.
    pub fn expose(&self, accept: Option<&str>) -> expose::Exposed {
        expose::expose(&self.registrar.read().registry, expose::negotiate(accept))
    }
}

impl fmt::Debug for Metrics {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Metrics").finish_non_exhaustive()
    }
}

/// Converts a number to the value of a gauge.
pub fn gauge(n: impl TryInto<i64>) -> i64 {
    n.try_into().unwrap_or(i64::MAX)
}
