//! Tests that each deployment of a service is examined alone, on request and continuously.

use std::ops::Range;

use flamestore_tests::{Client, Server, until};
use serde_json::{Value, json};

use super::support::now;

/// Pushes a profile of one pod for each minute. The minutes count back from `end`. The functions beside `encode` have 2,000 samples.
fn push(client: &Client, end: i64, labels: &str, minutes: Range<i64>, encode: i64) {
    let name = format!("app.cpu%7B{}%7D", labels.replace('=', "%3D").replace(',', "%2C"));
    for minute in minutes {
        let from = end + 60 * minute;
        let noise = (minute * 7).rem_euclid(11);
        let stacks = format!(
            "main;serve;encode {encode}\nmain;serve;query {}\nmain;serve;parse 600\nmain;collect {}\n",
            1000 - noise,
            400 + noise
        );
        let path = format!("/ingest?name={name}&format=folded&from={from}&until={}&sampleRate=100", from + 60);
        assert_eq!(client.post(&path, "text/plain", &[], stacks.as_bytes()), Ok((200, String::new())));
    }
}

/// Version 2 of `checkout` is slower in a canary of production. In staging, which encodes more anyway, version 3 changes nothing.
/// The slower version 2 of `cart` brings the label `env`.
fn push_history(client: &Client) {
    let end = now();
    let production = "service_name=checkout,env=production,k8s.namespace.name=shop,team=pay";
    let staging = "service_name=checkout,env=staging,k8s.namespace.name=shop,team=pay";
    for (labels, minutes, encode) in [
        (format!("{production},version=1,pod=a"), -50..0, 200),
        (format!("{production},version=1,pod=b"), -50..0, 200),
        (format!("{production},version=2,pod=canary"), -25..0, 750),
        (format!("{staging},version=1,pod=c"), -50..-25, 1500),
        (format!("{staging},version=3,pod=d"), -25..0, 1500),
        ("service_name=cart,version=1,pod=e".to_owned(), -50..-25, 200),
        ("service_name=cart,env=production,version=2,pod=f".to_owned(), -25..0, 750),
    ] {
        push(client, end, &labels, minutes, encode);
    }
}

fn get(client: &Client, path: &str) -> Value {
    serde_json::from_str(&client.get(path).unwrap()).unwrap()
}

fn findings(report: &Value) -> Vec<Value> {
    let mut all = report["regressions"].as_array().unwrap().clone();
    all.sort_by_key(|one| one["service"].to_string());
    all
}

#[test]
#[ignore = "long: pushes 225 profiles and restarts the server"]
fn findings_gates_and_metrics_are_those_of_one_deployment() {
    let mut server = Server::start(&["-regressions.enabled=false"]);
    let client = server.client();
    push_history(&client);
    let report = get(&client, "/api/v1/regressions?from=now-1h&until=now");
    let [cart, checkout] = &findings(&report)[..] else { panic!("{report}") };
    // 2,750 samples instead of 2,200.
    assert!(cart["headline"].as_str().unwrap().starts_with("cart needs 25 % more CPU since version 2"), "{cart}");
    assert_eq!(cart["deployment"], json!({"labels": {"environment": "production"}}));
    let headline = checkout["headline"].as_str().unwrap();
    assert!(headline.starts_with("checkout in production needs 25 % more CPU since version 2"), "{headline}");
    assert_eq!(checkout["instances"], json!({"affected": 1, "total": 3}));
    assert_eq!(checkout["instanceNames"], json!(["canary"]));
    assert_eq!(checkout["deployment"]["selector"], r#"{env="production"}"#);
    assert_eq!(checkout["alertLabels"], json!({"environment": "production", "namespace": "shop", "team": "pay"}));
    let gate = get(&client, "/api/v1/regressions?from=now-1h&until=now&gate=true&version=3")["gate"].clone();
    assert_eq!(gate, json!({"outcome": "passes", "text": "no regression was found for checkout in staging"}));

    server.stop();
    server.set_flags(vec!["-regressions.evaluation-interval=1s".to_owned()]);
    server.start_again();
    let client = server.client();
    until("both findings", || {
        let stored = findings(&get(&client, "/api/v1/regressions/current"));
        let has_both = stored.iter().map(|one| &one["id"]).eq([&cart["id"], &checkout["id"]]);
        if has_both { Ok(()) } else { Err(format!("{stored:?}")) }
    });
    until("the labels of the series", || {
        let metrics = client.get("/metrics")?;
        let labels = r#"environment="production",cluster="",namespace="shop",team="pay",owner=""}"#;
        if metrics.contains(labels) { Ok(()) } else { Err(metrics) }
    });
}
