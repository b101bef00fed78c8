//! Pushes uploaded profiles: applies the limits of the tenant and sends the profiles to an ingester.

use std::cmp::Reverse;
use std::sync::Arc;

use flamestore_clock::{Clock, Rng};
use flamestore_formats::{Arrival, Notes, RawProfile};
use flamestore_ingest::{Reception, Upload, UploadLabels, UploadResult, plausible_bytes};
use flamestore_limits::{HumanDuration, Overrides};
use flamestore_memory::RequestBudget;
use flamestore_model::{Discard, Fault, FaultId, Kind, TenantId};
use flamestore_remote::Peers;
use flamestore_ring::Cluster;
use flamestore_rpc::PushTrace;

use crate::admission::{Admission, Gates};
use crate::content_id::ContentIds;
use crate::metrics::DistributorMetrics;
use crate::namespaces::{Destination, NamespaceTenants};
use crate::observe::ProfileObserver;
use crate::own_clock::OwnClock;
use crate::receipt::PushReceipt;
use crate::refusals::{Cause, Refusal, Refusals, is_file_of_flamectl, service_of, time_of};
use crate::ring::IngesterRing;

/// A client is asked to repeat a partly stored push if a rate limit admits the rest within this time. Its queue waits meanwhile.
const MAX_RATE_WAIT_SECS: u32 = 60;

/// The dependencies of a [`Distributor`].
pub struct DistributorParts {
    pub cluster: Arc<Cluster>,
    pub peers: Arc<Peers>,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub metrics: Arc<DistributorMetrics>,
}

/// Applies the limits of tenants to uploads and sends their profiles to ingesters. It stores nothing itself.
pub struct Distributor {
    parts: DistributorParts,
    own_clock: OwnClock,
    pub(crate) gates: Gates,
    pub(crate) refusals: Arc<Refusals>,
    pub(crate) ring: IngesterRing,
    pub(crate) namespaces: NamespaceTenants,
}

impl Distributor {
    pub fn new(parts: DistributorParts) -> Self {
        let gates = Gates::new(&parts);
        let ring = IngesterRing::new(parts.cluster.clone(), parts.peers.clone());
        let refusals = Arc::new(Refusals::new(&parts));
        let own_clock = OwnClock::new(&parts);
        let namespaces = NamespaceTenants::unconfigured(parts.overrides.clone());
        Distributor { parts, own_clock, gates, refusals, ring, namespaces }
    }

    pub(crate) fn with_namespaces(self, namespaces: NamespaceTenants) -> Self {
        Distributor { namespaces, ..self }
    }

    pub(crate) fn with_small_tenants(self, bytes_per_second: usize) -> Self {
        Distributor { ring: self.ring.with_small_tenants(bytes_per_second), ..self }
    }

    pub fn overrides(&self) -> &Arc<Overrides> {
        &self.parts.overrides
    }

    pub fn clock(&self) -> &Arc<dyn Clock> {
        &self.parts.clock
    }

    /// Reports the parts of an upload that its decoder ignored. They belong to its service, if it has only one.
    pub(crate) fn report_notes(&self, destination: &Destination<'_>, notes: &Notes) {
        if *notes == Notes::default() {
            return;
        }
        self.parts.metrics.discarded(destination.tenant, Discard::Unknown, notes.lost_items(), notes.lost_bytes());
        let facts = destination.trace.facts();
        let mut senders = facts.profiles.iter().map(|found| (&found.tenant, service_of(&found.labels)));
        let only = senders.next().filter(|first| senders.all(|other| other == *first));
        let (tenant, service) = only.unwrap_or((destination.tenant, ""));
        if !notes.events_ignored.is_empty() {
            let names = Vec::from_iter(notes.events_ignored.keys().map(String::as_str)).join(", ");
            self.refusals.add(Refusal::new(tenant, service, Cause::DroppedTypes(&names)));
        }
        // Such lines are usually the messages of a tool, as of perf, and flamectl tells its user about them.
        let told_lines = if is_file_of_flamectl(&facts) { notes.lines_without_count } else { 0 };
        if notes.lost_items() > told_lines {
            self.refusals.add(Refusal::new(tenant, service, Cause::DroppedSamples(&notes.to_string())));
        }
    }

