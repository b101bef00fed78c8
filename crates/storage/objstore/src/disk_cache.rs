//! A disk cache for pages of immutable objects, in a local folder of limited size.
//!
//! Every page is verified when it is read. A page that is truncated, damaged, missing or wrong is read from the bucket
//! again. So pages are not synced to disk, and a lost or copied folder does no harm.
//!
//! `quick_cache` decides which pages are evicted, as in the in-memory cache of blocks. Complete disk cache crates have
//! their own log, threads and recovery, which plain files do not need.

mod claim;
mod folder;

use std::collections::{HashMap, HashSet};
use std::fmt;
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;

use bytes::{Bytes, BytesMut};
use flamestore_model::Fault;
use flamestore_tasks::{blocking, try_blocking};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use quick_cache::{DefaultHashBuilder, Lifecycle, OptionsBuilder, Weighter};
use tokio::sync::{Semaphore, watch};

use crate::bucket::Bucket;
use claim::Claim;
use folder::Folder;

/// Size of a page. It is rounded up to whole checksum pieces of the object. An object store transfers about this much
/// in half the latency of a request.
pub const PAGE_BYTES: u64 = 256 << 10;
/// Objects that would need larger pages are not cached.
pub const MAX_PAGE_BYTES: u64 = 1 << 20;
/// Maximum number of pages in memory that wait to be written. Beyond it, pages are not cached, so that a slow disk does
/// not delay queries.
pub const MAX_PENDING_WRITES: usize = 64;
/// Minimum cache size. It is enough for the pages of one query.
pub const MIN_BYTES: u64 = 64 << 20;
/// Allocation unit of file systems.
const FILE_UNIT: u64 = 4 << 10;

/// Verifies the checksums of bytes at an offset. They must start and end at piece borders.
pub type Sound = Arc<dyn Fn(u64, &[u8]) -> bool + Send + Sync>;

/// The description of an immutable object.
#[derive(Clone)]
pub struct Immutable {
    pub key: String,
    pub size: u64,
    /// Size of the pieces that have a checksum. The last one may be shorter.
    pub piece_bytes: u64,
    pub sound: Sound,
}

/// The id of a page: a hash of the object key and the page index, then a hash of the folder of the object. Each has 64 bits.
type Id = u128;

/// A disk cache in a folder. It is cheap to clone. Only one process can use a folder at a time.
#[derive(Clone)]
pub struct DiskCache {
    inner: Arc<Inner>,
}

pub(crate) struct Inner {
    folder: Folder,
    /// The length of each cached page.
    table: Cache<Id, u32, FileBytes, DefaultHashBuilder, Evict>,
    /// Pages that are being loaded or written.
    loading: Mutex<HashMap<Id, watch::Receiver<Option<Bytes>>>>,
    writes: Arc<Semaphore>,
    /// Whether the last write failed.
    failing: AtomicBool,
}

impl DiskCache {
    /// Opens a cache with the pages of an earlier process. `max_bytes` must be at least [`MIN_BYTES`].
    pub async fn open(dir: &Path, max_bytes: u64) -> Result<Self, Fault> {
        let dir = dir.to_owned();
        let refuse = {
            let dir = dir.clone();
            move |e: std::io::Error| {
                Fault::invalid(format!("the disk cache cannot use the directory {}", dir.display())).caused_by(e)
            }
        };
        let inner = try_blocking(move || Inner::open(&dir, max_bytes.max(MIN_BYTES)).map_err(refuse)).await?;
        Ok(DiskCache { inner: Arc::new(inner) })
    }

    /// The size of the cached pages on disk.
    pub fn bytes(&self) -> u64 {
        self.inner.table.weight()
    }

