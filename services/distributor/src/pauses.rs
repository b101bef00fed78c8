//! Refuses the pushes of a tenant to an ingester for a moment after the ingester has refused one as overloaded.
//!
//! Its queue has work for longer than that. Under a heavy overload, it would otherwise spend its time on receiving the excess.

use std::collections::HashMap;

use flamestore_model::{Fault, TenantId};
use parking_lot::Mutex;

#[derive(Default)]
pub(crate) struct Pauses(Mutex<HashMap<(TenantId, String), Pause>>);

struct Pause {
    /// Monotonic time.
    until_nanos: u64,
    refusal: Fault,
}

impl Pauses {
    /// Starts a pause, unless one is running. The refusals of calls from before its start must not prolong it.
    pub(crate) fn start(&self, tenant: &TenantId, ingester: &str, refusal: &Fault, now_nanos: u64, nanos: u64) {
        let mut pauses = self.0.lock();
        pauses.retain(|_, pause| pause.until_nanos > now_nanos);
        let pause = || Pause { until_nanos: now_nanos.saturating_add(nanos), refusal: refusal.again() };
        pauses.entry((tenant.clone(), ingester.to_owned())).or_insert_with(pause);
    }

    pub(crate) fn refusal(&self, tenant: &TenantId, ingester: &str, now_nanos: u64) -> Option<Fault> {
        let pauses = self.0.lock();
        if pauses.is_empty() {
            return None;
        }
        let pause = pauses.get(&(tenant.clone(), ingester.to_owned()))?;
        (pause.until_nanos > now_nanos).then(|| pause.refusal.again())
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::FaultId;

    use super::*;

    #[test]
    fn a_pause_concerns_one_tenant_and_one_ingester_and_is_not_prolonged() {
        let pauses = Pauses::default();
        let [busy, quiet] = ["busy", "quiet"].map(|name| TenantId::parse(name).unwrap());
        let refusal = Fault::of(FaultId::Overloaded, "too much");
        pauses.start(&busy, "a", &refusal, 0, 10);
        pauses.start(&busy, "a", &refusal, 5, 10);
        assert_eq!(pauses.refusal(&busy, "a", 9).map(|fault| fault.id), Some(FaultId::Overloaded));
        assert!(pauses.refusal(&busy, "a", 10).is_none());
        assert!(pauses.refusal(&busy, "b", 9).is_none() && pauses.refusal(&quiet, "a", 9).is_none());
    }
}
