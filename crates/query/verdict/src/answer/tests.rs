use flamestore_report::answer::{Basis, Tone};
use flamestore_report::traffic::{HOW_TO_COUNT, TrafficChange};
use flamestore_report::{CostChange, RowKind};
use serde_json::json;

use super::*;

/// Pods of one core each become `pods_after`, in which all functions cost `load` times as much. A cause adds `cause` cores.
fn deploy(pods_before: f64, pods_after: f64, load: f64, cause: f64) -> Report {
    let cost = load + cause;
    let side = |pods: f64, cost: f64| json!({"sum": 1, "value": 1e9 * pods * cost, "cost": 1e9 * cost, "instances": pods, "coverage": 1});
    let causes = (cause != 0.0).then(|| CauseCost {
        name: "main.save".to_owned(),
        kind: if cause > 0.0 { RowKind::Slower } else { RowKind::Faster },
        costs: CostChange::default(),
    });
    let verdict = if cause == 0.0 { Conclusion::without_causes(load - 1.0) } else { Conclusion::Changed };
    let costs = CostChange::default();
    let report = json!({
        "profileType": "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        "unit": "nanoseconds",
        "quantity": QuantityKind::Rate,
        "left": side(pods_before, 1.0),
        "right": side(pods_after, cost),
        "change": cost - 1.0,
        "totalChange": cost * pods_after / pods_before - 1.0,
        "noise": 0.01,
        "common": load - 1.0,
        "concurrent": false,
        "verdict": verdict,
        "warnings": [],
        "functions": 0,
        "matched": 0,
        "rows": [],
        "breakdown": {"whole": costs, "causes": Vec::from_iter(causes), "rest": costs, "isLoad": load != 1.0},
    });
    serde_json::from_value(report).unwrap()
}

fn answer(report: Report) -> ComparisonAnswer {
    of(&report, Sides::Stored)
}

fn lead(report: Report) -> String {
    answer(report).lead.unwrap().text
}

#[test]
fn the_total_leads_if_there_are_several_instances() {
    assert_eq!(lead(deploy(4.0, 4.0, 1.0, 0.15)), "total +15.0% (noise ±1.0%), 4.00 cores → 4.60 cores");
    assert_eq!(
        lead(deploy(2.0, 4.0, 1.0, 0.0)),
        "total +100.0% (noise ±1.0%), 2.00 cores → 4.00 cores, 2 → 4 instances"
    );
    let scaled_down = Report { noise: 0.3, total_noise: Some(0.02), ..deploy(4.0, 3.0, 4.0 / 3.0, 0.2) };
    assert_eq!(lead(scaled_down), "total +15.0% (noise ±2.0%), 4.00 cores → 4.60 cores, 4 → 3 instances");
    assert_eq!(lead(deploy(1.0, 1.02, 1.0, 0.15)), "cost per instance +15.0% (noise ±1.0%)");
}

#[test]
fn a_total_that_contradicts_the_conclusion_comes_second() {
    for (report, tone) in [
        (deploy(4.0, 2.0, 1.0, 0.15), Tone::Grew),
        (deploy(2.0, 4.0, 1.0, -0.15), Tone::Shrank),
        (deploy(4.0, 2.0, 1.2, 0.0), Tone::Quiet),
        (Report { total_noise: Some(0.4), ..deploy(4.0, 4.0, 1.0, 0.15) }, Tone::Grew),
    ] {
        let answer = answer(report);
        let bases = [answer.lead, answer.second].map(|figure| figure.unwrap().basis);
        assert_eq!((bases, answer.tone), ([Basis::Instance, Basis::Total], tone));
    }
}

#[test]
fn the_total_leads_if_the_load_is_spread_over_other_instances() {
    assert!(lead(deploy(4.0, 2.0, 1.9999, 0.0)).starts_with("total 0.0%"), "equal code in half the pods");
    assert!(lead(deploy(4.0, 5.0, 0.92, 0.0)).starts_with("total +15.0%"), "an autoscaler hides slower code");
}

#[test]
fn less_load_that_hides_a_cause_is_in_the_conclusion() {
    let answer = answer(deploy(4.0, 4.0, 0.5, 0.1));
    assert_eq!(answer.conclusion, "1 function slower, 0 faster; besides, most functions shrank alike by -50.0%");
    assert_eq!(answer.tone, Tone::Quiet);
}

#[test]
fn a_canary_has_only_the_cost_of_an_instance_and_no_other_load() {
    let answer = answer(Report { concurrent: true, total_change: None, ..deploy(9.0, 1.0, 1.2, 0.0) });
    assert_eq!((answer.lead.unwrap().basis, answer.second, answer.tone), (Basis::Instance, None, Tone::Grew));
}

#[test]
fn the_load_is_spread_only_if_the_total_has_changed_less_than_an_instance() {
    let title = |load| answer(deploy(4.0, 2.0, load, 0.0)).rest.unwrap().title;
    assert_eq!(title(2.0), "the load is spread over fewer instances");
    assert_eq!(title(1.2), "more load, or a slower machine");
}

#[test]
fn requests_are_the_reason_only_if_they_have_most_of_the_change() {
    let title = |change| {
        let requests = Some(TrafficChange { change, ..TrafficChange::default() });
        answer(Report { requests, ..deploy(1.0, 1.0, 1.5, 0.0) }).rest.unwrap().title
    };
    assert_eq!(title(0.4), "more requests");
    assert_eq!(title(0.1), "more load, or a slower machine");
}

#[test]
fn the_heaps_of_runs_have_no_load_and_no_instances() {
    let report = Report { quantity: QuantityKind::Level, ..deploy(1.0, 1.0, 1.5, 0.0) };
    let answer = of(&report, Sides::FilesOfRuns);
    assert_eq!(answer.headline, "most functions grew alike");
    assert_eq!(answer.rest.unwrap().words(), "(everything else)");
}

#[test]
fn causes_beyond_the_limit_are_not_counted_as_none() {
    let mut report = deploy(1.0, 1.0, 1.0, 0.15);
    let breakdown = report.breakdown.as_mut().unwrap();
    breakdown.other_causes = breakdown.causes.pop().map(|cause| cause.costs);
    assert_eq!(answer(report).conclusion, "some functions changed beyond noise");
}

#[test]
fn only_a_service_with_a_slower_function_is_told_how_to_count_requests() {
    let is_told =
        |cause, sides| of(&deploy(1.0, 1.0, 1.0, cause), sides).caveats.iter().any(|it| it.text == HOW_TO_COUNT);
    assert!(is_told(0.15, Sides::Stored));
    assert!(!is_told(0.15, Sides::Files));
    assert!(!is_told(-0.15, Sides::Stored));
}
