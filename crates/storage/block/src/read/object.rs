//! Fetches ranges of a file of a block and verifies their checksums.

use std::ops::Range;
use std::sync::Arc;

use bytes::{Buf, Bytes};
use flamestore_model::Fault;
use flamestore_objstore::{Account, Immutable};
use parquet::errors::ParquetError;
use parquet::file::reader::{ChunkReader, Length};

use crate::meta::FileMeta;
use crate::read::Block;
use crate::refusal::corrupt;

impl Block {
    /// Returns the same block with reads counted in the account of one query.
    #[must_use]
    pub fn on(&self, account: Arc<Account>) -> Self {
        Block { bucket: self.bucket.on(account), ..self.clone() }
    }

    /// The account of the query that reads this block.
    pub fn account(&self) -> Option<&Account> {
        self.bucket.account()
    }

    /// Fetches the pieces of a file that cover `wanted`. The caller must verify their checksums with
    /// [`Fetched::check`].
    pub(crate) async fn fetch(&self, key: String, file: &FileMeta, wanted: &[Range<u64>]) -> Result<Fetched, Fault> {
        let pieces = pieces(&key, file, wanted)?;
        let piece = file.piece_bytes.max(1);
        let ranges: Vec<Range<u64>> = pieces.iter().map(|r| r.start * piece..(r.end * piece).min(file.size)).collect();
        // Boxed because the futures are large.
        let bytes = match self.cache.disk() {
            Some(disk) => Box::pin(disk.get_ranges(&self.bucket, &immutable(&key, file), &ranges)).await?,
            None => Box::pin(self.bucket.get_ranges(&key, &ranges)).await?,
        };
        let crcs = pieces.iter().map(|r| file.piece_crc32c[r.start as usize..r.end as usize].to_vec()).collect();
        let parts = ranges.into_iter().map(|r| r.start).zip(bytes).collect();
        Ok(Fetched { sparse: Sparse { key, size: file.size, parts }, piece, crcs })
    }
}

/// The indexes of the pieces that cover `wanted`, as sorted ranges that are not adjacent.
pub(crate) fn pieces(key: &str, file: &FileMeta, wanted: &[Range<u64>]) -> Result<Vec<Range<u64>>, Fault> {
    let piece = file.piece_bytes.max(1);
    let merged =
        united(wanted.iter().filter(|r| r.start < r.end).map(|r| r.start / piece..r.end.div_ceil(piece)).collect());
    if merged.last().is_some_and(|last| last.end > file.piece_crc32c.len() as u64) {
        return Err(corrupt(key, "its footer refers to bytes after its end"));
    }
    Ok(merged)
}

/// Sorts ranges, and joins those that touch or overlap.
pub(crate) fn united(mut ranges: Vec<Range<u64>>) -> Vec<Range<u64>> {
    ranges.sort_unstable_by_key(|rows| rows.start);
    ranges.dedup_by(|next, last| {
        let touches = next.start <= last.end;
        if touches {
            last.end = last.end.max(next.end);
        }
        touches
    });
    ranges
}

/// Describes the file for the disk cache.
fn immutable(key: &str, file: &FileMeta) -> Immutable {
    let (piece, crcs) = (file.piece_bytes.max(1), file.piece_crc32c.clone());
    let sound = move |at: u64, bytes: &[u8]| {
        let first = usize::try_from(at / piece).unwrap_or(usize::MAX);
        let mut known = crcs.iter().skip(first);
        let size = usize::try_from(piece).unwrap_or(usize::MAX);
        bytes.chunks(size).all(|bytes| known.next().is_some_and(|crc| crc32c::crc32c(bytes) == *crc))
    };
    Immutable { key: key.to_owned(), size: file.size, piece_bytes: piece, sound: Arc::new(sound) }
}

/// Fetched bytes whose checksums are not verified yet.
#[derive(Clone)]
pub(crate) struct Fetched {
    sparse: Sparse,
    piece: u64,
    crcs: Vec<Vec<u32>>,
}

impl Fetched {
    /// Verifies all checksums (about 0.1 ms per MiB).
    pub(crate) fn check(self) -> Result<Sparse, Fault> {
        for ((start, bytes), crcs) in self.sparse.parts.iter().zip(&self.crcs) {
            for (i, (piece, crc)) in bytes.chunks(self.piece as usize).zip(crcs).enumerate() {
                if crc32c::crc32c(piece) != *crc {
                    let at = start + i as u64 * self.piece;
                    let end = at + piece.len() as u64;
                    return Err(corrupt(
                        &self.sparse.key,
                        format_args!("the checksum of bytes {at} to {end} is wrong"),
                    ));
                }
            }
        }
        Ok(self.sparse)
    }
}

/// Some ranges of a file in memory. The Parquet library reads them as if this were the whole file.
#[derive(Debug, Clone)]
pub(crate) struct Sparse {
    pub(crate) key: String,
    size: u64,
    /// Sorted, disjoint: (start, bytes).
    parts: Vec<(u64, Bytes)>,
}

impl Sparse {
    /// `parts` are sorted and disjoint, each with its start. Their checksums must have been verified.
    pub(crate) fn new(key: String, size: u64, parts: Vec<(u64, Bytes)>) -> Self {
        Sparse { key, size, parts }
    }

    fn from(&self, start: u64) -> parquet::errors::Result<Bytes> {
        let at = self.parts.partition_point(|(s, _)| *s <= start).checked_sub(1);
        let found = at.and_then(|at| self.parts.get(at)).and_then(|(s, bytes)| {
            let skip = usize::try_from(start - s).ok()?;
            (skip <= bytes.len()).then(|| bytes.slice(skip..))
        });
        found.ok_or_else(|| ParquetError::General(format!("byte {start} was not fetched")))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.parts.iter().map(|(_, bytes)| bytes.len()).sum()
    }
}

impl Length for Sparse {
    fn len(&self) -> u64 {
        self.size
    }
}

impl ChunkReader for Sparse {
    type T = bytes::buf::Reader<Bytes>;

    fn get_read(&self, start: u64) -> parquet::errors::Result<Self::T> {
        Ok(self.from(start)?.reader())
    }

    fn get_bytes(&self, start: u64, length: usize) -> parquet::errors::Result<Bytes> {
        let bytes = self.from(start)?;
        if bytes.len() < length {
            return Err(ParquetError::General(format!("bytes {start} to {} were not fetched", start + length as u64)));
        }
        Ok(bytes.slice(..length))
    }
}
