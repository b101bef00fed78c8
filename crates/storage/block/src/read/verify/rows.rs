//! Compares the series, profiles and samples of a dataset with each other.

use std::collections::VecDeque;
use std::ops::Range;

use flamestore_model::Fault;

use super::sums::{CheckedProfile, Digest, Tally};
use crate::meta::DatasetRows;
use crate::read::columns::Checked;
use crate::read::pieces::Piece;
use crate::read::series::SeriesRows;
use crate::refusal::corrupt;

pub(super) const PROFILE_PATHS: [&str; 7] =
    ["series_id", "profile_row", "time", "duration_nanos", "profile_id", "total_value", "sample_count"];
pub(super) const SAMPLE_PATHS: [&str; 5] = ["profile_row", "stacktrace_id", "value", "span_id", "trace_id"];

/// Compares the counts and totals in one table with the rows of the next one.
pub(super) struct Checker {
    /// The pieces that are not complete, in the order of their rows.
    pieces: VecDeque<Piece>,
    /// The stored total of each series, and the sum of its profiles so far.
    series_totals: Vec<(i64, i64)>,
    rows: DatasetRows,
    stacks: usize,
    /// Whether no profile of the first piece was seen yet.
    is_new_piece: bool,
    /// The time and the id of the previous profile of the first piece.
    last: Option<(i64, Vec<u8>)>,
    /// Profiles whose samples were not all read yet.
    open: VecDeque<CheckedProfile>,
    next_sample: u64,
    /// The first sample of the next profile.
    first_sample: u64,
    tallies: Vec<Tally>,
}

impl Checker {
    pub(super) fn new(
        series: &SeriesRows,
        series_totals: Vec<i64>,
        rows: DatasetRows,
        stacks: usize,
        tallies: Vec<Tally>,
    ) -> Self {
        let mut pieces = Vec::from_iter((0..series.len()).flat_map(|row| series.pieces(row)));
        pieces.sort_by_key(|piece| piece.profiles.start);
        Checker {
            pieces: pieces.into(),
            series_totals: series_totals.into_iter().map(|total| (total, 0)).collect(),
            rows,
            stacks,
            is_new_piece: true,
            last: None,
            open: VecDeque::new(),
            next_sample: rows.samples.first,
            first_sample: rows.samples.first,
            tallies,
        }
    }

    pub(super) fn profiles(mut self, columns: &Checked, rows: &Range<u64>) -> Result<Self, Fault> {
        let one = std::slice::from_ref(rows);
        let wrong = |row: u64, what: &str| Err(corrupt(columns.name(), format_args!("row {row}: {what}")));
        let ids = columns.u32s("series_id", one)?;
        let numbers = columns.u32s("profile_row", one)?;
        let times = columns.i64s("time", one)?;
        let totals = columns.i64s("total_value", one)?;
        let counts = columns.u32s("sample_count", one)?;
        let profile_ids = columns.fixed("profile_id", one)?;
        columns.i64s("duration_nanos", one)?;
        for (i, row) in rows.clone().enumerate() {
            let Some(piece) = self.pieces.front().filter(|piece| piece.profiles.contains(&row)).cloned() else {
                return wrong(row, "no series has this profile");
            };
            if u64::from(numbers[i] as u32) != row {
                return wrong(row, "its profile_row is wrong");
            }
            if u64::from(ids[i] as u32) != self.rows.series.first + piece.row as u64 {
                return wrong(row, "its series_id is wrong");
            }
            if !piece.range.contains(times[i]) {
                return wrong(row, "its time is outside of the time range of its series");
            }
            let key = (times[i], profile_ids[i].data().to_vec());
            if self.last.replace(key.clone()).is_some_and(|last| last > key) {
                return wrong(row, "it follows a later profile of the same series");
            }
            let samples = self.first_sample..self.first_sample.saturating_add(u64::from(counts[i] as u32));
            self.first_sample = samples.end;
            let starts_piece = self.is_new_piece;
            self.is_new_piece = row + 1 == piece.profiles.end;
            if (starts_piece && (row, samples.start) != (piece.profiles.start, piece.samples.start))
                || (self.is_new_piece && samples.end != piece.samples.end)
            {
                return wrong(row, "its samples do not match those of its series");
            }
            if self.is_new_piece {
                self.pieces.pop_front();
                self.last = None;
            }
            let (_, seen) = &mut self.series_totals[piece.row];
            *seen = seen.saturating_add(totals[i]);
            let digest = Digest::default();
            let profile = CheckedProfile { row, series: piece.row, time: times[i], total: totals[i], samples, digest };
            if !profile.samples.is_empty() {
                self.open.push_back(profile);
            } else if profile.total != 0 {
                return wrong(row, "it has a total but no samples");
            } else {
                self.tallies.iter_mut().try_for_each(|tally| tally.add(&profile))?;
            }
        }
        Ok(self)
    }

    /// The rows of the samples of the open profiles.
    pub(super) fn open_samples(&self) -> Range<u64> {
        self.next_sample..self.first_sample.min(self.rows.samples.range().end)
    }

    pub(super) fn samples(mut self, columns: &Checked, rows: &Range<u64>) -> Result<Self, Fault> {
        let one = std::slice::from_ref(rows);
        let wrong = |row: u64, what: &str| Err(corrupt(columns.name(), format_args!("row {row}: {what}")));
        let profiles = columns.u32s("profile_row", one)?;
        let stacks = columns.u32s("stacktrace_id", one)?;
        let values = columns.i64s("value", one)?;
        for optional in ["span_id", "trace_id"] {
            if columns.has(optional) {
                columns.optional_fixed(optional, one)?;
            }
        }
        for (i, row) in rows.clone().enumerate() {
            let Some(open) = self.open.front_mut() else {
                return wrong(row, "no profile has this sample");
            };
            if u64::from(profiles[i] as u32) != open.row {
                return wrong(row, "its profile_row is wrong");
            }
            if stacks[i] as u32 as usize >= self.stacks {
                return wrong(row, "it refers to a missing stack");
            }
            open.digest.add(stacks[i] as u32, values[i]);
            if row + 1 == open.samples.end {
                if open.digest.total != open.total {
                    return wrong(row, "the values of its profile do not add up to the total");
                }
                self.tallies.iter_mut().try_for_each(|tally| tally.add(open))?;
                self.open.pop_front();
            }
        }
        self.next_sample = rows.end;
        Ok(self)
    }

    pub(super) fn finish(self, name: &str) -> Result<(), Fault> {
        let wrong_total = self.series_totals.iter().position(|(stored, seen)| stored != seen);
        if let Some(series) = self.pieces.front().map(|piece| piece.row).or(wrong_total) {
            let id = self.rows.series.first + series as u64;
            return Err(corrupt(name, format_args!("the profiles of series {id} do not match its counts and total")));
        }
        if !self.open.is_empty() || self.next_sample != self.rows.samples.range().end {
            return Err(corrupt(name, "the samples do not match the counts of the profiles"));
        }
        self.tallies.iter().try_for_each(Tally::finish)
    }
}
