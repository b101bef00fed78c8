//! Finds the sample labels that multiply the samples of a profile.

use foldhash::fast::RandomState;
use hashbrown::{HashMap, HashSet};

use super::LabelSet;
use crate::profile::{Group, StrRef};

/// The labels with the most values, without which few sets of labels remain.
#[derive(Default)]
pub(super) struct NumerousLabels {
    names: HashSet<StrRef, RandomState>,
    /// The remaining labels of each group. Equal ones refer to the same group.
    rests: Vec<LabelSet>,
    count_of_rests: usize,
}

impl NumerousLabels {
    /// Takes as few labels as leave at most `max_sets` sets.
    pub(super) fn of(groups: &[Group], max_sets: usize) -> Self {
        let names = names_by_values(groups);
        let counts = Vec::from_iter(0..names.len());
        let count = counts.partition_point(|count| Self::named(groups, &names[..*count]).count_of_rests > max_sets);
        Self::named(groups, &names[..count])
    }

    fn named(groups: &[Group], names: &[StrRef]) -> Self {
        let names: HashSet<StrRef, RandomState> = names.iter().copied().collect();
        let mut known: HashMap<_, LabelSet, RandomState> = HashMap::default();
        let mut rests = Vec::with_capacity(groups.len());
        for (group, Group { labels, .. }) in (0..).zip(groups) {
            let rest = Vec::from_iter(labels.iter().filter(|(name, _)| !names.contains(name)));
            let is_partial = rest.len() < labels.len();
            rests.push(*known.entry((rest, is_partial)).or_insert(LabelSet { group, is_partial }));
        }
        NumerousLabels { names, rests, count_of_rests: known.len() }
    }

    pub(super) fn names(&self) -> &HashSet<StrRef, RandomState> {
        &self.names
    }

    pub(super) fn removed_from(&self, labels: LabelSet) -> LabelSet {
        self.rests[labels.group as usize]
    }
}

/// Returns the names of all labels, that with the most values first.
fn names_by_values(groups: &[Group]) -> Vec<StrRef> {
    let pairs: HashSet<_, RandomState> = groups.iter().flat_map(|group| &group.labels).collect();
    let mut counts: HashMap<StrRef, usize, RandomState> = HashMap::default();
    for (name, _) in pairs {
        *counts.entry(*name).or_default() += 1;
    }
    let mut names = Vec::from_iter(counts.keys().copied());
    names.sort_unstable_by_key(|name| (std::cmp::Reverse(counts[name]), name.offset));
    names
}