    /// Reads ranges of an object and returns them in request order. Cached pages are read from disk and others from the
    /// bucket. Concurrent readers of the same page share one request.
    pub async fn get_ranges(
        &self,
        bucket: &Bucket,
        object: &Immutable,
        wanted: &[Range<u64>],
    ) -> Result<Vec<Bytes>, Fault> {
        let page_bytes = object.page_bytes();
        if page_bytes > MAX_PAGE_BYTES || wanted.iter().any(|r| r.end > object.size) {
            return bucket.get_ranges(&object.key, wanted).await;
        }
        let mut missing = object.pages(wanted);
        if let Some(account) = bucket.account() {
            account.pages(missing.len() as u64);
        }
        let mut have: HashMap<u64, Bytes> = HashMap::with_capacity(missing.len());
        while !missing.is_empty() {
            let PageSources { kept, claims, awaited } = self.sort(object, &missing);
            let (read, loaded) =
                futures::try_join!(self.read(bucket, object, kept), self.load(bucket, object, claims))?;
            have.extend(read);
            have.extend(loaded);
            for (page, mut receiver) in awaited {
                // If the other reader failed or was dropped, this one loads the page in the next iteration.
                if let Ok(bytes) = receiver.wait_for(Option::is_some).await {
                    have.extend(bytes.clone().map(|bytes| (page, bytes)));
                }
            }
            missing.retain(|page| !have.contains_key(page));
        }
        let joined = wanted.iter().map(|r| join(r, page_bytes, &have));
        joined.collect::<Option<_>>().ok_or_else(|| Fault::internal("disk cache: a page is missing"))
    }

    /// Deletes the pages of objects whose folder no longer exists. `existing` lists the folders; it is not awaited if the
    /// cache is empty.
    pub async fn retain_folders(
        &self,
        existing: impl Future<Output = Result<Vec<String>, Fault>>,
    ) -> Result<(), Fault> {
        // Pages that arrive during the listing may belong to newer folders.
        let pages: Vec<Id> = self.inner.table.iter().map(|(id, _)| id).collect();
        if pages.is_empty() {
            return Ok(());
        }
        let existing: HashSet<u64> = existing.await?.iter().map(|folder| folder_hash(folder)).collect();
        let inner = self.inner.clone();
        blocking(move || {
            for id in pages.into_iter().filter(|id| !existing.contains(&(*id as u64))) {
                inner.table.remove(&id);
                inner.folder.remove(id);
            }
        })
        .await
    }

    fn sort(&self, object: &Immutable, pages: &[u64]) -> PageSources {
        let mut sorted = PageSources::default();
        // One lock is enough, because a page is added to the table before it is removed from `loading`.
        let mut loading = self.inner.loading.lock();
        for page in pages {
            let id = object.id(*page);
            if let Some(receiver) = loading.get(&id) {
                sorted.awaited.push((*page, receiver.clone()));
            } else if self.inner.table.get(&id).is_some() {
                sorted.kept.push((*page, id));
            } else {
                let (sender, receiver) = watch::channel(None);
                loading.insert(id, receiver);
                sorted.claims.push(Claim { cache: self.inner.clone(), id, page: *page, sender });
            }
        }
        sorted
    }

    /// Reads cached pages from disk. Damaged pages are skipped and deleted.
    async fn read(
        &self,
        bucket: &Bucket,
        object: &Immutable,
        kept: Vec<(u64, Id)>,
    ) -> Result<Vec<(u64, Bytes)>, Fault> {
        if kept.is_empty() {
            return Ok(Vec::new());
        }
        let (inner, of) = (self.inner.clone(), object.clone());
        let read =
            blocking(move || kept.into_iter().map(|(page, id)| (page, inner.take(&of, page, id))).collect::<Vec<_>>());
        let read = read.await?;
        let mut sound = Vec::with_capacity(read.len());
        for (page, found) in read {
            match (found, bucket.account()) {
                (Found::Sound(bytes), account) => {
                    if let Some(account) = account {
                        account.page_on_disk(bytes.len() as u64);
                    }
                    sound.push((page, bytes));
                }
                (Found::Damaged, Some(account)) => account.page_damaged(),
                (Found::Damaged | Found::Gone, _) => {}
            }
        }
        Ok(sound)
    }

