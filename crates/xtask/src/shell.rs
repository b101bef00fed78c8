//! Runs other programs, and finds the folders of the repository.

use std::ffi::OsStr;
use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A profile of Cargo. Tests use `Dev`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Profile {
    Dev,
    Release,
}

/// An error message for the developer.
#[derive(Debug)]
pub(crate) struct Failure(pub String);

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<std::io::Error> for Failure {
    fn from(e: std::io::Error) -> Self {
        Failure(e.to_string())
    }
}

impl From<serde_json::Error> for Failure {
    fn from(e: serde_json::Error) -> Self {
        Failure(e.to_string())
    }
}

/// Returns the top folder of the repository.
pub(crate) fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).expect("xtask is in crates/xtask").to_owned()
}

pub(crate) fn target_dir() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// Returns the target triple of this machine.
pub(crate) fn host() -> Result<String, Failure> {
    Ok(output(Path::new("rustc"), &["--print=host-tuple"])?.trim().to_owned())
}

/// Returns a command that runs in the top folder.
pub(crate) fn command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new(program);
    command.current_dir(root());
    // `cargo run` describes xtask in these variables. Some build scripts watch them, and would run again whenever a
    // developer changes between `cargo xtask` and `cargo`.
    for (name, _) in std::env::vars_os() {
        if ["CARGO_PKG_", "CARGO_MANIFEST_"].iter().any(|prefix| name.to_string_lossy().starts_with(prefix)) {
            command.env_remove(name);
        }
    }
    command
}

pub(crate) fn cargo_command() -> Command {
    command(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
}

pub(crate) fn cargo(args: &[&str]) -> Result<(), Failure> {
    finish(cargo_command().args(args))
}

/// Builds the server and flamectl. Returns their folder.
pub(crate) fn build_programs(profile: Profile) -> Result<PathBuf, Failure> {
    let (name, folder) = match profile {
        Profile::Dev => ("dev", "debug"),
        Profile::Release => ("release", "release"),
    };
    cargo(&["build", "--profile", name, "--package", "flamestore", "--package", "flamectl"])?;
    Ok(target_dir().join(folder))
}

pub(crate) fn run(program: &Path, args: &[&str]) -> Result<(), Failure> {
    finish(command(program).args(args))
}

pub(crate) fn output(program: &Path, args: &[&str]) -> Result<String, Failure> {
    stdout(command(program).args(args))
}

/// Runs a command, which must succeed.
pub(crate) fn finish(command: &mut Command) -> Result<(), Failure> {
    let status = command.status().map_err(|e| failed(command, e))?;
    if status.success() { Ok(()) } else { Err(failed(command, status)) }
}

/// Runs a command, which must succeed. Returns its standard output.
pub(crate) fn stdout(command: &mut Command) -> Result<String, Failure> {
    let out = command.output().map_err(|e| failed(command, e))?;
    if !out.status.success() {
        return Err(failed(command, format!("{}\n{}", out.status, String::from_utf8_lossy(&out.stderr)).trim_end()));
    }
    String::from_utf8(out.stdout).map_err(|e| failed(command, e))
}

fn failed(command: &Command, cause: impl fmt::Display) -> Failure {
    let words: Vec<_> = std::iter::once(command.get_program()).chain(command.get_args()).collect();
    Failure(format!("{} failed: {cause}", words.join(OsStr::new(" ")).display()))
}
