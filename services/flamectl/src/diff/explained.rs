//! Asks the server for the comparison that explains the difference.

use flamestore_report::{Report, Row, RowKind};
use serde_json::json;

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::Selection;

const PATH: &str = "/api/v1/compare";
/// The server returns no more rows.
const MAX_ROWS: usize = 10_000;
/// The number of rows for conditions. Causes come first, and the largest of them first.
const MIN_ROWS: usize = 500;

/// Returns at least the first `limit` rows, or as many as possible if `limit` is 0.
pub(crate) fn fetch(client: &Client, [left, right]: [&Selection; 2], limit: usize) -> Result<Report, Failure> {
    let limit = if limit == 0 { MAX_ROWS } else { limit.clamp(MIN_ROWS, MAX_ROWS) };
    let mut body = json!({"left": left.json(), "right": right.json(), "limit": limit});
    body["left"]["withFiles"] = true.into();
    client.post_json(PATH, &body)
}

/// Returns the functions that explain a growth, with their changes in percent of the baseline.
pub(crate) fn slower(rows: &[Row]) -> impl Iterator<Item = (&Row, f64)> {
    rows.iter().filter(|row| row.kind == RowKind::Slower).map(|row| (row, row.change * 100.0))
}

/// Returns the change of the cost of an instance in percent, or 0 if it is within noise.
pub(crate) fn cost(report: &Report) -> f64 {
    report.change.filter(|change| change.abs() > report.noise).unwrap_or(0.0) * 100.0
}
