//! Reads the records of a segment and skips damaged ones.

use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::PathBuf;

use bytes::Bytes;
use flamestore_model::Fault;

use crate::layout::{BadHeader, HEADER_BYTES, RECORD_HEADER_BYTES, RecordHeader, VERSION};
use crate::resync::next_valid;
use crate::segment::{End, Segment, read_header};

/// Size of the read buffer.
const READ_AHEAD_BYTES: usize = 1 << 20;

/// An appended record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Record {
    pub lsn: u64,
    pub payload: Bytes,
}

/// A damaged range of a segment. Reading continues after it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogDamage {
    pub path: PathBuf,
    /// Start of the range in bytes.
    pub offset: u64,
    pub bytes: u64,
    /// LSN of the first lost record.
    pub first_lsn: u64,
    pub records: Option<u64>,
}

impl fmt::Display for LogDamage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let LogDamage { path, offset, bytes, first_lsn, records } = self;
        write!(f, "log segment {} is damaged at byte {offset} ({bytes} bytes): ", path.display())?;
        match records {
            Some(n) => write!(f, "{n} records from number {first_lsn} on are lost"),
            None => write!(f, "records from number {first_lsn} on are lost"),
        }
    }
}

impl From<LogDamage> for Fault {
    fn from(damage: LogDamage) -> Fault {
        Fault::corrupt(damage.to_string())
    }
}

/// Iterates over the records of a segment. After an error it continues with the next valid record.
#[derive(Debug)]
pub struct Records {
    path: PathBuf,
    file: BufReader<File>,
    pub(crate) salt: u64,
    /// Offset of the next record.
    pub(crate) at: u64,
    /// The header of the record that was returned last.
    pub(crate) last_header: [u8; RECORD_HEADER_BYTES],
    len: u64,
    next_lsn: u64,
    end: Option<End>,
    /// Set when nothing more can be read.
    done: bool,
}

impl Records {
    pub(crate) fn open(segment: &Segment) -> Result<Self, Fault> {
        let failed = |e: io::Error| {
            Fault::unavailable(format!("cannot read log segment {}: check the disk", segment.path.display()))
                .caused_by(e)
        };
        let file = File::open(&segment.path).map_err(failed)?;
        let len = file.metadata().map_err(failed)?.len();
        let header = read_header(&file, segment.first_lsn).map_err(failed)?;
        let header = header.map_err(|why| match why {
            BadHeader::Version(v) => Fault::corrupt(format!(
                "log segment {} has version {v}, this program reads up to {VERSION}: start the program that wrote it, \
                 or a later one",
                segment.path.display()
            )),
            BadHeader::Damaged => Fault::from(LogDamage {
                path: segment.path.clone(),
                offset: 0,
                bytes: len,
                first_lsn: segment.first_lsn,
                records: segment.end.map(|end| (end.synced_lsn + 1).saturating_sub(segment.first_lsn)),
            }),
        })?;
        let mut file = BufReader::with_capacity(READ_AHEAD_BYTES, file);
        file.seek(SeekFrom::Start(HEADER_BYTES as u64)).map_err(failed)?;
        Ok(Records {
            path: segment.path.clone(),
            file,
            salt: header.salt,
            at: HEADER_BYTES as u64,
            last_header: [0; RECORD_HEADER_BYTES],
            len,
            next_lsn: header.first_lsn,
            end: segment.end,
            done: false,
        })
    }

    /// Reads only the first `len` bytes, and continues at a record with a known offset and LSN if one is given.
    pub(crate) fn restrict(&mut self, resume: Option<(u64, u64)>, len: u64) -> Result<(), Fault> {
        (self.at, self.next_lsn) = resume.unwrap_or((self.at, self.next_lsn));
        self.len = self.len.min(len).max(self.at);
        let sought = self.file.seek(SeekFrom::Start(self.at));
        sought.map(drop).map_err(|e| self.unreadable(e))
    }

    fn unreadable(&self, e: io::Error) -> Fault {
        let message = format!("cannot read log segment {} at byte {}: check the disk", self.path.display(), self.at);
        Fault::unavailable(message).caused_by(e)
    }

    /// Reads to the end. Returns the end offset of the last valid record and the next LSN.
    pub(crate) fn find_end(mut self) -> io::Result<(u64, u64)> {
        while !self.done {
            if self.read()?.is_none() {
                self.skip_damage()?;
            }
        }
        Ok((self.at, self.next_lsn))
    }

    /// Reads the record at `self.at`. Returns `None` if it is not valid.
    fn read(&mut self) -> io::Result<Option<Record>> {
        if self.len - self.at < RECORD_HEADER_BYTES as u64 {
            return Ok(None);
        }
        let mut bytes = [0; RECORD_HEADER_BYTES];
        self.file.read_exact(&mut bytes)?;
        let header = RecordHeader::decode(&bytes);
        if header.lsn != self.next_lsn || u64::from(header.length) > self.len - self.at - RECORD_HEADER_BYTES as u64 {
            return Ok(None);
        }
        let mut payload = vec![0; header.length as usize];
        self.file.read_exact(&mut payload)?;
        if !header.matches(&payload, self.salt) {
            return Ok(None);
        }
        self.at += (RECORD_HEADER_BYTES + payload.len()) as u64;
        self.next_lsn += 1;
        self.last_header = bytes;
        Ok(Some(Record { lsn: header.lsn, payload: payload.into() }))
    }

    /// Skips to the next valid record and returns the damaged range before it.
    fn skip_damage(&mut self) -> io::Result<Option<LogDamage>> {
        let (offset, first_lsn) = (self.at, self.next_lsn);
        let good = next_valid(self.file.get_ref(), self.at, self.len, self.next_lsn, self.salt)?;
        if let Some(good) = good {
            self.file.seek(SeekFrom::Start(good))?;
            let mut bytes = [0; RECORD_HEADER_BYTES];
            self.file.read_exact(&mut bytes)?;
            self.file.seek(SeekFrom::Start(good))?;
            self.at = good;
            self.next_lsn = RecordHeader::decode(&bytes).lsn;
            let (bytes, records) = (good - offset, Some(self.next_lsn - first_lsn));
            return Ok(Some(LogDamage { path: self.path.clone(), offset, bytes, first_lsn, records }));
        }
        self.done = true;
        let lost = self.end.map(|end| (end.synced_lsn + 1).saturating_sub(first_lsn));
        // Records that were never acknowledged may be incomplete, which is not damage.
        let torn = lost == Some(0) || (lost.is_none() && offset == self.len);
        let bytes = self.len - offset;
        Ok((!torn).then(|| LogDamage { path: self.path.clone(), offset, bytes, first_lsn, records: lost }))
    }
}

impl Iterator for Records {
    type Item = Result<Record, Fault>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.done || self.end.is_some_and(|end| self.next_lsn > end.synced_lsn) {
            return None;
        }
        let found = match self.read() {
            Ok(Some(record)) => return Some(Ok(record)),
            Ok(None) => self.skip_damage(),
            Err(e) => Err(e),
        };
        match found {
            Ok(damage) => damage.map(|d| Err(d.into())),
            Err(e) => {
                self.done = true;
                Some(Err(self.unreadable(e)))
            }
        }
    }
}
