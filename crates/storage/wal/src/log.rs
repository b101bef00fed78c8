//! The public interface of the log: append, trim and close.

use std::collections::VecDeque;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread::JoinHandle;

use bytes::Bytes;
use crc32c::crc32c_append;
use flamestore_clock::{Clock, Rng};
use flamestore_model::{Fault, FaultId, Kind};
use parking_lot::{Condvar, Mutex};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

use crate::commit::Writer;
use crate::disk::{LogDisk, SystemDisk};
use crate::layout::RECORD_HEADER_BYTES;
use crate::observe::WalObserver;
use crate::open::{Recovered, recover};
use crate::options::WalOptions;
use crate::segment::Segment;
use crate::tail::Tail;

/// The result of an append.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CommittedRecords {
    /// LSN of the first record. The others follow without gaps.
    pub first_lsn: u64,
}

/// A log that is open for writing. Dropping it waits for the current batch.
#[derive(Debug)]
pub struct Wal {
    shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
    /// File lock that excludes other processes.
    lock: File,
}

/// State that callers share with the commit thread.
pub(crate) struct Shared {
    pub(crate) dir: PathBuf,
    pub(crate) options: WalOptions,
    pub(crate) disk: Arc<dyn LogDisk>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) rng: Arc<dyn Rng>,
    pub(crate) observer: Arc<dyn WalObserver>,
    pub(crate) queue: Mutex<Queue>,
    pub(crate) wake: Condvar,
    queue_permits: Arc<Semaphore>,
    /// LSN of the next record that will be written.
    pub(crate) next_lsn: AtomicU64,
    /// LSN of the last record that was synced.
    pub(crate) synced_lsn: AtomicU64,
    pub(crate) segments: Mutex<VecDeque<SegmentFile>>,
    /// The current error. Appends are rejected while it is set.
    pub(crate) failure: Mutex<Option<String>>,
}

impl std::fmt::Debug for Shared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Shared").field("dir", &self.dir).field("next_lsn", &self.next_lsn).finish_non_exhaustive()
    }
}

/// A segment on disk.
#[derive(Debug)]
pub(crate) struct SegmentFile {
    /// Its length includes only synced records.
    pub(crate) segment: Segment,
    /// Last LSN plus one. `None` for the segment that is being written.
    pub(crate) end_lsn: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Queue {
    pub(crate) entries: VecDeque<Entry>,
    pub(crate) closed: bool,
}

/// The records of one append. An entry without records ends the segment.
pub(crate) struct Entry {
    pub(crate) records: Vec<PendingRecord>,
    pub(crate) bytes: usize,
    pub(crate) done: oneshot::Sender<Result<CommittedRecords, Fault>>,
    /// Reserved queue space, released when the entry is dropped.
    pub(crate) _queue_permit: OwnedSemaphorePermit,
    /// See [`LogDisk::begin_append`].
    _running: Option<Box<dyn Send>>,
}

pub(crate) struct PendingRecord {
    pub(crate) parts: Vec<Bytes>,
    pub(crate) length: u32,
    pub(crate) checksum: u32,
}

impl Wal {
    /// Opens the log in a folder, which is created if necessary, and returns its existing segments. Fails if another
    /// process has the log open.
    pub fn open(
        dir: &Path,
        options: WalOptions,
        clock: Arc<dyn Clock>,
        rng: Arc<dyn Rng>,
        observer: Arc<dyn WalObserver>,
    ) -> Result<(Wal, Recovered), Fault> {
        Self::open_on(Arc::new(SystemDisk), dir, options, clock, rng, observer)
    }

