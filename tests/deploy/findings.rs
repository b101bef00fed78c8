//! Tests that a regression in pushed profiles reaches the Prometheus rule and the panel of the dashboard.

use flamestore_tests::prometheus::Prometheus;
use flamestore_tests::{Server, until};
use serde_json::json;

use super::dashboards::{dashboard, panels, targets};
use super::{has, now_seconds, read};

const PROFILE_SECONDS: i64 = 120;

/// Four pods use a core each for two hours, a tenth of it in `encode`. Half an hour ago, version 2 added 0.2 cores to it.
fn push_deploy(server: &Server) {
    let deployed = now_seconds() / 60 * 60 - 1800;
    for from in (deployed - 7200..deployed + 1800).step_by(PROFILE_SECONDS as usize) {
        let (version, encode) = if from < deployed { (1, 1200) } else { (2, 3600) };
        let stacks = format!("main;work 10800\nmain;encode {encode}\n");
        for pod in 0..4 {
            let name = format!("shop.cpu%7Bversion%3D{version},pod%3Dshop-{version}-{pod}%7D");
            let path = format!("/ingest?name={name}&format=folded&from={from}&until={}", from + PROFILE_SECONDS);
            let (status, text) = server.client().post(&path, "text/plain", &[], stacks.as_bytes()).expect("an answer");
            assert_eq!(status, 200, "{text}");
        }
    }
}

#[test]
#[ignore = "needs Prometheus and the real time"]
fn a_regression_fires_the_rule_and_fills_the_panel() {
    if !has("prometheus") {
        return;
    }
    // The evaluation starts after a restart, so that it sees all profiles.
    let mut server = Server::start(&["-validation.reject-older-than=0", "-regressions.enabled=false"]);
    push_deploy(&server);
    server.stop();
    server.set_flags(vec!["-regressions.evaluation-interval=1s".to_owned()]);
    server.start_again();
    let rules = tempfile::NamedTempFile::new().unwrap();
    let quick = read("deploy/prometheus/rules/regressions.yaml").replace("interval: 1m", "interval: 1s");
    std::fs::write(&rules, quick).unwrap();
    let prometheus = Prometheus::start(|_| {
        json!({
            "global": {"scrape_interval": "1s"},
            "rule_files": [rules.path()],
            "scrape_configs": [{"job_name": "flamestore", "static_configs": [{"targets": [server.http()]}]}],
        })
    });

    let alert = r#"ALERTS{alertname="ProfileRegression", service_name="shop", function="encode", version="2"}"#;
    until("the alert", || if prometheus.values(alert)?.len() == 1 { Ok(()) } else { Err("no alert".to_owned()) });
    let dashboard = dashboard("profiling");
    let (_, panel) = panels(&dashboard).into_iter().find(|(title, _)| *title == "Open regressions").unwrap();
    until("cores, no bytes and the share", || {
        let percent = |expr: &str| prometheus.values(&format!("round(100 * {expr})"));
        let columns = targets(panel).iter().map(|target| percent(target["expr"].as_str().unwrap()));
        let columns: Vec<Vec<f64>> = columns.collect::<Result<_, _>>()?;
        // The share grew from 10 % to 25 %.
        if columns == [vec![80.0], vec![], vec![15.0]] { Ok(()) } else { Err(format!("{columns:?}")) }
    });
}
