//! Judges two selections of a service, whose load can differ.
//!
//! - `slower` tests what the slower functions add together, at equal load.
//! - `cost` tests the change of the cost of an instance, if it is beyond noise, or as far as the total confirms it. Load
//!   counts too. If more instances have absorbed a growth, it tests the total, as far as slower functions explain that.
//! - `regression` tests the same as `slower`. If the sides had the same load, it tests the larger of the two.
//!
//! Counts of requests can show that all requests cost more than the slower functions explain. For `regression`:
//!
//! - At equal traffic, that growth is added to that of the slower functions, and the sum decides.
//! - At other traffic, the condition is undecided if that sum would change its outcome.
//! - If the growth has a likely reason, such as a warm-up, the result only mentions it.
//!
//! For example, a function adds 3 %, and all instances cost 12 % more. `regression>5%` holds for a canary, which shares
//! the load of its baseline. It passes for today against yesterday, where the other 9 % may be load.

use flamestore_report::answer::Basis;
use flamestore_report::condition::{GateCondition, JudgedChange};
use flamestore_report::gate::{ConditionResult, Doubt, TOTAL, listed};
use flamestore_report::traffic::{AllRequests, RequestVerdict};
use flamestore_report::{Report, RowKind};

use super::results::{self, path, slower_names, slower_rows};
use super::{doubts, evidence};
use crate::answer::{figures, kind_words};
use crate::traffic::all_requests::MIN_CHANGE;

/// If one function has all of a growth, `cost` and `slower` differ by less than this, and the function is named.
const ROUNDING_PERCENT: f64 = 1e-6;

/// A total that has grown by this much more than an instance still confirms it, such as 16 % beside 15 %.
const MAX_TOTAL_EXCESS: f64 = 0.02;

/// A measured growth, and what a result says about it.
struct Growth {
    percent: f64,
    found: Vec<String>,
    text: String,
}

pub(super) fn judge(condition: &GateCondition, finding: JudgedChange, report: &Report) -> ConditionResult {
    match finding {
        JudgedChange::Slower => decide(condition, growth_of_functions(report)),
        JudgedChange::Cost => judge_cost(condition, report),
        JudgedChange::Regression => judge_regression(condition, report),
    }
}

pub(super) fn doubt(report: &Report) -> Option<Doubt> {
    let all = all_requests(report)?;
    (all.verdict == RequestVerdict::OtherTraffic).then_some(doubts::OTHER_TRAFFIC)
}

fn decide(condition: &GateCondition, growth: Growth) -> ConditionResult {
    if condition.holds(growth.percent) {
        results::holds(condition, growth.found, growth.text)
    } else {
        results::passes(condition, growth.text)
    }
}

/// The total leads the answer, so a result that passes says why a total over the limit does not count.
fn judge_cost(condition: &GateCondition, report: &Report) -> ConditionResult {
    let growth = growth_of_cost(report);
    let (Some(instance), Some(total), Some(noise)) = (report.change, report.total_change, report.total_noise) else {
        return decide(condition, growth);
    };
    let has_more_instances = 100.0 * (total - instance) > ROUNDING_PERCENT;
    let is_only_total_over = condition.holds(100.0 * total) && !condition.holds(growth.percent);
    if !(condition.is_upper_limit() && has_more_instances && is_only_total_over) {
        return decide(condition, growth);
    }
    let total_words = figures::change_words(Basis::Total, total);
    if total <= noise {
        results::passes(condition, format!("{}; {total_words} is within noise", growth.text))
    } else if condition.holds(slower_percent(report) + faster_percent(report)) {
        results::holds(condition, growth.found, format!("{total_words} in more instances; {}", growth.text))
    } else {
        let why = "does not count, because the further instances may serve more load";
        results::passes(condition, format!("{}; {total_words} {why}", growth.text))
    }
}

fn judge_regression(condition: &GateCondition, report: &Report) -> ConditionResult {
    let cost_decides = has_same_load(report) && cost_percent(report) > slower_percent(report) + ROUNDING_PERCENT;
    let growth = if cost_decides { growth_of_cost(report) } else { growth_of_functions(report) };
    match all_requests(report) {
        Some(all) => judge_with_all_requests(condition, report, growth, all),
        None if condition.holds(growth.percent) => results::holds(condition, growth.found, growth.text),
        None => results::passes(condition, growth.text + &remark_on_requests(condition, report)),
    }
}

