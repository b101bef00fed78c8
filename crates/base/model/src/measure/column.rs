//! Formats the values of a column of a table with one unit and one number of decimals.

use super::{EXACT_BELOW, Gauge, Measure, SHOWN_BYTES, SHOWN_COUNTS, SHOWN_TIMES};

/// A column whose values are all below this many cores has millicores.
const MIN_CORES: f64 = 0.1;
/// The largest value has three digits. It gets up to this many more, so that the smallest one is not shown as 0.
const MAX_EXTRA_DIGITS: i32 = 2;

#[derive(Debug, Clone, PartialEq)]
pub struct Column {
    /// Converts a value to the unit.
    factor: f64,
    /// With its leading space.
    unit: String,
    decimals: i32,
}

impl Column {
    /// Chooses the unit for some values. Plain sums have the gauge of a level.
    pub fn of(gauge: Gauge, values: impl IntoIterator<Item = f64>) -> Column {
        let mut largest = 0.0_f64;
        let mut smallest = f64::INFINITY;
        let mut is_whole = true;
        for size in values.into_iter().map(f64::abs).filter(|size| *size > 0.0 && size.is_finite()) {
            largest = largest.max(size);
            smallest = smallest.min(size);
            is_whole &= size.fract() == 0.0;
        }
        let mut per_time = if matches!(gauge, Gauge::Rate(Measure::Bytes(_) | Measure::Count)) { "/s" } else { "" };
        let (name, factor) = match gauge {
            Gauge::Cores(seconds) if largest > 0.0 && largest * seconds < MIN_CORES => ("mcores", seconds * 1e3),
            Gauge::Cores(seconds) => ("cores", seconds),
            Gauge::Rate(Measure::Time(seconds)) if largest * seconds >= 1.0 => ("threads", seconds),
            Gauge::Rate(measure @ Measure::Time(_)) => {
                per_time = "/min";
                let (name, factor) = unit_of(measure, largest * 60.0);
                (name, factor * 60.0)
            }
            Gauge::Level(measure) | Gauge::Rate(measure) => unit_of(measure, largest),
        };
        // The factor allows for rounding, as of 0.9996 to 1.00.
        let magnitude = |value: f64| (value * factor * 1.0005).log10().floor() as i32;
        let decimals = if largest == 0.0 || (is_whole && factor == 1.0 && !matches!(gauge, Gauge::Cores(_))) {
            0
        } else {
            let usual = 2 - magnitude(largest);
            (-magnitude(smallest)).clamp(usual, usual + MAX_EXTRA_DIGITS).clamp(0, 9)
        };
        let space = if name.is_empty() { "" } else { " " };
        Column { factor, unit: format!("{space}{name}{per_time}"), decimals }
    }

    pub fn show(&self, value: f64) -> String {
        self.text(self.steps(value), "")
    }

    /// Formats the difference of two values as they are shown, with its sign.
    pub fn difference(&self, before: f64, after: f64) -> String {
        self.text(self.steps(after) - self.steps(before), "+")
    }

    /// Returns a value in multiples of the last digit.
    fn steps(&self, value: f64) -> f64 {
        (value * self.factor * 10_f64.powi(self.decimals)).round()
    }

    fn text(&self, steps: f64, plus: &str) -> String {
        let sign = match steps {
            0.0 => "",
            ..0.0 => "-",
            _ => plus,
        };
        format!("{sign}{:.*}{}", self.decimals as usize, steps.abs() / 10_f64.powi(self.decimals), self.unit)
    }
}

/// Returns the name of the largest unit that is not larger than a value, and the factor that converts to it.
fn unit_of(measure: Measure, value: f64) -> (&'static str, f64) {
    let (units, plain, size): (&[(&str, f64)], _, _) = match measure {
        Measure::Time(seconds) => (&SHOWN_TIMES, "s", seconds),
        Measure::Bytes(bytes) => (&SHOWN_BYTES, "B", bytes),
        Measure::Count if value < EXACT_BELOW => (&[], "", 1.0),
        Measure::Count => (&SHOWN_COUNTS, "", 1.0),
    };
    let fitting = units.iter().find(|(_, unit)| value * size * 1.0005 >= *unit);
    fitting.map_or((plain, size), |(name, unit)| (name, size / unit))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(gauge: Gauge, values: &[f64]) -> String {
        let column = Column::of(gauge, values.iter().copied());
        Vec::from_iter(values.iter().map(|value| column.show(*value))).join(", ")
    }

    #[test]
    fn a_column_has_one_unit_and_one_number_of_decimals() {
        assert_eq!(shown(Gauge::Cores(1.0), &[0.0052, 0.000_068]), "5.20 mcores, 0.07 mcores");
        assert_eq!(shown(Gauge::Cores(1e-9), &[3.2e9, 4e6, 0.0]), "3.200 cores, 0.004 cores, 0.000 cores");
        assert_eq!(shown(Gauge::Level(Measure::Time(1e-9)), &[5e8, 1e7]), "500 ms, 10 ms");
        assert_eq!(shown(Gauge::Rate(Measure::BYTES), &[2_097_152.0, 524_288.0]), "2.00 MiB/s, 0.50 MiB/s");
        assert_eq!(shown(Gauge::Rate(Measure::Time(1e-9)), &[2e9, 1e8]), "2.00 threads, 0.10 threads");
        assert_eq!(shown(Gauge::Rate(Measure::Time(1e-9)), &[1e8, 1e7]), "6.00 s/min, 0.60 s/min");
        assert_eq!(shown(Gauge::Rate(Measure::Time(1e-9)), &[350.0]), "21.0 µs/min");
        assert_eq!(shown(Gauge::Level(Measure::Count), &[12.0, 3.0]), "12, 3");
    }

    #[test]
    fn a_difference_is_that_of_the_shown_values() {
        let column = Column::of(Gauge::Cores(1.0), [1.004, 1.016]);
        assert_eq!([column.show(1.004), column.show(1.016)], ["1.00 cores", "1.02 cores"]);
        assert_eq!(column.difference(1.004, 1.016), "+0.02 cores");
        assert_eq!(column.difference(1.016, 1.004), "-0.02 cores");
        assert_eq!(column.difference(1.004, 1.001), "0.00 cores");
    }
}
