//! Tests what the chart renders for values as people write them.

use std::fs;
use std::path::Path;
use std::process::Command;

use serde_json::{Value, json};

use super::installations::decoded;
use super::{checkout, has, read};

const CHART: &str = "helm/flamestore";

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Rendered(pub(crate) Vec<Value>);

impl Rendered {
    fn of_chart(chart: &Path, values: &Value) -> Result<Rendered, String> {
        Rendered::with_args(chart, values, &[])
    }

    pub(crate) fn with_args(chart: &Path, values: &Value, args: &[&str]) -> Result<Rendered, String> {
        let file = tempfile::NamedTempFile::new().unwrap();
        fs::write(&file, values.to_string()).unwrap();
        let mut helm = Command::new("helm");
        let output =
            helm.args(["template", "flamestore"]).args(args).arg(chart).arg("--values").arg(file.path()).output();
        let output = output.expect("helm runs");
        if !output.status.success() {
            return Err(String::from_utf8_lossy(&output.stderr).into_owned());
        }
        let text = String::from_utf8(output.stdout).unwrap();
        Ok(Rendered(text.split("\n---").map(|object| serde_saphyr::from_str(object).unwrap()).collect()))
    }

    pub(super) fn of(values: &Value) -> Rendered {
        Rendered::of_chart(&checkout(CHART), values).unwrap_or_else(|why| panic!("{values}: {why}"))
    }

    fn single(pyroscope: &Value) -> Rendered {
        Rendered::of(&json!({"pyroscope": pyroscope}))
    }

    /// Renders a workload for each role. The bucket is set by a flag.
    fn roles(mut pyroscope: Value) -> Rendered {
        pyroscope["extraArgs"]["storage.backend"] = "s3".into();
        Rendered::of(&json!({"pyroscope": pyroscope, "architecture": {"microservices": {"enabled": true}}}))
    }

    pub(crate) fn all(&self, kind: &str) -> Vec<&Value> {
        self.0.iter().filter(|object| object["kind"] == kind).collect()
    }

    pub(crate) fn named(&self, kind: &str, name: &str) -> &Value {
        self.all(kind).into_iter().find(|object| object["metadata"]["name"] == name).expect(name)
    }

    /// Removes the tokens, which are random.
    fn without_tokens(mut self) -> Rendered {
        self.0.retain(|object| object["metadata"]["name"] != "flamestore-tokens");
        self
    }

    pub(crate) fn pod(&self, component: &str) -> &Value {
        let mut pods = self.0.iter().map(|object| &object["spec"]["template"]);
        pods.find(|pod| pod["metadata"]["labels"]["app.kubernetes.io/component"] == component).expect(component)
    }

    pub(crate) fn container(&self, component: &str) -> &Value {
        &self.pod(component)["spec"]["containers"][0]
    }

    pub(super) fn flag(&self, component: &str, name: &str) -> Vec<&str> {
        let args = self.container(component)["args"].as_array().unwrap();
        args.iter().filter_map(|arg| arg.as_str()?.strip_prefix(&format!("-{name}="))).collect()
    }
}

/// Returns the first example below a heading of the README of the chart.
pub(super) fn example(heading: &str) -> Value {
    let readme = read("helm/flamestore/README.md");
    let section = readme.split_once(&format!("## {heading}\n")).unwrap().1;
    serde_saphyr::from_str(section.split("```").nth(1).unwrap().trim_start_matches("yaml")).unwrap()
}

/// Replaces all values at a depth with null, except those that null removes.
fn nulls(values: &Value, depth: u32) -> Value {
    let Some(section) = values.as_object().filter(|_| depth > 0) else { return Value::Null };
    let removable = ["podSecurityContext", "securityContext", "resources", "maxUnavailable"];
    let kept = section.iter().filter(|(key, _)| !removable.contains(&key.as_str()));
    kept.map(|(key, value)| (key.clone(), nulls(value, depth - 1))).collect()
}

#[test]
#[ignore = "needs Helm"]
fn null_sections_get_their_defaults() {
    if !has("helm") {
        return;
    }
    let defaults = serde_saphyr::from_str(&read("helm/flamestore/values.yaml")).unwrap();
    let expected = Rendered::of(&json!({})).without_tokens();
    for depth in 1..=4 {
        assert_eq!(Rendered::of(&nulls(&defaults, depth)).without_tokens(), expected, "depth {depth}");
    }
    let configured = Rendered::single(&json!({"structuredConfig": {"server": null, "storage": null}}));
    assert_eq!(configured.container("all"), expected.container("all"));
}

