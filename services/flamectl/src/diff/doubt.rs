//! Finds the verdicts that the profiles of two runs do not support.

use flamestore_model::frame::synthetic;
use flamestore_report::{Report, Row, RowKind};

/// The starts of the names of compilers, which `go test` and `cargo test` start before the benchmark.
const COMPILERS: [&str; 3] = ["cmd/compile/", "cmd/link/", "rustc_"];
/// Other programs use these libraries too.
const CRATES_OF_RUSTC: [&str; 5] = ["rustc_hash", "rustc_demangle", "rustc_hex", "rustc_lexer", "rustc_serialize"];
/// A compiler with this share of a run dilutes the changes of the benchmark.
const LARGE_BUILD: f64 = 0.25;

/// The reason why a condition cannot be judged, with its remedy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Doubt {
    FewSamples,
    Noise,
    FixedTime,
    OtherTraffic,
    Build,
    Scheduler,
    RefusedProfiles,
}

impl Doubt {
    pub(crate) fn reason(self) -> &'static str {
        match self {
            Doubt::FewSamples => "the runs have too few samples",
            Doubt::Noise => "the runs vary too much",
            Doubt::FixedTime => {
                "the benchmark may have run for a fixed time, in which slower code only does fewer iterations"
            }
            Doubt::OtherTraffic => "requests cost more, at another traffic",
            Doubt::Build => "the runs include the compiler",
            Doubt::Scheduler => "the scheduler and the kernel also need more on a busy machine",
            Doubt::RefusedProfiles => "the server has refused profiles of this time",
        }
    }

    pub(crate) fn remedy(self) -> &'static str {
        match self {
            Doubt::FewSamples => "Make them longer",
            Doubt::Noise => "Raise --max-time, or use a quieter machine",
            Doubt::FixedTime => {
                "Use `flamectl bench`, or add --same-work if both runs had the same number of iterations"
            }
            Doubt::OtherTraffic => {
                "Compare sides with the same traffic, or use 'slower>N%' to judge only single functions"
            }
            Doubt::Build => "Build first, as with `go test -c`, and record only the benchmark",
            Doubt::Scheduler => "Record both runs again. To fail on that too, use 'slower>N%'",
            Doubt::RefusedProfiles => "Remove the cause that `flamectl refusals` names, and compare a later time",
        }
    }
}

/// Returns the doubt about `regression>N%` for two runs. `fails_without` tests it without a part of the growth.
pub(crate) fn of_regression(report: &Report, fails_without: impl Fn(f64) -> bool) -> Option<Doubt> {
    if !fails_without(0.0) {
        let is_large = |row: &Row| row.total.left.share.max(row.total.right.share) >= LARGE_BUILD;
        return report.rows.iter().any(|row| is_compiler(row) && is_large(row)).then_some(Doubt::Build);
    }
    let growth = |is_counted: fn(&Row) -> bool| {
        let counted = report.rows.iter().filter(|row| row.kind == RowKind::Slower && is_counted(row));
        counted.map(|row| row.change).sum::<f64>()
    };
    if !fails_without(growth(is_compiler)) {
        return Some(Doubt::Build);
    }
    (!fails_without(growth(is_compiler) + growth(is_scheduler_or_kernel))).then_some(Doubt::Scheduler)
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
