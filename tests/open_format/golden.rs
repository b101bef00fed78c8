//! Tests that the buckets of older versions can be read.
//!
//! `tests/golden/buckets` has a folder for each generation of the formats of blocks and indexes. It contains a bucket
//! and the recorded query results. `FLAMESTORE_GENERATION=<name> cargo test -p flamestore-tests write_a_generation --
//! --ignored` writes a new generation. Existing generations are never changed.

use std::path::Path;

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::{CPU, Client, Flame};
use flamestore_tests::golden::{self, START, TIMELESS};
use flamestore_tests::{Server, files, tools};
use serde_json::{Value, json};

use super::lived::until_compacted;
use super::{answer, document, python};
use crate::flamectl;

const DAY: i64 = 86_400;
const SERVICES: [&str; 4] = ["other", "shop", "steady", "traced"];
const SPAN: &str = "00000000000000a7";
const TRACE: &str = "0123456789abcdef0123456789abcdef";
const BUCKETS: &str = "buckets";
const TENANT: &str = "anonymous";
/// Time ranges with so many profiles that the server writes roll-ups of an hour.
const STEADY_SECONDS: [(i64, i64); 2] = [(0, 1300), (3600, 3800)];

fn flags(compaction: &str, more: &[String]) -> Vec<String> {
    let interval = format!("-compactor.compaction-interval={compaction}");
    TIMELESS.iter().map(|flag| (*flag).to_owned()).chain([interval]).chain(more.iter().cloned()).collect()
}

fn start(compaction: &str, more: &[String]) -> Server {
    let flags = flags(compaction, more);
    Server::start(&flags.iter().map(String::as_str).collect::<Vec<_>>())
}

fn push_pprof(client: &Client, service: &str, at: i64, pprof: &[u8]) {
    let path = format!("/ingest?name={service}&format=pprof&from={at}&until={at}");
    let (status, text) = client.post(&path, "application/octet-stream", &[], pprof).expect("an answer");
    assert_eq!(status, 200, "{text}");
}

/// Returns a profile with two sample types, sample labels and a recursive function.
fn memory(at: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("alloc_objects", "count");
    writer.sample_type("alloc_space", "bytes");
    writer.period("space", "bytes", 524_288);
    writer.time_nanos(at * 1_000_000_000);
    let [main, walk, new] = ["main", "walk", "new"].map(|name| writer.frame(name));
    writer.sample(&[new, walk, main], &[3, 4096], &[]);
    writer.sample(&[new, main], &[1, 100_000], &[]);
    writer.finish()
}

fn traced(at: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(at * 1_000_000_000);
    let [main, one, other] = ["main", "one", "other"].map(|name| writer.frame(name));
    let span = [EncodedLabel::Text { key: "span_id", text: SPAN }, EncodedLabel::Text { key: "trace_id", text: TRACE }];
    writer.sample(&[one, main], &[40], &span);
    writer.sample(&[other, main], &[30], &span[..1]);
    writer.sample(&[main], &[900], &[]);
    writer.finish()
}

/// Returns a profile whose stacks differ only in their lines, so that the server writes a roll-up by function.
fn lined(at: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(at * 1_000_000_000);
    let main = writer.frame("main");
    let name = writer.string("lined");
    let function = writer.function(name, name, name, 1);
    for line in 1..=100 {
        let location = writer.location(0, 0, &[(function, line)], false);
        writer.sample(&[location, main], &[line], &[]);
    }
    writer.finish()
}

fn push_round(client: &Client, start: i64, round: i64) {
    for at in [start, start + 900] {
        for (service, stacks) in [
            ("shop", format!("main;serve;parse {round}\nmain;gc 5\nround{round};gc 1\n")),
            ("other", "main;elsewhere 1000\n".to_owned()),
        ] {
            let (status, text) = client.push_folded(service, at, &stacks).expect("an answer");
            assert_eq!(status, 200, "{text}");
        }
        push_pprof(client, "shop", at, &memory(at));
        push_pprof(client, "traced", at, &traced(at));
        push_pprof(client, "shop", at + round, &lined(at + round));
    }
}

