//! Tests the list of span names, and the usual cost of a span.

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::history::{FLAGS, Past};
use flamestore_tests::{Client, Server};
use serde_json::json;

use super::mcp::{call, follow, has};
use crate::flamectl::run;

/// Pushes a profile of one minute, with a span for each number of milliseconds.
fn push(client: &Client, service: &str, time_ms: i64, spans: &[(&str, i64)]) {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 10_000_000);
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(60_000_000_000);
    let handle = writer.frame("handle");
    writer.sample(&[handle], &[1_000_000_000], &[]);
    for (number, (name, ms)) in (1..).zip(spans) {
        let id = format!("{:016x}", time_ms * 1000 + number);
        let labels =
            [EncodedLabel::Text { key: "span_id", text: &id }, EncodedLabel::Text { key: "span_name", text: name }];
        writer.sample(&[handle], &[ms * 1_000_000], &labels);
    }
    let path = format!("/ingest?name={service}&format=pprof");
    assert_eq!(client.post(&path, "application/octet-stream", &[], &writer.finish()).expect("an answer").0, 200);
}

#[test]
fn each_span_name_of_each_service_has_its_cost_its_change_and_its_slowest_spans() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    push(&client, "reports", past.time_ms(0), &[("GET /report", 600)]);
    let reports = [400, 900, 500, 600, 600].map(|ms| ("GET /report", ms));
    push(&client, "reports", past.time_ms(1), &[&reports[..], &[("GET /", 60)]].concat());
    push(&client, "gateway", past.time_ms(1), &[("GET /report", 10); 120]);

    let report = past.get(&client, "endpoints", 1..2, "");
    let slowest =
        report["rows"][0]["slowest"].as_array().unwrap().iter().map(|span| span["value"].as_i64().unwrap() / 1_000_000);
    assert_eq!((Vec::from_iter(slowest), &report["matched"]), (vec![900, 600, 600], &json!(3)), "{report}");
    let [from, until] = [1, 2].map(|minute| past.time_ms(minute).to_string());
    let rows = [
        "50.0 mcores +40.0 mcores 5 600 ms 900 ms",
        "reports GET /report\n20.0 mcores - 120 <1 sample 10 ms",
        "gateway GET /report\n1.0 mcores +1.0 mcores 1 60 ms 60 ms",
    ];
    has(run(&server, &["endpoints", "--from", &from, "--until", &until]).text(), &rows);
    let answer = call(&client, "endpoints", json!({"from": from, "until": until}));
    has(&answer, &rows);
    has(&answer, &["Values are CPU time"]);
    has(&follow(&client, &answer), &["900 ms", "handle"]);
    has(run(&server, &["spans", "--from", &from, "--until", &until]).text(), &["900 ms 525 ms", "10 ms <1 sample"]);
}

#[test]
fn a_service_that_has_just_started_has_no_earlier_cost() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (service, minutes) in [("old", 0..8), ("young", 3..8)] {
        minutes.for_each(|minute| push(&client, service, past.time_ms(minute), &[("GET /", 600)]));
    }
    let has_earlier = |service| past.get(&client, "endpoints", 4..8, service)["rows"][0]["earlier"].is_number();
    assert_eq!(["old", "young"].map(has_earlier), [true, false]);
}

#[test]
fn the_list_has_the_caveats_of_its_profiler() {
    let server = Server::start(&FLAGS);
    let past = Past::start();
    push(&server.client(), "shop%7Botel.scope.name=com.datadoghq/python%7D", past.time_ms(0), &[("GET /", 60)]);
    assert_eq!(past.get(&server.client(), "endpoints", 0..1, "")["marks"][1]["id"], "rough-endpoints");
}
