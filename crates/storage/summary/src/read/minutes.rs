//! Reads the sums of the hours of a day up to some times within them.

use std::collections::BTreeSet;
use std::ops::Range;

use flamestore_block::tables::{Checked, Columns, Decoded, corrupt, joined};
use flamestore_flamegraph::minutes::{HOURS_OF_DAY, HourSums, Level, MINUTES_OF_HOUR, MinuteProfile, StepValues};
use flamestore_flamegraph::summary::Section;
use flamestore_model::Fault;
use flamestore_model::time::{DAY_NANOS, MINUTE_NANOS};

use super::SummaryReader;
use crate::layout::{LEVELS, PROFILES, Table};

/// Number of minutes of sections that are decoded at once.
const DECODED_RUNS: usize = 64;

/// Fetched rows of minutes.parquet.
pub(super) struct EncodedMinutes {
    columns: Columns,
    /// Sorted by row.
    runs: Vec<Run>,
    /// Sorted.
    pub(super) cuts: Vec<i64>,
    values: StepValues,
}

/// The rows of one section for one minute of the hour.
struct Run {
    section: usize,
    minute: usize,
    rows: Range<u64>,
}

/// The decoded columns of some runs. Those that the query does not need are empty.
#[derive(Default)]
struct Rows {
    before: Vec<HourSums>,
    profiles: Vec<MinuteProfile>,
    levels: Vec<Level>,
    /// The first entry of each row in one of these lists, and their end.
    starts: Vec<usize>,
}

fn minute_of_day(time_nanos: i64) -> usize {
    (time_nanos.rem_euclid(DAY_NANOS) / MINUTE_NANOS) as usize
}

fn has_parts_of_minutes(cuts: &[i64]) -> bool {
    cuts.iter().any(|cut| cut % MINUTE_NANOS != 0)
}

impl SummaryReader {
    pub(super) async fn minutes(
        &self,
        sections: &[Section],
        cuts: Vec<i64>,
        values: StepValues,
    ) -> Result<EncodedMinutes, Fault> {
        let minutes = BTreeSet::from_iter(cuts.iter().map(|cut| minute_of_day(*cut) % MINUTES_OF_HOUR));
        let mut runs = Vec::new();
        for (section, of) in sections.iter().enumerate() {
            let rows = of.minutes.ok_or_else(|| Fault::internal("a section without minutes cannot be cut"))?;
            runs.extend(minutes.iter().map(|&minute| Run { section, minute, rows: rows.of_minute(minute) }));
        }
        runs.sort_unstable_by_key(|run| run.rows.start);
        let (sums, list) = match values {
            StepValues::Totals => (["total_value", "profile_count"], &PROFILES[..]),
            StepValues::Amounts => (["amount", "profiled_seconds"], &LEVELS[..]),
        };
        let paths = [&sums[..], if has_parts_of_minutes(&cuts) { list } else { &[] }].concat();
        let rows = joined(runs.iter().map(|run| run.rows.clone()));
        let columns = Box::pin(self.files.columns(Table::MINUTES.file(), &paths, &rows)).await?;
        Ok(EncodedMinutes { columns, runs, cuts, values })
    }
}

impl EncodedMinutes {
    /// Returns the sums before each cut, for each section. It blocks.
    pub(super) fn decode(self, sections: usize) -> Result<Vec<Vec<HourSums>>, Fault> {
        let EncodedMinutes { columns, runs, cuts, values } = self;
        let columns = columns.check()?;
        let mut cuts_in = vec![Vec::new(); HOURS_OF_DAY * MINUTES_OF_HOUR];
        for (at, cut) in cuts.iter().enumerate() {
            cuts_in[minute_of_day(*cut)].push(at);
        }
        let has_lists = has_parts_of_minutes(&cuts);
        let mut found = vec![vec![HourSums::default(); cuts.len()]; sections];
        for runs in runs.chunks(DECODED_RUNS) {
            let rows = Rows::decode(&columns, &joined(runs.iter().map(|run| run.rows.clone())), values, has_lists)?;
            let each = runs.iter().flat_map(|run| (0..run.rows.end - run.rows.start).map(move |at| (run, at)));
            for (row, (run, at)) in each.enumerate() {
                let hour = at as usize % HOURS_OF_DAY;
                for &cut in &cuts_in[hour * MINUTES_OF_HOUR + run.minute] {
                    found[run.section][cut] += rows.until(row, cuts[cut].rem_euclid(MINUTE_NANOS));
                }
            }
        }
        Ok(found)
    }
}

impl Rows {
    fn decode(columns: &Checked, rows: &[Range<u64>], values: StepValues, has_lists: bool) -> Result<Self, Fault> {
        let mut found = Rows::default();
        if values == StepValues::Totals {
            let sums = columns.i64s("total_value", rows)?.into_iter().zip(columns.i64s("profile_count", rows)?);
            found.before.extend(sums.map(|(total, profiles)| HourSums { total, profiles, ..HourSums::default() }));
        } else {
            let sums = columns.f64s("amount", rows)?.into_iter().zip(columns.f64s("profiled_seconds", rows)?);
            let of = |(amount, profiled_seconds)| HourSums { amount, profiled_seconds, ..HourSums::default() };
            found.before.extend(sums.map(of));
        }
        if !has_lists {
            return Ok(found);
        }
        if values == StepValues::Totals {
            let millis = columns.u32_lists(PROFILES[0], rows)?;
            found.starts = starts(&millis);
            let profiles = millis.values.into_iter().zip(columns.i64_lists(PROFILES[1], rows)?.values);
            found.profiles.extend(profiles.map(|(millis, total)| MinuteProfile { millis: millis.into(), total }));
        } else {
            let nanos = columns.i64_lists(LEVELS[0], rows)?;
            found.starts = starts(&nanos);
            let values = columns.f64_lists(LEVELS[1], rows)?.values;
            let levels = nanos.values.into_iter().zip(values).zip(columns.f64_lists(LEVELS[2], rows)?.values);
            found.levels.extend(levels.map(|((from_nanos, value), instances)| Level { from_nanos, value, instances }));
        }
        let entries = found.profiles.len() + found.levels.len();
        if found.starts.len() != found.before.len() + 1 || found.starts.last() != Some(&entries) {
            return Err(corrupt(columns.name(), "the columns of a list differ in length"));
        }
        Ok(found)
    }

    fn until(&self, row: usize, nanos: i64) -> HourSums {
        let mut sums = self.before[row];
        if let Some(&[start, end]) = self.starts.get(row..row + 2) {
            sums.add_profiles(self.profiles.get(start..end).unwrap_or_default().iter().copied(), nanos);
            sums.add_levels(self.levels.get(start..end).unwrap_or_default().iter().copied(), nanos);
        }
        sums
    }
}

/// Returns the index of the first value of each row, and the number of all values.
fn starts<V>(lists: &Decoded<V>) -> Vec<usize> {
    let mut starts = Vec::new();
    let mut values = 0;
    for (repetition, definition) in lists.repetition_levels.iter().zip(&lists.definition_levels) {
        if *repetition == 0 {
            starts.push(values);
        }
        values += usize::from(*definition > 0);
    }
    starts.push(values);
    starts
}
