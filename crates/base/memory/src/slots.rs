//! A fixed number of slots for work that a client can keep open, such as an upload or an export.
//!
//! A slot cannot be taken back, so a tenant gets another one only while it holds fewer than are free. Of eight slots,
//! a first tenant gets at most four, a second one two, and two more tenants get one each.

use std::collections::HashMap;
use std::sync::Arc;

use flamestore_model::TenantId;
use parking_lot::Mutex;
use tokio::sync::Notify;

/// Slots that tenants share. Clones share the same slots.
#[derive(Debug, Clone)]
pub struct TenantSlots(Arc<Shared>);

#[derive(Debug)]
struct Shared {
    multitenancy: bool,
    state: Mutex<State>,
    freed: Notify,
}

#[derive(Debug)]
struct State {
    free: usize,
    /// Has only tenants with a slot.
    held: HashMap<TenantId, usize>,
}

/// A slot, which is released on drop.
#[derive(Debug)]
#[must_use = "dropping a slot releases it"]
pub struct TenantSlot {
    shared: Arc<Shared>,
    tenants: Vec<TenantId>,
}

impl TenantSlots {
    /// Creates at least one slot. Without `multitenancy`, the only tenant may take all of them.
    pub fn new(count: usize, multitenancy: bool) -> Self {
        let state = Mutex::new(State { free: count.max(1), held: HashMap::new() });
        TenantSlots(Arc::new(Shared { multitenancy, state, freed: Notify::new() }))
    }

    /// Takes a slot without waiting. Work for several tenants takes one slot, which counts for each of them.
    pub fn try_take(&self, tenants: &[TenantId]) -> Option<TenantSlot> {
        let mut state = self.0.state.lock();
        let most_held = tenants.iter().filter_map(|tenant| state.held.get(tenant).copied()).max();
        if state.free <= most_held.filter(|_| self.0.multitenancy).unwrap_or(0) {
            return None;
        }
        state.free -= 1;
        for tenant in tenants {
            *state.held.entry(tenant.clone()).or_default() += 1;
        }
        Some(TenantSlot { shared: self.0.clone(), tenants: tenants.to_vec() })
    }

    /// Waits for a slot. The caller limits the wait.
    pub async fn take(&self, tenants: &[TenantId]) -> TenantSlot {
        loop {
            // Created before the attempt, so that a release after it is not missed.
            let freed = self.0.freed.notified();
            if let Some(slot) = self.try_take(tenants) {
                return slot;
            }
            freed.await;
        }
    }
}

impl Drop for TenantSlot {
    fn drop(&mut self) {
        let mut state = self.shared.state.lock();
        state.free += 1;
        for tenant in &self.tenants {
            state.held.entry(tenant.clone()).and_modify(|held| *held -= 1);
        }
        state.held.retain(|_, held| *held > 0);
        drop(state);
        self.shared.freed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tenants(names: &str) -> Vec<TenantId> {
        names.split('|').map(|name| TenantId::parse(name).unwrap()).collect()
    }

    fn take_all(slots: &TenantSlots, names: &str) -> Vec<TenantSlot> {
        std::iter::from_fn(|| slots.try_take(&tenants(names))).collect()
    }

    #[test]
    fn a_tenant_leaves_slots_to_others() {
        let slots = TenantSlots::new(8, true);
        let held = ["a", "a|b", "b", "c", "d", "e"].map(|names| take_all(&slots, names));
        assert_eq!(held.each_ref().map(Vec::len), [4, 0, 2, 1, 1, 0]);
        drop(held);
        assert!(slots.0.state.lock().held.is_empty());
        let both = take_all(&slots, "a|b");
        assert_eq!((both.len(), take_all(&slots, "b").len()), (4, 0));
    }

    #[test]
    fn the_only_tenant_gets_all_slots() {
        assert_eq!(take_all(&TenantSlots::new(8, false), "anonymous").len(), 8);
        assert_eq!(take_all(&TenantSlots::new(0, true), "a").len(), 1);
    }

    #[tokio::test]
    async fn a_waiting_tenant_does_not_delay_another_one() {
        let (slots, a, b) = (TenantSlots::new(2, true), tenants("a"), tenants("b"));
        let first = slots.take(&a).await;
        let (second, ()) = tokio::join!(biased; slots.take(&a), async { drop((slots.take(&b).await, first)) });
        assert_eq!(second.tenants, a);
    }
}
