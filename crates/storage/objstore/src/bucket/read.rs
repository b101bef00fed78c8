//! Reads whole objects and ranges.

use std::ops::Range;
use std::time::Duration;

use bytes::Bytes;
use flamestore_model::{Fault, Kind};
use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{Error, GetOptions, GetRange, ObjectStoreExt};

use super::{Bucket, MAX_PARALLEL_RANGES};
use crate::observe::BucketOperation;
use crate::{ranges, refusal};

/// Maximum wait for the next bytes of a response from a remote store, before the request is repeated.
const MAX_STALL: Duration = Duration::from_secs(4);
/// Number of consecutive stalled responses before a read fails.
const MAX_STALLS: u32 = 3;

impl Bucket {
    /// Reads and parses a small object. Returns `None` if it does not exist. If parsing fails, the object is read a
    /// second time, because the error may be in the transfer. The inner error is that of the second attempt.
    pub async fn understand<T>(
        &self,
        key: &str,
        mut read: impl FnMut(&[u8]) -> Result<T, Fault>,
    ) -> Result<Option<Result<T, Fault>>, Fault> {
        let mut tries = 0;
        loop {
            let bytes = match self.get(key).await {
                Ok(bytes) => bytes,
                Err(fault) if fault.kind == Kind::NotFound => return Ok(None),
                Err(fault) => return Err(fault),
            };
            let found = read(&bytes);
            if found.is_ok() || tries > 0 {
                return Ok(Some(found));
            }
            tries += 1;
        }
    }

