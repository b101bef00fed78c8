//! Restores the heads from the log after a crash or a restart.
//!
//! One thread reads the segments in order; the others decode records and append them to heads. A record keeps its
//! epoch. It is skipped if the block of that epoch and tenant is committed, so each profile is either in a block or in
//! a head.
//!
//! The log may be larger than the memory, so it is read in rounds. A round ends when the heads are full. They are
//! written to blocks before the next round starts.

use std::collections::{BTreeMap, BTreeSet, HashSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use flamestore_block::Ulid;
use flamestore_contract::PushedProfile;
use flamestore_memory::{Budget, Reservation};
use flamestore_model::{Fault, Kind, ProfileId, TenantId};
use flamestore_pprof::declared_bytes;
use flamestore_wal::{Records, Recovered, Segment};
use parking_lot::{Condvar, Mutex};

use crate::active_series::SampleLabels;
use crate::cuts::{Cuts, REST, origin_name};
use crate::deleted::Deleted;
use crate::epoch::Epoch;
use crate::observe::Replayed;
use crate::push::{MEMORY_PER_INFLATED_BYTE, decode_logged};
use crate::record::{Logged, RecordError};
use crate::store::block_of;

/// Capacity of the queue between the reader and the other threads, in records.
const QUEUE_RECORDS: usize = 16;
/// Number of the last records of a log that are compared with the profiles of other ingesters.
const NEWEST_IDS: usize = 20_000;

/// The epochs that one round has read from the log.
pub(crate) struct Round {
    /// Oldest first.
    pub(crate) epochs: Vec<Arc<Epoch>>,
    /// The last LSN in `epochs` if there are more records. `None` at the end of the log.
    pub(crate) stopped_at: Option<u64>,
}

/// Determines which records are in blocks, or were in blocks that have been deleted since.
#[derive(Clone, Default)]
pub(crate) struct Flushed {
    /// (epoch, part, tenant) that a block or the index lists.
    pub(crate) committed: HashSet<(u64, u32, TenantId)>,
    /// All epochs below this one are flushed; see [`crate::flushed`].
    pub(crate) below: u64,
    /// Blocks that were written but are no longer in the bucket. Their records are replayed even if their epoch is less
    /// than `below`.
    pub(crate) absent: HashSet<Ulid>,
    /// The name of this store.
    pub(crate) ingester: String,
    /// An epoch and an LSN. A successor has written the records that exceed neither.
    pub(crate) copied: (u64, u64),
    /// Profiles whose retry another ingester has stored.
    pub(crate) elsewhere: HashSet<ProfileId>,
    pub(crate) deleted: Deleted,
    /// If set, records of other epochs are skipped.
    pub(crate) only_epoch: Option<u64>,
}

/// The unflushed records of a log.
pub(crate) struct LogSummary {
    pub(crate) epochs: BTreeSet<u64>,
    pub(crate) newest_ids: Vec<ProfileId>,
}

impl LogSummary {
    /// Ignores errors, which the replay reports. Blocks the thread.
    pub(crate) fn of(segments: &[Segment], flushed_below: u64) -> Self {
        let records = segments.iter().flat_map(Segment::records).flatten().flatten();
        let mut epochs = BTreeSet::new();
        let mut ids = VecDeque::new();
        for logged in
            records.flat_map(|record| Logged::decode(record.payload)).filter(|logged| logged.epoch >= flushed_below)
        {
            epochs.insert(logged.epoch);
            if ids.len() == NEWEST_IDS {
                ids.pop_front();
            }
            ids.push_back(logged.profile_id);
        }
        LogSummary { epochs, newest_ids: ids.into() }
    }
}

impl Flushed {
    fn has(&self, logged: &Logged, lsn: u64, cuts: &Cuts) -> bool {
        let parts = || cuts.parts_with(logged.epoch, lsn).chain([REST]);
        if parts().any(|part| self.committed.contains(&(logged.epoch, part, logged.tenant.clone()))) {
            return true;
        }
        let block = |part: u32| block_of(&origin_name(&self.ingester, part), logged.epoch, &logged.tenant);
        let is_absent = !self.absent.is_empty() && parts().any(|part| self.absent.contains(&block(part)));
        logged.epoch < self.below && !is_absent
    }
}

/// The state of a replay.
pub(crate) struct Replay {
    segments: std::vec::IntoIter<Segment>,
    /// Remaining records of the current segment.
    records: Option<Records>,
    /// A record that was read but did not fit into the last round.
    next: Option<(u64, Logged)>,
    flushed: Flushed,
    pub(crate) cuts: Cuts,
    budget: Budget,
    max_bytes: usize,
    threads: usize,
    torn_bytes: u64,
    found: Arc<Progress>,
    /// The highest epoch in the log so far, including epochs whose blocks are committed. 0 if there was none.
    pub(crate) last_epoch: u64,
    /// The ids of the records that were returned.
    pub(crate) restored_ids: Vec<ProfileId>,
    /// The ids of records in blocks whose flush may have ended before it saved them.
    pub(crate) committed_ids: Vec<ProfileId>,
}

impl Replay {
    /// A round ends when the heads reach `max_bytes`.
    pub(crate) fn new(
        log: Recovered,
        flushed: Flushed,
        mut cuts: Cuts,
        budget: Budget,
        max_bytes: usize,
        threads: usize,
    ) -> Self {
        // A restored bucket can have only some parts of a flushed epoch.
        if flushed.absent.is_empty() {
            cuts.forget_below(flushed.below);
        }
        Replay {
            segments: log.segments.into_iter(),
            records: None,
            next: None,
            flushed,
            cuts,
            budget,
            max_bytes,
            threads: threads.max(1),
            torn_bytes: log.torn_bytes,
            found: Arc::default(),
            last_epoch: 0,
            restored_ids: Vec::new(),
            committed_ids: Vec::new(),
        }
    }

    pub(crate) fn found(&self) -> Replayed {
        let Progress { profiles, skipped, damaged, .. } = &*self.found;
        let count = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        Replayed {
            profiles: count(profiles),
            skipped: count(skipped),
            damaged: count(damaged),
            torn_bytes: self.torn_bytes,
            ..Replayed::default()
        }
    }

    /// Reads records into heads until the heads are full or the log ends. Blocks the thread.
    pub(crate) fn round(&mut self) -> Result<Round, Fault> {
        let mut epochs = BTreeMap::new();
        let (sender, receiver) = sync_channel(QUEUE_RECORDS);
        let receiver = Arc::new(Mutex::new(receiver));
        let found = self.found.clone();
        let stopped_at = std::thread::scope(|scope| {
            for _ in 0..self.threads {
                // Only the threads own the receiver. If all of them panic, sending fails and the reader stops.
                let receiver = receiver.clone();
                let found = &found;
                scope.spawn(move || apply(&receiver, found));
            }
            drop(receiver);
            let read = self.read(&mut epochs, &sender);
            // Closing the channel ends the threads after the queued records.
            drop(sender);
            read
        })?;
        Ok(Round { epochs: epochs.into_values().collect(), stopped_at })
    }

    /// Returns the last LSN if it stopped because the heads are full.
    fn read(
        &mut self,
        epochs: &mut BTreeMap<u64, Arc<Epoch>>,
        sender: &SyncSender<Work>,
    ) -> Result<Option<u64>, Fault> {
        let mut last = None;
        while let Some((lsn, logged)) = self.next_record()? {
            let needs = logged.raw().map_or(0, declared_bytes).saturating_mul(MEMORY_PER_INFLATED_BYTE);
            let fits = self.found.wait_for_memory(needs, || self.max_bytes.saturating_sub(self.budget.used_bytes()));
            // A record that is too large for the memory is read in a separate round.
            if !fits && last.is_some() {
                self.next = Some((lsn, logged));
                return Ok(last);
            }
            // Records are read in order, so the first one of an epoch has its smallest LSN.
            let new = || Epoch::new(logged.epoch, lsn, self.budget.clone());
            let epoch = epochs.entry(logged.epoch).or_insert_with(new).clone();
            if sender
                .send(Work { lsn, epoch, logged, _in_flight: self.found.clone().start(self.budget.count(needs)) })
                .is_err()
            {
                return Err(Fault::internal("the threads that replay the log are gone: this is a bug, see the log"));
            }
            last = Some(lsn);
        }
        Ok(None)
    }

    /// Returns the next profiles that are not in blocks, with about `max_bytes` of pprofs. Blocks the thread.
    pub(crate) fn profiles(&mut self, max_bytes: usize) -> Result<Vec<(TenantId, PushedProfile)>, Fault> {
        let mut profiles = Vec::new();
        let mut bytes = 0;
        while bytes < max_bytes
            && let Some((lsn, logged)) = self.next_record()?
        {
            let tenant = logged.tenant.clone();
            match logged.into_profile() {
                Ok(profile) => {
                    bytes += profile.raw.len();
                    profiles.push((tenant, profile));
                }
                Err(why) => self.found.damage(Some(lsn), &why.into()),
            }
        }
        Ok(profiles)
    }

    /// Returns the next record that is not in a block.
    fn next_record(&mut self) -> Result<Option<(u64, Logged)>, Fault> {
        if let Some(left) = self.next.take() {
            return Ok(Some(left));
        }
        loop {
            let Some(records) = &mut self.records else {
                let Some(segment) = self.segments.next() else { return Ok(None) };
                match segment.records() {
                    Ok(records) => self.records = Some(records),
                    Err(fault) => self.found.skip_if_corrupt(fault)?,
                }
                continue;
            };
            let record = match records.next() {
                Some(Ok(record)) => record,
                Some(Err(fault)) => {
                    self.found.skip_if_corrupt(fault)?;
                    continue;
                }
                None => {
                    self.records = None;
                    continue;
                }
            };
            let mut logged = match Logged::decode(record.payload) {
                Ok(logged) => logged,
                Err(why @ (RecordError::Version(_) | RecordError::GroupOrder(_))) => return Err(why.into()),
                Err(why @ RecordError::Malformed) => {
                    self.found.damage(Some(record.lsn), &why.into());
                    continue;
                }
            };
            self.last_epoch = self.last_epoch.max(logged.epoch);
            let Flushed { below, copied: (copied_epoch, copied_lsn), elsewhere, deleted, only_epoch, .. } =
                &self.flushed;
            if only_epoch.is_some_and(|epoch| epoch != logged.epoch) {
                continue;
            }
            let is_committed = self.flushed.has(&logged, record.lsn, &self.cuts);
            let is_copied = logged.epoch <= *copied_epoch && record.lsn <= *copied_lsn;
            let is_elsewhere = elsewhere.contains(&logged.profile_id);
            if is_committed || is_copied || is_elsewhere || !deleted.remove_from(&mut logged) {
                // The block lacks a late push that another ingester has stored. That one must not drop its copy too.
                let is_in_block = is_committed && !is_elsewhere && logged.epoch >= *below;
                self.committed_ids.extend(is_in_block.then_some(logged.profile_id));
                self.found.skipped.fetch_add(1, Ordering::Relaxed);
                continue;
            }
            self.restored_ids.push(logged.profile_id);
            return Ok(Some((record.lsn, logged)));
        }
    }
}

#[derive(Default)]
struct Progress {
    profiles: AtomicU64,
    skipped: AtomicU64,
    damaged: AtomicU64,
    /// Records that were read and are not in heads yet.
    in_flight: Mutex<usize>,
    applied: Condvar,
}

impl Progress {
    /// Waits until there is enough memory for a record, or until no other record is in flight. `free` returns the
    /// available memory. Returns whether there is enough.
    fn wait_for_memory(&self, needs: usize, free: impl Fn() -> usize) -> bool {
        let mut in_flight = self.in_flight.lock();
        loop {
            if needs <= free() {
                return true;
            }
            if *in_flight == 0 {
                return false;
            }
            self.applied.wait(&mut in_flight);
        }
    }

    fn start(self: Arc<Self>, reserved: Reservation) -> InFlightRecord {
        *self.in_flight.lock() += 1;
        InFlightRecord { found: self, reserved: Some(reserved) }
    }

    /// Skips corrupt data, which is lost. Other errors may be temporary: they fail the start, because the first flush
    /// would delete the log.
    fn skip_if_corrupt(&self, fault: Fault) -> Result<(), Fault> {
        if fault.kind != Kind::Corrupt {
            return Err(fault);
        }
        self.damage(None, &fault);
        Ok(())
    }

    /// Logs and counts a damaged record. It does not fail the start, so that all other profiles are available.
    fn damage(&self, lsn: Option<u64>, fault: &Fault) {
        self.damaged.fetch_add(1, Ordering::Relaxed);
        tracing::error!(lsn, %fault, "acknowledged profiles in the log cannot be read back");
    }
}

/// Counts a record as in flight until it is dropped.
struct InFlightRecord {
    found: Arc<Progress>,
    /// Memory for decoding and storing the record.
    reserved: Option<Reservation>,
}

impl Drop for InFlightRecord {
    fn drop(&mut self) {
        // Released first, because waiting threads check the available memory as soon as the count changes.
        drop(self.reserved.take());
        *self.found.in_flight.lock() -= 1;
        self.found.applied.notify_all();
    }
}

struct Work {
    lsn: u64,
    epoch: Arc<Epoch>,
    logged: Logged,
    _in_flight: InFlightRecord,
}

fn apply(receiver: &Mutex<Receiver<Work>>, found: &Progress) {
    loop {
        let work = receiver.lock().recv();
        let Ok(Work { lsn, epoch, logged, _in_flight }) = work else { return };
        let tenant = logged.tenant.clone();
        let applied = logged.into_profile().map_err(Fault::from).and_then(|mut profile| {
            let normalized = decode_logged(&profile)?;
            let sample_labels = SampleLabels::of(&normalized, &profile.series);
            // The profile was accepted before, so the limit on series does not apply.
            epoch.admit(&tenant, &mut profile.series, &sample_labels, None)?;
            epoch.count_log_bytes(profile.raw.len() as u64);
            epoch.append(&tenant, &profile, &normalized)
        });
        match applied {
            Ok(()) => drop(found.profiles.fetch_add(1, Ordering::Relaxed)),
            Err(fault) => found.damage(Some(lsn), &fault),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use flamestore_clock::{SeededRng, SystemClock};
    use flamestore_wal::{SilentWalObserver, Wal, WalOptions};

    #[tokio::test]
    async fn an_unreadable_segment_fails_the_replay_instead_of_counting_as_damaged() {
        let dir = tempfile::tempdir().unwrap();
        let open = || {
            let clock = Arc::new(SystemClock::default());
            let rng = Arc::new(SeededRng::new(1));
            let options = WalOptions { segment_bytes: 1, ..WalOptions::default() };
            Wal::open(dir.path(), options, clock, rng, Arc::new(SilentWalObserver)).unwrap()
        };
        let (wal, _) = open();
        for _ in 0..3 {
            wal.append(vec![vec![vec![2; 10].into()]]).await.unwrap();
        }
        drop(wal);
        let (_wal, log) = open();
        let replay = || {
            let flushed = Flushed::default();
            let cuts = Cuts::default();
            let mut replay = Replay::new(log.clone(), flushed, cuts, Budget::unlimited(), 1 << 20, 1);
            replay.round().map(|_| replay.found())
        };
        assert_eq!(replay().unwrap().damaged, 3, "these are no records of ours");
        std::fs::remove_file(&log.segments[1].path).unwrap();
        assert_eq!(replay().map(|_| ()).unwrap_err().kind, Kind::Unavailable);
    }
}
