//! Reads the stored profiles of one subject for the detection.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_contract::{QuantityQuery, Query};
use flamestore_detect::{
    Allocator, Detection, Finding, History, HistoryScope, InstanceSpan, InstanceTimelines, LoadPoint, ValueMeaning,
    VersionSeries,
};
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantitySeries};
use flamestore_flamegraph::{LibraryTotals, Tree, TreeLabels};
use flamestore_model::kubernetes::{DIGEST_LABEL, TAG_LABEL, WORKLOAD_LABEL};
use flamestore_model::labels::names;
use flamestore_model::measure::Measure;
use flamestore_model::senders::{WarmUp, has_gc_profile};
use flamestore_model::short_types::{StoredTypes, TypePart, word_for};
use flamestore_model::{
    Fault, LabelQuery, LabelSet, LabelsWanted, Matcher, ProfileType, Select, Selector, SeriesPoints, TimeRange,
    TreeQuery, TypeWanted, value_of,
};
use flamestore_plan::{Session, finished, with_origins};
use flamestore_report::regressions::Deployment;
use flamestore_tasks::blocking;
use flamestore_verdict::labels::{
    VersionLabel, group_name, has_endpoints, instance_label, keeps_garbage, labels_of, may_restart, misses_leaks,
    other_labels, processes_by_version, splits_processes, version_label, warm_up,
};
use flamestore_verdict::regressions::changes::varying_labels;
use flamestore_verdict::regressions::deployments::mixes_deployments;
use flamestore_verdict::regressions::digests::{Digests, Images, images_by_version};
use flamestore_verdict::regressions::{subjects, workloads};

use super::subjects::is_about_type;
use super::{RegressionRequest, Subject};
use crate::confined::unless_refused;
use crate::metadata::{BoundsRequest, answer_bounds};
use crate::periods::series_and_period;
use crate::quantities::{quantity_query, without_end};
use crate::select::CheckedSelect;

/// Maximum number of versions of a timeline. Those that ran last are kept.
const MAX_VERSIONS: usize = 200;
/// Maximum number of instances whose timelines are read. The largest ones are kept.
const MAX_INSTANCES: usize = 1_000;
/// A longer range may start long before the first profile.
const LONG_RANGE_MS: i64 = 3 * 86_400_000;

/// The points of all deployments of a program in a range, read together with those of other programs.
pub(super) struct ProgramPoints<'a> {
    pub(super) from_ms: i64,
    pub(super) until_ms: i64,
    pub(super) series: Vec<&'a SeriesPoints>,
}

/// The part of [`ProgramPoints`] that belongs to a subject.
#[derive(Clone)]
struct LoadedPoints {
    from_ms: i64,
    until_ms: i64,
    series: Arc<[SeriesPoints]>,
}

/// The profiles of a subject.
#[derive(Clone)]
pub(super) struct StoredHistory<'a> {
    pub(super) session: &'a Session,
    pub(super) subject: Subject,
    /// The service, and the conditions of the request that are about neither the type nor the version.
    selector: Selector,
    pub(super) deployment: Deployment,
    /// The history is that of another subject, which has the labels that `deployment` has now.
    pub(super) is_part_of_another: bool,
    /// Before this time, the selector includes another deployment.
    pub(super) own_from_ms: Option<i64>,
    /// The series belong to several deployments. The screen leaves this unset.
    pub(super) mixes_deployments: bool,
    /// The combinations of the labels of versions and of those that alerts get. The screen leaves this empty.
    pub(super) labels_for_alerts: Vec<LabelSet>,
    pub(super) version_label: Option<String>,
    /// The number of values of the version label. Its absence counts as one.
    pub(super) versions: usize,
    pub(super) digests: Digests,
    /// The versions that have several images.
    pub(super) images: BTreeMap<String, Images>,
    pub(super) instance_label: Option<String>,
    /// The number of processes of each version.
    processes: BTreeMap<String, usize>,
    pub(super) has_endpoints: bool,
    /// The profiler of some series cannot see a leak. The screen does not need this, and leaves it unset.
    pub(super) misses_leaks: bool,
    pub(super) warm_up: WarmUp,
    /// The live heap includes dead objects.
    keeps_garbage: bool,
    /// The series belong to several workloads. The screen leaves this unset too.
    pub(super) mixes_workloads: bool,
    /// The labels that may confine a finding. The screen leaves this empty.
    pub(super) other_labels: Vec<String>,
    /// The labels that can differ between the sides of a finding. The screen leaves this empty too.
    pub(super) varying_labels: Vec<String>,
    /// The stored sampling period. The screen leaves this unset.
    period: Option<f64>,
    /// It is false only if the ids of processes show that.
    may_restart: bool,
    /// A type that adds to that of the subject.
    further_part: Option<ProfileType>,
    /// It needs no stacks, so it also has the time of which only summaries remain.
    reads_summaries: bool,
    /// No profile is older.
    oldest_ms: i64,
    /// Timelines of the whole service in their range need no query.
    loaded: Option<LoadedPoints>,
    library_totals: LibraryTotals,
    pub(super) function_labels: TreeLabels,
}

