//! All that known profilers measure, and their names for it. `cargo xtask references` copies this table to the web UI.
//!
//! Summaries are written differently for CPU time and for gauges. A type that becomes one of these, or ceases to be one,
//! needs a new version of summaries.

use super::{Dimension, FirstPart, Meaning, Spelling};
use crate::profile_type::QuantityKind;

/// The most useful is first. A type has the first meaning that matches.
pub const MEANINGS: &[&Meaning] = &[
    &CPU_TIME,
    &CPU_SAMPLES,
    &WALL_TIME,
    &WALL_SAMPLES,
    &OFF_CPU_TIME,
    &BYTES_IN_USE,
    &ALLOCATED_BYTES,
    &ALLOCATED_OBJECTS,
    &OBJECTS_IN_USE,
    &ALLOCATION_SAMPLES,
    &NATIVE_BYTES,
    &NATIVE_OBJECTS,
    &LIVE_OBJECTS,
    &MUTEX_TIME,
    &MUTEX_COUNT,
    &BLOCK_TIME,
    &BLOCK_COUNT,
    &DELAY,
    &DELAY_COUNT,
    &GOROUTINES,
    &LEAKED_GOROUTINES,
    &EXCEPTIONS,
    &OTHER_GAUGE,
    &REQUESTS,
];

/// Profilers also send off-CPU time and wall-clock samples under the names of CPU time.
const NOT_ON_CPU: &str = "[^:]*off[_-]?cpu[^:]*|[^:]*:samples:count:wall(clock)?";

const RATE: Meaning = Meaning {
    title: "",
    kind: QuantityKind::Rate,
    group: "Other",
    description: "",
    dimension: None,
    spellings: &[],
    except: None,
    ignores_case: false,
};
const GAUGE: Meaning = Meaning { kind: QuantityKind::Level, ..RATE };

const fn plain(pattern: &'static str) -> Spelling {
    Spelling { pattern, detail: "", further_part_of: None, has_synonyms: false }
}

const fn variant(pattern: &'static str, detail: &'static str) -> Spelling {
    Spelling { detail, ..plain(pattern) }
}

const fn further_part(pattern: &'static str, detail: &'static str, own: &'static str, first: &'static str) -> Spelling {
    Spelling { further_part_of: Some(FirstPart { own, first }), ..variant(pattern, detail) }
}

const fn synonyms(pattern: &'static str) -> Spelling {
    Spelling { has_synonyms: true, ..plain(pattern) }
}

/// It has no synonyms: one sender may export it as counts and as nanoseconds, which must not add up. The SDK for .NET
/// sends the threads of the garbage collector as a profile of their own.
pub const CPU_TIME: Meaning = Meaning {
    title: "CPU time",
    group: "CPU",
    description: "Time spent running on a processor",
    dimension: Some(Dimension::Time),
    spellings: &[
        plain("process_cpu:cpu"),
        further_part("gc:cpu", "garbage collector", "gc:", "process_cpu:"),
        variant("wall:cpu", "wall profile"),
        plain("[^:]*:(cpu([_-]?(time|clock))?|task[_-]?clock|itimer)|process[_-]?cpu:samples"),
    ],
    except: Some(NOT_ON_CPU),
    ignores_case: true,
    ..RATE
};

pub const CPU_SAMPLES: Meaning = Meaning {
    title: "CPU samples",
    group: "CPU",
    description: "How often the profiler found the code running",
    dimension: Some(Dimension::Count),
    spellings: &[plain("process_cpu:(samples|cpu)|itimer:itimer|[^:]*:samples:count:cpu"), plain("[^:]*:cpu_samples")],
    except: Some(NOT_ON_CPU),
    ..RATE
};

pub const WALL_TIME: Meaning = Meaning {
    title: "Wall-clock time",
    group: "CPU",
    description: "Time that passed, running or waiting",
    dimension: Some(Dimension::Time),
    spellings: &[plain("wall:wall"), plain("[^:]*:wall([_-]?(time|clock))?|[^:]*:time:[^:]*:wall(clock)?")],
    ..RATE
};

