//! Decides which stored profiles a word such as `cpu` means: all that have one unit, and no work twice.
//!
//! [`TypeWanted`] lists the profilers of each service. Only where a service has several, the times of their profiles are read.

mod pods;

use std::collections::{BTreeMap, BTreeSet};

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{CoveredTime, QuantityOptions, reach_range};
use flamestore_model::labels::names::{PROFILE_TYPE, SERVICE_NAME};
use flamestore_model::measure::Gauge;
use flamestore_model::short_types::{ChosenType, StoredTypes, TypePart, UncountedServices};
use flamestore_model::{
    Fault, LabelQuery, LabelsWanted, Matcher, ProfileType, Select, Selector, TimeRange, TypeWanted,
};
use flamestore_plan::{Activity, Session, Share, runs_beside};
use serde::{Deserialize, Serialize};

use crate::caller::Caller;
use crate::quantities::quantity_query;
use crate::select::CheckedSelect;
use pods::{Pods, read_pods};

/// Asks for the meaning of a word in a selection.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TypesRequest {
    pub wanted: TypeWanted,
    pub selector: Selector,
    pub range: Option<TimeRange>,
    /// The type that names the answer. By default it is the best one of the selection.
    pub shown: Option<ProfileType>,
}

/// The profiles that count.
#[derive(Default)]
pub(crate) struct Counted {
    pub(crate) parts: Vec<TypePart>,
    pub(crate) left_out: Vec<UncountedServices>,
}

/// The types that one profiler of a service stores.
type Profiler = Vec<ProfileType>;
/// By type and service.
type Coverage = BTreeMap<ProfileType, BTreeMap<String, Covered>>;

struct Covered {
    time: CoveredTime,
    amount: f64,
}

/// A profiler that ran beside better ones.
struct Overlap<'a> {
    service: &'a str,
    own: Timed<'a>,
    better: Vec<Timed<'a>>,
}

/// A profiler, and the time in which it ran.
type Timed<'a> = (&'a Profiler, CoveredTime);

impl Caller {
    /// Adds the further types that a word means to `chosen`, as far as they can be added.
    pub async fn with_further_types(
        &self,
        chosen: ChosenType,
        wanted: &TypeWanted,
        selector: &Selector,
        range: Option<TimeRange>,
    ) -> Result<ChosenType, Fault> {
        if chosen.left_out.is_empty() {
            return Ok(chosen);
        }
        let shown = Some(chosen.profile_type);
        self.run(TypesRequest { wanted: wanted.clone(), selector: selector.clone(), range, shown }).await
    }
}

pub(crate) async fn answer_types(session: &Session, request: TypesRequest) -> Result<ChosenType, Fault> {
    let TypesRequest { wanted, selector, range, shown } = request;
    let stored = stored_types(session, &selector, range).await?;
    let profile_type = shown.map_or_else(|| wanted.among(&stored.all()), Ok)?;
    let Some(range) = range else { return Ok(ChosenType::only(profile_type)) };
    let has_unit = |other: &ProfileType| Gauge::of_type(other) == Gauge::of_type(&profile_type);
    let Counted { mut parts, left_out } =
        count_profilers(session, &wanted, &stored, &selector, range, &has_unit).await?;
    if parts == [TypePart::whole(profile_type.clone())] {
        parts.clear();
    }
    Ok(ChosenType { profile_type, parts, left_out })
}

/// Resolves the words of the selections of a request. The first one names the type of all, so that sides compare.
pub(crate) async fn resolve_words(
    session: &Session,
    sides: Vec<(&mut CheckedSelect, Option<TimeRange>)>,
) -> Result<(), Fault> {
    let mut first: Option<(String, ProfileType)> = None;
    for (select, range) in sides {
        let Some(word) = select.word.take() else { continue };
        let shown = first.as_ref().filter(|(known, _)| *known == word).map(|(_, shown)| shown.clone());
        let request =
            TypesRequest { wanted: TypeWanted::Short(word.clone()), selector: select.selector.clone(), range, shown };
        let ChosenType { profile_type, parts, .. } = answer_types(session, request).await?;
        first.get_or_insert_with(|| (word, profile_type.clone()));
        select.profile_type = profile_type;
        select.type_parts = parts;
    }
    Ok(())
}

/// Returns the types of the profiles that can reach into a range.
pub(crate) async fn stored_types(
    session: &Session,
    selector: &Selector,
    range: Option<TimeRange>,
) -> Result<StoredTypes, Fault> {
    let around = range.and_then(|range| session.limits.moved_back(reach_range(range), 0));
    let range = around.or(range).unwrap_or(TimeRange::EMPTY);
    let select = Select { selector: selector.clone(), ..Select::everything(range) };
    Ok(StoredTypes::of(&session.labels(LabelQuery { select, wanted: LabelsWanted::Of(StoredTypes::labels()) }).await?))
}

