//! Tests real clients over TLS with a private CA. Each is refused without a credential, and accepted with one.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::CPU;
use flamestore_tests::programs::{built, isolated};
use flamestore_tests::run::run;
use flamestore_tests::secured::{Secured, refusals, token};
use flamestore_tests::{Client, tools, until};
use serde_json::{Value, json};
use tempfile::NamedTempFile;

use super::{RUN_LIMIT, golang, java, node, otlp, python, rust};
use crate::docs::{replaced, snippet};

/// A workload with an SDK that trusts the CA.
struct Sdk {
    command: Command,
    service: &'static str,
    profile_type: &'static str,
    /// The environment variables with the credential.
    credential: Vec<(&'static str, String)>,
}

/// A running workload. Dropping it kills the process.
struct Running {
    child: Child,
    output: NamedTempFile,
}

impl Running {
    fn start(command: &mut Command) -> Running {
        let output = NamedTempFile::new().expect("a file");
        let handle = || output.as_file().try_clone().expect("a handle of the file");
        let child = command.stdin(Stdio::null()).stdout(handle()).stderr(handle()).spawn().expect("the client starts");
        Running { child, output }
    }

    fn output(&self) -> String {
        fs::read_to_string(self.output.path()).unwrap_or_default()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the SDKs with the settings of the manual, or `None` if a tool is missing. They keep their files in `dir`.
fn sdks(url: &str, ca: &Path, dir: &Path) -> Option<[Sdk; 5]> {
    let basic =
        vec![("PYROSCOPE_BASIC_AUTH_USER", "writer".into()), ("PYROSCOPE_BASIC_AUTH_PASSWORD", token("writer"))];
    let sdk = |mut command: Command, service, (variable, value): (&str, &Path)| {
        command.env(variable, value);
        Sdk { command, service, profile_type: CPU, credential: basic.clone() }
    };
    let java = java::workload(url)?;
    let store = dir.join("trust.p12");
    let mut keytool = Command::new("keytool");
    keytool.args(["-importcert", "-noprompt", "-alias", "flamestore", "-storepass", "changeit"]);
    run(keytool.arg("-file").arg(ca).arg("-keystore").arg(&store), RUN_LIMIT);
    let options = format!(
        "-Djavax.net.ssl.trustStore={} -Djavax.net.ssl.trustStorePassword=changeit -Djava.io.tmpdir={}",
        store.display(),
        dir.display()
    );
    Some([
        sdk(golang::workload(url)?, "compat.golang", ("SSL_CERT_FILE", ca)),
        sdk(python::workload(url)?, "compat.python", ("SSL_CERT_FILE", ca)),
        sdk(rust::workload(url)?, "compat.rust", ("SSL_CERT_FILE", ca)),
        sdk(java, "compat.java", ("JAVA_TOOL_OPTIONS", Path::new(&options))),
        Sdk {
            profile_type: "wall:cpu:nanoseconds:wall:nanoseconds",
            credential: vec![("PYROSCOPE_AUTH_TOKEN", token("writer"))],
            ..sdk(node::workload(url)?, "compat.nodejs", ("NODE_EXTRA_CA_CERTS", ca))
        },
    ])
}

fn reader(secured: &Secured) -> Client {
    secured.client(secured.frontend(), "reader")
}

fn assert_nothing_is_stored(secured: &Secured) {
    let now = SystemClock::default().now_millis();
    let request = json!({ "name": "service_name", "start": now - 3_600_000, "end": now + 60_000 });
    assert_eq!(reader(secured).call("querier.v1.QuerierService/LabelValues", &request), json!({}));
}

/// Waits until the distributor has refused this many requests in total. `details` explains a timeout.
fn wait_for_refusals(secured: &Secured, count: u64, details: impl Fn() -> String) {
    until("a refusal", || (refusals(secured.distributor()) >= count).then_some(()).ok_or_else(&details));
}

fn check_sdks(secured: &Secured) {
    let url = format!("https://{}", secured.distributor().http());
    let dir = tempfile::tempdir().expect("a directory");
    let Some(mut sdks) = sdks(&url, &secured.ca.path, dir.path()) else { return };
    // They run one at a time, because the metric does not name the client.
    for sdk in &mut sdks {
        let before = refusals(secured.distributor());
        let running = Running::start(&mut sdk.command);
        wait_for_refusals(secured, before + 1, || format!("{}: {}", sdk.service, running.output()));
    }
    assert_nothing_is_stored(secured);

    let running = sdks.each_mut().map(|sdk| Running::start(sdk.command.envs(sdk.credential.clone())));
    let reader = reader(secured);
    let now = SystemClock::default().now_millis() / 1000;
    for (sdk, running) in sdks.iter().zip(running) {
        let selector = format!(r#"{{service_name="{}", phase="spin"}}"#, sdk.service);
        until(&format!("a profile of {}", sdk.service), || {
            let flame = reader.merged(sdk.profile_type, &selector, now - 3600, now + 3600);
            let is_workload = |name: &String| name.to_lowercase().replace('_', "").contains("spinforflamestore");
            flame.totals.keys().any(is_workload).then_some(()).ok_or_else(|| running.output())
        });
    }
}

fn check_collector(secured: &Secured) {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let manual = snippet("docs/using/send-profiles.md", "The Collector with a credential");
    let manual = replaced(&manual, &[("ca.pem", &secured.ca.path.display().to_string())]);
    let start = |config: &str, exporter: &str| {
        let config = replaced(config, &[("[otlp_http]", &format!("[{exporter}]"))]);
        otlp::start_collector(&config, secured.distributor(), &[("FLAMESTORE_TOKEN", &token("writer"))])
    };
    let exporters = ["otlp_http", "otlp_grpc"];
    for exporter in exporters {
        let before = refusals(secured.distributor());
        let collector = start(&replaced(&manual, &[("headers:", "# headers:")]), exporter);
        let did = otlp::export(collector.addr(), "refused");
        let sent = did["services"].as_array().expect("services").len();
        wait_for_refusals(secured, before + sent as u64, || exporter.to_owned());
    }
    assert_nothing_is_stored(secured);
    for exporter in exporters {
        let collector = start(&manual, exporter);
        otlp::check_forwarded(&reader(secured), &otlp::export(collector.addr(), exporter));
    }
}

fn check_flamectl(secured: &Secured) {
    let stacks = NamedTempFile::new().expect("a file");
    fs::write(stacks.path(), "main;work 3\n").expect("stacks");
    let push = (secured.distributor(), ["push", "-", "--service", "checkout"], "writer");
    let query = (secured.frontend(), ["query", "checkout", "-o", "json"], "reader");
    let [_, answer] = [push, query].map(|(server, arguments, role)| {
        let mut command = isolated(built("flamectl"));
        command.args(arguments).env("FLAMESTORE_URL", format!("https://{}", server.http()));
        command.env("FLAMESTORE_TLS_CA", &secured.ca.path);
        let input = || File::open(stacks.path()).expect("the stacks");
        let before = refusals(server);
        let refused = command.stdin(input()).output().expect("flamectl runs");
        assert_eq!(refused.status.code(), Some(3), "{refused:?}");
        assert!(refusals(server) > before, "{refused:?}");
        if role == "writer" {
            assert_nothing_is_stored(secured);
        }
        let accepted = command.env("FLAMESTORE_TOKEN", token(role)).stdin(input()).output().expect("flamectl runs");
        assert!(accepted.status.success(), "{accepted:?}");
        accepted.stdout
    });
    let answer: Value = serde_json::from_slice(&answer).expect("JSON");
    assert_eq!(answer["total"], 30_000_000, "{answer}");
}

#[test]
#[ignore = "long: takes a minute; needs the toolchains of all SDKs"]
fn sdks_push_to_one_process() {
    check_sdks(&Secured::one_process(&[]));
}

#[test]
#[ignore = "long: takes a minute; needs the toolchains of all SDKs"]
fn sdks_push_to_a_cluster() {
    check_sdks(&Secured::cluster(&[]));
}

#[test]
#[ignore = "long: builds the Collector; needs Go"]
fn the_collector_exports_to_one_process() {
    check_collector(&Secured::one_process(&[]));
}

#[test]
#[ignore = "long: builds the Collector; needs Go"]
fn the_collector_exports_to_a_cluster() {
    check_collector(&Secured::cluster(&[]));
}

#[test]
fn flamectl_pushes_to_and_queries_one_process() {
    check_flamectl(&Secured::one_process(&[]));
}

#[test]
fn flamectl_pushes_to_and_queries_a_cluster() {
    check_flamectl(&Secured::cluster(&[]));
}
