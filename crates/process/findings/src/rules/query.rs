//! The query of a recording rule, and the series that result from it.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_analysis::Caller;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::totals::{GroupValues, TotalsRequest, WindowTotals};
use flamestore_limits::recording_rule::RecordingRule;
use flamestore_model::labels::names;
use flamestore_model::{
    Fault, FaultId, FrameFilter, FramePatterns, MatchOp, ProfileType, Selector, StackFilter, TreeQuery,
};

use super::remote_write::Samples;
use super::windows::Windows;

const METRIC_LABEL: &str = "__name__";
/// This label keeps the series of rules with the same metric name apart.
const RULE_LABEL: &str = "profiles_rule_id";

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
        let profile_type = ProfileType::parse(&rule.profile_type().unwrap_or_default())?;
        let mut wanted = CheckedSelect::new(profile_type, Selector::default());
        wanted.stacks = StackFilter { call_site: Vec::new(), frames };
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
    pub(super) fn samples<'a>(&'a self, sums: &'a BTreeMap<GroupValues, i128>) -> Samples<'a> {
        Box::new(sums.iter().map(|(group, sum)| (self.labels(group), *sum as f64)))
    }

    /// Returns the labels of a series as remote write requires them: sorted, unique and not empty.
    fn labels<'a>(&'a self, group: &'a [String]) -> BTreeMap<&'a str, &'a str> {
        let all = self.fixed.iter().chain(self.group_by.iter().zip(group));
        all.filter(|(_, value)| !value.is_empty()).map(|(name, value)| (name.as_str(), value.as_str())).collect()
    }

    /// Returns the labels of the groups. A series without one gets the external label of that name, so groups that would get
    /// the same labels are one group.
    fn groups(&self) -> Vec<(String, String)> {
        self.group_by.iter().map(|name| (name.clone(), self.fixed.get(name).cloned().unwrap_or_default())).collect()
    }

    /// Returns the sums of each window. One with more than `max_series` has none.
    ///
    /// # Errors
    /// `PartialResult` if profiles may be missing, and the errors of queries.
    pub(super) async fn evaluate(
        &self,
        caller: &Caller,
        windows: &Windows,
        max_series: u64,
    ) -> Result<Vec<WindowTotals>, Fault> {
        // With `timed`, a profile without the function counts as 0.
        let profiles = TreeQuery { timed: !self.wanted.stacks.wants_all(), ..self.wanted.over(windows.range()) };
        let request = TotalsRequest {
            profiles,
            group_by: self.groups(),
            ends_nanos: windows.ends_nanos(),
            max_groups: max_series,
        };
        let sums = caller.run(request).await?;
        match caller.report.completeness() {
            missing if missing.lacks_data() => Err(Fault::of(FaultId::PartialResult, format!("cannot read {missing}"))),
            _ => Ok(sums),
        }
    }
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
        let group = [String::new(), "eu".to_owned()];
        assert_eq!(
            Vec::from_iter(rule.labels(&group)),
            [("Team", "a"), ("__name__", "profiles_recorded_x"), ("profiles_rule_id", "one"), ("zone", "eu")]
        );
        assert_eq!(rule.groups(), [("pod".into(), String::new()), ("zone".into(), "none".into())]);
    }

    #[test]
    fn invalid_profile_types_and_label_names_are_refused() {
        assert!(RuleQuery::new(&rule("cpu", &[], &[])).is_err());
        assert!(RuleQuery::new(&rule("a:b:c:d:e", &["k8s.pod"], &[])).is_err());
    }
}
