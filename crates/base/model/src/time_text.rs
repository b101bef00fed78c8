//! Parses times and durations in URLs, on the command line and in uploads.

use std::fmt;
use std::time::Duration;

use chrono::{DateTime, NaiveDate, SecondsFormat};

use crate::time::{DAY_NANOS, SECOND_NANOS};
use crate::{Fault, Kind};

/// Numbers from here on are milliseconds, microseconds and nanoseconds since the epoch. As seconds, the first is in the year
/// 5138; as milliseconds it is in 1973.
const FIRST_MILLIS: i64 = 100_000_000_000;
const FIRST_MICROS: i64 = FIRST_MILLIS * 1000;
const FIRST_NANOS: i64 = FIRST_MICROS * 1000;
/// Smaller numbers have at most eight digits. They are a year, a time of day, a short date or a duration without its unit,
/// and not a time before March 1973.
const FIRST_SECONDS: i64 = 100_000_000;
/// Seconds have ten digits from September 2001 on, and milliseconds thirteen.
const FIRST_USUAL_NANOS: i64 = 1_000_000_000 * SECOND_NANOS;
const YEAR_NANOS: i64 = 365 * DAY_NANOS;
/// Dates without signs, each with the number of its digits.
const DATE_LAYOUTS: [(&str, usize); 6] =
    [("%Y%m%d", 8), ("%d%m%Y", 8), ("%m%d%Y", 8), ("%y%m%d", 6), ("%d%m%y", 6), ("%m%d%y", 6)];
/// Blanks, `_` and `,` separate units and group digits.
const SEPARATORS: [char; 3] = [' ', '_', ','];

/// The forms that [`parse`] reads, for error messages and help texts.
pub const FORMS: &str = "now, now-1h30m, 1d (a day ago), yesterday, 2026-02-28T10:00:00Z, 2026-02-28, or seconds, \
                         milliseconds, microseconds or nanoseconds since the epoch";

/// Formats milliseconds since the epoch in UTC, in a form that [`parse`] reads back.
pub fn rfc3339(ms: i64) -> String {
    let time = DateTime::from_timestamp_millis(ms);
    time.map_or_else(|| ms.to_string(), |time| time.to_rfc3339_opts(SecondsFormat::AutoSi, true))
}

/// Reads a time, in nanoseconds since the epoch. `None`: the text is not a time.
///
/// | form | meaning |
/// |---|---|
/// | a number, also with a fraction | since the epoch, in the unit that its magnitude suggests |
/// | eight digits that make a date | `yyyymmdd`, midnight in UTC |
/// | `2026-02-28T10:00:00.5+01:00` | RFC 3339; seconds, time and zone may be missing, the zone is then UTC |
/// | `now`, `today`, `yesterday`, `tomorrow` | the last three mean midnight in UTC; an offset may follow: `now-1h` |
/// | `-1h`, `+5m` | an offset from now |
/// | `1d`, `2 days ago` | that long ago |
///
/// Offsets have the units `ns us ms s m h d w M y` and their names. A month has 30 days and a year 365. A `+` may have become a
/// blank, as it does in URLs that were not escaped.
///
/// A text that probably means something else is refused: `now-1,5h`, `1H30M`, `90`, `2027`, `202701081940`.
pub fn parse(text: &str, now_nanos: i64) -> Option<i64> {
    let text = text.trim();
    date_and_time(text).or_else(|| relative(text, now_nanos)).or_else(|| since_epoch(text, now_nanos))
}

/// Reads the time in a parameter of this name. A single digit is a second, because scripts write `from=1` for all times.
///
/// # Errors
/// `Invalid` with the parameter, its value and the forms that are understood.
pub fn parse_parameter(name: impl fmt::Display, text: &str, now_nanos: i64) -> Result<i64, Fault> {
    if let [digit @ b'0'..=b'9'] = text.as_bytes() {
        return Ok(i64::from(digit - b'0') * SECOND_NANOS);
    }
    parse(text, now_nanos)
        .ok_or_else(|| Fault::new(Kind::Invalid, format!("{name}: {:?} is not a time: write {FORMS}", clipped(text))))
}

