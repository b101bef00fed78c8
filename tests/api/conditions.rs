//! Tests the gates of `/api/v1/compare` and `/api/v1/regressions`.

use flamestore_tests::client::CPU;
use flamestore_tests::history::{CAUSE, END, FLAGS, Past, SLOWER, USUAL};
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use super::mcp::{call, has};

/// Returns a request for the minutes 0 to 30 and 30 to 60, with further fields.
fn request(past: &Past, fields: Value) -> Value {
    let side = |from: i64| json!({"profileTypeID": CPU, "labelSelector": "{}", "start": past.time_ms(from), "end": past.time_ms(from + 30)});
    let mut body = fields;
    body["left"] = side(0);
    body["right"] = side(30);
    body
}

fn column(list: &Value, field: &str) -> Value {
    list.as_array().into_iter().flatten().map(|entry| entry[field].clone()).collect()
}

/// Pushes one profile for each side, as flamectl loads two files.
fn push_runs(client: &Client, past: &Past, kind: &str, stacks: [&str; 2]) {
    for (minute, stacks) in [0, 30].into_iter().zip(stacks) {
        let [from, until] = [minute, minute + 1].map(|minute| past.time_ms(minute) / 1000);
        let name = format!("job.cpu%7Bprofile_run={kind}%7D");
        let path = format!("/ingest?name={name}&format=folded&from={from}&until={until}&sampleRate=100");
        assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer").0, 200);
    }
}

#[test]
fn a_comparison_judges_its_conditions_whatever_its_limit() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let compare = |fields: Value| client.call("api/v1/compare", &request(&past, fields));
    past.push(&client, "shop", "", 0..30, USUAL);
    let empty = compare(json!({"conditions": ["regression>5%"]}));
    assert_eq!(empty["conditions"][0]["outcome"], "undecided", "{empty}");
    assert_eq!(empty["conditions"][0]["doubt"]["id"], "empty-side");

    past.push(&client, "shop", "", 30..60, SLOWER);
    let report = compare(json!({"conditions": ["regression>5%", "slower>20%", "cost>5%"], "limit": 0}));
    let results = &report["conditions"];
    assert_eq!(column(results, "outcome"), json!(["holds", "passes", "holds"]), "{results}");
    assert_eq!(column(results, "found"), json!([[CAUSE], [], ["total", CAUSE]]));
    assert!(results[0]["text"].as_str().unwrap().contains(CAUSE), "{results}");
    assert_eq!(report.get("doubts"), None);
    assert_eq!(compare(json!({})).get("conditions"), None);

    let arguments = json!({"from": past.time_ms(30), "until": past.time_ms(60), "condition": "regression>5%"});
    let sentence = format!("regression>5% holds: {}.", results[0]["text"].as_str().unwrap());
    has(&call(&client, "compare", arguments), &[&sentence]);

    // Models send an empty text for a parameter that they do not use. Nothing is then judged, so nothing passes.
    let arguments = json!({"from": past.time_ms(30), "until": past.time_ms(60), "condition": ""});
    let unjudged = call(&client, "compare", arguments);
    assert!(unjudged.contains(CAUSE) && !unjudged.contains(" holds") && !unjudged.contains(" passes"), "{unjudged}");
}

#[test]
fn the_doubt_of_a_gate_is_in_a_comparison_without_conditions() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let stacks = ["bench;work 4000\ncmd/link/internal/ld.Main 500", "bench;work 4000\ncmd/link/internal/ld.Main 2000"];
    push_runs(&client, &past, "fixed-work", stacks);
    let compare = |fields: Value| client.call("api/v1/compare", &request(&past, fields));
    let report = compare(json!({}));
    assert_eq!(report["rows"][0]["kind"], "slower", "{report}");
    assert_eq!(column(&report["doubts"], "reason"), json!(["the runs include the compiler"]));
    for listing in [json!({"limit": 0}), json!({"search": "work"})] {
        assert_eq!(compare(listing)["doubts"], report["doubts"]);
    }
    assert_eq!(report.get("evidence"), None);
    let results = &compare(json!({"conditions": ["regression>5%", "slower>5%"]}))["conditions"];
    assert_eq!(column(results, "outcome"), json!(["undecided", "holds"]));
    assert_eq!(results[0]["doubt"], report["doubts"][0]);
}

