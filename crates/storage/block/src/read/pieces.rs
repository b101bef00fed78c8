//! The profiles of a dataset that a query has yet to read.

use std::ops::Range;
use std::sync::Arc;

use crate::read::series::SeriesRows;

/// Consecutive profiles of one series, and their samples.
#[derive(Debug, Clone)]
pub(crate) struct Piece {
    /// Index of the series in the series rows of the dataset.
    pub(crate) row: usize,
    pub(crate) profiles: Range<u64>,
    pub(crate) samples: Range<u64>,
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
        self.pieces.iter().map(|piece| piece.profiles.end - piece.profiles.start).sum()
    }
}

/// Merges adjacent ranges. The input must be sorted.
pub(crate) fn joined(ranges: impl IntoIterator<Item = Range<u64>>) -> Vec<Range<u64>> {
    let mut out: Vec<Range<u64>> = Vec::new();
    for range in ranges {
        match out.last_mut() {
            Some(last) if last.end == range.start => last.end = range.end,
            _ => out.push(range),
        }
    }
    out
}
