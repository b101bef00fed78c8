//! Records the events of the distributor as metrics.

use std::sync::Arc;
use std::time::Duration;

use flamestore_formats::{Arrival, Notes, TimeRepair};
use flamestore_ingest::ServiceUsage;
use flamestore_ingest::report::ReceivedSizes;
use flamestore_model::{Discard, TenantId};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::distributor::ReceivedProfile;

use crate::observe::DistributorObserver;

pub(crate) struct Recorder {
    pub(crate) metrics: Arc<Metrics>,
}

impl DistributorObserver for Recorder {
    fn received(&self, tenant: &TenantId, profile_name: &str, received: ReceivedSizes) {
        let size = |n: u64| usize::try_from(n).unwrap_or(usize::MAX);
        let (inflated, samples) = (received.inflated_bytes, received.samples_bytes);
        self.metrics.distributor.received(tenant.as_str(), profile_name).observe(&ReceivedProfile {
            compressed_bytes: size(received.compressed_bytes),
            decompressed_bytes: size(inflated),
            normalized_bytes: size(inflated),
            samples: size(received.samples),
            samples_bytes: size(samples),
            symbols_bytes: size(inflated.saturating_sub(samples)),
        });
        if let Some(nanos) = received.parse_nanos {
            self.metrics.distributor.parse_duration_seconds.observe(Duration::from_nanos(nanos).as_secs_f64());
        }
        self.metrics.head.received_sample_values_total.with([profile_name]).inc_by(received.samples);
    }

    fn stored(&self, tenant: &TenantId, profile_name: &str, samples: u64, series: u64) {
        self.metrics.head.ingested_sample_values_total.with([profile_name]).inc_by(samples);
        self.metrics.head.profiles_created_total.with([profile_name]).inc_by(series);
        self.metrics.distributor.push_batch_series.with([tenant.as_str()]).observe(series as f64);
    }

    fn duplicate(&self, tenant: &TenantId) {
        self.metrics.distributor.duplicate_profiles_total.with([tenant.as_str()]).inc();
    }

    fn used(&self, tenant: &TenantId, usage: &[ServiceUsage]) {
        for ServiceUsage { service, profile_type, value } in usage {
            self.metrics.distributor.used(tenant.as_str(), service, profile_type, *value);
        }
    }

    fn discarded(&self, tenant: &TenantId, reason: Discard, samples: u64, bytes: u64) {
        self.metrics.limits.discarded(reason, tenant.as_str(), samples, bytes);
    }

    fn received_of_group(&self, tenant: &TenantId, profile_name: &str, group: &str, bytes: u64) {
        let received = &self.metrics.distributor.usage_group_received_decompressed_total;
        received.with([profile_name, tenant.as_str(), group]).inc_by(bytes);
    }

    fn discarded_of_group(&self, tenant: &TenantId, reason: Discard, group: &str, bytes: u64) {
        let discarded = &self.metrics.distributor.usage_group_discarded_bytes_total;
        discarded.with([reason.as_str(), tenant.as_str(), group]).inc_by(bytes);
    }

    fn time_repaired(&self, tenant: &TenantId, arrival: Arrival, why: TimeRepair) {
        let repaired = &self.metrics.distributor.repaired_times_total;
        repaired.with([tenant.as_str(), arrival.as_str(), why.as_str()]).inc();
    }

    fn ignored(&self, tenant: &TenantId, notes: &Notes) {
        self.metrics.limits.discarded(Discard::Unknown, tenant.as_str(), notes.lost_items(), notes.lost_bytes());
        tracing::debug!(%tenant, ?notes, "parts of an upload were ignored");
    }
}