#[test]
fn the_times_of_iterations_in_files_decide_runs_of_a_fixed_time() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    push_runs(&client, &past, "fixed-time", ["bench;work 4000"; 2]);
    let mut body = request(&past, json!({"conditions": ["regression>5%"], "baseline": "earlier"}));
    assert_eq!(client.call("api/v1/compare", &body)["conditions"][0]["doubt"]["id"], "fixed-time");

    let file = |nanos: f64| json!({"run": "fixed-time", "iterationNanos": {"BenchmarkCart": nanos}});
    body["files"] = json!({"left": file(100.0), "right": file(150.0)});
    let report = client.call("api/v1/compare", &body);
    assert_eq!(report["conditions"][0]["found"], json!(["BenchmarkCart"]), "{report}");
    assert_eq!(report["iterations"][0]["text"], report["conditions"][0]["text"]);
    assert_eq!(report.get("doubts"), None);

    let mut reversed = body.clone();
    reversed["left"] = body["right"].clone();
    reversed["right"] = body["left"].clone();
    reversed["files"] = json!({"left": file(150.0), "right": file(100.0)});
    assert_eq!(client.call("api/v1/compare", &reversed)["conditions"], report["conditions"]);
}

#[test]
fn a_bad_gate_gets_400_with_its_fault() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    let file = |nanos: f64| json!({"run": "whole", "iterationNanos": {"a": nanos}});
    let long_name = json!({"run": "whole", "iterationNanos": {"a".repeat(600_000): 1}});
    for (fields, words) in [
        (json!({"conditions": ["regression"]}), "it has no < or >: write 'regression>5%'"),
        (json!({"conditions": ["total>5%"]}), "only flamectl compares plain sums"),
        (json!({"conditions": vec!["cost>5%"; 21]}), "at most 20"),
        (json!({"files": {"left": long_name, "right": file(1.0)}}), "600000 bytes of names"),
        (json!({"conditions": ["cost>5%"], "search": "main"}), "conditions need all functions"),
        (json!({"files": {"left": file(1.0)}}), "missing field `right`"),
        (json!({"files": {"left": file(1.0), "right": file(-1.0)}}), "files.right: iterationNanos has the negative"),
    ] {
        let body = request(&past, fields).to_string();
        let (status, text) = client.post("/api/v1/compare", "application/json", &[], body.as_bytes()).unwrap();
        let error: Value = serde_json::from_str(&text).unwrap();
        assert!(status == 400 && error["message"].as_str().unwrap().contains(words), "{words}: {status} {text}");
    }
    for (parameters, words) in [
        ("gate=yes", "use true or false"),
        ("failOnLocks=true", "needs gate=true"),
        ("gate=true&minDuration=soon", "minDuration is"),
        ("minShare=2", "from 0 to 1"),
    ] {
        let (status, text) = client.try_get(&format!("/api/v1/regressions?{parameters}")).unwrap();
        assert!(status == 400 && text.contains(words), "{parameters}: {status} {text}");
    }
}

#[test]
fn the_findings_say_whether_a_rollout_may_go_on() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    past.push(&client, "shop", "version=1", 120..180, USUAL);
    past.push(&client, "shop", "version=2", 180..END, SLOWER);
    let get = |parameters: &str| -> Value {
        let range = format!("from={}&until={}", past.time_ms(150), past.time_ms(END));
        serde_json::from_str(&client.get(&format!("/api/v1/regressions?{range}&{parameters}")).unwrap()).unwrap()
    };
    assert_eq!(get("version=2").get("gate"), None);
    let failed = get("gate=true&version=2");
    assert_eq!(failed["gate"], json!({"outcome": "fails", "text": failed["regressions"][0]["summary"]}));
    for (parameters, outcome) in [
        ("version=2&minShare=0.5", "passes"),
        ("version=2&minShare=0.5&minDuration=2h", "too-little-data"),
        ("version=3", "too-little-data"),
        ("version=", "too-little-data"),
    ] {
        let report = get(&format!("gate=true&{parameters}"));
        assert_eq!(report["gate"]["outcome"], outcome, "{parameters}: {report}");
        assert_eq!(report["regressions"], json!([]));
    }
}
