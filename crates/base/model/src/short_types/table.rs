//! The short types, and the meanings that they stand for. Queries and pushes take the same words.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::fault::Fault;
use crate::labels::names;
use crate::meaning::table::{
    ALLOCATED_BYTES, ALLOCATED_OBJECTS, ALLOCATION_SAMPLES, BLOCK_COUNT, BLOCK_TIME, BYTES_IN_USE, CPU_SAMPLES,
    CPU_TIME, DELAY, DELAY_COUNT, EXCEPTIONS, GOROUTINES, LEAKED_GOROUTINES, LIVE_OBJECTS, MEANINGS, MUTEX_COUNT,
    MUTEX_TIME, NATIVE_BYTES, NATIVE_OBJECTS, OBJECTS_IN_USE, OFF_CPU_TIME, REQUESTS, WALL_SAMPLES, WALL_TIME,
};
use crate::meaning::{Entry, Meaning, synonyms};
use crate::profile_type::ProfileType;
use crate::requests;
use crate::selector::{MatchOp, Matcher};

pub(super) const CPU: &str = "cpu";

pub(super) struct ShortType {
    pub(super) word: &'static str,
    /// The type that the word means if nothing is stored. Stacks that are pushed under the word get it, without its period.
    pub(super) usual: &'static str,
    /// Empty if the word is a sample type, and means only that.
    meanings: &'static [&'static Meaning],
}

const fn short(word: &'static str, usual: &'static str, meanings: &'static [&'static Meaning]) -> ShortType {
    ShortType { word, usual, meanings }
}

const SHORT_TYPES: &[ShortType] = &[
    short(CPU, "process_cpu:cpu:nanoseconds:cpu:nanoseconds", &[&CPU_TIME, &CPU_SAMPLES]),
    short("wall", "wall:wall:nanoseconds:wall:nanoseconds", &[&WALL_TIME]),
    short("inuse_objects", "memory:inuse_objects:count:space:bytes", &[&OBJECTS_IN_USE]),
    short("alloc_objects", "memory:alloc_objects:count:space:bytes", &[&ALLOCATED_OBJECTS]),
    short("inuse_space", "memory:inuse_space:bytes:space:bytes", &[&BYTES_IN_USE]),
    short("alloc_space", "memory:alloc_space:bytes:space:bytes", &[&ALLOCATED_BYTES]),
    short("memory", "memory:inuse_space:bytes:space:bytes", &[&BYTES_IN_USE, &ALLOCATED_BYTES]),
    short("goroutines", "goroutines:goroutine:count:goroutine:count", &[&GOROUTINES]),
    short("mutex", "mutex:delay:nanoseconds:contentions:count", &[&MUTEX_TIME, &MUTEX_COUNT, &DELAY, &DELAY_COUNT]),
    short("block", "block:delay:nanoseconds:contentions:count", &[&BLOCK_TIME, &BLOCK_COUNT, &DELAY, &DELAY_COUNT]),
    short("off_cpu", "off_cpu:off_cpu:nanoseconds::", &[&OFF_CPU_TIME]),
];

/// The words for rarer types, and the other type names of Pyroscope before 1.0.
const FURTHER_TYPES: &[ShortType] = &[
    short("mutex_count", "mutex:contentions:count:contentions:count", &[&MUTEX_COUNT, &DELAY_COUNT]),
    short("mutex_duration", "mutex:delay:nanoseconds:contentions:count", &[&MUTEX_TIME, &DELAY]),
    short("block_count", "block:contentions:count:contentions:count", &[&BLOCK_COUNT, &DELAY_COUNT]),
    short("block_duration", "block:delay:nanoseconds:contentions:count", &[&BLOCK_TIME, &DELAY]),
    // Text with these names is stored as `block`, and monitors of Java as `mutex`.
    short("lock_count", "block:contentions:count::", &[&MUTEX_COUNT, &BLOCK_COUNT, &DELAY_COUNT]),
    short("lock_duration", "block:delay:nanoseconds::", &[&MUTEX_TIME, &BLOCK_TIME, &DELAY]),
    short("alloc_in_new_tlab_objects", "memory:alloc_in_new_tlab_objects:count:space:bytes", &[]),
    short("alloc_in_new_tlab_bytes", "memory:alloc_in_new_tlab_bytes:bytes:space:bytes", &[]),
    short("alloc_outside_tlab_objects", "memory:alloc_outside_tlab_objects:count:space:bytes", &[]),
    short("alloc_outside_tlab_bytes", "memory:alloc_outside_tlab_bytes:bytes:space:bytes", &[]),
    short("live", "memory:live:count:objects:count", &[&LIVE_OBJECTS]),
    short("exceptions", "exceptions:samples:count::", &[&EXCEPTIONS]),
    short("cpu_samples", "process_cpu:cpu_samples:count:cpu:nanoseconds", &[]),
    short("wall_samples", "wall:wall_samples:count::", &[&WALL_SAMPLES]),
    short("alloc_samples", "memory:alloc_samples:count:space:bytes", &[&ALLOCATION_SAMPLES]),
    short("malloc_bytes", "memory:malloc_bytes:bytes:space:bytes", &[&NATIVE_BYTES]),
    short("malloc_objects", "memory:malloc_objects:count:space:bytes", &[&NATIVE_OBJECTS]),
    short("goroutine_leak", "goroutine_leak:goroutineleak:count:goroutineleak:count", &[&LEAKED_GOROUTINES]),
    short(requests::NAME, requests::TYPE_ID, &[&REQUESTS]),
];

