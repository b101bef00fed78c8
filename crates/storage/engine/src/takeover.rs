//! Writes the blocks of an ingester that is gone, from the copy of its log.
//!
//! Every step can be repeated, and successors may compete: each writes blocks at its own keys but with the origins of
//! the ingester, and the index lists one block for each origin.

mod parts;

use std::collections::HashSet;
use std::path::Path;
use std::sync::Arc;

use flamestore_block::ulid::block_id;
use flamestore_block::{BlockMeta, FLUSHED_VERSION, Origin, Written, upload};
use flamestore_contract::Presence;
use flamestore_index::writers::PARALLEL_TENANTS;
use flamestore_index::{Index, LostPart, registrations, retire};
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, FaultId, Kind, ProfileId, TenantId};
use flamestore_recovery::{CopyHeader, IdFiles, LogFolder, WriterRecord};
use flamestore_tasks::blocking;
use flamestore_wal::Recovered;
use futures::{StreamExt, TryStreamExt};
use tokio::sync::OwnedMutexGuard;

use crate::catalog::Catalog;
use crate::cuts::Cuts;
use crate::download::{TemporaryFolder, download};
use crate::engine::{Engine, EngineParts};
use crate::epoch::Epoch;
use crate::flush_limits::FlushLimits;
use crate::recent_blocks::Blocks;
use crate::replay::{Flushed, LogSummary, Replay};
use crate::{catalog, flush};
use parts::Parts;

/// The folder for the downloaded log, in the data folder.
const FOLDER: &str = "takeover";

#[derive(Debug)]
pub struct TakenOver {
    pub profiles: u64,
    /// The ingester had uploaded all profiles that it has acknowledged.
    pub has_whole_copy: bool,
}

impl Engine {
    /// Ends the log of an ingester, writes its copied profiles as blocks, and removes it from all indexes. `copied_lsn` is
    /// its last [claim](Engine::claim_copied_lsn). Only one call may run at a time.
    pub async fn take_over(&self, writer: &WriterRecord, copied_lsn: Option<u64>) -> Result<TakenOver, Fault> {
        let EngineParts { bucket, clock, .. } = &self.parts;
        let folder = LogFolder::new(bucket.clone(), &writer.name, writer.generation);
        let (number, fence) = folder.fence().await?;
        let mut profiles = 0;
        let has_whole_copy = writer.is_sync || copied_lsn == Some(fence.last_lsn);
        let is_complete = || async { Ok::<_, Fault>(has_whole_copy && !folder.is_incomplete().await?) };
        if !fence.is_flushed() {
            let dir = TemporaryFolder::create(self.parts.config.data_dir.join(FOLDER))?;
            let is_intact = download(&folder, (number, fence), &dir.0, self.takeover_bytes()).await?;
            // Another successor deletes objects only after it has marked the fence.
            if !folder.last().await.map(|(last, header)| last != number || header.is_flushed())? {
                if !is_intact {
                    tracing::error!(
                        ingester = writer.name,
                        "objects of a WAL archive are damaged or missing, with their profiles"
                    );
                    self.parts.observer.log_damaged();
                }
                let has_damage;
                (profiles, has_damage) = Box::pin(self.write_blocks(writer, &folder, fence, &dir.0)).await?;
                if has_damage || !is_intact {
                    folder.mark_incomplete().await?;
                }
            }
            // A single process is a writer in no index, so any tenant may have lost profiles.
            if writer.is_standalone && !is_complete().await? {
                let tenants =
                    catalog::load(self.catalog_source(&writer.name, None), Blocks::new()).await?.blocks.into_keys();
                let part = LostPart::Log(writer.name.clone());
                self.record_loss(&part, fence.flushed_below.max(writer.session), tenants.collect()).await?;
            }
        }
        folder.finish(number, fence).await?;
        // The record is read after the entries. If it is still current, they are not those of a later generation.
        let registrations = registrations(bucket, clock, &writer.name).await?;
        if writer.is_current(bucket).await? {
            retire(registrations, is_complete().await?).await?;
            writer.delete(bucket).await?;
        }
        Ok(TakenOver { profiles, has_whole_copy })
    }

    /// Replays one epoch after the other. Returns the number of profiles, and whether records were damaged.
    async fn write_blocks(
        &self,
        writer: &WriterRecord,
        folder: &LogFolder,
        fence: CopyHeader,
        dir: &Path,
    ) -> Result<(u64, bool), Fault> {
        let EngineParts { bucket, clock, .. } = &self.parts;
        let from_epoch = (!writer.is_standalone).then_some(fence.flushed_below);
        let Catalog { committed, deleted, .. } =
            catalog::load(self.catalog_source(&writer.name, from_epoch), Blocks::new()).await?;
        let cuts = match bucket.get(&folder.parts_key()).await {
            Err(fault) if fault.kind == Kind::NotFound => Cuts::default(),
            read => Cuts::parse(&String::from_utf8_lossy(&read?))
                .ok_or_else(|| Fault::corrupt(format!("{} cannot be read", folder.parts_key())))?,
        };
        let log_dir = dir.to_owned();
        let summarize =
            move || Recovered::read(&log_dir).map(|log| (LogSummary::of(&log.segments, fence.flushed_below), log));
        let (LogSummary { epochs, newest_ids }, log) = blocking(summarize).await??;
        let flushed = Flushed {
            committed,
            deleted,
            below: fence.flushed_below,
            elsewhere: self.stored_elsewhere(&writer.name, &newest_ids).await,
            ..Flushed::default()
        };
        let mut profiles = 0;
        let mut has_damage = false;
        for number in epochs {
            let _memory = self.reserve_for_epoch().await?;
            let flushed = Flushed { only_epoch: Some(number), ..flushed.clone() };
            let replay = Replay::new(log.clone(), flushed, cuts.clone(), Budget::unlimited(), self.takeover_bytes(), 1);
            let origin = Origin { ingester: writer.name.clone(), epoch: number };
            let replay = self.write_epoch(&origin, replay, dir).await?;
            profiles += replay.found().profiles;
            if replay.found().damaged > 0 {
                has_damage = true;
                self.parts.observer.log_damaged();
            }
            let ids = [replay.restored_ids, replay.committed_ids].concat();
            IdFiles { bucket: bucket.clone(), clock: clock.clone() }.save(&writer.name, &ids).await?;
            self.store().inspect(|store| store.ids.lock().note_taken_over(&ids));
        }
        Ok((profiles, has_damage))
    }

