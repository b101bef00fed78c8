//! The settings and dependencies with which a store survives the loss of its disk, and recognises retries.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use flamestore_contract::Presence;
use flamestore_model::ProfileId;
use flamestore_recovery::WriterRecord;
use flamestore_wal::{LogDisk, SystemDisk};

/// When the log is copied to the bucket.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CopyMode {
    None,
    /// After a push is acknowledged.
    Async,
    /// Before a push is acknowledged.
    Sync,
    /// Before a push is acknowledged, unless the bucket fails or stalls. Other processes cannot know which of the two applies,
    /// so they treat the copy like an `Async` one.
    SyncWithFallback {
        /// Pushes do not wait while the oldest record that the bucket lacks is older than this.
        max_lag: Duration,
        /// Number of uploads that may start before their interval is over, because a push waits. Idle intervals earn them again.
        burst_uploads: u32,
    },
}

impl CopyMode {
    /// Whether a copy exists, and may lack acknowledged profiles.
    pub(crate) fn may_lag(self) -> bool {
        matches!(self, CopyMode::Async | CopyMode::SyncWithFallback { .. })
    }
}

#[derive(Clone)]
pub struct Recovery {
    pub mode: CopyMode,
    /// Minimum time between the starts of two uploads.
    pub copy_interval: Duration,
    /// Interval at which an idle ingester of a cluster shows in the bucket that it is alive.
    pub life_interval: Duration,
    /// Describes the process. The store sets name, generation, session and `has_copy`.
    pub process: WriterRecord,
    pub others: Arc<dyn OtherIngesters>,
    pub disk: Arc<dyn LogDisk>,
}

impl Default for Recovery {
    /// A standalone process without a copy.
    fn default() -> Self {
        Recovery {
            mode: CopyMode::None,
            copy_interval: Duration::from_secs(1),
            life_interval: Duration::from_secs(10),
            process: WriterRecord { is_standalone: true, ..WriterRecord::default() },
            others: Arc::new(NoOtherIngesters),
            disk: Arc::new(SystemDisk),
        }
    }
}

/// The profiles that other ingesters have stored recently. An ingester that does not respond counts as having none.
#[async_trait]
pub trait OtherIngesters: Send + Sync {
    /// Returns the state of profiles that this store is about to store.
    async fn find(&self, ids: &[ProfileId]) -> Vec<Presence>;

    /// Returns those profiles of the log of `writer` that another ingester has stored too.
    async fn find_logged(&self, writer: &str, ids: &[ProfileId]) -> HashSet<ProfileId>;

    /// Returns the state of profiles of `writer` in all further ingesters. Unlike the other calls, it changes nothing there.
    async fn find_copies(&self, writer: &str, ids: &[ProfileId]) -> Vec<Presence>;

    /// Returns the ingesters that have not responded to a lookup for a new profile, and have not compared its id since.
    fn unasked(&self) -> Vec<String>;

    /// Returns whether the members that could take this store over respond, and so hear what it announces.
    async fn are_reachable(&self) -> bool;
}

struct NoOtherIngesters;

#[async_trait]
impl OtherIngesters for NoOtherIngesters {
    async fn find(&self, ids: &[ProfileId]) -> Vec<Presence> {
        vec![Presence::Absent; ids.len()]
    }

    async fn find_logged(&self, _: &str, _: &[ProfileId]) -> HashSet<ProfileId> {
        HashSet::new()
    }

    async fn find_copies(&self, _: &str, ids: &[ProfileId]) -> Vec<Presence> {
        self.find(ids).await
    }

    fn unasked(&self) -> Vec<String> {
        Vec::new()
    }

    async fn are_reachable(&self) -> bool {
        true
    }
}
