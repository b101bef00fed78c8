//! Tests the alerts of incidents, renames and acceptances.

use flamestore_report::regressions::BYTES;

use super::*;

const MIB: f64 = 1_048_576.0;

/// Chooses a finding with its incident.
struct ById<'a>(&'a str);

impl Choice for ById<'_> {
    fn selects(&self, finding: &Regression) -> bool {
        finding.id == self.0
    }

    fn takes_incidents(&self) -> bool {
        true
    }
}

fn leak(function: &str, mib_per_hour: f64) -> Candidate {
    let mut found = candidate(function, Some("2"));
    found.regression.kind = RegressionKind::Growth;
    found.regression.profile_type = "heap".into();
    found.regression.cost_unit = BYTES.into();
    found.regression.cost = mib_per_hour * MIB;
    found.regression.growth_per_hour = Some(mib_per_hour * MIB);
    found
}

/// A cause of version 2. The function of [`opened`] has risen by 0.125.
fn with_rise(function: &str, rise: f64) -> Candidate {
    let mut found = candidate(function, Some("2"));
    found.regression.after.share = found.regression.before.share + rise;
    found
}

/// Evaluates as the server does, and passes the result through its stored form.
fn evaluate(findings: &mut Findings, observations: &[Observation], minute: i64) {
    findings.end_acceptances(minute * MINUTE);
    findings.apply(observations, minute * MINUTE);
    findings.name_alerts(AlsoAlerting::default());
    *findings = serde_json::from_value(json!(findings)).unwrap();
}

fn find(findings: &mut Findings, candidates: &[Candidate], minute: i64) {
    evaluate(findings, &[Observation::Analysis(candidates.to_vec())], minute);
}

fn ended(id: &str) -> Observation {
    Observation::Rechecked { id: id.into(), result: Recheck::Ended }
}

/// Returns the labels `profile_type` and `function` of each firing alert.
fn firing(findings: &Findings) -> Vec<String> {
    let alerts = findings.alerting(AlsoAlerting::default());
    let firing = alerts.iter().filter(|one| one.closed_at_ms.is_none()).map(|one| &one.regression);
    firing.map(|one| format!("{} {}", one.profile_type, one.function_in_alerts())).collect()
}

#[test]
fn a_leak_with_several_sites_has_one_alert_until_its_last_site_ends() {
    let mut findings = Findings::default();
    find(&mut findings, &[leak("counts", 50.0)], 90);
    let mut of_later_process = leak("histogram", 150.0);
    of_later_process.regression.version = None;
    of_later_process.regression.since_ms += 32 * MINUTE;
    find(&mut findings, &[leak("counts", 50.0), of_later_process], 95);
    assert_eq!(firing(&findings), ["heap counts"]);
    let alert = findings.alerting(AlsoAlerting::default())[0].clone();
    assert_eq!((alert.opened_at_ms, alert.regression.cost), (90 * MINUTE, 200.0 * MIB));
    assert_eq!(
        alert.regression.summary,
        "histogram is slower. Also in this incident: counts (grows by 50.0 MiB an hour)"
    );

    evaluate(&mut findings, &[ended("counts@2")], 100);
    assert_eq!(firing(&findings), ["heap counts"]);
    evaluate(&mut findings, &[ended("histogram@2")], 105);
    let alerts = findings.alerting(AlsoAlerting::default());
    assert_eq!(Vec::from_iter(alerts.iter().map(|one| one.closed_at_ms)), [Some(105 * MINUTE)]);
}

#[test]
fn a_deploy_has_one_alert_for_all_causes_and_measures_and_the_next_deploy_has_its_own() {
    let mut findings = Findings::default();
    find(&mut findings, &[encode(|it| it.regression.cost = 2.0), candidate("hash", Some("2"))], 70);
    let mut late_leak = leak("cache", 50.0);
    late_leak.regression.since_ms = 180 * MINUTE;
    find(&mut findings, &[late_leak], 240);
    assert_eq!(firing(&findings), ["cpu encode"]);
    let alert = findings.alerting(AlsoAlerting::default())[0].regression.clone();
    assert_eq!((alert.cost, alert.after.share - alert.before.share), (3.0, 0.25));
    find(&mut findings, &[candidate("parse", Some("3"))], 245);
    assert_eq!(firing(&findings), ["cpu encode", "cpu parse"]);
}

#[test]
fn the_findings_of_version_0_7_join_the_alert_of_the_oldest() {
    let mut findings = opened();
    analyse(&mut findings, vec![encode(|_| ()), leak("cache", 50.0), candidate("decode", Some("2"))], 75);
    assert!(findings.tracked.iter().all(|one| one.alert.is_none()));
    assert_eq!(firing(&findings), ["cpu encode"]);
}

