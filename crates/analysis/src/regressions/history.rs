//! Reads the stored profiles of one subject for the detection.

use std::collections::BTreeSet;

use flamestore_api::Query;
use flamestore_detect::{Detection, History, HistoryScope, InstanceSpan, LoadPoint, ValueMeaning, VersionSeries};
use flamestore_flamegraph::Tree;
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantitySeries};
use flamestore_model::labels::names;
use flamestore_model::{
    Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, Selector, StackFilter, TimeRange, TreeQuery, Unit,
};
use flamestore_report::Quantity;

use super::subjects::{is_about_type, value};
use super::{LoadedPoints, RegressionRequest, Subject};
use crate::fan_out::Admitted;
use crate::frontend::{Analyzer, Caller};
use crate::instances::{instance_label, splits_processes};
use crate::quantities::without_end;
use crate::range;
use crate::select::CheckedSelect;

/// Maximum numbers of versions and of instances that are read. The largest ones are kept.
const MAX_VERSIONS: usize = 200;
const MAX_INSTANCES: usize = 1_000;
/// Maximum memory of a detection, beside that of its reads.
const MAX_DETECTION_BYTES: usize = 32 << 20;
/// A longer range may start long before the first profile.
const LONG_RANGE_MS: i64 = 3 * 86_400_000;

/// The profiles of a subject. It holds a place in the query queue, so its owner must not wait for another one.
pub struct StoredHistory<'a> {
    pub(super) frontend: &'a Analyzer,
    querier: Admitted<'a>,
    pub(super) subject: Subject,
    /// The service, and the conditions of the request that are about neither the type nor the version.
    selector: Selector,
    pub version_label: Option<String>,
    /// The number of values of the version label. Its absence counts as one.
    pub(super) versions: usize,
    instance_label: Option<String>,
    /// No profile is older.
    oldest_ms: i64,
    /// Timelines of the whole service in their range need no query.
    loaded: Option<LoadedPoints>,
}

impl Analyzer {
    /// Opens the history of a subject. Its series in the range decide which labels name versions and instances.
    pub async fn history<'a>(
        &'a self,
        caller: &'a Caller,
        subject: &Subject,
        from_ms: i64,
        until_ms: i64,
    ) -> Result<StoredHistory<'a>, Fault> {
        self.history_for(caller, subject, &RegressionRequest::everything(from_ms, until_ms), 0).await
    }

    /// Opens the history of a subject for the screen. `known_label` stays the version label while no other one changes.
    pub async fn history_with<'a>(
        &'a self,
        caller: &'a Caller,
        subject: &Subject,
        points: LoadedPoints,
        known_label: Option<&String>,
    ) -> Result<StoredHistory<'a>, Fault> {
        let mut candidates = self.limits(caller).version_labels.clone();
        candidates.sort_by_key(|name| Some(name) != known_label);
        let mut history = self.open_history(caller, subject, Vec::new()).await?;
        history.choose_labels(&points.label_sets(), &candidates);
        history.loaded = Some(points);
        Ok(history)
    }

    pub(super) async fn history_for<'a>(
        &'a self,
        caller: &'a Caller,
        subject: &Subject,
        request: &RegressionRequest,
        lookback_ms: i64,
    ) -> Result<StoredHistory<'a>, Fault> {
        let limits = self.limits(caller);
        let candidates = &limits.version_labels;
        let applies = |matcher: &&Matcher| {
            !is_about_type(matcher) && matcher.name != names::SERVICE_NAME && !candidates.contains(&matcher.name)
        };
        let matchers = request.selector.matchers.iter().filter(applies).cloned().collect();
        let mut history = self.open_history(caller, subject, matchers).await?;
        if request.until_ms.saturating_sub(request.from_ms) > LONG_RANGE_MS {
            let bounds = history.querier.read(Query::Bounds { from_nanos: 0 }).await?.bounds()?.value;
            history.oldest_ms = bounds.map_or(0, |range| range.from_nanos / 1_000_000);
        }
        if let Some(range) = readable(self, caller, request.from_ms.saturating_sub(lookback_ms), request.until_ms) {
            let select = history.wanted(history.selector.clone()).over(without_end(range)).select;
            let query = Query::Labels(LabelQuery { select, wanted: LabelsWanted::All });
            let series = history.querier.read(query).await?.labels()?.value;
            history.choose_labels(&series, candidates);
        }
        Ok(history)
    }

    async fn open_history<'a>(
        &'a self,
        caller: &'a Caller,
        subject: &Subject,
        mut matchers: Vec<Matcher>,
    ) -> Result<StoredHistory<'a>, Fault> {
        matchers.insert(0, Matcher::equal(names::SERVICE_NAME, &subject.service));
        Ok(StoredHistory {
            frontend: self,
            querier: self.admit(caller).await?,
            subject: subject.clone(),
            selector: Selector { matchers },
            version_label: None,
            versions: 0,
            instance_label: None,
            oldest_ms: 0,
            loaded: None,
        })
    }
}

