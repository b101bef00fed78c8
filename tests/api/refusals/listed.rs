//! Tests that Status lists what the real server refuses. The distributor's own tests have the errors of failing ingesters.

use std::collections::BTreeMap;
use std::fs;
use std::io::Read;

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::push::v1::{PushRequest, RawProfileSeries, RawSample};
use flamestore_proto::types::v1::LabelPair;
use flamestore_tests::{Client, Server, until};
use flate2::Compression;
use flate2::read::GzEncoder;
use prost::Message;
use serde_json::{Value, json};

use super::{PUSH, otlp, push_of};
use crate::flamectl::fake;

const FORM: &str = "multipart/form-data; boundary=B";

/// Returns the profiles by tenant, service and reason.
pub(super) fn rows(client: &Client) -> BTreeMap<[String; 3], u64> {
    let status: Value = serde_json::from_str(&client.get("/api/v1/status/targets").unwrap()).unwrap();
    let row = |row: &Value| {
        let text = |name: &str| row[name].as_str().unwrap().to_owned();
        assert!(!text("message").is_empty() && !text("remedy").is_empty() && row["lastMs"].as_i64() > Some(0), "{row}");
        (["tenant", "service", "reason"].map(text), row["profiles"].as_u64().unwrap())
    };
    status["refusals"].as_array().unwrap().iter().map(row).collect()
}

fn sum(server: &Server, metric: &str) -> u64 {
    let metrics = server.client().get("/metrics").unwrap();
    let lines = metrics.lines().filter(|line| line.starts_with(metric));
    lines.map(|line| line.rsplit(' ').next().unwrap().parse::<u64>().unwrap()).sum()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut packed = Vec::new();
    GzEncoder::new(bytes, Compression::fast()).read_to_end(&mut packed).unwrap();
    packed
}

fn framed(message: &[u8]) -> Vec<u8> {
    [&[0][..], &(message.len() as u32).to_be_bytes(), message].concat()
}

fn form(service: &str, version: &str, file: &[u8]) -> Vec<u8> {
    let tags = format!("env:test,service:{service}");
    let event = json!({"version": version, "start": "now-1m", "end": "now", "tags_profiler": tags});
    let head = |name| format!("--B\r\nContent-Disposition: form-data; name={name}; filename={name}\r\n\r\n");
    let start = format!("{}{event}\r\n{}", head("event"), head("cpu.pprof"));
    [start.as_bytes(), file, b"\r\n--B--"].concat()
}

fn pprof(types: &[&str], value: i64) -> Vec<u8> {
    let mut writer = PprofWriter::new();
    types.iter().for_each(|name| writer.sample_type(name, "nanoseconds"));
    let frame = writer.frame("main");
    writer.sample(&[frame], &vec![value; types.len()], &[]);
    writer.finish()
}

/// One sample cannot have both totals.
fn two_types_on_two_stacks() -> Vec<u8> {
    let mut writer = PprofWriter::new();
    for (name, values) in [("cpu", [1, 0]), ("wall", [0, 1])] {
        writer.sample_type(name, "nanoseconds");
        let frame = writer.frame(name);
        writer.sample(&[frame], &values, &[]);
    }
    writer.finish()
}

/// Sends pushes, and predicts the list from their responses.
struct Sender {
    server: Server,
    sent: u64,
    expected: BTreeMap<[String; 3], u64>,
}

impl Sender {
    fn start(flags: &[&str]) -> Sender {
        let server = Server::start(&[&["-auth.multitenancy-enabled=true"], flags].concat());
        Sender { server, sent: 0, expected: BTreeMap::new() }
    }

    /// Returns the error id, which is empty after a success.
    fn send(&mut self, [tenant, service]: [&str; 2], path: &str, headers: &[(&str, &str)], body: &[u8]) -> String {
        let client = if tenant.is_empty() { self.server.client() } else { self.server.client().tenant(tenant) };
        let answer = client.exchange(path, headers[0].1, &headers[1..], body).unwrap();
        let id = match answer.headers().get("x-flamestore-error").map(|id| id.to_str().unwrap()) {
            // gRPC has the code `internal` for a message that cannot be read, and 415 has no id.
            Some("server-bug") => "invalid-request",
            None if !answer.status().is_success() => "invalid-request",
            id => id.unwrap_or_default(),
        };
        self.sent += 1;
        if !id.is_empty() {
            *self.expected.entry([tenant, service, id].map(str::to_owned)).or_default() += 1;
        }
        id.to_owned()
    }

