//! The response of `/api/v1/endpoints`.

use flamestore_model::ProfileType;
use flamestore_model::marks::{Marks, described};
use flamestore_model::meaning::Meaning;
use flamestore_model::meaning::table::{CPU_TIME, WALL_TIME};
use flamestore_model::measure::{Column, Gauge, Measure};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::model_schemas::Mark;
use crate::spans::{BELOW_SAMPLE, SpanRow};
use crate::wording::gauge_of;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EndpointReport {
    /// The unit of the costs.
    pub unit: String,
    /// The type in whose unit the values of spans are.
    pub profile_type: String,
    /// The length of time over which the costs are means.
    pub seconds: f64,
    #[serde(default, with = "described", skip_serializing_if = "Marks::is_empty")]
    #[schemars(with = "Vec<Mark>")]
    pub marks: Marks,
    /// The distance to the earlier range.
    pub compare_ms: i64,
    /// The number of rows before `limit`.
    pub matched: usize,
    /// The number of services beyond the 50 most expensive ones. They are not read.
    pub omitted_services: usize,
    /// The most expensive first.
    pub rows: Vec<EndpointRow>,
}

/// The samples of one service that have one span name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct EndpointRow {
    pub service: String,
    pub name: String,
    /// The [cost](../using/advice.md#add-up-the-fleet) in `unit`.
    pub cost: f64,
    /// The cost in the earlier range. It is absent if the service ran then for less than 90 % of the time that it runs
    /// now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub earlier: Option<f64>,
    /// The cost includes an estimate.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_estimate: bool,
    /// The requests in a second, if [their counts](findings.md#counts-of-requests) have this span name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requests: Option<f64>,
    /// The mean cost of these requests, in the unit of `profileType`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cost_of_each: Option<f64>,
    /// The number of spans that have samples.
    pub spans: usize,
    /// The mean of these spans, in the unit of `profileType`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub usual: Option<f64>,
    /// Most spans have a single sample. Spans without one are unknown, so the mean is too high.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_usual_below_sample: bool,
    /// The three most expensive spans.
    pub slowest: Vec<SpanRow>,
}

impl EndpointReport {
    /// Counts of requests take the place of the spans, which are only a sample.
    pub fn columns(&self) -> [&'static str; 8] {
        let [number, mean] = if self.has_requests() { ["requests", "each"] } else { ["spans", "usual"] };
        ["cost", "change", number, mean, "slowest", "id", "service", "name"]
    }

    pub fn has_requests(&self) -> bool {
        self.rows.iter().any(|row| row.requests.is_some())
    }

    /// Says which kind of time the values are, because a reader takes them for the durations of requests.
    pub fn note(&self) -> Option<String> {
        let profile_type = ProfileType::parse(&self.profile_type).ok()?;
        if CPU_TIME.includes(&profile_type) {
            return Some("Values are CPU time: a request that waits takes longer.".to_owned());
        }
        if WALL_TIME.includes(&profile_type) {
            return Some("Values are wall-clock time, running or waiting.".to_owned());
        }
        let meaning = Meaning::of(&profile_type).filter(|meaning| !meaning.title.is_empty())?;
        Some(format!("Values are of the type {}.", meaning.title))
    }

    pub fn cells(&self) -> Vec<[String; 8]> {
        let costs = self.rows.iter().flat_map(|row| row.earlier.into_iter().chain([row.cost]));
        let costs = Column::of(gauge_of(&self.unit), costs);
        let measure = Measure::of(&ProfileType::parse(&self.profile_type).map(|it| it.sample_unit).unwrap_or_default());
        let has_requests = self.has_requests();
        let mean = |row: &EndpointRow| if has_requests { row.cost_of_each } else { row.usual };
        let values = self
            .rows
            .iter()
            .flat_map(|row| row.slowest.first().map(|span| span.value as f64).into_iter().chain(mean(row)));
        let values = Column::of(Gauge::Level(measure), values);
        let or_dash = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
        let cells = |row: &EndpointRow| {
            [
                format!("{}{}", if row.is_estimate { "~" } else { "" }, costs.show(row.cost)),
                or_dash(row.earlier.map(|earlier| costs.difference(earlier, row.cost))),
                if has_requests {
                    or_dash(row.requests.map(|rate| Gauge::Rate(Measure::Count).show(rate)))
                } else {
                    row.spans.to_string()
                },
                if row.is_usual_below_sample && !has_requests {
                    BELOW_SAMPLE.to_owned()
                } else {
                    or_dash(mean(row).map(|it| values.show(it)))
                },
                or_dash(row.slowest.first().map(|span| values.show(span.value as f64))),
                or_dash(row.slowest.first().map(|span| span.id().to_owned())),
                row.service.clone(),
                row.name.clone(),
            ]
        };
        self.rows.iter().map(cells).collect()
    }
}