    /// Like [`Wal::open`], with another disk than that of the machine.
    pub fn open_on(
        disk: Arc<dyn LogDisk>,
        dir: &Path,
        options: WalOptions,
        clock: Arc<dyn Clock>,
        rng: Arc<dyn Rng>,
        observer: Arc<dyn WalObserver>,
    ) -> Result<(Wal, Recovered), Fault> {
        std::fs::create_dir_all(dir).map_err(|e| {
            Fault::unavailable(format!("cannot create the log folder {}: check its owner and the disk", dir.display()))
                .caused_by(e)
        })?;
        let lock = lock(dir)?;
        let (recovered, resume) = recover(dir)?;
        let mut segments = VecDeque::new();
        for (i, s) in recovered.segments.iter().enumerate() {
            let end_lsn = recovered.segments.get(i + 1).map_or(resume.next_lsn, |next| next.first_lsn);
            segments.push_back(SegmentFile { segment: s.clone(), end_lsn: Some(end_lsn) });
        }
        let shared = Arc::new(Shared {
            dir: dir.to_path_buf(),
            options,
            disk,
            clock,
            rng,
            observer,
            queue: Mutex::default(),
            wake: Condvar::new(),
            queue_permits: Arc::new(Semaphore::new(options.max_queue_bytes.min(Semaphore::MAX_PERMITS))),
            next_lsn: AtomicU64::new(resume.next_lsn),
            synced_lsn: AtomicU64::new(resume.synced_lsn),
            segments: Mutex::new(segments),
            failure: Mutex::new(None),
        });
        let writer = Writer::new(shared.clone(), resume);
        let thread =
            std::thread::Builder::new().name("wal-commit".into()).spawn(move || writer.run()).map_err(|e| {
                Fault::unavailable("cannot start the commit thread of the log: check the limit of threads").caused_by(e)
            })?;
        Ok((Wal { shared, thread: Mutex::new(Some(thread)), lock }, recovered))
    }

    /// Appends records and waits until they are synced. Each record is a list of buffers that are written one after the
    /// other.
    ///
    /// Either all records are acknowledged or none. Dropping the future does not cancel the append. After an error, the
    /// records may or may not exist after a restart. Fails with `Unavailable` if the disk failed or the queue was full
    /// for `max_queue_wait`, and with `TooLarge` if a record exceeds `max_record_bytes`.
    pub async fn append(&self, records: Vec<Vec<Bytes>>) -> Result<CommittedRecords, Fault> {
        let shared = &self.shared;
        let mut pending = Vec::with_capacity(records.len());
        let mut bytes = 0;
        for parts in records {
            let length: usize = parts.iter().map(Bytes::len).sum();
            let limit = shared.options.max_record_bytes;
            let length = u32::try_from(length).ok().filter(|l| *l as usize <= limit).ok_or_else(|| {
                Fault::new(Kind::TooLarge, format!("a log record of {length} bytes exceeds max_record_bytes ({limit})"))
            })?;
            let checksum = parts.iter().fold(0, |sum, part| crc32c_append(sum, part));
            bytes += RECORD_HEADER_BYTES + length as usize;
            pending.push(PendingRecord { parts, length, checksum });
        }
        self.ready()?;
        let queue_permits = self.queue_permits(bytes).await?;
        let (done, answer) = oneshot::channel();
        {
            let mut queue = shared.queue.lock();
            if queue.closed {
                return Err(closed());
            }
            let _running = shared.disk.begin_append();
            queue.entries.push_back(Entry { records: pending, bytes, done, _queue_permit: queue_permits, _running });
        }
        shared.wake.notify_one();
        answer.await.unwrap_or_else(|_| Err(closed()))
    }

    /// Continues in a new segment, so that all records so far can be trimmed.
    pub async fn end_segment(&self) -> Result<(), Fault> {
        self.append(Vec::new()).await.map(drop)
    }

    async fn queue_permits(&self, bytes: usize) -> Result<OwnedSemaphorePermit, Fault> {
        let WalOptions { max_queue_bytes, max_queue_wait, .. } = self.shared.options;
        // An append larger than the queue limit waits until the queue is empty.
        let permits = u32::try_from(bytes.min(max_queue_bytes)).unwrap_or(u32::MAX);
        let queue_permits = self.shared.queue_permits.clone().acquire_many_owned(permits);
        match tokio::time::timeout(max_queue_wait, queue_permits).await {
            Ok(Ok(queue_permits)) => Ok(queue_permits),
            Ok(Err(_)) => Err(closed()),
            Err(_) => Err(Fault::of(
                FaultId::LogBusy,
                format!(
                    "the log's queue (wal_queue_bytes {max_queue_bytes}) stayed full for {max_queue_wait:?}: the disk is \
                 too slow for what is pushed; try again later"
                ),
            )),
        }
    }

