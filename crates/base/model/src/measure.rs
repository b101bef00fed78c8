//! Formats and parses values with units, such as `1.21 s`, `3.4 MiB` and `12.3 k`.

mod column;

use std::mem::discriminant;

use crate::meaning::table::CPU_TIME;
use crate::profile_type::QuantityKind;
use crate::{ProfileType, Unit};
pub use column::Column;

/// The dimension of the values of a profile.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Measure {
    /// Time, with the number of seconds per unit.
    Time(f64),
    /// Bytes, with their number per unit.
    Bytes(f64),
    Count,
}

const SHOWN_TIMES: [(&str, f64); 6] =
    [("h", 3600.0), ("min", 60.0), ("s", 1.0), ("ms", 1e-3), ("µs", 1e-6), ("ns", 1e-9)];
const SHOWN_BYTES: [(&str, f64); 4] =
    [("TiB", 1_099_511_627_776.0), ("GiB", 1_073_741_824.0), ("MiB", 1_048_576.0), ("KiB", 1024.0)];
const SHOWN_COUNTS: [(&str, f64); 3] = [("G", 1e9), ("M", 1e6), ("k", 1e3)];
/// Counts below this value are shown exactly.
const EXACT_BELOW: f64 = 10_000.0;
/// A range with less coverage has gaps. The newest seconds of a range that ends now are always missing.
pub const MIN_COVERAGE: f64 = 0.9;
/// A smaller estimated part does not show in three digits.
pub const MIN_MEASURED: f64 = 0.999;
/// An answer says so if a larger share of its total may be in wrong functions.
pub const MAX_MISPLACED_SHARE: f64 = 0.02;

/// Units of amounts on the command line, with their dimension and size in seconds or bytes.
const WRITTEN: &[(&str, Measure, f64)] = &[
    ("ns", Measure::Time(1.0), 1e-9),
    ("us", Measure::Time(1.0), 1e-6),
    ("µs", Measure::Time(1.0), 1e-6),
    ("ms", Measure::Time(1.0), 1e-3),
    ("s", Measure::Time(1.0), 1.0),
    ("min", Measure::Time(1.0), 60.0),
    ("h", Measure::Time(1.0), 3600.0),
    ("B", Measure::BYTES, 1.0),
    ("kB", Measure::BYTES, 1e3),
    ("MB", Measure::BYTES, 1e6),
    ("GB", Measure::BYTES, 1e9),
    ("KiB", Measure::BYTES, 1024.0),
    ("MiB", Measure::BYTES, 1_048_576.0),
    ("GiB", Measure::BYTES, 1_073_741_824.0),
];

impl Measure {
    pub const BYTES: Measure = Measure::Bytes(1.0);

    /// Returns the dimension of a sample unit.
    pub fn of(unit: &str) -> Measure {
        match Unit::parse(unit) {
            Unit::Time(nanos) => Measure::Time(nanos as f64 / 1e9),
            Unit::Bytes(bytes) => Measure::Bytes(bytes as f64),
            Unit::Count => Measure::Count,
        }
    }

    /// Returns the length of the unit in seconds, if the values are times.
    pub fn unit_seconds(self) -> Option<f64> {
        if let Measure::Time(seconds) = self { Some(seconds) } else { None }
    }

    /// Returns the size of the unit in bytes, if the values are memory.
    pub fn unit_bytes(self) -> Option<f64> {
        if let Measure::Bytes(bytes) = self { Some(bytes) } else { None }
    }

    /// Formats a value with three digits and a unit. Small counts are exact.
    pub fn show(self, value: i64) -> String {
        match self {
            Measure::Count if (value as f64).abs() < EXACT_BELOW => value.to_string(),
            _ => self.show_mean(value as f64),
        }
    }

    /// Like [`Measure::show`], for a value that need not be whole.
    pub fn show_mean(self, value: f64) -> String {
        match self {
            Measure::Time(seconds) => scaled(value * seconds, &SHOWN_TIMES, "s"),
            Measure::Bytes(bytes) => scaled(value * bytes, &SHOWN_BYTES, "B"),
            Measure::Count if value.abs() < EXACT_BELOW => number(value),
            Measure::Count => scaled(value, &SHOWN_COUNTS, ""),
        }
    }

