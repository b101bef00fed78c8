//! Converts the JSON form of `google.protobuf.Timestamp`, an RFC 3339 time in UTC.

use chrono::{DateTime, SecondsFormat, Utc};
use flamestore_model::time::SECOND_NANOS;

/// Parses a time such as `2026-08-21T10:00:00Z`, with an optional fraction or offset. Returns `None` if it is invalid.
pub(super) fn parse(text: &str) -> Option<(i64, u32)> {
    let time = DateTime::parse_from_rfc3339(text).ok()?;
    // chrono counts a leap second in the nanoseconds. Here it is the first second of the next minute.
    let nanos = time.timestamp_subsec_nanos();
    Some((time.timestamp() + i64::from(nanos / SECOND_NANOS as u32), nanos % SECOND_NANOS as u32))
}

/// Appends a time. Fractions have 3, 6 or 9 digits, or none.
pub(super) fn print(seconds: i64, nanos: u32, out: &mut Vec<u8>) {
    // Valid protobuf times are far within these limits.
    let seconds = seconds.clamp(DateTime::<Utc>::MIN_UTC.timestamp(), DateTime::<Utc>::MAX_UTC.timestamp());
    let time = DateTime::from_timestamp(seconds, nanos.min(SECOND_NANOS as u32 - 1)).unwrap_or_default();
    out.extend_from_slice(time.to_rfc3339_opts(SecondsFormat::AutoSi, true).as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parsing_reverses_printing() {
        for text in ["1970-01-01T00:00:00Z", "2026-02-28T23:59:59.120Z", "1969-12-31T23:59:59Z", "2024-02-29T00:00:00Z"]
        {
            let (seconds, nanos) = parse(text).unwrap();
            let mut out = Vec::new();
            print(seconds, nanos, &mut out);
            assert_eq!(String::from_utf8(out).unwrap(), text);
        }
        assert_eq!(parse("2001-09-09T03:46:40+02:00"), Some((1_000_000_000, 0)));
        assert_eq!(parse("2001-09-09"), None);
        assert_eq!(parse("2016-12-31T23:59:60.5Z"), parse("2017-01-01T00:00:00.5Z"));
    }
}