/// Returns the milliseconds of a time since the epoch, whose magnitude tells its unit. Clients of the API should send
/// milliseconds, but `date` and most programming languages have seconds. Times up to the epoch are returned unchanged.
pub fn millis(time: i64) -> i64 {
    match time {
        1..FIRST_MILLIS => time * 1_000,
        FIRST_MICROS..FIRST_NANOS => time / 1_000,
        FIRST_NANOS.. => time / 1_000_000,
        _ => time,
    }
}

/// Reads a duration such as `500ms`, `30s`, `1h 30m` or `1.5d`, with the units of [`parse`]. The longest is 584 years.
pub fn parse_duration(text: &str) -> Option<Duration> {
    let text = joined_terms(text)?;
    if text.is_empty() || text.starts_with('+') || text.contains('-') {
        return None;
    }
    Some(Duration::from_nanos(offset(&text)?.try_into().ok()?))
}

/// Like [`parse_duration`], for settings and offsets, in which `1M` is more likely a mistyped minute than a month.
pub fn parse_duration_without_months(text: &str) -> Option<Duration> {
    if text.contains('M') { None } else { parse_duration(text) }
}

fn clipped(text: &str) -> &str {
    const MAX_SHOWN_BYTES: usize = 64;
    let end = (0..=MAX_SHOWN_BYTES.min(text.len())).rev().find(|end| text.is_char_boundary(*end));
    text.get(..end.unwrap_or(0)).unwrap_or_default()
}

/// Removes the separators of an offset. `None`: one of them may be a decimal sign, as in `1,5h`, `,5h` or `1 5h`.
fn joined_terms(text: &str) -> Option<String> {
    let is_number = |c: char| c.is_ascii_digit() || c == '.';
    for (at, separator) in text.match_indices(SEPARATORS) {
        let before = text[..at].trim_end_matches(SEPARATORS);
        let after = &text[at + 1..];
        let is_in_number = before.ends_with(is_number) || separator == "," && !before.ends_with(char::is_alphabetic);
        let groups_thousands = separator == "_" && has_three_digits(after);
        if is_in_number && after.starts_with(is_number) && !groups_thousands {
            return None;
        }
    }
    Some(text.replace(SEPARATORS, ""))
}

/// Whether a text begins with exactly three digits.
fn has_three_digits(text: &str) -> bool {
    text.bytes().take_while(u8::is_ascii_digit).count() == 3
}

fn since_epoch(text: &str, now_nanos: i64) -> Option<i64> {
    let digits = text.replace(SEPARATORS, "");
    let number = Decimal::parse(&digits)?;
    if digits.len() == 8 && digits.bytes().all(|b| b.is_ascii_digit()) {
        let date = (number.whole / 10_000, number.whole / 100 % 100, number.whole % 100);
        return if date.0 > 1900 { days_of(date)?.checked_mul(DAY_NANOS) } else { None };
    }
    // Without its comma, `1795000205,25` would be in 1975.
    if !text.split([' ', ',']).skip(1).all(has_three_digits) {
        return None;
    }
    let unit = match number.whole {
        0 if number.fraction == 0 => return Some(0),
        ..FIRST_SECONDS => return None,
        FIRST_SECONDS..FIRST_MILLIS => SECOND_NANOS,
        FIRST_MILLIS..FIRST_MICROS => 1_000_000,
        FIRST_MICROS..FIRST_NANOS => 1_000,
        _ => 1,
    };
    let nanos = i64::try_from(number.times(unit)).ok()?;
    let is_usual = (FIRST_USUAL_NANOS..now_nanos.saturating_add(YEAR_NANOS)).contains(&nanos);
    (is_usual || !spells_recent_time(&digits, now_nanos)).then_some(nanos)
}

