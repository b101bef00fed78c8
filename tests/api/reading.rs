//! Tests the time ranges, the selectors and the retention of queries.

use std::collections::BTreeMap;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::Server;
use flamestore_tests::client::{CPU, Client, Flame, number};
use serde_json::{Value, json};

/// Nanoseconds of a sample in a folded push.
const SAMPLE: i64 = 10_000_000;
const QUERIER: &str = "querier.v1.QuerierService";

fn now() -> i64 {
    SystemClock::default().now_nanos() / 1_000_000_000
}

fn push(client: &Client, service: &str, at: i64, stacks: &str) {
    let (status, said) = client.push_folded(service, at, stacks).expect("an answer");
    assert_eq!(status, 200, "{said}");
}

fn ask(client: &Client, method: &str, selector: &str, start_ms: i64, end_ms: i64, more: &Value) -> Value {
    let mut body = json!({ "profileTypeID": CPU, "labelSelector": selector, "start": start_ms, "end": end_ms });
    body.as_object_mut().unwrap().extend(more.as_object().unwrap().clone());
    client.call(&format!("{QUERIER}/{method}"), &body)
}

/// Returns the number of samples of each point, by its time in milliseconds.
fn points(client: &Client, selector: &str, start_ms: i64, end_ms: i64, step: i64) -> BTreeMap<i64, i64> {
    let answer = ask(client, "SelectSeries", selector, start_ms, end_ms, &json!({ "step": step }));
    let series = answer["series"].as_array().into_iter().flatten();
    let points = series.flat_map(|s| s["points"].as_array().unwrap());
    points.map(|p| (number(&p["timestamp"]), p["value"].as_f64().unwrap() as i64 / SAMPLE)).collect()
}

#[test]
fn the_timeline_and_the_flame_graph_have_the_same_total() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    let selector = r#"{service_name="totals"}"#;
    for (before, count) in [(700, 1), (605, 2), (590, 4), (301, 8), (2, 16)] {
        push(&client, "totals", now - before, &format!("main {count}\n"));
    }
    // Neither end is a multiple of the step, like in queries until "now".
    let (start, end) = ((now - 600) * 1000 + 1, now * 1000 + 3);
    let graph = ask(&client, "SelectMergeStacktraces", selector, start, end, &json!({}));
    assert_eq!(Flame::read(&graph["flamegraph"]).total / SAMPLE, 28);
    for step in [1, 7, 15, 60, 250, 600, 5000] {
        let found = points(&client, selector, start, end, step);
        assert_eq!(found.values().sum::<i64>(), 28, "step {step}: {found:?}");
        assert!(found.keys().all(|at| (start..=end).contains(at)), "step {step}: {found:?}");
        let heatmap = json!({ "step": step, "queryType": "HEATMAP_QUERY_TYPE_INDIVIDUAL" });
        let heatmap = ask(&client, "SelectHeatmap", selector, start, end, &heatmap);
        let slots = heatmap["series"][0]["slots"].as_array().unwrap();
        let counted: i64 = slots.iter().flat_map(|s| s["counts"].as_array().unwrap()).map(number).sum();
        assert_eq!(counted, 3, "step {step}: {heatmap}");
    }
    let page = client.get(&format!("/pyroscope/render?query=totals&from={start}&until={end}")).unwrap();
    let page: Value = serde_json::from_str(&page).unwrap();
    let timeline: i64 = page["timeline"]["samples"].as_array().unwrap().iter().map(number).sum();
    assert_eq!((number(&page["flamebearer"]["numTicks"]) / SAMPLE, timeline / SAMPLE), (28, 28), "{page}");
}

#[test]
fn different_ranges_return_the_same_points() {
    let server = Server::start(&[]);
    let client = server.client();
    let start = now() / 60 * 60 - 600;
    for (after, count) in [(0, 1), (5, 2), (15, 4), (16, 8), (30, 16)] {
        push(&client, "grid", start + after, &format!("main {count}\n"));
    }
    let expected = BTreeMap::from([(15, 6), (30, 24)]);
    for from in [0, 15] {
        let found = points(&client, "{}", (start + from) * 1000, (start + 30) * 1000, 15);
        let found: BTreeMap<i64, i64> = found.into_iter().map(|(at, v)| (at / 1000 - start, v)).collect();
        for (at, value) in expected.range(from..) {
            assert_eq!(found.get(at), Some(value), "query from {from}: {found:?}");
        }
        let heatmap = json!({ "step": 15, "queryType": "HEATMAP_QUERY_TYPE_INDIVIDUAL" });
        let heatmap = ask(&client, "SelectHeatmap", "{}", (start + from) * 1000, (start + 30) * 1000, &heatmap);
        let slots = heatmap["series"][0]["slots"].as_array().unwrap();
        let last = slots.iter().find(|slot| number(&slot["timestamp"]) == (start + 30) * 1000).unwrap();
        assert_eq!(last["counts"].as_array().unwrap().iter().map(number).sum::<i64>(), 2, "{heatmap}");
    }
}

