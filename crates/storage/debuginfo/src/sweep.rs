//! Removes expired files from the catalogs, and deletes the tables that no catalog lists.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use flamestore_model::{Fault, TenantId};
use flamestore_objstore::document::EditLocks;
use futures::TryStreamExt;
use tokio::sync::Mutex;

use crate::DebuginfoParts;
use crate::catalog::{Catalog, FOLDER, document, table_key, tables_folder};
use crate::retention::expire;

/// A table is deleted if two sweeps at least this far apart find it unlisted. By then no query reads it, and its upload
/// has listed it or failed.
const DELETE_AFTER: Duration = Duration::from_secs(600);
/// Bound of the unlisted tables that are remembered. Later sweeps find the others.
const MAX_UNLISTED: usize = 100_000;

/// The files of all tenants.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct StoredTotals {
    pub files: usize,
    pub table_bytes: u64,
}

/// Keys of tables, with the monotonic time since which they are unlisted.
type Unlisted = HashMap<String, u64>;

pub(crate) struct Sweeper {
    parts: Arc<DebuginfoParts>,
    locks: EditLocks,
    unlisted: Mutex<Unlisted>,
}

impl Sweeper {
    pub(crate) fn new(parts: Arc<DebuginfoParts>) -> Self {
        Sweeper { parts, locks: EditLocks::default(), unlisted: Mutex::default() }
    }

    pub(crate) async fn sweep(&self, now_ms: i64) -> Result<StoredTotals, Fault> {
        let mut before = self.unlisted.lock().await;
        let (mut unlisted, mut totals, mut last) = (Unlisted::new(), StoredTotals::default(), Ok(()));
        for name in self.parts.bucket.list_dirs(FOLDER).await? {
            let Ok(tenant) = TenantId::parse(&name) else { continue };
            let swept = async {
                let catalog = self.expire(&tenant, now_ms).await?;
                totals.files += catalog.files.len();
                totals.table_bytes += catalog.files.values().map(|stored| stored.table_bytes).sum::<u64>();
                self.delete_unlisted(&tenant, &catalog, &before, &mut unlisted).await
            };
            last = swept.await.and(last);
        }
        *before = unlisted;
        last.map(|()| totals)
    }

    /// Returns the catalog after the change.
    async fn expire(&self, tenant: &TenantId, now_ms: i64) -> Result<Catalog, Fault> {
        let (document, limits) = (document(&self.parts.bucket, &self.locks, tenant), self.parts.overrides.of(tenant));
        let change = |catalog: &mut Catalog| Ok((expire(catalog, &limits, now_ms), catalog.clone()));
        let (files, catalog) = document.edit(change).await?;
        if files > 0 {
            tracing::info!(%tenant, files, "retention: unused debug information has expired");
        }
        document.delete_old_versions(now_ms).await?;
        Ok(catalog)
    }

    async fn delete_unlisted(
        &self,
        tenant: &TenantId,
        catalog: &Catalog,
        before: &Unlisted,
        unlisted: &mut Unlisted,
    ) -> Result<(), Fault> {
        let DebuginfoParts { bucket, clock, .. } = &*self.parts;
        let listed: HashSet<String> =
            catalog.files.iter().map(|(build_id, stored)| table_key(tenant, build_id, stored.version)).collect();
        let (mut objects, mut due) = (bucket.list(&tables_folder(tenant)), Vec::new());
        while let Some(object) = objects.try_next().await? {
            let since_nanos = before.get(&object.key).copied();
            match since_nanos {
                _ if listed.contains(&object.key) => {}
                Some(since_nanos) if clock.since(since_nanos) >= DELETE_AFTER => due.push(object.key),
                _ if unlisted.len() >= MAX_UNLISTED => {}
                _ => _ = unlisted.insert(object.key, since_nanos.unwrap_or_else(|| clock.monotonic_nanos())),
            }
        }
        for key in due {
            bucket.delete(&key).await?;
        }
        Ok(())
    }
}
