//! The endpoint that received a profile, and the replacement of implausible times.

use flamestore_model::time::SECOND_NANOS;

/// 1971-01-01T00:00:00Z. Earlier times on `/ingest` are from clients whose clock is missing or not set.
const YEAR_1971_NANOS: i64 = 365 * 24 * 3600 * SECOND_NANOS;
/// 2000-01-01T00:00:00Z, the earliest plausible time of an OTLP profile. If a client sends seconds, milliseconds or
/// microseconds instead of nanoseconds, the time is earlier.
pub const EARLIEST_OTLP_NANOS: i64 = 946_684_800 * SECOND_NANOS;
/// Maximum time by which an OTLP profile may be ahead of the server's clock: one day. Errors by a wrong time zone or
/// daylight saving time are smaller.
pub const MAX_OTLP_AHEAD_NANOS: i64 = 24 * 3600 * SECOND_NANOS;

/// The endpoint that received a profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Arrival {
    Push,
    Ingest {
        /// The time of the request in nanoseconds since the epoch.
        from_nanos: i64,
        /// `until` minus `from`, for a file without a duration. 0 if the request lacks one of them.
        duration_nanos: i64,
    },
    Otlp,
    /// Another server has stored the profile, so its labels and stacks are final, and it can be of any age.
    Import,
}

/// The reason why the time in a profile was replaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum TimeRepair {
    /// The profile has no time.
    Zero,
    TooEarly,
    TooLate,
}

impl Arrival {
    /// The value in metric labels.
    pub fn as_str(self) -> &'static str {
        match self {
            Arrival::Push => "push",
            Arrival::Ingest { .. } => "ingest",
            Arrival::Otlp => "otlp",
            Arrival::Import => "import",
        }
    }

    /// Returns the duration of the request, if it has one and the file has none.
    pub fn missing_duration_nanos(self, in_file_nanos: i64) -> Option<i64> {
        match self {
            Arrival::Ingest { duration_nanos: nanos @ 1.., .. } if in_file_nanos <= 0 => Some(nanos),
            _ => None,
        }
    }

    /// Returns whether the request shows that the time of a profile is its start, and not its end. The times of a request can
    /// be whole seconds, so those of a short one show nothing.
    pub fn starts_at(self, time_nanos: i64) -> bool {
        let Arrival::Ingest { from_nanos, duration_nanos } = self else { return false };
        duration_nanos > 2 * SECOND_NANOS && time_nanos.saturating_sub(from_nanos) < duration_nanos / 2
    }

    /// Returns the time of a profile, and the reason if it is not the time in the file. The arguments are the time in
    /// the file and the current time, in nanoseconds since the epoch.
    ///
    /// On `/ingest`, the time of the request replaces times in 1970. OTLP requests have no time, so implausible times
    /// are replaced by the current time. Times of pushed profiles are not changed; the ingestion window is checked
    /// later.
    pub fn time_nanos(self, in_file_nanos: i64, now_nanos: i64) -> (i64, Option<TimeRepair>) {
        let reason = match self {
            _ if in_file_nanos == 0 => TimeRepair::Zero,
            Arrival::Ingest { .. } if (0..YEAR_1971_NANOS).contains(&in_file_nanos) => TimeRepair::TooEarly,
            Arrival::Otlp if in_file_nanos < EARLIEST_OTLP_NANOS => TimeRepair::TooEarly,
            Arrival::Otlp if in_file_nanos > now_nanos.saturating_add(MAX_OTLP_AHEAD_NANOS) => TimeRepair::TooLate,
            _ => return (in_file_nanos, None),
        };
        let replacement = match self {
            Arrival::Ingest { from_nanos, .. } if from_nanos != 0 => from_nanos,
            _ => now_nanos,
        };
        (replacement, Some(reason))
    }
}

impl TimeRepair {
    /// The value in metric labels.
    pub fn as_str(self) -> &'static str {
        match self {
            TimeRepair::Zero => "zero",
            TimeRepair::TooEarly => "too_early",
            TimeRepair::TooLate => "too_late",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_795_000_205_000_000_000;

    #[test]
    fn a_time_in_1970_is_replaced_by_that_of_the_request() {
        let from = NOW - 7;
        let ingest = |in_file| Arrival::Ingest { from_nanos: from, duration_nanos: 0 }.time_nanos(in_file, NOW);
        assert_eq!(ingest(0), (from, Some(TimeRepair::Zero)));
        assert_eq!(ingest(12_345), (from, Some(TimeRepair::TooEarly)));
        assert_eq!(ingest(from - 5), (from - 5, None));
        assert_eq!(
            Arrival::Ingest { from_nanos: 0, duration_nanos: 0 }.time_nanos(0, NOW),
            (NOW, Some(TimeRepair::Zero))
        );
    }

    #[test]
    fn times_of_pushed_profiles_are_only_replaced_if_missing() {
        let push = |in_file| Arrival::Push.time_nanos(in_file, NOW);
        assert_eq!(push(0), (NOW, Some(TimeRepair::Zero)));
        for kept in [12_345, -1, i64::MAX] {
            assert_eq!(push(kept), (kept, None));
        }
    }

    #[test]
    fn an_implausible_otlp_time_is_replaced_by_the_current_time() {
        let otlp = |in_file| Arrival::Otlp.time_nanos(in_file, NOW);
        assert_eq!(otlp(0), (NOW, Some(TimeRepair::Zero)));
        // Seconds, milliseconds and microseconds that were sent as nanoseconds.
        for early in [NOW / 1_000_000_000, NOW / 1_000_000, NOW / 1000, -1, EARLIEST_OTLP_NANOS - 1] {
            assert_eq!(otlp(early), (NOW, Some(TimeRepair::TooEarly)), "{early}");
        }
        for late in [NOW + MAX_OTLP_AHEAD_NANOS + 1, i64::MAX] {
            assert_eq!(otlp(late), (NOW, Some(TimeRepair::TooLate)), "{late}");
        }
        for kept in [EARLIEST_OTLP_NANOS, NOW - 3_600_000_000_000, NOW + MAX_OTLP_AHEAD_NANOS] {
            assert_eq!(otlp(kept), (kept, None), "{kept}");
        }
    }
}