    /// Pushes profiles. Returns when all accepted profiles are durable and visible to queries. If some profiles are
    /// invalid, the others are stored, but the result is the fault of an invalid one.
    ///
    /// After a retryable fault clients repeat the whole push. So a fault is retryable only if that stores no profile
    /// twice.
    pub async fn push(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        self.push_own(tenant, uploads, |_| false, request_budget).await
    }

    /// Like [`Distributor::push`], for a caller that sends profiles again after the faults for which `repeats` is true.
    pub(crate) async fn push_own(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        repeats: fn(&Fault) -> bool,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        let (receipt, faults) = self.push_each(tenant, uploads, Sender::Own { repeats }, request_budget).await;
        faults.into_fault(receipt.profiles).map_or(Ok(receipt), Err)
    }

    /// Like [`Distributor::push`], for a request that may have profiles of several tenants.
    pub(crate) async fn push_to(
        &self,
        destination: &Destination<'_>,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        let (receipt, faults) = self.push_by_tenant(destination, uploads, request_budget).await;
        faults.into_fault(receipt.profiles).map_or(Ok(receipt), Err)
    }

    /// Like [`Distributor::push_to`], but succeeds if any profile was stored and a retry is of no use. The receipt then
    /// lists the refused ones.
    pub(crate) async fn push_partly(
        &self,
        destination: &Destination<'_>,
        uploads: Vec<RawProfile>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        let (mut receipt, faults) = self.push_by_tenant(destination, uploads, request_budget).await;
        let refused = faults.count;
        match faults.into_fault(receipt.profiles) {
            Some(fault) if receipt.profiles == 0 || fault.kind.invites_retry() => return Err(fault),
            Some(fault) => receipt.left_out.refuse(refused, fault),
            None => {}
        }
        Ok(receipt)
    }

    /// Stores the profiles of each tenant, even if another one is at its limit, or the credential lacks it.
    async fn push_by_tenant(
        &self,
        destination: &Destination<'_>,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> (PushReceipt, Faults) {
        let sender = Sender::Client(&destination.trace);
        let mut uploads = Vec::from_iter(uploads);
        uploads.retain(|profile| destination.is_wanted(&profile.labels));
        if !destination.is_by_namespace() {
            return self.push_each(destination.tenant, uploads, sender, request_budget).await;
        }
        let mut receipt = PushReceipt::default();
        let mut faults = Faults::default();
        for (tenant, uploads) in destination.split(uploads) {
            if let Err(fault) = destination.check(&tenant) {
                for profile in &uploads {
                    let refusal = Refusal::new(destination.tenant, service_of(&profile.labels), Cause::Refused(&fault));
                    self.refusals.add_undecoded(refusal, profile.pprof.len());
                    faults.add(fault.again());
                }
                continue;
            }
            let (stored, failed) = self.push_each(&tenant, uploads, sender, request_budget).await;
            // Otherwise two tenants could refuse the repetitions of one request in turns, without end.
            self.gates.rate.refund(&tenant, stored.duplicate_bytes);
            receipt.merge(stored);
            faults.merge(failed);
        }
        destination.trace.facts().is_reported = true;
        (receipt, faults)
    }

    /// Pushes imported profiles. Fails only if a retry can store more; the receipt lists those that are refused.
    pub(crate) async fn import(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        request_budget: &RequestBudget,
    ) -> Result<PushReceipt, Fault> {
        // An import lists what is refused, and says nothing about the profiles that arrive now.
        let sender = Sender::Own { repeats: |_| true };
        let (mut receipt, faults) = self.push_each(tenant, uploads, sender, request_budget).await;
        match faults.transient.or(faults.permanent) {
            Some(fault) if fault.kind.invites_retry() => return Err(fault),
            Some(fault) => receipt.left_out.refuse(faults.count, fault),
            None => {}
        }
        Ok(receipt)
    }

