//! Tests time series that are grouped by the pseudo label `function`.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_proto::querier::v1::SelectSeriesResponse;
use flamestore_tests::client::{CPU, number};
use flamestore_tests::member::{Member, shared_directory};
use flamestore_tests::{Client, Server, protobuf, until};
use prost::Message;
use serde_json::{Value, json};

use super::arrow::rows;
use crate::open_format::lived::until_compacted;

const SELECT_SERIES: &str = "querier.v1.QuerierService/SelectSeries";
const OLD_PROFILES: &str = "-validation.reject-older-than=0";
const SECOND: i64 = 1_000_000_000;
const STEP: i64 = 30;
/// The length of the range, in seconds.
const RANGE: i64 = 300;
const OTHER: &str = "other";

/// The values that are not 0, by the function and by the second of their point in the range.
type Points = BTreeMap<(String, i64), f64>;

/// Returns the start of an hour that is old enough for compaction.
fn start() -> i64 {
    (SystemClock::default().now_millis() / 1000 / 3600 - 5) * 3600
}

fn post(client: &Client, name: &str, from: i64, format: &str, body: &[u8]) {
    let name: String = form_urlencoded::byte_serialize(name.as_bytes()).collect();
    let path = format!("/ingest?name={name}&format={format}&from={from}&until={}&sampleRate=100", from + 10);
    let (status, text) = client.post(&path, "application/octet-stream", &[], body).expect("a response");
    assert_eq!(status, 200, "{text}");
}

/// Pushes random stacks of 14 functions, which also call themselves, for each 10 s of some seconds.
fn push_random(client: &Client, start: i64, seconds: Range<i64>) {
    let rng = SeededRng::new(seconds.start as u64);
    for second in seconds.step_by(10) {
        for pod in ["a", "b"] {
            let mut stacks = String::new();
            for _ in 0..8 {
                let frames = Vec::from_iter((0..=rng.next_u64() % 3).map(|_| format!("f{}", rng.next_u64() % 14)));
                stacks += &format!("{} {}\n", frames.join(";"), 1 + rng.next_u64() % 1000);
            }
            post(client, &format!("shop.cpu{{pod={pod}}}"), start + second + 3, "folded", stacks.as_bytes());
        }
    }
}

fn request(start: i64, more: Value) -> Value {
    let mut request = json!({
        "profileTypeID": CPU, "labelSelector": "{}", "groupBy": ["function"],
        "start": start * 1000, "end": (start + RANGE) * 1000, "step": STEP,
    });
    request.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    request
}

fn points(client: &Client, start: i64, more: Value) -> Points {
    let answer = client.call(SELECT_SERIES, &request(start, more));
    let mut points = Points::new();
    for series in answer["series"].as_array().into_iter().flatten() {
        let function = series["labels"][0]["value"].as_str().unwrap_or_default();
        for point in series["points"].as_array().unwrap() {
            let second = number(&point["timestamp"]) / 1000 - start;
            points.extend(point["value"].as_f64().map(|value| ((function.to_owned(), second), value)));
        }
    }
    points
}

fn sums(points: &Points) -> BTreeMap<&str, f64> {
    let mut sums = BTreeMap::new();
    for ((function, _), value) in points {
        *sums.entry(function.as_str()).or_default() += value;
    }
    sums
}

/// Groups the rows of the Arrow export that `is_wanted` by their last frames.
fn exported(client: &Client, start: i64, limit: usize, is_wanted: impl Fn(&str) -> bool) -> Points {
    let path = format!("/api/v1/query?format=arrow&query=shop&from={start}&until={}", start + RANGE);
    let mut all = Points::new();
    for row in rows(client.fetch(&path).unwrap().body().as_slice(), start * SECOND).iter().filter(|row| is_wanted(row))
    {
        let [time, _, stack, value] = Vec::from_iter(row.split(' '))[..] else { panic!("{row}") };
        let second = (time.parse::<i64>().unwrap() / SECOND / STEP + 1) * STEP;
        let function = stack.rsplit(';').next().unwrap().to_owned();
        *all.entry((function, second)).or_default() += value.parse::<f64>().unwrap();
    }
    let mut largest = Vec::from_iter(sums(&all));
    largest.sort_by(|a, b| b.1.total_cmp(&a.1));
    largest.truncate(limit);
    let mut points = Points::new();
    for ((function, second), value) in &all {
        let name = if largest.iter().any(|(name, _)| name == function) { function.as_str() } else { OTHER };
        *points.entry((name.to_owned(), *second)).or_default() += value;
    }
    points
}

