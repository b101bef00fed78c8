//! Reads the synced records of an open log in order, as excerpts that are valid segments.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use flamestore_model::{Fault, Kind};

use crate::layout::Header;
use crate::log::Shared;
use crate::records::Records;
use crate::segment::Segment;

/// A position in a log. Reads block the thread.
#[derive(Debug, Clone)]
pub struct Tail {
    shared: Arc<Shared>,
    /// The last record that was read, or 0.
    last_lsn: u64,
    /// The first LSN of the segment with that record, and the offset after the record.
    offset: Option<(u64, u64)>,
}

/// Consecutive records of one segment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct LogExcerpt {
    pub first_lsn: u64,
    pub last_lsn: u64,
    /// The salt of the segment, which identifies it.
    pub salt: u64,
}

impl Tail {
    pub(crate) fn new(shared: Arc<Shared>) -> Self {
        Tail { shared, last_lsn: 0, offset: None }
    }

    /// Continues after this record.
    pub fn seek(&mut self, last_lsn: u64) {
        (self.last_lsn, self.offset) = (last_lsn, None);
    }

    /// No acknowledged record has a greater LSN.
    pub fn synced_lsn(&self) -> u64 {
        self.shared.synced_lsn.load(Ordering::Acquire)
    }

    /// Returns whether this log has written the record with this LSN into a segment with this salt. If the segment was
    /// trimmed, only the LSN is checked.
    pub fn has_written(&self, lsn: u64, salt: u64) -> Result<bool, Fault> {
        if lsn > self.synced_lsn() {
            return Ok(false);
        }
        match self.segments().iter().rfind(|segment| segment.first_lsn <= lsn) {
            Some(segment) => Ok(segment.records()?.salt == salt),
            None => Ok(true),
        }
    }

    /// Appends the next records to `out` as a segment, until it has `max_bytes`. Returns `None` at the end of the log.
    /// Skips damaged records, which a replay reports.
    pub fn read(&mut self, out: &mut Vec<u8>, max_bytes: usize) -> Result<Option<LogExcerpt>, Fault> {
        let segments = self.segments();
        let first = segments.iter().rposition(|segment| segment.first_lsn <= self.last_lsn + 1).unwrap_or(0);
        for segment in &segments[first..] {
            let mut records = match segment.records() {
                Ok(records) => records,
                Err(fault) if fault.kind == Kind::Corrupt => continue,
                Err(fault) => return Err(fault),
            };
            let resume = self.offset.filter(|(first_lsn, _)| *first_lsn == segment.first_lsn);
            records.restrict(resume.map(|(_, offset)| (offset, self.last_lsn + 1)), segment.bytes)?;
            if let Some(excerpt) = self.read_from(segment, records, out, max_bytes)? {
                return Ok(Some(excerpt));
            }
        }
        Ok(None)
    }

    fn read_from(
        &mut self,
        segment: &Segment,
        mut records: Records,
        out: &mut Vec<u8>,
        max_bytes: usize,
    ) -> Result<Option<LogExcerpt>, Fault> {
        let (mut excerpt, salt) = (None::<LogExcerpt>, records.salt);
        while out.len() < max_bytes || excerpt.is_none() {
            let record = match records.next() {
                Some(Ok(record)) if record.lsn <= self.last_lsn => continue,
                Some(Ok(record)) => record,
                Some(Err(fault)) if fault.kind != Kind::Corrupt => return Err(fault),
                Some(Err(_)) if excerpt.is_none() => continue,
                Some(Err(_)) | None => break,
            };
            let excerpt = excerpt.get_or_insert_with(|| {
                out.reserve(usize::try_from(segment.bytes - records.at).unwrap_or(usize::MAX).min(max_bytes));
                out.extend(Header { salt, first_lsn: record.lsn, synced_lsn: self.last_lsn }.encode());
                LogExcerpt { first_lsn: record.lsn, last_lsn: record.lsn, salt }
            });
            out.extend(records.last_header);
            out.extend_from_slice(&record.payload);
            excerpt.last_lsn = record.lsn;
            (self.last_lsn, self.offset) = (record.lsn, Some((segment.first_lsn, records.at)));
        }
        Ok(excerpt)
    }

    fn segments(&self) -> Vec<Segment> {
        self.shared.segments.lock().iter().map(|file| file.segment.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use flamestore_clock::{SeededRng, SystemClock};

    use super::*;
    use crate::{Recovered, SilentWalObserver, Wal, WalOptions};

    fn open(dir: &std::path::Path, seed: u64) -> Wal {
        let options = WalOptions { segment_bytes: 300, ..WalOptions::default() };
        let (clock, rng) = (Arc::new(SystemClock::default()), Arc::new(SeededRng::new(seed)));
        Wal::open(dir, options, clock, rng, Arc::new(SilentWalObserver)).unwrap().0
    }

    #[tokio::test]
    async fn excerpts_form_a_log_with_the_same_records() {
        let (dir, copy) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let wal = open(dir.path(), 1);
        let mut tail = wal.tail();
        for n in 0..40_u8 {
            wal.append(vec![vec![Bytes::from(vec![n; 50])]]).await.unwrap();
            if n % 7 != 4 {
                continue;
            }
            if n == 18 {
                tail.seek(tail.last_lsn);
            }
            let mut out = Vec::new();
            while tail.read(&mut out, 150).unwrap().is_some() {
                Segment::save(copy.path(), &std::mem::take(&mut out)).unwrap();
            }
        }
        let segments = Recovered::read(copy.path()).unwrap().segments;
        let records = segments.iter().flat_map(|segment| segment.records().unwrap()).map(Result::unwrap);
        let expected = (0..40_u8).map(|n| (u64::from(n) + 1, vec![n; 50]));
        assert!(records.map(|record| (record.lsn, record.payload.to_vec())).eq(expected));
    }

    #[tokio::test]
    async fn a_log_recognises_only_its_own_records() {
        let mut tails = Vec::new();
        let dirs = [tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap()];
        for (seed, dir) in (1..).zip(&dirs) {
            let wal = open(dir.path(), seed);
            wal.append(vec![vec![Bytes::from_static(b"record")]]).await.unwrap();
            tails.push(wal.tail());
        }
        let LogExcerpt { salt, .. } = tails[0].read(&mut Vec::new(), 100).unwrap().unwrap();
        let found = [(0, 1), (0, 2), (1, 1)].map(|(log, lsn)| tails[log].has_written(lsn, salt).unwrap());
        assert_eq!(found, [true, false, false]);
    }
}