    /// Reads a whole object. Fails with [`Kind::NotFound`] if it does not exist.
    pub fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Bytes, Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let mut watch = self.watch(BucketOperation::Get, 0);
            let slot = self.read_slot().await;
            self.note(|account| account.requested(1));
            let got = match self.read(&path, GetOptions::default()).await {
                Ok((size, bytes)) if bytes.len() as u64 != size => {
                    Err(refusal::retryable(key, "was received only in part"))
                }
                Ok((_, bytes)) => Ok(bytes),
                Err(e) => Err(refusal::of(e, "get", key)),
            };
            drop(slot);
            watch.bytes = got.as_ref().map_or(0, |b| b.len() as u64);
            self.note(|account| account.received(watch.bytes));
            watch.done(got.as_ref().is_err_and(|e| e.kind != Kind::NotFound));
            got
        })
    }

    /// Reads one range of an object.
    pub fn get_range<'a>(&'a self, key: &'a str, range: Range<u64>) -> BoxFuture<'a, Result<Bytes, Fault>> {
        Box::pin(async move {
            let mut got = self.get_ranges(key, std::slice::from_ref(&range)).await?;
            Ok(got.pop().unwrap_or_default())
        })
    }

    /// Reads ranges of an object and returns them in request order. Ranges that are close together are read in one
    /// request.
    ///
    /// Fails with [`Kind::Corrupt`] if a range ends after the end of the object, because callers know the size that was
    /// written.
    pub fn get_ranges<'a>(
        &'a self,
        key: &'a str,
        wanted: &'a [Range<u64>],
    ) -> BoxFuture<'a, Result<Vec<Bytes>, Fault>> {
        Box::pin(async move {
            let path = self.path(key)?;
            let reads = ranges::plan_reads(wanted, self.gap_bytes);
            let fetched = if self.local.is_some() {
                // One blocking call reads all ranges.
                let watch = self.watch(BucketOperation::GetRange, bytes_of(&reads));
                self.note(|account| account.requested(reads.len() as u64));
                let read = self.store.get_ranges(&path, &reads).await;
                watch.done(read.as_ref().is_err_and(|e| !matches!(e, Error::NotFound { .. })));
                read
            } else {
                futures::stream::iter(reads.iter().cloned())
                    .map(async |range| {
                        let _slot = self.read_slot().await;
                        self.note(|account| account.requested(1));
                        let watch = self.watch(BucketOperation::GetRange, bytes_of(std::slice::from_ref(&range)));
                        let options = GetOptions { range: Some(GetRange::Bounded(range)), ..GetOptions::default() };
                        let read = self.read(&path, options).await.map(|(_, bytes)| bytes);
                        watch.done(read.as_ref().is_err_and(|e| !matches!(e, Error::NotFound { .. })));
                        read
                    })
                    .buffered(MAX_PARALLEL_RANGES)
                    .try_collect()
                    .await
            };
            if let Ok(bytes) = &fetched {
                self.note(|account| account.received(bytes.iter().map(|b| b.len() as u64).sum()));
            }
            let fetched = match fetched {
                Err(e) => Err(self.refused_range(e, &path, key, &reads).await),
                Ok(bytes) if !whole(&reads, &bytes) => Err(self.cut_short(&path, key, &reads).await),
                Ok(bytes) => Ok(reads.iter().map(|r| r.start).zip(bytes).collect::<Vec<(u64, Bytes)>>()),
            };
            let fetched = fetched?;
            wanted.iter().map(|w| ranges::cut(w, &fetched).ok_or_else(|| too_short(key, w.end))).collect()
        })
    }

    /// The error for a response with too few bytes. Checks whether the object or only the response is too short.
    async fn cut_short(&self, path: &Path, key: &str, reads: &[Range<u64>]) -> Fault {
        let end = reads.iter().map(|r| r.end).max().unwrap_or(0);
        match self.send(|| self.store.head(path)).await {
            Ok(meta) if meta.size < end => too_short(key, end),
            Ok(_) => refusal::retryable(key, "was received only in part"),
            Err(e) => refusal::of(e, "read the metadata of", key),
        }
    }

    /// Stores use different errors for a range after the end of an object, so this checks the size of the object.
    async fn refused_range(&self, e: Error, path: &Path, key: &str, reads: &[Range<u64>]) -> Fault {
        let end = reads.iter().map(|r| r.end).max().unwrap_or(0);
        if !matches!(e, Error::NotFound { .. })
            && self.send(|| self.store.head(path)).await.is_ok_and(|meta| meta.size < end)
        {
            return too_short(key, end).caused_by(e);
        }
        refusal::of(e, "read ranges of", key)
    }

    /// Returns the size of the object and the received bytes.
    async fn read(&self, path: &Path, options: GetOptions) -> Result<(u64, Bytes), Error> {
        let get = || self.store.get_opts(path, options.clone());
        if self.remote.is_none() {
            let answer = get().await?;
            return Ok((answer.meta.size, answer.bytes().await?));
        }
        for _ in 0..MAX_STALLS {
            let answer = self.send(get).await?;
            let size = answer.meta.size;
            if let Some(bytes) = read_body(answer.into_stream()).await {
                return Ok((size, bytes?));
            }
        }
        let source = format!("received no data for {} seconds", MAX_STALL.as_secs()).into();
        Err(Error::Generic { store: "remote", source })
    }
}

/// Reads all bytes of a response. Returns `None` if it stalls.
async fn read_body(
    mut body: impl futures::Stream<Item = Result<Bytes, Error>> + Send + Unpin,
) -> Option<Result<Bytes, Error>> {
    let mut chunks = Vec::new();
    loop {
        match tokio::time::timeout(MAX_STALL, body.next()).await {
            Err(_) => return None,
            Ok(Some(Ok(chunk))) => chunks.push(chunk),
            Ok(Some(Err(e))) => return Some(Err(e)),
            Ok(None) => break,
        }
    }
    if chunks.len() == 1 {
        return chunks.pop().map(Ok);
    }
    Some(Ok(chunks.concat().into()))
}

fn bytes_of(reads: &[Range<u64>]) -> u64 {
    reads.iter().map(|r| r.end - r.start).sum()
}

fn whole(reads: &[Range<u64>], bytes: &[Bytes]) -> bool {
    reads.len() == bytes.len() && reads.iter().zip(bytes).all(|(r, b)| b.len() as u64 == r.end - r.start)
}

fn too_short(key: &str, end: u64) -> Fault {
    Fault::corrupt(format!("bucket: {key:?} ends before byte {end}: it is truncated"))
}
