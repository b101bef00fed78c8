//! The commit thread: writes all queued records as one batch, syncs once, and notifies all callers.
//!
//! This is a hot path. Benchmark: `benches/append.rs`.

use std::fs::{File, OpenOptions};
use std::io::{self, IoSlice, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_model::{Fault, FaultId};

use crate::layout::{HEADER_BYTES, Header, RECORD_HEADER_BYTES, RecordHeader};
use crate::log::{CommittedRecords, Entry, SegmentFile, Shared};
use crate::observe::Batch;
use crate::open::Resume;
use crate::segment::{Segment, file_name, sync_dir};

pub(crate) struct Writer {
    shared: Arc<Shared>,
    segment: Option<OpenSegment>,
    next_lsn: u64,
    synced_lsn: u64,
}

/// Closes the log when the commit thread ends, even after a panic, so that no caller waits forever.
struct CloseAtEnd(Arc<Shared>);

impl Drop for CloseAtEnd {
    fn drop(&mut self) {
        let mut queue = self.0.queue.lock();
        queue.closed = true;
        queue.entries.clear();
    }
}

struct OpenSegment {
    file: File,
    salt: u64,
    bytes: u64,
}

impl Writer {
    pub(crate) fn new(shared: Arc<Shared>, resume: Resume) -> Self {
        Writer { shared, segment: None, next_lsn: resume.next_lsn, synced_lsn: resume.synced_lsn }
    }

    /// Runs until the log is closed and the queue is empty.
    pub(crate) fn run(mut self) {
        let _closing = CloseAtEnd(self.shared.clone());
        while let Some(batch) = self.take() {
            let committed = catch_unwind(AssertUnwindSafe(|| self.commit(&batch)));
            match committed.unwrap_or_else(|_| Err(io::Error::other("a panic, which is a bug"))) {
                Ok(first_lsn) => notify_callers(batch, first_lsn),
                Err(e) => {
                    self.fail(batch, &e);
                    if !self.reopen() {
                        return;
                    }
                }
            }
        }
    }

    /// Waits for queued entries. Returns `None` when the log is closed.
    fn take(&self) -> Option<Vec<Entry>> {
        let mut queue = self.shared.queue.lock();
        while queue.entries.is_empty() {
            if queue.closed {
                return None;
            }
            self.shared.wake.wait(&mut queue);
        }
        let mut bytes = 0;
        let mut count = 0;
        for entry in &queue.entries {
            bytes += entry.bytes;
            if count > 0 && bytes > self.shared.options.max_batch_bytes {
                break;
            }
            count += 1;
        }
        Some(queue.entries.drain(..count).collect())
    }

    /// Writes and syncs a batch; returns the LSN of its first record.
    fn commit(&mut self, batch: &[Entry]) -> io::Result<u64> {
        let ends_segment = batch.iter().any(|entry| entry.records.is_empty());
        let max_bytes = if ends_segment { HEADER_BYTES as u64 + 1 } else { self.shared.options.segment_bytes };
        let segment = match self.segment.take() {
            Some(open) if open.bytes < max_bytes => open,
            full => {
                drop(full);
                self.create()?
            }
        };
        let segment = self.segment.insert(segment);

        let first_lsn = self.next_lsn;
        let records = || batch.iter().flat_map(|entry| &entry.records);
        let headers: Vec<[u8; RECORD_HEADER_BYTES]> = records()
            .zip(first_lsn..)
            .map(|(r, lsn)| RecordHeader::new(r.length, lsn, r.checksum, segment.salt).encode())
            .collect();
        if headers.is_empty() {
            return Ok(first_lsn);
        }
        let mut slices = Vec::with_capacity(headers.len() * 3);
        for (record, header) in records().zip(&headers) {
            slices.push(IoSlice::new(header));
            slices.extend(record.parts.iter().map(|part| IoSlice::new(part)));
        }
        let bytes = slices.iter().map(|s| s.len() as u64).sum::<u64>();
        // The LSNs are never reused, even if the batch fails.
        self.next_lsn += headers.len() as u64;
        self.shared.next_lsn.store(self.next_lsn, Ordering::Release);

        let started = self.shared.clock.monotonic_nanos();
        #[cfg(debug_assertions)]
        fail::fail_point!("wal-before-write", |_| Err(io::Error::other("injected")));
        write_all(&mut segment.file, &mut slices)?;
        #[cfg(debug_assertions)]
        fail::fail_point!("wal-after-write", |_| Err(io::Error::other("injected")));
        let written = self.shared.clock.monotonic_nanos();
        self.shared.disk.sync(&segment.file)?;
        #[cfg(debug_assertions)]
        fail::fail_point!("wal-after-sync", |_| Err(io::Error::other("injected")));
        let synced = self.shared.clock.monotonic_nanos();

        segment.bytes += bytes;
        self.synced_lsn = self.next_lsn - 1;
        if let Some(kept) = self.shared.segments.lock().back_mut() {
            kept.segment.bytes = segment.bytes;
        }
        self.shared.synced_lsn.store(self.synced_lsn, Ordering::Release);
        self.shared.observer.committed(Batch {
            records: headers.len(),
            bytes,
            write_nanos: written.saturating_sub(started),
            sync_nanos: synced.saturating_sub(written),
        });
        Ok(first_lsn)
    }

    /// Creates a segment. Its header and its directory entry are synced before any record is written.
    fn create(&self) -> io::Result<OpenSegment> {
        let header = Header { salt: self.shared.rng.next_u64(), first_lsn: self.next_lsn, synced_lsn: self.synced_lsn };
        let path: PathBuf = self.shared.dir.join(file_name(self.next_lsn));
        #[cfg(debug_assertions)]
        fail::fail_point!("wal-create", |_| Err(io::Error::other("injected")));
        // An existing file with this name has no acknowledged records: opening the log has checked that, and a failed
        // attempt writes none.
        let write = || -> io::Result<File> {
            let mut file = OpenOptions::new().create(true).write(true).truncate(true).open(&path)?;
            file.write_all(&header.encode())?;
            file.sync_all()?;
            sync_dir(&self.shared.dir)?;
            Ok(file)
        };
        let file = write().inspect_err(|_| {
            // A full disk may leave an empty file. If it cannot be deleted, the next attempt replaces it.
            let _ = std::fs::remove_file(&path);
        })?;
        self.close_segment();
        let mut segments = self.shared.segments.lock();
        let bytes = HEADER_BYTES as u64;
        // A repeated attempt uses the same name and replaces the first entry.
        segments.retain(|s| s.segment.path != path);
        let segment = Segment { path, first_lsn: header.first_lsn, bytes, end: None };
        segments.push_back(SegmentFile { segment, end_lsn: None });
        Ok(OpenSegment { file, salt: header.salt, bytes })
    }

    /// Marks the newest segment as closed, so that it can be trimmed.
    fn close_segment(&self) {
        if let Some(newest) = self.shared.segments.lock().back_mut().filter(|s| s.end_lsn.is_none()) {
            newest.end_lsn = Some(self.next_lsn);
        }
    }

    /// Handles a failed write or sync. It is unknown which records of the batch are on disk, so nothing is acknowledged
    /// until a new segment is created.
    fn fail(&mut self, batch: Vec<Entry>, error: &io::Error) {
        tracing::error!(dir = %self.shared.dir.display(), %error, "cannot write to the log; pushes are rejected");
        if let Some(segment) = self.segment.take() {
            // Frees the disk space of the failed batch. If this fails, the next start still recognises that the batch
            // was not acknowledged.
            let _ = segment.file.set_len(segment.bytes);
        }
        self.close_segment();
        *self.shared.failure.lock() = Some(error.to_string());
        self.shared.observer.failed();
        self.refuse(batch, error);
    }

    fn refuse(&self, batch: impl IntoIterator<Item = Entry>, error: &io::Error) {
        for entry in batch {
            let fault = Fault::of(
                FaultId::LogFailing,
                format!("cannot write to the log ({error}): check the disk and try again"),
            );
            let _ = entry.done.send(Err(fault));
        }
    }

    /// Tries to create a new segment until this succeeds. The header of the new segment contains the last synced LSN,
    /// so the records of the failed batch are never treated as acknowledged. Returns false if the log was closed.
    fn reopen(&mut self) -> bool {
        loop {
            if !self.pause(self.shared.options.revive_after) {
                return false;
            }
            match self.create() {
                Ok(segment) => {
                    self.segment = Some(segment);
                    *self.shared.failure.lock() = None;
                    tracing::info!(dir = %self.shared.dir.display(), "the log is writable again");
                    return true;
                }
                Err(error) => {
                    *self.shared.failure.lock() = Some(error.to_string());
                    self.shared.observer.failed();
                }
            }
        }
    }

    /// Rejects all appends for this duration. Returns false if the log was closed.
    fn pause(&self, duration: Duration) -> bool {
        let until = self.shared.clock.monotonic_nanos().saturating_add(duration.as_nanos() as u64);
        let mut queue = self.shared.queue.lock();
        loop {
            let refused = std::mem::take(&mut queue.entries);
            self.refuse(refused, &io::Error::other("after a failed write"));
            if queue.closed {
                return false;
            }
            let left = until.saturating_sub(self.shared.clock.monotonic_nanos());
            if left == 0 {
                return true;
            }
            // The timeout also ends the loop, because a simulated clock may not advance.
            if self.shared.wake.wait_for(&mut queue, Duration::from_nanos(left)).timed_out() && queue.entries.is_empty()
            {
                return !queue.closed;
            }
        }
    }
}

fn notify_callers(batch: Vec<Entry>, mut first_lsn: u64) {
    for entry in batch {
        let records = entry.records.len() as u64;
        // An error means that the caller was dropped.
        let _ = entry.done.send(Ok(CommittedRecords { first_lsn }));
        first_lsn += records;
    }
}

fn write_all(file: &mut File, mut slices: &mut [IoSlice<'_>]) -> io::Result<()> {
    // Skips empty slices at the front, because a write of zero bytes would look like an error.
    IoSlice::advance_slices(&mut slices, 0);
    while !slices.is_empty() {
        match file.write_vectored(slices) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(n) => IoSlice::advance_slices(&mut slices, n),
            Err(e) if e.kind() == io::ErrorKind::Interrupted => {}
            Err(e) => return Err(e),
        }
    }
    Ok(())
}
