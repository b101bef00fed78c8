//! Limits concurrent requests to a remote store, so that one large query does not block others.

use tokio::sync::{Semaphore, SemaphorePermit};

use crate::account::Account;

/// One slot in this many is reserved for writes, so that they do not wait for queries.
const WRITE_SHARE: usize = 4;
/// Maximum number of slots. It is more than the connections of any machine.
const MAX_SLOTS: usize = 1 << 16;

#[derive(Debug)]
pub(crate) struct RequestSlots {
    all: Semaphore,
    reads: Semaphore,
    /// Maximum number of read slots of one query.
    pub(crate) per_query: usize,
}

/// Releases the slot when it is dropped.
pub(crate) struct RequestSlot<'a> {
    _held: [Option<SemaphorePermit<'a>>; 3],
}

impl RequestSlots {
    pub(crate) fn new(max_requests: usize) -> Self {
        let all = max_requests.clamp(1, MAX_SLOTS);
        let reads = all - all / WRITE_SHARE;
        RequestSlots { all: Semaphore::new(all), reads: Semaphore::new(reads), per_query: reads.div_ceil(2) }
    }

    pub(crate) async fn any(&self) -> RequestSlot<'_> {
        // The semaphores are never closed, so acquiring cannot fail.
        RequestSlot { _held: [self.all.acquire().await.ok(), None, None] }
    }

    /// Waits for the limit of the query first, so that a waiting query does not occupy shared slots.
    pub(crate) async fn read<'a>(&'a self, account: Option<&'a Account>) -> RequestSlot<'a> {
        let own = match account {
            Some(account) => account.request_slots.acquire().await.ok(),
            None => None,
        };
        let read = self.reads.acquire().await.ok();
        RequestSlot { _held: [self.all.acquire().await.ok(), read, own] }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::poll_immediate;

    #[tokio::test]
    async fn a_large_query_leaves_slots_to_others_and_reads_leave_some_to_writes() {
        let request_slots = RequestSlots::new(8);
        let (wide, other) = (Account::new(request_slots.per_query), Account::new(request_slots.per_query));
        let mut held = Vec::new();
        while let Some(slot) = poll_immediate(request_slots.read(Some(&wide))).await {
            held.push(slot);
        }
        assert_eq!(held.len(), 3);
        while let Some(slot) = poll_immediate(request_slots.read(Some(&other))).await {
            held.push(slot);
        }
        assert_eq!(held.len(), 6);
        assert!(poll_immediate(request_slots.read(None)).await.is_none());
        while let Some(slot) = poll_immediate(request_slots.any()).await {
            held.push(slot);
        }
        assert_eq!(held.len(), 8);
        drop(held.remove(0));
        assert!(poll_immediate(request_slots.read(Some(&wide))).await.is_some());
    }

    #[tokio::test]
    async fn one_slot_is_enough() {
        let request_slots = RequestSlots::new(0);
        let account = Account::new(request_slots.per_query);
        assert!(poll_immediate(request_slots.read(Some(&account))).await.is_some());
        assert!(poll_immediate(request_slots.any()).await.is_some());
    }
}
