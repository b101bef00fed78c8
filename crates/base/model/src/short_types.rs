//! Resolves words such as `cpu` and `alloc_space` to stored profile types, for the API, costs, MCP and flamectl.
//!
//! Runtimes store one measure under different types. Some are parts of it, which add up. Others come from different
//! profilers, and would count the same work twice.

mod table;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::fault::Fault;
use crate::labels::names;
use crate::meaning::table::WALL_TIME;
use crate::measure::Gauge;
use crate::profile_type::ProfileType;
use crate::select::{LabelSet, value_of};
use crate::selector::{Matcher, Selector};
use crate::time::TimeRange;
use table::{CPU, ShortType};

pub use table::{table_for_ui, word_for};

/// The number of services that a message names.
const MAX_NAMED_SERVICES: usize = 3;

/// The profile type of a text query.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum TypeWanted {
    Exact(ProfileType),
    /// A short type such as `cpu`, or the sample type or the name of a stored type.
    Short(String),
    /// Nothing was said: CPU time, or wall time if there is none.
    Unsaid,
}

/// The profile types of each service of a selection.
#[derive(Debug, Clone, Default)]
pub struct StoredTypes(BTreeMap<String, BTreeSet<ProfileType>>);

/// The meaning of a word for a selection.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChosenType {
    /// The best of the types. It gives the name and the unit of the answer.
    pub profile_type: ProfileType,
    /// The profiles that are added up. Empty if these are all profiles of `profile_type`, and no others.
    pub parts: Vec<TypePart>,
    /// The other types that the word means.
    pub left_out: Vec<UncountedServices>,
}

/// The profiles of one type that count for a word.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TypePart {
    pub profile_type: ProfileType,
    /// Conditions for the name of the service, for its instances, and for the stored type if another part is its synonym.
    pub services: Selector,
    pub range: TimeRange,
    /// Another part has the same processes, so this one adds no instances.
    pub shares_instances: bool,
}

impl TypePart {
    /// All profiles of a type.
    pub fn whole(profile_type: ProfileType) -> Self {
        TypePart { profile_type, services: Selector::default(), range: TimeRange::ALL, shares_instances: false }
    }
}

impl ChosenType {
    pub fn only(profile_type: ProfileType) -> Self {
        ChosenType { profile_type, parts: Vec::new(), left_out: Vec::new() }
    }
}

/// A profile type that an answer lacks, with the services that have it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct UncountedServices {
    pub profile_type: String,
    pub services: Vec<String>,
}

impl StoredTypes {
    /// The labels that [`StoredTypes::of`] reads.
    pub fn labels() -> Vec<String> {
        vec![names::SERVICE_NAME.to_owned(), names::PROFILE_TYPE.to_owned()]
    }

    pub fn of(series: &[LabelSet]) -> Self {
        let mut stored = StoredTypes::default();
        for set in series {
            let value = |name: &str| value_of(set, name).unwrap_or_default();
            stored.add(value(names::SERVICE_NAME), value(names::PROFILE_TYPE));
        }
        stored
    }

    /// Ignores a malformed id.
    pub fn add(&mut self, service: &str, id: &str) {
        if let Ok(profile_type) = ProfileType::parse(id) {
            self.0.entry(service.to_owned()).or_default().insert(profile_type);
        }
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn by_service(&self) -> impl Iterator<Item = (&str, &BTreeSet<ProfileType>)> {
        self.0.iter().map(|(service, types)| (service.as_str(), types))
    }

    /// Returns the types of all services.
    pub fn all(&self) -> BTreeSet<ProfileType> {
        self.0.values().flatten().cloned().collect()
    }
}

impl TypeWanted {
    /// Reads the value of an option or an argument: a full id or a word.
    pub fn parse(text: Option<&str>) -> Result<Self, Fault> {
        Ok(match text {
            None => TypeWanted::Unsaid,
            Some(id) if id.contains(':') => TypeWanted::Exact(ProfileType::parse(id)?),
            Some(word) => TypeWanted::Short(word.to_owned()),
        })
    }

    /// The short type, in its usual spelling.
    pub fn word(&self) -> Option<&'static str> {
        self.short_type().map(|short| short.word)
    }

