//! Judges two runs. What was measured gives the direction and the size, and the causes only give the names.

use flamestore_model::QuantityKind;
use flamestore_model::measure::{Gauge, Measure};
use flamestore_report::runs::{MAX_MACHINE_CHANGE, RunKind};
use flamestore_report::traffic::RequestVerdict;
use flamestore_report::{Report, Row, RowKind, signed};

use super::condition::{Condition, Finding};
use super::doubt::{self, Doubt};
use super::explained;
use super::verdict::{Outcome, Verdict, listed};
use crate::local::Loaded;

/// Runs whose totals have this much noise have about eight samples.
const MAX_NOISE: f64 = 1.0;
/// `Report::noise` is that of samples at random times. A timer takes them evenly, so its total is more exact.
const NOISES_OF_TIME: f64 = 0.5;
/// Equal allocations differ by this multiple of their noise in 1 of 300 comparisons.
const NOISES_OF_OTHER_UNITS: f64 = 1.5;

/// The facts in two files that their comparison lacks.
#[derive(Debug, Default)]
pub(crate) struct FileFacts {
    /// Neither is a recording of a running service.
    pub(super) are_runs: bool,
    /// The benchmarks of both, the one that has grown most first.
    timings: Vec<Timing>,
}

/// The time of an iteration, as the tool of a benchmark has printed it.
#[derive(Debug)]
pub(super) struct Timing {
    name: String,
    before_nanos: f64,
    after_nanos: f64,
}

impl FileFacts {
    pub(super) fn of(before: &Loaded, after: &Loaded) -> FileFacts {
        let mut timings = Vec::new();
        for (name, &before_nanos) in before.iteration_nanos.iter().filter(|(_, nanos)| **nanos > 0.0) {
            if let Some(&after_nanos) = after.iteration_nanos.get(name) {
                timings.push(Timing { name: name.clone(), before_nanos, after_nanos });
            }
        }
        timings.sort_by(|a, b| b.change().total_cmp(&a.change()));
        FileFacts { are_runs: before.kind != RunKind::Service && after.kind != RunKind::Service, timings }
    }

    /// Returns the timings if they stand in for the totals, as for the time of a benchmark of fixed time.
    pub(super) fn timings(&self, report: &Report) -> &[Timing] {
        let is_time = Measure::of(&report.unit).unit_seconds().is_some();
        if is_time && report.benchmark_advice.is_some() { &self.timings } else { &[] }
    }
}

impl Timing {
    fn change(&self) -> f64 {
        self.after_nanos / self.before_nanos - 1.0
    }

    pub(super) fn words(&self) -> String {
        let show = |nanos: f64| Gauge::Level(Measure::of("nanoseconds")).show(nanos);
        let [before, after] = [self.before_nanos, self.after_nanos].map(show);
        format!("{} {} for an iteration ({before} → {after})", self.name, signed(self.change()))
    }
}

/// Returns false for services, and for load tests whose counted traffic differs in more than its amount.
pub(super) fn applies(report: &Report, files: &FileFacts) -> bool {
    let has_other_traffic = report.rows.iter().any(|row| row.kind == RowKind::Traffic)
        || report.requests.as_ref().is_some_and(|requests| {
            let has_doubt = requests.all_requests.is_some_and(|all| all.verdict != RequestVerdict::CostMore);
            has_doubt || !requests.endpoints.is_empty()
        });
    let are_heaps_of_runs = files.are_runs && report.quantity == QuantityKind::Level;
    are_heaps_of_runs || (report.is_of_runs() && !has_other_traffic)
}

pub(super) fn judge(condition: &Condition, finding: Finding, report: &Report, files: &FileFacts) -> Verdict {
    if report.benchmark_advice.is_none() {
        return judge_same_work(condition, finding, report);
    }
    match files.timings(report) {
        [] => undecided(condition, Doubt::FixedTime, Doubt::FixedTime.reason().to_owned()),
        timings => judge_timings(condition, report, timings),
    }
}

