//! Tests the values for several clusters and teams, and the rendering of Argo CD.

use serde_json::{Value, json};

use super::values::Rendered;
use super::{checkout, has};
use crate::docs::snippet;

const CENTRE: &str = "Install the centre";
const AGENT: &str = "Add a cluster";

/// Renders the values below a heading of the guide, with changes in the form of `--set-json`.
fn render(heading: &str, changes: &[&str], args: &[&str]) -> Result<Rendered, String> {
    let values = serde_saphyr::from_str(&snippet("docs/operations/several-clusters.md", heading)).unwrap();
    let changes = changes.iter().flat_map(|change| ["--set-json", *change]);
    Rendered::with_args(&checkout("helm/flamestore"), &values, &Vec::from_iter(changes.chain(args.iter().copied())))
}

fn file(rendered: &Rendered, name: &str, key: &str) -> Value {
    serde_saphyr::from_str(rendered.named("ConfigMap", name)["data"][key].as_str().unwrap()).unwrap()
}

#[test]
#[ignore = "needs Helm"]
fn a_release_without_a_server_has_only_the_profiler() {
    if !has("helm") {
        return;
    }
    let changes = [r#"labels.team="a\"${env:B}""#, r#"server.caSecret="ca""#];
    let rendered = render(AGENT, &changes, &["--is-upgrade"]).unwrap();
    let kinds = Vec::from_iter(rendered.0.iter().filter_map(|object| object["kind"].as_str()));
    assert_eq!(kinds, ["ServiceAccount", "ConfigMap", "ClusterRole", "ClusterRoleBinding", "DaemonSet"]);
    let pod = &rendered.all("DaemonSet")[0]["spec"]["template"]["spec"];
    let token = &pod["containers"][0]["env"][1]["valueFrom"]["secretKeyRef"];
    assert_eq!(token, &json!({"name": "profiles-writer", "key": "writer"}));
    assert_eq!(pod["volumes"][2]["secret"]["secretName"], "ca");
    let collector = file(&rendered, "flamestore-ebpf", "config.yaml");
    assert_eq!(collector["exporters"]["otlp_http"]["endpoint"], "https://profiles.example.org");
    assert_eq!(collector["service"]["pipelines"]["profiles"]["processors"][0], "transform/reset");
    let statements = collector["processors"]["transform"]["profile_statements"].as_array().unwrap();
    assert_eq!(statements[statements.len() - 2], r#"set(resource.attributes["team"], "a\"$${env:B}")"#);
}

#[test]
#[ignore = "needs Helm"]
fn wrong_values_for_clusters_fail_with_their_key() {
    if !has("helm") {
        return;
    }
    for (heading, change, words) in [
        (AGENT, r#"server.url="""#, "set server.url"),
        (AGENT, r#"server.url="profiles.example.org""#, "url"),
        (AGENT, "discovery.enabled=true", "discovery.enabled needs a server"),
        (AGENT, "ingress.enabled=true", "ingress.enabled needs a server"),
        (AGENT, "ebpf.enabled=false", "without ebpf.enabled"),
        (AGENT, r#"labels.namespace="a""#, "labels cannot have namespace"),
        (AGENT, r#"ebpf.podLabels=["k8s.namespace.name"]"#, "ebpf.podLabels cannot have k8s.namespace.name"),
        (AGENT, r#"ebpf.namespaces=["*-eu"]"#, "namespaces"),
        (CENTRE, r#"labels.__name__="a""#, "labels cannot have __name__"),
        (CENTRE, r#"discovery.tenants={"p*y":"a"}"#, "discovery.tenants cannot have p*y"),
        (CENTRE, r#"server.url="https://a""#, "server.url has no effect"),
        (CENTRE, r#"auth.tenants=["team-a"]"#, "a tenant of dataSource.tenants is payments"),
    ] {
        let error = render(heading, &[change], &[]).unwrap_err();
        assert!(error.contains(words), "{change}: {error}");
    }
}

#[test]
#[ignore = "needs Helm"]
fn each_listed_tenant_has_a_data_source_with_a_valid_uid() {
    if !has("helm") {
        return;
    }
    let rendered = render(CENTRE, &[r#"dataSource.tenants=["platform","a-b","a.b"]"#], &[]).unwrap();
    let sources = file(&rendered, "flamestore-datasource", "default-flamestore.yaml")["datasources"].clone();
    let row = |it: &Value| json!([it["name"], it["uid"], it["secureJsonData"]["httpHeaderValue1"]]);
    assert_eq!(
        Value::from_iter(sources.as_array().unwrap().iter().map(row)),
        json!([
            ["Flamestore", "flamestore", "platform"],
            ["Flamestore a-b", "flamestore-a-b", "a-b"],
            ["Flamestore a.b", "flamestore-a-b-895405c3", "a.b"],
        ])
    );
}

#[test]
#[ignore = "needs Helm"]
fn a_mapping_that_is_not_reloaded_replaces_the_pods() {
    if !has("helm") {
        return;
    }
    let own_file = r#"pyroscope.extraArgs={"runtime-config.file":"/mine"}"#;
    let pod = |changes: &[&str]| render(CENTRE, changes, &[]).unwrap().pod("all").clone();
    assert_ne!(pod(&[own_file]), pod(&[own_file, r#"discovery.tenants.cart="a""#]));
}

#[test]
#[ignore = "needs Helm"]
fn argo_cd_gets_equal_renderings_with_only_the_apis_of_the_cluster() {
    if !has("helm") {
        return;
    }
    let monitored = ["serviceMonitor.enabled=true", "prometheusRule.enabled=true"];
    let with_apis = |changes: &[&str], apis: &str| render(CENTRE, changes, &["--api-versions", apis]);
    let plain = with_apis(&monitored, "v1,apps/v1,apps/v1/Deployment").unwrap();
    assert!(plain.all("ServiceMonitor").is_empty() && plain.all("PrometheusRule").is_empty());
    assert_eq!(plain, with_apis(&monitored, "v1,apps/v1").unwrap());
    assert_eq!(with_apis(&monitored, "apps/v1,monitoring.coreos.com/v1").unwrap().all("ServiceMonitor").len(), 1);
    for value in ["httpRoute.enabled", "tls.enabled"] {
        let error = with_apis(&[&format!("{value}=true")], "apps/v1").unwrap_err();
        assert!(error.contains(value) && error.contains("which the cluster lacks"), "{error}");
    }
}
