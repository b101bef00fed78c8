//! Counts the report of one profile.

use std::sync::Arc;
use std::time::Duration;

use flamestore_formats::{Arrival, RawProfile};
use flamestore_ingest::report::{DiscardedSamples, ProfileReport, ReceivedSizes, StoredSamples};
use flamestore_ingest::{ServiceUsage, UploadLabels};
use flamestore_limits::UsageGroup;
use flamestore_model::labels::names;
use flamestore_model::{TenantId, requests};

use crate::metrics::DistributorMetrics;
use crate::refusals::service_of;

/// The metrics with the tenant and the labels of one profile.
pub(crate) struct ProfileObserver<'a> {
    metrics: &'a DistributorMetrics,
    tenant: &'a TenantId,
    arrival: Arrival,
    sent_labels: Arc<[(String, String)]>,
    /// Empty until the labels are known, as are the service and the groups.
    profile_name: String,
    service: String,
    groups: Vec<UsageGroup<'a>>,
}

impl<'a> ProfileObserver<'a> {
    pub(crate) fn new(metrics: &'a DistributorMetrics, tenant: &'a TenantId, profile: &RawProfile) -> Self {
        ProfileObserver {
            metrics,
            tenant,
            arrival: profile.arrival,
            sent_labels: profile.labels.clone(),
            profile_name: String::new(),
            service: String::new(),
            groups: Vec::new(),
        }
    }

    pub(crate) fn identify(&mut self, labels: &UploadLabels<'a>) {
        labels.labels.get(names::PROFILE_NAME).unwrap_or_default().clone_into(&mut self.profile_name);
        labels.labels.get(names::SERVICE_NAME).unwrap_or_default().clone_into(&mut self.service);
        self.groups.clone_from(&labels.groups);
    }

    /// Invalid labels may still name a service.
    pub(crate) fn service(&self) -> &str {
        if self.service.is_empty() { service_of(&self.sent_labels) } else { &self.service }
    }

    pub(crate) fn arrival(&self) -> Arrival {
        self.arrival
    }

    pub(crate) fn is_imported(&self) -> bool {
        self.arrival == Arrival::Import
    }

    pub(crate) fn report(&self, report: &ProfileReport) {
        let (metrics, tenant) = (self.metrics, self.tenant.as_str());
        if let Some(sizes) = report.received {
            self.received(sizes);
        }
        if let Some(why) = report.time_repair {
            metrics.repaired_times_total.with([tenant, self.arrival.as_str(), why.as_str()]).inc();
        }
        for DiscardedSamples { reason, samples, bytes } in &report.discarded {
            metrics.discarded(self.tenant, *reason, *samples, *bytes);
            for group in self.groups.iter().filter(|_| *bytes > 0) {
                metrics.usage_group_discarded_bytes_total.with([reason.as_str(), tenant, &group.name]).inc_by(*bytes);
            }
        }
        if report.is_duplicate {
            metrics.duplicate_profiles_total.with([tenant]).inc();
        } else if let Some(stored) = &report.stored {
            self.stored(stored);
        }
    }

    fn received(&self, sizes: ReceivedSizes) {
        let (metrics, tenant, name) = (self.metrics, self.tenant.as_str(), self.profile_name.as_str());
        let ReceivedSizes { compressed_bytes, inflated_bytes, samples, samples_bytes, parse_nanos } = sizes;
        for (histogram, value) in [
            (&metrics.received_compressed_bytes, compressed_bytes),
            (&metrics.received_decompressed_bytes, inflated_bytes),
            (&metrics.received_samples, samples),
            (&metrics.received_samples_bytes, samples_bytes),
            (&metrics.received_symbols_bytes, inflated_bytes.saturating_sub(samples_bytes)),
        ] {
            histogram.with([name, tenant]).observe(value as f64);
        }
        for stage in ["received", "normalized"] {
            metrics.received_decompressed_bytes_total.with([stage, tenant]).observe(inflated_bytes as f64);
        }
        // Counts of requests must not silence the alert for missing profiles.
        metrics.profiles_received_total.with([tenant, "", ""]).inc_by((name != requests::NAME).into());
        metrics.profile_samples_received_total.inc_by(samples);
        metrics.received_sample_values_total.with([name]).inc_by(samples);
        if let Some(nanos) = parse_nanos {
            metrics.parse_duration_seconds.observe(Duration::from_nanos(nanos).as_secs_f64());
        }
        for group in &self.groups {
            metrics.usage_group_received_decompressed_total.with([name, tenant, &group.name]).inc_by(inflated_bytes);
        }
    }

    fn stored(&self, StoredSamples { samples, series, usage }: &StoredSamples) {
        let (metrics, tenant, name) = (self.metrics, self.tenant.as_str(), self.profile_name.as_str());
        metrics.stored_profiles_total.with([tenant]).inc();
        metrics.ingested_sample_values_total.with([name]).inc_by(*samples);
        metrics.profiles_created_total.with([name]).inc_by(*series);
        metrics.push_batch_series.with([tenant]).observe(*series as f64);
        for ServiceUsage { service, profile_type, value } in usage {
            metrics.profile_value_total.with([tenant, service, profile_type]).inc_by(*value);
            metrics.profile_value_profiles_total.with([tenant, service, profile_type]).inc();
        }
    }
}
