//! Lists the services and profile types to examine.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_model::kubernetes::{CONTAINER_LABELS, NAMESPACE_LABELS, WORKLOAD_LABEL};
use flamestore_model::labels::names;
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::short_types::StoredTypes;
use flamestore_model::{
    Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, ProfileType, Select, Selector, requests, value_of,
};
use flamestore_report::regressions::{CheckStatus, Deployment, ServiceCheck, UnexaminedType};
use flamestore_verdict::regressions::deployments::{DeploymentKey, deployments_in};
use flamestore_verdict::regressions::subjects::{ChosenTypes, choose_types, container_label, usual_types};
use flamestore_verdict::regressions::workloads;
use serde::{Deserialize, Serialize};

use super::{RegressionRequest, deploys};
use crate::caller::Caller;

/// One profile type of one deployment of a service.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Subject {
    pub service: String,
    /// Set if the service has several, so that a sidecar is never compared with its application.
    pub container: Option<Container>,
    /// Set if the service has workloads. It is empty for the series that belong to none.
    #[serde(default)]
    pub workload: Option<String>,
    /// Empty for all deployments together.
    #[serde(default)]
    pub deployment: DeploymentKey,
    pub profile_type: ProfileType,
    /// Its findings are [notices](flamestore_report::regressions::Regression::is_notice).
    #[serde(default)]
    pub is_further_measure: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Container {
    pub label: String,
    /// Empty for the series without the label.
    pub name: String,
}

impl Subject {
    pub fn new(service: &str, profile_type: ProfileType) -> Self {
        Subject {
            service: service.to_owned(),
            container: None,
            workload: None,
            deployment: DeploymentKey::new(),
            profile_type,
            is_further_measure: false,
        }
    }

    /// Only an examination knows the other deployments, so this one is named by all its values.
    pub fn check(&self, status: CheckStatus, reason: Option<String>) -> ServiceCheck {
        let mut labels = self.deployment.clone();
        labels.retain(|_, value| !value.is_empty());
        let name = (!labels.is_empty()).then(|| Vec::from_iter(labels.values().cloned()).join(", "));
        ServiceCheck {
            service: self.service.clone(),
            container: self.container_name(),
            workload: self.workload_name(),
            deployment: Deployment { labels, name, selector: None },
            profile_type: self.profile_type.to_string(),
            status,
            reason,
            traffic: None,
            cost: None,
            sufficiency: None,
            deploy_age_ms: None,
        }
    }

    pub fn container_name(&self) -> Option<String> {
        self.container.as_ref().map(|container| container.name.clone())
    }

    pub fn workload_name(&self) -> Option<String> {
        self.workload.clone().filter(|name| !name.is_empty())
    }

    /// Returns the fields that all profile types of a program share.
    pub fn program(&self) -> (&str, Option<&Container>, Option<&str>, &DeploymentKey) {
        (&self.service, self.container.as_ref(), self.workload.as_deref(), &self.deployment)
    }

    /// A series without the label `workload` may belong to any.
    pub(super) fn may_have_workload(&self, value: Option<&str>) -> bool {
        self.workload.as_deref().zip(value).is_none_or(|(own, value)| own == workloads::name_of(value))
    }

    /// Selects the series of its service and container, of all types, workloads and deployments.
    pub(super) fn selector(&self) -> Selector {
        let container = self.container.iter().map(|Container { label, name }| Matcher::equal(label, name));
        container.fold(Selector::default().and(Matcher::equal(names::SERVICE_NAME, &self.service)), Selector::and)
    }
}

impl Caller {
    /// Returns the subjects that have profiles in the range, by program. The CPU type of each is first. Also returns the
    /// measures that are no subjects.
    pub async fn subjects(&self, request: &RegressionRequest) -> Result<(Vec<Subject>, Vec<UnexaminedType>), Fault> {
        let series = self.service_series(request, USUAL_DURATION_MS, &[]).await?;
        let names_type = request.selector.matchers.iter().any(is_about_type);
        let mut subjects = Vec::new();
        let mut others = Vec::new();
        for (service, stored) in StoredTypes::of(&series).by_service() {
            let ChosenTypes { usual, further, unexamined } = choose_types(stored, names_type);
            for one in unexamined {
                others.push(UnexaminedType { service: service.to_owned(), profile_type: one.to_string() });
            }
            subjects.extend(usual.into_iter().map(|one| Subject::new(service, one)));
            let as_further = |one| Subject { is_further_measure: true, ..Subject::new(service, one) };
            subjects.extend(further.into_iter().map(as_further));
        }
        Ok((self.divide(subjects, request, USUAL_DURATION_MS).await?, others))
    }

    /// Returns the services that have profiles in a range, which can be longer than a request may be.
    pub async fn services_between(&self, from_ms: i64, until_ms: i64) -> Result<BTreeSet<String>, Fault> {
        let end = RegressionRequest::everything(until_ms - 1, until_ms);
        let series = self.service_series(&end, end.from_ms - from_ms, &[]).await?;
        Ok(series.iter().filter_map(|set| value_of(set, names::SERVICE_NAME)).map(str::to_owned).collect())
    }

