//! The response of `/api/v1/spans`.

use std::collections::BTreeMap;

use flamestore_model::ProfileType;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::{Column, Gauge, Measure};
use flamestore_model::time_text::rfc3339;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The label in which SDKs send the name of a span.
pub use flamestore_model::labels::names::SPAN_NAME;

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct SpanReport {
    /// `trace`, `span` or `profile`, if an id was given and found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The number of rows before `limit`.
    pub matched: usize,
    pub rows: Vec<SpanRow>,
    /// One entry for each service and value of the label `span_name`, the largest total first. The list is empty if an
    /// id was given.
    pub names: Vec<SpanName>,
}

/// One span, one profile, or those samples of a trace that belong to no span, in one profile type.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpanRow {
    pub profile_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub span_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// The first profile with such samples.
    pub profile_id: String,
    /// The labels that all its samples share.
    pub labels: BTreeMap<String, String>,
    /// The start of the first profile. Samples have no times of their own.
    pub start_ms: i64,
    /// The start of the last profile.
    pub last_ms: i64,
    /// The plain sum of the samples.
    pub value: i64,
}

/// The spans of one service that have one name.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct SpanName {
    pub name: String,
    pub service: String,
    /// The number of spans that have samples.
    pub spans: usize,
    /// The sum of their values.
    pub total: i64,
    /// Most spans have a single sample. Spans without one are unknown, so the mean is too high.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_usual_below_sample: bool,
}

/// The cell of a usual cost that is below one sample.
pub const BELOW_SAMPLE: &str = "<1 sample";

impl SpanReport {
    pub const COLUMNS: [&str; 8] = ["value", "usual", "type", "time", "id", "service", "name", "labels"];

    /// Formats the rows. Those of one profile type have one unit.
    pub fn cells(&self) -> Vec<[String; 8]> {
        let mut cells = Vec::new();
        for rows in self.rows.chunk_by(|a, b| a.profile_type == b.profile_type) {
            let profile_type = ProfileType::parse(&rows[0].profile_type).ok();
            let measure = Measure::of(profile_type.as_ref().map_or("", |it| &it.sample_unit));
            let type_name = profile_type.map_or(rows[0].profile_type.clone(), |it| it.sample_type);
            let shown =
                self.names.iter().filter(|all| !all.is_usual_below_sample && rows.iter().any(|it| all.includes(it)));
            let usual = shown.map(|all| all.total as f64 / all.spans as f64);
            let column = Column::of(Gauge::Level(measure), rows.iter().map(|row| row.value as f64).chain(usual));
            cells.extend(rows.iter().map(|row| self.cells_of(row, &type_name, &column)));
        }
        cells
    }

    /// `usual` is the mean of the other spans with the same name and service.
    fn cells_of(&self, row: &SpanRow, type_name: &str, column: &Column) -> [String; 8] {
        let label = |name: &str| row.labels.get(name).map_or("-", String::as_str).to_owned();
        let usual = match self.names.iter().find(|all| all.includes(row) && all.spans > 1) {
            Some(all) if all.is_usual_below_sample => BELOW_SAMPLE.to_owned(),
            Some(all) => column.show(all.total.saturating_sub(row.value) as f64 / (all.spans - 1) as f64),
            None => "-".to_owned(),
        };
        let others = row.labels.iter().filter(|(name, _)| ![SERVICE_NAME, SPAN_NAME].contains(&name.as_str()));
        [
            column.show(row.value as f64),
            usual,
            type_name.to_owned(),
            rfc3339(row.start_ms),
            row.id().to_owned(),
            label(SERVICE_NAME),
            label(SPAN_NAME),
            others.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" "),
        ]
    }
}

impl SpanName {
    fn includes(&self, row: &SpanRow) -> bool {
        row.labels.get(SPAN_NAME) == Some(&self.name) && row.labels.get(SERVICE_NAME) == Some(&self.service)
    }
}

impl SpanRow {
    /// Returns the id that selects the samples of the row.
    pub fn id(&self) -> &str {
        self.span_id.as_ref().or(self.trace_id.as_ref()).unwrap_or(&self.profile_id)
    }
}
