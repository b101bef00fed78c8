//! Copies the log of a running store to the bucket, and notices when another process has taken the store over.
//!
//! An epoch is flushed only when all its records are copied. So the block of an epoch has the same profiles, whether
//! this store or a successor writes it. Only retries that another ingester has stored too may differ.

mod allowance;

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use flamestore_clock::Clock;
use flamestore_model::{Fault, FaultId};
use flamestore_objstore::{Bucket, Put, is_disk_full};
use flamestore_recovery::{CopyHeader, LogFolder, WriterRecord};
use flamestore_tasks::try_blocking;
use flamestore_wal::Tail;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::cuts::Cuts;
use crate::engine::EngineParts;
use crate::observe::EngineObserver;
use crate::recovery::{CopyMode, OtherIngesters, Recovery};
use allowance::UploadAllowance;

/// Maximum size of an object, as a share of the memory for heads and absolutely.
const OBJECT_SHARE: usize = 16;
const MAX_OBJECT_BYTES: usize = 8 << 20;
/// Interval at which an ingester of a cluster checks that it still owns its log.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(1);
const DELETE_RETRY_DELAY: Duration = Duration::from_secs(60);
/// The bucket counts as failing if a check or an upload takes this much longer than its interval.
const MAX_DELAY: Duration = Duration::from_secs(10);
/// Time after the last [`LogCopier::claim`] by which the members that can be reached have heard of its end.
const CLAIM_LIFETIME: Duration = Duration::from_millis(1500);

/// The reason why a store must stop using its log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Evicted {
    /// A successor or an operator has ended the log.
    Fenced,
    /// Another process has started with the same name, from a copy of the data folder.
    Superseded,
}

impl From<Evicted> for Fault {
    fn from(_: Evicted) -> Fault {
        Fault::of(FaultId::Starting, "this ingester was taken over and is starting again: try again in a moment")
    }
}

pub(crate) struct LogCopier {
    pub(crate) record: WriterRecord,
    mode: CopyMode,
    interval: Duration,
    life_interval: Duration,
    /// The copy is deleted, and must get no further sign of life.
    is_released: tokio::sync::Mutex<bool>,
    max_object_bytes: usize,
    bucket: Bucket,
    folder: LogFolder,
    clock: Arc<dyn Clock>,
    /// Only for the last synced LSN.
    log: Tail,
    uploader: tokio::sync::Mutex<Uploader>,
    /// The number of the last object.
    last_number: AtomicU64,
    /// All records up to this LSN are in the bucket.
    copied_lsn: watch::Sender<u64>,
    /// The highest LSN for which a push has waited with [`CopyMode::SyncWithFallback`].
    awaited_lsn: watch::Sender<u64>,
    allowance: Mutex<UploadAllowance>,
    /// The last push was acknowledged before its upload, although it should wait for that.
    has_fallen_back: AtomicBool,
    observer: Arc<dyn EngineObserver>,
    /// The epochs and the needed LSN for the next header.
    progress: Mutex<CopyHeader>,
    /// Objects that are not deleted yet, each with its last LSN.
    objects: Mutex<VecDeque<(u64, u64)>>,
    /// Monotonic time of the oldest record that is not copied.
    behind_since: Mutex<Option<u64>>,
    /// The uploader would send a new record at once.
    is_idle: AtomicBool,
    /// The LSN and the monotonic time of the last [`LogCopier::claim`].
    claimed: Mutex<Option<(u64, u64)>>,
    /// The LSN of the last claim that may be in the bucket, also from an earlier process.
    stored_claim: AtomicU64,
    claim_end: Mutex<ClaimEnd>,
    others: Arc<dyn OtherIngesters>,
    checked_nanos: AtomicU64,
    /// The last request to the bucket failed.
    has_failed: AtomicBool,
    is_log_unreadable: AtomicBool,
    evicted: watch::Sender<Option<Evicted>>,
    wake_uploader: Notify,
    wake_deleter: Notify,
}

/// Whether the other members know that a claim has ended, although the copy still ends with its LSN.
#[derive(Clone, Copy, PartialEq)]
enum ClaimEnd {
    Unchecked,
    Heard { lsn: u64 },
    Unheard { lsn: u64, checked_nanos: u64 },
}

