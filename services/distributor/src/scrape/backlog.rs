//! The memory of scraped profiles that wait for their push.

use std::collections::BTreeMap;

use flamestore_memory::{Budget, Reservation};
use flamestore_model::TenantId;
use parking_lot::Mutex;

pub(super) struct Backlog {
    all: Budget,
    /// These only count. A tenant without waiting profiles is removed when another one is added.
    by_tenant: Mutex<BTreeMap<TenantId, Budget>>,
}

impl Backlog {
    pub(super) fn new(all: Budget) -> Self {
        Backlog { all, by_tenant: Mutex::default() }
    }

    pub(super) fn reserve(&self, bytes: usize) -> Option<Vec<Reservation>> {
        Some(vec![self.all.try_reserve(bytes)?])
    }

    /// A tenant gets more only while it has less than is free, so those at their rate limits leave room for the others.
    pub(super) fn reserve_share(&self, tenant: &TenantId, bytes: usize) -> Option<Vec<Reservation>> {
        let mut by_tenant = self.by_tenant.lock();
        if !by_tenant.contains_key(tenant) {
            by_tenant.retain(|_, own| own.used_bytes() > 0);
        }
        let own = by_tenant.entry(tenant.clone()).or_insert_with(Budget::unlimited);
        let free_bytes = self.all.max_bytes().saturating_sub(self.all.used_bytes());
        if own.used_bytes() >= free_bytes {
            return None;
        }
        Some(vec![self.all.try_reserve(bytes)?, own.count(bytes)])
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tenant_whose_profiles_wait_leaves_room_for_the_others() {
        let shop = TenantId::parse("shop").unwrap();
        let backlog = Backlog::new(Budget::new("scrapes", 100));
        let waiting = Vec::from_iter((0..10).filter_map(|_| backlog.reserve_share(&shop, 10)));
        assert_eq!(waiting.len(), 5);
        assert!(backlog.reserve_share(&TenantId::anonymous(), 40).is_some());
        assert!(backlog.reserve_share(&shop, 10).is_none());
        drop(waiting);
        assert!(backlog.reserve_share(&shop, 90).is_some());
    }
}