fn judge_with_all_requests(
    condition: &GateCondition,
    report: &Report,
    growth: Growth,
    all: AllRequests,
) -> ConditionResult {
    let slower = slower_percent(report);
    let holds_with_requests = condition.holds(slower + (100.0 + slower) * all.change);
    let holds_without = condition.holds(growth.percent);
    let text = if slower > 0.0 || holds_without { format!("{}; {}", growth.text, all.words()) } else { all.words() };
    match all.verdict {
        RequestVerdict::CostMore => {
            let mut found = if holds_without { growth.found } else { Vec::new() };
            if !holds_with_requests {
                return ConditionResult { found, ..results::passes(condition, text) };
            }
            if !found.iter().any(|name| name == TOTAL) {
                found.push(TOTAL.to_owned());
            }
            results::holds(condition, found, text)
        }
        RequestVerdict::OtherTraffic if holds_with_requests != holds_without => {
            results::undecided(condition, doubts::OTHER_TRAFFIC, text)
        }
        _ => decide(condition, Growth { text, ..growth }),
    }
}

/// Instances that run side by side are taken to have the same load, unless their counts of requests deny that: a
/// function has grown with its endpoint, or a request has grown by less than half as much as an instance.
fn has_same_load(report: &Report) -> bool {
    let has_busier_endpoint = evidence::rows(report).iter().any(|row| row.kind == RowKind::Traffic);
    let cost_of_each = report.requests.as_ref().and_then(|requests| requests.cost_of_each);
    let has_more_requests = cost_of_each.is_some_and(|change| 100.0 * change < cost_percent(report) / 2.0);
    report.concurrent && !has_busier_endpoint && !has_more_requests
}

fn growth_of_functions(report: &Report) -> Growth {
    let found = slower_names(report);
    let text = if !found.is_empty() {
        slower_words(report)
    } else if report.requests.is_none() && cost_percent(report) > 0.0 {
        format!("{}; {}, which may be load", no_function_words(report), cost_words(report))
    } else {
        no_function_words(report)
    };
    Growth { percent: slower_percent(report), found, text }
}

fn growth_of_cost(report: &Report) -> Growth {
    let names = slower_names(report);
    let mut text = cost_words(report);
    if !names.is_empty() {
        text += &format!("; {}: {}", kind_words(report).slower, slower_words(report));
    }
    Growth { percent: cost_percent(report), found: [vec![TOTAL.to_owned()], names].concat(), text }
}

fn slower_percent(report: &Report) -> f64 {
    slower_rows(report).map(|row| 100.0 * row.change).sum()
}

/// It is negative.
fn faster_percent(report: &Report) -> f64 {
    evidence::rows(report).iter().filter(|row| row.kind == RowKind::Faster).map(|row| 100.0 * row.change).sum()
}

/// Returns 0 for a change within noise.
fn cost_percent(report: &Report) -> f64 {
    certain_cost(report).map_or(0.0, |(_, change)| 100.0 * change)
}

/// Scaling within a side makes the cost of an instance noisy, but not the total. So the total can confirm a growth. It
/// cannot if it has grown by more than an instance, because further instances then serve more load.
fn certain_cost(report: &Report) -> Option<(Basis, f64)> {
    let instance = report.change?;
    if instance.abs() > report.noise {
        return Some((Basis::Instance, instance));
    }
    let total = report.total_change?;
    let noise = report.total_noise?;
    (total > noise && total <= instance + MAX_TOTAL_EXCESS).then_some((Basis::Total, total))
}

fn all_requests(report: &Report) -> Option<AllRequests> {
    report.requests.as_ref()?.all_requests
}

fn slower_words(report: &Report) -> String {
    // The rows show measured costs, which differ from these figures if the load has changed.
    let load = if report.common == 0.0 { "" } else { " at equal load" };
    listed(&Vec::from_iter(slower_rows(report).map(|row| format!("{} (+{:.2}%{load})", path(row), 100.0 * row.change))))
}

fn no_function_words(report: &Report) -> String {
    let word = kind_words(report).slower;
    if word == "slower" { "no function is slower".to_owned() } else { format!("no function {word}") }
}

fn cost_words(report: &Report) -> String {
    match certain_cost(report) {
        Some((basis, change)) => figures::change_words(basis, change),
        None => figures::change_words(Basis::Instance, report.change.unwrap_or(0.0)) + ", within noise",
    }
}

/// `regression>5%` passes if requests cost 12 % more and no function stands out, so the result says why.
fn remark_on_requests(condition: &GateCondition, report: &Report) -> String {
    let of_same_mix = report.requests.as_ref().filter(|requests| requests.endpoints.is_empty());
    let cost_of_each = of_same_mix.and_then(|requests| requests.cost_of_each);
    let percent = 100.0 * cost_of_each.filter(|change| *change > report.noise).unwrap_or(0.0);
    if percent <= condition.number {
        return String::new();
    }
    let failing = 100.0 * MIN_CHANGE;
    format!("; requests cost {percent:.0} % more, which a machine can cause: that fails only from {failing:.0} %")
}

