//! Tests the findings of a detection against the counts of requests.
//!
//! - A finding that the requests explain is dropped, and leaves a [`TrafficRemark`].
//! - A deploy that has no regression gets one about all requests, if these cost more at equal traffic.
//! - That finding ends only with a rollback, or with counts that refute it. See [`recheck`].

use flamestore_compare::Sides;
use flamestore_detect::{Detection, Finding, HistoryScope, Method, Recheck, ShareEstimate};
use flamestore_flamegraph::quantity::QuantitySeries;
use flamestore_model::time::MINUTE_MS;
use flamestore_report::regressions::{ALL_FUNCTIONS, MeasuredChange, SAME_START_MS};
use flamestore_report::traffic::{RequestVerdict, TrafficChange};

use crate::labels::group_name;
use crate::traffic::all_requests::{Circumstances, MIN_CHANGE};
use crate::traffic::changes::Changes;

/// The last minutes show whether requests still cost more. A finding that they refute has ended at their start.
pub const RECENT_MS: i64 = 20 * MINUTE_MS;
/// A version still runs if its last profile is at most this much older than that of its service. One that was rolled back five
/// minutes ago does not.
const RUNNING_MS: i64 = 3 * MINUTE_MS;
/// A finding stands while the requests show this part of its size. So one of 40 % holds at 25 %, and ends at 10 %.
const MIN_CONFIRMED_PART: f64 = 0.5;

/// A change that is no finding, because the counts explain it or leave it open.
pub struct TrafficRemark {
    pub version_label: Option<String>,
    pub version: Option<String>,
    pub(super) text: String,
    /// `None` if the counts explain it.
    pub(super) verdict: Option<RequestVerdict>,
}

impl TrafficRemark {
    pub fn new(version_label: Option<String>, version: Option<String>, mut change: TrafficChange) -> Self {
        // Only a deploy can give a finding about all requests, so nothing else is left open.
        if version.is_none() {
            change.all_requests = None;
        }
        let mut clauses = change.lines(str::to_owned);
        clauses.extend(change.all_requests.map(|all| all.words()));
        let start = version.as_ref().map_or(String::new(), |version| format!("with version {version}, "));
        let verdict = change.all_requests.map(|all| all.verdict);
        TrafficRemark { version_label, version, text: start + &clauses.join("; "), verdict }
    }
}

/// Returns whether counts could change the result of a detection. Waiting times and levels do not follow the requests.
pub fn has_question<E>(detection: &Detection<E>, method: Method) -> bool {
    let has_changes = !detection.regressions.is_empty()
        || !detection.notices.is_empty()
        || !detection.young.is_empty()
        || !detection.unexplained.is_empty()
        || detection.load_change.is_some();
    has_changes && matches!(method, Method::Shares { .. })
}

/// Returns whether a stored finding was made without counts, and newer ones could explain it.
pub fn is_untested(known: &Finding, method: Method) -> bool {
    matches!(method, Method::Shares { .. }) && known.waiting().is_none() && known.requests.is_none()
}

/// Returns whether a finding about all functions is only more load: a request costs hardly more than other causes explain.
pub fn is_only_load(found: &Finding, changes: Changes<'_>) -> bool {
    let other_causes = found.measured.map_or(0.0, |measured| measured.other_functions);
    changes.of_cost_at_equal_mix() / (1.0 + other_causes) < 1.0 + MIN_CONFIRMED_PART * found.change.min(MIN_CHANGE)
}

/// Returns the parts of the sides of a finding in which its size was measured. Its requests are those of the same minutes.
pub fn measured_scopes(found: &Finding) -> Option<Sides<HistoryScope>> {
    let ranges = Sides::from(found.measured?.ranges?);
    Some(Sides::from_fn(|side| found.scopes[side].during(ranges[side].from_ms, ranges[side].until_ms)))
}

/// Adds the change of the requests to a finding that stands. A verdict on all requests would ignore its cause, so it gets none.
pub fn with_requests(found: Finding, changes: Changes<'_>, service: Option<Changes<'_>>) -> Finding {
    let change = changes.within_service(changes.describe(Circumstances::default()), service);
    Finding { requests: Some(TrafficChange { all_requests: None, ..change }), ..found }
}

/// Returns whether the version of a deploy has a regression about a function. That has the whole change of an instance already.
/// A notice does not count, so a small cause hides no growth of all requests.
pub fn has_cause<E>(detection: &Detection<E>, deploy: &Finding) -> bool {
    detection.regressions.iter().any(|found| is_of_same_deploy(found, deploy) && found.function != ALL_FUNCTIONS)
}

/// Restarts have no version, so only their times tell them apart.
fn is_of_same_deploy(found: &Finding, deploy: &Finding) -> bool {
    found.version == deploy.version && (!deploy.is_restart || found.since_ms.abs_diff(deploy.since_ms) <= SAME_START_MS)
}

