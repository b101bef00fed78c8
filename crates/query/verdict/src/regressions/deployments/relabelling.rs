//! Finds the series that belong to a deployment although they have fewer or more of its labels.
//!
//! A deploy can add the label `environment`, and its rollback removes it again. That must not take the baseline away. But
//! production may also lack the label for good, beside a staging that has it. Only the times tell these apart. A deployment
//! *continues* another one if
//!
//! - they differ only in labels that one of them lacks,
//! - it has started while the other ran, or right after that, and
//! - the other has ended soon after that start.
//!
//! ```text
//! {}                          ───────────────────┤
//! {environment="staging"}           ├─────────────────────────
//! {environment="production"}                   ├──────────────
//! ```
//!
//! Here production continues the series without the label, but only from the start of staging, because they included staging
//! until then.
//!
//! A label of samples, such as the `namespace` that a controller works on, divides processes and no deployments.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::{Quantities, QuantitySeries};
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use flamestore_model::{Label, LabelSet};

use super::{DeploymentKey, differ_in_missing_labels, has_values_of, key_of};
use crate::labels::splits_processes;
use crate::regressions::versions::ROLLOUT_MS;

/// A rollout that adds a label takes at most this time. Deployments that run side by side for longer are different ones.
const MAX_OVERLAP_MS: i64 = HOUR_MS;
/// A deployment has ended if another one has profiles that are this much newer. The profiles of pods arrive a minute apart.
const MIN_SILENCE_MS: i64 = 3 * MINUTE_MS;

/// The labels that one deployment has had.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Lineage {
    pub current: DeploymentKey,
    pub members: BTreeSet<DeploymentKey>,
    /// Before this time, some members include another deployment.
    pub from_ms: Option<i64>,
}

/// The times in which the series with some values ran.
#[derive(Default)]
struct Presence {
    /// The start and the length of each step with profiles.
    steps_ms: BTreeMap<i64, i64>,
    last_ms: i64,
}

type Presences = BTreeMap<DeploymentKey, Presence>;

impl Lineage {
    pub(super) fn alone(key: &DeploymentKey) -> Self {
        Lineage { current: key.clone(), members: BTreeSet::from([key.clone()]), from_ms: None }
    }

    /// `timelines` are grouped by the labels of the groups.
    pub(super) fn find(key: &DeploymentKey, timelines: &Quantities, groups: &[&[String]]) -> Self {
        let mut all = Presences::new();
        for series in &timelines.groups {
            all.entry(key_of(&label_set(series), groups)).or_default().add(series);
        }
        let has_sample_labels = splits_processes(timelines);
        let current_of =
            |key: &DeploymentKey| if has_sample_labels { (process_of(key, &all), None) } else { newest(key, &all) };
        let mut lineage = Lineage::alone(&current_of(key).0);
        for member in all.keys() {
            let (current, from_ms) = current_of(member);
            if current == lineage.current {
                lineage.members.insert(member.clone());
                lineage.from_ms = lineage.from_ms.max(from_ms);
            }
        }
        lineage
    }
}

/// Returns the values of the samples without labels of their own, such as those of the runtime.
fn process_of(key: &DeploymentKey, all: &Presences) -> DeploymentKey {
    let within = all.keys().filter(|other| has_values_of(key, other));
    within.max_by_key(|other| other.values().filter(|value| value.is_empty()).count()).unwrap_or(key).clone()
}

/// Returns the last deployment that continues one, and the time from which it does. Each ends later, so there is no cycle.
fn newest<'a>(mut key: &'a DeploymentKey, all: &'a Presences) -> (DeploymentKey, Option<i64>) {
    let mut from_ms = None;
    while let Some((next, since_ms)) = continuation(key, all) {
        key = next;
        from_ms = from_ms.max(since_ms);
    }
    (key.clone(), from_ms)
}

/// Of several deployments that have emerged from one, the last continues it. If they emerged together, none does.
fn continuation<'a>(key: &DeploymentKey, all: &'a Presences) -> Option<(&'a DeploymentKey, Option<i64>)> {
    let ended = all.get(key)?;
    let candidates = all.iter().filter(|(other, _)| differ_in_missing_labels(key, other));
    let mut emerged = Vec::from_iter(candidates.filter_map(|(other, times)| Some((times.start_during(ended)?, other))));
    emerged.sort_by_key(|(start_ms, _)| Reverse(*start_ms));
    let (start_ms, next) = *emerged.first()?;
    let from_ms = emerged.get(1).map(|(earlier_ms, _)| earlier_ms + ROLLOUT_MS);
    let has_ended = all[next].last_ms - ended.last_ms >= MIN_SILENCE_MS;
    let is_continued =
        has_ended && ended.last_ms - start_ms <= MAX_OVERLAP_MS && from_ms.is_none_or(|from_ms| from_ms < start_ms);
    is_continued.then_some((next, from_ms))
}

