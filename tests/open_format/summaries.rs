//! Tests stored summaries of each version, with the first split blocks and brief index.
//!
//! Each version in `tests/golden/summaries` has the same two hours of four services. They use 1, 2, 3 and 4 cores in a
//! function of their own, and half a core each in `gc`. In `1-only`, version 0.3.0 has deleted the profiles. From `3` on,
//! each service runs in two zones, and the block is not split. In `4-marks`, the sample rate of `cart` was assumed, and
//! `shop` has a tiny further profile without a duration. `4-details` is `4` with the details of its day, and `5` is that in two parts.

use std::path::Path;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::golden::{self, TIMELESS};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, tools, until};
use serde_json::{Value, json};
use tempfile::TempDir;

use super::{answer, python};
use crate::flamectl::{run, run_at};

const START: i64 = 1_763_683_200;
const END: i64 = START + 7200;
const EXPIRE: &str = "-compactor.blocks-retention-period=1d";
const KEEP_SUMMARIES: &str = "-compactor.summary-retention-period=36500d";

fn bucket(version: &str) -> TempDir {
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
    Ok((rows.into(), blocks_read(&response)))
}

pub(crate) fn blocks_read(response: &http::Response<Vec<u8>>) -> u64 {
    let stats = response.headers()["x-flamestore-query-stats"].to_str().unwrap();
    stats.trim_start_matches("blocks=").split(',').next().unwrap().parse().unwrap()
}

