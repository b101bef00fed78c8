//! Logs that a store may not continue, because it was taken over. Their profiles that are nowhere else are pushed
//! again. Profile ids make that idempotent, so it can be repeated after a crash.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use flamestore_clock::Rng;
use flamestore_contract::{Presence, PushedProfile};
use flamestore_model::{Fault, Kind, TenantId};
use flamestore_objstore::sealed;
use flamestore_recovery::CopyHeader;
use flamestore_tasks::blocking;
use flamestore_wal::{Recovered, sync_dir};
use serde::{Deserialize, Serialize};

use crate::cuts::Cuts;
use crate::generation::LOG_FOLDER;
use crate::replay::{Flushed, Replay};
use crate::store::Store;
use crate::{flushed, small_file};

const PREFIX: &str = "wal-taken-over-";
const FILE: &str = "covered.json";
/// Size of the profiles that are pushed together, as compressed in the log.
const BATCH_BYTES: usize = 1 << 20;

/// The records of a log that need not be pushed again.
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct Covered {
    /// All earlier epochs are flushed.
    flushed_below: u64,
    /// A successor has written the epochs up to this one, with their records up to this LSN. The blocks of later epochs
    /// are complete.
    copied_epoch: u64,
    copied_lsn: u64,
}

impl Covered {
    pub(crate) fn by(fence: CopyHeader) -> Self {
        Covered { flushed_below: 0, copied_epoch: fence.last_epoch, copied_lsn: fence.last_lsn }
    }

    /// Another process may have written blocks with any part of the records.
    pub(crate) fn only_by_id() -> Self {
        Covered { copied_epoch: u64::MAX, ..Covered::default() }
    }
}

/// Renames the folder of the log.
pub(crate) fn set_aside(dir: &Path, covered: Covered, rng: &dyn Rng) -> Result<(), Fault> {
    let log = dir.join(LOG_FOLDER);
    let aside = dir.join(format!("{PREFIX}{:016x}", rng.next_u64()));
    let json = serde_json::to_vec(&Covered { flushed_below: flushed::load(dir)?, ..covered })
        .map_err(|e| Fault::internal("the state of a log cannot be encoded").caused_by(e))?;
    small_file::replace(&log, FILE, &sealed::seal(json))?;
    std::fs::rename(&log, &aside).and_then(|()| sync_dir(dir)).map_err(|e| small_file::failed(&log, e))
}

/// Returns the folders of the logs that were set aside.
pub(crate) fn folders(dir: &Path) -> Result<Vec<PathBuf>, Fault> {
    let entries = std::fs::read_dir(dir).and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let entries = entries.map_err(|e| small_file::failed(dir, e))?;
    Ok(entries
        .iter()
        .filter(|entry| entry.file_name().to_string_lossy().starts_with(PREFIX))
        .map(|entry| entry.path())
        .collect())
}

impl Store {
    /// Pushes the profiles of a log that was set aside, flushes them and deletes the log. `blocks` describes the blocks
    /// with the name of this store.
    pub(crate) async fn push_again(
        self: &Arc<Self>,
        folder: &Path,
        blocks: &Flushed,
        cuts: &Cuts,
    ) -> Result<(), Fault> {
        let json = std::fs::read(folder.join(FILE));
        // The description is missing if a crash has interrupted the deletion of the folder.
        if let Some(json) = small_file::existing(&folder.join(FILE), json)? {
            let Covered { flushed_below, copied_epoch, copied_lsn } = sealed::open(&json)?;
            let committed = blocks.committed.iter().filter(|(epoch, ..)| *epoch > copied_epoch).cloned().collect();
            let copied = (copied_epoch, copied_lsn);
            let deleted = blocks.deleted.clone();
            let flushed = Flushed { committed, below: flushed_below, copied, deleted, ..Flushed::default() };
            let mut replay = Replay::new(Recovered::read(folder)?, flushed, cuts.clone(), self.budget.clone(), 0, 1);
            let mut stored = 0;
            loop {
                let batch;
                (batch, replay) = blocking(move || (replay.profiles(BATCH_BYTES), replay)).await?;
                match batch? {
                    batch if batch.is_empty() => break,
                    batch => stored += self.push_missing(batch).await?,
                }
                self.flush_all().await?;
            }
            self.ids.lock().insert_committed(replay.committed_ids);
            self.flush_now().await?;
            // If blocks had all profiles, there was no flush.
            self.save_unsaved_ids().await;
            tracing::info!(profiles = stored, "stored the profiles of a log that was taken over");
            small_file::remove(folder, FILE)?;
        }
        std::fs::remove_dir_all(folder).map_err(|e| small_file::failed(folder, e))
    }

    /// Pushes the profiles that no ingester has. Returns their number.
    async fn push_missing(self: &Arc<Self>, mut batch: Vec<(TenantId, PushedProfile)>) -> Result<usize, Fault> {
        let ids: Vec<_> = batch.iter().map(|(_, profile)| profile.profile_id).collect();
        let elsewhere = self.others.find_logged(&self.ingester, &ids).await;
        batch.retain(|(_, profile)| !elsewhere.contains(&profile.profile_id));
        let mut stored = 0;
        let mut batch = batch.into_iter().peekable();
        while let Some((tenant, first)) = batch.next() {
            let more = std::iter::from_fn(|| batch.next_if(|(next, _)| *next == tenant).map(|(_, profile)| profile));
            let profiles: Vec<PushedProfile> = std::iter::once(first).chain(more).collect();
            let (found, _claim) = self.claim(&profiles);
            let new = profiles.into_iter().zip(found).filter(|(_, found)| *found < Presence::Pending);
            for result in self.push(&tenant, new.map(|(profile, _)| profile).collect(), None).await.0 {
                match result {
                    Ok(_) => stored += 1,
                    Err(fault) if fault.kind == Kind::Unavailable => return Err(fault),
                    Err(fault) => tracing::error!(%tenant, %fault, "an acknowledged profile cannot be stored again"),
                }
            }
        }
        Ok(stored)
    }
}
