//! Chooses the tenant of each scraped profile when it is pushed, so a new mapping restarts no scraper.
//!
//! Pods follow the mapping. Counts of requests follow it if their target has the fallback tenant, as the pushes of agents do.

use std::sync::Arc;

use flamestore_clock::Clock;
use flamestore_model::TenantId;
use flamestore_model::time::MINUTE_MS;
use parking_lot::Mutex;

use super::running::Assignment;
use crate::namespaces::{NamespaceTenants, namespace_in};

/// Counts arrive once a minute.
const WARN_MS: i64 = 3 * MINUTE_MS;

pub(super) struct ScrapeTenants {
    namespaces: NamespaceTenants,
    clock: Arc<dyn Clock>,
    /// The last time at which there was a mapping, and counts had no namespace.
    lacked_namespace_ms: Mutex<Option<i64>>,
}

impl ScrapeTenants {
    pub(super) fn new(namespaces: NamespaceTenants, clock: Arc<dyn Clock>) -> Self {
        ScrapeTenants { namespaces, clock, lacked_namespace_ms: Mutex::default() }
    }

    pub(super) fn of_target(&self, target: &Assignment) -> TenantId {
        if target.name.pod.is_some() { self.of_labels(&target.scrape.labels) } else { target.name.tenant.clone() }
    }

    pub(super) fn of_profile(&self, target: &Assignment, labels: &[(String, String)]) -> TenantId {
        if target.scrape.requests.is_none() || target.name.tenant != self.namespaces.fallback {
            return self.of_target(target);
        }
        if namespace_in(labels).is_none() && !self.namespaces.mapping().is_empty() {
            *self.lacked_namespace_ms.lock() = Some(self.clock.now_millis());
        }
        self.of_labels(labels)
    }

    fn of_labels(&self, labels: &[(String, String)]) -> TenantId {
        namespace_in(labels).map_or_else(|| self.namespaces.fallback.clone(), |name| self.namespaces.of(name))
    }

    /// Returns a text for Status while counts miss the mapping.
    pub(super) fn warning(&self) -> Option<String> {
        let lacked_ms = (*self.lacked_namespace_ms.lock())?;
        (self.clock.now_millis() - lacked_ms < WARN_MS).then(|| {
            format!(
                "discovery.tenants: some counts of requests have no label namespace, and stay in the tenant {}: keep that \
                 label in their query",
                self.namespaces.fallback
            )
        })
    }
}
