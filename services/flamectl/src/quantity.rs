//! Shows the rates and levels that the server computes. See docs/reference/quantities.md.

use std::fmt::Write;

use flamestore_model::ProfileType;
use flamestore_proto::querier::v1::{QuantityKind, TreeQuantity};

use crate::units::{Measure, number};

/// A range with less coverage has gaps. The newest seconds of a range that ends now are always missing.
const MIN_COVERAGE: f64 = 0.9;
/// A larger error of the weights is mentioned.
const MAX_WEIGHT_ERROR: f64 = 0.02;

/// The unit of a rate or a level.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum Gauge {
    Level(Measure),
    Rate(Measure),
    /// The rate of processor time, with the number of seconds per unit.
    Cores(f64),
}

impl Gauge {
    pub(crate) fn of(profile_type: &ProfileType, is_rate: bool) -> Gauge {
        match Measure::of(&profile_type.sample_unit) {
            measure if !is_rate => Gauge::Level(measure),
            Measure::Time(seconds) if is_on_cpu(profile_type) => Gauge::Cores(seconds),
            measure => Gauge::Rate(measure),
        }
    }

    /// Formats a level, or an amount for each second.
    pub(crate) fn show(self, value: f64) -> String {
        match self {
            Gauge::Level(measure) => measure.show_mean(value),
            Gauge::Rate(measure) => format!("{}/s", measure.show_mean(value)),
            Gauge::Cores(seconds) => format!("{} cores", number(value * seconds)),
        }
    }
}

/// Whether the time of a profile type is processor time. Agents also send wall-clock time under the name `process_cpu`.
fn is_on_cpu(profile_type: &ProfileType) -> bool {
    let [name, sample] =
        [&profile_type.name, &profile_type.sample_type].map(|s| s.to_lowercase().replace(['_', '-'], ""));
    let is_cpu = matches!(&*sample, "cpu" | "cputime" | "cpuclock" | "taskclock" | "itimer");
    !name.contains("offcpu") && (is_cpu || (name == "processcpu" && sample == "samples"))
}

/// The rate or level of a selection.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Quantity {
    pub(crate) is_rate: bool,
    /// The mean of all instances together, over the time with data.
    pub(crate) mean: f64,
    pub(crate) per_instance: f64,
    pub(crate) instances: f64,
    pub(crate) coverage: f64,
    pub(crate) sum: f64,
    pub(crate) weight_error: f64,
}

impl Quantity {
    pub(crate) fn of(wire: TreeQuantity) -> Quantity {
        let summary = wire.summary.unwrap_or_default();
        Quantity {
            is_rate: wire.kind() == QuantityKind::Rate,
            mean: summary.mean,
            per_instance: summary.per_instance,
            instances: summary.instances,
            coverage: summary.coverage,
            sum: summary.sum,
            weight_error: wire.weight_error,
        }
    }

    /// Returns the rate or level of a part of a weighted tree or table.
    pub(crate) fn part(&self, value: i64, whole: i64) -> f64 {
        if whole == 0 { 0.0 } else { value as f64 / whole as f64 * self.mean }
    }
}

/// Formats the values of a tree or a table: as rates or levels if they have a quantity, and as sums otherwise.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Values<'a> {
    pub(crate) profile_type: &'a ProfileType,
    pub(crate) quantity: Option<Quantity>,
    pub(crate) whole: i64,
}

impl Values<'_> {
    pub(crate) fn show(&self, value: i64) -> String {
        match self.quantity {
            Some(quantity) => Gauge::of(self.profile_type, quantity.is_rate).show(quantity.part(value, self.whole)),
            None => Measure::of(&self.profile_type.sample_unit).show(value),
        }
    }

    /// Returns the width of a column of values.
    pub(crate) fn width(&self) -> usize {
        if self.quantity.is_some() { 13 } else { 10 }
    }

    /// Describes the whole selection.
    pub(crate) fn summary(&self) -> String {
        let Some(quantity) = self.quantity else { return format!("total {}", self.show(self.whole)) };
        let gauge = Gauge::of(self.profile_type, quantity.is_rate);
        let mut text = format!("mean {}", gauge.show(quantity.mean));
        if instances(quantity.instances) != instances(1.0) {
            let _ =
                write!(text, " ({} with {} each)", instances(quantity.instances), gauge.show(quantity.per_instance));
        }
        text += &gaps(quantity.coverage);
        if quantity.weight_error > MAX_WEIGHT_ERROR {
            let _ = write!(text, ", up to {:.0}% in wrong functions", quantity.weight_error * 100.0);
        }
        if quantity.is_rate {
            let _ = write!(text, ", total {}", Measure::of(&self.profile_type.sample_unit).show(quantity.sum as i64));
        }
        text
    }
}

/// Formats a mean number of instances.
pub(crate) fn instances(mean: f64) -> String {
    let count = (mean * 10.0).round() / 10.0;
    format!("{count} {}", if count == 1.0 { "instance" } else { "instances" })
}

/// Returns a clause with the coverage of a range that has gaps, and nothing otherwise.
pub(crate) fn gaps(coverage: f64) -> String {
    match coverage * 100.0 {
        _ if coverage >= MIN_COVERAGE => String::new(),
        percent if percent < 1.0 => ", data for less than 1% of the range".to_owned(),
        percent => format!(", data for {percent:.0}% of the range"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_processor_time_is_shown_as_cores() {
        for (id, is_rate, value, shown) in [
            ("process_cpu:cpu:nanoseconds:cpu:nanoseconds", true, 1e9, "1.00 cores"),
            ("process_cpu:cpu:microseconds:cpu:microseconds", true, 1234.0, "0.00123 cores"),
            ("process_cpu:wall:microseconds:cpu:nanoseconds", true, 1e6, "1.00 s/s"),
            ("off_cpu:cpu:nanoseconds:cpu:nanoseconds", true, 5e8, "500 ms/s"),
            ("memory:alloc_space:kilobytes:space:bytes", true, 2048.0, "2.00 MiB/s"),
            ("mutex:contentions:count:contentions:count", true, 0.25, "0.250/s"),
            ("memory:inuse_space:bytes:space:bytes", false, 1_048_576_000.0, "1000 MiB"),
            ("goroutine:goroutine:count:goroutine:count", false, 12.5, "12.5"),
        ] {
            assert_eq!(Gauge::of(&ProfileType::parse(id).unwrap(), is_rate).show(value), shown, "{id}");
        }
    }
}