    /// Whether CPU time is wanted.
    pub fn is_cpu(&self) -> bool {
        self.word() == Some(CPU)
    }

    /// Returns the meant types of one service. Each inner list has the parts that one profiler stores, and the best
    /// profiler is first.
    ///
    /// All are in the unit of the best: beside a time, the count of its samples says nothing more.
    pub fn by_profiler(&self, stored: &BTreeSet<ProfileType>) -> Vec<Vec<ProfileType>> {
        let mut profilers = match (self, self.short_type()) {
            (TypeWanted::Exact(id), _) => stored.get(id).map(|id| vec![id.clone()]).into_iter().collect(),
            (_, Some(short)) => short.by_profiler(stored),
            (_, None) => Vec::new(),
        };
        if let TypeWanted::Short(word) = self
            && profilers.is_empty()
            && !self.is_cpu()
            && let [only] = named(word, stored)[..]
        {
            profilers.push(vec![only.clone()]);
        }
        if let Some(best) = profilers.first().map(|parts| Gauge::of_type(&parts[0])) {
            profilers.retain(|parts| Gauge::of_type(&parts[0]).has_dimension_of(best));
        }
        profilers
    }

    /// Returns the best of the stored types. If none is meant, returns the usual type of the word.
    ///
    /// # Errors
    /// `Invalid` for a word that is no short type, unless it names exactly one stored type.
    pub fn among(&self, stored: &BTreeSet<ProfileType>) -> Result<ProfileType, Fault> {
        let best = self.by_profiler(stored).into_iter().flatten().next();
        let best = best.filter(|best| *self == TypeWanted::Unsaid || !self.is_cpu() || !WALL_TIME.includes(best));
        match (best, self) {
            (Some(best), _) => Ok(best),
            (None, TypeWanted::Exact(id)) => Ok(id.clone()),
            (None, TypeWanted::Unsaid) => ProfileType::parse(table::find(CPU)?.usual),
            (None, TypeWanted::Short(word)) => match &named(word, stored)[..] {
                several @ [_, _, ..] if self.short_type().is_none() => {
                    let ids: Vec<String> = several.iter().map(ToString::to_string).collect();
                    Err(Fault::invalid(format!("{word:?} matches several profile types: {}", ids.join(", "))))
                }
                _ => ProfileType::parse(table::find(word)?.usual),
            },
        }
    }

    /// Chooses one type for a selection, and names what the answer then lacks. Whether further types can be added depends
    /// on the times of their profiles, so a querier decides that.
    pub fn choose(&self, stored: &StoredTypes) -> Result<ChosenType, Fault> {
        let profile_type = self.among(&stored.all())?;
        let left_out = self.left_out(stored, &profile_type);
        Ok(ChosenType { left_out, ..ChosenType::only(profile_type) })
    }

    /// Returns the meant types other than `shown`.
    pub fn left_out(&self, stored: &StoredTypes, shown: &ProfileType) -> Vec<UncountedServices> {
        let mut left_out = Vec::new();
        for (service, types) in stored.by_service() {
            let others = self.by_profiler(types).into_iter().flatten().filter(|one| one != shown);
            left_out.extend(others.map(|one| (one, service)));
        }
        UncountedServices::by_type(left_out)
    }

    fn short_type(&self) -> Option<&'static ShortType> {
        match self {
            TypeWanted::Exact(_) => None,
            TypeWanted::Short(word) => table::find(word).ok(),
            TypeWanted::Unsaid => table::find(CPU).ok(),
        }
    }
}

/// Returns the type that a short type means if nothing is stored. `None` for any other text.
pub fn usual_type(word: &str) -> Option<ProfileType> {
    ProfileType::parse(table::find(word).ok()?.usual).ok()
}

/// Returns the name, the sample type and the unit of the [usual type](usual_type) of a word.
pub fn usual_parts(word: &str) -> Option<[&'static str; 3]> {
    let mut parts = table::find(word).ok()?.usual.split(':');
    Some([parts.next()?, parts.next()?, parts.next()?])
}

/// Returns the usual spelling of a short type.
pub(crate) fn known_word(word: &str) -> Result<&'static str, Fault> {
    table::find(word).map(|short| short.word)
}

