//! Decides at the start whether the store continues its log, or whether the log was taken over.
//!
//! The data folder has the generation of the log. If the copy of that generation is fenced, or is not a copy of the
//! local log, the store completes the takeover itself, sets its log aside and starts a new generation.

use std::path::Path;

use flamestore_model::Fault;
use flamestore_objstore::create_private_dir;
use flamestore_recovery::{CopyHeader, LogFolder, WriterRecord};
use flamestore_tasks::blocking;
use flamestore_wal::{Recovered, Wal};

use crate::engine::Engine;
use crate::log_copy::LogCopier;
use crate::recovery::CopyMode;
use crate::set_aside::{self, Covered};
use crate::store::next_number;
use crate::{identity, small_file};

const FILE: &str = "log-generation";
pub(crate) const LOG_FOLDER: &str = "wal";

/// The log of a starting store.
pub(crate) struct OpenedLog {
    pub(crate) name: String,
    pub(crate) wal: Wal,
    pub(crate) records: Recovered,
    /// `None` in a standalone process without a copy.
    pub(crate) copier: Option<LogCopier>,
}

impl Engine {
    pub(crate) async fn open_log(&self) -> Result<OpenedLog, Fault> {
        let dir = &self.parts.config.data_dir;
        let bucket = &self.parts.bucket;
        // The log's lock protects the whole data folder from a second process.
        let (mut wal, mut records) = self.open_wal().await?;
        let name = identity::load_or_make(dir, &*self.parts.rng, "")?;
        let has_copy = self.recovery.mode != CopyMode::None;
        let needs_record = has_copy || !self.recovery.process.is_standalone;
        let saved = small_file::read_number(dir, FILE)?;
        if saved.is_none() && !needs_record {
            return Ok(OpenedLog { name, wal, records, copier: None });
        }

        let found = WriterRecord::read(bucket, &name).await?;
        let folder = saved.map(|generation| LogFolder::new(bucket.clone(), &name, generation));
        let mut last = last_object(folder.as_ref()).await?;
        let is_own_copy =
            last.0 == 0 || (has_copy && !last.1.is_fence && wal.tail().has_written(last.1.last_lsn, last.1.salt)?);
        let is_own_record =
            found.as_ref().is_none_or(|found| Some(found.generation) == saved && found.has_copy == has_copy);
        // Only its record tells queriers of the log of a single process. A takeover lists the blocks before it ends that.
        let joins_cluster =
            found.as_ref().is_some_and(|found| found.is_standalone) && !self.recovery.process.is_standalone;
        let can_continue = needs_record && is_own_copy && is_own_record && !joins_cluster;
        let continued = if can_continue { saved } else { None };
        if continued.is_none() {
            if let Some(found) = &found {
                // A copy that this disk cannot continue may be from a backup, and lack acknowledged profiles.
                self.take_over(&WriterRecord { is_sync: found.is_sync && last.1.is_fence, ..found.clone() }, None)
                    .await?;
            }
            if saved.is_some() {
                tracing::warn!(
                    ingester = name,
                    "the log was taken over: profiles that only this disk has are stored again"
                );
                let fence = Some(last_object(folder.as_ref()).await?.1).filter(|last| last.is_fence);
                set_aside::set_aside(dir, Covered::by(fence.unwrap_or_default()), &*self.parts.rng)?;
                (wal, records) = self.open_wal().await?;
                forget(dir)?;
            }
            last = Default::default();
        }
        if !needs_record {
            return Ok(OpenedLog { name, wal, records, copier: None });
        }

        let earlier = found.iter().map(|found| found.session).chain(saved).max();
        let session = next_number(earlier.unwrap_or(0), self.parts.clock.now_millis());
        if continued.is_none() {
            small_file::replace(dir, FILE, session.to_string().as_bytes())?;
        }
        let generation = continued.unwrap_or(session);
        let record =
            WriterRecord { name: name.clone(), generation, session, has_copy, ..self.recovery.process.clone() };
        let copier = LogCopier::start(&self.parts, &self.recovery, record, wal.tail(), last).await?;
        Ok(OpenedLog { name, wal, records, copier: Some(copier) })
    }

    async fn open_wal(&self) -> Result<(Wal, Recovered), Fault> {
        let parts = self.parts.clone();
        let disk = self.recovery.disk.clone();
        let dir = parts.config.data_dir.join(LOG_FOLDER);
        let open = move || {
            create_private_dir(&dir).map_err(|e| small_file::failed(&dir, e))?;
            Wal::open_on(disk, &dir, parts.config.wal, parts.clock, parts.rng, parts.wal_observer)
        };
        blocking(open).await?
    }

    /// Leaves the name to another process that uses it too. The next start takes a new name, and stores the profiles of
    /// the log that the other process does not have. The store must not be running.
    pub fn give_up_name(&self) -> Result<(), Fault> {
        let dir = &self.parts.config.data_dir;
        set_aside::set_aside(dir, Covered::only_by_id(), &*self.parts.rng)?;
        forget(dir)?;
        identity::forget(dir)
    }
}

async fn last_object(folder: Option<&LogFolder>) -> Result<(u64, CopyHeader), Fault> {
    match folder {
        Some(folder) => folder.last().await,
        None => Ok(Default::default()),
    }
}

/// Makes the next start begin a new generation.
pub(crate) fn forget(dir: &Path) -> Result<(), Fault> {
    small_file::remove(dir, FILE)
}
