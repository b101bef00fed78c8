//! The memory of scraped profiles that wait for their push.

use std::collections::BTreeMap;

use flamestore_memory::{Budget, Reservation};
use flamestore_model::TenantId;

use crate::namespaces::NamespaceTenants;

pub(super) struct Backlog {
    all: Budget,
    /// These only count. The map is empty unless namespaces have their own tenants.
    by_tenant: BTreeMap<TenantId, Budget>,
}

impl Backlog {
    pub(super) fn new(all: Budget, NamespaceTenants { mapped, fallback }: &NamespaceTenants) -> Self {
        let tenants = mapped.values().chain((!mapped.is_empty()).then_some(fallback));
        Backlog { all, by_tenant: tenants.map(|tenant| (tenant.clone(), Budget::unlimited())).collect() }
    }

    /// A tenant gets more only while it has less than is free, so those at their rate limits leave room for the others.
    pub(super) fn reserve(&self, tenant: &TenantId, bytes: usize) -> Option<(Reservation, Option<Reservation>)> {
        let own = self.by_tenant.get(tenant);
        let free_bytes = self.all.max_bytes().saturating_sub(self.all.used_bytes());
        if own.is_some_and(|own| own.used_bytes() >= free_bytes) {
            return None;
        }
        Some((self.all.try_reserve(bytes)?, own.map(|own| own.count(bytes))))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_whose_profiles_wait_leaves_room_for_the_others() {
        let shop = TenantId::parse("shop").unwrap();
        let tenants =
            NamespaceTenants { mapped: [("shop".to_owned(), shop.clone())].into(), fallback: TenantId::anonymous() };
        let backlog = Backlog::new(Budget::new("scrapes", 100), &tenants);
        let waiting = Vec::from_iter((0..10).filter_map(|_| backlog.reserve(&shop, 10)));
        assert_eq!(waiting.len(), 5);
        assert!(backlog.reserve(&tenants.fallback, 40).is_some());
        drop(waiting);
        assert!(backlog.reserve(&shop, 90).is_some());
    }
}