struct Uploader {
    /// The position after the last object.
    tail: Tail,
    header: CopyHeader,
    /// An object whose put has no known result, with the position after it. It is sent again unchanged.
    unconfirmed: Option<(Bytes, Tail)>,
}

impl LogCopier {
    /// Continues the copy after its last object, and writes the record of the ingester.
    pub(crate) async fn start(
        parts: &EngineParts,
        recovery: &Recovery,
        record: WriterRecord,
        mut tail: Tail,
        (last_number, header): (u64, CopyHeader),
    ) -> Result<Self, Fault> {
        let EngineParts { config, bucket, clock, observer, .. } = parts;
        let folder = LogFolder::new(bucket.clone(), &record.name, record.generation);
        let numbers = if last_number == 0 { Vec::new() } else { folder.numbers().await? };
        write_record(bucket, &record).await?;
        tail.seek(header.last_lsn);
        let burst_uploads = match recovery.mode {
            CopyMode::SyncWithFallback { burst_uploads, .. } => burst_uploads,
            _ => 0,
        };
        Ok(LogCopier {
            record,
            mode: recovery.mode,
            interval: recovery.copy_interval,
            life_interval: recovery.life_interval,
            is_released: false.into(),
            max_object_bytes: (config.max_head_bytes / OBJECT_SHARE).clamp(256 << 10, MAX_OBJECT_BYTES),
            bucket: bucket.clone(),
            folder,
            clock: clock.clone(),
            log: tail.clone(),
            uploader: Uploader { tail, header, unconfirmed: None }.into(),
            last_number: last_number.into(),
            copied_lsn: watch::Sender::new(header.last_lsn),
            awaited_lsn: watch::Sender::new(0),
            allowance: Mutex::new(UploadAllowance::new(recovery.copy_interval, burst_uploads)),
            has_fallen_back: false.into(),
            observer: observer.clone(),
            progress: Mutex::new(header),
            objects: Mutex::new(numbers.into_iter().map(|number| (number, header.last_lsn)).collect()),
            behind_since: Mutex::default(),
            is_idle: false.into(),
            claimed: Mutex::default(),
            stored_claim: header.last_lsn.into(),
            claim_end: Mutex::new(ClaimEnd::Unchecked),
            others: recovery.others.clone(),
            checked_nanos: clock.monotonic_nanos().into(),
            has_failed: false.into(),
            is_log_unreadable: false.into(),
            evicted: watch::Sender::new(None),
            wake_uploader: Notify::new(),
            wake_deleter: Notify::new(),
        })
    }

    /// Uploads records and deletes flushed ones, until the store is evicted.
    pub(crate) async fn run(&self) -> Evicted {
        let mut evicted = self.evicted.subscribe();
        tokio::select! {
            biased;
            found = evicted.wait_for(Option::is_some) => found.ok().and_then(|why| *why).unwrap_or(Evicted::Fenced),
            never = self.keep_uploading(), if self.record.has_copy => never,
            never = self.keep_deleting(), if self.record.has_copy => never,
            never = self.keep_checking(), if !self.record.is_standalone => never,
            never = self.keep_showing_life(), if self.record.has_copy && !self.record.is_standalone => never,
        }
    }

    /// Called after records were synced to the log.
    pub(crate) fn logged(&self) {
        if self.record.has_copy {
            self.behind_since.lock().get_or_insert_with(|| self.clock.monotonic_nanos());
            self.wake_uploader.notify_one();
        }
    }

    /// Called before an epoch gets its first record.
    pub(crate) fn opened(&self, epoch: u64) {
        let mut progress = self.progress.lock();
        progress.last_epoch = progress.last_epoch.max(epoch);
    }

    /// Called when all earlier epochs and records are in blocks.
    pub(crate) fn flushed(&self, flushed_below: u64, needed_lsn: u64) {
        let mut progress = self.progress.lock();
        *progress = CopyHeader { flushed_below, needed_lsn, ..*progress };
        self.wake_uploader.notify_one();
    }

