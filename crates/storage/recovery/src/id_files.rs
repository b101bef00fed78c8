//! The ids of recently flushed profiles, in the bucket. They let an ingester recognise the retry of a push that it has
//! stored before a restart, or that an ingester has stored which is gone.

use std::collections::HashSet;
use std::sync::Arc;

use crc32c::crc32c;
use flamestore_clock::Clock;
use flamestore_model::{Fault, Kind, ProfileId, RETRY_WINDOW};
use flamestore_objstore::{Bucket, Object};
use futures::{StreamExt, TryStreamExt};

use crate::{FOLDER, PARALLEL_OBJECTS};

const MAGIC: &[u8; 8] = b"FLAMEID1";
/// Allowed difference between the clocks of two ingesters.
const SKEW_MS: i64 = 120_000;

/// Objects named `<time of writing>-<checksum>-<ingester>`.
#[derive(Debug, Clone)]
pub struct IdFiles {
    pub bucket: Bucket,
    pub clock: Arc<dyn Clock>,
}

struct IdFile {
    key: String,
    /// By the clock of the writer, and by that of the store.
    written_ms: i64,
    modified_ms: i64,
    writer: String,
}

impl IdFiles {
    /// Saves the ids of profiles that are in committed blocks, and deletes expired files of all ingesters.
    pub async fn save(&self, writer: &str, ids: &[ProfileId]) -> Result<(), Fault> {
        let mut ids: Vec<_> = ids.iter().map(|id| id.0).collect();
        ids.sort_unstable();
        let mut bytes = [MAGIC, ids.as_flattened()].concat();
        let checksum = crc32c(&bytes);
        bytes.extend(checksum.to_le_bytes());
        let key = format!("{FOLDER}/ids/{}-{checksum:08x}-{writer}", self.clock.now_millis());
        self.bucket.put(&key, bytes.into()).await?;
        let expired: Vec<IdFile> = self.list().await?.into_iter().filter(|file| self.is_expired(file)).collect();
        let deletes = futures::stream::iter(expired).map(|file| async move { self.bucket.delete(&file.key).await });
        deletes.buffer_unordered(PARALLEL_OBJECTS).try_collect().await
    }

    /// Passes the ids in the files of some ingesters to `add`, oldest first. Skips the files in `loaded`, and updates it.
    pub async fn load(
        &self,
        is_wanted: impl Fn(&str) -> bool,
        loaded: &mut HashSet<String>,
        mut add: impl FnMut(&[ProfileId]),
    ) -> Result<(), Fault> {
        let mut files = self.list().await?;
        files.retain(|file| !self.is_expired(file));
        *loaded = files.iter().map(|file| &file.key).filter(|key| loaded.contains(*key)).cloned().collect();
        files.retain(|file| is_wanted(&file.writer) && !loaded.contains(&file.key));
        files.sort_by_key(|file| file.written_ms);
        let read = |file: IdFile| async move { (self.bucket.get(&file.key).await, file.key) };
        let mut reads = futures::stream::iter(files).map(read).buffered(PARALLEL_OBJECTS);
        while let Some((read, key)) = reads.next().await {
            match read.and_then(|bytes| decode(&bytes)) {
                Ok(ids) => add(&ids),
                Err(fault) if fault.kind == Kind::Corrupt => self.bucket.damaged(&key, &fault.at(&key)),
                Err(fault) if fault.kind == Kind::NotFound => {}
                Err(fault) => return Err(fault),
            }
            loaded.insert(key);
        }
        Ok(())
    }

    async fn list(&self) -> Result<Vec<IdFile>, Fault> {
        let objects: Vec<_> = self.bucket.list(&format!("{FOLDER}/ids")).try_collect().await?;
        let parse = |Object { key, modified_ms, .. }: &Object| {
            let (written_ms, rest) = key.rsplit('/').next()?.split_once('-')?;
            Some(IdFile {
                key: key.into(),
                written_ms: written_ms.parse().ok()?,
                modified_ms: *modified_ms,
                writer: rest.split_once('-')?.1.into(),
            })
        };
        Ok(objects.iter().filter_map(parse).collect())
    }

    /// The time of the store keeps the file of a writer whose clock is behind.
    fn is_expired(&self, file: &IdFile) -> bool {
        let now_ms = self.clock.now_millis();
        let age_ms = now_ms.saturating_sub(file.written_ms).min(now_ms.saturating_sub(file.modified_ms).abs());
        age_ms > RETRY_WINDOW.as_millis() as i64 + SKEW_MS
    }
}

fn decode(bytes: &[u8]) -> Result<Vec<ProfileId>, Fault> {
    let checked = bytes.split_last_chunk().filter(|(content, sum)| crc32c(content) == u32::from_le_bytes(**sum));
    let ids = checked.and_then(|(content, _)| content.strip_prefix(MAGIC));
    let ids = ids.ok_or_else(|| Fault::corrupt("a list of profile ids is damaged: retries may count twice"))?;
    Ok(ids.as_chunks().0.iter().copied().map(ProfileId).collect())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use flamestore_clock::ManualClock;

    use super::*;

    #[tokio::test]
    async fn files_are_loaded_once_and_deleted_after_the_window() {
        let clock = ManualClock::at_nanos(1_795_000_000_000_000_000);
        let files = IdFiles { bucket: Bucket::in_memory(), clock: clock.clone() };
        let ids = [1, 2, 3].map(|n| ProfileId([n; 16]));
        files.save("ingester-0-a", &ids[..2]).await.unwrap();
        files.save("ingester-1-b", &ids[2..]).await.unwrap();
        clock.advance(RETRY_WINDOW);
        let (mut loaded, mut found) = (HashSet::new(), Vec::new());
        files.load(|writer| writer == "ingester-0-a", &mut loaded, |ids| found.extend_from_slice(ids)).await.unwrap();
        assert_eq!(found, ids[..2]);
        files.load(|_| true, &mut loaded, |ids| found.extend_from_slice(ids)).await.unwrap();
        assert_eq!(found, ids);
        clock.advance(Duration::from_secs(121));
        files.save("ingester-2-c", &ids).await.unwrap();
        assert_eq!(files.list().await.unwrap().len(), 1);
    }

    #[tokio::test]
    async fn the_file_of_a_writer_whose_clock_is_behind_is_loaded() {
        let behind = IdFiles { bucket: Bucket::in_memory(), clock: ManualClock::at_nanos(1) };
        behind.save("behind", &[ProfileId([1; 16])]).await.unwrap();
        let clock = ManualClock::at_nanos(behind.list().await.unwrap()[0].modified_ms * 1_000_000);
        let mut found = 0;
        IdFiles { clock, ..behind }.load(|_| true, &mut HashSet::new(), |ids| found += ids.len()).await.unwrap();
        assert_eq!(found, 1);
    }
}
