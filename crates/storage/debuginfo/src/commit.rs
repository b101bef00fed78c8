//! Changes the catalog of a tenant. All changes that wait for a write share the next one, because each version has the
//! whole catalog, and a fleet of agents offers thousands of files at its start.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use flamestore_model::{BuildId, Fault};
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;

use crate::catalog::{Catalog, Stored, without_settings_limit, write_limit};
use crate::catalogs::TenantCatalog;
use crate::retention::use_precision_ms;

const MAX_QUEUED_CHANGES: usize = 4096;
/// Uses are collected for this long, so that a query over many builds causes one write.
const USE_DELAY: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Changes {
    queue: Mutex<Vec<Change>>,
    writing: tokio::sync::Mutex<()>,
    /// Files whose use is not recorded yet. The size of the catalog bounds it.
    used: Mutex<BTreeSet<BuildId>>,
}

struct Change {
    apply: Box<dyn FnMut(&mut Catalog) + Send>,
    done: oneshot::Sender<Result<(), Fault>>,
}

impl TenantCatalog {
    /// Applies `change` to the newest version, again after each conflict with another process. If `change` fails, it must
    /// not have changed anything. Afterwards, queries in this process see the result.
    pub(crate) async fn edit<R: Send + 'static>(
        self: &Arc<Self>,
        mut change: impl FnMut(&mut Catalog) -> Result<R, Fault> + Send + 'static,
    ) -> Result<R, Fault> {
        let result = Arc::new(Mutex::new(None));
        let (slot, (done, written)) = (result.clone(), oneshot::channel());
        let apply = Box::new(move |catalog: &mut Catalog| *slot.lock() = Some(change(catalog)));
        self.enqueue(Change { apply, done })?;
        let lost = || Fault::internal("a change of the catalog of debug information was lost");
        written.await.map_err(|_| lost())??;
        result.lock().take().ok_or_else(lost)?
    }

    fn enqueue(self: &Arc<Self>, change: Change) -> Result<(), Fault> {
        let mut queue = self.changes.queue.lock();
        if queue.len() >= MAX_QUEUED_CHANGES {
            return Err(Fault::unavailable("too many concurrent changes of debug information: try again in a moment"));
        }
        queue.push(change);
        if queue.len() == 1 {
            // A task, so that a caller that leaves does not cancel the changes of others.
            tokio::spawn(self.clone().write_queued());
        }
        Ok(())
    }

    async fn write_queued(self: Arc<Self>) {
        let _writing = self.changes.writing.lock().await;
        let mut batch = std::mem::take(&mut *self.changes.queue.lock());
        let (before, limit, document) = (self.known(), write_limit(self.parts.clock.now_millis()), self.document());
        let apply_all = |catalog: &mut Catalog| {
            batch.iter_mut().for_each(|change| (change.apply)(catalog));
            Ok(())
        };
        let written = document.edit_numbered(limit, apply_all).await.map_err(without_settings_limit);
        let written = written.map(|((), version)| drop(self.publish(before.as_ref(), version)));
        for change in batch {
            // The caller may have left.
            let _ = change.done.send(written.as_ref().map_err(Fault::again).copied());
        }
    }

    /// Records in the background that a file is needed, unless its recorded use is recent.
    pub(crate) fn note_use(self: &Arc<Self>, runtime: &Handle, build_id: &BuildId, stored: &Stored) {
        let precision_ms = use_precision_ms(&self.parts.overrides.of(&self.tenant));
        if self.parts.clock.now_millis().saturating_sub(stored.used_ms) < precision_ms {
            return;
        }
        let mut used = self.changes.used.lock();
        if used.insert(build_id.clone()) && used.len() == 1 {
            runtime.spawn(self.clone().write_uses());
        }
    }

    async fn write_uses(self: Arc<Self>) {
        tokio::time::sleep(USE_DELAY).await;
        let used = std::mem::take(&mut *self.changes.used.lock());
        let now_ms = self.parts.clock.now_millis();
        let precision_ms = use_precision_ms(&self.parts.overrides.of(&self.tenant));
        let touch = move |catalog: &mut Catalog| {
            for build_id in &used {
                // Another process may have recorded a use in the meantime.
                if let Some(stored) = catalog.files.get_mut(build_id.as_str())
                    && now_ms.saturating_sub(stored.used_ms) >= precision_ms
                {
                    stored.used_ms = now_ms;
                }
            }
            Ok(())
        };
        if let Err(fault) = self.edit(touch).await {
            tracing::warn!(tenant = %self.tenant, %fault, "cannot record the use of debug information; the next use will retry");
        }
    }
}
