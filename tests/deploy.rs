//! Tests the release archive, the Helm chart, the compose files, the dashboards and the Prometheus rules.

mod alerts;
mod archive;
mod backup;
mod chart;
mod chart_access;
mod chart_cluster;
mod chart_clusters;
mod chart_notes;
mod chart_upgrade;
mod closed;
mod compose;
mod credentials;
mod dashboards;
mod findings;
pub(crate) mod installations;
mod installed;
mod metrics;
mod mock_api;
mod monitored;
mod network;
mod panels;
mod rules;
mod source;
pub(crate) mod values;
mod volume;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_clock::{Clock, SystemClock};
use flamestore_tests::run::fetch;
use flamestore_tests::tools;

const BUILD_LIMIT: Duration = Duration::from_secs(1200);

/// Returns the path of a file or folder in the repository.
fn checkout(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path)
}

/// Returns the text of a file in the repository.
fn read(path: &str) -> String {
    std::fs::read_to_string(checkout(path)).unwrap_or_else(|e| panic!("{path}: {e}"))
}

/// Whether a program is installed. If not, the test counts as skipped.
fn has(program: &str) -> bool {
    tools::have(program, program, &["--help"])
}

fn now_seconds() -> i64 {
    SystemClock::default().now_millis() / 1000
}

/// Returns the files of a folder, sorted.
fn files(folder: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(checkout(folder)).unwrap_or_else(|e| panic!("{folder}: {e}"));
    let mut files: Vec<PathBuf> =
        entries.map(|entry| entry.expect("an entry").path()).filter(|p| p.is_file()).collect();
    files.sort();
    assert!(!files.is_empty(), "{folder} is empty");
    files
}

/// Runs a program of `deploy/checks` with files as arguments. Returns its output, or `None` if Go is not installed. In
/// CI, this is an error.
fn check(program: &str, paths: impl IntoIterator<Item = PathBuf>) -> Option<String> {
    if !tools::have("go", "go", &["version"]) {
        return None;
    }
    let mut check = Command::new("go");
    check.arg("run").arg(format!("./{program}")).current_dir(checkout("tests/deploy/checks"));
    check.args(paths.into_iter().map(|path| path.canonicalize().expect("a file")));
    Some(fetch(&mut check, BUILD_LIMIT))
}