    /// Returns one subject of each service that has had several versions in the range or shortly before it.
    pub async fn subjects_with_versions(&self, request: &RegressionRequest) -> Result<Vec<Subject>, Fault> {
        let labels = self.limits.version_labels.clone();
        let mut request = request.clone();
        request.selector.matchers.retain(|matcher| !labels.contains(&matcher.name));
        let series = self.service_series(&request, deploys::LOOKBACK_MS, &labels).await?;
        let mut versions: BTreeMap<&str, BTreeSet<Vec<Option<&str>>>> = BTreeMap::new();
        for set in &series {
            let of_service = versions.entry(value_of(set, names::SERVICE_NAME).unwrap_or_default()).or_default();
            of_service.insert(labels.iter().map(|label| value_of(set, label)).collect());
        }
        let all = StoredTypes::of(&series);
        let changed = all.by_service().filter(|(service, _)| versions[service].len() > 1);
        let subject = |(service, stored): (&str, &BTreeSet<ProfileType>)| {
            let profile_type = usual_types(stored).into_iter().chain(stored.iter().cloned()).next()?;
            Some(Subject::new(service, profile_type))
        };
        self.divide(changed.filter_map(subject).collect(), &request, deploys::LOOKBACK_MS).await
    }

    /// Divides the subjects by container, by workload and by deployment.
    async fn divide(
        &self,
        subjects: Vec<Subject>,
        request: &RegressionRequest,
        lookback_ms: i64,
    ) -> Result<Vec<Subject>, Fault> {
        if subjects.is_empty() {
            return Ok(subjects);
        }
        let mut labels: Vec<String> =
            CONTAINER_LABELS.into_iter().chain(NAMESPACE_LABELS).chain([WORKLOAD_LABEL]).map(str::to_owned).collect();
        let groups = &self.limits.deployment_labels;
        labels.extend(groups.concat());
        labels.sort();
        labels.dedup();
        let mut series = self.service_series(request, lookback_ms, &labels).await?;
        if lacks_some_workloads(&series) {
            labels.push(workloads::POD_LABEL.to_owned());
            series = self.service_series(request, lookback_ms, &labels).await?;
        }
        let mut by_subject: BTreeMap<_, Vec<&LabelSet>> = BTreeMap::new();
        for set in &series {
            let key = [names::SERVICE_NAME, names::PROFILE_TYPE].map(|name| value_of(set, name).unwrap_or_default());
            by_subject.entry(key).or_default().push(set);
        }
        let mut divided = Vec::new();
        for subject in subjects {
            let profile_type = subject.profile_type.to_string();
            let sets = by_subject.get(&[subject.service.as_str(), &profile_type]).cloned().unwrap_or_default();
            let found = containers(&sets);
            if found.is_empty() {
                divided.extend(by_workload(subject.clone(), &sets, groups));
            }
            for container in found {
                let mut own = sets.clone();
                own.retain(|set| value_of(set, &container.label).unwrap_or_default() == container.name);
                divided.extend(by_workload(Subject { container: Some(container), ..subject.clone() }, &own, groups));
            }
        }
        // The sort is stable, so the CPU type of each program stays first.
        divided.sort_by(|a, b| a.program().cmp(&b.program()));
        Ok(divided)
    }

    /// Returns the distinct combinations of service, profile type and further labels.
    async fn service_series(
        &self,
        request: &RegressionRequest,
        lookback_ms: i64,
        further: &[String],
    ) -> Result<Vec<LabelSet>, Fault> {
        let range = self.limits.readable(request.from_ms.saturating_sub(lookback_ms), request.until_ms);
        let (true, Some(range)) = (self.limits.checked(request.from_ms, request.until_ms)?.is_some(), range) else {
            return Ok(Vec::new());
        };
        let select = Select { selector: requests::hidden_in(request.selector.clone()), ..Select::everything(range) };
        let labels = [names::SERVICE_NAME, names::PROFILE_TYPE].map(str::to_owned);
        let wanted = LabelsWanted::Of([&labels, further].concat());
        self.run(LabelQuery { select, wanted }).await
    }
}

/// Returns whether a profile type of a service has series with a workload and series without one.
fn lacks_some_workloads(series: &[LabelSet]) -> bool {
    let mut first_seen = BTreeMap::new();
    series.iter().any(|set| {
        let key = [names::SERVICE_NAME, names::PROFILE_TYPE].map(|name| value_of(set, name));
        let has_workload = value_of(set, WORKLOAD_LABEL).is_some();
        *first_seen.entry(key).or_insert(has_workload) != has_workload
    })
}

fn by_workload(subject: Subject, series: &[&LabelSet], groups: &[Vec<String>]) -> Vec<Subject> {
    let Some(names) = workloads::to_examine(series) else { return by_deployment(subject, series, groups) };
    let mut divided = Vec::new();
    for name in names {
        let of_workload = Subject { workload: Some(name.to_owned()), ..subject.clone() };
        let candidates =
            series.iter().copied().filter(|set| of_workload.may_have_workload(value_of(set, WORKLOAD_LABEL)));
        let candidates = Vec::from_iter(candidates.cloned());
        let conditions = workloads::conditions(name, &candidates);
        let own = Vec::from_iter(candidates.iter().filter(|set| conditions.iter().all(|it| workloads::holds(it, set))));
        divided.extend(by_deployment(of_workload, &own, groups));
    }
    divided
}

fn by_deployment(subject: Subject, series: &[&LabelSet], groups: &[Vec<String>]) -> Vec<Subject> {
    if series.is_empty() {
        return vec![subject];
    }
    deployments_in(series, groups).into_iter().map(|deployment| Subject { deployment, ..subject.clone() }).collect()
}

/// Returns the containers of a service if it has several.
fn containers(series: &[&LabelSet]) -> Vec<Container> {
    let Some(label) = container_label(series) else { return Vec::new() };
    let names: BTreeSet<&str> = series.iter().map(|set| value_of(set, label).unwrap_or_default()).collect();
    names.into_iter().map(|name| Container { label: label.to_owned(), name: name.to_owned() }).collect()
}

/// Whether a condition selects profile types.
pub(super) fn is_about_type(matcher: &Matcher) -> bool {
    [names::PROFILE_TYPE, names::PROFILE_NAME].contains(&matcher.name.as_str())
}
