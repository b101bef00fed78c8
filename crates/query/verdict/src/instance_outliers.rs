//! Finds the instances of a service that steadily cost more than the others.
//!
//! In each step, an instance is compared with the median of the others that ran in that step. It is an outlier if it is at
//! least 20 % above them on average, and if that is far more than its steps vary.
//!
//! For example, three pods need 0.4 cores each for most of an hour, and then four new pods replace them. One of these needs
//! 1.5 cores, and the others 1. It is an outlier by the factor 1.5. The old pods do not count for it.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::QuantitySeries;
use flamestore_model::senders::PROCESS_LABELS;
use flamestore_model::time::MINUTE_MS;

use crate::labels::group_value;

/// Maximum number of groups that are examined. The smaller groups beyond it are left out.
pub const MAX_INSTANCES: usize = 40;
/// A pod that needs 10 % more is no outlier, however steady that is.
const MIN_FACTOR: f64 = 1.2;
/// Of two pods, either can be the unusual one.
const MIN_OTHERS: usize = 2;
/// A pod that has only just started is no outlier.
const MIN_STEPS: usize = 3;
/// The excess must be so many standard errors. A pod with one spike has about one.
const MIN_ERRORS: f64 = 4.0;
/// Outliers are sorted by how long before the latest outlier they end, in whole multiples of this time.
const SAME_END_MS: i64 = 2 * MINUTE_MS;

#[derive(Debug, Clone, PartialEq)]
pub struct Outlier {
    /// The label that names instances.
    pub label: &'static str,
    pub name: String,
    /// Its cost, divided by the median of the others.
    pub factor: f64,
    /// The time in which it ran beside them.
    pub from_ms: i64,
    pub until_ms: i64,
}

/// The groups with one value of the label, such as the processes of a pod.
struct Instance<'a> {
    name: &'a str,
    /// By the start of the step.
    loads: BTreeMap<i64, Load>,
}

#[derive(Default)]
struct Load {
    cost: f64,
    processes: f64,
}

/// A step in which an instance ran beside enough others.
struct SharedStep {
    time_ms: i64,
    /// The median cost of the others.
    usual: f64,
    /// The cost of the instance above that.
    excess: f64,
}

/// `groups` start with the largest. The most recent outliers are first, and among those the largest.
pub fn find(groups: &[QuantitySeries], step_ms: i64) -> Vec<Outlier> {
    let groups = &groups[..groups.len().min(MAX_INSTANCES)];
    let Some(label) = label_of_instances(groups) else { return Vec::new() };
    let instances = joined_by(groups, label);
    let named = instances.iter().filter(|instance| !instance.name.is_empty());
    let mut outliers = Vec::from_iter(named.filter_map(|instance| outlier(instance, &instances, label, step_ms)));
    let end_ms = outliers.iter().map(|outlier| outlier.until_ms).max().unwrap_or(0);
    let age = |outlier: &Outlier| (end_ms - outlier.until_ms) / SAME_END_MS;
    outliers.sort_by(|a, b| age(a).cmp(&age(b)).then(b.factor.total_cmp(&a.factor)));
    outliers
}

/// Returns the first of the usual labels that has several values.
fn label_of_instances(groups: &[QuantitySeries]) -> Option<&'static str> {
    PROCESS_LABELS.into_iter().find(|label| {
        let values = BTreeSet::from_iter(groups.iter().filter_map(|group| group_value(group, label)));
        values.len() > 1
    })
}

fn joined_by<'a>(groups: &'a [QuantitySeries], label: &str) -> Vec<Instance<'a>> {
    let mut by_name = BTreeMap::<&str, BTreeMap<i64, Load>>::new();
    for group in groups {
        let loads = by_name.entry(group_value(group, label).unwrap_or_default()).or_default();
        for point in &group.points {
            let load = loads.entry(point.time_ms).or_default();
            load.cost += point.value;
            load.processes += point.instances;
        }
    }
    by_name.into_iter().map(|(name, loads)| Instance { name, loads }).collect()
}

fn outlier(instance: &Instance<'_>, all: &[Instance<'_>], label: &'static str, step_ms: i64) -> Option<Outlier> {
    let steps = shared_steps(instance, all);
    if steps.len() < MIN_STEPS {
        return None;
    }
    let count = steps.len() as f64;
    let usual = steps.iter().map(|step| step.usual).sum::<f64>() / count;
    let excess = steps.iter().map(|step| step.excess).sum::<f64>() / count;
    let variance = steps.iter().map(|step| (step.excess - excess).powi(2)).sum::<f64>() / (count - 1.0);
    let standard_error = (variance / count).sqrt();
    let factor = 1.0 + excess / usual;
    let stands_out = usual > 0.0 && factor >= MIN_FACTOR && excess > MIN_ERRORS * standard_error;
    let from_ms = steps.first()?.time_ms;
    let until_ms = steps.last()?.time_ms + step_ms;
    stands_out.then(|| Outlier { label, name: instance.name.to_owned(), factor, from_ms, until_ms })
}

