//! Gives each incident one alert, whose labels do not change while it fires.
//!
//! Alertmanager and Prometheus take other labels for another alert. So the first cause that alerts names the alert, and
//! later causes of its incident join it. The name stays if that cause is renamed, or ends before the others.

use std::sync::Arc;

use flamestore_report::regressions::Regression;
use serde::{Deserialize, Serialize};

use super::{Findings, Tracked};

/// The findings that alert only on request.
#[derive(Debug, Clone, Copy, Default)]
pub(in crate::watch) struct AlsoAlerting {
    pub locks: bool,
    pub notices: bool,
}

impl AlsoAlerting {
    fn includes(self, finding: &Regression) -> bool {
        if finding.is_notice { self.notices } else { self.locks || !finding.is_about_lock() }
    }
}

/// The labels of an alert that can differ between the causes of its incident.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(in crate::watch) struct AlertName {
    pub function: String,
    profile_type: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    group: String,
}

impl AlertName {
    fn of(finding: &Regression) -> Self {
        AlertName {
            function: finding.function_in_alerts(),
            profile_type: finding.profile_type.clone(),
            version: finding.version.clone(),
            group: finding.group.clone(),
        }
    }
}

impl Tracked {
    pub(super) fn shares_alert_with(&self, other: &Tracked) -> bool {
        self.alert.is_some() && self.alert == other.alert && self.regression.has_program_of(&other.regression)
    }
}

impl Findings {
    /// Gives an alert to each open finding that is to have one. The oldest is first, so that a finding of version 0.7 keeps
    /// its labels.
    pub(in crate::watch) fn name_alerts(&mut self, wanted: AlsoAlerting) {
        let lacks_alert = |one: &Tracked| one.is_open() && one.alert.is_none() && self.is_alerting(one, wanted);
        let mut unnamed = Vec::from_iter((0..self.tracked.len()).filter(|&at| lacks_alert(&self.tracked[at])));
        unnamed.sort_by_key(|&at| self.tracked[at].opened_at_ms);
        for at in unnamed {
            let finding = &self.tracked[at].regression;
            let name = self.firing_alert_of(finding, wanted).unwrap_or_else(|| AlertName::of(finding));
            self.tracked[at].alert = Some(name);
        }
    }

    /// Returns one finding for each alert, as alerts and metrics show it.
    pub(in crate::watch) fn alerting(&self, wanted: AlsoAlerting) -> Arc<[Tracked]> {
        let mut named = Findings { tracked: self.tracked.clone(), ..Findings::default() };
        named.name_alerts(wanted);
        let mut incidents: Vec<Vec<&Tracked>> = Vec::new();
        for cause in named.tracked.iter().filter(|one| named.is_alerting(one, wanted)) {
            match incidents.iter_mut().find(|causes| causes[0].shares_alert_with(cause)) {
                Some(causes) => causes.push(cause),
                None => incidents.push(vec![cause]),
            }
        }
        incidents.iter().filter_map(|causes| as_one(causes)).collect()
    }

    fn is_alerting(&self, one: &Tracked, wanted: AlsoAlerting) -> bool {
        wanted.includes(&one.regression) && self.is_listed(one)
    }

    fn firing_alert_of(&self, finding: &Regression, wanted: AlsoAlerting) -> Option<AlertName> {
        let firing = self.tracked.iter().filter(|other| other.is_open() && wanted.includes(&other.regression));
        firing.filter(|other| other.regression.is_of_same_incident(finding)).find_map(|other| other.alert.clone())
    }
}

/// Joins the causes of an alert, which are in the order of [`Findings::sort`]. The result has the words and the link of the
/// first, and the sums of those in the alert's measure. Returns `None` for findings that have never alerted.
fn as_one(causes: &[&Tracked]) -> Option<Tracked> {
    let leader = *causes.first()?;
    let AlertName { function, profile_type, version, group } = leader.alert.clone()?;
    let current = Vec::from_iter(causes.iter().filter(|one| one.is_open() == leader.is_open()));
    let findings = Vec::from_iter(current.iter().map(|one| &one.regression));
    let sum = |value: fn(&Regression) -> f64| {
        findings.iter().filter(|one| one.profile_type == profile_type).fold(0.0, |sum, one| sum + value(one))
    };
    let mut regression = leader.regression.clone();
    regression.summary = leader.regression.summary_with(&findings[1..]);
    // The profiles of another measure can have other labels.
    if let Some(named) = causes.iter().find(|one| one.regression.profile_type == profile_type) {
        regression.alert_labels.clone_from(&named.regression.alert_labels);
    }
    regression.cost = sum(|one| one.cost);
    regression.before.share = sum(|one| one.before.share);
    regression.after.share = sum(|one| one.after.share);
    Some(Tracked {
        regression: Regression { function, file: None, profile_type, version, group, ..regression },
        opened_at_ms: current.iter().map(|one| one.opened_at_ms).min()?,
        closed_at_ms: current.iter().map(|one| one.closed_at_ms).max()?,
        ..leader.clone()
    })
}
