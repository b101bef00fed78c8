//! Tells where a service runs: its environment, its cluster and its namespace.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::SAME_START_MS;
use super::{Regression, RegressionState};
use crate::wording::{id, id_of_step};

/// One [deployment](findings.md#deployments) of a service. Each is examined alone.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct Deployment {
    /// The value of each group of `limits.deployment_labels`, such as `environment`. A value is empty if only other
    /// deployments of the service have one.
    #[serde(default)]
    pub labels: BTreeMap<String, String>,
    /// The values that tell it from the other deployments of the service, such as `production, eu-1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// Selects its profiles among those of the service. It is missing if there are no others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub selector: Option<String>,
}

impl Deployment {
    pub fn is_unknown(&self) -> bool {
        self.labels.is_empty()
    }

    /// Returns whether no group has different values. A deployment stays the same when it gains a label, and a finding of
    /// version 0.7, which has none, may be of any.
    pub fn may_be(&self, other: &Deployment) -> bool {
        self.labels.iter().all(|(group, value)| other.labels.get(group).is_none_or(|other| other == value))
    }

    /// Returns the text after the name of its service, such as ` in production`. It can be empty.
    pub fn suffix(&self) -> String {
        self.name.as_ref().map_or(String::new(), |name| format!(" in {name}"))
    }
}

impl Regression {
    /// Returns whether this finding may be of the program that a check or a deploy names. A missing workload or container matches
    /// any: a search whose selector leaves only one does not name it, while a stored finding does.
    pub fn may_be_of_program(
        &self,
        service: &str,
        workload: Option<&str>,
        container: Option<&str>,
        deployment: &Deployment,
    ) -> bool {
        let agree = |a: Option<&str>, b: Option<&str>| a.is_none() || b.is_none() || a == b;
        self.service == service
            && agree(self.workload.as_deref(), workload)
            && agree(self.container.as_deref(), container)
            && self.deployment.may_be(deployment)
    }

    /// Takes the id of the stored finding that this is. That may have been opened before its deployment had all its labels, or
    /// with another estimate of its start. A new step of a function leaves the stored ones their ids.
    pub fn keep_id_of<'a>(&mut self, stored: impl IntoIterator<Item = &'a Regression>) {
        let lasting = stored.into_iter().filter(|known| known.state != RegressionState::Resolved);
        let of_function = lasting.filter(|known| self.differs_only_in_labels_from(known));
        let (other_steps, same): (Vec<_>, Vec<_>) = of_function.partition(|known| self.is_other_step_than(known));
        let has_other_start = |known: &Regression| known.since_ms.abs_diff(self.since_ms) > SAME_START_MS;
        let best = same.into_iter().min_by_key(|known| (has_other_start(known), known.id != self.id));
        if let Some(known) = best {
            self.id.clone_from(&known.id);
        } else if !other_steps.is_empty() {
            self.id = id_of_step(self);
        }
    }

    fn differs_only_in_labels_from(&self, other: &Regression) -> bool {
        self.function == other.function
            && self.has_program_of(other)
            && !self.has_other_file_than(other)
            && id(&Regression { deployment: other.deployment.clone(), ..self.clone() }) == id(other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::regressions::Relation;
    use crate::wording::group;

    fn finding(labels: &[(&str, &str)]) -> Regression {
        let labels = labels.iter().map(|(group, value)| (group.to_string(), value.to_string())).collect();
        let deployment = Deployment { labels, ..Deployment::default() };
        let found = Regression { service: "shop".into(), function: "save".into(), deployment, ..Regression::default() };
        Regression { id: id(&found), ..found }
    }

    #[test]
    fn one_cause_in_two_deployments_is_two_findings_of_one_group() {
        let staging = finding(&[("environment", "staging")]);
        for other in [finding(&[("environment", "production")]), finding(&[("environment", "")])] {
            assert_ne!(staging.id, other.id);
            assert_eq!(staging.relation(&other), Relation::Other);
            assert_eq!(group(&staging), group(&other));
        }
        assert_eq!(finding(&[("environment", "")]).id, finding(&[]).id);
    }

    #[test]
    fn a_finding_keeps_its_id_from_before_its_labels_until_it_resolves() {
        let id_beside = |stored: &Regression, environment| {
            let mut seen = finding(&[("environment", environment)]);
            seen.keep_id_of([stored]);
            seen.id
        };
        let old = finding(&[]);
        assert_eq!(id_beside(&old, "production"), old.id);
        let updated = Regression { id: old.id.clone(), ..finding(&[("environment", "production")]) };
        assert_eq!(id_beside(&updated, "production"), old.id);
        assert_ne!(id_beside(&updated, "staging"), old.id);
        assert_ne!(id_beside(&Regression { state: RegressionState::Resolved, ..updated }, "production"), old.id);
    }
}
