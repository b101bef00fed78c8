//! Pushes uploaded profiles: applies the limits of the tenant and sends the profiles to an ingester.

use std::sync::Arc;
use std::time::Duration;

use flamestore_api::Ingester;
use flamestore_clock::{Clock, Rng};
use flamestore_formats::{Notes, RawProfile};
use flamestore_limits::{HumanDuration, Limits, Overrides};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_rpc::RequestBudget;

use crate::admission::{Admission, Gates};
use crate::left_out::LeftOut;
use crate::observe::{DistributorObserver, ProfileObserver, ProfileReport};
use crate::prepare::{Preparer, Reception, StoreBatch, UploadLabels};
use crate::ring::IngesterRing;

/// The ingesters to which a distributor sends profiles.
pub enum Destination {
    /// An ingester in this process, which gets decoded profiles.
    Local(Arc<dyn Ingester>),
    /// The ingesters of a cluster. They decode the profiles themselves, so that only one process does it.
    Ring(IngesterRing),
}

/// The dependencies of a [`Distributor`].
pub struct DistributorParts {
    pub destination: Destination,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub observer: Arc<dyn DistributorObserver>,
}

/// Applies the limits of tenants to uploads and sends their profiles to ingesters. It stores nothing itself.
pub struct Distributor {
    pub(crate) parts: DistributorParts,
    pub(crate) gates: Gates,
}

/// The result of an accepted push.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct PushReceipt {
    /// Number of stored profiles.
    pub profiles: u64,
    /// The parts of the push that were not stored.
    pub left_out: LeftOut,
}

impl Distributor {
    pub fn new(parts: DistributorParts) -> Self {
        let gates = Gates::new(&parts.clock, Arc::new(|| 1));
        Distributor { parts, gates }
    }

    /// Divides the rate limits of each tenant by the number of distributors.
    #[must_use]
    pub fn with_distributors(self, distributors: Arc<dyn Fn() -> usize + Send + Sync>) -> Self {
        Distributor { gates: Gates::new(&self.parts.clock, distributors), ..self }
    }

