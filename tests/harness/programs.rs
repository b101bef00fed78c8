//! Builds the programs of the workspace when a test first needs them, so that no test runs an outdated one.
//!
//! Cargo builds only the programs of the package that it tests.

use std::collections::BTreeSet;
use std::env;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{LazyLock, Mutex};
use std::time::Duration;

use flamestore_clock::TEST_OFFSET_VARIABLE;

use crate::run::run;

/// A test runner lists the paths of the programs that it has just built in this variable, as in `PATH`.
const ALREADY_BUILT: &str = "FLAMESTORE_BUILT_PROGRAMS";
const BUILD_LIMIT: Duration = Duration::from_secs(3600);
const ROLES: [&str; 6] = ["compactor", "distributor", "ingester", "querier", "query-frontend", "store-gateway"];

static UP_TO_DATE: LazyLock<Mutex<BTreeSet<PathBuf>>> = LazyLock::new(|| {
    let paths = env::var_os(ALREADY_BUILT).unwrap_or_default();
    Mutex::new(env::split_paths(&paths).filter_map(|path| path.canonicalize().ok()).collect())
});

/// Returns the path of the server with all roles.
pub fn binary() -> PathBuf {
    built("flamestore")
}

/// Returns the path of a program of this workspace. It has the name of its package.
pub fn built(name: &str) -> PathBuf {
    let folder = output_folder();
    let program = folder.join(name);
    let mut up_to_date = UP_TO_DATE.lock().expect("no earlier build has failed");
    if !up_to_date.contains(&program) {
        build(name, &folder);
        up_to_date.insert(program.clone());
    }
    program
}

/// Returns a command without environment variables, except for the one that gives it the clock of the test.
pub fn isolated(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.env_clear().envs(env::vars_os().filter(|(name, _)| name == TEST_OFFSET_VARIABLE));
    command
}

/// Returns the folder with all programs of a release.
pub fn all_built() -> PathBuf {
    built("flamestore");
    built("flamectl");
    for role in ROLES {
        built(&format!("flamestore-{role}"));
    }
    output_folder()
}

/// Returns a folder such as `target/debug`. The running test is in its subfolder `deps`.
fn output_folder() -> PathBuf {
    let test = env::current_exe().expect("the path of the test program");
    test.ancestors().nth(2).expect("target/debug").to_owned()
}

fn build(package: &str, folder: &Path) {
    let mut cargo = Command::new(env!("CARGO"));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR")).args(["build", "--package", package]);
    cargo.arg("--target-dir").arg(folder.parent().expect("target"));
    if let Some(profile) = folder.file_name().filter(|name| *name != "debug") {
        cargo.arg("--profile").arg(profile);
    }
    // Cargo describes the running test in these variables. Some build scripts watch them, and would run again.
    for (name, _) in env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            cargo.env_remove(name);
        }
    }
    run(&mut cargo, BUILD_LIMIT);
}
