//! Turns the answer of Prometheus, a vector of requests a second, into the counts of a minute.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::Labels;
use flamestore_model::labels::names::{SERVICE_NAME, SPAN_NAME};
use flamestore_model::time::{MILLISECOND_NANOS, MINUTE_MS, TimeRange};
use serde::Deserialize;
use serde_json::value::RawValue;

use super::NoCounts;
use crate::backlog::Recorded;
use crate::problem::{Problem, Reason};

const MAX_SERIES: usize = 10_000;
/// No service has more requests a second, and the sums of a year still fit.
const MAX_RATE: f64 = 1e9;
const MAX_QUOTED_CHARS: usize = 200;

type LabelMap = BTreeMap<String, String>;

#[derive(Debug, Clone, Default)]
pub(super) struct Counts {
    /// Requests a second, by their other labels and by endpoint.
    pub(super) rates: BTreeMap<LabelMap, BTreeMap<String, f64>>,
    /// The reasons why counts are missing.
    pub(super) problems: Vec<Problem>,
}

impl Counts {
    pub(super) fn total(&self) -> f64 {
        self.rates.values().flat_map(BTreeMap::values).sum()
    }

    pub(super) fn rate_of(&self, labels: &LabelMap) -> Option<f64> {
        Some(self.rates.get(labels)?.values().sum())
    }

    /// The ids follow from the labels, the minute and the `source`.
    pub(super) fn profiles(&self, source: &str, minute_ms: i64) -> Vec<Recorded> {
        self.rates.iter().filter_map(|(labels, rates)| profile(labels, rates, source, minute_ms)).collect()
    }
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Response<'a> {
    #[serde(borrow)]
    data: Data<'a>,
    #[serde(default)]
    warnings: Vec<String>,
    #[serde(default)]
    is_partial: bool,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Data<'a> {
    result_type: String,
    #[serde(borrow)]
    result: Vec<&'a RawValue>,
}

#[derive(Deserialize)]
struct Series {
    metric: LabelMap,
    value: (f64, String),
}

fn wrong(message: impl Into<String>) -> Problem {
    Problem::new(Reason::Profiler, message)
}

fn quoted(text: &str) -> String {
    text.trim().lines().next().unwrap_or_default().chars().take(MAX_QUOTED_CHARS).collect()
}

/// Returns the message in a response that has failed.
pub(super) fn error(body: &[u8]) -> String {
    #[derive(Deserialize)]
    struct Failed {
        error: String,
    }
    quoted(
        &serde_json::from_slice(body)
            .map_or_else(|_| String::from_utf8_lossy(body).into_owned(), |it: Failed| it.error),
    )
}

/// `fixed` labels replace those of the series.
pub(super) fn read(body: &[u8], fixed: &[(String, String)]) -> Result<Counts, NoCounts> {
    let Response { data, warnings, is_partial } = serde_json::from_slice(body)
        .map_err(|_| wrong("the answer is not that of a Prometheus query: check requests_from"))?;
    // Remarks about the query begin with this word. Other warnings come from a storage that has failed.
    let failure = warnings.iter().find(|warning| !warning.starts_with("PromQL "));
    if is_partial || failure.is_some() {
        let cause = failure.map_or("isPartial".to_owned(), |warning| quoted(warning));
        return Err(NoCounts { problem: wrong(format!("Prometheus gives a partial answer: {cause}")), may_pass: true });
    }
    if data.result_type != "vector" {
        let message = format!("the query gives a {}: it must give an instant vector", quoted(&data.result_type));
        return Err(wrong(message).into());
    }
    if data.result.len() > MAX_SERIES {
        let message = format!("the query gives more than {MAX_SERIES} series: sum by fewer labels");
        return Err(Problem::new(Reason::Limit, message).into());
    }
    let mut problems =
        BTreeSet::from_iter(warnings.first().map(|it| wrong(format!("Prometheus warns: {}", quoted(it)))));
    if data.result.is_empty() {
        problems.insert(Problem::new(Reason::NotFound, "the query gives no series"));
    }
    let mut rates = BTreeMap::<LabelMap, BTreeMap<String, f64>>::new();
    let mut invalid = BTreeMap::new();
    for series in data.result {
        let Series { metric: mut labels, value: (_, value) } = serde_json::from_str(series.get()).map_err(|_| {
            wrong("the query gives a series without a number, such as a histogram: use histogram_count")
        })?;
        labels.retain(|name, _| !name.starts_with("__"));
        labels.extend(fixed.iter().cloned());
        let endpoint = labels.remove(SPAN_NAME).unwrap_or_default();
        match (labels.get(SERVICE_NAME).cloned(), value.parse::<f64>()) {
            (None, _) => drop(problems.insert(wrong("some series lack the label service_name, and are left out"))),
            (Some(_), Ok(rate @ 0.0..=MAX_RATE)) => {
                *rates.entry(labels).or_default().entry(endpoint).or_default() += rate
            }
            (Some(service), _) => drop(invalid.insert(service, value)),
        }
    }
    // Without one of its endpoints, a service would seem to have fewer requests.
    rates.retain(|labels, _| !invalid.contains_key(&labels[SERVICE_NAME]));
    problems.extend(invalid.first_key_value().map(|(service, value)| {
        let value = if value.starts_with('-') { "a negative value".to_owned() } else { quoted(value) };
        wrong(format!(
            "the query gives {value} for {}, whose counts are left out: it must give requests a second",
            quoted(service)
        ))
    }));
    Ok(Counts { rates, problems: problems.into_iter().collect() })
}

