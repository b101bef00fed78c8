//! Profiles as they arrive.
//!
//! Hot: `benches/metrics.rs`.

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::RwLock;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;

use super::bounded::LastUse;
use super::family::{CounterBy, HistogramBy};
use super::registrar::{Registrar, numbers, profile_bytes, quick_seconds};
use super::tenants::Tenants;
use super::{MAX_PROFILE_NAME_LABELS, MAX_TENANT_LABELS};

type ByTenant<T> = HashMap<Box<str>, T>;
type ByProfileName = HashMap<Box<str>, Arc<ReceivedMetrics>>;

/// Sizes and numbers of pushed profiles.
#[derive(Debug)]
pub struct DistributorMetrics {
    pub received_compressed_bytes: HistogramBy<2>,
    pub received_decompressed_bytes: HistogramBy<2>,
    pub received_samples: HistogramBy<2>,
    pub received_samples_bytes: HistogramBy<2>,
    pub received_symbols_bytes: HistogramBy<2>,
    /// Bytes at each stage: `received`, `sampled`, `normalized`. A histogram in spite of its name.
    pub received_decompressed_bytes_total: HistogramBy<2>,
    pub profiles_received_total: CounterBy<3>,
    pub parse_duration_seconds: Histogram,
    pub push_batch_series: HistogramBy<1>,
    /// Only for tenants with usage groups; a profile counts in each of its groups.
    pub usage_group_received_decompressed_total: CounterBy<3>,
    pub usage_group_discarded_bytes_total: CounterBy<3>,
    /// By endpoint and reason.
    pub repaired_times_total: CounterBy<3>,
    pub duplicate_profiles_total: CounterBy<1>,
    /// By tenant, service and profile type; see [`DistributorMetrics::used`].
    profile_value_total: CounterBy<3>,
    profile_value_profiles_total: CounterBy<3>,
    pub replication_factor: Gauge,
    pub ingester_clients: Gauge,
    pub profile_samples_received_total: Counter,
    tenants: Arc<Tenants>,
    cache: RwLock<ByTenant<ByProfileName>>,
}

/// The handles a push of one tenant and one profile name needs.
#[derive(Debug)]
pub struct ReceivedMetrics {
    compressed: Histogram,
    decompressed: Histogram,
    samples: Histogram,
    samples_bytes: Histogram,
    symbols_bytes: Histogram,
    stage_received: Histogram,
    stage_normalized: Histogram,
    profiles: Counter,
    all_samples: Counter,
    /// Keep the series above from being removed.
    last_uses: [Option<Arc<LastUse>>; 2],
}

/// Sizes of one received profile, for [`ReceivedMetrics::observe`].
#[derive(Debug, Clone, Copy, Default)]
pub struct ReceivedProfile {
    pub compressed_bytes: usize,
    pub decompressed_bytes: usize,
    /// Size after normalising.
    pub normalized_bytes: usize,
    pub samples: usize,
    pub samples_bytes: usize,
    pub symbols_bytes: usize,
}

