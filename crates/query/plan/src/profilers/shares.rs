//! The rule for profilers of one service: each counts in the pods and at the times in which no better one ran.

use std::collections::BTreeMap;

use flamestore_flamegraph::quantity::CoveredTime;
use flamestore_model::kubernetes::{NAMESPACE_LABELS, POD_LABELS};
use flamestore_model::{Fault, Labels, Matcher, TimeRange};

/// Other labels of processes, such as `instance`, can have different values for the profilers of one process.
const HOST_LABELS: [&str; 4] = ["hostname", "host.name", "host_name", "host"];
/// Profilers that start or end within this time do so together.
const SAME_TIME_SECONDS: f64 = 60.0;
/// A profiler counts in at most this many gaps of better ones, because each gap is a read of its own.
const MAX_GAPS: usize = 64;
/// A regular expression has a limited size.
const MAX_LISTED_PLACES: usize = 200;

/// The labels that tell the place of a process.
pub fn place_labels() -> impl Iterator<Item = &'static str> {
    POD_LABELS.into_iter().chain(HOST_LABELS).chain(NAMESPACE_LABELS)
}

/// The time and the places in which one profiler of a service ran.
pub struct Activity {
    pub time: CoveredTime,
    /// `None` if the labels do not tell.
    pub places: Option<Places>,
}

/// Pods or hosts.
pub struct Places {
    label: &'static str,
    namespace_label: Option<&'static str>,
    /// By name, and then by namespace. A place without a time has that of its profiler.
    times: BTreeMap<String, BTreeMap<Option<String>, Option<CoveredTime>>>,
}

#[derive(Clone, Copy)]
struct Place<'a> {
    name: &'a str,
    namespace: Option<&'a str>,
}

/// The profiles of a profiler that count beside better ones.
pub struct Shares {
    pub list: Vec<Share>,
    /// It ran alone in more gaps than are read.
    pub(crate) lacks_gaps: bool,
}

pub struct Share {
    /// Empty for all.
    pub places: Vec<Matcher>,
    pub range: TimeRange,
}

impl Places {
    /// Takes the best label that all series of a profiler have.
    pub fn of(series: &[(&Labels, Option<&CoveredTime>)]) -> Option<Places> {
        let is_in_all = |name: &&str| series.iter().all(|(labels, _)| labels.get(name).is_some());
        let label = POD_LABELS.into_iter().chain(HOST_LABELS).find(is_in_all)?;
        let namespace_label = NAMESPACE_LABELS.into_iter().find(is_in_all);
        let mut places = Places { label, namespace_label, times: BTreeMap::new() };
        for (labels, time) in series {
            let namespace = namespace_label.and_then(|name| labels.get(name)).map(str::to_owned);
            let known = places.times.entry(labels.get(label)?.to_owned()).or_default().entry(namespace).or_default();
            *known = time.map(|time| CoveredTime::union(known.iter().chain([time])));
        }
        (!places.times.is_empty()).then_some(places)
    }

    fn iter(&self) -> impl Iterator<Item = (Place<'_>, Option<&CoveredTime>)> {
        self.times.iter().flat_map(|(name, namespaces)| {
            namespaces.iter().map(|(namespace, time)| (Place { name, namespace: namespace.as_deref() }, time.as_ref()))
        })
    }

    /// Returns the matchers of selectors that together match some of the places.
    fn selectors(&self, some: &[Place<'_>]) -> Result<Vec<Vec<Matcher>>, Fault> {
        let mut by_namespace = BTreeMap::<Option<&str>, Vec<&str>>::new();
        for Place { name, namespace } in some {
            // Each selector is a read of its own, so only a name in several namespaces is listed with its namespace.
            let namespace = namespace.filter(|_| self.times[*name].len() > 1);
            by_namespace.entry(namespace).or_default().push(name);
        }
        let mut selectors = Vec::new();
        for (namespace, names) in by_namespace {
            let of_namespace = self.namespace_label.zip(namespace).map(|(label, value)| Matcher::equal(label, value));
            for names in names.chunks(MAX_LISTED_PLACES) {
                let of_names = Matcher::any_of(self.label, names.iter().copied())?;
                selectors.push(of_namespace.iter().cloned().chain([of_names]).collect());
            }
        }
        Ok(selectors)
    }
}

impl Activity {
    /// Whether the labels tell which places both have seen. Labels of different meanings do so only if they have a value in
    /// common, as the name of a pod is also the name of its host.
    pub(crate) fn is_comparable_with(&self, other: &Activity) -> bool {
        let has_same_label = self.places.as_ref().zip(other.places.as_ref()).is_some_and(|(a, b)| a.label == b.label);
        has_same_label || self.has_same_names_as(other)
    }

    /// Whether both certainly give a place the same name. The name of a host can be that of a container or of its machine.
    pub(crate) fn has_same_names_as(&self, other: &Activity) -> bool {
        let (Some(own), Some(theirs)) = (&self.places, &other.places) else { return false };
        (self.has_pods() && other.has_pods()) || own.times.keys().any(|place| theirs.times.contains_key(place))
    }

