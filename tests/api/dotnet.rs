//! Tests the verdicts for profiles as the SDK for .NET sends them.

use base64::prelude::{BASE64_STANDARD, Engine};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::Client;
use flamestore_tests::history::{END, Past};
use serde_json::json;

use super::regressions::{fields, start};
use crate::flamectl::run;

const DISPATCH: &str = "System.Threading!ThreadPoolWorkQueue.Dispatch";
const SECOND: i64 = 1_000_000_000;

/// Pushes five minutes of a pod. The stacks start at their roots.
fn push(client: &Client, time_ms: i64, version: &str, name: &str, stacks: &[(&[&str], i64)]) {
    let mut writer = PprofWriter::new();
    let (sample_type, unit) = if name == "memory" { ("inuse_space", "bytes") } else { ("cpu", "nanoseconds") };
    writer.sample_type(sample_type, unit);
    writer.period(sample_type, unit, 1);
    writer.time_nanos(time_ms * 1_000_000);
    writer.duration_nanos(300 * SECOND);
    for (stack, value) in stacks {
        let location = |frame: &&str| {
            let name = writer.string(frame);
            let function = writer.function(name, name, 0, 0);
            writer.location(0, 0, &[(function, 0)], false)
        };
        let locations = Vec::from_iter(stack.iter().rev().map(location));
        writer.sample(&locations, &[*value], &[]);
    }
    let labels = [("__name__", name), ("service_name", "orders"), ("spy_name", "dotnetspy"), ("version", version)];
    let labels = labels.map(|(name, value)| json!({"name": name, "value": value}));
    let body =
        json!({"series": [{"labels": labels, "samples": [{"rawProfile": BASE64_STANDARD.encode(writer.finish())}]}]});
    let reply = client.post("/push.v1.PusherService/Push", "application/json", &[], body.to_string().as_bytes());
    assert_eq!(reply.expect("an answer").0, 200);
}

#[test]
fn a_deploy_that_only_costs_the_threads_of_the_collector_fails_both_gates() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    for minute in (90..END).step_by(5) {
        let (version, collector_seconds) = if minute < 150 { ("1", 30) } else { ("2", 270) };
        let work: [(&[&str], i64); 2] =
            [(&[DISPATCH, "Shop!Cart.Get"], 120 * SECOND), (&[DISPATCH, "Shop!Stock.Find"], 60 * SECOND)];
        push(&client, past.time_ms(minute), version, "process_cpu", &work);
        push(
            &client,
            past.time_ms(minute),
            version,
            "gc",
            &[(&[".NET", "Garbage Collector"], collector_seconds * SECOND)],
        );
    }
    let report = past.get(&client, "regressions", 120..END, "orders");
    let found = &report["regressions"];
    assert_eq!(fields(found, &["version", "runtimeWork"]), json!([["2", "garbage-collection"]]), "{report:#}");
    assert_eq!(report.get("unexaminedTypes"), None);
    assert!((found[0]["cost"].as_f64().unwrap() - 0.8).abs() < 0.01, "{report:#}");
    assert!(found[0]["comparison"]["query"].as_str().unwrap().starts_with("cpu{"), "{report:#}");

    let from = past.time_ms(90).to_string();
    let versions = ["{version=\"1\"}", "{version=\"2\"}"];
    run(&server, &[&["diff"], &versions[..], &["--from", &from, "--fail-if", "regression>5%"]].concat()).failed(1, "");
}

#[test]
fn the_class_of_leaked_objects_is_not_their_cause() {
    let server = start(&[]);
    let past = Past::start();
    let client = server.client();
    for minute in (0..END).step_by(5) {
        let heap: [(&[&str], i64); 2] = [
            (&[DISPATCH, "Shop!Cache.Add", "cls:Byte[]"], (10 + 8 * minute) << 20),
            (&[DISPATCH, "Shop!Cart.Get", "System.Text.Json!JsonSerializer.Serialize", "cls:Byte[]"], 300 << 20),
        ];
        push(&client, past.time_ms(minute), if minute < 120 { "1" } else { "2" }, "memory", &heap);
    }
    let growth = past.get(&client, "growth", 0..END, "inuse_space{service_name=\"orders\"}");
    assert_eq!(fields(&growth["rows"], &["name", "caller"])[0], json!(["Shop!Cache.Add", null]), "{growth:#}");

    let from = past.time_ms(0).to_string();
    let diff = run(&server, &["diff", "{version=\"1\"}", "{version=\"2\"}", "--type", "inuse_space", "--from", &from]);
    assert!(diff.text().contains("Shop!Cache.Add") && !diff.text().contains("cls:"), "{}", diff.text());
}