    pub fn overrides(&self) -> &Arc<Overrides> {
        &self.parts.overrides
    }

    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.parts.clock
    }

    /// Reports an upload that was refused before [`Distributor::push`].
    pub(crate) fn count_refused(&self, tenant: &TenantId, fault: &Fault, bytes: usize) {
        if let Some(reason) = fault.discard {
            self.parts.observer.discarded(tenant, reason, 1, bytes as u64);
        }
    }

    /// Reports the refused profiles of an upload that is otherwise accepted. `fault` is that of the first one.
    pub(crate) fn count_refused_profiles(&self, tenant: &TenantId, fault: &Fault, profiles: u64) {
        if let Some(reason) = fault.discard.filter(|_| profiles > 0) {
            self.parts.observer.discarded(tenant, reason, profiles, 0);
        }
    }

    /// Reports the parts of an upload that its decoder ignored.
    pub(crate) fn count_notes(&self, tenant: &TenantId, notes: &Notes) {
        if *notes != Notes::default() {
            self.parts.observer.ignored(tenant, notes);
        }
    }

    /// Pushes profiles. Returns when all accepted profiles are durable and visible to queries. If some profiles are
    /// invalid, the others are stored, but the result is the fault of an invalid one.
    ///
    /// A retryable fault means that nothing was stored. Clients then repeat the whole push, which would store profiles
    /// twice otherwise.
    pub async fn push(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        let (receipt, faults) = self.push_each(tenant, uploads, request_budget).await?;
        faults.into_fault(receipt.profiles).map_or(Ok(receipt), Err)
    }

    /// Like [`Distributor::push`], but succeeds if any profile was stored. The receipt then lists the refused ones.
    pub(crate) async fn push_partly(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        let (mut receipt, faults) = self.push_each(tenant, uploads, request_budget).await?;
        let refused = faults.count;
        match faults.into_fault(receipt.profiles) {
            Some(fault) if receipt.profiles == 0 => return Err(fault),
            Some(fault) => receipt.left_out.refuse(refused, fault),
            None => {}
        }
        Ok(receipt)
    }

    /// Pushes profiles. Returns the receipt for the stored ones and the faults of the others.
    async fn push_each(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<(PushReceipt, Faults), Fault> {
        let started_nanos = self.parts.clock.monotonic_nanos();
        let limits = self.parts.overrides.of(tenant);
        let (receipt, faults) = match &self.parts.destination {
            Destination::Local(ingester) => {
                self.store(&**ingester, tenant, &limits, uploads.into_iter(), request_budget).await?
            }
            Destination::Ring(ring) => self.forward(ring, tenant, &limits, uploads.into_iter()).await,
        };
        if faults.count == 0 {
            self.delay_response(started_nanos, limits.ingestion_artificial_delay).await;
        }
        Ok((receipt, faults))
    }

    /// Decodes profiles and stores them in the ingester of this process.
    async fn store(
        &self,
        ingester: &dyn Ingester,
        tenant: &TenantId,
        limits: &Arc<Limits>,
        uploads: impl Iterator<Item = RawProfile> + Send,
        request_budget: &RequestBudget,
    ) -> Result<(PushReceipt, Faults), Fault> {
        let parts = &self.parts;
        let preparer = Preparer { limits, clock: &parts.clock, rng: &*parts.rng, request_budget };
        let mut admission = Admission::new(&self.gates, tenant, limits);
        let (mut receipt, mut faults) = (PushReceipt::default(), Faults::default());
        let (mut accepted, mut reports) = (StoreBatch::default(), Vec::new());
        for (index, upload) in uploads.enumerate() {
            if index > 0 {
                // A push with many small profiles can take seconds. Other tasks of this thread must not wait that long.
                tokio::task::yield_now().await;
            }
            let (bytes, mut report) = (upload.pprof.len(), ProfileReport::default());
            let mut observer = ProfileObserver::new(&*parts.observer, tenant, upload.arrival);
            let prepared = async {
                admission.check()?;
                let labels = UploadLabels::of(&upload, limits)?;
                observer.identify(&labels);
                let reception = Reception::now(&*parts.clock, &*parts.rng);
                let (groups, label_bytes) = (labels.groups.clone(), labels.labels.text_bytes());
                let admit = |inflated| admission.admit(&groups, reception.nanos, inflated, label_bytes);
                preparer.prepare(upload, labels, reception, &mut report, admit).await
            };
            match prepared.await {
                Ok(prepared) => {
                    receipt.left_out.add(&prepared.left_out);
                    if accepted.add(prepared.profile) {
                        reports.push((observer, report, bytes));
                    } else {
                        observer.report(&report);
                    }
                }
                Err(fault) => {
                    report.refused(&fault, bytes);
                    observer.report(&report);
                    if fault.kind == Kind::Unavailable {
                        // There is no memory for this profile. Nothing has been stored yet, so the client can repeat
                        // the whole push.
                        return Err(fault);
                    }
                    faults.add(fault.at(format_args!("profile {index} of the push")));
                }
            }
        }
        let results = accepted.store(ingester, tenant).await;
        for (result, (observer, mut report, bytes)) in results.into_iter().zip(reports) {
            match result {
                Ok(()) => receipt.profiles += 1,
                Err(fault) => {
                    report.refused(&fault, bytes);
                    faults.add(fault);
                }
            }
            observer.report(&report);
        }
        Ok((receipt, faults))
    }

    /// Waits until the push has taken as long as the tenant's artificial delay.
    async fn delay_response(&self, started_nanos: u64, delay: HumanDuration) {
        let Some(delay) = delay.enabled() else { return };
        let elapsed = Duration::from_nanos(self.parts.clock.monotonic_nanos().saturating_sub(started_nanos));
        tokio::time::sleep(delay.saturating_sub(elapsed)).await;
    }
}

/// The faults of the refused profiles of a push.
#[derive(Default)]
pub(crate) struct Faults {
    pub(crate) count: u64,
    /// The first fault that a retry cannot solve.
    permanent: Option<Fault>,
    /// The first other fault.
    transient: Option<Fault>,
}

impl Faults {
    pub(crate) fn add(&mut self, fault: Fault) {
        self.count += 1;
        // `TooLarge` counts as transient, because its gRPC code `resource_exhausted` makes clients retry.
        let is_transient = fault.kind.invites_retry() || fault.kind == Kind::TooLarge;
        let first = if is_transient { &mut self.transient } else { &mut self.permanent };
        first.get_or_insert(fault);
    }

    /// Returns the fault of the push, if any. If profiles were stored, it must not be retryable, because a retry would
    /// store them twice.
    fn into_fault(self, stored: u64) -> Option<Fault> {
        if stored == 0 {
            return self.transient.or(self.permanent);
        }
        let hint = format_args!("{stored} other profiles of the push were stored, do not send them again");
        self.permanent.or_else(|| self.transient.map(|fault| fault.as_kind(Kind::Invalid).at(hint)))
    }
}
