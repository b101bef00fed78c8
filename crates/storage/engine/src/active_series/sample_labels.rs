//! Tells the labels of samples from those of their sender, and counts their values.

use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher;

use flamestore_model::labels::names;
use flamestore_model::{Label, StoredSeries};
use flamestore_pprof::Normalized;
use foldhash::fast::RandomState;

/// Every series has these, whatever its samples say.
const OF_EVERY_SERIES: [&str; 8] = [
    names::PROFILE_NAME,
    names::SERVICE_NAME,
    names::SERVICE_NAME_PRIVATE,
    names::PROFILE_TYPE,
    names::TYPE,
    names::UNIT,
    names::PERIOD_TYPE,
    names::PERIOD_UNIT,
];

/// The names of the sample labels of one profile.
#[derive(Debug, Default)]
pub(crate) struct SampleLabels(pub(super) HashSet<String>);

impl SampleLabels {
    pub(crate) fn of(normalized: &Normalized, stored: &[StoredSeries]) -> Self {
        let labels = normalized.groups.iter().flat_map(|group| &group.labels);
        let sent: HashSet<&str, RandomState> = labels.map(|(name, _)| normalized.profile.str(*name)).collect();
        if sent.is_empty() {
            return SampleLabels::default();
        }
        // The tenant's limits may have replaced the dots.
        let spellings = sent.into_iter().flat_map(|name| [name.to_owned(), name.replace('.', "_")]);
        let all = spellings.chain(made_by_rules(normalized, stored).into_iter().map(str::to_owned));
        SampleLabels(all.filter(|name| !OF_EVERY_SERIES.contains(&name.as_str())).collect())
    }

    pub(super) fn contains(&self, label: &Label) -> bool {
        self.0.contains(&*label.name)
    }
}

/// Returns the names of labels that relabeling rules may have made from sample labels: those whose values differ within
/// the profile, and those with the value of a sample label that is gone.
fn made_by_rules<'a>(normalized: &Normalized, stored: &'a [StoredSeries]) -> HashSet<&'a str, RandomState> {
    let mut found = HashSet::default();
    let mut first_values = HashMap::<&str, &str, RandomState>::default();
    for of_group in stored.chunk_by(|a, b| a.group == b.group) {
        let series = &of_group[0];
        let Some(group) = normalized.groups.get(series.group as usize) else { continue };
        let mut moved_values = Vec::new();
        for (name, value) in &group.labels {
            let name = normalized.profile.str(*name);
            if series.labels.get(name).is_none() && series.labels.get(&name.replace('.', "_")).is_none() {
                moved_values.push(normalized.profile.str(*value));
            }
        }
        for label in series.labels.iter().filter(|label| !label.name.starts_with("__")) {
            let name = &*label.name;
            let value = &*label.value;
            if *first_values.entry(name).or_insert(value) != value || moved_values.contains(&value) {
                found.insert(name);
            }
        }
    }
    found
}

/// The hashes of the values of each sample label of each service. The limit of series bounds them.
#[derive(Debug, Default)]
pub(super) struct Values {
    hasher: RandomState,
    known: HashSet<u64, RandomState>,
    counts: HashMap<u64, u64, RandomState>,
}

impl Values {
    /// Returns the values of these series that are not known yet.
    pub(super) fn new_in(&self, stored: &[StoredSeries], sample_labels: &SampleLabels) -> Values {
        let mut new = Values::default();
        for series in stored {
            for label in series.labels.iter().filter(|label| sample_labels.contains(label)) {
                let value = self.value_hash(series, label);
                if !self.known.contains(&value) && new.known.insert(value) {
                    *new.counts.entry(self.name_hash(series, label)).or_default() += 1;
                }
            }
        }
        new
    }

    /// Adds a result of [`Values::new_in`].
    pub(super) fn add(&mut self, new: Values) {
        self.known.extend(new.known);
        for (name, count) in new.counts {
            *self.counts.entry(name).or_default() += count;
        }
    }

    /// Returns whether a value is one of the `new` ones, and its label has more than `max` values with these.
    pub(super) fn is_surplus(&self, new: &Values, series: &StoredSeries, label: &Label, max: u64) -> bool {
        let name = self.name_hash(series, label);
        let count = self.counts.get(&name).unwrap_or(&0) + new.counts.get(&name).unwrap_or(&0);
        count > max && new.known.contains(&self.value_hash(series, label))
    }

    fn name_hash(&self, series: &StoredSeries, label: &Label) -> u64 {
        self.hasher.hash_one((series.labels.get(names::SERVICE_NAME), &label.name))
    }

    fn value_hash(&self, series: &StoredSeries, label: &Label) -> u64 {
        self.hasher.hash_one((self.name_hash(series, label), &label.value))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::Labels;
    use flamestore_pprof::encode::{EncodedLabel, PprofWriter};
    use flamestore_pprof::{NormalizeOptions, decode, normalize};

    use super::*;

    #[test]
    fn a_renamed_or_rewritten_label_is_still_one_of_samples() {
        for (sent, values) in [(&["a"][..], &["a"][..]), (&["a", "b"][..], &["id-a", "id-b"][..])] {
            let mut writer = PprofWriter::new();
            writer.sample_type("cpu", "nanoseconds");
            let main = writer.frame("main");
            for &text in sent {
                writer.sample(&[main], &[1], &[EncodedLabel::Text { key: "id", text }]);
            }
            let file = writer.finish();
            let normalized = normalize(decode(&file, 0).unwrap(), &NormalizeOptions::default());
            let mut stored = Vec::new();
            for (group, &value) in (0..).zip(values) {
                let labels = Labels::from_pairs([("pod", "p"), ("request", value)]);
                stored.push(StoredSeries { labels, group, column: 0 });
            }
            assert_eq!(SampleLabels::of(&normalized, &stored).0, HashSet::from(["id", "request"].map(String::from)));
        }
    }
}
