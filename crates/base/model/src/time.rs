//! Ranges of time.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::time_text::rfc3339;

pub const MINUTE_SECONDS: i64 = 60;
pub const HOUR_SECONDS: i64 = 60 * MINUTE_SECONDS;
pub const DAY_SECONDS: i64 = 24 * HOUR_SECONDS;
pub const MINUTE_MS: i64 = 60_000;
pub const HOUR_MS: i64 = 60 * MINUTE_MS;
pub const DAY_MS: i64 = 24 * HOUR_MS;
pub const MICROSECOND_NANOS: i64 = 1_000;
pub const MILLISECOND_NANOS: i64 = 1_000 * MICROSECOND_NANOS;
pub const SECOND_NANOS: i64 = 1_000 * MILLISECOND_NANOS;
pub const MINUTE_NANOS: i64 = 60 * SECOND_NANOS;
pub const HOUR_NANOS: i64 = 60 * MINUTE_NANOS;
pub const DAY_NANOS: i64 = 24 * HOUR_NANOS;

/// `from ≤ t ≤ to`, in nanoseconds since the epoch. Pyroscope's queries are closed on both sides at nanosecond precision.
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

    /// Its length, with both ends. That of an empty range is 0 or less.
    pub fn nanos(self) -> i64 {
        self.to_nanos.saturating_sub(self.from_nanos).saturating_add(1)
    }

    /// The fraction of its time that is in `other`. It is above 0: an empty range or overlap counts as one nanosecond.
    pub fn share_in(self, other: TimeRange) -> f64 {
        self.cut(other).nanos().max(1) as f64 / self.nanos().max(1) as f64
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

/// A range as a client asks for it, in milliseconds since the epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MillisRange {
    pub from_ms: i64,
    pub until_ms: i64,
}

impl MillisRange {
    pub fn length_ms(self) -> i64 {
        self.until_ms - self.from_ms
    }

    pub fn seconds(self) -> f64 {
        self.length_ms() as f64 / 1e3
    }

    /// The same length of time, earlier by an offset.
    #[must_use]
    pub fn back_by(self, offset: Duration) -> Self {
        let ms = i64::try_from(offset.as_millis()).unwrap_or(i64::MAX);
        MillisRange { from_ms: self.from_ms.saturating_sub(ms), until_ms: self.until_ms.saturating_sub(ms) }
    }
}

/// Shows whole seconds.
impl fmt::Display for MillisRange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = |ms: i64| rfc3339(ms.saturating_sub(ms.rem_euclid(1000)));
        write!(f, "{} to {}", shown(self.from_ms), shown(self.until_ms))
    }
}
