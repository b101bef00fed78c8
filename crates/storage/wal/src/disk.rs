//! The disk of a log as a parameter, so that a simulation can fail and time its writes.

use std::fs::File;
use std::io;

pub trait LogDisk: Send + Sync {
    /// Makes the records of a batch durable.
    fn sync(&self, file: &File) -> io::Result<()>;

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
        file.sync_data()
    }
}
