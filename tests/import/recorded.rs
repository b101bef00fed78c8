//! Imports buckets that Pyroscope has written, and compares the answers with its own.
//!
//! These buckets are not part of the repository. The tests therefore run only by their names, as in `.ci/run import`, and
//! fail without the buckets. Each of [`BUCKETS`] is a folder with the objects in `bucket/`, and with Pyroscope's answers in
//! `answers.json.gz`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};

use flamestore_pprof::decode;
use flamestore_tests::Client;
use flamestore_tests::gzip::gunzip;
use flamestore_tests::protobuf::{field, number};
use flamestore_tests::stores::S3;
use serde_json::{Value, json};

use super::setups::{import_after_a_kill, import_from_s3_into_a_cluster};

const BUCKETS: [&str; 4] = ["v1/flushed", "v1/compacted", "v2/segments", "v2/compacted"];

fn recordings() -> PathBuf {
    let folder = std::env::var_os("FLAMESTORE_IMPORT_BUCKETS");
    folder
        .expect("FLAMESTORE_IMPORT_BUCKETS must name the buckets of Pyroscope, which are not in the repository")
        .into()
}

#[test]
#[ignore = "reads buckets of Pyroscope that are not in the repository: FLAMESTORE_IMPORT_BUCKETS"]
fn one_process_gives_the_answers_of_pyroscope_after_a_killed_import() {
    let recordings = recordings();
    for name in BUCKETS {
        let recording = recordings.join(name);
        import_after_a_kill(&recording.join("bucket"), |client| compare(client, &recording));
    }
}

#[test]
#[ignore = "reads buckets of Pyroscope that are not in the repository: FLAMESTORE_IMPORT_BUCKETS"]
fn a_cluster_gives_the_answers_of_pyroscope_after_an_import_from_s3() {
    let recordings = recordings();
    let Some(s3) = S3::start() else { return };
    for name in BUCKETS {
        let recording = recordings.join(name);
        import_from_s3_into_a_cluster(&s3, name, &recording.join("bucket"), |client| compare(client, &recording));
    }
}

fn compare(client: &Client, bucket: &Path) {
    let answers: BTreeMap<String, Value> =
        serde_json::from_slice(&gunzip(&fs::read(bucket.join("answers.json.gz")).unwrap())).unwrap();
    let mut compared = 0;
    for (tenant, recorded) in answers {
        let client = client.clone().tenant(&tenant);
        let found = client
            .call("querier.v1.QuerierService/Series", &json!({"start": recorded["start"], "end": recorded["end"]}));
        let found: BTreeSet<String> =
            list(&found["labelsSet"]).iter().map(|set| labels(&set["labels"]).to_string()).collect();
        assert_eq!(found, list(&recorded["series"]).iter().map(Value::to_string).collect(), "{tenant}");
        for query in list(&recorded["queries"]) {
            let (selector, kind) = (query["selector"].as_str().unwrap(), query["kind"].as_str().unwrap());
            // Pyroscope's own answers for repeated profiles vary, and its flame graphs omit frames without names.
            if selector.contains("repeats") || (selector.contains("native") && ["stacks", "total"].contains(&kind)) {
                continue;
            }
            assert_eq!(
                answer(&client, query),
                query["answer"],
                "{}: {tenant} {kind} {selector} {}",
                bucket.display(),
                query["type"]
            );
            compared += 1;
        }
        if recorded["series"].to_string().contains("repeats") {
            let profiles = |case: &str| {
                let mut request =
                    json!({"start": recorded["start"], "end": recorded["end"], "step": 1e6, "aggregation": 0});
                request["profileTypeID"] = flamestore_tests::client::CPU.into();
                request["labelSelector"] = format!("{{case={case:?}}}").into();
                client.call("querier.v1.QuerierService/SelectQuantities", &request)["total"]["summary"]["profiles"]
                    .to_string()
            };
            assert_eq!(["retry", "same-ms", "same-ns"].map(profiles).map(|n| n.replace('"', "")), ["1", "2", "1"]);
        }
    }
    println!("{}: {compared} answers are equal", bucket.display());
    assert!(compared > 50);
}

