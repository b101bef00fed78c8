//! The one place that all refused profiles and dropped parts pass. It counts them, logs them, lists them for Status, and
//! gives their time a caveat. Most senders discard the response, so nobody else would know.

mod cause;
mod list;
mod spread;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_formats::IngestParams;
use flamestore_ingest::annotations;
use flamestore_ingest::labels::MAX_CLIENT_LABELS;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::SECOND_NANOS;
use flamestore_model::{Annotation, Fault, FaultId, TenantId, TimeRange, time_text};
use flamestore_report::targets::RefusalRow;
use flamestore_rpc::{FoundProfiles, PushFacts, PushObserver};

use crate::DistributorParts;
use crate::metrics::DistributorMetrics;
use crate::own_clock::OwnClock;
pub(crate) use cause::Cause;
use list::RefusalList;
use spread::SpreadTimes;

/// The longest usual interval of an SDK. A profile is taken to be of this time before its arrival.
const INTERVAL_NANOS: i64 = 60 * SECOND_NANOS;
/// Profiles are annotated for this time after a refusal.
const ANNOTATE_NANOS: i64 = 2 * INTERVAL_NANOS;
/// A disconnect gives the caveat if the service had another one within this time.
const DISCONNECTS_MS: i64 = 120_000;
/// Longer names of services are cut.
const MAX_SERVICE_BYTES: usize = 256;

/// Profiles of one service that were not stored, or not whole.
pub(crate) struct Refusal<'a> {
    /// `None` if the request has no valid credential or tenant.
    pub(crate) tenant: Option<&'a TenantId>,
    /// Empty if it is unknown.
    pub(crate) service: &'a str,
    pub(crate) cause: Cause<'a>,
    pub(crate) profiles: u64,
    /// The time of the profiles, if the request states it.
    pub(crate) time: Option<TimeRange>,
    /// Figures will not lack them unnoticed, so they give no caveat.
    pub(crate) is_harmless: bool,
}

impl<'a> Refusal<'a> {
    /// Of one profile.
    pub(crate) fn new(tenant: &'a TenantId, service: &'a str, cause: Cause<'a>) -> Self {
        Refusal { tenant: Some(tenant), service, cause, profiles: 1, time: None, is_harmless: false }
    }
}

pub(crate) struct Refusals {
    clock: Arc<dyn Clock>,
    metrics: Arc<DistributorMetrics>,
    list: RefusalList,
    own_clock: OwnClock,
    pub(crate) times: SpreadTimes,
}

impl Refusals {
    pub(crate) fn new(parts: &DistributorParts) -> Self {
        Refusals {
            clock: parts.clock.clone(),
            metrics: parts.metrics.clone(),
            list: RefusalList::new(parts.clock.clone()),
            own_clock: OwnClock::new(parts),
            times: SpreadTimes::new(parts.cluster.clone(), parts.peers.clone()),
        }
    }

    pub(crate) fn add(&self, refusal: Refusal<'_>) {
        let Refusal { tenant, cause, profiles, time, is_harmless, .. } = refusal;
        let service = cut(refusal.service, MAX_SERVICE_BYTES);
        let tenant_name = tenant.map_or("", TenantId::as_str);
        self.list.add(tenant_name, service, cause, profiles);
        let Cause::Refused(fault) = cause else { return };
        self.metrics.refused_profiles_total.with([tenant_name, fault.id.as_str()]).inc_by(profiles);
        // A request without a credential must not be able to stop the gates of a service.
        let Some(tenant) = tenant else { return };
        if service.is_empty() || is_harmless {
            return;
        }
        let now_nanos = self.clock.now_nanos();
        // A sender with a wrong clock states another time than the one that lacks its profiles.
        self.times.add(tenant, service, TimeRange { from_nanos: now_nanos - INTERVAL_NANOS, to_nanos: now_nanos });
        if let Some(time) = time.filter(|time| time.from_nanos < now_nanos) {
            self.times.add(tenant, service, TimeRange { to_nanos: time.to_nanos.min(now_nanos), ..time });
        }
    }

    /// Like [`Refusals::add`], for profiles of this size that have no report of their own with the discarded samples.
    pub(crate) fn add_undecoded(&self, refusal: Refusal<'_>, bytes: usize) {
        if let (Some(tenant), Cause::Refused(fault)) = (refusal.tenant, refusal.cause)
            && let Some(reason) = fault.discard
        {
            // Without bytes, alerts take it for samples of a stored profile.
            self.metrics.discarded(tenant, reason, refusal.profiles, bytes.max(1) as u64);
        }
        self.add(refusal);
    }

