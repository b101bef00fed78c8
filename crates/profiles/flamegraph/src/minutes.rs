//! Cuts the hourly loads of a day at the ends of steps, exactly. See ADR 46.
//!
//! The part of an hour before a time is the running sum at the start of its minute, plus what happened in that minute. All steps
//! of a query usually end in a few minutes of the hour, so a summary stores equal minutes of all hours together.

use std::ops::{AddAssign, Range};

use flamestore_model::TimeRange;
use flamestore_model::time::{HOUR_NANOS, MILLISECOND_NANOS, MINUTE_NANOS, SECOND_NANOS};

use crate::summary::LoadRow;

pub const MINUTES_OF_HOUR: usize = 60;
pub const HOURS_OF_DAY: usize = 24;
/// Stored amounts are rounded, so a smaller part of an hour is only the error of a difference.
const ROUNDING_ERROR: f64 = 1e-9;

/// The rows of a section in minutes.parquet. For each minute of the hour, it has 24 rows for each of its groups.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MinuteRows {
    pub first: u64,
    /// The distance between the first rows of two minutes.
    pub stride: u64,
    /// A section without groups counts as one.
    pub groups: u64,
}

impl MinuteRows {
    pub fn of_minute(self, minute: usize) -> Range<u64> {
        let start = self.first.saturating_add(self.stride.saturating_mul(minute as u64));
        start..start.saturating_add(self.groups.saturating_mul(HOURS_OF_DAY as u64))
    }

    #[must_use]
    pub fn of_group(self, group: usize) -> Self {
        MinuteRows { first: self.first + (group * HOURS_OF_DAY) as u64, groups: 1, ..self }
    }
}

/// The sums of a part of an hour. They lack the profiles at the very start of the hour, which have a row of their own in the load.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct HourSums {
    pub total: i64,
    pub profiles: i64,
    pub amount: f64,
    pub profiled_seconds: f64,
}

impl AddAssign for HourSums {
    fn add_assign(&mut self, other: HourSums) {
        self.total = self.total.saturating_add(other.total);
        self.profiles = self.profiles.saturating_add(other.profiles);
        self.amount += other.amount;
        self.profiled_seconds += other.profiled_seconds;
    }
}

impl HourSums {
    pub(crate) fn of_load(load: &LoadRow) -> Self {
        if is_start_of_hour(load) {
            return HourSums::default();
        }
        let LoadRow { total, profiles, amount, profiled_seconds, .. } = *load;
        HourSums { total, profiles: profiles as i64, amount, profiled_seconds }
    }

    /// Adds the profiles of a minute up to a time in it.
    pub fn add_profiles(&mut self, profiles: impl Iterator<Item = MinuteProfile>, until_nanos: i64) {
        for profile in profiles.take_while(|profile| profile.millis * MILLISECOND_NANOS <= until_nanos) {
            *self += HourSums { total: profile.total, profiles: 1, ..HourSums::default() };
        }
    }

    /// Adds the levels of a minute up to a time in it.
    pub fn add_levels(&mut self, levels: impl Iterator<Item = Level>, until_nanos: i64) {
        let mut levels = levels.take_while(|level| level.from_nanos < until_nanos).peekable();
        while let Some(level) = levels.next() {
            let end_nanos = levels.peek().map_or(until_nanos, |next| next.from_nanos);
            let seconds = (end_nanos - level.from_nanos) as f64 / SECOND_NANOS as f64;
            self.amount += level.value * seconds;
            self.profiled_seconds += level.instances * seconds;
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MinuteProfile {
    /// Its time after the start of the minute, rounded up.
    pub millis: i64,
    pub total: i64,
}

/// The value of a gauge in all instances of a group, until the next level.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct Level {
    pub from_nanos: i64,
    pub value: f64,
    pub instances: f64,
}

/// The values that a query needs for each step. The others stay right only for the whole hour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum StepValues {
    /// The plain sum and the number of profiles.
    Totals,
    /// The amount and the seconds of instances.
    Amounts,
}

/// The steps of a query.
#[derive(Debug, Clone, Copy)]
pub struct StepEnds {
    pub start_nanos: i64,
    /// At least 1.
    pub step_nanos: i64,
    pub values: StepValues,
}

impl StepEnds {
    /// Returns whether all steps end at multiples of a length.
    pub fn are_multiples_of(self, nanos: i64) -> bool {
        self.start_nanos % nanos == 0 && self.step_nanos % nanos == 0
    }

