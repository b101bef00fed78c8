//! Reserves memory for responses between processes.

use std::time::Duration;

use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId};

/// Responses up to this size are never refused. They are counted, but their memory is usually released within
/// milliseconds.
const SMALL_BYTES: usize = 256 << 10;
/// Maximum wait for the memory of a response.
const MAX_WAIT: Duration = Duration::from_secs(10);

/// Waits for memory to send a response. A response larger than the budget waits until it is the only one.
pub(crate) async fn reserve(budget: &Budget, bytes: usize) -> Result<Reservation, Fault> {
    if bytes <= SMALL_BYTES {
        return Ok(budget.count(bytes));
    }
    budget.reserve(bytes.min(budget.max_bytes()), MAX_WAIT).await.ok_or_else(|| full(budget))
}

/// Reserves memory for the next part of a received response. It does not wait, because several incomplete responses
/// could wait for each other forever.
pub(crate) fn grow(held: &mut Reservation, bytes: usize, budget: &Budget) -> Result<(), Fault> {
    let sum = held.bytes() + bytes;
    if sum <= SMALL_BYTES {
        held.set(sum);
        return Ok(());
    }
    if held.try_grow(bytes) { Ok(()) } else { Err(full(budget)) }
}

fn full(budget: &Budget) -> Fault {
    let message = format!(
        "responses of other processes use all {} bytes of memory for queries: try again later, or run more queriers",
        budget.max_bytes()
    );
    Fault::of(FaultId::MemoryFull, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_large_responses_are_refused_when_memory_is_full() {
        let budget = Budget::new("answers", 1 << 20);
        let mut arriving = budget.empty();
        grow(&mut arriving, 1 << 19, &budget).unwrap();
        let mut late = budget.empty();
        grow(&mut late, SMALL_BYTES, &budget).unwrap();
        assert_eq!(grow(&mut late, 1 << 19, &budget).unwrap_err().id, FaultId::MemoryFull);
        drop((arriving, late));
        assert_eq!(
            reserve(&budget, usize::MAX).await.unwrap().bytes(),
            1 << 20,
            "a response larger than the budget is sent alone"
        );
        assert_eq!(budget.used_bytes(), 0);
    }
}
