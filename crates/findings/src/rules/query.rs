//! The query of a recording rule, and the series that result from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_api::Query;
use flamestore_limits::recording_rule::RecordingRule;
use flamestore_model::labels::names;
use flamestore_model::{
    Fault, FaultId, FrameFilter, FramePatterns, Labels, MatchOp, Selector, SeriesPoints, StackFilter, TenantId,
    TreeQuery,
};
use flamestore_query::blocking;
use flamestore_rpc::QueryReport;

use super::remote_write::Samples;
use super::windows::Windows;
use flamestore_analysis::frontend::{Analyzer, Caller};
use flamestore_analysis::select::{CheckedSelect, SelectFields};
use flamestore_analysis::steps::Steps;

const METRIC_LABEL: &str = "__name__";
/// This label keeps the series of rules with the same metric name apart.
const RULE_LABEL: &str = "profiles_rule_id";

/// The values of the labels in `group_by`. A value is empty if the external label applies, or none.
type Group = Arc<[String]>;

/// The sums of one window. `None` if it has too many series.
pub(super) type WindowSums = Option<BTreeMap<Group, i128>>;

/// A validated rule.
pub(super) struct RuleQuery {
    wanted: CheckedSelect,
    group_by: Vec<String>,
    /// The metric name, the rule id and the external labels.
    fixed: BTreeMap<String, String>,
}

impl RuleQuery {
    pub(super) fn new(rule: &RecordingRule) -> Result<Self, Fault> {
        rule.check().map_err(Fault::invalid)?;
        let function = rule.stacktrace_filter.iter().flat_map(|filter| &filter.function_name);
        let include = function.map(|function| function.function_name.clone()).collect();
        let frames = FrameFilter::new(FramePatterns { include, ..FramePatterns::default() })?;
        let mut wanted = SelectFields {
            profile_type_id: &rule.profile_type().unwrap_or_default(),
            label_selector: "{}",
            stacks: StackFilter { call_site: Vec::new(), frames },
            ..SelectFields::default()
        }
        .read()?;
        for selector in &rule.matchers {
            let matchers = Selector::parse(selector)?.matchers.into_iter();
            wanted
                .selector
                .matchers
                .extend(matchers.filter(|m| m.name != names::PROFILE_TYPE || m.op != MatchOp::Equal));
        }
        let own = [(METRIC_LABEL, &rule.metric_name), (RULE_LABEL, &rule.id)];
        let external = rule.external_labels.iter().map(|label| (label.name.as_str(), &label.value));
        let group_by: BTreeSet<_> =
            rule.group_by.iter().filter(|name| ![METRIC_LABEL, RULE_LABEL].contains(&name.as_str())).collect();
        Ok(RuleQuery {
            wanted,
            group_by: group_by.into_iter().cloned().collect(),
            fixed: external.chain(own).map(|(name, value)| (name.to_owned(), value.clone())).collect(),
        })
    }

    /// Returns the labels and the value of each series.
    pub(super) fn samples<'a>(&'a self, sums: &'a BTreeMap<Group, i128>) -> Samples<'a> {
        Box::new(sums.iter().map(|(group, sum)| (self.labels(group), *sum as f64)))
    }

    /// Returns the labels of a series as remote write requires them: sorted, unique and not empty.
    fn labels<'a>(&'a self, group: &'a [String]) -> BTreeMap<&'a str, &'a str> {
        let all = self.fixed.iter().chain(self.group_by.iter().zip(group));
        all.filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name.as_str(), value.as_str())).collect()
    }

    /// Groups that would get the same labels are one group.
    fn group_of(&self, labels: &Labels) -> Group {
        let value = |name: &String| {
            let external = self.fixed.get(name).map(String::as_str);
            labels.get(name).filter(|value| Some(*value) != external).unwrap_or_default().to_owned()
        };
        self.group_by.iter().map(value).collect()
    }

    fn add(&self, sums: &mut [WindowSums], windows: &Windows, found: &[SeriesPoints], max_series: u64) {
        for series in found {
            let group = self.group_of(&series.labels);
            for point in &series.points {
                let Some(window) = sums.get_mut(windows.index_of(point.time_nanos)) else { continue };
                let Some(groups) = window else { continue };
                *groups.entry(group.clone()).or_default() += i128::from(point.total);
                if max_series > 0 && groups.len() as u64 > max_series {
                    *window = None;
                }
            }
        }
    }
}

