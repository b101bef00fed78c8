//! Profiles with the labels that eBPF agents give to pods.

use std::process::Command;

use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
use flamestore_tests::client::CPU;
use flamestore_tests::history::{CAUSE, END, FLAGS, Past, SLOWER, USUAL};
use flamestore_tests::programs::built;
use flamestore_tests::{Client, Server, base64};
use serde_json::{Value, json};

use super::now_seconds;

/// Pushes a sample of 1 ns for each of these threads.
fn push(client: &Client, labels: &[(String, String)], threads: std::ops::Range<u32>) -> (u16, String) {
    let mut pprof = PprofWriter::new();
    pprof.sample_type("cpu", "nanoseconds");
    pprof.period("cpu", "nanoseconds", 1);
    pprof.time_nanos(now_seconds() * 1_000_000_000);
    let frame = pprof.frame("work");
    for thread in threads {
        pprof.sample(&[frame], &[1], &[EncodedLabel::Text { key: "thread.id", text: &thread.to_string() }]);
    }
    let name = [("__name__".to_owned(), "process_cpu".to_owned())];
    let labels = Vec::from_iter(name.iter().chain(labels).map(|(name, value)| json!({"name": name, "value": value})));
    let body = json!({"series": [{"labels": labels, "samples": [{"rawProfile": base64(&pprof.finish())}]}]});
    client.post("/push.v1.PusherService/Push", "application/json", &[], body.to_string().as_bytes()).unwrap()
}

fn of_service(service: &str, more: &[(&str, &str)]) -> Vec<(String, String)> {
    [("service_name", service)].iter().chain(more).map(|(name, value)| (name.to_string(), value.to_string())).collect()
}

fn total(client: &Client, selector: &str) -> i64 {
    client.merged(CPU, selector, now_seconds() - 600, now_seconds() + 1).total
}

fn fields(list: &Value, names: &[&str]) -> Value {
    list.as_array().unwrap().iter().map(|it| Value::from_iter(names.iter().map(|name| it[name].clone()))).collect()
}