/// Returns conditions for the ids of the types that a short type means.
pub(crate) fn matchers_of(word: &str) -> Result<Vec<Matcher>, Fault> {
    table::find(word)?.matchers()
}

/// Returns the types with this sample type, or else those with this name.
fn named<'a>(word: &str, stored: &'a BTreeSet<ProfileType>) -> Vec<&'a ProfileType> {
    let found: Vec<&ProfileType> = stored.iter().filter(|one| one.sample_type == word).collect();
    if found.is_empty() { stored.iter().filter(|one| one.name == word).collect() } else { found }
}

impl UncountedServices {
    /// Groups pairs of a type and a service.
    pub fn by_type<'a>(pairs: impl IntoIterator<Item = (ProfileType, &'a str)>) -> Vec<Self> {
        let mut by_type = BTreeMap::<String, BTreeSet<&str>>::new();
        for (profile_type, service) in pairs {
            by_type.entry(profile_type.to_string()).or_default().insert(service);
        }
        let of_type = |(profile_type, services): (String, BTreeSet<&str>)| UncountedServices {
            profile_type,
            services: services.into_iter().map(str::to_owned).collect(),
        };
        by_type.into_iter().map(of_type).collect()
    }

    /// Joins two lists.
    pub fn merged(one: Vec<Self>, other: Vec<Self>) -> Vec<Self> {
        let mut all = one;
        for more in other {
            let Some(known) = all.iter_mut().find(|known| known.profile_type == more.profile_type) else {
                all.push(more);
                continue;
            };
            known.services.extend(more.services);
            known.services.sort();
            known.services.dedup();
        }
        all
    }

    pub fn note(&self) -> String {
        format!("Left out, because it cannot be added: {self}.")
    }
}