    /// Pushes profiles. Returns the receipt for the stored ones and the faults of the others.
    async fn push_each(
        &self,
        tenant: &TenantId,
        uploads: impl IntoIterator<Item = RawProfile, IntoIter: Send>,
        sender: Sender<'_>,
        request_budget: &RequestBudget,
    ) -> (PushReceipt, Faults) {
        let DistributorParts { clock, rng, metrics, overrides, .. } = &self.parts;
        let (started_nanos, limits) = (clock.monotonic_nanos(), overrides.of(tenant));
        let mut admission = Admission::new(&self.gates, tenant, &limits);
        let (mut receipt, mut faults) = (PushReceipt::default(), Faults::default());
        let mut finish = |observer: &ProfileObserver<'_>, result: UploadResult| {
            self.report_losses(tenant, sender, observer, &result);
            let UploadResult { report, left_out, fault, .. } = result;
            observer.report(&report);
            receipt.left_out.add(&left_out);
            if let Some(stored) = &report.stored {
                receipt.add_totals(&stored.usage);
            }
            receipt.profiles += u64::from(report.stored.is_some());
            receipt.duplicates += u64::from(report.is_duplicate);
            faults.forbids_retry |= report.stored.is_some() && !report.is_idempotent;
            if let Some(fault) = fault {
                faults.add(fault);
            }
        };
        let (mut placed, mut observers, mut ids) = (Vec::new(), Vec::new(), ContentIds::default());
        let wrong_clock = self.own_clock.refusal_of_all();
        for (index, profile) in (0..).zip(uploads) {
            let (bytes, declared) = (profile.pprof.len(), plausible_bytes(&profile.pprof, &limits));
            let mut observer = ProfileObserver::new(metrics, tenant, &profile);
            let is_imported = observer.is_imported();
            let admitted = UploadLabels::of(&profile, &limits).and_then(|labels| {
                observer.identify(&labels);
                if let Some(fault) = &wrong_clock {
                    return Err(fault.again());
                }
                let (UploadLabels { labels, groups }, reception) = (labels, Reception::now(&**clock, &**rng));
                let mut annotations = Vec::new();
                if !is_imported {
                    let service = observer.service();
                    let label_bytes = labels.text_bytes();
                    annotations = admission.admit(service, &groups, reception.nanos, declared, label_bytes)?;
                    annotations.extend(self.refusals.annotation(tenant, observer.service()));
                }
                let series = labels.fingerprint();
                let content_id =
                    (limits.deduplicate_pushes || is_imported).then(|| ids.next(tenant, series, &profile)).flatten();
                let upload = Upload { index, profile, reception, annotations, content_id };
                Ok(self.ring.place(tenant, observer.service(), series, upload))
            });
            match admitted {
                Ok(upload) => {
                    placed.push(upload);
                    observers.push((observer, (!is_imported).then_some(declared)));
                }
                Err(fault) => finish(
                    &observer,
                    UploadResult::refused(fault.at(format_args!("profile {index} of the push")), bytes),
                ),
            }
            tokio::task::consume_budget().await;
        }
        let results = self.ring.send(tenant, placed, request_budget).await;
        let mut duplicate_bytes = 0;
        for (mut result, (observer, declared)) in results.into_iter().zip(observers) {
            result.fault = result.fault.take().map(|fault| self.own_clock.correct(fault));
            let inflated = result.report.received.map_or(0, |received| received.inflated_bytes as usize);
            let undeclared = declared.map_or(0, |declared| inflated.saturating_sub(declared));
            admission.charge_undeclared(observer.service(), undeclared);
            duplicate_bytes += declared.filter(|_| result.report.is_duplicate).map_or(0, |bytes| bytes.max(inflated));
            finish(&observer, result);
        }
        receipt.duplicate_bytes = duplicate_bytes;
        sender.note_reported(tenant);
        if faults.count == 0 {
            self.delay_response(started_nanos, limits.ingestion_artificial_delay).await;
        }
        (receipt, faults)
    }

    /// Reports a profile that was refused, or has lost samples.
    fn report_losses(&self, tenant: &TenantId, sender: Sender<'_>, of: &ProfileObserver<'_>, result: &UploadResult) {
        if let Some(fault) = &result.fault {
            let time = match of.arrival() {
                Arrival::Ingest { from_nanos, duration_nanos } => Some(time_of(from_nanos, duration_nanos)),
                _ => None,
            };
            let refusal = Refusal::new(tenant, of.service(), Cause::Refused(fault));
            return self.refusals.add(Refusal { time, is_harmless: sender.makes_up_for(fault), ..refusal });
        }
        let add = |cause: Cause<'_>| self.refusals.add(Refusal::new(tenant, of.service(), cause));
        let dropped = result.left_out.dropped;
        for discarded in &result.report.discarded {
            match discarded.reason {
                // Go's profiles of goroutines have samples without a stack.
                Discard::MalformedProfile if dropped.broken() == dropped.stackless => {}
                Discard::DroppedByRelabelRules => add(Cause::DroppedByRules("limits.ingestion_relabeling_rules")),
                Discard::DroppedBySamplingRules => add(Cause::DroppedByRules("limits.distributor_sampling")),
                _ => add(Cause::DroppedSamples(&result.left_out.to_string())),
            }
        }
    }

    /// Waits until the push has taken as long as the tenant's artificial delay.
    async fn delay_response(&self, started_nanos: u64, delay: HumanDuration) {
        let Some(delay) = delay.enabled() else { return };
        let elapsed = self.parts.clock.since(started_nanos);
        tokio::time::sleep(delay.saturating_sub(elapsed)).await;
    }
}

