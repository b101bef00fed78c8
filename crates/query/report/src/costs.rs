//! The response of `/api/v1/costs`.

use flamestore_model::frame::CodeKind;
use flamestore_model::marks::{Marks, described};
use flamestore_model::measure::{Gauge, Measure, number};
use flamestore_model::short_types::UncountedServices;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model_schemas::{LeftOut, Mark};
use crate::regressions::BYTES;

/// Costs have a note if their data covers a smaller part of the range.
pub const MIN_SHARE_OF_RANGE: f64 = 0.5;
/// So has a price for a month that follows from less data. The start of a program would weigh too much in it.
pub const MIN_SECONDS_FOR_PRICE: f64 = 1800.0;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostReport {
    pub unit: String,
    /// The cost of the whole selection.
    pub total: f64,
    /// The measured part of `total`. It is absent if nothing is estimated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub measured_total: Option<f64>,
    #[serde(default, with = "described", skip_serializing_if = "Marks::is_empty")]
    #[schemars(with = "Vec<Mark>")]
    pub marks: Marks,
    /// The length of time over which the costs are means. A cost times this is its amount.
    #[serde(default)]
    pub seconds: f64,
    /// The selection is a [short run](quantities.md), so people should read its amount. A gauge never is one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_short_run: bool,
    /// The cost of the whole selection in the earlier range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_total: Option<f64>,
    /// Only [summaries](../operations/retention.md#keep-summaries-longer-than-profiles) remain before this time. It is
    /// absent if the range starts later.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profiles_from_ms: Option<i64>,
    /// The share of `total` whose division among the rows is estimated from the time around it. It is absent if none
    /// is. A part of an hour whose profiles have expired is always estimated.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub estimated_share: Option<f64>,
    /// The same share of `earlierTotal`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier_estimated_share: Option<f64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub price: Option<Price>,
    /// The types that were added up.
    pub profile_types: Vec<String>,
    /// The [types](api-extensions.md#short-profile-types) that measure the same, but were not added, or only for a part
    /// of the range.
    #[schemars(with = "Vec<LeftOut>")]
    pub left_out: Vec<UncountedServices>,
    /// The number of rows before `limit`. Those of only the earlier range count if the others are fewer than `limit`.
    pub matched: usize,
    pub rows: Vec<CostRow>,
}

/// The [price](../using/advice.md#prices) of one core or one byte.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Price {
    pub per_month: f64,
    pub currency: String,
}

/// A function, a library, a service or a value of a label.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct CostRow {
    /// The name is empty for frames without a known library, and for series without the label.
    pub name: String,
    /// The library of a function.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub library: Option<String>,
    /// The name of the file, for functions of Python and Ruby. Namesakes in different files have separate rows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub file: Option<String>,
    /// The kind of a function or a library, or `null` for [unknown origin](frames.md#unknown-origin). A library has one
    /// row for each kind.
    #[serde(default, skip_serializing_if = "Option::is_none", with = "unknown_as_null")]
    #[schemars(schema_with = "unknown_as_null::schema")]
    pub kind: Option<CodeKind>,
    /// The frames may have no full paths, so [the sizes and names of packages](frames.md#own-code) have decided the
    /// kind.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_kind_inferred: bool,
    #[serde(flatten)]
    pub cost: RowCost,
    /// The costs in the earlier range.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<RowCost>,
    /// The cost includes an estimate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    /// The row is a [short run](quantities.md), so people should read its amount. A gauge never is one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_short_run: bool,
    /// The time in which the value of a label had data, if that is less than 90 % of `seconds`. The cost while it ran
    /// is `total` times `seconds`, divided by this. It is absent for `span_name`, and if several services have the
    /// value and one has gaps.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub running_seconds: Option<f64>,
}

/// The API gives an unknown kind as `null`.
pub(crate) mod unknown_as_null {
    use flamestore_model::frame::CodeKind;
    use schemars::{Schema, SchemaGenerator, json_schema};
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use crate::model_schemas::variant_names;

    pub(crate) fn schema(_: &mut SchemaGenerator) -> Schema {
        let names = variant_names::<CodeKind>().iter().map(|name| (*name != "unknown").then_some(name));
        json_schema!({ "enum": Vec::from_iter(names) })
    }

    pub(crate) fn serialize<S: Serializer>(kind: &Option<CodeKind>, serializer: S) -> Result<S::Ok, S::Error> {
        kind.filter(|kind| *kind != CodeKind::Unknown).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<CodeKind>, D::Error> {
        Ok(Option::deserialize(deserializer)?.or(Some(CodeKind::Unknown)))
    }
}

impl CostRow {
    /// The kind in a table.
    pub fn kind_text(&self) -> String {
        let words = self.kind.map_or("-", CodeKind::words);
        if self.is_kind_inferred { format!("{words} (inferred)") } else { words.to_owned() }
    }

