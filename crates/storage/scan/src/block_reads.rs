//! Counts the reads of one query, and turns a damaged block or a failing bucket into a partial answer.

use std::sync::Arc;
use std::time::Duration;

use flamestore_block::Block;
use flamestore_contract::Answer;
use flamestore_model::{Completeness, Fault, FaultId, Missing, TenantId};
use flamestore_objstore::Account;
use flamestore_stacks::native::UsedTables;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use crate::naming::QueryTables;
use crate::observe::ReadObserver;
use crate::read_context::ReadContext;
use crate::unreadable::UnreadableBlocks;

/// Maximum wait for a block after the bucket has failed.
const CACHED_READ: Duration = Duration::from_millis(250);

pub(crate) struct BlockReads {
    pub(crate) tenant: TenantId,
    pub(crate) account: Arc<Account>,
    pub(crate) tables: Arc<QueryTables>,
    observer: Arc<dyn ReadObserver>,
    unreadable: Arc<UnreadableBlocks>,
    started_nanos: u64,
    /// Cancelled when a request to the bucket has failed.
    bucket_failed: CancellationToken,
    completeness: Mutex<Completeness>,
}

impl BlockReads {
    pub(crate) fn new(context: &ReadContext, tenant: &TenantId) -> Self {
        BlockReads {
            tenant: tenant.clone(),
            account: context.bucket.open_account(),
            tables: QueryTables::new(context.naming.clone(), tenant.clone()),
            observer: context.observer.clone(),
            unreadable: context.unreadable.clone(),
            started_nanos: context.clock.monotonic_nanos(),
            bucket_failed: CancellationToken::new(),
            completeness: Mutex::default(),
        }
    }

    /// Reports the reads, also those of a query that has failed. Returns them with the data that is missing.
    pub(crate) fn finish(&self, context: &ReadContext) -> Answer<()> {
        let reads = self.account.reads();
        self.observer.read(&self.tenant, &reads, context.clock.since(self.started_nanos));
        Answer { value: (), completeness: self.completeness.lock().clone(), reads }
    }

    /// Filters would take the names that a failed lookup has left out for missing cost.
    pub(crate) fn note_tables(&self, tables: &UsedTables) {
        self.completeness.lock().add_if(tables.has_failed(), Missing::Names);
    }

    /// Returns `None` if the block is damaged or missing, or if the bucket fails. After the first such failure, the query waits
    /// only for blocks that are cached.
    pub(crate) async fn read<T, F>(&self, block: &Block, read: impl Fn(Block) -> F) -> Result<Option<T>, Fault>
    where
        F: Future<Output = Result<T, Fault>>,
    {
        let given_up = async {
            self.bucket_failed.cancelled().await;
            tokio::time::sleep(CACHED_READ).await;
        };
        let read = tokio::select! {
            biased;
            read = self.read_with_fallback(block, read) => read,
            () = given_up => return Ok(None),
        };
        match read {
            Err(fault) if fault.id == FaultId::BucketFailing => {
                if !self.bucket_failed.is_cancelled() {
                    tracing::warn!(tenant = %self.tenant, %fault, "the bucket fails: the answer is partial");
                }
                self.completeness.lock().add(Missing::Bucket);
                self.bucket_failed.cancel();
                Ok(None)
            }
            read => self.unless_damaged(block, read),
        }
    }

    /// Roll-ups and span filters are only an optimisation. If they are damaged, the samples are read instead.
    async fn read_with_fallback<T, F>(&self, block: &Block, read: impl Fn(Block) -> F) -> Result<T, Fault>
    where
        F: Future<Output = Result<T, Fault>>,
    {
        // Boxed because the future is large and tasks are moved before they run.
        let fault = match Box::pin(read(block.clone())).await {
            Err(fault) if fault.is_data_loss() && block.has_optional_files() => fault,
            read => return read,
        };
        let found = Box::pin(read(block.without_optional_files())).await?;
        let tenant = &self.tenant;
        tracing::error!(%tenant, %fault, "a roll-up or span filter cannot be read: the samples are read instead");
        self.observer.unreadable(tenant, &fault);
        Ok(found)
    }

    /// Returns `None` if a read has failed because its block is damaged or missing.
    pub(crate) fn unless_damaged<T>(&self, block: &Block, read: Result<T, Fault>) -> Result<Option<T>, Fault> {
        match read {
            Err(fault) if fault.is_data_loss() => {
                self.unreadable.found(&*self.observer, &self.tenant, block.meta().ulid, &fault);
                self.completeness.lock().add(Missing::Block);
                Ok(None)
            }
            read => read.map(Some),
        }
    }
}

/// Runs a read as a task, which goes on while its caller does other work. Dropping the result aborts it.
pub(crate) fn spawned<T: Send + 'static>(
    read: impl Future<Output = Result<T, Fault>> + Send + 'static,
) -> BoxFuture<'static, Result<T, Fault>> {
    let task = AbortOnDropHandle::new(tokio::spawn(read));
    let panicked = |e| Fault::internal("a task that reads a block panicked: this is a bug, see the log").caused_by(e);
    Box::pin(async move { task.await.map_err(panicked)? })
}