/// Whether digits are a date within five years of now, followed by an hour, and perhaps by minutes and seconds.
fn spells_recent_time(digits: &str, now_nanos: i64) -> bool {
    let today = DateTime::from_timestamp_nanos(now_nanos).date_naive();
    let is_recent = |date: NaiveDate| (date - today).num_days().abs() <= 5 * 365;
    DATE_LAYOUTS.iter().any(|(layout, length)| {
        let Some((date, time)) = digits.split_at_checked(*length) else { return false };
        let mut parts = time.as_bytes().chunks(2).zip([&b"23"[..], b"59", b"59"]);
        let is_time = parts.all(|(part, largest)| part.len() == 2 && part <= largest);
        is_time && NaiveDate::parse_from_str(date, layout).is_ok_and(is_recent)
    })
}

/// An optional word such as `now`, followed by an offset.
fn relative(text: &str, now_nanos: i64) -> Option<i64> {
    let text = joined_terms(text)?;
    let today = now_nanos.div_euclid(DAY_NANOS).checked_mul(DAY_NANOS)?;
    let letters = text.bytes().take_while(u8::is_ascii_alphabetic).count();
    let (word, rest) = text.split_at(letters);
    let base = match word.to_ascii_lowercase().as_str() {
        "now" => now_nanos,
        "today" => today,
        "yesterday" => today.checked_sub(DAY_NANOS)?,
        "tomorrow" => today.checked_add(DAY_NANOS)?,
        "" => {
            let (rest, is_ago) = match rest.strip_suffix("ago") {
                Some(rest) => (rest, true),
                None => (rest, false),
            };
            let has_sign = rest.starts_with(['-', '+']);
            if rest.is_empty() || is_ago && has_sign {
                return None;
            }
            let offset = i64::try_from(offset(rest)?).ok()?;
            return if has_sign { now_nanos.checked_add(offset) } else { now_nanos.checked_sub(offset) };
        }
        _ => return None,
    };
    base.checked_add(offset(rest)?.try_into().ok()?)
}

/// `-1h`, `+5m`, `-1d12h`: a sign holds until the next one. `M` is refused where it probably means minutes: beside hours
/// or seconds, as in `1H30M`, and for more than a year, as in `30M`.
fn offset(mut text: &str) -> Option<i128> {
    let mut sign = 1;
    let mut sum = 0i128;
    let mut has_months = false;
    let mut has_part_of_day = false;
    while !text.is_empty() {
        if let Some(rest) = text.strip_prefix('-') {
            sign = -1;
            text = rest;
        } else if let Some(rest) = text.strip_prefix('+') {
            sign = 1;
            text = rest;
        }
        let digits = text.bytes().take_while(|b| b.is_ascii_digit() || *b == b'.').count();
        let (number, rest) = text.split_at(digits);
        let (unit, rest) = rest.split_at(rest.find(|c: char| !c.is_alphabetic()).unwrap_or(rest.len()));
        let unit_nanos = unit_nanos(unit)?;
        has_months |= unit == "M";
        has_part_of_day |= unit_nanos < DAY_NANOS;
        let step = Decimal::parse(number)?.times(unit_nanos);
        if unit == "M" && step > YEAR_NANOS.into() {
            return None;
        }
        sum = sum.checked_add(sign * step)?;
        text = rest;
    }
    if has_months && has_part_of_day { None } else { Some(sum) }
}

fn unit_nanos(unit: &str) -> Option<i64> {
    // Only `M` and `m` differ by their case.
    if unit == "M" {
        return Some(30 * DAY_NANOS);
    }
    Some(match unit.to_ascii_lowercase().as_str() {
        "ns" | "nanosecond" | "nanoseconds" => 1,
        "us" | "µs" | "μs" | "microsecond" | "microseconds" => 1_000,
        "ms" | "millisecond" | "milliseconds" => SECOND_NANOS / 1000,
        "s" | "sec" | "secs" | "second" | "seconds" => SECOND_NANOS,
        "m" | "min" | "mins" | "minute" | "minutes" => 60 * SECOND_NANOS,
        "h" | "hr" | "hrs" | "hour" | "hours" => 3600 * SECOND_NANOS,
        "d" | "day" | "days" => DAY_NANOS,
        "w" | "week" | "weeks" => 7 * DAY_NANOS,
        "mon" | "month" | "months" => 30 * DAY_NANOS,
        "y" | "year" | "years" => 365 * DAY_NANOS,
        _ => return None,
    })
}

