//! Tests the Python SDK and py-spy.

use std::fs;
use std::path::Path;
use std::process::Command;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::client::CPU;
use flamestore_tests::{Server, tools};

use super::arrived::{Expect, about, running};
use super::{built, number, sources, work};

/// Returns the command of the workload, or `None` if a tool is missing.
pub(super) fn workload(url: &str) -> Option<Command> {
    tools::python_has("pyroscope").then(|| {
        let mut command = Command::new(tools::python());
        command.arg(sources("python/app.py")).arg(url).env("APP_VERSION", "1.4");
        command
    })
}

fn check_sdk(expect: Expect) {
    let server = Server::start(&[]);
    let Some(mut command) = workload(server.client().url()) else { return };
    let did = work(&mut command);
    let of = |field| number(&did, field);

    let tagged = r#"{service_name="compat.python", phase="spin"}"#;
    expect.check(&server, CPU, tagged, "spin_for_flamestore", running(&did));
    let selector = r#"{service_name="compat.python", version="1.4"}"#;
    expect.check(&server, CPU, selector, "hash_for_flamestore", running(&did["native"]));
    // The leaf frame of an allocation has the same function name as its caller.
    let leaf = "allocate_for_flamestore.";
    for (profile_type, expected) in [
        ("memory:alloc_space:bytes:space:bytes", about(of("alloc_bytes"))),
        ("memory:alloc_objects:count:space:bytes", about(of("alloc_count"))),
        // Each upload contains the current memory in use, so the sum has no upper limit.
        ("memory:inuse_space:bytes:space:bytes", of("alloc_bytes") / 2..=i64::MAX),
        ("memory:inuse_objects:count:space:bytes", of("alloc_count") / 2..=i64::MAX),
    ] {
        expect.check(&server, profile_type, selector, leaf, expected);
    }
}

#[test]
#[ignore = "needs Python and the real time"]
fn the_python_sdk_sends_cpu_memory_and_tags() {
    check_sdk(Expect::Functions);
}

#[test]
#[ignore = "measures the Python SDK"]
fn the_python_sdk_sends_the_amounts_of_its_workload() {
    check_sdk(Expect::Amounts);
}

#[test]
#[ignore = "measures py-spy"]
fn speedscope_files_of_py_spy_are_accepted() {
    let python = tools::python();
    let beside = Path::new(&python).with_file_name("py-spy");
    let py_spy = if beside.exists() { beside.display().to_string() } else { "py-spy".to_owned() };
    if !tools::have("py-spy (tests/requirements.txt)", &py_spy, &["--version"]) {
        return;
    }
    let file = built("python").join("py-spy.json");
    let did = {
        let mut record = Command::new(py_spy);
        record.args(["record", "--rate", "100", "--duration", "60", "--format", "speedscope", "--output"]).arg(&file);
        work(record.arg("--").arg(python).arg(sources("python/spin.py")))
    };
    let server = Server::start(&[]);
    let now = SystemClock::default().now_nanos() / 1_000_000_000;
    let path = format!("/ingest?name=compat.pyspy.cpu%7Bregion%3Deu%7D&format=speedscope&sampleRate=100&from={now}");
    let recorded = fs::read(&file).expect("what py-spy wrote");
    let (status, answer) = server.client().post(&path, "application/json", &[], &recorded).expect("an answer");
    assert_eq!(status, 200, "{answer}");
    let selector = r#"{service_name="compat.pyspy", region="eu"}"#;
    Expect::Amounts.check(&server, CPU, selector, "spin_for_flamestore", running(&did));
}
