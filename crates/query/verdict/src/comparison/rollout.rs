//! Finds the time in which a version ran whole, and alone.
//!
//! In a rollout, each version has only some of the pods. Those minutes would lower its total, most of all if it is young:
//!
//! ```text
//! minute          1  2  3  4  5  6  7  8
//! pods of old     3  3  3  2  1             measured in minutes 1 to 3
//! pods of new              1  2  3  3  3    measured in minutes 6 to 8, and not as 2.4 pods
//! ```
//!
//! - A *predecessor* ran when the side began, and has ended. The side counts after that end, once it is whole.
//! - A *successor* began later, and ran when the side ended. The side counts before that start, while it is whole.
//! - A side is *whole* if it has the most instances that it has within two minutes of that end or start.
//!
//! So the minutes of a surge or a blue/green deploy are left out too, in which a version has all its pods but not all the load.
//!
//! Steps are left out only if that other version had the pods that they lack. So a version that is scaled up or down keeps all its
//! minutes, also beside a lasting canary or a stuck pod of an old version.

use std::ops::Range;

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};
use flamestore_model::time::MINUTE_MS;

/// A new pod may begin this long after the old one has ended. A scale-up five minutes after a rollout is no part of it.
const MAX_REPLACEMENT_MS: i64 = 2 * MINUTE_MS;
/// Pods send at different times. So a version whose last profile is half a minute older than that of the side has not ended.
pub(super) const MAX_PROFILE_MS: i64 = MINUTE_MS;
/// A step is whole if it has this part of the instances. One in which the last of three pods starts halfway is not.
const MIN_WHOLE: f64 = 0.99;
/// The other version must have this part of the side's instances at some time. One pod beside four is a canary.
const MIN_PART_OF_INSTANCES: f64 = 0.5;
/// The other version must have this part of the pods that the side lacks. One stuck pod does not stand for four. The part is
/// below 1, because no version has a pod while it starts.
const MIN_PART_OF_LACKING: f64 = 0.5;

/// Returns the time of a side between its rollouts, or `None` if it has no rollout. `other_versions` are the periods of the
/// other versions of its service.
pub(super) fn time_outside(
    side: &QuantitySeries,
    step_ms: i64,
    other_versions: &[QuantitySeries],
) -> Option<Range<i64>> {
    let from_ms = other_versions.iter().filter_map(|other| end_of_rollout_ms(side, other, step_ms)).max();
    let until_ms = other_versions.iter().filter_map(|other| start_of_rollout_ms(side, other, step_ms)).min();
    match until_ms {
        Some(until_ms) => Some(from_ms.unwrap_or(side.summary.first_ms)..until_ms),
        None => Some(from_ms?..complete_until_ms(side, step_ms)?),
    }
}

/// Returns `None` unless the side has replaced the other version.
fn end_of_rollout_ms(side: &QuantitySeries, other: &QuantitySeries, step_ms: i64) -> Option<i64> {
    if !is_predecessor(&other.summary, &side.summary) {
        return None;
    }
    let end_ms = other.summary.last_ms;
    let whole = instances_around(&side.points, step_ms, end_ms);
    let first = side.points.iter().find(|step| is_whole(step, whole) && step.time_ms + step_ms > end_ms)?;
    let from_ms = first.time_ms.max(end_ms);
    let left_out = &side.points[..side.points.partition_point(|step| step.time_ms < from_ms)];
    has_lacking_pods(other, left_out, whole).then_some(from_ms)
}

/// Returns `None` unless the other version has replaced the side.
fn start_of_rollout_ms(side: &QuantitySeries, other: &QuantitySeries, step_ms: i64) -> Option<i64> {
    if !is_successor(&other.summary, &side.summary) {
        return None;
    }
    let start_ms = other.summary.first_ms;
    let whole = instances_around(&side.points, step_ms, start_ms);
    let last = side.points.iter().rfind(|step| is_whole(step, whole) && step.time_ms < start_ms)?;
    let until_ms = (last.time_ms + step_ms).min(start_ms);
    let left_out = &side.points[side.points.partition_point(|step| step.time_ms + step_ms <= until_ms)..];
    has_lacking_pods(other, left_out, whole).then_some(until_ms)
}

/// The last steps can lack the pods whose newest profile has not arrived. That would lower the mean of a young version.
fn complete_until_ms(side: &QuantitySeries, step_ms: i64) -> Option<i64> {
    let whole = instances_around(&side.points, step_ms, side.summary.last_ms);
    side.points.iter().rfind(|step| is_whole(step, whole)).map(|step| step.time_ms + step_ms)
}