fn check_against_export(client: &Client, start: i64) {
    let found = points(client, start, json!({}));
    assert_eq!(sums(&found).len(), 11);
    assert_eq!(found, exported(client, start, 10, |_| true));
    assert_eq!(points(client, start, json!({"limit": 50})), exported(client, start, 50, |_| true));
    let filter = json!({"frameFilter": {"exclude": ["f7"]}});
    let narrow = json!({"limit": 2, "labelSelector": "{pod=\"a\"}", "stackTraceSelector": filter});
    assert_eq!(
        points(client, start, narrow),
        exported(client, start, 2, |it| it.contains("pod=a") && !it.contains("f7"))
    );
}

#[test]
fn points_are_the_self_values_of_the_export_in_heads_blocks_and_compacted_blocks() {
    let mut server = Server::start(&[OLD_PROFILES, "-compactor.disabled-tenants=anonymous"]);
    let start = start();
    push_random(&server.client(), start, 0..150);
    check_against_export(&server.client(), start);
    server.stop();
    server.start_again();
    check_against_export(&server.client(), start);
    push_random(&server.client(), start, 150..RANGE);
    check_against_export(&server.client(), start);
    server.stop();
    server.set_flags(vec!["-compactor.compaction-interval=50ms".into()]);
    server.start_again();
    until_compacted(&server);
    check_against_export(&server.client(), start);
}

#[test]
fn points_are_the_self_values_of_the_export_in_a_cluster() {
    let bucket = tempfile::tempdir().unwrap();
    let flags = [shared_directory(bucket.path()), vec![OLD_PROFILES.to_owned()]].concat();
    let mut members = Vec::new();
    for roles in ["ingester", "store-gateway", "querier", "distributor,query-frontend"] {
        members.push(Member::start(&format!("member-{}", members.len()), roles, &flags, &members));
    }
    let client = members[3].server.client();
    let start = start();
    push_random(&client, start, 0..RANGE);
    let total = until("a complete answer", || client.whole_cpu("{}", start, start + RANGE)).total;
    check_against_export(&client, start);
    members[0].server.stop();
    until("all profiles in blocks", || match client.whole_cpu("{}", start, start + RANGE)?.total {
        found if found == total => Ok(()),
        found => Err(format!("{found} of {total}")),
    });
    check_against_export(&client, start);
}

#[test]
fn functions_have_the_names_of_the_table() {
    let mut server = Server::start(&[OLD_PROFILES]);
    let start = start();
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos((start + 1) * SECOND);
    for (name, file, value) in [
        ("load", "/srv/shop/orders.py", 1),
        // The label of the second is an end of that of the first.
        ("get", "/srv/shop/queue.py", 20),
        ("get", "/usr/lib/python3.12/queue.py", 300),
        ("python3.12+0x10", "", 4000),
        ("python3.12+0x20", "", 50_000),
        (OTHER, "/srv/shop/orders.py", 600_000),
    ] {
        let name = writer.string(name);
        let file = writer.string(file);
        let function = writer.function(name, name, file, 0);
        let frames = [writer.location(0, 0, &[(function, 1)], false), writer.frame("main")];
        writer.sample(&frames, &[value], &[]);
    }
    post(&server.client(), "shop", start + 1, "pprof", &writer.finish());
    let expected = BTreeMap::from([
        ("load", 1.0),
        ("get (shop/queue.py)", 20.0),
        ("get (queue.py)", 300.0),
        ("[python3.12]", 54_000.0),
        (OTHER, 600_000.0),
    ]);
    assert_eq!(sums(&points(&server.client(), start, json!({}))), expected);
    server.stop();
    server.start_again();
    assert_eq!(sums(&points(&server.client(), start, json!({}))), expected);
}

