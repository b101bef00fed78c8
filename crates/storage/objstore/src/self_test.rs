//! Tests at the start whether the bucket supports all required operations.

use bytes::Bytes;
use flamestore_model::{Fault, Kind};
use futures::TryStreamExt;

use crate::{Bucket, Put, refusal};

/// The folder for test objects. It is not a valid tenant id.
pub const FOLDER: &str = "self-test@flamestore";

const REFUSED: &str = "the store refused the credentials";

const FIRST: Bytes = Bytes::from_static(b"written by the self-test of flamestore");
const SECOND: Bytes = Bytes::from_static(b"written over it");
const MIDDLE: std::ops::Range<u64> = 8..15;

/// A required permission, with its name in the documentation of the stores.
#[derive(Debug, Clone, Copy)]
enum Right {
    Write,
    Read,
    List,
    Delete,
    Parts,
}

impl Right {
    const fn named(self) -> &'static str {
        match self {
            Right::Write => "write objects (S3: s3:PutObject; GCS: storage.objects.create and storage.objects.delete)",
            Right::Read => "read objects (S3: s3:GetObject; GCS: storage.objects.get)",
            Right::List => "list objects (S3: s3:ListBucket on the bucket itself; GCS: storage.objects.list)",
            Right::Delete => "delete objects (S3: s3:DeleteObject; GCS: storage.objects.delete)",
            Right::Parts => {
                "write large objects in parts (S3: s3:PutObject and s3:AbortMultipartUpload; GCS: \
                 storage.multipartUploads.create, .abort and .listParts)"
            }
        }
    }
}

/// Tests the bucket with temporary objects. `unique` must be different for each call, so that their names are unique.
/// The error describes the missing feature or permission.
pub async fn run(bucket: &Bucket, unique: u128) -> Result<(), Fault> {
    if let Some(credentials) = bucket.credentials() {
        credentials.check().await?;
    }
    let folder = format!("{FOLDER}/{unique:032x}");
    let key = format!("{folder}/object");
    let large = format!("{folder}/large-object");
    let tried = match attempt(bucket, &folder, &key).await {
        Ok(()) => parts(bucket, &large).await,
        refused => refused,
    };
    if tried.is_err() {
        // Errors of this cleanup are ignored, because the error of the test is more useful.
        let _ = bucket.delete(&key).await;
        let _ = bucket.delete(&large).await;
    }
    tried.map_err(|mut fault| {
        if let Some(credentials) = bucket.credentials().filter(|_| fault.message.contains(REFUSED)) {
            fault.message = format!("{}; the credentials come from {}", fault.message, credentials.name).into();
        }
        fault
    })
}

async fn attempt(bucket: &Bucket, folder: &str, key: &str) -> Result<(), Fault> {
    let first = create(bucket, key).await?;
    let read = bucket.get(key).await.map_err(|e| needs(Right::Read, e))?;
    // If the client repeated the put, it may find its own object.
    if read != FIRST {
        return Err(broken(match first {
            Put::Created => "returned other bytes than were written".to_owned(),
            Put::AlreadyExists => format!("refused to create {key}, although it did not exist"),
        }));
    }
    // Without the permission to list, some stores return "forbidden" for missing objects.
    match bucket.get(&format!("{folder}/missing")).await {
        Err(e) if e.kind == Kind::NotFound => {}
        Err(e) => return Err(needs(Right::List, e)),
        Ok(_) => return Err(broken("returned an object that was never written")),
    }
    let again = bucket.put_create(key, SECOND).await.map_err(|e| needs(Right::Write, e))?;
    let kept = bucket.get(key).await.map_err(|e| needs(Right::Read, e))? == FIRST;
    if again == Put::Created || !kept {
        return Err(broken(
            "overwrote an object that was to be created only if absent: it ignores If-None-Match: * (on GCS \
             x-goog-if-generation-match: 0), so two writers would destroy each other's data; use a store, or a version \
             of it, with conditional writes",
        ));
    }
    bucket.put(key, SECOND).await.map_err(|e| needs(Right::Write, e))?;
    if bucket.get(key).await.map_err(|e| needs(Right::Read, e))? != SECOND {
        return Err(broken("returned old bytes after a write: reads must see the last write"));
    }
    ranges(bucket, key).await?;
    listing(bucket, folder, key).await?;
    bucket.delete(key).await.map_err(|e| needs(Right::Delete, e))?;
    if bucket.head(key).await.map_err(|e| needs(Right::Read, e))?.is_some() {
        return Err(broken("still has a deleted object: retention would not free space"));
    }
    Ok(())
}

