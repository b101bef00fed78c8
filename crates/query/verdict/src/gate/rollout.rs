//! Selects the findings of `/api/v1/regressions` that concern a rollout, and decides whether it may go on.
//!
//! The first of these that is true gives the outcome:
//!
//! 1. It *fails* if a selected finding is open, and its service was read completely. A resolved finding counts if a
//!    version is asked for, because that version stays slow after its rollback. Locks and notices count only on request.
//!    An accepted finding never counts. The open findings of the continuous evaluation count even if the search has missed
//!    them or has partial data.
//! 2. It is *partial* if findings that would count may be missing.
//! 3. It has *too little data* if no service got the version, if one has run it or its latest deploy or restart for too short
//!    a time, or if the search could make no statement about one.
//! 4. It *passes*.
//!
//! Each deployment that got the version counts, so the outcome is that of the worst. The lack of data in one is excused if
//! the same program was judged in another, it has cost less than half as much as that one in the last minutes, and either:
//!
//! - it is nearly idle, so waiting would not help. A standby that has just got the traffic costs too much;
//! - no version is asked for, and it is new. An example is a preview.
//!
//! A pass names the excused deployments, each with its reason.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use flamestore_detect::Sufficiency;
use flamestore_model::kubernetes::short_digest;
use flamestore_model::time_text::rfc3339;
use flamestore_model::{ProfileType, QuantityKind};
use flamestore_report::gate::{RolloutOutcome, RolloutResult, listed};
use flamestore_report::regressions::{
    CheckStatus, DeployMark, Regression, RegressionKind, RegressionReport, RegressionState, ServiceCheck,
};

/// The options of a request. The default selects all findings, and asks for no outcome.
#[derive(Debug, Default)]
pub struct RolloutGate {
    /// Only the findings that this version, tag or digest brought, and the lasting ones without a version that began while
    /// it ran.
    pub version: Option<String>,
    /// Only functions whose share grew by at least this fraction of the whole.
    pub min_share: Option<f64>,
    pub wants_outcome: bool,
    /// A version or restart that has run for less time cannot pass.
    pub min_duration: Duration,
    pub counts_locks: bool,
    pub counts_notices: bool,
}

impl RolloutGate {
    /// Removes the other findings, and adds the outcome and the remarks. The locks must have been set apart.
    pub fn complete(&self, report: &mut RegressionReport) {
        self.select(report);
        report.link_causes();
        report.warnings = self.warnings(report);
        report.partial_reason = report.partial.then(|| partial_words(report));
        report.gate = self.wants_outcome.then(|| self.judge(report));
    }

    fn select(&self, report: &mut RegressionReport) {
        let lists = [&mut report.regressions, &mut report.lock_regressions, &mut report.notices];
        let versions = self.version.as_deref().map(|version| versions_meant(version, &report.deploys));
        for findings in lists {
            if let Some(versions) = &versions {
                findings.retain(|one| is_of_versions(one, versions, &report.deploys));
            }
            if let Some(min_share) = self.min_share {
                findings.retain(|one| is_large_enough(one, min_share));
            }
        }
    }

    fn warnings(&self, report: &RegressionReport) -> Vec<String> {
        let mut warnings = Vec::from_iter(self.version.as_deref().and_then(|tag| moved_tag(tag, &report.deploys)));
        if self.counts_locks && !report.has_locks() {
            warnings.push("no lock was judged: no thread has waited, or the profiler for locks is off".to_owned());
        }
        warnings
    }

    fn judge(&self, report: &RegressionReport) -> RolloutResult {
        if let Some(finding) = self.failing_finding(report) {
            RolloutResult { outcome: RolloutOutcome::Fails, text: finding.summary.clone() }
        } else if self.may_lack_findings(report) {
            RolloutResult { outcome: RolloutOutcome::Partial, text: partial_words(report) }
        } else if let Some(lack) = self.lack_of_data(report) {
            RolloutResult { outcome: RolloutOutcome::TooLittleData, text: format!("too little data: {lack}") }
        } else {
            RolloutResult { outcome: RolloutOutcome::Passes, text: self.passing_words(report) }
        }
    }

