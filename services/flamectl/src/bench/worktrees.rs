//! Checks out a revision, and copies the working tree, into temporary worktrees. So no build or run writes to the user's files,
//! and both sides start equally clean.

use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::symlink;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;
use std::{fs, io};

use super::cargo;
use super::runner::{Runner, Timeout, remove_folder};
use crate::failure::{Exit, Failure};

/// In a hook, these point to the user's index and files.
pub(super) const GIT_VARIABLES: [&str; 5] =
    ["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_COMMON_DIR", "GIT_PREFIX"];
const SUBMODULE_ENTRY: &[u8] = b"160000 commit ";

/// The files of one side.
#[derive(Clone)]
pub(super) struct Checkout {
    pub(super) name: String,
    pub(super) root: PathBuf,
    /// The counterpart of the current folder.
    pub(super) current: PathBuf,
    /// The root of the user's working tree.
    pub(super) original: PathBuf,
    /// They keep the output of its builds apart from that of the other side.
    pub(super) variables: Vec<(&'static str, PathBuf)>,
}

/// Dropping it removes the worktrees, and git's records of them.
pub(super) struct Worktrees<'a> {
    runner: &'a Runner<'a>,
    timeout: Timeout,
    pub(super) checkouts: Vec<Checkout>,
    added: Vec<Added>,
}

struct Added {
    repository: PathBuf,
    folder: PathBuf,
}

impl<'a> Worktrees<'a> {
    pub(super) fn create(runner: &'a Runner<'a>, revision: &str, time: Duration) -> Result<Self, Failure> {
        let here = Path::new(".");
        let original = path_of(&ask(here, &["rev-parse", "--show-toplevel"]).map_err(|it| it.at("--against"))?);
        let current = path_of(&ask(here, &["rev-parse", "--show-prefix"])?);
        let commit = commit_of(&original, revision).ok_or_else(|| {
            Failure::usage(format!("--against: git has no revision {revision:?}; a shallow clone must fetch it first"))
        })?;
        let checkout = |side: &str, name: String| {
            // Paths of equal length give both sides the same layout of memory. Some builds use the name of their folder.
            let root = runner.folder().join(side).join(original.file_name().unwrap_or("root".as_ref()));
            Checkout { name, current: root.join(&current), root, original: original.clone(), variables: Vec::new() }
        };
        let before = checkout("old", format!("{revision} ({commit:.8})"));
        let after = checkout("new", "the working tree".to_owned());
        let timeout = Timeout { time, option: "--build-timeout" };
        let mut worktrees = Worktrees { runner, timeout, checkouts: Vec::new(), added: Vec::new() };
        worktrees.check_out(&original, &commit, &before.root)?;
        worktrees.copy(&original, &after.root)?;
        if let Some(lacking) = [&before, &after].into_iter().find(|it| !it.current.is_dir()) {
            return Err(Failure::usage(format!("git has no folder {} in {}", current.display(), lacking.name)));
        }
        let manifests = files(&original, &["Cargo.toml", "*/Cargo.toml"])?;
        for checkout in [before, after] {
            let variables = cargo::variables(runner, &checkout, &manifests, timeout);
            worktrees.checkouts.push(Checkout { variables, ..checkout });
        }
        Ok(worktrees)
    }

    /// Includes the submodules that the user has.
    fn check_out(&mut self, repository: &Path, commit: &str, folder: &Path) -> Result<(), Failure> {
        self.add(repository, commit, folder, "--checkout")?;
        for entry in ask(repository, &["ls-tree", "-r", "-z", commit])?.split(|byte| *byte == 0) {
            let Some(entry) = entry.strip_prefix(SUBMODULE_ENTRY) else { continue };
            let Some(tab) = entry.iter().position(|byte| *byte == b'\t') else { continue };
            let path = OsStr::from_bytes(&entry[tab + 1..]);
            if is_repository(&repository.join(path)) {
                self.check_out(&repository.join(path), &String::from_utf8_lossy(&entry[..tab]), &folder.join(path))?;
            }
        }
        Ok(())
    }

