//! Counts the allocations and waits in successive files of a Go process once.
//!
//! Each such file counts from the start of its process, and has the label `__delta__=true`. The ingester remembers the counters
//! of the last one, and subtracts them from the next. A file without a known predecessor is stored whole, with
//! [`Mark::SINCE_START`]: it may be the only one of its process, or the ingester may have restarted.
//!
//! Counters are outdated once another ingester has stored a file of the process. That ingester asks this one whether the file is
//! a retry, and this one then forgets the series. It forgets all series if it could not be asked for a while.

use std::cmp::min_by_key;
use std::collections::HashSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use flamestore_formats::{Arrival, RawProfile};
use flamestore_model::labels::names;
use flamestore_model::marks::Mark;
use flamestore_model::senders::ASSUMED_LABEL;
use flamestore_model::{ProfileId, TenantId};
use flamestore_pprof::Profile;
use flamestore_pprof::counters::{Counters, vdso_address};
use parking_lot::Mutex;
use quick_cache::Weighter;
use quick_cache::unsync::Cache;

/// A stack needs 32 bytes.
const MAX_BYTES: u64 = 32 << 20;
const USUAL_PROCESSES: usize = 64;
/// The memory of an entry without its counters.
const ENTRY_BYTES: usize = 256;

/// The counters of the last file of each process.
#[derive(Clone)]
pub struct Snapshots(Arc<Mutex<Cache<ProcessKey, Counted, ByBytes>>>);

#[derive(Clone, PartialEq, Eq, Hash)]
struct ProcessKey {
    tenant: TenantId,
    /// The hash of the labels.
    series: u64,
    /// The hash by which other ingesters ask about the series: [`ProfileId::series`].
    series_of_ids: Option<u32>,
    vdso_address: Option<u64>,
}

#[derive(Clone)]
struct Counted {
    /// The number of earlier files of the process.
    number: u64,
    /// The highest such number of a file that is stored.
    stored_number: u64,
    time_nanos: i64,
    counters: Counters,
}

/// The newest file of a process. It is forgotten on drop unless it is stored, because the next one has to make up for it.
pub(crate) struct Newest {
    snapshots: Snapshots,
    key: ProcessKey,
    counted: Counted,
    previous: Option<Counted>,
    is_stored: bool,
}

#[derive(Clone)]
struct ByBytes;

impl Weighter<ProcessKey, Counted> for ByBytes {
    fn weight(&self, _: &ProcessKey, counted: &Counted) -> u64 {
        (ENTRY_BYTES + counted.counters.bytes()) as u64
    }
}

impl Default for Snapshots {
    fn default() -> Self {
        Snapshots(Arc::new(Mutex::new(Cache::with_weighter(USUAL_PROCESSES, MAX_BYTES, ByBytes))))
    }
}

/// On `/ingest`, only the server sets the label. On other routes it is the sender's, and Alloy marks differences with it.
pub(crate) fn is_cumulative(upload: &RawProfile) -> bool {
    matches!(upload.arrival, Arrival::Ingest { .. }) && upload.label(names::DELTA) == Some("true")
}

impl Snapshots {
    /// Forgets the series of profiles that another ingester is about to store.
    pub fn forget_series_of(&self, ids: &[ProfileId]) {
        let mut known = self.0.lock();
        if !known.is_empty() {
            let moved: HashSet<u32> = ids.iter().filter_map(|id| id.series()).collect();
            known.retain(|key, _| !key.series_of_ids.is_some_and(|series| moved.contains(&series)));
        }
    }

    pub fn forget_all(&self) {
        self.0.lock().clear();
    }

    /// Removes from a file what earlier files of its process have, also those that are not stored yet. Returns `None` if one of
    /// them is newer. If there is none, the labels get the mark.
    pub(crate) fn subtract(
        &self,
        tenant: TenantId,
        id: Option<ProfileId>,
        labels: &mut Vec<(String, String)>,
        profile: &mut Profile,
    ) -> Option<Newest> {
        labels.sort_unstable();
        let series_of_ids = id.and_then(ProfileId::series);
        let key = ProcessKey { tenant, series: hash(&*labels), series_of_ids, vdso_address: vdso_address(profile) };
        let counters = Counters::of(profile);
        let mut known = self.0.lock();
        let previous = known.get(&key).cloned();
        let number = previous.as_ref().map_or(0, |last| last.number + 1);
        let stored_number = previous.as_ref().map_or(0, |last| last.stored_number);
        let counted = Counted { number, stored_number, time_nanos: profile.time_nanos, counters };
        let is_late = previous
            .as_ref()
            .is_some_and(|last| counted.time_nanos < last.time_nanos && last.counters.continue_from(&counted.counters));
        if !is_late {
            known.insert(key.clone(), counted.clone());
        }
        drop(known);
        if let Some(last) = &previous
            && (is_late || counted.counters.continue_from(&last.counters))
        {
            last.counters.subtract_from(profile);
        } else {
            mark_as_whole(labels);
        }
        (!is_late).then(|| Newest { snapshots: self.clone(), key, counted, previous, is_stored: false })
    }
}

