//! Remembers the services whose profiles were refused for their amount, so that their accepted profiles can say so.
//!
//! Most SDKs drop a refused profile. The figures of the service are then too low, and only a distributor knows that.

use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_ingest::annotations;
use flamestore_model::{Annotation, Fault, FaultId, TenantId};
use quick_cache::sync::Cache;
use xxhash_rust::xxh3::xxh3_64;

/// Profiles are annotated for this time after a refusal. It is twice the longest usual interval of an SDK.
const REMEMBER_FOR: Duration = Duration::from_secs(120);
const MAX_SERVICES: usize = 16_384;
const MAX_LOGGED_CHARS: usize = 200;

pub(crate) struct Refusals {
    clock: Arc<dyn Clock>,
    /// The monotonic time of the last refusal, by the tenant and the hash of the service.
    last_nanos: Cache<(TenantId, u64), u64>,
}

impl Refusals {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Refusals { clock, last_nanos: Cache::new(MAX_SERVICES) }
    }

    /// Ignores invalid profiles, and quotas, which have their own annotation. Logs the first of a run of refusals.
    pub(crate) fn add(&self, tenant: &TenantId, service: &str, fault: &Fault) {
        if !matches!(fault.id, FaultId::RateLimited | FaultId::TooManySeries | FaultId::Overloaded) {
            return;
        }
        if !self.has_recent(tenant, service) {
            let service: String = service.chars().take(MAX_LOGGED_CHARS).collect();
            tracing::warn!(%tenant, ?service, %fault, "profiles of a service are refused");
        }
        self.last_nanos.insert(key(tenant, service), self.clock.monotonic_nanos());
    }

    /// Returns the annotation for a profile that is accepted now, if it needs one.
    pub(crate) fn annotation(&self, tenant: &TenantId, service: &str) -> Option<Annotation> {
        self.has_recent(tenant, service).then(annotations::refused)
    }

    fn has_recent(&self, tenant: &TenantId, service: &str) -> bool {
        self.last_nanos.get(&key(tenant, service)).is_some_and(|nanos| self.clock.since(nanos) <= REMEMBER_FOR)
    }
}

fn key(tenant: &TenantId, service: &str) -> (TenantId, u64) {
    (tenant.clone(), xxh3_64(service.as_bytes()))
}

#[cfg(test)]
mod tests {
    use flamestore_clock::ManualClock;

    use super::*;

    #[test]
    fn only_a_service_that_was_refused_for_its_amount_is_annotated_for_two_minutes() {
        let clock = ManualClock::at_nanos(0);
        let refusals = Refusals::new(clock.clone());
        let [ours, theirs] = ["ours", "theirs"].map(|name| TenantId::parse(name).unwrap());
        refusals.add(&ours, "batch", &Fault::of(FaultId::RateLimited, "too fast"));
        refusals.add(&ours, "shop", &Fault::of(FaultId::DuplicateLabel, "invalid"));

        clock.advance(Duration::from_secs(120));
        assert_eq!(refusals.annotation(&ours, "batch"), Some(annotations::refused()));
        assert_eq!(refusals.annotation(&ours, "shop"), None);
        assert_eq!(refusals.annotation(&theirs, "batch"), None);

        clock.advance(Duration::from_secs(1));
        assert_eq!(refusals.annotation(&ours, "batch"), None);
    }
}
