//! Tests OpenTelemetry exports like those of profilers, GPU agents and the Collector.

use flamestore_tests::protobuf::{field, number, varint};
use serde_json::{Value, json};

use super::{CPU, Sender, values};

const PATH: &str = "/v1development/profiles";
const PROTOBUF: &str = "application/x-protobuf";
const JSON: &str = "application/json";
/// Profile type of CPU time in OTLP, which has the name of the period type.
const OTLP_CPU: &str = "cpu:cpu:nanoseconds:cpu:nanoseconds";

const STRINGS: [&str; 11] = [
    "",
    "cpu",
    "nanoseconds",
    "main",
    "leaf",
    "gpu_kernel_time",
    "alloc_space",
    "bytes",
    "events",
    "off_cpu",
    "allocated_space",
];

fn fixed64(number: u64, value: u64) -> Vec<u8> {
    [varint(number << 3 | 1), value.to_le_bytes().to_vec()].concat()
}

/// Creates a request with profiles that have the given fields. Stack 1 is `main;leaf`, and stack 2 is `main`.
fn request(service: &str, profiles: &[Vec<u8>]) -> Vec<u8> {
    let attribute = [field(1, b"service.name"), field(2, &field(1, service.as_bytes()))].concat();
    let scope: Vec<u8> = profiles.iter().flat_map(|profile| field(2, profile)).collect();
    let resource = [field(1, &field(1, &attribute)), field(2, &scope)].concat();
    let location = |function: u64| field(2, &field(3, &number(1, function)));
    let strings: Vec<u8> = STRINGS.iter().flat_map(|s| field(5, s.as_bytes())).collect();
    let tables = [
        field(1, b""),
        field(2, b""),
        location(1),
        location(2),
        field(3, b""),
        field(3, &number(1, 3)),
        field(3, &number(1, 4)),
        field(4, b""),
        strings,
        field(6, b""),
        field(7, b""),
        field(7, &field(1, &[2, 1])),
        field(7, &field(1, &[1])),
    ]
    .concat();
    [field(1, &resource), field(2, &tables)].concat()
}

/// Creates a profile with one sample type. If `has_period` is true, its period type is CPU time.
fn profile(sender: &Sender, kind: u64, unit: u64, samples: &[Vec<u8>], has_period: bool) -> Vec<u8> {
    let mut out = field(1, &[number(1, kind), number(2, unit)].concat());
    samples.iter().for_each(|sample| out.extend(field(2, sample)));
    out.extend(fixed64(3, sender.now as u64 * 1_000_000_000));
    if has_period {
        out.extend(field(5, &[number(1, 1), number(2, 2)].concat()));
        out.extend(number(6, 10));
    }
    out
}

fn sample(stack: u64, value: u64) -> Vec<u8> {
    [number(1, stack), field(4, &varint(value))].concat()
}

#[test]
fn packed_and_unpacked_values_are_summed() {
    let sender = Sender::start();
    let plain = |stack: u64, value: u64| [number(1, stack), number(4, value)].concat();
    let several = [number(1, 1), number(4, 300), number(4, 400)].concat();
    for (service, samples) in [
        ("packed", vec![sample(1, 700), sample(2, 300)]),
        ("plain", vec![plain(1, 700), plain(2, 300)]),
        ("several", vec![several, sample(2, 300)]),
    ] {
        let body = request(service, &[profile(&sender, 1, 2, &samples, true)]);
        for headers in [&[][..], &[("OTLP-Profiles-Development-Version", "1"), ("Idempotency-Key", "second")]] {
            let answer = sender.post(PATH, PROTOBUF, headers, &body);
            assert_eq!((answer.status, answer.profiles.as_str()), (200, "1"), "{service}: {}", answer.text);
        }
        assert_eq!(sender.self_values(OTLP_CPU, service), values(&[("leaf", 1400), ("main", 600)]), "{service}");
    }
    let unknown = sender.post(PATH, PROTOBUF, &[("OTLP-Profiles-Development-Version", "7")], &request("x", &[]));
    assert_eq!(unknown.status, 400);
    assert_eq!(sender.post(PATH, PROTOBUF, &[], b"").status, 200, "an empty export");
}

#[test]
fn profiles_without_a_period_are_named_after_their_sample_type() {
    let sender = Sender::start();
    let profiles = [(5, 2), (6, 7)].map(|(kind, unit)| profile(&sender, kind, unit, &[sample(1, 700)], false));
    let answer = sender.post(PATH, PROTOBUF, &[], &request("gpu", &profiles));
    assert_eq!(answer.status, 200, "{}", answer.text);
    let expected = [("gpu_kernel_time:gpu_kernel_time:nanoseconds::", 700), ("memory:alloc_space:bytes::", 700)];
    assert_eq!(sender.totals("gpu"), values(&expected));
}

