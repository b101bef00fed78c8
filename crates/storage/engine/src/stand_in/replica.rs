//! The unflushed profiles of another ingester, as blocks on the local disk. They need memory only while they are written.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use flamestore_block::{Block, Origin, upload};
use flamestore_contract::Presence;
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Completeness, Fault, FaultId, Missing, ProfileId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_recovery::{CopyHeader, LogFolder, WriterRecord};
use flamestore_tasks::{Pacing, blocking, cores, try_blocking};
use flamestore_wal::Recovered;
use parking_lot::Mutex;

use super::FlushedEpochs;
use crate::cuts::Cuts;
use crate::download::{TemporaryFolder, download};
use crate::engine::Engine;
use crate::epoch::Epoch;
use crate::flush;
use crate::replay::{Flushed, LogSummary, Replay};

/// Maximum number of attempts to download the copy between two flushes of its owner.
const MAX_DOWNLOADS: usize = 5;
/// Memory for the objects that are being downloaded.
const DOWNLOAD_BYTES: usize = 16 << 20;
/// After a failure, queries are refused for this time, and turn to another stand-in.
const RETRY_DELAY: Duration = Duration::from_secs(5);
/// Each replay adds small blocks. After this many, the log is replayed again from its start.
const MAX_REPLAYS: usize = 200;
/// Number of the last profiles whose retry another ingester may still store. They were on their way when the owner failed.
const MAX_RETRIED_IDS: usize = 1000;
/// A replay takes at most this much memory for each byte of the log, and at least the minimum. If that is too little, it
/// writes more blocks.
const MEMORY_PER_LOG_BYTE: usize = 256;
const MIN_MEMORY_BYTES: usize = 8 << 20;
/// If that memory is not free, a replay waits for this fraction of it.
const SMALL_MEMORY_SHARE: usize = 4;

pub(super) struct Replica {
    writer: WriterRecord,
    pub(super) dir: Arc<TemporaryFolder>,
    pub(super) blocks: HashMap<TenantId, Vec<Arc<Block>>>,
    /// The epochs that have blocks in the bucket, for the tenants that were checked since the last flush of the owner.
    pub(super) flushed_epochs: Arc<Mutex<HashMap<TenantId, FlushedEpochs>>>,
    /// Monotonic time at which the last update began.
    pub(super) updated_nanos: u64,
    /// The number and the header of the last replayed object.
    last_number: u64,
    header: CopyHeader,
    newest_ids: Vec<ProfileId>,
    replays: usize,
    is_damaged: bool,
    /// The last failed update, with its monotonic time.
    failure: Option<(Fault, u64)>,
}

impl Replica {
    pub(super) fn missing(&self) -> Completeness {
        let mut missing = Completeness::default();
        missing.add_if(self.is_damaged, Missing::ingester(&self.writer.name));
        missing.add_if(!self.writer.is_sync, Missing::newest_of_ingester(&self.writer.name));
        missing
    }

    fn note_header(&mut self, header: CopyHeader) {
        let progress = |header: CopyHeader| (header.flushed_below, header.needed_lsn);
        // An empty copy may be one that its owner has deleted after its last flush.
        if progress(header) != progress(self.header) || self.last_number == 0 {
            self.flushed_epochs = Arc::default();
        }
        self.header = header;
    }
}

impl Engine {
    /// Adds the records that the copy of a log has got since the last update.
    pub(super) async fn update_replica(&self, ingester: &str, known: &mut Option<Replica>) -> Result<(), Fault> {
        let started_nanos = self.parts.clock.monotonic_nanos();
        if let Some((fault, failed_nanos)) = known.as_ref().and_then(|replica| replica.failure.as_ref())
            && self.parts.clock.since(*failed_nanos) < RETRY_DELAY
        {
            return Err(fault.again());
        }
        let record = WriterRecord::read(&self.parts.bucket, ingester).await?;
        let Some(writer) = record.filter(|writer| writer.has_copy && !writer.is_standalone) else {
            *known = None;
            return Err(Fault::unavailable("it has no WAL archive (ingester.log_copy)"));
        };
        if let Some(replica) = known
            && !self.can_continue(replica, &writer).await
        {
            *known = None;
        }
        let replica = match known {
            Some(replica) => replica,
            None => known.insert(self.new_replica(&writer)?),
        };
        replica.writer = writer;
        let followed = Box::pin(self.follow_copy(replica)).await;
        replica.failure = followed.as_ref().err().map(|fault| (fault.again(), self.parts.clock.monotonic_nanos()));
        if !followed? {
            *known = None;
            return Err(Fault::unavailable("its WAL archive was deleted"));
        }
        if replica.updated_nanos == 0 {
            let seconds = self.parts.clock.since(started_nanos).as_secs_f64();
            tracing::info!(ingester, seconds, "replayed the WAL archive of another ingester, as its failover ingester");
        }
        replica.updated_nanos = started_nanos;
        Ok(())
    }

    /// A block cannot give a profile back, so a retry that another ingester has stored since its replay needs a new replica.
    async fn can_continue(&self, replica: &Replica, writer: &WriterRecord) -> bool {
        replica.writer.generation == writer.generation
            && replica.replays < MAX_REPLAYS
            && self.retried_among(&writer.name, &replica.newest_ids).await.is_empty()
    }

    async fn retried_among(&self, ingester: &str, ids: &[ProfileId]) -> HashSet<ProfileId> {
        let elsewhere = Presence::stored(ids, self.recovery.others.find_copies(ingester, ids).await);
        elsewhere.into_iter().chain(self.stored_among(ids)).collect()
    }

