use flamestore_report::regressions::{CORES, FindingAcceptance, ShareEstimate};
use serde_json::json;

use super::*;

mod incidents;

pub(in crate::watch) const MINUTE: i64 = 60_000;
const DAY: i64 = 1440 * MINUTE;

/// A regression of the service `checkout` that starts after one hour and still lasts.
fn candidate(function: &str, version: Option<&str>) -> Candidate {
    let scope = json!({"fromMs": 0, "untilMs": 0, "version": null, "instance": null});
    let share = json!({"share": 0.1, "error": 0.01});
    let detected = json!({
        "kind": "deploy", "function": function, "version": version, "sinceMs": 60 * MINUTE, "before": share, "after": share,
        "change": 0.1, "cost": 1.0, "affectedInstances": 1, "instances": 1, "baseline": scope, "regressed": scope,
    });
    let regression = Regression {
        id: format!("{function}@{}", version.unwrap_or_default()),
        kind: if version.is_some() { RegressionKind::Deploy } else { RegressionKind::Change },
        service: "checkout".into(),
        profile_type: "cpu".into(),
        function: function.into(),
        version: version.map(str::to_owned),
        since_ms: 60 * MINUTE,
        before: ShareEstimate { share: 0.125, error: 0.0 },
        after: ShareEstimate { share: 0.25, error: 0.0 },
        cost: 1.0,
        cost_unit: CORES.into(),
        summary: format!("{function} is slower"),
        link: "https://profiles.example.org/regression?service=checkout".into(),
        ..Regression::default()
    };
    let regression = Regression { group: group(&regression), ..regression };
    let detected = serde_json::from_value(detected).unwrap();
    Candidate { regression, detected, recheck: Recheck::Holds, is_far_below_limit: false }
}

fn encode(change: impl FnOnce(&mut Candidate)) -> Candidate {
    let mut candidate = candidate("encode", Some("2"));
    change(&mut candidate);
    candidate
}

fn by_alice() -> FindingAcceptance {
    FindingAcceptance { author: Some("alice".into()), ..FindingAcceptance::default() }
}

fn analyse(findings: &mut Findings, candidates: Vec<Candidate>, minute: i64) {
    findings.apply(&[Observation::Analysis(candidates)], minute * MINUTE);
}

fn recheck(findings: &mut Findings, result: Recheck, now_ms: i64) {
    findings.apply(&[Observation::Rechecked { id: "encode@2".into(), result }], now_ms);
}

/// One finding that was opened in minute 70.
pub(in crate::watch) fn opened() -> Findings {
    let mut findings = Findings::default();
    analyse(&mut findings, vec![encode(|_| ())], 70);
    findings
}

/// Returns the id, the state and the minute of the opening of each finding.
fn shown(findings: &Findings) -> Vec<String> {
    let line =
        |one: &Tracked| format!("{} {:?} {}", one.regression.id, one.regression.state, one.opened_at_ms / MINUTE);
    findings.tracked.iter().map(line).collect()
}

#[test]
fn a_finding_opens_once_and_follows_later_analyses() {
    let mut findings = opened();
    analyse(&mut findings, vec![encode(|_| ())], 70);
    assert_eq!(findings, opened());
    analyse(&mut findings, vec![encode(|s| (s.regression.cost, s.regression.since_ms) = (3.0, 58 * MINUTE))], 75);
    assert_eq!(shown(&findings), ["encode@2 Open 70"]);
    assert_eq!(findings.tracked[0].regression.cost, 3.0);
}

#[test]
fn a_finding_keeps_its_group_when_it_gains_a_workload() {
    let mut findings = opened();
    let mut seen = encode(|it| it.regression.workload = Some("cart".into()));
    seen.regression.id = "of-cart".into();
    seen.regression.group = group(&seen.regression);
    let first_group = findings.tracked[0].regression.group.clone();
    assert_ne!(seen.regression.group, first_group);
    for minute in [75, 80] {
        analyse(&mut findings, vec![seen.clone()], minute);
        findings = serde_json::from_value(json!(findings)).unwrap();
        assert_eq!(shown(&findings), ["of-cart Open 70"]);
        assert_eq!(findings.tracked[0].regression.group, first_group);
    }
}

#[test]
fn a_finding_that_was_closed_by_a_clock_ahead_expires_a_day_after_the_correction() {
    let mut findings = opened();
    recheck(&mut findings, Recheck::Ended, 365 * DAY);
    findings.apply(&[], DAY);
    assert_eq!((findings.tracked[0].closed_at_ms, findings.evaluated_at_ms), (Some(DAY), Some(DAY)));
    findings.apply(&[], 2 * DAY + 1);
    assert!(findings.tracked.is_empty());
}

