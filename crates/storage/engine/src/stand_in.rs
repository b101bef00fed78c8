//! Answers queries for an ingester that does not, from the copy of its log. The log is not fenced, so its owner can continue
//! or return at any time.
//!
//! The owner deletes records after it has flushed them. So a read first follows the log, and then makes sure that the index
//! snapshot of its query lists all blocks that the owner has flushed by then.

mod replica;

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Block;
use flamestore_clock::Clock;
use flamestore_contract::{AnswerSender, Query, Unlisted};
use flamestore_index::Index;
use flamestore_model::{Completeness, Fault, FaultId, Missing, TenantId};
use flamestore_scan::ReadSnapshot;
use parking_lot::Mutex;

use crate::download::TemporaryFolder;
use crate::engine::Engine;
use crate::small_file;
use crate::unlisted::index_moved;
use replica::Replica;

/// The folder of all replicas, in the data folder.
const FOLDER: &str = "stand-in";
/// Maximum wait of a query for a replay. Its answer is then partial, and the replay continues.
const MAX_WAIT: Duration = Duration::from_secs(20);
/// A replica is deleted when no query has used it for this time.
const KEEP_UNUSED: Duration = Duration::from_secs(120);
const MAX_REPLICAS: usize = 16;

/// Locked during an update. `None` before the first one.
type SharedReplica = Arc<tokio::sync::Mutex<Option<Replica>>>;

/// The replicas of the logs of other ingesters.
pub(crate) struct AbsentLogs {
    dir: PathBuf,
    /// By ingester, each with the monotonic time of its last use.
    replicas: Mutex<HashMap<String, (SharedReplica, u64)>>,
}

/// The profiles for one read.
#[derive(Default)]
struct Found {
    blocks: Vec<Arc<Block>>,
    missing: Completeness,
    _files: Option<Arc<TemporaryFolder>>,
}

/// The epochs that an ingester has flushed for a tenant, from one on.
struct FlushedEpochs {
    from_epoch: u64,
    epochs: Vec<u64>,
}

impl FlushedEpochs {
    /// Returns whether the snapshot of a query is known to list them all.
    fn are_listed(&self, unlisted: &Unlisted) -> bool {
        self.from_epoch <= unlisted.from_epoch && !self.epochs.iter().any(|epoch| unlisted.has(*epoch))
    }
}

impl AbsentLogs {
    /// Deletes the replicas of an earlier process.
    pub(crate) fn new(data_dir: &Path) -> Result<Self, Fault> {
        let dir = data_dir.join(FOLDER);
        small_file::existing(&dir, std::fs::remove_dir_all(&dir))?;
        Ok(AbsentLogs { dir, replicas: Mutex::default() })
    }

    pub(crate) fn forget_unused(&self, clock: &dyn Clock) {
        self.replicas.lock().retain(|_, (_, used_nanos)| clock.since(*used_nanos) < KEEP_UNUSED);
    }

    fn of(&self, ingester: &str, now_nanos: u64) -> Result<SharedReplica, Fault> {
        let mut replicas = self.replicas.lock();
        if replicas.len() >= MAX_REPLICAS && !replicas.contains_key(ingester) {
            return Err(Fault::unavailable(format!("it is the failover ingester of {MAX_REPLICAS} others")));
        }
        let (replica, used_nanos) = replicas.entry(ingester.to_owned()).or_default();
        *used_nanos = now_nanos;
        Ok(replica.clone())
    }
}

impl Engine {
    /// Answers queries like [`Engine::read_unlisted`] of another ingester.
    ///
    /// # Errors
    /// `IndexMoved` if that ingester has blocks that the snapshot of the query does not list. `PartUnreachable` if the copy
    /// of its log cannot be used.
    pub async fn read_copy(
        self: &Arc<Self>,
        tenant: &TenantId,
        ingester: &str,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        let store = self.started()?;
        let finding = Box::pin(self.find_in_copy(tenant, ingester, unlisted));
        let found = match tokio::time::timeout(MAX_WAIT, finding).await {
            Ok(Err(fault)) if fault.id != FaultId::IndexMoved => {
                let message = format!("cannot be the failover ingester of {ingester}: {}", fault.message);
                return Err(Fault::of(FaultId::PartUnreachable, message).caused_by(fault));
            }
            Ok(found) => found?,
            Err(_) => {
                tracing::warn!(%tenant, ingester, "the WAL archive of an ingester is not replayed yet: the answer is partial");
                Found { missing: Missing::ingester(ingester).into(), ..Found::default() }
            }
        };
        let snapshot = ReadSnapshot { heads: Vec::new(), blocks: Arc::new(found.blocks), partial: false };
        store.read_lacking(tenant, snapshot, &found.missing, queries, out).await
    }

    async fn find_in_copy(
        self: &Arc<Self>,
        tenant: &TenantId,
        ingester: &str,
        unlisted: &Unlisted,
    ) -> Result<Found, Fault> {
        let asked_nanos = self.parts.clock.monotonic_nanos();
        let mut locked = self.started()?.absent_logs.of(ingester, asked_nanos)?.lock_owned().await;
        // Reads that have waited together share an update.
        if locked.as_ref().is_none_or(|replica| replica.updated_nanos <= asked_nanos) {
            let engine = self.clone();
            let ingester = ingester.to_owned();
            // A task of its own, so that a query which gives up does not end the replay.
            let updating =
                tokio::spawn(async move { engine.update_replica(&ingester, &mut locked).await.map(|()| locked) });
            locked = updating.await.map_err(|e| Fault::internal("a replay panicked").caused_by(e))??;
        }
        let replica = locked.as_ref().ok_or_else(|| Fault::internal("an update has left no replica"))?;
        let blocks = replica.blocks.get(tenant).into_iter().flatten();
        let found = Found {
            blocks: blocks.filter(|block| unlisted.has(block.meta().origin.epoch)).cloned().collect(),
            missing: replica.missing(),
            _files: Some(replica.dir.clone()),
        };
        let flushed_epochs = replica.flushed_epochs.clone();
        // Other tenants must not wait for the index of this one.
        drop(locked);

        if flushed_epochs.lock().get(tenant).is_some_and(|flushed| flushed.are_listed(unlisted)) {
            return Ok(found);
        }
        let index = Index::new(self.parts.bucket.clone(), tenant.clone(), self.parts.clock.clone());
        let epochs = Box::pin(index.list_flushed_of(ingester, unlisted.from_epoch, |_| {})).await?;
        let flushed = FlushedEpochs { from_epoch: unlisted.from_epoch, epochs };
        let is_current = flushed.are_listed(unlisted);
        flushed_epochs.lock().insert(tenant.clone(), flushed);
        if is_current { Ok(found) } else { Err(index_moved()) }
    }
}
