//! Finds the verdicts that the profiles of two runs do not support, although a reading gives them.

use flamestore_model::frame::synthetic;
use flamestore_report::{Report, Row, RowKind};

/// Beside a saving of this many times its size, a growth can be a part of that saving: work that has moved.
const OUTWEIGHS: f64 = 3.0;
/// The totals of two runs of a fixed time differ by less.
const SAME_TOTAL: f64 = 0.1;
/// The starts of the names of compilers, which `go test` and `cargo test` start before the benchmark.
const COMPILERS: [&str; 3] = ["cmd/compile/", "cmd/link/", "rustc_"];
/// Other programs use these libraries too.
const CRATES_OF_RUSTC: [&str; 5] = ["rustc_hash", "rustc_demangle", "rustc_hex", "rustc_lexer", "rustc_serialize"];
/// A compiler with this share of a run dilutes the changes of the benchmark.
const LARGE_BUILD: f64 = 0.25;

/// The reason why a condition cannot be judged, with its remedy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Doubt {
    TwoReadings,
    FewSamples,
    LargerSaving,
    FixedTime,
    SetUp,
    OtherTraffic,
    Build,
    Scheduler,
    RefusedProfiles,
}

impl Doubt {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Doubt::TwoReadings => "two readings of the runs disagree on it",
            Doubt::FewSamples => "the runs have too few samples",
            Doubt::LargerSaving => "other functions save far more, so work may only have moved",
            Doubt::FixedTime => {
                "the runs seem to have a fixed time, in which a slower function and a faster rest look alike"
            }
            Doubt::SetUp => "the slower code has kept its amount, as a set-up does with fewer iterations",
            Doubt::OtherTraffic => "requests cost more, at another traffic",
            Doubt::Build => "the runs include the compiler",
            Doubt::Scheduler => "the scheduler and the kernel also need more on a busy machine",
            Doubt::RefusedProfiles => "the server has refused profiles of this time",
        }
    }

    pub(crate) fn remedy(self) -> &'static str {
        match self {
            Doubt::TwoReadings => {
                "State their iterations with --requests, or, if both did the same work, use 'total>N%'"
            }
            Doubt::FewSamples => "Make them longer",
            Doubt::LargerSaving => "To fail on that too, use 'slower>N%'",
            Doubt::FixedTime => "Give both runs the same work, or state their iterations with --requests",
            Doubt::SetUp => "Give both runs the same work",
            Doubt::OtherTraffic => {
                "Compare sides with the same traffic, or use 'slower>N%' to judge only single functions"
            }
            Doubt::Build => "Build first, as with `go test -c`, and record only the benchmark",
            Doubt::Scheduler => "Record both runs again. To fail on that too, use 'slower>N%'",
            Doubt::RefusedProfiles => "Remove the cause that `flamectl refusals` names, and compare a later time",
        }
    }
}

/// Returns the doubt about `regression>N%` for two runs. `is_over_limit` tests a change in percent.
pub(crate) fn of_regression(report: &Report, is_over_limit: impl Fn(f64) -> bool) -> Option<Doubt> {
    let percent = |kind: RowKind, is_counted: fn(&Row) -> bool| {
        let counted = report.rows.iter().filter(|row| row.kind == kind && is_counted(row));
        counted.map(|row| 100.0 * row.change.abs()).sum::<f64>()
    };
    let added = percent(RowKind::Slower, |_| true);
    let saved = percent(RowKind::Faster, |_| true);
    // Only code that one run lacks shows its direction in a fixed time. Any other change of shares can be read the other way.
    let is_fixed_time = report.requests.is_none() && has_fixed_time(report, added - saved);
    if !is_over_limit(added) {
        let is_large = |row: &Row| row.total.left.share.max(row.total.right.share) >= LARGE_BUILD;
        if report.rows.iter().any(|row| is_compiler(row) && is_large(row)) {
            return Some(Doubt::Build);
        }
        let gone = percent(RowKind::Faster, |row| row.costs.after == 0.0);
        return (is_fixed_time && is_over_limit(saved) && gone < saved / 2.0).then_some(Doubt::FixedTime);
    }
    let of_program = added - percent(RowKind::Slower, is_compiler);
    if !is_over_limit(of_program) {
        return Some(Doubt::Build);
    }
    if !is_over_limit(of_program - percent(RowKind::Slower, is_scheduler_or_kernel)) {
        return Some(Doubt::Scheduler);
    }
    if saved >= OUTWEIGHS * added {
        return Some(Doubt::LargerSaving);
    }
    if has_less_work(report) {
        let slower = report.rows.iter().filter(|row| row.kind == RowKind::Slower && !has_kept_amount(report, row));
        if !is_over_limit(slower.map(|row| 100.0 * row.change).sum()) {
            return Some(Doubt::SetUp);
        }
    }
    let new = percent(RowKind::Slower, |row| row.costs.before == 0.0);
    (is_fixed_time && !is_over_limit(new)).then_some(Doubt::FixedTime)
}

fn is_compiler(row: &Row) -> bool {
    let is_of = |starts: &[&str]| starts.iter().any(|start| row.name.starts_with(start));
    is_of(&COMPILERS) && !is_of(&CRATES_OF_RUSTC)
}

/// Returns whether a row is work of Go's scheduler or of the kernel, which no own code calls.
fn is_scheduler_or_kernel(row: &Row) -> bool {
    let mut chain = row.folded.iter().chain([&row.name]);
    let is_scheduler = row.name.starts_with("runtime.") && chain.any(|name| name == "runtime.mcall");
    row.caller.is_none() && (is_scheduler || row.name == synthetic::KERNEL)
}

/// The second run has fewer iterations, and a smaller total. So a fixed time is not the reason.
fn has_less_work(report: &Report) -> bool {
    let has_fewer_iterations = report.requests.as_ref().is_some_and(|requests| requests.change < -SAME_TOTAL);
    has_fewer_iterations && report.total_change.is_some_and(|change| change < -SAME_TOTAL)
}

fn has_kept_amount(report: &Report, row: &Row) -> bool {
    let amounts = report.shown(row.costs);
    amounts.difference.abs() <= SAME_TOTAL * amounts.before
}

/// In a fixed time, slower code does less work and faster code more. `net_percent` is the sum of the causes.
fn has_fixed_time(report: &Report, net_percent: f64) -> bool {
    let total = report.total_change.unwrap_or(0.0);
    let hides_causes = 100.0 * total.abs() < net_percent.abs() / 2.0;
    let has_opposite_work = report.common * net_percent < 0.0;
    let has_same_total = total.abs() <= SAME_TOTAL;
    // The advice is for tools that run for a fixed time by default. Two of these three signs are enough.
    let signs = [report.benchmark_advice.is_some(), has_opposite_work, has_same_total];
    hides_causes && signs.into_iter().filter(|sign| *sign).count() >= 2
}
