//! Tests stored summaries of each version, with the first split blocks and brief index.
//!
//! Each version in `tests/golden/summaries` has the same two hours of four services. They use 1, 2, 3 and 4 cores in a
//! function of their own, and half a core each in `gc`.

use std::path::Path;

use flamestore_tests::golden::{self, TIMELESS};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, tools, until};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{answer, python};

const START: i64 = 1_763_683_200;
const END: i64 = START + 7200;
const KEEP_SUMMARIES: &str = "-compactor.summary-retention-period=36500d";

fn bucket(version: u32) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    golden::copy(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("golden/summaries/{version}")),
        dir.path(),
        |_| true,
    );
    dir
}

fn flags(bucket: &TempDir, more: &[&str]) -> Vec<String> {
    let own = TIMELESS.iter().chain(more).map(|flag| (*flag).to_owned());
    shared_directory(bucket.path()).into_iter().chain(own).collect()
}

/// Returns the millicores of each row, and the number of blocks that were read.
fn costs(client: &Client, by: &str, from: i64) -> Result<(Value, u64), String> {
    let response = client.fetch(&format!("/api/v1/costs?by={by}&from={from}&until={END}"))?;
    let report: Value = serde_json::from_slice(response.body()).map_err(|e| e.to_string())?;
    let rows = report["rows"].as_array().filter(|_| !response.headers().contains_key("x-flamestore-partial"));
    let row = |row: &Value| json!([row["name"], (row["self"].as_f64().unwrap() * 1000.0).round() as i64]);
    let mut rows: Vec<Value> = rows.ok_or_else(|| format!("{response:?}"))?.iter().map(row).collect();
    rows.sort_by_key(Value::to_string);
    let stats = response.headers()["x-flamestore-query-stats"].to_str().unwrap();
    Ok((rows.into(), stats.trim_start_matches("blocks=").split(',').next().unwrap().parse().unwrap()))
}

fn functions() -> Value {
    json!([
        ["cart.work", 1000],
        ["gc", 2000],
        ["main", 0],
        ["search.work", 2000],
        ["shop.work", 3000],
        ["users.work", 4000]
    ])
}

#[test]
fn a_cluster_reads_whole_hours_from_summaries_and_the_rest_from_split_blocks() {
    let (bucket, mut members) = (bucket(2), Vec::new());
    for (name, roles) in [("a", "store-gateway"), ("b", "store-gateway"), ("c", "querier,query-frontend")] {
        members.push(Member::start(name, roles, &flags(&bucket, &[]), &members));
    }
    let client = members[2].server.client();
    let (rows, blocks) = until("complete costs", || costs(&client, "function", START + 1800));
    assert!(rows == functions() && blocks > 0, "{rows} from {blocks} blocks");
    assert_eq!(costs(&client, "function", START + 3600).unwrap().0, functions());
    assert_eq!(costs(&client, "team", START).unwrap(), (json!([["t0", 7000], ["t1", 5000]]), 0));
    assert_eq!(client.cpu("{service_name=\"shop\"}", START, END).total, 7200 * 3_500_000_000);
}

fn start(bucket: &TempDir, more: &[&str]) -> Server {
    Server::start(&flags(bucket, more).iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn summaries_of_version_1_are_written_again_from_their_profiles() {
    let bucket = bucket(1);
    let server = start(&bucket, &[KEEP_SUMMARIES]);
    until("costs from summaries alone", || {
        let (rows, blocks) = costs(&server.client(), "function", START)?;
        assert_eq!(rows, functions());
        (blocks == 0).then_some(()).ok_or_else(|| format!("{blocks} blocks were read"))
    });
    server.wait_for_log("summary written");
}

#[test]
fn costs_remain_after_the_profiles_have_expired() {
    for version in [1, 2] {
        let bucket = bucket(version);
        let server = start(&bucket, &["-compactor.blocks-retention-period=1d", KEEP_SUMMARIES]);
        server.wait_for_log("block marked for deletion");
        assert_eq!(costs(&server.client(), "function", START + 1800).unwrap().0, functions());
        let (flame, missing) = server.client().found_cpu("{}", START, END).unwrap();
        assert!(flame.total == 0 && missing.is_some_and(|missing| missing.contains("only their summaries remain")));
    }
}

/// Checks the most expensive function of the first recipe, and returns the rows of all.
pub(super) fn run_recipes(engine: &str) -> Value {
    let (root, mut script) = (Path::new(env!("CARGO_MANIFEST_DIR")), python("summaries.py"));
    script.env("SPARK_LOCAL_IP", "127.0.0.1").arg(engine).arg(root.join("../docs/reference/summary-format.md"));
    let found = answer(script.arg(root.join("golden/summaries/2/anonymous")));
    assert_eq!(found[0][0], json!(["users.work", "users", 4 * 7_200_000_000_000_i64, 4 * 7_200_000_000_000_i64]));
    found
}

#[test]
#[ignore = "needs Python"]
fn duckdb_runs_the_recipes_for_summaries() {
    if !tools::python_has("duckdb") {
        return;
    }
    let found = run_recipes("duckdb");
    assert_eq!(found[1][0], json!(["2025-11-21", "cart", 3.0]));
}
