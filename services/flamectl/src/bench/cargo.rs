//! Gives each worktree its own folders for the output of Cargo.
//!
//! A variable or a configuration file can name one folder for all builds. Cargo then takes both worktrees for the same project,
//! and both sides would run one program.

use std::path::{Component, Path, PathBuf};
use std::process::Command;

use serde::Deserialize;

use super::runner::{Runner, Timeout};
use super::worktrees::Checkout;

const MANIFEST: &str = "Cargo.toml";
const TARGET_VARIABLE: &str = "CARGO_TARGET_DIR";
const BUILD_VARIABLE: &str = "CARGO_BUILD_BUILD_DIR";
/// No command of a worktree inherits these.
pub(super) const VARIABLES: [&str; 3] = [TARGET_VARIABLE, "CARGO_BUILD_TARGET_DIR", BUILD_VARIABLE];

/// The fields of `cargo metadata`.
#[derive(Deserialize)]
struct Folders {
    workspace_root: PathBuf,
    target_directory: Option<PathBuf>,
    /// It has the intermediate files.
    build_directory: Option<PathBuf>,
}

/// Returns the variables that replace each configured folder outside the worktree with Cargo's default.
/// `manifests` are relative to its root.
pub(super) fn variables(
    runner: &Runner<'_>,
    checkout: &Checkout,
    manifests: &[PathBuf],
    timeout: Timeout,
) -> Vec<(&'static str, PathBuf)> {
    let Some(folders) = ask_cargo(runner, checkout, manifests, timeout) else { return Vec::new() };
    let is_outside = |folder: &Path| {
        !folder.starts_with(&checkout.root) || folder.components().any(|part| part == Component::ParentDir)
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

/// Asks in the package of the current folder, or else in the topmost one. Returns `None` without a package or an answer.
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
    for name in VARIABLES {
        command.env_remove(name);
    }
    let folders = match runner.run(&mut command, "`cargo metadata`", timeout) {
        Ok(finished) => serde_json::from_str(&finished.output).map_err(|error| error.to_string()),
        Err(failure) => Err(failure.message),
    };
    if let Err(why) = &folders {
        note!("flamectl: warning: cannot check that {} has its own target folder of Cargo: {why}", checkout.name);
    }
    folders.ok()
}