#[test]
fn all_names_of_a_profile_type_find_the_same_profiles() {
    let mut sender = Sender::start();
    let push = |service: &str, kind: u64, unit: u64, value: u64, has_period: bool| {
        let profile = profile(&sender, kind, unit, &[sample(1, value)], has_period);
        let answer = sender.post(PATH, PROTOBUF, &[], &request(service, &[profile]));
        assert_eq!(answer.status, 200, "{}", answer.text);
    };
    push("waits", 8, 2, 700, false);
    push("waits", 9, 2, 300, false);
    push("allocates", 6, 7, 20, false);
    push("allocates", 10, 7, 10, false);
    push("runs", 1, 2, 4, true);
    let types = [
        ("waits", "off_cpu:events:nanoseconds::", 1000),
        ("waits", "off_cpu:off_cpu:nanoseconds::", 1000),
        ("allocates", "memory:alloc_space:bytes::", 30),
        ("allocates", "memory:allocated_space:bytes::", 30),
        ("runs", OTLP_CPU, 4),
        ("runs", CPU, 0),
    ];
    for round in ["in memory", "in a block"] {
        for (service, profile_type, total) in types {
            let found = sender.self_values(profile_type, service).values().sum::<i64>();
            assert_eq!(found, total, "{round}: {service} {profile_type}");
            let (start, end) = ((sender.now - 600) * 1000, (sender.now + 600) * 1000);
            let matcher = format!("{{__profile_type__={profile_type:?}}}");
            let asked = json!({"name": "service_name", "matchers": [matcher], "start": start, "end": end});
            let named = sender.client.call("querier.v1.QuerierService/LabelValues", &asked);
            let is_named = named["names"].as_array().is_some_and(|names| names.contains(&json!(service)));
            assert_eq!(is_named, total > 0, "{round}: {profile_type} {named}");
        }
        sender.restart();
    }
}

#[test]
fn an_export_can_expand_when_it_is_converted() {
    let sender = Sender::start();
    // An OTLP request has each stack only once in a table, but a pprof repeats it in each sample.
    let deep: Vec<u8> = std::iter::repeat_n([2, 1], 450).flatten().collect();
    let samples: Vec<Vec<u8>> = (0..1500).map(|_| sample(3, 10)).collect();
    let mut body = request("large", &[profile(&sender, 1, 2, &samples, true)]);
    body.extend(field(2, &field(7, &field(1, &deep))));
    let answer = sender.post(PATH, PROTOBUF, &[], &body);
    assert_eq!(answer.status, 200, "{}", answer.text);
    assert_eq!(sender.totals("large"), values(&[(OTLP_CPU, 15_000)]));
}

#[test]
fn partially_stored_exports_report_the_rejected_profiles() {
    let sender = Sender::start();
    let (good, bad) = (profile(&sender, 1, 2, &[sample(1, 7)], true), profile(&sender, 1, 2, &[sample(9, 7)], true));
    let answer = sender.post(PATH, PROTOBUF, &[], &request("partly", &[good, bad.clone()]));
    assert_eq!((answer.status, answer.profiles.as_str()), (200, "1"), "{}", answer.text);
    assert!(answer.text.contains("stack_table") && answer.left_out.starts_with("1 profiles ("), "{}", answer.left_out);
    assert_eq!(sender.totals("partly"), values(&[(OTLP_CPU, 7)]));
    assert_eq!(sender.post(PATH, PROTOBUF, &[], &request("none", &[bad])).status, 400);
}

fn json_request(sender: &Sender, service: &str) -> Value {
    json!({
        "resourceProfiles": [{
            "resource": {"attributes": [{"key": "service.name", "value": {"stringValue": service}}]},
            "scopeProfiles": [{"profiles": [{
                "sampleType": {"typeStrindex": 1, "unitStrindex": 2},
                "samples": [{"stackIndex": 1, "values": ["20"], "newerThanUs": {"a": [1]}}],
                "timeUnixNano": format!("{}000000000", sender.now),
                "alsoNewer": 5,
            }]}],
        }],
        "dictionary": {
            "mappingTable": [{}], "locationTable": [{}, {"lines": [{"functionIndex": 1}]}],
            "functionTable": [{}, {"nameStrindex": 3}], "linkTable": [{}], "attributeTable": [{}],
            "stringTable": ["", "cpu", "nanoseconds", "main"], "stackTable": [{}, {"locationIndices": [1]}],
        },
    })
}

#[test]
fn json_can_have_unknown_fields_and_several_lines() {
    let sender = Sender::start();
    let one = json_request(&sender, "json").to_string();
    let answer = sender.post(PATH, "Application/JSON; charset=utf-8", &[], one.as_bytes());
    assert_eq!(answer.status, 200, "{}", answer.text);
    let lines = format!("{one}\n{one}\r\n{one}\n");
    let answer =
        sender.post(PATH, JSON, &[("Idempotency-Key", "lines")], &[b"\xef\xbb\xbf", lines.as_bytes()].concat());
    assert_eq!((answer.status, answer.profiles.as_str()), (200, "3"), "{}", answer.text);
    assert_eq!(sender.totals("json").values().sum::<i64>(), 80);
}

#[test]
fn other_signals_are_refused_by_their_name() {
    let sender = Sender::start();
    let span = [field(1, &[7; 16]), field(2, &[9; 8]), field(5, b"GET /"), fixed64(7, 1), fixed64(8, 2)].concat();
    let log = [fixed64(1, 1), number(2, 9), field(5, &field(1, b"started"))].concat();
    let metric = [field(1, b"http.requests"), field(7, &field(1, &fixed64(6, 30)))].concat();
    for (signal, json, record) in
        [("traces", "resourceSpans", span), ("logs", "resourceLogs", log), ("metrics", "resourceMetrics", metric)]
    {
        let message = field(1, &field(2, &field(2, &record)));
        let json = format!("{{\"{json}\":[{{\"resource\":{{}}}}]}}");
        for (kind, body) in [(PROTOBUF, message.as_slice()), (JSON, json.as_bytes())] {
            let answer = sender.post(PATH, kind, &[], body);
            assert_eq!(answer.status, 400, "{signal} {kind}: {}", answer.text);
            assert!(answer.text.contains(&format!("has {signal}")), "{signal} {kind}: {}", answer.text);
        }
    }
}
