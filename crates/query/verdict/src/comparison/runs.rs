//! Tells whether two sides are runs that end, such as two runs of a test, or parts of the life of a service.
//!
//! A run that becomes twice as slow still needs one core, but for twice the time. So runs are compared by their amounts, and
//! services by their rates. If the facts leave the kind open, the crate `compare` decides by the stacks.

use flamestore_compare::{Runs, STEADIER, Sides};
use flamestore_model::QuantityKind;
use flamestore_model::marks::Mark;
use flamestore_report::runs::RunKind;

use super::side::SideFacts;
use super::{Facts, requests};
use crate::traffic::Traffic;

/// Judges by the labels and the times of the sides alone. The first rule that applies decides.
pub fn by_sides(sides: Sides<&SideFacts>) -> Runs {
    let both = |is_true: fn(&SideFacts) -> bool| is_true(sides.before) && is_true(sides.after);
    let instances = sides.map(|side| side.summary.instances.round());
    if both(is_labelled_as_measured) {
        return Runs::Measured;
    }
    if both(is_labelled_as_ended) {
        return Runs::Yes;
    }
    if is_labelled_as_service(sides.before) || is_labelled_as_service(sides.after) {
        return Runs::No;
    }
    if instances.before != instances.after {
        return Runs::No;
    }
    if both(is_file_without_duration) {
        return Runs::Yes;
    }
    if both(is_brief) {
        return if both(is_labelled_as_command) { Runs::Yes } else { Runs::Likely };
    }
    if both(SideFacts::is_within_range) && instances.before <= 1.0 {
        return Runs::Perhaps;
    }
    Runs::No
}

/// Corrects [`by_sides`] with the profile type, the counts of requests and the frames of a benchmark tool.
pub(super) fn by_all_facts(facts: Facts<'_>, has_benchmark_frames: bool) -> Runs {
    if facts.are_concurrent() || QuantityKind::of(facts.profile_type) == QuantityKind::Level {
        return Runs::No;
    }
    match by_sides(facts.sides) {
        Runs::Measured => Runs::Measured,
        _ if facts.traffic.is_some_and(requests::are_stated) || has_benchmark_frames => Runs::Yes,
        Runs::Perhaps if facts.traffic.is_some_and(has_kept_rate) => Runs::No,
        runs => runs,
    }
}

fn is_labelled_as_measured(side: &SideFacts) -> bool {
    side.labels.run == Some(RunKind::Measured)
}

fn is_labelled_as_ended(side: &SideFacts) -> bool {
    matches!(side.labels.run, Some(RunKind::Whole | RunKind::FixedWork | RunKind::FixedTime))
}

fn is_labelled_as_service(side: &SideFacts) -> bool {
    side.labels.run == Some(RunKind::Service)
}

fn is_labelled_as_command(side: &SideFacts) -> bool {
    side.labels.run == Some(RunKind::Command)
}

/// No rate can follow from such a file.
fn is_file_without_duration(side: &SideFacts) -> bool {
    side.summary.profiles == 1 && side.summary.marks.contains(Mark::GUESSED_DURATION)
}

fn is_brief(side: &SideFacts) -> bool {
    side.summary.is_short_run || side.summary.profiles == 1
}

/// Returns whether the sides agree far better in their rates of requests than in their numbers, as those of a service do.
fn has_kept_rate(traffic: Sides<&Traffic>) -> bool {
    let change_of_rate = traffic.map(Traffic::rate).ratio().ln().abs();
    let change_of_number = traffic.map(Traffic::number).ratio().ln().abs();
    STEADIER * change_of_rate < change_of_number
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::comparison::side::tests::side;

    /// Judges two sides of one instance, each with the same change.
    fn of_both(change: impl Fn(&mut SideFacts)) -> Runs {
        let mut sides = Sides { before: side(10..20, 1.0), after: side(30..40, 1.0) };
        change(&mut sides.before);
        change(&mut sides.after);
        by_sides(sides.as_ref())
    }

    #[test]
    fn labels_decide_before_times() {
        let one_profile_of = |kind| {
            of_both(|side| {
                side.labels.run = kind;
                side.summary.profiles = 1;
            })
        };
        assert_eq!(of_both(|side| side.labels.run = Some(RunKind::Whole)), Runs::Yes);
        assert_eq!(one_profile_of(Some(RunKind::Measured)), Runs::Measured);
        assert_eq!(one_profile_of(Some(RunKind::Service)), Runs::No);
        assert_eq!(one_profile_of(Some(RunKind::Command)), Runs::Yes);
        assert_eq!(one_profile_of(None), Runs::Likely);
    }

    #[test]
    fn one_process_that_begins_and_ends_in_the_range_may_be_a_run() {
        assert_eq!(of_both(|_| {}), Runs::No);
        assert_eq!(of_both(|side| side.range_ms = Some(0..i64::MAX)), Runs::Perhaps);
    }
}
