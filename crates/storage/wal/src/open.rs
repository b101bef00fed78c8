//! Finds the segments of a log and truncates an incomplete write at the end.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};

use flamestore_model::Fault;

use crate::layout::{BadHeader, FIRST_LSN, HEADER_BYTES, Header, VERSION};
use crate::segment::{End, Segment, list, read_header, sync_dir};

/// The existing segments of a log, returned by [`crate::Wal::open`].
#[derive(Debug, Clone, Default)]
pub struct Recovered {
    /// The segments in order. All are closed; new records go to a new segment.
    pub segments: Vec<Segment>,
    /// Number of bytes of an incomplete write that were truncated from the last segment.
    pub torn_bytes: u64,
}

impl Recovered {
    /// Finds the segments of a log that no process is writing.
    pub fn read(dir: &Path) -> Result<Self, Fault> {
        Ok(recover(dir)?.0)
    }
}

/// The position at which writing continues.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Resume {
    pub(crate) next_lsn: u64,
    pub(crate) synced_lsn: u64,
}

pub(crate) fn recover(dir: &Path) -> Result<(Recovered, Resume), Fault> {
    let failed = |e: io::Error| {
        Fault::unavailable(format!(
            "cannot open the log in {}: check the folder, its owner and the disk",
            dir.display()
        ))
        .caused_by(e)
    };
    std::fs::create_dir_all(dir).map_err(failed)?;
    if let Some(parent) = dir.parent().filter(|p| !p.as_os_str().is_empty()) {
        sync_dir(parent).map_err(failed)?;
    }
    let mut found = Recovered::default();
    let mut resume = Resume { next_lsn: FIRST_LSN, synced_lsn: FIRST_LSN - 1 };
    let mut files = Vec::new();
    for (first_lsn, path) in list(dir).map_err(failed)? {
        let file = File::open(&path).map_err(failed)?;
        let bytes = file.metadata().map_err(failed)?.len();
        let header = read_header(&file, first_lsn).map_err(failed)?;
        files.push(LogFile { first_lsn, path, bytes, header });
    }
    if let Some(last) = remove_headerless(&mut files).filter(|_| files.is_empty()) {
        resume = Resume { next_lsn: last, synced_lsn: last.saturating_sub(1) };
    }
    for (i, LogFile { first_lsn, path, bytes, header }) in files.iter().enumerate() {
        let (bytes, header) = (*bytes, *header);
        if let Err(BadHeader::Version(v)) = header {
            return Err(Fault::corrupt(format!(
                "log segment {} has version {v}, this program reads up to {VERSION}: start the program that wrote it, \
                 or a later one",
                path.display()
            )));
        }
        if let Some(before) = found.segments.last_mut() {
            before.end = Some(End { synced_lsn: header.map_or(first_lsn.saturating_sub(1), |h| h.synced_lsn) });
        }
        let segment = Segment { path: path.clone(), first_lsn: *first_lsn, bytes, end: None };
        let is_last = i + 1 == files.len();
        if !is_last {
            found.segments.push(segment);
            continue;
        }
        let Ok(header) = header else {
            // The segment is damaged. It is kept, and the damage is reported when it is read. The number of its records
            // is at most its size in bytes.
            let next_lsn = first_lsn.saturating_add(bytes);
            resume = Resume { next_lsn, synced_lsn: next_lsn - 1 };
            found.segments.push(segment);
            continue;
        };
        let (end, next_lsn) = segment.records()?.find_end().map_err(failed)?;
        if next_lsn == header.first_lsn {
            // The segment has no valid records, so the next one reuses its name and its synced LSN.
            found.torn_bytes = bytes - HEADER_BYTES as u64;
            resume = Resume { next_lsn, synced_lsn: header.synced_lsn };
            continue;
        }
        found.torn_bytes = bytes - end;
        if found.torn_bytes > 0 {
            let file = OpenOptions::new().write(true).open(path).map_err(failed)?;
            file.set_len(end).map_err(failed)?;
            file.sync_all().map_err(failed)?;
        }
        resume = Resume { next_lsn, synced_lsn: next_lsn - 1 };
        found.segments.push(Segment { bytes: end, ..segment });
    }
    Ok((found, resume))
}

/// A file of the log that is not validated yet.
struct LogFile {
    first_lsn: u64,
    path: PathBuf,
    bytes: u64,
    header: Result<Header, BadHeader>,
}

/// Removes segments without a complete header, which remain after a crash or a full disk. Keeps a segment if a later
/// one shows that some of its records were synced. A removed segment must not count as a successor, because the segment
/// before it can end with an incomplete write. Returns the first LSN of the last removed segment.
fn remove_headerless(files: &mut Vec<LogFile>) -> Option<u64> {
    let (mut last, mut synced_lsn) = (None, 0);
    for at in (0..files.len()).rev() {
        let file = &files[at];
        match file.header {
            Ok(header) => synced_lsn = header.synced_lsn,
            Err(BadHeader::Damaged) if file.bytes <= HEADER_BYTES as u64 && synced_lsn < file.first_lsn => {
                last = last.or(Some(file.first_lsn));
                // If deleting fails, the next start retries it.
                let _ = std::fs::remove_file(&file.path);
                files.remove(at);
            }
            Err(_) => synced_lsn = u64::MAX,
        }
    }
    last
}
