//! Judges two runs of a benchmark with a fixed time. Slower code only does fewer iterations in that time, so the totals
//! say nothing. Every condition tests the time of an iteration, which the tool has printed for each benchmark.
//!
//! - Without such times, the condition is undecided.
//! - It holds if it is true for a benchmark. A change that a machine can cause counts as none.
//! - If only such a small change exceeds the limit, and a function has more of the time, it is undecided. That function
//!   is slower or the others are faster, and a noisy time cannot tell which.
//!
//! For example, `regression>5%` holds for 100 ns → 130 ns. For 100 ns → 110 ns it passes, unless a function has grown.

use flamestore_model::Fault;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_report::condition::GateCondition;
use flamestore_report::gate::{ConditionResult, Doubt, FileFacts, Files, IterationChange, listed};
use flamestore_report::runs::MAX_MACHINE_CHANGE;
use flamestore_report::{Report, signed};

use super::doubts;
use super::results::{self, path, slower_rows};
use super::runs::remark_on_hidden_growth;

const MAX_BENCHMARKS: usize = 10_000;
/// The limit for all names of a file together. The result of each condition can repeat them.
const MAX_NAMES_BYTES: usize = 512 << 10;

pub(super) fn check(file: &FileFacts) -> Result<(), Fault> {
    let count = file.iteration_nanos.len();
    if count > MAX_BENCHMARKS {
        let message = format!("iterationNanos has {count} benchmarks, but at most {MAX_BENCHMARKS} are allowed");
        return Err(Fault::invalid(message));
    }
    let bytes: usize = file.iteration_nanos.keys().map(String::len).sum();
    if bytes > MAX_NAMES_BYTES {
        let message = format!("iterationNanos has {bytes} bytes of names, but at most {MAX_NAMES_BYTES} are allowed");
        return Err(Fault::invalid(message));
    }
    match file.iteration_nanos.values().find(|nanos| **nanos < 0.0) {
        Some(nanos) => Err(Fault::invalid(format!("iterationNanos has the negative time {nanos}"))),
        None => Ok(()),
    }
}

/// Returns the benchmarks of both files, the one that has grown most first. They stand in only for the time of runs
/// with a fixed time, so other reports get none.
pub(super) fn changes(files: &Files, report: &Report) -> Vec<IterationChange> {
    let is_time = Measure::of(&report.unit).unit_seconds().is_some();
    if !is_time || report.benchmark_advice.is_none() {
        return Vec::new();
    }
    let mut changes = Vec::new();
    for (name, &before_nanos) in files.left.iteration_nanos.iter().filter(|(_, nanos)| **nanos > 0.0) {
        if let Some(&after_nanos) = files.right.iteration_nanos.get(name) {
            changes.push(described(name, before_nanos, after_nanos));
        }
    }
    changes.sort_by(|a, b| change(b).total_cmp(&change(a)));
    changes
}

pub(super) fn judge(condition: &GateCondition, report: &Report) -> ConditionResult {
    let Some(worst) = report.iterations.first() else {
        return results::undecided(condition, doubts::FIXED_TIME, doubts::FIXED_TIME.reason.into_owned());
    };
    let holding = Vec::from_iter(report.iterations.iter().filter(|one| condition.holds(100.0 * clear_change(one))));
    let grown = Vec::from_iter(slower_rows(report).map(path));
    let place = if grown.is_empty() { String::new() } else { format!("; more of the time is in {}", listed(&grown)) };
    if !holding.is_empty() {
        let names = holding.iter().map(|one| one.name.clone()).collect();
        let texts = Vec::from_iter(holding.iter().map(|one| one.text.clone()));
        results::holds(condition, names, listed(&texts) + &place)
    } else if !grown.is_empty() && condition.holds(100.0 * change(worst)) {
        results::undecided(condition, doubts::FIXED_TIME, format!("{}, which may be the machine{place}", worst.text))
    } else {
        results::passes(condition, worst.text.clone() + &remark_on_hidden_growth(condition, MAX_MACHINE_CHANGE))
    }
}

/// Returns the doubt that `regression>N%` has for some N.
pub(super) fn doubt(report: &Report) -> Option<Doubt> {
    let Some(worst) = report.iterations.first() else { return Some(doubts::FIXED_TIME) };
    let has_small_growth = change(worst) > 0.0 && clear_change(worst) == 0.0;
    (has_small_growth && slower_rows(report).next().is_some()).then_some(doubts::FIXED_TIME)
}

fn change(benchmark: &IterationChange) -> f64 {
    benchmark.after_nanos / benchmark.before_nanos - 1.0
}

/// Returns 0 for a change that a machine can cause.
fn clear_change(benchmark: &IterationChange) -> f64 {
    let change = change(benchmark);
    if change.ln_1p().abs() >= MAX_MACHINE_CHANGE.ln_1p() { change } else { 0.0 }
}

fn described(name: &str, before_nanos: f64, after_nanos: f64) -> IterationChange {
    let gauge = Gauge::Level(Measure::of("nanoseconds"));
    let change = signed(after_nanos / before_nanos - 1.0);
    let text = format!("{name} {change} for an iteration ({} → {})", gauge.show(before_nanos), gauge.show(after_nanos));
    IterationChange { name: name.to_owned(), before_nanos, after_nanos, text }
}

#[cfg(test)]
mod tests {
    use flamestore_report::gate::ConditionOutcome::{Holds, Passes, Undecided};
    use flamestore_report::runs::RunKind;

    use super::*;
    use crate::gate::fixtures::{completed, files, runs};

    fn gate(after_nanos: &[f64]) -> ConditionResult {
        let report = Report { benchmark_advice: Some(String::new()), ..runs(0.3) };
        completed(&["regression>5%"], &report, Some(files(RunKind::FixedTime, after_nanos))).conditions.remove(0)
    }

    #[test]
    fn a_fixed_time_is_judged_by_the_time_of_an_iteration_alone() {
        assert_eq!(gate(&[]).doubt, Some(doubts::FIXED_TIME));
        assert_eq!([4.0, 103.0, 110.0, 130.0].map(|nanos| gate(&[nanos]).outcome), [Passes, Passes, Undecided, Holds]);
    }

    #[test]
    fn the_slower_benchmarks_are_named_by_their_growth() {
        assert_eq!(gate(&[130.0, 100.0, 200.0]).found, ["Benchmark2", "Benchmark0"]);
    }
}
