//! Divides a selection with several profilers into the parts that count.

use std::collections::BTreeMap;
use std::slice;
use std::sync::Arc;

use flamestore_contract::{Answer, QuantityQuery, QuantitySteps, Query, QueryResult, produce, whole};
use flamestore_flamegraph::quantity::{CoveredTime, QuantityOptions};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::meaning::table::REQUESTS;
use flamestore_model::profilers::{PROFILER_LABELS, ProfilerKind};
use flamestore_model::senders::USUAL_DURATION_MS;
use flamestore_model::short_types::TypePart;
use flamestore_model::{
    Fault, LabelQuery, Labels, LabelsWanted, Matcher, Missing, Reads, Select, Selector, TimeRange, TreeQuery,
};
use flamestore_tasks::blocking;

use super::shares::{Activity, Places, Share, place_labels, runs_beside};
use crate::limits::TenantLimits;
use crate::session::Session;

/// The times of single pods are read from at most this many profiles. With more, a pod has the time of its profiler.
const MAX_PROFILES_BY_PLACE: u64 = 1_000_000;
/// A profiler comes last if it ran for less than this share of the time of another, so that a short recording does not displace
/// continuous data.
const MIN_TIME_SHARE: f64 = 0.5;
/// With less than this share of the work of another, it has missed some processes. If the labels do not tell the pods, it then
/// comes last. Otherwise the answer is marked.
const MIN_WORK_SHARE: f64 = 0.7;

/// Empty if all profiles count.
pub type Division = Arc<[CountedPart]>;

#[derive(Clone)]
pub struct CountedPart {
    pub part: TypePart,
    /// Its profilers may have seen other processes than the division assumes.
    pub is_guess: bool,
}

impl CountedPart {
    pub(super) fn new(select: &Select, services: Selector, range: TimeRange, is_guess: bool) -> Self {
        let whole = TypePart::whole(select.profile_type.clone().unwrap_or_default());
        CountedPart { part: TypePart { services, range, ..whole }, is_guess }
    }
}

/// Sorted by preference.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Profiler {
    kind: ProfilerKind,
    /// Those of [`PROFILER_LABELS`].
    values: [String; 3],
}

/// The series that have the same values of some labels.
struct Group {
    labels: Labels,
    /// `None` if only the labels were read.
    time: Option<CoveredTime>,
    amount: f64,
    profiles: u64,
}

/// One profiler of a service.
struct Rival {
    profiler: Profiler,
    activity: Activity,
    amount: f64,
    /// Its series name neither a profiler nor a place. Two such senders need not have seen the same processes.
    is_anonymous: bool,
}

impl Group {
    fn runs_beside(&self, other: &Group) -> bool {
        let times = self.time.as_ref().zip(other.time.as_ref());
        ProfilerKind::of(&self.labels) != ProfilerKind::of(&other.labels)
            && times.is_some_and(|(a, b)| runs_beside(a, b))
    }
}

impl Profiler {
    fn of(labels: &Labels) -> Self {
        let values = PROFILER_LABELS.map(|name| labels.get(name).unwrap_or_default().to_owned());
        Profiler { kind: ProfilerKind::of(labels), values }
    }

    fn selector(&self, services: Matcher) -> Selector {
        let own = PROFILER_LABELS.into_iter().zip(&self.values).map(|(name, value)| Matcher::equal(name, value));
        Selector { matchers: [services].into_iter().chain(own).collect() }
    }
}

impl Session {
    pub(super) async fn division(&self, tenant: &TenantLimits, select: &Select) -> Result<Vec<CountedPart>, Fault> {
        let kept = TimeRange { from_nanos: tenant.kept_from_nanos, ..TimeRange::ALL };
        if tenant.summaries_from_nanos.is_none() || kept.covers(select.range) {
            return self.divide_within(tenant, select, TimeRange::ALL, true).await;
        }
        // Summaries have no pods.
        let expired = TimeRange { to_nanos: tenant.kept_from_nanos.saturating_sub(1), ..TimeRange::ALL };
        let mut parts = self.divide_within(tenant, select, expired, false).await?;
        let mut later = Vec::new();
        if kept.overlaps(select.range) {
            later = self.divide_within(tenant, select, kept, true).await?;
        }
        match (parts.is_empty(), later.is_empty()) {
            (true, false) => parts.push(CountedPart::new(select, Selector::default(), expired, false)),
            (false, true) => parts.push(CountedPart::new(select, Selector::default(), kept, false)),
            _ => {}
        }
        parts.extend(later);
        Ok(parts)
    }

