//! Merges the blocks that have copies of a retried profile. A merge keeps one copy, but the planned ones come late, and
//! may never have both blocks.

use std::time::Duration;

use flamestore_block::Meta;
use flamestore_compaction::plan::MAX_SOURCES;
use flamestore_compaction::{BlockLimits, Job};
use flamestore_model::{Fault, ProfileId, RETRY_WINDOW, Select, TenantId, TimeRange};
use tokio::sync::{Mutex, mpsc, oneshot};

use crate::run::Compactor;

/// A caller that waited for the end of a long merge would take this process for unresponsive.
const MAX_WAIT: Duration = Duration::from_secs(10);

type Request = (Vec<ProfileId>, oneshot::Sender<Result<(), Fault>>);

/// Passes requests of ingesters to the main loop, so that they take turns with its merges and outlast their callers.
pub(crate) struct DuplicateRequests {
    sender: mpsc::Sender<Request>,
    receiver: Mutex<mpsc::Receiver<Request>>,
}

impl DuplicateRequests {
    /// Both ingesters of a duplicate may ask.
    pub(crate) fn new() -> Self {
        let (sender, receiver) = mpsc::channel(2);
        DuplicateRequests { sender, receiver: Mutex::new(receiver) }
    }

    pub(crate) async fn send(&self, ids: &[ProfileId]) -> Result<(), Fault> {
        let busy = || Fault::unavailable("the compactor is busy: try again later");
        let (done, merged) = oneshot::channel();
        self.sender.try_send((ids.to_vec(), done)).map_err(|_| busy())?;
        tokio::time::timeout(MAX_WAIT, merged).await.ok().and_then(Result::ok).ok_or_else(busy)?
    }

    pub(crate) async fn next(&self) -> Option<Request> {
        self.receiver.lock().await.recv().await
    }

    /// Returns the number of requests that wait.
    pub(crate) fn waiting(&self) -> usize {
        self.sender.max_capacity() - self.sender.capacity()
    }

    fn try_next(&self) -> Option<Request> {
        self.receiver.try_lock().ok()?.try_recv().ok()
    }
}

impl Compactor {
    pub(crate) async fn serve_duplicates(&self, (ids, done): Request) {
        // The ingester may have stopped waiting.
        drop(done.send(self.merge_duplicates(ids).await));
    }

    /// Serves the requests that have arrived during a round of compactions, which can take hours.
    pub(crate) async fn serve_waiting_duplicates(&self) {
        for _ in 0..self.duplicates.waiting() {
            if let Some(request) = self.duplicates.try_next() {
                self.serve_duplicates(request).await;
            }
        }
    }

    /// Merges the recent blocks of each tenant that have any of these profiles. An id does not tell its tenant. Returns the
    /// last error.
    pub async fn merge_duplicates(&self, ids: Vec<ProfileId>) -> Result<(), Fault> {
        if ids.is_empty() {
            return Ok(());
        }
        let always = TimeRange { from_nanos: i64::MIN, to_nanos: i64::MAX };
        let select = Select { profile_ids: ids, ..Select::everything(always) };
        let mut last = Ok(());
        for found in self.tenants().await?.iter().filter(|found| self.config.compacts(&found.tenant)) {
            last = Box::pin(self.merge_blocks_with(&found.tenant, &select)).await.and(last);
        }
        last
    }

    async fn merge_blocks_with(&self, tenant: &TenantId, select: &Select) -> Result<(), Fault> {
        let index = self.admin.index(tenant);
        let mut view = self.admin.view_for_plans(&index).await?;
        // A retry follows within the window, and its ingester reports it within another one.
        let since_ms = self.clock.now_millis() - (2 * RETRY_WINDOW + self.config.plan.settle).as_millis() as i64;
        // Old profiles may have arrived lately. The parts of a split have no origins that tell it, but their ids do.
        let is_recent = |meta: &&Meta| {
            meta.max_time_nanos / 1_000_000 >= since_ms
                || meta.ulid.unix_ms() as i64 >= since_ms
                || meta.origins().iter().any(|origin| origin.epoch as i64 >= since_ms)
        };
        let mut sources = Vec::new();
        for meta in view.live.iter().filter(is_recent).filter(|meta| !view.snapshot.is_quarantined(meta.ulid)) {
            match async { self.admin.open(tenant, meta).await?.cost(select, true).await }.await {
                Ok(cost) => sources.extend((cost.profiles > 0).then(|| meta.clone())),
                Err(fault) if fault.is_data_loss() => {}
                Err(fault) => return Err(fault),
            }
        }
        if sources.len() < 2 {
            return Ok(());
        }
        if view.unlisted > 0 {
            view.snapshot = Box::pin(self.list(&index, &view)).await?;
        }
        sources.sort_by_key(|meta| (meta.min_time_nanos, meta.ulid));
        let has_all = sources.len() <= MAX_SOURCES;
        sources.truncate(MAX_SOURCES);
        // A service that is divided for its size could have its copies in different blocks.
        let limits = BlockLimits { day_nanos: self.config.plan.limits.day_nanos, ..BlockLimits::default() };
        let level = sources.iter().map(|meta| meta.level).fold(1, u32::max);
        let job = Job { level, sources, cuts: Vec::new(), limits };
        match self.leased(&index, &view, job, &self.leases.tenant_leases(tenant).await).await? {
            0 => Err(Fault::unavailable("another compactor is merging the blocks: try again later")),
            _ if has_all => Ok(()),
            _ => Err(Fault::unavailable("the copies are in too many blocks for one merge: ask again")),
        }
    }
}
