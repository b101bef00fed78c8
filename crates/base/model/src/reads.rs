//! Statistics of the reads of queries, and the report of a request.

use std::ops::AddAssign;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::completeness::Completeness;

/// Reads of one query, with cache hits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Reads {
    /// Blocks read.
    pub blocks: u64,
    /// Blocks whose partial result was cached.
    pub cached_blocks: u64,
    /// Lookups of footers, series and symbol tables in the memory cache.
    pub tables: u64,
    /// Cache hits among them.
    pub cached_tables: u64,
    /// Requests to the bucket.
    pub requests: u64,
    /// Bytes read from the bucket.
    pub bytes: u64,
    /// Lookups of pages in the disk cache.
    pub pages: u64,
    /// Cache hits among them.
    pub cached_pages: u64,
    /// Bytes of these hits.
    pub cached_page_bytes: u64,
    /// Damaged pages of the disk cache, read again from the bucket.
    pub damaged_pages: u64,
}

impl AddAssign for Reads {
    fn add_assign(&mut self, other: Reads) {
        for (mine, more) in [
            (&mut self.blocks, other.blocks),
            (&mut self.cached_blocks, other.cached_blocks),
            (&mut self.tables, other.tables),
            (&mut self.cached_tables, other.cached_tables),
            (&mut self.requests, other.requests),
            (&mut self.bytes, other.bytes),
            (&mut self.pages, other.pages),
            (&mut self.cached_pages, other.cached_pages),
            (&mut self.cached_page_bytes, other.cached_page_bytes),
            (&mut self.damaged_pages, other.damaged_pages),
        ] {
            *mine = mine.saturating_add(more);
        }
    }
}

/// Collects what the queries of one request have read and missed. Clones share the content.
#[derive(Debug, Clone, Default)]
pub struct QueryReport(Arc<Mutex<Option<ReportTotals>>>);

#[derive(Debug, Clone, Default)]
pub struct ReportTotals {
    pub reads: Reads,
    pub completeness: Completeness,
    /// The body of the response says what it lacks.
    pub is_marked: bool,
}

impl QueryReport {
    pub fn add(&self, reads: Reads, completeness: &Completeness) {
        let mut totals = self.0.lock();
        let totals = totals.get_or_insert_default();
        totals.reads += reads;
        totals.completeness.merge(completeness);
    }

    pub fn completeness(&self) -> Completeness {
        self.totals().unwrap_or_default().completeness
    }

    /// Whether the totals of a query may be too low.
    pub fn lacks_data(&self) -> bool {
        self.completeness().lacks_data()
    }

    /// Notes that the body of the response says what the queries so far have missed.
    pub fn note_marked(&self) {
        if let Some(totals) = &mut *self.0.lock() {
            totals.is_marked = true;
        }
    }

    pub fn is_marked(&self) -> bool {
        self.0.lock().as_ref().is_some_and(|totals| totals.is_marked)
    }

    /// `None` before the first query.
    pub fn totals(&self) -> Option<ReportTotals> {
        self.0.lock().clone()
    }
}