fn assert_counted(client: &Client, reason: &str, profiles: u32) {
    let line = format!(r#"dropped_labels_total{{reason="{reason}",tenant="anonymous"}} {profiles}"#);
    assert!(client.get("/metrics").unwrap().lines().any(|it| it.ends_with(&line)), "no {line}");
}

#[test]
fn ids_of_threads_never_fill_the_limit_of_series() {
    let mut server = Server::start(&["-ingester.max-global-series-per-tenant=100"]);
    let client = server.client();
    for pod in 0..20 {
        assert_eq!(push(&client, &of_service("a", &[("pod", &pod.to_string())]), 0..10).0, 200);
    }
    assert_eq!(push(&client, &of_service("new", &[]), 0..1).0, 200);
    assert_counted(&client, "threads", 18);
    assert_counted(&client, "samples", 18);
    server.kill();
    server.start_again();
    assert_eq!(total(&server.client(), "{}"), 201);
    assert_eq!(total(&server.client(), r#"{"thread.id"!=""}"#), 21);
}

#[test]
fn surplus_labels_of_a_pod_are_dropped_and_its_profile_stays() {
    let server = Server::start(&[]);
    let client = server.client();
    let with_many = |more: &[(&str, &str)]| {
        let own = (0..60).map(|number| (format!("a.example.com/label-{number:02}"), "x".to_owned()));
        Vec::from_iter(of_service("a", more).into_iter().chain(own))
    };
    let pod = [("k8s.pod.name", "p"), ("k8s.container.name", "c"), ("container.image.tag", "1"), ("k8s.pod.uid", "u")];
    assert_eq!(push(&client, &with_many(&pod), 0..2).0, 200);
    let needed = r#"{"k8s.pod.name"="p","k8s.container.name"="c","container.image.tag"="1","thread.id"!=""}"#;
    assert_eq!(total(&client, needed), 2);
    assert_eq!(total(&client, r#"{"a.example.com/label-00"="x","a.example.com/label-59"="","k8s.pod.uid"=""}"#), 2);
    assert_counted(&client, "surplus", 1);
    let mut full = of_service("b", &[("pod", "p"), ("team", "shop")]);
    full.extend((0..26).map(|number| (format!("label_{number}"), "x".to_owned())));
    assert_eq!(push(&client, &full, 0..2).0, 200);
    assert_eq!(total(&client, r#"{team="shop"}"#), 2, "a label of the samples displaces none of the pod");
    assert_eq!(push(&client, &with_many(&[]), 0..1).0, 400, "this series names no pod");
}

#[test]
fn the_image_tag_is_a_version_and_a_sidecar_is_not_its_predecessor() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (service, work) in [("slower", SLOWER), ("same", USUAL)] {
        past.push(&client, service, "image_tag=1.0,namespace=shop,container=app", 140..200, USUAL);
        past.push(&client, service, "image_tag=1.1,namespace=shop,container=app", 200..END, work);
        let proxy = "image_tag=1.27,namespace=shop,container=proxy";
        past.push_each(&client, &format!("{service}.cpu"), proxy, 140..END, |_| "proxy;forward 900\n".to_owned());
    }
    let report = past.get(&client, "regressions", 180..END, "{}");
    let found = fields(&report["regressions"], &["service", "container", "function", "previousVersion", "version"]);
    assert_eq!(found, json!([["slower", "app", CAUSE, "1.0", "1.1"]]));
    let deploys = past.get(&client, "deploys", 180..END, "{}");
    let deploys = fields(&deploys["deploys"], &["service", "previousVersion", "version"]);
    assert_eq!(deploys, json!([["same", "1.0", "1.1"], ["slower", "1.0", "1.1"]]));
}

#[test]
fn each_workload_is_judged_alone_and_a_new_digest_is_a_deploy_but_new_labels_are_none() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    // The agent adds the workload and the digest from minute 195 on. The job has too little data for a verdict.
    for (labels, minutes, work) in [
        ("pod=cart-bbbbbb-xxxx#,image_tag=main", 160..195, USUAL),
        ("pod=cart-bbbbbb-xxxx#,image_tag=main,workload=cart,image_digest=a", 195..200, USUAL),
        ("pod=cart-cccccc-xxxx#,image_tag=main,workload=cart,image_digest=b", 200..END, SLOWER),
        ("pod=search-#,image_tag=7", 170..195, SLOWER),
        ("pod=search-#,image_tag=7,workload=search,image_digest=c", 195..210, SLOWER),
        ("pod=search-canary-#,image_tag=8,workload=search-canary,image_digest=d", 210..END, SLOWER),
        ("pod=job-xxxx#,image_tag=1,workload=job,image_digest=e", 235..END, USUAL),
    ] {
        past.push(&client, "server", &format!("namespace=shop,{labels}"), minutes, work);
    }
    let report = past.get(&client, "regressions", 180..END, "{}");
    let names = ["workload", "previousVersion", "version"];
    assert_eq!(fields(&report["regressions"], &names), json!([["cart", "a", "b"]]), "{report:#}");
    assert_eq!(fields(&report["deploys"], &names), json!([["cart", "a", "b"], ["search", "7", "8"]]));
    assert!(report["regressions"][0]["baseline"]["fromMs"].as_i64().unwrap() < past.time_ms(195), "{report:#}");
    for (version, code) in [("main", 1), ("8", 0), ("1", 10)] {
        let mut gate = Command::new(built("flamectl"));
        gate.args(["regressions", "--fail", "--url", client.url(), "--version", version]);
        let output = gate.output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{version}: {output:?}");
    }
}

#[test]
fn a_rebuild_after_a_new_tag_is_a_deploy_but_a_second_architecture_is_none() {
    let server = Server::start(&FLAGS);
    let client = server.client();
    let past = Past::start();
    for (service, labels, minutes, work) in [
        ("cart", "pod=a-#,image_tag=v1,image_digest=a", 150..170, USUAL),
        ("cart", "pod=b-#,image_tag=v2,image_digest=b", 170..210, USUAL),
        ("cart", "pod=c-#,image_tag=v2,image_digest=c", 210..END, SLOWER),
        ("search", "pod=d-#,image_tag=7,image_digest=d", 180..215, USUAL),
        ("search", "pod=e-#,image_tag=8,image_digest=e", 215..END, USUAL),
        ("search", "pod=f-#,image_tag=8,image_digest=f", 220..END, USUAL),
    ] {
        past.push(&client, service, labels, minutes, work);
    }
    let report = past.get(&client, "regressions", 160..END, "{}");
    let deploys = fields(&report["deploys"], &["previousVersion", "version"]);
    assert_eq!(deploys, json!([["v1", "v2"], ["b", "c"], ["7", "8"]]));
    for (version, code) in [("v2", 1), ("c", 1), ("8", 0)] {
        let mut gate = Command::new(built("flamectl"));
        gate.args(["regressions", "--fail", "--url", client.url(), "--version", version]);
        let output = gate.output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{version}: {output:?}");
    }
}
