//! Reports what the queries of a request have read and missed, in response headers of all protocols.

use flamestore_model::{Fault, FaultId, Missing, QueryReport, Reads, ReportTotals};
use http::{HeaderMap, HeaderValue, Response};

use crate::escape::header_text;

/// `true` on partial responses. Complete ones do not have this header.
const PARTIAL_HEADER: &str = "x-flamestore-partial";
/// The names of what is missing, separated by `; `.
const MISSING_HEADER: &str = "x-flamestore-missing";
/// Its kinds, separated by `, `.
const KINDS_HEADER: &str = "x-flamestore-missing-kinds";
/// Statistics such as `blocks=3, requests=12`.
const STATS_HEADER: &str = "x-flamestore-query-stats";
/// Maximum number of names in the header. It contains only the number of further processes.
const MAX_NAMED: usize = 8;

/// Sets the headers of a response. A request without queries gets none.
pub(crate) fn add_headers(report: &QueryReport, headers: &mut HeaderMap) {
    let Some(ReportTotals { reads, completeness, .. }) = &report.totals() else { return };
    let Reads { blocks, cached_blocks, tables, cached_tables, requests, bytes, pages, cached_pages, .. } = reads;
    let stats = format!(
        "blocks={blocks}, cached-blocks={cached_blocks}, tables={tables}, cached-tables={cached_tables}, \
             pages={pages}, cached-pages={cached_pages}, requests={requests}, bytes={bytes}"
    );
    let mut names: Vec<String> = completeness.iter().take(MAX_NAMED).map(|it| it.name().to_owned()).collect();
    let more = completeness.iter().skip(MAX_NAMED).count();
    names.extend((more > 0).then(|| format!("{more} more")));
    let mut kinds: Vec<&str> = completeness.iter().map(Missing::kind).collect();
    kinds.dedup();
    for (name, value) in [
        (STATS_HEADER, header_text(&stats)),
        (PARTIAL_HEADER, (!completeness.is_complete()).then(|| HeaderValue::from_static("true"))),
        (MISSING_HEADER, header_text(&names.join("; "))),
        (KINDS_HEADER, header_text(&kinds.join(", "))),
    ] {
        if let Some(value) = value {
            headers.insert(name, value);
        }
    }
}

/// Fails if a successful response lacks data, and its body does not say so. Clients that read no headers would take it for complete.
pub(crate) fn check_marked<B>(report: &QueryReport, response: &Response<B>) -> Result<(), Fault> {
    let is_grpc_error = response.headers().get("grpc-status").is_some_and(|status| status != "0");
    if !response.status().is_success() || is_grpc_error || report.is_marked() || !report.lacks_data() {
        return Ok(());
    }
    let message = format!(
        "the result would be incomplete, and its format cannot show that: cannot read {}; to get it anyway, send the header \
         Accept: */*; reads-partial-headers=true",
        report.completeness()
    );
    Err(Fault::of(FaultId::PartialResult, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_have_the_totals_of_all_queries() {
        let report = QueryReport::default();
        let mut headers = HeaderMap::new();
        let reads = Reads { blocks: 1, requests: 2, bytes: 10, ..Reads::default() };
        add_headers(&report, &mut headers);
        assert!(headers.is_empty());
        report.add(reads, &Default::default());
        add_headers(&report, &mut headers);
        assert_eq!(headers.len(), 1);
        report.add(reads, &Missing::Block.into());
        add_headers(&report, &mut headers);
        assert!(headers[PARTIAL_HEADER] == "true" && headers[MISSING_HEADER] == "a block");
        report.add(reads, &(0..10).map(|n| Missing::ingester(&format!("\n{n}"))).collect());
        add_headers(&report, &mut headers);
        let text = headers[MISSING_HEADER].to_str().unwrap();
        assert!(text.starts_with("a block; ingester ?0; ") && text.ends_with("; 3 more"), "{text}");
        assert_eq!(headers[KINDS_HEADER], "block, process");
        assert_eq!(
            headers[STATS_HEADER],
            "blocks=3, cached-blocks=0, tables=0, cached-tables=0, pages=0, cached-pages=0, requests=6, bytes=30"
        );
    }
}