/// Returns `None` for a minute without requests.
fn profile(labels: &LabelMap, rates: &BTreeMap<String, f64>, source: &str, minute_ms: i64) -> Option<Recorded> {
    let minute = minute_ms.to_string();
    let hash = |endpoint: &str| {
        let further = [("__source__", source), ("__minute__", &minute), (SPAN_NAME, endpoint)];
        Labels::from_pairs(labels.iter().map(|(name, value)| (&**name, &**value)).chain(further)).fingerprint().0
    };
    // Plain rounding would lose a rare endpoint altogether. This one is right on average, and the same on each distributor.
    let count = |(endpoint, rate): (&String, &f64)| {
        let chance = (hash(endpoint) >> 11) as f64 / (1_u64 << 53) as f64;
        (endpoint.clone(), (rate * (MINUTE_MS / 1000) as f64 + chance) as i64)
    };
    let counts = BTreeMap::from_iter(rates.iter().map(count).filter(|(_, count)| *count > 0));
    let [from_nanos, to_nanos] = [minute_ms, minute_ms + MINUTE_MS].map(|ms| ms * MILLISECOND_NANOS);
    let time = TimeRange { from_nanos, to_nanos };
    (!counts.is_empty()).then(|| Recorded::of_requests(format!("{:016x}", hash("")), labels, time, &counts))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn read_vector(series: &[(Value, &str)]) -> Result<Counts, Problem> {
        let result =
            Vec::from_iter(series.iter().map(|(metric, value)| json!({"metric": metric, "value": [1.5, value]})));
        let body = json!({"status": "success", "data": {"resultType": "vector", "result": result}});
        read(body.to_string().as_bytes(), &[("env".into(), "prod".into())]).map_err(|failure| failure.problem)
    }

    fn values(profile: &Recorded) -> Vec<i64> {
        flamestore_pprof::decode(&profile.pprof, 0).unwrap().values
    }

    #[test]
    fn a_service_gets_one_profile_for_its_endpoints_and_a_repetition_is_equal() {
        let series = [
            (json!({"__name__": "m", "service_name": "a", "span_name": "y"}), "2"),
            (json!({"__name__": "m", "service_name": "a", "span_name": "x"}), "0.5"),
            (json!({"service_name": "idle"}), "0"),
        ];
        let counts = read_vector(&series).unwrap();
        let ([profile], []) = (&counts.profiles("q", 0)[..], &counts.problems[..]) else { panic!("{counts:?}") };
        let labels = [("__name__", "requests"), ("env", "prod"), ("service_name", "a")];
        assert_eq!(profile.labels, labels.map(|(name, value)| (name.to_owned(), value.to_owned())));
        assert_eq!(values(profile), [30, 120]);
        let again = read_vector(&[series[1].clone(), series[0].clone()]).unwrap().profiles("q", 0).remove(0);
        assert_eq!((&again.id, &again.pprof), (&profile.id, &profile.pprof));
    }

    #[test]
    fn a_rare_endpoint_keeps_its_mean() {
        let counts = read_vector(&[(json!({"service_name": "a"}), "0.005")]).unwrap();
        let of_minute = |minute| counts.profiles("q", minute * MINUTE_MS);
        let sum: i64 = (0..1000).flat_map(of_minute).flat_map(|profile| values(&profile)).sum();
        assert!((260..340).contains(&sum), "{sum}");
    }

    #[test]
    fn a_wrong_value_costs_the_counts_of_its_service_alone() {
        for (value, words) in [("NaN", "NaN for a"), ("-1", "a negative value for a"), ("+Inf", "+Inf for a")] {
            let series = [
                (json!({"service_name": "a", "span_name": "x"}), value),
                (json!({"service_name": "a", "span_name": "y"}), "1"),
                (json!({"service_name": "b"}), "2"),
            ];
            let counts = read_vector(&series).unwrap();
            assert_eq!(Vec::from_iter(counts.profiles("q", 0).iter().map(values)), [[120]]);
            assert!(counts.problems[0].message.contains(words), "{counts:?}");
        }
    }

    #[test]
    fn each_wrong_answer_names_its_cause() {
        let too_many = vec![(json!({"service_name": "a"}), "1"); MAX_SERIES + 1];
        let of_text = |text: &str| read(text.as_bytes(), &[]).map_err(|failure| failure.problem);
        for (counts, words) in [
            (read_vector(&too_many), "more than 10000 series"),
            (read_vector(&[]), "no series"),
            (read_vector(&[(json!({"job": "a"}), "1")]), "lack the label service_name"),
            (of_text(r#"{"data":{"resultType":"scalar","result":[1,"2"]}}"#), "gives a scalar"),
            (of_text(r#"{"data":{"resultType":"vector","result":[{"metric":{},"histogram":[]}]}}"#), "histogram_count"),
            (
                of_text(r#"{"warnings":["node down"],"data":{"resultType":"vector","result":[]}}"#),
                "partial answer: node down",
            ),
            (of_text(r#"{"warnings":["PromQL info: x"],"data":{"resultType":"vector","result":[]}}"#), "no series"),
            (of_text("<html>"), "check requests_from"),
        ] {
            let problem = counts.map_or_else(|problem| problem, |mut counts| counts.problems.remove(0));
            assert!(problem.message.contains(words), "{problem:?}");
        }
    }
}