/// Tests multipart uploads, which compaction uses for large files. Some stores have separate permissions for them.
async fn parts(bucket: &Bucket, key: &str) -> Result<(), Fault> {
    let content = futures::stream::iter([Ok(FIRST)]);
    bucket.put_parts(key, FIRST.len() as u64, content).await.map_err(|e| needs(Right::Parts, e))?;
    if bucket.get(key).await.map_err(|e| needs(Right::Read, e))? != FIRST {
        return Err(broken("returned other bytes than were written in a multipart upload"));
    }
    bucket.delete(key).await.map_err(|e| needs(Right::Delete, e))
}

async fn ranges(bucket: &Bucket, key: &str) -> Result<(), Fault> {
    let refused = |e: Fault| match e.kind {
        Kind::Internal => needs(Right::Read, e),
        _ => broken("cannot read a range of an object (the Range header)").caused_by(e),
    };
    let read = bucket.get_range(key, MIDDLE).await.map_err(refused)?;
    if read != SECOND.slice(MIDDLE.start as usize..MIDDLE.end as usize) {
        return Err(broken("returned wrong bytes for a range of an object (the Range header)"));
    }
    Ok(())
}

async fn listing(bucket: &Bucket, folder: &str, key: &str) -> Result<(), Fault> {
    let objects: Vec<_> = bucket.list(folder).try_collect().await.map_err(|e| needs(Right::List, e))?;
    let folders = bucket.list_dirs(FOLDER).await.map_err(|e| needs(Right::List, e))?;
    let name = folder.rsplit('/').next().unwrap_or_default();
    match objects.as_slice() {
        [one] if one.key == key && one.bytes == SECOND.len() as u64 && folders.iter().any(|f| f == name) => Ok(()),
        _ => Err(broken("does not list an object that was just written: blocks would be missed")),
    }
}

/// Creates the object, or finds the reason why that fails: a missing bucket, a missing permission, or no support for
/// create-only puts.
async fn create(bucket: &Bucket, key: &str) -> Result<Put, Fault> {
    let e = match bucket.put_create(key, FIRST).await {
        Ok(put) => return Ok(put),
        Err(e) => e,
    };
    if e.kind == Kind::NotFound {
        let said = "the bucket's self-test: the bucket or container does not exist: create it, or correct its name";
        return Err(Fault::invalid(said).caused_by(e));
    }
    if e.kind == Kind::Internal || bucket.put(key, FIRST).await.is_err() {
        return Err(needs(Right::Write, e));
    }
    // The store may have come up between the two puts. It lacks the feature only if it fails between two that work.
    let e = match bucket.put_create(key, FIRST).await {
        Ok(put) => return Ok(put),
        Err(e) => e,
    };
    if bucket.put(key, FIRST).await.is_err() {
        return Err(needs(Right::Write, e));
    }
    Err(broken(
        "can write an object but not create it only if absent (If-None-Match: *; on GCS x-goog-if-generation-match: 0), \
         without which two writers would destroy each other's data; use a store, or a version of it, with conditional \
         writes",
    )
    .caused_by(e))
}

/// The error for a failed call that needs a permission.
fn needs(right: Right, e: Fault) -> Fault {
    let cause = refusal::cause(&e);
    match e.kind {
        // S3 answers 400 with the right region, or 301, which `object_store` explains.
        _ if cause.contains("the region '") || cause.contains("configured region") => {
            Fault::invalid(format!("the bucket's self-test: check storage.s3.region: {cause}"))
        }
        // The store refused the credentials.
        Kind::Internal => Fault::invalid(format!(
            "the bucket's self-test: {REFUSED}: check that they are valid and allowed to {}; on Azure \
             the role Storage Blob Data Contributor has all required permissions",
            right.named()
        )),
        kind => Fault::new(kind, format!("the bucket's self-test: the store cannot be reached or has failed: {cause}")),
    }
    .caused_by(e)
}

fn broken(how: impl std::fmt::Display) -> Fault {
    Fault::invalid(format!("the bucket's self-test: the store {how}"))
}

#[cfg(test)]
mod tests {
    use object_store::Error;

    use super::*;

    #[test]
    fn a_wrong_region_is_a_fault_of_the_settings() {
        for answer in [
            "<Code>AuthorizationHeaderMalformed</Code><Message>the region 'a' is wrong; expecting 'b'</Message>",
            "Received redirect without LOCATION, this normally indicates an incorrectly configured region",
        ] {
            let failed = refusal::of(Error::Generic { store: "S3", source: answer.into() }, "write", "key");
            let fault = needs(Right::Write, failed);
            assert!(fault.kind == Kind::Invalid && fault.message.contains("storage.s3.region"), "{fault}");
        }
    }
}
