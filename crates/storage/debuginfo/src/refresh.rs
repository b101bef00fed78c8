//! Reads the catalog of a tenant. Concurrent callers share requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::time::Duration;

use flamestore_model::Fault;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use tokio::task::AbortHandle;

use crate::catalogs::{Snapshot, TenantCatalog};

/// Age at which a query checks the catalog for changes.
const REFRESH_AFTER: Duration = Duration::from_secs(10);
/// Queries wait this long for a check, counted from its start, and then use the last known catalog.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// A catalog that was not checked for this long may lack files.
const MAX_AGE: Duration = Duration::from_secs(120);
/// Age at which the versions are listed again. Asking only for the next version does not notice a restored or deleted folder.
const LIST_AFTER: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(crate) struct Reads {
    /// Counts the calls of [`TenantCatalog::current`].
    calls: AtomicU64,
    /// Locked during a read. Holds the number of calls that had been made when the last successful read began.
    answered: tokio::sync::Mutex<u64>,
    refresh: Mutex<Option<Refresh>>,
    /// Monotonic time of the last successful read.
    checked_nanos: Mutex<Option<u64>>,
}

/// The last check for queries.
struct Refresh {
    started_nanos: u64,
    task: AbortHandle,
    wait: Shared<BoxFuture<'static, ()>>,
}

impl TenantCatalog {
    /// Returns a version with all changes that were made before the call.
    pub(crate) async fn current(&self) -> Result<Arc<Snapshot>, Fault> {
        let call = self.reads.calls.fetch_add(1, SeqCst) + 1;
        let mut answered = self.reads.answered.lock().await;
        let known = self.known();
        if let Some(known) = known.as_ref().filter(|_| *answered >= call) {
            return Ok(known.clone());
        }
        let calls = self.reads.calls.load(SeqCst);
        let snapshot = self.read(known).await?;
        *answered = calls;
        *self.reads.checked_nanos.lock() = Some(self.parts.clock.monotonic_nanos());
        Ok(snapshot)
    }

    async fn read(&self, known: Option<Arc<Snapshot>>) -> Result<Arc<Snapshot>, Fault> {
        let document = self.document();
        if let Some(known) = &known
            && self.parts.clock.since(known.listed_nanos) < LIST_AFTER
            && !document.has_changed_since(known.number).await?
        {
            return Ok(known.clone());
        }
        Ok(self.publish(known.as_ref(), document.read_numbered().await?))
    }

    /// Returns a version that is a few seconds old at most, or the last known one if the bucket fails or is slow. The flag
    /// tells whether it has all files but those of the last minutes.
    pub(crate) async fn recent(self: &Arc<Self>) -> (Option<Arc<Snapshot>>, bool) {
        self.refresh_if_due().await;
        let checked_nanos = *self.reads.checked_nanos.lock();
        (self.known(), checked_nanos.is_some_and(|checked| self.parts.clock.since(checked) < MAX_AGE))
    }

    fn refresh_if_due(self: &Arc<Self>) -> Shared<BoxFuture<'static, ()>> {
        let (clock, mut last) = (&self.parts.clock, self.reads.refresh.lock());
        if let Some(last) = last.as_ref()
            && (clock.since(last.started_nanos) < REFRESH_AFTER || !last.task.is_finished())
        {
            return last.wait.clone();
        }
        let (this, started_nanos) = (self.clone(), clock.monotonic_nanos());
        // A task, so that the read goes on after its callers have stopped waiting.
        let reading = tokio::spawn(async move {
            if let Err(fault) = this.current().await {
                tracing::warn!(tenant = %this.tenant, %fault, "cannot read the catalog of debug information; native frames may lack names");
                this.parts.observer.read_failed(&this.tenant);
            }
        });
        let task = reading.abort_handle();
        let wait = tokio::time::timeout(MAX_WAIT, reading).map(drop).boxed().shared();
        *last = Some(Refresh { started_nanos, task, wait: wait.clone() });
        wait
    }
}
