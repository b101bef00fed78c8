//! `cargo xtask upgrade-test REV`: runs a cluster under load while it changes between this checkout and a revision.

use std::fs;
use std::path::{Path, PathBuf};

use crate::dependency_cache;
use crate::shell::{Failure, cargo_command, command, finish, output, target_dir};
use crate::test_run;

const TEST: &str = "cluster::faults::every_profile_counts_once_during_upgrades_and_faults";

pub(crate) fn test(revision: &str) -> Result<(), Failure> {
    let commit = git(&["rev-parse", "--verify", "--end-of-options", &format!("{revision}^{{commit}}")])?;
    if git(&["diff", "--name-only", &commit, "--"])?.is_empty() {
        return Err(Failure(format!("{revision} has the same files as this checkout: there is nothing to upgrade")));
    }
    let suite = test_run::build(Some("tests"))?;
    let other = build(&commit)?;
    eprintln!("xtask: running {TEST} with {}", other.display());
    test_run::run_one(&suite, TEST, &[("FLAMESTORE_OTHER_RELEASE", &other.to_string_lossy())])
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
    // It uses the copies only if the revision has the same features and profile, which those up to 0.3.0 have not.
    dependency_cache::copy(&target_dir().join("debug"), &target.join("debug"))?;
    let mut cargo = cargo_command();
    cargo.args(["build", "--locked", "--package", "flamestore"]);
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target);
    finish(cargo.env("FLAMESTORE_REVISION", commit).current_dir(&source))?;
    fs::rename(target.join("debug/flamestore"), &program)?;
    fs::remove_dir_all(&source)?;
    Ok(program)
}