    /// Fetches pages from the bucket, passes them to waiting readers, and writes them to disk in the background.
    async fn load(&self, bucket: &Bucket, object: &Immutable, claims: Vec<Claim>) -> Result<Vec<(u64, Bytes)>, Fault> {
        if claims.is_empty() {
            return Ok(Vec::new());
        }
        let ranges: Vec<Range<u64>> = claims.iter().map(|claim| object.range(claim.page)).collect();
        let fetched = bucket.get_ranges(&object.key, &ranges).await?;
        let mut loaded = Vec::with_capacity(claims.len());
        let mut writes = Vec::new();
        for (claim, bytes) in claims.into_iter().zip(fetched) {
            // Adjacent pages share one buffer. Copy the page, so that a pending write does not keep the whole buffer in
            // memory.
            let bytes = Bytes::copy_from_slice(&bytes);
            loaded.push((claim.page, bytes.clone()));
            claim.sender.send_replace(Some(bytes.clone()));
            if let Ok(permit) = self.inner.writes.clone().try_acquire_owned() {
                writes.push((claim, bytes, permit));
            }
        }
        if !writes.is_empty() {
            let of = object.clone();
            // Runs in the background. The claims are dropped after the write, so that until then readers get the bytes
            // from memory.
            drop(tokio::task::spawn_blocking(move || {
                for (claim, bytes, permit) in writes {
                    claim.cache.keep(&of, claim.page, claim.id, &bytes);
                    // The claim also keeps the page in memory, so it must be dropped before the permit that accounts
                    // for it.
                    drop((claim, bytes));
                    drop(permit);
                }
            }));
        }
        Ok(loaded)
    }
}

impl fmt::Debug for DiskCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "DiskCache({} of {} bytes)", self.bytes(), self.inner.table.capacity())
    }
}

/// The sources of the pages of one call.
#[derive(Default)]
struct PageSources {
    kept: Vec<(u64, Id)>,
    claims: Vec<Claim>,
    awaited: Vec<(u64, watch::Receiver<Option<Bytes>>)>,
}

/// The result of reading a cached page.
enum Found {
    Sound(Bytes),
    Damaged,
    /// The page was evicted in the meantime.
    Gone,
}

impl Inner {
    fn open(dir: &Path, max_bytes: u64) -> std::io::Result<Self> {
        let folder = Folder::open(dir)?;
        let kept_bytes = max_bytes - MAX_PENDING_WRITES as u64 * PAGE_BYTES;
        let options = OptionsBuilder::new()
            // One shard, so that the size limit applies to the whole cache. Lock contention does not matter compared to
            // disk latency.
            .shards(1)
            .estimated_items_capacity(usize::try_from(kept_bytes / PAGE_BYTES).unwrap_or(usize::MAX))
            .weight_capacity(kept_bytes)
            .build()
            .map_err(|e| std::io::Error::other(e.to_string()))?;
        let inner = Inner {
            folder,
            table: Cache::with_options(options, FileBytes, DefaultHashBuilder::default(), Evict),
            loading: Mutex::default(),
            writes: Arc::new(Semaphore::new(MAX_PENDING_WRITES)),
            failing: AtomicBool::new(false),
        };
        for (id, bytes) in inner.folder.pages()? {
            inner.enter(id, bytes);
        }
        Ok(inner)
    }

    /// Adds a page to the table and deletes the pages that it evicts.
    fn enter(&self, id: Id, bytes: u32) {
        let mut evicted = Vec::new();
        self.table.insert_with_lifecycle(id, bytes, &mut evicted);
        for id in evicted {
            self.folder.remove(id);
        }
    }

    fn keep(&self, object: &Immutable, page: u64, id: Id, bytes: &[u8]) {
        let Ok(len) = u32::try_from(bytes.len()) else { return };
        if !(object.sound)(object.range(page).start, bytes) {
            return;
        }
        match self.folder.write(id, bytes) {
            Ok(()) => {
                self.enter(id, len);
                self.failing.store(false, Relaxed);
            }
            Err(e) if !self.failing.swap(true, Relaxed) => {
                tracing::warn!(err = %e, "the disk cache cannot be written: data from the bucket is not cached");
            }
            Err(_) => {}
        }
    }

