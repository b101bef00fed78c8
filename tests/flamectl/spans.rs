//! Tests the search for one request, through `flamectl` and the tools for agents.

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use serde_json::json;

use crate::api::mcp::{call, follow, has};
use crate::flamectl::fleet::{Fleet, words};

const SLOW: &str = "00000000000000a7";
const TRACE: &str = "0123456789abcdef0123456789abcdef";
const MS: i64 = 1_000_000;

/// Pushes a minute of a service. Each sample has a function, a span, a trace and a value.
fn push(fleet: &Fleet, service: &str, minute: i64, sample_type: [&str; 2], samples: &[(&str, &str, &str, i64)]) {
    let mut writer = PprofWriter::new();
    writer.sample_type(sample_type[0], sample_type[1]);
    writer.period(sample_type[0], sample_type[1], 1);
    writer.time_nanos(fleet.time(minute) * 1000 * MS);
    writer.duration_nanos(60_000 * MS);
    for (function, span, trace, value) in samples {
        let stack = [writer.frame(function), writer.frame("serve"), writer.frame("main")];
        let labels = [("span_id", *span), ("trace_id", *trace), ("span_name", "pay")];
        let labels = labels.into_iter().filter(|(_, text)| !text.is_empty());
        writer.sample(
            &stack,
            &[*value],
            &labels.map(|(key, text)| EncodedLabel::Text { key, text }).collect::<Vec<_>>(),
        );
    }
    let path = format!("/ingest?name={service}%7Bpod=a%7D&format=pprof");
    assert_eq!(fleet.server.client().post(&path, "", &[], &writer.finish()).expect("an answer").0, 200);
}

/// The slow span of `shop` takes 130 ms in two profiles, and two others 10 ms each. Its trace also reaches `bank`.
fn fleet() -> Fleet {
    let fleet = Fleet::start();
    let cpu = ["cpu", "nanoseconds"];
    let usual = |span| ("render", span, "", 10 * MS);
    push(&fleet, "shop", 0, cpu, &[("retry", SLOW, TRACE, 70 * MS), usual("00000000000000b1")]);
    push(&fleet, "shop", 1, cpu, &[("retry", SLOW, TRACE, 50 * MS), ("render", SLOW, TRACE, 10 * MS)]);
    push(&fleet, "shop", 2, cpu, &[usual("00000000000000b2")]);
    push(&fleet, "shop", 1, ["wall", "nanoseconds"], &[("wait", SLOW, TRACE, 900 * MS)]);
    push(&fleet, "bank", 1, cpu, &[("book", "00000000000000c1", TRACE, 20 * MS)]);
    fleet
}

#[test]
fn an_id_is_found_in_all_services_and_types_and_a_span_adds_up_over_profiles() {
    let mut fleet = fleet();
    for _ in ["heads", "blocks"] {
        let report = |args: &[&str]| fleet.run(0..10, &[&["spans", "-o", "json"], args].concat()).json();
        let rows = |args: &[&str]| {
            let report = report(args);
            let rows = report["rows"].as_array().unwrap().iter();
            let rows = rows.map(|row| json!([row["labels"]["service_name"], row["value"].as_i64().unwrap() / MS]));
            json!([report["kind"], rows.collect::<Vec<_>>()])
        };
        assert_eq!(rows(&["--id", TRACE]), json!(["trace", [["shop", 130], ["bank", 20], ["shop", 900]]]));
        assert_eq!(rows(&["--id", &TRACE[1..].to_uppercase(), "bank"]), json!(["trace", [["bank", 20]]]));
        assert_eq!(rows(&["--id", SLOW, "--type", "wall"]), json!(["span", [["shop", 900]]]));
        assert_eq!(rows(&["shop", "-n", "2"]), json!([null, [["shop", 130], ["shop", 10]]]));
        let listed = report(&["shop"]);
        let slow = &listed["rows"][0];
        assert_eq!(listed["names"], json!([{"name": "pay", "service": "shop", "spans": 3, "total": 150 * MS}]));
        assert_eq!([&slow["startMs"], &slow["lastMs"]], [fleet.time(0) * 1000, fleet.time(1) * 1000]);
        assert_eq!(rows(&["--id", slow["profileId"].as_str().unwrap()]), json!(["profile", [["shop", 80]]]));
        fleet.server.stop();
        fleet.server.start_again();
    }
    has(&words(&fleet.run(0..10, &["spans", "shop"])), &["\n130 ms 10 ms cpu ", SLOW, " shop pay pod=a "]);
    assert!(fleet.run(0..10, &["spans", "--id", "00000000000000ff"]).err.contains("no sample has this id"));
    assert!(fleet.run(0..10, &["spans", "--id", "GET /pay"]).err.contains("is not an id"));
}

#[test]
fn a_trace_also_has_its_samples_outside_of_spans() {
    let fleet = Fleet::start();
    let samples = [("retry", SLOW, TRACE, 70 * MS), ("log", "", TRACE, 30 * MS), ("other", "", "", 500 * MS)];
    push(&fleet, "shop", 0, ["cpu", "nanoseconds"], &samples);
    let report = fleet.run(0..10, &["spans", "--id", TRACE, "-o", "json"]).json();
    let rows = report["rows"].as_array().unwrap().iter().map(|row| json!([row["spanId"], row["value"]]));
    assert_eq!(rows.collect::<Vec<_>>(), [json!([SLOW, 70 * MS]), json!([null, 30 * MS])]);
}

#[test]
fn the_functions_of_a_span_are_amounts() {
    let fleet = fleet();
    let run = |args: &[&str]| words(&fleet.run(0..10, args));
    has(&run(&["query", "shop", "--id", SLOW]), &["total 130 ms", "120 ms 92.31% 120 ms 92.31% retry"]);
    assert_eq!(run(&["query", "--id", SLOW, "--hide", "retry", "-o", "collapsed"]), "main;serve;render 10000000\n");
    assert_eq!(run(&["query", "--id", TRACE, "--keep", "/^bo/", "-o", "collapsed"]), "main;serve;book 20000000\n");
    let calls = run(&["calls", "shop", "serv", "--sums"]);
    has(&calls, &["serve: 150 ms with callees", "150 ms 100.0% main", "120 ms 80.0% retry", "30 ms 20.0% render"]);
    has(&run(&["query", &format!("{{service=\"shop\", span_id=\"{SLOW}\"}}")]), &["total 130 ms"]);

    let client = fleet.server.client();
    let found = call(&client, "spans", json!({"id": TRACE, "from": fleet.time(0)}));
    has(&found, &["130 ms - cpu", "20 ms - cpu", "900 ms - wall", "/request?id="]);
    let functions = follow(&client, &found);
    has(&functions, &["Total: 130 ms in the span", "92.3% 120 ms", "retry", "span=00000000000000a7"]);
    has(&follow(&client, &functions), &["With callees: 120 ms"]);
}
