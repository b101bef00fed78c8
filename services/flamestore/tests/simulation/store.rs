//! The object store of a simulated cluster. Its objects have the simulated time, and it can be backed up and restored.

use std::collections::HashMap;
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use async_trait::async_trait;
use bytes::Bytes;
use flamestore_clock::Clock;
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt,
    PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use parking_lot::Mutex;
use tokio::time::sleep;

use crate::hold::{Holds, Request};

/// Longer than the time between two requests of one operation.
const QUIET: Duration = Duration::from_millis(100);

pub(crate) type Backup = Vec<(Path, Bytes)>;

#[derive(Debug)]
pub(crate) struct Store {
    objects: InMemory,
    clock: Arc<dyn Clock>,
    written_nanos: Arc<Mutex<HashMap<Path, i64>>>,
    /// Monotonic time of the last request that may belong to a change of a tenant.
    used_nanos: Mutex<u64>,
    pub(crate) holds: Holds,
}

impl Store {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Arc<Self> {
        Arc::new(Store {
            objects: InMemory::new(),
            clock,
            written_nanos: Arc::default(),
            used_nanos: Mutex::default(),
            holds: Holds::default(),
        })
    }

    pub(crate) async fn keys(&self) -> Vec<Path> {
        self.objects.list(None).map_ok(|object| object.location).try_collect().await.unwrap()
    }

    pub(crate) async fn backup(&self) -> Backup {
        let mut backup = Backup::new();
        for key in self.keys().await {
            backup.push((key.clone(), self.objects.get(&key).await.unwrap().bytes().await.unwrap()));
        }
        backup
    }

    pub(crate) async fn restore(&self, backup: Backup) {
        for key in self.keys().await {
            self.objects.delete(&key).await.unwrap();
        }
        for (key, content) in backup {
            self.put(&key, content.into()).await.unwrap();
        }
    }

    /// Waits until no flush, compaction or cleanup is running.
    pub(crate) async fn until_quiet(&self) {
        while self.clock.since(*self.used_nanos.lock()) < QUIET {
            sleep(QUIET).await;
        }
    }

    fn note_use(&self, key: &Path) {
        if key.as_ref().starts_with("tenant-") {
            *self.used_nanos.lock() = self.clock.monotonic_nanos();
        }
    }
}

fn stamped(written_nanos: &Mutex<HashMap<Path, i64>>, object: ObjectMeta) -> ObjectMeta {
    let nanos = written_nanos.lock().get(&object.location).copied().unwrap_or(0);
    ObjectMeta { last_modified: (UNIX_EPOCH + Duration::from_nanos(nanos as u64)).into(), ..object }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("simulated store")
    }
}

#[async_trait]
impl ObjectStore for Store {
    async fn put_opts(&self, key: &Path, payload: PutPayload, options: PutOptions) -> Result<PutResult> {
        self.holds.wait_if_held(Request::Put(key, &payload)).await;
        self.note_use(key);
        let put = self.objects.put_opts(key, payload, options).await?;
        self.written_nanos.lock().insert(key.clone(), self.clock.now_nanos());
        Ok(put)
    }

    async fn put_multipart_opts(&self, key: &Path, options: PutMultipartOptions) -> Result<Box<dyn MultipartUpload>> {
        self.written_nanos.lock().insert(key.clone(), self.clock.now_nanos());
        self.objects.put_multipart_opts(key, options).await
    }

    async fn get_opts(&self, key: &Path, options: GetOptions) -> Result<GetResult> {
        self.holds.wait_if_held(Request::Get(key)).await;
        self.note_use(key);
        let found = self.objects.get_opts(key, options).await?;
        Ok(GetResult { meta: stamped(&self.written_nanos, found.meta), ..found })
    }

    fn delete_stream(&self, keys: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        *self.used_nanos.lock() = self.clock.monotonic_nanos();
        self.objects.delete_stream(keys)
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        prefix.inspect(|prefix| self.note_use(prefix));
        let written_nanos = self.written_nanos.clone();
        self.objects.list(prefix).map_ok(move |object| stamped(&written_nanos, object)).boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        prefix.inspect(|prefix| self.note_use(prefix));
        let listed = self.objects.list_with_delimiter(prefix).await?;
        let objects = listed.objects.into_iter().map(|object| stamped(&self.written_nanos, object)).collect();
        Ok(ListResult { objects, ..listed })
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.written_nanos.lock().insert(to.clone(), self.clock.now_nanos());
        self.objects.copy_opts(from, to, options).await
    }
}