    fn post(&mut self, sender: [&str; 2], path: &str, content_type: &str, body: &[u8]) -> String {
        self.send(sender, path, &[("content-type", content_type)], body)
    }

    /// Sends a series by each protocol. Only those of `PusherService` can have each fault, so only their ids are returned.
    fn by_each_protocol(&mut self, tenant: &str, series: &RawProfileSeries) -> [String; 3] {
        let label = |wanted: &str| series.labels.iter().find(|it| it.name == wanted).map_or("", |it| it.value.as_str());
        let sender = [tenant, label("service_name")];
        let push = PushRequest { series: vec![series.clone()] }.encode_to_vec();
        let ids = [
            self.post(sender, PUSH, "application/proto", &push),
            self.post(sender, PUSH, "application/grpc", &framed(&push)),
            self.post(sender, PUSH, "application/grpc-web", &framed(&push)),
        ];
        let ([_, service @ "shop"], Some(sample)) = (sender, series.samples.first()) else { return ids };
        let ingest = format!("/ingest?name={service}&format=pprof");
        self.post(sender, &ingest, "application/octet-stream", &sample.raw_profile);
        let export = otlp::request(service, SystemClock::default().now_nanos()).encode_to_vec();
        self.post(sender, otlp::EXPORT, "application/grpc", &framed(&export));
        // These two name the service only in a body, which is not read if it is too large.
        let sender = [tenant, if tenant == "body-too-large" { "" } else { service }];
        self.post(sender, otlp::HTTP_PATH, "application/x-protobuf", &export);
        self.post(sender, "/api/v2/profile", FORM, &form(service, "4", &pprof(&["cpu-time"], self.sent as i64)));
        ids
    }

    fn check(&self) {
        assert_eq!(rows(&self.server.client()), self.expected);
        let refused = sum(&self.server, "flamestore_distributor_refused_profiles_total");
        let stored = sum(&self.server, "flamestore_distributor_stored_profiles_total");
        assert_eq!((refused, stored + refused), (self.expected.values().sum(), self.sent));
        assert_eq!(self.server.log().matches("profiles of a service are refused").count(), self.expected.len());
    }
}

fn series(mut spec: Value) -> RawProfileSeries {
    if spec["labels"].get("service_name").is_none() {
        spec["labels"]["service_name"] = json!("shop");
    }
    PushRequest::decode(&push_of(&spec)[..]).unwrap().series.remove(0)
}

fn with_file(file: &[u8]) -> RawProfileSeries {
    let samples = vec![RawSample { raw_profile: file.to_vec().into(), id: String::new() }];
    RawProfileSeries { samples, ..series(json!({})) }
}

