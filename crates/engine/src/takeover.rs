//! Writes the blocks of an ingester that is gone, from the copy of its log.
//!
//! Every step can be repeated, and successors may compete: each writes blocks at its own keys but with the origins of
//! the ingester, and the index lists one block for each origin.

use std::collections::HashSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use flamestore_block::ulid::block_id;
use flamestore_block::{BlockMeta, Origin, upload};
use flamestore_index::writers::{PARALLEL_METAS, PARALLEL_TENANTS};
use flamestore_index::{Index, Snapshot, registrations, retire};
use flamestore_memory::Budget;
use flamestore_model::{Fault, FaultId, Kind, ProfileId, TenantId};
use flamestore_query::blocking;
use flamestore_recovery::{CopyHeader, IdFiles, LogFolder, WriterRecord};
use flamestore_wal::{Recovered, Segment};
use futures::{StreamExt, TryStreamExt};

use crate::cuts::Cuts;
use crate::engine::{Engine, EngineParts};
use crate::epoch::Epoch;
use crate::recent_blocks::Blocks;
use crate::replay::{Flushed, LogSummary, Replay};
use crate::{catalog, flush, small_file};

/// The folder for the downloaded log, in the data folder.
const FOLDER: &str = "takeover";
/// Number of objects that are downloaded concurrently: at most this share of the memory for heads, at full size.
const PARALLEL_DOWNLOADS: usize = 16;

impl Engine {
    /// Ends the log of an ingester, writes its copied profiles as blocks, and removes it from all indexes. Returns the
    /// number of these profiles. Only one call may run at a time.
    pub async fn take_over(&self, writer: &WriterRecord) -> Result<u64, Fault> {
        let EngineParts { bucket, clock, .. } = &self.parts;
        let folder = LogFolder::new(bucket.clone(), &writer.name, writer.generation);
        let (number, fence) = folder.fence().await?;
        let mut profiles = 0;
        if !fence.is_flushed() {
            let dir = TemporaryFolder::create(self.parts.config.data_dir.join(FOLDER))?;
            download(&folder, number, fence, &dir.0).await?;
            // Another successor deletes objects only after it has marked the fence.
            if !folder.last().await.map(|(last, header)| last != number || header.is_flushed())? {
                profiles = Box::pin(self.write_blocks(writer, &folder, fence, &dir.0)).await?;
            }
        }
        folder.finish(number, fence).await?;
        // The record is read after the entries. If it is still current, they are not those of a later generation.
        let registrations = registrations(bucket, clock, &writer.name).await?;
        if writer.is_current(bucket).await? {
            retire(registrations).await?;
            writer.delete(bucket).await?;
        }
        Ok(profiles)
    }

    /// Replays one epoch after the other. Each had room in the memory of the ingester.
    async fn write_blocks(
        &self,
        writer: &WriterRecord,
        folder: &LogFolder,
        fence: CopyHeader,
        dir: &Path,
    ) -> Result<u64, Fault> {
        let EngineParts { bucket, clock, .. } = &self.parts;
        let committed = catalog::load(self.catalog_source(&writer.name), Blocks::new()).await?.committed;
        let cuts = match bucket.get(&folder.parts_key()).await {
            Err(fault) if fault.kind == Kind::NotFound => Cuts::default(),
            read => Cuts::parse(&String::from_utf8_lossy(&read?))
                .ok_or_else(|| Fault::corrupt(format!("{} cannot be read", folder.parts_key())))?,
        };
        let dir = dir.to_owned();
        let summarize =
            move || Recovered::read(&dir).map(|log| (LogSummary::of(&log.segments, fence.flushed_below), log));
        let (LogSummary { epochs, newest_ids }, log) = blocking(summarize).await??;
        let flushed = Flushed {
            committed,
            below: fence.flushed_below,
            elsewhere: self.stored_elsewhere(&writer.name, &newest_ids).await,
            ..Flushed::default()
        };
        let mut profiles = 0;
        for number in epochs {
            let _memory = self.reserve_for_epoch().await?;
            let flushed = Flushed { only_epoch: Some(number), ..flushed.clone() };
            let mut replay = Replay::new(log.clone(), flushed, cuts.clone(), Budget::unlimited(), usize::MAX, 1);
            let (round, replay) = blocking(move || (replay.round(), replay)).await?;
            for epoch in round?.epochs {
                let writes = futures::stream::iter(epoch.tenants())
                    .map(|tenant| self.write_block(writer, epoch.clone(), tenant));
                writes.buffer_unordered(PARALLEL_TENANTS).try_collect::<()>().await?;
            }
            profiles += replay.found().profiles;
            let ids = [replay.restored_ids, replay.committed_ids].concat();
            IdFiles { bucket: bucket.clone(), clock: clock.clone() }.save(&writer.name, &ids).await?;
        }
        Ok(profiles)
    }

