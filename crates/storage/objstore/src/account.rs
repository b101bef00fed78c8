//! Counts what one query reads, and limits its concurrent requests.

use std::sync::atomic::AtomicU64;
use std::sync::atomic::Ordering::Relaxed;

use flamestore_model::Reads;
use tokio::sync::Semaphore;

/// Created by [`crate::Bucket::open_account`]. A bucket created by [`crate::Bucket::on`] updates it.
#[derive(Debug)]
pub struct Account {
    /// Limits the concurrent requests of the query.
    pub(crate) request_slots: Semaphore,
    blocks: AtomicU64,
    cached_blocks: AtomicU64,
    tables: AtomicU64,
    cached_tables: AtomicU64,
    requests: AtomicU64,
    bytes: AtomicU64,
    pages: AtomicU64,
    cached_pages: AtomicU64,
    cached_page_bytes: AtomicU64,
    damaged_pages: AtomicU64,
}

impl Account {
    pub(crate) fn new(request_slots: usize) -> Self {
        Account {
            request_slots: Semaphore::new(request_slots),
            blocks: AtomicU64::new(0),
            cached_blocks: AtomicU64::new(0),
            tables: AtomicU64::new(0),
            cached_tables: AtomicU64::new(0),
            requests: AtomicU64::new(0),
            bytes: AtomicU64::new(0),
            pages: AtomicU64::new(0),
            cached_pages: AtomicU64::new(0),
            cached_page_bytes: AtomicU64::new(0),
            damaged_pages: AtomicU64::new(0),
        }
    }

    /// Returns the current counts.
    pub fn reads(&self) -> Reads {
        Reads {
            blocks: self.blocks.load(Relaxed),
            cached_blocks: self.cached_blocks.load(Relaxed),
            tables: self.tables.load(Relaxed),
            cached_tables: self.cached_tables.load(Relaxed),
            requests: self.requests.load(Relaxed),
            bytes: self.bytes.load(Relaxed),
            pages: self.pages.load(Relaxed),
            cached_pages: self.cached_pages.load(Relaxed),
            cached_page_bytes: self.cached_page_bytes.load(Relaxed),
            damaged_pages: self.damaged_pages.load(Relaxed),
        }
    }

    /// Counts blocks that the query uses.
    pub fn blocks(&self, blocks: u64) {
        self.blocks.fetch_add(blocks, Relaxed);
    }

    /// Counts blocks whose results were cached, so that they are not read.
    pub fn record_cached_blocks(&self, blocks: u64) {
        self.cached_blocks.fetch_add(blocks, Relaxed);
    }

    /// Counts a lookup of a decoded part of a block in the in-memory cache.
    pub fn table(&self, cached: bool) {
        self.tables.fetch_add(1, Relaxed);
        self.cached_tables.fetch_add(cached.into(), Relaxed);
    }

    pub(crate) fn requested(&self, requests: u64) {
        self.requests.fetch_add(requests, Relaxed);
    }

    pub(crate) fn received(&self, bytes: u64) {
        self.bytes.fetch_add(bytes, Relaxed);
    }

    pub(crate) fn pages(&self, asked: u64) {
        self.pages.fetch_add(asked, Relaxed);
    }

    pub(crate) fn page_on_disk(&self, bytes: u64) {
        self.cached_pages.fetch_add(1, Relaxed);
        self.cached_page_bytes.fetch_add(bytes, Relaxed);
    }

    pub(crate) fn page_damaged(&self) {
        self.damaged_pages.fetch_add(1, Relaxed);
    }
}
