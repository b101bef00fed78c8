//! Stores the lookup tables of native code in the bucket, and looks addresses up in them.
//!
//! Each tenant has a catalog that lists its tables and its uploads in progress. A table is written first and counts when
//! the catalog lists it, so a crash can only leave an unlisted table, which [`Debuginfo::sweep`] deletes. All state is in
//! the bucket: the calls of one upload may reach different processes. `docs/internals/debug-info-format.md` describes the
//! objects. This crate knows no network protocol and no profiles.

mod catalog;
mod catalogs;
mod commit;
mod convert;
mod downloads;
mod observe;
mod offer;
mod refresh;
mod retention;
mod sweep;
mod symbolizer;
mod tables;
mod upload;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::{Clock, Rng};
use flamestore_limits::Overrides;
use flamestore_memory::Budget;
use flamestore_model::{BuildId, Fault, Kind, TenantId};
use flamestore_objstore::Bucket;
use futures::{StreamExt, TryStreamExt};

pub use catalog::{FOLDER, FileLabels, Stored};
pub use convert::IncomingFile;
pub use downloads::{Artifact, DebugFileServer, Download, ServerAnswer};
pub use flamestore_symtab::Quality;
pub use observe::{DebuginfoObserver, DownloadResult};
pub use offer::{Decision, Offer};
pub use sweep::StoredTotals;
pub use upload::Uploaded;

use crate::catalog::{Catalog, PendingState, table_key, tables_folder};
use crate::catalogs::Catalogs;
use crate::downloads::Downloads;
use crate::sweep::Sweeper;
use crate::tables::Tables;
use crate::upload::Uploads;

const PARALLEL_DELETES: usize = 32;

#[derive(Debug, Clone)]
pub struct DebuginfoConfig {
    /// The folder for received files and for the temporary files of conversions.
    pub scratch_dir: PathBuf,
    pub receive_timeout: Duration,
    pub convert_timeout: Duration,
    /// Files that are received or converted at a time. It bounds the use of the disk.
    pub max_concurrent_uploads: usize,
    /// Whether tenants share the uploads.
    pub multitenancy: bool,
    pub max_concurrent_conversions: usize,
    /// Size of the cache of indexes and chunks.
    pub cache_bytes: usize,
}

pub struct DebuginfoParts {
    pub bucket: Bucket,
    pub overrides: Arc<Overrides>,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    /// The budget of the process.
    pub memory: Budget,
    /// The debuginfod servers, in the order in which they are asked.
    pub servers: Vec<Arc<dyn DebugFileServer>>,
    pub observer: Arc<dyn DebuginfoObserver>,
}

/// The debug information of all tenants. A process should have only one.
pub struct Debuginfo {
    parts: Arc<DebuginfoParts>,
    catalogs: Arc<Catalogs>,
    tables: Arc<Tables>,
    uploads: Arc<Uploads>,
    /// `None` without debuginfod servers.
    downloads: Option<Arc<Downloads>>,
    sweeper: Sweeper,
}

/// The state of a build id.
#[derive(Debug, Clone, PartialEq)]
pub enum FileState {
    /// The first upload has been announced and has not succeeded.
    Uploading {
        file: FileLabels,
        started_ms: i64,
    },
    Stored(Stored),
}

impl Debuginfo {
    /// Does no I/O.
    pub fn new(config: DebuginfoConfig, parts: DebuginfoParts) -> Arc<Self> {
        let parts = Arc::new(parts);
        let catalogs = Arc::new(Catalogs::new(parts.clone()));
        let tables = Tables::new(&parts, config.cache_bytes);
        let uploads = Arc::new(Uploads::new(config, parts.clone(), catalogs.clone()));
        let downloads = (!parts.servers.is_empty()).then(|| Arc::new(Downloads::new(parts.clone(), uploads.clone())));
        Arc::new(Debuginfo { sweeper: Sweeper::new(parts.clone()), parts, catalogs, tables, uploads, downloads })
    }

    /// Decides whether a client should upload a file. If so, it may call [`Debuginfo::upload`] in any process.
    pub async fn offer(&self, tenant: &TenantId, build_id: &BuildId, offer: Offer) -> Result<Decision, Fault> {
        self.uploads.offer(tenant, build_id, offer).await
    }

