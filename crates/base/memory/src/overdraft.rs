//! Prevents a deadlock of requests that hold memory and wait for more: one of them at a time may exceed the budget.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The single permit to exceed a budget.
#[derive(Debug, Clone)]
pub struct Overdraft(Arc<Semaphore>);

pub enum Grant {
    Memory(OwnedSemaphorePermit),
    Overdraft(OwnedSemaphorePermit),
}

impl Default for Overdraft {
    fn default() -> Self {
        Overdraft(Arc::new(Semaphore::new(1)))
    }
}

impl Overdraft {
    /// Waits for permits of `memory`. A request that already `holds` memory can get the overdraft instead.
    pub async fn acquire(&self, memory: &Arc<Semaphore>, permits: u32, holds: bool) -> Option<Grant> {
        tokio::select! {
            biased;
            permit = memory.clone().acquire_many_owned(permits) => permit.ok().map(Grant::Memory),
            permit = self.0.clone().acquire_owned(), if holds => permit.ok().map(Grant::Overdraft),
        }
    }

    /// Returns 0 while a request exceeds the budget.
    pub fn available_permits(&self) -> usize {
        self.0.available_permits()
    }
}