#[test]
fn a_finding_outlasts_its_baseline_and_gaps_until_it_ends() {
    let mut findings = opened();
    for day in 1..30 {
        analyse(&mut findings, Vec::new(), day * 1440);
        recheck(&mut findings, if day % 6 == 0 { Recheck::Holds } else { Recheck::Unknown }, day * DAY);
        assert_eq!(shown(&findings), ["encode@2 Open 70"]);
    }
    recheck(&mut findings, Recheck::Ended, 30 * DAY);
    findings.apply(&[], 31 * DAY);
    assert_eq!(shown(&findings), ["encode@2 Resolved 70"]);
    findings.apply(&[], 31 * DAY + 1);
    assert!(findings.tracked.is_empty());
}

#[test]
fn a_finding_is_dropped_with_its_profiles_or_after_a_week_without_data() {
    let mut findings = opened();
    findings.apply(&[], 70 * MINUTE + 7 * DAY);
    assert_eq!(findings.tracked.len(), 1);
    findings.apply(&[], 71 * MINUTE + 7 * DAY);
    assert!(findings.tracked.is_empty());
    findings = opened();
    findings.apply(&[Observation::Deleted { id: "encode@2".into() }], 75 * MINUTE);
    assert!(findings.tracked.is_empty());
}

#[test]
fn a_resolved_finding_opens_again_only_if_the_newest_profiles_show_it() {
    let mut findings = opened();
    analyse(&mut findings, vec![encode(|s| s.regression.ended_ms = Some(30 * MINUTE))], 75);
    assert_eq!(shown(&findings), ["encode@2 Open 70"], "that was an earlier occurrence");
    analyse(&mut findings, vec![encode(|s| s.regression.ended_ms = Some(77 * MINUTE))], 80);
    assert_eq!(findings.tracked[0].regression.ended_ms, Some(77 * MINUTE));
    analyse(&mut findings, vec![encode(|s| s.recheck = Recheck::Unknown)], 85);
    analyse(&mut findings, vec![encode(|s| s.recheck = Recheck::Ended)], 90);
    assert_eq!(shown(&findings), ["encode@2 Resolved 70"]);
    analyse(&mut findings, vec![encode(|_| ())], 95);
    assert_eq!(shown(&findings), ["encode@2 Open 95"]);
}

#[test]
fn a_regression_that_has_ended_opens_no_finding() {
    let mut findings = Findings::default();
    analyse(&mut findings, vec![encode(|s| s.regression.ended_ms = Some(65 * MINUTE))], 70);
    analyse(&mut findings, vec![encode(|s| s.recheck = Recheck::Ended)], 75);
    assert!(findings.tracked.is_empty());
}

#[test]
fn another_name_for_a_cause_opens_no_finding_but_a_second_cause_does() {
    let mut findings = opened();
    analyse(&mut findings, vec![candidate("marshal", Some("2"))], 75);
    analyse(&mut findings, vec![candidate("encode", None)], 80);
    assert_eq!(shown(&findings), ["marshal@2 Open 70"]);
    analyse(&mut findings, vec![encode(|_| ()), candidate("hash", Some("2"))], 85);
    assert_eq!(shown(&findings), ["encode@2 Open 70", "hash@2 Open 85"]);
}

#[test]
fn an_accepted_finding_stays_silent_until_its_function_gets_worse_again() {
    let mut findings = Findings::default();
    let mut step = candidate("encode", None);
    analyse(&mut findings, vec![step.clone()], 70);
    findings.tracked[0].accept(&by_alice(), 72 * MINUTE);
    analyse(&mut findings, vec![step.clone()], 75);
    assert_eq!(shown(&findings), ["encode@ Accepted 70"]);
    assert_eq!(findings.tracked[0].accepted_by.as_deref(), Some("alice"));
    step.regression.since_ms = 200 * MINUTE;
    analyse(&mut findings, vec![step], 210);
    assert_eq!(shown(&findings), ["encode@ Open 210"]);
    findings.tracked[0].accept(&by_alice(), 215 * MINUTE);
    findings.tracked[0].undo_acceptance(220 * MINUTE);
    assert_eq!((shown(&findings), findings.tracked[0].closed_at_ms), (vec!["encode@ Open 220".to_owned()], None));
}

#[test]
fn only_the_most_expensive_findings_are_kept() {
    let with_cost = |cost: u32| {
        let mut one = candidate(&format!("f{cost}"), None);
        one.regression.cost = cost.into();
        one
    };
    let mut findings = Findings::default();
    analyse(&mut findings, (100..400).chain(0..100).map(with_cost).collect(), 70);
    let costs: Vec<f64> = findings.tracked.iter().map(|one| one.regression.cost).collect();
    assert_eq!(costs, (200..400).rev().map(f64::from).collect::<Vec<_>>());
}

#[test]
fn rechecks_in_quick_succession_need_no_write() {
    let mut findings = opened();
    recheck(&mut findings, Recheck::Holds, 70 * MINUTE + 49_000);
    assert_eq!(findings, opened());
    recheck(&mut findings, Recheck::Holds, 71 * MINUTE);
    assert_eq!((findings.evaluated_at_ms, findings.tracked[0].confirmed_at_ms), (Some(71 * MINUTE), 71 * MINUTE));
}