#[test]
fn a_better_name_replaces_the_stored_one_without_a_new_alert() {
    let mut findings = Findings::default();
    find(&mut findings, &[with_rise("dispatch", 0.125)], 70);
    find(&mut findings, &[with_rise("hook", 0.1)], 75);
    assert_eq!(shown(&findings), ["hook@2 Open 70"]);
    assert_eq!(findings.tracked[0].former_functions, ["dispatch"]);
    assert_eq!(firing(&findings), ["cpu dispatch"]);
    assert_eq!(findings.alerting(AlsoAlerting::default())[0].regression.summary, "hook is slower");
}

#[test]
fn a_small_unconfirmed_or_vaguer_name_does_not_replace_the_stored_one() {
    let mut in_library = with_rise("gzip", 0.125);
    in_library.regression.library = Some("compress".into());
    let unconfirmed = Candidate { recheck: Recheck::Unknown, ..with_rise("save", 0.125) };
    for worse in [with_rise("flush", 0.02), with_rise("(all functions)", 0.125), in_library, unconfirmed] {
        let mut findings = opened();
        find(&mut findings, &[worse], 75);
        assert_eq!(shown(&findings), ["encode@2 Open 70"]);
    }
}

#[test]
fn an_acceptance_takes_the_incident_but_not_a_later_leak_or_a_far_larger_cause() {
    for (later, alert) in [(leak("cache", 50.0), "heap cache"), (with_rise("save", 0.5), "cpu save")] {
        let mut findings = Findings::default();
        find(&mut findings, &[encode(|_| ()), candidate("hash", Some("2"))], 70);
        assert_eq!(findings.accept(&ById("hash@2"), &[], &by_alice(), 72 * MINUTE).unwrap().len(), 2);
        assert!(firing(&findings).is_empty());
        find(&mut findings, &[later], 200);
        assert_eq!(firing(&findings), [alert]);
    }
}

#[test]
fn accepting_a_notice_leaves_the_regression_of_its_incident_open() {
    let mut findings = Findings::default();
    find(&mut findings, &[encode(|_| ()), notice("render")], 70);
    findings.accept(&ById("render@"), &[], &by_alice(), 72 * MINUTE).unwrap();
    assert_eq!(shown(&findings), ["encode@2 Open 70", "render@ Accepted 70"]);
}

fn notice_with_rise(rise: f64) -> Candidate {
    let mut found = with_rise("encode", rise);
    found.regression.is_notice = true;
    found
}

#[test]
fn only_a_far_smaller_size_of_the_same_cause_ends_its_alert() {
    let tiny = Candidate { is_far_below_limit: true, ..notice_with_rise(0.01) };
    let mut later_step = tiny.clone();
    later_step.regression.since_ms = 200 * MINUTE;
    for (notice, alerts) in [(tiny, 0), (notice_with_rise(0.04), 1), (later_step, 1)] {
        let mut findings = Findings::default();
        find(&mut findings, &[with_rise("encode", 0.06)], 65);
        find(&mut findings, &[notice], 250);
        assert_eq!((findings.listed().count(), firing(&findings).len()), (1, alerts));
    }
}

/// A step of `encode` without a deploy, with the id that an analysis has given it.
fn step(id: &str, minute: i64, before: f64, after: f64) -> Candidate {
    let mut found = candidate("encode", None);
    found.regression.id = id.into();
    found.regression.since_ms = minute * MINUTE;
    found.regression.before.share = before;
    found.regression.after.share = after;
    found.regression.cost = after - before;
    found
}

/// Returns the findings, and the id of the second step.
fn with_two_steps() -> (Findings, String) {
    let mut findings = Findings::default();
    let first = step("plain", 60, 0.1, 0.3);
    find(&mut findings, std::slice::from_ref(&first), 110);
    find(&mut findings, &[step("at 300", 300, 0.3, 0.34), first], 350);
    let id = findings.tracked[1].regression.id.clone();
    (findings, id)
}

#[test]
fn a_further_step_keeps_its_id_when_its_start_moves_or_the_first_leaves_the_range() {
    let (mut findings, second) = with_two_steps();
    find(&mut findings, &[step("at 305", 305, 0.3, 0.34), step("plain", 60, 0.1, 0.3)], 400);
    find(&mut findings, &[step("plain", 300, 0.3, 0.34)], 1800);
    assert_eq!(shown(&findings), ["plain Open 110", &*format!("{second} Open 350")]);
    assert_eq!(firing(&findings), ["cpu encode"]);
}