    fn failing_finding<'a>(&self, report: &'a RegressionReport) -> Option<&'a Regression> {
        let locks: &[Regression] = if self.counts_locks { &report.lock_regressions } else { &[] };
        let notices: &[Regression] = if self.counts_notices { &report.notices } else { &[] };
        let mut findings = report.regressions.iter().chain(locks).chain(notices);
        findings.find(|one| self.counts_state(one) && (one.is_stored || !is_in_partial_data(one, report)))
    }

    /// Names the deployments that were judged, because others may not have the version yet.
    fn passing_words(&self, report: &RegressionReport) -> String {
        let mut checks = Vec::from_iter(&report.services);
        if let Some(version) = &self.version {
            let versions = versions_meant(version, &report.deploys);
            checks.retain(|check| running_time(check, &versions, &report.deploys).is_some());
        }
        let excused = deciding(checks.clone()).into_iter().filter(|check| self.is_excused(check, &checks));
        let not_judged = BTreeMap::from_iter(excused.map(|check| (check.program_name(), check.reason.as_deref())));
        checks.retain(|check| !not_judged.contains_key(&check.program_name()));
        let mut words = "no regression was found".to_owned();
        if checks.iter().any(|check| check.deployment.name.is_some()) {
            let names = BTreeSet::from_iter(checks.into_iter().map(ServiceCheck::program_name));
            words = format!("{words} for {}", listed(&Vec::from_iter(names)));
        }
        if not_judged.is_empty() {
            return words;
        }
        let with_reasons = not_judged.iter().map(|(name, reason)| format!("{name} ({})", reason.unwrap_or_default()));
        format!("{words}; not judged: {}", listed(&Vec::from_iter(with_reasons)))
    }

    fn counts_state(&self, finding: &Regression) -> bool {
        match finding.state {
            RegressionState::Open => true,
            RegressionState::Resolved => self.version.is_some() && finding.acceptance.is_none(),
            RegressionState::Accepted => false,
        }
    }

    fn may_lack_findings(&self, report: &RegressionReport) -> bool {
        let may_lack_locks = self.counts_locks && report.lock_services.iter().any(is_incomplete);
        let may_lack_notices = self.counts_notices && report.notice_services.iter().any(is_incomplete);
        report.partial || may_lack_locks || may_lack_notices
    }

    /// Returns what the data lacks for a pass, in words.
    fn lack_of_data(&self, report: &RegressionReport) -> Option<String> {
        if report.services.is_empty() {
            return Some("no service has profiles of CPU, memory or locks in the range".to_owned());
        }
        let Some(version) = &self.version else {
            let checks = deciding(report.services.iter().collect());
            return self.first_lack(&checks, |check| self.insufficiency(check));
        };
        let versions = versions_meant(version, &report.deploys);
        let running_time = |check: &ServiceCheck| running_time(check, &versions, &report.deploys);
        let deployed = Vec::from_iter(report.services.iter().filter(|check| running_time(check).is_some()));
        if deployed.is_empty() {
            let since = rfc3339(report.from_ms - report.from_ms.rem_euclid(1000));
            return Some(format!("no service changed to version {version} since {since}"));
        }
        self.first_lack(&deciding(deployed), |check| {
            if running_time(check) < Some(self.min_duration) {
                return Some(format!("{} {version} has run for less than --min-duration", check.program_name()));
            }
            self.insufficiency(check)
        })
    }

    /// A deploy is compared after five minutes, but only a large cause shows that early. So the latest one needs the same time as
    /// a version that is asked for.
    fn insufficiency(&self, check: &ServiceCheck) -> Option<String> {
        if check.status == CheckStatus::Insufficient {
            return status_words(check);
        }
        let age = Duration::from_millis(check.deploy_age_ms?.unsigned_abs());
        let name = check.program_name();
        (age < self.min_duration)
            .then(|| format!("the latest deploy or restart of {name} has run for less than --min-duration"))
    }

    /// Returns the first lack that is not excused, and how to judge another deployment alone.
    fn first_lack(&self, all: &[&ServiceCheck], lack_of: impl Fn(&ServiceCheck) -> Option<String>) -> Option<String> {
        let mut needed = all.iter().copied().filter(|check| !self.is_excused(check, all));
        let (check, lack) = needed.find_map(|check| Some((check, lack_of(check)?)))?;
        let way_out = stand_in(check, all).and_then(|other| {
            let selector = other.deployment.selector.as_ref()?;
            Some(format!("; to judge only {}, add the labels {selector} to the selector", other.program_name()))
        });
        Some(format!("{lack}{}", way_out.unwrap_or_default()))
    }

    fn is_excused(&self, check: &ServiceCheck, all: &[&ServiceCheck]) -> bool {
        // Queriers up to version 0.7 send no cost.
        let costs = check.cost.zip(stand_in(check, all).and_then(|judged| judged.cost));
        let is_small = costs.is_some_and(|(own, of_judged)| 2.0 * own < of_judged);
        match check.sufficiency {
            Some(Sufficiency::TooFewSamples | Sufficiency::IdleDeploy) => is_small,
            Some(Sufficiency::TooShort) => is_small && self.version.is_none(),
            _ => false,
        }
    }
}

