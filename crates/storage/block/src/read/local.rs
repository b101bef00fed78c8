//! Lets the Parquet library read a fetched file.

use std::io::{self, Read};

use bytes::Bytes;
use parquet::errors::ParquetError;
use parquet::file::reader::{ChunkReader, Length};

use crate::write::FileContent;

/// A complete file whose checksums were verified.
pub(crate) struct Local {
    pub(crate) key: String,
    pub(crate) content: FileContent,
}

impl Length for Local {
    fn len(&self) -> u64 {
        self.content.len()
    }
}

impl ChunkReader for Local {
    type T = From;

    fn get_read(&self, start: u64) -> parquet::errors::Result<From> {
        Ok(From { content: self.content.clone(), at: start })
    }

    fn get_bytes(&self, start: u64, length: usize) -> parquet::errors::Result<Bytes> {
        self.content.range(start, length).map_err(|e| ParquetError::External(e.into()))
    }
}

/// Reads from a given offset on.
pub(crate) struct From {
    content: FileContent,
    at: u64,
}

impl Read for From {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let n = usize::try_from(self.content.len().saturating_sub(self.at)).unwrap_or(usize::MAX).min(buffer.len());
        let bytes = self.content.range(self.at, n).map_err(io::Error::other)?;
        buffer[..n].copy_from_slice(&bytes);
        self.at += n as u64;
        Ok(n)
    }
}
