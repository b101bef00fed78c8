//! Builds the test programs and lists their tests.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use crate::packages::is_own_package;
use crate::shell::{Failure, cargo_command, output, stdout};

/// The package with the tests of the real programs.
const PROGRAM_TESTS: &str = "flamestore-tests";

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Tier {
    Quick,
    /// Needs more than Rust.
    Tools,
    /// Builds images, or takes minutes.
    Long,
    /// Holds the reason of `#[ignore]`.
    Manual(String),
}

/// An executable with tests.
#[derive(Debug, Clone, Default)]
pub(crate) struct Program {
    pub(crate) path: PathBuf,
    /// The folder of the package, which is the working directory of its tests.
    pub(crate) package: PathBuf,
}

#[derive(Debug)]
pub(crate) struct Test {
    pub(crate) program: Program,
    pub(crate) name: String,
    pub(crate) tier: Tier,
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.program.package.file_name().unwrap_or_default().display(), self.name)
    }
}

/// The result of a build.
#[derive(Debug)]
pub(crate) struct Suite {
    /// Those of `tests` come first, then `services`, then `crates`, so that slow ones start early.
    pub(crate) tests: Vec<Test>,
    /// The names of the programs that were built with the tests, such as `flamectl`.
    pub(crate) programs: Vec<String>,
}

/// Builds and lists the tests of one crate, or of the workspace.
pub(crate) fn build(only_crate: Option<&str>) -> Result<Suite, Failure> {
    let package = only_crate.map(package_name);
    let mut messages = match &package {
        None => cargo_build(&["--workspace", "--bins", "--tests"])?,
        Some(package) => cargo_build(&["--package", package, "--tests"])?,
    };
    // Nearly all of these tests start the server. A test that needs another program builds it.
    if package.as_deref() == Some(PROGRAM_TESTS) {
        messages += &cargo_build(&["--package", "flamestore"])?;
    }
    let mut test_programs = Vec::new();
    let mut programs = Vec::new();
    for line in messages.lines() {
        let message: Value = serde_json::from_str(line).unwrap_or_default();
        let Some(program) = executable(&message) else { continue };
        if message["profile"]["test"] == true {
            test_programs.push(program);
        } else {
            programs.extend(message["target"]["name"].as_str().map(str::to_owned));
        }
    }
    test_programs.sort_by(|a, b| (&b.package, &b.path).cmp(&(&a.package, &a.path)));
    let mut tests = Vec::new();
    for program in test_programs {
        tests.extend(tests_of(&program)?);
    }
    Ok(Suite { tests, programs })
}

/// Returns the JSON messages of Cargo.
fn cargo_build(args: &[&str]) -> Result<String, Failure> {
    let mut cargo = cargo_command();
    stdout(cargo.args(["build", "--message-format=json-render-diagnostics"]).args(args).stderr(Stdio::inherit()))
}

/// Accepts the name of a crate with or without the prefix of its package.
fn package_name(name: &str) -> String {
    if is_own_package(name) { name.to_owned() } else { format!("flamestore-{name}") }
}

/// Returns the executable that a JSON message of Cargo announces.
fn executable(message: &Value) -> Option<Program> {
    let path = message["executable"].as_str()?.into();
    let package = Path::new(message["manifest_path"].as_str()?).parent()?.into();
    Some(Program { path, package })
}

fn tests_of(program: &Program) -> Result<Vec<Test>, Failure> {
    let all = output(&program.path, &["--list"])?;
    let ignored = output(&program.path, &["--list", "--ignored"])?;
    let test = |name: &str| {
        let tier = match names(&ignored).any(|other| other == name) {
            // A list has no reasons. The program prints them when it leaves a test out.
            true => tier(&output(&program.path, &["--exact", name])?)
                .ok_or_else(|| Failure(format!("the test {name} is ignored without a reason")))?,
            false => Tier::Quick,
        };
        Ok(Test { program: program.clone(), name: name.to_owned(), tier })
    };
    names(&all).map(test).collect()
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.lines().filter_map(|line| line.strip_suffix(": test"))
}

fn tier(output: &str) -> Option<Tier> {
    let (_, reason) = output.lines().find_map(|line| line.split_once(" ... ignored, "))?;
    Some(match reason.split_once(' ') {
        Some(("needs", _)) => Tier::Tools,
        Some(("long:", _)) => Tier::Long,
        _ => Tier::Manual(reason.to_owned()),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_an_ignored_test_selects_its_tier() {
        assert_eq!(tier("running 1 test\ntest a ... ignored, needs Go\n"), Some(Tier::Tools));
        assert_eq!(tier("test a ... ignored, long: builds an image\n"), Some(Tier::Long));
        assert_eq!(tier("test a ... ignored, writes files\n"), Some(Tier::Manual("writes files".into())));
        assert_eq!(tier("test a ... ignored\n"), None);
    }

    #[test]
    fn the_prefix_of_a_package_is_optional() {
        let names = ["block", "flamestore-block", "flamestore", "flamectl"].map(package_name);
        assert_eq!(names, ["flamestore-block", "flamestore-block", "flamestore", "flamectl"]);
    }
}
