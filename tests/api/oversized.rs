//! Tests profiles that exceed the default limits of samples and bytes.

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::gzip::gzip;
use flamestore_tests::history::{FLAGS, Past};
use flamestore_tests::protobuf::field;
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};

use super::limits::PUSH;
use crate::flamectl::run_at;

/// More than the default limit.
const SAMPLES: i64 = 17_000;
const SAMPLE_NANOS: i64 = 10_000_000;
const GOROUTINES: &str = "goroutines:goroutine:count:goroutine:count";

/// Has a sample for each value of a label.
fn labelled((kind, unit): (&str, &str), value: i64, key: &str, time_ms: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    writer.sample_type(kind, unit);
    writer.period(kind, unit, value);
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(15_000_000_000);
    for id in 1..=SAMPLES {
        let frame = writer.frame(&format!("work{}", id % 10));
        writer.sample(&[frame], &[value], &[EncodedLabel::Text { key, text: &format!("{id:016x}") }]);
    }
    gzip(&writer.finish())
}

/// Returns what the response says was left out.
fn post(client: &Client, path: &str, content_type: &str, body: &[u8]) -> String {
    let answer = client.exchange(path, content_type, &[], body).unwrap();
    assert_eq!(answer.status(), 200, "{}", String::from_utf8_lossy(answer.body()));
    answer.headers().get("x-flamestore-left-out").map_or("", |text| text.to_str().unwrap()).to_owned()
}

fn summary(client: &Client, past: &Past, profile_type: &str, service: &str) -> Value {
    let request = json!({
        "profileTypeID": profile_type, "labelSelector": format!("{{service_name=\"{service}\"}}"),
        "start": past.time_ms(0), "end": past.time_ms(10), "step": 600,
    });
    client.call("querier.v1.QuerierService/SelectQuantities", &request)
}

#[test]
fn oversized_profiles_keep_their_totals_and_have_a_mark() {
    let mut server = Server::start(&FLAGS);
    let past = Past::start();
    let client = server.client();
    let [from, at, until] = [0, 5, 10].map(|minute| past.time_ms(minute) / 1000);
    let spans = labelled(("cpu", "nanoseconds"), SAMPLE_NANOS, "span_id", at * 1000);
    let label = |name: &str, value: &str| field(1, &[field(1, name.as_bytes()), field(2, value.as_bytes())].concat());
    let series = [label("__name__", "process_cpu"), label("service_name", "pushed"), field(2, &field(1, &spans))];
    let stacks: String = (0..SAMPLES).map(|at| format!("main;work{at} 1\n")).collect();
    let long_names: String = (0..1000).map(|at| format!("main;{at:05000} {}\n", SAMPLES / 1000)).collect();
    let text = |service: &str| format!("/ingest?name={service}.cpu&from={at}&until={}&sampleRate=100", at + 15);
    for (path, content_type, body) in [
        (PUSH.to_owned(), "application/proto", field(1, &series.concat())),
        ("/ingest?name=spans&format=pprof".to_owned(), "text/plain", spans.clone()),
        // A retry counts once.
        ("/ingest?name=spans&format=pprof".to_owned(), "text/plain", spans),
        (text("stacks"), "text/plain", stacks.into_bytes()),
        (text("names"), "text/plain", long_names.into_bytes()),
    ] {
        let left_out = post(&client, &path, content_type, &body);
        assert_eq!(left_out, "details of 1 oversized profiles (their totals are exact)", "{path}");
    }
    post(&client, &text("small"), "text/plain", b"main 1\n");

    let check = |server: &Server, when: &str| {
        let client = server.client();
        let has_mark = |service| summary(&client, &past, CPU, service).to_string().contains("reduced-profiles");
        for service in ["pushed", "spans", "stacks", "names"] {
            let total = client.whole_cpu(&format!("{{service_name=\"{service}\"}}"), from, until).unwrap().total;
            assert_eq!((total, has_mark(service)), (SAMPLES * SAMPLE_NANOS, true), "{service} {when}");
        }
        assert!(!has_mark("small"));
    };
    check(&server, "in a head");
    server.kill();
    server.start_again();
    check(&server, "after a replay");
    server.stop();
    server.start_again();
    check(&server, "after a flush");
}

#[test]
fn goroutines_with_a_label_each_keep_their_number_at_the_limit_of_series() {
    let limits = ["-ingester.max-global-series-per-tenant=300", "-validation.max-profile-stacktrace-samples=100"];
    let server = Server::start(&[&FLAGS[..], &limits].concat());
    let past = Past::start();
    let client = server.client();
    let [from, until] = [0, 10].map(|minute| past.time_ms(minute) / 1000);
    // The series of the first profile stay below half of the limit, and those of the second do not.
    for service in ["first", "second"] {
        let profile = labelled(("goroutine", "count"), 1, "request", past.time_ms(5));
        let left_out = post(&client, &format!("/ingest?name={service}&format=pprof"), "text/plain", &profile);
        assert!(left_out.contains("\"request\""), "{left_out}");
        let selector = format!("{{service_name=\"{service}\"}}");
        assert_eq!(client.merged(GOROUTINES, &selector, from, until).total, SAMPLES, "{service}");
        assert!(summary(&client, &past, GOROUTINES, service).to_string().contains("reduced-profiles"));
    }
    let request = json!({
        "profileTypeID": GOROUTINES, "labelSelector": r#"{service_name="first", request="0000000000004000"}"#,
        "start": from * 1000, "end": until * 1000,
    });
    let path = "/querier.v1.QuerierService/SelectMergeStacktraces";
    let accept = [("Accept", "*/*; reads-partial-headers=true")];
    let answer = client.exchange(path, "application/json", &accept, request.to_string().as_bytes()).unwrap();
    assert_eq!(answer.headers()["x-flamestore-missing-kinds"], "dropped-label");
}

#[test]
fn flamectl_reduces_a_file_that_the_server_cannot_read() {
    let server = Server::start(&["-distributor.ingestion-body-limit-mb=2"]);
    let url = format!("http://{}", server.http());
    let caller = "c".repeat(200);
    let stacks: String = (0..SAMPLES).map(|at| format!("{caller};work{at} 1\n")).collect();
    let pushed = run_at(&url, &["push", "-", "--service", "shop"], stacks.as_bytes());
    assert!(pushed.text().contains("details of 1 oversized profiles"), "{pushed:?}");
    let answer = run_at(&url, &["query", "shop", "--sums", "-o", "json"], b"");
    let answer: Value = serde_json::from_str(answer.text()).unwrap();
    assert_eq!(answer["total"], SAMPLES * SAMPLE_NANOS);
    assert!(answer["marks"].to_string().contains("reduced-profiles"), "{answer}");
}