/// Returns whether another version had the pods that some steps lack of `whole`.
fn has_lacking_pods(other: &QuantitySeries, steps: &[QuantityPoint], whole: f64) -> bool {
    let (Some(first), Some(last)) = (steps.first(), steps.last()) else { return false };
    let times_ms = first.time_ms - MAX_REPLACEMENT_MS..=last.time_ms + MAX_REPLACEMENT_MS;
    let of_other = instance_seconds(other.points.iter().filter(|step| times_ms.contains(&step.time_ms)));
    let lacking: f64 = steps.iter().map(|step| (whole - step.instances) * step.seconds).sum();
    most_instances(other.points.iter()) >= MIN_PART_OF_INSTANCES * whole && of_other >= MIN_PART_OF_LACKING * lacking
}

fn is_predecessor(other: &Summary, side: &Summary) -> bool {
    let ran_at_start =
        other.first_ms < side.first_ms + MAX_PROFILE_MS && other.last_ms >= side.first_ms - MAX_REPLACEMENT_MS;
    ran_at_start && other.last_ms <= side.last_ms - MAX_PROFILE_MS
}

fn is_successor(other: &Summary, side: &Summary) -> bool {
    let ran_at_end =
        other.last_ms > side.last_ms - MAX_PROFILE_MS && other.first_ms <= side.last_ms + MAX_REPLACEMENT_MS;
    ran_at_end && other.first_ms >= side.first_ms + MAX_PROFILE_MS
}

/// Returns the largest number of instances near a time.
fn instances_around(steps: &[QuantityPoint], step_ms: i64, time_ms: i64) -> f64 {
    most_instances(steps.iter().filter(|step| (step.time_ms - time_ms).abs() <= MAX_REPLACEMENT_MS + step_ms))
}

fn most_instances<'a>(steps: impl Iterator<Item = &'a QuantityPoint>) -> f64 {
    steps.map(|step| step.instances).fold(0.0, f64::max)
}

fn is_whole(step: &QuantityPoint, all_instances: f64) -> bool {
    step.instances >= MIN_WHOLE * all_instances
}

fn instance_seconds<'a>(steps: impl Iterator<Item = &'a QuantityPoint>) -> f64 {
    steps.map(|step| step.instances * step.seconds).sum()
}

#[cfg(test)]
pub(super) mod tests {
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
        let instances = most_instances(points.iter());
        let summary = Summary { first_ms, last_ms, instances, ..Summary::default() };
        QuantitySeries { labels: Vec::new(), summary, points }
    }

    /// A digit is the number of pods in a minute.
    pub(crate) fn digits(pods: &str) -> QuantitySeries {
        version(&Vec::from_iter(pods.chars().map(|digit| f64::from(digit.to_digit(10).unwrap_or(0)))))
    }

    fn minutes(side: &str, others: &[&str]) -> Option<Range<i64>> {
        let others = Vec::from_iter(others.iter().map(|other| digits(other)));
        time_outside(&digits(side), MINUTE_MS, &others).map(|time| time.start / MINUTE_MS..time.end / MINUTE_MS)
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
    fn scaling_beside_a_canary_or_a_stuck_pod_is_no_rollout() {
        assert_eq!(minutes("2222288822222", &["      1111111"]), None, "a canary that starts at the peak");
        assert_eq!(minutes("3333344433333", &["      1111111"]), None, "the same with a low peak");
        assert_eq!(minutes("2222288822222", &["1111111"]), None, "an old pod that ends at the peak");
        assert_eq!(minutes("     22222222666666", &["331111111111111"]), None, "the same after its rollout");
    }

    #[test]
    fn a_rollout_that_has_not_ended_leaves_out_nothing() {
        let mut old = digits("333221");
        old.summary.last_ms -= 30_000;
        assert_eq!(time_outside(&digits("   112"), MINUTE_MS, &[old]), None);
        assert_eq!(minutes("33322333", &["   11"]), None, "a canary that was rolled back");
    }

    #[test]
    fn a_step_that_lacks_a_part_of_a_pod_is_left_out() {
        let new = version(&[0.0, 1.0, 2.5, 3.0, 3.0, 2.8]);
        assert_eq!(time_outside(&new, MINUTE_MS, &[digits("321")]), Some(3 * MINUTE_MS..5 * MINUTE_MS));
    }
}
