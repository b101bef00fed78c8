//! Finds the label that names the instances of a service.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::Quantities;
use flamestore_model::LabelSet;
use flamestore_model::senders::{PROCESS_LABELS, THREAD_LABELS};

/// Maximum number of values of a label that may name instances.
const MAX_VALUES: usize = 10_000;
/// The values of a label are no instances if their profiled times add up to more than this multiple of the selection's.
const MAX_OVERLAP: f64 = 1.2;

/// Returns the label that most likely names instances: a usual one, or else the one with the most values. The labels
/// in `except` have another meaning.
pub(crate) fn instance_label(series: &[LabelSet], except: &[String]) -> Option<String> {
    let mut values: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for label in series.iter().flatten() {
        values.entry(&label.name).or_default().insert(&label.value);
    }
    values.retain(|name, values| (2..=MAX_VALUES).contains(&values.len()) && !except.iter().any(|other| other == name));
    let public = values.iter().filter(|(name, _)| !name.starts_with("__") && !THREAD_LABELS.contains(name));
    let with_most_values = public.max_by_key(|(_, values)| values.len()).map(|(name, _)| *name);
    PROCESS_LABELS.into_iter().find(|name| values.contains_key(name)).or(with_most_values).map(str::to_owned)
}

/// Whether the label of the groups divides the samples of each process, so that the groups are no instances.
pub(crate) fn splits_processes(quantities: &Quantities) -> bool {
    let seconds: f64 = quantities.groups.iter().map(|group| group.summary.profiled_seconds).sum();
    seconds > MAX_OVERLAP * quantities.total.summary.profiled_seconds
}

#[cfg(test)]
mod tests {
    use flamestore_model::Label;

    use super::*;

    #[test]
    fn a_usual_label_names_the_instances_before_the_one_with_most_values() {
        let series = |names: [&str; 2]| -> Vec<LabelSet> {
            let label = |name: &str, value: u32| Label { name: name.into(), value: value.to_string().into() };
            (0..6).map(|n| vec![label(names[0], n), label(names[1], n % 3), label("env", 0)]).collect()
        };
        assert_eq!(instance_label(&series(["route", "pod"]), &[]).as_deref(), Some("pod"));
        assert_eq!(instance_label(&series(["replica", "zone"]), &[]).as_deref(), Some("replica"));
        assert_eq!(instance_label(&series(["route", "pod"])[..1], &[]), None);
        assert_eq!(instance_label(&series(["version", "zone"]), &["version".into()]).as_deref(), Some("zone"));
    }
}