/// Returns the check of the same program and measure in the most expensive other deployment that was judged.
fn stand_in<'a>(check: &ServiceCheck, all: &[&'a ServiceCheck]) -> Option<&'a ServiceCheck> {
    let judged = all.iter().copied().filter(|other| {
        other.status == CheckStatus::Examined
            && other.deployment != check.deployment
            && other.service == check.service
            && other.workload == check.workload
            && other.container == check.container
            && other.profile_type == check.profile_type
    });
    judged.max_by(|a, b| a.cost.unwrap_or(0.0).total_cmp(&b.cost.unwrap_or(0.0)))
}

/// A restart or a step has no version. The gate waits for it while it is young, so it counts once it is proven.
fn is_of_versions(finding: &Regression, versions: &BTreeSet<String>, deploys: &[DeployMark]) -> bool {
    if let Some(version) = &finding.version {
        return versions.contains(version);
    }
    finding.state != RegressionState::Resolved
        && deploys.iter().any(|deploy| versions.contains(&deploy.version) && began_during(finding, deploy))
}

fn began_during(finding: &Regression, deploy: &DeployMark) -> bool {
    let DeployMark { service, workload, container, deployment, .. } = deploy;
    finding.may_be_of_program(service, workload.as_deref(), container.as_deref(), deployment)
        && (deploy.time_ms..deploy.last_ms).contains(&finding.since_ms)
}

/// Returns the versions that a request means. A tag that has moved means the newest image of each workload.
fn versions_meant(version: &str, deploys: &[DeployMark]) -> BTreeSet<String> {
    let mut newest = BTreeMap::new();
    for deploy in deploys.iter().filter(|one| one.image_tag.as_deref() == Some(version)) {
        newest.insert(deploy.program(), deploy.version.as_str());
    }
    newest.into_values().chain([version]).chain(short_digest(version)).map(str::to_owned).collect()
}

/// Returns a warning if `version` is a tag that has moved.
fn moved_tag(version: &str, deploys: &[DeployMark]) -> Option<String> {
    if !deploys.iter().any(|one| one.image_tag.as_deref() == Some(version)) {
        return None;
    }
    let digests = Vec::from_iter(versions_meant(version, deploys).into_iter().filter(|one| one != version)).join(", ");
    Some(format!(
        "judged {version} as the image {digests}, which can be the previous one: pass the digest to --version"
    ))
}

/// Leaks and waiting are amounts, so their shares do not count.
fn is_large_enough(one: &Regression, min_share: f64) -> bool {
    one.kind == RegressionKind::Growth || one.waiting.is_some() || one.after.share - one.before.share >= min_share
}

/// Returns the longest time for which a workload has run the newest of `versions`, if it got any of them. The time of
/// an earlier image does not count for a rebuild with the same tag.
fn running_time(check: &ServiceCheck, versions: &BTreeSet<String>, deploys: &[DeployMark]) -> Option<Duration> {
    let own = Vec::from_iter(deploys.iter().filter(|one| concerns(one, check) && versions.contains(&one.version)));
    let newest = own.iter().max_by_key(|one| one.time_ms)?;
    let of_newest = own.iter().filter(|one| one.version == newest.version);
    of_newest.map(|one| Duration::from_millis(one.last_ms.abs_diff(one.time_ms))).max()
}

fn concerns(deploy: &DeployMark, check: &ServiceCheck) -> bool {
    deploy.service == check.service
        && deploy.workload == check.workload
        && deploy.container == check.container
        && deploy.deployment.may_be(&check.deployment)
}

/// Growth of memory takes hours to show, so a service with a rate, such as CPU time, needs enough data only for that.
fn deciding(mut checks: Vec<&ServiceCheck>) -> Vec<&ServiceCheck> {
    let with_rate = BTreeSet::from_iter(checks.iter().copied().filter(|one| is_rate(one)).map(|one| &one.service));
    checks.retain(|check| is_rate(check) || !with_rate.contains(&check.service));
    checks
}

