//! Formats values with a readable unit, and percentages.

use flamestore_model::Unit as SampleUnit;

/// The units in which one quantity is shown.
struct Family {
    /// Labels and sizes, sorted by size.
    units: &'static [(&'static str, f64)],
    /// Index of the unit for values that are smaller than the smallest unit.
    default: usize,
}

const TIMES: Family =
    Family { units: &[("ns", 1e-9), ("us", 1e-6), ("ms", 1e-3), ("s", 1.0), ("hrs", 3600.0)], default: 3 };
const SIZES: Family = Family {
    units: &[
        ("B", 1.0),
        ("kB", 1024.0),
        ("MB", 1048576.0),
        ("GB", 1073741824.0),
        ("TB", 1099511627776.0),
        ("PB", 1125899906842624.0),
    ],
    default: 0,
};

/// The unit of all values of a graph.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Unit {
    factor: f64,
    label: &'static str,
}

impl Unit {
    /// Selects a unit that suits both the smallest value and the total. This is the unit of the smallest value. If the
    /// total has another unit and is more than 100 times as large, it is the unit of 100 times the smallest value,
    /// which is then shown as at least 0.01.
    pub(super) fn fitting(sample_unit: &str, lightest: i64, total: i64) -> Unit {
        let (family, factor) = match SampleUnit::parse(sample_unit) {
            SampleUnit::Time(nanos) => (TIMES, nanos as f64 / 1e9),
            SampleUnit::Bytes(bytes) => (SIZES, bytes as f64),
            SampleUnit::Count => return Unit { factor: 1.0, label: "" },
        };
        let natural = |value: f64| {
            let fits = family.units.iter().rposition(|(_, size)| value * factor / size >= 1.0);
            fits.unwrap_or(family.default)
        };
        let (small, large) = (lightest as f64, total as f64);
        let far_apart = natural(small) != natural(large) && small * 100.0 < large;
        let (label, size) = family.units[natural(if far_apart { small * 100.0 } else { small })];
        Unit { factor: factor / size, label }
    }

    /// Formats a value with two decimals, or with none if they are zero.
    pub(super) fn label(&self, value: i64) -> String {
        let text = format!("{:.2}", value as f64 * self.factor);
        match text.strip_suffix(".00").unwrap_or(&text) {
            zero @ ("0" | "-0") => zero.trim_start_matches('-').to_owned(),
            number => format!("{number}{}", self.label),
        }
    }
}

/// Formats a percentage with two decimals from 1% on, and with two significant digits below. Values that round to 100%
/// are shown as `100%`.
pub(super) fn percentage(value: i64, total: i64) -> String {
    let ratio = if total == 0 { 0.0 } else { (value as f64 / total as f64).abs() * 100.0 };
    match ratio {
        r if (99.95..=100.05).contains(&r) => "100%".to_owned(),
        r if r >= 1.0 => format!("{r:.2}%"),
        r => format!("{}%", two_digits(r)),
    }
}

/// Formats a number below 1 with two significant digits and no trailing zeros.
fn two_digits(x: f64) -> String {
    if x == 0.0 {
        return "0".to_owned();
    }
    let scientific = format!("{x:.1e}");
    let (digits, exponent) = scientific.split_once('e').unwrap_or((&scientific, "0"));
    let trim =
        |s: &str| if s.contains('.') { s.trim_end_matches('0').trim_end_matches('.').to_owned() } else { s.to_owned() };
    match exponent.parse::<i32>().unwrap_or(0) {
        tiny if tiny < -4 => format!("{}e-{:02}", trim(digits), -tiny),
        exponent => trim(&format!("{x:.*}", (1 - exponent).max(0) as usize)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_unit_suits_the_smallest_value() {
        let label =
            |unit: &str, lightest: i64, total: i64, value: i64| Unit::fitting(unit, lightest, total).label(value);
        assert_eq!(label("nanoseconds", 10_000_000, 14_210_000_000, 10_000_000), "0.01s");
        assert_eq!(label("nanoseconds", 10_000_000, 14_210_000_000, 14_210_000_000), "14.21s");
        assert_eq!(label("nanoseconds", 10_000_000, 500_000_000, 500_000_000), "500ms");
        assert_eq!(label("nanoseconds", 5_000_000_000, 7_200_000_000_000, 7_200_000_000_000), "7200s");
        assert_eq!(label("bytes", 524_288, 1 << 30, 1 << 30), "1024MB");
        assert_eq!(label("bytes", 512, 2048, 512), "512B");
        assert_eq!(label("\u{b5}s", 2000, 5000, 2500), "2.50ms");
        assert_eq!(label("kilobytes", 2048, 4096, 3072), "3MB");
        assert_eq!(label("count", 1, 2647, 2647), "2647");
        assert_eq!(label("count", 1, 2647, 0), "0");
        assert_eq!(label("", 1, 1, 1), "1");
    }

    #[test]
    fn percentages_have_two_decimals_or_two_significant_digits() {
        for (value, total, text) in [
            (3480, 14210, "24.49%"),
            (1, 2678, "0.037%"),
            (34, 3785, "0.9%"),
            (910, 14210, "6.40%"),
            (99_999, 100_000, "100%"),
            (996, 100_000, "1%"),
            (0, 10, "0%"),
            (1, 100_000_000, "1e-06%"),
            (5, 0, "0%"),
        ] {
            assert_eq!(percentage(value, total), text, "{value} of {total}");
        }
    }
}
