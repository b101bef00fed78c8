//! The record of an ingester that may have profiles outside of blocks. It exists from the start of the ingester until
//! its last flush or its takeover.

use flamestore_model::{Fault, Kind};
use flamestore_objstore::{Bucket, sealed};
use futures::{StreamExt, TryStreamExt};
use serde::{Deserialize, Serialize};

use crate::{FOLDER, PARALLEL_OBJECTS};

const SUFFIX: &str = ".json";

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WriterRecord {
    /// The id of the ingester.
    pub name: String,
    /// Identifies the log. An ingester starts a new generation after a clean stop and after a takeover.
    pub generation: u64,
    /// Increases with each start. A process that finds a greater one shares its name with another process.
    pub session: u64,
    /// Whether the bucket has a copy of the log.
    pub has_copy: bool,
    /// Whether pushes wait for the copy even while the bucket fails. Absent in records of versions up to 0.2.
    #[serde(default)]
    pub is_sync: bool,
    /// Whether the process has all roles and joins no cluster.
    pub is_standalone: bool,
    /// The name of the process and its data folder. A process with the same ones is its replacement.
    pub process: String,
    pub data_dir: String,
    pub grpc_address: String,
    pub zone: String,
}

fn folder() -> String {
    format!("{FOLDER}/writers")
}

fn key(name: &str) -> String {
    format!("{}/{name}{SUFFIX}", folder())
}

impl WriterRecord {
    /// Returns the names of all ingesters with a record.
    pub async fn names(bucket: &Bucket) -> Result<Vec<String>, Fault> {
        let objects: Vec<_> = bucket.list(&folder()).try_collect().await?;
        let names = objects.iter().filter_map(|object| object.key.rsplit('/').next()?.strip_suffix(SUFFIX));
        Ok(names.map(str::to_owned).collect())
    }

    /// Reads the records of all ingesters.
    pub async fn all(bucket: &Bucket) -> Result<Vec<Self>, Fault> {
        let reads = futures::stream::iter(Self::names(bucket).await?)
            .map(|name| async move { Self::read(bucket, &name).await });
        reads.buffered(PARALLEL_OBJECTS).try_filter_map(async |record| Ok(record)).try_collect().await
    }

    /// Returns `None` if the record does not exist, or if it is damaged. Its ingester then writes it again.
    pub async fn read(bucket: &Bucket, name: &str) -> Result<Option<Self>, Fault> {
        let key = key(name);
        match bucket.understand(&key, sealed::open::<Self>).await? {
            Some(Err(fault)) if fault.kind == Kind::Corrupt => {
                bucket.damaged(&key, &fault.at(&key));
                Ok(None)
            }
            read => read.transpose(),
        }
    }

    pub async fn write(&self, bucket: &Bucket) -> Result<(), Fault> {
        let json = serde_json::to_vec(self)
            .map_err(|e| Fault::internal("the record of an ingester cannot be encoded").caused_by(e))?;
        bucket.put(&key(&self.name), sealed::seal(json).into()).await
    }

    /// Returns whether the ingester still has a record of this generation.
    pub async fn is_current(&self, bucket: &Bucket) -> Result<bool, Fault> {
        Ok(Self::read(bucket, &self.name).await?.is_some_and(|found| found.generation == self.generation))
    }

    /// Deletes the record, unless the ingester has started another generation.
    pub async fn delete(&self, bucket: &Bucket) -> Result<(), Fault> {
        if self.is_current(bucket).await? {
            bucket.delete(&key(&self.name)).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_record_of_a_sync_copy_can_still_be_read() {
        let record: WriterRecord =
            sealed::open(include_bytes!("../../../../tests/golden/writer-records/1.json")).unwrap();
        assert_eq!((record.has_copy, record.is_sync, &*record.process), (true, true, "ingester-0"));
    }
}