    /// Returns the annotation for a profile that is accepted now, if it needs one. It makes the caveat durable.
    pub(crate) fn annotation(&self, tenant: &TenantId, service: &str) -> Option<Annotation> {
        let last = self.times.last(tenant, cut(service, MAX_SERVICE_BYTES))?;
        (last.to_nanos >= self.clock.now_nanos() - ANNOTATE_NANOS).then(annotations::refused)
    }

    /// A sender that stops, as in a rollout, disconnects once, and its last profile is usually stored.
    fn is_lone_disconnect(&self, Refusal { tenant, service, cause, .. }: &Refusal<'_>) -> bool {
        if !matches!(cause, Cause::Refused(fault) if fault.id == FaultId::Cancelled) {
            return false;
        }
        let last_ms = self.list.last_ms(tenant.map_or("", TenantId::as_str), cut(service, MAX_SERVICE_BYTES), *cause);
        last_ms.is_none_or(|last_ms| self.clock.now_millis() - last_ms > DISCONNECTS_MS)
    }

    pub(crate) fn rows(&self) -> Vec<RefusalRow> {
        self.list.rows()
    }
}

impl PushObserver for Refusals {
    fn should_reconnect(&self) -> bool {
        self.own_clock.fault().is_some()
    }

    fn refused(&self, push: &PushFacts, fault: &Fault) {
        let params = IngestParams::from_pairs(form_urlencoded::parse(push.uri.query().unwrap_or("").as_bytes()));
        let whole = Refusal {
            tenant: push.tenant.as_ref(),
            service: "",
            cause: Cause::Refused(fault),
            profiles: 1,
            time: stated_time(&params, self.clock.now_nanos()),
            is_harmless: is_file_of_flamectl(push),
        };
        let likely_labels = params.likely_labels();
        let mut refusals = Vec::new();
        for FoundProfiles { tenant, labels, count } in &push.profiles {
            refusals.push(Refusal { tenant: Some(tenant), service: service_of(labels), profiles: *count, ..whole });
        }
        if refusals.is_empty() {
            refusals.push(Refusal { service: service_of(&likely_labels), ..whole });
        }
        // All are judged before any is listed, because several series of one request are one disconnect.
        for refusal in &mut refusals {
            refusal.is_harmless = refusal.is_harmless || self.is_lone_disconnect(refusal);
        }
        let bytes = push.bytes / refusals.len();
        for refusal in refusals {
            self.add_undecoded(refusal, bytes);
        }
    }
}

/// Returns the service in labels that may be invalid. It is empty if there is none.
pub(crate) fn service_of(labels: &[(String, String)]) -> &str {
    let labels = &labels[..labels.len().min(MAX_CLIENT_LABELS)];
    let value = |wanted: &str| labels.iter().find(|(name, _)| name == wanted).map(|(_, value)| value.as_str());
    value(SERVICE_NAME).or_else(|| value("service.name")).unwrap_or("")
}

/// `flamectl push` sends a file again, or fails in front of its user. A recorder does neither, and sends no key.
pub(crate) fn is_file_of_flamectl(push: &PushFacts) -> bool {
    push.has_idempotency_key && push.user_agent.as_ref().is_some_and(|agent| agent.as_bytes().starts_with(b"flamectl/"))
}

fn stated_time(params: &IngestParams, now_nanos: i64) -> Option<TimeRange> {
    let read = |text: &str| time_text::parse_parameter("", text, now_nanos).ok().filter(|nanos| *nanos > 0);
    let from_nanos = read(&params.from).or_else(|| read(&params.until))?;
    Some(time_of(from_nanos, read(&params.until).unwrap_or(from_nanos).saturating_sub(from_nanos)))
}

/// A wrong end must not give the caveat to years.
pub(crate) fn time_of(from_nanos: i64, duration_nanos: i64) -> TimeRange {
    TimeRange { from_nanos, to_nanos: from_nanos.saturating_add(duration_nanos.clamp(0, INTERVAL_NANOS)) }
}

fn cut(text: &str, max_bytes: usize) -> &str {
    &text[..text.floor_char_boundary(max_bytes)]
}
