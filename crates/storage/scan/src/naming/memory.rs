//! Counts the memory of symbols while names are added. Their size is not known before.

use flamestore_memory::Reservation;
use flamestore_model::Fault;
use tokio::sync::SemaphorePermit;

use crate::naming::NamingContext;
use crate::select::memory::check_fits;

/// The memory by which the symbols of one dataset have grown.
///
/// It does not wait for the budget, because the queries that wait for these symbols may hold it. Instead, one dataset at
/// a time may exceed the budget.
pub(super) struct WorkMemory<'a> {
    context: &'a NamingContext,
    /// The size at the start, which is counted elsewhere.
    start_bytes: usize,
    held: Reservation,
    overdraft: Option<SemaphorePermit<'a>>,
}

impl<'a> WorkMemory<'a> {
    pub(super) fn new(context: &'a NamingContext, start_bytes: usize) -> Self {
        WorkMemory { context, start_bytes, held: context.queries.empty(), overdraft: None }
    }

    /// Counts symbols that now have this size.
    ///
    /// # Errors
    /// If they need more memory than the process can have.
    pub(super) async fn cover(&mut self, bytes: usize) -> Result<(), Fault> {
        check_fits(&self.context.queries, bytes)?;
        let grown = bytes.saturating_sub(self.start_bytes);
        let more = grown.saturating_sub(self.held.bytes());
        if more > 0 && self.overdraft.is_none() && !self.held.try_grow(more) {
            self.overdraft = self.context.overdraft.acquire().await.ok();
        }
        self.held.set(grown);
        Ok(())
    }
}