#[test]
fn each_step_is_accepted_and_ends_by_itself() {
    let (mut findings, second) = with_two_steps();
    findings.accept(&ById(&second), &[], &by_alice(), 355 * MINUTE).unwrap();
    assert_eq!(shown(&findings), ["plain Open 110", &*format!("{second} Accepted 350")]);
    assert_eq!(firing(&findings), ["cpu encode"]);

    let (mut findings, second) = with_two_steps();
    findings.accept(&ById("plain"), &[], &by_alice(), 355 * MINUTE).unwrap();
    assert_eq!(firing(&findings), ["cpu encode"]);
    let mut undone = step("at 300", 300, 0.3, 0.34);
    undone.regression.ended_ms = Some(400 * MINUTE);
    find(&mut findings, &[step("plain", 60, 0.1, 0.3), undone], 420);
    assert_eq!(shown(&findings), ["plain Accepted 110", &*format!("{second} Resolved 350")]);
    assert!(firing(&findings).is_empty());
}

#[test]
fn a_further_step_that_was_stored_with_the_plain_id_keeps_it() {
    let mut findings = Findings::default();
    find(&mut findings, &[step("plain", 300, 0.2, 0.5)], 350);
    find(&mut findings, &[step("at 300", 300, 0.2, 0.5), step("plain", 60, 0.1, 0.2)], 400);
    let [second, first] = &findings.tracked[..] else { panic!("{findings:?}") };
    assert_eq!((&*second.regression.id, second.regression.since_ms), ("plain", 300 * MINUTE));
    assert_ne!(first.regression.id, "plain");
}

fn with_accepted_notice() -> Findings {
    let mut findings = Findings::default();
    find(&mut findings, &[notice_with_rise(0.03)], 70);
    findings.accept(&ById("encode@2"), &[], &by_alice(), 72 * MINUTE).unwrap();
    findings
}

fn state_in_search(findings: &Findings, found: &Candidate) -> RegressionState {
    let mut searched = [found.regression.clone()];
    apply_acceptance(&[findings.tracked[0].regression.clone()], &mut searched);
    searched[0].state
}

#[test]
fn an_accepted_notice_opens_again_only_as_a_far_larger_regression() {
    for (rise, state, alerts) in [(0.055, RegressionState::Accepted, 0), (0.4, RegressionState::Open, 1)] {
        let mut findings = with_accepted_notice();
        find(&mut findings, &[notice_with_rise(rise)], 75);
        assert_eq!(shown(&findings), ["encode@2 Accepted 70"]);
        assert_eq!(state_in_search(&findings, &with_rise("encode", rise)), state);
        find(&mut findings, &[with_rise("encode", rise)], 80);
        assert_eq!((findings.tracked[0].regression.state, firing(&findings).len()), (state, alerts));
    }
}

#[test]
fn a_regression_that_has_outgrown_an_accepted_notice_can_be_accepted() {
    let mut findings = with_accepted_notice();
    let listed = [with_rise("encode", 0.4)];
    findings.accept(&ById("encode@2"), &listed, &by_alice(), 75 * MINUTE).unwrap();
    assert_eq!(state_in_search(&findings, &listed[0]), RegressionState::Accepted);
    find(&mut findings, &listed, 80);
    assert!(firing(&findings).is_empty());
}

#[test]
fn an_accepted_leak_covers_only_smaller_sites_of_its_version() {
    let mut findings = Findings::default();
    find(&mut findings, &[leak("histogram", 150.0)], 90);
    findings.accept(&ById("histogram@2"), &[], &by_alice(), 92 * MINUTE).unwrap();
    find(&mut findings, &[leak("histogram", 150.0), leak("counts", 50.0)], 95);
    assert_eq!(shown(&findings), ["histogram@2 Accepted 90", "counts@2 Accepted 95"]);
    let mut of_next_version = leak("sessions", 50.0);
    of_next_version.regression.version = Some("3".into());
    for new in [leak("sessions", 400.0), of_next_version] {
        let mut findings = findings.clone();
        find(&mut findings, &[leak("histogram", 150.0), leak("counts", 50.0), new], 100);
        assert_eq!(firing(&findings), ["heap sessions"]);
    }
}

