//! Configuration of a store.

use std::path::PathBuf;
use std::time::Duration;

use flamestore_tasks::Pacing;
use flamestore_wal::WalOptions;

#[derive(Debug, Clone)]
pub struct EngineConfig {
    /// Folder of the log and the store's name. Only one process can use it at a time.
    pub data_dir: PathBuf,
    pub wal: WalOptions,
    /// Heads are cut when the oldest profile has been in memory this long.
    pub max_block_duration: Duration,
    /// Heads are cut when their total size reaches this many bytes.
    pub max_head_bytes: usize,
    /// Maximum memory for heads, including those being flushed, and for running pushes. Must be well above
    /// `max_head_bytes`.
    pub max_memory_bytes: usize,
    /// A replay of the log writes blocks each time the heads reach this many bytes.
    pub max_replay_head_bytes: usize,
    /// A push that may need more memory than this is refused with an error that is not retryable.
    pub max_push_memory_bytes: usize,
    /// Heads are cut when their log records reach this many bytes, which limits the replay after a restart.
    pub max_replay_bytes: u64,
    /// Pushes are refused while the log has more than this many bytes on disk. This happens if flushes fail.
    pub max_log_bytes: u64,
    /// Whether the bucket is a directory on the disk of the log, so that a flush needs space there.
    pub shares_disk_with_bucket: bool,
    /// Maximum wait of a push for memory. After that it is refused as unavailable.
    pub max_push_wait: Duration,
    /// Shortens the wait of a push for memory, so that its refusal reaches a caller that has a timeout.
    pub max_memory_wait: Duration,
    /// Delay before a failed flush is retried.
    pub flush_retry: Duration,
    /// Timeout of the flush at shutdown. Profiles that are not flushed stay in the log.
    pub shutdown_flush_timeout: Duration,
    /// Number of `meta.json` objects that are read concurrently at the start.
    pub max_parallel_metas: usize,
    /// Maximum number of profile ids that are kept to recognise retries.
    pub max_recent_ids: usize,
    /// Lets flushes pause for queries.
    pub pacing: Pacing,
}

impl EngineConfig {
    pub fn in_dir(data_dir: impl Into<PathBuf>) -> Self {
        EngineConfig {
            data_dir: data_dir.into(),
            wal: WalOptions::default(),
            max_block_duration: Duration::from_secs(15 * 60),
            max_head_bytes: 512 << 20,
            max_memory_bytes: 2 << 30,
            max_replay_head_bytes: 512 << 20,
            max_push_memory_bytes: usize::MAX,
            max_replay_bytes: 1 << 30,
            max_log_bytes: 8 << 30,
            shares_disk_with_bucket: false,
            max_push_wait: Duration::from_secs(5),
            max_memory_wait: Duration::MAX,
            flush_retry: Duration::from_secs(1),
            shutdown_flush_timeout: Duration::from_secs(60),
            max_parallel_metas: 64,
            max_recent_ids: 1 << 22,
            pacing: Pacing::default(),
        }
    }
}