    /// Whether it has a name of the other's places in several namespaces, and the other does not tell which one it has seen.
    pub(crate) fn has_namesakes_of(&self, other: &Activity) -> bool {
        let (Some(own), Some(theirs)) = (&self.places, &other.places) else { return false };
        let is_ambiguous = |name| own.times.get(name).is_some_and(|namespaces| namespaces.len() > 1);
        theirs.namespace_label.is_none() && theirs.times.keys().any(is_ambiguous)
    }

    pub(crate) fn has_pods(&self) -> bool {
        self.places.as_ref().is_some_and(|places| POD_LABELS.contains(&places.label))
    }

    /// The time in all its places together.
    pub(crate) fn place_seconds(&self) -> f64 {
        let Some(places) = &self.places else { return self.time.seconds() };
        places.iter().map(|(_, time)| time.unwrap_or(&self.time).seconds()).sum()
    }

    /// Returns `None` if all its profiles count.
    pub fn shares_beside(&self, better: &[&Activity]) -> Result<Option<Shares>, Fault> {
        let taken = CoveredTime::union(better.iter().map(|other| &other.time));
        if !runs_beside(&self.time, &taken) {
            return Ok(None);
        }
        let of_service = Vec::from_iter(filled(&self.time, taken.gaps()));
        let Some(places) = self.places.as_ref().filter(|_| better.iter().all(|it| self.is_comparable_with(it))) else {
            let lacks_gaps = of_service.len() > MAX_GAPS;
            let list = largest_first(of_service).map(|range| Share { places: Vec::new(), range }).collect();
            return Ok(Some(Shares { list, lacks_gaps }));
        };

        let common = Vec::from_iter(of_service.into_iter().map(|(_, gap)| gap));
        let mut alone = Vec::new();
        let mut in_gaps = BTreeMap::<(i64, i64), (f64, Vec<Place<'_>>)>::new();
        for (place, time) in places.iter() {
            let own = time.unwrap_or(&self.time);
            let taken = CoveredTime::union(better.iter().flat_map(|other| other.times_in(place)));
            if !runs_beside(own, &taken) {
                alone.push(place);
                continue;
            }
            for (seconds, gap) in filled(own, taken.gaps().flat_map(|gap| split_at(gap, &common))) {
                let (all_seconds, names) = in_gaps.entry((gap.from_nanos, gap.to_nanos)).or_default();
                *all_seconds += seconds;
                names.push(place);
            }
        }
        let count = places.iter().count();
        if alone.len() == count {
            return Ok(None);
        }
        let lacks_gaps = in_gaps.len() > MAX_GAPS;
        let mut gaps = Vec::new();
        for ((from_nanos, to_nanos), (seconds, names)) in in_gaps {
            gaps.push((seconds, (TimeRange { from_nanos, to_nanos }, names)));
        }
        let mut list = Vec::new();
        for (range, names) in [(TimeRange::ALL, alone)].into_iter().chain(largest_first(gaps)) {
            // Summaries can answer without a condition on pods.
            if names.len() == count {
                list.push(Share { places: Vec::new(), range });
                continue;
            }
            list.extend(places.selectors(&names)?.into_iter().map(|places| Share { places, range }));
        }
        Ok(Some(Shares { list, lacks_gaps }))
    }

    /// A place without a namespace can be in any.
    fn times_in(&self, place: Place<'_>) -> impl Iterator<Item = &CoveredTime> {
        let namesakes = self.places.iter().filter_map(move |places| places.times.get(place.name)).flatten();
        let can_be = move |namespace: Option<&str>| namespace.zip(place.namespace).is_none_or(|(a, b)| a == b);
        namesakes
            .filter(move |(namespace, _)| can_be(namespace.as_deref()))
            .map(|(_, time)| time.as_ref().unwrap_or(&self.time))
    }
}

/// Whether a profiler would count work again that the time `taken` has.
pub fn runs_beside(own: &CoveredTime, taken: &CoveredTime) -> bool {
    let overlap = own.seconds() + taken.seconds() - CoveredTime::union([own, taken]).seconds();
    overlap > SAME_TIME_SECONDS.min(own.seconds() / 2.0)
}

/// Returns the gaps in which a profiler ran, each with its seconds there.
fn filled(own: &CoveredTime, gaps: impl Iterator<Item = TimeRange>) -> impl Iterator<Item = (f64, TimeRange)> {
    gaps.map(|gap| (own.seconds_within(gap), gap)).filter(|(seconds, _)| *seconds > SAME_TIME_SECONDS)
}

/// Cuts the gap of a pod at the sorted gaps of its service. No two pods have equal gaps, but these pieces are one read for all.
fn split_at(gap: TimeRange, common: &[TimeRange]) -> Vec<TimeRange> {
    let mut pieces = Vec::new();
    let mut rest = gap;
    for inner in common.iter().filter(|inner| gap.covers(**inner)) {
        if rest.from_nanos < inner.from_nanos {
            pieces.push(TimeRange { to_nanos: inner.from_nanos - 1, ..rest });
        }
        pieces.push(*inner);
        if inner.to_nanos == gap.to_nanos {
            return pieces;
        }
        rest.from_nanos = inner.to_nanos + 1;
    }
    pieces.push(rest);
    pieces
}

fn largest_first<T>(mut gaps: Vec<(f64, T)>) -> impl Iterator<Item = T> {
    gaps.sort_by(|a, b| b.0.total_cmp(&a.0));
    gaps.into_iter().take(MAX_GAPS).map(|(_, gap)| gap)
}
