//! Tests the cluster that the guide installs with `values-cluster.yaml`.

use std::fs;

use serde_json::{Value, json};

use super::values::Rendered;
use super::{checkout, has, read};

const CHART: &str = "helm/flamestore";
const VALUES: &str = "helm/flamestore/values-cluster.yaml";
const ROLES: [&str; 6] = ["compactor", "distributor", "ingester", "querier", "query-frontend", "store-gateway"];
/// The fleet of the README.
const SERVICES: u64 = 100;

fn guide() -> String {
    let page = read("docs/operations/cluster.md");
    page.split("\n## ").find(|section| section.starts_with("Install a cluster on Kubernetes\n")).unwrap().to_owned()
}

/// Returns the user's values in the guide, and their change for three pods with all roles.
fn examples() -> [Value; 2] {
    let guide = guide();
    let blocks = guide.split("```yaml\n").skip(1).map(|rest| rest.split("```").next().unwrap().trim_end());
    let examples: Vec<Value> = blocks.map(|block| serde_saphyr::from_str(block).unwrap()).collect();
    examples.try_into().expect("two examples")
}

/// Renders the shipped values, those of the guide, and a change, each over the one before.
fn install(change: &Value) -> Rendered {
    let (shipped, own) = (checkout(VALUES), tempfile::NamedTempFile::new().unwrap());
    fs::write(&own, examples()[0].to_string()).unwrap();
    let args = ["--values", shipped.to_str().unwrap(), "--values", own.path().to_str().unwrap()];
    Rendered::with_args(&checkout(CHART), change, &args).unwrap()
}

fn config(rendered: &Rendered) -> Value {
    let text = rendered.all("ConfigMap").into_iter().find_map(|map| map["data"]["config.yaml"].as_str());
    serde_saphyr::from_str(text.unwrap()).unwrap()
}

/// Returns the name and the number of pods of each workload.
fn workloads(rendered: &Rendered) -> Vec<(&str, u64)> {
    let mut found = Vec::new();
    for workload in [rendered.all("StatefulSet"), rendered.all("Deployment")].concat() {
        let component = workload["metadata"]["labels"]["app.kubernetes.io/component"].as_str().unwrap();
        found.push((component, workload["spec"]["replicas"].as_u64().unwrap()));
    }
    found.sort_unstable();
    found
}

fn memory_mib(rendered: &Rendered, component: &str) -> u64 {
    let resources = &rendered.container(component)["resources"];
    assert_eq!(resources["requests"]["memory"], resources["limits"]["memory"], "{component}");
    let text = resources["limits"]["memory"].as_str().unwrap();
    match text.strip_suffix("Gi") {
        Some(number) => 1024 * number.parse::<u64>().unwrap(),
        None => text.trim_end_matches("Mi").parse().unwrap(),
    }
}

/// Checks what both forms of the cluster have. `ingester` is the component with that role.
fn check_cluster(rendered: &Rendered, ingester: &str) {
    let config = config(rendered);
    assert_eq!(config["ingester"], json!({"log_copy": "sync"}));
    assert_eq!(config["storage"]["s3"]["bucket_name"], "profiles");
    assert_eq!(config["limits"]["retention_period"], "30d");
    assert_eq!(config["limits"].get("ingestion_rate_mb"), None, "one tenant needs no rate limit");
    // The rule of cluster.md, while one of three is down.
    assert!(2 * memory_mib(rendered, ingester) > 2 * 1024 + 12 * SERVICES);

    let monitor = rendered.all("ServiceMonitor")[0];
    assert_eq!(monitor["spec"]["endpoints"][0]["authorization"]["credentials"]["key"], "monitor");
    assert!(rendered.all("PrometheusRule").iter().any(|rule| rule["metadata"]["name"] == "flamestore-health"));
    for (component, _) in workloads(rendered) {
        assert!(memory_mib(rendered, component) >= 512, "{component}");
        let spread = &rendered.pod(component)["spec"]["topologySpreadConstraints"][0];
        assert_eq!(spread["topologyKey"], "topology.kubernetes.io/zone");
        assert_eq!(spread["labelSelector"]["matchLabels"]["app.kubernetes.io/component"], component);
    }
}

#[test]
#[ignore = "needs Helm"]
fn the_cluster_of_the_guide_is_durable_monitored_and_sized() {
    if !has("helm") {
        return;
    }
    assert!(guide().contains(&format!("--values {VALUES} --values values.yaml")));
    let shipped: Value = serde_saphyr::from_str(&read(VALUES)).unwrap();
    assert_eq!(shipped["checkStorageClasses"], true);
    let rendered = install(&json!({}));
    assert_eq!(workloads(&rendered), ROLES.into_iter().zip([1_u64, 2, 3, 2, 2, 2]).collect::<Vec<_>>());
    check_cluster(&rendered, "ingester");

    let resources = json!({"requests": {"memory": "5Gi"}, "limits": {"memory": "5Gi"}});
    let larger = install(&json!({"pyroscope": {"components": {"ingester": {"resources": resources}}}}));
    assert_eq!(memory_mib(&larger, "ingester"), 5 * 1024);
}

#[test]
#[ignore = "needs Helm"]
fn the_guide_also_installs_three_pods_with_all_roles() {
    if !has("helm") {
        return;
    }
    let rendered = install(&examples()[1]);
    assert_eq!(workloads(&rendered), [("all", 3)]);
    check_cluster(&rendered, "all");
}

#[test]
#[ignore = "needs Helm"]
fn a_cluster_without_the_shipped_values_keeps_its_mode_and_limits() {
    if !has("helm") {
        return;
    }
    let [mut values, _] = examples();
    values["architecture"] = json!({"microservices": {"enabled": true}});
    let rendered = Rendered::of(&values);
    let config = config(&rendered);
    assert!(config["ingester"].is_null() && config["limits"].is_null(), "{config}");
    assert!(!rendered.container("ingester")["args"].to_string().contains("log-copy"));
}
