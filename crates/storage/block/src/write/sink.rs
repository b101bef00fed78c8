//! A writer for the files of a block. Small files stay in memory, and larger ones are written to a temporary file.

use std::io::{self, Write};
use std::sync::Arc;

use bytes::Bytes;
use flamestore_memory::{Scratch, ScratchFile};
use flamestore_model::Fault;

use crate::write::pieces::{Checksums, Pieces};

/// Maximum size of a file in memory if there is a folder for temporary files. Without such a folder, files of any size
/// stay in memory.
pub const MAX_HELD_BYTES: usize = 1 << 20;

/// The content of a finished file, in memory or on disk.
#[derive(Debug, Clone)]
pub enum FileContent {
    Held(Bytes),
    Spilled(Arc<ScratchFile>),
}

impl FileContent {
    pub fn len(&self) -> u64 {
        match self {
            FileContent::Held(bytes) => bytes.len() as u64,
            FileContent::Spilled(file) => file.len(),
        }
    }

    /// The bytes that are in memory.
    pub fn held_bytes(&self) -> usize {
        match self {
            FileContent::Held(bytes) => bytes.len(),
            FileContent::Spilled(_) => 0,
        }
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Returns the whole content. Blocks while it reads from disk.
    pub fn bytes(&self) -> Result<Bytes, Fault> {
        match self {
            FileContent::Held(bytes) => Ok(bytes.clone()),
            FileContent::Spilled(file) => self.range(0, file.len() as usize),
        }
    }

    /// Returns `len` bytes at offset `start`. Fails if the file is shorter. Blocks while it reads from disk.
    pub fn range(&self, start: u64, len: usize) -> Result<Bytes, Fault> {
        match self {
            FileContent::Held(bytes) => {
                let start = usize::try_from(start).ok();
                let end = start.and_then(|start| start.checked_add(len)).filter(|end| *end <= bytes.len());
                match (start, end) {
                    (Some(start), Some(end)) => Ok(bytes.slice(start..end)),
                    _ => Err(Fault::internal("read past the end of a file")),
                }
            }
            FileContent::Spilled(file) => {
                let mut buffer = vec![0; len];
                file.read_at(&mut buffer, start)?;
                Ok(buffer.into())
            }
        }
    }
}

/// Collects the bytes of one file and computes its checksums.
pub(crate) struct Sink {
    /// Creates the temporary file. If `None`, the file stays in memory, whatever its size.
    spill: Option<Scratch>,
    held: Vec<u8>,
    file: Option<ScratchFile>,
    pieces: Pieces,
}

impl Sink {
    pub(crate) fn new(spill: Option<Scratch>) -> Self {
        Sink { spill, held: Vec::new(), file: None, pieces: Pieces::default() }
    }

    pub(crate) fn held_bytes(&self) -> usize {
        self.held.capacity()
    }

    fn take(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        if let Some(file) = &mut self.file {
            return file.append(bytes);
        }
        match &self.spill {
            Some(spill) if self.held.len() + bytes.len() > MAX_HELD_BYTES => {
                let mut file = spill.file()?;
                file.append(&std::mem::take(&mut self.held))?;
                file.append(bytes)?;
                self.file = Some(file);
            }
            _ => self.held.extend_from_slice(bytes),
        }
        Ok(())
    }

    pub(crate) fn finish(self) -> (FileContent, Checksums) {
        let content = match self.file {
            Some(file) => FileContent::Spilled(file.into()),
            None => FileContent::Held(self.held.into()),
        };
        (content, self.pieces.finish())
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.pieces.add(bytes);
        // The Parquet library returns this error to its caller, which extracts the fault again.
        self.take(bytes).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