/// Pushes so many samples of two pods in three hours that a compacted block is sorted by hour.
fn push_hours(client: &Client) {
    let frame = |bits: u32, depth: u32| format!("{}{depth}", ["left", "right"][(bits >> depth) as usize % 2]);
    let stack = |bits: u32| Vec::from_iter((0..9).map(|depth| frame(bits, depth))).join(";");
    for (pod, tick) in (0..2).flat_map(|pod| (0..30).map(move |tick| (pod, tick))) {
        let stacks: String = (0..512).map(|bits| format!("pod{pod};{} {}\n", stack(bits), 1 + tick % 3)).collect();
        let at = START + tick * 360 + pod;
        let path =
            format!("/ingest?name=steady.cpu%7Bpod%3D{pod}%7D&format=folded&from={at}&until={at}&sampleRate=100");
        let (status, text) = client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
}

/// Creates flushed, compacted and dead blocks, and a deletion request whose profiles are still in a block.
fn create_blocks(server: &mut Server, more: &[String]) {
    for at in STEADY_SECONDS.iter().flat_map(|(from, until)| (*from..*until).step_by(2)) {
        let stacks = "main;a 1\nmain;b 2\nmain;c 3\nmain;d 4\n";
        let (status, text) = server.client().push_folded("steady", START + at, stacks).expect("an answer");
        assert_eq!(status, 200, "{text}");
    }
    push_hours(&server.client());
    for round in 1..3 {
        push_round(&server.client(), START, round);
        server.stop();
        server.start_again();
    }
    until_compacted(server);
    // Disables compaction from now on.
    server.stop();
    server.set_flags(flags("24h", more));
    server.start_again();
    push_round(&server.client(), START + 2 * DAY, 3);
    server.stop();
    server.start_again();
    let from = START * 1000;
    let until = (START + 60) * 1000;
    let path = format!("/api/v1/delete?query=%7Bservice_name%3D%22other%22%7D&from={from}&until={until}");
    let (status, text) = server.client().post(&path, "text/plain", &[], b"").expect("an answer");
    assert_eq!(status, 202, "{text}");
}

/// Returns the results of several queries. Sorts the unordered parts.
fn answers(client: &Client) -> Value {
    let from = START - 60;
    let until = START + 3 * DAY;
    let ask = |method: &str, mut body: Value| {
        body["start"] = (from * 1000).into();
        body["end"] = (until * 1000).into();
        client.call(&format!("querier.v1.QuerierService/{method}"), &body)
    };
    let kinds = ask("ProfileTypes", json!({}));
    let mut kinds: Vec<&str> =
        kinds["profileTypes"].as_array().expect("types").iter().filter_map(|t| t["ID"].as_str()).collect();
    kinds.sort_unstable();
    let series = ask("Series", json!({ "matchers": ["{}"], "labelNames": ["service_name", "__profile_type__"] }));
    let mut series: Vec<String> =
        series["labelsSet"].as_array().expect("series").iter().map(|set| set["labels"].to_string()).collect();
    series.sort();
    let mut flames = serde_json::Map::new();
    for kind in &kinds {
        for service in SERVICES {
            let flame = client.merged(kind, &format!("{{service_name=\"{service}\"}}"), from, until);
            flames.insert(format!("{kind} of {service}"), shown(&flame));
        }
    }
    let of_span = json!({ "profileTypeID": CPU, "labelSelector": "{}", "spanSelector": [SPAN], "maxNodes": 1000 });
    let of_span = Flame::read(&ask("SelectMergeSpanProfile", of_span)["flamegraph"]);
    let sums = json!({ "profileTypeID": CPU, "labelSelector": "{}", "step": 3600, "groupBy": ["service_name"] });
    let sums = ask("SelectSeries", sums);
    let mut sums: Vec<Value> = sums["series"].as_array().expect("series").iter().map(points).collect();
    sums.sort_by_key(Value::to_string);
    json!({ "types": kinds, "series": series, "flames": flames, "span": shown(&of_span), "sums": sums })
}

fn shown(flame: &Flame) -> Value {
    json!({ "total": flame.total, "self": flame.self_values, "totals": flame.totals })
}

fn points(series: &Value) -> Value {
    let points = series["points"].as_array().expect("points").iter();
    json!([series["labels"], points.map(|p| json!([p["timestamp"], p["value"], p["annotations"]])).collect::<Vec<_>>()])
}

/// Returns the output of `flamectl blocks` for the bucket.
fn listed(bucket: &Path) -> Value {
    let dir = format!("--storage.filesystem.dir={}", bucket.display());
    let rows = flamectl::run_at("", &["blocks", "list", "--all", &dir, "-o", "json"], b"").json();
    let kept = ["block", "state", "level", "services", "profiles", "samples", "bytes", "sources", "why"];
    rows["blocks"].as_array().expect("blocks").iter().map(|row| kept.map(|key| row[key].clone()).to_vec()).collect()
}

fn copy(from: &Path, to: &Path) {
    let is_stored = |name: &Path| ["blocks", "index"].iter().any(|part| name.starts_with(Path::new(TENANT).join(part)));
    golden::copy(from, to, is_stored);
}

#[test]
fn buckets_of_every_generation_return_the_recorded_results() {
    for (generation, recorded) in golden::generations(BUCKETS) {
        let mut server = start("24h", &[]);
        server.stop();
        copy(&generation, &server.bucket());
        assert_eq!(listed(&server.bucket()), recorded["blocks"], "{}", generation.display());
        let dir = format!("--storage.filesystem.dir={}", server.bucket().display());
        let verified = flamectl::run_at("", &["blocks", "verify", &dir], b"");
        assert!(verified.text().ends_with("all is what was written\n"), "{verified:?}");
        server.start_again();
        assert_eq!(answers(&server.client()), recorded["answers"], "{}", generation.display());
    }
}

#[test]
#[ignore = "needs Python"]
fn the_sql_recipes_work_on_every_generation() {
    if tools::python_has("duckdb") {
        for (generation, recorded) in golden::generations(BUCKETS) {
            let found = answer(python("by_duckdb.py").arg(document()).arg(generation.join(TENANT)).arg("steady"));
            let total: i64 = found["flame"].as_object().expect("stacks").values().filter_map(Value::as_i64).sum();
            assert_eq!(total, recorded["answers"]["flames"][format!("{CPU} of steady")]["total"]);
        }
    }
}

#[test]
#[ignore = "needs Python"]
fn buckets_of_every_generation_match_the_format_documentation() {
    if tools::python_has("pyarrow") {
        for (generation, recorded) in golden::generations(BUCKETS) {
            read_by_others(&generation.join(TENANT), &recorded["answers"]);
        }
    }
}

/// Compares the recorded results with those of the reader that uses only the format documentation.
fn read_by_others(tenant: &Path, recorded: &Value) {
    for service in SERVICES {
        let found = answer(python("reader.py").arg(tenant).args([service, CPU, "0", &i64::MAX.to_string()]));
        let flame = &recorded["flames"][format!("{CPU} of {service}")];
        assert_eq!(found["total"], flame["total"], "{service}");
        let totals: serde_json::Map<String, Value> = found["functions"]
            .as_object()
            .expect("functions")
            .iter()
            .map(|(name, values)| (name.clone(), values[1].clone()))
            .collect();
        assert_eq!(Value::from(totals), flame["totals"], "{service}");
    }
}

#[test]
#[ignore = "writes a generation: run it only if a format has changed"]
fn write_a_generation() {
    let to = golden::next_generation(BUCKETS);
    let dir = tempfile::tempdir().expect("a directory");
    let more = [golden::sampling(dir.path(), "traced")];
    let mut server = start("50ms", &more);
    create_blocks(&mut server, &more);
    let answers = answers(&server.client());
    server.stop();
    copy(&server.bucket(), &to);
    let names: Vec<_> = files(&to).iter().filter_map(|f| Some(f.file_name()?.to_string_lossy().into_owned())).collect();
    for wanted in ["rollup_tree.parquet", "rollup_block.parquet", "rollup_1h.parquet"] {
        assert!(names.iter().any(|name| name == wanted), "{wanted} was not written: {names:?}");
    }
    let recorded = json!({ "blocks": listed(&to), "answers": answers });
    golden::write_answers(&to, &recorded);
}