fn answer(client: &Client, query: &Value) -> Value {
    let mut request = json!({"profileTypeID": query["type"], "labelSelector": query["selector"], "start": query["start"], "end": query["end"]});
    let mut call = |method: &str, more: Value| {
        request.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
        client.call(&format!("querier.v1.QuerierService/{method}"), &request)
    };
    let all = json!(1 << 20);
    match query["kind"].as_str().unwrap() {
        "total" => integer(&call("SelectMergeStacktraces", json!({}))["flamegraph"]["total"]).into(),
        "stacks" if query["spans"].is_null() => stacks(&call("SelectMergeStacktraces", json!({"maxNodes": all}))),
        "stacks" => stacks(&call("SelectMergeSpanProfile", json!({"maxNodes": all, "spanSelector": query["spans"]}))),
        "points" => {
            let found = call("SelectSeries", json!({"step": query["step"], "groupBy": query["group_by"]}));
            let point = |point: &Value| json!([integer(&point["timestamp"]), integer(&point["value"])]);
            let series = |one: &Value| json!({"labels": labels(&one["labels"]), "points": Vec::from_iter(list(&one["points"]).iter().map(point))});
            let mut all: Vec<Value> = list(&found["series"]).iter().map(series).collect();
            all.sort_by_key(|one| one["labels"].to_string());
            all.into()
        }
        _ => lines(client, query),
    }
}

/// Folds a flame graph, whose nodes are a gap, a total, a self value and a name.
fn stacks(response: &Value) -> Value {
    let (graph, mut folded) = (&response["flamegraph"], BTreeMap::<String, i64>::new());
    let mut parents = vec![(0, String::new())];
    for level in list(&graph["levels"]).iter().skip(1) {
        let (mut end, mut nodes) = (0, Vec::new());
        for node in list(&level["values"]).chunks(4) {
            let [gap, total, own, name] = [0, 1, 2, 3].map(|at| integer(&node[at]));
            let parent = &parents[parents.partition_point(|(start, _)| *start <= end + gap) - 1].1;
            let stack = format!("{parent};{}", graph["names"][name as usize].as_str().unwrap());
            if own > 0 {
                *folded.entry(stack[1..].to_owned()).or_default() += own;
            }
            nodes.push((end + gap, stack));
            end += gap + total;
        }
        parents = nodes;
    }
    json!(folded)
}

fn lines(client: &Client, query: &Value) -> Value {
    let [kind, selector] = ["type", "selector"].map(|name| query[name].as_str().unwrap().as_bytes());
    let [start, end] = ["start", "end"].map(|name| query[name].as_u64().unwrap());
    let request = [field(1, kind), field(2, selector), number(3, start), number(4, end)].concat();
    let response = client.exchange("/querier.v1.QuerierService/SelectMergeProfile", "application/proto", &[], &request);
    let (profile, mut folded) = (decode(response.unwrap().body(), 0).unwrap(), BTreeMap::<String, i64>::new());
    for (row, sample) in profile.samples.iter().enumerate() {
        let mut frames = Vec::new();
        for location in profile.locations_of(sample).iter().map(|at| &profile.locations[*at as usize]) {
            for line in &profile.lines[location.first_line as usize..location.end_line as usize] {
                let function = &profile.functions[line.function as usize];
                frames.push(format!("{} {}:{}", profile.str(function.name), profile.str(function.filename), line.line));
            }
            if location.first_line == location.end_line {
                let mapping = &profile.mappings[location.mapping as usize];
                let binary = profile.str(mapping.filename).rsplit('/').next().unwrap();
                frames.push(format!("{binary}+{:#x}", location.address - mapping.memory_start + mapping.file_offset));
            }
        }
        frames.reverse();
        *folded.entry(frames.join(";")).or_default() += profile.values_of(row)[0];
    }
    json!(folded)
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn labels(pairs: &Value) -> Value {
    json!(BTreeMap::from_iter(list(pairs).iter().map(|pair| (pair["name"].as_str().unwrap(), &pair["value"]))))
}

fn integer(value: &Value) -> i64 {
    value.as_str().map_or_else(|| value.as_f64().unwrap_or(0.0) as i64, |text| text.parse().unwrap())
}
