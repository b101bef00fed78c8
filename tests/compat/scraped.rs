//! Compares a Go service that the server scrapes with what the SDK in the same process pushes.

use std::io::Write;
use std::process::{Command, Stdio};

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::CPU;
use flamestore_tests::ports::ReservedPort;
use flamestore_tests::{Server, tools, until};
use serde_json::json;

use super::arrived::flame;
use super::go_build;

const FUNCTION: &str = "main.allocateForFlamestore";

/// Returns the sum of a memory type for the function, or for memory in use its value in the last profile.
fn figure(server: &Server, service: &str, kind: &str) -> f64 {
    let (profile_type, selector) = (format!("memory:{kind}:space:bytes"), format!(r#"{{service_name="{service}"}}"#));
    if kind.starts_with("alloc") {
        return flame(server, &profile_type, &selector).totals.get(FUNCTION).copied().unwrap_or(0) as f64;
    }
    let now_ms = SystemClock::default().now_millis();
    let request = json!({
        "profileTypeID": profile_type, "labelSelector": selector, "start": now_ms - 60_000, "end": now_ms + 1000, "step": 0.1,
        "stackTraceSelector": {"callSite": [{"name": "runtime.main"}, {"name": "main.main"}, {"name": FUNCTION}]},
    });
    let answer = server.client().call("querier.v1.QuerierService/SelectSeries", &request);
    answer["series"][0]["points"].as_array().and_then(|points| points.last()?["value"].as_f64()).unwrap_or(0.0)
}

#[test]
#[ignore = "needs Go and the real time"]
fn a_scraped_service_has_the_figures_of_its_sdk_across_a_restart() {
    if !tools::have("go", "go", &["version"]) {
        return;
    }
    let (program, port, dir) =
        (go_build("go/scraped", &[], "scraped"), ReservedPort::reserve(), tempfile::tempdir().unwrap());
    let entry =
        json!({"profile_id": "scraped", "interval": "1s", "targets": [{"url": format!("http://{}", port.addr())}]});
    let file = dir.path().join("config.yaml");
    std::fs::write(&file, json!({"pyroscope": {"scrape_profiles": [entry]}}).to_string()).unwrap();
    let server = Server::start(&[&format!("-config.file={}", file.display())]);
    let wait_for = |profile_type: &str| {
        let has_samples = || flame(&server, profile_type, r#"{service_name="scraped"}"#).total > 0;
        until(profile_type, || has_samples().then_some(()).ok_or_else(|| server.log()));
    };

    let mut allocated = 0.0;
    for steps in [[400, 200], [300, 500]] {
        let mut command = Command::new(&program);
        command.args([server.client().url(), &port.addr().to_string()]).stdin(Stdio::piped());
        let mut service = command.spawn().unwrap();
        let mut input = service.stdin.take().unwrap();
        // Allocations before the very first scrape have no time, and are not stored.
        wait_for("goroutines:goroutine:count:goroutine:count");
        for mebibytes in steps {
            writeln!(input, "{mebibytes}").unwrap();
            allocated += f64::from(mebibytes << 20);
            until("the push of the SDK", || {
                let pushed = figure(&server, "sdk", "alloc_space:bytes");
                if (pushed / allocated - 1.0).abs() < 0.01 { Ok(()) } else { Err(format!("{pushed} of {allocated}")) }
            });
            for kind in ["alloc_space:bytes", "alloc_objects:count", "inuse_space:bytes", "inuse_objects:count"] {
                let [sdk, scraped] = until(kind, || {
                    let [sdk, scraped] = ["sdk", "scraped"].map(|service| figure(&server, service, kind));
                    if (scraped / sdk - 1.0).abs() < 0.05 {
                        Ok([sdk, scraped])
                    } else {
                        Err(format!("{scraped} of {sdk}"))
                    }
                });
                println!("{kind}: {scraped} scraped, {sdk} from the SDK");
            }
        }
        wait_for(CPU);
        wait_for("mutex:delay:nanoseconds:contentions:count");
        wait_for("block:delay:nanoseconds:contentions:count");
        drop(input);
        assert!(service.wait().unwrap().success());
    }
}
