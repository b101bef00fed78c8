//! Tells apart the deployments of a service, so that staging is never taken for a canary of production.
//!
//! A *group* is a list of labels with one meaning, such as `environment` and `env`. Its name is its first label, and its value
//! is that of the first label that a series has. A *deployment* is the series with equal values of all groups:
//!
//! ```text
//! {environment="production", region="eu"}   production, eu
//! {env="production", region="eu"}           production, eu
//! {environment="staging", region="eu"}      staging, eu
//! ```
//!
//! Each is examined alone, and never borrows the baseline of another. [`relabelling`] finds the series that only seem to be
//! of another one.

mod relabelling;

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::quantity::Quantities;
use flamestore_model::{LabelSet, Matcher, Selector, value_of};
use flamestore_report::regressions::Deployment;

use relabelling::Lineage;

/// A service with more deployments, such as one for each customer, is divided by fewer groups.
const MAX_DEPLOYMENTS: usize = 20;

/// The value of each group that divides a service, by its name. It is empty for the series without the group.
pub type DeploymentKey = BTreeMap<String, String>;

/// Returns the deployments of a service. A group with too many values does not divide it. If the others still give too many
/// deployments, only the first of them does.
pub fn deployments_in(series: &[&LabelSet], groups: &[Vec<String>]) -> BTreeSet<DeploymentKey> {
    let keys_by = |groups: &[&[String]]| BTreeSet::from_iter(series.iter().map(|set| key_of(set, groups)));
    let mut dividing = Vec::from_iter(groups.iter().map(Vec::as_slice));
    dividing.retain(|group| values_of(series.iter().copied(), group).len() <= MAX_DEPLOYMENTS);
    let keys = keys_by(&dividing);
    if keys.len() > MAX_DEPLOYMENTS { keys_by(&dividing[..1]) } else { keys }
}

/// Returns whether two deployments differ only in groups that one of them lacks, so that they may be one.
pub fn differ_in_missing_labels(a: &DeploymentKey, b: &DeploymentKey) -> bool {
    a != b && (has_values_of(a, b) || has_values_of(b, a))
}

/// Returns whether a deployment has all values that another one has.
fn has_values_of(key: &DeploymentKey, other: &DeploymentKey) -> bool {
    other.iter().all(|(group, value)| value.is_empty() || key.get(group) == Some(value))
}

/// Returns whether the series of a deployment differ in a group that has too many values to divide them.
pub fn mixes_deployments(key: &DeploymentKey, series: &[LabelSet], groups: &[Vec<String>]) -> bool {
    let mut ignored = groups.iter().filter(|group| !key.contains_key(&group[0]));
    ignored.any(|group| values_of(series, group).len() > 1)
}

/// Returns the groups and the further labels that have one value in the series of a finding. Series without one do not count.
pub fn alert_labels(series: &[&LabelSet], groups: &[Vec<String>], further: &[String]) -> BTreeMap<String, String> {
    let mut labels = BTreeMap::new();
    for group in further.chunks(1).chain(groups.iter().map(Vec::as_slice)) {
        let mut values = values_of(series.iter().copied(), group);
        values.remove("");
        if let [only] = Vec::from_iter(values)[..] {
            labels.insert(group[0].clone(), only.to_owned());
        }
    }
    labels
}

/// Returns the different combinations of some labels.
pub fn combinations(series: &[LabelSet], names: &[String]) -> Vec<LabelSet> {
    let of_names = |set: &LabelSet| Vec::from_iter(set.iter().filter(|label| is_among(&label.name, names)).cloned());
    Vec::from_iter(BTreeSet::<LabelSet>::from_iter(series.iter().map(of_names)))
}

fn is_among(name: &str, names: &[String]) -> bool {
    names.iter().any(|other| other == name)
}

