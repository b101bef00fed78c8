//! Fetches a part of an object into memory, or into a temporary file if it is large.

use std::fs::File;
use std::io::{self, BufReader, Read, Write};
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_model::Fault;
use parquet::errors::ParquetError;
use parquet::file::reader::{ChunkReader, Length};

use crate::damaged;

/// The size of a request, and the most that a blob has in memory.
const REQUEST_BYTES: u64 = 8 << 20;
/// Bounds a page, a table of strings and every other piece that is decoded at once.
const MAX_READ_BYTES: u64 = 128 << 20;

/// A bucket. Keys are relative to its prefix.
pub trait Source {
    /// The names of the folders in a folder.
    fn folders(&self, folder: &str) -> Result<Vec<String>, Fault>;
    /// Returns `None` if the object does not exist.
    fn size(&self, key: &str) -> Result<Option<u64>, Fault>;
    /// Fails with `NotFound` if the object does not exist.
    fn read(&self, key: &str, range: Range<u64>) -> Result<Bytes, Fault>;
    /// Creates an empty file, which disappears when it is closed.
    fn scratch(&self) -> io::Result<File>;
}

/// Some bytes of an object, or all.
#[derive(Debug, Clone)]
pub(crate) struct Place {
    pub(crate) key: String,
    pub(crate) range: Option<Range<u64>>,
}

impl Place {
    pub(crate) fn range(&self, source: &dyn Source) -> Result<Range<u64>, Fault> {
        let missing = || Fault::new(flamestore_model::Kind::NotFound, format!("{} is missing", self.key));
        self.range.clone().map_or_else(|| Ok(0..source.size(&self.key)?.ok_or_else(missing)?), Ok)
    }

    pub(crate) fn fetch(&self, source: &dyn Source) -> Result<Blob, Fault> {
        let Range { start, end } = self.range(source)?;
        let request = |from: u64| {
            let length = (end - from).min(REQUEST_BYTES);
            let bytes = if length == 0 { Bytes::new() } else { source.read(&self.key, from..from + length)? };
            if bytes.len() as u64 == length { Ok(bytes) } else { Err(damaged(format!("{} is cut off", self.key))) }
        };
        if end - start <= REQUEST_BYTES {
            return request(start).map(Blob::Memory);
        }
        let mut file = source.scratch().map_err(|error| unusable(&error))?;
        for from in (start..end).step_by(REQUEST_BYTES as usize) {
            file.write_all(&request(from)?).map_err(|error| unusable(&error))?;
        }
        Ok(Blob::File(Arc::new(file), end - start))
    }
}

fn unusable(error: &io::Error) -> Fault {
    Fault::unavailable(format!("cannot use a temporary file (TMPDIR): {error}"))
}

#[derive(Clone)]
pub(crate) enum Blob {
    Memory(Bytes),
    File(Arc<File>, u64),
}

impl Blob {
    pub(crate) fn read(&self, offset: u64, length: u64) -> Result<Bytes, Fault> {
        if offset.checked_add(length).is_none_or(|end| end > self.len()) {
            return Err(damaged("it is cut off, or an offset is wrong"));
        }
        if length > MAX_READ_BYTES {
            return Err(damaged(format!("one of its parts has more than {MAX_READ_BYTES} bytes")));
        }
        match self {
            Blob::Memory(bytes) => Ok(bytes.slice(offset as usize..(offset + length) as usize)),
            Blob::File(file, _) => {
                let mut bytes = vec![0; length as usize];
                file.read_exact_at(&mut bytes, offset).map_err(|error| unusable(&error))?;
                Ok(bytes.into())
            }
        }
    }

    pub(crate) fn tail(&self, length: u64) -> Result<Bytes, Fault> {
        self.read(self.len().saturating_sub(length), length)
    }
}

impl Length for Blob {
    fn len(&self) -> u64 {
        match self {
            Blob::Memory(bytes) => bytes.len() as u64,
            Blob::File(_, length) => *length,
        }
    }
}

impl ChunkReader for Blob {
    type T = BufReader<Stream>;

    fn get_read(&self, offset: u64) -> Result<Self::T, ParquetError> {
        // Only the headers of pages are read like this.
        Ok(BufReader::with_capacity(256, Stream { blob: self.clone(), offset }))
    }

    fn get_bytes(&self, offset: u64, length: usize) -> Result<Bytes, ParquetError> {
        self.read(offset, length as u64).map_err(|fault| ParquetError::External(fault.into()))
    }
}

pub(crate) struct Stream {
    blob: Blob,
    offset: u64,
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.blob.len().saturating_sub(self.offset).min(buffer.len() as u64);
        buffer[..length as usize].copy_from_slice(&self.blob.read(self.offset, length).map_err(io::Error::other)?);
        self.offset += length;
        Ok(length as usize)
    }
}