#[test]
#[ignore = "needs Helm"]
fn errors_name_the_ambiguous_value() {
    if !has("helm") {
        return;
    }
    for (values, key) in
        [(json!({"components": {"ingester": null}}), "ingester"), (json!({"image": {"tag": 1.1}}), "tag")]
    {
        let error = Rendered::of_chart(&checkout(CHART), &json!({"pyroscope": values})).unwrap_err();
        assert!(error.contains(key) && error.contains("schema"), "{error}");
    }
}

#[test]
#[ignore = "needs Helm"]
fn numbers_and_booleans_become_their_text() {
    if !has("helm") {
        return;
    }
    let (given, text) =
        (json!({"a": 16_777_216, "b": 0.05, "c": true}), json!({"a": "16777216", "b": "0.05", "c": "true"}));
    let rendered = Rendered::single(&json!({
        "extraArgs": given, "extraEnvVars": given, "extraLabels": given, "podAnnotations": given, "nodeSelector": given,
        "image": {"tag": 20_261_225}, "structuredConfig": {"ingester": {"max_head_bytes": 16_777_216}},
    }));
    let (pod, container) = (rendered.pod("all"), rendered.container("all"));
    for (name, text) in text.as_object().unwrap() {
        assert_eq!(rendered.flag("all", name), [text.as_str().unwrap()]);
        assert!(container["env"].as_array().unwrap().contains(&json!({"name": name, "value": text})), "{container}");
        for strings in [&pod["metadata"]["labels"], &pod["metadata"]["annotations"], &pod["spec"]["nodeSelector"]] {
            assert_eq!(&strings[name], text);
        }
    }
    assert_eq!(container["image"], "flamestore:20261225");
    assert!(rendered.all("ConfigMap")[0]["data"]["config.yaml"].as_str().unwrap().contains(": 16777216\n"));
}

#[test]
#[ignore = "needs Helm"]
fn a_given_request_or_limit_replaces_the_defaults_of_its_resource() {
    if !has("helm") {
        return;
    }
    for (given, expected) in [
        (json!({}), json!({"requests": {"cpu": "100m", "memory": "256Mi"}, "limits": {"memory": "1Gi"}})),
        (json!({"requests": {"memory": "4Gi"}}), json!({"requests": {"cpu": "100m", "memory": "4Gi"}})),
        (json!({"limits": {"cpu": "50m", "memory": "128Mi"}}), json!({"limits": {"cpu": "50m", "memory": "128Mi"}})),
        (json!({"limits": null}), json!({"requests": {"cpu": "100m", "memory": "256Mi"}})),
    ] {
        assert_eq!(Rendered::single(&json!({"resources": given})).container("all")["resources"], expected);
        let roles = Rendered::roles(json!({"components": {"ingester": {"resources": given}}}));
        assert_eq!(roles.container("ingester")["resources"], expected);
    }
}

#[test]
#[ignore = "needs Helm"]
fn the_chart_is_a_dependency_of_an_umbrella_chart() {
    if !has("helm") {
        return;
    }
    let umbrella = tempfile::tempdir().unwrap();
    let dependency = json!({"name": "flamestore", "version": "*", "condition": "flamestore.enabled"});
    let chart = json!({"apiVersion": "v2", "name": "umbrella", "version": "1.0.0", "dependencies": [dependency]});
    fs::write(umbrella.path().join("Chart.yaml"), chart.to_string()).unwrap();
    let mut package = Command::new("helm");
    package.arg("package").arg(checkout(CHART)).arg("--destination").arg(umbrella.path().join("charts"));
    assert!(package.output().unwrap().status.success());
    let values = json!({"global": {"region": "eu"}, "flamestore": {"enabled": true, "ingress": null}});
    let rendered = Rendered::of_chart(umbrella.path(), &values).unwrap();
    assert_eq!(rendered.without_tokens(), Rendered::of(&json!({})).without_tokens());
}

