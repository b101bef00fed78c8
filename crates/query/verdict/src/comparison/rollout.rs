//! Measures the total of a version while it ran whole.
//!
//! In a rollout, each version has only some of the pods. Those minutes would lower its mean, most of all if it is young:
//!
//! ```text
//! minute          1  2  3  4  5  6  7  8
//! pods of old     3  3  3  2  1             measured in minutes 1 to 3
//! pods of new              1  2  3  3  3    measured in minutes 6 to 8, and not as 2.4 pods
//! ```
//!
//! - A *predecessor* ran when the side began, and has ended. The side counts once it has as many instances as around that end.
//! - A *successor* began later, and ran when the side ended. The side counts while it has as many instances as around that start.
//!
//! In a blue/green deploy, both versions have all their pods for a while, and share the load. Those minutes are left out too.
//!
//! Steps are left out only if that other version had the pods that they lack. So a version that is scaled up or down keeps all its
//! minutes, also beside a lasting canary or a stuck pod of an old version.

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};
use flamestore_model::time::MINUTE_MS;

/// A new pod may begin this long after the old one has ended. A scale-up five minutes after a rollout is no part of it.
const MAX_REPLACEMENT_MS: i64 = 2 * MINUTE_MS;
/// Pods send at different times. So a version whose last profile is half a minute older than that of the side has not ended.
const MAX_PROFILE_MS: i64 = MINUTE_MS;
/// A step is whole if it has this part of the instances. One in which the last of three pods starts halfway is not.
const MIN_WHOLE: f64 = 0.99;
/// The other version must have this part of the side's instances at some time. One pod beside four is a canary.
const MIN_PART_OF_INSTANCES: f64 = 0.5;
/// The other version must have this part of the pods that the side lacks. One stuck pod does not stand for four. The part is
/// below 1, because no version has a pod while it starts.
const MIN_PART_OF_LACKING: f64 = 0.5;
/// If less time remains, such as the few seconds between two rollouts, it cannot stand for the side.
const MIN_WHOLE_SECONDS: f64 = 60.0;

/// The means of all instances together.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Total {
    /// The rate or level.
    pub value: f64,
    pub instances: f64,
}

/// Returns the total of a side without the steps of its rollouts, or `None` if it has no such steps. `other_versions` are those of
/// the same service, in the same steps.
pub fn total_outside(side: &QuantitySeries, step_ms: i64, other_versions: &[QuantitySeries]) -> Option<Total> {
    let steps = side.points.as_slice();
    let first = other_versions.iter().filter_map(|other| first_whole_step(side, other, step_ms)).max();
    let last = other_versions.iter().filter_map(|other| last_whole_step(side, other, step_ms)).min();
    let whole_steps = match (first, last) {
        (None, None) => return None,
        (_, Some(last)) => steps.get(first.unwrap_or(0)..=last)?,
        (Some(first), None) => steps.get(first..=last_complete_step(side, step_ms)?)?,
    };
    let seconds: f64 = whole_steps.iter().map(|step| step.seconds).sum();
    let amount: f64 = whole_steps.iter().map(|step| step.value * step.seconds).sum();
    let total = Total { value: amount / seconds, instances: instance_seconds(whole_steps.iter()) / seconds };
    (seconds >= MIN_WHOLE_SECONDS).then_some(total)
}

/// Returns `None` unless the side has replaced the other version.
fn first_whole_step(side: &QuantitySeries, other: &QuantitySeries, step_ms: i64) -> Option<usize> {
    if !is_predecessor(&other.summary, &side.summary) {
        return None;
    }
    let whole = instances_around(&side.points, step_ms, other.summary.last_ms);
    let shared_until_ms = shared_times_ms(other, whole).max().unwrap_or(i64::MIN);
    let first = side.points.iter().position(|step| is_whole(step, whole) && step.time_ms > shared_until_ms)?;
    has_lacking_pods(other, &side.points[..first], whole).then_some(first)
}

/// Returns `None` unless the other version has replaced the side.
fn last_whole_step(side: &QuantitySeries, other: &QuantitySeries, step_ms: i64) -> Option<usize> {
    if !is_successor(&other.summary, &side.summary) {
        return None;
    }
    let whole = instances_around(&side.points, step_ms, other.summary.first_ms);
    let shared_from_ms = shared_times_ms(other, whole).min().unwrap_or(i64::MAX);
    let last = side.points.iter().rposition(|step| is_whole(step, whole) && step.time_ms < shared_from_ms)?;
    has_lacking_pods(other, &side.points[last + 1..], whole).then_some(last)
}

