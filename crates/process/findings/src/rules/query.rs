//! The query of a recording rule, and the series that result from it.

use std::collections::{BTreeMap, BTreeSet};

use flamestore_analysis::Caller;
use flamestore_analysis::quantities::QuantitiesRequest;
use flamestore_analysis::select::CheckedSelect;
use flamestore_analysis::totals::{GroupValues, TotalsRequest};
use flamestore_flamegraph::quantity::{QuantityOptions, QuantitySeries};
use flamestore_limits::recording_rule::RecordingRule;
use flamestore_model::labels::names;
use flamestore_model::{
    Fault, FaultId, FrameFilter, FramePatterns, INCOMPLETE_LABEL, MatchOp, ProfileType, Selector, StackFilter,
    TreeQuery,
};

use super::remote_write::Samples;
use super::windows::Windows;

const METRIC_LABEL: &str = "__name__";
/// This label keeps the series of rules with the same metric name apart.
const RULE_LABEL: &str = "profiles_rule_id";

/// The value of each group in a window. `None` if it has too many groups.
pub(super) type WindowValues = Option<BTreeMap<GroupValues, f64>>;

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
    pub(super) fn samples<'a>(&'a self, values: &'a BTreeMap<GroupValues, f64>) -> Samples<'a> {
        Box::new(values.iter().map(|(group, value)| (self.labels(group), *value)))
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

    /// Returns the sums of each window, or the means of a gauge. A window with more than `max_series` has none. After a loss,
    /// the samples get a label that says so.
    ///
    /// # Errors
    /// `PartialResult` if profiles may be missing, and the errors of queries.
    pub(super) async fn evaluate(
        &mut self,
        caller: &Caller,
        windows: &Windows,
        max_series: u64,
    ) -> Result<Vec<WindowValues>, Fault> {
        let values = if caller.limits.values.averages(&self.wanted.profile_type) {
            self.means(caller, windows, max_series).await?
        } else {
            self.sums(caller, windows, max_series).await?
        };
        let missing = caller.report.completeness();
        if missing.without_losses().lacks_data() {
            return Err(Fault::of(FaultId::PartialResult, format!("cannot read {missing}")));
        }
        // Waiting would not bring back what is lost.
        if missing.lacks_data() {
            self.fixed.insert(INCOMPLETE_LABEL.to_owned(), format!("lacks {missing}"));
        }
        Ok(values)
    }

    async fn sums(&self, caller: &Caller, windows: &Windows, max_series: u64) -> Result<Vec<WindowValues>, Fault> {
        // With `timed`, a profile without the function counts as 0.
        let profiles = TreeQuery { timed: !self.wanted.stacks.wants_all(), ..self.wanted.over(windows.range()) };
        let request = TotalsRequest {
            profiles,
            group_by: self.groups(),
            ends_nanos: windows.ends_nanos(),
            max_groups: max_series,
        };
        let as_floats = |sums: BTreeMap<GroupValues, i128>| sums.into_iter().map(|(group, sum)| (group, sum as f64));
        let windows = caller.run(request).await?;
        Ok(windows.into_iter().map(|sums| sums.map(|sums| as_floats(sums).collect())).collect())
    }

    async fn means(&self, caller: &Caller, windows: &Windows, max_series: u64) -> Result<Vec<WindowValues>, Fault> {
        let limit = usize::try_from(max_series).unwrap_or(usize::MAX);
        let mut all = Vec::new();
        let mut start_ms = windows.start_ms;
        for &end_ms in &windows.ends_ms {
            let options = QuantityOptions { group_by: self.group_by.clone(), limit, ..QuantityOptions::default() };
            let request = QuantitiesRequest { wanted: self.wanted.clone(), start_ms, end_ms, options };
            let found = caller.run(request).await?;
            let groups = if self.group_by.is_empty() { vec![found.total] } else { found.groups };
            all.push(found.rest.is_none().then(|| self.means_of(&groups)));
            start_ms = end_ms;
        }
        Ok(all)
    }

    fn means_of(&self, all: &[QuantitySeries]) -> BTreeMap<GroupValues, f64> {
        let names = self.groups();
        let mut means = BTreeMap::new();
        for series in all.iter().filter(|series| series.summary.covered_seconds > 0.0) {
            let value_of = |(name, absent): &(String, String)| {
                let label = series.labels.iter().find(|(known, _)| known == name);
                label.map_or(absent, |(_, value)| value).clone()
            };
            *means.entry(names.iter().map(value_of).collect()).or_default() += series.summary.mean;
        }
        means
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
