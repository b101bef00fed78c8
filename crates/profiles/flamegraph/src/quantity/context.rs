//! Finds the profiles around a window that its quantities depend on.

use flamestore_model::TimeRange;
use flamestore_model::senders::LONGEST_PROFILE_NANOS;

use super::presence::MAX_GAP;
use super::rows::{Profile, Row};
use super::schedule::{MAX_INTERVAL, NEIGHBOURHOOD, NEIGHBOURS};

/// A shorter window needs as many profiles as one of this length. A series whose only profiles were just outside of it
/// would otherwise look like an idle instance of its own.
const SHORTEST_WINDOW_NANOS: i64 = MAX_GAP;

/// The range of the profiles that can have a part of their amount in a window.
pub fn reach_range(window: TimeRange) -> TimeRange {
    TimeRange {
        from_nanos: window.from_nanos.saturating_sub(LONGEST_PROFILE_NANOS),
        to_nanos: window.to_nanos.saturating_add(MAX_INTERVAL),
    }
}

/// The range of the profiles that a window depends on.
pub fn read_range(window: TimeRange) -> TimeRange {
    reach_range(window).span(near_range(window))
}

/// The part of [`read_range`] in which profiles of any length matter. They show the intervals and gaps of their instances.
pub fn near_range(window: TimeRange) -> TimeRange {
    TimeRange {
        from_nanos: window.from_nanos.saturating_sub(MAX_GAP + NEIGHBOURHOOD),
        to_nanos: window.to_nanos.saturating_add(MAX_GAP),
    }
}

/// Chooses the rows of an instance that a window depends on.
pub(super) struct Needed<'a> {
    pub(super) window: TimeRange,
    pub(super) profiles: &'a [Profile],
    /// The time for which each profile stands, if the sender says so.
    pub(super) min_length: i64,
}

impl Needed<'_> {
    /// Removes the other rows of a series, which must be sorted by time.
    ///
    /// The nearest profile on each side shows whether the window has a gap. The next five minutes beyond it show whether the
    /// instance was steady, and their neighbours show the interval.
    pub(super) fn keep(&self, rows: &mut Vec<Row>) {
        let window = self.window;
        let time = |row: &Row| self.profiles[row.profile as usize].time;
        let until_nanos = window.to_nanos.max(window.from_nanos.saturating_add(SHORTEST_WINDOW_NANOS));
        let after = &rows[rows.partition_point(|row| time(row) <= until_nanos)..];
        let last_nanos = farthest_needed(after.iter().map(time)).unwrap_or(i64::MAX);
        rows.truncate(rows.partition_point(|row| time(row) <= last_nanos));

        let near_nanos = near_range(window).from_nanos;
        let first_reaching = rows.partition_point(|row| time(row) < read_range(window).from_nanos);
        let first_inside = rows.partition_point(|row| time(row) < window.from_nanos);
        let near = rows[first_reaching..first_inside].iter().filter(|row| self.end_of(row) >= near_nanos);
        let first_nanos = farthest_needed(near.clone().rev().map(time)).unwrap_or(i64::MIN);
        let before: Vec<Row> = near.filter(|row| self.end_of(row) >= first_nanos).copied().collect();
        rows.splice(..first_inside, before);
    }

    fn end_of(&self, row: &Row) -> i64 {
        let Profile { time, duration, .. } = self.profiles[row.profile as usize];
        time.saturating_add(duration.max(self.min_length))
    }
}

/// `times` starts with the nearest profile. Returns `None` if all are needed.
fn farthest_needed(mut times: impl Iterator<Item = i64>) -> Option<i64> {
    let nearest = times.next()?;
    let mut previous = nearest;
    let beyond = times.filter(|time| time.abs_diff(nearest) > MAX_INTERVAL.unsigned_abs());
    beyond.filter(|time| std::mem::replace(&mut previous, *time) != *time).nth(NEIGHBOURS)
}
