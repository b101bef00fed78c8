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
    let mut lines = String::new();
    for unit in units.difference(expected) {
        let (name, has) = name_and_features(unit);
        let in_workspace = expected.iter().map(|unit| name_and_features(unit)).filter(|other| other.0 == name);
        let in_workspace: BTreeSet<&str> = in_workspace.flat_map(|(_, features)| features).collect();
        lines += &format!("  {name} lacks {}\n", Vec::from_iter(&in_workspace - &has).join(", "));
    }
    (!lines.is_empty()).then(|| {
        format!(
            "a build of {package} has other features than one of the workspace:\n{lines}\
             Add them to crates/workspace-hack/Cargo.toml, or run `cargo hakari generate` (cargo install cargo-hakari).\n\
             A crate that uses no other crate of the workspace must depend on flamestore-workspace-hack."
        )
    })
}

fn name_and_features(unit: &str) -> (&str, BTreeSet<&str>) {
    let (name, features) = unit.trim_end_matches(']').rsplit_once(" [").unwrap_or((unit, ""));
    (name, features.split_terminator(',').collect())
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
        assert!(message.contains("of the workspace:\n  libc v0.2.1 lacks default\nAdd them"), "{message}");
    }
}
