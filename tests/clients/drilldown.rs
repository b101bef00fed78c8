//! The calls that Profiles Drilldown sends from the browser. Its series and its flame graph come from the data source.

use flamestore_tests::Client;
use serde_json::{Value, json};

use super::grafana::selection;
use super::question::{EXACT, Question, list, number, of_pprof, of_rows};
use super::workload::Functions;

/// A node of a diff has the offset, the total and the self value of each side, and then its name.
const NODE_LENGTH: usize = 7;

pub(super) fn check(question: &Question<'_>) {
    let client = question.server.client().with_header("User-Agent", "Grafana/12.2.0");
    let client = client.with_header("X-Grafana-Org-Id", "1");
    let expected = question.means_or_amounts();

    let request = question.request(json!({"format": "PROFILE_FORMAT_FUNCTIONS"}));
    let table = client.call("querier.v1.QuerierService/SelectMergeStacktraces", &request);
    question.compare("Drilldown's table", &of_rows(&table["functions"]["functions"], "self", 1.0), &expected, EXACT);
    question.compare("Drilldown's download", &download(question, &client), &expected, EXACT);
    let diff = diff_with_itself(question, &client);
    question.compare("the left side of Drilldown's diff", &side(&diff, 2), &expected, EXACT);
    question.compare("the right side of Drilldown's diff", &side(&diff, 5), &expected, EXACT);
}

/// The details of a function come from the same call.
fn download(question: &Question<'_>, client: &Client) -> Functions {
    let path = "/querier.v1.QuerierService/SelectMergeProfile";
    let response = client.exchange(path, "application/proto", &[], &selection(question)).unwrap();
    assert_eq!(response.status(), 200, "{}", String::from_utf8_lossy(response.body()));
    of_pprof(response.body())
}

fn diff_with_itself(question: &Question<'_>, client: &Client) -> Value {
    let mut parameters = form_urlencoded::Serializer::new(String::new());
    for side in ["left", "right"] {
        parameters.append_pair(&format!("{side}Query"), &question.query());
        parameters.append_pair(&format!("{side}From"), &(question.period.from * 1000).to_string());
        parameters.append_pair(&format!("{side}Until"), &(question.period.until * 1000).to_string());
    }
    let text = client.get(&format!("/pyroscope/render-diff?{}", parameters.finish())).unwrap();
    serde_json::from_str::<Value>(&text).expect("JSON")["flamebearer"].take()
}

fn side(diff: &Value, self_index: usize) -> Functions {
    let mut functions = Functions::new();
    for node in list(&diff["levels"]).iter().flat_map(|level| list(level).chunks(NODE_LENGTH)) {
        let name = &diff["names"][number(&node[NODE_LENGTH - 1]) as usize];
        *functions.entry(name.as_str().expect("a name").to_owned()).or_default() += number(&node[self_index]);
    }
    functions
}