fn judge_same_work(condition: &Condition, finding: Finding, report: &Report) -> Verdict {
    let Measured { title, change, noise, clear } = Measured::of(report);
    let total = format!("{title} {}", signed(change));
    if report.noise >= MAX_NOISE && change.ln_1p().abs() < report.noise {
        return undecided(condition, Doubt::FewSamples, "too few samples to show a change".to_owned());
    }
    let slower = Vec::from_iter(explained::slower(&report.rows).map(|(row, _)| row));
    let of_slower: f64 = slower.iter().map(|row| row.change).sum();
    let holds_without = |part: f64| {
        let value = match finding {
            Finding::Slower => of_slower,
            Finding::Cost if change.abs() > noise => change,
            Finding::Cost => 0.0,
            Finding::Regression if change - part >= clear => change - part,
            // A smaller growth can be that of the machine, unless some functions have it.
            Finding::Regression => (change.min(of_slower) - part).max(0.0),
        };
        condition.is.holds(100.0 * value, condition.number)
    };
    let holds = holds_without(0.0);
    let named = listed(&Vec::from_iter(slower.iter().map(|row| growth(report, row))));
    let is_gate = finding == Finding::Regression && condition.is_upper_limit();
    let says = match (holds, slower.is_empty()) {
        (true, false) => format!("{named}; {total}"),
        (true, true) if change > 0.0 => format!("{total}, and no function stands out"),
        (false, false) if is_gate && change < of_slower => format!("{total}; others save what these add: {named}"),
        (false, _) if is_gate && change > -clear => format!("{total}{}", hidden(condition, clear)),
        _ => total,
    };
    if is_gate && let Some(doubt) = doubt::of_regression(report, holds_without) {
        return undecided(condition, doubt, format!("{says}, but {}", doubt.reason()));
    }
    let has_total = finding == Finding::Cost || slower.is_empty();
    let found = has_total.then_some("total").into_iter().chain(slower.iter().map(|row| &*row.name));
    decided(condition, if holds { found.map(str::to_owned).collect() } else { Vec::new() }, says)
}

/// `timings` must not be empty.
fn judge_timings(condition: &Condition, report: &Report, timings: &[Timing]) -> Verdict {
    let holds = |timing: &&Timing| {
        let is_clear = timing.change().ln_1p().abs() >= MAX_MACHINE_CHANGE.ln_1p();
        condition.is.holds(if is_clear { 100.0 * timing.change() } else { 0.0 }, condition.number)
    };
    let found = Vec::from_iter(timings.iter().filter(holds));
    let grown = Vec::from_iter(explained::slower(&report.rows).map(|(row, _)| row.path().join(" → ")));
    if found.is_empty() {
        let worst = &timings[0];
        // A function that has more of the time is slower, or the others are faster. A noisy time cannot tell which.
        if !grown.is_empty() && condition.is.holds(100.0 * worst.change(), condition.number) {
            let says =
                format!("{}, which may be the machine; more of the time is in {}", worst.words(), listed(&grown));
            return undecided(condition, Doubt::FixedTime, says);
        }
        return decided(condition, Vec::new(), worst.words() + &hidden(condition, MAX_MACHINE_CHANGE));
    }
    let mut says = listed(&Vec::from_iter(found.iter().map(|timing| timing.words())));
    if !grown.is_empty() {
        says += &format!("; more of the time is in {}", listed(&grown));
    }
    decided(condition, found.iter().map(|timing| timing.name.clone()).collect(), says)
}

/// The change of the total, or of the cost of each request if they are counted. All figures are fractions.
struct Measured {
    title: &'static str,
    change: f64,
    noise: f64,
    /// From this growth on, neither chance nor the machine is a likely reason.
    clear: f64,
}

impl Measured {
    fn of(report: &Report) -> Measured {
        let measure = Measure::of(&report.unit);
        let total = report.total_change.unwrap_or(0.0);
        let (title, change) = match &report.requests {
            _ if !report.is_of_runs() => ("total", total),
            Some(requests) => ("cost of each", (1.0 + total) / (1.0 + requests.change) - 1.0),
            None => ("whole run", total),
        };
        let noise =
            report.noise * if measure.unit_seconds().is_some() { NOISES_OF_TIME } else { NOISES_OF_OTHER_UNITS };
        let are_allocations = measure.unit_bytes().is_some() && report.is_of_runs();
        Measured { title, change, noise, clear: if are_allocations { noise } else { noise.max(MAX_MACHINE_CHANGE) } }
    }
}

/// Returns a cause with its measured amounts.
fn growth(report: &Report, row: &Row) -> String {
    let gauge = Gauge::Level(Measure::of(&report.unit));
    let costs = report.shown(row.costs);
    format!("{} ({} → {})", row.path().join(" → "), gauge.show(costs.before), gauge.show(costs.after))
}

/// A condition can pass with more than its limit, so the result says how much.
fn hidden(condition: &Condition, clear: f64) -> String {
    let percent = 100.0 * clear;
    if percent <= condition.number {
        return String::new();
    }
    format!("; single runs can hide about {percent:.0}%, and `flamectl bench` repeats them")
}

