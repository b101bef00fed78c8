//! Prevents a deadlock of requests that hold memory and wait for more: one of them at a time may exceed the budget.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The single permit to exceed a budget.
#[derive(Debug, Clone)]
pub(crate) struct Overdraft(Arc<Semaphore>);

pub(crate) enum Grant {
    Memory(OwnedSemaphorePermit),
    Overdraft(OwnedSemaphorePermit),
}

impl Overdraft {
    pub(crate) fn new() -> Self {
        Overdraft(Arc::new(Semaphore::new(1)))
    }

    /// Waits for permits of `memory`. A request that already `holds` memory can get the overdraft instead.
    pub(crate) async fn acquire(&self, memory: &Arc<Semaphore>, permits: u32, holds: bool) -> Option<Grant> {
        tokio::select! {
            biased;
            permit = memory.clone().acquire_many_owned(permits) => permit.ok().map(Grant::Memory),
            permit = self.0.clone().acquire_owned(), if holds => permit.ok().map(Grant::Overdraft),
        }
    }

    #[cfg(test)]
    pub(crate) fn available_permits(&self) -> usize {
        self.0.available_permits()
    }
}
