//! One request of every kind about the same stored profiles, to compare the answers of servers.

use std::collections::BTreeMap;

use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use arrow_ipc::reader::StreamReader;
use serde_json::{Value, json};

use crate::Client;
use crate::client::CPU;
use crate::history::{CAUSE, END, Past, SLOWER, USUAL};

const COMPARISON_OF_RELEASES: &str = "comparison without added fields";
const FINDINGS_WITHOUT_SIZES: &str = "regressions without their sizes";
/// The first minute with profiles, and the minute at which `app` gets slower.
const START: i64 = 140;
const DEPLOY: i64 = 200;
const APP: &str = r#"{service_name="app"}"#;
const ALL: &str = r#"{service_name=~"app|other-.*"}"#;
const OTHERS: usize = 5;

#[derive(Clone)]
pub struct Kind {
    pub name: &'static str,
    path: String,
    /// `None` for a GET.
    body: Option<Value>,
}

/// Pushes the first part of the profiles: the old version of `app`, and some small services.
pub fn push_older(past: &Past, client: &Client) {
    past.push(client, "app", "version=1", START..DEPLOY, USUAL);
    for n in 0..OTHERS {
        past.push_each(client, &format!("other-{n}.cpu"), "", DEPLOY - 10..DEPLOY, |minute| {
            format!("main;f{n} {minute}\n")
        });
    }
}

/// Pushes the rest: the slower version of `app`, and more of one small service.
pub fn push_newer(past: &Past, client: &Client) {
    past.push(client, "app", "version=2", DEPLOY..END, SLOWER);
    past.push_each(client, "other-0.cpu", "", DEPLOY..DEPLOY + 10, |minute| format!("main;g {minute}\n"));
}

pub fn all(past: &Past) -> Vec<Kind> {
    let start = past.time_ms(START);
    let deploy = past.time_ms(DEPLOY);
    let end = past.time_ms(END);
    let side =
        |selector, start, end| json!({"profileTypeID": CPU, "labelSelector": selector, "start": start, "end": end});
    let post = |name, path: &str, mut body: Value, more: Value| {
        body.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        Kind { name, path: path.to_owned(), body: Some(body) }
    };
    let call = |name, method: &str, selector, more| {
        post(name, &format!("/querier.v1.QuerierService/{method}"), side(selector, start, end), more)
    };
    let get = |name, path: &str, selector: &str, more: &[(&str, &str)]| {
        let mut query = form_urlencoded::Serializer::new(format!("from={start}&until={end}"));
        let query = query.append_pair("query", &format!("{CPU}{selector}")).extend_pairs(more).finish();
        Kind { name, path: format!("{path}?{query}"), body: None }
    };
    let sides = json!({"left": side(APP, start, deploy - 1), "right": side(APP, deploy, end)});
    let labels = json!({"matchers": [ALL], "start": start, "end": end});
    let cause = json!({"frameFilter": {"includeFunctionNames": [CAUSE]}});
    let average = "TIME_SERIES_AGGREGATION_TYPE_AVERAGE";
    let profiles = "HEATMAP_QUERY_TYPE_INDIVIDUAL";
    vec![
        post("series", "/querier.v1.QuerierService/Series", labels.clone(), json!({})),
        post("label values", "/querier.v1.QuerierService/LabelValues", labels, json!({"name": "pod"})),
        call("flame graph", "SelectMergeStacktraces", ALL, json!({})),
        call("functions", "SelectMergeStacktraces", APP, json!({"format": "PROFILE_FORMAT_FUNCTIONS"})),
        call("weighted", "SelectMergeStacktraces", ALL, json!({"weighted": true})),
        call("time series", "SelectSeries", ALL, json!({"step": 600, "groupBy": ["service_name"]})),
        call("averages", "SelectSeries", ALL, json!({"step": 600, "aggregation": average})),
        call("quantities", "SelectQuantities", ALL, json!({"step": 600, "groupBy": ["service_name"]})),
        call("quantities of a function", "SelectQuantities", APP, json!({"step": 600, "stackTraceSelector": cause})),
        call("heatmap", "SelectHeatmap", ALL, json!({"step": 600, "queryType": profiles})),
        post("diff", "/querier.v1.QuerierService/Diff", sides.clone(), json!({})),
        post("comparison", "/api/v1/compare", sides, json!({"limit": 3})),
        get("render", "/pyroscope/render", ALL, &[]),
        get("lines", "/api/v1/lines", APP, &[("function", CAUSE)]),
        get("missing names", "/api/v1/debuginfo/missing", APP, &[]),
        get("regressions", "/api/v1/regressions", APP, &[]),
        get("deploys", "/api/v1/deploys", APP, &[]),
        get("collapsed", "/api/v1/query", ALL, &[("format", "collapsed")]),
        get("pprof", "/api/v1/query", ALL, &[("format", "pprof")]),
        get("arrow", "/api/v1/query", ALL, &[("format", "arrow")]),
    ]
}