fn shared_steps(instance: &Instance<'_>, all: &[Instance<'_>]) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    for (&time_ms, own) in &instance.loads {
        let others = all.iter().filter(|other| other.name != instance.name);
        let costs = Vec::from_iter(others.filter_map(|other| other.loads.get(&time_ms)).map(Load::cost_of_each));
        if costs.len() >= MIN_OTHERS {
            let usual = median(costs);
            steps.push(SharedStep { time_ms, usual, excess: own.cost_of_each() - usual });
        }
    }
    steps
}

impl Load {
    fn cost_of_each(&self) -> f64 {
        if self.processes > 0.0 { self.cost / self.processes } else { self.cost }
    }
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    f64::midpoint(values[(values.len() - 1) / 2], values[values.len() / 2])
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::quantity::QuantityPoint;

    use super::*;

    /// A process with a value for each minute, from the minute `from` on.
    fn process(labels: &[(&str, &str)], from: i64, values: &[f64]) -> QuantitySeries {
        let point = |(minute, &value): (i64, &f64)| QuantityPoint {
            time_ms: minute * MINUTE_MS,
            value,
            instances: 1.0,
            seconds: 60.0,
            annotations: Vec::new(),
            exemplar: None,
        };
        QuantitySeries {
            labels: labels.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect(),
            points: (from..).zip(values).map(point).collect(),
            ..QuantitySeries::default()
        }
    }

    fn pod(name: &str, from: i64, values: &[f64]) -> QuantitySeries {
        process(&[("pod", name)], from, values)
    }

    /// Returns the names of the outliers among some pods, and three that need 1 core for an hour.
    fn names_beside_usual_pods(mut pods: Vec<QuantitySeries>) -> Vec<String> {
        pods.extend(["a", "b", "c"].map(|name| pod(name, 0, &[1.0; 60])));
        find(&pods, MINUTE_MS).into_iter().map(|outlier| outlier.name).collect()
    }

    #[test]
    fn an_outlier_is_above_the_pods_of_its_own_time() {
        let old = ["x", "y", "z"].map(|name| pod(name, 0, &[0.4; 56]));
        let new = ["a", "b", "c"].map(|name| pod(name, 56, &[1.0; 4]));
        let pods = [&old[..], &new, &[pod("hot", 56, &[1.5; 4])]].concat();
        let from_ms = 56 * MINUTE_MS;
        let until_ms = 60 * MINUTE_MS;
        assert_eq!(
            find(&pods, MINUTE_MS),
            [Outlier { label: "pod", name: "hot".into(), factor: 1.5, from_ms, until_ms }]
        );
    }

    #[test]
    fn a_spike_a_small_excess_and_a_pod_that_has_just_started_are_no_outliers() {
        for values in [&[1.0, 1.0, 5.0, 1.0][..], &[1.1; 9], &[3.0; 2]] {
            assert!(names_beside_usual_pods(vec![pod("other", 0, values)]).is_empty(), "{values:?}");
        }
    }

    #[test]
    fn neither_of_two_pods_is_an_outlier() {
        assert_eq!(find(&[pod("hot", 0, &[2.0; 9]), pod("a", 0, &[1.0; 9])], MINUTE_MS), []);
    }

    #[test]
    fn running_outliers_are_first_and_the_largest_of_them_leads() {
        let pods = vec![pod("gone", 0, &[9.0; 9]), pod("warm", 50, &[2.0; 10]), pod("hot", 50, &[3.0; 9])];
        assert_eq!(names_beside_usual_pods(pods), ["hot", "warm", "gone"]);
    }

    #[test]
    fn the_large_process_of_a_pod_is_no_outlier_beside_the_small_ones_of_other_pods() {
        let of_pod = |pod: &str, cores: f64| {
            [("main", cores), ("helper", 0.5)]
                .map(|(instance, cores)| process(&[("instance", instance), ("pod", pod)], 0, &[cores; 4]))
        };
        let mut all = [of_pod("a", 1.5), of_pod("b", 1.5), of_pod("c", 1.5)].concat();
        assert_eq!(find(&all, MINUTE_MS), []);
        all.extend(of_pod("d", 3.5));
        let found = Vec::from_iter(find(&all, MINUTE_MS).into_iter().map(|outlier| (outlier.name, outlier.factor)));
        assert_eq!(found, [("d".to_owned(), 2.0)]);
    }

    #[test]
    fn each_usual_label_names_instances_and_no_other_does() {
        let labels_of_outliers = |label: &str| {
            let all =
                [("a", 3.0), ("b", 1.0), ("c", 1.0)].map(|(name, cores)| process(&[(label, name)], 0, &[cores; 4]));
            Vec::from_iter(find(&all, MINUTE_MS).into_iter().map(|outlier| outlier.label))
        };
        for label in PROCESS_LABELS {
            assert_eq!(labels_of_outliers(label), [label]);
        }
        assert!(labels_of_outliers("region").is_empty());
    }
}