#[test]
#[ignore = "needs Helm"]
fn a_role_has_its_own_image_and_network() {
    if !has("helm") {
        return;
    }
    let rendered = Rendered::roles(json!({"components": {"querier": {"image": {"tag": "next"}, "hostNetwork": true}}}));
    assert_eq!(rendered.container("querier")["image"], "flamestore:next");
    assert_ne!(rendered.container("ingester")["image"], "flamestore:next");
    assert_eq!(rendered.pod("querier")["spec"]["hostNetwork"], true);
    assert_eq!(rendered.pod("querier")["spec"]["dnsPolicy"], "ClusterFirstWithHostNet");
}

#[test]
#[ignore = "needs Helm"]
fn probes_follow_a_path_prefix_in_the_flags() {
    if !has("helm") {
        return;
    }
    let rendered = Rendered::single(&json!({"extraArgs": {"server.path-prefix": "/profiles/"}}));
    assert_eq!(rendered.container("all")["readinessProbe"]["httpGet"]["path"], "/profiles/ready");
}

#[test]
#[ignore = "needs Helm"]
fn the_shutdown_timeout_follows_the_grace_period_unless_it_is_set() {
    if !has("helm") {
        return;
    }
    let flag = "server.graceful-shutdown-timeout";
    for (values, expected) in [
        (json!({}), &["585s"][..]),
        (json!({"components": {"ingester": {"terminationGracePeriodSeconds": 5}}}), &["1s"]),
        (json!({"structuredConfig": {"shutdown_delay": "1m30s"}}), &["500s"]),
        (json!({"extraArgs": {flag: "1m"}}), &["1m"]),
        (json!({"structuredConfig": {"server": {"graceful_shutdown_timeout": "1m"}}}), &[]),
    ] {
        assert_eq!(Rendered::roles(values).flag("ingester", flag), expected);
    }
}

#[test]
#[ignore = "needs Helm"]
fn autoscaling_applies_to_a_stateful_role_only_if_it_is_named() {
    if !has("helm") {
        return;
    }
    let enabled = json!({"autoscaling": {"enabled": true}});
    let named = Rendered::roles(json!({"components": {"ingester": enabled}}));
    let policies = &named.all("HorizontalPodAutoscaler")[0]["spec"]["behavior"]["scaleDown"]["policies"];
    assert_eq!(*policies, json!([{"type": "Pods", "value": 1, "periodSeconds": 600}]));
    let all = Rendered::roles(enabled);
    let scaled: Vec<&Value> = all.all("HorizontalPodAutoscaler").iter().map(|o| &o["metadata"]["name"]).collect();
    assert_eq!(scaled, ["flamestore-distributor", "flamestore-querier", "flamestore-query-frontend"]);
}

#[test]
#[ignore = "needs Helm"]
fn only_several_replicas_join_a_cluster() {
    if !has("helm") {
        return;
    }
    for (replicas, joins) in [(1, &[][..]), (2, &["dns+flamestore-memberlist."])] {
        let rendered = Rendered::single(&json!({"replicaCount": replicas, "extraArgs": {"storage.backend": "gcs"}}));
        let flags = rendered.flag("all", "memberlist.join");
        assert_eq!(flags.iter().filter_map(|name| name.split_inclusive('.').next()).collect::<Vec<_>>(), joins);
    }
}

#[test]
#[ignore = "needs Helm"]
fn extra_ports_are_in_the_service_and_the_network_policy() {
    if !has("helm") {
        return;
    }
    let mut values = example("Ingress and ports");
    values["pyroscope"]["service"]["extraPorts"].as_array_mut().unwrap().push(json!({"name": "otlp", "port": 4317}));
    let rendered = Rendered::of(&values);
    assert_eq!(
        rendered.all("Service")[0]["spec"]["ports"][1],
        json!({"name": "proxy", "port": 443, "targetPort": 8443})
    );
    let rules = &rendered.all("NetworkPolicy")[0]["spec"]["ingress"];
    assert_eq!(rules[2], json!({"ports": [{"port": 8443, "protocol": "TCP"}]}));
    assert_eq!(
        rules[3],
        json!({"ports": [{"port": 4317, "protocol": "TCP"}], "from": values["networkPolicy"]["from"]})
    );
}

#[test]
#[ignore = "needs Helm"]
fn the_values_for_openshift_leave_no_user_id() {
    if !has("helm") {
        return;
    }
    let rendered = Rendered::of(&example("OpenShift"));
    assert_eq!(rendered.pod("all")["spec"]["securityContext"]["runAsNonRoot"], true);
    assert!(!format!("{rendered:?}").contains("10001"));
}

