//! Counts the pages that are decompressed, which is most of the work of a read.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parquet::column::page::{Page, PageMetadata, PageReader};
use parquet::errors::Result;

pub(crate) fn counted(pages: impl PageReader + 'static, count: &Arc<AtomicU64>) -> Box<dyn PageReader> {
    Box::new(Counted { pages, count: count.clone() })
}

struct Counted<R> {
    pages: R,
    count: Arc<AtomicU64>,
}

impl<R: PageReader> Iterator for Counted<R> {
    type Item = Result<Page>;

    fn next(&mut self) -> Option<Result<Page>> {
        self.get_next_page().transpose()
    }
}

impl<R: PageReader> PageReader for Counted<R> {
    fn get_next_page(&mut self) -> Result<Option<Page>> {
        let page = self.pages.get_next_page()?;
        self.count.fetch_add(u64::from(page.as_ref().is_some_and(Page::is_data_page)), Ordering::Relaxed);
        Ok(page)
    }

    fn peek_next_page(&mut self) -> Result<Option<PageMetadata>> {
        self.pages.peek_next_page()
    }

    fn skip_next_page(&mut self) -> Result<()> {
        self.pages.skip_next_page()
    }

    fn at_record_boundary(&mut self) -> Result<bool> {
        self.pages.at_record_boundary()
    }
}