/// Returns the value of the first label of a group that a series has. It is empty if the series has none.
pub(crate) fn value_in<'a>(set: &'a LabelSet, group: &[String]) -> &'a str {
    group.iter().find_map(|name| value_of(set, name)).unwrap_or_default()
}

fn values_of<'a>(series: impl IntoIterator<Item = &'a LabelSet>, group: &[String]) -> BTreeSet<&'a str> {
    series.into_iter().map(|set| value_in(set, group)).collect()
}

fn key_of(set: &LabelSet, groups: &[&[String]]) -> DeploymentKey {
    groups.iter().map(|group| (group[0].clone(), value_in(set, group).to_owned())).collect()
}

/// One deployment among the others of its service.
pub struct Siblings<'a> {
    key: &'a DeploymentKey,
    /// The groups that divide the service.
    groups: Vec<&'a [String]>,
    /// The combinations of their labels.
    series: Vec<LabelSet>,
}

/// The series in which a deployment is examined.
pub struct DeploymentScope {
    pub deployment: Deployment,
    /// They select it among the series of its service. A service with one deployment needs none.
    pub conditions: Vec<Matcher>,
    /// Before this time, the selected series include those of another deployment.
    pub from_ms: Option<i64>,
    /// Its series belong to a deployment with other labels, which `deployment` describes.
    pub is_part_of_another: bool,
}

impl<'a> Siblings<'a> {
    /// `series` are those of all deployments.
    pub fn new(key: &'a DeploymentKey, groups: &'a [Vec<String>], series: &[LabelSet]) -> Self {
        let groups = Vec::from_iter(groups.iter().map(Vec::as_slice).filter(|group| key.contains_key(&group[0])));
        Siblings { key, series: combinations(series, &groups.concat()), groups }
    }

    /// Returns the labels by which [`Self::place`] needs timelines, if the labels alone leave the deployment open.
    pub fn labels_of_timelines(&self) -> Option<Vec<String>> {
        let is_open = self.series.iter().any(|set| differ_in_missing_labels(self.key, &key_of(set, &self.groups)));
        let names = BTreeSet::from_iter(self.series.iter().flatten().map(|label| label.name.to_string()));
        is_open.then(|| Vec::from_iter(names))
    }

    /// Without timelines, the deployment has only the series with exactly its values.
    pub fn place(&self, timelines: Option<&Quantities>) -> DeploymentScope {
        let Lineage { current, members, from_ms } = match timelines {
            Some(timelines) => Lineage::find(self.key, timelines, &self.groups),
            None => Lineage::alone(self.key),
        };
        let (own, others): (Vec<&LabelSet>, Vec<&LabelSet>) =
            self.series.iter().partition(|set| members.contains(&key_of(set, &self.groups)));
        let conditions = self.conditions(&own, &others);
        let selector = (!conditions.is_empty()).then(|| Selector { matchers: conditions.clone() }.to_string());
        DeploymentScope {
            deployment: Deployment { selector, ..self.describe(&current, &others) },
            conditions,
            from_ms,
            is_part_of_another: current != *self.key,
        }
    }

    /// Each label that excludes another series gets a condition, because counts of requests may have only some of them.
    fn conditions(&self, own: &[&LabelSet], others: &[&LabelSet]) -> Vec<Matcher> {
        if own.is_empty() && !others.is_empty() {
            let names = self.groups.iter().flat_map(|group| group.iter().map(|name| (name, &self.key[&group[0]])));
            return names.map(|(name, value)| Matcher::equal(name, value)).collect();
        }
        let mut conditions = Vec::new();
        for label in self.groups.iter().flat_map(|group| group.chunks(1)) {
            let values = values_of(own.iter().copied(), label);
            if values_of(others.iter().copied(), label).is_subset(&values) {
                continue;
            }
            match Vec::from_iter(values)[..] {
                [only] => conditions.push(Matcher::equal(&label[0], only)),
                ref several => conditions.extend(Matcher::any_of(&label[0], several.iter().copied())),
            }
        }
        conditions
    }

