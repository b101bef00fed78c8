//! Judges two runs that did the same work. Their measured totals give the direction and the size of a change, and the
//! slower functions only give the names.
//!
//! - `slower` tests what the slower functions add together.
//! - `cost` tests the change of the total, if it is beyond noise.
//! - `regression` tests the growth of the total, if that is *clear*: neither chance nor the machine is a likely reason.
//!   A smaller growth counts only as far as the slower functions have it.
//!
//! For example, `regression>5%` holds if the total grew by 30 %, or by 12 % with a function that adds as much. It passes
//! for 12 % without such a function, and for a slower function in a run that costs less.
//!
//! With too few samples, every condition is undecided. `regression>N%` is also undecided if it holds only because of a
//! compiler, the scheduler or the kernel, or if it passes while a compiler has a large part of a run.

use flamestore_model::frame::synthetic;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_report::condition::{GateCondition, JudgedChange};
use flamestore_report::gate::{ConditionResult, Doubt, TOTAL, listed};
use flamestore_report::runs::MAX_MACHINE_CHANGE;
use flamestore_report::{Amounts, Report, Row, signed};

use super::results::{self, path, slower_names, slower_rows};
use super::{doubts, evidence};

/// Runs whose totals have this much noise have about eight samples.
const MAX_NOISE: f64 = 1.0;
/// `Report::noise` is that of samples at random times. A timer takes them evenly, so its total is more exact.
const NOISES_OF_TIME: f64 = 0.5;
/// Equal allocations differ by this multiple of their noise in 1 of 300 comparisons.
const NOISES_OF_OTHER_UNITS: f64 = 1.5;
/// The starts of the names of compilers, which `go test` and `cargo test` start before the benchmark.
const COMPILERS: [&str; 3] = ["cmd/compile/", "cmd/link/", "rustc_"];
/// Other programs use these libraries too.
const CRATES_OF_RUSTC: [&str; 5] = ["rustc_hash", "rustc_demangle", "rustc_hex", "rustc_lexer", "rustc_serialize"];
/// A compiler with this share of a run dilutes the changes of the benchmark.
const LARGE_BUILD: f64 = 0.25;

pub(super) fn judge(condition: &GateCondition, finding: JudgedChange, report: &Report) -> ConditionResult {
    let total = Total::of(report);
    if has_few_samples(report, &total) {
        return results::undecided(condition, doubts::FEW_SAMPLES, "too few samples to show a change".to_owned());
    }
    let change = match finding {
        JudgedChange::Slower => total.of_slower,
        JudgedChange::Cost if total.change.abs() > total.noise => total.change,
        JudgedChange::Cost => 0.0,
        JudgedChange::Regression => total.regression_without(0.0),
    };
    let holds = condition.holds(100.0 * change);
    let limits_regression = finding == JudgedChange::Regression && condition.is_upper_limit();
    let text = if holds {
        words_of_growth(report, &total)
    } else if limits_regression {
        words_of_pass(condition, report, &total)
    } else {
        total.words()
    };
    if limits_regression && let Some(doubt) = doubt_at_limit(condition, report, &total) {
        let text = doubt.qualify(&text);
        return results::undecided(condition, doubt, text);
    }
    if holds { results::holds(condition, found(finding, report), text) } else { results::passes(condition, text) }
}

/// Returns the doubts that `regression>N%` has for some N.
pub(super) fn doubts(report: &Report) -> Vec<Doubt> {
    let total = Total::of(report);
    if has_few_samples(report, &total) {
        return vec![doubts::FEW_SAMPLES];
    }
    let regression = Regression::of(report, &total);
    let mut found = Vec::new();
    if has_large_build(report) || regression.without_compiler < regression.whole {
        found.push(doubts::BUILD);
    }
    if regression.of_program < regression.without_compiler {
        found.push(doubts::SCHEDULER);
    }
    found
}

/// Returns the doubt that `regression>N%` has for the N of `condition`.
fn doubt_at_limit(condition: &GateCondition, report: &Report, total: &Total) -> Option<Doubt> {
    let regression = Regression::of(report, total);
    if !condition.holds(100.0 * regression.whole) {
        has_large_build(report).then_some(doubts::BUILD)
    } else if !condition.holds(100.0 * regression.without_compiler) {
        Some(doubts::BUILD)
    } else if !condition.holds(100.0 * regression.of_program) {
        Some(doubts::SCHEDULER)
    } else {
        None
    }
}

