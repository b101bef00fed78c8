//! The doubts of the gate with their words, and the checks for refused profiles and for a short side.

use flamestore_model::QuantityKind;
use flamestore_model::marks::Mark;
use flamestore_report::gate::Doubt;
use flamestore_report::{Report, SideSummary};

const CHOOSE_ANOTHER_TIME: &str = "Choose a time in which both sides have profiles";

pub(super) const EMPTY_SIDE: Doubt =
    Doubt::new("empty-side", "a side has no profiles", CHOOSE_ANOTHER_TIME).with_missing_profiles();
/// Refused profiles of the right side can hide a regression, and those of the left side can feign one.
pub(super) const REFUSED_PROFILES: Doubt = Doubt::new(
    "refused-profiles",
    "the server has refused profiles of this time",
    "Remove the cause that `flamectl refusals` names, and compare a later time",
)
.with_missing_profiles();
/// A wrong baseline would keep a build green, because no function of it gets slower.
pub(super) const DIFFERENT_PROGRAMS: Doubt = Doubt::new(
    "different-programs",
    "the files have almost no function in common",
    "Compare profiles of one program and one profiler",
)
.with_missing_profiles();
/// It only warns the reader, and leaves no condition undecided.
const SHORT_SIDE: Doubt = Doubt::new("short-side", "one side has less than a minute of profiles", CHOOSE_ANOTHER_TIME);
pub(super) const OTHER_TRAFFIC: Doubt = Doubt::new(
    "other-traffic",
    "requests cost more, at another traffic",
    "Compare sides with the same traffic, or use 'slower>N%' to judge only single functions",
);
pub(super) const FEW_SAMPLES: Doubt = Doubt::new("few-samples", "the runs have too few samples", "Make them longer");
pub(super) const BUILD: Doubt = Doubt::new(
    "build",
    "the runs include the compiler",
    "Build first, as with `go test -c`, and record only the benchmark",
);
pub(super) const SCHEDULER: Doubt = Doubt::new(
    "scheduler",
    "the scheduler and the kernel also need more on a busy machine",
    "Record both runs again. To fail on that too, use 'slower>N%'",
);
pub(super) const FIXED_TIME: Doubt = Doubt::new(
    "fixed-time",
    "the benchmark may have run for a fixed time, in which slower code only does fewer iterations",
    "Use `flamectl bench`, or add --same-work if both runs had the same number of iterations",
);

/// A side is short if it has profiles for less than this time, and for less than this part of its range.
const SHORT_SECONDS: f64 = 60.0;
const SHORT_COVERAGE: f64 = 0.5;
/// Two recordings of 30 s are comparable, but one of them is not with an hour of profiles.
const MAX_RATIO_OF_LENGTHS: f64 = 4.0;

/// Returns the doubts about the amount of profiles that the sides have.
pub(super) fn of_profiles(report: &Report) -> Vec<Doubt> {
    let mut doubts = Vec::new();
    if (report.left.marks | report.right.marks).contains(Mark::REFUSED_PROFILES) {
        doubts.push(REFUSED_PROFILES);
    }
    if has_short_side(report) {
        doubts.push(SHORT_SIDE);
    }
    doubts
}

/// A rate needs some time on both sides. A run is complete, and so is one snapshot of a gauge.
fn has_short_side(report: &Report) -> bool {
    if report.quantity != QuantityKind::Rate || report.is_of_runs() {
        return false;
    }
    let left = profiled_seconds(&report.left);
    let right = profiled_seconds(&report.right);
    let are_unequal = left.max(right) >= MAX_RATIO_OF_LENGTHS * left.min(right);
    are_unequal && (is_short(&report.left) || is_short(&report.right))
}

fn is_short(side: &SideSummary) -> bool {
    side.coverage < SHORT_COVERAGE && profiled_seconds(side) < SHORT_SECONDS
}

fn profiled_seconds(side: &SideSummary) -> f64 {
    side.sum as f64 / side.value
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::gate::fixtures::service;

    #[test]
    fn half_a_minute_is_short_beside_an_hour_but_not_beside_another_half() {
        let side = |seconds: i64| SideSummary {
            sum: seconds * 1_000_000_000,
            coverage: seconds as f64 / 3600.0,
            ..service().left
        };
        let doubts = |left, right| of_profiles(&Report { left: side(left), right: side(right), ..service() });
        assert_eq!(doubts(3600, 30), [SHORT_SIDE]);
        assert!(doubts(30, 30).is_empty());
        assert!(doubts(3600, 120).is_empty());
    }
}
