//! Reads small parts of `profiles.parquet` through the cache. All panels of a page read the profiles at the ends of its range, often
//! at the same time, and those of several profile types are in one piece of the file.

use std::collections::BTreeMap;
use std::ops::Range;

use bytes::Bytes;
use flamestore_model::Fault;
use futures::future::try_join_all;
use parquet::file::reader::ChunkReader;

use crate::meta::FileMeta;
use crate::read::Block;
use crate::read::cache::{CachedItem, Claim, Entry, Key};
use crate::read::object::{Sparse, pieces};
use crate::read::sums::total_length;
use crate::refusal::unreadable;

/// A larger read would push much out of the cache.
const MAX_BYTES: u64 = 2 << 20;

impl Block {
    /// Returns the pieces that cover `wanted`, or `None` if they are too many.
    pub(crate) async fn shared_pieces(&self, file: &FileMeta, wanted: &[Range<u64>]) -> Result<Option<Sparse>, Fault> {
        let key = self.key(&file.path);
        let runs = pieces(&key, file, wanted)?;
        let count = total_length(&runs);
        if count.saturating_mul(file.piece_bytes) > MAX_BYTES {
            return Ok(None);
        }
        let mut found = BTreeMap::new();
        let mut claimed = Vec::new();
        let mut awaited = Vec::new();
        for piece in runs.iter().cloned().flatten() {
            match self.cache.claim(&self.key_of_piece(piece)) {
                Claim::Cached(entry) => drop(found.insert(piece, bytes_of(entry)?)),
                Claim::Load(slot) => claimed.push((piece, slot)),
                Claim::Taken => awaited.push(piece),
            }
        }
        // It waits for other queries only after it has filled its own slots, so there is no deadlock.
        let fetched = self.fetch_pieces(file, &Vec::from_iter(claimed.iter().map(|(piece, _)| *piece))).await?;
        for ((piece, slot), bytes) in claimed.into_iter().zip(fetched) {
            self.cache.fill(slot, Entry::Piece(bytes.clone()));
            found.insert(piece, bytes);
        }
        let of_others = try_join_all(awaited.iter().map(|piece| self.awaited_piece(file, *piece))).await?;
        found.extend(awaited.into_iter().zip(of_others));

        let part = |run: Range<u64>| {
            let bytes = Vec::from_iter(found.range(run.clone()).map(|(_, bytes)| &bytes[..])).concat();
            (run.start * file.piece_bytes, Bytes::from(bytes))
        };
        Ok(Some(Sparse::new(key, file.size, runs.into_iter().map(part).collect())))
    }

    /// Fetches the piece itself if the other query has failed or ended.
    async fn awaited_piece(&self, file: &FileMeta, piece: u64) -> Result<Bytes, Fault> {
        let load = Box::pin(async { Ok(Entry::Piece(self.fetch_pieces(file, &[piece]).await?.remove(0))) });
        bytes_of(self.cache.get(None, self.key_of_piece(piece), load).await?)
    }

    async fn fetch_pieces(&self, file: &FileMeta, pieces: &[u64]) -> Result<Vec<Bytes>, Fault> {
        if pieces.is_empty() {
            return Ok(Vec::new());
        }
        let key = self.key(&file.path);
        let range_of = |piece: &u64| piece * file.piece_bytes..((piece + 1) * file.piece_bytes).min(file.size);
        let ranges = Vec::from_iter(pieces.iter().map(range_of));
        let fetched = self.fetch(key.clone(), file, &ranges).await?.check()?;
        // A slice would keep the whole response in memory.
        let copy = |range: Range<u64>| {
            let bytes = fetched.get_bytes(range.start, (range.end - range.start) as usize).map_err(unreadable(&key))?;
            Ok(Bytes::copy_from_slice(&bytes))
        };
        ranges.into_iter().map(copy).collect()
    }

    fn key_of_piece(&self, piece: u64) -> Key {
        Key { tenant: self.tenant.clone(), block: self.meta.ulid, item: CachedItem::ProfilesPiece(piece) }
    }
}

fn bytes_of(entry: Entry) -> Result<Bytes, Fault> {
    match entry {
        Entry::Piece(bytes) => Ok(bytes),
        _ => Err(Fault::internal("block cache: the entry of a piece has another type")),
    }
}
