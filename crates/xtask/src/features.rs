//! Checks that each dependency has the same features, whichever package is built and whether or not with its tests.
//!
//! Otherwise Cargo compiles the dependency again, and everything that uses it. `crates/workspace-hack` selects the
//! features.

use std::collections::BTreeSet;

use crate::packages::members;
use crate::shell::{Failure, cargo_command, stdout};

/// It starts every other build, so it must not wait for the dependencies of `workspace-hack`.
const EXEMPT: &str = "flamestore-xtask";
/// The dependencies of a build and of its tests. Those that run in the compiler have features of their own, so the
/// last view leaves them out.
const VIEWS: [&str; 3] = ["normal,build", "normal,build,dev", "normal,dev,no-proc-macro"];

pub(crate) fn check() -> Result<(), Failure> {
    let everything = units(&["--workspace"], VIEWS[1])?;
    let linked = units(&["--workspace"], VIEWS[2])?;
    for package in members()?.iter().filter(|name| *name != EXEMPT) {
        for (edges, expected) in VIEWS.into_iter().zip([&everything, &everything, &linked]) {
            if let Some(fault) = fault(package, &units(&["--package", package], edges)?, expected) {
                return Err(Failure(fault));
            }
        }
    }
    Ok(())
}

/// Returns lines such as `libc v0.2.1 [default,std]`.
fn units(selection: &[&str], edges: &str) -> Result<BTreeSet<String>, Failure> {
    let mut cargo = cargo_command();
    cargo.args(["tree", "--locked", "--color=never", "--prefix=none", "--format={p} [{f}]", "--edges", edges]);
    let tree = stdout(cargo.args(selection))?;
    Ok(tree.lines().map(|line| line.trim_end_matches(" (*)").to_owned()).collect())
}

fn fault(package: &str, units: &BTreeSet<String>, expected: &BTreeSet<String>) -> Option<String> {
    let others: Vec<&str> = units.difference(expected).map(String::as_str).collect();
    if others.is_empty() {
        return None;
    }
    Some(format!(
        "these dependencies of {package} have more features in the workspace:\n  {}\n\
         Run `cargo hakari generate`. A crate that uses no other crate of the workspace must depend on \
         flamestore-workspace-hack.",
        others.join("\n  ")
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(lines: &[&str]) -> BTreeSet<String> {
        lines.iter().map(|line| line.to_string()).collect()
    }

    #[test]
    fn a_package_may_have_fewer_dependencies_but_not_fewer_features() {
        let workspace = set(&["libc v0.2.1 [default,std]", "snap v1.1.0 []"]);
        assert_eq!(fault("model", &set(&["snap v1.1.0 []"]), &workspace), None);
        let message = fault("model", &set(&["libc v0.2.1 [std]", "snap v1.1.0 []"]), &workspace).unwrap();
        assert!(
            message.contains("of model have more features in the workspace:\n  libc v0.2.1 [std]\nRun"),
            "{message}"
        );
    }
}
