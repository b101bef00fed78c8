//! Gives each worktree its own folders for the output of Cargo.
//!
//! A variable or a configuration file can name one folder for all builds. Cargo then takes both worktrees for the same project,
//! and both sides would run one program.

use std::env;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use serde::Deserialize;

use super::runner::{Runner, Timeout};
use super::worktrees::Checkout;

const MANIFEST: &str = "Cargo.toml";
const TARGET_VARIABLE: &str = "CARGO_TARGET_DIR";
const BUILD_VARIABLE: &str = "CARGO_BUILD_BUILD_DIR";

/// The fields of `cargo metadata`.
#[derive(Deserialize)]
struct Folders {
    workspace_root: PathBuf,
    target_directory: Option<PathBuf>,
    /// It has the intermediate files.
    build_directory: Option<PathBuf>,
}

/// Returns the variables that replace each folder outside the worktree with Cargo's default. `manifests` are relative to its root.
pub(super) fn variables(
    runner: &Runner<'_>,
    checkout: &Checkout,
    manifests: &[PathBuf],
    timeout: Timeout,
) -> Vec<(&'static str, PathBuf)> {
    let folders = ask_cargo(runner, checkout, manifests, timeout).unwrap_or_else(|| Folders {
        workspace_root: checkout.root.clone(),
        target_directory: env::var_os(TARGET_VARIABLE).or(env::var_os("CARGO_BUILD_TARGET_DIR")).map(PathBuf::from),
        build_directory: env::var_os(BUILD_VARIABLE).map(PathBuf::from),
    });
    let is_outside = |folder: &Path| {
        !checkout.root.join(folder).starts_with(&checkout.root)
            || folder.components().any(|part| part == Component::ParentDir)
    };
    let workspace = if is_outside(&folders.workspace_root) { &checkout.root } else { &folders.workspace_root };
    let mut variables = Vec::new();
    for (name, folder) in [(TARGET_VARIABLE, &folders.target_directory), (BUILD_VARIABLE, &folders.build_directory)] {
        if folder.as_deref().is_some_and(is_outside) {
            variables.push((name, workspace.join("target")));
        }
    }
    variables
}

/// Asks in the package of the current folder, or else in the topmost one. Returns `None` without a package, or without Cargo.
fn ask_cargo(runner: &Runner<'_>, checkout: &Checkout, manifests: &[PathBuf], timeout: Timeout) -> Option<Folders> {
    let mut parents = checkout.current.ancestors().take_while(|folder| folder.starts_with(&checkout.root));
    let folder = if parents.any(|folder| folder.join(MANIFEST).exists()) {
        checkout.current.clone()
    } else {
        let existing = manifests.iter().map(|path| checkout.root.join(path)).filter(|path| path.exists());
        existing.min_by_key(|path| path.components().count())?.parent()?.to_owned()
    };
    let mut command = Command::new("cargo");
    command.current_dir(folder).args(["metadata", "--no-deps", "--offline", "--format-version", "1"]);
    let finished = runner.run(&mut command, "`cargo metadata`", timeout).ok()?;
    serde_json::from_str(&finished.output).ok()
}