fn is_rate(check: &ServiceCheck) -> bool {
    ProfileType::parse(&check.profile_type).is_ok_and(|one| QuantityKind::of(&one) == QuantityKind::Rate)
}

fn status_words(check: &ServiceCheck) -> Option<String> {
    Some(format!("{}: {}", check.program_name(), check.reason.as_ref()?))
}

/// A regression in partial data may be none.
fn is_in_partial_data(finding: &Regression, report: &RegressionReport) -> bool {
    all_checks(report).any(|check| {
        check.status == CheckStatus::Partial
            && check.service == finding.service
            && check.workload == finding.workload
            && check.deployment.may_be(&finding.deployment)
            && check.profile_type == finding.profile_type
    })
}

fn partial_words(report: &RegressionReport) -> String {
    if let Some(reason) = &report.partial_reason {
        return reason.clone();
    }
    let why = all_checks(report).find(|check| is_incomplete(check)).and_then(status_words);
    format!("the answer is partial: {}", why.as_deref().unwrap_or("the server could not read all profiles"))
}

fn all_checks(report: &RegressionReport) -> impl Iterator<Item = &ServiceCheck> {
    report.services.iter().chain(&report.lock_services).chain(&report.notice_services)
}

fn is_incomplete(check: &ServiceCheck) -> bool {
    matches!(check.status, CheckStatus::Partial | CheckStatus::Skipped)
}

#[cfg(test)]
mod tests {
    use RolloutOutcome::{Fails, Passes, TooLittleData};
    use flamestore_detect::Method;

    use super::*;
    use crate::regressions::status::{Examination, ExaminationResult};

    const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

    fn outcome(statuses: [CheckStatus; 2], state: Option<RegressionState>) -> RolloutOutcome {
        let check = |(profile_type, status): (&str, CheckStatus)| ServiceCheck {
            traffic: None,
            cost: None,
            sufficiency: None,
            deploy_age_ms: None,
            container: None,
            workload: None,
            deployment: Default::default(),
            service: "app".into(),
            profile_type: profile_type.into(),
            status,
            reason: Some("a reason".into()),
        };
        let regression =
            |state| Regression { service: "app".into(), profile_type: CPU.into(), state, ..Regression::default() };
        let report = RegressionReport {
            regressions: state.map(regression).into_iter().collect(),
            services: [CPU, "memory:inuse_space:bytes:space:bytes"].into_iter().zip(statuses).map(check).collect(),
            partial: statuses.iter().any(|status| matches!(status, CheckStatus::Partial | CheckStatus::Skipped)),
            ..RegressionReport::default()
        };
        RolloutGate::default().judge(&report).outcome
    }

    #[test]
    fn a_lock_fails_a_rollout_only_on_request() {
        let mutex = "mutex:delay:nanoseconds:contentions:count";
        let checks = serde_json::json!([
            {"service": "app", "profileType": CPU, "status": "examined"},
            {"service": "app", "profileType": mutex, "status": "insufficient", "reason": "a reason"},
        ]);
        let mut report = RegressionReport {
            regressions: vec![Regression { profile_type: mutex.into(), ..Regression::default() }],
            services: serde_json::from_value(checks).unwrap(),
            ..RegressionReport::default()
        };
        report.set_locks_apart();
        let rollout = |counts_locks| RolloutGate { counts_locks, ..RolloutGate::default() };
        assert_eq!(rollout(false).judge(&report).outcome, Passes);
        assert_eq!(rollout(true).judge(&report).outcome, Fails);
        report.lock_regressions.clear();
        report.lock_services[0].status = CheckStatus::Skipped;
        assert_eq!(rollout(false).judge(&report).outcome, Passes);
        assert_eq!(rollout(true).judge(&report).outcome, RolloutOutcome::Partial);
        assert!(rollout(true).warnings(&report).is_empty());
        report.lock_services.clear();
        assert!(rollout(true).warnings(&report)[0].starts_with("no lock was judged"));
    }

    #[test]
    fn a_version_fails_for_a_stored_or_rolled_back_finding_unless_it_is_accepted() {
        let fails = |finding: Regression| {
            let checks = serde_json::json!([{"service": "", "profileType": "", "status": "partial"}]);
            let services = if finding.is_stored { serde_json::from_value(checks).unwrap() } else { Vec::new() };
            let report = RegressionReport { regressions: vec![finding], services, ..RegressionReport::default() };
            RolloutGate { version: Some("2".into()), ..RolloutGate::default() }.judge(&report).outcome == Fails
        };
        let rolled_back = Regression { state: RegressionState::Resolved, ..Regression::default() };
        assert!(fails(Regression { is_stored: true, ..Regression::default() }));
        assert!(fails(rolled_back.clone()));
        assert!(!fails(Regression { acceptance: Some(Default::default()), ..rolled_back }));
    }

