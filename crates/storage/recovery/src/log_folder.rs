//! The copy of one generation of a log: consecutive create-only objects, each a header and an excerpt of the log.
//!
//! The owner of the log creates one object after the other. Any process can end the log by creating the next object as
//! a fence, so the bucket decides between an owner and a successor. The owner deletes old objects, and therefore a
//! fence counts only as the last object.

use std::collections::BTreeMap;

use bytes::Bytes;
use crc32c::crc32c;
use flamestore_model::{Fault, Kind};
use flamestore_objstore::{Bucket, Put};
use futures::{StreamExt, TryStreamExt};

use crate::{FOLDER, PARALLEL_OBJECTS};

const MAGIC: &[u8; 8] = b"FLAMECP1";
const DIGITS: usize = 20;
/// Maximum number of objects that the owner may create before a fence succeeds.
const MAX_FENCE_TRIES: usize = 100;
const MAX_LISTINGS: usize = 5;

/// The state of a log at one object of its copy.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CopyHeader {
    pub is_fence: bool,
    /// The last record in this object or an earlier one, and the salt of its segment. 0 if there is none.
    pub last_lsn: u64,
    pub salt: u64,
    /// No copied record has a later epoch.
    pub last_epoch: u64,
    /// All earlier epochs are in blocks.
    pub flushed_below: u64,
    /// All earlier records are in blocks.
    pub needed_lsn: u64,
}

impl CopyHeader {
    pub const BYTES: usize = 64;

    pub fn encode(&self) -> [u8; Self::BYTES] {
        let fields =
            [self.is_fence.into(), self.last_lsn, self.salt, self.last_epoch, self.flushed_below, self.needed_lsn];
        let mut out = [0; Self::BYTES];
        out[..8].copy_from_slice(MAGIC);
        out[8..56].copy_from_slice(fields.map(u64::to_le_bytes).as_flattened());
        let checksum = u64::from(crc32c(&out[..56]));
        out[56..].copy_from_slice(&checksum.to_le_bytes());
        out
    }

    pub fn decode(object: &[u8]) -> Result<Self, Fault> {
        let damaged = || Fault::corrupt("a WAL archive is damaged, or a later version has written it");
        let bytes: &[u8; Self::BYTES] = object.first_chunk().ok_or_else(damaged)?;
        let field = |n: usize| u64::from_le_bytes(bytes.as_chunks().0[n]);
        if !bytes.starts_with(MAGIC) || field(7) != u64::from(crc32c(&bytes[..56])) {
            return Err(damaged());
        }
        Ok(CopyHeader {
            is_fence: field(1) != 0,
            last_lsn: field(2),
            salt: field(3),
            last_epoch: field(4),
            flushed_below: field(5),
            needed_lsn: field(6),
        })
    }

    /// Whether all copied records are in blocks.
    pub fn is_flushed(&self) -> bool {
        self.last_lsn == 0 || self.last_lsn < self.needed_lsn
    }

    fn to_bytes(self) -> Bytes {
        Bytes::copy_from_slice(&self.encode())
    }
}

#[derive(Debug, Clone)]
pub struct LogFolder {
    bucket: Bucket,
    folder: String,
    /// The lowest number that listings return, or 0.
    first: u64,
}

impl LogFolder {
    pub fn new(bucket: Bucket, name: &str, generation: u64) -> Self {
        LogFolder { bucket, folder: format!("{FOLDER}/logs/{name}/{generation}"), first: 0 }
    }

    /// Returns the same folder for a reader that knows the objects before `first`. Its listings are shorter.
    #[must_use]
    pub fn since(&self, first: u64) -> Self {
        LogFolder { first, ..self.clone() }
    }

    fn key(&self, number: u64) -> String {
        format!("{}/{number:0DIGITS$}", self.folder)
    }

    /// The key of the description of epochs that a replay has split.
    pub fn parts_key(&self) -> String {
        format!("{}/replay-parts", self.folder)
    }

    /// The key of the highest number that was deleted with all lower ones.
    pub fn trimmed_key(&self) -> String {
        format!("{}/trimmed", self.folder)
    }

    /// The key of the last LSN of an ingester that has become idle with all its records in an `async` copy.
    pub fn idle_key(&self) -> String {
        format!("{}/idle", self.folder)
    }

    /// The key of a text that an ingester of a cluster keeps changing while it uploads no records.
    pub fn alive_key(&self) -> String {
        format!("{}/alive", self.folder)
    }

    pub(crate) async fn alive_text(&self) -> Result<Option<Vec<u8>>, Fault> {
        Ok(existing(self.bucket.get(&self.alive_key()).await)?.map(Vec::from))
    }

    /// Returns the number in [`LogFolder::trimmed_key`].
    async fn trimmed(&self) -> Result<Option<u64>, Fault> {
        let text = existing(self.bucket.get(&self.trimmed_key()).await)?;
        Ok(text.and_then(|text| str::from_utf8(&text).ok()?.parse().ok()))
    }

