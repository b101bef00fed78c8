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
const LOG_INTERVAL: Duration = Duration::from_secs(600);
const MAX_SERVICES: usize = 16_384;
const MAX_LOGGED_CHARS: usize = 200;

pub(crate) struct Refusals {
    clock: Arc<dyn Clock>,
    /// By the tenant and the hash of the service.
    last: Cache<(TenantId, u64), Last>,
}

/// The monotonic times of the last refusal of a service, and of the last one that was logged.
#[derive(Clone, Copy)]
struct Last {
    refused_nanos: u64,
    logged_nanos: u64,
}

impl Refusals {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Refusals { clock, last: Cache::new(MAX_SERVICES) }
    }

    /// Ignores invalid profiles, and quotas, which have their own annotation.
    pub(crate) fn add(&self, tenant: &TenantId, service: &str, fault: &Fault) {
        use FaultId::{LogBusy, LogFull, MemoryFull, Overloaded, RateLimited, TooManySeries};
        if !matches!(fault.id, RateLimited | TooManySeries | Overloaded | MemoryFull | LogBusy | LogFull) {
            return;
        }
        let (key, now_nanos) = (key(tenant, service), self.clock.monotonic_nanos());
        let logged = self.last.get(&key).map(|last| last.logged_nanos);
        let logged_nanos = logged.filter(|nanos| self.clock.since(*nanos) < LOG_INTERVAL).unwrap_or_else(|| {
            let service: String = service.chars().take(MAX_LOGGED_CHARS).collect();
            tracing::warn!(%tenant, ?service, %fault, "profiles of a service are refused");
            now_nanos
        });
        self.last.insert(key, Last { refused_nanos: now_nanos, logged_nanos });
    }

    /// Returns the annotation for a profile that is accepted now, if it needs one.
    pub(crate) fn annotation(&self, tenant: &TenantId, service: &str) -> Option<Annotation> {
        let last = self.last.get(&key(tenant, service))?;
        (self.clock.since(last.refused_nanos) <= REMEMBER_FOR).then(annotations::refused)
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