#[test]
fn each_invalid_or_limited_profile_is_listed_and_logged_once_and_the_others_are_stored() {
    let usual = || series(json!({}));
    let labelled = |labels: Value| series(json!({"labels": labels}));
    let mut unnamed_label = usual();
    unnamed_label.labels.push(LabelPair { name: String::new(), value: "a".into() });
    let sanitised = json!({"disable_label_sanitization": false});
    let quota = json!({"period_type": "hour", "period_limit_mb": 5, "limit_reached": true});
    let cases = [
        ("no-profiles", json!({}), RawProfileSeries { samples: Vec::new(), ..usual() }),
        ("body-too-large", json!({"ingestion_body_limit_mb": 0.00005}), usual()),
        ("profile-not-pprof", json!({}), with_file(b"no pprof")),
        ("profile-malformed", json!({}), with_file(&pprof(&[], 1))),
        ("no-usable-samples", json!({}), with_file(&pprof(&["cpu"], -1))),
        ("profile-too-large", json!({"max_profile_size_bytes": 1000}), series(json!({"padding": 20_000}))),
        ("too-many-samples", json!({"max_profile_stacktrace_samples": 1}), with_file(&two_types_on_two_stacks())),
        ("too-many-sample-labels", json!({}), series(json!({"sample_labels": 101}))),
        ("profile-too-old", json!({}), series(json!({"age_seconds": 86_400}))),
        ("profile-too-new", json!({}), series(json!({"age_seconds": -86_400}))),
        ("no-profile-name", json!({}), labelled(json!({"__name__": []}))),
        ("no-service-name", json!({}), labelled(json!({"service_name": ""}))),
        ("label-name-empty", json!({}), unnamed_label),
        ("label-name-illegal", sanitised.clone(), labelled(json!({"a b": "c"}))),
        ("label-names-collide", sanitised, labelled(json!({"a.b": "1", "a_b": "2"}))),
        ("duplicate-label", json!({}), labelled(json!({"a": ["1", "2"]}))),
        ("too-many-labels", json!({"max_label_names_per_series": 1}), usual()),
        ("label-name-too-long", json!({"max_label_name_length": 5}), usual()),
        ("label-value-too-long", json!({"max_label_value_length": 3}), usual()),
        ("quota-reached", json!({"ingestion_limit": quota}), usual()),
        ("too-many-series", json!({"max_global_series_per_tenant": 1}), labelled(json!({"pod": "second"}))),
        (
            "rate-limited",
            json!({"ingestion_rate_mb": 1e-9, "ingestion_burst_size_mb": 0.01, "max_profile_size_bytes": 8000}),
            series(json!({"padding": 6000})),
        ),
    ];
    let overrides = BTreeMap::from_iter(cases.iter().map(|(id, limits, _)| (*id, limits)));
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("runtime.yaml");
    fs::write(&path, json!({"overrides": overrides}).to_string()).unwrap();
    let mut sender = Sender::start(&[&format!("-runtime-config.file={}", path.display()), NO_DEDUPLICATION]);

    assert_eq!(sender.by_each_protocol("valid", &usual()), [""; 3]);
    assert!(sender.expected.is_empty(), "{:?}", sender.expected);
    for tenant in ["too-many-series", "rate-limited"] {
        let first = push_of(&json!({"padding": 6000}));
        assert_eq!(sender.post([tenant, "golden"], PUSH, "application/proto", &first), "");
    }
    let ids = Vec::from_iter(cases.iter().map(|(id, _, series)| sender.by_each_protocol(id, series)));
    assert_eq!(ids, cases.map(|(id, ..)| [id; 3]));
    sender.check();
}

/// A repeated profile would count as neither stored nor refused.
const NO_DEDUPLICATION: &str = "-distributor.deduplicate-pushes=false";

#[test]
fn each_broken_request_is_listed_with_the_service_that_it_names() {
    let mut sender = Sender::start(&["-validation.max-profile-size-bytes=1000"]);
    let push = push_of(&json!({}));
    let named = ["a", "shop"];
    let unnamed = ["a", ""];
    let mut no_dictionary = otlp::request("shop", 1);
    no_dictionary.dictionary = None;
    let mut no_strings = otlp::request("shop", 1);
    no_strings.dictionary.as_mut().unwrap().string_table.truncate(1);
    let long = "main;work 1\n".repeat(2000).into_bytes();
    let cut_form = &form("shop", "4", &[0; 100])[..250];
    for (id, who, path, content_type, body) in [
        ("invalid-request", unnamed, PUSH, "application/proto", &b"\x0a\xff"[..]),
        ("invalid-request", unnamed, PUSH, "application/json", b"{"),
        ("invalid-request", unnamed, PUSH, "application/grpc", b"\x07\0\0\0\0"),
        ("invalid-request", unnamed, PUSH, "text/plain", &push),
        ("too-large", unnamed, PUSH, "application/grpc", b"\0\xff\xff\xff\xff"),
        ("invalid-request", named, "/ingest?name=shop.cpu&from=abc", "text/plain", b"a 1\n"),
        ("upload-name-illegal", named, "/ingest?name=shop.cpu%7B%3Da%7D", "text/plain", b"a 1\n"),
        ("upload-name-illegal", unnamed, "/ingest", "text/plain", b"a 1\n"),
        ("unreadable-upload", named, "/pyroscope/ingest?name=shop&format=jfr", "text/plain", b"a 1\n"),
        ("unfolds-too-large", named, "/ingest?name=shop&format=folded", "text/plain", &gzip(&long)),
        ("unreadable-upload", named, "/api/v2/profile", FORM, &form("shop", "99", b"")),
        ("unreadable-upload", named, "/profiling/v1/input", FORM, cut_form),
        ("profile-not-pprof", named, "/api/v2/profile", FORM, &form("shop", "4", b"no pprof")),
        ("otlp-malformed", unnamed, otlp::HTTP_PATH, "application/x-protobuf", b"\x0a\xff"),
        ("otlp-malformed", named, otlp::HTTP_PATH, "application/x-protobuf", &no_dictionary.encode_to_vec()),
        ("otlp-malformed", named, otlp::EXPORT, "application/grpc", &framed(&no_strings.encode_to_vec())),
        ("invalid-request", unnamed, otlp::HTTP_PATH, "text/plain", b""),
        ("no-tenant", ["", "shop"], "/ingest?name=shop", "text/plain", b"a 1\n"),
        ("no-tenant", ["", ""], PUSH, "application/proto", &push),
    ] {
        assert_eq!(sender.post(who, path, content_type, body), id, "{path} {content_type}");
    }
    for (who, path, content_type) in [
        (unnamed, PUSH, "application/proto"),
        (unnamed, otlp::HTTP_PATH, "application/x-protobuf"),
        (named, "/ingest?name=shop", "text/plain"),
    ] {
        for encoding in ["gzip", "unknown"] {
            let headers = [("content-type", content_type), ("content-encoding", encoding)];
            assert_ne!(sender.send(who, path, &headers, b"\x1f\x8b no gzip"), "", "{path} {encoding}");
        }
    }
    sender.check();
}