/// Other words for short types: the names of Go's profiles, and Java's timer.
const ALIASES: [(&str, &str); 4] =
    [("goroutine", "goroutines"), ("heap", "memory"), ("allocs", "alloc_space"), ("itimer", CPU)];

fn all() -> impl Iterator<Item = &'static ShortType> {
    SHORT_TYPES.iter().chain(FURTHER_TYPES)
}

pub(super) fn find(word: &str) -> Result<&'static ShortType, Fault> {
    let word = ALIASES.iter().find(|(alias, _)| *alias == word).map_or(word, |(_, word)| word);
    all().find(|short| short.word == word).ok_or_else(|| {
        let words: Vec<_> = SHORT_TYPES.iter().map(|short| short.word).collect();
        Fault::invalid(format!(
            "query must contain a profile-type selection: {word:?} is neither a full type id nor one of {}",
            words.join(", ")
        ))
    })
}

/// Returns the first word that finds a stored type.
pub fn word_for(profile_type: &ProfileType) -> Option<&'static str> {
    let meaning = Meaning::of(profile_type)?;
    all().find(|short| short.meanings.contains(&meaning)).map(|short| short.word)
}

/// Returns the content of `services/ui/web/query/types.json`.
pub fn table_for_ui() -> impl Serialize {
    #[derive(Serialize)]
    struct Word {
        word: &'static str,
        title: &'static str,
    }
    #[derive(Serialize)]
    #[serde(rename_all = "camelCase")]
    struct Table {
        source: &'static str,
        words: Vec<Word>,
        meanings: &'static [&'static Meaning],
        profilers: &'static [&'static str],
        agents: &'static [&'static str],
        container_labels: &'static [&'static str],
        namespace_labels: &'static [&'static str],
    }
    Table {
        source: "Generated by `cargo xtask references` from the tables in crates/base/model/src.",
        words: SHORT_TYPES.iter().map(|short| Word { word: short.word, title: short.meanings[0].title }).collect(),
        meanings: MEANINGS,
        profilers: &crate::frame::PROFILERS,
        agents: &crate::frame::AGENTS,
        container_labels: &crate::kubernetes::CONTAINER_LABELS,
        namespace_labels: &crate::kubernetes::NAMESPACE_LABELS,
    }
}

/// The key that groups types by their profiler. The best profiler sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Profiler {
    entry: Entry,
    is_unusual: bool,
    lacks_period: bool,
    /// The id of its first part.
    id: ProfileType,
}

impl ShortType {
    /// Groups the stored types that this word means by their profiler, the best first.
    pub(super) fn by_profiler(&self, stored: &BTreeSet<ProfileType>) -> Vec<Vec<ProfileType>> {
        let mut meant: Vec<_> = stored.iter().filter_map(|one| Some((self.profiler_of(one)?, one))).collect();
        meant.sort();
        let parts_of = |profiler: &[(Profiler, &ProfileType)]| {
            let mut parts = Vec::from_iter(profiler.iter().map(|(_, one)| (*one).clone()));
            parts.sort_by_cached_key(|one| one.first_part().is_some());
            parts
        };
        meant.chunk_by(|a, b| a.0 == b.0).map(parts_of).collect()
    }

