//! Closed ranges of time, in nanoseconds since the epoch.

use serde::{Deserialize, Serialize};

/// `from ≤ t ≤ to`. Pyroscope's queries are closed on both sides at nanosecond precision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct TimeRange {
    pub from_nanos: i64,
    pub to_nanos: i64,
}

impl TimeRange {
    /// A range without any time.
    pub const EMPTY: TimeRange = TimeRange { from_nanos: 0, to_nanos: -1 };

    pub const ALL: TimeRange = TimeRange { from_nanos: i64::MIN, to_nanos: i64::MAX };

    pub fn is_empty(&self) -> bool {
        self.from_nanos > self.to_nanos
    }

    pub fn from_millis(from_ms: i64, to_ms: i64) -> Self {
        TimeRange { from_nanos: from_ms.saturating_mul(1_000_000), to_nanos: to_ms.saturating_mul(1_000_000) }
    }

    /// The same length of time, `ms` milliseconds earlier.
    #[must_use]
    pub fn moved_back(&self, ms: i64) -> Self {
        let nanos = ms.saturating_mul(1_000_000);
        TimeRange { from_nanos: self.from_nanos.saturating_sub(nanos), to_nanos: self.to_nanos.saturating_sub(nanos) }
    }

    /// The smallest range with both in it.
    #[must_use]
    pub fn span(self, other: TimeRange) -> Self {
        TimeRange { from_nanos: self.from_nanos.min(other.from_nanos), to_nanos: self.to_nanos.max(other.to_nanos) }
    }

    /// The same with `ms` milliseconds more at both ends.
    #[must_use]
    pub fn widened(self, ms: i64) -> Self {
        self.moved_back(ms).span(self.moved_back(-ms))
    }

    /// The time that both have. It can be empty.
    #[must_use]
    pub fn cut(self, other: TimeRange) -> Self {
        TimeRange { from_nanos: self.from_nanos.max(other.from_nanos), to_nanos: self.to_nanos.min(other.to_nanos) }
    }

    pub fn contains(&self, time_nanos: i64) -> bool {
        self.from_nanos <= time_nanos && time_nanos <= self.to_nanos
    }

    pub fn overlaps(&self, other: TimeRange) -> bool {
        self.from_nanos <= other.to_nanos && other.from_nanos <= self.to_nanos
    }

    pub fn covers(&self, other: TimeRange) -> bool {
        self.from_nanos <= other.from_nanos && other.to_nanos <= self.to_nanos
    }
}