/// Checks a series and a flame graph of four days. Returns the number of blocks that were read.
fn check_days(client: &Client) -> u64 {
    let request = json!({
        "profileTypeID": "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        "labelSelector": "{}",
        "start": (START - 86_400) * 1000 + 1234,
        "end": (START + 3 * 86_400) * 1000,
        "step": 2430,
    });
    let message = String::from_iter(form_urlencoded::byte_serialize(request.to_string().as_bytes()));
    let mut blocks = 0;
    let mut call = |method: &str| {
        let response =
            client.fetch(&format!("/querier.v1.QuerierService/{method}?encoding=json&message={message}")).unwrap();
        blocks += blocks_read(&response);
        serde_json::from_slice::<Value>(response.body()).unwrap()
    };
    // Every ten minutes, 12 cores add 7,200 s. The first point with profiles is 1,081 s after the start.
    let series = call("SelectSeries");
    let points = series["series"][0]["points"].as_array().unwrap();
    let rounds = Vec::from_iter(points.iter().map(|point| point["value"].as_f64().unwrap() / 7200e9));
    assert_eq!(rounds, [2.0, 4.0, 4.0, 2.0]);
    let graph = &call("SelectMergeStacktraces")["flamegraph"];
    assert_eq!([&graph["total"], &graph["maxSelf"]], ["86400000000000", "28800000000000"]);
    blocks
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
fn a_cluster_reads_whole_hours_from_summaries_and_the_rest_from_blocks() {
    assert_eq!(blocks_of_whole_hours_in_a_cluster("4"), 0);
}

#[test]
fn a_cluster_reads_split_blocks_in_place_of_summaries_of_an_earlier_version() {
    assert!(blocks_of_whole_hours_in_a_cluster("2") > 0);
}

fn blocks_of_whole_hours_in_a_cluster(version: &str) -> u64 {
    let bucket = bucket(version);
    let mut members = Vec::new();
    for (name, roles) in [("a", "store-gateway"), ("b", "store-gateway"), ("c", "querier,query-frontend")] {
        members.push(Member::start(name, roles, &flags(&bucket, &[]), &members));
    }
    let client = members[2].server.client();
    let (rows, blocks) = until("complete costs", || costs(&client, "function", START + 1800));
    assert!(rows == functions() && blocks > 0, "{rows} from {blocks} blocks");
    assert_eq!(costs(&client, "function", START + 3600).unwrap().0, functions());
    assert_eq!(client.cpu("{service_name=\"shop\"}", START, END).total, 7200 * 3_500_000_000);
    let (rows, blocks) = costs(&client, "team", START).unwrap();
    assert_eq!(rows, json!([["t0", 7000], ["t1", 5000]]));
    blocks
}

fn start(bucket: &TempDir, more: &[&str]) -> Server {
    Server::start(&flags(bucket, more).iter().map(String::as_str).collect::<Vec<_>>())
}

#[test]
fn summaries_of_earlier_versions_are_written_again_from_their_profiles() {
    for version in ["1", "2", "3"] {
        let bucket = bucket(version);
        let server = start(&bucket, &[KEEP_SUMMARIES]);
        until("costs from summaries alone", || {
            let (rows, blocks) = costs(&server.client(), "function", START)?;
            assert_eq!(rows, functions());
            (blocks == 0).then_some(()).ok_or_else(|| format!("{blocks} blocks were read"))
        });
        server.wait_for_log("summary written");
    }
}

#[test]
fn summaries_keep_the_marks_that_version_0_5_adds() {
    let bucket = bucket("4-marks");
    let server = start(&bucket, &[KEEP_SUMMARIES]);
    assert_eq!(costs(&server.client(), "function", START).unwrap(), (functions(), 0));
    let path = format!("/api/v1/costs?by=function&from={START}&until={END}");
    let report: Value = server.client().get(&path).unwrap().parse().unwrap();
    assert_eq!(report["marks"][0]["id"], "guessed-duration", "no label tells this one");
    assert_eq!(report["marks"][1]["id"], "assumed-rate");
}

#[test]
fn the_details_that_version_0_7_adds_answer_without_blocks() {
    check_details("4-details");
}

#[test]
fn the_parts_that_version_0_8_adds_answer_without_blocks() {
    assert_eq!(blocks_of_whole_hours_in_a_cluster("5"), 0);
    check_details("5");
}

#[test]
fn parts_are_joined_for_version_0_7() {
    let bucket = bucket("5");
    let server = start(&bucket, &[KEEP_SUMMARIES, "-compactor.summary-part-services=0"]);
    until("whole summaries", || {
        let days = std::fs::read_dir(bucket.path().join("anonymous/summaries/day")).unwrap();
        let days = days.map(|day| day.unwrap().path()).filter(|day| !day.ends_with("parts"));
        let is_whole = Vec::from_iter(days.map(|day| day.join("functions.parquet").exists()));
        if is_whole == [true] { Ok(()) } else { Err(format!("{is_whole:?}")) }
    });
    assert_eq!(costs(&server.client(), "function", START).unwrap(), (functions(), 0));
}

#[test]
fn a_missing_part_fails_the_verification() {
    let bucket = bucket("5");
    let verify = || run_at("", &["blocks", "verify", &shared_directory(bucket.path())[0].replacen('-', "--", 1)], b"");
    assert!(verify().text().ends_with("and 3 summaries: all is what was written\n"));
    std::fs::remove_dir_all(bucket.path().join("anonymous/summaries/day/parts")).unwrap();
    let ran = verify();
    assert!(ran.code == Some(8) && String::from_utf8_lossy(&ran.out).contains("day/parts/"), "{ran:?}");
}

fn check_details(version: &str) {
    let bucket = bucket(version);
    let server = start(&bucket, &[KEEP_SUMMARIES, "-compactor.disabled-tenants=anonymous"]);
    assert_eq!(check_days(&server.client()), 0);

    // The steps divide the day between its two hours, in which `gc` uses two cores.
    std::fs::remove_dir_all(bucket.path().join("anonymous/summaries/hour")).unwrap();
    let request = json!({
        "profileTypeID": "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        "labelSelector": "{}",
        "start": (START - 19 * 3600) * 1000,
        "end": (START + 41 * 3600) * 1000,
        "step": 20 * 3600,
        "stackTraceSelector": {"frameFilter": {"include": ["gc"]}},
    });
    let history = server.client().call("querier.v1.QuerierService/SelectQuantities", &request);
    let points = history["total"]["points"].as_array().expect("points");
    let cores = Vec::from_iter(points.iter().map(|point| (point["value"].as_f64().unwrap() / 1e6).round() / 1e3));
    assert_eq!((cores, &history["isEstimate"]), (vec![2.0, 2.0], &json!(true)), "{history}");
}

#[test]
fn a_day_of_version_0_6_gets_its_details() {
    let bucket = bucket("4");
    assert!(check_days(&start(&bucket, &[KEEP_SUMMARIES, "-compactor.disabled-tenants=anonymous"]).client()) > 0);
    let server = start(&bucket, &[KEEP_SUMMARIES]);
    until("answers from summaries alone", || match check_days(&server.client()) {
        0 => Ok(()),
        blocks => Err(format!("{blocks} blocks were read")),
    });
}

#[test]
fn costs_remain_after_the_profiles_have_expired() {
    for version in ["1-only", "1", "2", "3", "4", "5"] {
        let bucket = bucket(version);
        let server = start(&bucket, &[EXPIRE, KEEP_SUMMARIES, "-compactor.cleanup-interval=200ms"]);
        if version != "1-only" {
            server.wait_for_log("block marked for deletion");
        }
        assert_eq!(costs(&server.client(), "function", START + 1800).unwrap().0, functions());
        assert_samples_have_expired(&server.client());
        if ["3", "4", "5"].contains(&version) {
            assert_eq!(costs(&server.client(), "zone", START).unwrap().0, json!([["a", 6000], ["b", 6000]]));
        }
    }
}

#[test]
fn python_functions_are_marked_if_their_earlier_costs_are_in_version_1() {
    let bucket = bucket("1-only");
    let server = start(&bucket, &[EXPIRE, KEEP_SUMMARIES]);
    let recording = Path::new(env!("CARGO_MANIFEST_DIR")).join("advice/recordings/python-remedied.pb.gz");
    let ran = run(&server, &["push", recording.to_str().unwrap(), "--service", "py", "--from", "now-10m"]);
    assert_eq!(ran.code, Some(0), "{ran:?}");
    let until = SystemClock::default().now_millis() / 1000;
    let is_partial = |by: &str| {
        let path = format!("/api/v1/costs?by={by}&from={}&until={until}&compare={}s", until - 3600, until - END);
        server.client().fetch(&path).unwrap().headers().contains_key("x-flamestore-partial")
    };
    assert!(is_partial("function"));
    assert!(!is_partial("library"));
}

#[test]
fn a_start_without_the_retention_of_summaries_warns_and_can_be_taken_back() {
    let bucket = bucket("1-only");
    start(&bucket, &[EXPIRE]).wait_for_log("the only copy of their time have expired");
    let server = start(&bucket, &[EXPIRE, KEEP_SUMMARIES]);
    assert_eq!(until("complete costs", || costs(&server.client(), "function", START)).0, functions());
}

fn assert_samples_have_expired(client: &Client) {
    let (flame, missing) = client.found_cpu("{}", START, END).unwrap();
    assert!(flame.total == 0 && missing.is_some_and(|missing| missing.contains("only their summaries remain")));
    assert_eq!(client.found_cpu("{service_name=\"other\"}", START, END).unwrap().1, None);
    let export = |format| client.fetch(&format!("/api/v1/query?query=shop&from={START}&until={END}&format={format}"));
    for format in ["pprof", "collapsed"] {
        assert_eq!(export(format).unwrap().headers()["x-flamestore-missing-kinds"], "expired-profiles", "{format}");
    }
    assert_eq!(export("arrow").unwrap().status(), 503);
}

#[test]
fn series_by_function_have_expired_profiles_in_other_and_say_so() {
    let bucket = bucket("1-only");
    let server = start(&bucket, &[EXPIRE, KEEP_SUMMARIES]);
    let request = json!({
        "profileTypeID": "process_cpu:cpu:nanoseconds:cpu:nanoseconds", "labelSelector": "{}",
        "start": START * 1000, "end": END * 1000, "step": 3600, "groupBy": ["function"],
    });
    let answer = server.client().call("querier.v1.QuerierService/SelectSeries", &request);
    let [series] = &answer["series"].as_array().expect("series")[..] else { panic!("{answer}") };
    let labels = json!([
        {"name": "flamestore_incomplete", "value": "lacks expired profiles (only their summaries remain)"},
        {"name": "function", "value": "other"},
    ]);
    assert_eq!(series["labels"], labels);
    let total: f64 = series["points"].as_array().unwrap().iter().map(|point| point["value"].as_f64().unwrap()).sum();
    assert_eq!(total, 12.0 * 7200e9);
}

#[test]
fn a_query_frontend_of_its_own_marks_exports_of_expired_time() {
    let bucket = bucket("1-only");
    let mut members = Vec::new();
    for (name, roles) in [("a", "store-gateway,querier"), ("b", "query-frontend")] {
        members.push(Member::start(name, roles, &flags(&bucket, &[EXPIRE, KEEP_SUMMARIES]), &members));
    }
    let client = members[1].server.client();
    assert_eq!(until("complete costs", || costs(&client, "function", START)).0, functions());
    assert_samples_have_expired(&client);
}

#[test]
fn a_dry_run_names_the_history_of_a_deletion_and_deletes_nothing() {
    let bucket = bucket("1-only");
    let server = start(&bucket, &[EXPIRE, KEEP_SUMMARIES]);
    let from = (START + 1800).to_string();
    let until = END.to_string();
    let ran = run(&server, &["delete", "shop", "--from", &from, "--until", &until, "--dry-run"]);
    let expected =
        "profiles  0\nsummaries 2 hours whose profiles have expired, of shop\n          1 of them cannot tell";
    assert!(ran.text().contains(expected), "{ran:?}");
    assert_eq!(costs(&server.client(), "function", START).unwrap().0, functions());
}

#[test]
fn a_hole_is_listed_and_accepted_like_any_loss() {
    let bucket = bucket("1-only");
    let flags = [EXPIRE, KEEP_SUMMARIES, "-compactor.cleanup-interval=200ms"];
    std::fs::remove_dir_all(bucket.path().join("anonymous/summaries/hour")).unwrap();
    let mut server = start(&bucket, &flags);
    let listed = until("the hole", || {
        let ran = run(&server, &["losses", "-o", "json"]);
        if ran.code == Some(9) { Ok(ran) } else { Err(format!("{ran:?}")) }
    });
    let hole = json!({"kind": "hole", "name": "lost", "fromMs": START * 1000, "untilMs": END * 1000 - 1});
    assert_eq!(serde_json::from_slice::<Value>(&listed.out).unwrap(), json!([hole]));
    let is_partial = |server: &Server| {
        let response = server.client().fetch(&format!("/api/v1/costs?by=service&from={START}&until={END}")).unwrap();
        response.headers().contains_key("x-flamestore-partial")
    };
    assert!(is_partial(&server));
    assert!(run(&server, &["losses", "--accept"]).text().contains("hole"));
    assert!(!is_partial(&server));
    server.stop();
    server.start_again();
    assert_eq!(run(&server, &["losses"]).text(), "no losses\n");
    assert!(!is_partial(&server));
}

#[test]
fn damaged_and_missing_summaries_fail_the_verification() {
    let bucket = bucket("1-only");
    let verify = || run_at("", &["blocks", "verify", &shared_directory(bucket.path())[0].replacen('-', "--", 1)], b"");
    assert!(verify().text().ends_with("and 3 summaries: all is what was written\n"));
    let mut hours = std::fs::read_dir(bucket.path().join("anonymous/summaries/hour")).unwrap();
    std::fs::write(hours.next().unwrap().unwrap().path().join("load.parquet"), "short").unwrap();
    std::fs::remove_dir_all(hours.next().unwrap().unwrap().path()).unwrap();
    let ran = verify();
    let text = String::from_utf8_lossy(&ran.out);
    assert!(
        ran.code == Some(8) && text.contains("load.parquet: it has 5 bytes") && text.contains("it is gone"),
        "{text}"
    );
}

/// Checks the most expensive function of the first recipe, and returns the rows of all.
pub(super) fn run_recipes(engine: &str) -> Value {
    run_recipes_on(engine, "4")
}

fn run_recipes_on(engine: &str, version: &str) -> Value {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut script = python("summaries.py");
    script.env("SPARK_LOCAL_IP", "127.0.0.1").arg(engine).arg(root.join("../docs/reference/summary-format.md"));
    let found = answer(script.arg(root.join(format!("golden/summaries/{version}/anonymous"))));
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
    assert_eq!(run_recipes_on("duckdb", "5")[1], found[1]);
}
