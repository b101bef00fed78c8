//! The calls of Grafana's data source, without our header, and the arithmetic that it applies to the answers.

use flamestore_proto::querier::v1 as wire;
use flamestore_proto::types::v1::{ExemplarType, Series};
use flamestore_tests::protobuf::{double, field, number};
use prost::Message;
use serde_json::json;

use super::question::{Arithmetic, EXACT, Question, Steps, of_graph};
use super::workload::{SELECTOR, Workload};

struct DataSource {
    name: &'static str,
    user_agent: &'static str,
    forwards_headers: bool,
    exemplar_type: ExemplarType,
    divides_rates_by_step: bool,
}

const DATA_SOURCES: [DataSource; 3] = [
    DataSource {
        name: "Grafana before 12.2",
        user_agent: "connect-go/1.17.0 (go1.23.7)",
        forwards_headers: true,
        exemplar_type: ExemplarType::Unspecified,
        divides_rates_by_step: false,
    },
    DataSource {
        name: "Grafana 12.2 without the headers of a panel",
        user_agent: "connect-go/1.18.1 (go1.24.6)",
        forwards_headers: false,
        exemplar_type: ExemplarType::Unspecified,
        divides_rates_by_step: true,
    },
    DataSource {
        name: "Grafana 13",
        user_agent: "connect-go/1.21.1 (go1.26.8)",
        forwards_headers: true,
        exemplar_type: ExemplarType::None,
        divides_rates_by_step: true,
    },
];

pub(super) fn check(question: &Question<'_>) {
    for source in &DATA_SOURCES {
        source.check_graph(question);
        for step in question.steps() {
            source.check_series(question, step);
        }
    }
}

/// Returns the fields with which the binary requests for merges and series start.
pub(super) fn selection(question: &Question<'_>) -> Vec<u8> {
    [
        field(1, question.measure.profile_type.as_bytes()),
        field(2, SELECTOR.as_bytes()),
        number(3, question.period.from as u64 * 1000),
        number(4, question.period.until as u64 * 1000),
    ]
    .concat()
}

impl DataSource {
    fn call<A: Message + Default>(&self, question: &Question<'_>, method: &str, more: Vec<u8>) -> A {
        let mut headers = vec![("User-Agent", self.user_agent), ("Connect-Protocol-Version", "1")];
        if self.forwards_headers {
            headers.extend([("X-Grafana-Org-Id", "1"), ("X-Datasource-Uid", "profiles")]);
        }
        let path = format!("/querier.v1.QuerierService/{method}");
        let body = [selection(question), more].concat();
        let response = question.server.client().exchange(&path, "application/proto", &headers, &body).unwrap();
        assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
        A::decode(response.body().as_slice()).expect("a response")
    }

    fn check_graph(&self, question: &Question<'_>) {
        let merged: wire::SelectMergeStacktracesResponse =
            self.call(question, "SelectMergeStacktraces", number(5, 16_384));
        let graph = merged.flamegraph.expect("a flame graph");
        let levels = Vec::from_iter(graph.levels.iter().map(|level| json!({"values": level.values})));
        let found = of_graph(&json!({"names": graph.names, "levels": levels}), 1.0);
        // Without the headers, the request looks like that of any Go program.
        let expected = if self.forwards_headers { question.means_or_amounts() } else { question.means_or_sums() };
        question.compare(&format!("the graph of {}", self.name), &found, &expected, EXACT);
    }

    fn check_series(&self, question: &Question<'_>, step: i64) {
        let [total] = &self.series(question, step, Vec::new())[..] else { panic!("{}: no single series", self.name) };
        self.compare(question, step, None, Some(total));
        let by_function = self.series(question, step, field(5, b"function"));
        for function in question.means().keys() {
            let found = by_function.iter().find(|series| series.labels[0].value == *function);
            self.compare(question, step, Some(function), found);
        }
    }

    fn series(&self, question: &Question<'_>, step: i64, group_by: Vec<u8>) -> Vec<Series> {
        let more = [group_by, double(6, step as f64), number(10, self.exemplar_type as u64)].concat();
        self.call::<wire::SelectSeriesResponse>(question, "SelectSeries", more).series
    }

    fn compare(&self, question: &Question<'_>, step: i64, function: Option<&str>, found: Option<&Series>) {
        let is_rate = !question.measure.is_gauge;
        // Such a request looks like that of any Go program, whose points must add up to the total.
        let gets_work = is_rate && !self.forwards_headers;
        let arithmetic: Arithmetic = match gets_work {
            true if step < 300 => Workload::amounts,
            true => Workload::sums,
            false => Workload::means,
        };
        let divisor = if is_rate && self.divides_rates_by_step && !gets_work { step as f64 } else { 1.0 };
        let mut steps = Steps::new();
        for point in found.iter().flat_map(|series| &series.points) {
            // A point stands at the end of its step.
            steps.insert(point.timestamp / 1000 - step, point.value / divisor);
        }
        // A series of sums can have a further point for the step before the period.
        steps.retain(|from, _| *from >= question.period.from);
        let what = format!("steps of {step} s of {} in {}", function.unwrap_or("the total"), self.name);
        question.compare_steps(&what, &steps, &question.by_step(step, arithmetic, function));
    }
}
