//! Reports for the tests of the gate.

use flamestore_report::gate::{ConditionResult, FileFacts, Files};
use flamestore_report::runs::RunKind;
use flamestore_report::traffic::{AllRequests, RequestVerdict, TrafficChange};
use flamestore_report::{Report, Row};
use serde_json::json;

use super::ComparisonGate;

/// One core for 100 s, and a later time in which `shop.Price` adds 20 %.
pub(crate) fn service() -> Report {
    let side =
        |cost: f64| json!({"sum": (100.0 * cost) as i64, "value": cost, "cost": cost, "instances": 1, "coverage": 1});
    let report = json!({
        "profileType": "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        "unit": "nanoseconds",
        "quantity": "rate",
        "left": side(1e9),
        "right": side(1.2e9),
        "change": 0.2,
        "noise": 0.03,
        "common": 0,
        "concurrent": false,
        "verdict": "changed",
        "warnings": [],
        "functions": 1,
        "matched": 1,
        "rows": [row("shop.Price", 0.2)],
    });
    serde_json::from_value(report).unwrap()
}

/// The same function in two runs, whose totals differ by `total_change`.
pub(crate) fn runs(total_change: f64) -> Report {
    let mut report = Report { total_change: Some(total_change), ..service() };
    report.left.run_seconds = Some(100.0);
    report.right.run_seconds = Some(100.0);
    report
}

/// The service, if all its requests cost 30 % more than the function explains.
pub(super) fn with_all_requests(verdict: RequestVerdict) -> Report {
    let all_requests = Some(AllRequests { change: 0.3, verdict });
    Report { requests: Some(TrafficChange { all_requests, ..TrafficChange::default() }), ..service() }
}

/// A slower function that had a fifth of a core.
pub(crate) fn row(name: &str, change: f64) -> Row {
    let amount = json!({"sum": 1, "cost": 0.2e9, "share": 0.2});
    let amounts = json!({"left": amount, "right": amount});
    let row = json!({
        "name": name,
        "kind": "slower",
        "change": change,
        "noise": 0.01,
        "before": 0.2e9,
        "after": (0.2 + change) * 1e9,
        "difference": change * 1e9,
        "total": amounts,
        "self": amounts,
        "folded": [],
        "foldedCount": 0,
        "callers": [],
        "callees": [],
    });
    serde_json::from_value(row).unwrap()
}

/// Two files with a benchmark for each of `after_nanos`, which took 100 ns before.
pub(super) fn files(run: RunKind, after_nanos: &[f64]) -> Files {
    let file = |nanos: &[f64]| {
        let named = nanos.iter().enumerate().map(|(index, nanos)| (format!("Benchmark{index}"), *nanos));
        FileFacts { run, iteration_nanos: named.collect() }
    };
    Files { left: file(&vec![100.0; after_nanos.len()]), right: file(after_nanos) }
}

pub(crate) fn completed(conditions: &[&str], report: &Report, files: Option<Files>) -> Report {
    let conditions = Vec::from_iter(conditions.iter().map(|text| (*text).to_owned()));
    let mut report = report.clone();
    crate::complete(&mut report, &ComparisonGate::new(&conditions, files).unwrap());
    report
}

pub(super) fn result(condition: &str, report: &Report) -> ConditionResult {
    completed(&[condition], report, None).conditions.remove(0)
}