/// The origin of a push.
#[derive(Clone, Copy)]
enum Sender<'a> {
    Client(&'a PushTrace),
    /// A scrape or an import. It does not lose a profile at the faults for which `repeats` is true.
    Own {
        repeats: fn(&Fault) -> bool,
    },
}

impl Sender<'_> {
    fn makes_up_for(self, fault: &Fault) -> bool {
        match self {
            Sender::Client(trace) => is_file_of_flamectl(&trace.facts()),
            Sender::Own { repeats } => repeats(fault),
        }
    }

    /// Keeps the profiles of a tenant from being counted again, if the request fails or is cancelled.
    fn note_reported(self, tenant: &TenantId) {
        if let Sender::Client(trace) = self {
            let mut facts = trace.facts();
            facts.profiles.retain(|found| found.tenant != *tenant);
            facts.is_reported = facts.profiles.is_empty();
        }
    }
}

/// The faults of the refused profiles of a push.
#[derive(Default)]
struct Faults {
    count: u64,
    /// The first fault that a retry cannot solve.
    permanent: Option<Fault>,
    /// The first other fault.
    transient: Option<Fault>,
    /// A retry would store one of the accepted profiles again.
    forbids_retry: bool,
}

impl Faults {
    fn merge(&mut self, other: Faults) {
        self.count += other.count;
        self.forbids_retry |= other.forbids_retry;
        self.permanent = self.permanent.take().or(other.permanent);
        // The quota of one tenant must not hide a fault after which the client can store the rest.
        let transient = self.transient.take().into_iter().chain(other.transient);
        self.transient = transient.min_by_key(|fault| (!passes_soon(fault), Reverse(fault.again_after_secs)));
    }

    fn add(&mut self, fault: Fault) {
        self.count += 1;
        // `TooLarge` counts as transient, because its gRPC code `resource_exhausted` makes clients retry.
        let is_transient = fault.kind.invites_retry() || fault.kind == Kind::TooLarge;
        let first = if is_transient { &mut self.transient } else { &mut self.permanent };
        first.get_or_insert(fault);
    }

    /// Returns the fault of the push, if any. If profiles were stored, it is retryable only if it passes soon and the
    /// server would recognise them.
    fn into_fault(self, stored: u64) -> Option<Fault> {
        if stored == 0 || (self.transient.as_ref().is_some_and(passes_soon) && !self.forbids_retry) {
            return self.transient.or(self.permanent);
        }
        let hint = format_args!("{stored} other profiles of the push were stored, do not send them again");
        self.permanent.or_else(|| self.transient.map(|fault| fault.as_kind(Kind::Invalid).at(hint)))
    }
}

fn passes_soon(fault: &Fault) -> bool {
    let is_short = fault.again_after_secs.is_some_and(|secs| secs <= MAX_RATE_WAIT_SECS);
    fault.kind == Kind::Unavailable || (fault.id == FaultId::RateLimited && is_short)
}