#[test]
fn an_acceptance_lasts_until_its_end_and_then_alerts_only_if_the_finding_holds() {
    let end_minute = 30 * 1440;
    let terms = FindingAcceptance { end_ms: Some(end_minute * MINUTE), ..by_alice() };
    for (result, alerts) in [(Recheck::Holds, 1), (Recheck::Ended, 0)] {
        let mut findings = opened();
        findings.accept(&ById("encode@2"), &[], &terms, 72 * MINUTE).unwrap();
        evaluate(&mut findings, &[], end_minute - 1);
        assert_eq!(findings.tracked[0].acceptance((end_minute - 1) * MINUTE).as_ref(), Some(&terms));
        evaluate(&mut findings, &[Observation::Rechecked { id: "encode@2".into(), result }], end_minute);
        assert_eq!(firing(&findings).len(), alerts);
        assert_eq!(findings.tracked[0].terms(), FindingAcceptance::default());
    }
}

#[test]
fn a_second_acceptance_keeps_the_terms_of_the_first_unless_it_is_about_them() {
    let because = |reason: &str| FindingAcceptance { reason: Some(reason.into()), ..by_alice() };
    let mut findings = opened();
    let mut reasons = |listed: &[Candidate], terms| {
        let chosen = findings.accept(&ById("encode@2"), listed, &terms, 80 * MINUTE).unwrap();
        Vec::from_iter(chosen.into_iter().filter_map(|one| one.accepted_reason))
    };
    assert_eq!(reasons(&[], because("TLS")), ["TLS"]);
    assert_eq!(reasons(&[], by_alice()), ["TLS"]);
    assert_eq!(reasons(&[], because("mTLS")), ["mTLS"]);
    assert_eq!(reasons(&[leak("cache", 50.0)], because("cache")), ["mTLS", "cache"]);
}

#[test]
fn a_listed_finding_is_stored_for_its_acceptance_and_alerts_only_once_the_evaluation_has_found_it() {
    for is_found in [false, true] {
        let mut findings = Findings::default();
        let listed = [encode(|_| ()), candidate("parse", Some("3"))];
        findings.accept(&ById("encode@2"), &listed, &by_alice(), 65 * MINUTE).unwrap();
        assert_eq!(shown(&findings), ["encode@2 Accepted 65"]);
        find(&mut findings, &listed[..usize::from(is_found)], 70);
        assert!(firing(&findings).is_empty());
        assert_eq!(findings.undo_acceptances(&ById("encode@2"), 75 * MINUTE).len(), 1);
        assert_eq!(firing(&findings).len(), usize::from(is_found));
    }
}

#[test]
fn a_rolled_back_version_can_be_accepted_for_its_next_rollout() {
    let mut findings = opened();
    evaluate(&mut findings, &[ended("encode@2")], 80);
    let rolled_back = findings.tracked[0].regression.clone();
    findings.accept(&ById("encode@2"), &[], &by_alice(), 85 * MINUTE).unwrap();
    let again = encode(|it| it.regression.since_ms = 200 * MINUTE);
    let mut searched = [rolled_back, again.regression.clone()];
    apply_acceptance(&[findings.tracked[0].regression.clone()], &mut searched);
    let states = searched.map(|one| (one.state, one.acceptance.is_some()));
    assert_eq!(states, [(RegressionState::Resolved, true), (RegressionState::Accepted, true)]);
    find(&mut findings, &[again], 210);
    assert!(firing(&findings).is_empty());
}

/// Returns the findings of a sample, after checking that they are written as they were read.
fn read_whole(sample: &str) -> Findings {
    let stored = serde_json::from_str::<serde_json::Value>(sample).unwrap()["value"].take();
    let findings: Findings = serde_json::from_value(stored.clone()).unwrap();
    assert_eq!(json!(findings), stored);
    findings
}

#[test]
fn a_stored_finding_of_version_0_7_is_read_whole_and_keeps_its_alert() {
    let findings = read_whole(include_str!("../../../../../../../tests/golden/findings/1-with-requests.json"));
    // The label `function` has no file.
    let expected = Regression { file: None, ..findings.tracked[0].regression.clone() };
    assert_eq!(findings.alerting(AlsoAlerting::default())[0].regression, expected);
}

#[test]
fn stored_findings_keep_the_alerts_and_acceptances_that_version_0_8_adds() {
    let findings = read_whole(include_str!("../../../../../../../tests/golden/findings/1-with-incidents.json"));
    assert_eq!(firing(&findings), ["process_cpu:cpu:nanoseconds:cpu:nanoseconds encode"]);
    let accepted = &findings.tracked[2];
    assert!(accepted.is_only_listed);
    assert_eq!(accepted.terms().words(), "accepted by alice until 2099-01-01T00:00:00Z: TLS for all calls");
}
