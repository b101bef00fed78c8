//! Follows the guide for several clusters, with a real API server and a real Alertmanager. No Collector runs.

mod agent;
mod centre;
mod endpoint;
mod reload;

use flamestore_model::requests;
use flamestore_tests::alertmanager::Alertmanager;
use flamestore_tests::history::{CAUSE, END, Past, SLOWER, USUAL};
use flamestore_tests::until;
use serde_json::{Value, json};

use self::agent::{Agent, RECORDING};
use self::centre::{Centre, GUIDE, centre_values, values};
use self::endpoint::Endpoint;
use super::api_server::ApiServer;
use super::{now_seconds, status};
use crate::docs::{replaced, snippet};

/// The sum of the five recorded services of the namespace `shop`, and the process outside pods.
const SHOP_NANOS: i64 = 40_050_000_000;
const HOST_NANOS: i64 = 4_900_000_000;

fn start_alertmanager(chat: &Endpoint) -> Option<Alertmanager> {
    let text = replaced(&snippet(GUIDE, "Route the alerts"), &[("https://chat.example.org", &chat.url)]);
    let mut config: Value = serde_saphyr::from_str(&text).unwrap();
    config["route"]["group_wait"] = "1s".into();
    config["route"]["group_interval"] = "1s".into();
    Alertmanager::with_config(&config)
}

/// Its services have one, two and three requests a second. The last one has no namespace.
fn start_prometheus() -> Endpoint {
    let series = |metric: Value, rate: &str| json!({"metric": metric, "value": [0, rate]});
    let result = [
        series(json!({"service_name": "a", "namespace": "shop"}), "1"),
        series(json!({"service_name": "b", "namespace": "pay-eu"}), "2"),
        series(json!({"service_name": "c"}), "3"),
    ];
    Endpoint::start(&json!({"data": {"resultType": "vector", "result": result}}))
}

fn check_totals(centre: &Centre) {
    let text = std::fs::read_to_string(format!("{RECORDING}/expected.json")).unwrap();
    let recording: Value = serde_json::from_str(&text).unwrap();
    let services = recording["services"].as_array().unwrap().iter().map(|service| service["name"].as_str().unwrap());
    let listed = format!("service_name=~{:?}", Vec::from_iter(services).join("|"));
    let [from, until] = ["from", "until"].map(|key| recording[key].as_i64().unwrap());
    let total = |tenant: &str, matchers: &str| centre.reader(tenant).cpu(&format!("{{{matchers}}}"), from, until).total;
    let by_cluster = |tenant| ["eu-1", "us-1"].map(|cluster| total(tenant, &format!("cluster={cluster:?},{listed}")));
    assert_eq!(by_cluster("team-a"), [SHOP_NANOS, SHOP_NANOS]);
    assert_eq!(by_cluster("payments"), [SHOP_NANOS, 0]);
    assert_eq!(by_cluster("platform"), [0, HOST_NANOS]);
    assert_eq!(total("platform", r#"cluster="eu-1""#), 0, "ebpf.namespaces leaves out all other processes");
    assert_eq!(total("team-a", r#""thread.id"!="""#), 0);
}

fn check_counts(centre: &Centre) {
    let minute = now_seconds() / 60 * 60 - 4 * 60;
    until("the counts of a minute", || {
        let count = |tenant| centre.reader(tenant).merged(requests::TYPE_ID, "{}", minute, minute + 59).total;
        let counts = ["team-a", "payments", "platform"].map(count);
        if counts == [60, 120, 180] { Ok(()) } else { Err(format!("{counts:?}")) }
    });
    let status = status(&centre.client("query-frontend", "admin").tenant("platform"));
    assert!(status["ignored"].to_string().contains("no label namespace, and stay in the tenant platform"), "{status}");
    assert_eq!(status["refusals"], json!([]));
}

/// Waits for a notification with this status. All must go to the team of the shop.
fn await_notification(chat: &Endpoint, status: &str) -> Value {
    until(status, || {
        let requests = chat.requests();
        assert!(requests.iter().all(|(path, _)| path == "/shop"), "{requests:?}");
        let mut bodies = requests.iter().map(|(_, body)| serde_json::from_str::<Value>(body).unwrap());
        bodies.find(|body| body["status"] == status).ok_or_else(|| format!("{requests:?}"))
    })
}

#[test]
#[ignore = "long: starts a cluster and six roles; needs kube-apiserver, etcd, Helm, Go and Alertmanager"]
fn two_clusters_reach_their_tenants_and_a_slower_deploy_only_its_team() {
    let Some(api) = ApiServer::start(&[]) else { return };
    let chat = Endpoint::start(&json!({}));
    let Some(alertmanager) = start_alertmanager(&chat) else { return };
    let prometheus = start_prometheus();
    let mut central = centre_values();
    central["pyroscope"]["structuredConfig"]["regressions"]["alertmanager_urls"] = json!([alertmanager.url()]);
    central["requests"] = json!({"from": prometheus.url});
    let mut centre = Centre::start(&central);
    let eu = Agent::new(&centre, &values("Add a cluster"));
    let mut all_namespaces = values("Add a cluster");
    all_namespaces["labels"]["cluster"] = "us-1".into();
    all_namespaces["ebpf"]["namespaces"] = json!([]);
    let us = Agent::new(&centre, &all_namespaces);
    for (namespace, rendered) in [("centre", &centre.rendered), ("eu-1", &eu.rendered), ("us-1", &us.rendered)] {
        api.create("/api/v1/namespaces", &json!({"metadata": {"name": namespace}}));
        rendered.0.iter().filter(|object| object.is_object()).for_each(|object| api.apply(object));
    }
    drop(api);

    eu.send_recording("shop");
    eu.send_recording("pay-eu");
    us.send_recording("shop");
    let past = Past::start();
    for (agent, namespace, team, work) in
        [(&eu, "shop", "shop", SLOWER), (&us, "shop", "shop", USUAL), (&eu, "pay-eu", "pay", USUAL)]
    {
        past.push(&agent.client, "cart", &agent.labels_of_pod(namespace, team, "1"), 120..180, USUAL);
        past.push(&agent.client, "cart", &agent.labels_of_pod(namespace, team, "2"), 180..END, work);
    }
    centre.start_role("query-frontend");
    check_totals(&centre);
    check_counts(&centre);

    let notification = await_notification(&chat, "firing");
    let [alert] = &notification["alerts"].as_array().unwrap()[..] else { panic!("{notification}") };
    let labels =
        ["tenant", "cluster", "environment", "namespace", "team", "function"].map(|name| &alert["labels"][name]);
    assert_eq!(labels, ["team-a", "eu-1", "production", "shop", "shop", CAUSE]);
    let accepted = json!({"id": alert["annotations"]["id"]}).to_string();
    let admin = centre.client("query-frontend", "admin").tenant("team-a");
    let (status, text) =
        admin.post("/api/v1/regressions/accept", "application/json", &[], accepted.as_bytes()).unwrap();
    assert_eq!(status, 200, "{text}");
    await_notification(&chat, "resolved");
    assert_eq!(alertmanager.alerts(), Ok(Vec::new()));
}
