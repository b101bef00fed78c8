//! The exclusive right to load a page.

use std::sync::Arc;

use bytes::Bytes;
use tokio::sync::watch;

use super::{Id, Inner};

/// While this exists, other readers of the page wait for it. If it is dropped without a result, one of them loads the
/// page.
pub(super) struct Claim {
    pub(super) cache: Arc<Inner>,
    pub(super) id: Id,
    /// Index of the page in its object.
    pub(super) page: u64,
    pub(super) sender: watch::Sender<Option<Bytes>>,
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.cache.loading.lock().remove(&self.id);
    }
}