    #[test]
    fn only_the_deployments_that_got_the_version_decide() {
        let deployment = |name: &str| serde_json::json!({"labels": {"environment": name}, "name": name});
        let check = |name, status| {
            serde_json::json!({
                "service": "app", "deployment": deployment(name), "profileType": CPU, "status": status, "reason": "idle",
            })
        };
        let result = |deployed: &[&str]| {
            let deploy = |name: &&str| {
                serde_json::json!({
                    "service": "app", "deployment": deployment(name), "version": "2", "versionLabel": "version",
                    "timeMs": 0, "lastMs": 1,
                })
            };
            let checks = serde_json::json!([check("production", "examined"), check("staging", "insufficient")]);
            let report = RegressionReport {
                services: serde_json::from_value(checks).unwrap(),
                deploys: serde_json::from_value(deployed.iter().map(deploy).collect()).unwrap(),
                ..RegressionReport::default()
            };
            RolloutGate { version: Some("2".into()), ..RolloutGate::default() }.judge(&report).text
        };
        assert_eq!(result(&["production"]), "no regression was found for app in production");
        assert_eq!(result(&["production", "staging"]), "too little data: app in staging: idle");
    }

    /// Both `production`, with 10 cores, and `staging`, with one, have run version 2 from 1000 to 2000. A lack makes a check
    /// insufficient.
    fn two_deployments(lacks: [Option<Sufficiency>; 2]) -> RegressionReport {
        let mut report = RegressionReport::default();
        for ((name, cost), lack) in [("production", 10.0), ("staging", 1.0)].into_iter().zip(lacks) {
            let selector = format!("{{env={name:?}}}");
            let deployment = serde_json::json!({"labels": {"environment": name}, "name": name, "selector": selector});
            let ExaminationResult { status, reason, lack, .. } = examined(lack.unwrap_or(Sufficiency::Enough));
            let check = serde_json::json!({
                "service": "app", "deployment": deployment, "profileType": CPU, "status": status, "reason": reason,
                "sufficiency": lack, "cost": cost,
            });
            let deploy = serde_json::json!({
                "service": "app", "deployment": deployment, "version": "2", "versionLabel": "version",
                "timeMs": 1000, "lastMs": 2000,
            });
            report.services.push(serde_json::from_value(check).unwrap());
            report.deploys.push(serde_json::from_value(deploy).unwrap());
        }
        report
    }

    fn gate_of_version_2() -> RolloutGate {
        RolloutGate { version: Some("2".into()), wants_outcome: true, ..RolloutGate::default() }
    }

    fn examined(sufficiency: Sufficiency) -> ExaminationResult {
        let examination = Examination {
            method: Method::Locks,
            sufficiency,
            young_step: None,
            has_unread_profiles: false,
            has_cut_stacks: false,
            has_refused_profiles: false,
            may_miss_leak: false,
            assumes_restart: false,
            has_more_episodes: false,
            mixes_workloads: false,
            mixes_deployments: false,
            has_undivided_counts: false,
            versions: 2,
            load_change: None,
            remarks: &[],
        };
        examination.outcome()
    }

    #[test]
    fn a_version_fails_for_an_open_restart_that_began_while_it_ran() {
        let outcome_with = |finding: Regression| {
            let mut report = RegressionReport { regressions: vec![finding], ..two_deployments([None, None]) };
            gate_of_version_2().complete(&mut report);
            report.gate.unwrap().outcome
        };
        let restart = Regression { service: "app".into(), is_restart: true, since_ms: 1500, ..Regression::default() };
        assert_eq!(outcome_with(restart.clone()), Fails);
        assert_eq!(outcome_with(Regression { is_restart: false, ..restart.clone() }), Fails);
        assert_eq!(outcome_with(Regression { since_ms: 500, ..restart.clone() }), Passes);
        assert_eq!(outcome_with(Regression { since_ms: 2500, ..restart.clone() }), Passes);
        assert_eq!(outcome_with(Regression { service: "mail".into(), ..restart.clone() }), Passes);
        assert_eq!(outcome_with(Regression { state: RegressionState::Resolved, ..restart }), Passes);
    }

