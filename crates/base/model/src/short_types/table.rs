//! The short types, and the names under which profilers store them.

use std::collections::BTreeSet;

use crate::fault::Fault;
use crate::measure::{Gauge, Measure};
use crate::otel_type::go_spelling;
use crate::profile_type::ProfileType;

pub(super) const CPU: &str = "cpu";
/// The worst [`cpu_rank`].
const WALL_TIME_RANK: u8 = 3;

pub(super) struct ShortType {
    pub(super) word: &'static str,
    /// The type that the word means if nothing is stored.
    pub(super) usual: &'static str,
    /// For each profiler, the best first: the parts that it stores, as `name:sample_type`.
    pub(super) profilers: &'static [&'static [&'static str]],
}

const fn short(word: &'static str, usual: &'static str, profilers: &'static [&'static [&'static str]]) -> ShortType {
    ShortType { word, usual, profilers }
}

/// A JVM allocates small objects in thread-local buffers, and large ones outside of them.
const TLAB_BYTES: &[&str] = &["memory:alloc_in_new_tlab_bytes", "memory:alloc_outside_tlab_bytes"];
const TLAB_OBJECTS: &[&str] = &["memory:alloc_in_new_tlab_objects", "memory:alloc_outside_tlab_objects"];

const SHORT_TYPES: &[ShortType] = &[
    // Further types are CPU time by their `cpu_rank`.
    short(
        CPU,
        "process_cpu:cpu:nanoseconds:cpu:nanoseconds",
        &[&["process_cpu:cpu"], &["process_cpu:samples"], &["wall:cpu"], &["itimer:itimer"]],
    ),
    short("wall", "wall:wall:nanoseconds:wall:nanoseconds", &[&["wall:wall"]]),
    short("inuse_objects", "memory:inuse_objects:count:space:bytes", &[&["memory:inuse_objects"], &["memory:objects"]]),
    short("alloc_objects", "memory:alloc_objects:count:space:bytes", &[&["memory:alloc_objects"], TLAB_OBJECTS]),
    short("inuse_space", "memory:inuse_space:bytes:space:bytes", &[&["memory:inuse_space"], &["memory:space"]]),
    short(
        "alloc_space",
        "memory:alloc_space:bytes:space:bytes",
        &[&["memory:alloc_space"], TLAB_BYTES, &["memory:alloc_sample_bytes"], &["memory:alloc_size"]],
    ),
    short(
        "memory",
        "memory:inuse_space:bytes:space:bytes",
        &[
            &["memory:inuse_space"],
            &["memory:space"],
            &["memory:alloc_space"],
            TLAB_BYTES,
            &["memory:alloc_sample_bytes"],
            &["memory:alloc_size"],
        ],
    ),
    short(
        "goroutines",
        "goroutines:goroutine:count:goroutine:count",
        &[&["goroutines:goroutine"], &["goroutine:goroutine"], &["goroutine:goroutines"]],
    ),
    short(
        "mutex",
        "mutex:delay:nanoseconds:contentions:count",
        &[&["mutex:delay"], &["lock:lock_time"], &["mutex:contentions"], &["lock:lock_count"]],
    ),
    short("block", "block:delay:nanoseconds:contentions:count", &[&["block:delay"], &["block:contentions"]]),
];

/// The other type names of older servers.
const OLDER_TYPES: &[ShortType] = &[
    short("mutex_count", "mutex:contentions:count:contentions:count", &[&["mutex:contentions"]]),
    short("mutex_duration", "mutex:delay:nanoseconds:contentions:count", &[&["mutex:delay"]]),
    short("block_count", "block:contentions:count:contentions:count", &[&["block:contentions"]]),
    short("block_duration", "block:delay:nanoseconds:contentions:count", &[&["block:delay"]]),
    // Text with these names is stored as `block`, monitors of Java as `mutex`, and locks of .NET as `lock`.
    short(
        "lock_count",
        "block:contentions:count::",
        &[&["mutex:contentions"], &["block:contentions"], &["lock:lock_count"]],
    ),
    short("lock_duration", "block:delay:nanoseconds::", &[&["mutex:delay"], &["block:delay"], &["lock:lock_time"]]),
    short(
        "alloc_in_new_tlab_objects",
        "memory:alloc_in_new_tlab_objects:count:space:bytes",
        &[&["memory:alloc_in_new_tlab_objects"]],
    ),
    short(
        "alloc_in_new_tlab_bytes",
        "memory:alloc_in_new_tlab_bytes:bytes:space:bytes",
        &[&["memory:alloc_in_new_tlab_bytes"]],
    ),
    short(
        "alloc_outside_tlab_objects",
        "memory:alloc_outside_tlab_objects:count:space:bytes",
        &[&["memory:alloc_outside_tlab_objects"]],
    ),
    short(
        "alloc_outside_tlab_bytes",
        "memory:alloc_outside_tlab_bytes:bytes:space:bytes",
        &[&["memory:alloc_outside_tlab_bytes"]],
    ),
    short("live", "memory:live:count:objects:count", &[&["memory:live"]]),
    short("exceptions", "exceptions:samples:count::", &[&["exceptions:samples"], &["exception:exception"]]),
];

/// Other words for short types: the names of Go's profiles, and Java's timer.
const SYNONYMS: [(&str, &str); 4] =
    [("goroutine", "goroutines"), ("heap", "memory"), ("allocs", "alloc_space"), ("itimer", CPU)];

pub(super) fn find(word: &str) -> Result<&'static ShortType, Fault> {
    let word = SYNONYMS.iter().find(|(synonym, _)| *synonym == word).map_or(word, |(_, word)| word);
    SHORT_TYPES.iter().chain(OLDER_TYPES).find(|short| short.word == word).ok_or_else(|| {
        let words: Vec<_> = SHORT_TYPES.iter().map(|short| short.word).collect();
        Fault::invalid(format!(
            "query must contain a profile-type selection: {word:?} is neither a full type id nor one of {}",
            words.join(", ")
        ))
    })
}

/// Returns how well a type stands for the CPU time of a service. 0 is best.
pub fn cpu_rank(one: &ProfileType) -> Option<u8> {
    match (Gauge::of_type(one), one.name.as_str(), one.sample_type.as_str()) {
        (Gauge::Cores(_), "process_cpu", "cpu") => Some(0),
        (Gauge::Cores(_), ..) => Some(1),
        (Gauge::Rate(Measure::Count), "process_cpu", "samples") if one.period_type != "wall" => Some(2),
        (Gauge::Rate(Measure::Time(_)), _, "wall") => Some(WALL_TIME_RANK),
        _ => None,
    }
}

pub(super) fn is_wall_time(one: &ProfileType) -> bool {
    cpu_rank(one) == Some(WALL_TIME_RANK)
}

/// The position of a stored type among those of a short type. The smallest is best.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    profiler: Profiler,
    part: usize,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Profiler {
    cpu_rank: u8,
    row: usize,
    is_unusual: bool,
    lacks_period: bool,
    /// The rest of the id, which the parts of one profiler share. A type that the table lacks has all of its id here.
    rest: [String; 2],
}

impl ShortType {
    /// Groups the stored types that this word means by their profiler, the best first.
    pub(super) fn by_profiler(&self, stored: &BTreeSet<ProfileType>) -> Vec<Vec<ProfileType>> {
        let mut meant: Vec<_> = stored.iter().filter_map(|one| Some((self.position(one)?, one))).collect();
        meant.sort();
        let profilers = meant.chunk_by(|a, b| a.0.profiler == b.0.profiler);
        profilers.map(|parts| parts.iter().map(|(_, one)| (*one).clone()).collect()).collect()
    }

    fn position(&self, one: &ProfileType) -> Option<Position> {
        let synonym_of = go_spelling(one);
        let spelling = synonym_of.map_or_else(|| format!("{}:{}", one.name, one.sample_type), str::to_owned);
        let mut rows = self.profilers.iter().enumerate();
        let listed = rows.find_map(|(row, parts)| Some((row, parts.iter().position(|part| *part == spelling)?)));
        let rank = cpu_rank(one).filter(|_| self.word == CPU);
        if listed.is_none() && rank.is_none() {
            return None;
        }
        let (row, part) = listed.unwrap_or((usize::MAX, 0));
        let units = format!("{}:{}:{}", one.sample_unit, one.period_type, one.period_unit);
        let mut profiler = Profiler {
            cpu_rank: rank.unwrap_or(WALL_TIME_RANK - 1),
            row,
            is_unusual: one.to_string() != self.usual,
            lacks_period: one.period_type.is_empty(),
            rest: [if listed.is_some() { String::new() } else { spelling }, units],
        };
        if synonym_of.is_some() {
            // The versions of a sender differ in these names, so all of them are one profiler.
            profiler.lacks_period = true;
            profiler.rest = Default::default();
        }
        Some(Position { profiler, part })
    }
}