    /// Returns no parts if all profiles in `range` count.
    async fn divide_within(
        &self,
        tenant: &TenantLimits,
        select: &Select,
        range: TimeRange,
        has_places: bool,
    ) -> Result<Vec<CountedPart>, Fault> {
        // A profile of the range can have measured the time beside it.
        let mut around = Select { range: select.range.widened(USUAL_DURATION_MS).cut(range), ..select.clone() };
        let names = Vec::from_iter([SERVICE_NAME].into_iter().chain(PROFILER_LABELS));
        let groups = self.timed_groups(tenant, &around, &names).await?;
        // The groups of a summary do not always tell its profilers apart. These services stay among the others.
        let has_unknown = groups.completeness.lacks(&Missing::ExpiredProfiles);
        let mut services = by_service(groups.value);
        services.retain(|_, groups| groups.iter().any(|one| groups.iter().any(|other| one.runs_beside(other))));

        let mut places = BTreeMap::new();
        if has_places && !services.is_empty() {
            around.selector.matchers.push(Matcher::any_of(SERVICE_NAME, services.keys().map(String::as_str))?);
            let names = Vec::from_iter(names.into_iter().chain(place_labels()));
            let profiles: u64 = services.values().flatten().map(|group| group.profiles).sum();
            places = by_service(match profiles <= MAX_PROFILES_BY_PLACE {
                true => self.timed_groups(tenant, &around, &names).await?.value,
                false => self.listed_groups(tenant, &around, &names).await?,
            });
        }

        let select = select.clone();
        blocking(move || {
            let (mut parts, divided) = parts_of(&select, range, services, &places)?;
            if divided.is_empty() {
                parts.extend(has_unknown.then(|| CountedPart::new(&select, Selector::default(), range, true)));
            } else if select.selector.service().is_none() {
                let others = Matcher::any_of(SERVICE_NAME, divided.iter().map(String::as_str))?.negated();
                parts.push(CountedPart::new(&select, Selector::default().and(others), range, has_unknown));
            }
            Ok(parts)
        })
        .await?
    }

    async fn timed_groups(
        &self,
        tenant: &TenantLimits,
        select: &Select,
        names: &[&str],
    ) -> Result<Answer<Vec<Group>>, Fault> {
        let group_by = names.iter().map(|name| (*name).to_owned()).collect();
        let options = QuantityOptions { group_by, ..QuantityOptions::default() };
        let steps = QuantitySteps { range: select.range, window: select.range, options, has_weights: false };
        let query = Query::Quantities(QuantityQuery::new(TreeQuery::whole(select.clone()), steps));
        let (sum, rest) = self.read_undivided(tenant, query).await?.quantities()?.split();
        blocking(move || {
            let mut times = sum.covered_by_group();
            let mut groups = Vec::new();
            for group in sum.finish().groups {
                let time = Some(times.remove(&group.labels).unwrap_or_default());
                let labels = Labels::from_pairs(group.labels);
                groups.push(Group { labels, time, amount: group.summary.amount, profiles: group.summary.profiles });
            }
            rest.map(|()| groups)
        })
        .await
    }

    async fn listed_groups(&self, tenant: &TenantLimits, select: &Select, names: &[&str]) -> Result<Vec<Group>, Fault> {
        let wanted = LabelsWanted::Of(names.iter().map(|name| (*name).to_owned()).collect());
        let query = Query::Labels(LabelQuery { select: select.clone(), wanted });
        let mut groups = Vec::new();
        for set in self.read_undivided(tenant, query).await?.labels()?.value {
            let labels = Labels::from_pairs(set.iter().map(|label| (&*label.name, &*label.value)));
            groups.push(Group { labels, time: None, amount: 0.0, profiles: 0 });
        }
        Ok(groups)
    }

    /// Reports only failures, which can lead to a wrong choice. The parts report what else they lack, and count their blocks.
    async fn read_undivided(&self, tenant: &TenantLimits, query: Query) -> Result<Answer<QueryResult>, Fault> {
        let query = &query;
        let mut parts = produce(|out| async move { self.read_stored(tenant, slice::from_ref(query), &out).await });
        let answer = whole(query, &mut parts, self.max_bytes).await?;
        let completeness = answer.completeness.iter().filter(|missing| missing.is_failure()).cloned().collect();
        let reads = Reads { blocks: 0, cached_blocks: 0, ..answer.reads };
        self.note(tenant, &Answer { completeness, reads, value: () })?;
        Ok(answer)
    }
}

fn by_service(groups: Vec<Group>) -> BTreeMap<String, Vec<Group>> {
    let mut services = BTreeMap::<String, Vec<Group>>::new();
    for group in groups {
        services.entry(group.labels.service().to_owned()).or_default().push(group);
    }
    services
}