impl Presence {
    fn add(&mut self, series: &QuantitySeries) {
        let steps = series.points.iter().filter(|point| point.instances > 0.0);
        self.steps_ms.extend(steps.map(|point| (point.time_ms, (point.seconds * 1e3) as i64)));
        self.last_ms = self.last_ms.max(series.summary.last_ms);
    }

    /// Returns the last time at which it started or returned, while another one ran or right after that.
    fn start_during(&self, other: &Presence) -> Option<i64> {
        let during = other.steps_ms.keys().next()? + ROLLOUT_MS..=other.last_ms + ROLLOUT_MS;
        self.steps_ms.keys().rev().copied().find(|time_ms| during.contains(time_ms) && self.follows_pause(*time_ms))
    }

    fn follows_pause(&self, time_ms: i64) -> bool {
        let before = self.steps_ms.range(..time_ms).next_back();
        before.is_none_or(|(start_ms, length_ms)| time_ms - start_ms - length_ms >= ROLLOUT_MS.max(*length_ms))
    }
}

fn label_set(series: &QuantitySeries) -> LabelSet {
    let present = series.labels.iter().filter(|(_, value)| !value.is_empty());
    present.map(|(name, value)| Label { name: name.as_str().into(), value: value.as_str().into() }).collect()
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::quantity::{QuantityPoint, Summary};

    use super::*;
    use crate::labels::tests::{group, quantities};

    /// An environment with its first and its last minute.
    type Run = (&'static str, i64, i64);

    fn timeline(&(environment, from, until): &Run) -> QuantitySeries {
        let step = |minute: i64| QuantityPoint {
            time_ms: minute * MINUTE_MS,
            value: 1.0,
            instances: 1.0,
            seconds: 60.0,
            annotations: Vec::new(),
            exemplar: None,
        };
        let summary =
            Summary { last_ms: until * MINUTE_MS, profiled_seconds: (until - from) as f64, ..Summary::default() };
        QuantitySeries { points: (from..until).map(step).collect(), ..group("environment", environment, summary) }
    }

    /// Returns the current environment, all of them, and the first minute.
    fn lineage_in(environment: &str, runs: &[Run], profiled_seconds: f64) -> (String, String, Option<i64>) {
        let total = Summary { profiled_seconds, ..Summary::default() };
        let timelines = quantities(total, runs.iter().map(timeline).collect());
        let key = DeploymentKey::from([("environment".to_owned(), environment.to_owned())]);
        let found = Lineage::find(&key, &timelines, &[&["environment".to_owned()]]);
        let members = Vec::from_iter(found.members.iter().map(|key| key["environment"].as_str())).join("|");
        (found.current["environment"].clone(), members, found.from_ms.map(|from_ms| from_ms / MINUTE_MS))
    }

    fn members(environment: &str, runs: &[Run]) -> String {
        lineage_in(environment, runs, f64::MAX).1
    }

    #[test]
    fn a_label_that_comes_with_a_deploy_or_goes_with_its_rollback_keeps_the_baseline() {
        let deploy = [("", 0, 105), ("prod", 100, 140)];
        assert_eq!(lineage_in("prod", &deploy, f64::MAX), ("prod".into(), "|prod".into(), None));
        assert_eq!(lineage_in("", &deploy, f64::MAX).0, "prod");
        let rollback = [("", 0, 105), ("prod", 100, 140), ("", 138, 180)];
        assert_eq!(lineage_in("prod", &rollback, f64::MAX), (String::new(), "|prod".into(), None));
        assert_eq!(members("prod", &[("", 0, 105), ("prod", 100, 140), ("staging", 0, 140)]), "|prod");
    }

    #[test]
    fn a_deployment_borrows_nothing_from_one_that_runs_beside_it() {
        assert_eq!(members("staging", &[("", 0, 140), ("staging", 100, 140)]), "staging");
        assert_eq!(members("staging", &[("", 0, 200), ("staging", 100, 240)]), "staging");
        assert_eq!(members("", &[("", 0, 140), ("staging", 50, 90)]), "");
        assert_eq!(members("green", &[("blue", 0, 105), ("green", 100, 140)]), "green");
    }

    #[test]
    fn of_several_deployments_that_get_a_label_the_last_keeps_the_time_that_it_ran_alone() {
        let in_turn = [("", 0, 105), ("staging", 40, 140), ("prod", 100, 140)];
        assert_eq!(lineage_in("prod", &in_turn, f64::MAX), ("prod".into(), "|prod".into(), Some(50)));
        assert_eq!(members("staging", &in_turn), "staging");
        assert_eq!(members("prod", &[("", 0, 105), ("staging", 98, 140), ("prod", 100, 140)]), "prod");
    }

    #[test]
    fn a_label_of_samples_divides_no_deployments() {
        let of_one_process = [("", 0, 100), ("a", 0, 100), ("b", 0, 100)];
        assert_eq!(lineage_in("a", &of_one_process, 100.0), (String::new(), "|a|b".into(), None));
    }
}