    /// Returns whether the reader needs no object before this one: there is none, it knows them, or the owner has deleted them.
    pub async fn starts_at(&self, number: u64) -> Result<bool, Fault> {
        Ok(number <= self.first.max(1) || self.trimmed().await? == Some(number - 1))
    }

    /// Returns the LSN in [`LogFolder::idle_key`]. `None` after a fence, because others may have known a later state.
    pub async fn idle_lsn(&self) -> Result<Option<u64>, Fault> {
        if self.last().await?.1.is_fence {
            return Ok(None);
        }
        let text = existing(self.bucket.get(&self.idle_key()).await)?;
        Ok(text.and_then(|text| str::from_utf8(&text).ok()?.parse().ok()))
    }

    /// The numbers of the objects, sorted. They start at 1.
    pub async fn numbers(&self) -> Result<Vec<u64>, Fault> {
        Ok(self.sizes().await?.into_keys().collect())
    }

    /// The sizes of the objects, by number.
    ///
    /// A bucket with versioning needs minutes to list past the deleted objects of a day, so the listing starts at the
    /// last of them. If that one exists, or no later one, the bucket was restored and the whole folder is listed.
    pub async fn sizes(&self) -> Result<BTreeMap<u64, u64>, Fault> {
        if self.first > 1 {
            return self.sizes_after(Some(&self.key(self.first - 1))).await;
        }
        if let Some(trimmed) = self.trimmed().await? {
            let sizes = self.sizes_after(Some(&self.key(trimmed.saturating_sub(1)))).await?;
            if sizes.first_key_value().is_some_and(|(first, _)| *first > trimmed) {
                return Ok(sizes);
            }
        }
        self.sizes_after(None).await
    }

    async fn sizes_after(&self, key: Option<&str>) -> Result<BTreeMap<u64, u64>, Fault> {
        let objects: Vec<_> = self.bucket.list_after(&self.folder, key).try_collect().await?;
        Ok(objects.iter().filter_map(|o| Some((o.key.rsplit('/').next()?.parse().ok()?, o.bytes))).collect())
    }

    pub async fn create(&self, number: u64, object: Bytes) -> Result<Put, Fault> {
        self.bucket.put_create(&self.key(number), object).await
    }

    /// Reads an object. Returns `None` if it does not exist.
    pub async fn read(&self, number: u64) -> Result<Option<Bytes>, Fault> {
        existing(self.bucket.get(&self.key(number)).await)
    }

    pub async fn header(&self, number: u64) -> Result<Option<CopyHeader>, Fault> {
        let key = self.key(number);
        let read = existing(self.bucket.get_range(&key, 0..CopyHeader::BYTES as u64).await)?;
        read.map(|bytes| CopyHeader::decode(&bytes).map_err(|fault| fault.at(&key))).transpose()
    }

    /// Returns the number and the header of the last object, or 0 and an empty header.
    pub async fn last(&self) -> Result<(u64, CopyHeader), Fault> {
        // A flush can delete the listed object before it is read.
        for _ in 0..MAX_LISTINGS {
            let listed = self.numbers().await?.last().copied();
            let mut last = (0, CopyHeader::default());
            // Objects may have been created since the listing.
            let mut number = listed.unwrap_or(1);
            while let Some(header) = self.header(number).await? {
                last = (number, header);
                number += 1;
            }
            if listed.is_none() || last.0 > 0 {
                return Ok(last);
            }
        }
        Err(Fault::unavailable(format!("{} changed while it was read; the call can be repeated", self.folder)))
    }

    /// Returns the time at which the last object before the fence was written, or `None` if there is none.
    pub async fn copied_until_ms(&self) -> Result<Option<i64>, Fault> {
        let (number, last) = self.last().await?;
        let object = self.bucket.head(&self.key(number - u64::from(last.is_fence))).await?;
        Ok(object.map(|object| object.modified_ms))
    }

    /// Ends the log, unless it has a fence already. Returns the number and the header of the fence.
    pub async fn fence(&self) -> Result<(u64, CopyHeader), Fault> {
        for _ in 0..MAX_FENCE_TRIES {
            let (number, header) = self.last().await?;
            if header.is_fence {
                return Ok((number, header));
            }
            self.create(number + 1, CopyHeader { is_fence: true, ..header }.to_bytes()).await?;
        }
        Err(Fault::unavailable(format!("{} cannot be fenced, because its ingester keeps writing", self.folder)))
    }

    /// Records that a successor has found records missing. After [`LogFolder::finish`], nothing else shows that.
    pub async fn mark_incomplete(&self) -> Result<(), Fault> {
        self.bucket.put(&self.incomplete_key(), Bytes::from_static(b"1")).await
    }

    pub async fn is_incomplete(&self) -> Result<bool, Fault> {
        Ok(self.bucket.head(&self.incomplete_key()).await?.is_some())
    }

