//! Multipart uploads of large objects.

use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use flamestore_model::Fault;
use futures::{Stream, StreamExt};
use object_store::multipart::{MultipartStore, PartId};
use object_store::path::Path;
use object_store::{Error, MultipartId, ObjectStoreExt};

use super::Bucket;
use crate::observe::BucketOperation;
use crate::refusal;
use crate::remote::Remote;
use crate::s3::Checksums;

/// Size of all parts except the last one. Stores require at least 5 MiB and allow 10,000 parts.
pub const PART_BYTES: usize = 8 << 20;

impl Bucket {
    /// Uploads an object of `bytes` in parts and replaces an existing one. It keeps one part in memory at a time.
    /// Readers see the object only after this has returned, and then completely.
    ///
    /// Each part must have [`PART_BYTES`], except the last one. If a part is an error or a call fails, the upload is
    /// aborted. A crashed process leaves invisible parts in the store, which a lifecycle rule of the store has to
    /// delete.
    pub async fn put_parts(
        &self,
        key: &str,
        bytes: u64,
        parts: impl Stream<Item = Result<Bytes, Fault>> + Send,
    ) -> Result<(), Fault> {
        let path = self.path(key)?;
        let watch = self.watch(BucketOperation::Put, bytes as _);
        let put = match self.remote_upload(&path, key, bytes) {
            Some(upload) => upload.send(parts).await,
            None => self.write_parts(&path, key, parts).await,
        };
        let put = self.settled(put, &path, key).await;
        watch.done(put.is_err());
        put
    }

    fn remote_upload<'a>(&'a self, path: &'a Path, key: &'a str, bytes: u64) -> Option<RemoteUpload<'a>> {
        let mut store: &dyn MultipartStore = self.multipart.as_deref()?;
        if let Some(client) = self.checksums().and_then(Checksums::client) {
            store = client;
        }
        Some(RemoteUpload { bucket: self, remote: self.remote.as_deref()?, store, path, key, bytes })
    }

    /// For a store on this machine.
    async fn write_parts(
        &self,
        path: &Path,
        key: &str,
        parts: impl Stream<Item = Result<Bytes, Fault>> + Send,
    ) -> Result<(), Fault> {
        let mut upload = self.store.put_multipart(path).await.map_err(|e| refusal::of(e, "put", key))?;
        let write = async {
            let mut parts = std::pin::pin!(parts);
            while let Some(part) = parts.next().await {
                upload.put_part(part?.into()).await.map_err(|e| refusal::of(e, "put a part of", key))?;
            }
            upload.complete().await.map_err(|e| refusal::of(e, "put", key)).map(drop)
        };
        let written = write.await;
        if written.is_err() {
            // An error of the abort is ignored, because the first error is returned.
            let _ = upload.abort().await;
        }
        written
    }
}

/// An upload whose requests are sent again if they get no response.
struct RemoteUpload<'a> {
    bucket: &'a Bucket,
    remote: &'a Remote,
    store: &'a dyn MultipartStore,
    path: &'a Path,
    key: &'a str,
    bytes: u64,
}

