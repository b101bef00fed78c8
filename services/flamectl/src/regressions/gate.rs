//! Decides whether a rollout may go on.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use flamestore_flamegraph::quantity::QuantityKind;
use flamestore_model::ProfileType;
use flamestore_model::kubernetes::short_digest;
use flamestore_report::regressions::{
    CheckStatus, DeployMark, Regression, RegressionReport, RegressionState, ServiceCheck,
};

use crate::columns::plain;
use crate::failure::{Exit, Failure};
use crate::times;

#[derive(Debug)]
pub(super) struct Gate<'a> {
    pub(super) version: Option<&'a str>,
    pub(super) min_duration: Duration,
    pub(super) counts_locks: bool,
    pub(super) counts_notices: bool,
}

impl Gate<'_> {
    /// Passes only if there is enough data, and no regression in it. The report has only the selected regressions.
    pub(super) fn judge(&self, report: &RegressionReport) -> Result<(), Failure> {
        let locks: &[Regression] = if self.counts_locks { &report.lock_regressions } else { &[] };
        let notices: &[Regression] = if self.counts_notices { &report.notices } else { &[] };
        let mut all = report.regressions.iter().chain(locks).chain(notices);
        if let Some(regression) = all.find(|one| self.counts(one, report)) {
            return Err(Failure::new(Exit::Tripped, plain(&regression.summary)));
        }
        complete(report)?;
        let lacks_locks = self.counts_locks && report.lock_services.iter().any(is_incomplete);
        if lacks_locks || (self.counts_notices && report.notice_services.iter().any(is_incomplete)) {
            return Err(partial(report));
        }
        self.enough(report)
            .map_err(|why| Failure::new(Exit::TooLittleData, format!("too little data: {}", plain(&why))))
    }

    /// A version stays slow after its rollback. A regression in partial data may be none.
    fn counts(&self, regression: &Regression, report: &RegressionReport) -> bool {
        let is_doubtful = all_checks(report).any(|check| {
            (&check.service, &check.profile_type) == (&regression.service, &regression.profile_type)
                && check.workload == regression.workload
                && check.status == CheckStatus::Partial
        });
        !is_doubtful
            && match regression.state {
                RegressionState::Open => true,
                RegressionState::Resolved => self.version.is_some(),
                RegressionState::Accepted => false,
            }
    }

    fn enough(&self, report: &RegressionReport) -> Result<(), String> {
        if report.services.is_empty() {
            return Err("no service has profiles of CPU, memory or locks in the range".to_owned());
        }
        let versions = self.version.map(|version| versions_meant(version, &report.deploys));
        let is_deployed = |check: &ServiceCheck, min_duration: Duration| {
            versions.as_ref().is_none_or(|meant| {
                let deploys = report.deploys.iter().filter(|one| concerns(one, check) && meant.contains(&one.version));
                // The time of a tag does not count for its rebuild.
                let newest = deploys.clone().max_by_key(|one| one.time_ms).map(|one| &one.version);
                deploys
                    .filter(|one| Some(&one.version) == newest)
                    .any(|one| Duration::from_millis(one.last_ms.abs_diff(one.time_ms)) >= min_duration)
            })
        };
        let checks: Vec<_> = report.services.iter().filter(|one| is_deployed(one, Duration::ZERO)).collect();
        let version = self.version.unwrap_or_default();
        if checks.is_empty() {
            return Err(format!("no service changed to version {version} since {}", times::shown(report.from_ms)));
        }
        // Growth of memory takes hours to show, so a service with a rate is judged by that.
        let has_rate = |service: &str| checks.iter().any(|check| check.service == service && is_rate(check));
        for check in checks.iter().filter(|check| is_rate(check) || !has_rate(&check.service)) {
            let service = check.program_name();
            if !is_deployed(check, self.min_duration) {
                return Err(format!("{service} {version} has run for less than --min-duration"));
            }
            if let Some(reason) = check.reason.as_ref().filter(|_| check.status == CheckStatus::Insufficient) {
                return Err(format!("{service}: {reason}"));
            }
        }
        Ok(())
    }
}