/// Counts the first profiler of each service, and each further one for the pods and the time in which no better one ran.
pub(crate) async fn count_profilers(
    session: &Session,
    wanted: &TypeWanted,
    stored: &StoredTypes,
    selector: &Selector,
    range: TimeRange,
    has_unit: &(dyn Fn(&ProfileType) -> bool + Sync),
) -> Result<Counted, Fault> {
    let mut choice = Choice::default();
    let mut contested = BTreeMap::<&str, Vec<Profiler>>::new();
    for (service, types) in stored.by_service() {
        let (usable, others): (Vec<_>, Vec<_>) =
            wanted.by_profiler(types).into_iter().partition(|profiler| profiler.iter().all(has_unit));
        others.iter().for_each(|profiler| choice.leave_out(service, profiler));
        match &usable[..] {
            [] => {}
            [only] => choice.take(service, only),
            _ => drop(contested.insert(service, usable)),
        }
    }
    let coverage = read_coverage(session, &contested, selector, range).await?;
    let mut overlaps = Vec::new();
    for (service, profilers) in &contested {
        overlaps.extend(choice.decide(service, profilers, &coverage));
    }
    if !overlaps.is_empty() {
        let mut selector = selector.clone();
        selector.matchers.extend(Matcher::any_of(SERVICE_NAME, overlaps.iter().map(|it| it.service)).ok());
        let pods = read_pods(session, Select { selector, ..Select::everything(range) }).await?;
        for overlap in overlaps {
            choice.divide(overlap, &pods)?;
        }
    }
    choice.finish(stored)
}

async fn read_coverage(
    session: &Session,
    contested: &BTreeMap<&str, Vec<Profiler>>,
    selector: &Selector,
    range: TimeRange,
) -> Result<Coverage, Fault> {
    let types: BTreeSet<&ProfileType> = contested.values().flatten().flatten().collect();
    let mut selector = selector.clone();
    selector.matchers.extend(Matcher::any_of(SERVICE_NAME, contested.keys().copied()).ok());
    let options = QuantityOptions { group_by: vec![SERVICE_NAME.to_owned()], ..QuantityOptions::default() };
    let mut queries = Vec::new();
    for profile_type in &types {
        let mut wanted = CheckedSelect::new((*profile_type).clone(), selector.clone());
        wanted.selector.matchers.extend(without_synonyms(profile_type, types.iter().copied())?);
        queries.push(Query::Quantities(quantity_query(&wanted, range, Some(range), options.clone())));
    }
    let mut results = session.read_all(&queries);
    let mut coverage = Coverage::new();
    for profile_type in types {
        let sum = results.next().await?.quantities()?.value;
        let mut times = sum.covered_by(SERVICE_NAME);
        let of_type = coverage.entry(profile_type.clone()).or_default();
        for group in sum.finish().groups {
            let name = group.labels.first().map_or("", |(_, value)| value);
            if let Some((service, time)) = times.remove_entry(name) {
                of_type.insert(service, Covered { time, amount: group.summary.amount });
            }
        }
    }
    Ok(coverage)
}

/// The further parts of a profiler come from the processes of the first one, but its synonyms come from others.
fn shares_instances(part: &ProfileType, profiler: &Profiler) -> bool {
    *part != profiler[0] && !part.is_synonym_of(&profiler[0])
}

/// A query for a type also finds OpenTelemetry's series of its synonyms. If one of these is among `all` types of an answer,
/// it would count twice. A regular expression matches only the stored id.
fn without_synonyms<'a>(
    one: &ProfileType,
    mut all: impl Iterator<Item = &'a ProfileType>,
) -> Result<Option<Matcher>, Fault> {
    if !all.any(|other| one.is_synonym_of(other)) {
        return Ok(None);
    }
    Matcher::any_of(PROFILE_TYPE, [one.to_string().as_str()]).map(Some)
}

#[derive(Default)]
struct Choice<'a> {
    /// The services that count for the whole range, by their type and by whether it shares their instances.
    whole: BTreeMap<(ProfileType, bool), BTreeSet<&'a str>>,
    /// The parts of single services that count only for some pods or some time.
    partial: Vec<TypePart>,
    left_out: Vec<(ProfileType, &'a str)>,
}

impl<'a> Choice<'a> {
    fn take(&mut self, service: &'a str, profiler: &Profiler) {
        for part in profiler {
            self.whole.entry((part.clone(), shares_instances(part, profiler))).or_default().insert(service);
        }
    }