/// Returns the data source, and its headers as Grafana reads them: up to the first missing number.
pub(super) fn data_source(rendered: &Rendered) -> (Value, Vec<String>) {
    let object = rendered.0.iter().find(|object| object["metadata"]["name"] == "flamestore-datasource").unwrap();
    let stored = object["data"].as_object().unwrap().values().next().unwrap().as_str().unwrap();
    let text = if object["kind"] == "Secret" { decoded(stored) } else { stored.to_owned() };
    let file: Value = serde_saphyr::from_str(&text).unwrap();
    let source = &file["datasources"][0];
    let header = |number: usize| {
        let name = source["jsonData"][format!("httpHeaderName{number}")].as_str()?;
        Some(format!("{name}: {}", source["secureJsonData"][format!("httpHeaderValue{number}")].as_str()?))
    };
    (source.clone(), (1..10).map_while(header).collect())
}

#[test]
#[ignore = "needs Helm"]
fn the_data_source_numbers_its_headers_without_a_gap() {
    if !has("helm") {
        return;
    }
    let tenant = "X-Scope-OrgID: anonymous";
    for (has_tenants, timeout, expected) in [
        (false, None, vec![]),
        (true, None, vec![tenant]),
        (false, Some(3), vec!["Connect-Timeout-Ms: 1000"]),
        (true, Some(3600), vec![tenant, "Connect-Timeout-Ms: 3598000"]),
    ] {
        let (source, headers) = data_source(&Rendered::of(&json!({
            "dataSource": {"enabled": true, "timeout": timeout},
            "pyroscope": {"structuredConfig": {"multitenancy_enabled": has_tenants}},
        })));
        assert_eq!(headers, expected);
        assert_eq!(source["jsonData"]["timeout"].as_i64(), timeout);
    }
    let error = Rendered::of_chart(&checkout(CHART), &json!({"dataSource": {"timeout": 2}})).unwrap_err();
    assert!(error.contains("timeout"), "{error}");
}

/// Returns the protocol of each port by its name, after checking that all Services agree on it.
fn protocols(mut values: Value, args: &[&str]) -> Value {
    values["architecture"] = json!({"deployUnifiedServices": true});
    let rendered = Rendered::with_args(&checkout(CHART), &values, args).unwrap();
    let mut found = serde_json::Map::new();
    for service in rendered.all("Service") {
        for port in service["spec"]["ports"].as_array().unwrap() {
            let known = found.entry(port["name"].as_str().unwrap()).or_insert_with(|| port["appProtocol"].clone());
            assert_eq!(*known, port["appProtocol"], "{service}");
        }
    }
    Value::Object(found)
}

#[test]
#[ignore = "needs Helm"]
fn services_declare_the_protocols_of_their_ports() {
    if !has("helm") {
        return;
    }
    let (istio, no_mesh): (&[&str], &[&str]) = (&["--api-versions=networking.istio.io/v1"], &[]);
    let tls = |public: &str| json!({"enabled": true, "public": public});
    for (values, args, public) in [
        (json!({}), istio, None),
        (json!({"tls": tls("disabled")}), istio, None),
        (json!({"tls": tls("require")}), no_mesh, Some("https")),
        (json!({"tls": tls("accept")}), istio, Some("tcp")),
        (json!({"tls": tls("accept")}), no_mesh, None),
        (json!({"tls": tls("accept"), "ingress": {"enabled": true}}), istio, None),
    ] {
        let expected = json!({"http2": public, "grpc": "tcp", "memberlist": "tcp"});
        assert_eq!(protocols(values.clone(), args), expected, "{values}");
    }
}

#[test]
#[ignore = "needs Helm"]
fn values_replace_or_remove_the_protocols_of_ports() {
    if !has("helm") {
        return;
    }
    for (given, expected) in [("tls", Some("tls")), ("", None)] {
        let port = json!({"appProtocol": given});
        let values =
            json!({"tls": {"enabled": true}, "pyroscope": {"service": port, "grpc": port, "memberlist": port}});
        assert_eq!(protocols(values, &[]), json!({"http2": expected, "grpc": expected, "memberlist": expected}));
    }
}
