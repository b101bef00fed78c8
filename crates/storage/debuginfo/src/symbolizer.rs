//! The interface for queries.

use std::sync::Arc;
use std::time::Duration;

use flamestore_model::native::TableRead;
use flamestore_model::{BuildId, CodeAddress, Fault, SourceFrame, Symbolizer, Symbolizers, TableVersion, TenantId};
use tokio::runtime::Handle;

use crate::Debuginfo;
use crate::catalog::{Catalog, Stored, table_key};
use crate::catalogs::{Snapshot, TenantCatalog};
use crate::downloads::Downloads;
use crate::tables::{TableObject, Tables};

/// A query over heads must not wait for a hanging bucket until its own timeout.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(15);
/// The version of a build id that may have a table, for all that an incomplete catalog tells. Its lookups fail, so answers
/// are partial and are not kept. No stored version is this large.
const UNKNOWN: TableVersion = TableVersion(u64::MAX);

struct TenantTables {
    catalog: Arc<TenantCatalog>,
    /// `None` if the catalog was never read.
    snapshot: Option<Arc<Snapshot>>,
    is_complete: bool,
    tables: Arc<Tables>,
    downloads: Option<Arc<Downloads>>,
    /// For background work, because `version` may be called on any thread.
    runtime: Handle,
}

impl Symbolizers for Debuginfo {
    /// Never fails: queries over heads must work while the bucket is down.
    fn of<'a>(&'a self, tenant: &'a TenantId) -> TableRead<'a, Option<Arc<dyn Symbolizer>>> {
        Box::pin(async move {
            let catalog = self.catalogs.of(tenant);
            let (snapshot, is_complete) = catalog.recent().await;
            let is_empty = snapshot.as_ref().is_none_or(|snapshot| snapshot.catalog.files.is_empty());
            if is_complete && is_empty && self.downloads.is_none() {
                return Ok(None);
            }
            let (tables, downloads, runtime) = (self.tables.clone(), self.downloads.clone(), Handle::current());
            Ok(Some(Arc::new(TenantTables { catalog, snapshot, is_complete, tables, downloads, runtime })
                as Arc<dyn Symbolizer>))
        })
    }
}

impl Symbolizer for TenantTables {
    fn version(&self, build_id: &BuildId) -> Option<TableVersion> {
        let stored = self.stored(build_id);
        if stored.is_none() && !self.is_complete {
            return Some(UNKNOWN);
        }
        if let Some(downloads) = &self.downloads {
            downloads.request(&self.runtime, &self.catalog.tenant, build_id, stored);
        }
        let stored = stored?;
        self.catalog.note_use(&self.runtime, build_id, stored);
        Some(TableVersion(stored.version))
    }

    /// Fails only if a later attempt may succeed. A lost table gives no names: the profiles are intact.
    fn frames<'a>(
        &'a self,
        build_id: &'a BuildId,
        addresses: &'a [CodeAddress],
    ) -> TableRead<'a, Vec<Vec<SourceFrame>>> {
        Box::pin(async move {
            let (tenant, no_names) = (&self.catalog.tenant, || vec![Vec::new(); addresses.len()]);
            let Some(stored) = self.stored(build_id) else {
                let unknown = || Fault::unavailable("the catalog of debug information cannot be read in time");
                return self.is_complete.then(no_names).ok_or_else(unknown);
            };
            let key = table_key(tenant, build_id.as_str(), stored.version).into();
            let table = TableObject { key, version: stored.version, index: stored.index.clone() };
            let found = tokio::time::timeout(LOOKUP_TIMEOUT, self.tables.frames(&table, addresses)).await;
            let too_slow = || Fault::unavailable(format!("{} was not read within {LOOKUP_TIMEOUT:?}", table.key));
            match found.unwrap_or_else(|_| Err(too_slow())) {
                Err(fault) if fault.is_data_loss() => {
                    self.report_lost(build_id, &table, &fault).await;
                    Ok(no_names())
                }
                found => found.inspect_err(|_| self.catalog.parts.observer.read_failed(tenant)),
            }
        })
    }
}

impl TenantTables {
    fn stored(&self, build_id: &BuildId) -> Option<&Stored> {
        self.snapshot.as_ref()?.catalog.files.get(build_id.as_str())
    }

    /// Reports a damaged or missing table, unless it was deleted on purpose after this snapshot.
    async fn report_lost(&self, build_id: &BuildId, table: &TableObject, fault: &Fault) {
        let lists =
            |catalog: &Catalog| catalog.files.get(build_id.as_str()).is_some_and(|now| now.version == table.version);
        if self.catalog.current().await.is_ok_and(|current| !lists(&current.catalog)) {
            return;
        }
        let (tenant, object) = (&self.catalog.tenant, &*table.key);
        tracing::error!(%tenant, %build_id, object, %fault, "a lookup table is damaged or missing: upload its file again with --force");
        self.catalog.parts.observer.read_failed(tenant);
    }
}
