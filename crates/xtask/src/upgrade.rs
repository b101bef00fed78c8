//! `cargo xtask upgrade-test REV`: runs a cluster under load while it changes between this checkout and a revision.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use crate::shell::{Failure, TEST_BUILD, cargo_command, command, finish, output, target_dir};
use crate::test_run::{all_tests, run_one};

const TEST: &str = "cluster::faults::every_profile_counts_once_during_upgrades_and_faults";
/// The names of all packages of the workspace start with one of these, in every revision.
const OWN_PACKAGES: [&str; 2] = ["flamestore", "flamectl"];

pub(crate) fn test(revision: &str) -> Result<(), Failure> {
    let commit = git(&["rev-parse", "--verify", "--end-of-options", &format!("{revision}^{{commit}}")])?;
    if git(&["diff", "--name-only", &commit, "--"])?.is_empty() {
        return Err(Failure(format!("{revision} has the same files as this checkout: there is nothing to upgrade")));
    }
    let tests = all_tests()?;
    let test = tests.iter().find(|test| test.name == TEST).ok_or_else(|| Failure(format!("{TEST} does not exist")))?;
    let other = build(&commit)?;
    eprintln!("xtask: running {TEST} with {}", other.display());
    run_one(test, &[("FLAMESTORE_OTHER_RELEASE", &other.to_string_lossy())])
}

fn git(args: &[&str]) -> Result<String, Failure> {
    Ok(output(Path::new("git"), args)?.trim().to_owned())
}

/// Returns the server of a commit, `target/upgrade/COMMIT/flamestore`. Builds it if it does not exist.
fn build(commit: &str) -> Result<PathBuf, Failure> {
    let home = std::path::absolute(target_dir())?.join("upgrade").join(commit);
    let (program, source) = (home.join("flamestore"), home.join("source"));
    if program.exists() {
        return Ok(program);
    }
    fs::create_dir_all(&source)?;
    let (archive, target) = (source.join("source.tar"), source.join("target"));
    finish(command("git").args(["archive", commit, "--output"]).arg(&archive))?;
    finish(command("tar").arg("-xf").arg(&archive).current_dir(&source))?;
    // Cargo gives the packages of both revisions the same file names, so they cannot share a target directory.
    copy_dependencies(&target_dir().join("debug"), &target.join("debug"))?;
    let mut cargo = cargo_command();
    // `--examples` enables the features of dev-dependencies, with which the copies were compiled.
    cargo.args(["build", "--locked", "--bin", "flamestore", "--examples"]).args(TEST_BUILD);
    cargo.env("CARGO_TARGET_DIR", &target).env("CARGO_BUILD_BUILD_DIR", &target);
    finish(cargo.env("FLAMESTORE_REVISION", commit).current_dir(&source))?;
    fs::rename(target.join("debug/flamestore"), &program)?;
    fs::remove_dir_all(&source)?;
    Ok(program)
}

/// Copies the artifacts of third-party packages with their timestamps. Cargo rebuilds those that do not match.
fn copy_dependencies(from: &Path, to: &Path) -> Result<(), Failure> {
    let units = names(&from.join(".fingerprint"))?;
    let is_own = |unit: &&String| OWN_PACKAGES.iter().any(|prefix| unit.starts_with(prefix));
    let third_party: BTreeSet<&str> = units.iter().filter(|unit| !is_own(unit)).filter_map(|unit| hash(unit)).collect();
    for folder in [".fingerprint", "build", "deps"] {
        let (from, to) = (from.join(folder), to.join(folder));
        fs::create_dir_all(&to)?;
        let mut names = names(&from)?;
        names.retain(|name| hash(name).is_some_and(|hash| third_party.contains(hash)));
        for batch in names.chunks(500) {
            finish(command("cp").arg("-a").args(batch).arg(&to).current_dir(&from))?;
        }
    }
    Ok(())
}

fn names(folder: &Path) -> Result<Vec<String>, Failure> {
    fs::read_dir(folder)?.map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned())).collect()
}

/// Returns the hash in a name such as `libserde-0a1b.rlib`.
fn hash(name: &str) -> Option<&str> {
    Some(name.split('.').next()?.rsplit_once('-')?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn artifacts_of_the_workspace_are_not_copied() {
        let (from, to) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let files = [
            (".fingerprint/zstd-sys-01/lib", true),
            ("build/zstd-sys-01/output", true),
            ("deps/libzstd_sys-01.rlib", true),
            (".fingerprint/flamestore-tests-02/test", false),
            ("deps/all-02", false),
        ];
        for (file, _) in files {
            fs::create_dir_all(from.path().join(file).parent().unwrap()).unwrap();
            fs::write(from.path().join(file), "").unwrap();
        }
        copy_dependencies(from.path(), to.path()).unwrap();
        assert_eq!(files.map(|(file, _)| (file, to.path().join(file).exists())), files);
    }
}
