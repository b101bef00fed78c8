//! Tests the Node SDK, which sends wall-clock time, CPU time and heap profiles.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use flamestore_tests::{Server, tools};

use super::arrived::{Expect, about, running};
use super::{build, build_if_changed, built, number, sources, work};

const SELECTOR: &str = r#"{service_name="compat.nodejs", version="1.4"}"#;

/// Returns the folder with the SDK and the workload, or `None` if a tool is missing.
pub(super) fn install() -> Option<PathBuf> {
    if !tools::have("node", "node", &["--version"]) || !tools::have("npm", "npm", &["--version"]) {
        return None;
    }
    let home = built("node");
    build_if_changed("node", || {
        for file in ["package.json", "package-lock.json", "app.js"] {
            fs::copy(sources("node").join(file), home.join(file)).expect("a copy");
        }
        build(Command::new("npm").args(["ci", "--ignore-scripts", "--no-audit", "--no-fund"]).current_dir(&home));
    });
    Some(home)
}

/// Returns the command of the workload, or `None` if a tool is missing.
pub(super) fn workload(url: &str) -> Option<Command> {
    let home = install()?;
    let mut command = Command::new("node");
    command.args(["app.js", url]).env("APP_VERSION", "1.4").current_dir(home);
    Some(command)
}

fn check_sdk(expect: Expect) {
    let server = Server::start(&[]);
    let Some(mut command) = workload(server.client().url()) else { return };
    let did = work(&mut command);
    let of = |field| number(&did, field);

    let tagged = r#"{service_name="compat.nodejs", phase="spin"}"#;
    expect.check(&server, "wall:wall:nanoseconds:wall:nanoseconds", tagged, "spinForFlamestore", running(&did));
    expect.check(&server, "wall:cpu:nanoseconds:wall:nanoseconds", tagged, "spinForFlamestore", about(of("cpu_ns")));
    for (profile_type, expected) in [
        ("memory:inuse_space:bytes:inuse_space:bytes", of("inuse_bytes") / 2..=i64::MAX),
        ("memory:inuse_objects:count:inuse_space:bytes", of("inuse_count") / 2..=i64::MAX),
    ] {
        expect.check(&server, profile_type, SELECTOR, "allocateForFlamestore", expected);
    }
}

#[test]
#[ignore = "needs Node.js and the real time"]
fn the_node_sdk_sends_wall_cpu_heap_and_labels() {
    check_sdk(Expect::Functions);
}

#[test]
#[ignore = "measures the Node SDK"]
fn the_node_sdk_sends_the_amounts_of_its_workload() {
    check_sdk(Expect::Amounts);
}