    /// Returns an error with the reason while appends are rejected.
    pub fn ready(&self) -> Result<(), Fault> {
        match &*self.shared.failure.lock() {
            Some(why) => {
                // The commit thread checks whether its pause is over, also if the clock is simulated.
                self.shared.wake.notify_one();
                let message = format!("cannot write to the log ({why}): check the disk and try again");
                Err(Fault::of(FaultId::LogFailing, message))
            }
            None => Ok(()),
        }
    }

    /// Returns an LSN that no future record is below. The next record can have a greater one, because LSNs of failed
    /// batches are skipped.
    pub fn next_lsn(&self) -> u64 {
        self.shared.next_lsn.load(Ordering::Acquire)
    }

    /// Returns a reader that starts with the oldest record.
    pub fn tail(&self) -> Tail {
        Tail::new(self.shared.clone())
    }

    /// Total size of the segments on disk.
    pub fn bytes(&self) -> u64 {
        self.shared.segments.lock().iter().map(|file| file.segment.bytes).sum()
    }

    /// The free space of the log's disk. `None` if it is unknown.
    pub fn free_bytes(&self) -> Option<u64> {
        self.shared.disk.free_bytes(&self.shared.dir)
    }

    /// Number of segments on disk.
    pub fn segments(&self) -> usize {
        self.shared.segments.lock().len()
    }

    /// Deletes the oldest segments whose LSNs are all less than `lsn`, except the one that is being written. Returns
    /// their number.
    pub fn trim(&self, lsn: u64) -> Result<usize, Fault> {
        self.delete_while(|segment| segment.end_lsn.is_some_and(|end| end <= lsn))
    }

    /// Closes the log: refuses further appends, finishes the queued ones, and deletes every segment whose LSNs are all
    /// less than `lsn`, including the last one. Blocks for at most one sync. Returns the number of deleted segments.
    pub fn close(&self, lsn: u64) -> Result<usize, Fault> {
        self.stop();
        let end = self.next_lsn();
        self.delete_while(|segment| segment.end_lsn.unwrap_or(end) <= lsn)
    }

    /// Refuses further appends and waits for the commit thread to finish what is queued.
    pub fn stop(&self) {
        self.shared.queue.lock().closed = true;
        self.shared.wake.notify_one();
        if let Some(thread) = self.thread.lock().take() {
            // If the thread panicked, that was logged, and all callers got an error.
            let _ = thread.join();
        }
    }

    /// Stops the log, and lets another one open its folder although this one is still referenced. It deletes nothing afterwards.
    pub fn abandon(&self) {
        self.stop();
        self.shared.segments.lock().clear();
        // If this fails, the lock ends with the last reference.
        let _ = self.lock.unlock();
    }

