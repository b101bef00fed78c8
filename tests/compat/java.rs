//! Tests the Java agent, which sends CPU time, allocations and locks as JFR.

use std::path::PathBuf;
use std::process::Command;

use flamestore_tests::client::CPU;
use flamestore_tests::{Server, tools};

use super::arrived::{Expect, about, flame, running};
use super::{build, build_if_changed, built, number, sources, work};

const SELECTOR: &str = r#"{service_name="compat.java", version="1.4"}"#;
/// Sampling interval of allocations. The program makes larger allocations, so all of them are sampled.
const ALLOCATION_INTERVAL: &str = "64k";

/// Returns the folder with the SDK and the workload, or `None` if a tool is missing.
pub(super) fn install() -> Option<PathBuf> {
    let tools = [("java", "-version"), ("javac", "-version"), ("mvn", "--version")];
    if !tools.iter().all(|(tool, flag)| tools::have(tool, tool, &[flag])) {
        return None;
    }
    let home = built("java");
    let (agent, classes) = (home.join("agent.jar"), home.join("classes"));
    build_if_changed("java", || {
        build(
            Command::new("mvn")
                .args(["--batch-mode", "--quiet", "--update-snapshots", "dependency:copy-dependencies", "--file"])
                .arg(sources("java/pom.xml"))
                .arg(format!("-DoutputDirectory={}", home.display())),
        );
        build(Command::new("javac").arg("-cp").arg(&agent).arg("-d").arg(&classes).arg(sources("java/Compat.java")));
    });
    Some(home)
}

/// Returns the command of the workload, or `None` if a tool is missing.
pub(super) fn workload(url: &str) -> Option<Command> {
    let home = install()?;
    let mut command = Command::new("java");
    command
        .arg(format!("-javaagent:{}", home.join("agent.jar").display()))
        .arg("-cp")
        .arg(home.join("classes"))
        // The program waits for 4000 ms at the end, which is longer than the upload interval.
        .args(["Compat", "4000"])
        .env("PYROSCOPE_APPLICATION_NAME", "compat.java")
        .env("PYROSCOPE_SERVER_ADDRESS", url)
        .env("PYROSCOPE_LABELS", "version=1.4")
        .env("PYROSCOPE_FORMAT", "jfr")
        // A container may not have permission for the perf events of the kernel.
        .env("PYROSCOPE_PROFILER_EVENT", "itimer")
        .env("PYROSCOPE_PROFILER_ALLOC", ALLOCATION_INTERVAL)
        .env("PYROSCOPE_PROFILER_LOCK", "1ms")
        .env("PYROSCOPE_UPLOAD_INTERVAL", "2s");
    Some(command)
}

fn check_agent(expect: Expect) {
    let server = Server::start(&[]);
    let Some(mut command) = workload(server.client().url()) else { return };
    let did = work(&mut command);
    let of = |field| number(&did, field);

    let tagged = r#"{service_name="compat.java", phase="spin"}"#;
    expect.check(&server, CPU, tagged, "Compat.spinForFlamestore", running(&did));
    let untagged = flame(&server, CPU, r#"{service_name="compat.java", phase=""}"#);
    assert!(!untagged.totals.contains_key("Compat.spinForFlamestore"), "{untagged:?}");

    let arrays = "Compat.allocateForFlamestore";
    for (profile_type, function, expected) in [
        ("memory:alloc_in_new_tlab_bytes:bytes:space:bytes", arrays, about(of("alloc_bytes"))),
        ("memory:alloc_in_new_tlab_objects:count:space:bytes", arrays, about(of("alloc_count"))),
        ("mutex:contentions:count:mutex:count", "Compat.lockForFlamestore", about(of("lock_count"))),
        ("mutex:delay:nanoseconds:mutex:count", "Compat.lockForFlamestore", of("lock_ns") / 2..=of("lock_ns") * 3),
    ] {
        expect.check(&server, profile_type, SELECTOR, function, expected);
    }
}

#[test]
#[ignore = "needs Java, Maven and the real time"]
fn the_java_agent_sends_cpu_allocations_locks_and_labels() {
    check_agent(Expect::Functions);
}

#[test]
#[ignore = "measures the Java agent"]
fn the_java_agent_sends_the_amounts_of_its_workload() {
    check_agent(Expect::Amounts);
}