fn decided(condition: &Condition, found: Vec<String>, says: String) -> Verdict {
    Verdict { condition: condition.to_string(), outcome: Outcome::of(!found.is_empty()), found, is_known: true, says }
}

fn undecided(condition: &Condition, doubt: Doubt, says: String) -> Verdict {
    Verdict { outcome: Outcome::Undecided(doubt), ..decided(condition, Vec::new(), says) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diff::tests::report;

    /// Returns two runs with the change of their totals. If `has_cause`, a function adds 20 %.
    fn runs(total_change: f64, has_cause: bool) -> Report {
        let mut report = Report { total_change: Some(total_change), ..report() };
        report.left.run_seconds = Some(100.0);
        report.right.run_seconds = Some(100.0);
        report.rows.retain(|row| has_cause && row.kind == RowKind::Slower);
        report
    }

    fn gate(report: &Report, files: &FileFacts) -> Verdict {
        judge(&Condition::parse("regression>5%").unwrap(), Finding::Regression, report, files)
    }

    fn outcome(report: &Report) -> Outcome {
        gate(report, &FileFacts::default()).outcome
    }

    #[test]
    fn the_total_gives_the_direction_and_a_cause_lowers_the_threshold() {
        let fails = |has_cause| [-0.4, 0.04, 0.12, 0.3].map(|total| outcome(&runs(total, has_cause)) == Outcome::Holds);
        assert_eq!(fails(true), [false, false, true, true]);
        assert_eq!(fails(false), [false, false, false, true]);
    }

    #[test]
    fn the_verdict_has_the_measured_size_or_what_it_can_hide() {
        let says = |total, has_cause| gate(&runs(total, has_cause), &FileFacts::default()).says;
        assert_eq!(says(0.17, true), "shop.Price (20.0 s → 40.0 s); whole run +17.0%");
        assert_eq!(says(1.0, false), "whole run +100.0%, and no function stands out");
        assert!(says(0.12, false).starts_with("whole run +12.0%; single runs can hide about 20%"));
    }

    #[test]
    fn a_few_samples_show_only_a_gross_change() {
        let outcomes = [0.75, 50.0, -0.98].map(|total| outcome(&Report { noise: 1.6, ..runs(total, false) }));
        assert_eq!(outcomes, [Outcome::Undecided(Doubt::FewSamples), Outcome::Holds, Outcome::Passes]);
    }

    #[test]
    fn a_fixed_time_is_judged_by_the_time_of_an_iteration_alone() {
        let report = Report { benchmark_advice: Some(String::new()), ..runs(0.3, true) };
        assert_eq!(outcome(&report), Outcome::Undecided(Doubt::FixedTime));
        let with = |after_nanos| {
            let timing = Timing { name: "BenchmarkCart".to_owned(), before_nanos: 100.0, after_nanos };
            gate(&report, &FileFacts { are_runs: true, timings: vec![timing] }).outcome
        };
        assert_eq!([4.0, 103.0, 130.0].map(with), [Outcome::Passes, Outcome::Passes, Outcome::Holds]);
        assert_eq!(with(110.0), Outcome::Undecided(Doubt::FixedTime));
    }

    #[test]
    fn neither_the_compiler_nor_the_scheduler_decides_a_gate() {
        let with = |name: &str, kind: RowKind, share: f64| {
            let mut report = runs(if kind == RowKind::Slower { 0.2 } else { 0.0 }, true);
            let folded = vec!["runtime.mcall".to_owned(), "[kernel]".to_owned()];
            let mut row = Row { name: name.to_owned(), kind, folded, ..report.rows[0].clone() };
            row.total.left.share = share;
            row.total.right.share = share;
            report.rows = vec![row];
            outcome(&report)
        };
        let compiler = "cmd/compile/internal/ssagen.Compile";
        assert_eq!(with(compiler, RowKind::Slower, 0.1), Outcome::Undecided(Doubt::Build));
        assert_eq!(with(compiler, RowKind::Noise, 0.4), Outcome::Undecided(Doubt::Build));
        assert_eq!(with(compiler, RowKind::Noise, 0.1), Outcome::Passes);
        for name in ["runtime.goschedImpl", "[kernel]"] {
            assert_eq!(with(name, RowKind::Slower, 0.1), Outcome::Undecided(Doubt::Scheduler));
        }
        for name in ["shop::flush", "rustc_hash::hash_bytes"] {
            assert_eq!(with(name, RowKind::Slower, 0.4), Outcome::Holds);
        }
    }
}
