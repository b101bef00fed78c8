//! Takes rows in the order in which they are stored, and passes one instance at a time to a sum. An instance keeps only its
//! last minutes from one block to the next.

use flamestore_model::senders::{LONGEST_PROFILE_NANOS, MarkFinder};
use flamestore_model::time::MINUTE_NANOS;
use flamestore_model::{Fault, ProfileId, TimeRange};

use super::QuantityKind;
use super::extent::NanosRange;
use super::instance::Instance;
use super::presence::MAX_GAP;
use super::rows::{HeldSeries, InstanceRows, ProfileRows, Row};

#[derive(Debug, Clone, Copy)]
pub struct FoldOptions {
    pub kind: QuantityKind,
    /// The range of the answer.
    pub range: TimeRange,
    /// The part of the range that is summed.
    pub window: TimeRange,
    /// The range ends in the present, so no stored work is after it.
    pub ends_now: bool,
}

/// A result that adds up over instances and over time.
pub trait InstanceSum {
    /// # Errors
    /// The result needs more memory than allowed.
    fn add_instance(&mut self, instance: &Instance<'_>) -> Result<(), Fault>;
}

pub(super) struct ListedSeries {
    pub(super) number: u32,
    pub(super) held: HeldSeries,
    /// Its rows that need no read.
    pub(super) in_memory: Vec<ProfileRows>,
}

/// The position of a series in a [`Fold`].
#[derive(Debug, Clone, Copy)]
pub struct SeriesPlace {
    pub instance: u32,
    series: u32,
}

struct OpenInstance {
    rows: InstanceRows,
    /// The rows that need no read, each with the index of its series. They join `rows` when their time has come.
    in_memory: Vec<(usize, ProfileRows)>,
    /// The time that is not summed yet.
    rest: TimeRange,
}

pub struct Fold {
    options: FoldOptions,
    /// By the number of the series in its catalog.
    places: Vec<Option<SeriesPlace>>,
    instances: Vec<OpenInstance>,
    mark_finder: MarkFinder,
}

impl Fold {
    /// The memory for each row that waits for the other rows of its instance.
    pub const ROW_BYTES: usize = size_of::<Row>();
    /// The further memory for each profile, while it waits and while its instance is summed.
    pub const PROFILE_BYTES: usize = 160;

    pub(super) fn new(options: FoldOptions, listed: Vec<Vec<ListedSeries>>, series_count: usize) -> Self {
        let mut places = vec![None; series_count];
        let mut instances = Vec::with_capacity(listed.len());
        for (instance, members) in (0..).zip(listed) {
            let mut open = OpenInstance { rows: InstanceRows::default(), in_memory: Vec::new(), rest: options.window };
            for (at, series) in members.into_iter().enumerate() {
                places[series.number as usize] = Some(SeriesPlace { instance, series: at as u32 });
                open.in_memory.extend(series.in_memory.into_iter().map(|rows| (at, rows)));
                open.rows.series.push(series.held);
            }
            instances.push(open);
        }
        Fold { options, places, instances, mark_finder: MarkFinder::default() }
    }

    pub fn instance_count(&self) -> usize {
        self.instances.len()
    }

    /// The usual length of the rows that an instance keeps from one block to the next.
    pub fn carried_nanos(&self) -> i64 {
        self.last_part_nanos() + MAX_GAP
    }

    /// The end of the window that is summed only when all rows are read. A file that was just uploaded is moved back by its
    /// length.
    fn last_part_nanos(&self) -> i64 {
        if self.options.ends_now { LONGEST_PROFILE_NANOS + MAX_GAP } else { MAX_GAP }
    }

    /// `None` if no series of its instance is selected.
    pub fn place_of(&self, series: u32) -> Option<SeriesPlace> {
        self.places[series as usize]
    }

    /// Rows without ids are parts of the same profile if they have the same time and the same `origin`.
    pub fn add(&mut self, place: SeriesPlace, rows: &ProfileRows, origin: u64) {
        let default_id = ProfileId(u128::from(origin).to_be_bytes());
        self.instances[place.instance as usize].rows.add(place.series as usize, rows, default_id);
    }

    /// Sums as much of an instance as later rows cannot change. All its rows before `unread_from` must have been added.
    pub fn advance(&mut self, instance: usize, unread_from: i64, sum: &mut dyn InstanceSum) -> Result<(), Fault> {
        let last_part = self.last_part_nanos();
        let open = &mut self.instances[instance];
        let until = unread_from.saturating_sub(MAX_GAP).min(open.rest.to_nanos.saturating_sub(last_part));
        // An instance is summed up to whole minutes, so that no row of a summary is cut.
        let until = until.saturating_sub(until.rem_euclid(MINUTE_NANOS));
        if until.saturating_sub(open.rest.from_nanos) >= MAX_GAP {
            open.prepare(unread_from);
            let window = NanosRange { from: open.rest.from_nanos, until };
            add_window(&mut open.rows, window, self.options, &mut self.mark_finder, sum)?;
            open.rest.from_nanos = until;
        }
        open.rows.keep_needed(open.rest);
        open.rows.shrink();
        Ok(())
    }

    /// Sums the rest of an instance, and frees it. A second call does nothing.
    pub fn finish(&mut self, instance: usize, sum: &mut dyn InstanceSum) -> Result<(), Fault> {
        let open = &mut self.instances[instance];
        open.prepare(i64::MAX);
        let rows = std::mem::take(&mut open.rows);
        let has_all_rows = open.rest == self.options.window;
        for mut rows in if has_all_rows { rows.into_connected() } else { vec![rows] } {
            add_window(&mut rows, NanosRange::of(open.rest), self.options, &mut self.mark_finder, sum)?;
        }
        Ok(())
    }

    /// The memory of the rows that wait.
    pub fn bytes(&self) -> usize {
        self.instances.iter().map(|open| open.rows.bytes()).sum()
    }
}

impl OpenInstance {
    fn prepare(&mut self, unread_from: i64) {
        for (series, rows) in self.in_memory.extract_if(.., |(_, rows)| rows.times[0] <= unread_from) {
            self.rows.add(series, &rows, ProfileId([0; 16]));
        }
        self.rows.keep_needed(self.rest);
    }
}

fn add_window(
    rows: &mut InstanceRows,
    window: NanosRange,
    options: FoldOptions,
    mark_finder: &mut MarkFinder,
    sum: &mut dyn InstanceSum,
) -> Result<(), Fault> {
    match Instance::of(rows, window, options, mark_finder) {
        Some(instance) => sum.add_instance(&instance),
        None => Ok(()),
    }
}
