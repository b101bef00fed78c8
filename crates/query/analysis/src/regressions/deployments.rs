//! Narrows a history to the deployment of its subject, and tells where its findings are.

use std::collections::BTreeMap;

use flamestore_detect::{Finding, History, HistoryScope, usual_length};
use flamestore_flamegraph::quantity::QuantityOptions;
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{Fault, LabelSet, value_of};
use flamestore_report::regressions::RegressionKind;
use flamestore_verdict::confined::instances::MAX_NAMED;
use flamestore_verdict::regressions::deployments::{DeploymentScope, Siblings, alert_labels, combinations};

use super::history::StoredHistory;

/// The timelines that tell whether a label has come with a deploy have at most this many steps.
const MAX_STEPS: i64 = 2_000;

impl StoredHistory<'_> {
    /// `series` are those of all deployments in a range. Returns the series that remain.
    pub(super) async fn select_deployment(
        &mut self,
        series: Vec<LabelSet>,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<Vec<LabelSet>, Fault> {
        let siblings = self.siblings(&series);
        let mut timelines = None;
        if let Some(group_by) = siblings.labels_of_timelines() {
            let (from_ms, until_ms) = self.stored_part(from_ms, until_ms);
            let step_ms = usual_length(until_ms - from_ms, MAX_STEPS).max(MINUTE_MS);
            let scope =
                HistoryScope { from_ms: from_ms.div_euclid(step_ms) * step_ms, until_ms, ..HistoryScope::default() };
            let options = QuantityOptions { step_ms: Some(step_ms), group_by, ..QuantityOptions::default() };
            timelines = Some(Box::pin(self.quantities(&scope, options)).await?);
        }
        let placement = siblings.place(timelines.as_ref());
        Ok(self.narrow_to(placement, series))
    }

    /// Selects only the series that have exactly the labels of the deployment, which needs no query.
    pub(super) fn select_labelled_deployment(&mut self, series: Vec<LabelSet>) -> Vec<LabelSet> {
        let placement = self.siblings(&series).place(None);
        self.narrow_to(placement, series)
    }

    fn siblings(&self, series: &[LabelSet]) -> Siblings<'_> {
        Siblings::new(&self.subject.deployment, &self.session.limits.deployment_labels, series)
    }

    fn narrow_to(&mut self, placement: DeploymentScope, series: Vec<LabelSet>) -> Vec<LabelSet> {
        self.deployment = placement.deployment;
        self.is_part_of_another = placement.is_part_of_another;
        self.own_from_ms = placement.from_ms;
        self.narrow(placement.conditions, series)
    }

    pub(super) fn remember_alert_labels(&mut self, series: &[LabelSet]) {
        let limits = &self.session.limits;
        let names = [limits.deployment_labels.concat(), limits.alert_labels.clone(), limits.version_labels.clone()];
        self.labels_for_alerts = combinations(series, &names.concat());
    }

    /// A deploy can change a label such as `team`, so only the series of the finding's version count.
    pub(super) fn alert_labels(&self, found: &Finding) -> BTreeMap<String, String> {
        let mut series = Vec::from_iter(&self.labels_for_alerts);
        if let (Some(label), Some(version)) = (&self.version_label, &found.version) {
            series.retain(|set| value_of(set, label).unwrap_or_default() == version);
        }
        let limits = &self.session.limits;
        alert_labels(&series, &limits.deployment_labels, &limits.alert_labels)
    }

    /// Returns the instances that run the version of a finding, if they are few and others do not.
    pub(super) async fn canary_instances(&self, found: &Finding) -> Result<Vec<String>, Fault> {
        if found.kind() != RegressionKind::Deploy || found.instances.affected >= found.instances.total {
            return Ok(Vec::new());
        }
        let spans = self.instances(std::slice::from_ref(&found.scopes.after)).await?;
        let mut names = Vec::from_iter(spans.into_iter().flatten().map(|span| span.name));
        names.sort();
        Ok(if names.len() <= MAX_NAMED { names } else { Vec::new() })
    }
}