impl RemoteUpload<'_> {
    async fn send(&self, parts: impl Stream<Item = Result<Bytes, Fault>> + Send) -> Result<(), Fault> {
        let started = self.request(0, || self.store.create_multipart(self.path)).await;
        let id = started.map_err(|e| refusal::of(e, "put", self.key))?;
        let sent = self.send_parts(&id, parts).await;
        if sent.is_err() {
            // An error of the abort is ignored, because the first error is returned.
            let _ = self.request(0, || self.store.abort_multipart(self.path, &id)).await;
        }
        sent
    }

    async fn send_parts(
        &self,
        id: &MultipartId,
        parts: impl Stream<Item = Result<Bytes, Fault>> + Send,
    ) -> Result<(), Fault> {
        let mut parts = std::pin::pin!(parts);
        let mut sent = Vec::new();
        while let Some(part) = parts.next().await {
            let part = part?;
            let number = sent.len();
            let put =
                self.request(part.len(), || self.store.put_part(self.path, id, number, part.clone().into())).await;
            sent.push(put.map_err(|e| refusal::of(e, "put a part of", self.key))?);
        }
        let was_sent = AtomicBool::new(false);
        let complete = || self.complete(id, &sent, was_sent.swap(true, Ordering::Relaxed));
        // The store needs time to join the parts.
        self.request(PART_BYTES, complete).await.map_err(|e| refusal::of(e, "put", self.key))
    }

    /// Some stores refuse a second request: while they work on the first one, or because that has ended the upload.
    async fn complete(&self, id: &MultipartId, parts: &[PartId], is_repeated: bool) -> Result<(), Error> {
        let Err(error) = self.store.complete_multipart(self.path, id, parts.to_vec()).await else { return Ok(()) };
        if matches!(error, Error::NotFound { .. })
            && self.bucket.store.head(self.path).await.is_ok_and(|object| object.size == self.bytes)
        {
            return Ok(());
        }
        if is_repeated { std::future::pending().await } else { Err(error) }
    }

    async fn request<T, F>(&self, body_bytes: usize, request: impl Fn() -> F) -> Result<T, Error>
    where
        F: Future<Output = Result<T, Error>>,
    {
        let _slot = self.bucket.slot().await;
        self.remote.send(body_bytes, request).await
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use std::sync::atomic::AtomicUsize;

    use object_store::memory::InMemory;
    use object_store::{PutPayload, PutResult};
    use tokio::time::Instant;

    use super::*;
    use flamestore_objstore_testing::{Faulty, Verdict};

    fn parts(last: Result<Bytes, Fault>) -> impl Stream<Item = Result<Bytes, Fault>> + Send {
        futures::stream::iter([Ok(Bytes::from(vec![7; PART_BYTES])), last])
    }

    #[tokio::test]
    async fn multipart_uploads_are_atomic() {
        let dir = tempfile::tempdir().unwrap();
        for bucket in [Bucket::in_memory(), Bucket::filesystem(dir.path()).unwrap()] {
            let broken = bucket.put_parts("a/b", 9 << 20, parts(Err(Fault::unavailable("gone")))).await;
            assert_eq!(broken.unwrap_err().message, "gone");
            assert_eq!(bucket.head("a/b").await.unwrap(), None);
            for tail in [&b"end"[..], b"another end"] {
                let bytes = (PART_BYTES + tail.len()) as u64;
                bucket.put_parts("a/b", bytes, parts(Ok(Bytes::from_static(tail)))).await.unwrap();
                let got = bucket.get("a/b").await.unwrap();
                assert!(got.len() as u64 == bytes && got.ends_with(tail));
            }
        }
        let left: Vec<_> = std::fs::read_dir(dir.path().join("a")).unwrap().map(|e| e.unwrap().file_name()).collect();
        assert_eq!(left, ["b"], "no unfinished files are left");
    }

    /// Loses the request or the response with one number. Like S3, it forgets an upload that is complete.
    struct Lossy {
        objects: Arc<InMemory>,
        requests: AtomicUsize,
        lost: usize,
        is_applied: bool,
    }

    impl Lossy {
        async fn call<T>(&self, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
            if self.requests.fetch_add(1, Ordering::Relaxed) != self.lost {
                return request.await;
            }
            if self.is_applied {
                request.await?;
            }
            std::future::pending().await
        }
    }

    #[async_trait::async_trait]
    impl MultipartStore for Lossy {
        async fn create_multipart(&self, path: &Path) -> Result<MultipartId, Error> {
            self.call(self.objects.create_multipart(path)).await
        }

        async fn put_part(
            &self,
            path: &Path,
            id: &MultipartId,
            number: usize,
            part: PutPayload,
        ) -> Result<PartId, Error> {
            self.call(self.objects.put_part(path, id, number, part)).await
        }

        async fn complete_multipart(
            &self,
            path: &Path,
            id: &MultipartId,
            parts: Vec<PartId>,
        ) -> Result<PutResult, Error> {
            let completed = self.call(self.objects.complete_multipart(path, id, parts)).await;
            completed.map_err(|e| Error::NotFound { path: path.to_string(), source: e.into() })
        }

        async fn abort_multipart(&self, path: &Path, id: &MultipartId) -> Result<(), Error> {
            self.call(self.objects.abort_multipart(path, id)).await
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_request_of_an_upload_is_sent_again_if_it_or_its_response_is_lost() {
        for (lost, seconds) in [2, 10, 2, 10].into_iter().enumerate() {
            for is_applied in [false, true] {
                let objects = Arc::new(InMemory::new());
                let lossy = Lossy { objects: objects.clone(), requests: 0.into(), lost, is_applied };
                let bucket = Bucket { multipart: Some(Arc::new(lossy)), ..Bucket::new(objects, "").unwrap().hedged() };
                let started = Instant::now();
                bucket.put_parts("a", PART_BYTES as u64 + 3, parts(Ok(Bytes::from_static(b"end")))).await.unwrap();
                assert_eq!(started.elapsed().as_secs(), seconds, "request {lost}");
                let got = bucket.get("a").await.unwrap();
                assert!(got.len() == PART_BYTES + 3 && got.ends_with(b"end"));
            }
        }
    }

    #[tokio::test]
    async fn errors_of_the_store_are_returned() {
        let faulty = Faulty::by_rule(Arc::new(InMemory::new()), |_, _| Verdict::FailBefore);
        let bucket = Bucket::new(Arc::new(faulty), "").unwrap();
        let refused = bucket.put_parts("a", 3, parts(Ok(Bytes::from_static(b"end")))).await;
        assert_eq!(refused.unwrap_err().kind, flamestore_model::Kind::Unavailable);
    }
}
