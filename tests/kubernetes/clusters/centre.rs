//! The processes of the centre, started from the files that the chart renders for the guide.

use std::fs;
use std::path::Path;

use flamestore_tests::Client;
use flamestore_tests::history::FLAGS;
use flamestore_tests::member::{Member, shared_directory};
use serde_json::{Value, json};
use tempfile::TempDir;

use crate::deploy::installations::decoded;
use crate::deploy::values::Rendered;
use crate::docs::snippet;

pub(super) const GUIDE: &str = "docs/operations/several-clusters.md";
/// The first one that a path starts with counts.
const MOUNTS: [&str; 3] = ["/etc/flamestore-auth", "/etc/flamestore", "/etc/pyroscope/overrides"];
/// The harness chooses the ports and the peers.
const REPLACED_FLAGS: [&str; 4] = ["-target=", "-listen-port=", "-memberlist.", "-ingester.availability-zone="];
const TEST_FLAGS: [&str; 5] = [
    "-storage.backend=filesystem",
    "-retention-period=0",
    "-validation.reject-newer-than=0",
    "-runtime-config.reload-period=1s",
    "-regressions.evaluation-interval=1s",
];

/// Returns the values below a heading of the guide.
pub(super) fn values(heading: &str) -> Value {
    serde_saphyr::from_str(&snippet(GUIDE, heading)).unwrap()
}

/// Returns the values of the centre, with a workload for each role.
pub(super) fn centre_values() -> Value {
    let mut values = values("Install the centre");
    values["architecture"] = json!({"microservices": {"enabled": true}});
    let config = &mut values["pyroscope"]["structuredConfig"];
    config["storage"] = json!({"backend": "s3"});
    config["regressions"]["alertmanager_urls"] = json!([]);
    values
}

pub(super) fn render(namespace: &str, values: &Value) -> Rendered {
    let chart = Path::new(env!("CARGO_MANIFEST_DIR")).join("../helm/flamestore");
    Rendered::with_args(&chart, values, &["--namespace", namespace]).unwrap()
}

pub(super) fn token(credential: &str) -> String {
    format!("{credential}-0123456789abcdef0123456789abcdef")
}

pub(super) struct Centre {
    pub(super) members: Vec<Member>,
    pub(super) rendered: Rendered,
    /// It has the files of all volumes.
    dir: TempDir,
}

impl Centre {
    /// Starts all roles but the query-frontend, whose search for regressions must not begin before a history is pushed.
    pub(super) fn start(values: &Value) -> Centre {
        let mut centre =
            Centre { members: Vec::new(), rendered: render("centre", values), dir: tempfile::tempdir().unwrap() };
        for name in ["writer", "grafana", "monitor", "admin", "cluster"] {
            centre.write(name, &token(name));
        }
        let credentials = &centre.rendered.named("Secret", "flamestore-auth-file")["data"]["credentials.yaml"];
        centre.write("credentials.yaml", &decoded(credentials.as_str().unwrap()));
        centre.mount(&centre.rendered);
        for role in ["store-gateway", "ingester", "querier", "compactor", "distributor"] {
            centre.start_role(role);
        }
        centre
    }

    pub(super) fn start_role(&mut self, role: &str) {
        let args = self.rendered.container(role)["args"].as_array().unwrap().iter().map(|arg| arg.as_str().unwrap());
        let folder = self.dir.path().to_str().unwrap();
        let mut flags = Vec::new();
        for arg in args.filter(|arg| !REPLACED_FLAGS.iter().any(|part| arg.contains(part))) {
            flags.push(MOUNTS.iter().fold(arg.to_owned(), |arg, mount| arg.replace(mount, folder)));
        }
        flags.extend(TEST_FLAGS.iter().chain(&FLAGS).map(|flag| (*flag).to_owned()));
        flags.extend(shared_directory(&self.dir.path().join("bucket")));
        let member = Member::start_with(role, role, &flags, &[], &self.members);
        self.members.push(member);
    }

    /// Writes the files of the ConfigMaps, as a kubelet does after an upgrade.
    pub(super) fn mount(&self, rendered: &Rendered) {
        for name in ["flamestore-config", "flamestore-overrides"] {
            for (key, text) in rendered.named("ConfigMap", name)["data"].as_object().unwrap() {
                self.write(key, text.as_str().unwrap());
            }
        }
    }

    pub(super) fn write(&self, name: &str, text: &str) {
        fs::write(self.dir.path().join("new"), text).unwrap();
        fs::rename(self.dir.path().join("new"), self.dir.path().join(name)).unwrap();
    }

    pub(super) fn client(&self, role: &str, credential: &str) -> Client {
        self.members.iter().find(|member| member.name == role).expect(role).server.client().bearer(&token(credential))
    }

    pub(super) fn reader(&self, tenant: &str) -> Client {
        self.client("query-frontend", "grafana").tenant(tenant)
    }
}
