//! Shows the rates and levels that the server computes. See docs/reference/quantities.md.

use std::fmt::Write;

use flamestore_model::ProfileType;
use flamestore_model::marks::{Mark, Marks};
use flamestore_model::measure::{Column, Gauge, MAX_MISPLACED_SHARE, Measure, estimate, gaps, instances, percent};
use flamestore_proto::querier::v1::{QuantityKind, QuantitySummary, TreeQuantity};

/// The rate or level of a selection.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct Quantity {
    pub(crate) is_rate: bool,
    /// The mean of all instances together, over the time in which any of them ran.
    pub(crate) mean: f64,
    /// The latest value of a gauge, if it was asked for.
    pub(crate) latest: Option<f64>,
    pub(crate) per_instance: f64,
    pub(crate) instances: f64,
    pub(crate) coverage: f64,
    /// The rate or level, times seconds.
    pub(crate) amount: f64,
    pub(crate) measured_amount: f64,
    pub(crate) range_mean: f64,
    pub(crate) is_short_run: bool,
    pub(crate) weight_error: f64,
}

pub(crate) fn marks_of(summary: &QuantitySummary) -> Marks {
    summary.marks.iter().filter_map(|mark| Mark::with_id(&mark.id)).collect()
}

pub(crate) fn marks_of_sums(summary: &QuantitySummary) -> Marks {
    marks_of(summary).of_sums()
}

impl Quantity {
    pub(crate) fn of(wire: &TreeQuantity) -> Quantity {
        let summary = wire.summary.clone().unwrap_or_default();
        Quantity {
            is_rate: wire.kind() == QuantityKind::Rate,
            mean: summary.mean,
            latest: None,
            per_instance: summary.per_instance,
            instances: summary.instances,
            coverage: summary.coverage,
            amount: summary.amount,
            measured_amount: summary.measured_amount,
            range_mean: summary.range_mean,
            is_short_run: summary.is_short_run,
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
    pub(crate) marks: Marks,
    pub(crate) whole: i64,
}

impl Values<'_> {
    pub(crate) fn show(&self, value: i64) -> String {
        match self.quantity {
            Some(_) => self.gauge().show(self.convert(value)),
            None => Measure::of(&self.profile_type.sample_unit).show(value),
        }
    }

    /// Returns a function that formats the values of a table in one unit.
    pub(crate) fn column<I: IntoIterator<Item = i64>>(&self, values: I) -> impl Fn(i64) -> String {
        let column = Column::of(self.gauge(), values.into_iter().map(|value| self.convert(value)));
        move |value| column.show(self.convert(value))
    }

    fn gauge(&self) -> Gauge {
        Gauge::of(self.profile_type, self.quantity.is_some_and(|quantity| quantity.is_rate && !quantity.is_short_run))
    }

    /// Returns a stored value in the unit of the gauge.
    fn convert(&self, value: i64) -> f64 {
        match self.quantity {
            Some(quantity) if quantity.is_short_run => percent(value, self.whole) / 100.0 * quantity.amount,
            Some(quantity) => quantity.part(value, self.whole),
            None => value as f64,
        }
    }

    /// Describes the whole selection.
    pub(crate) fn summary(&self) -> String {
        let Some(quantity) = self.quantity else {
            return format!("total {}{}", self.show(self.whole), self.marks.clause());
        };
        let gauge = Gauge::of(self.profile_type, quantity.is_rate);
        let mut text = quantity.latest.map(|latest| format!("latest {}, ", gauge.show(latest))).unwrap_or_default();
        let _ = write!(text, "mean {}", gauge.show(quantity.mean));
        // The processes of a run are no instances of a service.
        if !quantity.is_short_run && instances(quantity.instances) != instances(1.0) {
            let _ =
                write!(text, " ({} with {} each)", instances(quantity.instances), gauge.show(quantity.per_instance));
        }
        text += &if quantity.is_short_run { " in one short run".to_owned() } else { gaps(quantity.coverage) };
        if quantity.weight_error > MAX_MISPLACED_SHARE {
            let _ = write!(text, ", up to {:.0}% in wrong functions", quantity.weight_error * 100.0);
        }
        let measure = Measure::of(&self.profile_type.sample_unit);
        let measured_share = if quantity.amount > 0.0 { quantity.measured_amount / quantity.amount } else { 1.0 };
        if quantity.is_rate {
            let _ = write!(text, ", total {}", measure.show(quantity.amount.round() as i64));
            text += &estimate(measured_share, || measure.show(quantity.measured_amount.round() as i64));
        } else {
            text += &estimate(measured_share, || gauge.show(measured_share * quantity.mean));
        }
        text + &self.marks.clause()
    }
}
