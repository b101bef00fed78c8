//! Finds the subject of a stored finding.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

use flamestore_analysis::regressions::{DeploymentKey, Subject, differ_in_missing_labels};
use flamestore_report::regressions::Regression;

/// A subject as findings name it. The order of the fields keeps the deployments of a program together.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct SubjectKey {
    pub service: String,
    container: Option<String>,
    pub profile_type: String,
    workload: Option<String>,
    /// The profile types of a program share it, because a map takes over 600 bytes.
    pub deployment: Arc<DeploymentKey>,
}

/// The hash of a [`SubjectKey`], whose size does not depend on the names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SubjectId(u64);

pub(super) type Subjects = BTreeMap<SubjectKey, Subject>;

/// Takes subjects that are sorted by program.
pub(super) fn by_key(subjects: impl IntoIterator<Item = Subject>) -> Subjects {
    let mut deployment = Arc::new(DeploymentKey::new());
    let mut keyed = Vec::new();
    for subject in subjects {
        if *deployment != subject.deployment {
            deployment = Arc::new(subject.deployment.clone());
        }
        let key = SubjectKey {
            service: subject.service.clone(),
            container: subject.container_name(),
            profile_type: subject.profile_type.to_string(),
            workload: subject.workload_name(),
            deployment: deployment.clone(),
        };
        keyed.push((key, subject));
    }
    Subjects::from_iter(keyed)
}

impl SubjectKey {
    pub(super) fn id(&self) -> SubjectId {
        SubjectId(BuildHasherDefault::<DefaultHasher>::default().hash_one(self))
    }

    /// A finding of version 0.4 names no workload, and one of 0.7 no deployment. If it fits several subjects, and none without
    /// further labels, it is not rechecked until an analysis names one.
    pub(super) fn of_finding(finding: &Regression, subjects: &Subjects) -> Self {
        let key = SubjectKey {
            service: finding.service.clone(),
            container: finding.container.clone(),
            profile_type: finding.profile_type.clone(),
            workload: finding.workload.clone(),
            deployment: Arc::new(finding.deployment.labels.clone()),
        };
        let covered = Vec::from_iter(key.workloads(subjects).filter(|other| key.covers(other)));
        let only = if let [only] = covered[..] { Some(only) } else { None };
        let exact = covered.iter().copied().find(|other| key.has_all_labels_of(other));
        only.or(exact).unwrap_or(&key).clone()
    }

    /// A key without a workload covers all workloads, and one without a group of deployments all its values. A subject lacks a
    /// group that has too many values.
    pub(super) fn covers(&self, other: &SubjectKey) -> bool {
        let fits = |(group, value): (&String, &String)| other.deployment.get(group).is_none_or(|other| other == value);
        self.has_type_of(other)
            && (self.workload.is_none() || self.workload == other.workload)
            && self.deployment.iter().all(fits)
    }

    /// Returns whether its program has another deployment that may be this one with fewer or more labels.
    pub(super) fn may_be_relabelled(&self, subjects: &Subjects) -> bool {
        self.deployments(subjects).any(|other| differ_in_missing_labels(&self.deployment, &other.deployment))
    }

    /// Returns the subjects that differ at most in their deployment.
    pub(super) fn deployments<'a>(&self, subjects: &'a Subjects) -> impl Iterator<Item = &'a SubjectKey> {
        self.workloads(subjects).filter(|other| other.workload == self.workload)
    }

    /// Returns the subjects that differ at most in their workload and deployment.
    fn workloads<'a>(&self, subjects: &'a Subjects) -> impl Iterator<Item = &'a SubjectKey> {
        let first = SubjectKey { workload: None, deployment: Arc::default(), ..self.clone() };
        subjects.range(first..).map(|(key, _)| key).take_while(|key| self.has_type_of(key))
    }

    fn has_type_of(&self, other: &SubjectKey) -> bool {
        self.service == other.service && self.container == other.container && self.profile_type == other.profile_type
    }

    fn has_all_labels_of(&self, other: &SubjectKey) -> bool {
        self.workload.is_some() == other.workload.is_some()
            && other.deployment.iter().all(|(group, value)| value.is_empty() || self.deployment.contains_key(group))
    }
}

#[cfg(test)]
mod tests {
    use flamestore_model::ProfileType;
    use flamestore_report::regressions::Deployment;

    use super::*;

    const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";

    fn in_environment(name: &str) -> DeploymentKey {
        DeploymentKey::from([("environment".to_owned(), name.to_owned())])
    }

    /// Returns the environment in which a finding is rechecked.
    fn subject_of(environment: Option<&str>, running: &[&str]) -> Option<String> {
        let whole = Subject::new("shop", ProfileType::parse(CPU).unwrap());
        let all = running.iter().map(|name| Subject { deployment: in_environment(name), ..whole.clone() });
        let subjects = by_key(all);
        let deployment =
            Deployment { labels: environment.map(in_environment).unwrap_or_default(), ..Default::default() };
        let finding = Regression { service: "shop".into(), profile_type: CPU.into(), deployment, ..Default::default() };
        let subject = subjects.get(&SubjectKey::of_finding(&finding, &subjects))?;
        Some(subject.deployment["environment"].clone())
    }

    #[test]
    fn a_finding_is_rechecked_only_in_its_own_deployment() {
        assert_eq!(subject_of(Some("staging"), &["production", "staging"]).as_deref(), Some("staging"));
        assert_eq!(subject_of(Some("staging"), &["production"]), None);
        assert_eq!(subject_of(Some("staging"), &[""]), None);
        assert_eq!(subject_of(None, &["production"]).as_deref(), Some("production"));
        assert_eq!(subject_of(None, &["", "staging"]).as_deref(), Some(""));
        assert_eq!(subject_of(None, &["production", "staging"]), None);
    }
}
