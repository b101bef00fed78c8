//! The facts about one side of a comparison: its labels, its time and its instances.

use std::collections::BTreeSet;
use std::ops::Range;

use flamestore_flamegraph::quantity::{Quantities, QuantitySeries, Summary};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::senders::WarmUp;
use flamestore_model::{LabelSet, value_of};
use flamestore_report::runs::{RUN_LABEL, RunKind};

use crate::labels::{has_endpoints, instance_label, splits_processes, warm_up};
use crate::regressions::deployments::value_in;

/// Sides have the same instances if they share this part of them: after one of five pods was replaced, but not after two.
const MIN_SAME_INSTANCES: f64 = 0.8;
/// An instance that ran for less than this part of the mean time, such as a pod that crashed at once, shows no usual variation.
const MIN_PART_OF_MEAN_TIME: f64 = 0.5;
/// The first slice of new processes has their warm-up if it costs this many times as much as each other slice. One that costs a
/// tenth more is usual variation.
const WARM_UP_RATIO: f64 = 1.25;
/// A baseline keeps at least this many slices for its usual variation. So one of three slices sets none apart.
const MIN_USUAL_SLICES: usize = 3;

#[derive(Debug, Default)]
pub struct SideFacts {
    /// The range that is compared. `None` if the side cannot be read.
    pub range_ms: Option<Range<i64>>,
    pub labels: SideLabels,
    /// The stored sampling period.
    pub period: Option<f64>,
    pub summary: Summary,
    /// The summary of the range that was asked for, if only [a part of it](super::time) is compared.
    pub before_narrowing: Option<Summary>,
    /// The number of its [`lasting_instances`], or else the mean number of its instances.
    pub instances: f64,
    /// The names of its [`lasting_instances`].
    pub instance_names: BTreeSet<String>,
}

/// The facts that the labels of a side show.
#[derive(Debug, Default)]
pub struct SideLabels {
    /// Empty if there are several.
    pub service: String,
    /// The values of the labels of each of its deployments.
    pub deployments: BTreeSet<Vec<String>>,
    /// The label that names its instances.
    pub instance: Option<String>,
    pub has_endpoints: bool,
    pub warm_up: WarmUp,
    /// `None` unless all series have the same one.
    pub run: Option<RunKind>,
}

/// A part of the time of a side. The differences between its slices are the usual variation of a side.
#[derive(Debug, Clone, Copy)]
pub struct Slice {
    pub cost: f64,
    /// It lies before or after the whole days of a long side, and so has only a part of the daily cycle.
    pub is_part_of_day: bool,
}

impl SideLabels {
    pub fn of(series: &[LabelSet], deployment_labels: &[Vec<String>]) -> SideLabels {
        let deployment = |labels: &LabelSet| {
            Vec::from_iter(deployment_labels.iter().map(|group| value_in(labels, group).to_owned()))
        };
        let services = BTreeSet::from_iter(series.iter().filter_map(|labels| value_of(labels, SERVICE_NAME)));
        let runs = BTreeSet::from_iter(series.iter().map(|labels| value_of(labels, RUN_LABEL)));
        SideLabels {
            service: if services.len() == 1 { services.into_iter().collect() } else { String::new() },
            deployments: series.iter().map(deployment).collect(),
            instance: instance_label(series, &[]),
            has_endpoints: has_endpoints(series),
            warm_up: warm_up(series),
            run: if runs.len() == 1 { runs.into_iter().flatten().find_map(RunKind::parse) } else { None },
        }
    }
}

impl SideFacts {
    /// `quantities` are grouped by the label of the instances.
    pub fn new(range_ms: Range<i64>, labels: SideLabels, period: Option<f64>, quantities: &Quantities) -> SideFacts {
        let summary = quantities.total.summary;
        let lasting = lasting_instances(quantities);
        SideFacts {
            range_ms: Some(range_ms),
            labels,
            period,
            summary,
            before_narrowing: None,
            instances: if lasting.is_empty() { summary.instances } else { lasting.len() as f64 },
            instance_names: lasting.iter().flat_map(|group| &group.labels).map(|(_, value)| value.clone()).collect(),
        }
    }

    /// Returns the positions of the slices of a baseline that do not show its usual variation:
    ///
    /// - the last one, if the later side follows at once, because the change may have begun in it;
    /// - the first one, if the processes start in it and it has their warm-up.
    pub fn unusual_slices(&self, slices: &[Slice], later: &SideFacts) -> Vec<usize> {
        let (Some(range_ms), Some(later_ms)) = (&self.range_ms, &later.range_ms) else { return Vec::new() };
        let [first, others @ ..] = slices else { return Vec::new() };
        let mut unusual = Vec::new();
        if range_ms.end == later_ms.start {
            unusual.extend(slices.iter().rposition(|slice| !slice.is_part_of_day));
        }
        let has_started = range_ms.start < self.summary.first_ms;
        if has_started && others.iter().all(|other| first.cost > WARM_UP_RATIO * other.cost) {
            unusual.push(0);
        }
        unusual.truncate(slices.len().saturating_sub(MIN_USUAL_SLICES));
        unusual
    }

