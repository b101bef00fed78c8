//! Reports what the queries of a request have read and missed, in response headers of all protocols.

use flamestore_model::{QueryReport, Reads, ReportTotals};
use http::{HeaderMap, HeaderValue};

use crate::escape::header_text;

/// `true` on partial responses. Complete ones do not have this header.
const PARTIAL_HEADER: &str = "x-flamestore-partial";
/// The processes that did not respond, separated by `; `. Absent if only blocks are damaged.
const MISSING_HEADER: &str = "x-flamestore-missing";
/// Statistics such as `blocks=3, requests=12`.
const STATS_HEADER: &str = "x-flamestore-query-stats";
/// Maximum number of names in the header. It contains only the number of further processes.
const MAX_NAMED: usize = 8;

/// Sets the headers of a response. A request without queries gets none.
pub(crate) fn add_headers(report: &QueryReport, headers: &mut HeaderMap) {
    let Some(ReportTotals { reads, is_partial, missing }) = &report.totals() else { return };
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_have_the_totals_of_all_queries() {
        let (report, mut headers) = (QueryReport::default(), HeaderMap::new());
        let reads = Reads { blocks: 1, requests: 2, bytes: 10, ..Reads::default() };
        add_headers(&report, &mut headers);
        assert!(headers.is_empty());
        report.add(reads, false, &[]);
        add_headers(&report, &mut headers);
        assert_eq!(headers.len(), 1);
        report.add(reads, true, &[]);
        add_headers(&report, &mut headers);
        assert!(headers[PARTIAL_HEADER] == "true" && !headers.contains_key(MISSING_HEADER));
        report.add(reads, true, &(0..10).map(|n| format!("ingester\n{n}")).collect::<Vec<_>>());
        add_headers(&report, &mut headers);
        let text = headers[MISSING_HEADER].to_str().unwrap();
        assert!(text.starts_with("ingester?0; ingester?1; ") && text.ends_with("; 2 more"), "{text}");
        assert_eq!(
            headers[STATS_HEADER],
            "blocks=3, cached-blocks=0, tables=0, cached-tables=0, pages=0, cached-pages=0, requests=6, bytes=30"
        );
    }
}
