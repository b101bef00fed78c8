//! Tests how the values decide whether a release has credentials, and that the clients of the chart get theirs.

use serde_json::{Value, json};

use super::installations::decoded;
use super::values::{Rendered, data_source};
use super::{checkout, has};

/// Returns the names of the flags that decide about access.
fn access_flags(values: &Value) -> Vec<&'static str> {
    let rendered = Rendered::of(values);
    let mut names = vec!["auth.file", "cluster.secret-file", "auth.open"];
    names.retain(|name| !rendered.flag("all", name).is_empty());
    names
}

#[test]
#[ignore = "needs Helm"]
fn a_release_is_open_only_on_request() {
    if !has("helm") {
        return;
    }
    let closed: &[&str] = &["auth.file", "cluster.secret-file"];
    let server = |auth: Value| json!({"pyroscope": {"structuredConfig": {"auth": auth}}});
    for (values, expected) in [
        (json!({}), closed),
        (json!({"auth": null}), closed),
        (json!({"auth": {"enabled": true, "open": true}}), closed),
        (json!({"auth": {"cluster": "accept"}}), closed),
        (json!({"auth": {"cluster": "disabled"}}), &["auth.file", "auth.open"]),
        (json!({"auth": {"open": true}}), &["auth.open"]),
        (json!({"auth": {"enabled": false}}), &["auth.open"]),
        (server(json!({"open": true})), &["auth.open"]),
        (server(json!({"file": "/mine"})), &[]),
    ] {
        assert_eq!(access_flags(&values), expected, "{values}");
    }
    let neither = json!({"auth": {"enabled": false, "open": false}});
    let error = Rendered::with_args(&checkout("helm/flamestore"), &neither, &[]).unwrap_err();
    assert!(error.contains("Choose one"), "{error}");
}

#[test]
#[ignore = "needs Helm"]
fn several_pods_with_an_own_credentials_file_need_a_secret_or_auth_open() {
    if !has("helm") {
        return;
    }
    let flags = json!({"storage.backend": "s3", "auth.file": "/mine"});
    let values = json!({"pyroscope": {"replicaCount": 2, "extraArgs": flags}});
    let error = Rendered::with_args(&checkout("helm/flamestore"), &values, &[]).unwrap_err();
    assert!(error.contains("need cluster.secret_file too"), "{error}");
    let mut with_secret = values.clone();
    with_secret["pyroscope"]["extraArgs"]["cluster.secret-file"] = "/secret".into();
    assert_eq!(access_flags(&with_secret), ["auth.file", "cluster.secret-file"]);
    let mut open = values;
    open["auth"] = json!({"open": true});
    assert_eq!(access_flags(&open), ["auth.file", "auth.open"]);
}

#[test]
#[ignore = "needs Helm"]
fn the_data_source_has_the_token_that_the_chart_creates() {
    if !has("helm") {
        return;
    }
    let render = |auth: Value| Rendered::of(&json!({"dataSource": {"enabled": true}, "auth": auth}));
    let password = |rendered: &Rendered| data_source(rendered).0["secureJsonData"]["basicAuthPassword"].clone();
    let closed = render(json!({}));
    let tokens = closed.named("Secret", "flamestore-tokens");
    let token = decoded(tokens["data"]["grafana"].as_str().unwrap());
    assert_eq!(password(&closed), token);
    assert!(!json!(closed.all("ConfigMap")).to_string().contains(&token));
    assert_eq!(password(&render(json!({"existingSecret": "mine"}))), "$FLAMESTORE_TOKEN");
    assert_eq!(password(&render(json!({"open": true}))), Value::Null);

    // Another rendering without the cluster has other tokens, which Kubernetes must refuse.
    assert_eq!(tokens["immutable"], true);
    assert_eq!(closed.named("Secret", "flamestore-datasource")["immutable"], true);
}

#[test]
#[ignore = "needs Helm"]
fn the_ebpf_profiler_and_the_test_pod_have_a_token_and_name_no_other_tenant() {
    if !has("helm") {
        return;
    }
    let rendered = Rendered::of(&json!({"ebpf": {"enabled": true}}));
    let text = rendered.named("ConfigMap", "flamestore-ebpf")["data"]["config.yaml"].as_str().unwrap();
    let collector: Value = serde_saphyr::from_str(text).unwrap();
    let headers = json!({"Authorization": "Bearer ${env:FLAMESTORE_TOKEN}", "X-Scope-OrgID": "anonymous"});
    assert_eq!(collector["exporters"]["otlp_http"]["headers"], headers);
    let secret = json!({"secretKeyRef": {"name": "flamestore-tokens", "key": "writer"}});
    let profiler = &rendered.all("DaemonSet")[0]["spec"]["template"]["spec"]["containers"][0];
    for container in [profiler, &rendered.all("Pod")[0]["spec"]["initContainers"][0]] {
        let variables = container["env"].as_array().unwrap();
        assert!(variables.contains(&json!({"name": "FLAMESTORE_TOKEN", "valueFrom": secret})), "{container}");
        assert!(variables.iter().all(|variable| variable["name"] != "FLAMESTORE_TENANT"), "{container}");
    }
}
