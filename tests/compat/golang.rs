//! Tests the Go SDK with all its profile types.

use std::process::Command;

use flamestore_tests::client::CPU;
use flamestore_tests::{Server, tools};

use super::arrived::{Expect, about, flame};
use super::{go_build, number, work};

const SELECTOR: &str = r#"{service_name="compat.golang", version="1.4"}"#;

/// Returns the command of the workload, or `None` if a tool is missing.
pub(super) fn workload(url: &str) -> Option<Command> {
    tools::have("go", "go", &["version"]).then(|| {
        let mut command = Command::new(go_build("go", &[], "sdk"));
        command.arg(url).env("APP_VERSION", "1.4");
        command
    })
}

fn check_sdk(expect: Expect) {
    let server = Server::start(&[]);
    let Some(mut command) = workload(server.client().url()) else { return };
    let did = work(&mut command);
    let of = |field| number(&did, field);

    let tagged = r#"{service_name="compat.golang", phase="spin"}"#;
    expect.check(&server, CPU, tagged, "spinForFlamestore", about(of("cpu_ns")));
    let untagged = flame(&server, CPU, r#"{service_name="compat.golang", phase=""}"#);
    assert!(!untagged.totals.contains_key("main.spinForFlamestore"), "{untagged:?}");

    // A sleep can take much longer than planned, so the upper limit follows the measured time of both kinds of waits.
    let delay = of("wait_ns") / 2..=of("elapsed_ns") * 3 / 2;
    for (profile_type, function, expected) in [
        ("memory:alloc_space:bytes:space:bytes", "allocateForFlamestore", about(of("alloc_bytes"))),
        ("memory:alloc_objects:count:space:bytes", "allocateForFlamestore", about(of("alloc_count"))),
        // Each upload contains the current memory in use and goroutines, so the sum has no upper limit.
        ("memory:inuse_space:bytes:space:bytes", "allocateForFlamestore", of("inuse_bytes")..=i64::MAX),
        ("memory:inuse_objects:count:space:bytes", "allocateForFlamestore", of("inuse_count")..=i64::MAX),
        ("goroutines:goroutine:count:goroutine:count", "parkForFlamestore", of("goroutines")..=i64::MAX),
        ("mutex:contentions:count:contentions:count", "unlockForFlamestore", about(of("waits"))),
        ("mutex:delay:nanoseconds:contentions:count", "unlockForFlamestore", delay.clone()),
        ("block:contentions:count:contentions:count", "waitForFlamestore", about(of("waits"))),
        ("block:delay:nanoseconds:contentions:count", "waitForFlamestore", delay),
    ] {
        expect.check(&server, profile_type, SELECTOR, function, expected);
    }
}

#[test]
#[ignore = "needs Go and the real time"]
fn the_go_sdk_sends_all_profile_types_and_tags() {
    check_sdk(Expect::Functions);
}

#[test]
#[ignore = "measures the Go SDK"]
fn the_go_sdk_sends_the_amounts_of_its_workload() {
    check_sdk(Expect::Amounts);
}
