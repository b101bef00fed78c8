//! Half-open ranges of time, and their division into steps.

use flamestore_model::TimeRange;
use flamestore_model::time::{MILLISECOND_NANOS, SECOND_NANOS};
use serde::{Deserialize, Serialize};

/// `from ≤ t < until`, in nanoseconds since the epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct NanosRange {
    pub(super) from: i64,
    pub(super) until: i64,
}

impl NanosRange {
    pub(super) fn of(range: TimeRange) -> Self {
        NanosRange { from: range.from_nanos, until: range.to_nanos.saturating_add(1) }
    }

    pub(super) fn nanos(self) -> i64 {
        self.until.saturating_sub(self.from)
    }

    pub(super) fn seconds(self) -> f64 {
        self.nanos() as f64 / SECOND_NANOS as f64
    }

    pub(super) fn contains(self, time: i64) -> bool {
        self.from <= time && time < self.until
    }

    /// The time that both have. `None` if there is none.
    pub(super) fn cut(self, other: NanosRange) -> Option<NanosRange> {
        let common = NanosRange { from: self.from.max(other.from), until: self.until.min(other.until) };
        (common.from < common.until).then_some(common)
    }

    /// The parts of this extent that are in `union`, a result of [`unite`].
    pub(super) fn within(self, union: &[NanosRange]) -> impl Iterator<Item = NanosRange> {
        union[union.partition_point(|other| other.until <= self.from)..].iter().map_while(move |other| self.cut(*other))
    }
}

/// Sorts extents, and joins those that touch or overlap.
pub(super) fn unite(extents: &mut Vec<NanosRange>) {
    extents.sort_unstable();
    extents.dedup_by(|next, last| {
        let touches = next.from <= last.until;
        if touches {
            last.until = last.until.max(next.until);
        }
        touches
    });
}

/// Adds an extent to a list, which is [united](unite) whenever it would grow.
pub(super) fn cover(covered: &mut Vec<NanosRange>, extent: NanosRange) {
    if let Some(last) = covered.last_mut().filter(|last| last.until == extent.from) {
        last.until = extent.until;
        return;
    }
    if covered.len() == covered.capacity() {
        unite(covered);
        covered.reserve(covered.len());
    }
    covered.push(extent);
}

/// The time in which a selection has data.
#[derive(Debug, Clone, Default)]
pub struct CoveredTime(Vec<NanosRange>);

impl CoveredTime {
    pub(super) fn of(mut extents: Vec<NanosRange>) -> Self {
        unite(&mut extents);
        CoveredTime(extents)
    }

    pub fn union<'a>(all: impl IntoIterator<Item = &'a CoveredTime>) -> Self {
        CoveredTime::of(all.into_iter().flat_map(|one| one.0.iter().copied()).collect())
    }

    /// The times without data: before it, within it and after it.
    pub fn gaps(&self) -> impl Iterator<Item = TimeRange> {
        let starts = [TimeRange::ALL.from_nanos].into_iter().chain(self.0.iter().map(|extent| extent.until));
        let ends = self.0.iter().map(|extent| extent.from - 1).chain([TimeRange::ALL.to_nanos]);
        starts.zip(ends).map(|(from_nanos, to_nanos)| TimeRange { from_nanos, to_nanos })
    }

    pub fn seconds_within(&self, range: TimeRange) -> f64 {
        NanosRange::of(range).within(&self.0).map(NanosRange::seconds).sum()
    }

    pub fn seconds(&self) -> f64 {
        self.0.iter().map(|extent| extent.seconds()).sum()
    }
}

/// A range in steps of equal length. The last step ends with the range.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(super) struct Steps {
    pub(super) range: NanosRange,
    nanos: i64,
}

impl Steps {
    /// Without a length, the range is one step.
    pub(super) fn new(range: NanosRange, step_ms: Option<i64>) -> Self {
        Steps { range, nanos: step_ms.map_or(i64::MAX, |ms| ms.max(1).saturating_mul(MILLISECOND_NANOS)) }
    }

    /// The length of a step.
    pub(super) fn seconds(self) -> f64 {
        self.nanos as f64 / SECOND_NANOS as f64
    }

    pub(super) fn count(self) -> usize {
        self.index_of(self.range.until.saturating_sub(1)) + 1
    }

    /// The step of a time in the range.
    pub(super) fn index_of(self, time: i64) -> usize {
        usize::try_from(time.saturating_sub(self.range.from) / self.nanos).unwrap_or(0)
    }

    pub(super) fn start_of(self, index: usize) -> i64 {
        self.range.from.saturating_add(self.nanos.saturating_mul(index as i64))
    }

    /// The step of a time in the range, with its extent.
    pub(super) fn around(self, time: i64) -> (usize, NanosRange) {
        let index = self.index_of(time);
        (index, NanosRange { from: self.start_of(index), until: self.start_of(index + 1) })
    }

    /// The steps that an extent in the range overlaps, each with the seconds of the overlap.
    pub(super) fn overlaps(self, extent: NanosRange) -> impl Iterator<Item = (usize, f64)> {
        (self.index_of(extent.from)..=self.index_of(extent.until.saturating_sub(1))).filter_map(move |index| {
            let step = NanosRange { from: self.start_of(index), until: self.start_of(index + 1) };
            Some((index, step.cut(extent)?.seconds()))
        })
    }
}
