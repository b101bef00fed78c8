//! Holds the rows of one instance until they can be summed, and joins those that are parts of the same profile.

use std::collections::BTreeMap;
use std::hash::BuildHasher;

use flamestore_model::senders::Timing;
use flamestore_model::{Labels, Note, ProfileId, SeriesPoints, TimeRange};
use foldhash::fast::RandomState;
use hashbrown::HashTable;

use super::context::Needed;
use super::sets::DisjointSets;

/// Consecutive rows of one series, sorted by time. A column that was not read is empty.
#[derive(Debug, Clone, Default)]
pub struct ProfileRows {
    pub times: Vec<i64>,
    pub durations: Vec<i64>,
    pub totals: Vec<i64>,
    pub ids: Vec<ProfileId>,
    pub notes: Vec<Note>,
}

impl ProfileRows {
    pub(crate) fn of(series: &SeriesPoints) -> Self {
        let mut points = series.points.clone();
        points.sort_by_key(|point| point.time_nanos);
        ProfileRows {
            times: points.iter().map(|point| point.time_nanos).collect(),
            durations: points.iter().map(|point| point.duration_nanos).collect(),
            totals: points.iter().map(|point| point.total).collect(),
            ids: points.iter().map(|point| point.profile_id).collect(),
            notes: series.notes.clone(),
        }
    }

    /// Keeps the rows whose entry in `is_kept` is true.
    pub fn retain(&mut self, is_kept: &[bool]) {
        retain_marked(&mut self.times, is_kept);
        retain_marked(&mut self.durations, is_kept);
        retain_marked(&mut self.totals, is_kept);
        retain_marked(&mut self.ids, is_kept);
        self.notes.retain(|note| self.times.binary_search(&note.time_nanos).is_ok());
    }
}

