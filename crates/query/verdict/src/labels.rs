//! Tells what the labels of some series mean: which one names their instances, which their versions, and what their sender can do.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::{Quantities, QuantitySeries};
use flamestore_model::labels::names::SPAN_NAME;
use flamestore_model::marks::Mark;
use flamestore_model::senders::{MarkFinder, PROCESS_LABELS, THREAD_LABELS, WarmUp, process_id, sender_of};
use flamestore_model::{LabelSet, Labels, value_of};

/// A label with more values, such as the id of a request, names no instances.
const MAX_INSTANCE_NAMES: usize = 10_000;
/// Each process serves all routes, so the profiled times of the values of `route` add up to a multiple of the selection's. Those
/// of pods add up to about the same time. A label names no instances if the sum exceeds this multiple.
const MAX_OVERLAP: f64 = 1.2;
/// Of a service with more labels, only those with the fewest values are tested for a growth.
const MAX_OTHER_LABELS: usize = 8;

/// The label that names the versions of some series.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VersionLabel<'a> {
    pub name: &'a str,
    /// The number of its values. Its absence counts as one.
    pub versions: usize,
}

/// Returns the label that most likely names instances: a usual one such as `pod`, or else the one with the most values. The labels
/// in `except` have another meaning.
pub fn instance_label(series: &[LabelSet], except: &[String]) -> Option<String> {
    let mut values = values_by_label(series);
    values.retain(|_, values| (2..=MAX_INSTANCE_NAMES).contains(&values.len()));
    values.retain(|name, _| !except.iter().any(|other| other == name));
    if let Some(usual) = PROCESS_LABELS.into_iter().find(|name| values.contains_key(name)) {
        return Some(usual.to_owned());
    }
    values.retain(|name, _| !name.starts_with("__") && !THREAD_LABELS.contains(name));
    values.into_iter().max_by_key(|(_, values)| values.len()).map(|(name, _)| name.to_owned())
}

/// Returns the number of processes that each version has had. It is empty unless the label of the instances is known to name
/// processes.
pub fn processes_by_version(
    series: &[LabelSet],
    version_label: Option<&str>,
    instance_label: Option<&str>,
) -> BTreeMap<String, usize> {
    let Some(instance_label) = instance_label.filter(|label| PROCESS_LABELS.contains(label)) else {
        return BTreeMap::new();
    };
    let mut names: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for set in series {
        let version = version_label.and_then(|label| value_of(set, label)).unwrap_or_default();
        names.entry(version).or_default().extend(value_of(set, instance_label));
    }
    names.into_iter().map(|(version, names)| (version.to_owned(), names.len())).collect()
}

/// Returns whether the label of the groups divides the samples of each process, so that the groups are no instances.
pub fn splits_processes(quantities: &Quantities) -> bool {
    let seconds: f64 = quantities.groups.iter().map(|group| group.summary.profiled_seconds).sum();
    seconds > MAX_OVERLAP * quantities.total.summary.profiled_seconds
}

/// Returns the first candidate that has several values, or else the first one that the series have.
pub fn version_label<'a>(series: &[LabelSet], candidates: &'a [String]) -> Option<VersionLabel<'a>> {
    let mut first_constant = None;
    for name in candidates {
        let values = BTreeSet::from_iter(series.iter().map(|set| value_of(set, name)));
        let label = VersionLabel { name, versions: values.len() };
        match values.iter().flatten().count() {
            0 => {}
            1 => first_constant = first_constant.or(Some(label)),
            _ => return Some(label),
        }
    }
    first_constant
}

/// Returns the labels that divide a service, and name neither its endpoints, its processes, its threads nor its versions.
pub fn other_labels(series: &[LabelSet], version_labels: &[String]) -> Vec<String> {
    let mut values = values_by_label(series);
    values.retain(|name, values| values.len() > 1 && !has_known_meaning(name, version_labels));
    let mut names = Vec::from_iter(values.keys().copied());
    names.sort_by_key(|name| values[name].len());
    names.into_iter().take(MAX_OTHER_LABELS).map(str::to_owned).collect()
}

fn has_known_meaning(name: &str, version_labels: &[String]) -> bool {
    name == SPAN_NAME
        || name.starts_with("__")
        || PROCESS_LABELS.contains(&name)
        || THREAD_LABELS.contains(&name)
        || version_labels.iter().any(|label| label == name)
}

pub fn has_endpoints(series: &[LabelSet]) -> bool {
    series.iter().any(|labels| value_of(labels, SPAN_NAME).is_some())
}

/// Returns the warm-up of the runtime of some series.
pub fn warm_up(series: &[LabelSet]) -> WarmUp {
    series.first().map_or(WarmUp::Quick, |set| sender_of(&labels_of(set)).warm_up)
}

/// Returns whether the live heap of any series includes dead objects.
pub fn keeps_garbage(series: &[LabelSet]) -> bool {
    series.iter().any(|set| sender_of(&labels_of(set)).keeps_garbage)
}