    fn delete_while(&self, unneeded: impl Fn(&SegmentFile) -> bool) -> Result<usize, Fault> {
        let mut segments = self.shared.segments.lock();
        let mut deleted = 0;
        while let Some(oldest) = segments.front().filter(|file| unneeded(file)).map(|file| &file.segment) {
            match std::fs::remove_file(&oldest.path) {
                Err(e) if e.kind() != std::io::ErrorKind::NotFound => {
                    let message =
                        format!("cannot delete log segment {}: check the folder's owner", oldest.path.display());
                    return Err(Fault::unavailable(message).caused_by(e));
                }
                _ => {}
            }
            segments.pop_front();
            deleted += 1;
        }
        Ok(deleted)
    }
}

impl Drop for Wal {
    fn drop(&mut self) {
        self.stop();
    }
}

pub(crate) fn closed() -> Fault {
    Fault::of(FaultId::Stopping, "the log is closed because this process is shutting down: try another one")
}

fn lock(dir: &Path) -> Result<File, Fault> {
    let path = dir.join("lock");
    let failed = |e: std::io::Error| {
        Fault::unavailable(format!("cannot lock {}: check the folder's owner and the disk", path.display()))
            .caused_by(e)
    };
    let file = File::options().create(true).truncate(false).write(true).open(&path).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(std::fs::TryLockError::WouldBlock) => Err(Fault::unavailable(format!(
            "{} is in use by another process: configure a separate data folder for each process",
            dir.display()
        ))),
        Err(std::fs::TryLockError::Error(e)) => Err(failed(e)),
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::{SeededRng, SystemClock};
    use proptest::prelude::*;

    use super::*;
    use crate::layout::{HEADER_BYTES, RecordHeader};
    use crate::observe::{Batch, SilentWalObserver};

    fn open(dir: &Path, options: WalOptions) -> (Wal, Recovered) {
        open_with(dir, options, Arc::new(SilentWalObserver)).unwrap()
    }

    fn open_with(dir: &Path, options: WalOptions, observer: Arc<dyn WalObserver>) -> Result<(Wal, Recovered), Fault> {
        let rng = Arc::new(SeededRng::new(7));
        Wal::open(dir, options, Arc::new(SystemClock::default()), rng, observer)
    }

    fn runtime() -> tokio::runtime::Runtime {
        tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap()
    }

    fn append(wal: &Wal, payload: &[u8]) -> u64 {
        let (a, b) = payload.split_at(payload.len() / 2);
        let parts = vec![Bytes::copy_from_slice(a), Bytes::new(), Bytes::copy_from_slice(b)];
        runtime().block_on(wal.append(vec![parts])).unwrap().first_lsn
    }

    /// Returns the valid records and the descriptions of damage.
    fn read(found: &Recovered) -> (Vec<(u64, Vec<u8>)>, Vec<String>) {
        let (mut good, mut bad) = (Vec::new(), Vec::new());
        for segment in &found.segments {
            match segment.records() {
                Ok(records) => records.for_each(|r| match r {
                    Ok(r) => good.push((r.lsn, r.payload.to_vec())),
                    Err(e) => bad.push(e.to_string()),
                }),
                Err(e) => bad.push(e.to_string()),
            }
        }
        (good, bad)
    }

    #[test]
    fn an_abandoned_log_frees_its_folder_and_deletes_nothing() {
        let dir = tempfile::tempdir().unwrap();
        let (old, _) = open(dir.path(), WalOptions::default());
        append(&old, b"first");
        runtime().block_on(old.end_segment()).unwrap();
        assert!(open_with(dir.path(), WalOptions::default(), Arc::new(SilentWalObserver)).is_err());
        old.abandon();
        let (_new, found) = open(dir.path(), WalOptions::default());
        assert_eq!(old.trim(2).unwrap(), 0);
        assert_eq!(read(&found).0, [(1, b"first".to_vec())]);
    }

    #[test]
    fn an_ended_segment_can_be_trimmed_and_the_numbers_continue() {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = open(dir.path(), WalOptions::default());
        append(&wal, b"first");
        (0..2).for_each(|_| runtime().block_on(wal.end_segment()).unwrap());
        assert_eq!((wal.trim(2).unwrap(), wal.segments()), (1, 1));
        drop(wal);
        let (wal, found) = open(dir.path(), WalOptions::default());
        assert_eq!((read(&found), append(&wal, b"second")), ((vec![], vec![]), 2));
    }

    fn payload(i: u64) -> Vec<u8> {
        (0..i * 7 % 50).map(|b| (b + i) as u8).collect()
    }

    /// Creates a log with the records `1..=n`. Returns the path of its only segment.
    fn one_segment(dir: &Path, n: u64) -> PathBuf {
        let (wal, _) = open(dir, WalOptions::default());
        for i in 1..=n {
            assert_eq!(append(&wal, &payload(i)), i);
        }
        dir.join(crate::segment::file_name(1))
    }

    #[test]
    fn records_survive_restarts_across_segments() {
        let dir = tempfile::tempdir().unwrap();
        let options = WalOptions { segment_bytes: 300, ..WalOptions::default() };
        let mut all = Vec::new();
        for _ in 0..3 {
            let (wal, found) = open(dir.path(), options);
            assert_eq!(read(&found), (all.clone(), vec![]));
            assert_eq!(found.torn_bytes, 0);
            for _ in 0..20 {
                let lsn = all.len() as u64 + 1;
                assert_eq!(append(&wal, &payload(lsn)), lsn);
                all.push((lsn, payload(lsn)));
            }
            assert!(wal.segments() > 2);
        }
    }

    #[test]
    fn an_incomplete_last_write_loses_only_incomplete_records() {
        let source = tempfile::tempdir().unwrap();
        let whole = std::fs::read(one_segment(source.path(), 6)).unwrap();
        for cut in 0..whole.len() {
            let dir = tempfile::tempdir().unwrap();
            std::fs::write(dir.path().join(crate::segment::file_name(1)), &whole[..cut]).unwrap();
            let (wal, found) = open(dir.path(), WalOptions::default());
            let (good, bad) = read(&found);
            assert_eq!(bad, Vec::<String>::new(), "cut at {cut}");
            let mut end = HEADER_BYTES;
            let expected: Vec<_> = (1..=6)
                .map(|i| (i, payload(i)))
                .take_while(|(_, p)| {
                    end += RECORD_HEADER_BYTES + p.len();
                    end <= cut
                })
                .collect();
            assert_eq!(good, expected, "cut at {cut}");
            // New records are appended after them.
            let lsn = append(&wal, b"after");
            assert_eq!(lsn, good.len() as u64 + 1);
            drop(wal);
            let (good, bad) = read(&open(dir.path(), WalOptions::default()).1);
            assert_eq!((good.last(), bad.len()), (Some(&(lsn, b"after".to_vec())), 0));
        }
    }

    #[test]
    fn a_batch_truncated_by_a_full_disk_is_not_reported_as_lost() {
        let torn_batch = |dir: &Path| {
            let path = one_segment(dir, 3);
            let mut bytes = std::fs::read(&path).unwrap();
            let record = RecordHeader::new(100, 4, 0, 1).encode();
            bytes.extend_from_slice(&record);
            std::fs::write(&path, bytes).unwrap();
        };
        for next_segment_bytes in [0, 10, HEADER_BYTES] {
            let dir = tempfile::tempdir().unwrap();
            torn_batch(dir.path());
            // The batch had the records 4 and 5. Because the disk was still full, the next segment has no valid header.
            let next = dir.path().join(crate::segment::file_name(6));
            std::fs::write(&next, vec![0; next_segment_bytes]).unwrap();
            let (wal, found) = open(dir.path(), WalOptions::default());
            let good: Vec<_> = (1..=3).map(|i| (i, payload(i))).collect();
            assert_eq!(read(&found), (good.clone(), vec![]), "next segment with {next_segment_bytes} bytes");
            let lsn = append(&wal, b"after");
            drop(wal);
            let (good_after, bad) = read(&open(dir.path(), WalOptions::default()).1);
            assert_eq!(good_after, [good, vec![(lsn, b"after".to_vec())]].concat());
            assert_eq!(bad, Vec::<String>::new());
        }
    }

    #[test]
    fn garbage_after_the_last_record_is_truncated() {
        let dir = tempfile::tempdir().unwrap();
        let path = one_segment(dir.path(), 3);
        let mut bytes = std::fs::read(&path).unwrap();
        bytes.extend_from_slice(&[0; 4096]);
        bytes.extend_from_slice(&[0xff; 99]);
        std::fs::write(&path, bytes).unwrap();
        let (_wal, found) = open(dir.path(), WalOptions::default());
        assert_eq!(found.torn_bytes, 4096 + 99);
        assert_eq!(read(&found).0.len(), 3);
    }

    #[test]
    fn a_bit_flip_is_reported_and_loses_one_record() {
        let source = tempfile::tempdir().unwrap();
        let whole = std::fs::read(one_segment(source.path(), 5)).unwrap();
        for at in HEADER_BYTES..whole.len() {
            let dir = tempfile::tempdir().unwrap();
            let mut bytes = whole.clone();
            bytes[at] ^= 1 << (at % 8);
            std::fs::write(dir.path().join(crate::segment::file_name(1)), &bytes).unwrap();
            // Another segment follows, so an invalid record is damage and not an incomplete write.
            let later = crate::layout::Header { salt: 1, first_lsn: 6, synced_lsn: 5 };
            std::fs::write(dir.path().join(crate::segment::file_name(6)), later.encode()).unwrap();
            let (_wal, found) = open(dir.path(), WalOptions::default());
            let (good, bad) = read(&found);
            assert_eq!((good.len(), bad.len()), (4, 1), "bit at {at}");
            assert!(bad[0].contains(".wal is damaged at byte") && bad[0].contains("1 records"), "{bad:?}");
            assert!(good.iter().all(|(lsn, p)| *p == payload(*lsn)));
        }
    }

    #[test]
    fn a_damaged_header_is_reported_and_the_other_segments_are_read() {
        let dir = tempfile::tempdir().unwrap();
        let options = WalOptions { segment_bytes: 1, ..WalOptions::default() };
        {
            let (wal, _) = open(dir.path(), options);
            (1..=3).for_each(|i| assert_eq!(append(&wal, &payload(i)), i));
        }
        for broken in [2, 3] {
            let path = dir.path().join(crate::segment::file_name(broken));
            let mut bytes = std::fs::read(&path).unwrap();
            bytes[13] ^= 1;
            std::fs::write(&path, bytes).unwrap();
        }
        let (wal, found) = open(dir.path(), options);
        let (good, bad) = read(&found);
        assert_eq!((good.len(), bad.len()), (1, 2), "{bad:?}");
        assert!(append(&wal, b"next") > 3);
    }

    #[test]
    fn trimming_deletes_only_segments_completely_below_the_lsn() {
        let dir = tempfile::tempdir().unwrap();
        let options = WalOptions { segment_bytes: 1, ..WalOptions::default() };
        let (wal, _) = open(dir.path(), options);
        (1..=5).for_each(|i| assert_eq!(append(&wal, &payload(i)), i));
        assert_eq!(wal.trim(1).unwrap(), 0);
        assert_eq!(wal.trim(3).unwrap(), 2);
        // The segment that is being written is never trimmed.
        assert_eq!(wal.trim(100).unwrap(), 2);
        assert_eq!(wal.segments(), 1);
        drop(wal);
        let (wal, found) = open(dir.path(), options);
        assert_eq!(read(&found).0, vec![(5, payload(5))]);
        assert_eq!(wal.trim(wal.next_lsn()).unwrap(), 1);
        assert_eq!(append(&wal, b"x"), 6);
    }

    #[test]
    fn closing_deletes_only_unneeded_segments() {
        let dir = tempfile::tempdir().unwrap();
        let options = WalOptions { segment_bytes: 1, ..WalOptions::default() };
        let (wal, _) = open(dir.path(), options);
        (1..=3).for_each(|i| assert_eq!(append(&wal, &payload(i)), i));
        assert_eq!(wal.close(3).unwrap(), 2);
        drop(wal);
        let (wal, found) = open(dir.path(), options);
        assert_eq!(read(&found).0, vec![(3, payload(3))]);
        assert_eq!(append(&wal, &payload(4)), 4);
        assert_eq!(wal.close(wal.next_lsn()).unwrap(), 2);
        assert_eq!(wal.bytes(), 0);
        drop(wal);
        let (_, found) = open(dir.path(), options);
        assert!(read(&found).0.is_empty());
    }

    #[test]
    fn two_processes_cannot_share_a_log() {
        let dir = tempfile::tempdir().unwrap();
        let (first, _) = open(dir.path(), WalOptions::default());
        let second = open_with(dir.path(), WalOptions::default(), Arc::new(SilentWalObserver));
        assert!(second.unwrap_err().message.contains("another process"));
        drop(first);
        open(dir.path(), WalOptions::default());
    }

    #[derive(Default)]
    struct Count(Mutex<Vec<Batch>>);

    impl WalObserver for Count {
        fn committed(&self, batch: Batch) {
            self.0.lock().push(batch);
        }
    }

    #[test]
    fn concurrent_callers_share_a_sync() {
        let dir = tempfile::tempdir().unwrap();
        let count = Arc::new(Count::default());
        let (wal, _) = open_with(dir.path(), WalOptions::default(), count.clone()).unwrap();
        let wal = &wal;
        runtime().block_on(async {
            let one = |i: usize| async move { wal.append(vec![vec![Bytes::from(vec![i as u8; 100])]]).await.unwrap() };
            let mut lsns: Vec<u64> =
                join_all((0..200).map(one)).await.into_iter().map(|committed| committed.first_lsn).collect();
            lsns.sort_unstable();
            assert_eq!(lsns, (1..=200).collect::<Vec<_>>());
        });
        let batches = count.0.lock();
        assert_eq!(batches.iter().map(|b| b.records).sum::<usize>(), 200);
        assert!(batches.len() < 100, "200 concurrent appends needed {} syncs", batches.len());
    }

    async fn join_all<F: Future<Output = CommittedRecords>>(all: impl Iterator<Item = F>) -> Vec<CommittedRecords> {
        let mut all: Vec<_> = all.map(Box::pin).collect();
        let mut out: Vec<Option<CommittedRecords>> = all.iter().map(|_| None).collect();
        std::future::poll_fn(move |cx| {
            for (future, out) in all.iter_mut().zip(&mut out).filter(|(_, out)| out.is_none()) {
                if let std::task::Poll::Ready(value) = future.as_mut().poll(cx) {
                    *out = Some(value);
                }
            }
            match out.iter().all(Option::is_some) {
                true => std::task::Poll::Ready(out.iter().flatten().copied().collect()),
                false => std::task::Poll::Pending,
            }
        })
        .await
    }

    #[test]
    fn a_record_over_the_limit_is_rejected() {
        let dir = tempfile::tempdir().unwrap();
        let (wal, _) = open(dir.path(), WalOptions { max_record_bytes: 10, ..WalOptions::default() });
        let fault = runtime().block_on(wal.append(vec![vec![Bytes::from_static(&[0; 11])]])).unwrap_err();
        assert_eq!(fault.kind, Kind::TooLarge);
        assert!(fault.message.contains("max_record_bytes"));
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(40))]