/// Turns an unexplained deploy into a finding, if its requests all cost more.
pub fn about_all_requests(deploy: Finding, requests: TrafficChange, changes: Changes<'_>) -> Option<Finding> {
    let change = requests.regression()?;
    let MeasuredChange { other_functions, at_equal_load, .. } = deploy.measured?;
    let of_all_functions = change * (1.0 + other_functions);
    let of_instance = changes.of_cost_per_instance() - 1.0;
    let share = change / (1.0 + change);
    Some(Finding {
        change,
        shares: Sides { before: ShareEstimate { share: 1.0 - share, ..deploy.shares.before }, ..deploy.shares },
        measured: Some(MeasuredChange {
            at_equal_load,
            ..MeasuredChange::new(of_instance, of_all_functions, 0.0, other_functions)
        }),
        cost: deploy.cost * share,
        requests: Some(requests),
        ..deploy
    })
}

/// Returns the end of a new finding about all requests. `state` is that in the last minutes before `until_ms`.
pub fn end_of(found: &Finding, state: Recheck, until_ms: i64) -> Option<i64> {
    match state {
        Recheck::Holds | Recheck::Unknown => None,
        Recheck::Ended => found.ended_ms.or(Some((until_ms - RECENT_MS).max(found.scopes.after.until_ms))),
    }
}

/// Lets a finding about all requests replace the vaguer results about its version. It is listed if it lasted beyond `from_ms`.
pub fn add_finding<E>(detection: &mut Detection<E>, found: Finding, from_ms: i64) {
    detection.load_change.take_if(|load| found.version == load.version);
    detection.regressions.retain(|other| other.function != ALL_FUNCTIONS || !is_of_same_deploy(other, &found));
    if found.ended_ms.is_none_or(|ended_ms| ended_ms > from_ms) {
        detection.add(found);
    }
}

/// Keeps the remarks on versions without a finding. The cost of the others has its cause.
pub fn without_findings(mut remarks: Vec<TrafficRemark>, findings: &[Finding]) -> Vec<TrafficRemark> {
    remarks.retain(|remark| findings.iter().all(|found| found.version != remark.version));
    remarks
}

/// Returns the version in which a finding is checked again: its own while that runs, or else the newest one that does.
pub fn version_to_recheck<'a>(known: &Finding, recent_versions: &'a [QuantitySeries]) -> Option<&'a str> {
    let last_ms = recent_versions.iter().map(|one| one.summary.last_ms).max()?;
    let running = Vec::from_iter(recent_versions.iter().filter(|one| last_ms - one.summary.last_ms <= RUNNING_MS));
    let own = running.iter().find(|one| known.scopes.after.version.as_deref() == Some(group_name(one)));
    let newest = running.iter().max_by_key(|one| one.summary.first_ms);
    own.or(newest).copied().map(group_name)
}

/// `recent` has the baseline of a finding, and the last minutes of the [`version_to_recheck`]. Both sides of a restart have
/// one version.
pub fn is_rolled_back(known: &Finding, recent: &Sides<HistoryScope>) -> bool {
    !known.is_restart && recent.after.version == recent.before.version
}

/// Tells whether the requests of a finding about all of them still cost more. Less traffic makes a request dearer, so it
/// confirms nothing. More traffic makes it cheaper, so it refutes nothing while the same version runs.
pub fn recheck(known: &Finding, recent: &HistoryScope, changes: Changes<'_>) -> Recheck {
    let costs_more = changes.of_cost_at_equal_mix() >= 1.0 + MIN_CONFIRMED_PART * known.change;
    if costs_more {
        return if changes.has_less_traffic() { Recheck::Unknown } else { Recheck::Holds };
    }
    let is_same_version = recent.version == known.scopes.after.version;
    if changes.has_more_traffic() && is_same_version { Recheck::Unknown } else { Recheck::Ended }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::regressions::versions::tests::version;
    use crate::traffic::tests::scaled;

    /// Version 2 costs 40 % more.
    fn finding() -> Finding {
        let mut found = Finding { version: Some("2".to_owned()), change: 0.4, ..Finding::default() };
        found.scopes.after.version = found.version.clone();
        found
    }

    #[test]
    fn only_comparable_traffic_confirms_or_ends_a_finding() {
        let known = finding();
        for (requests, cost_of_each, expected) in [
            (1.0, 1.25, Recheck::Holds),
            (1.0, 1.1, Recheck::Ended),
            (0.5, 1.4, Recheck::Unknown),
            (2.0, 1.1, Recheck::Unknown),
        ] {
            let traffic =
                Sides { before: scaled(3.0, 1.0, 1.0), after: scaled(3.0, requests, requests * cost_of_each) };
            let state = recheck(&known, &known.scopes.after, Changes { traffic: traffic.as_ref() });
            assert_eq!(state, expected, "{requests} times the requests, at {cost_of_each} times the cost");
        }
        assert_eq!(end_of(&known, Recheck::Ended, 60 * MINUTE_MS), Some(40 * MINUTE_MS));
    }

    #[test]
    fn a_finding_is_checked_in_its_version_while_that_runs() {
        assert_eq!(version_to_recheck(&finding(), &[version("2", 0..19), version("3", 10..20)]), Some("2"));
        assert_eq!(version_to_recheck(&finding(), &[version("2", 0..15), version("1", 14..20)]), Some("1"));
    }
}
