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
//! Only another version makes a rollout. A version that is scaled up or down while it runs alone keeps all its minutes.
//!
//! - A *predecessor* ran when the side began, and has ended. The side counts once it has as many instances as around that end.
//! - A *successor* began later, and ran when the side ended. The side counts while it has as many instances as around that start.

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries, Summary};
use flamestore_model::time::MINUTE_MS;

/// A new pod may begin this long after the old one has ended. A scale-up five minutes after a rollout is no part of it.
const MAX_REPLACEMENT_MS: i64 = 2 * MINUTE_MS;
/// Pods send at different times. So a version whose last profile is half a minute older than that of the side has not ended.
const MAX_PROFILE_MS: i64 = MINUTE_MS;
/// A step is whole if it has this part of the instances. One in which the last of three pods starts halfway is not.
const MIN_WHOLE: f64 = 0.99;

/// The means of all instances together.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Total {
    /// The rate or level.
    pub value: f64,
    pub instances: f64,
}

/// Returns whether the first or the last step lacks some instances. Otherwise the other versions need not be read.
pub fn may_have_rollout(steps: &[QuantityPoint]) -> bool {
    let most = most_instances(steps.iter());
    [steps.first(), steps.last()].into_iter().flatten().any(|step| !is_whole(step, most))
}

/// Returns the total of a side without the steps of its rollouts, or `None` if it has no such steps. `other_versions` are those of
/// the same service in the range of the side.
pub fn total_outside(side: &QuantitySeries, step_ms: i64, other_versions: &[Summary]) -> Option<Total> {
    let own = &side.summary;
    let predecessors = other_versions.iter().filter(|other| is_predecessor(other, own));
    let successors = other_versions.iter().filter(|other| is_successor(other, own));
    let predecessor_end_ms = predecessors.map(|other| other.last_ms).max();
    let successor_start_ms = successors.map(|other| other.first_ms).min();
    if predecessor_end_ms.is_none() && successor_start_ms.is_none() {
        return None;
    }

    let steps = side.points.as_slice();
    let mut first = 0;
    if let Some(end_ms) = predecessor_end_ms {
        let whole = instances_around(steps, step_ms, end_ms);
        first = steps.iter().position(|step| is_whole(step, whole))?;
    }
    // Without a successor, the last steps can lack the pods whose newest profile has not arrived. A young version would feel that.
    let whole = instances_around(steps, step_ms, successor_start_ms.unwrap_or(own.last_ms));
    let last = steps.iter().rposition(|step| is_whole(step, whole))?;

    let whole_steps = steps.get(first..=last)?;
    if whole_steps.is_empty() || whole_steps.len() == steps.len() {
        return None;
    }
    Some(mean_of(whole_steps))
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

fn mean_of(steps: &[QuantityPoint]) -> Total {
    let seconds: f64 = steps.iter().map(|step| step.seconds).sum();
    let amount: f64 = steps.iter().map(|step| step.value * step.seconds).sum();
    let instance_seconds: f64 = steps.iter().map(|step| step.instances * step.seconds).sum();
    Total { value: amount / seconds, instances: instance_seconds / seconds }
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
        let others = Vec::from_iter(others.iter().map(|other| digits(other).summary));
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
    }

    #[test]
    fn scaling_is_no_rollout() {
        assert_eq!(instances("22224444", &[]), None);
        assert_eq!(instances("  2222244444", &["22"]), None, "after a deploy of all pods at once");
        assert_eq!(instances(" 12222244444", &["21"]), Some(3.0), "five minutes after a rollout");
        assert_eq!(instances("     22224444", &["11"]), None, "long after another version");
    }

    #[test]
    fn a_rollout_that_has_not_ended_leaves_out_nothing() {
        let old = digits("333221").summary;
        let old = Summary { last_ms: old.last_ms - 30_000, ..old };
        assert_eq!(total_outside(&digits("   112"), MINUTE_MS, &[old]), None);
        assert_eq!(instances("33322333", &["   11"]), None, "a canary that was rolled back");
    }

    #[test]
    fn a_step_that_lacks_a_part_of_a_pod_is_left_out() {
        let new = version(&[0.0, 1.0, 2.5, 3.0, 3.0, 2.8]);
        assert!(may_have_rollout(&new.points));
        assert!(!may_have_rollout(&digits("3323").points));
        let total = total_outside(&new, MINUTE_MS, &[digits("321").summary]);
        assert_eq!(total, Some(Total { value: 30.0, instances: 3.0 }));
    }
}