pub const WALL_SAMPLES: Meaning = Meaning {
    title: "Wall-clock samples",
    group: "CPU",
    description: "How often the profiler found the code running or waiting",
    dimension: Some(Dimension::Count),
    spellings: &[plain("[^:]*:samples?:count:wall(clock)?"), plain("[^:]*:wall_samples")],
    ..RATE
};

pub const OFF_CPU_TIME: Meaning = Meaning {
    title: "Off-CPU time",
    group: "CPU",
    description: "Time spent waiting instead of running",
    dimension: Some(Dimension::Time),
    spellings: &[synonyms("[^:]*:off_cpu|(off_cpu|events):events:nanoseconds"), plain("off_?cpu:(cpu|offcpu)")],
    ..RATE
};

pub const BYTES_IN_USE: Meaning = Meaning {
    title: "Live heap",
    group: "Memory",
    description: "Memory allocated and not yet freed",
    dimension: Some(Dimension::Bytes),
    spellings: &[
        plain("[^:]*:inuse_space"),
        variant("memory:space|[^:]*:space:bytes", "space"),
        plain("[^:]*:heap_(space|live_size)"),
    ],
    ..GAUGE
};

/// A JVM allocates small objects in thread-local buffers, and large ones outside of them.
pub const ALLOCATED_BYTES: Meaning = Meaning {
    title: "Allocated bytes",
    group: "Memory",
    description: "Memory allocated, freed or not",
    dimension: Some(Dimension::Bytes),
    spellings: &[
        synonyms("[^:]*:(alloc_space|allocated_space|object_sampler:bytes)"),
        variant("[^:]*:alloc_in_new_tlab_bytes", "TLAB"),
        further_part("[^:]*:alloc_outside_tlab_bytes", "outside TLAB", "outside_tlab", "in_new_tlab"),
        variant("[^:]*:alloc_sample_bytes", "sampled"),
        plain("[^:]*:alloc_size"),
    ],
    ..RATE
};

pub const ALLOCATED_OBJECTS: Meaning = Meaning {
    title: "Allocations",
    group: "Memory",
    description: "Objects allocated, freed or not",
    dimension: Some(Dimension::Count),
    spellings: &[
        synonyms("[^:]*:(alloc_objects|allocated_objects|allocations)"),
        variant("[^:]*:alloc_in_new_tlab_objects", "TLAB"),
        further_part("[^:]*:alloc_outside_tlab_objects", "outside TLAB", "outside_tlab", "in_new_tlab"),
    ],
    ..RATE
};

pub const OBJECTS_IN_USE: Meaning = Meaning {
    title: "Objects in use",
    group: "Memory",
    description: "Objects allocated and not yet freed",
    dimension: Some(Dimension::Count),
    spellings: &[
        plain("[^:]*:inuse_objects"),
        variant("memory:objects|[^:]*:objects:count:space", "objects"),
        plain("[^:]*:heap_live_samples"),
    ],
    ..GAUGE
};

pub const ALLOCATION_SAMPLES: Meaning = Meaning {
    title: "Allocation samples",
    group: "Memory",
    description: "Counts the samples of the profiler. Only .NET 10 scales them up to objects",
    dimension: Some(Dimension::Count),
    spellings: &[plain("[^:]*:(alloc_sample_objects|alloc_samples|object_sampler:count)")],
    ..RATE
};

pub const NATIVE_BYTES: Meaning = Meaning {
    title: "Native allocated bytes",
    group: "Memory",
    description: "Memory allocated with malloc",
    dimension: Some(Dimension::Bytes),
    spellings: &[plain("[^:]*:(malloc_bytes|malloc_tracer:bytes)")],
    ..RATE
};

