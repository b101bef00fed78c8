//! The response of `/api/v1/spans`. `docs/using/requests.md` describes its fields.

use std::collections::BTreeMap;

use flamestore_model::ProfileType;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::measure::Measure;
use flamestore_model::time_text::rfc3339;
use serde::{Deserialize, Serialize};

/// The label in which SDKs send the name of a span.
pub const SPAN_NAME: &str = "span_name";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SpanReport {
    /// `trace`, `span` or `profile`, if an id was given and found.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub kind: Option<String>,
    /// The number of rows before the limit.
    pub matched: usize,
    pub rows: Vec<SpanRow>,
    /// The largest total first. Empty if an id was given.
    pub names: Vec<SpanName>,
}

/// The samples of one span, or of one profile, in one profile type.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct SpanRow {
    pub profile_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub span_id: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub trace_id: Option<String>,
    /// The first profile with such samples.
    pub profile_id: String,
    /// The labels in which all its series agree.
    pub labels: BTreeMap<String, String>,
    /// The starts of the first and the last profile.
    pub start_ms: i64,
    pub last_ms: i64,
    pub value: i64,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct SpanName {
    pub name: String,
    pub spans: usize,
    pub total: i64,
}

impl SpanReport {
    pub const COLUMNS: [&str; 8] = ["value", "usual", "type", "time", "id", "service", "name", "labels"];

    /// Formats a row. `usual` is the mean of the other spans with its name.
    pub fn cells(&self, row: &SpanRow) -> [String; 8] {
        let profile_type = ProfileType::parse(&row.profile_type).ok();
        let measure = Measure::of(profile_type.as_ref().map_or("", |it| &it.sample_unit));
        let label = |name: &str| row.labels.get(name).map_or("-", String::as_str).to_owned();
        let named = self.names.iter().find(|all| Some(&all.name) == row.labels.get(SPAN_NAME) && all.spans > 1);
        let usual = named.map(|all| all.total.saturating_sub(row.value) as f64 / (all.spans - 1) as f64);
        let others = row.labels.iter().filter(|(name, _)| ![SERVICE_NAME, SPAN_NAME].contains(&name.as_str()));
        [
            measure.show(row.value),
            usual.map_or("-".to_owned(), |usual| measure.show_mean(usual)),
            profile_type.map_or(row.profile_type.clone(), |it| it.sample_type),
            rfc3339(row.start_ms),
            row.id().to_owned(),
            label(SERVICE_NAME),
            label(SPAN_NAME),
            others.map(|(name, value)| format!("{name}={value}")).collect::<Vec<_>>().join(" "),
        ]
    }
}

impl SpanRow {
    /// Returns the id that selects the samples of the row.
    pub fn id(&self) -> &str {
        self.span_id.as_ref().or(self.trace_id.as_ref()).unwrap_or(&self.profile_id)
    }
}
