//! Finds the series that share a profile. Blocks store the result, so that queries need not read the ids of profiles.

use flamestore_model::ProfileId;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::readings::duration;
use super::rows::ProfileRows;
use super::sets::DisjointSets;

/// The table of this many profiles has 25 MiB.
const MAX_PROFILES: usize = 900_000;
/// Spreads numbers over all bits, and gives each a hash of its own.
const ODD_FACTOR: u64 = 0x9e37_79b9_7f4a_7c15;

/// The instance of a series, among the series of one service in one block or list.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SeriesInstance {
    /// The number of the first series of the instance.
    pub id: u32,
    /// Rows of the instance with the same time are certainly parts of the same profile.
    pub has_unique_times: bool,
    /// All profiles of the series have a duration.
    pub has_durations: bool,
}

struct SeenProfile {
    time_hash: u64,
    /// The hash of its time, its id and its service.
    hash: u64,
    /// The first series that has it.
    series: u32,
}

/// Takes all rows in each of its passes. A pass looks at as many of the times as its table can hold.
pub struct InstanceFinder {
    max_profiles: usize,
    sets: DisjointSets,
    series: Vec<SeriesInstance>,
    seen: HashTable<SeenProfile>,
    /// The pass looks at the times whose hash is from `first_hash` to `last_hash`.
    first_hash: u64,
    last_hash: u64,
    /// An earlier pass has seen different profiles with the same time.
    has_equal_times: bool,
    is_complete: bool,
    service: u32,
}

impl Default for InstanceFinder {
    fn default() -> Self {
        InstanceFinder {
            max_profiles: MAX_PROFILES,
            sets: DisjointSets::default(),
            series: Vec::new(),
            seen: HashTable::new(),
            first_hash: 0,
            last_hash: u64::MAX,
            has_equal_times: false,
            is_complete: false,
            service: 0,
        }
    }
}

impl InstanceFinder {
    /// The maximum memory for this number of rows, with the old table while a new one is filled.
    pub fn max_bytes(rows: usize) -> usize {
        rows.min(MAX_PROFILES) * 2 * size_of::<SeenProfile>()
    }

    /// Returns the number of a new series.
    pub fn add_series(&mut self) -> u32 {
        let id = self.sets.add();
        self.series.push(SeriesInstance { id, has_unique_times: true, has_durations: true });
        id
    }

    /// Gives the service of the next rows a number. A sample label can name a service, but no instance is in several.
    pub fn set_service(&mut self, service: u32) {
        self.service = service;
    }

    /// The rows must have durations and ids.
    pub fn add_rows(&mut self, series: u32, rows: &ProfileRows) {
        for ((time, duration), id) in rows.times.iter().zip(&rows.durations).zip(&rows.ids) {
            self.add(series, *time, *duration, *id);
        }
    }

    pub fn add(&mut self, series: u32, time_nanos: i64, duration_nanos: i64, id: ProfileId) {
        let time_hash = time_nanos.cast_unsigned().wrapping_mul(ODD_FACTOR);
        if self.is_complete || !(self.first_hash..=self.last_hash).contains(&time_hash) {
            return;
        }
        self.series[series as usize].has_durations &= duration(duration_nanos).is_some();
        let hash = xxh3_64_with_seed(&id.0, time_hash).wrapping_add(u64::from(self.service).wrapping_mul(ODD_FACTOR));
        match self.seen.entry(hash, |seen| seen.hash == hash && seen.time_hash == time_hash, |seen| seen.hash) {
            Entry::Occupied(seen) => {
                // Earlier passes have not compared the times of the two sets.
                if self.sets.join(seen.get().series, series) && self.has_equal_times {
                    self.series[series as usize].has_unique_times = false;
                }
            }
            Entry::Vacant(new) => {
                new.insert(SeenProfile { time_hash, hash, series });
                self.make_room();
            }
        }
    }

    /// Leaves half of the times to a later pass if the table is full.
    fn make_room(&mut self) {
        while self.seen.len() >= self.max_profiles && self.first_hash < self.last_hash {
            self.last_hash = self.first_hash.midpoint(self.last_hash);
            // Removing entries in place would leave tombstones, for which the table grows.
            let kept: Vec<SeenProfile> = self.seen.drain().filter(|seen| seen.time_hash <= self.last_hash).collect();
            for seen in kept {
                self.seen.insert_unique(seen.hash, seen, |seen| seen.hash);
            }
        }
    }

    /// Frees the table.
    pub fn end_pass(&mut self) {
        let seen = std::mem::take(&mut self.seen);
        let mut times: Vec<(u64, u32)> = seen.into_iter().map(|it| (it.time_hash, self.sets.find(it.series))).collect();
        times.sort_unstable();
        for [(time, set), (next_time, next_set)] in times.array_windows() {
            if time == next_time {
                self.has_equal_times = true;
                self.series[*set as usize].has_unique_times &= set != next_set;
            }
        }
        let Some(first_hash) = self.last_hash.checked_add(1) else {
            self.is_complete = true;
            return;
        };
        // The next pass should fill seven eighths of the table.
        let width = u128::from(first_hash - self.first_hash) * (self.max_profiles as u128 * 7 / 8);
        let width = u64::try_from(width / times.len().max(1) as u128).unwrap_or(u64::MAX);
        self.first_hash = first_hash;
        self.last_hash = first_hash.saturating_add(width);
    }

    pub fn needs_pass(&self) -> bool {
        !self.is_complete
    }

    /// Returns the instance of each series.
    pub fn finish(self) -> Vec<SeriesInstance> {
        let InstanceFinder { mut sets, mut series, .. } = self;
        for at in 0..series.len() {
            let id = sets.find(at as u32);
            series[at].id = id;
            series[id as usize].has_unique_times &= series[at].has_unique_times;
        }
        let complete =
            |one: &SeriesInstance| SeriesInstance { has_durations: one.has_durations, ..series[one.id as usize] };
        series.iter().map(complete).collect()
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A row is (series, time, id). Profiles with the id 0 have no duration.
    fn find(rows: &[(u32, i64, u8)], max_profiles: usize) -> Vec<SeriesInstance> {
        let mut finder = InstanceFinder { max_profiles, ..InstanceFinder::default() };
        while finder.add_series() < 5 {}
        while finder.needs_pass() {
            for &(series, time, id) in rows {
                finder.add(series, time, i64::from(id), ProfileId([id; 16]));
                assert!(finder.seen.len() < max_profiles);
            }
            finder.end_pass();
        }
        finder.finish()
    }

    #[test]
    fn a_shared_profile_joins_series_and_a_shared_time_does_not() {
        let found = find(&[(0, 1, 1), (1, 1, 2), (2, 1, 1), (2, 2, 0), (3, 2, 0), (4, 1, 2), (4, 1, 3)], 100);
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.id)), [0, 1, 0, 0, 1, 5]);
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.has_unique_times)), [true, false, true, true, false, true]);
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.has_durations)), [true, true, false, false, true, true]);
    }

    proptest! {
        #[test]
        fn several_passes_find_what_one_finds(rows in prop::collection::vec((0..6u32, 0..40i64, 0..3u8), 0..40)) {
            for (of_one, of_several) in find(&rows, 100).into_iter().zip(find(&rows, 5)) {
                prop_assert_eq!((of_one.id, of_one.has_durations), (of_several.id, of_several.has_durations));
                prop_assert!(of_one.has_unique_times || !of_several.has_unique_times);
            }
        }
    }
}
