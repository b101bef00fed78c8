//! A mock of the Kubernetes API, for the parts of the chart that read the cluster.

use std::collections::HashMap;
use std::fs;

use axum::http::{StatusCode, Uri};
use axum::{Json, Router};
use serde_json::{Value, json};
use tempfile::NamedTempFile;
use tokio::runtime::Runtime;

use super::values::Rendered;

/// Returns the responses of the API by path: the discovery of the chart's kinds, and the installed objects.
fn api_paths(installed: &Rendered, storage_classes: &Value) -> HashMap<String, Value> {
    let groups = [("apps", "StatefulSet"), ("policy", "PodDisruptionBudget"), ("networking.k8s.io", "NetworkPolicy")];
    let names = groups.iter().map(|(name, _)| *name).chain(["storage.k8s.io"]);
    let discovery: Vec<Value> = names
        .map(|name| json!({"name": name, "versions": [{"groupVersion": format!("{name}/v1"), "version": "v1"}]}))
        .collect();
    let storage = json!({"resources": [{"name": "storageclasses", "kind": "StorageClass", "namespaced": false}]});
    let mut paths = HashMap::from([
        ("/version".to_owned(), json!({"major": "1", "minor": "34", "gitVersion": "v1.34.0"})),
        ("/api".to_owned(), json!({"versions": ["v1"]})),
        ("/apis".to_owned(), json!({"groups": discovery})),
        ("/apis/storage.k8s.io/v1".to_owned(), storage),
        ("/apis/storage.k8s.io/v1/storageclasses".to_owned(), storage_classes.clone()),
    ]);
    let core = ["Secret", "ConfigMap", "Service", "ServiceAccount", "Pod"].map(|kind| ("/api/v1".to_owned(), kind));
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

/// Serves until it is dropped.
pub(super) struct MockApi {
    _runtime: Runtime,
    kubeconfig: NamedTempFile,
}

impl MockApi {
    /// Serves the objects of a release, and a list of storage classes. If that is null, it is forbidden.
    pub(super) fn start(installed: &Rendered, storage_classes: &Value) -> MockApi {
        let paths = api_paths(installed, storage_classes);
        let runtime = Runtime::new().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let server = format!("http://{}", listener.local_addr().unwrap());
        let config = json!({
            "clusters": [{"name": "test", "cluster": {"server": server}}],
            "contexts": [{"name": "test", "context": {"cluster": "test"}}],
            "current-context": "test",
        });
        let api = move |uri: Uri| {
            std::future::ready(match paths.get(uri.path()) {
                None => Err(StatusCode::NOT_FOUND),
                Some(Value::Null) => Err(StatusCode::FORBIDDEN),
                Some(object) => Ok(Json(object.clone())),
            })
        };
        runtime.spawn(axum::serve(listener, Router::new().fallback(api)).into_future());
        let kubeconfig = NamedTempFile::new().unwrap();
        fs::write(&kubeconfig, config.to_string()).unwrap();
        MockApi { _runtime: runtime, kubeconfig }
    }

    /// Returns the arguments with which Helm reads this API, and changes nothing.
    pub(super) fn args(&self) -> [&str; 4] {
        ["--dry-run=server", "--disable-openapi-validation", "--kubeconfig", self.kubeconfig.path().to_str().unwrap()]
    }
}