/// Opens the history of a subject. Its series in the range, and in `lookback_ms` before it, decide which labels name
/// versions and instances.
pub(super) async fn read_history<'a>(
    session: &'a Session,
    subject: &Subject,
    request: &RegressionRequest,
    lookback_ms: i64,
    known_label: Option<&str>,
) -> Result<StoredHistory<'a>, Fault> {
    let (mut history, select) = history_without_labels(session, subject, request, lookback_ms, false).await?;
    let (series, period) = series_and_period(session, select).await?;
    let series = history.select_workload(series);
    let series =
        history.select_deployment(series, request.from_ms.saturating_sub(lookback_ms), request.until_ms).await?;
    history.mixes_deployments = mixes_deployments(&subject.deployment, &series, &session.limits.deployment_labels);
    history.remember_alert_labels(&series);
    history.period = period;
    history.choose_labels(&series, known_label);
    history.misses_leaks = misses_leaks(&series);
    history.varying_labels = varying_labels(&series);
    history.other_labels = other_labels(&series, &session.limits.version_labels);
    history.mixes_workloads = subject.workload.is_none() && workloads::names(&Vec::from_iter(&series)).len() > 1;
    Ok(history)
}

/// Opens a history that knows only its versions. Summaries have their labels, but not whole series.
pub(super) async fn history_of_versions<'a>(
    session: &'a Session,
    subject: &Subject,
    request: &RegressionRequest,
    lookback_ms: i64,
) -> Result<StoredHistory<'a>, Fault> {
    let has_history = session.limits.tenants.iter().any(|tenant| tenant.summaries_from_nanos.is_some());
    let (mut history, select) = history_without_labels(session, subject, request, lookback_ms, has_history).await?;
    let names = [DIGEST_LABEL, TAG_LABEL, WORKLOAD_LABEL].map(str::to_owned);
    let mut names = [&session.limits.version_labels[..], &names, &[names::SERVICE_NAME.to_owned()]].concat();
    let dividing = session.limits.deployment_labels.iter().filter(|group| subject.deployment.contains_key(&group[0]));
    names.extend(dividing.flatten().cloned());
    let mut series = session.labels(LabelQuery { select: select.clone(), wanted: LabelsWanted::Of(names) }).await?;
    // If one of these labels has appeared later, the pods tell which series belong together.
    let has_appeared = |name| BTreeSet::from_iter(series.iter().map(|set| value_of(set, name).is_some())).len() > 1;
    if has_appeared(DIGEST_LABEL) || has_appeared(WORKLOAD_LABEL) {
        series = session.labels(LabelQuery { select, wanted: LabelsWanted::All }).await?;
    }
    let series = history.select_workload(series);
    let series =
        history.select_deployment(series, request.from_ms.saturating_sub(lookback_ms), request.until_ms).await?;
    history.choose_labels(&series, None);
    Ok(history)
}

