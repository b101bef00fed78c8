//! Formats the results of a run, and decides whether it has passed.

use super::process::{Outcome, Status};
use super::{Test, Tier};
use crate::shell::Failure;

/// Maximum number of tests that an empty run suggests.
const MAX_LISTED: usize = 10;

pub(super) fn line(outcome: &Outcome) -> String {
    let word = match outcome.status {
        Status::Passed => "ok",
        Status::Skipped(_) => "skipped",
        Status::Failed(_) => "FAILED",
    };
    format!("test {} ... {word} ({:.1} s)\n", outcome.test, outcome.duration.as_secs_f64())
}

/// Returns the output of the failed tests, the tests that did not pass with their reasons, and the totals.
pub(super) fn summary(outcomes: &[Outcome], left_out: &[&Test]) -> String {
    let mut text = String::from("\n");
    let mut skipped = Vec::new();
    let mut failed = Vec::new();
    for Outcome { test, status, output, .. } in outcomes {
        match status {
            Status::Passed => {}
            Status::Skipped(reason) => skipped.push(format!("skipped: {test}: {reason}\n")),
            Status::Failed(reason) => {
                text += &format!("---- {test} ----\n{output}\n");
                failed.push(format!("FAILED: {test}: {reason}\n"));
            }
        }
    }
    if outcomes.is_empty() {
        for test in left_out.iter().take(MAX_LISTED) {
            text += &format!("matches, but needs its full name or other flags: {test}\n");
        }
    }
    for test in left_out.iter().filter(|test| test.tier() == Tier::Manual) {
        text += &format!("runs only by name: {}: {}\n", test.name, test.reason);
    }
    for (tier, flag) in [(Tier::Tools, "--all"), (Tier::Long, "--long"), (Tier::Measure, "--measure")] {
        let count = left_out.iter().filter(|test| test.tier() == tier).count();
        if count > 0 {
            text += &format!("{count} more tests run with {flag}\n");
        }
    }
    text += &(skipped.concat() + &failed.concat());
    let skipped = skipped.len();
    let failed = failed.len();
    let passed = outcomes.len() - skipped - failed;
    let result = if failed == 0 && !outcomes.is_empty() { "ok" } else { "FAILED" };
    text + &format!("test result: {result}. {passed} passed; {failed} failed; {skipped} skipped\n")
}

pub(super) fn verdict(outcomes: &[Outcome]) -> Result<(), Failure> {
    if outcomes.is_empty() {
        Err(Failure("no test was run".into()))
    } else if outcomes.iter().any(|outcome| matches!(outcome.status, Status::Failed(_))) {
        Err(Failure("tests failed".into()))
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::super::tests::test;
    use super::*;

    fn outcome(test: &Test, status: Status) -> Outcome<'_> {
        Outcome { test, status, output: "its output".into(), duration: Default::default() }
    }

    #[test]
    fn skips_are_listed() {
        let test = test("sdk", "needs Go");
        let outcomes = [outcome(&test, Status::Passed), outcome(&test, Status::Skipped("go is missing".into()))];
        let text = summary(&outcomes, &[]);
        assert!(text.contains("sdk: go is missing\n") && text.ends_with("1 passed; 0 failed; 1 skipped\n"), "{text}");
        assert!(verdict(&outcomes).is_ok());
    }

    #[test]
    fn one_failure_or_an_empty_run_fails() {
        let test = test("a", "");
        let outcomes = [outcome(&test, Status::Passed), outcome(&test, Status::Failed("timeout".into()))];
        assert!(summary(&outcomes, &[]).contains("its output"));
        assert!(verdict(&outcomes).is_err());
        assert!(verdict(&[]).is_err());
        assert!(summary(&[], &[&test]).contains(&format!("needs its full name or other flags: {test}\n")));
    }
}