    fn take(&self, object: &Immutable, page: u64, id: Id) -> Found {
        let range = object.range(page);
        let found = match self.folder.read(id, range.end - range.start) {
            Ok(bytes) if (object.sound)(range.start, &bytes) => return Found::Sound(bytes.into()),
            Err(e) if e.kind() == std::io::ErrorKind::NotFound => Found::Gone,
            Ok(_) | Err(_) => {
                tracing::warn!(object = object.key, at = range.start, "a page of the disk cache is damaged");
                Found::Damaged
            }
        };
        self.table.remove(&id);
        self.folder.remove(id);
        found
    }
}

impl Immutable {
    /// The page size of this object, a multiple of the piece size.
    fn page_bytes(&self) -> u64 {
        let piece = self.piece_bytes.max(1);
        piece.saturating_mul((PAGE_BYTES / piece).max(1))
    }

    /// The sorted indexes of the pages that cover these ranges.
    fn pages(&self, wanted: &[Range<u64>]) -> Vec<u64> {
        let page = self.page_bytes();
        let full = wanted.iter().filter(|r| r.start < r.end);
        let mut pages: Vec<u64> = full.flat_map(|r| r.start / page..r.end.div_ceil(page)).collect();
        pages.sort_unstable();
        pages.dedup();
        pages
    }

    fn range(&self, page: u64) -> Range<u64> {
        let start = page * self.page_bytes();
        start..start.saturating_add(self.page_bytes()).min(self.size)
    }

    fn id(&self, page: u64) -> Id {
        let mut hasher = xxhash_rust::xxh3::Xxh3::new();
        hasher.update(self.key.as_bytes());
        // Keys do not contain zero bytes, so this separates the key from the numbers.
        hasher.update(&[0]);
        hasher.update(&self.page_bytes().to_le_bytes());
        hasher.update(&page.to_le_bytes());
        let folder = self.key.rsplit_once('/').map_or("", |(folder, _)| folder);
        Id::from(hasher.digest()) << 64 | Id::from(folder_hash(folder))
    }
}

fn folder_hash(folder: &str) -> u64 {
    xxhash_rust::xxh3::xxh3_64(folder.as_bytes())
}

/// Joins a range from its pages. Returns `None` if a page is missing.
fn join(wanted: &Range<u64>, page_bytes: u64, have: &HashMap<u64, Bytes>) -> Option<Bytes> {
    if wanted.start >= wanted.end {
        return Some(Bytes::new());
    }
    let part = |page: u64| {
        let bytes = have.get(&page)?;
        let start = page * page_bytes;
        let from = usize::try_from(wanted.start.saturating_sub(start)).ok()?;
        let to = usize::try_from(wanted.end - start).ok()?.min(bytes.len());
        (from <= to).then(|| bytes.slice(from..to))
    };
    let pages = wanted.start / page_bytes..wanted.end.div_ceil(page_bytes);
    if pages.end - pages.start == 1 {
        return part(pages.start);
    }
    let mut out = BytesMut::with_capacity(usize::try_from(wanted.end - wanted.start).ok()?);
    for page in pages {
        out.extend_from_slice(&part(page)?);
    }
    Some(out.freeze())
}

/// Computes the disk space of a page.
#[derive(Debug, Clone, Copy)]
struct FileBytes;

impl Weighter<Id, u32> for FileBytes {
    fn weight(&self, _: &Id, bytes: &u32) -> u64 {
        u64::from(*bytes).next_multiple_of(FILE_UNIT).max(FILE_UNIT)
    }
}

/// Collects the evicted pages.
#[derive(Debug, Clone, Copy)]
struct Evict;

impl Lifecycle<Id, u32> for Evict {
    type RequestState = Vec<Id>;

    fn on_evict(&self, evicted: &mut Vec<Id>, id: Id, _: u32) {
        evicted.push(id);
    }
}

#[cfg(test)]
mod tests;