    /// Returns the summary of the range that was asked for.
    pub(super) fn of_whole_range(&self) -> Summary {
        self.before_narrowing.unwrap_or(self.summary)
    }

    /// Returns the time from its first profile to its last one.
    pub(super) fn length_ms(&self) -> f64 {
        self.summary.last_ms.saturating_sub(self.summary.first_ms) as f64
    }

    /// Returns whether the data begins and ends within the range. That of a narrowed side goes on beyond it.
    pub(super) fn is_within_range(&self) -> bool {
        let Summary { first_ms, last_ms, .. } = self.summary;
        let is_within = |range_ms: &Range<i64>| range_ms.start < first_ms && last_ms < range_ms.end;
        self.before_narrowing.is_none() && self.range_ms.as_ref().is_some_and(is_within)
    }

    /// Returns whether both sides have mostly the same instances.
    pub(super) fn has_instances_of(&self, other: &SideFacts) -> bool {
        let shared = self.instance_names.intersection(&other.instance_names).count();
        let most = self.instance_names.len().max(other.instance_names.len());
        shared > 0 && shared as f64 >= MIN_SAME_INSTANCES * most as f64
    }

    /// Returns false if the names of the instances show that the other side has other processes.
    pub(super) fn may_continue_in(&self, other: &SideFacts) -> bool {
        self.instance_names.is_empty() || other.instance_names.is_empty() || self.has_instances_of(other)
    }
}

/// Returns the instances that ran for more than a short time, by name. Returns none if fewer than two did, or if the label of the
/// groups names no instances.
pub fn lasting_instances(quantities: &Quantities) -> Vec<&QuantitySeries> {
    let count = quantities.groups.len() as f64;
    let all_seconds: f64 = quantities.groups.iter().map(|group| group.summary.profiled_seconds).sum();
    let mut groups = Vec::from_iter(quantities.groups.iter().filter(|group| !group.labels.is_empty()));
    groups.retain(|group| group.summary.profiled_seconds * count >= MIN_PART_OF_MEAN_TIME * all_seconds);
    if groups.len() < 2 || splits_processes(quantities) {
        return Vec::new();
    }
    groups.sort_by(|a, b| a.labels.cmp(&b.labels));
    groups
}

#[cfg(test)]
pub(super) mod tests {
    use flamestore_model::time::MINUTE_MS;

    use super::*;
    use crate::labels::group_name;
    use crate::labels::tests::{group, quantities};

    /// A service whose data fills its range. Each instance needs one core.
    pub(crate) fn side(minutes: Range<i64>, instances: f64) -> SideFacts {
        let range_ms = minutes.start * MINUTE_MS..minutes.end * MINUTE_MS;
        let summary = Summary {
            first_ms: range_ms.start,
            last_ms: range_ms.end,
            profiles: 100,
            instances,
            mean: instances * 1e9,
            per_instance: 1e9,
            profiled_seconds: instances * (minutes.end - minutes.start) as f64 * 60.0,
            coverage: 1.0,
            ..Summary::default()
        };
        SideFacts { range_ms: Some(range_ms), summary, instances, ..SideFacts::default() }
    }

    #[test]
    fn sides_have_the_same_instances_if_few_were_replaced() {
        let pods =
            |names: &str| SideFacts { instance_names: names.chars().map(String::from).collect(), ..side(0..1, 5.0) };
        assert!(pods("abcde").has_instances_of(&pods("abcdx")));
        assert!(!pods("abcde").has_instances_of(&pods("abcxy")));
    }

    #[test]
    fn a_pod_that_crashed_at_once_is_left_out() {
        let profiled = |profiled_seconds| Summary { profiled_seconds, ..Summary::default() };
        let pods =
            [("a", 600.0), ("b", 400.0), ("c", 20.0)].map(|(name, seconds)| group("pod", name, profiled(seconds)));
        let all = quantities(profiled(1020.0), pods.into());
        assert_eq!(Vec::from_iter(lasting_instances(&all).into_iter().map(group_name)), ["a", "b"]);
    }

    #[test]
    fn a_warm_up_and_the_slice_before_the_other_side_are_unusual_while_enough_remain() {
        let baseline = SideFacts { range_ms: Some(0..60 * MINUTE_MS), ..side(10..60, 1.0) };
        let unusual = |costs: &[f64], later: Range<i64>| {
            let slices = Vec::from_iter(costs.iter().map(|cost| Slice { cost: *cost, is_part_of_day: false }));
            baseline.unusual_slices(&slices, &side(later, 1.0))
        };
        assert_eq!(unusual(&[1.5, 1.0, 1.0, 1.0, 1.0], 60..90), [4, 0]);
        assert_eq!(unusual(&[1.5, 1.0, 1.0, 1.0, 1.0], 70..90), [0]);
        assert_eq!(unusual(&[1.1, 1.0, 1.0, 1.0, 1.0], 60..90), [4]);
        assert!(unusual(&[1.5, 1.0, 1.0], 60..90).is_empty());
    }
}
