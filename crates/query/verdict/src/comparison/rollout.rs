//! Finds the time in which a version ran alone, and whole.
//!
//! In a rollout, each version has only some of the pods or of the load. Those minutes would lower its total, most of all if it is young:
//!
//! ```text
//! minute          1  2  3  4  5  6  7  8
//! pods of old     3  3  3  2  1             measured in minutes 1 to 3
//! pods of new              1  2  3  3  3    measured in minutes 6 to 8, and not as 2.4 pods
//! ```
//!
//! - A side counts in its longest stretch of time without another version. That leaves out a rollout, a surge, a rollback and a canary.
//!   An outage ends no stretch, because no other version runs in it.
//! - Another version is ignored if it leaves too little time, as a stuck pod does, or if it has hardly run.
//! - A pod can end before its replacement starts. So after or before another version, the side counts only while it is *whole*: it
//!   has the most instances that it has within two minutes.

use std::ops::Range;

use flamestore_flamegraph::quantity::QuantityPoint;
use flamestore_model::time::MINUTE_MS;

use super::run_time::{RunTime, Steps};

/// A new pod may begin this long after the old one has ended. A scale-up five minutes after a rollout is no part of it.
const MAX_REPLACEMENT_MS: i64 = 2 * MINUTE_MS;
/// A step is whole if it has this part of the instances. One in which the last of three pods starts halfway is not.
const MIN_WHOLE: f64 = 0.99;
/// A version with less than this part of the side's instances is a canary, such as one pod beside four.
const MAX_CANARY_PART: f64 = 0.5;
/// A canary is left out only if this part of the side's time remains. A lasting one would leave only the minutes of the warm-up.
const MIN_PART_BESIDE_CANARY: f64 = 0.5;
/// A version with less than this part of the side's instance-seconds does not divide it. One pod for two minutes at noon changes
/// the mean of a day less than the loss of its morning would.
const MIN_PART_TO_DIVIDE: f64 = 0.01;

/// A version, and the time in which it had load.
pub(super) struct ServingVersion<'a> {
    pub(super) steps: Steps<'a>,
    pub(super) time: RunTime,
}

/// Returns the time in which the side ran alone and whole. A version that leaves it less than `min_ms` is ignored.
pub(super) fn time_alone(side: &ServingVersion<'_>, others: &[ServingVersion<'_>], min_ms: i64) -> Range<i64> {
    let span = side.time.span();
    let max_canary = MAX_CANARY_PART * most_instances(&side.steps.series.points);
    let (canaries, large): (Vec<_>, Vec<_>) =
        others.iter().partition(|other| most_instances(&other.steps.series.points) < max_canary);
    let min_beside_canary_ms = min_ms.max((MIN_PART_BESIDE_CANARY * side.time.total_ms() as f64) as i64);
    let min_seconds = MIN_PART_TO_DIVIDE * instance_seconds(&side.steps.series.points);
    let mut free = RunTime::from(span.clone());
    for (versions, min_ms) in [(&large, min_ms), (&canaries, min_beside_canary_ms)] {
        for other in versions {
            let rest = free.without(&other.time);
            let divides = rest.intervals().len() > free.intervals().len();
            let is_negligible = divides && instance_seconds(other.steps.overlapping(&span)) < min_seconds;
            if !is_negligible && side.time.longest_within(&rest).total_ms() >= min_ms {
                free = rest;
            }
        }
    }
    whole_part(side, side.time.longest_within(&free).span(), &large)
}

/// Removes the steps at the ends of a time alone in which the side lacked pods because of a rollout.
fn whole_part(side: &ServingVersion<'_>, alone: Range<i64>, others: &[&ServingVersion<'_>]) -> Range<i64> {
    // A version that was ignored also runs in the time alone.
    let has_neighbour = |beside: Range<i64>| {
        others
            .iter()
            .any(|other| other.time.within(&beside).total_ms() > 0 && other.time.within(&alone).total_ms() == 0)
    };
    let follows_rollout = has_neighbour(alone.start - MAX_REPLACEMENT_MS..alone.start);
    let precedes_rollout = has_neighbour(alone.end..alone.end + MAX_REPLACEMENT_MS);
    let steps = side.steps.overlapping(&alone);
    let step_ms = side.steps.step_ms;
    let mut whole = alone.clone();
    if follows_rollout && let Some(first) = first_whole(steps.iter(), step_ms) {
        whole.start = alone.start.max(first.time_ms);
    }
    // The last steps of a young version can lack the pods whose newest profile has not arrived.
    let lost_start = follows_rollout && whole.start > side.time.span().start;
    if (precedes_rollout || lost_start)
        && let Some(last) = first_whole(steps.iter().rev(), step_ms)
    {
        whole.end = alone.end.min(last.time_ms + step_ms);
    }
    whole
}

/// Returns the first step that has the most instances of those near the start. The steps may be in reverse order.
fn first_whole<'a>(
    mut steps: impl Iterator<Item = &'a QuantityPoint> + Clone,
    step_ms: i64,
) -> Option<&'a QuantityPoint> {
    let start_ms = steps.clone().next()?.time_ms;
    let near = steps.clone().take_while(|step| (step.time_ms - start_ms).abs() <= MAX_REPLACEMENT_MS + step_ms);
    let whole = most_instances(near);
    steps.find(|step| step.instances >= MIN_WHOLE * whole)
}

fn most_instances<'a>(steps: impl IntoIterator<Item = &'a QuantityPoint>) -> f64 {
    steps.into_iter().map(|step| step.instances).fold(0.0, f64::max)
}

fn instance_seconds(steps: &[QuantityPoint]) -> f64 {
    steps.iter().map(|step| step.instances * step.seconds).sum()
}

