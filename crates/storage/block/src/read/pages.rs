//! Decompresses and counts the pages of a column, which is most of the work of a read.
//!
//! Parquet's own codec creates a compressor and a decompressor for each column that is opened.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use parking_lot::Mutex;
use parquet::column::page::{Page, PageMetadata, PageReader};
use parquet::errors::{ParquetError, Result};
use zstd::bulk::Decompressor;

/// Each has about 100 kB.
const MAX_IDLE_DECOMPRESSORS: usize = 32;
/// Parquet has the size of a page as a signed number of 32 bits.
const MAX_PAGE_BYTES: usize = i32::MAX as usize;

static IDLE_DECOMPRESSORS: Mutex<Vec<Decompressor<'static>>> = Mutex::new(Vec::new());

/// `compressed` must return its pages as they are stored.
pub(crate) fn decompressed(compressed: impl PageReader + 'static, count: &Arc<AtomicU64>) -> Box<dyn PageReader> {
    Box::new(Decompressed { compressed, count: count.clone() })
}

struct Decompressed<R> {
    compressed: R,
    count: Arc<AtomicU64>,
}

impl<R: PageReader> Iterator for Decompressed<R> {
    type Item = Result<Page>;

    fn next(&mut self) -> Option<Result<Page>> {
        self.get_next_page().transpose()
    }
}

impl<R: PageReader> PageReader for Decompressed<R> {
    fn get_next_page(&mut self) -> Result<Option<Page>> {
        let Some(mut page) = self.compressed.get_next_page()? else { return Ok(None) };
        self.count.fetch_add(u64::from(page.is_data_page()), Ordering::Relaxed);
        match &mut page {
            Page::DataPage { buf, .. } | Page::DictionaryPage { buf, .. } => *buf = decompress(buf)?,
            Page::DataPageV2 { .. } => return Err(ParquetError::General("a data page has version 2".into())),
        }
        Ok(Some(page))
    }

    fn peek_next_page(&mut self) -> Result<Option<PageMetadata>> {
        self.compressed.peek_next_page()
    }

    fn skip_next_page(&mut self) -> Result<()> {
        self.compressed.skip_next_page()
    }

    fn at_record_boundary(&mut self) -> Result<bool> {
        self.compressed.at_record_boundary()
    }
}

fn decompress(page: &[u8]) -> Result<Bytes> {
    let Some(bytes) = Decompressor::upper_bound(page).filter(|bytes| *bytes <= MAX_PAGE_BYTES) else {
        return Err(ParquetError::General("a page is no zstd frame that states a possible size".into()));
    };
    let idle = IDLE_DECOMPRESSORS.lock().pop();
    let mut decompressor = idle.map_or_else(Decompressor::new, Ok)?;
    let plain = decompressor.decompress(page, bytes)?;
    let mut idle = IDLE_DECOMPRESSORS.lock();
    if idle.len() < MAX_IDLE_DECOMPRESSORS {
        idle.push(decompressor);
    }
    Ok(plain.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_page_is_an_error_and_does_not_affect_the_next() {
        let plain = b"main;work ".repeat(1000);
        let page = zstd::bulk::compress(&plain, 3).unwrap();
        for damaged in [&page[..page.len() - 1], &page[1..], &plain] {
            assert!(decompress(damaged).is_err());
            assert_eq!(decompress(&page).unwrap(), plain);
        }
    }
}