/// Also returns the selection of the series that decide its labels.
async fn history_without_labels<'a>(
    session: &'a Session,
    subject: &Subject,
    request: &RegressionRequest,
    lookback_ms: i64,
    reads_summaries: bool,
) -> Result<(StoredHistory<'a>, Select), Fault> {
    let candidates = &session.limits.version_labels;
    let applies = |matcher: &&Matcher| {
        !is_about_type(matcher) && matcher.name != names::SERVICE_NAME && !candidates.contains(&matcher.name)
    };
    let mut history =
        open_history(session, subject, request.selector.matchers.iter().filter(applies).cloned().collect());
    history.reads_summaries = reads_summaries;
    if request.until_ms.saturating_sub(request.from_ms) > LONG_RANGE_MS && !reads_summaries {
        let bounds = answer_bounds(session, BoundsRequest {}).await?;
        history.oldest_ms = bounds.map_or(0, |range| range.from_nanos.max(0) / 1_000_000);
    }
    let range = history.readable_between(request.from_ms.saturating_sub(lookback_ms), request.until_ms);
    let mut select = history.wanted(&HistoryScope::default()).within(range.map(without_end)).select;
    select.selector.matchers.extend(subject.workload.as_deref().and_then(workloads::candidates));
    Ok((history, select))
}

/// Opens the history of a subject for the screen.
pub(super) fn history_with<'a>(
    session: &'a Session,
    subject: &Subject,
    points: ProgramPoints<'_>,
    known_label: Option<&str>,
) -> StoredHistory<'a> {
    let mut history = open_history(session, subject, Vec::new());
    let series: Vec<LabelSet> = points.series.iter().map(|series| series.labels.iter().cloned().collect()).collect();
    let series = history.select_workload(series);
    let series = history.select_labelled_deployment(series);
    history.choose_labels(&series, known_label);
    let own = points.series.into_iter().filter(|series| history.selector.matches(&series.labels)).cloned().collect();
    history.loaded = Some(LoadedPoints { from_ms: points.from_ms, until_ms: points.until_ms, series: own });
    history
}

/// Opens the history of exactly the series of a selector.
pub(super) fn history_of_series<'a>(
    session: &'a Session,
    subject: &Subject,
    selector: Selector,
    series: &[LabelSet],
) -> StoredHistory<'a> {
    let mut history = StoredHistory { selector, ..open_history(session, subject, Vec::new()) };
    history.choose_labels(series, None);
    history.misses_leaks = misses_leaks(series);
    history
}

fn open_history<'a>(session: &'a Session, subject: &Subject, matchers: Vec<Matcher>) -> StoredHistory<'a> {
    let mut selector = subject.selector();
    // A request for one container has its condition already.
    let further: Vec<Matcher> = matchers.into_iter().filter(|it| !selector.matchers.contains(it)).collect();
    selector.matchers.extend(further);
    StoredHistory {
        session,
        subject: subject.clone(),
        selector,
        deployment: Deployment::default(),
        is_part_of_another: false,
        own_from_ms: None,
        mixes_deployments: false,
        labels_for_alerts: Vec::new(),
        version_label: None,
        versions: 0,
        digests: Digests::default(),
        images: BTreeMap::new(),
        instance_label: None,
        processes: BTreeMap::new(),
        has_endpoints: false,
        misses_leaks: false,
        period: None,
        may_restart: true,
        warm_up: WarmUp::Quick,
        keeps_garbage: false,
        mixes_workloads: false,
        other_labels: Vec::new(),
        varying_labels: Vec::new(),
        further_part: None,
        reads_summaries: false,
        oldest_ms: 0,
        library_totals: LibraryTotals::default(),
        function_labels: TreeLabels::default(),
        loaded: None,
    }
}

