//! Tests the evaluation of recording rules against a remote write receiver.

use std::fs;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::remote_write::{
    CPU_MATCHER, DELAYED, NO_DELAY, WriteReceiver, rule_metric, wait_until_recorded, write_to,
};
use flamestore_tests::{Client, Server, base64, until};
use regex::Regex;
use serde_json::{Value, json};

const UPSERT: &str = "settings.v1.RecordingRulesService/UpsertRecordingRule";

/// Returns the end of a recent window, in seconds.
fn recent_window() -> i64 {
    SystemClock::default().now_millis() / 2000 * 2 - 10
}

fn rule(id: &str) -> Value {
    json!({ "id": id, "metricName": "profiles_recorded_cpu", "matchers": [CPU_MATCHER] })
}

/// Pushes a CPU profile in which a sample is 10 ms.
fn push(client: &Client, service: &str, pod: &str, at: i64, stacks: &str) {
    let path = format!("/ingest?name={service}.cpu%7Bpod={pod}%7D&format=folded&from={at}&until={at}&sampleRate=100");
    assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()).unwrap(), (200, String::new()));
}

fn start(flags: &[String]) -> Server {
    Server::start(&DELAYED.into_iter().chain(flags.iter().map(String::as_str)).collect::<Vec<_>>())
}

fn restart_without_delay(server: &mut Server, flags: &[String]) {
    server.stop();
    server.set_flags(DELAYED.into_iter().chain([NO_DELAY]).map(str::to_owned).chain(flags.to_vec()).collect());
    server.start_again();
}

#[test]
fn recording_rules_write_the_sum_of_each_window_once() {
    let (receiver, dir) = (WriteReceiver::start(), tempfile::tempdir().unwrap());
    let provisioned = json!([{
        "id": "parse", "metric_name": "profiles_recorded_parse", "matchers": [CPU_MATCHER],
        "group_by": ["service_name"], "stacktrace_filter": { "function_name": { "function_name": "parse" } },
    }]);
    let runtime = dir.path().join("runtime.yaml");
    fs::write(&runtime, json!({ "overrides": { "shop": { "recording_rules": provisioned } } }).to_string()).unwrap();
    let flags = [
        write_to(format_args!("writer:s3cret@{}", receiver.addr())),
        "-auth.multitenancy-enabled=true".into(),
        format!("-runtime-config.file={}", runtime.display()),
    ];
    let mut server = start(&flags);
    let shop = server.client().tenant("shop");
    let stored = json!({
        "id": "pods", "metricName": "profiles_recorded_cpu", "matchers": [CPU_MATCHER, "{service_name=~\"a.*\"}"],
        "groupBy": ["pod", "absent"], "externalLabels": [{ "name": "env", "value": "prod" }],
    });
    shop.call(UPSERT, &stored);
    let end = recent_window();
    // A window includes its end. A recursive function counts once, and its name must match as a whole.
    push(&shop, "api", "a", end - 1, "main;parse;parse;lex 3\nmain;parser 4\n");
    push(&shop, "api", "a", end, "main;parse 2\n");
    push(&shop, "api", "b", end, "main;parse 1\nmain 10\n");
    push(&shop, "api", "a", end + 1, "main;idle 5\n");
    push(&shop, "db", "a", end, "main;parse 20\n");
    push(&server.client().tenant("other"), "api", "a", end, "main;parse 1000\n");
    push(&shop, "api", "a", end - 600, "main;late 1\n");
    let metrics = shop.get("/metrics").unwrap();
    assert!(metrics.contains("flamestore_ingester_late_profiles_total{tenant=\"shop\"} 1\n"), "{metrics}");
    wait_until_recorded(&shop);
    assert!(receiver.samples(end).is_empty());
    assert!(!shop.get("/api/v1/status/config").unwrap().contains("s3cret"));

    let expected = [
        "__name__=profiles_recorded_cpu,env=prod,pod=a,profiles_rule_id=pods 0 90000000",
        "__name__=profiles_recorded_cpu,env=prod,pod=a,profiles_rule_id=pods 2 50000000",
        "__name__=profiles_recorded_cpu,env=prod,pod=b,profiles_rule_id=pods 0 110000000",
        "__name__=profiles_recorded_parse,profiles_rule_id=parse,service_name=api 0 60000000",
        "__name__=profiles_recorded_parse,profiles_rule_id=parse,service_name=api 2 0",
        "__name__=profiles_recorded_parse,profiles_rule_id=parse,service_name=db 0 200000000",
    ];
    for _ in 0..2 {
        restart_without_delay(&mut server, &flags);
        wait_until_recorded(&server.client());
        assert_eq!(receiver.samples(end), expected);
    }
    let headers = ["x-scope-orgid", "content-encoding", "content-type", "x-prometheus-remote-write-version"];
    assert_eq!(headers.map(|name| receiver.header(name)), ["shop", "snappy", "application/x-protobuf", "0.1.0"]);
    assert_eq!(receiver.header("authorization"), format!("Basic {}", base64(b"writer:s3cret")));
}

