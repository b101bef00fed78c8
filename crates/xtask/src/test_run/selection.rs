//! Reads the arguments of `cargo xtask test`, and selects the tests that they name.

use super::{Test, Tier};
use crate::shell::Failure;

#[derive(Debug, Default)]
pub(super) struct Selection<'a> {
    pub(super) only_crate: Option<&'a str>,
    all: bool,
    long: bool,
    measure: bool,
    /// Parts of test names. If there are any, a test must contain one.
    names: Vec<&'a str>,
    skipped_names: Vec<&'a str>,
}

impl<'a> Selection<'a> {
    pub(super) fn parse(args: &[&'a str]) -> Result<Self, Failure> {
        let mut selection = Selection::default();
        let mut args = args.iter().copied();
        while let Some(arg) = args.next() {
            let mut value = || {
                let value = args.next().filter(|value| !value.starts_with('-'));
                value.ok_or_else(|| Failure(format!("{arg} needs a value")))
            };
            match arg {
                "--all" => selection.all = true,
                "--long" => selection.long = true,
                "--measure" => selection.measure = true,
                "--skip" => selection.skipped_names.push(value()?),
                "-p" | "--package" if selection.only_crate.is_some() => {
                    return Err(Failure(format!("{arg} can name only one crate")));
                }
                "-p" | "--package" => selection.only_crate = Some(value()?),
                _ if arg.starts_with('-') => {
                    return Err(Failure(format!(
                        "the flags of test are -p CRATE, --all, --long, --measure and --skip NAME, not {arg}"
                    )));
                }
                _ => selection.names.push(arg),
            }
        }
        Ok(selection)
    }

    /// Whether the examples in doc comments run too.
    pub(super) fn has_doc_examples(&self) -> bool {
        self.all && self.names.is_empty() && self.only_crate.is_none()
    }

    /// Fails if a name is in no test, because a renamed test would otherwise drop out of a run unnoticed.
    pub(super) fn check_names(&self, tests: &[Test]) -> Result<(), Failure> {
        let is_found = |part: &str| tests.iter().any(|test| test.to_string().contains(part));
        match self.names.iter().find(|part| !is_found(part)) {
            Some(part) => Err(Failure(format!("none of the {} tests has {part:?} in its name", tests.len()))),
            None => Ok(()),
        }
    }

    /// Returns the tests to run, and the tests that match the names but belong to another tier.
    pub(super) fn split<'t>(&self, tests: &'t [Test]) -> (Vec<&'t Test>, Vec<&'t Test>) {
        let matching = tests.iter().filter(|test| self.matches(&test.to_string()));
        matching.partition(|test| self.includes(test.tier()) || self.has_full_name_of(test))
    }

    /// Accepts the name with its package too, as the report prints it.
    fn has_full_name_of(&self, test: &Test) -> bool {
        self.names.iter().any(|name| *name == test.name || *name == test.to_string())
    }

    fn matches(&self, name: &str) -> bool {
        let is_named = self.names.is_empty() || self.names.iter().any(|part| name.contains(part));
        is_named && !self.skipped_names.iter().any(|part| name.contains(part))
    }

    fn includes(&self, tier: Tier) -> bool {
        match tier {
            Tier::Quick => self.all || !(self.long || self.measure),
            Tier::Tools => self.all,
            Tier::Long => self.long,
            Tier::Measure => self.measure,
            Tier::Manual => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::test;
    use super::*;

    fn selected(args: &[&str]) -> Vec<String> {
        let tests = [
            test("a::quick", ""),
            test("b::tools", "needs Go"),
            test("b::long", "long: builds an image"),
            test("b::measure", "measures perf"),
            test("b::manual", "writes files"),
        ];
        let (selected, _) = Selection::parse(args).unwrap().split(&tests);
        selected.iter().map(|test| test.name.clone()).collect()
    }

    #[test]
    fn flags_select_the_tiers() {
        assert_eq!(selected(&[]), ["a::quick"]);
        assert_eq!(selected(&["--all"]), ["a::quick", "b::tools"]);
        assert_eq!(selected(&["--long"]), ["b::long"]);
        assert_eq!(selected(&["--measure"]), ["b::measure"]);
        assert_eq!(selected(&["--all", "--long"]), ["a::quick", "b::tools", "b::long"]);
    }

    #[test]
    fn a_test_of_another_tier_runs_only_by_its_full_name() {
        assert_eq!(selected(&["--all", "b::"]), ["b::tools"]);
        assert_eq!(selected(&["b::tools", "b::manual"]), ["b::tools", "b::manual"]);
        assert_eq!(selected(&[&test("b::long", "").to_string()]), ["b::long"]);
    }

    #[test]
    fn values_of_flags_are_not_names() {
        assert_eq!(selected(&["--all", "--skip", "a::"]), ["b::tools"]);
        assert_eq!(selected(&["-p", "block"]), ["a::quick"]);
        assert_eq!(Selection::parse(&["quick", "-p", "block"]).unwrap().only_crate, Some("block"));
    }

    #[test]
    fn each_name_must_be_in_a_test() {
        let tests = [test("a::quick", "")];
        let check = |args: &[&str]| Selection::parse(args).unwrap().check_names(&tests).map_err(|failure| failure.0);
        assert_eq!(check(&["quick"]), Ok(()));
        assert_eq!(check(&["quick", "gone"]), Err("none of the 1 tests has \"gone\" in its name".to_owned()));
    }

    #[test]
    fn wrong_flags_are_refused() {
        let message = |args: &[&str]| Selection::parse(args).unwrap_err().0;
        assert_eq!(message(&["-p"]), "-p needs a value");
        assert_eq!(message(&["--skip", "--long"]), "--skip needs a value");
        assert_eq!(message(&["-p", "block", "-p", "head"]), "-p can name only one crate");
        assert!(message(&["--release"]).ends_with("not --release"));
    }
}
