//! `cargo xtask test`: runs each test once, in a process of its own, and reports failed and skipped tests.
//!
//! | attribute | the test runs |
//! |---|---|
//! | none | always; it needs only Rust, a C compiler, make and binutils |
//! | `#[ignore = "needs …"]` | with `--all` |
//! | `#[ignore = "…"]` | if its full name is given |
//!
//! A test that cannot run on a machine prints `skipped: REASON`. If `CI` is set, this fails the run.

mod list;
mod process;
mod report;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

pub(crate) use list::{Test, Tier, all_tests};
use process::Outcome;

use crate::shell::{Failure, TEST_BUILD, cargo};

/// Arguments: `--all`, and parts of test names.
pub(crate) fn run(args: &[&str]) -> Result<(), Failure> {
    let (flags, filters): (Vec<&str>, Vec<&str>) = args.iter().partition(|arg| arg.starts_with('-'));
    let all = match flags[..] {
        [] => false,
        ["--all"] => true,
        _ => return Err(Failure(format!("the only flag of test is --all, not {}", flags.join(" ")))),
    };
    let tests = all_tests()?;
    let (selected, left_out) = select(&tests, all, &filters);
    let has_examples = all && filters.is_empty();
    let examples = if has_examples { cargo(&[&["test", "--doc", "--quiet"], TEST_BUILD].concat()) } else { Ok(()) };

    let cores = thread::available_parallelism().map_or(1, usize::from);
    let (quick, heavy): (Vec<&Test>, Vec<&Test>) = selected.iter().partition(|test| test.tier == Tier::Quick);
    // Many quick tests wait for a timer or the disk. The others run compilers and whole clusters.
    let mut outcomes = run_concurrently("quick", &quick, 2 * cores);
    outcomes.extend(run_concurrently("other", &heavy, cores));
    print!("{}", report::summary(&outcomes, &left_out));
    report::verdict(&outcomes, std::env::var_os("CI").is_some()).and(examples)
}

/// Runs one test with additional environment variables. A skip is a failure.
pub(crate) fn run_one(test: &Test, environment: &[(&str, &str)]) -> Result<(), Failure> {
    let outcome = process::run(test, environment);
    print!("{}{}", outcome.output, report::line(&outcome));
    report::verdict(&[outcome], true)
}

/// Returns the tests to run, and the tests that match the filters but belong to another tier.
fn select<'a>(tests: &'a [Test], all: bool, filters: &[&str]) -> (Vec<&'a Test>, Vec<&'a Test>) {
    let matches = |test: &&Test| filters.is_empty() || filters.iter().any(|part| test.to_string().contains(part));
    tests.iter().filter(matches).partition(|test| match test.tier {
        Tier::Quick => true,
        Tier::Full if all => true,
        Tier::Full | Tier::Manual(_) => filters.contains(&test.name.as_str()),
    })
}

#[expect(clippy::disallowed_methods, reason = "the time is only printed")]
fn run_concurrently<'a>(tier: &str, tests: &[&'a Test], workers: usize) -> Vec<Outcome<'a>> {
    let (next, started) = (AtomicUsize::new(0), Instant::now());
    let work = || -> Vec<Outcome<'a>> {
        std::iter::from_fn(|| tests.get(next.fetch_add(1, Ordering::Relaxed)))
            .map(|test| process::run(test, &[]))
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

    #[test]
    fn manual_tests_run_only_by_their_full_name() {
        let manual = Tier::Manual("writes files".into());
        let tests = [test("a::quick", Tier::Quick), test("b::full", Tier::Full), test("b::manual", manual)];
        let selected = |all, filters: &[&str]| -> Vec<&str> {
            select(&tests, all, filters).0.iter().map(|test| test.name.as_str()).collect()
        };
        assert_eq!(selected(false, &[]), ["a::quick"]);
        assert_eq!(selected(true, &[]), ["a::quick", "b::full"]);
        assert_eq!(selected(true, &["b::"]), ["b::full"]);
        assert_eq!(selected(false, &["b::full", "b::manual"]), ["b::full", "b::manual"]);
    }
}