/// The change of the total, or of the cost of each request if they are counted. All figures are fractions.
struct Total {
    title: &'static str,
    change: f64,
    noise: f64,
    /// The smallest growth that is clear: the larger of the noise and [`MAX_MACHINE_CHANGE`], or the noise alone for
    /// allocated bytes.
    clear: f64,
    /// The growth of the slower functions together.
    of_slower: f64,
}

impl Total {
    fn of(report: &Report) -> Total {
        let of_all = report.total_change.unwrap_or(0.0);
        let (title, change) = match &report.requests {
            // These are two heaps. Only their files show that they are of runs.
            _ if !report.is_of_runs() => ("total", of_all),
            Some(requests) => ("cost of each", (1.0 + of_all) / (1.0 + requests.change) - 1.0),
            None => ("whole run", of_all),
        };
        let measure = Measure::of(&report.unit);
        let is_time = measure.unit_seconds().is_some();
        let noise = report.noise * if is_time { NOISES_OF_TIME } else { NOISES_OF_OTHER_UNITS };
        // A slower machine allocates the same bytes.
        let are_allocations = measure.unit_bytes().is_some() && report.is_of_runs();
        let clear = if are_allocations { noise } else { noise.max(MAX_MACHINE_CHANGE) };
        Total { title, change, noise, clear, of_slower: growth_of(report, |_| true) }
    }

    /// Returns the growth that `regression` tests, if slower functions that add `ignored` do not count.
    fn regression_without(&self, ignored: f64) -> f64 {
        if self.change - ignored >= self.clear {
            return self.change - ignored;
        }
        (self.change.min(self.of_slower) - ignored).max(0.0)
    }

    fn words(&self) -> String {
        format!("{} {}", self.title, signed(self.change))
    }
}

/// The growth that `regression` tests, with and without the work that is not the program's own.
struct Regression {
    whole: f64,
    without_compiler: f64,
    /// Without the compiler, the scheduler and the kernel.
    of_program: f64,
}

impl Regression {
    fn of(report: &Report, total: &Total) -> Regression {
        let of_compiler = growth_of(report, |row| is_compiler(&row.name));
        let of_system = growth_of(report, is_scheduler_or_kernel);
        Regression {
            whole: total.regression_without(0.0),
            without_compiler: total.regression_without(of_compiler),
            of_program: total.regression_without(of_compiler + of_system),
        }
    }
}

/// A few samples still show a gross change, such as one from 2 samples to 100.
fn has_few_samples(report: &Report, total: &Total) -> bool {
    report.noise >= MAX_NOISE && total.change.ln_1p().abs() < report.noise
}

fn growth_of(report: &Report, is_counted: fn(&Row) -> bool) -> f64 {
    slower_rows(report).filter(|row| is_counted(row)).map(|row| row.change).sum()
}

fn has_large_build(report: &Report) -> bool {
    evidence::rows(report).iter().any(|row| is_large_build(&row.name, row.total))
}

pub(super) fn is_large_build(function: &str, total: Amounts) -> bool {
    is_compiler(function) && total.left.share.max(total.right.share) >= LARGE_BUILD
}

fn is_compiler(function: &str) -> bool {
    let is_of = |starts: &[&str]| starts.iter().any(|start| function.starts_with(start));
    is_of(&COMPILERS) && !is_of(&CRATES_OF_RUSTC)
}

/// Returns whether a row is work of Go's scheduler or of the kernel, which no own code calls.
fn is_scheduler_or_kernel(row: &Row) -> bool {
    let mut chain = row.folded.iter().chain([&row.name]);
    let is_scheduler = row.name.starts_with("runtime.") && chain.any(|name| name == "runtime.mcall");
    row.caller.is_none() && (is_scheduler || row.name == synthetic::KERNEL)
}

fn found(finding: JudgedChange, report: &Report) -> Vec<String> {
    let mut names = slower_names(report);
    if finding == JudgedChange::Cost || names.is_empty() {
        names.insert(0, TOTAL.to_owned());
    }
    names
}

fn words_of_growth(report: &Report, total: &Total) -> String {
    match slower_words(report) {
        Some(slower) => format!("{slower}; {}", total.words()),
        None if total.change > 0.0 => format!("{}, and no function stands out", total.words()),
        None => total.words(),
    }
}