#[test]
fn a_function_named_other_differs_from_truncated_nodes() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    push(&client, "names", now, "main;other;work 7\nmain;other 1\nmain;b 2\n");
    for max_nodes in [0, 4] {
        let more = json!({ "maxNodes": max_nodes });
        let answer = ask(&client, "SelectMergeStacktraces", "{}", (now - 60) * 1000, (now + 60) * 1000, &more);
        let flame = Flame::read(&answer["flamegraph"]);
        assert_eq!(flame.self_values["work"] / SAMPLE, 7, "{answer}");
        assert_eq!((flame.totals["other"] / SAMPLE, flame.self_values["other"] / SAMPLE), (8, 1), "{answer}");
    }
}

#[test]
fn label_requests_accept_a_profile_type_before_the_selector() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    push(&client, "a", now, "main 1\n");
    let (status, said) = client
        .post(
            &format!("/ingest?name=b.wall&format=folded&from={now}&until={now}&units=samples"),
            "text/plain",
            &[],
            b"x 1",
        )
        .unwrap();
    assert_eq!(status, 200, "{said}");
    let range = json!({ "start": (now - 60) * 1000, "end": (now + 60) * 1000 });
    let services = |matcher: &str| {
        let mut body = json!({ "name": "service_name", "matchers": [matcher] });
        body.as_object_mut().unwrap().extend(range.as_object().unwrap().clone());
        client.call(&format!("{QUERIER}/LabelValues"), &body)["names"].clone()
    };
    assert_eq!(services("{}"), json!(["a", "b"]));
    assert_eq!(services(&format!("{CPU}{{}}")), json!(["a"]));
    assert_eq!(services(&format!("{CPU}{{service_name=~\".+\"}}")), json!(["a"]));
    assert_eq!(services("process_cpu{}"), json!(["a"]));
    let mut body = json!({ "matchers": [format!("{CPU}{{}}")], "labelNames": ["service_name"] });
    body.as_object_mut().unwrap().extend(range.as_object().unwrap().clone());
    let series = client.call(&format!("{QUERIER}/Series"), &body);
    assert_eq!(series["labelsSet"], json!([{ "labels": [{ "name": "service_name", "value": "a" }] }]));
}

#[test]
fn errors_name_the_invalid_parameter() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    push(&client, "pages", now - 5, "main 3\n");
    let ticks = |more: &str| {
        let page = client.get(&format!("/pyroscope/render?query=pages&{more}")).unwrap();
        number(&serde_json::from_str::<Value>(&page).unwrap()["flamebearer"]["numTicks"]) / SAMPLE
    };
    assert_eq!(ticks(&format!("from={}&until=now", now - 60)), 3);
    assert_eq!(ticks("from=2020-01-01T00:00:00Z&until=2020-01-02T00:00:00Z"), 0, "a date must not be treated as now");
    assert_eq!(ticks("from=yesterday&until=now"), 3);
    for (more, named) in [
        ("from=soon", "from"),
        ("from=now-1h&until=later", "until"),
        ("from=now-1h&max-nodes=abc", "max-nodes"),
        ("from=now-1h&format=svg", "format"),
        ("from=now-1h&aggregation=median", "aggregation"),
        ("start=now-1h", "start"),
        ("from=now-1h&to=now", "to: no such parameter"),
        ("from=now-1h&type=wall", "type"),
    ] {
        let (status, said) = client.try_get(&format!("/pyroscope/render?query=pages&{more}")).unwrap();
        assert!(status == 400 && said.contains(named), "{more}: {status} {said}");
    }
}

