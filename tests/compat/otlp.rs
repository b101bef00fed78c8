//! Tests OTLP messages of three released versions of the generated Go types, over gRPC and HTTP, and exports of the
//! Collector.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::Command;
use std::sync::LazyLock;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::{CPU, Flame};
use flamestore_tests::stores::process::Process;
use flamestore_tests::{Client, Server, tools, until};

use serde_json::{Value, json};

use super::arrived::flame;
use super::{go_build, number, work};
use crate::docs::{replaced, snippet};

/// Releases of the generated types with different wire formats, and the build arguments for each. v0.3 has the same
/// format as v0.4.
const REVISIONS: [(&str, &[&str]); 3] = [
    ("v0.1", &["-modfile=revisions/v0.1.mod", "-tags=v0_1"]),
    ("v0.2", &["-modfile=revisions/v0.2.mod"]),
    ("v0.4", &[]),
];

/// Sends profiles like a Collector, for services whose names start with `name`. Returns the report.
pub(super) fn export(address: SocketAddr, name: &str) -> Value {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| go_build("collector", &[], "collector"));
    work(Command::new(&*PROGRAM).arg(address.to_string()).arg(name))
}

/// Starts a Collector with a configuration of the manual, which exports to `server`.
pub(super) fn start_collector(manual: &str, server: &Server, environment: &[(&str, &str)]) -> Process {
    static PROGRAM: LazyLock<PathBuf> = LazyLock::new(|| go_build("otelcol", &[], "otelcol"));
    let program = &*PROGRAM;
    Process::start(|address, dir| {
        let receiver = address.to_string();
        let exporter = server.http().to_string();
        let config = replaced(manual, &[("localhost:4318", &receiver), ("localhost:4040", &exporter)]);
        // The Collector would serve its own metrics on a fixed port.
        std::fs::write(dir.path().join("config.yaml"), config + "  telemetry: { metrics: { level: none } }\n").unwrap();
        let mut command = Command::new(program);
        command.args(["--config=config.yaml", "--feature-gates=service.profilesSupport"]).current_dir(dir.path());
        command.envs(environment.iter().copied());
        command
    })
}

/// Waits for the profiles of a report of [`export`], and checks their values.
pub(super) fn check_forwarded(client: &Client, did: &Value) {
    let now = SystemClock::default().now_millis() / 1000;
    for service in did["services"].as_array().expect("services") {
        let selector = format!(r#"{{service_name={service}, region="eu"}}"#);
        let all = until("a forwarded profile", || {
            let all = client.whole_cpu(&selector, now - 3600, now + 60)?;
            if all.total > 0 { Ok(all) } else { Err(format!("nothing for {selector}")) }
        });
        assert_eq!(all.self_values["workForFlamestore"], number(did, "work_ns"), "{service}");
    }
}

#[test]
#[ignore = "long: builds a client for each version; needs Go"]
fn every_released_version_of_otlp_is_supported() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let server = Server::start(&[]);
    for (revision, arguments) in REVISIONS {
        let program = go_build("otlp", arguments, &format!("otlp-{revision}"));
        let http = server.http().to_string();
        let grpc = server.grpc().to_string();
        let did = work(Command::new(program).args([revision, &http, &grpc]));
        let busy = number(&did, "work_ns");
        let idle = number(&did, "idle_ns");
        let services = did["services"].as_array().expect("services");
        assert_eq!(services.len(), 6);
        for service in services {
            let service = service.as_str().expect("a name");
            let all = flame(&server, CPU, &format!(r#"{{service_name="{service}", region="eu"}}"#));
            assert_eq!(all.total, busy + idle, "{service}");
            assert_eq!(all.totals["main"], busy + idle, "{service}");
            assert_eq!(all.self_values["workForFlamestore"], busy, "{service}");
            assert_eq!(all.self_values["idleForFlamestore"], idle, "{service}");
            let tagged = flame(&server, CPU, &format!(r#"{{service_name="{service}", phase="spin"}}"#));
            assert_eq!(tagged.total, busy, "{service}");
        }
    }
}

#[test]
#[ignore = "long: compiles the Collector's packages; needs Go"]
fn exports_of_the_collector_keep_their_spans() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let server = Server::start(&[]);
    let did = export(server.http(), "compat.collector");
    let busy = number(&did, "work_ns");
    let now = SystemClock::default().now_nanos() / 1_000_000;
    for service in did["services"].as_array().expect("services") {
        let service = service.as_str().expect("a name");
        let selector = format!(r#"{{service_name="{service}", region="eu"}}"#);
        let all = flame(&server, CPU, &selector);
        assert_eq!(all.self_values["workForFlamestore"], busy, "{service}");
        for (ids, wanted) in [("spanSelector", &did["span"]), ("traceIdSelector", &did["trace"])] {
            let answer = server.client().call(
                "querier.v1.QuerierService/SelectMergeStacktraces",
                &json!({
                    "profileTypeID": CPU, "labelSelector": selector, ids: [wanted],
                    "start": now - 3_600_000, "end": now + 60_000,
                }),
            );
            assert_eq!(Flame::read(&answer["flamegraph"]).total, busy, "{service} {ids}");
        }
    }
}

#[test]
#[ignore = "long: builds the Collector; needs Go"]
fn a_collector_with_the_configuration_of_the_manual_forwards_profiles() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let server = Server::start(&[]);
    let manual = snippet("docs/using/send-profiles.md", "OpenTelemetry Collector");
    let collector = start_collector(&manual, &server, &[]);
    check_forwarded(&server.client(), &export(collector.addr(), "compat.collector"));
}
