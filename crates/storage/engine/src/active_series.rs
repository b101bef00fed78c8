//! Counts the series of a tenant between two cuts, and applies its limit. Sample labels give way before it is reached.

mod sample_labels;

use std::collections::HashSet;

use flamestore_contract::DroppedLabels;
use flamestore_model::dropped::{self, ANY_NAME, DROPPED_LABEL};
use flamestore_model::senders::{THREAD_ID_LABELS, THREAD_LABELS};
use flamestore_model::{Fault, FaultId, Fingerprint, Label, Labels, StoredSeries};
use foldhash::fast::RandomState;

pub(crate) use sample_labels::SampleLabels;
use sample_labels::Values;

/// Above half of the limit, a sample label gets no new values once it has one for each so many series of the limit.
const SERIES_PER_VALUE: u64 = 100;
/// The least number of such values, for small limits.
const MIN_VALUES: u64 = 10;
/// The limit divided by this number is reserved for series without sample labels.
const RESERVE_DIVISOR: u64 = 10;

/// Retry delay for a profile with too many series. The count is reset only by the next cut, so an immediate retry is
/// useless.
const RETRY_AFTER_SECS: u32 = 60;

/// Labels that are dropped when their series have a share of the limit.
struct Dispensable {
    names: &'static [&'static str],
    /// The limit is divided by this number.
    divisor: u64,
}

/// In the order in which they are dropped.
const DISPENSABLE: [Dispensable; 2] =
    [Dispensable { names: &THREAD_ID_LABELS, divisor: 4 }, Dispensable { names: &THREAD_LABELS, divisor: 2 }];

#[derive(Debug, Default)]
pub(crate) struct ActiveSeries {
    /// Series with colliding fingerprints count as one.
    known: HashSet<Fingerprint, RandomState>,
    /// The number of these with each of [`DISPENSABLE`].
    with_dispensable: [u64; 2],
    values: Values,
    /// The number of series with sample labels. They never cause a refusal.
    with_sample_labels: u64,
    /// The series that have the names of their [dropped labels](DROPPED_LABEL). `known` has them without that record.
    with_record: HashSet<Fingerprint, RandomState>,
    /// Their different lists of names.
    records: HashSet<String>,
}

#[derive(Debug, Default)]
pub(crate) struct Admitted {
    pub(crate) has_lost_threads: bool,
    /// The names of all labels that series have lost.
    pub(crate) dropped: DroppedLabels,
}

impl ActiveSeries {
    pub(crate) fn len(&self) -> usize {
        self.known.len()
    }

    /// Registers the series of one profile, all of them or none. Each records the labels that it loses.
    ///
    /// # Errors
    /// `Limited` if there would be more than `max` series without sample labels.
    pub(crate) fn admit(
        &mut self,
        stored: &mut [StoredSeries],
        sample_labels: &SampleLabels,
        max: Option<u64>,
    ) -> Result<Admitted, Fault> {
        let max = max.unwrap_or(u64::MAX);
        let sent = Vec::from_iter(stored.iter().map(|series| series.labels.clone()));
        for series in stored.iter_mut().filter(|series| series.labels.get(DROPPED_LABEL).is_some()) {
            let mut labels = series.labels.to_builder();
            labels.remove(DROPPED_LABEL);
            series.labels = labels.build();
        }
        let admitted = self.apply_limit(stored, sample_labels, max)?;
        for (series, sent) in stored.iter_mut().zip(&sent) {
            if series.labels.len() < sent.len() {
                series.labels = self.with_record_of(sent, &series.labels, max);
            }
        }
        Ok(admitted)
    }

    /// Ever new names would make ever new series, so the lists of names are limited like the values of a sample label.
    fn with_record_of(&mut self, sent: &Labels, kept: &Labels, max: u64) -> Labels {
        let mut labels = kept.to_builder();
        labels.set(DROPPED_LABEL, sent.get(DROPPED_LABEL).unwrap_or_default());
        let names = sent.iter().map(|label| &*label.name);
        dropped::record(&mut labels, names.filter(|name| *name != DROPPED_LABEL && kept.get(name).is_none()));
        let with_names = labels.clone().build();
        let fingerprint = with_names.fingerprint();
        let record = labels.get(DROPPED_LABEL).unwrap_or_default();
        let max_records = (max / SERIES_PER_VALUE).max(MIN_VALUES);
        let has_room = (self.with_record.len() as u64) < max
            && ((self.records.len() as u64) < max_records || self.records.contains(record));
        if has_room && self.with_record.insert(fingerprint) {
            self.records.insert(record.to_owned());
        }
        if self.with_record.contains(&fingerprint) {
            return with_names;
        }
        labels.set(DROPPED_LABEL, ANY_NAME);
        labels.build()
    }