    fn profiler_of(&self, one: &ProfileType) -> Option<Profiler> {
        let id = one.to_string();
        let entry = Entry::of(&id)?;
        let is_meant = match self.meanings {
            [] => one.sample_type == self.word,
            // Wall time is the last choice for a query without a type, and one for CPU time says that it is left out.
            meanings => meanings.contains(&entry.meaning()) || (self.word == CPU && *entry.meaning() == WALL_TIME),
        };
        if !is_meant {
            return None;
        }
        let is_of_go_sdk = one.name == "memory" && one.period_type == "space";
        if synonyms::group_of(&id).is_some() && !is_of_go_sdk {
            // The versions of a sender differ in these names, so all of them are one profiler.
            return Some(Profiler { entry, is_unusual: true, lacks_period: true, id: ProfileType::default() });
        }
        let first = one.first_part().unwrap_or_else(|| one.clone());
        let id = first.to_string();
        let lacks_period = first.period_type.is_empty();
        Some(Profiler { entry: Entry::of(&id)?, is_unusual: id != self.usual, lacks_period, id: first })
    }

    /// Returns conditions for the types that this word means, and for all types that have it as their name. Waits of an unknown
    /// kind are left out, because a deletion of one kind must not take the other.
    pub(super) fn matchers(&self) -> Result<Vec<Matcher>, Fault> {
        let word = self.word;
        let certain = self.meanings.iter().filter(|meaning| ![&DELAY, &DELAY_COUNT].contains(meaning));
        let patterns = match self.meanings {
            [] => format!("{}:{word}", ProfileType::parse(self.usual)?.name),
            _ => Vec::from_iter(certain.flat_map(|meaning| meaning.patterns())).join("|"),
        };
        let mut matchers = vec![Matcher::new(names::PROFILE_TYPE, MatchOp::Regex, format!("({word}|{patterns}):.*"))?];
        for exception in BTreeSet::from_iter(self.meanings.iter().filter_map(|meaning| meaning.exception())) {
            matchers.push(Matcher::new(names::PROFILE_TYPE, MatchOp::NotRegex, format!("({exception}):.*"))?);
        }
        Ok(matchers)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn types(ids: &[&str]) -> Vec<ProfileType> {
        ids.iter().map(|id| ProfileType::parse(id).unwrap()).collect()
    }

    #[test]
    fn each_meaning_has_a_word_whose_usual_type_it_finds() {
        for meaning in MEANINGS.iter().filter(|meaning| !meaning.title.is_empty()) {
            assert!(all().any(|short| short.meanings.contains(meaning)), "{}", meaning.title);
        }
        for short in all() {
            let usual = types(&[short.usual]);
            assert_eq!(short.by_profiler(&usual.iter().cloned().collect()), [usual], "{}", short.word);
        }
    }

    #[test]
    fn the_collector_of_dotnet_is_a_further_part_of_its_cpu_time() {
        let parts = types(&["process_cpu:cpu:nanoseconds:cpu:nanoseconds", "gc:cpu:nanoseconds:cpu:nanoseconds"]);
        assert_eq!(parts[0].further_part().as_ref(), Some(&parts[1]));
        assert_eq!(find(CPU).unwrap().by_profiler(&parts.iter().cloned().collect()), [parts]);
    }

    #[test]
    fn locks_of_opentelemetry_are_found_with_any_period() {
        let is_found = |id| !find("mutex").unwrap().by_profiler(&types(&[id]).into_iter().collect()).is_empty();
        assert!(is_found("contentions:delay:nanoseconds:contentions:count"));
        assert!(is_found("lock_tracer:lock_tracer:ns:lock_tracer:ns"));
        assert!(is_found("events:contentions:count:events:count"));
        assert!(!is_found("block:delay:nanoseconds:contentions:count"));
    }

    #[test]
    fn a_deletion_takes_no_type_of_another_meaning() {
        for (word, id) in [
            ("cpu_samples", "process_cpu:cpu:nanoseconds:cpu:nanoseconds"),
            ("alloc_samples", "object_sampler:object_sampler:bytes:object_sampler:bytes"),
            ("malloc_objects", "malloc_tracer:malloc_tracer:bytes:malloc_tracer:bytes"),
            ("mutex_count", "lock_tracer:lock_tracer:ns:lock_tracer:ns"),
            ("block", "contentions:delay:nanoseconds:contentions:count"),
            ("block", "mutex:delay:nanoseconds:contentions:count"),
            ("alloc_in_new_tlab_bytes", "staging:alloc_in_new_tlab_bytes:bytes:space:bytes"),
        ] {
            assert!(!find(word).unwrap().matchers().unwrap()[0].matches_value(id), "{word}: {id}");
        }
    }
}
