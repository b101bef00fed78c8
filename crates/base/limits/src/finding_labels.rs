//! The labels of profiles that findings and their alerts get.

use std::collections::BTreeSet;

use flamestore_model::kubernetes::with_underscores;
use flamestore_model::labels::is_legacy_name;
use serde_json::Value;

use crate::limit_value::{LimitKind, LimitValue};

/// Every alert has these labels with a meaning of their own.
const RESERVED: [&str; 8] =
    ["alertname", "severity", "tenant", "service_name", "profile_type", "function", "version", "finding_group"];
const DEFAULT_GROUPS: [&str; 3] = [
    "environment|env|deployment.environment.name|deployment.environment",
    "cluster|k8s.cluster.name|region|cloud.region",
    "namespace|k8s.namespace.name",
];
/// Each label of a group can become a condition of a selector, which has a bounded number of them.
const MAX_NAMES: usize = 24;

/// Groups of labels with one meaning, each written as `environment|env`. The first label of a group is its name in alerts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DeploymentLabels(Vec<String>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AlertLabels(Vec<String>);

impl DeploymentLabels {
    /// Returns the labels of each group. One with dots is followed by the same with underscores.
    pub fn groups(&self) -> Vec<Vec<String>> {
        self.0.iter().map(|group| spellings(group)).collect()
    }
}

impl AlertLabels {
    pub fn names(&self) -> &[String] {
        &self.0
    }
}

fn names_in(group: &str) -> impl Iterator<Item = &str> {
    group.split('|').map(str::trim)
}

fn spellings(group: &str) -> Vec<String> {
    let mut all = Vec::from_iter(names_in(group).flat_map(|name| [name.to_owned(), with_underscores(name)]));
    all.dedup();
    all
}

fn check_names_of_alerts<'a>(names: impl IntoIterator<Item = &'a str>) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    for name in names {
        if RESERVED.contains(&name) || name.starts_with("__") {
            return Err(format!("{name:?} is a reserved label of alerts"));
        }
        if !is_legacy_name(name) {
            return Err(format!("{name:?} cannot be a label of an alert: use letters, digits and underscores"));
        }
        if !seen.insert(name) {
            return Err(format!("{name:?} is listed twice"));
        }
    }
    Ok(())
}

impl Default for DeploymentLabels {
    fn default() -> Self {
        DeploymentLabels(DEFAULT_GROUPS.map(str::to_owned).into())
    }
}

impl Default for AlertLabels {
    fn default() -> Self {
        AlertLabels(vec!["team".to_owned(), "owner".to_owned()])
    }
}

impl LimitValue for DeploymentLabels {
    const KIND: LimitKind = LimitKind::Text;

    fn read(value: &Value) -> Result<Self, String> {
        let groups = Vec::<String>::read(value)?;
        let names = Vec::from_iter(groups.iter().flat_map(|group| names_in(group)));
        if names.len() > MAX_NAMES {
            return Err(format!("it has more than {MAX_NAMES} labels"));
        }
        if names.contains(&"") {
            return Err("a group has an empty name".to_owned());
        }
        check_names_of_alerts(groups.iter().filter_map(|group| names_in(group).next()))?;
        Ok(DeploymentLabels(groups))
    }

    fn show(&self) -> Value {
        self.0.show()
    }
}

impl LimitValue for AlertLabels {
    const KIND: LimitKind = LimitKind::Text;

    fn read(value: &Value) -> Result<Self, String> {
        let names = Vec::<String>::read(value)?;
        check_names_of_alerts(names.iter().map(String::as_str))?;
        Ok(AlertLabels(names))
    }

    fn show(&self) -> Value {
        self.0.show()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use crate::Limits;

    #[test]
    fn a_dotted_label_also_counts_with_underscores() {
        let mut limits = Limits::default();
        limits.set("deployment_labels", &json!(["stage | app.stage", "cell"])).unwrap();
        assert_eq!(limits.deployment_labels.groups(), [vec!["stage", "app.stage", "app_stage"], vec!["cell"]]);
        limits.set("deployment_labels", &json!([])).unwrap();
        assert!(limits.deployment_labels.groups().is_empty());
    }

    #[test]
    fn a_name_that_an_alert_cannot_have_is_refused_with_the_key() {
        for (key, value, says) in [
            ("alert_labels", "team,severity", "reserved"),
            ("alert_labels", "__name__", "reserved"),
            ("alert_labels", "app.kubernetes.io/team", "underscores"),
            ("deployment_labels", "version", "reserved"),
            ("deployment_labels", "env|", "empty"),
            ("deployment_labels", "env,env|stage", "twice"),
        ] {
            let said = Limits::default().set(key, &json!(value)).unwrap_err().to_string();
            assert!(said.contains(key) && said.contains(says), "{said}");
        }
    }
}