impl StoredHistory<'_> {
    fn choose_labels(&mut self, series: &[LabelSet], candidates: &[String]) {
        if let Some((label, versions)) = version_label(series, candidates) {
            (self.version_label, self.versions) = (Some(label.to_owned()), versions);
        }
        self.instance_label = instance_label(series, candidates);
    }

    pub async fn detect(&self, from_ms: i64, until_ms: i64) -> Result<Detection, Fault> {
        let max_bytes = match self.frontend.context.config.querier.max_query_bytes {
            0 => MAX_DETECTION_BYTES,
            bytes => MAX_DETECTION_BYTES.min(bytes / 2),
        };
        let (from_ms, until_ms) = self.stored_part(from_ms, until_ms);
        flamestore_detect::detect(self, self.measure(), from_ms, until_ms, max_bytes).await
    }

    pub fn measure(&self) -> ValueMeaning {
        let profile_type = &self.subject.profile_type;
        ValueMeaning {
            quantity: match QuantityKind::of(profile_type) {
                QuantityKind::Rate => Quantity::Rate,
                QuantityKind::Level => Quantity::Level,
            },
            unit_seconds: match Unit::parse(&profile_type.sample_unit) {
                Unit::Time(nanos) => Some(nanos as f64 / 1e9),
                Unit::Bytes(_) | Unit::Count => None,
            },
        }
    }

    /// Whether any read was partial.
    pub fn is_partial(&self) -> bool {
        self.querier.is_partial()
    }

    /// Leaves out the future and the time before all profiles, which would only make the steps of a search coarse.
    pub(super) fn stored_part(&self, from_ms: i64, until_ms: i64) -> (i64, i64) {
        let (from_ms, until_ms) = (from_ms.max(self.oldest_ms), until_ms.min(self.frontend.now_ms()));
        let range = readable(self.frontend, self.querier.caller, from_ms, until_ms);
        (range.map_or(from_ms, |range| range.from_nanos / 1_000_000).min(until_ms - 1), until_ms)
    }

    pub(super) fn selector_of(&self, scope: &HistoryScope) -> Selector {
        let pairs = [(&self.version_label, &scope.version), (&self.instance_label, &scope.instance)];
        let matchers =
            pairs.into_iter().filter_map(|(label, value)| Some(Matcher::equal(label.as_ref()?, value.as_ref()?)));
        matchers.fold(self.selector.clone(), Selector::and)
    }

    fn wanted(&self, selector: Selector) -> CheckedSelect {
        CheckedSelect {
            profile_type: self.subject.profile_type.clone(),
            selector,
            profile_ids: Vec::new(),
            span_ids: Vec::new(),
            trace_ids: Vec::new(),
            stacks: StackFilter::default(),
        }
    }

    fn readable(&self, scope: &HistoryScope) -> Option<TimeRange> {
        readable(self.frontend, self.querier.caller, scope.from_ms, scope.until_ms)
    }

    async fn quantities(&self, scope: &HistoryScope, options: QuantityOptions) -> Result<Quantities, Fault> {
        let (wanted, asked) =
            (self.wanted(self.selector_of(scope)), TimeRange::from_millis(scope.from_ms, scope.until_ms));
        let readable = self.readable(scope);
        match (self.loaded.as_ref().filter(|points| points.cover(scope)), readable) {
            (Some(points), Some(range)) => {
                points.quantities(self.frontend.quantity_sum(&wanted, asked, options), range).await
            }
            _ => self.frontend.quantities_in(&self.querier, &wanted, asked, readable, options).await,
        }
    }

    /// Returns a series for each version.
    pub(super) async fn by_version(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<QuantitySeries>, Fault> {
        let group_by = self.version_label.iter().cloned().collect();
        let options = QuantityOptions { step_ms: Some(step_ms), group_by, limit: MAX_VERSIONS, ..Default::default() };
        let Quantities { total, groups, .. } = self.quantities(scope, options).await?;
        let series = if self.version_label.is_some() { groups } else { vec![total] };
        Ok(series.into_iter().filter(|series| !series.points.is_empty()).collect())
    }
}

