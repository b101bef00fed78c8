//! Tests annotations of profiles that were kept while others were not, and stripped profiles.

use std::fs;

use flamestore_clock::{Clock, SystemClock};
use flamestore_proto::querier::v1::SelectSeriesResponse;
use flamestore_tests::Server;
use flamestore_tests::client::{CPU, Client};
use prost::Message;
use serde_json::{Value, json};

use super::limits::{PUSH, push_of};

/// Sampling keeps nearly all profiles of `most` and none of `none`. The quota of `full` is exhausted.
const LIMITS: &str = r#"
limits:
  distributor_usage_groups:
    most: '{ns="most"}'
    none: '{ns="none"}'
    full: '{ns="full"}'
  distributor_sampling:
    usage_groups: { most: { probability: 0.999999999 }, none: { probability: 0 } }
  ingestion_limit:
    period_type: day
    limit_reset_time: 4102444800
    usage_groups: { full: { period_limit_mb: 7, limit_reached: true } }
    sampling: { num_requests: 1000, period: 1m }
"#;

/// Query range. The test with its restarts takes far less time.
const HOUR_MS: i64 = 3_600_000;

const SERIES: &str = "querier.v1.QuerierService/SelectSeries";

fn start(more: &str) -> (Server, tempfile::TempDir) {
    let dir = tempfile::tempdir().expect("a directory");
    let file = dir.path().join("config.yaml");
    fs::write(&file, format!("{LIMITS}{more}")).expect("a configuration");
    (Server::start(&[&format!("-config.file={}", file.display())]), dir)
}

fn push(client: &Client, ns: &str) {
    let body = push_of(&json!({"labels": {"ns": ns}, "samples": 3, "depth": 2}));
    let (status, text) = client.post(PUSH, "application/proto", &[], &body).expect("an answer");
    assert_eq!(status, 200, "{text}");
}

fn now_ms() -> i64 {
    SystemClock::default().now_millis()
}

/// Returns a request for a series with one point for the last hour.
fn series_request(selector: &str) -> Value {
    let now = now_ms() + 1000;
    json!({"profileTypeID": CPU, "labelSelector": selector, "start": now - HOUR_MS, "end": now, "step": HOUR_MS / 1000})
}

/// Returns the key and the value of each annotation of all points.
fn annotations(client: &Client, selector: &str) -> Vec<(String, Value)> {
    let answer = client.call(SERIES, &series_request(selector));
    let points = answer["series"][0]["points"].as_array().cloned().unwrap_or_default();
    assert_eq!(points.len(), 1, "{answer}");
    let of = |a: &Value| {
        let text = |name: &str| a[name].as_str().expect("a text").to_owned();
        (text("key"), serde_json::from_str(&text("value")).expect("JSON"))
    };
    points[0]["annotations"].as_array().into_iter().flatten().map(of).collect()
}

#[test]
fn annotations_survive_a_crash_and_a_flush() {
    let (mut server, _dir) = start("");
    for ns in ["most", "most", "full", "plain"] {
        push(&server.client(), ns);
    }
    let sampled = (
        "pyroscope.ingest.sampled".to_owned(),
        json!({"body": {"source": {"usageGroup": "most", "probability": 0.999999999}}}),
    );
    let throttled = (
        "pyroscope.ingest.throttled".to_owned(),
        json!({"body": {
            "periodType": "day", "periodLimitMb": 7, "limitResetTime": 4_102_444_800_i64,
            "samplingPeriodSec": 60, "samplingRequests": 1000, "usageGroup": "full",
        }}),
    );
    let look = |server: &Server, source: &str| {
        let client = server.client();
        assert_eq!(annotations(&client, "{ns=\"plain\"}"), [], "{source}");
        assert_eq!(
            annotations(&client, "{ns=\"most\"}"),
            std::slice::from_ref(&sampled),
            "{source}: equal annotations of two profiles must be merged"
        );
        assert_eq!(annotations(&client, "{ns=\"full\"}"), std::slice::from_ref(&throttled), "{source}");
        assert_eq!(
            annotations(&client, "{}"),
            [sampled.clone(), throttled.clone()],
            "{source}: a point must have the annotations of all its profiles"
        );
    };
    look(&server, "head");
    server.kill();
    server.start_again();
    look(&server, "log");
    server.stop();
    server.start_again();
    look(&server, "block");

    // Binary messages have the annotations too.
    let now = now_ms() + 1000;
    let request = flamestore_proto::querier::v1::SelectSeriesRequest {
        profile_type_id: CPU.into(),
        label_selector: "{ns=\"most\"}".into(),
        start: now - HOUR_MS,
        end: now,
        step: 3600.0,
        ..Default::default()
    };
    let body = request.encode_to_vec();
    let answer = server.client().exchange(&format!("/{SERIES}"), "application/proto", &[], &body).expect("an answer");
    let answer = SelectSeriesResponse::decode(&answer.body()[..]).expect("a response");
    let annotation = &answer.series[0].points[0].annotations[0];
    assert_eq!((&annotation.key, annotation.value.is_empty()), (&sampled.0, false));
}