    #[test]
    fn an_idle_deployment_is_named_and_does_not_block_a_judged_one() {
        let idle = Sufficiency::TooFewSamples;
        let young = Sufficiency::YoungDeploy;
        let gate = gate_of_version_2();
        let idle_staging = two_deployments([None, Some(idle)]);
        let text = gate.judge(&idle_staging).text;
        let named = "not judged: app in staging (the profiles have too few samples)";
        assert_eq!(text, format!("no regression was found for app in production; {named}"));
        let mut briefly = idle_staging;
        briefly.deploys[1].last_ms = 1100;
        let patient = RolloutGate { min_duration: Duration::from_secs(1), ..gate_of_version_2() };
        assert_eq!(patient.judge(&briefly).text, text);
        for lack in [idle, young, Sufficiency::IdleDeploy] {
            assert_eq!(gate.judge(&two_deployments([Some(lack), None])).outcome, TooLittleData);
            assert_eq!(gate.judge(&two_deployments([Some(lack), Some(idle)])).outcome, TooLittleData);
        }
        let waiting = gate.judge(&two_deployments([None, Some(young)])).text;
        let way_out = r#"to judge only app in production, add the labels {env="production"} to the selector"#;
        assert_eq!(
            waiting,
            format!("too little data: app in staging: the latest deploy or restart is too young to judge; {way_out}")
        );
    }

    #[test]
    fn a_deploy_or_restart_needs_the_least_duration_with_or_without_a_version() {
        let outcome_at = |age_ms: Option<i64>, version: Option<&str>| {
            let mut report = two_deployments([None, None]);
            report.services[0].deploy_age_ms = age_ms;
            let version = version.map(str::to_owned);
            RolloutGate { version, min_duration: Duration::from_secs(1), ..RolloutGate::default() }
                .judge(&report)
                .outcome
        };
        for version in [None, Some("2")] {
            assert_eq!(
                [Some(999), Some(1000), None].map(|age| outcome_at(age, version)),
                [TooLittleData, Passes, Passes]
            );
        }
    }

    #[test]
    fn a_standby_blocks_if_it_has_got_traffic_or_a_cost_is_unknown() {
        let idle = Sufficiency::TooFewSamples;
        let outcome_with = |of_judged: Option<f64>, of_standby: Option<f64>| {
            let mut report = two_deployments([None, Some(idle)]);
            report.services[0].cost = of_judged;
            report.services[1].cost = of_standby;
            gate_of_version_2().judge(&report).outcome
        };
        assert_eq!(outcome_with(Some(10.0), Some(0.0)), Passes);
        assert_eq!(outcome_with(Some(6.0), Some(4.0)), TooLittleData);
        assert_eq!(outcome_with(Some(10.0), None), TooLittleData);
        assert_eq!(outcome_with(None, Some(0.0)), TooLittleData);
    }

    #[test]
    fn a_new_deployment_blocks_only_if_it_is_large_or_got_the_version() {
        let short = Sufficiency::TooShort;
        let new_staging = two_deployments([None, Some(short)]);
        assert_eq!(RolloutGate::default().judge(&new_staging).outcome, Passes);
        assert_eq!(gate_of_version_2().judge(&new_staging).outcome, TooLittleData);
        // The names do not count: `production` is new, and `staging` has one core.
        let outcome_with_new = |cores: f64| {
            let mut report = two_deployments([Some(short), None]);
            report.services[0].cost = Some(cores);
            RolloutGate::default().judge(&report).outcome
        };
        assert_eq!([0.4, 0.6, 10.0].map(outcome_with_new), [Passes, TooLittleData, TooLittleData]);
    }

    #[test]
    fn only_an_open_regression_in_complete_data_fails_a_rollout() {
        use CheckStatus::{Examined, Insufficient, Partial, Skipped};
        use RegressionState::{Accepted, Open, Resolved};
        assert_eq!(outcome([Examined, Skipped], Some(Open)), Fails);
        assert_eq!(outcome([Partial, Examined], Some(Open)), RolloutOutcome::Partial);
        assert_eq!(outcome([Examined, Skipped], None), RolloutOutcome::Partial);
        assert_eq!(outcome([Examined, Examined], Some(Accepted)), Passes);
        assert_eq!(outcome([Examined, Examined], Some(Resolved)), Passes);
        assert_eq!(outcome([Examined, Insufficient], None), Passes);
        assert_eq!(outcome([Insufficient, Examined], None), TooLittleData);
    }
}