    /// Converts an amount to the unit of the profile. Returns `Err` if the dimensions differ.
    pub fn read(self, number: f64, unit: &str) -> Result<f64, String> {
        if unit.is_empty() {
            return Ok(number);
        }
        let Some((_, measure, size)) = WRITTEN.iter().find(|(name, ..)| *name == unit) else {
            return Err(format!("unknown unit {unit:?}"));
        };
        match (self, measure) {
            (Measure::Time(seconds), Measure::Time(_)) => Ok(number * size / seconds),
            (Measure::Bytes(bytes), Measure::Bytes(_)) => Ok(number * size / bytes),
            (Measure::Time(_), _) => Err(format!("the profile measures time, but {unit:?} is not a unit of time")),
            (Measure::Bytes(_), _) => Err(format!("the profile measures bytes, but {unit:?} is not a unit of bytes")),
            (Measure::Count, _) => Err(format!("the profile has counts: omit the unit {unit:?}")),
        }
    }
}

/// Whether a unit is supported on the command line.
pub fn is_written(unit: &str) -> bool {
    WRITTEN.iter().any(|(name, ..)| *name == unit)
}

/// Formats a value with the largest unit that is not larger than the value. If there is none, uses `plain` or the
/// smallest unit.
fn scaled(value: f64, units: &[(&str, f64)], plain: &str) -> String {
    if value == 0.0 {
        return format!("0 {plain}").trim_end().to_owned();
    }
    // Includes rounding to three digits, so that 999.9996 ms is shown as 1.00 s.
    let size = value.abs() * 1.0005;
    let smallest_is_below_one = units.last().is_some_and(|(_, s)| *s < 1.0);
    match units.iter().find(|(_, s)| size >= *s) {
        Some((unit, s)) => format!("{} {unit}", three_digits(value / s)),
        None if smallest_is_below_one => match units.last() {
            Some((unit, s)) => format!("{} {unit}", three_digits(value / s)),
            None => three_digits(value),
        },
        None => format!("{value:.0} {plain}").trim_end().to_owned(),
    }
}

/// Formats a number with three significant digits, and at most six decimals.
pub fn number(value: f64) -> String {
    match value.abs() * 1.0005 {
        ..0.000_000_5 => "0".to_owned(),
        size if size >= 1.0 => three_digits(value),
        size => format!("{value:.*}", (2.0 - size.log10().floor()).min(6.0) as usize),
    }
}

fn three_digits(value: f64) -> String {
    let digits = match value.abs() {
        v if v >= 99.95 => 0,
        v if v >= 9.995 => 1,
        _ => 2,
    };
    format!("{value:.digits$}")
}

/// Returns `part` in percent of `whole`, or 0 if `whole` is 0.
pub fn percent(part: i64, whole: i64) -> f64 {
    if whole == 0 { 0.0 } else { part as f64 * 100.0 / whole as f64 }
}

/// The unit of a rate or a level.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Gauge {
    Level(Measure),
    Rate(Measure),
    /// The rate of processor time, with the number of seconds per unit.
    Cores(f64),
}

impl Gauge {
    pub fn of(profile_type: &ProfileType, is_rate: bool) -> Gauge {
        match Measure::of(&profile_type.sample_unit) {
            measure if !is_rate => Gauge::Level(measure),
            Measure::Time(seconds) if CPU_TIME.includes(profile_type) => Gauge::Cores(seconds),
            measure => Gauge::Rate(measure),
        }
    }

    pub fn of_type(profile_type: &ProfileType) -> Gauge {
        Gauge::of(profile_type, QuantityKind::of(profile_type) == QuantityKind::Rate)
    }

    /// Whether values of both can be added after a change of their scale.
    pub fn has_dimension_of(self, other: Gauge) -> bool {
        match (self, other) {
            (Gauge::Cores(_), Gauge::Cores(_)) => true,
            (Gauge::Level(a), Gauge::Level(b)) | (Gauge::Rate(a), Gauge::Rate(b)) => {
                discriminant(&a) == discriminant(&b)
            }
            _ => false,
        }
    }

    /// Formats a level, or an amount for each second. Seconds for each second are a mean number of cores or threads.
    /// Less than one thread is given as its time in a minute.
    pub fn show(self, value: f64) -> String {
        match self {
            Gauge::Level(measure) => measure.show_mean(value),
            Gauge::Rate(Measure::Time(seconds)) if (value * seconds).abs() < 1.0 => {
                format!("{} a minute", Measure::Time(seconds).show_mean(value * 60.0))
            }
            Gauge::Rate(Measure::Time(seconds)) => format!("{} threads", number(value * seconds)),
            Gauge::Rate(measure) => format!("{}/s", measure.show_mean(value)),
            Gauge::Cores(seconds) => format!("{} cores", number(value * seconds)),
        }
    }
}

/// Formats a mean number of instances.
pub fn instances(mean: f64) -> String {
    let count = (mean * 10.0).round() / 10.0;
    format!("{count} {}", if count == 1.0 { "instance" } else { "instances" })
}

