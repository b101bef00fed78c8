//! Tests that the API, costs, MCP and flamectl give a word such as `cpu` the same meaning, and name what they lack.

use std::ops::Range;

use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::base64;
use serde_json::{Value, json};

use crate::api::mcp::{call, has};
use crate::flamectl::fleet::{Fleet, words};

const GO_CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
const NODE_CPU: &str = "wall:cpu:nanoseconds:wall:nanoseconds";
const WALL: &str = "wall:wall:nanoseconds:wall:nanoseconds";
const IN_TLAB: &str = "memory:alloc_in_new_tlab_bytes:bytes:space:bytes";
const OUTSIDE_TLAB: &str = "memory:alloc_outside_tlab_bytes:bytes:space:bytes";
const GO_ALLOCATIONS: &str = "memory:alloc_space:bytes:space:bytes";
const OTLP_ALLOCATIONS: [&str; 2] = ["space:alloc_space:bytes:space:bytes", "space:allocated_space:bytes:space:bytes"];
const CORE: i64 = 1_000_000_000;

/// Pushes a profile for each minute, in which one function has a constant rate. A pod may follow the service after `/`.
fn push(fleet: &Fleet, service: &str, profile_type: &str, minutes: Range<i64>, function: &str, per_second: i64) {
    let (service, pod) = service.split_once('/').unwrap_or((service, ""));
    let id: Vec<&str> = profile_type.split(':').collect();
    let profile = |minute: i64| {
        let mut writer = PprofWriter::new();
        writer.sample_type(id[1], id[2]);
        writer.period(id[3], id[4], 1);
        writer.time_nanos(fleet.time(minute) * 1_000_000_000);
        writer.duration_nanos(60_000_000_000);
        let name = writer.string(function);
        let function = writer.function(name, name, 0, 1);
        let location = writer.location(0, 0, &[(function, 1)], false);
        writer.sample(&[location], &[60 * per_second], &[]);
        json!({ "rawProfile": base64(&writer.finish()) })
    };
    let mut labels =
        vec![json!({ "name": "__name__", "value": id[0] }), json!({ "name": "service_name", "value": service })];
    if !pod.is_empty() {
        labels.push(json!({ "name": "pod", "value": pod }));
    }
    if OTLP_ALLOCATIONS.contains(&profile_type) || pod == "of-ebpf" {
        labels.push(json!({ "name": "__otel__", "value": "true" }));
    }
    if pod == "recorded" {
        labels.push(json!({ "name": "otel.scope.name", "value": "flamectl/record" }));
    }
    let body = json!({ "series": [{ "labels": labels, "samples": Vec::from_iter(minutes.map(profile)) }] });
    let path = "/push.v1.PusherService/Push";
    let (status, text) =
        fleet.server.client().post(path, "application/json", &[], body.to_string().as_bytes()).unwrap();
    assert_eq!(status, 200, "{text}");
}

fn get(fleet: &Fleet, path: &str, query: &str, minutes: Range<i64>) -> Value {
    let query: String = form_urlencoded::byte_serialize(query.as_bytes()).collect();
    let url = format!("{path}query={query}&from={}&until={}", fleet.time(minutes.start), fleet.time(minutes.end));
    let (status, text) = fleet.server.client().try_get(&url).unwrap();
    assert_eq!(status, 200, "{text}");
    serde_json::from_str(&text).unwrap()
}

/// Returns the cost of each function in hundredths, and the types that are left out.
fn costs(fleet: &Fleet, query: &str, minutes: Range<i64>) -> (Value, Value) {
    let report = get(fleet, "/api/v1/costs?by=function&", query, minutes);
    let row = |row: &Value| json!([row["name"], (row["total"].as_f64().unwrap() * 100.0).round() as i64]);
    (report["rows"].as_array().unwrap().iter().map(row).collect(), report["leftOut"].clone())
}

fn left_out(profile_type: &str, service: &str) -> Value {
    json!([{ "profileType": profile_type, "services": [service] }])
}