    fn new_replica(&self, writer: &WriterRecord) -> Result<Replica, Fault> {
        let dir = self.started()?.absent_logs.dir.join(format!("{:016x}", self.parts.rng.next_u64()));
        Ok(Replica {
            writer: writer.clone(),
            dir: Arc::new(TemporaryFolder::create(dir)?),
            blocks: HashMap::new(),
            flushed_epochs: Arc::default(),
            updated_nanos: 0,
            last_number: 0,
            header: CopyHeader::default(),
            newest_ids: Vec::new(),
            replays: 0,
            is_damaged: false,
            failure: None,
        })
    }

    /// Returns false if the copy has lost its last object. After an error, the call can be repeated.
    async fn follow_copy(&self, replica: &mut Replica) -> Result<bool, Fault> {
        let folder = LogFolder::new(self.parts.bucket.clone(), &replica.writer.name, replica.writer.generation);
        for _ in 0..MAX_DOWNLOADS {
            let (number, header) = folder.since(replica.last_number).last().await?;
            if number <= replica.last_number {
                replica.note_header(header);
                return Ok(number == replica.last_number);
            }
            let log = TemporaryFolder::create(replica.dir.0.join("log"))?;
            let new_objects = folder.since(replica.last_number + 1);
            let is_intact = download(&new_objects, (number, header), &log.0, DOWNLOAD_BYTES).await?;
            // A flush or a takeover may have deleted objects during the download.
            let (newest_number, newest) = folder.since(number).last().await?;
            if newest_number >= number && newest.needed_lsn == header.needed_lsn {
                self.replay_into(replica, &log, header.flushed_below).await?;
                replica.is_damaged |= !is_intact;
                replica.last_number = number;
                replica.note_header(header);
                return blocking(move || drop(log)).await.map(|()| true);
            }
        }
        Err(Fault::unavailable("its WAL archive keeps changing"))
    }

    async fn replay_into(&self, replica: &mut Replica, log: &TemporaryFolder, flushed_below: u64) -> Result<(), Fault> {
        let dir = log.0.clone();
        let summarize = move || Recovered::read(&dir).map(|log| (LogSummary::of(&log.segments, flushed_below), log));
        let (summary, log) = try_blocking(summarize).await?;
        let elsewhere = self.retried_among(&replica.writer.name, &summary.newest_ids).await;
        let _one_at_a_time = self.started()?.replay_lock.clone().lock_owned().await;
        let memory = self.reserve_for_replay(&log).await?;
        let flushed = Flushed { below: flushed_below, elsewhere, ..Flushed::default() };
        let mut replay = Replay::new(log, flushed, Cuts::default(), Budget::unlimited(), memory.bytes(), cores());
        let dir = TemporaryFolder::create(replica.dir.0.join(replica.replays.to_string()))?;
        let disk = Bucket::filesystem(&dir.0)?;
        let mut blocks = Vec::new();
        loop {
            let round;
            (round, replay) = blocking(move || (replay.round(), replay)).await?;
            let round = round?;
            for epoch in round.epochs {
                blocks.extend(self.write_locally(&disk, &replica.writer.name, &epoch).await?);
            }
            if round.stopped_at.is_none() {
                break;
            }
        }
        dir.keep();
        for (tenant, block) in blocks {
            replica.blocks.entry(tenant).or_default().push(Arc::new(block));
        }
        replica.replays += 1;
        replica.is_damaged |= replay.found().damaged > 0;
        replica.newest_ids.append(&mut replay.restored_ids);
        replica.newest_ids.drain(..replica.newest_ids.len().saturating_sub(MAX_RETRIED_IDS));
        Ok(())
    }

    async fn reserve_for_replay(&self, log: &Recovered) -> Result<Reservation, Fault> {
        let store = self.started()?;
        let log_bytes: u64 = log.segments.iter().map(|segment| segment.bytes).sum();
        let bytes =
            (log_bytes as usize).saturating_mul(MEMORY_PER_LOG_BYTE).max(MIN_MEMORY_BYTES).min(self.takeover_bytes());
        if let Some(reserved) = store.budget.try_reserve(bytes) {
            return Ok(reserved);
        }
        let reserved = store.budget.reserve(bytes / SMALL_MEMORY_SHARE, store.config.max_push_wait).await;
        reserved.ok_or_else(|| Fault::of(FaultId::MemoryFull, "there is no memory for its profiles"))
    }

    async fn write_locally(
        &self,
        disk: &Bucket,
        ingester: &str,
        epoch: &Epoch,
    ) -> Result<Vec<(TenantId, Block)>, Fault> {
        let origin = Origin { ingester: ingester.to_owned(), epoch: epoch.number };
        let mut blocks = Vec::new();
        for tenant in epoch.tenants() {
            let Some(heads) = epoch.remove(&tenant) else { continue };
            let block = self.new_block(&origin, &tenant);
            let mut memory = self.parts.memory.empty();
            // Queries wait for this block, so it does not pause for them.
            let write = move || (flush::write(&heads, &block, &mut memory, &Pacing::default()), memory);
            let (written, _memory) = blocking(write).await?;
            let Some(written) = written? else { continue };
            let meta = Arc::new(upload(disk, &tenant, &written).await?.meta);
            blocks.push((tenant.clone(), Block::open(disk.clone(), tenant, meta, self.parts.reads.cache.clone())?));
        }
        Ok(blocks)
    }
}
