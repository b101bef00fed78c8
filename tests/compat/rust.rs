//! Tests the Rust SDK.

use std::process::Command;

use flamestore_tests::client::CPU;
use flamestore_tests::{Server, tools};

use super::arrived::{Expect, flame, running};
use super::{build, built, sources, work};

/// Returns the command of the workload, or `None` if a tool is missing.
pub(super) fn workload(url: &str) -> Option<Command> {
    let cargo = std::env::var("CARGO").unwrap_or_else(|_| "cargo".into());
    if !tools::have("cargo", &cargo, &["--version"]) {
        return None;
    }
    let home = built("rust");
    build(
        Command::new(cargo)
            .args(["build", "--quiet", "--locked", "--manifest-path"])
            .arg(sources("rust/Cargo.toml"))
            .arg("--target-dir")
            .arg(&home)
            // The client must not be built with the compiler flags or the lints of the server.
            .env_remove("RUSTFLAGS")
            .env_remove("RUSTC_WORKSPACE_WRAPPER"),
    );
    let mut command = Command::new(home.join("debug/flamestore-compat"));
    command.arg(url).env("APP_VERSION", "1.4");
    Some(command)
}

#[test]
#[ignore = "measures the Rust SDK"]
fn the_rust_sdk_sends_the_time_of_its_workload_with_tags() {
    let server = Server::start(&[]);
    let Some(mut command) = workload(server.client().url()) else { return };
    let did = work(&mut command);

    let tagged = r#"{service_name="compat.rust", version="1.4", phase="spin"}"#;
    Expect::Amounts.check(&server, CPU, tagged, "spin_for_flamestore", running(&did));
    let untagged = flame(&server, CPU, r#"{service_name="compat.rust", phase=""}"#);
    assert!(!untagged.totals.keys().any(|name| name.contains("spin_for_flamestore")), "{untagged:?}");
}