    /// Fails if a push cannot be acknowledged now.
    pub(crate) fn accepts(&self) -> Result<(), Fault> {
        self.is_owner()?;
        if self.mode == CopyMode::Sync && self.is_failing() {
            let message = "the WAL archive cannot be written (ingester.log_copy is sync): try again later";
            return Err(Fault::of(FaultId::BucketFailing, message));
        }
        if let ClaimEnd::Unheard { lsn, checked_nanos } = *self.claim_end.lock()
            && lsn == *self.copied_lsn.borrow()
            && self.clock.since(checked_nanos) < MAX_DELAY
        {
            let message = "this ingester reaches neither the bucket nor all of its cluster: try again later";
            return Err(Fault::of(FaultId::BucketFailing, message));
        }
        Ok(())
    }

    /// Returns the last LSN if a copy that may lag has all records. The ingester tells it to the others, so that a successor that
    /// finds this LSN in the copy knows that nothing is lost. It must call this again within a second, and tell each change.
    pub(crate) fn claim(&self) -> Option<u64> {
        let mut claimed = self.claimed.lock();
        let lsn = *self.copied_lsn.borrow();
        if !self.mode.may_lag() || !self.is_idle.load(Ordering::Relaxed) || lsn != self.log.synced_lsn() {
            return None;
        }
        *claimed = Some((lsn, self.clock.monotonic_nanos()));
        Some(lsn)
    }

    /// Whether a successor would conclude from the bucket alone that the copy is whole. Such a claim does not expire, so the
    /// next record is uploaded at once.
    fn has_claim_in_bucket(&self) -> bool {
        if !self.mode.may_lag() {
            return false;
        }
        let copied_lsn = *self.copied_lsn.borrow();
        if self.record.is_standalone {
            // The successor of a single process takes a copy without unflushed records for a claim.
            return copied_lsn < self.progress.lock().needed_lsn.max(1);
        }
        copied_lsn > 0 && copied_lsn == self.stored_claim.load(Ordering::Relaxed)
    }

    fn last_claim(&self) -> Option<(u64, u64)> {
        if !self.has_claim_in_bucket() {
            return *self.claimed.lock();
        }
        let since_nanos = *self.behind_since.lock();
        since_nanos.map(|nanos| (*self.copied_lsn.borrow(), nanos))
    }

    /// Waits until a successor would no longer believe the last claim: the copy has passed its LSN, or its end is known.
    async fn until_claim_is_void(&self) {
        let Some((lsn, nanos)) = self.last_claim() else { return };
        if *self.claim_end.lock() == (ClaimEnd::Heard { lsn }) {
            return;
        }
        let mut copied = self.copied_lsn.subscribe();
        let end_is_heard = async {
            tokio::time::sleep(CLAIM_LIFETIME.saturating_sub(self.clock.since(nanos))).await;
            while !self.others.are_reachable().await {
                *self.claim_end.lock() = ClaimEnd::Unheard { lsn, checked_nanos: self.clock.monotonic_nanos() };
                tokio::time::sleep(RETRY_DELAY).await;
            }
            *self.claim_end.lock() = ClaimEnd::Heard { lsn };
        };
        tokio::select! {
            biased;
            _ = copied.wait_for(|copied| *copied > lsn) => {}
            () = end_is_heard => {}
        }
    }

    /// Asks for the upload of an LSN, and waits until the copy is too late. The lag stays too large until the copy has caught
    /// up, so only the first pushes of an outage wait.
    async fn until_copy_is_late(&self, lsn: u64, max_lag: Duration) {
        self.awaited_lsn.send_modify(|awaited| *awaited = lsn.max(*awaited));
        let lagging = async {
            while self.lag() < max_lag {
                tokio::time::sleep(max_lag.saturating_sub(self.lag())).await;
            }
        };
        // An upload of earlier records reduces the lag, but must not prolong the wait.
        let _ = tokio::time::timeout(max_lag, lagging).await;
    }

    /// Waits until the records up to an LSN may be acknowledged. Fails if the store is evicted first.
    ///
    /// An import waits for the bucket only with [`CopyMode::Sync`], because its source keeps the profiles.
    pub(crate) async fn until_durable(&self, lsn: u64, is_import: bool) -> Result<(), Fault> {
        let mut copied = self.copied_lsn.subscribe();
        let mut evicted = self.evicted.subscribe();
        let disk_suffices = async {
            match self.mode {
                CopyMode::Sync => std::future::pending().await,
                CopyMode::SyncWithFallback { max_lag, .. } if !is_import => {
                    tokio::join!(self.until_copy_is_late(lsn, max_lag), self.until_claim_is_void());
                }
                _ => self.until_claim_is_void().await,
            }
        };
        tokio::select! {
            biased;
            _ = copied.wait_for(|copied| *copied >= lsn) => Ok(()),
            () = disk_suffices => Ok(()),
            _ = evicted.wait_for(Option::is_some) => Err(not_copied()),
        }
    }