impl StoredHistory<'_> {
    /// Narrows the selector to the workload of the subject. Returns the series that remain.
    fn select_workload(&mut self, series: Vec<LabelSet>) -> Vec<LabelSet> {
        let Some(name) = &self.subject.workload else { return series };
        let conditions = workloads::conditions(name, &series);
        self.narrow(conditions, series)
    }

    /// Adds conditions to the selector. Returns the series that meet them.
    pub(super) fn narrow(&mut self, conditions: Vec<Matcher>, mut series: Vec<LabelSet>) -> Vec<LabelSet> {
        for condition in conditions {
            series.retain(|set| workloads::holds(&condition, set));
            if !self.selector.matchers.contains(&condition) {
                self.selector.matchers.push(condition);
            }
        }
        series
    }

    /// `known_label` has named the versions of a screen or a finding so far. It stays, unless it is constant and another one changes.
    fn choose_labels(&mut self, series: &[LabelSet], known_label: Option<&str>) {
        let mut candidates = self.session.limits.version_labels.clone();
        candidates.sort_by_key(|name| Some(name.as_str()) != known_label);
        if let Some(VersionLabel { name: label, versions }) = version_label(series, &candidates) {
            self.version_label = Some(label.to_owned());
            if label == DIGEST_LABEL {
                self.digests = Digests::of(series);
            } else if candidates.iter().any(|name| name == DIGEST_LABEL) {
                self.images = images_by_version(series, label);
            }
            self.versions = versions - self.digests.initial.len();
        }
        self.instance_label = instance_label(series, &candidates);
        self.processes = processes_by_version(series, self.version_label.as_deref(), self.instance_label.as_deref());
        self.may_restart = may_restart(series, self.instance_label.as_deref());
        self.has_endpoints = has_endpoints(series);
        self.warm_up = warm_up(series);
        self.keeps_garbage = keeps_garbage(series);
        let further_part = self.subject.profile_type.further_part();
        self.further_part = further_part.filter(|_| series.iter().any(|set| has_gc_profile(&labels_of(set))));
    }

    /// Narrows the history to a version with several images, whose digests become the versions.
    pub(super) fn of_images(&self, version: &str) -> Option<Self> {
        let Images { digests, count } = self.images.get(version)?.clone();
        Some(StoredHistory {
            selector: self.selector.clone().and(Matcher::equal(self.version_label.as_deref()?, version)),
            version_label: Some(DIGEST_LABEL.to_owned()),
            versions: count,
            digests,
            images: BTreeMap::new(),
            // The history of all versions has the restarts.
            processes: BTreeMap::new(),
            loaded: None,
            ..self.clone()
        })
    }

    pub(super) async fn detect(&self, from_ms: i64, until_ms: i64) -> Result<Detection<Fault>, Fault> {
        let (from_ms, until_ms) = self.stored_part(from_ms, until_ms);
        flamestore_detect::detect(self, self.measure(), from_ms, until_ms, self.session.max_bytes).await
    }

    /// Searches the allocations of the service, if it has some, for the cause of more garbage collection.
    pub(super) async fn allocator(&self, collections: &Finding) -> Result<Option<Allocator>, Fault> {
        unless_refused("allocations", self.read_allocator(collections).await)
    }

    async fn read_allocator(&self, collections: &Finding) -> Result<Option<Allocator>, Fault> {
        let range = self.readable(&collections.scopes.after).unwrap_or(TimeRange::EMPTY);
        let select = Select { selector: self.selector.clone(), ..Select::everything(range) };
        let wanted = LabelsWanted::Of(StoredTypes::labels());
        let series = self.session.labels(LabelQuery { select, wanted }).await?;
        let stored = StoredTypes::of(&series).all();
        let profile_type = TypeWanted::Short("alloc_space".to_owned()).among(&stored)?;
        if !stored.contains(&profile_type) {
            return Ok(None);
        }
        let subject = Subject { profile_type, ..self.subject.clone() };
        let allocations = StoredHistory { subject, further_part: None, loaded: None, ..self.clone() };
        flamestore_detect::allocator(&allocations, allocations.measure(), collections, self.session.max_bytes).await
    }

    pub(super) fn measure(&self) -> ValueMeaning {
        let profile_type = &self.subject.profile_type;
        let measure = Measure::of(&profile_type.sample_unit);
        ValueMeaning {
            method: subjects::method(profile_type, self.subject.is_further_measure),
            unit_seconds: measure.unit_seconds(),
            unit_bytes: measure.unit_bytes(),
            period: self.period,
            may_restart: self.may_restart,
            warm_up: self.warm_up,
            keeps_garbage: self.keeps_garbage,
        }
    }

    /// Leaves out the future and the time before all profiles, which would only make the steps of a search coarse.
    pub(super) fn stored_part(&self, from_ms: i64, until_ms: i64) -> (i64, i64) {
        let from_ms = from_ms.max(self.oldest_ms);
        let until_ms = until_ms.min(self.session.limits.now_ms);
        let range = self.readable_between(from_ms, until_ms);
        (range.map_or(from_ms, |range| range.from_nanos / 1_000_000).min(until_ms - 1), until_ms)
    }

    pub(super) fn selector_of(&self, scope: &HistoryScope) -> Selector {
        let pairs = [(&self.version_label, &scope.version), (&self.instance_label, &scope.instance)];
        let matchers =
            pairs.into_iter().filter_map(|(label, value)| Some(Matcher::equal(label.as_ref()?, value.as_ref()?)));
        matchers.map(|matcher| self.digests.widen(matcher)).fold(self.selector.clone(), Selector::and)
    }

    pub(super) fn wanted(&self, scope: &HistoryScope) -> CheckedSelect {
        let mut wanted = CheckedSelect::new(self.subject.profile_type.clone(), self.selector_of(scope));
        if let Some(further) = self.further_part.clone() {
            let further = TypePart { shares_instances: true, ..TypePart::whole(further) };
            wanted.type_parts = vec![TypePart::whole(wanted.profile_type.clone()), further];
        }
        wanted
    }

    /// Returns the text of a query for a scope. Only a short type can name several parts.
    pub(super) fn query_of(&self, scope: &HistoryScope) -> String {
        let word = self.further_part.as_ref().and_then(word_for);
        let profile_type = word.map_or_else(|| self.subject.profile_type.to_string(), str::to_owned);
        format!("{profile_type}{}", self.selector_of(scope))
    }

    pub(super) fn readable(&self, scope: &HistoryScope) -> Option<TimeRange> {
        self.readable_between(scope.from_ms, scope.until_ms)
    }

    fn readable_between(&self, from_ms: i64, until_ms: i64) -> Option<TimeRange> {
        let from_ms = self.own_from_ms.map_or(from_ms, |own_ms| own_ms.max(from_ms));
        let limits = &self.session.limits;
        if self.reads_summaries && from_ms < until_ms {
            return limits.moved_back(TimeRange::from_millis(from_ms, until_ms), 0);
        }
        limits.readable(from_ms, until_ms)
    }

    fn quantity_query(&self, scope: &HistoryScope, options: QuantityOptions) -> QuantityQuery {
        let asked = TimeRange::from_millis(scope.from_ms, scope.until_ms);
        quantity_query(&self.wanted(scope), asked, self.readable(scope), options)
    }

    pub(super) async fn quantities(&self, scope: &HistoryScope, options: QuantityOptions) -> Result<Quantities, Fault> {
        let query = self.quantity_query(scope, options);
        let is_whole_service = scope.version.is_none() && scope.instance.is_none() && self.readable(scope).is_some();
        let covers = |points: &&LoadedPoints| points.from_ms <= scope.from_ms && scope.until_ms <= points.until_ms;
        let Some(points) =
            self.loaded.as_ref().filter(|_| is_whole_service && self.further_part.is_none()).filter(covers)
        else {
            return finished(self.session.read(Query::Quantities(query)).await?).await;
        };
        let series = points.series.clone();
        let mut sum = query.empty_sum(self.session.max_bytes);
        blocking(move || {
            sum.add(query.steps.window, &series, &Selector::default())?;
            Ok(sum.finish())
        })
        .await?
    }

    /// Returns a series for each version.
    pub(super) async fn by_version(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<QuantitySeries>, Fault> {
        let group_by = self.version_label.iter().cloned().collect();
        let options = QuantityOptions { step_ms: Some(step_ms), group_by, ..Default::default() };
        let Quantities { total, groups, .. } = self.quantities(scope, options).await?;
        let mut series = if self.version_label.is_some() { groups } else { vec![total] };
        series.retain(|one| !one.points.is_empty());
        if series.len() > MAX_VERSIONS {
            series.sort_by_key(|one| Reverse(one.summary.last_ms));
            series.truncate(MAX_VERSIONS);
        }
        Ok(self.digests.join(series))
    }
}