    /// Returns the profiles whose retry this store or another ingester has stored.
    async fn stored_elsewhere(&self, writer: &str, ids: &[ProfileId]) -> HashSet<ProfileId> {
        let mut found = self.recovery.others.find_logged(writer, ids).await;
        if let Ok(here) = self.lookup(ids).await {
            found.extend(
                ids.iter().zip(here).filter(|(_, here)| *here == flamestore_api::Presence::Stored).map(|(id, _)| *id),
            );
        }
        found
    }

    /// A running store shares its memory for heads with the takeover.
    async fn reserve_for_epoch(&self) -> Result<Option<flamestore_memory::Reservation>, Fault> {
        let Some(store) = self.store() else { return Ok(None) };
        let bytes = store.config.max_head_bytes.min(store.budget.max_bytes() / 2);
        let reserved = store.budget.reserve(bytes, store.config.shutdown_flush_timeout).await;
        reserved
            .map(Some)
            .ok_or_else(|| Fault::of(FaultId::MemoryFull, "there is no memory for the profiles of a takeover"))
    }

    async fn write_block(&self, writer: &WriterRecord, epoch: Arc<Epoch>, tenant: TenantId) -> Result<(), Fault> {
        let EngineParts { bucket, clock, rng, .. } = &self.parts;
        let Some(heads) = epoch.remove(&tenant) else { return Ok(()) };
        let block = BlockMeta {
            ulid: block_id(epoch.number, &[&rng.next_u128().to_le_bytes()]),
            tenant: tenant.clone(),
            level: 0,
            origin: Origin { ingester: writer.name.clone(), epoch: epoch.number },
            sources: vec![],
            origins: vec![],
        };
        let (mut memory, pacing) = (self.parts.memory.empty(), self.parts.config.pacing.clone());
        let (written, _memory) = blocking(move || (flush::write(&heads, &block, &mut memory, &pacing), memory)).await?;
        let Some(written) = written? else { return Ok(()) };
        let meta = upload(bucket, &tenant, &written).await?.meta;
        let list = |snapshot: &mut Snapshot| {
            snapshot.list_new([&meta]);
            Ok(())
        };
        Box::pin(Index::new(bucket.clone(), tenant, clock.clone()).amend(PARALLEL_METAS, list)).await.map(drop)
    }
}

/// Saves the objects before the fence that have unflushed records as segments.
async fn download(folder: &LogFolder, fence_number: u64, fence: CopyHeader, dir: &Path) -> Result<(), Fault> {
    let mut numbers = folder.numbers().await?;
    numbers.retain(|number| *number < fence_number);
    let save = |number: u64| async move {
        let Some(object) = folder.read(number).await? else { return Ok(()) };
        let dir = dir.to_owned();
        let saved = blocking(move || match CopyHeader::decode(&object)? {
            header if header.last_lsn < fence.needed_lsn || object.len() == CopyHeader::BYTES => Ok(()),
            _ => Segment::save(&dir, &object[CopyHeader::BYTES..]),
        });
        saved.await?.or_else(|fault| {
            if fault.kind != Kind::Corrupt {
                return Err(fault);
            }
            tracing::error!(%fault, number, "acknowledged profiles in the copy of a log cannot be read back");
            Ok(())
        })
    };
    futures::stream::iter(numbers).map(save).buffer_unordered(PARALLEL_DOWNLOADS).try_collect().await
}

/// An empty folder that is deleted at the end.
struct TemporaryFolder(PathBuf);

impl TemporaryFolder {
    fn create(path: PathBuf) -> Result<Self, Fault> {
        small_file::existing(&path, std::fs::remove_dir_all(&path))?;
        std::fs::create_dir_all(&path).map_err(|e| small_file::failed(&path, e))?;
        Ok(TemporaryFolder(path))
    }
}

impl Drop for TemporaryFolder {
    fn drop(&mut self) {
        // If this fails, the next takeover deletes the folder.
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
