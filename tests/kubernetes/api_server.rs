//! A real kube-apiserver with etcd, on loopback. No kubelet runs, so its pods are only records.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command};
use std::time::Duration;

use flamestore_tests::certificates::{TestCa, TestCertificate};
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::run::run;
use flamestore_tests::stores::process::Process;
use flamestore_tests::{Client, tools, until};
use serde_json::{Value, json};
use tempfile::TempDir;

const ADMIN_TOKEN: &str = "admin-token";
/// The namespace of the release, and the name of its service account.
const RELEASE: &str = "flamestore";

pub(super) struct ApiServer {
    /// `None` while it is stopped.
    process: Option<Child>,
    etcd: Process,
    _etcd_peer_port: ReservedPort,
    port: ReservedPort,
    ca: TestCa,
    certificate: TestCertificate,
    /// It is also the folder of the service account.
    dir: TempDir,
}

impl ApiServer {
    /// The service account of the chart has the rights that these values give it. Returns `None`, and marks the test as
    /// skipped, if a program is missing.
    pub(super) fn start(values: &[&str]) -> Option<ApiServer> {
        let has_all = ["etcd", "kube-apiserver", "helm"].iter().all(|name| tools::have(name, name, &["--help"]));
        if !has_all || !tools::have("go", "go", &["version"]) {
            return None;
        }
        let peer_port = ReservedPort::reserve();
        let etcd = Process::start(|address, dir| {
            let mut command = Command::new("etcd");
            command
                .args(["listen-client-urls", "advertise-client-urls"].map(|flag| format!("--{flag}=http://{address}")));
            let peer_flags = ["listen-peer-urls", "initial-advertise-peer-urls", "initial-cluster=default"];
            command.args(peer_flags.map(|flag| format!("--{flag}=http://{}", peer_port.addr())));
            command.arg("--unsafe-no-fsync").arg("--data-dir").arg(dir.path().join("data"));
            command
        });
        let ca = TestCa::new("kubernetes");
        let dir = tempfile::tempdir().unwrap();
        fs::write(dir.path().join("ca.crt"), &ca.pem).unwrap();
        fs::write(dir.path().join("admins"), format!("{ADMIN_TOKEN},admin,admin,system:masters\n")).unwrap();
        let mut server = ApiServer {
            process: None,
            etcd,
            _etcd_peer_port: peer_port,
            port: ReservedPort::reserve(),
            certificate: ca.server(),
            ca,
            dir,
        };
        server.start_again();
        for name in [RELEASE, "shop", "other"] {
            server.create("/api/v1/namespaces", &json!({"metadata": {"name": name}}));
        }
        server.install_rights(values);
        server.rotate_token();
        Some(server)
    }

    /// A watch from before the last change then gets 410.
    pub(super) fn start_again(&mut self) {
        let TestCertificate { cert_path, key_path, .. } = &self.certificate;
        let log = self.dir.path().join("log");
        let mut command = Command::new("kube-apiserver");
        command.args([
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.96.0.0/16",
            "--authorization-mode=RBAC",
            "--disable-admission-plugins=ServiceAccount",
            "--service-account-issuer=https://kubernetes.default.svc",
            &format!("--etcd-servers=http://{}", self.etcd.addr()),
            &format!("--secure-port={}", self.port.addr().port()),
        ]);
        command.arg("--tls-cert-file").arg(cert_path).arg("--tls-private-key-file").arg(key_path);
        command
            .arg("--service-account-key-file")
            .arg(cert_path)
            .arg("--service-account-signing-key-file")
            .arg(key_path);
        command.arg("--token-auth-file").arg(self.dir.path().join("admins"));
        self.process = Some(command.stderr(File::create(&log).unwrap()).spawn().unwrap());
        until("the API server", || self.admin().get("/readyz").map_err(|_| fs::read_to_string(&log).unwrap()));
    }

    pub(super) fn stop(&mut self) {
        if let Some(mut process) = self.process.take() {
            let _ = process.kill();
            let _ = process.wait();
        }
    }

    fn admin(&self) -> Client {
        self.ca.client(self.port.addr(), None).bearer(ADMIN_TOKEN)
    }

    pub(super) fn create(&self, path: &str, object: &Value) -> Value {
        let (status, text) = self.admin().post(path, "application/json", &[], object.to_string().as_bytes()).unwrap();
        assert_eq!(status, 201, "{path}: {text}");
        serde_json::from_str(&text).unwrap()
    }

    /// Creates an object of the chart. Unknown fields are errors.
    pub(super) fn apply(&self, object: &Value) {
        let version = object["apiVersion"].as_str().unwrap();
        let root = if version == "v1" { "api" } else { "apis" };
        let scope = object["metadata"]["namespace"].as_str().map(|name| format!("/namespaces/{name}"));
        let plural = match object["kind"].as_str().unwrap() {
            "Ingress" => "ingresses".to_owned(),
            "NetworkPolicy" => "networkpolicies".to_owned(),
            kind => format!("{}s", kind.to_lowercase()),
        };
        self.create(&format!("/{root}/{version}{}/{plural}?fieldValidation=Strict", scope.unwrap_or_default()), object);
    }

    pub(super) fn patch(&self, path: &str, change: &Value) {
        let (status, text) = self.admin().merge_patch(path, change).unwrap();
        assert_eq!(status, 200, "{path}: {text}");
    }

    pub(super) fn delete(&self, path: &str) {
        assert_eq!(self.admin().delete(path).unwrap().0, 200, "{path}");
    }

    fn install_rights(&self, values: &[&str]) {
        let mut helm = Command::new("helm");
        helm.args(["template", RELEASE, "--namespace", RELEASE, "--show-only", "templates/discovery.yaml"]);
        helm.arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("../helm/flamestore"));
        helm.args(["discovery.enabled=true"].iter().chain(values).flat_map(|value| ["--set", value]));
        for object in serde_saphyr::from_multiple::<Value>(&run(&mut helm, Duration::from_secs(120))).unwrap() {
            self.apply(&object);
        }
    }

    /// Replaces the token of the service account. The earlier one is no longer valid.
    pub(super) fn rotate_token(&self) {
        let accounts = format!("/api/v1/namespaces/{RELEASE}/serviceaccounts");
        self.admin().delete(&format!("{accounts}/{RELEASE}")).unwrap();
        self.create(&accounts, &json!({"metadata": {"name": RELEASE}}));
        let issued = self.create(&format!("{accounts}/{RELEASE}/token"), &json!({"spec": {}}));
        fs::write(self.dir.path().join("new"), issued["status"]["token"].as_str().unwrap()).unwrap();
        fs::rename(self.dir.path().join("new"), self.dir.path().join("token")).unwrap();
    }

    /// Returns the variables that a pod has.
    pub(super) fn environment(&self) -> [(&'static str, String); 2] {
        [
            ("KUBERNETES_SERVICE_HOST", "127.0.0.1".into()),
            ("KUBERNETES_SERVICE_PORT", self.port.addr().port().to_string()),
        ]
    }

    pub(super) fn discovery_flags(&self) -> Vec<String> {
        vec!["-discovery.enabled".into(), format!("-discovery.service-account-dir={}", self.dir.path().display())]
    }
}

impl Drop for ApiServer {
    fn drop(&mut self) {
        self.stop();
    }
}