impl DistributorMetrics {
    pub(super) fn register(r: &mut Registrar) -> Self {
        r.component("distributor");
        let labels = ["type", "tenant"];
        DistributorMetrics {
            received_compressed_bytes: r.histogram_by(
                "pyroscope_distributor_received_compressed_bytes",
                "Size of a profile as received",
                labels,
                profile_bytes,
            ),
            received_decompressed_bytes: r.histogram_by(
                "pyroscope_distributor_received_decompressed_bytes",
                "Size of a profile after decompression",
                labels,
                profile_bytes,
            ),
            received_samples: r.histogram_by(
                "pyroscope_distributor_received_samples",
                "Samples of a profile",
                labels,
                numbers,
            ),
            received_samples_bytes: r.histogram_by(
                "pyroscope_distributor_received_samples_bytes",
                "Size of the samples of a profile",
                labels,
                profile_bytes,
            ),
            received_symbols_bytes: r.histogram_by(
                "pyroscope_distributor_received_symbols_bytes",
                "Size of the strings, functions, locations and mappings of a profile",
                labels,
                profile_bytes,
            ),
            received_decompressed_bytes_total: r.histogram_by(
                "pyroscope_distributor_received_decompressed_bytes_total",
                "Size of a profile at the stages received, sampled and normalized",
                ["stage", "tenant"],
                profile_bytes,
            ),
            profiles_received_total: r.counter_by(
                "pyroscope_distributor_profiles_received_total",
                "Profiles received, by OpenTelemetry scope where there is one",
                ["tenant", "scope_name", "scope_version"],
            ),
            parse_duration_seconds: r.histogram(
                "pyroscope_distributor_parse_duration_seconds",
                "Time to parse a profile",
                quick_seconds,
            ),
            push_batch_series: r.histogram_by(
                "pyroscope_distributor_push_batch_series",
                "Series in one push",
                ["tenant"],
                numbers,
            ),
            usage_group_received_decompressed_total: r.counter_by(
                "pyroscope_usage_group_received_decompressed_total",
                "Bytes of profiles after decompression, by usage group",
                ["type", "tenant", "usage_group"],
            ),
            usage_group_discarded_bytes_total: r.counter_by(
                "pyroscope_usage_group_discarded_bytes_total",
                "Bytes of discarded profiles, by usage group",
                ["reason", "tenant", "usage_group"],
            ),
            duplicate_profiles_total: r.counter_by(
                "flamestore_distributor_duplicate_profiles_total",
                "Profiles that were acknowledged without being stored again, because they were retries",
                ["tenant"],
            ),
            repaired_times_total: r.counter_by(
                "flamestore_distributor_repaired_times_total",
                "Profiles whose missing or implausible timestamp was replaced by that of the request",
                ["tenant", "format", "reason"],
            ),
            profile_value_total: r.counter_by(
                "flamestore_profile_value_total",
                "Sum of the values of stored profiles, in the unit of the profile type",
                ["tenant", "service_name", "profile_type"],
            ),
            profile_value_profiles_total: r.counter_by(
                "flamestore_profile_value_profiles_total",
                "Profiles that are summed in flamestore_profile_value_total",
                ["tenant", "service_name", "profile_type"],
            ),
            replication_factor: r
                .gauge("pyroscope_distributor_replication_factor", "Number of ingesters that store each profile"),
            ingester_clients: r
                .gauge("pyroscope_distributor_ingester_clients", "Ingesters this distributor is connected to"),
            profile_samples_received_total: r
                .counter("pyroscope_ingester_profile_samples_received_total", "Samples of all profiles received"),
            tenants: Arc::clone(r.tenants()),
            cache: RwLock::default(),
        }
    }

    /// The handles for a tenant and a profile name, from a bounded cache.
    pub fn received(&self, tenant: &str, profile_name: &str) -> Arc<ReceivedMetrics> {
        let _keeps = self.tenants.keep_all();
        let cached = self.cache.read().get(tenant).and_then(|names| names.get(profile_name).cloned());
        if let Some(received) = &cached {
            received.last_uses.iter().flatten().for_each(|last_use| last_use.touch());
        }
        cached.unwrap_or_else(|| {
            let made = Arc::new(self.handles(tenant, profile_name));
            let mut cache = self.cache.write();
            let room = cache.len() < MAX_TENANT_LABELS || cache.contains_key(tenant);
            if room {
                let names = cache.entry(tenant.into()).or_default();
                if names.len() < MAX_PROFILE_NAME_LABELS {
                    names.insert(profile_name.into(), Arc::clone(&made));
                }
            }
            made
        })
    }

    /// Counts the resource usage that one profile reports for a service. Services beyond the first few hundred count as
    /// `other`.
    pub fn used(&self, tenant: &str, service: &str, profile_type: &str, value: u64) {
        let labels = [tenant, service, profile_type];
        self.profile_value_total.with(labels).inc_by(value);
        self.profile_value_profiles_total.with(labels).inc();
    }

    /// They are looked up again: series of idle tenants were removed, which makes room for others.
    pub(super) fn forget_handles(&self) {
        self.cache.write().clear();
    }

    fn handles(&self, tenant: &str, profile_name: &str) -> ReceivedMetrics {
        let labels = [profile_name, tenant];
        ReceivedMetrics {
            compressed: self.received_compressed_bytes.with(labels),
            decompressed: self.received_decompressed_bytes.with(labels),
            samples: self.received_samples.with(labels),
            samples_bytes: self.received_samples_bytes.with(labels),
            symbols_bytes: self.received_symbols_bytes.with(labels),
            stage_received: self.received_decompressed_bytes_total.with(["received", tenant]),
            stage_normalized: self.received_decompressed_bytes_total.with(["normalized", tenant]),
            profiles: self.profiles_received_total.with([tenant, "", ""]),
            all_samples: self.profile_samples_received_total.clone(),
            last_uses: self.tenants.last_uses(tenant),
        }
    }
}

impl ReceivedMetrics {
    /// Counts one profile.
    pub fn observe(&self, profile: &ReceivedProfile) {
        self.compressed.observe(profile.compressed_bytes as f64);
        self.decompressed.observe(profile.decompressed_bytes as f64);
        self.samples.observe(profile.samples as f64);
        self.samples_bytes.observe(profile.samples_bytes as f64);
        self.symbols_bytes.observe(profile.symbols_bytes as f64);
        self.stage_received.observe(profile.decompressed_bytes as f64);
        self.stage_normalized.observe(profile.normalized_bytes as f64);
        self.profiles.inc();
        self.all_samples.inc_by(profile.samples as u64);
    }
}
