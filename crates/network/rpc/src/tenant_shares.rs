//! Divides a budget among tenants. What is taken cannot be taken back, so a tenant gets more only while it holds less than
//! is free. One tenant therefore leaves half of the budget to the others. The last share may exceed the budget, so each size
//! can be served.

use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;

use flamestore_memory::{Budget, Reservation};
use flamestore_model::TenantId;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// A budget, and the amount that each tenant holds. Work without tenants may take all that is free.
#[derive(Debug)]
pub(crate) struct TenantShares {
    budget: Budget,
    /// The amount of each tenant that has some.
    held: Mutex<HashMap<TenantId, usize>>,
    released: Notify,
}

/// Counts for each of its tenants until it is dropped.
#[derive(Debug)]
pub(crate) struct Share {
    shares: Arc<TenantShares>,
    tenants: Vec<TenantId>,
    reservation: Reservation,
}

impl TenantShares {
    pub(crate) fn new(budget: Budget) -> Arc<Self> {
        Arc::new(TenantShares { budget, held: Mutex::default(), released: Notify::new() })
    }

    pub(crate) fn budget(&self) -> &Budget {
        &self.budget
    }

    pub(crate) fn has_room(&self, tenants: &[TenantId]) -> bool {
        let held = self.held.lock();
        let own = tenants.iter().filter_map(|tenant| held.get(tenant).copied()).max().unwrap_or(0);
        own < self.budget.max_bytes().saturating_sub(self.budget.used_bytes())
    }

    pub(crate) async fn until_room(&self, tenants: &[TenantId]) {
        loop {
            let mut released = pin!(self.released.notified());
            // Registers before the check, so that a release after it is not missed.
            released.as_mut().enable();
            if self.has_room(tenants) {
                return;
            }
            released.await;
        }
    }

    /// Counts an amount, with or without room.
    pub(crate) fn count(self: &Arc<Self>, tenants: &[TenantId], amount: usize) -> Share {
        let mut share = Share { shares: self.clone(), tenants: tenants.to_vec(), reservation: self.budget.empty() };
        share.set(amount);
        share
    }
}

impl Share {
    pub(crate) fn set(&mut self, amount: usize) {
        let before = self.reservation.bytes();
        self.reservation.set(amount);
        let mut held = self.shares.held.lock();
        for tenant in &self.tenants {
            match held.get(tenant).copied().unwrap_or(0) + amount - before {
                0 => held.remove(tenant),
                sum => held.insert(tenant.clone(), sum),
            };
        }
        drop(held);
        if amount < before {
            self.shares.released.notify_waiters();
        }
    }
}

impl Drop for Share {
    fn drop(&mut self) {
        self.set(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_tenant_takes_half_of_what_the_others_leave() {
        let shares = TenantShares::new(Budget::new("all", 16));
        let take_all = |name: &str| {
            let tenants = [TenantId::parse(name).unwrap()];
            Vec::from_iter((0..16).map_while(|_| shares.has_room(&tenants).then(|| shares.count(&tenants, 1))))
        };
        let taken = ["a", "b", "c"].map(take_all);
        assert_eq!(taken.each_ref().map(Vec::len), [8, 4, 2]);
        drop(taken);
        assert!(shares.held.lock().is_empty() && shares.budget.used_bytes() == 0);
    }
}