/// Like [`all`], without the measured size of a finding, which 0.7 takes from fewer minutes. Verdicts may gain fields.
pub fn equal_in_releases(past: &Past) -> Vec<Kind> {
    let mut kinds = all(past);
    for kind in &mut kinds {
        kind.name = match kind.name {
            "comparison" => COMPARISON_OF_RELEASES,
            "regressions" => FINDINGS_WITHOUT_SIZES,
            other => other,
        };
    }
    kinds
}

/// Requests that released versions answer by other rules.
pub fn costs(past: &Past) -> Vec<Kind> {
    let range = format!("from={}&until={}", past.time_ms(START), past.time_ms(END));
    let by = |(name, rows)| Kind { name, path: format!("/api/v1/costs?{range}&by={rows}&limit=1000"), body: None };
    [("costs of functions", "function"), ("costs of libraries", "library"), ("costs of services", "service")]
        .map(by)
        .into()
}

/// Returns the answers by name. Fails if one is refused or partial.
pub fn answers(kinds: &[Kind], client: &Client) -> Result<BTreeMap<&'static str, Value>, String> {
    kinds.iter().map(|kind| Ok((kind.name, kind.ask(client).map_err(|why| format!("{}: {why}", kind.name))?))).collect()
}

impl Kind {
    /// Removes the fields that a later release has added to a verdict. Other answers stay as they are.
    pub fn without_added_fields(&self, mut answer: Value, earlier: &Value) -> Value {
        if [COMPARISON_OF_RELEASES, FINDINGS_WITHOUT_SIZES].contains(&self.name) {
            keep_fields_of(earlier, &mut answer);
        }
        answer
    }

    /// Returns the answer without what depends on the order of reads. Fails if it is refused or partial.
    pub fn ask(&self, client: &Client) -> Result<Value, String> {
        let response = match &self.body {
            Some(body) => client.exchange(&self.path, "application/json", &[], body.to_string().as_bytes())?,
            None => client.fetch(&self.path)?,
        };
        let body = response.body();
        let text = String::from_utf8_lossy(response.body());
        if response.status() != 200 || response.headers().contains_key("x-flamestore-partial") {
            return Err(format!(
                "{} {:?}: {text:.300}",
                response.status(),
                response.headers().get("x-flamestore-missing")
            ));
        }
        let mut answer = match self.name {
            "collapsed" => json!(text),
            "pprof" => {
                let profile = flamestore_pprof::decode(body, 0).expect("a pprof");
                json!((0..profile.samples.len()).map(|row| profile.values_of(row)[0]).sum::<i64>())
            }
            "arrow" => {
                let batches =
                    StreamReader::try_new(&body[..], None).expect("a schema").map(|batch| batch.expect("a batch"));
                let values = batches.flat_map(|batch| batch["value"].as_primitive::<Int64Type>().values().to_vec());
                json!(values.fold([0, 0], |[rows, sum], value| [rows + 1, sum + value]))
            }
            FINDINGS_WITHOUT_SIZES => without_sizes(serde_json::from_str(&text).expect("JSON")),
            _ => serde_json::from_str(&text).expect("JSON"),
        };
        round(&mut answer);
        if answer["partial"] == true { Err(format!("{answer}")) } else { Ok(answer) }
    }
}

fn keep_fields_of(earlier: &Value, value: &mut Value) {
    match (earlier, value) {
        (Value::Object(known), Value::Object(fields)) => {
            fields.retain(|name, _| known.contains_key(name));
            fields.iter_mut().for_each(|(name, field)| keep_fields_of(&known[name], field));
        }
        (Value::Array(known), Value::Array(values)) => {
            known.iter().zip(values).for_each(|(earlier, value)| keep_fields_of(earlier, value));
        }
        _ => {}
    }
}

fn without_sizes(mut answer: Value) -> Value {
    for finding in answer["regressions"].as_array_mut().expect("a list of findings") {
        for field in ["headline", "measured", "parts", "size", "summary"] {
            finding[field] = Value::Null;
        }
    }
    answer
}

/// The last digits of a sum of fractions depend on its order.
fn round(value: &mut Value) {
    match value {
        Value::Number(number) if number.is_f64() => {
            let exact = number.as_f64().filter(|exact| exact.abs() > 1e-9).unwrap_or(0.0);
            let rounded: f64 = format!("{exact:.8e}").parse().expect("a number");
            // JSON has whole numbers without a fraction.
            *value = if rounded.fract() == 0.0 { json!(rounded as i64) } else { json!(rounded) };
        }
        Value::Array(values) => values.iter_mut().for_each(round),
        Value::Object(fields) => fields.values_mut().for_each(round),
        _ => {}
    }
}
