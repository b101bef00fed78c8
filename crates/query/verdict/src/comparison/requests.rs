//! Corrects a report with the counts of requests.
//!
//! A cause that has only followed the requests of an endpoint becomes a row of the kind `traffic`. Then the growth that the
//! remaining causes leave unexplained is judged by [`crate::traffic`].

use flamestore_compare::Sides;
use flamestore_model::meaning::is_waiting;
use flamestore_model::senders::WarmUp;
use flamestore_model::{ProfileType, QuantityKind};
use flamestore_report::traffic::{RequestVerdict, TrafficChange};
use flamestore_report::{Conclusion, Report, Row, Warning};

use super::side::SideFacts;
use crate::traffic::Traffic;
use crate::traffic::all_requests::Circumstances;

/// Each tested cause needs a read of both sides. Of more causes, the smaller ones stand untested.
const MAX_TESTED_CAUSES: usize = 20;

/// Returns whether both sides are load tests or benchmarks that have stated their requests.
pub(super) fn are_stated(traffic: Sides<&Traffic>) -> bool {
    traffic.before.is_one_number && traffic.after.is_one_number
}

/// Returns the first causes, which may be only traffic. Levels and waiting times do not follow the requests.
pub fn causes_to_test<'a>(causes: &'a [Row], profile_type: &ProfileType) -> &'a [Row] {
    if QuantityKind::of(profile_type) != QuantityKind::Rate || is_waiting(profile_type) {
        return &[];
    }
    &causes[..causes.len().min(MAX_TESTED_CAUSES)]
}

/// Excuses the causes that are only traffic, and returns the others. `endpoints` has the result for each tested cause: the
/// endpoint whose requests explain it, if there is one.
pub fn excuse_causes<'a>(report: &mut Report, causes: &'a [Row], endpoints: Vec<Option<String>>) -> Vec<&'a Row> {
    let mut remaining = Vec::from_iter(causes);
    for (cause, endpoint) in causes.iter().zip(endpoints) {
        if let Some(endpoint) = endpoint {
            report.excuse(&cause.name, endpoint);
            remaining.retain(|other| other.name != cause.name);
        }
    }
    if remaining.is_empty() && report.verdict == Conclusion::Changed {
        report.verdict = Conclusion::without_causes(report.common);
    }
    remaining
}

/// Collects the facts by which the growth of all requests is judged. `remaining_causes` are those that were not excused.
pub fn circumstances(report: &Report, remaining_causes: &[&Row], right: &SideFacts) -> Circumstances {
    Circumstances {
        explained: remaining_causes.iter().map(|row| row.change).sum(),
        noise: report.noise,
        is_of_runs: report.is_of_runs(),
        warm_up: if report.warnings.contains(&Warning::WarmingUp) { WarmUp::Slow } else { right.labels.warm_up },
        age_ms: 0,
        is_spread: false,
    }
}

/// Adds the change of the traffic to a report. If both sides [state their requests](are_stated), they have no other load that could
/// explain a higher cost of a request. Such a growth then always has the verdict `CostMore`.
pub fn add_change(report: &mut Report, mut change: TrafficChange, traffic: Sides<&Traffic>) {
    if are_stated(traffic)
        && let Some(all) = &mut change.all_requests
    {
        all.verdict = RequestVerdict::CostMore;
    }
    report.requests = Some(change);
}