    fn apply_limit(
        &mut self,
        stored: &mut [StoredSeries],
        sample_labels: &SampleLabels,
        max: u64,
    ) -> Result<Admitted, Fault> {
        let mut admitted = Admitted::default();
        let mut new = self.unknown(stored);
        for (group, count) in DISPENSABLE.iter().zip(self.with_dispensable) {
            let more = group.count(&new);
            if more > 0 && count + more > max / group.divisor {
                for series in stored.iter_mut() {
                    remove(series, &mut admitted.dropped, |_, label| group.names.contains(&&*label.name));
                }
                admitted.has_lost_threads = true;
                new = self.unknown(stored);
            }
        }
        let have = self.known.len();
        let exceeds = |more: usize, bound: u64| more > 0 && (have + more) as u64 > bound;
        if exceeds(new.len(), max / 2) {
            self.drop_surplus_values(stored, sample_labels, max, &mut admitted.dropped);
            new = self.unknown(stored);
        }
        if exceeds(new.len(), max - max / RESERVE_DIVISOR) {
            for series in stored.iter_mut().filter(|series| !self.known.contains(&series.labels.fingerprint())) {
                remove(series, &mut admitted.dropped, |_, label| sample_labels.contains(label));
            }
            new = self.unknown(stored);
        }
        if exceeds(new.len(), max.saturating_add(self.with_sample_labels)) {
            let found =
                format_args!("maximum active series: there are {have}, and the profile brings {} more", new.len());
            return Err(Fault::over(FaultId::TooManySeries, found, max).again_after(RETRY_AFTER_SECS));
        }
        for (group, count) in DISPENSABLE.iter().zip(&mut self.with_dispensable) {
            *count += group.count(&new);
        }
        let labelled = new.iter().filter(|(_, labels)| labels.iter().any(|label| sample_labels.contains(label)));
        self.with_sample_labels += labelled.count() as u64;
        self.known.extend(new.iter().map(|(fingerprint, _)| *fingerprint));
        if !new.is_empty() {
            let values = self.values.new_in(stored, sample_labels);
            self.values.add(values);
        }
        Ok(admitted)
    }

    /// Drops the new values of labels such as request ids. Other labels and other services lose nothing.
    fn drop_surplus_values(
        &self,
        stored: &mut [StoredSeries],
        sample_labels: &SampleLabels,
        max_series: u64,
        dropped: &mut DroppedLabels,
    ) {
        let max_values = (max_series / SERIES_PER_VALUE).max(MIN_VALUES);
        let new = self.values.new_in(stored, sample_labels);
        for series in stored {
            remove(series, dropped, |series, label| self.values.is_surplus(&new, series, label, max_values));
        }
    }

    /// Returns each new series once.
    fn unknown(&self, stored: &[StoredSeries]) -> Vec<(Fingerprint, Labels)> {
        let all = stored.iter().map(|series| (series.labels.fingerprint(), &series.labels));
        let unknown = all.filter(|(fingerprint, _)| !self.known.contains(fingerprint));
        let mut new: Vec<_> = unknown.map(|(fingerprint, labels)| (fingerprint, labels.clone())).collect();
        new.sort_unstable_by_key(|(fingerprint, _)| *fingerprint);
        new.dedup_by_key(|(fingerprint, _)| *fingerprint);
        new
    }
}

impl Dispensable {
    fn count(&self, series: &[(Fingerprint, Labels)]) -> u64 {
        series.iter().filter(|(_, labels)| self.names.iter().any(|name| labels.get(name).is_some())).count() as u64
    }
}

