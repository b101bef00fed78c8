//! Events of the distributor, for metrics.

use flamestore_formats::{Arrival, Notes, TimeRepair};
use flamestore_ingest::report::{DiscardedSamples, ProfileReport, ReceivedSizes, StoredSamples};
use flamestore_ingest::{ServiceUsage, UploadLabels};
use flamestore_model::labels::names;
use flamestore_model::{Discard, TenantId};

/// Receives the events of all uploads.
pub trait DistributorObserver: Send + Sync {
    /// A profile was received and decoded.
    fn received(&self, tenant: &TenantId, profile_name: &str, received: ReceivedSizes);
    /// A profile was stored. It has been split into `series` series.
    fn stored(&self, tenant: &TenantId, profile_name: &str, samples: u64, series: u64);
    /// A profile was accepted that an earlier push has stored.
    fn duplicate(&self, _tenant: &TenantId) {}
    /// The resource usage that a stored profile reports.
    fn used(&self, _tenant: &TenantId, _usage: &[ServiceUsage]) {}
    /// Samples were discarded. `bytes` is 0 if other samples of the same profile are stored.
    fn discarded(&self, tenant: &TenantId, reason: Discard, samples: u64, bytes: u64);
    /// Uncompressed bytes were received for a usage group.
    fn received_of_group(&self, tenant: &TenantId, profile_name: &str, group: &str, bytes: u64);
    /// Bytes were discarded for a usage group.
    fn discarded_of_group(&self, tenant: &TenantId, reason: Discard, group: &str, bytes: u64);
    /// A profile had an invalid time, which was replaced by the time of the request.
    fn time_repaired(&self, tenant: &TenantId, arrival: Arrival, why: TimeRepair);
    /// Invalid parts of an upload were ignored.
    fn ignored(&self, tenant: &TenantId, notes: &Notes);
}

/// Sends the reports of one profile to the observer, with its tenant and labels.
pub(crate) struct ProfileObserver<'a> {
    observer: &'a dyn DistributorObserver,
    tenant: &'a TenantId,
    arrival: Arrival,
    /// Empty until the labels are known, as are the groups.
    profile_name: String,
    groups: Vec<&'a str>,
}

impl<'a> ProfileObserver<'a> {
    pub(crate) fn new(observer: &'a dyn DistributorObserver, tenant: &'a TenantId, arrival: Arrival) -> Self {
        ProfileObserver { observer, tenant, arrival, profile_name: String::new(), groups: Vec::new() }
    }

    pub(crate) fn identify(&mut self, labels: &UploadLabels<'a>) {
        labels.labels.get(names::PROFILE_NAME).unwrap_or_default().clone_into(&mut self.profile_name);
        self.groups.clone_from(&labels.groups);
    }

    pub(crate) fn report(&self, report: &ProfileReport) {
        let ProfileObserver { observer, tenant, arrival, profile_name, groups } = self;
        if let Some(received) = report.received {
            observer.received(tenant, profile_name, received);
            for group in groups {
                observer.received_of_group(tenant, profile_name, group, received.inflated_bytes);
            }
        }
        if let Some(why) = report.time_repair {
            observer.time_repaired(tenant, *arrival, why);
        }
        for DiscardedSamples { reason, samples, bytes } in &report.discarded {
            observer.discarded(tenant, *reason, *samples, *bytes);
            for group in groups.iter().filter(|_| *bytes > 0) {
                observer.discarded_of_group(tenant, *reason, group, *bytes);
            }
        }
        if report.is_duplicate {
            observer.duplicate(tenant);
        } else if let Some(StoredSamples { samples, series, usage }) = &report.stored {
            observer.stored(tenant, profile_name, *samples, *series);
            observer.used(tenant, usage);
        }
    }
}