    fn incomplete_key(&self) -> String {
        format!("{}/incomplete", self.folder)
    }

    /// Marks a fenced log as flushed and deletes its records.
    ///
    /// The fence stays, so that the owner finds it whenever it returns. So does the key before it, which the owner may
    /// create again if it has missed a response.
    pub async fn finish(&self, number: u64, fence: CopyHeader) -> Result<(), Fault> {
        self.bucket.delete(&self.alive_key()).await?;
        if fence.last_lsn == 0 {
            return Ok(());
        }
        let fence = CopyHeader { needed_lsn: u64::MAX, ..fence };
        for number in [number, number - 1] {
            self.bucket.put(&self.key(number), fence.to_bytes()).await?;
        }
        self.bucket.delete(&self.parts_key()).await?;
        self.bucket.delete(&self.idle_key()).await?;
        self.trim(self.numbers().await?.into_iter().filter(|older| older + 1 < number).collect()).await
    }

    /// Deletes the oldest objects, and lets later listings start after them. `numbers` must be sorted.
    pub async fn trim(&self, numbers: Vec<u64>) -> Result<(), Fault> {
        let Some(last) = numbers.last().copied() else { return Ok(()) };
        self.delete(numbers).await?;
        self.bucket.put(&self.trimmed_key(), last.to_string().into()).await
    }

    pub async fn delete(&self, numbers: Vec<u64>) -> Result<(), Fault> {
        let deletes =
            futures::stream::iter(numbers).map(|number| async move { self.bucket.delete(&self.key(number)).await });
        deletes.buffer_unordered(PARALLEL_OBJECTS).try_collect().await
    }
}

fn existing(read: Result<Bytes, Fault>) -> Result<Option<Bytes>, Fault> {
    match read {
        Err(fault) if fault.kind == Kind::NotFound => Ok(None),
        read => read.map(Some),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn folder(numbers: impl IntoIterator<Item = u64>) -> LogFolder {
        let folder = LogFolder::new(Bucket::in_memory(), "owner", 7);
        for number in numbers {
            let header = CopyHeader { last_lsn: number * 10, ..CopyHeader::default() };
            folder.create(number, [&header.encode()[..], b"records"].concat().into()).await.unwrap();
        }
        folder
    }

    #[tokio::test]
    async fn a_fence_takes_the_next_number_of_the_owner() {
        let folder = folder(3..=5).await;
        let fence = (6, CopyHeader { is_fence: true, last_lsn: 50, ..CopyHeader::default() });
        assert_eq!([folder.fence().await.unwrap(), folder.fence().await.unwrap()], [fence; 2]);
        assert_eq!(folder.create(6, Bytes::new()).await.unwrap(), Put::AlreadyExists);
    }

    #[tokio::test]
    async fn a_fence_at_a_deleted_number_does_not_count() {
        let folder = folder(5..=6).await;
        folder.create(2, CopyHeader { is_fence: true, ..CopyHeader::default() }.to_bytes()).await.unwrap();
        assert_eq!(folder.fence().await.unwrap().0, 7);
    }

    #[tokio::test]
    async fn a_finished_log_keeps_its_fence_and_no_records() {
        let folder = folder(1..=5).await;
        let (number, fence) = folder.fence().await.unwrap();
        assert!(!fence.is_flushed());
        folder.finish(number, fence).await.unwrap();
        assert_eq!(folder.numbers().await.unwrap(), [5, 6]);
        assert_eq!(folder.read(5).await.unwrap().unwrap().len(), CopyHeader::BYTES);
        let (_, last) = folder.last().await.unwrap();
        assert!(last.is_fence && last.is_flushed() && last.last_lsn == 50);
    }

    #[tokio::test]
    async fn a_listing_starts_after_the_trimmed_objects_unless_the_bucket_was_restored() {
        let folder = folder(1..=5).await;
        folder.trim(vec![1, 2, 3]).await.unwrap();
        folder.create(1, Bytes::new()).await.unwrap();
        assert_eq!(folder.numbers().await.unwrap(), [4, 5]);
        for wrong in ["4", "9", "0", "", "x"] {
            folder.bucket.put(&folder.trimmed_key(), wrong.into()).await.unwrap();
            assert_eq!(folder.numbers().await.unwrap(), [1, 4, 5], "{wrong:?}");
        }
    }

    #[test]
    fn any_changed_bit_of_a_header_is_detected() {
        let header =
            CopyHeader { is_fence: true, last_lsn: 1, salt: 2, last_epoch: 3, flushed_below: 4, needed_lsn: 5 };
        assert_eq!(CopyHeader::decode(&header.encode()).unwrap(), header);
        for bit in 0..CopyHeader::BYTES * 8 {
            let mut bytes = header.encode();
            bytes[bit / 8] ^= 1 << (bit % 8);
            assert!(CopyHeader::decode(&bytes).is_err(), "bit {bit}");
        }
    }
}