/// Returns the steps in which the other version has so many pods that it takes much of the load.
fn shared_times_ms(other: &QuantitySeries, whole: f64) -> impl Iterator<Item = i64> {
    other.points.iter().filter(move |step| step.instances >= MIN_PART_OF_INSTANCES * whole).map(|step| step.time_ms)
}

/// The last steps can lack the pods whose newest profile has not arrived. That would lower the mean of a young version.
fn last_complete_step(side: &QuantitySeries, step_ms: i64) -> Option<usize> {
    let whole = instances_around(&side.points, step_ms, side.summary.last_ms);
    side.points.iter().rposition(|step| is_whole(step, whole))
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
mod tests {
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
        QuantitySeries { labels: Vec::new(), summary: Summary { first_ms, last_ms, ..Summary::default() }, points }
    }

    /// A digit is the number of pods in a minute.
    fn digits(pods: &str) -> QuantitySeries {
        version(&Vec::from_iter(pods.chars().map(|digit| f64::from(digit.to_digit(10).unwrap_or(0)))))
    }

    fn instances(side: &str, others: &[&str]) -> Option<f64> {
        let others = Vec::from_iter(others.iter().map(|other| digits(other)));
        total_outside(&digits(side), MINUTE_MS, &others).map(|total| total.instances)
    }

    #[test]
    fn the_minutes_of_a_rollout_are_left_out() {
        assert_eq!(instances("33321   ", &["   12333"]), Some(3.0), "the old version");
        assert_eq!(instances("   12333", &["33321   "]), Some(3.0), "the new version");
        assert_eq!(instances("     112233", &["332211"]), Some(3.0), "pods that start late");
        assert_eq!(instances(" 1233333321", &["321", "         123"]), Some(3.0), "a version between two others");
        assert_eq!(instances(" 111112333", &["3333321"]), Some(3.0), "a canary that was promoted");
        assert_eq!(instances(" 12333", &["321", "111111"]), Some(3.0), "a third version that always runs");
        assert_eq!(instances(" 123333333", &["321111"]), Some(3.0), "an old pod that ends late");
    }

    #[test]
    fn the_minutes_in_which_blue_and_green_share_the_load_are_left_out() {
        let mut blue = digits("44444");
        let mut green = digits("   44444");
        for step in blue.points[3..].iter_mut().chain(&mut green.points[..2]) {
            step.value /= 2.0;
        }
        let whole = Some(Total { value: 40.0, instances: 4.0 });
        assert_eq!(total_outside(&blue, MINUTE_MS, std::slice::from_ref(&green)), whole);
        assert_eq!(total_outside(&green, MINUTE_MS, &[blue]), whole);
    }

    #[test]
    fn scaling_is_no_rollout() {
        assert_eq!(instances("22224444", &[]), None);
        assert_eq!(instances("  2222244444", &["22"]), None, "after a deploy of all pods at once");
        assert_eq!(instances(" 12222244444", &["21"]), Some(3.0), "five minutes after a rollout");
        assert_eq!(instances("     22224444", &["11"]), None, "long after another version");
    }

    #[test]
    fn scaling_beside_a_canary_or_a_stuck_pod_is_no_rollout() {
        assert_eq!(instances("2222288822222", &["      1111111"]), None, "a canary that starts at the peak");
        assert_eq!(instances("3333344433333", &["      1111111"]), None, "the same with a low peak");
        assert_eq!(instances("2222288822222", &["1111111"]), None, "an old pod that ends at the peak");
        assert_eq!(instances("     22222222666666", &["331111111111111"]), None, "the same after its rollout");
    }

    #[test]
    fn a_few_whole_seconds_do_not_stand_for_a_side() {
        let mut side = digits("  12321");
        let others = [digits("3321"), digits("     123")];
        assert!(total_outside(&side, MINUTE_MS, &others).is_some());
        side.points[2].seconds = 6.0;
        assert_eq!(total_outside(&side, MINUTE_MS, &others), None);
    }

    #[test]
    fn a_rollout_that_has_not_ended_leaves_out_nothing() {
        let mut old = digits("333221");
        old.summary.last_ms -= 30_000;
        assert_eq!(total_outside(&digits("   112"), MINUTE_MS, &[old]), None);
        assert_eq!(instances("33322333", &["   11"]), None, "a canary that was rolled back");
    }

    #[test]
    fn a_step_that_lacks_a_part_of_a_pod_is_left_out() {
        let new = version(&[0.0, 1.0, 2.5, 3.0, 3.0, 2.8]);
        let total = total_outside(&new, MINUTE_MS, &[digits("321")]);
        assert_eq!(total, Some(Total { value: 30.0, instances: 3.0 }));
    }
}
