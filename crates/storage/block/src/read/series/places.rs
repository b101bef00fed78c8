//! The places of the rows of each series: one for all its profiles, or one for each hour.

use std::ops::Range;

use flamestore_model::{Fault, TimeRange};

use super::SeriesRow;
use crate::layout::{HOURS, MAX_HOURS};
use crate::read::columns::Checked;
use crate::read::pieces::Piece;
use crate::refusal::corrupt;

#[derive(Debug)]
pub(super) struct Places {
    of_series: Vec<Place>,
    hours: Vec<Rows>,
}

#[derive(Debug)]
enum Place {
    Together {
        first_profile: u32,
        first_sample: u64,
    },
    /// Indexes in `hours`.
    ByHour(Range<u32>),
}

#[derive(Debug, Clone, Copy)]
struct Rows {
    range: TimeRange,
    first_profile: u32,
    profiles: u32,
    first_sample: u64,
    samples: u64,
}

impl Places {
    pub(super) fn decode(columns: &Checked, rows: &[Range<u64>], series: &[SeriesRow]) -> Result<Self, Fault> {
        let first_profiles = columns.optional_u32s("first_profile", rows)?;
        let first_samples = columns.optional_i64s("first_sample", rows)?;
        let (counts, hours) =
            if columns.has(HOURS[0].path) { decode_hours(columns, rows)? } else { Default::default() };
        let mut of_series = Vec::with_capacity(series.len());
        let mut next = 0;
        for (at, (row, first)) in series.iter().zip(first_profiles.into_iter().zip(first_samples)).enumerate() {
            let own = next..next + counts.get(at).copied().unwrap_or(0);
            next = own.end;
            of_series.push(match first {
                (Some(profile), Some(sample)) if own.is_empty() => {
                    Place::Together { first_profile: profile.cast_unsigned(), first_sample: sample.cast_unsigned() }
                }
                (None, None) if hours.get(own.clone()).is_some_and(|hours| add_up_to(hours, row)) => {
                    Place::ByHour(own.start as u32..own.end as u32)
                }
                _ => return Err(corrupt(columns.name(), "the hours of a series do not match it")),
            });
        }
        if of_series.len() != series.len() {
            return Err(corrupt(columns.name(), "a series has no place"));
        }
        Ok(Places { of_series, hours })
    }

    pub(super) fn bytes(&self) -> usize {
        self.of_series.capacity() * size_of::<Place>() + self.hours.capacity() * size_of::<Rows>()
    }

    pub(super) fn pieces(&self, row: usize, series: &SeriesRow) -> impl Iterator<Item = Piece> + use<'_> {
        let (together, hours) = match self.of_series[row] {
            Place::Together { first_profile, first_sample } => {
                let SeriesRow { range, profiles, samples, .. } = *series;
                (Some(Rows { range, first_profile, profiles: profiles as u32, first_sample, samples }), &[][..])
            }
            Place::ByHour(Range { start, end }) => (None, &self.hours[start as usize..end as usize]),
        };
        together.into_iter().chain(hours.iter().copied()).map(move |rows| Piece {
            row,
            profiles: u64::from(rows.first_profile)..u64::from(rows.first_profile) + u64::from(rows.profiles),
            samples: rows.first_sample..rows.first_sample.saturating_add(rows.samples),
            range: rows.range,
            is_hour: together.is_none(),
        })
    }
}

fn add_up_to(hours: &[Rows], series: &SeriesRow) -> bool {
    hours.len() <= MAX_HOURS
        && hours.is_sorted_by(|a, b| a.range.to_nanos < b.range.from_nanos && a.first_profile < b.first_profile)
        && hours.iter().map(|hour| hour.range).reduce(TimeRange::span) == Some(series.range)
        && hours.iter().map(|hour| u64::from(hour.profiles)).sum::<u64>() == series.profiles
        && hours.iter().map(|hour| hour.samples).fold(0, u64::saturating_add) == series.samples
}

/// Returns the number of hours of each series, and the hours of all.
fn decode_hours(columns: &Checked, rows: &[Range<u64>]) -> Result<(Vec<usize>, Vec<Rows>), Fault> {
    let [min_time, max_time, profiles, first_profile, samples, first_sample] = HOURS.map(|column| column.path);
    let min_time = columns.i64_lists(min_time, rows)?;
    let max_time = columns.i64_lists(max_time, rows)?.values;
    let profiles = columns.u32_lists(profiles, rows)?.values;
    let first_profile = columns.u32_lists(first_profile, rows)?.values;
    let samples = columns.i64_lists(samples, rows)?.values;
    let first_sample = columns.i64_lists(first_sample, rows)?.values;
    let count = min_time.values.len();
    if [max_time.len(), profiles.len(), first_profile.len(), samples.len(), first_sample.len()] != [count; 5] {
        return Err(corrupt(columns.name(), "the columns of the hours have different lengths"));
    }
    let hour = |at: usize| Rows {
        range: TimeRange { from_nanos: min_time.values[at], to_nanos: max_time[at] },
        first_profile: first_profile[at].cast_unsigned(),
        profiles: profiles[at].cast_unsigned(),
        first_sample: first_sample[at].cast_unsigned(),
        samples: samples[at].cast_unsigned(),
    };
    let mut levels = min_time.definition_levels.iter();
    let lists = min_time.repetition_levels.chunk_by(|_, level| *level > 0);
    let counts = lists.map(|list| levels.by_ref().take(list.len()).filter(|level| **level > 0).count());
    Ok((counts.collect(), (0..count).map(hour).collect()))
}
