//! Events of the commit thread, for metrics.

/// A batch that was written and synced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Batch {
    pub records: usize,
    pub bytes: u64,
    pub write_nanos: u64,
    pub sync_nanos: u64,
}

/// Receives events on the commit thread. Methods must be fast and must not block.
pub trait WalObserver: Send + Sync {
    fn committed(&self, _batch: Batch) {}
    /// Called when a write or sync failed, and after each failed attempt to create a new segment. Appends are rejected
    /// until an attempt succeeds.
    fn failed(&self) {}
}

/// Ignores all events.
#[derive(Debug, Clone, Copy, Default)]
pub struct SilentWalObserver;

impl WalObserver for SilentWalObserver {}