    /// Returns whether [`cut_loads`] can divide hours into these steps. Only gauges have amounts for parts of minutes.
    pub fn can_cut(self, is_gauge: bool) -> bool {
        let has_parts_of_minutes = is_gauge || self.values == StepValues::Totals;
        self.step_nanos >= MINUTE_NANOS
            && self.are_multiples_of(if has_parts_of_minutes { MILLISECOND_NANOS } else { MINUTE_NANOS })
    }

    /// Returns the ends of a range, and those of the steps in it, that are within an hour.
    pub fn cuts(self, range: TimeRange) -> Vec<i64> {
        let first = range.from_nanos.checked_add((self.start_nanos - range.from_nanos).rem_euclid(self.step_nanos));
        let ends = std::iter::successors(first, |time| time.checked_add(self.step_nanos));
        let mut cuts = vec![range.from_nanos];
        cuts.extend(ends.take_while(|time| range.contains(*time)));
        cuts.push(range.to_nanos.saturating_add(1));
        cuts.dedup();
        cuts.retain(|time| time % HOUR_NANOS != 0);
        cuts
    }
}

fn is_start_of_hour(load: &LoadRow) -> bool {
    load.from_nanos == load.until_nanos && load.from_nanos % HOUR_NANOS == 0
}

/// Returns loads of which none reaches over a cut. `before` has the sums of the hour of each cut up to that time.
pub fn cut_loads(loads: &[LoadRow], cuts: &[i64], before: &[HourSums]) -> Vec<LoadRow> {
    let hour_of = |load: &LoadRow| load.from_nanos - load.from_nanos.rem_euclid(HOUR_NANOS);
    let mut found = Vec::with_capacity(loads.len() + cuts.len());
    for of_hour in loads.chunk_by(|a, b| hour_of(a) == hour_of(b)) {
        let start = hour_of(&of_hour[0]);
        let own = cuts.partition_point(|cut| *cut < start)..cuts.partition_point(|cut| *cut < start + HOUR_NANOS);
        if own.is_empty() {
            found.extend_from_slice(of_hour);
        } else {
            cut_hour(start, of_hour, cuts[own.clone()].iter().copied().zip(before[own].iter().copied()), &mut found);
        }
    }
    found
}

fn cut_hour(start: i64, loads: &[LoadRow], cuts: impl Iterator<Item = (i64, HourSums)>, found: &mut Vec<LoadRow>) {
    // A gap is even, so the sums divide it in proportion.
    let stays = |load: &&LoadRow| load.is_gap() || is_start_of_hour(load);
    found.extend(loads.iter().filter(stays));
    let divided = || loads.iter().filter(|load| !stays(load));
    let mut hour = LoadRow { from_nanos: start, until_nanos: start + HOUR_NANOS, ..LoadRow::default() };
    divided().for_each(|load| hour.add(load));

    let mut previous = (start, HourSums::default());
    for next in cuts.chain([(hour.until_nanos, HourSums::of_load(&hour))]) {
        let (from, until) = (previous.0, next.0);
        let first = found.len();
        // These rows only tell the time that has data.
        let overlaps = divided().map(|load| (load.from_nanos.max(from), load.until_nanos.min(until)));
        let overlaps = overlaps.filter(|(from_nanos, until_nanos)| from_nanos < until_nanos);
        found.extend(overlaps.map(|(from_nanos, until_nanos)| LoadRow {
            from_nanos,
            until_nanos,
            ..LoadRow::default()
        }));
        let sums = part_of_hour(&hour, previous.1, next.1);
        if let Some(row) = found.get_mut(first) {
            row.add(&sums);
        } else if sums.profiles > 0 {
            let time = until.min(hour.until_nanos - 1);
            found.push(LoadRow { from_nanos: time, until_nanos: time, ..sums });
        }
        previous = next;
    }
}

/// Missing data and estimates are only reported for whole ranges, so each part gets an equal share of them.
fn part_of_hour(hour: &LoadRow, from: HourSums, until: HourSums) -> LoadRow {
    let share = |part: f64, whole: f64| if whole > 0.0 && part > ROUNDING_ERROR * whole { part / whole } else { 0.0 };
    let of_amount = share(until.amount - from.amount, hour.amount);
    let of_seconds = share(until.profiled_seconds - from.profiled_seconds, hour.profiled_seconds);
    LoadRow {
        amount: hour.amount * of_amount,
        measured_amount: hour.measured_amount * of_amount,
        instance_seconds: hour.instance_seconds * of_seconds,
        profiled_seconds: hour.profiled_seconds * of_seconds,
        total: until.total.saturating_sub(from.total),
        profiles: until.profiles.saturating_sub(from.profiles).max(0) as u64,
        ..LoadRow::default()
    }
}
