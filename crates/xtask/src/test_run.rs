//! `cargo xtask test`: runs each test once, in a process of its own, and reports failed and skipped tests.
//!
//! | attribute | the test runs |
//! |---|---|
//! | none | always; it needs only Rust, a C compiler, make and binutils |
//! | `#[ignore = "needs …"]` | with `--all`; it needs other tools |
//! | `#[ignore = "long: …"]` | with `--long` |
//! | `#[ignore = "measures …"]` | with `--measure`, while no other test runs |
//! | `#[ignore = "…"]` | if its full name is given |
//!
//! A test that cannot run on a machine calls `tools::skip` of the harness, which prints `skipped: REASON`, or fails if
//! `CI` is set.

mod list;
mod process;
mod report;
mod selection;
mod start_time;

use std::env;
use std::fs::OpenOptions;
use std::io::Write;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;
use std::time::Instant;

pub(crate) use list::{Suite, Test, Tier, build};
use process::Outcome;
use selection::Selection;

use crate::packages::members_with_doctests;
use crate::shell::{Failure, cargo_command, finish};

/// Tells the tests of the real programs which programs are up to date. They build the others.
const BUILT_PROGRAMS: &str = "FLAMESTORE_BUILT_PROGRAMS";

pub(crate) fn run(args: &[&str]) -> Result<(), Failure> {
    let selection = Selection::parse(args)?;
    let suite = build(selection.only_crate)?;
    selection.check_names(&suite.tests)?;
    let (selected, left_out) = selection.split(&suite.tests);
    let examples = if selection.has_doc_examples() { run_doc_examples() } else { Ok(()) };

    let cores = thread::available_parallelism().map_or(1, usize::from);
    let of = |tiers: &[Tier]| Vec::from_iter(selected.iter().copied().filter(|test| tiers.contains(&test.tier())));
    let programs = path_list(&suite.programs)?;
    let environment = [(BUILT_PROGRAMS, programs.as_str())];
    // Many short tests wait for a timer or the disk. Long ones run compilers and whole clusters.
    let mut outcomes = run_concurrently("short", &of(&[Tier::Quick, Tier::Tools]), 2 * cores, &environment);
    outcomes.extend(run_concurrently("long", &of(&[Tier::Long, Tier::Manual]), cores, &environment));
    outcomes.extend(run_concurrently("measuring", &of(&[Tier::Measure]), 1, &environment));
    print!("{}", report::summary(&outcomes, &left_out));
    report::verdict(&outcomes).and(examples)
}

/// Names the packages, because `cargo test --doc` ignores `doctest = false`.
fn run_doc_examples() -> Result<(), Failure> {
    let packages = members_with_doctests()?.into_iter().map(|name| format!("--package={name}"));
    finish(cargo_command().args(["test", "--doc", "--quiet"]).args(packages))
}

/// The setup script of `.config/nextest.toml`. Without it, each test would call Cargo for the programs that it starts.
pub(crate) fn set_up_nextest() -> Result<(), Failure> {
    let file = env::var_os("NEXTEST_ENV").ok_or_else(|| Failure("only `cargo nextest` runs this command".into()))?;
    let programs = path_list(&list::build_all_programs()?)?;
    Ok(writeln!(OpenOptions::new().append(true).open(file)?, "{BUILT_PROGRAMS}={programs}")?)
}

fn path_list(paths: &[PathBuf]) -> Result<String, Failure> {
    let list =
        env::join_paths(paths).map_err(|e| Failure(format!("the paths of the programs cannot be listed: {e}")))?;
    Ok(list.to_string_lossy().into_owned())
}

/// Runs the test with this name, with additional environment variables. A skip is a failure.
pub(crate) fn run_one(suite: &Suite, name: &str, environment: &[(&str, &str)]) -> Result<(), Failure> {
    let test = suite.tests.iter().find(|test| test.name == name);
    let test = test.ok_or_else(|| Failure(format!("{name} does not exist")))?;
    let outcome = process::run(test, &[environment, &[("CI", "true")]].concat());
    print!("{}{}", outcome.output, report::line(&outcome));
    report::verdict(&[outcome])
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

    pub(super) fn test(name: &str, reason: &str) -> Test {
        Test { program: Default::default(), name: name.into(), reason: reason.into() }
    }
}
