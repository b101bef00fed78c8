//! Events for metrics.

use std::time::Duration;

use flamestore_model::{Fault, TenantId};
use flamestore_symtab::Quality;

use crate::Uploaded;

/// The answer of a debuginfod server.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DownloadResult {
    Found,
    Missing,
    Failure,
}

pub trait DebuginfoObserver: Send + Sync {
    /// An offered file has been handled. It came from a client or from debuginfod.
    fn uploaded(&self, _tenant: &TenantId, _result: Result<Uploaded, &Fault>) {}

    fn converted(&self, _quality: Quality, _took: Duration) {}

    fn asked_server(&self, _result: DownloadResult) {}

    /// A query could not read the catalog or a table.
    fn read_failed(&self, _tenant: &TenantId) {}
}