/// Also returns the services that the parts are of. Those in which a profiler counts whole share one part.
fn parts_of(
    select: &Select,
    range: TimeRange,
    services: BTreeMap<String, Vec<Group>>,
    places: &BTreeMap<String, Vec<Group>>,
) -> Result<(Vec<CountedPart>, Vec<String>), Fault> {
    let mut parts = Vec::new();
    let mut divided = Vec::new();
    // Each source of counts, such as Prometheus, has all requests of its service, whatever places it names.
    let are_counts = select.profile_type.as_ref().is_some_and(|one| REQUESTS.includes(one));
    let mut whole = BTreeMap::<(Profiler, bool), Vec<String>>::new();
    for (service, groups) in services {
        let rivals = in_order(groups, places.get(&service).map(Vec::as_slice).unwrap_or_default());
        let mut is_guess = false;
        let mut counted_shares = Vec::new();
        for (at, rival) in rivals.iter().enumerate() {
            let better = Vec::from_iter(rivals[..at].iter().filter(|other| other.can_displace(rival, are_counts)));
            let shares = rival.activity.shares_beside(&Vec::from_iter(better.iter().map(|other| &other.activity)))?;
            for other in better.iter().filter(|other| runs_beside(&rival.activity.time, &other.activity.time)) {
                is_guess |= !are_counts && !rival.activity.has_same_names_as(&other.activity);
                is_guess |= rival.activity.has_namesakes_of(&other.activity);
                is_guess |= shares.is_some() && other.load() < MIN_WORK_SHARE * rival.load();
            }
            is_guess |= shares.as_ref().is_some_and(|shares| shares.lacks_gaps);
            counted_shares.push(shares);
        }
        if !is_guess && counted_shares.iter().all(Option::is_none) {
            continue;
        }
        divided.push(service.clone());
        for (Rival { profiler, .. }, shares) in rivals.into_iter().zip(counted_shares) {
            let Some(shares) = shares else {
                whole.entry((profiler, is_guess)).or_default().push(service.clone());
                continue;
            };
            for Share { places, range: gap } in shares.list {
                let mut selector = profiler.selector(Matcher::equal(SERVICE_NAME, &service));
                selector.matchers.extend(places);
                parts.push(CountedPart::new(select, selector, gap.cut(range), is_guess));
            }
        }
    }
    for ((profiler, is_guess), services) in whole {
        let services = Matcher::any_of(SERVICE_NAME, services.iter().map(String::as_str))?;
        parts.push(CountedPart::new(select, profiler.selector(services), range, is_guess));
    }
    Ok((parts, divided))
}

/// Returns the profilers of one service, the best first.
fn in_order(groups: Vec<Group>, places: &[Group]) -> Vec<Rival> {
    let mut rivals = Vec::new();
    for Group { labels, time, amount, .. } in groups {
        let profiler = Profiler::of(&labels);
        let own = places.iter().filter(|group| Profiler::of(&group.labels) == profiler);
        let series = Vec::from_iter(own.map(|group| (&group.labels, group.time.as_ref())));
        let activity = Activity { time: time.unwrap_or_default(), places: Places::of(&series) };
        let is_unnamed = matches!(profiler.kind, ProfilerKind::Other | ProfilerKind::OpenTelemetry);
        let has_place = series.iter().any(|(labels, _)| place_labels().any(|name| labels.get(name).is_some()));
        let is_anonymous = is_unnamed && !series.is_empty() && !has_place;
        rivals.push(Rival { profiler, activity, amount, is_anonymous });
    }
    let are_comparable = rivals.iter().all(|rival| rival.activity.is_comparable_with(&rivals[0].activity));
    let size = |rival: &Rival| if are_comparable { rival.activity.time.seconds() } else { rival.amount };
    let min_share = if are_comparable { MIN_TIME_SHARE } else { MIN_WORK_SHARE };
    let min_size = min_share * rivals.iter().map(size).fold(0.0, f64::max);
    rivals.sort_by_cached_key(|rival| (size(rival) < min_size, rival.profiler.clone()));
    rivals
}

impl Rival {
    /// Profilers that must be set up in each process usually have different ones, as during a change from one to the other.
    fn can_displace(&self, other: &Rival, are_counts: bool) -> bool {
        let is_external = self.profiler.kind.is_external() || other.profiler.kind.is_external();
        let has_pods = self.activity.has_pods() || other.activity.has_pods();
        let shows_same_pods = has_pods && self.activity.has_same_names_as(&other.activity);
        let are_different = self.profiler.kind != other.profiler.kind && !(self.is_anonymous && other.is_anonymous);
        are_different && self.amount > 0.0 && (are_counts || is_external || shows_same_pods)
    }

    /// The mean rate in one of its places.
    fn load(&self) -> f64 {
        self.amount / self.activity.place_seconds()
    }
}