#[test]
fn a_dropped_type_is_listed_and_logged_once_and_gives_no_caveat() {
    let server = Server::start(&[]);
    let client = server.client();
    for value in [1, 2] {
        let upload = form("shop", "4", &pprof(&["cpu-time", "of-the-future"], value));
        assert_eq!(client.post("/api/v2/profile", FORM, &[], &upload).unwrap().0, 200);
    }
    assert_eq!(rows(&client), BTreeMap::from([(["anonymous", "shop", "dropped-types"].map(str::to_owned), 2)]));
    let log = server.log();
    assert_eq!(log.lines().filter(|line| line.contains("of-the-future") && line.contains("shop")).count(), 1, "{log}");
    let costs = client.get("/api/v1/costs?by=service&from=now-1h").unwrap();
    assert!(costs.contains("shop") && !costs.contains("refused-profiles"), "{costs}");
}

#[test]
fn goroutines_without_a_stack_and_the_lines_that_flamectl_reports_are_not_listed() {
    let server = Server::start(&[]);
    let client = server.client();
    let mut writer = PprofWriter::new();
    writer.sample_type("goroutine", "count");
    let frame = writer.frame("main");
    writer.sample(&[frame], &[5], &[]);
    writer.sample(&[], &[1], &[]);
    assert_eq!(client.post("/ingest?name=go&format=pprof", "text/plain", &[], &writer.finish()).unwrap().0, 200);

    let (text, key) = (b"main;work 30\nmain;idle\n", [("Idempotency-Key", "1")]);
    let flamectl = server.client().with_header("User-Agent", "flamectl/1");
    assert_eq!(flamectl.post("/ingest?name=file&format=folded", "text/plain", &key, text).unwrap().0, 200);
    assert_eq!(client.post("/ingest?name=script&format=folded", "text/plain", &[], text).unwrap().0, 200);
    assert_eq!(rows(&client), BTreeMap::from([(["anonymous", "script", "dropped-samples"].map(str::to_owned), 1)]));
}

#[test]
fn a_scraped_profile_that_cannot_be_read_or_stored_is_listed() {
    let entry = |service: &str, file: Vec<u8>, labels: Value| {
        let url = fake::serve(move |_| fake::answer("200 OK", &file));
        let targets = json!([{"url": url, "profile_types": ["cpu"]}]);
        json!({"profile_id": service, "interval": "1s", "labels": labels, "targets": targets})
    };
    let entries = [
        entry("broken", b"no pprof".to_vec(), json!({})),
        entry("verbose", pprof(&["cpu"], 1), json!({"team": "a".repeat(300)})),
    ];
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("config.yaml");
    let config = json!({"pyroscope": {"scrape_profiles": entries}, "limits": {"max_label_value_length": 200}});
    fs::write(&path, config.to_string()).unwrap();
    let server = Server::start(&[&format!("-config.file={}", path.display())]);
    until("both refusals", || {
        let rows = rows(&server.client());
        let has = |service: &str, id: &str| rows.contains_key(&["anonymous", service, id].map(str::to_owned));
        let has_both = has("broken", "profile-not-pprof") && has("verbose", "label-value-too-long");
        has_both.then_some(()).ok_or_else(|| format!("{rows:?}\n{}", server.log()))
    });
}
