//! The units of profile values.

use crate::time::{DAY_NANOS, HOUR_NANOS, MINUTE_NANOS, SECOND_NANOS};

/// The meaning of the value 1 in a profile.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// So many nanoseconds.
    Time(i64),
    /// So many bytes.
    Bytes(i64),
    Count,
}

/// Each unit with its aliases, which spaces separate.
pub const UNITS: [(&str, Unit); 13] = [
    ("ns nanosecond", Unit::Time(1)),
    // The micro sign, and the Greek letter.
    ("us \u{b5}s \u{3bc}s microsecond", Unit::Time(1_000)),
    ("ms millisecond", Unit::Time(1_000_000)),
    ("s sec second", Unit::Time(SECOND_NANOS)),
    ("min minute", Unit::Time(MINUTE_NANOS)),
    ("hr hour", Unit::Time(HOUR_NANOS)),
    ("day", Unit::Time(DAY_NANOS)),
    ("b byte", Unit::Bytes(1)),
    ("kb kib kbyte kilobyte", Unit::Bytes(1 << 10)),
    ("mb mib mbyte megabyte", Unit::Bytes(1 << 20)),
    ("gb gib gbyte gigabyte", Unit::Bytes(1 << 30)),
    ("tb tib tbyte terabyte", Unit::Bytes(1 << 40)),
    ("pb pib pbyte petabyte", Unit::Bytes(1 << 50)),
];

impl Unit {
    /// Reads the units of pprof and their aliases, in any case, singular or plural. As in pprof, a kilobyte has 1,024
    /// bytes, and an unknown unit is a count.
    pub fn parse(name: &str) -> Unit {
        let name = name.trim().to_lowercase();
        let singular = name.strip_suffix('s').filter(|singular| singular.chars().count() > 1).unwrap_or(&name);
        let known = UNITS.iter().find(|(aliases, _)| aliases.split(' ').any(|alias| alias == singular));
        known.map_or(Unit::Count, |(_, unit)| *unit)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_have_aliases_in_any_case_and_number() {
        for (names, unit) in [
            ("ns nanoseconds Nanosecond", Unit::Time(1)),
            ("us \u{b5}s \u{3bc}s microseconds", Unit::Time(1_000)),
            ("ms MS milliseconds", Unit::Time(1_000_000)),
            ("s sec secs seconds", Unit::Time(1_000_000_000)),
            ("hrs hours", Unit::Time(3_600_000_000_000)),
            ("B bytes", Unit::Bytes(1)),
            ("kB kbytes kilobytes KiB", Unit::Bytes(1024)),
            ("MB megabyte", Unit::Bytes(1_048_576)),
            ("count samples cycles gcu bs ", Unit::Count),
        ] {
            names.split(' ').for_each(|name| assert_eq!(Unit::parse(name), unit, "{name}"));
        }
    }
}
