//! Tests that other programs can read blocks and get the same results as the server.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::run::run;
use flamestore_tests::{Server, tools};
use serde_json::Value;

mod datafusion;
mod duckdb;
mod golden;
pub(crate) mod lived;
mod parquet_java;
mod reader;
mod spark;
pub(crate) mod summaries;

const LIMIT: Duration = Duration::from_secs(300);

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("open_format")
}

fn document() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/block-format.md")
}

/// Returns a command for a script in this folder.
fn python(script: &str) -> Command {
    let mut command = Command::new(tools::python());
    command.arg(folder().join(script)).env("PYTHONDONTWRITEBYTECODE", "1");
    command
}

/// Runs a command. Returns the JSON in the last line of its output.
fn answer(command: &mut Command) -> Value {
    let said = run(command, LIMIT);
    let line = said.lines().last().unwrap_or_default();
    serde_json::from_str(line).unwrap_or_else(|e| panic!("{e}: {said}"))
}

/// Exports the live blocks with `flamectl`. Returns their folders.
fn exported(server: &Server, to: &Path) -> Vec<PathBuf> {
    let dir = format!("--storage.filesystem.dir={}", server.bucket().display());
    let ran = crate::flamectl::run(server, &["blocks", "export", &dir, "--to", to.to_str().expect("text")]);
    assert!(ran.text().contains(" blocks, "), "{ran:?}");
    std::fs::read_dir(to).expect("the copy").map(|entry| entry.expect("a folder").path()).collect()
}
