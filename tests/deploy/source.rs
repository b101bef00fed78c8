//! Tests that git has all files that are needed to build the programs.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::programs::{binary, built};
use flamestore_tests::run::{fetch, run};
use flamestore_tests::tools;

use super::checkout;
use super::installed::check_installation;

const LIMIT: Duration = Duration::from_secs(600);
const BUILD_LIMIT: Duration = Duration::from_secs(3600);
/// Output folder of `cargo xtask ui`. It is not in git, and the programs can be built without it.
const WEB_UI: &str = "services/ui/dist";

/// Returns the files of the repository from which a program was built, from the dependency file of cargo.
fn sources(program: &Path, root: &Path) -> Vec<PathBuf> {
    let text = fs::read_to_string(program.with_extension("d")).expect("the dependency file of the program");
    let files = text.replace("\\ ", "\0");
    let files = files.split_whitespace().map(|file| PathBuf::from(file.trim_end_matches(':').replace('\0', " ")));
    let files = files.filter_map(|file| Some(file.canonicalize().ok()?.strip_prefix(root).ok()?.to_owned()));
    files.filter(|file| !file.starts_with("target") && !file.starts_with(WEB_UI)).collect()
}

#[test]
#[ignore = "needs git"]
fn git_has_all_source_files() {
    let root = checkout("").canonicalize().unwrap();
    let mut list = Command::new("git");
    list.args(["ls-files", "-z", "--cached", "--others", "--exclude-standard"]).current_dir(&root);
    let known = run(&mut list, LIMIT);
    let known: BTreeSet<&Path> = known.split('\0').map(Path::new).collect();
    for program in [binary(), built("flamectl")] {
        let sources = sources(&program, &root);
        assert!(sources.len() > 50, "{}: {sources:?}", program.display());
        for source in sources {
            let inside = |known: &&Path| known.starts_with(&source);
            assert!(known.contains(&*source) || known.iter().any(inside), "git ignores {}", source.display());
        }
    }
}

/// Runs only if `FLAMESTORE_TEST_INSTALL` is set, because it compiles everything again.
#[test]
#[ignore = "compiles all dependencies again: .ci/run cargo-install"]
fn cargo_install_works_with_a_git_url() {
    if std::env::var_os("FLAMESTORE_TEST_INSTALL").is_none() {
        return tools::skip("FLAMESTORE_TEST_INSTALL is not set");
    }
    let home = tempfile::tempdir().unwrap();
    let address = format!("file://{}", checkout("").canonicalize().unwrap().display());
    let mut install = Command::new("cargo");
    install.args(["install", "--debug", "--locked", "--git", &address, "--root"]).arg(home.path());
    install.args(["flamestore", "flamectl"]).current_dir(home.path()).env_remove("RUSTC_WORKSPACE_WRAPPER");
    fetch(&mut install, BUILD_LIMIT);
    check_installation(home.path(), &checkout("deploy/systemd/flamestore.yaml").canonicalize().unwrap());
}
