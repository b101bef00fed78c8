//! Tests real clients with the real server. Each client runs a workload and reports the amount of work, which the test
//! compares with the received profiles.

mod arrived;
mod connect;
mod deploys;
mod golang;
mod java;
mod mcp;
mod node;
mod otlp;
mod python;
mod recipes;
mod rust;
mod scraped;
mod secured;

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::files;
use flamestore_tests::run::{fetch, run};
use serde_json::Value;

/// Timeouts for running a client, and for downloading and building it.
const RUN_LIMIT: Duration = Duration::from_secs(300);
const BUILD_LIMIT: Duration = Duration::from_secs(1800);

/// Returns the folder with the sources of a client.
fn sources(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("compat").join(path)
}

/// Returns the build folder of a client, below the target directory.
pub(crate) fn built(name: &str) -> PathBuf {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compat").join(name);
    fs::create_dir_all(&dir).expect("a directory below target");
    dir
}

pub(crate) fn build(command: &mut Command) {
    fetch(command, BUILD_LIMIT);
}

/// Locks a build against the processes of other tests, until the file is dropped.
fn lock_build(name: &str) -> File {
    let file = File::create(built("locks").join(name)).expect("a lock file");
    file.lock().expect("a lock");
    file
}

/// Builds a client unless its sources are unchanged. Another test may be running the files that a build replaces.
fn build_if_changed(name: &str, steps: impl FnOnce()) {
    let _lock = lock_build(name);
    let mut paths = files(&sources(name));
    let mut hasher = DefaultHasher::new();
    paths.sort();
    paths.iter().for_each(|path| fs::read(path).expect("a source file").hash(&mut hasher));
    let stamp = built(name).join("sources.hash");
    let hash = hasher.finish().to_string();
    if !fs::read_to_string(&stamp).is_ok_and(|known| known == hash) {
        steps();
        fs::write(stamp, hash).expect("the hash of the sources");
    }
}

/// Runs a client. Returns its report, a line of JSON.
fn work(command: &mut Command) -> Value {
    let said = run(command, RUN_LIMIT);
    let line = said.lines().rfind(|line| line.starts_with('{')).unwrap_or_default();
    serde_json::from_str(line).unwrap_or_else(|e| panic!("{command:?} said {said:?}: {e}"))
}

/// Returns a number from the report of a client.
fn number(did: &Value, field: &str) -> i64 {
    did[field].as_i64().unwrap_or_else(|| panic!("{field} is missing in {did}"))
}

/// Builds a Go program in a folder of `tests/compat`. `arguments` can select another `go.mod` and build tags.
pub(crate) fn go_build(folder: &str, arguments: &[&str], name: &str) -> PathBuf {
    let program = built("go").join(name);
    let _lock = lock_build(name);
    let mut command = Command::new("go");
    command.args(["build", "-buildvcs=false", "-o"]).arg(&program).args(arguments).arg(".");
    build(command.current_dir(sources(folder)));
    program
}