/// A number from 0 up.
#[derive(Debug, Clone, Copy)]
struct Decimal {
    whole: i64,
    /// In units of one [`Decimal::PARTS`]th.
    fraction: i64,
}

impl Decimal {
    const PARTS: i64 = SECOND_NANOS * SECOND_NANOS;

    fn parse(text: &str) -> Option<Decimal> {
        if text.contains(['e', 'E']) {
            return Decimal::parse_exponent(text);
        }
        let (whole, fraction) = text.split_once('.').unwrap_or((text, ""));
        if (whole.is_empty() && fraction.is_empty())
            || !whole.bytes().chain(fraction.bytes()).all(|b| b.is_ascii_digit())
        {
            return None;
        }
        let digits = fraction.get(..18).unwrap_or(fraction);
        Some(Decimal { whole: format!("0{whole}").parse().ok()?, fraction: format!("{digits:0<18}").parse().ok()? })
    }

    /// `1.795000205e+09`, as Go prints numbers with a fraction.
    fn parse_exponent(text: &str) -> Option<Decimal> {
        let is_number = |b: u8| b.is_ascii_digit() || matches!(b, b'.' | b'e' | b'E' | b'+' | b'-');
        let value: f64 = text.bytes().all(is_number).then(|| text.parse().ok()).flatten()?;
        let fits = (0.0..9e18).contains(&value);
        fits.then(|| Decimal { whole: value.trunc() as i64, fraction: (value.fract() * 1e9) as i64 * SECOND_NANOS })
    }

    /// Rounds to a whole number.
    fn times(self, unit: i64) -> i128 {
        let unit = i128::from(unit);
        let parts = i128::from(Decimal::PARTS);
        i128::from(self.whole) * unit + (i128::from(self.fraction) * unit + parts / 2) / parts
    }
}

/// RFC 3339 and the forms of ISO 8601 next to it: without seconds, without a zone, without a time, without signs between.
fn date_and_time(text: &str) -> Option<i64> {
    let mut rest = text.as_bytes();
    let year = digits(&mut rest, 4)?;
    let has_signs = skip(&mut rest, b"-");
    let month = digits(&mut rest, 2)?;
    if skip(&mut rest, b"-") != has_signs {
        return None;
    }
    let date = days_of((year, month, digits(&mut rest, 2)?))?.checked_mul(DAY_NANOS)?;
    if rest.is_empty() {
        // Eight digits alone may be something else.
        return has_signs.then_some(date);
    }
    if !skip(&mut rest, b"Tt ") {
        return None;
    }
    let hour = digits(&mut rest, 2)?;
    let has_colons = skip(&mut rest, b":");
    let minute = digits(&mut rest, 2)?;
    let mut second = 0;
    let mut nanos = 0;
    let has_seconds = if has_colons { skip(&mut rest, b":") } else { rest.first().is_some_and(u8::is_ascii_digit) };
    if has_seconds {
        second = digits(&mut rest, 2)?;
        if skip(&mut rest, b".,") {
            let length = rest.iter().take_while(|b| b.is_ascii_digit()).count();
            let fraction = std::str::from_utf8(rest.get(..length)?).ok()?;
            nanos = Decimal::parse(&format!("0.{fraction}")).filter(|_| length > 0)?.fraction / SECOND_NANOS;
            rest = rest.get(length..)?;
        }
    }
    // A leap second is the first one of the next minute.
    if hour > 24 || minute > 59 || second > 60 || hour == 24 && (minute, second, nanos) != (0, 0, 0) {
        return None;
    }
    let time = (hour * 3600 + minute * 60 + second) * SECOND_NANOS + nanos;
    date.checked_add(time)?.checked_sub(zone(rest)?)
}

