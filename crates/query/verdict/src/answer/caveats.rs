//! Lists the limits of a comparison: the texts of its warnings, and what its method cannot tell.

use flamestore_model::QuantityKind;
use flamestore_report::answer::{Caveat, CaveatKind};
use flamestore_report::traffic::{HOW_TO_COUNT, HOW_TO_COUNT_ENDPOINTS};
use flamestore_report::{Report, RowKind, Warning};

use super::{Sides, causes, is_wall_time};

const TRUNCATED: &str = "The stacks exceed the memory of a query: some functions count as their callers.";
const SHARED_TIME: &str = "Only the time in which both sides ran is compared.";
const OUTSIDE_ROLLOUTS: &str = "The time of a rollout is left out.";
const WARMING_UP: &str =
    "The runtime compiles more than before, as it does after a start. That is not counted as a cause.";
const UNSAMPLED: &str =
    "The sides differ in their time without a stack, as on a busy machine. Only the total counts that change.";
const UNUSED_REQUESTS: &str =
    "The counts of requests are not used: they do not cover both sides, or lack a label of the selection.";
const IDLE_THREADS: &str = "Wall time includes idle threads, so a change can be a small percentage of it.";
const LEAKS: &str = "A comparison cannot tell a leak from more use, and can miss a small one. Use `growth` for that.";
const CALLS: &str = "Profiles do not count calls: a slower function has more calls, or slower ones.";

pub(super) fn of(report: &Report, sides: Sides) -> Vec<Caveat> {
    let has = |warning| report.warnings.contains(&warning);
    let mut caveats = Vec::new();
    if has(Warning::Truncated) {
        caveats.push(caveat(CaveatKind::Truncated, TRUNCATED));
    }
    if report.left.time.or(report.right.time).is_some() {
        caveats.push(caveat(CaveatKind::Sides, if report.concurrent { SHARED_TIME } else { OUTSIDE_ROLLOUTS }));
    }
    if let Some(advice) = &report.benchmark_advice {
        caveats.push(caveat(CaveatKind::Sides, advice));
    }
    if has(Warning::WarmingUp) {
        caveats.push(caveat(CaveatKind::Sides, WARMING_UP));
    }
    if has(Warning::Unsampled) {
        caveats.push(caveat(CaveatKind::Sides, UNSAMPLED));
    }
    if is_wall_time(report) {
        caveats.push(caveat(CaveatKind::Method, IDLE_THREADS));
    }
    if report.quantity == QuantityKind::Level {
        caveats.push(caveat(CaveatKind::Method, LEAKS));
    } else if causes(report).first().is_some_and(|cause| cause.kind == RowKind::Slower) {
        caveats.extend(on_calls(report, sides));
    }
    if has(Warning::UnusedRequests) {
        caveats.push(caveat(CaveatKind::Sides, UNUSED_REQUESTS));
    }
    caveats
}

/// A slower function may only have more calls, unless the requests of its endpoint, or of a run, are counted.
fn on_calls(report: &Report, sides: Sides) -> Vec<Caveat> {
    let calls = caveat(CaveatKind::Method, CALLS);
    match &report.requests {
        None if report.is_of_runs() || report.warnings.contains(&Warning::UnusedRequests) => vec![calls],
        // Only a running service can follow the advice.
        None if sides != Sides::Stored => vec![calls],
        None => vec![calls, caveat(CaveatKind::Method, HOW_TO_COUNT)],
        Some(requests) if requests.knows_endpoints || report.is_of_runs() => Vec::new(),
        Some(_) => vec![calls, caveat(CaveatKind::Method, HOW_TO_COUNT_ENDPOINTS)],
    }
}

fn caveat(kind: CaveatKind, text: &str) -> Caveat {
    Caveat { kind, text: text.to_owned() }
}