    /// The name, with the file if it has one.
    pub fn full_name(&self) -> String {
        self.file.as_ref().map_or_else(|| self.name.clone(), |file| format!("{} ({file})", self.name))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RowCost {
    /// The cost of the stacks that end in the code of the row.
    #[serde(rename = "self")]
    pub own: f64,
    /// The cost of the stacks that contain the code of the row. A stack counts once for each row.
    pub total: f64,
}

impl CostReport {
    /// Formats a cost, such as `1.00 MiB/s` or `3.20 cores (96.00 EUR/month)`.
    pub fn show(&self, value: f64) -> String {
        amount(value, &self.unit) + &self.price_of(value).unwrap_or_default()
    }

    /// Returns the text after a cost that has a price, such as ` (96.00 EUR/month)`.
    pub fn price_of(&self, value: f64) -> Option<String> {
        let money = self.price.as_ref().map(|price| format!("{:.2} {}", value * price.per_month, price.currency))?;
        Some(format!(" ({}/month)", money.trim_end()))
    }

    /// Formats the self or total cost of a row. An estimate has a tilde, and a short run is an amount.
    pub fn show_of(&self, row: &CostRow, value: f64) -> String {
        let shown = if row.is_short_run { self.show_amount(value) } else { self.show(value) };
        if row.is_estimate { format!("~{shown}") } else { shown }
    }

    /// Returns a text such as `ran 10 of 60 min at 2.00 cores`. Without it, a new version would look cheaper than the old one.
    pub fn running_note(&self, row: &CostRow) -> Option<String> {
        let running = row.running_seconds?;
        let (part, part_unit) = in_units(running);
        let (whole, unit) = in_units(self.seconds);
        let part = if part_unit == unit { format!("{part:.0}") } else { format!("{part:.0} {part_unit}") };
        let tilde = if row.is_estimate { "~" } else { "" };
        let cost = amount(row.cost.total * self.seconds / running, &self.unit);
        Some(format!("ran {part} of {whole:.0} {unit} at {tilde}{cost}"))
    }

    /// Formats the cost of the whole selection, with its measured part if it is an estimate.
    pub fn show_total(&self) -> String {
        let show = |value| if self.is_short_run { self.show_amount(value) } else { self.show(value) };
        let run = if self.is_short_run { " in one short run" } else { "" };
        let measured =
            self.measured_total.map(|it| format!(", estimated from {} measured (~ marks estimates)", show(it)));
        format!("{}{run}{}", show(self.total), measured.unwrap_or_default())
    }

    /// Returns a sentence if the costs are means over a small part of the range, or over too little time for a price.
    pub fn short_data_note(&self, range_seconds: f64) -> Option<String> {
        let length = Measure::Time(1.0).show_mean(self.seconds);
        if self.seconds <= 0.0 || self.is_short_run {
            None
        } else if self.seconds < MIN_SHARE_OF_RANGE * range_seconds {
            Some(format!("Costs are means over {length}, because the rest of the range has no data."))
        } else if self.price.is_some() && self.seconds < MIN_SECONDS_FOR_PRICE {
            Some(format!("The price per month is a mean over only {length}."))
        } else {
            None
        }
    }

    /// Returns a sentence if the division among the rows is partly estimated.
    pub fn estimate_note(&self) -> Option<String> {
        let shares = [(self.estimated_share, "the cost"), (self.earlier_estimated_share, "the earlier cost")];
        let text = |(share, of): (Option<f64>, &str)| Some(format!("{} % of {of}", number(share? * 100.0)));
        let texts: Vec<String> = shares.into_iter().filter_map(text).collect();
        (!texts.is_empty())
            .then(|| format!("For {}, the functions are estimated from the time around it.", texts.join(" and ")))
    }

    /// Formats the amount of a rate.
    fn show_amount(&self, rate: f64) -> String {
        let measure = match &*self.unit {
            "bytes/s" => Measure::BYTES,
            "count/s" => Measure::Count,
            _ => Measure::Time(1.0),
        };
        measure.show_mean(rate * self.seconds)
    }

    /// Formats the change of the total of a row since the earlier range.
    pub fn change(&self, row: &CostRow) -> String {
        let change = row.earlier.map(|earlier| row.cost.total - earlier.total);
        change.map_or("-".to_owned(), |it| format!("{}{}", if it < 0.0 { '-' } else { '+' }, self.show(it.abs())))
    }
}

/// Converts a time to the largest unit in which rounding to whole numbers changes little.
fn in_units(seconds: f64) -> (f64, &'static str) {
    let counts = [(seconds / 86_400.0, "days"), (seconds / 3_600.0, "h"), (seconds / 60.0, "min")];
    counts.into_iter().find(|(count, _)| *count >= 6.5).unwrap_or((seconds, "s"))
}

pub(crate) fn amount(value: f64, unit: &str) -> String {
    match unit.strip_prefix(BYTES) {
        Some(per_time) => format!("{}{per_time}", Measure::BYTES.show_mean(value)),
        None if unit == "seconds/s" => Gauge::Rate(Measure::Time(1.0)).show(value),
        None => format!("{} {unit}", number(value)),
    }
}