pub const NATIVE_OBJECTS: Meaning = Meaning {
    title: "Native allocations",
    group: "Memory",
    description: "Calls of malloc",
    dimension: Some(Dimension::Count),
    spellings: &[plain("[^:]*:(malloc_objects|malloc_tracer:count)")],
    ..RATE
};

pub const LIVE_OBJECTS: Meaning = Meaning {
    title: "Live objects",
    group: "Memory",
    description: "Objects that survived garbage collection",
    dimension: Some(Dimension::Count),
    spellings: &[plain("memory:live")],
    ..GAUGE
};

pub const MUTEX_TIME: Meaning = Meaning {
    title: "Mutex delay",
    group: "Contention",
    description: "Time spent waiting for mutexes",
    dimension: Some(Dimension::Time),
    spellings: &[
        plain("mutex:delay"),
        plain("[^:]*:(lock_time|lock_acquire_wait|(native_)?lock_tracer:n(anosecond)?s)"),
    ],
    ..RATE
};

pub const MUTEX_COUNT: Meaning = Meaning {
    title: "Mutex contentions",
    group: "Contention",
    description: "How often a mutex was waited for",
    dimension: Some(Dimension::Count),
    spellings: &[plain("mutex:contentions"), plain("[^:]*:(lock_count|(native_)?lock_tracer:count)")],
    ..RATE
};

pub const BLOCK_TIME: Meaning = Meaning {
    title: "Block delay",
    group: "Contention",
    description: "Time spent blocked on synchronisation",
    dimension: Some(Dimension::Time),
    spellings: &[plain("block:delay")],
    ..RATE
};

pub const BLOCK_COUNT: Meaning = Meaning {
    title: "Block events",
    group: "Contention",
    description: "How often code blocked on synchronisation",
    dimension: Some(Dimension::Count),
    spellings: &[plain("block:contentions")],
    ..RATE
};

/// Go's mutex and block profiles differ only in their names, which OTLP lacks.
pub const DELAY: Meaning = Meaning {
    title: "Mutex or block delay",
    group: "Contention",
    description: "Time spent waiting. The sender has not said for what",
    dimension: Some(Dimension::Time),
    spellings: &[plain("[^:]*:delay")],
    ..RATE
};

pub const DELAY_COUNT: Meaning = Meaning {
    title: "Mutex or block events",
    group: "Contention",
    description: "How often code waited. The sender has not said for what",
    dimension: Some(Dimension::Count),
    spellings: &[plain("[^:]*:contentions")],
    ..RATE
};

pub const GOROUTINES: Meaning = Meaning {
    title: "Goroutines",
    group: "Concurrency",
    description: "Goroutines that exist",
    dimension: Some(Dimension::Count),
    spellings: &[plain("goroutines:goroutine"), plain("goroutines?:goroutines?")],
    ..GAUGE
};

pub const LEAKED_GOROUTINES: Meaning = Meaning {
    title: "Leaked goroutines",
    group: "Concurrency",
    description: "Goroutines that can never go on",
    dimension: Some(Dimension::Count),
    spellings: &[plain("[^:]*:goroutine_?leak")],
    ..GAUGE
};

pub const EXCEPTIONS: Meaning = Meaning {
    title: "Exceptions",
    group: "Errors",
    description: "Exceptions thrown",
    dimension: Some(Dimension::Count),
    spellings: &[plain("exceptions:samples"), plain("[^:]*:exception(_samples)?")],
    ..RATE
};

const OTHER_GAUGE: Meaning = Meaning {
    spellings: &[
        plain("[^:]*:(live|space|objects|threads?|threadcreate)"),
        plain("[^:]*:(inuse_|goroutine|live_|heap_live_)[^:]*"),
    ],
    ..GAUGE
};

/// Counts of requests are no profiles of a process. They are evidence for a comparison of other types.
pub const REQUESTS: Meaning = Meaning {
    title: "Requests",
    group: "Traffic",
    description: "Requests that were served",
    dimension: Some(Dimension::Count),
    spellings: &[plain("requests:requests")],
    ..RATE
};