#[test]
fn the_tables_of_a_dashboard_add_up_to_its_plain_series() {
    let server = Server::start(&[OLD_PROFILES]);
    let client = server.client().with_header("User-Agent", "connect-go/1.21.1 (go1.26.8)");
    let client = client.with_header("X-Grafana-Org-Id", "1");
    let start = start();
    for (name, profile_type) in
        [("cpu", CPU), ("inuse_space", "memory:inuse_space:bytes::"), ("alloc_space", "memory:alloc_space:bytes::")]
    {
        for second in (3..RANGE).step_by(10) {
            let stacks = format!("main;large 9000\nmain;growing {}\nmain 7\n", 10 * second);
            post(&client, &format!("shop.{name}"), start + second, "folded", stacks.as_bytes());
        }
        let series = |more: &[u8]| {
            let body = [
                protobuf::field(1, profile_type.as_bytes()),
                protobuf::field(2, br#"{service_name="shop"}"#),
                protobuf::number(3, start as u64 * 1000),
                protobuf::number(4, (start + RANGE) as u64 * 1000),
                protobuf::double(6, 15.0),
                protobuf::number(10, 1),
                more.to_vec(),
            ];
            let response = client.exchange(&format!("/{SELECT_SERIES}"), "application/proto", &[], &body.concat());
            SelectSeriesResponse::decode(response.unwrap().body().as_slice()).expect("series").series
        };
        let functions = series(&[protobuf::field(5, b"function"), protobuf::number(9, 2)].concat());
        let labels = Vec::from_iter(functions.iter().map(|it| format!("{}={}", it.labels[0].name, it.labels[0].value)));
        assert_eq!(labels, ["function=large", "function=growing", "function=other"], "{name}");
        for (at, total) in series(&[])[0].points.iter().enumerate() {
            let [large, growing, other] = [0, 1, 2].map(|function| functions[function].points[at].value);
            assert!(functions.iter().all(|series| series.points[at].timestamp == total.timestamp));
            assert!((large + growing + other - total.value).abs() <= 1e-9 * total.value, "{name}: {total:?}");
            assert!((other / large - 7.0 / 9000.0).abs() < 1e-6, "{name}: {other} of {total:?}");
        }
    }
}

#[test]
fn an_average_counts_the_profiles_without_the_function_too() {
    let server = Server::start(&[OLD_PROFILES]);
    let start = start();
    post(&server.client(), "shop.cpu", start + 1, "folded", b"main;rare 600\nmain 100\n");
    post(&server.client(), "shop.cpu", start + 11, "folded", b"main 300\n");
    let found = points(&server.client(), start, json!({"aggregation": "TIME_SERIES_AGGREGATION_TYPE_AVERAGE"}));
    assert_eq!(sums(&found), BTreeMap::from([("rare", 3e9), ("main", 2e9)]));
}

#[test]
fn a_real_label_has_precedence_and_only_the_pseudo_label_has_limits() {
    let server = Server::start(&[OLD_PROFILES]);
    let client = server.client();
    let start = start();
    post(&client, "shop.cpu{pod=a}", start + 1, "folded", b"main;work 100\n");
    let range = json!({"start": start * 1000, "end": (start + RANGE) * 1000});
    assert!(!client.call("querier.v1.QuerierService/LabelNames", &range).to_string().contains("function"));
    assert_eq!(points(&client, start, json!({"labelSelector": "{function=\"work\"}"})), Points::new());

    post(&client, "lambda.cpu{pod=a,function=resize}", start + 1, "folded", b"main;work 200\n");
    for (mut more, advice) in [
        (json!({"groupBy": ["function", "pod"]}), "group by function alone"),
        (json!({"exemplarType": "EXEMPLAR_TYPE_INDIVIDUAL"}), "turn exemplars off"),
        (json!({"limit": 51}), "at most 50"),
    ] {
        more["labelSelector"] = json!("{service_name=\"shop\"}");
        let body = request(start, more.clone()).to_string();
        let (status, text) =
            client.post(&format!("/{SELECT_SERIES}"), "application/json", &[], body.as_bytes()).unwrap();
        assert!(status == 400 && text.contains(advice), "{status}: {text}");
        more["labelSelector"] = json!("{service_name=\"lambda\"}");
        assert_eq!(sums(&points(&client, start, more)), BTreeMap::from([("resize", 2e9)]));
    }
}
