//! Tells apart the workloads that share the name of a service, such as an application and its database.
//!
//! Each is examined alone. But the deployments `cart`, `cart-canary` and `cart-v2` run versions of one program, and must be
//! compared with each other, so they are one workload. Series from before the label of the workload was added belong to it if
//! the name of their pod does.

use std::collections::BTreeSet;

use flamestore_model::kubernetes::WORKLOAD_LABEL;
use flamestore_model::{LabelSet, MatchOp, Matcher, value_of};

use super::subjects::has_namespace;

pub const POD_LABEL: &str = "pod";
/// A service with more workloads, such as one for each customer, is examined as a whole.
const MAX_WORKLOADS: usize = 50;
/// Deployments whose names differ only in these last words, or in last numbers, run versions of one program.
const TRACKS: [&str; 7] = ["canary", "stable", "primary", "baseline", "preview", "blue", "green"];
/// Kubernetes adds this to the name of a workload to name a pod. Its random words have no vowels.
const POD_SUFFIX: &str = "(-[b-df-hj-np-tv-z0-9]{6,10})?-([b-df-hj-np-tv-z0-9]{5}|[0-9]+)";

/// Returns the workloads that are examined one by one, or `None` for the whole service. A single workload is named too, so that
/// its findings keep their ids while a job of the same service comes and goes.
pub fn to_examine<'a>(series: &[&'a LabelSet]) -> Option<BTreeSet<&'a str>> {
    Some(names(series)).filter(|names| (1..=MAX_WORKLOADS).contains(&names.len()))
}

/// Returns the workload to which a value of the label belongs: `cart` for `cart-canary` and `cart-v2`.
pub fn name_of(mut value: &str) -> &str {
    while let Some((start, word)) = value.rsplit_once('-')
        && !start.is_empty()
        && (TRACKS.contains(&word) || word.trim_start_matches('v').parse::<u64>().is_ok() || is_generated(word))
    {
        value = start;
    }
    value
}

/// Returns whether a word is a hash, or a random word of Kubernetes. One without a digit can be a name, such as `httpd`.
fn is_generated(word: &str) -> bool {
    let is_hash = word.bytes().all(|byte| byte.is_ascii_hexdigit());
    word.len() >= 5
        && word.bytes().any(|byte| byte.is_ascii_digit())
        && (is_hash || !word.contains(['a', 'e', 'i', 'o', 'u']))
}

/// Returns the workloads of a service, or none outside Kubernetes. The empty name stands for the series that belong to none.
pub fn names<'a>(series: &[&'a LabelSet]) -> BTreeSet<&'a str> {
    let (labelled, others): (Vec<&LabelSet>, Vec<&LabelSet>) =
        series.iter().copied().partition(|set| !label_of(set).is_empty());
    if !labelled.iter().any(|set| has_namespace(set)) {
        return BTreeSet::new();
    }
    let values: BTreeSet<&str> = labelled.into_iter().map(label_of).collect();
    let mut found: BTreeSet<&str> = values.iter().copied().map(name_of).collect();
    if !others.is_empty() && !pods_of(&values).is_some_and(|pods| others.iter().all(|set| holds(&pods, set))) {
        found.insert("");
    }
    found
}

/// Selects at least the series that [`conditions`] needs.
pub fn candidates(name: &str) -> Option<Matcher> {
    let escaped = Matcher::any_of(WORKLOAD_LABEL, [name]).ok()?.value;
    Matcher::new(WORKLOAD_LABEL, MatchOp::Regex, format!("{escaped}(-.*)?|")).ok()
}

/// Returns the conditions that select a workload among some series.
pub fn conditions(name: &str, series: &[LabelSet]) -> Vec<Matcher> {
    let values: BTreeSet<&str> = series.iter().map(label_of).filter(|value| name_of(value) == name).collect();
    if let Some(conditions) = with_unlabelled_pods(&values, series) {
        return conditions;
    }
    if values.len() > 1
        && let Ok(any) = Matcher::any_of(WORKLOAD_LABEL, values.iter().copied())
    {
        return vec![any];
    }
    vec![Matcher::equal(WORKLOAD_LABEL, values.first().copied().unwrap_or(name))]
}

