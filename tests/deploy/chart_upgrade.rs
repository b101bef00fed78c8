//! Tests the parts of the chart that read the installed release. A mock of the Kubernetes API serves its objects.

use std::collections::HashMap;
use std::fs;

use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use serde_json::{Value, json};

use super::values::Rendered;
use super::{checkout, has};

/// Returns the responses of the API by path: the discovery of the chart's kinds, and the installed objects.
fn api_paths(installed: &Rendered) -> HashMap<String, Value> {
    let groups = [("apps", "StatefulSet"), ("policy", "PodDisruptionBudget"), ("networking.k8s.io", "NetworkPolicy")];
    let discovery = groups
        .map(|(name, _)| json!({"name": name, "versions": [{"groupVersion": format!("{name}/v1"), "version": "v1"}]}));
    let mut paths = HashMap::from([
        ("/version".to_owned(), json!({"major": "1", "minor": "34", "gitVersion": "v1.34.0"})),
        ("/api".to_owned(), json!({"versions": ["v1"]})),
        ("/apis".to_owned(), json!({"groups": discovery})),
    ]);
    let core = ["Secret", "ConfigMap", "Service", "ServiceAccount"].map(|kind| ("/api/v1".to_owned(), kind));
    for (root, kind) in core.into_iter().chain(groups.map(|(name, kind)| (format!("/apis/{name}/v1"), kind))) {
        let resource = format!("{}s", kind.to_lowercase());
        for object in installed.all(kind) {
            let name = object["metadata"]["name"].as_str().unwrap();
            paths.insert(format!("{root}/namespaces/default/{resource}/{name}"), object.clone());
        }
        let list = paths.entry(root).or_insert_with(|| json!({"resources": []}));
        list["resources"].as_array_mut().unwrap().push(json!({"name": resource, "kind": kind, "namespaced": true}));
    }
    paths
}

/// Renders the upgrade of a release.
fn upgrade(installed: &Rendered, values: &Value) -> Result<Rendered, String> {
    let paths = api_paths(installed);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
    let config = json!({
        "clusters": [{"name": "test", "cluster": {"server": format!("http://{}", listener.local_addr().unwrap())}}],
        "contexts": [{"name": "test", "context": {"cluster": "test"}}],
        "current-context": "test",
    });
    let api = move |uri: Uri| std::future::ready(paths.get(uri.path()).cloned().map(Json).ok_or(StatusCode::NOT_FOUND));
    runtime.spawn(axum::serve(listener, Router::new().fallback(api)).into_future());
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, config.to_string()).unwrap();
    let args = [
        "--is-upgrade",
        "--dry-run=server",
        "--disable-openapi-validation",
        "--kubeconfig",
        file.path().to_str().unwrap(),
    ];
    Rendered::with_args(&checkout("helm/flamestore"), values, &args)
}

#[test]
#[ignore = "needs Helm"]
fn an_upgrade_creates_tokens_once() {
    if !has("helm") {
        return;
    }
    let values = json!({"auth": {"enabled": true}});
    let first = upgrade(&Rendered::of(&json!({})), &values).unwrap();
    assert_ne!(first.all("Secret"), Rendered::of(&values).all("Secret"));
    assert_eq!(upgrade(&first, &values).unwrap().all("Secret"), first.all("Secret"));
}

#[test]
#[ignore = "needs Helm"]
fn a_running_cluster_changes_its_protection_by_one_stage() {
    if !has("helm") {
        return;
    }
    for section in ["auth", "tls"] {
        let values = |stage: &str| {
            let pods = json!({"replicaCount": 2, "extraArgs": {"storage.backend": "s3"}});
            json!({"pyroscope": pods, section: {"enabled": true, "existingSecret": "mine", "cluster": stage}})
        };
        let open = Rendered::of(&json!({"pyroscope": values("disabled")["pyroscope"]}));
        let protected = Rendered::of(&values("require"));
        for (installed, next, skipped) in [(&open, "accept", "send"), (&protected, "send", "disabled")] {
            upgrade(installed, &values(next)).unwrap();
            let mut skipping = values(skipped);
            let error = upgrade(installed, &skipping).unwrap_err();
            assert!(error.contains(&format!("upgrade with {section}.cluster={next} first")), "{error}");
            skipping["allowClusterSplit"] = true.into();
            upgrade(installed, &skipping).unwrap();
        }
    }
}