impl History for StoredHistory<'_> {
    type Error = Fault;

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, Fault> {
        let convert = |series: &QuantitySeries| VersionSeries {
            version: group_name(series).to_owned(),
            points: (series.points.iter())
                .map(|point| LoadPoint { time_ms: point.time_ms, value: point.value, instances: point.instances })
                .collect(),
        };
        Ok(self.by_version(scope, step_ms).await?.iter().map(convert).collect())
    }

    async fn instances(&self, scope: &HistoryScope) -> Result<Vec<InstanceSpan>, Fault> {
        let Some(label) = &self.instance_label else { return Ok(Vec::new()) };
        let options = QuantityOptions { group_by: vec![label.clone()], limit: MAX_INSTANCES, ..Default::default() };
        let quantities = self.quantities(scope, options).await?;
        if splits_processes(&quantities) {
            return Ok(Vec::new());
        }
        let span = |group: &QuantitySeries| InstanceSpan {
            name: group_name(group).to_owned(),
            first_ms: group.summary.first_ms,
            last_ms: group.summary.last_ms,
        };
        Ok(quantities.groups.iter().filter(|group| !group.labels.is_empty()).map(span).collect())
    }

    async fn tree(&self, scope: &HistoryScope) -> Result<Tree, Fault> {
        let Some(range) = self.readable(scope) else { return Ok(Tree::default()) };
        // The screen reads each window of each service once. It looks at a new version several times.
        let uncached = self.loaded.is_some() && scope.version.is_none();
        let query = TreeQuery { uncached, ..self.wanted(self.selector_of(scope)).over(without_end(range)) };
        Ok(self.querier.read(Query::Tree(query)).await?.tree()?.value)
    }
}

/// Returns the part of a range that the retention and the maximum lookback allow. The maximum length applies to the
/// range of a request, but not to its baseline.
pub(super) fn readable(frontend: &Analyzer, caller: &Caller, from_ms: i64, until_ms: i64) -> Option<TimeRange> {
    let range = (from_ms < until_ms).then(|| TimeRange::from_millis(from_ms, until_ms))?;
    range::moved_back(range, 0, &frontend.limits(caller), frontend.now_ms())
}

/// Returns the value of the one label of a group. It is empty if the series lack the label.
pub(super) fn group_name(group: &QuantitySeries) -> &str {
    group.labels.first().map_or("", |(_, value)| value)
}

/// Returns the first candidate that has several values, or else the first one that the series have. The number is that
/// of its values, where absence counts as one.
pub fn version_label<'a>(series: &[LabelSet], candidates: &'a [String]) -> Option<(&'a str, usize)> {
    let ranked = candidates.iter().filter_map(|name| {
        let values: BTreeSet<Option<&str>> = series.iter().map(|set| value(set, name)).collect();
        let present = values.iter().flatten().count();
        (present > 0).then_some((present < 2, name.as_str(), values.len()))
    });
    ranked.min_by_key(|(is_constant, ..)| *is_constant).map(|(_, name, count)| (name, count))
}

#[cfg(test)]
mod tests {
    use flamestore_model::Label;

    use super::*;

    #[test]
    fn a_label_that_changes_names_the_version_before_one_that_does_not() {
        let set = |pairs: &[(&str, &str)]| -> LabelSet {
            pairs.iter().map(|(name, value)| Label { name: (*name).into(), value: (*value).into() }).collect()
        };
        let candidates = ["tag", "version", "commit"].map(str::to_owned);
        let series = [
            set(&[("commit", "a"), ("version", "v1")]),
            set(&[("commit", "b"), ("version", "v1")]),
            set(&[("pod", "x")]),
        ];
        assert_eq!(version_label(&series[..2], &candidates), Some(("commit", 2)));
        assert_eq!(version_label(&series[..1], &candidates), Some(("version", 1)));
        assert_eq!(version_label(&series[1..], &candidates), Some(("version", 2)));
        assert_eq!(version_label(&series[2..], &candidates), None);
    }
}