    /// Counts a push that has stopped waiting for the upload of its LSN, and logs the beginning and the end of that state.
    pub(crate) fn note_acknowledgement(&self, lsn: u64) {
        if !matches!(self.mode, CopyMode::SyncWithFallback { .. }) {
            return;
        }
        let is_from_disk = *self.copied_lsn.borrow() < lsn;
        if is_from_disk {
            self.observer.acknowledged_from_disk();
        }
        match (self.has_fallen_back.swap(is_from_disk, Ordering::Relaxed), is_from_disk) {
            (false, true) => tracing::warn!("the WAL archive is late: pushes are acknowledged from the disk"),
            (true, false) => tracing::info!("the WAL archive has caught up: pushes wait for it again"),
            _ => {}
        }
    }

    /// Copies the records that are in the log now, and checks that the store still owns it.
    pub(crate) async fn before_flush(&self) -> Result<(), Fault> {
        if self.record.has_copy {
            self.catch_up().await?;
        }
        self.check().await
    }

    /// Lets a successor know which records the blocks of split epochs have.
    pub(crate) async fn save_cuts(&self, cuts: &Cuts) -> Result<(), Fault> {
        match self.record.has_copy {
            true => self.bucket.put(&self.folder.parts_key(), cuts.to_text().into()).await,
            false => Ok(()),
        }
    }

    /// Deletes the copy and the record, after the last flush.
    pub(crate) async fn release(&self) -> Result<(), Fault> {
        self.check().await?;
        if self.record.has_copy {
            self.catch_up().await?;
            *self.is_released.lock().await = true;
            self.bucket.delete(&self.folder.alive_key()).await?;
            let mut numbers = self.folder.numbers().await?;
            // The last object says that the others are flushed.
            let last = numbers.pop();
            self.folder.delete(numbers).await?;
            self.bucket.delete(&self.folder.parts_key()).await?;
            self.bucket.delete(&self.folder.trimmed_key()).await?;
            self.bucket.delete(&self.folder.idle_key()).await?;
            self.folder.delete(last.into_iter().collect()).await?;
        }
        self.record.delete(&self.bucket).await
    }

    /// The age of the oldest acknowledged record that is not in the bucket.
    pub(crate) fn lag(&self) -> Duration {
        self.behind_since.lock().map_or(Duration::ZERO, |since| self.clock.since(since))
    }

    pub(crate) fn is_failing(&self) -> bool {
        let unchecked = self.clock.since(self.checked_nanos.load(Ordering::Relaxed));
        self.has_failed.load(Ordering::Relaxed)
            || self.lag() > self.interval + MAX_DELAY
            || (!self.record.is_standalone && unchecked > CHECK_INTERVAL + MAX_DELAY)
    }

    fn is_owner(&self) -> Result<(), Fault> {
        self.evicted.borrow().map_or(Ok(()), |why| Err(why.into()))
    }

    fn evict(&self, why: Evicted) -> Fault {
        self.evicted.send_modify(|evicted| *evicted = evicted.or(Some(why)));
        why.into()
    }

    async fn keep_uploading(&self) -> Evicted {
        loop {
            let started = self.clock.monotonic_nanos();
            match self.catch_up().await {
                Ok(()) => {
                    if !self.has_claim_in_bucket() {
                        tokio::select! {
                            biased;
                            () = self.until_early_upload() => continue,
                            () = tokio::time::sleep(self.interval.saturating_sub(self.clock.since(started))) => {}
                        }
                    }
                    self.is_idle.store(true, Ordering::Relaxed);
                    tokio::select! {
                        biased;
                        () = self.wake_uploader.notified() => {}
                        () = self.store_claim() => self.wake_uploader.notified().await,
                    }
                    self.is_idle.store(false, Ordering::Relaxed);
                }
                Err(_) => tokio::time::sleep(RETRY_DELAY).await,
            }
        }
    }

