//! The disk of a log as a parameter, so that a simulation can fail and time its writes.

use std::fs::File;
use std::io;
use std::path::Path;

pub trait LogDisk: Send + Sync {
    /// Makes the records of a batch durable.
    fn sync(&self, file: &File) -> io::Result<()>;

    /// The free space of the disk that has this folder. `None` if it is unknown.
    fn free_bytes(&self, _dir: &Path) -> Option<u64> {
        None
    }

    /// Called when an append is queued. The value is dropped when the commit thread has finished the append.
    fn begin_append(&self) -> Option<Box<dyn Send>> {
        None
    }
}

/// The disk of the machine.
#[derive(Debug, Clone, Copy)]
pub struct SystemDisk;

impl LogDisk for SystemDisk {
    fn sync(&self, file: &File) -> io::Result<()> {
        // On macOS, this is F_FULLFSYNC. A plain fsync would leave the records in the cache of the drive there.
        file.sync_data()
    }

    fn free_bytes(&self, dir: &Path) -> Option<u64> {
        // Some file systems report no size at all.
        let disk = rustix::fs::statvfs(dir).ok().filter(|disk| disk.f_blocks > 0)?;
        Some(disk.f_bavail.saturating_mul(disk.f_frsize))
    }
}
