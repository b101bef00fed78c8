//! `cargo xtask upgrade-test [REV]`: runs a cluster under load while it changes between this checkout and a revision,
//! by default the previous release.

use std::fs;
use std::path::{Path, PathBuf};

use crate::dependency_cache;
use crate::shell::{Failure, cargo_command, command, finish, output, target_dir};
use crate::test_run;

const TESTS: [&str; 5] = [
    "cluster::faults::every_profile_counts_once_during_upgrades_and_faults",
    "cluster::open_upgrade::an_open_cluster_stays_open_with_one_setting",
    "cluster::open_upgrade::an_open_cluster_gets_credentials_and_a_secret",
    "cluster::open_upgrade::a_distributor_without_credentials_does_not_start_into_the_previous_release",
    "cluster::previous_queriers::gauges_and_rates_are_right_beside_a_querier_of_the_previous_release",
];

pub(crate) fn test(revision: Option<&str>) -> Result<(), Failure> {
    let revision = match revision {
        Some(revision) => revision.to_owned(),
        None => previous_release()?,
    };
    let commit = git(&["rev-parse", "--verify", "--end-of-options", &format!("{revision}^{{commit}}")])?;
    if git(&["diff", "--name-only", &commit, "--"])?.is_empty() {
        return Err(Failure(format!("{revision} has the same files as this checkout: there is nothing to upgrade")));
    }
    let suite = test_run::build(Some("tests"))?;
    let other = build(&commit)?;
    for test in TESTS {
        eprintln!("xtask: running {test} with {}", other.display());
        test_run::run_one(&suite, test, &[("FLAMESTORE_OTHER_RELEASE", &other.to_string_lossy())])?;
    }
    Ok(())
}

/// Returns the last commit of the previous release. The commit after a release sets the next version, so no tag is needed.
fn previous_release() -> Result<String, Failure> {
    let own = minor_release(env!("CARGO_PKG_VERSION"));
    let changes = git(&["log", "--first-parent", "--format=%P", "-G^version = ", "--", "Cargo.toml"])?;
    for parent in changes.lines().filter_map(|parents| parents.split_whitespace().next()) {
        let manifest = git(&["show", &format!("{parent}:Cargo.toml")])?;
        let version = manifest.lines().find_map(|line| line.strip_prefix("version = ")).map(|it| it.trim_matches('"'));
        if version.is_some_and(|version| !version.ends_with("-dev") && minor_release(version) != own) {
            return Ok(parent.to_owned());
        }
    }
    Err(Failure("the history has no previous release: run git fetch --unshallow, or name a revision".into()))
}

/// Returns `0.7` for `0.7.1`.
fn minor_release(version: &str) -> &str {
    version.rsplit_once('.').map_or(version, |(minor, _)| minor)
}

fn git(args: &[&str]) -> Result<String, Failure> {
    Ok(output(Path::new("git"), args)?.trim().to_owned())
}

/// Returns the server of a commit, `target/upgrade/COMMIT/flamestore`. Builds it if it does not exist.
fn build(commit: &str) -> Result<PathBuf, Failure> {
    let home = std::path::absolute(target_dir())?.join("upgrade").join(commit);
    let program = home.join("flamestore");
    let source = home.join("source");
    if program.exists() {
        return Ok(program);
    }
    fs::create_dir_all(&source)?;
    let archive = source.join("source.tar");
    let target = source.join("target");
    finish(command("git").args(["archive", commit, "--output"]).arg(&archive))?;
    finish(command("tar").arg("-xf").arg(&archive).current_dir(&source))?;
    // Cargo gives the packages of both revisions the same file names, so they cannot share a target directory.
    dependency_cache::copy(&target_dir().join("debug"), &target.join("debug"))?;
    let mut cargo = cargo_command();
    cargo.args(["build", "--locked", "--package", "flamestore"]);
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target);
    finish(cargo.env("FLAMESTORE_REVISION", commit).current_dir(&source))?;
    fs::rename(target.join("debug/flamestore"), &program)?;
    fs::remove_dir_all(&source)?;
    Ok(program)
}
