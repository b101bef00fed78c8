//! Drops labels of pods and of samples that exceed the limits of a series. Agents copy all of them, and their authors have never
//! heard of those limits.

use std::cmp::Reverse;
use std::sync::Arc;

use flamestore_limits::Limits;
use flamestore_model::kubernetes::{CONTAINER_LABELS, NAMESPACE_LABELS, POD_LABELS, WORKLOAD_LABEL};
use flamestore_model::labels::names;
use flamestore_model::senders::{
    ASSUMED_LABEL, INTERVAL_LABEL, PROCESS_LABELS, SANITISED_SCOPE, SCOPE, THREAD_LABELS, spy_named,
};
use flamestore_model::{Label, LabelsBuilder};

use crate::labels::SeriesLabels;

/// These tell the sender, the process or the source code.
const NEEDED: [&str; 7] = ["job", names::SPY, INTERVAL_LABEL, SCOPE, SANITISED_SCOPE, "process.pid", "process_pid"];
const NEEDED_PREFIXES: [&str; 2] = ["__", "service_"];
/// The ends of the names of labels that people do not filter by.
const IDS: [&str; 4] = ["uid", "hash", "start_time", "generation"];

/// Returns the number of labels that a series may have. Those of a pod and those of its samples each have the limit, so all
/// profiles of a pod keep the same labels.
pub(crate) fn max_labels(labels: &LabelsBuilder, series: &SeriesLabels, limits: &Limits) -> u64 {
    let max = max_of_series(series, limits);
    if is_of_pod(labels) {
        max.saturating_add(max.min((labels.len() - count_of_series(labels, series)) as u64))
    } else {
        max
    }
}

/// The mark of an assumption is the server's, so it does not count.
fn max_of_series(series: &SeriesLabels, limits: &Limits) -> u64 {
    match limits.max_label_names_per_series {
        0 => 0,
        max => max.saturating_add(u64::from(series.get(ASSUMED_LABEL).is_some())),
    }
}

/// Drops the sample labels for which a series would be refused: those with an empty or long name, and then the last ones by
/// name. The name of a span goes last. Returns their names.
pub(crate) fn drop_sample_labels<'a>(
    labels: &mut LabelsBuilder,
    of_samples: impl Iterator<Item = &'a str>,
    series: &SeriesLabels,
    limits: &Limits,
) -> Vec<&'a str> {
    let exceeds = |count: usize, max: u64| max > 0 && count as u64 > max;
    let is_valid = |name: &str| !name.is_empty() && !exceeds(name.len(), limits.max_label_name_length);
    let has_many = exceeds(labels.len(), limits.max_label_names_per_series);
    let mut candidates: Vec<&str> =
        of_samples.filter(|name| (has_many || !is_valid(name)) && labels.get(name).is_some()).collect();
    candidates.sort_by_key(|name| (is_valid(name), *name == names::SPAN_NAME, Reverse(*name)));
    let mut dropped = Vec::new();
    for name in candidates {
        let is_surplus = exceeds(labels.len(), limits.max_label_names_per_series)
            && exceeds(labels.len(), max_labels(labels, series, limits));
        if is_surplus || !is_valid(name) {
            labels.remove(name);
            dropped.push(name);
        }
    }
    dropped
}

fn is_of_pod(labels: &LabelsBuilder) -> bool {
    POD_LABELS.iter().any(|name| labels.get(name).is_some())
}

fn count_of_series(labels: &LabelsBuilder, series: &SeriesLabels) -> usize {
    labels.iter().filter(|label| series.get(&label.name).is_some()).count()
}

/// Drops labels and returns their names: first ids, and then the last ones by name. Sample labels stay.
pub(crate) fn drop_surplus(labels: &mut LabelsBuilder, series: &SeriesLabels, limits: &Limits) -> Vec<Arc<str>> {
    let max = usize::try_from(max_of_series(series, limits)).unwrap_or(usize::MAX);
    let has_copied_labels =
        || is_of_pod(labels) || labels.get(names::SPY).is_some_and(|name| spy_named(name).copies_labels);
    if max == 0 || labels.len() <= max || !has_copied_labels() {
        return Vec::new();
    }
    let of_findings = [&limits.deployment_labels.groups().concat()[..], limits.alert_labels.names()].concat();
    let can_go = |label: &&Label| {
        series.get(&label.name).is_some()
            && !is_needed(&label.name, limits)
            && !of_findings.iter().any(|name| **name == *label.name)
    };
    let mut surplus: Vec<_> = labels.iter().filter(can_go).map(|label| label.name.clone()).collect();
    surplus.sort_by_key(|name| Reverse((IDS.iter().any(|end| name.ends_with(end)), name.clone())));
    surplus.truncate(count_of_series(labels, series).saturating_sub(max));
    labels.retain(|label| !surplus.contains(&label.name));
    surplus
}

fn is_needed(name: &str, limits: &Limits) -> bool {
    let lists: [&[&str]; 5] = [&NEEDED, &PROCESS_LABELS, &THREAD_LABELS, &NAMESPACE_LABELS, &CONTAINER_LABELS];
    lists.iter().any(|list| list.contains(&name))
        || name == WORKLOAD_LABEL
        || NEEDED_PREFIXES.iter().any(|prefix| name.starts_with(prefix))
        || limits.version_labels.iter().any(|version| version == name)
}

#[cfg(test)]
mod tests {
    use flamestore_model::dropped::DROPPED_LABEL;
    use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
    use flamestore_pprof::{NormalizeOptions, decode, normalize};

    use super::*;
    use crate::split::{Rules, into_series};

    #[test]
    fn many_sample_labels_and_bad_names_do_not_cost_the_profile() {
        let mut keys = vec![String::new(), "a".repeat(2000), names::SPAN_NAME.to_owned()];
        keys.extend((10..50).map(|number| format!("label{number}")));
        let mut writer = PprofWriter::new();
        writer.sample_type("cpu", "nanoseconds");
        let main = writer.frame("main");
        writer.sample(&[main], &[1], &Vec::from_iter(keys.iter().map(|key| EncodedLabel::Text { key, text: "x" })));
        let normalized = normalize(decode(&writer.finish(), 0).unwrap(), &NormalizeOptions::default());
        let limits = Limits::default();
        let series = crate::labels::of_series(&[("__name__".to_owned(), "cpu".to_owned())], &limits).unwrap();

        let split = into_series(&normalized, &series, &limits, Rules::Apply).unwrap();
        let kept = ["", "label10", "label49", names::SPAN_NAME].map(|name| split.series[0].labels.get(name).is_some());
        assert_eq!(kept, [false, true, false, true]);
        assert!(split.dropped_labels.names().contains(&"label49".to_owned()));
        assert!(split.series[0].labels.get(DROPPED_LABEL).unwrap().ends_with(",label48,label49"));
    }
}
