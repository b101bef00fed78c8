//! A server with the files that the chart renders from the values of the guide.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use base64::prelude::{BASE64_STANDARD, Engine};
use flamestore_tests::gitea::Gitea;
use flamestore_tests::history::FLAGS;
use flamestore_tests::run::run;
use flamestore_tests::{Client, Server};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::docs::{replaced, snippet};
use crate::kubernetes::api_server::ApiServer;
use crate::security::login::browser::CALLBACK;

/// The credential `narrow` lacks the tenants of the teams.
const MORE_VALUES: &str = "
discovery: { interval: 1s }
ebpf: { enabled: true }
auth: { credentials: [{ name: narrow, roles: [writer], tenants: [platform], secrets: [{ file: narrow }] }] }
pyroscope: { structuredConfig: { server: { http_path_prefix: /pre } } }
";

pub(super) struct Installation {
    pub(super) server: Server,
    /// The configuration of the eBPF profiler.
    collector: Value,
    dir: TempDir,
}

fn token(credential: &str) -> String {
    format!("{credential}-0123456789abcdef0123456789abcdef")
}

fn render(dir: &Path, gitea: &Gitea, client_id: &str) -> Vec<Value> {
    let own_names: [(&str, &str); 6] = [
        ("profiles.example.org", "profiles.example"),
        ("https://login.example.org", &gitea.url()),
        ("https://git.example.org", &gitea.url()),
        ("git.example.org", &format!("'{}'", gitea.host())),
        ("client_id: flamestore", &format!("client_id: {client_id}")),
        ("/etc/flamestore-auth", dir.to_str().unwrap()),
    ];
    fs::write(dir.join("teams.yaml"), replaced(&snippet("docs/operations/teams.md", "Teams"), &own_names)).unwrap();
    fs::write(dir.join("more.yaml"), MORE_VALUES).unwrap();
    let mut helm = Command::new("helm");
    helm.args(["template", "flamestore", concat!(env!("CARGO_MANIFEST_DIR"), "/../helm/flamestore")]);
    helm.args(["--values=teams.yaml", "--values=more.yaml"]).current_dir(dir);
    serde_saphyr::from_multiple(&run(&mut helm, Duration::from_secs(120))).unwrap()
}

/// Returns a file of a ConfigMap or a Secret.
fn file(objects: &[Value], name: &str, key: &str) -> String {
    let object = objects.iter().find(|it| it["metadata"]["name"] == name && it["data"].is_object()).expect(name);
    let text = object["data"][key].as_str().expect(key);
    if object["kind"] == "Secret" {
        String::from_utf8(BASE64_STANDARD.decode(text).unwrap()).unwrap()
    } else {
        text.to_owned()
    }
}

impl Installation {
    pub(super) fn start(api: &ApiServer, gitea: &Gitea) -> Installation {
        let request = json!({"name": "Flamestore", "redirect_uris": [CALLBACK], "confidential_client": true});
        let application = gitea.post("/user/applications/oauth2", &request);
        let dir = tempfile::tempdir().unwrap();
        let write = |name: &str, text: &str| fs::write(dir.path().join(name), text).unwrap();
        write("oidc-client", application["client_secret"].as_str().unwrap());
        write("git-token", &gitea.token());
        for name in ["writer", "grafana", "monitor", "admin", "narrow"] {
            write(name, &token(name));
        }

        let objects = render(dir.path(), gitea, application["client_id"].as_str().unwrap());
        let mut flags = api.discovery_flags();
        let mut files = BTreeMap::<&str, Vec<String>>::new();
        for (flag, object, key) in [
            ("config", "flamestore-config", "config.yaml"),
            ("runtime-config", "flamestore-overrides", "overrides.yaml"),
            ("runtime-config", "flamestore-overrides", "tenants.yaml"),
            ("auth", "flamestore-auth-file", "credentials.yaml"),
        ] {
            write(key, &file(&objects, object, key));
            files.entry(flag).or_default().push(dir.path().join(key).display().to_string());
        }
        flags.extend(files.iter().map(|(flag, paths)| format!("-{flag}.file={}", paths.join(","))));
        flags.push("-runtime-config.reload-period=1s".into());
        let workload = objects.iter().find(|it| it["kind"] == "StatefulSet").unwrap();
        let args = workload["spec"]["template"]["spec"]["containers"][0]["args"].as_array().unwrap();
        let external_url = args.iter().filter_map(Value::as_str).find(|arg| arg.starts_with("-api.external-url="));
        let all_flags = Vec::from_iter(flags.iter().map(String::as_str).chain(FLAGS).chain(external_url));
        let environment = api.environment();
        let server =
            Server::start_with(&all_flags, &environment.each_ref().map(|(name, value)| (*name, value.as_str())));
        let collector = serde_saphyr::from_str(&file(&objects, "flamestore-ebpf", "config.yaml")).unwrap();
        Installation { server, collector, dir }
    }

    pub(super) fn reload_mapping(&self, text: &str) {
        fs::write(self.dir.path().join("new"), text).unwrap();
        fs::rename(self.dir.path().join("new"), self.dir.path().join("tenants.yaml")).unwrap();
    }

    pub(super) fn url(&self) -> String {
        format!("http://{}/pre", self.server.http())
    }

    pub(super) fn client(&self, credential: &str) -> Client {
        Client::new(&self.url()).bearer(&token(credential))
    }

    /// Returns a client with the headers of the eBPF profiler.
    pub(super) fn profiler(&self, credential: &str) -> Client {
        let mut client = Client::new(&self.url());
        for (name, value) in self.collector["exporters"]["otlp_http"]["headers"].as_object().unwrap() {
            client = client.with_header(name, value.as_str().unwrap());
        }
        client.bearer(&token(credential))
    }
}
