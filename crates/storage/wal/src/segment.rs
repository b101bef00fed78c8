//! A segment, one file of the log.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Once;

use flamestore_model::Fault;

use crate::layout::{BadHeader, HEADER_BYTES, Header};
use crate::records::Records;

/// A closed segment. Several can be read concurrently.
#[derive(Debug, Clone)]
pub struct Segment {
    pub path: PathBuf,
    /// First LSN, from the file name.
    pub first_lsn: u64,
    /// Length of the file.
    pub bytes: u64,
    /// The end of this segment according to the next one. `None` for the last segment.
    pub(crate) end: Option<End>,
}

/// The end of a segment, as recorded in the next one.
#[derive(Debug, Clone, Copy)]
pub(crate) struct End {
    /// Records with a greater LSN were never acknowledged and are not read.
    pub(crate) synced_lsn: u64,
}

impl Segment {
    /// Returns the records in order. At most one is in memory.
    pub fn records(&self) -> Result<Records, Fault> {
        Records::open(self)
    }

    /// Saves an excerpt as a segment in a folder, without a sync. Returns its first LSN.
    pub fn save(dir: &Path, excerpt: &[u8]) -> Result<u64, Fault> {
        let header = excerpt.first_chunk().and_then(|bytes| Header::decode(bytes).ok());
        let header = header.ok_or_else(|| Fault::corrupt("an excerpt of a log has no valid header"))?;
        let path = dir.join(file_name(header.first_lsn));
        std::fs::write(&path, excerpt)
            .map(|()| header.first_lsn)
            .map_err(|e| Fault::unavailable(format!("cannot write {}: check the disk", path.display())).caused_by(e))
    }
}

pub(crate) fn file_name(first_lsn: u64) -> String {
    format!("{first_lsn:020}.wal")
}

/// Lists the segments of a folder in order, as (first LSN, path).
pub(crate) fn list(dir: &Path) -> io::Result<Vec<(u64, PathBuf)>> {
    let mut out = Vec::new();
    for entry in std::fs::read_dir(dir)? {
        let path = entry?.path();
        let name = path.file_name().and_then(|n| n.to_str()).unwrap_or("");
        let Some(digits) = name.strip_suffix(".wal").filter(|d| d.len() == 20) else { continue };
        if let Ok(first_lsn) = digits.parse() {
            out.push((first_lsn, path));
        }
    }
    out.sort_unstable();
    Ok(out)
}

/// Reads the header of a segment. `first_lsn` is the LSN in its file name.
pub(crate) fn read_header(file: &File, first_lsn: u64) -> io::Result<Result<Header, BadHeader>> {
    let mut bytes = [0; HEADER_BYTES];
    match file.read_exact_at(&mut bytes, 0) {
        Ok(()) => {
            Ok(Header::decode(&bytes)
                .and_then(|h| if h.first_lsn == first_lsn { Ok(h) } else { Err(BadHeader::Damaged) }))
        }
        Err(e) if e.kind() == io::ErrorKind::UnexpectedEof => Ok(Err(BadHeader::Damaged)),
        Err(e) => Err(e),
    }
}

/// Syncs a folder, so that its file names survive a crash. File systems that do not support this, such as shared
/// folders of virtual machines, are ignored.
pub fn sync_dir(dir: &Path) -> io::Result<()> {
    static WARNED: Once = Once::new();
    match File::open(dir)?.sync_all() {
        Err(error) if matches!(error.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => {
            WARNED.call_once(|| {
                let dir = dir.display();
                tracing::warn!(%dir, %error, "this file system cannot sync folders: new log files may be lost after a power failure");
            });
            Ok(())
        }
        synced => synced,
    }
}