    /// Waits until a push waits for an upload, and the allowance has one. A sender that pushes one profile after the other
    /// would otherwise pay a whole interval for each.
    async fn until_early_upload(&self) {
        let mut awaited = self.awaited_lsn.subscribe();
        let _ = awaited.wait_for(|awaited| *awaited > *self.copied_lsn.borrow()).await;
        let delay = self.allowance.lock().delay(self.clock.monotonic_nanos());
        if !delay.is_zero() {
            tokio::time::sleep(delay).await;
        }
    }

    /// Writes the claim for a successor that has never heard this ingester, as after a restore. Without it, that one records a loss.
    async fn store_claim(&self) {
        // With a whole interval, this upload does not raise the highest rate of uploads.
        let delay = if self.mode == CopyMode::Async { self.interval / 2 } else { self.interval };
        tokio::time::sleep(delay).await;
        if !self.record.is_standalone
            && let Some(lsn) = self.claim().filter(|lsn| *lsn > 0)
        {
            self.stored_claim.store(lsn, Ordering::Relaxed);
            self.allowance.lock().spend(self.clock.monotonic_nanos());
            drop(self.bucket.put(&self.folder.idle_key(), lsn.to_string().into()).await);
        }
    }

    async fn keep_deleting(&self) -> Evicted {
        loop {
            let needed_lsn = self.uploader.lock().await.header.needed_lsn;
            let flushed: Vec<u64> = {
                let objects = self.objects.lock();
                let older = objects.iter().take(objects.len().saturating_sub(1));
                older.take_while(|(_, last_lsn)| *last_lsn < needed_lsn).map(|(number, _)| *number).collect()
            };
            let count = flushed.len();
            match self.folder.trim(flushed).await {
                Ok(()) => {
                    self.objects.lock().drain(..count);
                    self.wake_deleter.notified().await;
                }
                Err(fault) => {
                    tracing::warn!(%fault, "cannot delete flushed objects of the WAL archive; will retry");
                    tokio::time::sleep(DELETE_RETRY_DELAY).await;
                }
            }
        }
    }

    /// Others take over an ingester whose folder shows no change. See [`flamestore_recovery::LogWatch`].
    async fn keep_showing_life(&self) -> Evicted {
        let uploaded_lsn = || self.objects.lock().back().map_or(0, |(_, last_lsn)| *last_lsn);
        let mut shown_lsn = uploaded_lsn();
        loop {
            let lsn = uploaded_lsn();
            let is_idle = std::mem::replace(&mut shown_lsn, lsn) == lsn;
            let show = async {
                let is_released = self.is_released.lock().await;
                if is_idle && !*is_released {
                    let text = format!("{} {}", self.record.session, self.clock.monotonic_nanos());
                    // The check of the log reports a failing bucket.
                    drop(self.bucket.put(&self.folder.alive_key(), text.into()).await);
                }
            };
            tokio::join!(show, tokio::time::sleep(self.life_interval));
        }
    }