#[test]
fn costs_add_the_parts_of_one_profiler_but_not_a_second_profiler() {
    let fleet = Fleet::start();
    push(&fleet, "jvm", IN_TLAB, 0..10, "small", 80);
    push(&fleet, "jvm", OUTSIDE_TLAB, 2..10, "large", 1000);
    let expected = json!([["large", 80_000], ["small", 8000]]);
    assert_eq!(costs(&fleet, "alloc_space{}", 0..10), (expected.clone(), json!([])));

    let sampled = "memory:alloc_sample_bytes:bytes:space:bytes";
    push(&fleet, "jvm", sampled, 0..10, "both", 880);
    assert_eq!(costs(&fleet, "alloc_space{}", 0..10), (expected, left_out(sampled, "jvm")));
}

#[test]
fn allocations_count_once_under_each_name_that_opentelemetry_has_for_them() {
    let fleet = Fleet::start();
    push(&fleet, "sdk", GO_ALLOCATIONS, 0..10, "a", 300);
    push(&fleet, "collector", OTLP_ALLOCATIONS[0], 0..10, "b", 20);
    push(&fleet, "newer", OTLP_ALLOCATIONS[1], 0..10, "c", 1);
    let expected = json!([["a", 30_000], ["b", 2000], ["c", 100]]);
    assert_eq!(costs(&fleet, "alloc_space{}", 0..10), (expected.clone(), json!([])));
    assert_eq!(costs(&fleet, r#"alloc_space{service_name="newer"}"#, 0..10).0, json!([["c", 100]]));
    assert_eq!(get(&fleet, "/api/v1/query?", "alloc_space{}", 0..10)["flamebearer"]["numTicks"], 321 * 600);

    push(&fleet, "sdk", OTLP_ALLOCATIONS[0], 0..10, "a", 300);
    assert_eq!(costs(&fleet, "alloc_space{}", 0..10), (expected, left_out(OTLP_ALLOCATIONS[0], "sdk")));
    let of_sdk = get(&fleet, "/api/v1/query?", r#"alloc_space{service_name="sdk"}"#, 0..10);
    assert_eq!(of_sdk["flamebearer"]["numTicks"], 300 * 600);

    // In a rollout of the sender, both names are pods of one service.
    push(&fleet, "newer", OTLP_ALLOCATIONS[0], 0..10, "c", 2);
    assert_eq!(costs(&fleet, r#"alloc_space{service_name="newer"}"#, 0..10), (json!([["c", 300]]), json!([])));
}

#[test]
fn two_profilers_compete_only_for_the_pods_that_both_have_seen() {
    let fleet = Fleet::start();
    push(&fleet, "web/a", GO_CPU, 0..10, "work", CORE);
    push(&fleet, "web/b", NODE_CPU, 0..10, "work", 3 * CORE);
    assert_eq!(costs(&fleet, "web", 0..10), (json!([["work", 400]]), json!([])));
    push(&fleet, "web/a", NODE_CPU, 0..10, "work", CORE);
    assert_eq!(costs(&fleet, "web", 0..10), (json!([["work", 400]]), left_out(NODE_CPU, "web")));
}

#[test]
fn ebpf_or_the_recorder_beside_another_profiler_of_the_same_type_counts_once_and_is_marked_without_pods() {
    for [first, second] in [["web/of-ebpf", "web"], ["web/recorded", "web"]] {
        let fleet = Fleet::start();
        let marks = || get(&fleet, "/api/v1/costs?", "cpu{}", 0..10)["marks"].to_string();
        push(&fleet, first, GO_CPU, 0..10, "outside", CORE);
        push(&fleet, "other", GO_CPU, 0..10, "work", 2 * CORE);
        assert!(!marks().contains("two-profilers"), "{first}");
        push(&fleet, second, GO_CPU, 0..10, "inside", CORE);
        assert!(marks().contains("two-profilers"), "{first} and {second}");
        assert_eq!(costs(&fleet, "cpu{}", 0..10).0, json!([["work", 200], ["inside", 100]]));
        assert_eq!(get(&fleet, "/api/v1/query?", "cpu{}", 0..10)["flamebearer"]["numTicks"], 1800 * CORE);
        let ran = fleet.run(0..10, &["query", "web", "-o", "collapsed"]);
        assert_eq!(words(&ran), format!("inside {}\n", 600 * CORE), "{ran:?}");
    }
}

#[test]
fn costs_say_if_the_first_data_is_within_the_earlier_range() {
    let fleet = Fleet::start();
    let marks = || get(&fleet, "/api/v1/costs?compare=30m&", "job", 40..70)["marks"].to_string();
    push(&fleet, "job", GO_CPU, 35..40, "work", CORE);
    push(&fleet, "job", GO_CPU, 65..70, "work", CORE);
    assert!(marks().contains("unequal-times"));
    push(&fleet, "older", GO_CPU, 0..1, "work", CORE);
    assert!(!marks().contains("unequal-times"));
}

#[test]
fn costs_follow_a_change_of_the_profiler() {
    let fleet = Fleet::start();
    push(&fleet, "moved", GO_CPU, 0..10, "work", 4 * CORE);
    push(&fleet, "moved", NODE_CPU, 10..50, "work", 4 * CORE);
    assert_eq!(costs(&fleet, "moved", 0..50), (json!([["work", 400]]), json!([])));
    push(&fleet, "moved", GO_CPU, 50..60, "work", 4 * CORE);
    assert_eq!(costs(&fleet, "moved", 0..60), (json!([["work", 400]]), json!([])));

    // Both run for one of 110 minutes: 111 minutes of 4 cores.
    push(&fleet, "rollout", GO_CPU, 0..11, "work", 4 * CORE);
    push(&fleet, "rollout", NODE_CPU, 10..110, "work", 4 * CORE);
    assert_eq!(costs(&fleet, "rollout", 0..110), (json!([["work", 404]]), json!([])));
}

#[test]
fn of_two_profilers_that_run_together_the_second_counts_only_where_it_ran_alone() {
    let fleet = Fleet::start();
    push(&fleet, "both", GO_CPU, 0..20, "preferred", 4 * CORE);
    push(&fleet, "both", NODE_CPU, 0..30, "other", 4 * CORE);
    assert_eq!(costs(&fleet, "both", 0..30), (json!([["preferred", 267], ["other", 133]]), left_out(NODE_CPU, "both")));

    push(&fleet, "outage", GO_CPU, 0..20, "preferred", CORE);
    push(&fleet, "outage", GO_CPU, 50..100, "preferred", CORE);
    push(&fleet, "outage", NODE_CPU, 0..100, "other", CORE);
    assert_eq!(costs(&fleet, "outage", 0..100).0, json!([["preferred", 70], ["other", 30]]));

    push(&fleet, "recorded", GO_CPU, 7..8, "short", 4 * CORE);
    push(&fleet, "recorded", NODE_CPU, 0..110, "continuous", 4 * CORE);
    for minutes in [0..15, 0..110] {
        assert_eq!(costs(&fleet, "recorded", minutes), (json!([["continuous", 400]]), left_out(GO_CPU, "recorded")));
    }
}

#[test]
fn jobs_of_two_runtimes_that_take_turns_cost_their_share_of_the_range() {
    let fleet = Fleet::start();
    for first in [0, 50] {
        push(&fleet, "export", GO_CPU, first..first + 10, "export", CORE);
        push(&fleet, "render", NODE_CPU, first + 25..first + 35, "render", CORE);
    }
    assert_eq!(costs(&fleet, "cpu{}", 0..100), (json!([["export", 20], ["render", 20]]), json!([])));
}

#[test]
fn every_client_adds_the_types_of_a_word_and_names_those_that_it_cannot_add() {
    let fleet = Fleet::start();
    push(&fleet, "shop", GO_CPU, 0..10, "sell", CORE);
    push(&fleet, "web", NODE_CPU, 0..10, "serve", 3 * CORE);
    push(&fleet, "waits", WALL, 0..10, "sleep", CORE);
    let note = format!("Left out, because it cannot be added: {WALL} of waits.");

    let graph = get(&fleet, "/api/v1/query?", "cpu{}", 0..10);
    assert_eq!((&graph["flamebearer"]["numTicks"], &graph["leftOut"]), (&json!(2400 * CORE), &left_out(WALL, "waits")));
    let versus = get(&fleet, "/api/v1/query?", "cpu{} vs shop", 0..10);
    assert_eq!((&versus["leftTicks"], &versus["rightTicks"]), (&json!(2400 * CORE), &json!(600 * CORE)));
    let side = &get(&fleet, "/api/v1/query/parse?", "cpu{}", 0..10)["sides"][0];
    assert_eq!((&side["shortType"], &side["profileTypes"]), (&json!("cpu"), &json!([GO_CPU, NODE_CPU])));
    assert_eq!(get(&fleet, "/api/v1/query?", "web", 0..10)["leftOut"], Value::Null);

    let ran = fleet.run(0..10, &["query", r#"{service_name=~".+"}"#]);
    assert!(["mean 4.00 cores", "sell", "serve"].iter().all(|text| words(&ran).contains(text)), "{ran:?}");
    assert!(ran.err.contains(&note), "{ran:?}");

    let range = json!({ "from": fleet.time(0).to_string(), "until": fleet.time(10).to_string() });
    for tool in ["top_functions", "services"] {
        has(&call(&fleet.server.client(), tool, range.clone()), &["4.00 cores", &note, "3.00 cores", "1.00 cores"]);
    }
}

#[test]
fn the_parts_of_one_profiler_are_one_instance() {
    let fleet = Fleet::start();
    push(&fleet, "jvm", IN_TLAB, 0..10, "small", 80);
    push(&fleet, "jvm", OUTSIDE_TLAB, 0..10, "large", 800);
    let request = json!({
        "profileTypeID": "alloc_space", "labelSelector": "{}", "weighted": true,
        "start": fleet.time(0) * 1000, "end": fleet.time(10) * 1000,
    });
    let answer = fleet.server.client().call("querier.v1.QuerierService/SelectMergeStacktraces", &request);
    let summary =
        ["mean", "perInstance", "instances"].map(|name| answer["quantity"]["summary"][name].as_f64().unwrap().round());
    assert_eq!(summary, [880.0, 880.0, 1.0]);
    assert_eq!(answer["flamegraph"]["total"], (880 * 600).to_string());
}

#[test]
fn every_client_finds_the_types_of_other_runtimes() {
    let fleet = Fleet::start();
    for (service, profile_type, word) in [
        ("dotnet", "memory:alloc_size:bytes:space:bytes", "alloc_space"),
        ("locks", "lock:lock_time:nanoseconds:cpu:nanoseconds", "lock_duration"),
        ("recorded", "memory:alloc_sample_bytes:bytes:space:bytes", "memory"),
        ("otlp", "itimer:itimer:ns:itimer:ns", "cpu"),
    ] {
        push(&fleet, service, profile_type, 0..1, "work", 1000);
        let query = format!("{word}{{service={service:?}}}");
        assert_eq!(get(&fleet, "/api/v1/query?", &query, 0..1)["flamebearer"]["numTicks"], 60_000, "{query}");
        assert_eq!(get(&fleet, "/api/v1/costs?", &query, 0..1)["profileTypes"], json!([profile_type]));
        let ran = fleet.run(0..1, &["query", service, "--type", word, "-o", "collapsed"]);
        assert_eq!(words(&ran), "work 60000\n", "{ran:?}");
    }
}

#[test]
fn a_service_with_only_wall_time_needs_no_type() {
    let fleet = Fleet::start();
    push(&fleet, "web", WALL, 0..1, "serve", CORE);
    push(&fleet, "web", "memory:inuse_space:bytes:inuse_space:bytes", 0..1, "cache", 1);
    assert_eq!(get(&fleet, "/api/v1/query?", "web", 0..1)["metadata"]["name"], "wall");
    let ran = fleet.run(0..1, &["query", "web", "-o", "collapsed"]);
    assert_eq!(words(&ran), format!("serve {}\n", 60 * CORE), "{ran:?}");
}
