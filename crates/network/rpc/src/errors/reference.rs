//! Generates `docs/reference/errors.md` from the table of errors.

use std::fmt::Write;

use flamestore_model::FaultId;

use super::{connect_http, connect_word, error_mapping};

const HEAD: &str = "\
# Errors

Generated from the table in `crates/base/model`; do not edit by hand.

Every error has an id that does not change between versions:

- over HTTP and Connect in the header `X-Flamestore-Error`;
- over gRPC and gRPC-web in the metadata `x-flamestore-error`, and as `reason` of `google.rpc.ErrorInfo`;
- in brackets after the message, for readers of a log.

The message names the value, the limit and its key. Errors that a retry can resolve have `Retry-After` in seconds, over gRPC also
`google.rpc.RetryInfo`. Where the status or the code differs over Connect, it is given in brackets. Discarded data is counted in
`pyroscope_discarded_samples_total` and `pyroscope_discarded_bytes_total` by the reason in the table.

| id | HTTP (Connect) | code | retry | reason | keys | meaning, and what to do |
|---|---|---|---|---|---|---|
";

/// Returns the text of the page.
pub fn reference_markdown() -> String {
    let mut page = HEAD.to_owned();
    for id in FaultId::ALL {
        let entry = id.entry();
        let row = error_mapping(entry.kind);
        let connect = connect_http(row.connect);
        let other = if connect == row.http { String::new() } else { format!(" ({})", connect.as_u16()) };
        let mut code = connect_word(row.grpc).to_owned();
        if row.connect != row.grpc {
            code = format!("{code} ({})", connect_word(row.connect));
        }
        let keys: Vec<String> = entry.keys.iter().map(|key| format!("`{key}`")).collect();
        let mut advice = entry.advice.to_owned();
        if let Some(first) = advice.get_mut(..1) {
            first.make_ascii_uppercase();
        }
        let advice = advice.replace('|', "\\|");
        // Writing to a string cannot fail.
        let _ = writeln!(
            page,
            "| `{}` | {}{other} | {code} | {} | {} | {} | {} {advice}. |",
            entry.id,
            row.http.as_u16(),
            if row.is_retryable { "yes" } else { "" },
            entry.discard.map_or("", |d| d.as_str()),
            keys.join(", "),
            entry.meaning,
        );
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_id_has_a_line() {
        let page = reference_markdown();
        for id in FaultId::ALL {
            assert!(page.contains(&format!("| `{}` |", id.as_str())), "{}", id.as_str());
        }
        assert_eq!(page.lines().filter(|l| l.starts_with("| `")).count(), FaultId::ALL.len());
    }
}