/// Says why `regression>N%` passes. Even a cheaper run can be slower code on a machine that was faster at that moment.
fn words_of_pass(condition: &GateCondition, report: &Report, total: &Total) -> String {
    let mut words = total.words();
    if total.change < total.of_slower
        && let Some(slower) = slower_words(report)
    {
        words += &format!("; others save what these add: {slower}");
    }
    words + &remark_on_hidden_growth(condition, total.clear)
}

/// Lists the slower functions with their measured amounts, if there are any.
fn slower_words(report: &Report) -> Option<String> {
    let gauge = Gauge::Level(Measure::of(&report.unit));
    let mut causes = Vec::new();
    for row in slower_rows(report) {
        let amounts = report.shown(row.costs);
        causes.push(format!("{} ({} → {})", path(row), gauge.show(amounts.before), gauge.show(amounts.after)));
    }
    (!causes.is_empty()).then(|| listed(&causes))
}

/// `regression>5%` can pass with a growth below `clear`, so the result says how much that is.
pub(super) fn remark_on_hidden_growth(condition: &GateCondition, clear: f64) -> String {
    let percent = 100.0 * clear;
    if percent <= condition.number {
        return String::new();
    }
    format!("; single runs can hide a growth of {percent:.0}% or more: `flamectl bench` repeats them")
}

#[cfg(test)]
mod tests {
    use flamestore_report::RowKind;
    use flamestore_report::gate::ConditionOutcome::{Holds, Passes, Undecided};

    use super::*;
    use crate::gate::fixtures::{result, row, runs};

    fn gate(report: &Report) -> ConditionResult {
        result("regression>5%", report)
    }

    fn without_cause(total_change: f64) -> Report {
        Report { rows: Vec::new(), ..runs(total_change) }
    }

    #[test]
    fn the_total_gives_the_direction_and_a_cause_lowers_the_threshold() {
        let totals = [-0.4, 0.04, 0.12, 0.3];
        assert_eq!(totals.map(|total| gate(&runs(total)).outcome), [Passes, Passes, Holds, Holds]);
        assert_eq!(totals.map(|total| gate(&without_cause(total)).outcome), [Passes, Passes, Passes, Holds]);
    }

    #[test]
    fn the_result_has_the_measured_size_or_what_it_can_hide() {
        assert_eq!(gate(&runs(0.17)).text, "shop.Price (20.0 s → 40.0 s); whole run +17.0%");
        assert_eq!(gate(&without_cause(1.0)).text, "whole run +100.0%, and no function stands out");
        let remark = "; single runs can hide a growth of 20% or more: `flamectl bench` repeats them";
        assert_eq!(gate(&without_cause(0.12)).text, format!("whole run +12.0%{remark}"));
        assert_eq!(gate(&without_cause(-0.33)).text, format!("whole run -33.0%{remark}"));
        assert!(gate(&runs(0.04)).text.ends_with(&format!("add: shop.Price (20.0 s → 40.0 s){remark}")));
    }

    #[test]
    fn a_few_samples_show_only_a_gross_change() {
        let outcomes = [0.75, 50.0, -0.98].map(|total| gate(&Report { noise: 1.6, ..without_cause(total) }).outcome);
        assert_eq!(outcomes, [Undecided, Holds, Passes]);
    }

    #[test]
    fn neither_the_compiler_nor_the_scheduler_decides_a_gate() {
        let with = |name: &str, kind: RowKind, share: f64| {
            let folded = vec!["runtime.mcall".to_owned(), "[kernel]".to_owned()];
            let mut row = Row { kind, folded, ..row(name, 0.2) };
            row.total.left.share = share;
            row.total.right.share = share;
            gate(&Report { rows: vec![row], ..runs(if kind == RowKind::Slower { 0.2 } else { 0.0 }) })
        };
        let compiler = "cmd/compile/internal/ssagen.Compile";
        assert_eq!(with(compiler, RowKind::Slower, 0.1).doubt, Some(doubts::BUILD));
        assert_eq!(with(compiler, RowKind::Noise, 0.4).doubt, Some(doubts::BUILD));
        assert_eq!(with(compiler, RowKind::Noise, 0.1).outcome, Passes);
        for name in ["runtime.goschedImpl", "[kernel]"] {
            assert_eq!(with(name, RowKind::Slower, 0.1).doubt, Some(doubts::SCHEDULER));
        }
        for name in ["shop::flush", "rustc_hash::hash_bytes"] {
            assert_eq!(with(name, RowKind::Slower, 0.4).outcome, Holds);
        }
    }
}
