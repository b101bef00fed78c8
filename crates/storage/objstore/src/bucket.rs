//! The interface to all object stores.

mod list;
mod local;
mod parts;
mod read;

use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use flamestore_clock::{Clock, SystemClock};
use flamestore_model::Fault;
use futures::future::BoxFuture;
use object_store::list::PaginatedListStore;
use object_store::memory::InMemory;
use object_store::multipart::MultipartStore;
use object_store::path::Path;
use object_store::{Error, ObjectStore, ObjectStoreExt, PutMode, PutOptions};

use crate::account::Account;
use crate::activity::Activity;
use crate::credentials::CredentialSource;
use crate::deleted::DeletedObjects;
pub use parts::PART_BYTES;

use crate::observe::{BucketCall, BucketObserver, BucketOperation};
use crate::refusal;
use crate::remote::{self, Remote};
use crate::request_slots::{RequestSlot, RequestSlots};
use crate::s3::Checksums;
use local::Local;

/// The pauses before a create-only put is repeated.
const CONFLICT_PAUSES: [Duration; 2] = [Duration::from_millis(50), Duration::from_millis(200)];

/// If a call reads many ranges of an object from a remote store, those at most this far apart share a request. Transferring
/// this many bytes takes about as long as another round trip.
pub const REMOTE_GAP_BYTES: u64 = 512 << 10;
/// The same limit for a local disk, where a request is a system call.
pub const LOCAL_GAP_BYTES: u64 = 16 << 10;
/// Number of concurrent range requests of one call.
pub const MAX_PARALLEL_RANGES: usize = 24;

/// The result of a create-only put.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Put {
    Created,
    /// The object existed already and was not changed.
    AlreadyExists,
}

/// One object of a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Object {
    /// Relative to the bucket's prefix.
    pub key: String,
    pub bytes: u64,
    pub modified_ms: i64,
}

impl Object {
    /// The last segment of its key.
    pub fn name(&self) -> &str {
        self.key.rsplit('/').next().unwrap_or_default()
    }
}

/// The objects under one prefix of a store. It is cheap to clone.
#[derive(Clone)]
pub struct Bucket {
    store: Arc<dyn ObjectStore>,
    prefix: Path,
    gap_bytes: u64,
    /// The directory, if the bucket is on a local disk.
    local: Option<Arc<Local>>,
    /// Whether the store keeps folders after their last object was deleted.
    keeps_folders: bool,
    remote: Option<Arc<Remote>>,
    /// `store`, if it lists in pages.
    paginated: Option<Arc<dyn PaginatedListStore>>,
    /// `store`, if the parts of its uploads can be sent again.
    multipart: Option<Arc<dyn MultipartStore>>,
    /// See [`Bucket::for_queries`].
    is_for_queries: bool,
    /// Limits concurrent requests. Only for remote stores.
    request_slots: Option<Arc<RequestSlots>>,
    observer: Option<(Arc<dyn BucketObserver>, Arc<dyn Clock>)>,
    activity: Arc<Activity>,
    /// The account of the query that uses this bucket.
    account: Option<Arc<Account>>,
    deleted: DeletedObjects,
}

impl fmt::Debug for Bucket {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Bucket({}, prefix {:?})", self.store, self.prefix.as_ref())
    }
}

impl Bucket {
    /// Creates a bucket for any store. `prefix/` is prepended to keys unless the prefix is empty.
    pub fn new(store: Arc<dyn ObjectStore>, prefix: &str) -> Result<Self, Fault> {
        let prefix = Path::parse(prefix).map_err(|e| {
            Fault::invalid(format!("the bucket prefix {prefix:?} is not a path such as `a/b`")).caused_by(e)
        })?;
        Ok(Bucket { prefix, gap_bytes: REMOTE_GAP_BYTES, deleted: DeletedObjects::Unknown, ..Self::nearby(store) })
    }

    /// Creates a bucket for a store on this machine.
    fn nearby(store: Arc<dyn ObjectStore>) -> Self {
        Bucket {
            store,
            prefix: Path::default(),
            gap_bytes: LOCAL_GAP_BYTES,
            local: None,
            keeps_folders: false,
            remote: None,
            paginated: None,
            multipart: None,
            is_for_queries: false,
            request_slots: None,
            observer: None,
            activity: Arc::default(),
            account: None,
            deleted: DeletedObjects::Gone,
        }
    }

