//! Treats the digests of images as versions, so that a new image with an old tag is a deploy.
//!
//! An upgrade of the agent can add the label of the digest to pods that already run. That is no deploy. So the series without the
//! label and those with the digests of such pods are one version, the *initial* one.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::QuantitySeries;
use flamestore_model::kubernetes::{DIGEST_LABEL, TAG_LABEL};
use flamestore_model::{LabelSet, Matcher, value_of};

use super::workloads::POD_LABEL;
use crate::labels::group_name;

/// The digests of some series. The default is for series whose versions another label names.
#[derive(Clone, Default)]
pub struct Digests {
    /// The tag that the images share.
    pub tag: Option<String>,
    /// The digests of the pods that also ran without the label. The first one names the initial version.
    pub initial: BTreeSet<String>,
}

/// The images that were deployed with one value of a version label.
#[derive(Clone)]
pub struct Images {
    pub digests: Digests,
    /// The number of their digests. The initial ones count as one.
    pub count: usize,
}

/// Returns the images for each value of a version label, if that value was deployed with several digests.
pub fn images_by_version(series: &[LabelSet], label: &str) -> BTreeMap<String, Images> {
    let mut by_version: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for (version, digest) in series.iter().filter_map(|set| value_of(set, label).zip(value_of(set, DIGEST_LABEL))) {
        by_version.entry(version).or_default().insert(digest);
    }
    let mut found = BTreeMap::new();
    for (version, all) in by_version.into_iter().filter(|(_, all)| all.len() > 1) {
        let own: Vec<LabelSet> = series.iter().filter(|set| value_of(set, label) == Some(version)).cloned().collect();
        let digests = Digests { tag: Some(version.to_owned()), ..Digests::of(&own) };
        let count = all.len() - digests.initial.len().saturating_sub(1);
        found.insert(version.to_owned(), Images { digests, count });
    }
    found
}

impl Digests {
    pub fn of(series: &[LabelSet]) -> Self {
        let mut by_pod: BTreeMap<&str, BTreeSet<Option<&str>>> = BTreeMap::new();
        for set in series {
            if let Some(pod) = value_of(set, POD_LABEL) {
                by_pod.entry(pod).or_default().insert(value_of(set, DIGEST_LABEL));
            }
        }
        // A pod was relabelled if it has run without the label and with exactly one digest. A pod of a StatefulSet keeps its
        // name over deploys, and so can have several. Its labels do not tell which came first, so it does not count.
        let relabelled = by_pod.into_values().filter(|digests| digests.len() == 2 && digests.contains(&None));
        Digests {
            tag: series.iter().find_map(|set| value_of(set, TAG_LABEL)).map(str::to_owned),
            initial: relabelled.flatten().flatten().map(str::to_owned).collect(),
        }
    }

    /// Extends a condition that selects the initial version to all its series.
    pub fn widen(&self, condition: Matcher) -> Matcher {
        if condition.name != DIGEST_LABEL || !self.initial.contains(&condition.value) {
            return condition;
        }
        Matcher::any_of(DIGEST_LABEL, self.initial.iter().map(String::as_str).chain([""])).unwrap_or(condition)
    }

    /// Adds up the points and joins the times of the groups of the initial version.
    pub fn join(&self, mut groups: Vec<QuantitySeries>) -> Vec<QuantitySeries> {
        let Some(name) = self.initial.first() else { return groups };
        let mut parts: Vec<QuantitySeries> = groups
            .extract_if(.., |group| group_name(group).is_empty() || self.initial.contains(group_name(group)))
            .collect();
        let Some(mut joined) = parts.pop() else { return groups };
        joined.labels = vec![(DIGEST_LABEL.to_owned(), name.clone())];
        for part in parts {
            add_to(&mut joined, part);
        }
        groups.push(joined);
        groups
    }
}

fn add_to(sum: &mut QuantitySeries, part: QuantitySeries) {
    sum.summary.first_ms = sum.summary.first_ms.min(part.summary.first_ms);
    sum.summary.last_ms = sum.summary.last_ms.max(part.summary.last_ms);
    for point in part.points {
        match sum.points.binary_search_by_key(&point.time_ms, |known| known.time_ms) {
            Ok(index) => {
                sum.points[index].value += point.value;
                sum.points[index].instances += point.instances;
            }
            Err(index) => sum.points.insert(index, point),
        }
    }
}