        #[test]
        fn batches_survive_restarts_and_an_incomplete_last_write(
            runs in prop::collection::vec(prop::collection::vec(prop::collection::vec(0usize..300, 1..4), 0..8), 1..4),
            segment_bytes in 1u64..2000, queue in 1usize..500, tear in 0u64..200,
        ) {
            let dir = tempfile::tempdir().unwrap();
            let options = WalOptions { segment_bytes, max_queue_bytes: queue, ..WalOptions::default() };
            let mut all: Vec<(u64, Vec<u8>)> = Vec::new();
            for run in runs {
                let (wal, found) = open(dir.path(), options);
                prop_assert_eq!(read(&found), (all.clone(), vec![]));
                for batch in run {
                    let first = all.len() as u64 + 1;
                    let records: Vec<Vec<u8>> = batch.iter().map(|n| vec![(*n % 251) as u8; *n]).collect();
                    let parts = records.iter().map(|r| vec![Bytes::copy_from_slice(r)]).collect();
                    prop_assert_eq!(runtime().block_on(wal.append(parts)).unwrap().first_lsn, first);
                    all.extend(records.into_iter().zip(first..).map(|(r, lsn)| (lsn, r)));
                }
            }
            // After an interrupted last write, a prefix of the records remains.
            let (_, last) = crate::segment::list(dir.path()).unwrap().pop().unzip();
            if let Some(last) = last {
                let len = std::fs::metadata(&last).unwrap().len();
                File::options().write(true).open(&last).unwrap().set_len(len.saturating_sub(tear)).unwrap();
            }
            let (good, bad) = read(&open(dir.path(), options).1);
            prop_assert_eq!(bad, Vec::<String>::new());
            prop_assert!(all.starts_with(&good));
        }
    }
}
