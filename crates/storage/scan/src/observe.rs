//! Events of queries, for metrics and traces.

use std::time::Duration;

use flamestore_model::{Fault, Reads, TenantId};

pub trait ReadObserver: Send + Sync {
    /// An object is damaged or missing.
    fn unreadable(&self, _tenant: &TenantId, _fault: &Fault) {}
    /// Reports the reads of a query from blocks. Also called for failed queries.
    fn read(&self, _tenant: &TenantId, _reads: &Reads, _took: Duration) {}
}

/// Ignores all events.
impl ReadObserver for () {}