/// Returns whether the profiler of any series sends only new objects, and so cannot see a leak.
pub fn misses_leaks(series: &[LabelSet]) -> bool {
    series.iter().any(|set| MarkFinder::default().marks_of(&labels_of(set)).contains(Mark::NEW_LIVE_OBJECTS))
}

/// Returns whether an instance may be several processes. Only ids of processes in all series can rule that out.
pub fn may_restart(series: &[LabelSet], instance_label: Option<&str>) -> bool {
    let mut process_of_instance = BTreeMap::new();
    for set in series {
        let Some(id) = process_id(&labels_of(set)).map(str::to_owned) else { return true };
        let instance = instance_label.and_then(|name| value_of(set, name));
        if *process_of_instance.entry(instance).or_insert_with(|| id.clone()) != id {
            return true;
        }
    }
    false
}

/// Returns the value of the one label of a group. It is empty if the series lack the label.
pub fn group_name(group: &QuantitySeries) -> &str {
    group.labels.first().map_or("", |(_, value)| value)
}

pub fn group_value<'a>(group: &'a QuantitySeries, label: &str) -> Option<&'a str> {
    group.labels.iter().find(|(name, _)| name == label).map(|(_, value)| value.as_str())
}

pub fn labels_of(set: &LabelSet) -> Labels {
    Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)))
}

fn values_by_label(series: &[LabelSet]) -> BTreeMap<&str, BTreeSet<&str>> {
    let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for label in series.iter().flatten() {
        values.entry(&label.name).or_default().insert(&label.value);
    }
    values
}

#[cfg(test)]
pub(crate) mod tests {
    use flamestore_flamegraph::quantity::{QuantityKind, Summary};
    use flamestore_model::Label;

    use super::*;

    pub(crate) fn set(pairs: &[(&str, &str)]) -> LabelSet {
        pairs.iter().map(|(name, value)| Label { name: (*name).into(), value: (*value).into() }).collect()
    }

    pub(crate) fn group(label: &str, value: &str, summary: Summary) -> QuantitySeries {
        QuantitySeries { labels: vec![(label.to_owned(), value.to_owned())], summary, points: Vec::new() }
    }

    pub(crate) fn quantities(summary: Summary, groups: Vec<QuantitySeries>) -> Quantities {
        Quantities {
            kind: QuantityKind::Rate,
            total: QuantitySeries { summary, ..QuantitySeries::default() },
            total_groups: groups.len(),
            groups,
            rest: None,
            is_estimate: false,
            longest_profile_ms: 0,
        }
    }

    /// The first label has `count` values, and the second one three.
    fn series(first: &str, second: &str, count: usize) -> Vec<LabelSet> {
        (0..count).map(|n| set(&[(first, &n.to_string()), (second, &(n % 3).to_string()), ("env", "prod")])).collect()
    }

    #[test]
    fn a_usual_label_names_the_instances_before_the_one_with_most_values() {
        assert_eq!(instance_label(&series("route", "pod", 6), &[]).as_deref(), Some("pod"));
        assert_eq!(instance_label(&series("replica", "zone", 6), &[]).as_deref(), Some("replica"));
        assert_eq!(instance_label(&series("route", "pod", 1), &[]), None);
        assert_eq!(instance_label(&series("version", "zone", 6), &["version".into()]).as_deref(), Some("zone"));
        assert_eq!(instance_label(&series("request", "zone", 10_001), &[]).as_deref(), Some("zone"));
    }

    #[test]
    fn groups_that_share_their_processes_are_no_instances() {
        let profiled = |profiled_seconds| Summary { profiled_seconds, ..Summary::default() };
        let two_of = |seconds| quantities(profiled(600.0), vec![group("a", "b", profiled(seconds)); 2]);
        assert!(splits_processes(&two_of(600.0)), "two routes");
        assert!(!splits_processes(&two_of(330.0)), "two pods");
    }

    #[test]
    fn a_label_that_changes_names_the_version_before_one_that_does_not() {
        let candidates = ["tag", "version", "commit"].map(str::to_owned);
        let series = [
            set(&[("commit", "a"), ("version", "v1")]),
            set(&[("commit", "b"), ("version", "v1")]),
            set(&[("pod", "x")]),
        ];
        assert_eq!(version_label(&series[..2], &candidates), Some(VersionLabel { name: "commit", versions: 2 }));
        assert_eq!(version_label(&series[..1], &candidates), Some(VersionLabel { name: "version", versions: 1 }));
        assert_eq!(version_label(&series[1..], &candidates), Some(VersionLabel { name: "version", versions: 2 }));
        assert_eq!(version_label(&series[2..], &candidates), None);
    }

    #[test]
    fn the_other_labels_with_the_fewest_values_are_tested() {
        assert_eq!(other_labels(&series("pod", "zone", 6), &[]), ["zone"]);
        let many = Vec::from_iter((2..12).flat_map(|count| series(&format!("of_{count}"), "pod", count)));
        assert_eq!(other_labels(&many, &[]), Vec::from_iter((2..10).map(|count| format!("of_{count}"))));
    }
}
