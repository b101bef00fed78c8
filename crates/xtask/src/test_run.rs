//! `cargo xtask test`: runs each test once, in a process of its own, and reports failed and skipped tests.
//!
//! | attribute | the test runs |
//! |---|---|
//! | none | always; it needs only Rust, a C compiler, make and binutils |
//! | `#[ignore = "needs …"]` | with `--all`; it needs other tools, or more time than a quick test |
//! | `#[ignore = "long: …"]` | with `--long` |
//! | `#[ignore = "…"]` | if its full name is given |
//!
//! A test that cannot run on a machine prints `skipped: REASON`. If `CI` is set, this fails the run.

mod list;
mod process;
mod report;
mod selection;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

pub(crate) use list::{Suite, Test, Tier, build};
use process::Outcome;
use selection::Selection;

use crate::shell::{Failure, cargo};

/// Tells the tests of the real programs which programs are up to date. They build the others.
const BUILT_PROGRAMS: &str = "FLAMESTORE_BUILT_PROGRAMS";

pub(crate) fn run(args: &[&str]) -> Result<(), Failure> {
    let selection = Selection::parse(args)?;
    let suite = build(selection.only_crate)?;
    selection.check_names(&suite.tests)?;
    let (selected, left_out) = selection.split(&suite.tests);
    let examples =
        if selection.has_doc_examples() { cargo(&["test", "--doc", "--quiet", "--workspace"]) } else { Ok(()) };

    let cores = thread::available_parallelism().map_or(1, usize::from);
    let (quick, heavy): (Vec<&Test>, Vec<&Test>) = selected.iter().partition(|test| test.tier == Tier::Quick);
    let programs = suite.programs.join(" ");
    let environment = [(BUILT_PROGRAMS, programs.as_str())];
    // Many quick tests wait for a timer or the disk. The others run compilers and whole clusters.
    let mut outcomes = run_concurrently("quick", &quick, 2 * cores, &environment);
    outcomes.extend(run_concurrently("other", &heavy, cores, &environment));
    print!("{}", report::summary(&outcomes, &left_out));
    report::verdict(&outcomes, std::env::var_os("CI").is_some()).and(examples)
}

/// Runs the test with this name, with additional environment variables. A skip is a failure.
pub(crate) fn run_one(suite: &Suite, name: &str, environment: &[(&str, &str)]) -> Result<(), Failure> {
    let test = suite.tests.iter().find(|test| test.name == name);
    let outcome = process::run(test.ok_or_else(|| Failure(format!("{name} does not exist")))?, environment);
    print!("{}{}", outcome.output, report::line(&outcome));
    report::verdict(&[outcome], true)
}

#[expect(clippy::disallowed_methods, reason = "the time is only printed")]
fn run_concurrently<'a>(
    tier: &str,
    tests: &[&'a Test],
    workers: usize,
    environment: &[(&str, &str)],
) -> Vec<Outcome<'a>> {
    if tests.is_empty() {
        return Vec::new();
    }
    let next = AtomicUsize::new(0);
    let started = Instant::now();
    let work = || -> Vec<Outcome<'a>> {
        std::iter::from_fn(|| tests.get(next.fetch_add(1, Ordering::Relaxed)))
            .map(|test| process::run(test, environment))
            .inspect(|outcome| print!("{}", report::line(outcome)))
            .collect()
    };
    let outcomes = thread::scope(|scope| {
        let workers: Vec<_> = (0..workers).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().expect("a worker does not panic")).collect()
    });
    println!("{} {tier} tests took {} s", tests.len(), started.elapsed().as_secs());
    outcomes
}

#[cfg(test)]
mod tests {
    use super::*;

    pub(super) fn test(name: &str, tier: Tier) -> Test {
        Test { program: Default::default(), name: name.into(), tier }
    }
}
