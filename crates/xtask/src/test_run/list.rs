//! Builds the test programs and lists their tests.

use std::fmt;
use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::shell::{Failure, build_for_tests, output};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Tier {
    Quick,
    Full,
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

/// Returns the tests of the workspace: those of `tests`, then `services`, then `crates`, so that slow ones start first.
pub(crate) fn all_tests() -> Result<Vec<Test>, Failure> {
    let mut programs: Vec<Program> = build_for_tests()?.lines().filter_map(test_program).collect();
    programs.sort_by(|a, b| (&b.package, &b.path).cmp(&(&a.package, &a.path)));
    let mut tests = Vec::new();
    for program in programs {
        tests.extend(tests_of(&program)?);
    }
    Ok(tests)
}

/// Returns the test program that a JSON message of Cargo announces.
fn test_program(message: &str) -> Option<Program> {
    let message: Value = serde_json::from_str(message).ok()?;
    let path = message["executable"].as_str()?.into();
    let package = Path::new(message["manifest_path"].as_str()?).parent()?.into();
    (message["profile"]["test"] == true).then_some(Program { path, package })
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
    Some(if reason.starts_with("needs ") { Tier::Full } else { Tier::Manual(reason.to_owned()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_reason_of_an_ignored_test_selects_its_tier() {
        assert_eq!(tier("running 1 test\ntest a ... ignored, needs Go\n"), Some(Tier::Full));
        assert_eq!(tier("test a ... ignored, writes files\n"), Some(Tier::Manual("writes files".into())));
        assert_eq!(tier("test a ... ignored\n"), None);
    }
}
