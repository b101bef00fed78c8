//! Downloads the copy of the log of another ingester, so that it can be replayed like a local one.

use std::mem::ManuallyDrop;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_memory::Budget;
use flamestore_model::{Fault, Kind};
use flamestore_objstore::create_private_dir;
use flamestore_recovery::{CopyHeader, LogFolder};
use flamestore_tasks::blocking;
use flamestore_wal::Segment;
use futures::{StreamExt, TryStreamExt};

use crate::small_file;

/// Number of objects that are downloaded concurrently, if they fit into the memory.
const PARALLEL_DOWNLOADS: usize = 32;

/// The result of downloading one object.
enum Downloaded {
    /// The log is flushed up to its end, or it has just been deleted.
    Skipped,
    /// `first_lsn` is absent if it has no records.
    Needed {
        number: u64,
        first_lsn: Option<u64>,
    },
    Damaged,
}

/// Saves the objects up to the last one that have unflushed records as segments. Returns false if one was damaged, or if the
/// first of them are missing. The replay finds later gaps.
pub(crate) async fn download(
    folder: &LogFolder,
    (last_number, last): (u64, CopyHeader),
    dir: &Path,
    max_bytes: usize,
) -> Result<bool, Fault> {
    let mut sizes = folder.sizes().await?;
    sizes.retain(|number, _| *number <= last_number);
    let memory = &Budget::new("download", max_bytes);
    let save = |(number, bytes): (u64, u64)| async move {
        // An object is in memory twice while its pieces are joined.
        let _memory = memory.reserve((2 * bytes as usize).min(max_bytes), Duration::MAX).await;
        let Some(object) = folder.read(number).await? else { return Ok(Downloaded::Skipped) };
        let dir = dir.to_owned();
        let saved = blocking(move || {
            if CopyHeader::decode(&object)?.last_lsn < last.needed_lsn {
                return Ok(Downloaded::Skipped);
            }
            let excerpt = &object[CopyHeader::BYTES..];
            let first_lsn = if excerpt.is_empty() { None } else { Some(Segment::save(&dir, excerpt)?) };
            Ok::<_, Fault>(Downloaded::Needed { number, first_lsn })
        });
        match saved.await? {
            Err(fault) if fault.kind == Kind::Corrupt => {
                tracing::error!(%fault, number, "acknowledged profiles in a WAL archive cannot be read back");
                Ok(Downloaded::Damaged)
            }
            saved => saved,
        }
    };
    let mut saving = futures::stream::iter(sizes.clone()).map(save).buffer_unordered(PARALLEL_DOWNLOADS);
    let mut is_intact = true;
    let mut first_needed = None;
    while let Some(object) = saving.try_next().await? {
        match object {
            Downloaded::Skipped => {}
            Downloaded::Needed { number, first_lsn } => {
                first_needed = first_needed.into_iter().chain([(number, first_lsn)]).min();
            }
            Downloaded::Damaged => is_intact = false,
        }
    }
    let Some((number, first_lsn)) = first_needed else { return Ok(is_intact) };
    // A failed record leaves its LSN unused, so a later first LSN alone proves no loss.
    let has_start = first_lsn.is_some_and(|lsn| lsn <= last.needed_lsn)
        || sizes.contains_key(&number.saturating_sub(1))
        || folder.starts_at(number).await?;
    Ok(is_intact && has_start)
}

/// An empty folder that is deleted at the end.
pub(crate) struct TemporaryFolder(pub(crate) PathBuf);

impl TemporaryFolder {
    pub(crate) fn create(path: PathBuf) -> Result<Self, Fault> {
        small_file::existing(&path, std::fs::remove_dir_all(&path))?;
        create_private_dir(&path).map_err(|e| small_file::failed(&path, e))?;
        Ok(TemporaryFolder(path))
    }

    /// Leaves the deletion to the folder above it.
    pub(crate) fn keep(self) {
        drop(std::mem::take(&mut ManuallyDrop::new(self).0));
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        // If this fails, the next takeover or start deletes the folder.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