#[cfg(test)]
mod tests {
    use flamestore_report::gate::ConditionOutcome::{Holds, Passes, Undecided};
    use flamestore_report::traffic::TrafficChange;

    use super::*;
    use crate::gate::fixtures::{result, service, with_all_requests};

    #[test]
    fn a_slower_function_is_named_with_what_it_adds() {
        let outcomes = ["regression>19%", "slower>19%", "regression>21%"].map(|text| result(text, &service()).outcome);
        assert_eq!(outcomes, [Holds, Holds, Passes]);
        let canary = result("regression>19%", &Report { concurrent: true, ..service() });
        assert_eq!(canary.text, "shop.Price (+20.00%)");
        assert_eq!(canary.found, ["shop.Price"]);
    }

    #[test]
    fn growth_that_no_function_explains_is_a_regression_only_at_the_same_time() {
        let outcomes = |change: f64, concurrent: bool| {
            let report = Report { change: Some(change), noise: 0.1, concurrent, rows: Vec::new(), ..service() };
            ["regression>5%", "cost>5%", "slower>5%"].map(|text| result(text, &report).outcome)
        };
        assert_eq!(outcomes(0.2, true), [Holds, Holds, Passes]);
        assert_eq!(outcomes(0.2, false), [Passes, Holds, Passes]);
        assert_eq!(outcomes(0.08, true), [Passes; 3]);
    }

    #[test]
    fn the_total_only_confirms_the_cost_of_an_instance() {
        let cost = |change: f64, noise: f64, total: f64| {
            let totals = Report { total_change: Some(total), total_noise: Some(0.01), rows: Vec::new(), ..service() };
            result("cost>5%", &Report { change: Some(change), noise, ..totals }).outcome
        };
        assert_eq!(cost(0.15, 0.4, 0.15), Holds, "a scale-down within a side");
        assert_eq!(cost(0.5, 0.6, 0.0), Passes, "the same with equal code");
        assert_eq!(cost(0.15, 0.01, 0.035), Holds, "nine pods in place of ten, at the same load of each");
        assert_eq!(cost(0.06, 0.1, 1.1), Passes, "twice the pods for twice the load");
    }

    #[test]
    fn a_growth_that_more_instances_absorb_counts_if_slower_functions_explain_it() {
        // Each instance costs as much as before, and the function adds 20 %.
        let scaled = Report { change: Some(0.0), total_change: Some(0.2), total_noise: Some(0.01), ..service() };
        assert_eq!(["cost>19%", "cost>21%"].map(|text| result(text, &scaled).outcome), [Holds, Passes]);
        let mut offset = scaled.clone();
        let mut faster = offset.rows[0].clone();
        faster.kind = RowKind::Faster;
        faster.change = -0.2;
        offset.rows.push(faster);
        for (report, why) in [
            (Report { rows: Vec::new(), ..scaled.clone() }, "; total +20.0% does not count, because"),
            (offset, "; total +20.0% does not count, because"),
            (Report { total_noise: Some(0.3), ..scaled }, "; total +20.0% is within noise"),
        ] {
            let passed = result("cost>5%", &report);
            assert!(passed.outcome == Passes && passed.text.contains(why), "{passed:?}");
        }
    }

    #[test]
    fn a_canary_that_gets_more_requests_passes_and_its_cost_of_each_is_mentioned() {
        let canary = |cost_of_each: f64| {
            let requests = Some(TrafficChange { cost_of_each: Some(cost_of_each), ..TrafficChange::default() });
            result("regression>5%", &Report { concurrent: true, rows: Vec::new(), requests, ..service() })
        };
        assert_eq!([0.09, 0.11].map(|change| canary(change).outcome), [Passes, Holds]);
        assert!(canary(0.09).text.starts_with("no function is slower; requests cost 9 % more"));
    }

    #[test]
    fn a_growth_of_all_requests_counts_only_at_equal_traffic() {
        // The function adds 20 %, and all requests 30 % on top of that: 56 % together.
        let outcomes = |verdict| {
            let report = with_all_requests(verdict);
            ["regression>5%", "regression>55%", "regression>57%"].map(|text| result(text, &report).outcome)
        };
        assert_eq!(outcomes(RequestVerdict::CostMore), [Holds, Holds, Passes]);
        assert_eq!(outcomes(RequestVerdict::OtherTraffic), [Holds, Undecided, Passes]);
        assert_eq!(outcomes(RequestVerdict::WarmUp), [Holds, Passes, Passes]);
    }
}