/// Series from before the label was added are the baseline. The names of their pods tell their workload.
fn with_unlabelled_pods(values: &BTreeSet<&str>, series: &[LabelSet]) -> Option<Vec<Matcher>> {
    let unlabelled: Vec<&LabelSet> = series.iter().filter(|set| label_of(set).is_empty()).collect();
    if unlabelled.is_empty() {
        return None;
    }
    let pods = pods_of(values)?;
    let keeps_own = series.iter().filter(|set| values.contains(label_of(set))).all(|set| holds(&pods, set));
    if !keeps_own || !unlabelled.iter().any(|set| holds(&pods, set)) {
        return None;
    }
    Some(vec![Matcher::any_of(WORKLOAD_LABEL, values.iter().copied().chain([""])).ok()?, pods])
}

/// Returns a condition on the names of the pods of some deployments.
fn pods_of(values: &BTreeSet<&str>) -> Option<Matcher> {
    let escaped = Matcher::any_of(POD_LABEL, values.iter().copied()).ok()?.value;
    Matcher::new(POD_LABEL, MatchOp::Regex, format!("({escaped}){POD_SUFFIX}")).ok()
}

fn label_of(set: &LabelSet) -> &str {
    value_of(set, WORKLOAD_LABEL).unwrap_or_default()
}

/// Returns whether a series meets a condition.
pub fn holds(condition: &Matcher, set: &LabelSet) -> bool {
    condition.matches_value(value_of(set, &condition.name).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use flamestore_model::Label;

    use super::*;

    fn pod(name: &str, workload: &str) -> LabelSet {
        let pairs = [("namespace", "shop"), (POD_LABEL, name), (WORKLOAD_LABEL, workload)];
        let present = pairs.into_iter().filter(|(_, value)| !value.is_empty());
        present.map(|(name, value)| Label { name: name.into(), value: value.into() }).collect()
    }

    fn selected(name: &str, series: &[LabelSet]) -> Vec<usize> {
        let mut all = conditions(name, series);
        all.extend(candidates(name));
        (0..series.len()).filter(|index| all.iter().all(|condition| holds(condition, &series[*index]))).collect()
    }

    #[test]
    fn a_workload_has_its_canary_and_its_pods_from_before_the_label() {
        let series = [
            pod("cart-5d8f7c9b4-x2x7k", "cart"),
            pod("cart-v2-canary-7c9b45d8f-b2c7k", "cart-v2-canary"),
            pod("cart-db-0", "cart-db"),
            pod("cart-66b7c9d5f-qq4zt", ""),
            pod("cart-db-0", ""),
            pod("debug", ""),
        ];
        assert_eq!(selected("cart", &series[..3]), [0, 1]);
        assert_eq!(selected("cart", &series), [0, 1, 3]);
        assert_eq!(selected("cart-db", &series), [2, 4]);
        let all = Vec::from_iter(&series);
        assert_eq!(names(&all[..5]), BTreeSet::from(["cart", "cart-db"]));
        assert_eq!(names(&all), BTreeSet::from(["", "cart", "cart-db"]));
        assert!(names(&all[3..]).is_empty());
    }

    #[test]
    fn very_many_workloads_are_examined_together() {
        let series = Vec::from_iter((0..51).map(|customer| pod("a", &format!("customer{customer}"))));
        let all = Vec::from_iter(&series);
        assert_eq!(to_examine(&all[..50]).map(|names| names.len()), Some(50));
        assert_eq!(to_examine(&all), None);
    }

    #[test]
    fn generated_names_are_one_workload() {
        assert_eq!(
            ["cart-3fa9c1", "bench-x7k2p", "cart-httpd", "cart-oauth2"].map(name_of),
            ["cart", "bench", "cart-httpd", "cart-oauth2"]
        );
    }
}
