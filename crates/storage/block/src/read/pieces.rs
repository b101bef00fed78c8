//! The profiles of a dataset that a query has yet to read.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::TimeRange;

use crate::meta::DatasetRows;
use crate::read::series::SeriesRows;

/// Consecutive profiles of one series, and their samples.
#[derive(Debug, Clone)]
pub(crate) struct Piece {
    /// Index of the series in the series rows of the dataset.
    pub(crate) row: usize,
    pub(crate) profiles: Range<u64>,
    pub(crate) samples: Range<u64>,
    /// No profile is outside of this time. Unless roll-ups have taken a part, it has those of the first and the last one.
    pub(crate) range: TimeRange,
    /// Whether it is an hour of a series that is sorted by hour.
    pub(crate) is_hour: bool,
}

impl Piece {
    pub(crate) fn profile_count(&self) -> u64 {
        self.profiles.end - self.profiles.start
    }

    pub(crate) fn is_inside(&self, dataset: &DatasetRows) -> bool {
        dataset.profiles.covers(&self.profiles) && dataset.samples.covers(&self.samples)
    }
}

/// The series of a dataset that may have matching profiles.
pub(crate) struct Matching {
    pub(crate) dataset: usize,
    pub(crate) rows: Arc<SeriesRows>,
    /// The profiles that are left to be read, in the order of their rows.
    pub(crate) pieces: Vec<Piece>,
}

impl Matching {
    pub(crate) fn profile_rows(&self) -> u64 {
        self.pieces.iter().map(Piece::profile_count).sum()
    }
}

/// Merges adjacent ranges. The input must be sorted.
pub fn joined(ranges: impl IntoIterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut out: Vec<Range<u64>> = Vec::new();
    for range in ranges {
        match out.last_mut() {
            Some(last) if last.end == range.start => last.end = range.end,
            _ => out.push(range),
        }
    }
    out
}

/// Returns the parts of some sorted, disjoint ranges that are in `rows`.
pub(crate) fn overlaps(sorted: &[Range<u64>], rows: Range<u64>) -> impl Iterator<Item = Range<u64>> {
    let later = &sorted[sorted.partition_point(|other| other.end <= rows.start)..];
    let Range { start, end } = rows;
    let touching = later.iter().take_while(move |other| other.start < end);
    touching.map(move |other| other.start.max(start)..other.end.min(end)).filter(|part| !part.is_empty())
}
