//! Reports what the queries of a request have read and missed, in response headers of all protocols.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_model::Reads;
use http::{Extensions, HeaderMap, HeaderValue};
use parking_lot::Mutex;

use crate::escape::header_text;

/// `true` on partial responses. Complete ones do not have this header.
const PARTIAL_HEADER: &str = "x-flamestore-partial";
/// The processes that did not respond, separated by `; `. Absent if only blocks are damaged.
const MISSING_HEADER: &str = "x-flamestore-missing";
/// Statistics such as `blocks=3, requests=12`.
const STATS_HEADER: &str = "x-flamestore-query-stats";
/// Maximum number of names in the header. It contains only the number of further processes.
const MAX_NAMED: usize = 8;

/// An extension of every request. Clones share the content.
#[derive(Debug, Clone, Default)]
pub struct QueryReport(Arc<Mutex<Option<Totals>>>);

#[derive(Debug, Default)]
struct Totals {
    reads: Reads,
    is_partial: bool,
    missing: BTreeSet<String>,
}

impl QueryReport {
    pub fn of(extensions: &Extensions) -> Self {
        extensions.get().cloned().unwrap_or_default()
    }

    pub fn add(&self, reads: Reads, is_partial: bool, missing: &[String]) {
        let mut totals = self.0.lock();
        let totals = totals.get_or_insert_default();
        totals.reads += reads;
        totals.is_partial |= is_partial;
        totals.missing.extend(missing.iter().cloned());
    }

    /// Whether a query has missed some data.
    pub fn is_partial(&self) -> bool {
        self.0.lock().as_ref().is_some_and(|totals| totals.is_partial)
    }

    pub(crate) fn add_headers(&self, headers: &mut HeaderMap) {
        let Some(Totals { reads, is_partial, missing }) = &*self.0.lock() else { return };
        let Reads { blocks, cached_blocks, tables, cached_tables, requests, bytes, pages, cached_pages, .. } = reads;
        let stats = format!(
            "blocks={blocks}, cached-blocks={cached_blocks}, tables={tables}, cached-tables={cached_tables}, \
             pages={pages}, cached-pages={cached_pages}, requests={requests}, bytes={bytes}"
        );
        let mut names: Vec<String> = missing.iter().take(MAX_NAMED).cloned().collect();
        names.extend((missing.len() > MAX_NAMED).then(|| format!("{} more", missing.len() - MAX_NAMED)));
        for (name, value) in [
            (STATS_HEADER, header_text(&stats)),
            (PARTIAL_HEADER, is_partial.then(|| HeaderValue::from_static("true"))),
            (MISSING_HEADER, header_text(&names.join("; "))),
        ] {
            if let Some(value) = value {
                headers.insert(name, value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_have_the_totals_of_all_queries() {
        let (report, mut headers) = (QueryReport::default(), HeaderMap::new());
        let reads = Reads { blocks: 1, requests: 2, bytes: 10, ..Reads::default() };
        report.add_headers(&mut headers);
        assert!(headers.is_empty());
        report.add(reads, false, &[]);
        report.add_headers(&mut headers);
        assert_eq!(headers.len(), 1);
        report.add(reads, true, &[]);
        report.add_headers(&mut headers);
        assert!(headers[PARTIAL_HEADER] == "true" && !headers.contains_key(MISSING_HEADER));
        report.add(reads, true, &(0..10).map(|n| format!("ingester\n{n}")).collect::<Vec<_>>());
        report.add_headers(&mut headers);
        let text = headers[MISSING_HEADER].to_str().unwrap();
        assert!(text.starts_with("ingester?0; ingester?1; ") && text.ends_with("; 2 more"), "{text}");
        assert_eq!(
            headers[STATS_HEADER],
            "blocks=3, cached-blocks=0, tables=0, cached-tables=0, pages=0, cached-pages=0, requests=6, bytes=30"
        );
    }
}