/// Returns the sums of each window.
///
/// # Errors
/// `PartialResult` if profiles may be missing, and the errors of queries.
pub(super) async fn evaluate(
    frontend: &Analyzer,
    tenant: &TenantId,
    rule: &Arc<RuleQuery>,
    windows: &Windows,
) -> Result<Vec<WindowSums>, Fault> {
    let caller = Caller { tenants: vec![tenant.clone()], utf8_names: true, report: QueryReport::default() };
    let max_series = frontend.limits(&caller).max_recording_rule_series;
    let querier = frontend.admit(&caller).await?;
    let mut sums = vec![Some(BTreeMap::new()); windows.ends_ms.len()];
    let mut steps = Steps::new(windows.range());
    while let Some(range) = steps.next() {
        // With `timed`, a profile without the function counts as 0.
        let (group_by, timed) = (Some(rule.group_by.clone()), !rule.wanted.stacks.wants_all());
        let answer = match querier.read(Query::Points(TreeQuery { group_by, timed, ..rule.wanted.over(range) })).await {
            Ok(answer) => answer.points()?,
            Err(fault) => {
                steps.split(range, fault)?;
                continue;
            }
        };
        if answer.partial {
            let missing = if answer.missing.is_empty() { "a block".to_owned() } else { answer.missing.join(", ") };
            return Err(Fault::of(FaultId::PartialResult, format!("cannot read {missing}")));
        }
        let (rule, windows) = (rule.clone(), windows.clone());
        let add = move || {
            rule.add(&mut sums, &windows, &answer.value, max_series);
            sums
        };
        sums = blocking(add).await?;
    }
    Ok(sums)
}

#[cfg(test)]
mod tests {
    use flamestore_limits::recording_rule::ExternalLabel;

    use super::*;

    fn rule(profile_type: &str, group_by: &[&str], external: &[(&str, &str)]) -> RecordingRule {
        let label = |(name, value): &(&str, &str)| ExternalLabel { name: (*name).into(), value: (*value).into() };
        RecordingRule {
            id: "one".into(),
            metric_name: "profiles_recorded_x".into(),
            matchers: vec![format!("{{__profile_type__=\"{profile_type}\"}}")],
            group_by: group_by.iter().map(|name| (*name).to_owned()).collect(),
            external_labels: external.iter().map(label).collect(),
            ..RecordingRule::default()
        }
    }

    #[test]
    fn labels_are_sorted_unique_and_not_empty() {
        let external = [("zone", "none"), ("__name__", "x"), ("profiles_rule_id", "x"), ("empty", ""), ("Team", "a")];
        let rule = RuleQuery::new(&rule("a:b:c:d:e", &["zone", "pod", "zone", "__name__"], &external)).unwrap();
        let group = rule.group_of(&Labels::from_pairs([("__name__", "cpu"), ("zone", "eu"), ("other", "x")]));
        assert_eq!(
            Vec::from_iter(rule.labels(&group)),
            [("Team", "a"), ("__name__", "profiles_recorded_x"), ("profiles_rule_id", "one"), ("zone", "eu")]
        );
        let without_zone = rule.group_of(&Labels::from_pairs([("other", "x")]));
        assert_eq!(rule.labels(&without_zone)["zone"], "none");
        assert_eq!(without_zone, rule.group_of(&Labels::from_pairs([("zone", "none")])));
    }

    #[test]
    fn invalid_profile_types_and_label_names_are_refused() {
        assert!(RuleQuery::new(&rule("cpu", &[], &[])).is_err());
        assert!(RuleQuery::new(&rule("a:b:c:d:e", &["k8s.pod"], &[])).is_err());
    }
}
