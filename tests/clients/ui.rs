//! The calls of the web UI: the flame graph with its table, and the timeline.

use serde_json::json;

use super::question::{EXACT, Question, Steps, list, number, of_graph, of_rows};
use super::workload::Workload;

pub(super) fn check(question: &Question<'_>) {
    let client = question.server.client().with_header("Accept", "application/json; reads-partial-headers=true");
    let options = json!({"weighted": true, "withFiles": true, "origins": true, "maxNodes": 1000, "maxFunctions": 100});
    let merged = client.call("querier.v1.QuerierService/SelectMergeStacktraces", &question.request(options));
    let scale = number(&merged["quantity"]["scale"]);
    let means = question.means();
    question.compare("the UI's graph", &of_graph(&merged["flamegraph"], scale), &means, EXACT);
    question.compare("the UI's table", &of_rows(&merged["functions"]["functions"], "self", scale), &means, EXACT);

    for step in question.steps() {
        let found = client.call("querier.v1.QuerierService/SelectQuantities", &question.request(json!({"step": step})));
        let mut points = Steps::new();
        for point in list(&found["total"]["points"]) {
            points.insert(number(&point["timestamp"]) as i64 / 1000, number(&point["value"]));
        }
        let expected = question.by_step(step, Workload::means, None);
        question.compare_steps(&format!("the UI's steps of {step} s"), &points, &expected);
    }
}