    async fn keep_checking(&self) -> Evicted {
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            // A failure is logged and makes `is_failing` true.
            let _ = self.check().await;
        }
    }

    async fn check(&self) -> Result<(), Fault> {
        self.is_owner()?;
        let checked = async {
            let next = self.last_number.load(Ordering::Acquire) + 1;
            let (found, next) =
                futures::try_join!(WriterRecord::read(&self.bucket, &self.record.name), self.folder.header(next))?;
            if found.as_ref().is_some_and(|found| found.session > self.record.session) {
                return Err(self.evict(Evicted::Superseded));
            }
            if next.is_some_and(|header| header.is_fence) {
                return Err(self.evict(Evicted::Fenced));
            }
            if found.as_ref() != Some(&self.record) {
                write_record(&self.bucket, &self.record).await?;
            }
            self.checked_nanos.store(self.clock.monotonic_nanos(), Ordering::Relaxed);
            Ok(())
        };
        self.note(checked.await)
    }

    /// Uploads until the copy has all records that are in the log now.
    async fn catch_up(&self) -> Result<(), Fault> {
        let mut uploader = self.uploader.lock().await;
        let started = self.clock.monotonic_nanos();
        let lsn = self.log.synced_lsn();
        // No push has reported the records of an earlier process.
        if lsn > *self.copied_lsn.borrow() {
            self.behind_since.lock().get_or_insert(started);
        }
        loop {
            self.is_owner()?;
            let was_unconfirmed = uploader.unconfirmed.is_some();
            if !was_unconfirmed {
                uploader.unconfirmed = self.next_object(&uploader).await?;
            }
            let Some((object, tail)) = uploader.unconfirmed.clone() else { break };
            self.note(self.upload(&mut uploader, object, tail).await)?;
            self.copied_lsn.send_modify(|copied| *copied = uploader.header.last_lsn.max(*copied));
            if uploader.header.last_lsn >= lsn && !was_unconfirmed {
                break;
            }
        }
        // The LSNs of failed and damaged records count as copied.
        self.copied_lsn.send_modify(|copied| *copied = lsn.max(*copied));
        let mut behind_since = self.behind_since.lock();
        *behind_since = (self.log.synced_lsn() > *self.copied_lsn.borrow()).then_some(started);
        Ok(())
    }

    /// Returns `None` if neither records nor flushes are new.
    async fn next_object(&self, uploader: &Uploader) -> Result<Option<(Bytes, Tail)>, Fault> {
        let mut tail = uploader.tail.clone();
        let max_bytes = self.max_object_bytes;
        let last = uploader.header;
        let read = move || {
            let mut object = vec![0; CopyHeader::BYTES];
            tail.read(&mut object, max_bytes).map(|excerpt| (excerpt, object, tail))
        };
        let read = try_blocking(read).await;
        if !self.is_log_unreadable.swap(read.is_err(), Ordering::Relaxed)
            && let Err(fault) = &read
        {
            tracing::error!(%fault, "cannot read the write-ahead log for the WAL archive; will retry");
        }
        let (excerpt, mut object, tail) = read?;
        let progress = *self.progress.lock();
        if excerpt.is_none() && (last.is_flushed() || progress.needed_lsn <= last.needed_lsn) {
            return Ok(None);
        }
        let (last_lsn, salt) = excerpt.map_or((last.last_lsn, last.salt), |read| (read.last_lsn, read.salt));
        object[..CopyHeader::BYTES].copy_from_slice(&CopyHeader { last_lsn, salt, ..progress }.encode());
        Ok(Some((object.into(), tail)))
    }

    async fn upload(&self, uploader: &mut Uploader, object: Bytes, mut tail: Tail) -> Result<(), Fault> {
        let number = self.last_number.load(Ordering::Acquire) + 1;
        let mut header = CopyHeader::decode(&object)?;
        self.allowance.lock().spend(self.clock.monotonic_nanos());
        if self.folder.create(number, object).await? == Put::AlreadyExists {
            // The object is a fence, or is from an earlier attempt, which may be that of the previous process.
            let found = self.folder.header(number).await?;
            header = found.ok_or_else(|| Fault::unavailable("an object of the WAL archive existed and was deleted"))?;
            if header.is_fence || !tail.has_written(header.last_lsn, header.salt)? {
                return Err(self.evict(Evicted::Fenced));
            }
            tail.seek(header.last_lsn);
        }
        if header.needed_lsn > uploader.header.needed_lsn {
            self.wake_deleter.notify_one();
        }
        *uploader = Uploader { tail, header, unconfirmed: None };
        self.last_number.store(number, Ordering::Release);
        self.objects.lock().push_back((number, header.last_lsn));
        Ok(())
    }

    /// Logs the beginning and the end of a series of failed requests.
    fn note(&self, result: Result<(), Fault>) -> Result<(), Fault> {
        if self.is_owner().is_ok() && self.has_failed.swap(result.is_err(), Ordering::Relaxed) != result.is_err() {
            match &result {
                Err(fault) => tracing::warn!(%fault, "this ingester cannot use the bucket; will retry"),
                Ok(()) => tracing::info!("this ingester can use the bucket again"),
            }
        }
        result
    }
}

pub(crate) fn not_copied() -> Fault {
    let message = "the profile is in the log, but not in the bucket yet: send it again";
    Fault::of(FaultId::PushPending, message)
}

/// A full disk is no error, because the store must start to free space. The next check writes the record.
async fn write_record(bucket: &Bucket, record: &WriterRecord) -> Result<(), Fault> {
    record.write(bucket).await.or_else(|fault| if is_disk_full(&fault) { Ok(()) } else { Err(fault) })
}
