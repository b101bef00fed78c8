//! Names the stacks that no cause explains.
//!
//! They are "everything else", unless most of them changed by one factor. The first reason that fits is then their title:
//!
//! 1. The counts show that each request costs more.
//! 2. The counts show that the requests of an instance changed with them.
//! 3. The sides are runs of the same work, so it is the machine.
//! 4. The same load is spread over another number of instances. That fits if four pods become two and each costs twice as
//!    much, but not if each costs 20 % more.
//! 5. It is the load or the machine. For a gauge, it is the load, a leak or a restart.

use flamestore_model::QuantityKind;
use flamestore_report::Report;
use flamestore_report::answer::Rest;
use flamestore_report::traffic::TrafficChange;

use super::conclusion::alike;
use super::{causes, is_scaled, is_total_steadier, is_wall_time};

/// The requests are the reason if they have more than this part of the change. 10 % more do not explain a growth of 50 %.
const MIN_PART_OF_REQUESTS: f64 = 0.5;

const EVERYTHING_ELSE: &str = "everything else";

pub(super) fn of(report: &Report, are_runs: bool) -> Option<Rest> {
    let breakdown = report.breakdown.as_ref()?;
    if !breakdown.is_load || is_less_idle(report) {
        let has_causes = !breakdown.causes.is_empty() || breakdown.other_causes.is_some();
        return has_causes.then(|| rest("", Title::Alone(EVERYTHING_ELSE), report));
    }
    Some(if report.is_of_runs() || do_requests_cost_more(report) {
        rest("alike", title(report), report)
    } else if are_runs {
        // The heaps of two runs have no load.
        rest("alike", Title::Alone(EVERYTHING_ELSE), report)
    } else {
        rest("load", title(report), report)
    })
}

enum Title {
    Alone(&'static str),
    /// It is followed by its evidence: most functions grew alike, or shrank alike.
    WithReason(&'static str),
}

fn rest(kind: &str, title: Title, report: &Report) -> Rest {
    let (title, reason) = match title {
        Title::Alone(title) => (title, None),
        Title::WithReason(title) => (title, Some(alike(report).to_owned())),
    };
    Rest { kind: kind.to_owned(), title: title.to_owned(), reason }
}

fn title(report: &Report) -> Title {
    let has_grown = report.common > 0.0;
    let either = |grown, shrunk| if has_grown { grown } else { shrunk };
    if has_grown && do_requests_cost_more(report) {
        Title::WithReason("requests cost more")
    } else if follows_requests(report) && !is_spread(report) {
        Title::WithReason(either("more requests", "fewer requests"))
    } else if report.is_of_runs() {
        Title::Alone(either(
            "most functions grew alike, as on a slower machine",
            "most functions shrank alike, as on a faster machine",
        ))
    } else if report.quantity == QuantityKind::Level {
        Title::WithReason(either("more load, or a leak in many places", "less load, or a restart"))
    } else if is_spread(report) {
        Title::Alone(either("the load is spread over fewer instances", "the load is spread over more instances"))
    } else {
        Title::WithReason(either("more load, or a slower machine", "less load, or a faster machine"))
    }
}

/// Threads that wait longer in one function are idle for less time, which is no change of the load.
fn is_less_idle(report: &Report) -> bool {
    is_wall_time(report) && report.common < 0.0 && !causes(report).is_empty()
}

fn do_requests_cost_more(report: &Report) -> bool {
    report.requests.as_ref().and_then(TrafficChange::regression).is_some()
}

fn follows_requests(report: &Report) -> bool {
    let Some(requests) = &report.requests else { return false };
    requests.change_per_instance.unwrap_or(requests.change) / report.common > MIN_PART_OF_REQUESTS
}

fn is_spread(report: &Report) -> bool {
    is_scaled(report) && is_total_steadier(report)
}
