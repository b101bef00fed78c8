//! Replaces real services by slower versions and rolls them back, in real time.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::Duration;

use flamestore_tests::alertmanager::Alertmanager;
use flamestore_tests::{Server, tools};

use super::{go_build, sources};

const BASELINE: Duration = Duration::from_secs(150);
const PAUSE: Duration = Duration::from_secs(5);
/// Number of pauses in 20 minutes.
const MAX_PAUSES: u32 = 240;

/// A process that ends when its input is closed.
struct Pod(Child);

impl Drop for Pod {
    fn drop(&mut self) {
        let _ = self.0.wait();
    }
}

fn deploy(go_program: &Path, url: &str, version: &str, rollout: u32) -> [Pod; 2] {
    let mut python = Command::new(tools::python());
    python.arg(sources("python/deployed.py"));
    [Command::new(go_program), python].map(|mut command| {
        Pod(command.args([url, version, &format!("pod-{rollout}")]).stdin(Stdio::piped()).spawn().expect("a service"))
    })
}

/// Waits until the alerts have exactly these services, versions and functions.
fn await_alerts(alertmanager: &Alertmanager, expected: &[&str]) {
    let mut found = BTreeSet::new();
    for pauses in 0..MAX_PAUSES {
        let name = |alert: serde_json::Value| {
            ["service_name", "version", "function"]
                .map(|label| alert["labels"][label].as_str().unwrap_or("-"))
                .join(" ")
        };
        found = alertmanager.alerts().unwrap().into_iter().map(name).collect();
        if found.iter().eq(expected) {
            return println!("the alerts are {expected:?} after {:?}", PAUSE * pauses);
        }
        sleep(PAUSE);
    }
    panic!("the alerts are {found:?} instead of {expected:?}");
}

#[test]
#[ignore = "takes a quarter of an hour: run it by its name"]
fn slower_versions_of_real_services_alert_until_the_rollback() {
    let Some(alertmanager) = Alertmanager::start() else { return };
    if !tools::have("go", "go", &["version"]) || !tools::python_has("pyroscope") {
        return;
    }
    let go_program = go_build("go/deployed", &[], "deployed");
    let urls = format!("-regressions.alertmanager-urls={}", alertmanager.url());
    let server = Server::start(&[&urls, "-regressions.evaluation-interval=20s"]);
    let deploy = |version, rollout| deploy(&go_program, server.client().url(), version, rollout);

    let pods = deploy("1", 0);
    sleep(BASELINE);
    assert_eq!(alertmanager.alerts(), Ok(Vec::new()));
    drop(pods);
    let pods = deploy("2", 1);
    await_alerts(&alertmanager, &["deployed.go 2 main.encode", "deployed.python 2 encode"]);
    drop(pods);
    let _pods = deploy("1", 2);
    await_alerts(&alertmanager, &[]);
}