/// Returns a clause with the coverage of a range that has gaps, and nothing otherwise.
pub fn gaps(coverage: f64) -> String {
    match coverage * 100.0 {
        _ if coverage >= MIN_COVERAGE => String::new(),
        percent if percent < 1.0 => ", data for less than 1% of the range".to_owned(),
        percent => format!(", data for {percent:.0}% of the range"),
    }
}

/// Returns a clause with the measured part of an estimate, and nothing if all of it was measured.
pub fn estimate(measured_share: f64, show_measured: impl FnOnce() -> String) -> String {
    if is_estimate(measured_share) { format!(", estimated from {} measured", show_measured()) } else { String::new() }
}

/// Returns whether a value of which this share was measured must be marked as an estimate.
pub fn is_estimate(measured_share: f64) -> bool {
    measured_share < MIN_MEASURED
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_have_three_digits_and_the_largest_unit_that_fits() {
        let nanos = Measure::of("nanoseconds");
        for (value, shown) in [
            (0, "0 s"),
            (1, "1.00 ns"),
            (999, "999 ns"),
            (1_234, "1.23 µs"),
            (40_000_000, "40.0 ms"),
            (999_999_999, "1.00 s"),
            (90_000_000_000, "1.50 min"),
            (7_200_000_000_000, "2.00 h"),
            (-40_000_000, "-40.0 ms"),
        ] {
            assert_eq!(nanos.show(value), shown, "{value}");
        }
        assert_eq!(Measure::of("seconds").show(2), "2.00 s");
        for (value, shown) in
            [(0, "0 B"), (512, "512 B"), (1536, "1.50 KiB"), (5 << 20, "5.00 MiB"), (3 << 40, "3.00 TiB")]
        {
            assert_eq!(Measure::of("bytes").show(value), shown, "{value}");
        }
        for (value, shown) in [(0, "0"), (9_999, "9999"), (12_345, "12.3 k"), (5_000_000, "5.00 M")] {
            assert_eq!(Measure::of("count").show(value), shown, "{value}");
        }
    }

    #[test]
    fn each_unit_of_pprof_is_time_bytes_or_a_count() {
        for (unit, shown) in [
            ("ns", "3.00 ns"),
            ("us", "3.00 µs"),
            ("Microseconds", "3.00 µs"),
            ("ms", "3.00 ms"),
            ("sec", "3.00 s"),
            ("minutes", "3.00 min"),
            ("hours", "3.00 h"),
            ("byte", "3 B"),
            ("kB", "3.00 KiB"),
            ("megabytes", "3.00 MiB"),
            ("GB", "3.00 GiB"),
            ("cycles", "3"),
        ] {
            assert_eq!(Measure::of(unit).show(3), shown, "{unit}");
        }
        assert_eq!(Measure::of("kilobytes").read(2.0, "MiB"), Ok(2048.0));
    }

    #[test]
    fn an_amount_is_read_in_the_unit_of_the_profile() {
        assert_eq!(Measure::of("nanoseconds").read(5.0, "ms"), Ok(5e6));
        assert_eq!(Measure::of("bytes").read(2.0, "KiB"), Ok(2048.0));
        assert_eq!(Measure::of("count").read(7.0, ""), Ok(7.0));
        assert!(Measure::of("bytes").read(1.0, "ms").unwrap_err().contains("bytes"));
        assert!(Measure::of("count").read(1.0, "s").is_err());
        assert!(Measure::of("nanoseconds").read(1.0, "parsecs").is_err());
    }

    #[test]
    fn nothing_is_no_percent_of_nothing() {
        assert_eq!(percent(0, 0), 0.0);
        assert_eq!(percent(1, 4), 25.0);
    }

    #[test]
    fn only_processor_time_is_shown_as_cores() {
        for (id, is_rate, value, shown) in [
            ("process_cpu:cpu:nanoseconds:cpu:nanoseconds", true, 1e9, "1.00 cores"),
            ("process_cpu:cpu:microseconds:cpu:microseconds", true, 1234.0, "0.00123 cores"),
            ("process_cpu:wall:microseconds:cpu:nanoseconds", true, 1e6, "1.00 threads"),
            ("off_cpu:cpu:nanoseconds:cpu:nanoseconds", true, 5e8, "30.0 s a minute"),
            ("memory:alloc_space:kilobytes:space:bytes", true, 2048.0, "2.00 MiB/s"),
            ("mutex:contentions:count:contentions:count", true, 0.25, "0.250/s"),
            ("memory:inuse_space:bytes:space:bytes", false, 1_048_576_000.0, "1000 MiB"),
            ("goroutine:goroutine:count:goroutine:count", false, 12.5, "12.5"),
        ] {
            assert_eq!(Gauge::of(&ProfileType::parse(id).unwrap(), is_rate).show(value), shown, "{id}");
        }
    }
}