#[test]
fn a_regression_of_the_next_version_is_another_one() {
    let is_same = |version: &str, minute: i64| {
        let other = Regression { since_ms: minute * MINUTE, ..candidate("encode", Some(version)).regression };
        is_same_regression(&encode(|_| ()).regression, &other)
    };
    assert_eq!([is_same("2", 65), is_same("3", 88), is_same("2", 200)], [true, false, false]);
}

#[test]
fn a_lock_alerts_only_on_request_and_is_hidden_from_older_versions() {
    let mut findings = opened();
    assert_eq!(findings.alerting(AlsoAlerting::default()).len(), 1);
    findings.tracked[0].regression.profile_type = "mutex:delay:nanoseconds:contentions:count".to_owned();
    assert_eq!([false, true].map(|locks| findings.alerting(AlsoAlerting { locks, notices: false }).len()), [0, 1]);
    let stored = serde_json::to_value(&findings).unwrap();
    assert_eq!(stored["findings"], serde_json::json!([]));
    assert!(serde_json::from_value::<Findings>(stored).unwrap().tracked[0].regression.is_about_lock());
}

fn notice(function: &str) -> Candidate {
    let mut found = candidate(function, None);
    found.regression.is_notice = true;
    found
}

#[test]
fn a_notice_alerts_only_on_request_and_is_hidden_from_older_versions() {
    let mut findings = Findings::default();
    analyse(&mut findings, vec![notice("render")], 70);
    assert_eq!([false, true].map(|notices| findings.alerting(AlsoAlerting { locks: true, notices }).len()), [0, 1]);
    let stored = serde_json::to_value(&findings).unwrap();
    assert_eq!(stored["findings"], json!([]));
    assert_eq!(serde_json::from_value::<Findings>(stored).unwrap(), findings);
}

#[test]
fn a_notice_that_lasts_alerts_and_a_later_one_does_not_end_that() {
    for function in ["render", "encode"] {
        let mut findings = Findings::default();
        analyse(&mut findings, vec![notice("render")], 75);
        let mut lasting = candidate(function, None);
        lasting.regression.caller = Some("render".into());
        analyse(&mut findings, vec![lasting], 120);
        let mut spike = notice(function);
        spike.regression.since_ms = 2000 * MINUTE;
        spike.regression.ended_ms = Some(2030 * MINUTE);
        analyse(&mut findings, vec![spike], 2040);
        assert_eq!(shown(&findings), [format!("{function}@ Open 120")]);
        assert_eq!(findings.alerting(AlsoAlerting::default()).len(), 1);
    }
}

#[test]
fn an_accepted_notice_does_not_silence_a_regression_in_another_place() {
    let mut findings = Findings::default();
    analyse(&mut findings, vec![notice("render")], 75);
    findings.tracked[0].accept(&by_alice(), 80 * MINUTE);
    analyse(&mut findings, vec![candidate("encode", None)], 120);
    assert_eq!(shown(&findings), ["encode@ Open 120", "render@ Accepted 75"]);
}

#[test]
fn an_acceptance_covers_another_name_but_no_second_cause_or_next_version() {
    let covered = |found: [(&str, &str); 2]| {
        let mut all = found.map(|(function, version)| candidate(function, Some(version)).regression);
        apply_acceptance(&[encode(|it| it.regression.state = RegressionState::Accepted).regression], &mut all);
        all.map(|one| one.state == RegressionState::Accepted)
    };
    assert_eq!(covered([("save", "2"), ("encode", "3")]), [true, false]);
    assert_eq!(covered([("save", "2"), ("encode", "2")]), [false, true]);
}

#[test]
fn an_acceptance_does_not_cover_another_open_finding() {
    let mut all = ["save", "parse"].map(|function| candidate(function, Some("2")).regression);
    let stored = [encode(|it| it.regression.state = RegressionState::Accepted).regression, all[1].clone()];
    apply_acceptance(&stored, &mut all);
    assert_eq!(all.map(|one| one.state), [RegressionState::Accepted, RegressionState::Open]);
}

#[test]
fn a_later_namesake_gets_its_own_finding_and_alert_and_the_first_one_keeps_its_id() {
    let load = |file: &str, since_minute: i64| {
        let mut candidate = candidate("load", None);
        candidate.regression.file = Some(file.into());
        candidate.regression.since_ms = since_minute * MINUTE;
        candidate
    };
    let mut findings = Findings::default();
    analyse(&mut findings, vec![load("users.py", 60)], 110);
    analyse(&mut findings, vec![load("orders.py", 300), load("shop/users.py", 60)], 350);
    // The first one is too old for this analysis.
    analyse(&mut findings, vec![load("orders.py", 300)], 1900);
    findings.tracked.sort_by_key(|one| one.opened_at_ms);
    let alerts = findings.tracked.iter().map(|one| (one.regression.function_in_alerts(), one.opened_at_ms / MINUTE));
    assert_eq!(Vec::from_iter(alerts), [("load".to_owned(), 110), ("load (orders.py)".to_owned(), 350)]);
    assert_eq!(findings.tracked[0].regression.id, "load@");
}
