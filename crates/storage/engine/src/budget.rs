//! The memory budget for profiles that are not in blocks yet, in heads and in running pushes.

use std::time::Duration;

use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId};

/// Interval at which a waiting push checks whether the heads must be cut.
const CUT_CHECK: Duration = Duration::from_millis(100);

/// Reserves bytes, and waits up to `max_wait` if there are too few. In that case `full` is called at once and then
/// regularly, with whether the push has already waited.
///
/// A reservation larger than the whole budget is reduced to it and waits until nothing else is reserved, so a small
/// budget cannot block a push forever.
pub(crate) async fn admit(
    budget: &Budget,
    bytes: usize,
    max_wait: Duration,
    mut full: impl FnMut(bool),
) -> Result<Reservation, Fault> {
    let bytes = bytes.min(budget.max_bytes());
    let waiting = async {
        // A reservation also waits briefly behind others that have room.
        if !budget.has_room(bytes) {
            full(false);
        }
        loop {
            tokio::time::sleep(CUT_CHECK).await;
            full(true);
        }
    };
    let reserved = tokio::select! {
        biased;
        reserved = budget.reserve(bytes, max_wait) => reserved,
        never = waiting => never,
    };
    reserved.ok_or_else(|| no_room(budget, max_wait))
}

pub(crate) fn no_room(budget: &Budget, waited: Duration) -> Fault {
    Fault::of(
        FaultId::MemoryFull,
        format!(
            "profiles that are not in blocks yet hold {} of {} bytes of memory, and no room came free in {waited:.1?}: the \
             bucket is slow or down, or ingester.max_head_bytes is too small for what is pushed; try again later",
            budget.used_bytes(),
            budget.max_bytes()
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOON: Duration = Duration::from_millis(10);

    #[tokio::test]
    async fn a_full_budget_delays_and_then_refuses_naming_the_setting() {
        let budget = Budget::new("heads", 100);
        let heads = budget.count(60);
        let reservation = admit(&budget, 40, SOON, |_| panic!("there is room")).await.unwrap();
        let mut notified = false;
        let fault = admit(&budget, 1, SOON, |_| notified = true).await.unwrap_err();
        assert!(notified && fault.message.contains("ingester.max_head_bytes"), "{fault}");
        let (admitted, ()) =
            tokio::join!(admit(&budget, 40, Duration::from_secs(60), |_| {}), async { drop(reservation) });
        assert_eq!(budget.used_bytes(), 100);
        drop((admitted, heads));
        let alone = admit(&budget, 1000, SOON, |_| {}).await.unwrap();
        assert_eq!(alone.bytes(), 100, "what can never fit is let in alone");
    }
}