    /// Returns the profiles whose retry this store or another ingester has stored.
    async fn stored_elsewhere(&self, writer: &str, ids: &[ProfileId]) -> HashSet<ProfileId> {
        let mut found = self.recovery.others.find_logged(writer, ids).await;
        if let Ok(here) = self.lookup(ids).await {
            found.extend(Presence::stored(ids, here));
        }
        found
    }

    /// The memory of a takeover. A running store shares its memory for heads.
    pub(crate) fn takeover_bytes(&self) -> usize {
        let config = &self.parts.config;
        self.store()
            .map_or(config.max_replay_head_bytes, |store| config.max_head_bytes.min(store.budget.max_bytes() / 2))
    }

    async fn reserve_for_epoch(&self) -> Result<Option<(OwnedMutexGuard<()>, Reservation)>, Fault> {
        let Some(store) = self.store() else { return Ok(None) };
        let one_at_a_time = store.replay_lock.clone().lock_owned().await;
        let reserved = store.budget.reserve(self.takeover_bytes(), store.config.shutdown_flush_timeout).await;
        reserved
            .map(|reserved| Some((one_at_a_time, reserved)))
            .ok_or_else(|| Fault::of(FaultId::MemoryFull, "there is no memory for the profiles of a takeover"))
    }

    /// Writes one block for each tenant of an epoch.
    async fn write_epoch(&self, origin: &Origin, mut replay: Replay, dir: &Path) -> Result<Replay, Fault> {
        let mut parts = None;
        loop {
            let round;
            (round, replay) = blocking(move || (replay.round(), replay)).await?;
            let round = round?;
            if round.stopped_at.is_some() && parts.is_none() {
                parts = Some(Parts::create(dir, self.takeover_bytes(), self.parts.config.pacing.clone())?);
            }
            let limits = FlushLimits::default();
            for epoch in round.epochs {
                let writes = futures::stream::iter(epoch.tenants())
                    .map(|tenant| self.write_heads(origin, epoch.clone(), tenant, &limits, parts.as_ref()));
                writes.buffer_unordered(PARALLEL_TENANTS).try_collect::<()>().await?;
            }
            if round.stopped_at.is_none() {
                break;
            }
        }
        let Some(parts) = parts else { return Ok(replay) };
        for tenant in parts.tenants() {
            if let Some(written) = parts.merge(self.new_block(origin, &tenant)).await? {
                self.commit_block(tenant, &written).await?;
            }
        }
        Ok(replay)
    }

    /// Writes the heads of a tenant to `parts`, or else to the bucket.
    async fn write_heads(
        &self,
        origin: &Origin,
        epoch: Arc<Epoch>,
        tenant: TenantId,
        limits: &FlushLimits,
        parts: Option<&Parts>,
    ) -> Result<(), Fault> {
        let Some(heads) = epoch.remove(&tenant) else { return Ok(()) };
        let _admitted = limits.admit(heads.bytes()).await?;
        let encoding = limits.encoding.lock().await;
        let block = self.new_block(origin, &tenant);
        let pacing = self.parts.config.pacing.clone();
        let mut memory = self.parts.memory.empty();
        let (written, _memory) = blocking(move || (flush::write(&heads, &block, &mut memory, &pacing), memory)).await?;
        drop(encoding);
        match (written?, parts) {
            (None, _) => Ok(()),
            (Some(written), Some(parts)) => parts.add(&tenant, &written).await,
            (Some(written), None) => self.commit_block(tenant, &written).await,
        }
    }

    pub(crate) fn new_block(&self, origin: &Origin, tenant: &TenantId) -> BlockMeta {
        BlockMeta {
            ulid: block_id(origin.epoch, &[&self.parts.rng.next_u128().to_le_bytes()]),
            tenant: tenant.clone(),
            level: 0,
            max_version: FLUSHED_VERSION,
            origin: origin.clone(),
            sources: vec![],
            origins: vec![],
        }
    }

    async fn commit_block(&self, tenant: TenantId, written: &Written) -> Result<(), Fault> {
        let EngineParts { bucket, clock, .. } = &self.parts;
        let meta = upload(bucket, &tenant, written).await?.meta;
        Index::new(bucket.clone(), tenant, clock.clone()).list_flushed(&[meta], |_| {}).await.map(drop)
    }
}
