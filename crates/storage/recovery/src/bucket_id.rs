//! An id of the bucket, with which the processes of a cluster check that they use the same one.

use flamestore_clock::{Clock, Rng};
use flamestore_model::{Fault, Kind};
use flamestore_objstore::Bucket;

use crate::FOLDER;

const LENGTH: usize = 16;

fn key() -> String {
    format!("{FOLDER}/bucket-id")
}

/// Sends a small request, to find out whether the bucket works.
pub async fn probe_bucket(bucket: &Bucket) -> Result<(), Fault> {
    bucket.head(&key()).await.map(drop)
}

/// Reads the id, if the bucket has one.
pub async fn bucket_id(bucket: &Bucket) -> Result<Option<String>, Fault> {
    match bucket.get(&key()).await {
        Err(fault) if fault.kind == Kind::NotFound => Ok(None),
        read => Ok(Some(String::from_utf8_lossy(&read?).chars().take(LENGTH).collect())),
    }
}

/// Gives the bucket an id unless it has one. Returns the id that it then has.
///
/// Ids sort by their age, after those of versions up to 0.6, which are random hexadecimal digits.
pub async fn create_bucket_id(bucket: &Bucket, clock: &dyn Clock, rng: &dyn Rng) -> Result<String, Fault> {
    let id = format!("t{:011x}{:04x}", clock.now_millis().clamp(0, (1 << 44) - 1), rng.next_u64() as u16);
    bucket.put_create(&key(), id.clone().into()).await?;
    Ok(bucket_id(bucket).await?.unwrap_or(id))
}

/// Writes the id of a running cluster, so that further processes can join.
pub async fn restore_bucket_id(bucket: &Bucket, id: String) -> Result<(), Fault> {
    bucket.put(&key(), id.into()).await
}