#[cfg(test)]
pub(super) mod tests {
    use flamestore_flamegraph::quantity::{QuantitySeries, Summary};

    use super::*;

    /// Has the number of pods in each minute. A pod costs 10.
    fn version(pods: &[f64]) -> QuantitySeries {
        let mut points = Vec::new();
        for (minute, instances) in (0..).zip(pods.iter().copied()).filter(|(_, instances)| *instances > 0.0) {
            points.push(QuantityPoint {
                time_ms: minute * MINUTE_MS,
                value: 10.0 * instances,
                instances,
                seconds: 60.0,
                annotations: Vec::new(),
                exemplar: None,
            });
        }
        let first_ms = points[0].time_ms;
        let last_ms = points[points.len() - 1].time_ms + MINUTE_MS;
        let instances = most_instances(&points);
        let summary = Summary { first_ms, last_ms, instances, ..Summary::default() };
        QuantitySeries { labels: Vec::new(), summary, points }
    }

    /// A digit is the number of pods in a minute.
    pub(crate) fn digits(pods: &str) -> QuantitySeries {
        version(&Vec::from_iter(pods.chars().map(|digit| f64::from(digit.to_digit(10).unwrap_or(0)))))
    }

    /// Returns `None` if the side keeps all its time.
    fn time_outside(side: &QuantitySeries, others: &[QuantitySeries]) -> Option<Range<i64>> {
        let serving = |series| {
            let steps = Steps { series, step_ms: MINUTE_MS };
            ServingVersion { steps, time: steps.time_of(|_| true) }
        };
        let side = serving(side);
        let time = time_alone(&side, &Vec::from_iter(others.iter().map(serving)), MINUTE_MS);
        (time != side.time.span()).then_some(time)
    }

    fn minutes(side: &str, others: &[&str]) -> Option<Range<i64>> {
        let others = Vec::from_iter(others.iter().map(|other| digits(other)));
        time_outside(&digits(side), &others).map(|time| time.start / MINUTE_MS..time.end / MINUTE_MS)
    }

    #[test]
    fn the_minutes_of_a_rollout_are_left_out() {
        assert_eq!(minutes("33321   ", &["   12333"]), Some(0..3), "the old version");
        assert_eq!(minutes("   12333", &["33321   "]), Some(5..8), "the new version");
        assert_eq!(minutes("     112233", &["332211"]), Some(9..11), "pods that start late");
        assert_eq!(minutes(" 1233333321", &["321", "         123"]), Some(3..9), "a version between two others");
        assert_eq!(minutes(" 111112333", &["3333321"]), Some(7..10), "a canary that was promoted");
        assert_eq!(minutes(" 12333", &["321", "111111"]), Some(3..6), "a third version that always runs");
        assert_eq!(minutes(" 123333333", &["321111"]), Some(6..10), "an old pod that ends late");
    }

    #[test]
    fn the_minutes_in_which_two_versions_share_the_load_are_left_out() {
        assert_eq!(minutes("44444", &["   44444"]), Some(0..3), "blue");
        assert_eq!(minutes("   44444", &["44444"]), Some(5..8), "green");
        assert_eq!(minutes("4444321", &["   1234444"]), Some(0..3), "before a surge");
        assert_eq!(minutes("   1234444", &["4444321"]), Some(7..10), "after a surge");
    }

    #[test]
    fn scaling_is_no_rollout() {
        assert_eq!(minutes("22224444", &[]), None);
        assert_eq!(minutes("  2222244444", &["22"]), None, "after a deploy of all pods at once");
        assert_eq!(minutes(" 12222244444", &["21"]), Some(2..12), "five minutes after a rollout");
        assert_eq!(minutes("     22224444", &["11"]), None, "long after another version");
    }

    #[test]
    fn a_version_that_hardly_ran_does_not_divide_a_side() {
        let long = "4".repeat(30);
        assert_eq!(minutes(&long, &["          1"]), None, "1 of 120 minutes of pods");
        assert_eq!(minutes(&long, &["          11"]), Some(12..30));
    }

    #[test]
    fn a_canary_is_left_out_if_half_of_the_time_remains() {
        assert_eq!(minutes("444444444444", &["      111111"]), Some(0..6));
        assert_eq!(minutes("444444444444", &["     1111111"]), None);
        assert_eq!(minutes("4444444444444", &["  111"]), Some(5..13), "a canary that was withdrawn");
        assert_eq!(minutes("4444444444444", &["    222222222"]), Some(0..4), "half as many pods are no canary");
    }

    #[test]
    fn scaling_beside_a_stuck_pod_is_no_rollout() {
        assert_eq!(minutes("2222288822222", &["1111111111111"]), None);
        assert_eq!(minutes("     22222222666666", &["3311111111111111111"]), None, "after its rollout");
    }

    #[test]
    fn only_another_version_ends_a_stretch() {
        assert_eq!(minutes("222  22  2222", &["   22  22"]), Some(9..13), "two rollbacks");
        assert_eq!(minutes("22   2221", &["        122"]), Some(0..8), "an outage");
    }

    #[test]
    fn a_rollout_that_has_not_ended_leaves_out_nothing() {
        let mut old = digits("333221");
        old.summary.last_ms -= 30_000;
        assert_eq!(time_outside(&digits("   112"), &[old]), None);
    }

    #[test]
    fn a_step_that_lacks_a_part_of_a_pod_is_left_out() {
        let new = version(&[0.0, 1.0, 2.5, 3.0, 3.0, 2.8]);
        assert_eq!(time_outside(&new, &[digits("321")]), Some(3 * MINUTE_MS..5 * MINUTE_MS));
    }
}
