//! The requests of the pages. A refusal is an error and no panic, so that the other questions are still asked.

use flamestore_tests::client::{Client, Reply};
use serde_json::{Value, json};

/// The short types whose samples are nanoseconds, and whose costs are seconds per second.
const TIMES: [&str; 5] = ["cpu", "wall", "off_cpu", "mutex", "block"];

/// A range of time, in seconds since the Unix epoch.
pub(super) struct Pages<'a> {
    pub(super) client: &'a Client,
    pub(super) from: i64,
    pub(super) until: i64,
}

pub(super) struct Selection<'a> {
    word: &'a str,
    selector: String,
    function: Option<&'a str>,
}

impl<'a> Selection<'a> {
    pub(super) fn new(word: &'a str, services: &[&str]) -> Self {
        let operator = if services.len() == 1 { "=" } else { "=~" };
        Selection { word, selector: format!("{{service_name{operator}\"{}\"}}", services.join("|")), function: None }
    }

    pub(super) fn with_function(self, function: &'a str) -> Self {
        Selection { function: Some(function), ..self }
    }

    /// Converts a cost of a report to an amount in the unit of the samples.
    pub(super) fn amount(&self, cost: &Value, report: &Value) -> f64 {
        let scale = if TIMES.contains(&self.word) { 1e9 } else { 1.0 };
        number(cost) * number(&report["seconds"]) * scale
    }
}

impl Pages<'_> {
    pub(super) fn report(&self, name: &str, selection: &Selection, more: &[(&str, &str)]) -> Result<Value, String> {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.append_pair("query", &format!("{}{}", selection.word, selection.selector));
        query.extend_pairs(more);
        if let Some(function) = selection.function {
            query.append_pair("function", function);
        }
        let path = format!("/api/v1/{name}?from={}&until={}&{}", self.from, self.until, query.finish());
        parse(name, self.client.try_get(&path))
    }

    pub(super) fn services(&self, selection: &Selection) -> Result<Value, String> {
        self.call("SelectQuantities", selection, json!({"groupBy": ["service_name"]}))
    }

    /// Returns the row of one service in the list of services.
    pub(super) fn summary(&self, word: &str, service: &str) -> Result<Value, String> {
        Ok(self.services(&Selection::new(word, &[service]))?["groups"][0]["summary"].clone())
    }

    pub(super) fn stored_types(&self, service: &str) -> Result<Value, String> {
        let selection = Selection::new("cpu", &[service]);
        self.call("LabelValues", &selection, json!({"name": "__profile_type__", "matchers": [selection.selector]}))
    }

    /// Returns the sum of the samples, also of a gauge.
    pub(super) fn flame_graph_total(&self, selection: &Selection) -> Result<f64, String> {
        let request = json!({"maxNodes": 16, "aggregation": "TIME_SERIES_AGGREGATION_TYPE_SUM"});
        let answer = self.call("SelectMergeStacktraces", selection, request)?;
        Ok(number(&answer["flamegraph"]["total"]))
    }

    fn call(&self, method: &str, selection: &Selection, mut request: Value) -> Result<Value, String> {
        request["profileTypeID"] = json!(selection.word);
        request["labelSelector"] = json!(selection.selector);
        request["start"] = json!(self.from * 1000);
        request["end"] = json!(self.until * 1000);
        if let Some(function) = selection.function {
            request["stackTraceSelector"] = json!({"frameFilter": {"includeFunctionNames": [function]}});
        }
        let path = format!("/querier.v1.QuerierService/{method}");
        parse(method, self.client.post(&path, "application/json", &[], request.to_string().as_bytes()))
    }
}

pub(super) fn parse(name: &str, reply: Reply) -> Result<Value, String> {
    let (status, text) = reply?;
    if status != 200 {
        return Err(format!("{name} got {status}: {text}"));
    }
    serde_json::from_str(&text).map_err(|error| format!("{name}: {error}"))
}

pub(super) fn number(value: &Value) -> f64 {
    value.as_f64().or_else(|| value.as_str()?.parse().ok()).unwrap_or(0.0)
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map(Vec::as_slice).unwrap_or_default()
}