#[test]
fn parameters_have_several_spellings_and_defaults() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    push(&client, "old", now - 1800, "main;a 3\nmain;b 4\n");
    let get = |path: &str| serde_json::from_str::<Value>(&client.get(path).unwrap()).unwrap();
    let ticks = |path: &str| number(&get(path)["flamebearer"]["numTicks"]) / SAMPLE;
    for more in ["", "&format=JSON", "&max_nodes=10&group_by=pod", "&refreshToken=x&_=7"] {
        assert_eq!(ticks(&format!("/pyroscope/render?query=old{more}")), 7, "{more}");
    }
    assert_eq!(ticks("/render?query=old.cpu%7B%7D&from=now-1h"), 7, "a query of Pyroscope before 1.0");
    // Both sides have the same query, or the same times.
    let sides = "leftFrom=now-1h&leftUntil=now-20m&rightFrom=now-20m&rightUntil=now";
    let compared = get(&format!("/pyroscope/render-diff?from=now-5m&until=now&query=old&{sides}&format=json"));
    assert_eq!([&compared["leftTicks"], &compared["rightTicks"]].map(number), [7 * SAMPLE, 0]);
    assert_eq!(ticks("/pyroscope/render-diff?leftQuery=old&rightQuery=old&from=now-1h"), 14);
    assert_eq!(get("/pyroscope/label-values?label=service_name&query=other"), json!([]));
    assert_eq!(get("/pyroscope/label-values?label=service_name&query=old"), json!(["old"]));
}

#[test]
fn times_of_the_api_can_have_other_units_than_milliseconds() {
    let server = Server::start(&[]);
    let (client, now) = (server.client(), now());
    push(&client, "units", now - 60, "main 3\n");
    let (start, end) = (now - 600, now + 60);
    for factor in [1, 1_000, 1_000_000, 1_000_000_000] {
        let graph = ask(&client, "SelectMergeStacktraces", "{}", start * factor, end * factor, &json!({}));
        assert_eq!(Flame::read(&graph["flamegraph"]).total / SAMPLE, 3, "{factor}");
        assert_eq!(points(&client, "{}", start * factor, end * factor, 60).values().sum::<i64>(), 3, "{factor}");
    }
}

/// Returns the times of the oldest and the newest profile, in seconds.
fn stats(client: &Client) -> Option<(i64, i64)> {
    let stats = client.call(&format!("{QUERIER}/GetProfileStats"), &json!({}));
    let second = |name: &str| number(&stats[name]) / 1000;
    (stats["dataIngested"] == true).then(|| (second("oldestProfileTime"), second("newestProfileTime")))
}

#[test]
fn statistics_include_only_visible_profiles() {
    let mut server = Server::start(&["-retention-period=2h", "-validation.reject-older-than=0"]);
    let (client, now) = (server.client(), now());
    assert_eq!(stats(&client), None);
    for (service, before) in [("expired", 3 * 3600), ("kept", 1800), ("kept", 900), ("deleted", 60), ("deleted", 3000)]
    {
        push(&client, service, now - before, "main 1\n");
    }
    assert_eq!(stats(&client), Some((now - 3000, now - 60)), "in memory");
    let delete = |service: &str| {
        // Times can be in seconds or relative, like on all other endpoints.
        let range = format!("from={}&until=now", now - 9000);
        let path = format!("/api/v1/delete?query=%7Bservice_name%3D%22{service}%22%7D&{range}");
        let (status, receipt) = server.client().post(&path, "text/plain", &[], b"").unwrap();
        assert_eq!(status, 202, "{receipt}");
        serde_json::from_str::<Value>(&receipt).unwrap()["profiles"].clone()
    };
    assert_eq!(delete("nobody"), json!(0));
    assert_eq!(delete("deleted"), json!(2));
    assert_eq!(delete("deleted"), json!(0), "no visible profiles are left");
    assert_eq!(stats(&client), Some((now - 1800, now - 900)), "a block with hidden profiles");
    delete("kept");
    assert_eq!(stats(&client), None);
    server.stop();
    server.start_again();
    assert_eq!(stats(&server.client()), None, "after a restart");
}

#[test]
fn queries_can_cover_the_whole_retention() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let (client, now) = (server.client().tenant("a"), now() * 1000);
    let month = 30 * 86_400_000;
    ask(&client, "SelectMergeStacktraces", "{}", now - month, now, &json!({}));
    let limited = Server::start(&["-querier.max-query-length=24h", "-querier.max-query-lookback=7d"]);
    let client = limited.client();
    ask(&client, "SelectMergeStacktraces", "{}", now - 86_400_002, now, &json!({}));
    let body = json!({ "profileTypeID": CPU, "labelSelector": "{}", "start": now - month, "end": now }).to_string();
    let path = format!("/{QUERIER}/SelectMergeStacktraces");
    let (status, text) = client.post(&path, "application/json", &[], body.as_bytes()).unwrap();
    assert_eq!(status, 400, "{text}");
    assert!(text.contains("2592000 s"), "{text}");
}