/// Returns the samples of a gauge whose pods send two snapshots in one window, without the labels of the rule.
fn samples_of_gauge(flag: &str) -> Vec<String> {
    let receiver = WriteReceiver::start();
    let flags = [write_to(receiver.addr()), flag.to_owned()];
    let mut server = start(&flags);
    let rule = json!({
        "id": "objects", "metricName": "profiles_recorded_objects", "groupBy": ["pod"],
        "matchers": [r#"{__profile_type__="memory:inuse_objects:count::"}"#],
        "externalLabels": [{ "name": "pod", "value": "others" }],
    });
    server.client().call(UPSERT, &rule);
    let end = recent_window();
    for (labels, counts) in [("pod=a", [1, 2]), ("pod=others", [10, 10]), ("zone=b", [10, 10])] {
        for (from_ms, count) in [end * 1000 - 1500, end * 1000 - 1000].into_iter().zip(counts) {
            let path = format!("/ingest?name=api.inuse_objects%7B{labels}%7D&from={from_ms}&until={}", from_ms + 500);
            let sent = server.client().post(&path, "text/plain", &[], format!("main {count}\n").as_bytes());
            assert_eq!(sent.unwrap().0, 200);
        }
    }
    wait_until_recorded(&server.client());
    restart_without_delay(&mut server, &flags);
    wait_until_recorded(&server.client());
    let short = |sample: &String| {
        sample.replace("__name__=profiles_recorded_objects,", "").replace(",profiles_rule_id=objects", "")
    };
    receiver.samples(end).iter().map(short).collect()
}

#[test]
fn recording_rules_write_the_mean_of_a_gauge() {
    assert_eq!(samples_of_gauge("-querier.sum-gauges=false"), ["pod=a 0 1.5", "pod=others 0 20"]);
    assert_eq!(samples_of_gauge("-querier.sum-gauges=true"), ["pod=a 0 3", "pod=others 0 40"]);
}

#[test]
fn a_rule_that_uses_a_dropped_label_marks_its_samples() {
    let receiver = WriteReceiver::start();
    let flags = [write_to(receiver.addr()), "-ingester.max-global-series-per-tenant=100".to_owned()];
    let mut server = start(&flags);
    let mut by_customer = rule("customers");
    by_customer["groupBy"] = json!(["customer"]);
    for rule in [rule("all"), by_customer] {
        server.client().call(UPSERT, &rule);
    }
    let end = recent_window();
    super::dropped_labels::push(&server.client(), end * 1000 - 1000);
    wait_until_recorded(&server.client());
    restart_without_delay(&mut server, &flags);
    wait_until_recorded(&server.client());
    let samples = receiver.samples(end);
    for (id, is_marked) in [("all", false), ("customers", true)] {
        let own = Vec::from_iter(samples.iter().filter(|sample| sample.contains(&format!("profiles_rule_id={id} "))));
        let has_mark = |sample: &&String| sample.contains("flamestore_incomplete=lacks a label that was dropped");
        assert!(!own.is_empty() && own.iter().all(|sample| has_mark(sample) == is_marked), "{samples:?}");
    }
}

#[test]
fn recording_rules_catch_up_after_an_outage_of_the_receiver() {
    let (receiver, dir) = (WriteReceiver::start(), tempfile::tempdir().unwrap());
    let token = dir.path().join("token");
    fs::write(&token, "old\n").unwrap();
    let flags =
        [write_to(receiver.addr()), format!("-recording-rules.remote-write-credentials-file={}", token.display())];
    let (mut server, end) = (start(&flags), recent_window());
    server.client().call(UPSERT, &rule("all"));
    push(&server.client(), "api", "a", end, "main 1\n");
    push(&server.client(), "api", "a", end + 2, "main 2\n");
    wait_until_recorded(&server.client());

    receiver.refuse_with(Some(503));
    restart_without_delay(&mut server, &flags);
    let client = server.client();
    for status in [503, 429, 401] {
        receiver.refuse_with(Some(status));
        server.wait_for_log(&format!("answered {status}"));
    }
    // The first window with a profile starts at `end - 2`, at least 12 s before the newest one ends.
    assert!(rule_metric(&client, "lag_seconds", "").unwrap() >= 12.0);
    assert!(rule_metric(&client, "failures_total", "remote_write").unwrap() >= 2.0);

    fs::write(&token, "new\r\n").unwrap();
    receiver.refuse_with(None);
    wait_until_recorded(&client);
    let series = "__name__=profiles_recorded_cpu,profiles_rule_id=all";
    assert_eq!(receiver.samples(end), [format!("{series} 0 10000000"), format!("{series} 2 20000000")]);
    assert_eq!(receiver.header("authorization"), "Bearer new");
}

#[test]
fn recording_rules_skip_windows_that_cannot_be_written() {
    let receiver = WriteReceiver::start();
    let flags = [write_to(receiver.addr()), "-recording-rules.max-series-per-rule=2".into()];
    let (mut server, end) = (start(&flags), recent_window());
    let mut by_pod = rule("pods");
    by_pod["groupBy"] = json!(["pod"]);
    server.client().call(UPSERT, &by_pod);
    for (pod, at) in [("a", end), ("b", end), ("c", end), ("a", end + 2), ("b", end + 2)] {
        push(&server.client(), "api", pod, at, "main 1\n");
    }
    wait_until_recorded(&server.client());

    receiver.refuse_with(Some(400));
    restart_without_delay(&mut server, &[&flags[..], &["-recording-rules.max-catch-up=170s".into()]].concat());
    wait_until_recorded(&server.client());
    let skipped = |reason| rule_metric(&server.client(), "skipped_windows_total", reason).unwrap();
    assert_eq!([skipped("too_many_series"), skipped("rejected")], [1.0, 1.0]);
    // The delay was 10 s longer than the catch-up.
    assert!(skipped("too_old") >= 5.0);
}

#[test]
fn recording_rules_without_remote_write_are_reported_once() {
    // The search for regressions measures the time: its fourth round comes after two intervals of the rules.
    const TICKS: &str = "-regressions.evaluation-interval=1s";
    const FOURTH_ROUND: &str =
        r#"(?m)^flamestore_tenant_job_runs_total\{task="regressions",result="success"\} ([4-9]|\d\d+)$"#;
    let (with_rules, without) = (start(&[TICKS.into()]), Server::start(&[TICKS]));
    with_rules.client().call(UPSERT, &rule("all"));
    let fourth_round = Regex::new(FOURTH_ROUND).unwrap();
    for (server, reports) in [(with_rules, 1), (without, 0)] {
        until("four rounds", || match server.client().get("/metrics")? {
            metrics if fourth_round.is_match(&metrics) => Ok(()),
            _ => Err("fewer rounds".to_owned()),
        });
        assert_eq!(server.log().matches("recording rules have no effect").count(), reports);
    }
}