#[test]
fn a_service_has_a_mark_after_a_limit_has_refused_one_of_its_profiles() {
    // The refused push exceeds each of these limits, and the others exceed none.
    let rate = "  ingestion_rate_mb: 0.00001\n  ingestion_burst_size_mb: 0.05\n  max_profile_size_bytes: 60000\n";
    for limit in [rate, "  max_global_series_per_tenant: 2\n"] {
        let (mut server, _dir) = start(limit);
        let status = |service: &str, pod: &str, age_seconds: u32, padding: u32| {
            let labels = json!({"service_name": service, "pod": pod});
            let body = push_of(&json!({"labels": labels, "age_seconds": age_seconds, "padding": padding}));
            server.client().post(PUSH, "application/proto", &[], &body).expect("an answer").0
        };
        assert_eq!([status("batch", "a", 90, 5000), status("shop", "a", 90, 5000)], [200, 200], "{limit}");
        assert_eq!(status("batch", "b", 75, 55_000), 429, "{limit}");
        assert_eq!([status("batch", "a", 60, 0), status("shop", "a", 60, 0)], [200, 200], "{limit}");

        for source in ["head", "block"] {
            let client = server.client();
            for (service, is_marked) in [("batch", true), ("shop", false)] {
                let selector = format!("{{service_name=\"{service}\"}}");
                let answer = client.call("querier.v1.QuerierService/SelectQuantities", &series_request(&selector));
                assert_eq!(answer.to_string().contains("refused-profiles"), is_marked, "{limit}{source}: {answer}");
                let expected = is_marked.then(|| ("flamestore.ingest.refused".to_owned(), json!({})));
                assert_eq!(annotations(&client, &selector), expected.as_slice(), "{limit}{source}");
            }
            let costs = client.get("/api/v1/costs?by=service&from=now-1h").expect("costs");
            assert!(costs.contains("refused-profiles"), "{limit}{source}: {costs}");
            server.stop();
            server.start_again();
        }
    }
}

#[test]
fn stripped_profiles_are_returned_only_on_request() {
    let total = |client: &Client, selector: &str| {
        let now = now_ms() / 1000;
        client.cpu(selector, now - HOUR_MS / 1000, now + 1)
    };
    let values = |client: &Client, label: &str| {
        let now = now_ms();
        let body = json!({"name": label, "matchers": [], "start": now - HOUR_MS, "end": now + 1000});
        client.call("querier.v1.QuerierService/LabelValues", &body)["names"].clone()
    };

    let (mut server, _dir) = start("  keep_stripped_profiles: true\n");
    push(&server.client(), "none");
    push(&server.client(), "plain");
    for source in ["head", "block"] {
        let client = server.client();
        assert_eq!(total(&client, "{}").total, 60_000_000, "{source}: only the profile with stacks");
        assert_eq!(total(&client, "{ns=\"none\"}").total, 0, "{source}");
        assert_eq!(values(&client, "ns"), json!(["plain"]), "{source}");
        assert_eq!(values(&client, "__sampled__"), Value::Null, "{source}");
        assert_eq!(client.call(SERIES, &series_request("{ns=\"none\"}")), json!({}), "{source}");
        server.stop();
        server.start_again();
    }

    let (mut server, _dir) = start("  keep_stripped_profiles: true\n  include_stripped_profiles: true\n");
    push(&server.client(), "none");
    push(&server.client(), "plain");
    for source in ["head", "log"] {
        let client = server.client();
        assert_eq!(total(&client, "{}").total, 120_000_000, "{source}");
        let stripped = total(&client, "{ns=\"none\"}");
        let frames: Vec<_> = stripped.totals.into_iter().collect();
        assert_eq!(frames, [("[stripped]".to_owned(), 60_000_000)], "{source}");
        assert_eq!(values(&client, "__sampled__"), json!(["true"]), "{source}");
        let series = client.call(SERIES, &series_request("{__sampled__=\"true\"}"));
        assert_eq!(series["series"][0]["points"][0]["value"].as_f64(), Some(6e7), "{source}: {series}");
        server.kill();
        server.start_again();
    }
}