impl History for StoredHistory<'_> {
    type Error = Fault;

    fn note_truncation(&self) {
        self.session.note_truncation(true);
    }

    async fn timeline(&self, scope: &HistoryScope, step_ms: i64) -> Result<Vec<VersionSeries>, Fault> {
        Ok(self.by_version(scope, step_ms).await?.iter().map(version_series).collect())
    }

    async fn instance_timelines(&self, scope: &HistoryScope, step_ms: i64) -> Result<InstanceTimelines, Fault> {
        let Some(label) = &self.instance_label else { return Ok(Vec::new()) };
        let group_by = vec![label.clone()];
        let options = QuantityOptions { step_ms: Some(step_ms), group_by, limit: MAX_INSTANCES, ..Default::default() };
        let quantities = self.quantities(scope, options).await?;
        if splits_processes(&quantities) {
            return Ok(Vec::new());
        }
        let named = quantities.groups.iter().filter(|group| !group.labels.is_empty());
        Ok(named.map(|group| (group_name(group).to_owned(), vec![version_series(group)])).collect())
    }

    fn count_processes(&self, version: &str) -> usize {
        self.processes.get(version).copied().unwrap_or(0)
    }

    async fn instances(&self, scopes: &[HistoryScope]) -> Result<Vec<Vec<InstanceSpan>>, Fault> {
        let Some(label) = &self.instance_label else { return Ok(vec![Vec::new(); scopes.len()]) };
        // All instances are read, because the new ones of a restart are the smallest. The choice of the label bounds their number.
        let options = QuantityOptions { group_by: vec![label.clone()], ..Default::default() };
        // The points that the screen has loaded can answer this.
        if let [scope] = scopes {
            return Ok(vec![instance_spans(&self.quantities(scope, options).await?)]);
        }
        let queries: Vec<Query> =
            scopes.iter().map(|scope| Query::Quantities(self.quantity_query(scope, options.clone()))).collect();
        let mut sums = self.session.read_all(&queries);
        let mut found = Vec::new();
        for _ in scopes {
            found.push(instance_spans(&finished(sums.next().await?).await?));
        }
        Ok(found)
    }

    async fn trees(&self, scopes: &[HistoryScope], mut each: impl FnMut(Tree) + Send) -> Result<(), Fault> {
        let query = |scope: &HistoryScope| {
            // The screen reads each window of each service once. It looks at a new version several times.
            let uncached = self.loaded.is_some() && scope.version.is_none();
            // It only picks the services to analyse, for which names are enough.
            let files = self.loaded.is_none();
            Query::Tree(TreeQuery {
                uncached,
                files,
                ..self.wanted(scope).within(self.readable(scope).map(without_end))
            })
        };
        let queries: Vec<Query> = scopes.iter().map(query).collect();
        let mut trees = self.session.read_all(&queries);
        for _ in scopes {
            each(trees.next_labelled(&self.function_labels).await?);
        }
        Ok(())
    }

    async fn trees_with_origins(
        &self,
        scopes: &[HistoryScope],
        mut each: impl FnMut(Tree) + Send,
    ) -> Result<(), Fault> {
        let query =
            |scope: &HistoryScope| with_origins(self.wanted(scope).within(self.readable(scope).map(without_end)));
        let queries: Vec<Query> = scopes.iter().map(query).collect();
        let mut trees = self.session.read_all(&queries);
        for _ in scopes {
            let totals = self.library_totals.clone();
            each(trees.next_labelled_with_origins(&self.subject.service, totals, &self.function_labels).await?);
        }
        Ok(())
    }
}

/// The groups of `quantities` are those of the label of the instances.
fn instance_spans(quantities: &Quantities) -> Vec<InstanceSpan> {
    let span = |group: &QuantitySeries| InstanceSpan {
        name: group_name(group).to_owned(),
        first_ms: group.summary.first_ms,
        last_ms: group.summary.last_ms,
    };
    let groups = if splits_processes(quantities) { &[][..] } else { &quantities.groups };
    groups.iter().filter(|group| !group.labels.is_empty()).map(span).collect()
}

pub(super) fn version_series(series: &QuantitySeries) -> VersionSeries {
    VersionSeries {
        version: group_name(series).to_owned(),
        profile_ms: (series.summary.profiled_seconds * 1e3 / series.summary.profiles.max(1) as f64) as i64,
        points: (series.points.iter())
            .map(|point| LoadPoint { time_ms: point.time_ms, value: point.value, instances: point.instances })
            .collect(),
    }
}