    /// Receives, converts and stores an offered file. The work continues if the caller stops waiting.
    pub async fn upload(&self, tenant: &TenantId, build_id: &BuildId, file: IncomingFile) -> Result<Uploaded, Fault> {
        let (uploads, tenant, build_id) = (self.uploads.clone(), tenant.clone(), build_id.clone());
        tokio::spawn(async move { uploads.upload(&tenant, &build_id, file, None).await }).await.map_err(panicked)?
    }

    /// Returns the stored file of a build id as queries see it: the catalog may be a few seconds old.
    pub async fn state(&self, tenant: &TenantId, build_id: &BuildId) -> Result<Option<Stored>, Fault> {
        let (recent, _) = self.catalogs.of(tenant).recent().await;
        let snapshot = recent.ok_or_else(|| Fault::unavailable("the catalog of debug information cannot be read"))?;
        Ok(snapshot.catalog.files.get(build_id.as_str()).cloned())
    }

    /// Returns the current state of a build id, including a first upload that has failed.
    pub async fn find(&self, tenant: &TenantId, build_id: &BuildId) -> Result<Option<FileState>, Fault> {
        let snapshot = self.catalogs.of(tenant).current().await?;
        let stored = snapshot.catalog.files.get(build_id.as_str()).cloned().map(FileState::Stored);
        Ok(stored.or_else(|| snapshot.catalog.uploads.get(build_id.as_str()).map(FileState::from)))
    }

    /// Lists the stored files and the first uploads in progress, sorted by build id.
    pub async fn list(&self, tenant: &TenantId) -> Result<Vec<(String, FileState)>, Fault> {
        let snapshot = self.catalogs.of(tenant).current().await?;
        let (files, uploads) = (&snapshot.catalog.files, &snapshot.catalog.uploads);
        let running =
            uploads.iter().filter(|(id, pending)| pending.state == PendingState::Running && !files.contains_key(*id));
        let mut listed: Vec<_> = running.map(|(id, pending)| (id.clone(), FileState::from(pending))).collect();
        listed.extend(files.iter().map(|(id, stored)| (id.clone(), FileState::Stored(stored.clone()))));
        listed.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(listed)
    }

    /// Deletes the table of a build id, and forgets an upload in progress. Fails with `NotFound` if there is neither.
    pub async fn delete(&self, tenant: &TenantId, build_id: &BuildId) -> Result<(), Fault> {
        let id = build_id.clone();
        let catalog = self.catalogs.of(tenant);
        let removing = catalog.edit(move |catalog| {
            match (catalog.files.remove(id.as_str()), catalog.uploads.remove(id.as_str())) {
                (None, None) => Err(unknown_build_id(&id)),
                (stored, _) => Ok(stored),
            }
        });
        if let Some(stored) = removing.await?
            && let Err(fault) = self.parts.bucket.delete(&table_key(tenant, build_id.as_str(), stored.version)).await
        {
            tracing::warn!(%tenant, %build_id, %fault, "cannot delete a lookup table; the compactor will retry");
        }
        Ok(())
    }

    /// Deletes all tables of a tenant. An empty catalog stays, by which other processes notice the change.
    pub async fn delete_all(&self, tenant: &TenantId) -> Result<(), Fault> {
        let (catalog, bucket) = (self.catalogs.of(tenant), &self.parts.bucket);
        // Tables that are written after the listing belong to later uploads.
        let tables: Vec<_> = bucket.list(&tables_folder(tenant)).try_collect().await?;
        let clear = |catalog: &mut Catalog| {
            *catalog = Catalog::default();
            Ok(())
        };
        catalog.edit(clear).await?;
        let deletes = futures::stream::iter(tables).map(|table| async move { bucket.delete(&table.key).await });
        deletes.buffer_unordered(PARALLEL_DELETES).try_collect::<()>().await?;
        catalog.document().delete_outdated().await
    }

    /// Applies retention and deletes the tables that no catalog lists. `now_ms` is the time by which files expire.
    /// An error of one tenant does not stop the others; the last one is returned.
    pub async fn sweep(&self, now_ms: i64) -> Result<StoredTotals, Fault> {
        self.sweeper.sweep(now_ms).await
    }
}

/// The fault for a build id that has neither a file nor an upload.
pub fn unknown_build_id(build_id: &BuildId) -> Fault {
    Fault::new(Kind::NotFound, format!("there is no debug information with the build id {build_id}"))
}

fn panicked(error: tokio::task::JoinError) -> Fault {
    Fault::internal("a task for debug information panicked: this is a bug, see the log").caused_by(error)
}

fn millis(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}
