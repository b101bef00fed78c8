//! Configuration of a log.

use std::time::Duration;

/// Limits and timeouts of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WalOptions {
    /// Minimum size at which a segment is closed. This happens before the next batch is written.
    pub segment_bytes: u64,
    /// Maximum size of a batch. A larger record is written as a separate batch.
    pub max_batch_bytes: usize,
    /// Maximum number of queued bytes. Further appends wait.
    pub max_queue_bytes: usize,
    /// Maximum time that an append waits for queue space. Then it fails with `Unavailable`.
    pub max_queue_wait: Duration,
    /// Maximum size of a record.
    pub max_record_bytes: usize,
    /// Delay between a failed write or sync and the next attempt to create a segment.
    pub revive_after: Duration,
}

impl Default for WalOptions {
    fn default() -> Self {
        WalOptions {
            segment_bytes: 128 << 20,
            max_batch_bytes: 4 << 20,
            max_queue_bytes: 64 << 20,
            max_queue_wait: Duration::from_secs(5),
            max_record_bytes: 256 << 20,
            revive_after: Duration::from_secs(1),
        }
    }
}