/// Returns the versions that `--version` stands for. A tag that has moved means the newest image of each workload.
pub(super) fn versions_meant(version: &str, deploys: &[DeployMark]) -> BTreeSet<String> {
    let mut newest = BTreeMap::new();
    for deploy in deploys.iter().filter(|one| one.image_tag.as_deref() == Some(version)) {
        newest.insert((&deploy.service, &deploy.container, &deploy.workload), deploy.version.as_str());
    }
    newest.into_values().chain([version]).chain(short_digest(version)).map(str::to_owned).collect()
}

/// Returns a warning if `--version` is a tag that has moved.
pub(super) fn moved_tag(version: &str, deploys: &[DeployMark]) -> Option<String> {
    if !deploys.iter().any(|one| one.image_tag.as_deref() == Some(version)) {
        return None;
    }
    let digests: Vec<String> = versions_meant(version, deploys).into_iter().filter(|one| one != version).collect();
    let judged = digests.join(", ");
    Some(format!(
        "judged {version} as the image {}, which can be the previous one: pass the digest to --version",
        plain(&judged)
    ))
}

fn concerns(deploy: &DeployMark, check: &ServiceCheck) -> bool {
    deploy.service == check.service && deploy.workload == check.workload && deploy.container == check.container
}

/// Fails if regressions may be missing.
pub(super) fn complete(report: &RegressionReport) -> Result<(), Failure> {
    if report.partial { Err(partial(report)) } else { Ok(()) }
}

fn all_checks(report: &RegressionReport) -> impl Iterator<Item = &ServiceCheck> {
    report.services.iter().chain(&report.lock_services).chain(&report.notice_services)
}

fn is_incomplete(check: &ServiceCheck) -> bool {
    matches!(check.status, CheckStatus::Partial | CheckStatus::Skipped)
}

fn partial(report: &RegressionReport) -> Failure {
    let missed = all_checks(report).find(|check| is_incomplete(check));
    let why = missed.and_then(|check| Some(format!("{}: {}", check.program_name(), check.reason.as_ref()?)));
    let why = why.unwrap_or_else(|| "the server could not read all profiles".to_owned());
    Failure::new(Exit::Partial, format!("the answer is partial: {}", plain(&why)))
}

fn is_rate(check: &ServiceCheck) -> bool {
    ProfileType::parse(&check.profile_type).is_ok_and(|one| QuantityKind::of(&one) == QuantityKind::Rate)
}

#[cfg(test)]
mod tests {
    use super::*;

    const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

    fn exit(statuses: [CheckStatus; 2], state: Option<RegressionState>) -> Exit {
        let check = |(profile_type, status): (&str, CheckStatus)| ServiceCheck {
            traffic: None,
            container: None,
            workload: None,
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
        Gate { version: None, min_duration: Duration::ZERO, counts_locks: false, counts_notices: false }
            .judge(&report)
            .map_or_else(|f| f.exit, |()| Exit::Done)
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
        let gate =
            |counts_locks| Gate { version: None, min_duration: Duration::ZERO, counts_locks, counts_notices: false };
        assert!(gate(false).judge(&report).is_ok());
        assert_eq!(gate(true).judge(&report).unwrap_err().exit, Exit::Tripped);
        report.lock_regressions.clear();
        report.lock_services[0].status = CheckStatus::Skipped;
        assert!(gate(false).judge(&report).is_ok());
        assert_eq!(gate(true).judge(&report).unwrap_err().exit, Exit::Partial);
        assert!(report.has_locks());
        report.lock_services.clear();
        assert!(!report.has_locks());
    }

    #[test]
    fn only_an_open_regression_in_complete_data_fails_a_rollout() {
        use CheckStatus::{Examined, Insufficient, Partial, Skipped};
        use RegressionState::{Accepted, Open, Resolved};
        assert_eq!(exit([Examined, Skipped], Some(Open)), Exit::Tripped);
        assert_eq!(exit([Partial, Examined], Some(Open)), Exit::Partial);
        assert_eq!(exit([Examined, Skipped], None), Exit::Partial);
        assert_eq!(exit([Examined, Examined], Some(Accepted)), Exit::Done);
        assert_eq!(exit([Examined, Examined], Some(Resolved)), Exit::Done);
        assert_eq!(exit([Examined, Insufficient], None), Exit::Done);
        assert_eq!(exit([Insufficient, Examined], None), Exit::TooLittleData);
    }
}
