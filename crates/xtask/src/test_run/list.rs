//! Builds the test programs and lists their tests.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::Value;

use crate::packages::is_own_package;
use crate::shell::{Failure, cargo_command, output, stdout};

/// The package with the tests of the real programs.
const PROGRAM_TESTS: &str = "flamestore-tests";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tier {
    Quick,
    /// Needs more than Rust.
    Tools,
    /// Takes long, or repeats a feature of another test with more variants.
    Long,
    /// Bounds the shares or seconds that a live profiler reports.
    Measure,
    /// Runs only by its name.
    Manual,
}

/// An executable of the workspace.
#[derive(Debug, Clone, Default)]
pub(crate) struct Program {
    pub(crate) path: PathBuf,
    /// The folder of the package, which is the working directory of its tests.
    pub(crate) package: PathBuf,
    pub(crate) has_tests: bool,
}

#[derive(Debug)]
pub(crate) struct Test {
    pub(crate) program: Program,
    pub(crate) name: String,
    /// The text of `#[ignore]`, or an empty string.
    pub(crate) reason: String,
}

impl Test {
    pub(crate) fn tier(&self) -> Tier {
        match self.reason.split_whitespace().next() {
            None => Tier::Quick,
            Some("needs") => Tier::Tools,
            Some("long:") => Tier::Long,
            Some("measures") => Tier::Measure,
            Some(_) => Tier::Manual,
        }
    }

    /// Whether the test belongs to the package with the tests of the real programs.
    pub(super) fn starts_programs(&self) -> bool {
        self.program.package.file_name().is_some_and(|folder| folder == "tests")
    }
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
    /// The programs that were built with the tests, such as `target/debug/flamectl`.
    pub(crate) programs: Vec<PathBuf>,
}

/// Builds and lists the tests of one crate, or of the workspace.
pub(crate) fn build(only_crate: Option<&str>) -> Result<Suite, Failure> {
    let package = only_crate.map(package_name);
    let mut built = match &package {
        None => cargo_build(&["--workspace", "--bins", "--tests"])?,
        Some(package) => cargo_build(&["--package", package, "--tests"])?,
    };
    // Nearly all of these tests start the server. A test that needs another program builds it.
    if package.as_deref() == Some(PROGRAM_TESTS) {
        built.extend(cargo_build(&["--package", "flamestore"])?);
    }
    let (mut test_programs, programs): (Vec<Program>, Vec<Program>) =
        built.into_iter().partition(|program| program.has_tests);
    test_programs.sort_by(|a, b| (&b.package, &b.path).cmp(&(&a.package, &a.path)));
    let mut tests = Vec::new();
    for program in test_programs {
        tests.extend(tests_of(&program)?);
    }
    Ok(Suite { tests, programs: programs.into_iter().map(|program| program.path).collect() })
}

/// Builds all programs of the workspace, and returns their paths.
pub(super) fn build_all_programs() -> Result<Vec<PathBuf>, Failure> {
    Ok(cargo_build(&["--workspace", "--bins"])?.into_iter().map(|program| program.path).collect())
}

/// Returns the executables that Cargo has built or found up to date.
fn cargo_build(args: &[&str]) -> Result<Vec<Program>, Failure> {
    let mut cargo = cargo_command();
    cargo.args(["build", "--message-format=json-render-diagnostics"]).args(args).stderr(Stdio::inherit());
    Ok(stdout(&mut cargo)?.lines().filter_map(|line| executable(&serde_json::from_str(line).ok()?)).collect())
}

/// Accepts the name of a crate with or without the prefix of its package.
fn package_name(name: &str) -> String {
    if is_own_package(name) { name.to_owned() } else { format!("flamestore-{name}") }
}

/// Returns the executable that a JSON message of Cargo announces.
fn executable(message: &Value) -> Option<Program> {
    let path = message["executable"].as_str()?.into();
    let package = Path::new(message["manifest_path"].as_str()?).parent()?.into();
    Some(Program { path, package, has_tests: message["profile"]["test"] == true })
}

fn tests_of(program: &Program) -> Result<Vec<Test>, Failure> {
    let all = output(&program.path, &["--list"])?;
    let ignored = output(&program.path, &["--list", "--ignored"])?;
    let test = |name: &str| {
        let mut reason = String::new();
        if names(&ignored).any(|other| other == name) {
            // A list has no reasons. The program prints them when it leaves a test out.
            reason = ignore_reason(&output(&program.path, &["--exact", name])?)
                .ok_or_else(|| Failure(format!("the test {name} is ignored without a reason")))?;
        }
        Ok(Test { program: program.clone(), name: name.to_owned(), reason })
    };
    names(&all).map(test).collect()
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.lines().filter_map(|line| line.strip_suffix(": test"))
}

fn ignore_reason(output: &str) -> Option<String> {
    let (_, reason) = output.lines().find_map(|line| line.split_once(" ... ignored, "))?;
    Some(reason.to_owned())
}

#[cfg(test)]
mod tests {
    use super::super::tests::test;
    use super::*;

    #[test]
    fn the_reason_of_an_ignored_test_selects_its_tier() {
        let tier = |output| ignore_reason(output).map(|reason| test("a", &reason).tier());
        assert_eq!(tier("running 1 test\ntest a ... ignored, needs Go\n"), Some(Tier::Tools));
        assert_eq!(tier("test a ... ignored, long: builds an image\n"), Some(Tier::Long));
        assert_eq!(tier("test a ... ignored, measures perf\n"), Some(Tier::Measure));
        assert_eq!(tier("test a ... ignored, writes files\n"), Some(Tier::Manual));
        assert_eq!(tier("test a ... ignored\n"), None);
    }

    #[test]
    fn the_prefix_of_a_package_is_optional() {
        let names = ["block", "flamestore-block", "flamestore", "flamectl"].map(package_name);
        assert_eq!(names, ["flamestore-block", "flamestore-block", "flamestore", "flamectl"]);
    }
}