    /// Creates a bucket for a remote store.
    pub(crate) fn remote(
        store: Arc<impl ObjectStore + PaginatedListStore + MultipartStore>,
        remote: Remote,
        prefix: &str,
        deleted: DeletedObjects,
    ) -> Result<Self, Fault> {
        let request_slots = Some(Arc::new(RequestSlots::new(remote::MAX_REQUESTS)));
        let remote = Some(Arc::new(remote));
        let paginated = Some(store.clone() as _);
        let multipart = Some(store.clone() as _);
        Ok(Bucket { remote, paginated, multipart, request_slots, deleted, ..Self::new(store, prefix)? })
    }

    /// Sets the maximum number of concurrent requests of all clones, instead of [`remote::MAX_REQUESTS`]. The minimum
    /// is one. It has no effect on local and in-memory buckets.
    #[must_use]
    pub fn with_max_requests(self, max_requests: usize) -> Self {
        let request_slots = self.request_slots.map(|_| Arc::new(RequestSlots::new(max_requests)));
        Bucket { request_slots, ..self }
    }

    /// Creates a bucket in a local directory, which is created if necessary. A put is durable when it returns: the file
    /// and its parent directories are synced.
    pub fn filesystem(dir: impl Into<PathBuf>) -> Result<Self, Fault> {
        let local = Arc::new(Local::open(&dir.into())?);
        Ok(Bucket { local: Some(local.clone()), ..Self::nearby(local.store.clone()) })
    }

    /// Creates a bucket in memory.
    pub fn in_memory() -> Self {
        Self::nearby(Arc::new(InMemory::new()))
    }

    /// Wraps the store of the bucket, for tests that inject faults.
    #[must_use]
    pub fn through(mut self, around: impl FnOnce(Arc<dyn ObjectStore>) -> Arc<dyn ObjectStore>) -> Self {
        self.store = around(self.store);
        self.paginated = None;
        self.multipart = None;
        self
    }

    /// Treats the store as remote, so that requests without a response are sent again. It is for tests that lose requests.
    #[must_use]
    pub fn hedged(self) -> Self {
        Bucket { remote: Some(Arc::default()), ..self }
    }

    /// Returns the same bucket for reads that a user waits for. They fail after a few seconds of an outage.
    #[must_use]
    pub fn for_queries(self) -> Self {
        Bucket { is_for_queries: true, ..self }
    }

    /// Marks the store as one that keeps folders after their last object was deleted.
    #[must_use]
    pub fn keeping_folders(mut self) -> Self {
        self.keeps_folders = true;
        self
    }

    /// Reports every call to `observer`.
    #[must_use]
    pub fn observed(mut self, observer: Arc<dyn BucketObserver>, clock: Arc<dyn Clock>) -> Self {
        if let Some(remote) = &self.remote {
            remote.outage.report_to(observer.clone());
        }
        self.observer = Some((observer, clock));
        self
    }

    pub(crate) fn credentials(&self) -> Option<&CredentialSource> {
        self.remote.as_ref()?.credentials.as_ref()
    }

    /// Returns whether the store is remote, so that every request costs a round trip.
    pub fn is_remote(&self) -> bool {
        self.remote.is_some()
    }

    /// Returns whether the last call has failed, or whether calls wait and none has succeeded for a second. A large transfer
    /// looks the same, so only a small request can confirm it.
    pub fn is_suspect(&self) -> bool {
        self.activity.is_suspect()
    }

    /// Returns whether the store keeps deleted objects for a while, as old versions or by soft delete. `None` if that
    /// cannot be found out, or not before the first deletion.
    pub async fn keeps_deleted(&self) -> Option<bool> {
        self.deleted.are_kept().await
    }