    fn take_part(&mut self, services: &Selector, profiler: &Profiler, range: TimeRange) {
        for part in profiler {
            let services = services.clone();
            let shares_instances = shares_instances(part, profiler);
            self.partial.push(TypePart { profile_type: part.clone(), services, range, shares_instances });
        }
    }

    fn leave_out(&mut self, service: &'a str, profiler: &Profiler) {
        self.left_out.extend(profiler.iter().map(|part| (part.clone(), service)));
    }

    /// Takes the profilers that ran alone, and returns the others.
    fn decide(&mut self, service: &'a str, profilers: &'a [Profiler], coverage: &Coverage) -> Vec<Overlap<'a>> {
        let covered = |part: &ProfileType| coverage.get(part)?.get(service);
        let mut taken = CoveredTime::default();
        let mut better = Vec::<Timed<'a>>::new();
        let mut overlaps = Vec::new();
        for (profiler, time) in in_order(profilers, |part| Some(&covered(part)?.time)) {
            let mut better_types = better.iter().flat_map(|(other, _)| other.iter());
            if !runs_beside(&time, &taken) {
                self.take(service, profiler);
            } else if !better_types.any(|other| repeats(&profiler[0], other, covered)) {
                overlaps.push(Overlap { service, own: (profiler, time.clone()), better: better.clone() });
            }
            taken = CoveredTime::union([&taken, &time]);
            better.push((profiler, time));
        }
        overlaps
    }

    fn divide(&mut self, Overlap { service, own, better }: Overlap<'a>, pods: &Pods) -> Result<(), Fault> {
        let profiler = own.0;
        let activity = |(types, time): Timed<'a>| Activity { time, places: pods.of(service, types) };
        let better = Vec::from_iter(better.into_iter().map(activity));
        let Some(shares) = activity(own).shares_beside(&Vec::from_iter(&better))? else {
            self.take(service, profiler);
            return Ok(());
        };
        self.leave_out(service, profiler);
        for Share { places, range } in shares.list {
            let matchers = [Matcher::equal(SERVICE_NAME, service)].into_iter().chain(places).collect();
            self.take_part(&Selector { matchers }, profiler, range);
        }
        Ok(())
    }

    fn finish(self, stored: &StoredTypes) -> Result<Counted, Fault> {
        let mut parts = Vec::new();
        for ((profile_type, shares_instances), taken) in self.whole {
            let having = stored.by_service().filter(|(_, types)| types.contains(&profile_type));
            let others: Vec<&str> = having.map(|(service, _)| service).filter(|it| !taken.contains(it)).collect();
            let matcher = match others.len() {
                0 => None,
                count if count < taken.len() => Some(Matcher::any_of(SERVICE_NAME, others)?.negated()),
                _ => Some(Matcher::any_of(SERVICE_NAME, taken)?),
            };
            let services = Selector { matchers: Vec::from_iter(matcher) };
            parts.push(TypePart { services, shares_instances, ..TypePart::whole(profile_type) });
        }
        parts.extend(self.partial);
        let counted = parts.iter().map(|part| &part.profile_type);
        let meant = BTreeSet::from_iter(counted.chain(self.left_out.iter().map(|(one, _)| one)).cloned());
        for part in &mut parts {
            part.services.matchers.extend(without_synonyms(&part.profile_type, meant.iter())?);
        }
        Ok(Counted { parts, left_out: UncountedServices::by_type(self.left_out) })
    }
}

/// Returns the profilers that have data with their time, the best first. One that ran for less than half as long as another
/// comes last, so that a short recording does not displace continuous data.
fn in_order<'p, 't>(
    profilers: &'p [Profiler],
    time_of: impl Fn(&ProfileType) -> Option<&'t CoveredTime>,
) -> Vec<(&'p Profiler, CoveredTime)> {
    let with_time = |profiler: &'p Profiler| (profiler, CoveredTime::union(profiler.iter().filter_map(&time_of)));
    let mut found: Vec<_> = profilers.iter().map(with_time).filter(|(_, time)| time.seconds() > 0.0).collect();
    let longest = found.iter().map(|(_, time)| time.seconds()).fold(0.0, f64::max);
    found.sort_by_key(|(_, time)| time.seconds() < longest / 2.0);
    found
}

/// Over OTLP, the counts and the time of one CPU profile become two types. Nothing is missing without the second one.
fn repeats<'c>(one: &ProfileType, better: &ProfileType, covered: impl Fn(&ProfileType) -> Option<&'c Covered>) -> bool {
    let (Some(own), Some(other)) = (covered(one), covered(better)) else { return false };
    one.name == "cpu" && better.name == "process_cpu" && (own.amount - other.amount).abs() <= 1e-9 * own.amount
}