impl fmt::Display for UncountedServices {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (named, more) = self.services.split_at(self.services.len().min(MAX_NAMED_SERVICES));
        write!(f, "{} of {}", self.profile_type, named.join(", "))?;
        if more.is_empty() { Ok(()) } else { write!(f, " and {} more", more.len()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GO_CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
    const GO_SAMPLES: &str = "process_cpu:samples:count:cpu:nanoseconds";
    const NODE_CPU: &str = "wall:cpu:nanoseconds:wall:nanoseconds";
    const WALL: &str = "wall:wall:nanoseconds:wall:nanoseconds";
    const IN_USE: &str = "memory:inuse_space:bytes:space:bytes";
    const ALLOCATED: &str = "memory:alloc_space:bytes:space:bytes";
    const IN_TLAB: &str = "memory:alloc_in_new_tlab_bytes:bytes:space:bytes";
    const OUTSIDE_TLAB: &str = "memory:alloc_outside_tlab_bytes:bytes:space:bytes";
    const SAMPLED: &str = "memory:alloc_sample_bytes:bytes:space:bytes";
    const MUTEX: &str = "mutex:delay:nanoseconds:contentions:count";
    const BLOCK: &str = "block:delay:nanoseconds:contentions:count";

    fn types(ids: &[&str]) -> BTreeSet<ProfileType> {
        ids.iter().map(|id| ProfileType::parse(id).unwrap()).collect()
    }

    fn wanted(word: &str) -> TypeWanted {
        TypeWanted::parse(Some(word).filter(|word| !word.is_empty())).unwrap()
    }

    fn best(word: &str, stored: &[&str]) -> Result<String, String> {
        wanted(word).among(&types(stored)).map(|best| best.to_string()).map_err(|fault| fault.message.to_string())
    }

    #[test]
    fn a_word_finds_the_type_of_each_runtime() {
        let odd_cpu = ["process_cpu:cpu:nanoseconds::", "process_cpu:cpu:nanoseconds:cpu:microseconds"];
        let java_over_otlp = "itimer:itimer:ns:itimer:ns";
        let dotnet_bytes = "memory:alloc_size:bytes:space:bytes";
        let dotnet_wait = "lock:lock_time:nanoseconds:cpu:nanoseconds";
        let rows: &[(&str, &[&str], &str)] = &[
            ("cpu", &[GO_SAMPLES, GO_CPU, NODE_CPU, odd_cpu[0], odd_cpu[1]], GO_CPU),
            ("cpu", &odd_cpu, odd_cpu[1]),
            ("cpu", &[GO_SAMPLES, WALL], GO_SAMPLES),
            ("cpu", &[GO_SAMPLES, NODE_CPU, WALL], NODE_CPU),
            ("cpu", &[java_over_otlp], java_over_otlp),
            ("alloc_space", &[dotnet_bytes, IN_USE], dotnet_bytes),
            ("alloc_space", &[SAMPLED], SAMPLED),
            ("alloc_space", &[OUTSIDE_TLAB], OUTSIDE_TLAB),
            ("lock_duration", &[dotnet_wait], dotnet_wait),
            ("heap", &[ALLOCATED, IN_USE], IN_USE),
            ("memory", &[SAMPLED], SAMPLED),
            ("block", &[MUTEX, BLOCK], BLOCK),
        ];
        for (word, stored, expected) in rows {
            assert_eq!(best(word, stored).as_deref(), Ok(*expected), "{word} among {stored:?}");
        }
    }

    #[test]
    fn a_short_type_that_is_not_stored_is_the_usual_one() {
        assert_eq!(best("wall", &[GO_CPU]).unwrap(), WALL);
        assert_eq!(best("cpu", &["off_cpu:cpu:nanoseconds:cpu:nanoseconds"]).unwrap(), GO_CPU);
    }

    #[test]
    fn wall_time_stands_for_cpu_time_only_if_no_type_is_named() {
        assert_eq!(best("", &[WALL, IN_USE]).unwrap(), WALL);
        assert_eq!(best("cpu", &[WALL, IN_USE]).unwrap(), GO_CPU);
    }

    #[test]
    fn another_word_must_name_one_stored_type() {
        assert_eq!(best("samples", &[GO_CPU, GO_SAMPLES]).unwrap(), GO_SAMPLES);
        assert_eq!(best("process_cpu", &[GO_CPU, WALL]).unwrap(), GO_CPU);
        assert_eq!(
            best("delay", &[MUTEX, BLOCK]).unwrap_err(),
            format!("\"delay\" matches several profile types: {BLOCK}, {MUTEX}")
        );
        assert!(best("nope", &[GO_CPU]).unwrap_err().contains("one of cpu, wall"));
    }

    #[test]
    fn parts_of_one_profiler_are_together() {
        let profilers = |word: &str, stored: &[&str]| -> Vec<Vec<String>> {
            let found = wanted(word).by_profiler(&types(stored));
            found.iter().map(|parts| parts.iter().map(ToString::to_string).collect()).collect()
        };
        let expected = [vec![IN_TLAB, OUTSIDE_TLAB], vec![SAMPLED]];
        assert_eq!(profilers("alloc_space", &[SAMPLED, OUTSIDE_TLAB, IN_TLAB, IN_USE]), expected);
        assert_eq!(profilers("cpu", &[GO_CPU, GO_SAMPLES, NODE_CPU, WALL]), [[GO_CPU], [NODE_CPU]]);
        assert_eq!(profilers("memory", &[IN_USE, ALLOCATED]), [[IN_USE]]);
    }

    #[test]
    fn a_choice_names_the_types_and_services_that_it_lacks() {
        let mut stored = StoredTypes::default();
        for (service, id) in [("go", GO_CPU), ("go", GO_SAMPLES), ("idle", WALL), ("idle", IN_USE)] {
            stored.add(service, id);
        }
        for service in ["a", "b", "c", "d", "e"] {
            stored.add(service, NODE_CPU);
            stored.add(service, WALL);
        }
        let chosen = wanted("cpu").choose(&stored).unwrap();
        assert_eq!(chosen.profile_type.to_string(), GO_CPU);
        let notes: Vec<String> = chosen.left_out.iter().map(ToString::to_string).collect();
        assert_eq!(notes, [format!("{NODE_CPU} of a, b, c and 2 more"), format!("{WALL} of idle")]);
        assert_eq!(wanted(GO_CPU).choose(&stored).unwrap().left_out, []);
    }
}
