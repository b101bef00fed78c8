//! A random id of the bucket, with which the processes of a cluster check that they use the same one.

use flamestore_clock::Rng;
use flamestore_model::{Fault, Kind};
use flamestore_objstore::Bucket;

use crate::FOLDER;

const DIGITS: usize = 16;

/// Reads the id. The first process creates it.
pub async fn bucket_id(bucket: &Bucket, rng: &dyn Rng) -> Result<String, Fault> {
    let key = format!("{FOLDER}/bucket-id");
    let id = match bucket.get(&key).await {
        Err(fault) if fault.kind == Kind::NotFound => {
            bucket.put_create(&key, format!("{:0DIGITS$x}", rng.next_u64()).into()).await?;
            bucket.get(&key).await?
        }
        read => read?,
    };
    Ok(String::from_utf8_lossy(&id).chars().take(DIGITS).collect())
}