    /// Copies all files that git does not ignore, with their changes.
    fn copy(&mut self, repository: &Path, folder: &Path) -> Result<(), Failure> {
        if let Some(head) = commit_of(repository, "HEAD") {
            self.add(repository, &head, folder, "--no-checkout")?;
            ask(folder, &["read-tree", "HEAD"])?;
        }
        for path in &files(repository, &[])? {
            self.runner.interrupt.check()?;
            let from = repository.join(path);
            let to = folder.join(path);
            // TMPDIR can be within the working tree.
            if from.starts_with(self.runner.folder()) {
                continue;
            }
            // The index can still list the contents of a folder that is now a link, which leads to the user's files.
            if to.ancestors().any(Path::is_symlink) {
                continue;
            }
            if !from.is_symlink() && is_repository(&from) {
                self.copy(&from, &to)?;
            } else {
                copy_file(&from, &to).map_err(|error| Failure::file(&from.display().to_string(), &error))?;
            }
        }
        Ok(())
    }

    fn add(&mut self, repository: &Path, commit: &str, folder: &Path, option: &str) -> Result<(), Failure> {
        // An interrupted git can leave its record.
        self.added.push(Added { repository: repository.to_owned(), folder: folder.to_owned() });
        let mut command = git(repository);
        command.args(["worktree", "add", "--quiet", "--detach", option]).arg(folder).arg(commit);
        self.runner.run(&mut command, &format!("`git worktree add` in {}", repository.display()), self.timeout)?;
        Ok(())
    }
}

impl Drop for Worktrees<'_> {
    fn drop(&mut self) {
        for Added { repository, folder } in self.added.iter().rev() {
            remove_folder(folder);
            let _ = git(repository).args(["worktree", "remove", "--force", "--force"]).arg(folder).output();
        }
    }
}

/// The user's hooks do not run, and a second Ctrl-C does not reach git while it cleans up.
fn git(folder: &Path) -> Command {
    let mut command = Command::new("git");
    command.current_dir(folder).process_group(0).stdin(Stdio::null());
    command.args(["-c", "core.hooksPath=/dev/null", "-c", "core.fsmonitor=false"]);
    for name in GIT_VARIABLES {
        command.env_remove(name);
    }
    command
}

fn ask(folder: &Path, arguments: &[&str]) -> Result<Vec<u8>, Failure> {
    let failed = |why: &str| Failure::new(Exit::Command, format!("`git {}` has failed: {}", arguments[0], why.trim()));
    let output = git(folder).args(arguments).output().map_err(|error| failed(&error.to_string()))?;
    if output.status.success() { Ok(output.stdout) } else { Err(failed(&String::from_utf8_lossy(&output.stderr))) }
}

/// Returns the files that git does not ignore. Without patterns, these are all.
fn files(repository: &Path, patterns: &[&str]) -> Result<Vec<PathBuf>, Failure> {
    let list =
        ask(repository, &[&["ls-files", "-z", "--cached", "--others", "--exclude-standard"], patterns].concat())?;
    let mut paths = Vec::from_iter(list.split(|byte| *byte == 0).filter(|path| !path.is_empty()));
    // A file with a conflict is listed several times.
    paths.dedup();
    Ok(paths.into_iter().map(|path| OsStr::from_bytes(path).into()).collect())
}

fn commit_of(repository: &Path, revision: &str) -> Option<String> {
    let commit = format!("{revision}^{{commit}}");
    let id = ask(repository, &["rev-parse", "--verify", "--end-of-options", &commit]).ok()?;
    Some(String::from_utf8_lossy(&id).trim().to_owned())
}

fn path_of(line: &[u8]) -> PathBuf {
    OsStr::from_bytes(line.strip_suffix(b"\n").unwrap_or(line)).into()
}

fn is_repository(folder: &Path) -> bool {
    folder.join(".git").exists()
}

/// Skips a file that the user has deleted.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    if !from.is_symlink() && !from.is_file() {
        return Ok(());
    }
    fs::create_dir_all(to.parent().unwrap_or(to))?;
    if from.is_symlink() { symlink(fs::read_link(from)?, to) } else { fs::copy(from, to).map(drop) }
}