fn retain_marked<T>(values: &mut Vec<T>, is_kept: &[bool]) {
    let mut marks = is_kept.iter();
    values.retain(|_| marks.next() == Some(&true));
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Profile {
    pub(crate) time: i64,
    pub(super) duration: i64,
    pub(crate) id: ProfileId,
}

/// The part of a profile that is in one series. Rows are most of the memory of a query, so they have no padding.
#[derive(Debug, Clone, Copy)]
#[repr(Rust, packed(4))]
pub(super) struct Row {
    /// The index in [`InstanceRows::profiles`].
    pub(super) profile: u32,
    pub(super) total: i64,
}

pub(crate) struct HeldSeries {
    pub(crate) labels: Labels,
    /// If false, its rows only show when the instance ran.
    pub(super) is_selected: bool,
    /// It is known to have a profile in the range of the query.
    pub(super) is_in_range: bool,
    /// The same number for series that differ only in their thread.
    pub(super) process: u32,
    pub(super) rows: Vec<Row>,
    pub(super) is_sorted: bool,
    pub(crate) notes: Vec<Note>,
}

/// The distinct profiles of an instance, in the order of their arrival.
#[derive(Default)]
pub(super) struct ProfileTable {
    pub(super) all: Vec<Profile>,
    latest: Option<i64>,
    /// Has the first profiles of `all`. Rows that arrive in order need no lookup, so it grows only on demand.
    index: HashTable<u32>,
    hasher: RandomState,
}

impl ProfileTable {
    /// Returns the index of a profile, which is added if it is new. `expected` is checked first.
    #[inline(always)]
    fn intern(&mut self, profile: Profile, expected: u32) -> u32 {
        if self.all.get(expected as usize).is_some_and(|known| known.time == profile.time && known.id == profile.id) {
            return expected;
        }
        if Some(profile.time) > self.latest {
            self.latest = Some(profile.time);
        } else if let Some(at) = self.find(profile) {
            return at;
        }
        self.all.push(profile);
        self.all.len() as u32 - 1
    }

    #[inline(never)]
    fn find(&mut self, profile: Profile) -> Option<u32> {
        let ProfileTable { all, index, hasher, .. } = self;
        let hash = |profile: &Profile| hasher.hash_one((profile.time, u128::from_ne_bytes(profile.id.0)));
        index.reserve(all.len() - index.len(), |at| hash(&all[*at as usize]));
        for at in index.len()..all.len() {
            index.insert_unique(hash(&all[at]), at as u32, |at| hash(&all[*at as usize]));
        }
        let is_same = |at: &u32| all[*at as usize].time == profile.time && all[*at as usize].id == profile.id;
        index.find(hash(&profile), is_same).copied()
    }
}

#[derive(Default)]
pub(super) struct InstanceRows {
    pub(super) profiles: ProfileTable,
    pub(super) series: Vec<HeldSeries>,
}

impl InstanceRows {
    /// Rows without ids get `default_id`.
    pub(super) fn add(&mut self, series: usize, rows: &ProfileRows, default_id: ProfileId) {
        let series = &mut self.series[series];
        if let (Some(last), Some(first)) = (series.rows.last(), rows.times.first()) {
            series.is_sorted &= self.profiles.all[last.profile as usize].time <= *first;
        }
        if self.profiles.latest < rows.times.first().copied() {
            self.profiles.all.reserve(rows.times.len());
        }
        let mut expected = 0;
        series.rows.extend(rows.times.iter().zip(&rows.totals).enumerate().map(|(at, (&time, &total))| {
            let duration = rows.durations.get(at).copied().unwrap_or(0);
            let id = rows.ids.get(at).copied().unwrap_or(default_id);
            let profile = self.profiles.intern(Profile { time, duration, id }, expected);
            expected = profile + 1;
            Row { profile, total }
        }));
        series.notes.extend_from_slice(&rows.notes);
    }

    /// Sorts the rows of each series by time, and removes those that a window does not depend on.
    pub(super) fn keep_needed(&mut self, window: TimeRange) {
        let declared = self.series.first().and_then(|series| Timing::of(&series.labels).interval_nanos);
        let needed = Needed { window, profiles: &self.profiles.all, min_length: declared.unwrap_or(0) };
        for series in &mut self.series {
            if !std::mem::replace(&mut series.is_sorted, true) {
                series.rows.sort_by_key(|row| needed.profiles[row.profile as usize].time);
            }
            needed.keep(&mut series.rows);
        }
    }

    /// Frees the profiles and the notes of removed rows.
    pub(super) fn shrink(&mut self) {
        let series = std::mem::take(&mut self.series);
        *self = InstanceRows::of(series, &self.profiles.all);
    }

    /// Copies the profiles to which some sorted series refer.
    fn of(mut series: Vec<HeldSeries>, profiles: &[Profile]) -> Self {
        let mut table = ProfileTable::default();
        for one in &mut series {
            let first_time = one.rows.first().map_or(i64::MAX, |row| profiles[row.profile as usize].time);
            one.notes.retain(|note| note.time_nanos >= first_time);
            one.rows.shrink_to_fit();
            let mut expected = 0;
            for row in &mut one.rows {
                row.profile = table.intern(profiles[row.profile as usize], expected);
                expected = row.profile + 1;
            }
        }
        InstanceRows { profiles: table, series }
    }

    /// Separates the series that none of the held profiles connects. A block also connects them by profiles of other
    /// times and selections, on which an answer should not depend.
    pub(super) fn into_connected(mut self) -> Vec<InstanceRows> {
        self.series.retain(|series| !series.rows.is_empty());
        let mut sets = DisjointSets::new(self.series.len());
        let mut first_of_process = BTreeMap::new();
        for (number, series) in (0..).zip(&self.series) {
            sets.join(number, *first_of_process.entry(series.process).or_insert(number));
        }
        if first_of_process.len() <= 1 {
            return vec![self];
        }
        let mut first_of_profile = vec![None; self.profiles.all.len()];
        for (number, series) in (0..).zip(&self.series) {
            let mut joined = number;
            for row in &series.rows {
                let first = *first_of_profile[row.profile as usize].get_or_insert(number);
                if first != joined {
                    sets.join(number, first);
                    joined = first;
                }
            }
        }
        if (0..self.series.len() as u32).all(|number| sets.find(number) == 0) {
            return vec![self];
        }
        let mut connected = BTreeMap::<u32, Vec<HeldSeries>>::new();
        for (number, series) in (0..).zip(self.series) {
            connected.entry(sets.find(number)).or_default().push(series);
        }
        connected.into_values().map(|series| InstanceRows::of(series, &self.profiles.all)).collect()
    }

    pub(super) fn selected(&self) -> impl Iterator<Item = &HeldSeries> {
        self.series.iter().filter(|series| series.is_selected)
    }

    pub(super) fn time_of(&self, row: &Row) -> i64 {
        self.profiles.all[row.profile as usize].time
    }

    /// The rows of a sorted series with one time.
    pub(super) fn at_time<'a>(&self, series: &'a HeldSeries, time: i64) -> impl Iterator<Item = &'a Row> {
        let later = &series.rows[series.rows.partition_point(|row| self.time_of(row) < time)..];
        later.iter().take_while(move |row| self.time_of(row) == time)
    }

    pub(super) fn bytes(&self) -> usize {
        let of_series = |it: &HeldSeries| size_of_val(it) + size_of_val(&*it.rows) + size_of_val(&*it.notes);
        let profiles = size_of_val(&*self.profiles.all) + self.profiles.index.allocation_size();
        profiles + self.series.iter().map(of_series).sum::<usize>()
    }
}
