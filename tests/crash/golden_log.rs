//! Tests that the logs of older versions can be replayed.
//!
//! `tests/golden/logs` has a folder for each generation of the log format. It contains the data folder of a server that
//! was killed before it wrote a block, and the recorded query results. `FLAMESTORE_GENERATION=<name> cargo test -p
//! flamestore-tests write_a_log -- --ignored` writes a new generation.
//! `tests/golden/recovery` has the bucket of such a server with a copy of its log, which `write_a_copy` writes.
//! Existing generations are never changed.

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::Server;
use flamestore_tests::client::Client;
use flamestore_tests::golden::{self, START, TIMELESS};
use serde_json::{Value, json};

const LOGS: &str = "logs";
const COPIES: &str = "recovery";
const SYNC: &str = "-ingester.log-copy=sync";

/// Starts a server without self-profiling.
fn start(more: &[&str]) -> Server {
    Server::start(&[&TIMELESS[..], &["-self-profiling.disable-push=true"], more].concat())
}

/// Returns a profile with two sample types and different labels, which results in several groups of samples.
fn labelled(at: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("alloc_objects", "count");
    writer.sample_type("alloc_space", "bytes");
    writer.period("space", "bytes", 524_288);
    writer.time_nanos(at * 1_000_000_000);
    let [main, read, write] = ["main", "read", "write"].map(|name| writer.frame(name));
    let label = |key, text| EncodedLabel::Text { key, text };
    writer.sample(&[write, main], &[1, 10], &[label("pool", "b"), label("region", "eu")]);
    writer.sample(&[read, main], &[2, 200], &[]);
    writer.sample(&[read, main], &[3, 3000], &[label("pool", "a")]);
    writer.sample(&[write, main], &[4, 40_000], &[label("region", "us"), label("pool", "b")]);
    writer.sample(&[main], &[5, 500_000], &[label("pool", "a"), label("span_id", "00000000000000a7")]);
    writer.finish()
}

fn push(client: &Client) {
    for at in (0..3).map(|minute| START + minute * 60) {
        for service in ["shop", "sampled"] {
            let path = format!("/ingest?name={service}%7Bpod%3D{}%7D&format=pprof&from={at}&until={at}", at % 7);
            let (status, text) = client.post(&path, "application/octet-stream", &[], &labelled(at)).expect("an answer");
            assert_eq!(status, 200, "{text}");
        }
        let (status, text) = client.push_folded("folded", at, "main;a 1\nmain;b 2\n").expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
}

/// Returns the flame graph of each series, by its labels.
fn answers(client: &Client) -> Value {
    let from = START - 60;
    let until = START + 3600;
    let range = |mut body: Value| {
        body["start"] = (from * 1000).into();
        body["end"] = (until * 1000).into();
        body
    };
    let found = client.call("querier.v1.QuerierService/Series", &range(json!({ "matchers": ["{}"] })));
    let mut out = serde_json::Map::new();
    for set in found["labelsSet"].as_array().expect("series") {
        let labels: Vec<(&str, &str)> = set["labels"]
            .as_array()
            .expect("labels")
            .iter()
            .map(|label| (label["name"].as_str().expect("a name"), label["value"].as_str().unwrap_or_default()))
            .collect();
        let kind = labels.iter().find(|(name, _)| *name == "__profile_type__").expect("a profile type").1;
        let matchers: Vec<String> = labels
            .iter()
            .filter(|(name, _)| !name.starts_with("__"))
            .map(|(name, value)| format!("{name}={value:?}"))
            .collect();
        let selector = format!("{{{}}}", matchers.join(","));
        let flame = client.merged(kind, &selector, from, until);
        out.insert(format!("{kind} {selector}"), json!({ "total": flame.total, "self": flame.self_values }));
    }
    out.into()
}

#[test]
fn logs_of_every_generation_return_the_recorded_results() {
    for (generation, recorded) in golden::generations(LOGS) {
        let dir = tempfile::tempdir().expect("a directory");
        golden::copy(&generation.join("data"), dir.path(), |_| true);
        let mut server = start(&[&format!("-pyroscopedb.data-path={}", dir.path().display())]);
        assert_eq!(answers(&server.client()), recorded, "{}, replayed", generation.display());
        server.stop();
        server.start_again();
        assert_eq!(answers(&server.client()), recorded, "{}, from blocks", generation.display());
    }
}

#[test]
fn copies_of_logs_of_every_generation_return_the_recorded_results() {
    for (generation, recorded) in golden::generations(COPIES) {
        let dir = tempfile::tempdir().expect("a directory");
        golden::copy(&generation.join("bucket"), dir.path(), |_| true);
        let server = start(&[SYNC, &format!("-storage.filesystem.dir={}", dir.path().display())]);
        assert_eq!(answers(&server.client()), recorded, "{}", generation.display());
    }
}

#[test]
fn a_damaged_log_counts_as_a_loss() {
    let dir = tempfile::tempdir().expect("a directory");
    golden::copy(&golden::folder(LOGS).join("1/data"), dir.path(), |_| true);
    let segment = dir.path().join("wal/00000000000000000001.wal");
    let mut bytes = std::fs::read(&segment).expect("a segment");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&segment, bytes).expect("a writable segment");

    let server = start(&[&format!("-pyroscopedb.data-path={}", dir.path().display())]);
    assert!(server.client().get("/metrics").expect("metrics").contains("\nflamestore_wal_lost_total 1\n"));
    assert!(server.client().get("/api/v1/losses").expect("losses").contains("(damaged)"));
}

#[test]
#[ignore = "writes a generation: run it only if the recovery format has changed"]
fn write_a_copy() {
    let to = golden::next_generation(COPIES);
    let mut server = start(&[SYNC, "-memberlist.nodename=golden"]);
    push(&server.client());
    server.stop();
    server.start_again();
    server.client().push_folded("folded", START + 300, "main;c 4\n").expect("an answer");
    let answers = answers(&server.client());
    server.kill();
    golden::copy(&server.bucket(), &to.join("bucket"), |_| true);
    golden::write_answers(&to, &answers);
}

#[test]
#[ignore = "writes a generation: run it only if the log format has changed"]
fn write_a_log() {
    let to = golden::next_generation(LOGS);
    let dir = tempfile::tempdir().expect("a directory");
    // Records with annotations have a different version.
    let mut server = start(&[&golden::sampling(dir.path(), "sampled")]);
    push(&server.client());
    let answers = answers(&server.client());
    server.kill();
    golden::copy(&server.local().join("wal"), &to.join("data/wal"), |_| true);
    std::fs::copy(server.local().join("ingester-id"), to.join("data/ingester-id")).expect("the store's name");
    golden::write_answers(&to, &answers);
}