/// The offset of a time zone from UTC, in nanoseconds.
fn zone(text: &[u8]) -> Option<i64> {
    let name = text.trim_ascii();
    if [&b""[..], b"Z", b"UTC", b"GMT"].iter().any(|utc| name.eq_ignore_ascii_case(utc)) {
        return Some(0);
    }
    // In `2026-02-28 10:00:00 -0500`, a blank stands before the sign; in a URL, one may stand instead of a `+`.
    let (sign, mut rest) = match name {
        [b'-', rest @ ..] => (-1, rest),
        [b'+', rest @ ..] => (1, rest),
        rest if text.first() == Some(&b' ') => (1, rest),
        _ => return None,
    };
    let hours = digits(&mut rest, 2)?;
    skip(&mut rest, b":");
    let minutes = if rest.is_empty() { 0 } else { digits(&mut rest, 2)? };
    (rest.is_empty() && hours < 24 && minutes < 60).then_some(sign * (hours * 3600 + minutes * 60) * SECOND_NANOS)
}

/// Takes exactly so many digits.
fn digits(rest: &mut &[u8], count: usize) -> Option<i64> {
    let (taken, behind) = rest.split_at_checked(count)?;
    let digit = |sum: i64, b: &u8| b.is_ascii_digit().then(|| sum * 10 + i64::from(b - b'0'));
    let number = taken.iter().try_fold(0, digit)?;
    *rest = behind;
    Some(number)
}

/// Takes one of some signs, if it comes next.
fn skip(rest: &mut &[u8], signs: &[u8]) -> bool {
    match rest.split_first() {
        Some((first, behind)) if signs.contains(first) => {
            *rest = behind;
            true
        }
        _ => false,
    }
}

