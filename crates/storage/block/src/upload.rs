//! Uploads a block: first its files, then `meta.json`. The create-only put of `meta.json` commits the block.

use std::time::Duration;

use bytes::Bytes;
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::{Bucket, PART_BYTES, Put};
use flamestore_tasks::try_blocking;
use futures::{Stream, StreamExt, TryStreamExt};
use tokio::time::Instant;

use crate::meta::{Meta, meta_key};
use crate::refusal::corrupt;
use crate::write::{FileContent, Written};

/// Number of files of a block that are uploaded concurrently.
pub const MAX_PARALLEL_PUTS: usize = 4;
/// A cleanup leaves the files of an uncommitted block alone for at least this long after the last one was written.
pub const SAFE_UPLOAD_TIME: Duration = Duration::from_secs(30);

/// A block that is committed in the bucket.
#[derive(Debug, Clone)]
pub struct CommittedBlock {
    /// The `meta.json` in the bucket.
    pub meta: Meta,
    /// False if the block had been committed before.
    pub new: bool,
}

/// Uploads a block. An existing block counts as success, so a flush can be repeated after any crash.
///
/// Files left by a crashed attempt are overwritten as long as there is no `meta.json`. Therefore a block id must have
/// only one active writer, which is ensured by deriving it from ingester and epoch. The cleanup of old leftovers may
/// run concurrently. It skips new files, but may delete those of an earlier attempt or of a slow upload. They are
/// uploaded again.
pub async fn upload(bucket: &Bucket, tenant: &TenantId, written: &Written) -> Result<CommittedBlock, Fault> {
    let meta_key = meta_key(tenant, written.meta.ulid);
    if written.meta.tenant != tenant.as_str() {
        return Err(Fault::internal(format!("block {meta_key} was written for tenant {:?}", written.meta.tenant)));
    }
    if let Some(meta) = committed(bucket, &meta_key).await? {
        return check_existing(bucket, written, meta).await;
    }
    let started = Instant::now();
    // The futures are created before the first await, so that the compiler can prove that the combined future is
    // `Send`.
    let puts: Vec<_> =
        written.files.iter().map(|(name, content)| put_file(bucket, written.meta.key(name), content.clone())).collect();
    let found: Vec<Put> = futures::stream::iter(puts).buffer_unordered(MAX_PARALLEL_PUTS).try_collect().await?;
    match bucket.put_create(&meta_key, written.meta.to_json()?.into()).await? {
        Put::Created => {
            if found.contains(&Put::AlreadyExists) || started.elapsed() > SAFE_UPLOAD_TIME / 2 {
                restore_deleted(bucket, written).await?;
            }
            Ok(CommittedBlock { meta: written.meta.clone(), new: true })
        }
        // The object was written by this put, if its response was lost, or by another attempt.
        Put::AlreadyExists => match committed(bucket, &meta_key).await? {
            Some(meta) => check_existing(bucket, written, meta).await,
            None => Err(Fault::unavailable(format!("{meta_key} existed and was deleted; try again"))),
        },
    }
}

/// The attempt that has committed the block may have ended before it checked the files.
async fn check_existing(bucket: &Bucket, written: &Written, meta: Meta) -> Result<CommittedBlock, Fault> {
    if meta == written.meta {
        restore_deleted(bucket, written).await?;
    }
    Ok(CommittedBlock { meta, new: false })
}

/// Reads the `meta.json` of a block. Returns `None` if the block is not committed.
pub async fn committed(bucket: &Bucket, meta_key: &str) -> Result<Option<Meta>, Fault> {
    match bucket.get(meta_key).await {
        Ok(json) => Meta::from_json(&json).map(Some).map_err(|e| corrupt(meta_key, &e).caused_by(e)),
        Err(e) if e.kind == Kind::NotFound => Ok(None),
        Err(e) => Err(e),
    }
}

/// Uploads a file. The result tells whether it existed before.
pub async fn put_file(bucket: &Bucket, key: String, content: FileContent) -> Result<Put, Fault> {
    match &content {
        FileContent::Held(bytes) => {
            let put = bucket.put_create(&key, bytes.clone()).await?;
            if put == Put::AlreadyExists {
                bucket.put(&key, bytes.clone()).await?;
            }
            Ok(put)
        }
        // Object stores do not support create-only multipart uploads.
        FileContent::Spilled(_) if has_content(bucket, &key, &content).await? => Ok(Put::AlreadyExists),
        FileContent::Spilled(file) => {
            bucket.put_parts(&key, file.len(), parts(content.clone())).await?;
            Ok(Put::Created)
        }
    }
}

/// Uploads files again that a cleanup deleted before the commit. After the commit, cleanups skip them.
async fn restore_deleted(bucket: &Bucket, written: &Written) -> Result<(), Fault> {
    for (name, content) in &written.files {
        let key = written.meta.key(name);
        if bucket.head(&key).await?.is_none_or(|object| object.bytes != content.len()) {
            put_file(bucket, key, content.clone()).await?;
        }
    }
    Ok(())
}

/// Returns whether an object has this content.
async fn has_content(bucket: &Bucket, key: &str, content: &FileContent) -> Result<bool, Fault> {
    if bucket.head(key).await?.is_none_or(|object| object.bytes != content.len()) {
        return Ok(false);
    }
    let (mut at, mut parts) = (0, std::pin::pin!(parts(content.clone())));
    while let Some(part) = parts.next().await {
        let part = part?;
        let end = at + part.len() as u64;
        if bucket.get_range(key, at..end).await? != part {
            return Ok(false);
        }
        at = end;
    }
    Ok(true)
}

/// Splits a file into parts for a multipart upload.
fn parts(content: FileContent) -> impl Stream<Item = Result<Bytes, Fault>> + Send {
    let starts = (0..content.len()).step_by(PART_BYTES);
    futures::stream::iter(starts).then(move |start| {
        let content = content.clone();
        async move {
            let len = (content.len() - start).min(PART_BYTES as u64) as usize;
            match &content {
                FileContent::Held(_) => content.range(start, len),
                FileContent::Spilled(_) => try_blocking(move || content.range(start, len)).await,
            }
        }
    })
}