    fn describe(&self, key: &DeploymentKey, others: &[&LabelSet]) -> Deployment {
        let mut labels = BTreeMap::new();
        let mut distinct = Vec::new();
        for group in &self.groups {
            let value = key[&group[0]].as_str();
            let differs = others.iter().any(|set| value_in(set, group) != value);
            if differs || !value.is_empty() {
                labels.insert(group[0].clone(), value.to_owned());
            }
            if differs && !value.is_empty() && !distinct.contains(&value) {
                distinct.push(value);
            }
        }
        Deployment { labels, name: (!distinct.is_empty()).then(|| distinct.join(", ")), selector: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::labels::tests::set;

    pub(super) fn groups() -> Vec<Vec<String>> {
        let names = [&["environment", "env"][..], &["cluster", "region"], &["namespace"]];
        names.iter().map(|group| group.iter().map(ToString::to_string).collect()).collect()
    }

    fn keys(series: &[LabelSet]) -> Vec<DeploymentKey> {
        Vec::from_iter(deployments_in(&Vec::from_iter(series), &groups()))
    }

    fn described(series: &[LabelSet]) -> Vec<[String; 2]> {
        let describe = |key: &DeploymentKey| {
            let Deployment { name, selector, .. } = Siblings::new(key, &groups(), series).place(None).deployment;
            [name.unwrap_or_default(), selector.unwrap_or_default().replace(' ', "")]
        };
        keys(series).iter().map(describe).collect()
    }

    #[test]
    fn a_deployment_is_named_and_selected_by_the_labels_in_which_it_differs() {
        let series = [
            set(&[("environment", "production"), ("namespace", "shop"), ("region", "eu")]),
            set(&[("environment", "production"), ("namespace", "shop"), ("region", "us")]),
            set(&[("env", "staging"), ("namespace", "shop"), ("region", "us")]),
        ];
        assert_eq!(described(&series[..1]), [["", ""]]);
        assert_eq!(described(&series[..2]), [["eu", r#"{region="eu"}"#], ["us", r#"{region="us"}"#]]);
        assert_eq!(described(&series)[2], ["staging, us", r#"{environment="",env="staging",region="us"}"#]);
    }

    #[test]
    fn a_deployment_without_series_selects_none_of_the_others() {
        let series = [set(&[("env", "production")]), set(&[("env", "staging")])];
        let placement = Siblings::new(&keys(&series)[0], &groups(), &series[1..]).place(None);
        assert!(placement.conditions.contains(&Matcher::equal("env", "production")));
    }

    #[test]
    fn too_many_deployments_are_divided_by_fewer_groups() {
        let fleet = |clusters: usize| {
            let of =
                |n: usize| ["a", "b"].map(|env| set(&[("cluster", &n.to_string()), ("env", env), ("namespace", "x")]));
            Vec::from_iter((0..clusters).flat_map(of))
        };
        assert_eq!(keys(&fleet(10)).len(), 20);
        assert!(!mixes_deployments(&keys(&fleet(10))[0], &fleet(10), &groups()));
        assert_eq!(Vec::from_iter(keys(&fleet(11))[0].values()), ["a"]);
        assert!(mixes_deployments(&keys(&fleet(11))[0], &fleet(11), &groups()));
        assert_eq!(Vec::from_iter(keys(&fleet(21))[1].values()), ["b", "x"]);
    }

    #[test]
    fn an_alert_gets_the_labels_that_have_one_value() {
        let series = [
            set(&[("env", "staging"), ("owner", "ann"), ("region", "eu"), ("team", "pay")]),
            set(&[("env", "staging"), ("owner", "bob"), ("region", "us")]),
        ];
        let labels = alert_labels(&Vec::from_iter(&series), &groups(), &["team".into(), "owner".into()]);
        assert_eq!(serde_json::json!(labels), serde_json::json!({"environment": "staging", "team": "pay"}));
    }
}
