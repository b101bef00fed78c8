//! Asks the server for the comparison that explains the difference, and for the results of the conditions on it.

use flamestore_report::Report;
use flamestore_report::condition::GateCondition;
use flamestore_report::gate::{FileFacts, Files};
use serde_json::json;

use crate::client::Client;
use crate::failure::Failure;
use crate::merged::Selection;

const PATH: &str = "/api/v1/compare";
/// The server returns no more rows.
const MAX_ROWS: usize = 10_000;
/// A table shows only some kinds of rows, so it needs more than its limit.
const MIN_ROWS: usize = 500;

/// Returns at least the first `limit` rows, or as many as possible if `limit` is 0. The report has a result for each
/// condition that does not compare sums.
pub(crate) fn fetch(
    client: &Client,
    [left, right]: [&Selection; 2],
    limit: usize,
    conditions: &[GateCondition],
) -> Result<Report, Failure> {
    let limit = if limit == 0 { MAX_ROWS } else { limit.clamp(MIN_ROWS, MAX_ROWS) };
    let mut body = json!({"left": left.json(), "right": right.json(), "limit": limit});
    body["left"]["withFiles"] = true.into();
    let of_server = Vec::from_iter(conditions.iter().filter(|it| !it.compares_sums()).map(GateCondition::to_string));
    if !of_server.is_empty() {
        body["conditions"] = json!(of_server);
    }
    if let (Some(left), Some(right)) = (file_facts(client, left), file_facts(client, right)) {
        body["files"] = json!(Files { left, right });
    }
    client.post_json(PATH, &body)
}

fn file_facts(client: &Client, side: &Selection) -> Option<FileFacts> {
    let file = client.files.get(&side.labels)?;
    Some(FileFacts { run: file.kind, iteration_nanos: file.iteration_nanos.clone() })
}
