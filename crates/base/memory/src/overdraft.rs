//! Prevents a deadlock of requests that hold memory and wait for more: one of them at a time may exceed the budget.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The single permit to exceed a budget.
#[derive(Debug, Clone)]
pub struct Overdraft(Arc<Semaphore>);

pub enum Grant<T> {
    Memory(T),
    Overdraft(OwnedSemaphorePermit),
}

impl Default for Overdraft {
    fn default() -> Self {
        Overdraft(Arc::new(Semaphore::new(1)))
    }
}

impl Overdraft {
    /// Waits for `memory`. A request that already `holds` some can get the overdraft instead.
    pub async fn acquire<T>(&self, memory: impl Future<Output = T>, holds: bool) -> Option<Grant<T>> {
        tokio::select! {
            biased;
            memory = memory => Some(Grant::Memory(memory)),
            permit = self.0.clone().acquire_owned(), if holds => permit.ok().map(Grant::Overdraft),
        }
    }

    /// Returns 0 while a request exceeds the budget.
    pub fn available_permits(&self) -> usize {
        self.0.available_permits()
    }
}
