//! Events and statistics of a store, for metrics.

use std::time::Duration;

use flamestore_model::{Fault, TenantId};

/// The reason of a cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum CutReason {
    /// The oldest profile reached `max_block_duration`.
    Age,
    /// The heads reached `max_head_bytes`, or their log records reached `max_replay_bytes`.
    Size,
    /// A push waits because `max_memory_bytes` are in use.
    Memory,
    /// The log is too large for its disk.
    Disk,
    /// A table of a head is full.
    Full,
    /// A flush was requested.
    Request,
    Shutdown,
}

impl CutReason {
    /// The label value in metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            CutReason::Age => "max-duration",
            CutReason::Size => "max-head-bytes",
            CutReason::Memory => "max-memory-bytes",
            CutReason::Disk => "disk-space",
            CutReason::Full => "head-full",
            CutReason::Request => "request",
            CutReason::Shutdown => "shutdown",
        }
    }
}

/// A block that was committed in the bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FlushedBlock {
    pub series: u64,
    pub profiles: u64,
    pub samples: u64,
    /// Total size of the block's files.
    pub bytes: u64,
    pub took: Duration,
    /// Time between the first and the last profile.
    pub covers: Duration,
}

/// The result of a log replay.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Replayed {
    /// Number of pprofs restored to heads.
    pub profiles: u64,
    /// Number of pprofs that were skipped because their block was committed before.
    pub skipped: u64,
    /// Number of log ranges and records that cannot be read. Each was logged.
    pub damaged: u64,
    /// Size of an incomplete write at the end of the log, caused by a crash.
    pub torn_bytes: u64,
    /// Number of recently flushed blocks that the bucket lacks. The log may no longer have had their profiles.
    pub absent_blocks: usize,
    pub took: Duration,
}

/// Receives events of a store. Methods are called inline, so they must be fast and must not block.
pub trait EngineObserver: Send + Sync {
    /// A pushed profile with this time has become visible to queries.
    fn stored(&self, _tenant: &TenantId, _time_nanos: i64) {}
    /// Acknowledged profiles in a log or in its copy cannot be read back.
    fn log_damaged(&self) {}
    /// A push is acknowledged from the disk, because the upload that it should wait for is late.
    fn acknowledged_from_disk(&self) {}
    fn cut(&self, _reason: CutReason) {}
    /// Heads are cut much earlier than their maximum age, and would need this size. `None` if they are large enough.
    fn head_bytes_needed(&self, _bytes: Option<usize>) {}
    fn flushed(&self, _tenant: &TenantId, _block: &FlushedBlock) {}
    /// The flush will be retried.
    fn flush_failed(&self, _tenant: &TenantId, _fault: &Fault) {}
    /// A profile has lost labels of threads or cores, because these have their share of the limit of series.
    fn threads_dropped(&self, _tenant: &TenantId) {}
    fn replayed(&self, _replayed: &Replayed) {}
    /// A push has waited this long for the sync of the log. Called in the task of the request.
    fn synced(&self, _took: Duration) {}
}

/// Ignores all events.
#[derive(Debug, Clone, Copy, Default)]
pub struct SilentEngineObserver;

impl EngineObserver for SilentEngineObserver {}

/// Current sizes and counts of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct EngineStats {
    /// Memory of all heads, including those being flushed, and of running pushes.
    pub memory_bytes: usize,
    /// Size of the heads of the current epoch.
    pub head_bytes: usize,
    /// Number of series of all tenants in the current epoch.
    pub series: usize,
    /// Numbers of profiles and samples in the current epoch.
    pub profiles: u64,
    pub samples: u64,
    /// Number of epochs that were cut but are not completely flushed.
    pub epochs_flushing: usize,
    pub log_bytes: u64,
    pub log_segments: usize,
    /// The age of the oldest record that is not in the copy of the log yet.
    pub copy_lag: Duration,
    pub blocks: usize,
    /// Number of tenants with blocks.
    pub tenants: usize,
}