impl Newest {
    pub(crate) fn has_predecessor(&self) -> bool {
        self.previous.is_some()
    }

    pub(crate) fn keep(mut self) {
        self.is_stored = true;
        let number = self.counted.number;
        let mut known = self.snapshots.0.lock();
        // The series may have been forgotten, or the refusal of an earlier file may have taken this one back.
        let Some(last) = known.get(&self.key) else { return };
        let mut newest = if last.number > number { last } else { &self.counted }.clone();
        newest.stored_number = newest.stored_number.max(number);
        known.insert(self.key.clone(), newest);
    }
}

impl Drop for Newest {
    fn drop(&mut self) {
        if self.is_stored {
            return;
        }
        let mut known = self.snapshots.0.lock();
        // The next file must not repeat the gain of a later one that is stored.
        if known.get(&self.key).is_some_and(|last| last.stored_number > self.counted.number) {
            return;
        }
        let last_file = known.remove(&self.key).map(|(_, last)| last);
        // Of several files that are refused together, the first has the counters that are stored.
        let oldest = self.previous.take().zip(last_file).map(|(a, b)| min_by_key(a, b, |it| it.number));
        if let Some(oldest) = oldest {
            known.insert(self.key.clone(), oldest);
        }
    }
}

fn mark_as_whole(labels: &mut Vec<(String, String)>) {
    match labels.iter_mut().find(|(name, _)| name == ASSUMED_LABEL) {
        Some((_, words)) => *words = format!("{words},{}", Mark::SINCE_START.id),
        None => labels.push((ASSUMED_LABEL.to_owned(), Mark::SINCE_START.id.to_owned())),
    }
}

fn hash(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

#[cfg(test)]
mod tests {
    use flamestore_pprof::decode;
    use flamestore_pprof::encode::PprofWriter;

    use super::*;

    const SERIES: u32 = 7;

    /// Returns what remains of a file whose only counter equals its time.
    fn subtract(snapshots: &Snapshots, count: i64) -> (i64, Option<Newest>) {
        let mut writer = PprofWriter::new();
        writer.sample_type("contentions", "count");
        writer.time_nanos(count);
        let frame = writer.frame("main");
        writer.sample(&[frame], &[count], &[]);
        let mut profile = decode(&writer.finish(), 0).unwrap();
        let id = Some(ProfileId::of_content(SERIES, count as u128));
        let newest = snapshots.subtract(TenantId::parse("a").unwrap(), id, &mut Vec::new(), &mut profile);
        (profile.values[0], newest)
    }

    #[test]
    fn files_that_arrive_together_count_once_and_the_next_makes_up_for_refused_ones() {
        let snapshots = Snapshots::default();
        let together = [1000, 1200, 1100, 1300].map(|count| subtract(&snapshots, count));
        assert_eq!(together.each_ref().map(|(rest, _)| *rest), [1000, 200, 0, 100]);
        together.into_iter().filter_map(|(_, newest)| newest).for_each(Newest::keep);

        drop([1400, 1500].map(|count| subtract(&snapshots, count)));
        assert_eq!(subtract(&snapshots, 1600).0, 300);
    }

    #[test]
    fn a_file_is_a_first_one_again_after_another_ingester_had_its_series() {
        let snapshots = Snapshots::default();
        subtract(&snapshots, 1000).1.unwrap().keep();
        snapshots.forget_series_of(&[ProfileId::of_content(SERIES + 1, 1)]);
        assert_eq!(subtract(&snapshots, 1100).0, 100);
        let waiting = subtract(&snapshots, 1200).1.unwrap();
        snapshots.forget_series_of(&[ProfileId::of_content(SERIES, 1)]);
        waiting.keep();
        assert_eq!(subtract(&snapshots, 1300).0, 1300);
    }

    #[test]
    fn a_refused_file_does_not_take_back_a_later_one_that_is_stored() {
        for is_refused_first in [true, false] {
            let snapshots = Snapshots::default();
            let [first, mut refused, later] = [1000, 1100, 1300].map(|count| subtract(&snapshots, count).1);
            first.unwrap().keep();
            drop(refused.take_if(|_| is_refused_first));
            later.unwrap().keep();
            drop(refused);
            assert_eq!(subtract(&snapshots, 1700).0, 400);
        }
    }
}