/// Days since 1970-01-01 of a date in the Gregorian calendar, or `None` if the date does not exist.
fn days_of((year, month, day): (i64, i64, i64)) -> Option<i64> {
    let date = NaiveDate::from_ymd_opt(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?)?;
    Some((date - DateTime::UNIX_EPOCH.date_naive()).num_days())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::time::HOUR_NANOS;

    /// 2026-11-18T11:10:05Z.
    const NOW: i64 = 1_795_000_205 * SECOND_NANOS;
    /// Midnight before [`NOW`].
    const TODAY: i64 = 1_794_960_000 * SECOND_NANOS;

    #[test]
    fn the_magnitude_of_a_number_tells_its_unit() {
        for (text, nanos) in [
            ("1795000205", NOW),
            ("1795000205000", NOW),
            ("1795000205000005", NOW + 5_000),
            ("1795000205000000005", NOW + 5),
            ("1795000205.25", NOW + SECOND_NANOS / 4),
            ("1795000205123.5", NOW + 123_500_000),
            ("1.795000205e+09", NOW),
            ("946684800", 946_684_800 * SECOND_NANOS),
            ("946684800000", 946_684_800 * SECOND_NANOS),
            ("20261118", TODAY),
            ("2026_11_18", TODAY),
            ("1,795,000,205", NOW),
            ("17_950_002_05", NOW),
            ("0", 0),
        ] {
            assert_eq!(parse(text, 7), Some(nanos), "{text}");
        }
    }

    #[test]
    fn a_separator_that_may_be_a_decimal_sign_is_refused() {
        for offset in
            ["1,5h", "1, 5h", "1 ,5h", "1 5h", "1_5h", "1,500s", ",5h", "1h 1,5m", "1.,5h", "1'5h", "1\u{a0}5h"]
        {
            assert_eq!(parse_duration(offset), None, "{offset}");
            for text in [format!("now-{offset}"), format!("-{offset}"), format!("{offset} ago"), offset.to_owned()] {
                assert_eq!(parse(&text, NOW), None, "{text}");
            }
        }
        for text in ["1795000205,25", "1795000205 25"] {
            assert_eq!(parse(text, NOW), None, "{text}");
        }
        for text in ["now - 1h, 30m", "now-1h,30m", "now-1h_30m", "now-5_400s", "1 hour 30 minutes ago"] {
            assert_eq!(parse(text, NOW), Some(NOW - 90 * 60 * SECOND_NANOS), "{text}");
        }
    }

    #[test]
    fn digits_that_are_meant_as_a_date_or_a_duration_are_refused() {
        let now = DateTime::from_timestamp_nanos(NOW);
        for date in ["%Y%m%d", "%y%m%d", "%Y_%m_%d_", "%Y %m %d "] {
            for time in ["%H", "%H%M", "%H%M%S", "%H%M%S%3f", ".%H%M"] {
                let text = now.format(&format!("{date}{time}")).to_string();
                assert_eq!(parse(&text, NOW), None, "{text}");
            }
        }
        for layout in
            ["%Y", "%Y%m", "%y%m%d", "%H%M", "%H%M%S", "%d%m%Y", "%m%d%Y", "%d%m%Y%H%M", "%m%d%y%H%M%S", "%d.%m"]
        {
            let text = now.format(layout).to_string();
            assert_eq!(parse(&text, NOW), None, "{text}");
        }
        for text in ["7", "90", "3600", "1.5", "20260231", "99999999"] {
            assert_eq!(parse(text, NOW), None, "{text}");
        }
        assert_eq!(parse_parameter("from", "1", NOW).unwrap(), SECOND_NANOS);
        assert!(parse_parameter("from", "90", NOW).is_err());
    }

    #[test]
    fn seconds_that_look_like_a_date_are_read_in_their_own_time_and_later() {
        for seconds in [1_701_271_940, 2_030_010_819, 2_034_030_819] {
            for now in [seconds - 86_400, seconds, seconds + 3 * 365 * 86_400] {
                assert_eq!(
                    parse(&seconds.to_string(), now * SECOND_NANOS),
                    Some(seconds * SECOND_NANOS),
                    "{seconds} at {now}"
                );
            }
        }
        assert_eq!(parse("2000000000", NOW), Some(2_000_000_000 * SECOND_NANOS));
        assert_eq!(parse("631152000000", NOW), Some(631_152_000 * SECOND_NANOS));
    }

    #[test]
    fn a_capital_m_beside_hours_or_seconds_is_no_month() {
        for text in ["1H30M", "1h5M", "5M15S", "30M", "15M"] {
            assert_eq!((parse(&format!("now-{text}"), NOW), parse_duration(text)), (None, None), "{text}");
        }
        assert_eq!(parse("now-1M2d", NOW), Some(NOW - 32 * DAY_NANOS));
    }

    #[test]
    fn integers_are_told_by_their_magnitude_too() {
        for time in [1_795_000_205, 1_795_000_205_000, 1_795_000_205_000_000, NOW] {
            assert_eq!(millis(time), 1_795_000_205_000);
        }
        assert_eq!([-5, 0, i64::MAX].map(millis), [-5, 0, i64::MAX / 1_000_000]);
    }

    #[test]
    fn offsets_are_taken_from_now_or_from_a_midnight() {
        for (text, nanos) in [
            ("now", NOW),
            ("now-1h", NOW - HOUR_NANOS),
            ("now + 5m", NOW + 300 * SECOND_NANOS),
            ("now 5m", NOW + 300 * SECOND_NANOS),
            ("now-1d12h", NOW - 36 * HOUR_NANOS),
            ("now-1.5h", NOW - 90 * 60 * SECOND_NANOS),
            ("now-1M", NOW - 30 * DAY_NANOS),
            ("now-500ms", NOW - SECOND_NANOS / 2),
            ("-2min", NOW - 120 * SECOND_NANOS),
            ("-1h", NOW - HOUR_NANOS),
            ("+1h", NOW + HOUR_NANOS),
            ("1d", NOW - DAY_NANOS),
            ("1h30m", NOW - 90 * 60 * SECOND_NANOS),
            ("2 days ago", NOW - 2 * DAY_NANOS),
            ("today", TODAY),
            ("Yesterday", TODAY - DAY_NANOS),
            ("yesterday+9h", TODAY - DAY_NANOS + 9 * HOUR_NANOS),
            ("tomorrow", TODAY + DAY_NANOS),
        ] {
            assert_eq!(parse(text, NOW), Some(nanos), "{text}");
        }
    }

    #[test]
    fn time_and_zone_are_optional() {
        for (text, nanos) in [
            ("2026-11-18T11:10:05Z", NOW),
            ("2026-11-18t11:10:05z", NOW),
            ("2026-11-18T11:10:05", NOW),
            ("2026-11-18 11:10:05", NOW),
            ("2026-11-18T11:10:05.25Z", NOW + SECOND_NANOS / 4),
            ("2026-11-18T11:10:05.123456789123Z", NOW + 123_456_789),
            ("2026-11-18T11:10Z", NOW - 5 * SECOND_NANOS),
            ("2026-11-18T11:10", NOW - 5 * SECOND_NANOS),
            ("2026-11-18T12:10:05+01:00", NOW),
            ("2026-11-18T12:10:05 01:00", NOW),
            ("2026-11-18 06:10:05 -0500", NOW),
            ("2026-11-18 11:10:05+00", NOW),
            ("2026-11-18 11:10:05 UTC", NOW),
            ("20261118T111005Z", NOW),
            ("2026-11-18", TODAY),
            ("2026-11-18T24:00", TODAY + DAY_NANOS),
            ("1969-12-31T23:59:59Z", -SECOND_NANOS),
            ("2024-02-29", 1_709_164_800 * SECOND_NANOS),
        ] {
            assert_eq!(parse(text, 7), Some(nanos), "{text}");
        }
    }

    #[test]
    fn invalid_times_are_refused_with_the_name_of_the_parameter() {
        for text in [
            "",
            " ",
            "soon",
            "ago",
            "now-",
            "now-5",
            "now-1q",
            "-",
            "-5",
            "now-99999999999y",
            "99999999999999999999",
            "né",
            "1.2.3",
            "0x10",
            "inf",
            "1e99",
            "2026-13-01",
            "2026-02-29",
            "2026-1118",
            "2026-11-18T25:00",
            "2026-11-18T11",
            "2026-11-18T11:10:05+",
            "2026-11-18T11:10:05 CET",
            "18/11/2026",
        ] {
            assert_eq!(parse(text, NOW), None, "{text}");
        }
        let fault = parse_parameter("until", "soon", NOW).unwrap_err();
        assert_eq!(fault.kind, Kind::Invalid);
        assert!(fault.message.starts_with("until: \"soon\" is not a time: write now"), "{fault}");
    }

    #[test]
    fn durations_have_units() {
        for (text, micros) in [("1h 30m", 5_400_000_000), ("0.5s", 500_000), (".5s", 500_000), ("3µs", 3)] {
            assert_eq!(parse_duration(text), Some(Duration::from_micros(micros)), "{text}");
        }
        assert_eq!(parse_duration("0.3333333333333333h"), Some(Duration::from_secs(1200)));
        assert_eq!(parse_duration("500y"), Some(Duration::from_secs(500 * 365 * 86_400)));
        for text in ["", "-5s", "+5s", "5", "ms", ".s", "1h-5m", "now", "1,5h", "1 5h", "1, 5h", "600y"] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }

    proptest! {
        #[test]
        fn no_text_panics(text in "([0-9]{0,9}[-+:.TZ eE_]{0,2}|now|ago|d|M|\\PC){0,8}", now in any::<i64>()) {
            let _ = (parse(&text, now), parse_duration(&text), parse_parameter("from", &text, now).is_ok());
        }

        #[test]
        fn a_date_comes_back(seconds in -60_000_000_000i64..250_000_000_000) {
            let text = DateTime::from_timestamp(seconds, 0).unwrap().format("%Y-%m-%dT%H:%M:%SZ").to_string();
            prop_assert_eq!(parse(&text, 0), seconds.checked_mul(SECOND_NANOS), "{}", text);
        }
    }
}