fn remove(series: &mut StoredSeries, dropped: &mut DroppedLabels, is_dropped: impl Fn(&StoredSeries, &Label) -> bool) {
    if !series.labels.iter().any(|label| is_dropped(series, label)) {
        return;
    }
    let mut rest = series.labels.to_builder();
    for label in series.labels.iter() {
        if is_dropped(series, label) {
            rest.remove(&label.name);
            dropped.insert(&label.name);
        }
    }
    series.labels = rest.build();
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(label: &str, values: &[&str]) -> Vec<StoredSeries> {
        let one = |value: &&str| StoredSeries { labels: Labels::from_pairs([(label, *value)]), group: 0, column: 0 };
        values.iter().map(one).collect()
    }

    #[test]
    fn either_all_series_of_a_profile_are_admitted_or_none() {
        let mut active = ActiveSeries::default();
        active.admit(&mut series("a", &["x", "y", "x"]), &SampleLabels::default(), Some(3)).unwrap();
        let fault = active.admit(&mut series("a", &["x", "z", "w"]), &SampleLabels::default(), Some(3)).unwrap_err();
        assert_eq!(fault.id, FaultId::TooManySeries);
        assert!(fault.message.contains("there are 2, and the profile brings 2 more; limit 3"), "{fault}");
        assert_eq!(active.len(), 2);
        active.admit(&mut series("a", &["z"]), &SampleLabels::default(), Some(3)).unwrap();
        active.admit(&mut series("a", &["x", "y", "z"]), &SampleLabels::default(), Some(1)).unwrap();
        active.admit(&mut series("a", &["v"]), &SampleLabels::default(), None).unwrap();
        assert_eq!(active.len(), 4);
    }

    #[test]
    fn ids_of_threads_get_a_quarter_of_the_limit_and_with_names_half_of_it() {
        let mut active = ActiveSeries::default();
        let mut admit = |label, values| {
            active.admit(&mut series(label, values), &SampleLabels::default(), Some(8)).unwrap().has_lost_threads
        };
        assert!(!admit("thread.id", &["1", "2"]));
        assert!(admit("cpu.logical_number", &["3", "4", "5"]));
        assert!(!admit("thread.id", &["2"]));
        assert!(!admit("thread.name", &["a", "b"]));
        assert!(admit("thread.name", &["c"]));
        assert!(!admit("pod", &["a", "b", "c"]));
        assert_eq!(active.len(), 8);
    }

    /// Admits one sample with a limit of 100 series. Returns the names of the labels that it has lost.
    fn lost(active: &mut ActiveSeries, service: &str, tags: &[(&str, &str)]) -> Vec<String> {
        let labels = Labels::from_pairs(tags.iter().copied().chain([("service_name", service)]));
        let names = SampleLabels(tags.iter().map(|(name, _)| (*name).to_owned()).collect());
        let admitted = active.admit(&mut [StoredSeries { labels, group: 0, column: 0 }], &names, Some(100));
        admitted.unwrap().dropped.names().to_vec()
    }

    #[test]
    fn ids_that_arrive_one_by_one_stop_at_half_of_the_limit() {
        let mut active = ActiveSeries::default();
        for id in 0..200 {
            let names = lost(&mut active, "a", &[("route", "pay"), ("id", &id.to_string())]);
            assert_eq!(names.concat(), if id < 50 { "" } else { "id" });
        }
        assert_eq!(active.len(), 51);
        assert!(lost(&mut active, "a", &[("route", "search"), ("id", "7")]).is_empty());
        assert!(lost(&mut active, "b", &[("id", "new")]).is_empty());
    }

    #[test]
    fn series_record_the_names_that_they_lose_but_not_ever_new_ones() {
        let mut active = ActiveSeries::default();
        let mut records = Vec::new();
        for number in 0..200 {
            let name = format!("tag{number}");
            let labels = Labels::from_pairs([(name.as_str(), "x"), (DROPPED_LABEL, "earlier")]);
            let mut stored = [StoredSeries { labels, group: 0, column: 0 }];
            active.admit(&mut stored, &SampleLabels([name].into()), Some(100)).unwrap();
            records.push(stored[0].labels.get(DROPPED_LABEL).unwrap().to_owned());
        }
        assert_eq!([&records[89], &records[90], &records[199]], ["earlier", "earlier,tag90", ANY_NAME]);
        let labels = Labels::from_pairs([("id", "x"), (DROPPED_LABEL, "earlier")]);
        let mut stored = [StoredSeries { labels, group: 0, column: 0 }];
        active.records.clear();
        active.admit(&mut stored, &SampleLabels(["id".to_owned()].into()), Some(100)).unwrap();
        assert_eq!(stored[0].labels, Labels::from_pairs([(DROPPED_LABEL, "earlier,id")]));
    }

    #[test]
    fn ever_new_names_leave_the_whole_limit_to_other_series() {
        let mut active = ActiveSeries::default();
        for number in 0..200 {
            assert_eq!(lost(&mut active, "a", &[(&format!("tag{number}"), "x")]).is_empty(), number < 90);
        }
        assert_eq!(active.len(), 91);
        assert!(lost(&mut active, "a", &[("tag0", "x")]).is_empty());
        for service in 1..100 {
            assert!(lost(&mut active, &service.to_string(), &[]).is_empty());
        }
        assert!(active.admit(&mut series("pod", &["x"]), &SampleLabels::default(), Some(100)).is_err());
    }
}
