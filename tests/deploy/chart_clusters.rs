//! Tests the values for several clusters and teams, and the rendering of Argo CD.

use std::fs;
use std::process::Command;

use flamestore_tests::tools;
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
    assert_eq!(collector["exporters"]["otlp_http"]["headers"].get("X-Scope-OrgID"), None);
    assert_eq!(collector["service"]["pipelines"]["profiles"]["processors"][0], "transform/reset");
    let statements = collector["processors"]["transform"]["profile_statements"].as_array().unwrap();
    assert_eq!(statements[statements.len() - 2], r#"set(resource.attributes["team"], "a\"$${env:B}")"#);
}

#[test]
#[ignore = "needs Helm"]
fn names_that_look_like_numbers_stay_text() {
    if !has("helm") {
        return;
    }
    let rendered = render(AGENT, &[r#"server.existingSecret="456""#], &["--namespace", "123"]).unwrap();
    let profiler = rendered.all("DaemonSet")[0];
    assert_eq!(profiler["metadata"]["namespace"], "123");
    let token = &profiler["spec"]["template"]["spec"]["containers"][0]["env"][1]["valueFrom"]["secretKeyRef"];
    assert_eq!(token["name"], "456");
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
        (AGENT, r#"server.url="https://a:port""#, "url"),
        (AGENT, r#"server={"enabled":false,"url":"http://a","caSecret":"ca"}"#, "server.caSecret has no effect"),
        (AGENT, r#"ebpf.tenant="a|b""#, "tenant"),
        (AGENT, r#"auth.tenants=["a"]"#, "auth.tenants needs a server"),
        (AGENT, r#"labels={"a.b":"1","a_b":"2"}"#, "labels has two names that become a_b"),
        (AGENT, r#"labels.true="a""#, "labels cannot have true"),
        (CENTRE, r#"discovery.tenants.false="a""#, "discovery.tenants cannot have false"),
        (AGENT, "discovery.enabled=true", "discovery.enabled needs a server"),
        (AGENT, "ingress.enabled=true", "ingress.enabled needs a server"),
        (AGENT, r#"discovery.tenant="platform""#, "discovery.tenant needs a server"),
        (AGENT, r#"requests.tenant="a""#, "requests.tenant needs a server"),
        (AGENT, "networkPolicy.enabled=true", "networkPolicy.enabled needs a server"),
        (AGENT, "pyroscope.structuredConfig.multitenancy_enabled=true", "pyroscope.structuredConfig needs a server"),
        (AGENT, "ebpf.enabled=false", "without ebpf.enabled"),
        (AGENT, r#"labels.namespace="a""#, "labels cannot have namespace"),
        (AGENT, r#"ebpf.podLabels=["k8s.namespace.name"]"#, "ebpf.podLabels cannot have k8s.namespace.name"),
        (AGENT, r#"ebpf.namespaces=["*-eu"]"#, "namespaces"),
        (CENTRE, r#"labels.__name__="a""#, "labels cannot have __name__"),
        (CENTRE, r#"discovery.tenants={"p*y":"a"}"#, "discovery.tenants cannot have p*y"),
        (CENTRE, r#"server.url="https://a""#, "server.url has no effect"),
        (CENTRE, r#"auth.tenants=["team-a","payments"]"#, "dataSource.tenant is platform"),
        (CENTRE, r#"auth.tenants=["platform","team-a"]"#, "a tenant of dataSource.tenants is payments"),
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
    for change in [r#"dataSource.tenants=["a-b","a.b"]"#, r#"dataSource.tenants=["a-b","platform","a.b"]"#] {
        let rendered = render(CENTRE, &[change], &[]).unwrap();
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
}

#[test]
#[ignore = "needs Helm and promtool"]
fn counts_never_get_the_namespace_of_the_collector() {
    if !has("helm") || !tools::have("promtool", "promtool", &["--version"]) {
        return;
    }
    let rendered = render(CENTRE, &[r#"requests.from="http://prometheus:9090""#], &[]).unwrap();
    let config = file(&rendered, "flamestore-config", "config.yaml");
    let query = &config["pyroscope"]["scrape_profiles"][0]["targets"][0]["query"];
    // Each series has one request a second.
    let series = [
        r#"service_name="annotated",namespace="otel""#,
        r#"service_name="operator",namespace="otel",endpoint="metrics""#,
        r#"service_name="exported",namespace="otel",exported_namespace="shop""#,
        r#"service_name="dimension",namespace="otel",exported_namespace="other",k8s_namespace_name="pay""#,
        r#"service_name="twice",namespace="otel-1""#,
        r#"service_name="twice",namespace="otel-2""#,
    ]
    .map(|labels| format!(r#"traces_span_metrics_calls_total{{span_kind="SPAN_KIND_SERVER",{labels}}}"#))
    .map(|series| json!({"series": series, "values": "0+60x10"}));
    let expected = json!([
        {"labels": r#"{service_name="annotated"}"#, "value": 1},
        {"labels": r#"{service_name="operator"}"#, "value": 1},
        {"labels": r#"{service_name="exported",namespace="shop"}"#, "value": 1},
        {"labels": r#"{service_name="dimension",namespace="pay"}"#, "value": 1},
        {"labels": r#"{service_name="twice"}"#, "value": 2},
    ]);
    let check = json!({"expr": query, "eval_time": "10m", "exp_samples": expected});
    let tests = json!({"tests": [{"interval": "1m", "input_series": series, "promql_expr_test": [check]}]});
    let input = tempfile::NamedTempFile::new().unwrap();
    fs::write(&input, tests.to_string()).unwrap();
    let output = Command::new("promtool").args(["test", "rules"]).arg(input.path()).output().expect("promtool runs");
    assert!(output.status.success(), "{output:?}");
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
