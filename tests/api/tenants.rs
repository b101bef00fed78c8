//! Tests that tenants are isolated from each other.

use flamestore_clock::{Clock, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::server::Server;
use flamestore_tests::{Client, base64, until};
use serde_json::json;

#[test]
fn tenants_see_only_their_own_profiles() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let (a, b) = (server.client().tenant("team-a"), server.client().tenant("team-b"));
    assert_eq!(a.push_folded("shared-name", now, "main;of_a 3\n").unwrap().0, 200);
    assert_eq!(b.push_folded("shared-name", now, "main;of_b 5\n").unwrap().0, 200);
    let (seen_by_a, seen_by_b) = (a.cpu("{}", now - 60, now + 60), b.cpu("{}", now - 60, now + 60));
    assert_eq!(seen_by_a.self_values.keys().collect::<Vec<_>>(), ["of_a"]);
    assert_eq!(seen_by_b.self_values.keys().collect::<Vec<_>>(), ["of_b"]);
    let both = server.client().tenant("team-a|team-b").cpu("{}", now - 60, now + 60);
    assert_eq!(both.total, seen_by_a.total + seen_by_b.total);
}

#[test]
fn requests_without_a_valid_tenant_are_rejected_everywhere() {
    let server = Server::start(&["-auth.multitenancy-enabled=true"]);
    for tenant in ["", "..", "a/b", "a b"] {
        let client = server.client().tenant(tenant);
        let replies = [
            client.post("/ingest?name=x.cpu&format=folded", "text/plain", &[], b"a;b 1\n"),
            client.post("/push.v1.PusherService/Push", "application/json", &[], b"{}"),
            client.post(
                "/querier.v1.QuerierService/LabelNames",
                "application/json",
                &[],
                json!({}).to_string().as_bytes(),
            ),
            client.try_get("/pyroscope/render?query=x&from=now-1h"),
        ];
        for reply in replies {
            let (status, body) = reply.expect("an answer");
            assert_eq!(status, 401, "tenant {tenant:?}: {body}");
            assert!(body.contains("unauthenticated"), "{body}");
        }
    }
    assert_eq!(server.client().try_get("/ready").unwrap().0, 200);
}

const BY_NAMESPACE: [&str; 3] =
    ["-auth.multitenancy-enabled=true", "-discovery.tenant=platform", "-discovery.tenants=shop team-a"];

/// Pushes 10 ns for each of two namespaces, as Alloy does. The push is larger than 3 kB. Returns the status.
fn push_node(node: &Client, time: i64) -> u16 {
    let mut writer = PprofWriter::new();
    writer.sample_type("cpu", "nanoseconds");
    writer.period("cpu", "nanoseconds", 1);
    writer.time_nanos(time * 1_000_000_000);
    for n in 0..10 {
        let frame = writer.frame(&format!("{n:0300}"));
        writer.sample(&[frame], &[1], &[]);
    }
    let pprof = base64(&writer.finish());
    let series = ["shop", "kube-system"].map(|namespace| {
        let labels = [("__name__", "process_cpu"), ("service_name", namespace), ("namespace", namespace)];
        json!({"labels": labels.map(|(name, value)| json!({"name": name, "value": value})), "samples": [{"rawProfile": pprof}]})
    });
    let body = json!({"series": series}).to_string();
    node.post("/push.v1.PusherService/Push", "application/json", &[], body.as_bytes()).unwrap().0
}

#[test]
fn a_push_for_several_tenants_is_repeated_until_each_rate_limit_admits_its_part() {
    let slow = [
        "-distributor.ingestion-rate-limit-mb=0.002",
        "-distributor.ingestion-burst-size-mb=0.004",
        "-validation.max-profile-size-bytes=4000",
    ];
    let server = Server::start(&[BY_NAMESPACE, slow].concat());
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let node = server.client().tenant("platform").with_header("X-Flamestore-Tenant-By", "namespace");
    // Only the team has used up its burst.
    let stacks = format!("{:03000} 1\n", 0);
    let upload = format!("/ingest?name=own.cpu%7Bnamespace=shop%7D&from={now}&sampleRate=100");
    assert_eq!(node.post(&upload, "text/plain", &[], stacks.as_bytes()).unwrap().0, 200);
    let total = |tenant: &str, service: &str| {
        server.client().tenant(tenant).cpu(&format!("{{service_name=\"{service}\"}}"), now - 60, now + 60).total
    };
    assert_eq!(push_node(&node, now), 429);
    assert_eq!([total("platform", "kube-system"), total("team-a", "shop")], [10, 0]);
    until("the end of the repetitions", || match push_node(&node, now) {
        429 => Err("a part is refused".to_owned()),
        200 => Ok(()),
        status => panic!("the push got {status}"),
    });
    assert_eq!([total("platform", "kube-system"), total("team-a", "shop"), total("platform", "shop")], [10, 10, 0]);
    assert_eq!([total("team-a", "own"), total("platform", "own")], [10_000_000, 0]);
}

#[test]
fn only_with_multi_tenancy_is_there_a_rate_limit_by_default() {
    for (flags, expected) in [
        (&[][..], -1),
        (&["-auth.multitenancy-enabled"], 4),
        (&["-auth.multitenancy-enabled", "-distributor.ingestion-rate-limit-mb=-1"], -1),
    ] {
        let server = Server::start(flags);
        let client = server.client().tenant("anonymous");
        let limits: serde_json::Value = serde_json::from_str(&client.get("/api/v1/tenant_limits").unwrap()).unwrap();
        assert_eq!(limits["ingestion_rate_mb"], expected, "{limits}");
        assert!(client.get("/config").unwrap().contains(&format!("ingestion_rate_mb: {expected}\n")), "{flags:?}");
    }
}

#[test]
fn the_metrics_name_the_usage_group_of_each_service_and_the_senders_at_the_rate_limit() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("config.yaml");
    let groups = json!({"service/${labels.service_name}": "{}"});
    let limits = json!({"distributor_usage_groups": groups, "ingestion_rate_mb": 0, "ingestion_burst_size_mb": 0, "max_profile_size_bytes": 4000});
    std::fs::write(&file, json!({"limits": limits, "server": {"max_service_labels": 1}}).to_string()).unwrap();
    let server = Server::start(&[&format!("-config.file={}", file.display())]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let push = |service: &str, bytes: usize| {
        server.client().push_folded(service, now, &format!("{:0bytes$} 1\n", 0)).unwrap().0
    };
    assert_eq!([push("cart", 800), push("shop", 800), push("batch", 3000)], [200, 200, 429]);

    let metrics = server.client().get("/metrics").unwrap();
    let groups = ["service/cart", "service/shop", "other"].map(|group| format!("usage_group=\"{group}\""));
    assert_eq!(groups.map(|label| metrics.contains(&label)), [true, false, true], "{metrics}");
    until("the refused service among the senders", || {
        let metrics = server.client().get("/metrics")?;
        let is_shown = metrics.contains(r#"offered_bytes_per_second{tenant="anonymous",service_name="batch"}"#);
        is_shown.then_some(()).ok_or(metrics)
    });
}