    /// Returns why the store bills objects after their deletion. `None` if it does not, or if that is unknown.
    pub async fn bills_deleted(&self) -> Option<&'static str> {
        if self.keeps_deleted().await == Some(true) {
            return Some("the bucket has versioning or soft delete");
        }
        let by_provider = self.remote.as_ref().is_some_and(|remote| remote.has_minimum_duration);
        (by_provider || self.deleted.are_in_cold_class().await).then_some("the store bills a minimum storage duration")
    }

    /// Creates an account for one query.
    pub fn open_account(&self) -> Arc<Account> {
        Arc::new(Account::new(self.request_slots.as_ref().map_or(1, |request_slots| request_slots.per_query)))
    }

    /// Returns the same bucket with reads counted in the account of one query.
    #[must_use]
    pub fn on(&self, account: Arc<Account>) -> Self {
        Bucket { account: Some(account), ..self.clone() }
    }

    /// The account of the query that uses this bucket.
    pub fn account(&self) -> Option<&Account> {
        self.account.as_deref()
    }

    /// Reports a damaged object to the observer. Callers use it after a failed check of the content.
    pub fn damaged(&self, key: &str, fault: &Fault) {
        if let Some((observer, _)) = &self.observer {
            observer.damaged(key, fault);
        }
    }

    /// Creates an object if the key does not exist. If there are several writers, exactly one gets [`Put::Created`].
    pub fn put_create<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Result<Put, Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let watch = self.watch(BucketOperation::PutCreate, content.len() as u64);
            let slot = self.slot().await;
            let put = self.create(&path, key, content).await;
            drop(slot);
            let put = self.settled(put, &path, key).await;
            watch.done(put.is_err());
            put
        })
    }

    /// Remote stores also report a conflict with a concurrent write or deletion, as S3 does with 409. The object may then
    /// not exist, and the put is repeated.
    async fn create(&self, path: &Path, key: &str, content: Bytes) -> Result<Put, Fault> {
        let mut pauses = CONFLICT_PAUSES.into_iter();
        loop {
            let conflict = match self.send_body(path, content.clone(), PutMode::Create).await {
                Ok(()) => return Ok(Put::Created),
                Err(e @ (Error::AlreadyExists { .. } | Error::Precondition { .. })) => e,
                Err(e) => return Err(refusal::of(e, "create", key)),
            };
            if self.remote.is_none() {
                return Ok(Put::AlreadyExists);
            }
            match (self.send(|| self.store.head(path)).await, pauses.next()) {
                (Ok(_), _) => return Ok(Put::AlreadyExists),
                (Err(Error::NotFound { .. }), Some(pause)) => tokio::time::sleep(pause).await,
                (Err(Error::NotFound { .. }), None) => {
                    return Err(
                        refusal::retryable(key, "conflicts with another call for the same key").caused_by(conflict)
                    );
                }
                (Err(e), _) => return Err(refusal::of(e, "read the metadata of", key)),
            }
        }
    }

    /// Writes an object and replaces an existing one.
    pub fn put<'a>(&'a self, key: &'a str, content: Bytes) -> BoxFuture<'a, Result<(), Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let watch = self.watch(BucketOperation::Put, content.len() as u64);
            let slot = self.slot().await;
            let put = self.send_body(&path, content, PutMode::Overwrite).await.map_err(|e| refusal::of(e, "put", key));
            drop(slot);
            let put = self.settled(put, &path, key).await;
            watch.done(put.is_err());
            put
        })
    }

    /// Returns the metadata of an object, or `None` if it does not exist.
    pub fn head<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Object>, Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let watch = self.watch(BucketOperation::Head, 0);
            let _slot = self.slot().await;
            let head = match self.send(|| self.store.head(&path)).await {
                Ok(meta) => Ok(Some(self.object(meta))),
                Err(Error::NotFound { .. }) => Ok(None),
                Err(e) => Err(refusal::of(e, "read the metadata of", key)),
            };
            watch.done(head.is_err());
            head
        })
    }

    /// Deletes an object. A missing object is not an error.
    pub fn delete<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<(), Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let watch = self.watch(BucketOperation::Delete, 0);
            let _slot = self.slot().await;
            let deleted = match self.send(|| self.store.delete(&path)).await {
                Ok(()) | Err(Error::NotFound { .. }) => Ok(()),
                Err(e) => Err(refusal::of(e, "delete", key)),
            };
            watch.done(deleted.is_err());
            deleted
        })
    }

    /// Renames an object. In a local directory this needs no free space and is durable when it returns. Remote stores copy
    /// the object and delete the old one.
    pub async fn rename(&self, from: &str, to: &str) -> Result<(), Fault> {
        let old = self.path(from)?;
        let new = self.path(to)?;
        let watch = self.watch(BucketOperation::Rename, 0);
        let _slot = self.slot().await;
        let renamed = match self.remote {
            Some(_) => self.copy_and_delete(&old, &new).await,
            None => self.store.rename(&old, &new).await,
        };
        let renamed = renamed.map_err(|e| refusal::of(e, "rename", from));
        watch.done(renamed.is_err());
        renamed
    }

    /// Each step can be sent again, unlike the whole.
    async fn copy_and_delete(&self, old: &Path, new: &Path) -> Result<(), Error> {
        self.send(|| self.store.copy(old, new)).await?;
        match self.send(|| self.store.delete(old)).await {
            Err(Error::NotFound { .. }) => Ok(()),
            deleted => deleted,
        }
    }

    /// Deletes an empty folder if the store keeps such folders. It is not an error if the folder has objects or does
    /// not exist.
    pub async fn remove_folder(&self, folder: &str) {
        if !self.keeps_folders {
            return;
        }
        let Ok(path) = self.path(folder) else { return };
        let _slot = self.slot().await;
        match self.send(|| self.store.delete(&path)).await {
            Ok(()) | Err(Error::NotFound { .. } | Error::AlreadyExists { .. }) => {}
            Err(e) => {
                tracing::debug!(folder, cause = refusal::cause(&e), "an empty folder cannot be deleted from the bucket")
            }
        }
    }

    /// Waits for a request slot. Listings do not use one, because their readers may send other requests while the
    /// listing is open, which could deadlock.
    async fn slot(&self) -> Option<RequestSlot<'_>> {
        match &self.request_slots {
            Some(request_slots) => Some(request_slots.any().await),
            None => None,
        }
    }

    /// Waits for a request slot for reads.
    async fn read_slot(&self) -> Option<RequestSlot<'_>> {
        match &self.request_slots {
            Some(request_slots) => Some(request_slots.read(self.account()).await),
            None => None,
        }
    }

    fn note(&self, entry: impl FnOnce(&Account)) {
        if let Some(account) = &self.account {
            entry(account);
        }
    }

    fn path(&self, key: &str) -> Result<Path, Fault> {
        let key = Path::parse(key)
            .map_err(|e| Fault::internal(format!("bucket: {key:?} is not a legal key")).caused_by(e))?;
        Ok(self.prefix.parts().chain(key.parts()).collect())
    }

    fn object(&self, meta: object_store::ObjectMeta) -> Object {
        let inside = meta.location.prefix_match(&self.prefix).map(|parts| parts.collect::<Path>());
        let key = inside.unwrap_or(meta.location).into();
        Object { key, bytes: meta.size, modified_ms: SystemClock::nanos_at(meta.last_modified.into()) / 1_000_000 }
    }

    /// Syncs the object to a local disk before a put returns, even if another writer created it.
    async fn settled<T: Send>(&self, put: Result<T, Fault>, path: &Path, key: &str) -> Result<T, Fault> {
        match (&put, &self.local) {
            (Ok(_), Some(local)) => local.sync(path, key).await.and(put),
            _ => put,
        }
    }

    /// Sends a request without a body. For remote stores it is hedged: sent again if there is no response for a while.
    async fn send<T, F>(&self, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        match &self.remote {
            Some(remote) if self.is_for_queries => remote.query_wait.limit(remote.send(0, request)).await,
            Some(remote) => remote.send(0, request).await,
            None => request().await,
        }
    }

    /// Like [`Bucket::send`], with a body.
    async fn send_body(&self, path: &Path, content: Bytes, mode: PutMode) -> Result<(), Error> {
        let put = || async {
            let options = PutOptions::from(mode.clone());
            self.writer().put_opts(path, content.clone().into(), options).await.map(drop)
        };
        let Some(remote) = &self.remote else { return put().await };
        let send = || remote.send(content.len(), put);
        match send().await {
            Err(e) if self.checksums().is_some_and(|checksums| checksums.turn_on_after(&e)) => send().await,
            sent => sent,
        }
    }

    /// The client for uploads.
    fn writer(&self) -> &dyn ObjectStore {
        match self.checksums().and_then(Checksums::client) {
            Some(client) => client,
            None => &*self.store,
        }
    }

    fn checksums(&self) -> Option<&Checksums> {
        self.remote.as_ref()?.checksums.as_ref()
    }

    fn watch(&self, op: BucketOperation, bytes: u64) -> Watch {
        let start = self.observer.as_ref().map_or(0, |(_, clock)| clock.monotonic_nanos());
        self.activity.begin();
        Watch { observer: self.observer.clone(), activity: self.activity.clone(), start, op, bytes, failed: None }
    }
}

/// Reports a call when it is dropped, so that cancelled calls are counted too.
struct Watch {
    observer: Option<(Arc<dyn BucketObserver>, Arc<dyn Clock>)>,
    activity: Arc<Activity>,
    start: u64,
    op: BucketOperation,
    bytes: u64,
    /// `None` until the call has a result.
    failed: Option<bool>,
}

impl Watch {
    fn done(mut self, failed: bool) {
        self.failed = Some(failed);
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.activity.end(self.failed);
        if let Some((observer, clock)) = &self.observer {
            let seconds = clock.monotonic_nanos().saturating_sub(self.start) as f64 / 1e9;
            observer.observe(BucketCall { op: self.op, bytes: self.bytes, seconds, failed: self.failed == Some(true) });
        }
    }
}
