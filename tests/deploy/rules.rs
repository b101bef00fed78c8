//! Tests the Prometheus rules and the format of the metrics.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::run::run;
use flamestore_tests::{Server, tools, until};

use super::{checkout, files};

const LIMIT: Duration = Duration::from_secs(600);

fn has_promtool() -> bool {
    tools::have("promtool", "promtool", &["--version"])
}

#[test]
#[ignore = "long: evaluates every rule; needs Prometheus and Python"]
fn the_unit_tests_of_the_rules_succeed() {
    if has_promtool() && tools::python_has("yaml") {
        run(Command::new("promtool").args(["check", "rules"]).args(files("deploy/prometheus/rules")), LIMIT);
        let script = checkout("deploy/check/rules.py");
        run(Command::new(tools::python()).arg(script).args(files("deploy/prometheus/tests")), LIMIT);
    }
}

#[test]
fn all_alerts_have_a_test_and_an_entry_in_the_runbook() {
    let texts = |folder| files(folder).iter().map(|path| fs::read_to_string(path).unwrap()).collect::<String>();
    let (rules, tests) = (texts("deploy/prometheus/rules"), texts("deploy/prometheus/tests"));
    let runbook = fs::read_to_string(checkout("docs/operations/runbook.md")).unwrap();
    let alerts: BTreeSet<&str> = rules.lines().filter_map(|l| l.trim().strip_prefix("- alert: ")).collect();
    assert!(alerts.len() > 10, "{alerts:?}");
    for alert in &alerts {
        assert!(runbook.contains(&format!("\n### {alert}\n")), "{alert} has no entry in the runbook");
        assert!(tests.contains(&format!("alertname: {alert}\n")), "{alert} has no test");
        let anchor = format!("runbook: docs/operations/runbook.md#{}\n", alert.to_lowercase());
        assert!(rules.contains(&anchor), "{alert} has no link to its entry in the runbook");
    }
    for entry in runbook.lines().filter_map(|l| l.strip_prefix("### ")) {
        assert!(alerts.contains(entry), "the runbook has an entry for the unknown alert {entry}");
    }
}

#[test]
#[ignore = "needs Prometheus"]
fn promtool_reports_no_problems_in_the_metrics() {
    if !has_promtool() {
        return;
    }
    let server = Server::start(&["-compactor.cleanup-interval=1s"]);
    let now = SystemClock::default().now_millis() / 1000;
    let (status, text) = server.client().push_folded("svc", now, "main;work 5\n").expect("an answer");
    assert_eq!(status, 200, "{text}");
    // Some metrics with labels appear only after the first block is written.
    let none = format!("/api/v1/delete?query=%7Bpod%3D%22none%22%7D&from=1&until={}", now * 1000);
    server.client().post(&none, "text/plain", &[], b"").expect("an answer");
    let metrics = until("metrics of a block", || {
        let metrics = server.client().get("/metrics")?;
        if metrics.contains("pyroscope_bucket_blocks_count{") { Ok(metrics) } else { Err(metrics) }
    });
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("metrics");
    fs::write(&path, metrics).unwrap();
    let checked = Command::new("promtool")
        .args(["check", "metrics"])
        .stdin(Stdio::from(fs::File::open(path).unwrap()))
        .output()
        .expect("promtool runs");
    let said = String::from_utf8_lossy(&checked.stderr);
    assert!(checked.status.success() && said.is_empty(), "{said}{}", String::from_utf8_lossy(&checked.stdout));
}
