//! Parses and formats times and durations of the command line.

use std::time::Duration;

use clap::Args;
use flamestore_clock::{Clock, SystemClock};
use flamestore_model::time::MILLISECOND_NANOS;
use flamestore_model::{MillisRange, time_text};
use prost_types::Timestamp;

use crate::failure::Failure;

const DEFAULT_FROM: &str = "now-1h";
const DEFAULT_UNTIL: &str = "now";

/// `--from` and `--until`.
#[derive(Debug, Args)]
pub(crate) struct RangeArgs {
    /// Start of the time range: `now-1h`, yesterday, 2026-02-28T10:00:00Z, or seconds or milliseconds since the epoch.
    #[arg(long, value_name = "TIME", default_value = DEFAULT_FROM, allow_hyphen_values = true)]
    pub(crate) from: String,

    /// End of the time range.
    #[arg(long, value_name = "TIME", default_value = DEFAULT_UNTIL, allow_hyphen_values = true)]
    pub(crate) until: String,
}

impl RangeArgs {
    pub(crate) fn is_given(&self) -> bool {
        self.from != DEFAULT_FROM || self.until != DEFAULT_UNTIL
    }

    pub(crate) fn read(&self, now_nanos: i64) -> Result<MillisRange, Failure> {
        parse_range(("--from", &self.from), ("--until", &self.until), now_nanos)
    }
}

/// Parses a range from two texts, each with the name of its option.
pub(crate) fn parse_range(
    (from_option, from): (&str, &str),
    (until_option, until): (&str, &str),
    now_nanos: i64,
) -> Result<MillisRange, Failure> {
    let read =
        |option, text| parse_time(text, now_nanos).map(|nanos| nanos / MILLISECOND_NANOS).map_err(|e| e.at(option));
    let range = MillisRange { from_ms: read(from_option, from)?, until_ms: read(until_option, until)? };
    if range.from_ms > range.until_ms {
        return Err(Failure::usage(format!("{from_option} {from} is after {until_option} {until}")));
    }
    Ok(range)
}

/// Returns the current time in nanoseconds since the Unix epoch.
pub(crate) fn now_nanos() -> i64 {
    SystemClock::default().now_nanos()
}

/// Parses a time in the formats that the server accepts in URLs. Returns nanoseconds since the Unix epoch.
pub(crate) fn parse_time(text: &str, now_nanos: i64) -> Result<i64, Failure> {
    time_text::parse(text, now_nanos)
        .ok_or_else(|| Failure::usage(format!("{text:?} is not a time: write {}", time_text::FORMS)))
}

/// Parses a duration such as `500ms`, `30s`, `1h30m` or `7d`. A number without a unit is in seconds.
pub(crate) fn parse_duration(text: &str) -> Result<Duration, String> {
    if let Ok(seconds) = text.parse() {
        return Ok(Duration::from_secs(seconds));
    }
    time_text::parse_duration_without_months(text)
        .ok_or_else(|| format!("{text:?} is not a duration: write 500ms, 30s, 1h30m or 7d"))
}

/// Formats a time as RFC 3339 without fractions of a second.
pub(crate) fn shown(ms: i64) -> String {
    Timestamp { seconds: ms.div_euclid(1000), nanos: 0 }.to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_795_000_205_000_000_000;

    #[test]
    fn a_time_is_a_word_a_number_or_a_date() {
        for (text, nanos) in [
            ("now", NOW),
            ("now-1h", NOW - 3_600_000_000_000),
            ("1795000205", NOW),
            ("1795000205000", NOW),
            ("2026-11-18T11:10:05Z", NOW),
            ("2026-11-18T12:10:05+01:00", NOW),
        ] {
            assert_eq!(parse_time(text, NOW), Ok(nanos), "{text}");
        }
        for text in ["", "soon", "now-5", "2026-13-01T00:00:00Z"] {
            assert!(parse_time(text, NOW).is_err(), "{text}");
        }
    }

    #[test]
    fn a_range_names_the_option_that_is_wrong() {
        let read = |from, until| parse_range(("--from", from), ("--until", until), NOW);
        let range = read("now-1h", "now").unwrap();
        assert_eq!(range.seconds(), 3600.0);
        assert_eq!(range.to_string(), "2026-11-18T10:10:05Z to 2026-11-18T11:10:05Z");
        assert_eq!(range.back_by(Duration::from_secs(3600)).until_ms, range.from_ms);
        assert!(read("now", "soon").unwrap_err().message.starts_with("--until: "));
        assert!(read("now", "now-1h").unwrap_err().message.contains("is after"));
    }

    #[test]
    fn durations_have_units_or_are_seconds() {
        for (text, millis) in
            [("30", 30_000), ("500ms", 500), ("1h30m", 5_400_000), ("7d", 604_800_000), ("1.5s", 1500)]
        {
            assert_eq!(parse_duration(text), Ok(Duration::from_millis(millis)), "{text}");
        }
        for text in ["", "soon", "-5s", "+5s", "5q", "ms", "5M", "1,5s"] {
            assert!(parse_duration(text).is_err(), "{text}");
        }
    }
}
