//! All facts about senders: the SDKs, agents and scrapers that send profiles. Other code asks these tables, and tests no
//! label of a sender itself. Only the decoder of a format knows more about that format.
//!
//! | table | a row is recognised by | it tells |
//! |---|---|---|
//! | [`SENDERS`] | any labels | how profiles relate to time, which figures are inexact, and how the runtime behaves |
//! | [`FAMILIES`] | the scope, such as `com.datadoghq/go` | what all profilers of one maker have in common |
//! | [`SPY_NAMES`] | the label `pyroscope_spy` | how an upload is prepared for storage |
//!
//! The labels are stored, so the first two tables also apply to profiles that are already stored.

mod reference;
mod warm_up;

use crate::labels::{LabelLookup, names};
use crate::marks::{Mark, Marks};
use crate::meaning::table::{BYTES_IN_USE, CPU_TIME, LIVE_OBJECTS, OBJECTS_IN_USE, OFF_CPU_TIME};
use crate::meaning::{Entry, Meaning};
use crate::profile_type::QuantityKind;
use crate::profilers::ProfilerKind;
use crate::time_text::parse_duration;

pub use reference::reference;
pub use warm_up::WarmUp;

/// The label with which a sender says for how long each of its profiles stands.
pub const INTERVAL_LABEL: &str = "profile_interval";
/// The server gives this label the value [`START`] if an upload shows that its time is not the end, as the table expects.
pub const TIME_LABEL: &str = "__profile_time__";
pub const START: &str = "start";
/// The server sets this label if it has guessed the duration of an upload, its sample rate or its clock, or if the file shows
/// that it is inexact. Commas separate the words of [`ASSUMPTIONS`].
pub const ASSUMED_LABEL: &str = "__assumed__";
pub const ASSUMED_DURATION: &str = "duration";
pub const ASSUMED_RATE: &str = "rate";
pub const ASSUMED_CLOCK: &str = "clock";
const ASSUMPTIONS: [(&str, Mark); 8] = [
    (ASSUMED_DURATION, Mark::GUESSED_DURATION),
    (ASSUMED_RATE, Mark::ASSUMED_RATE),
    (ASSUMED_CLOCK, Mark::ASSUMED_CLOCK),
    (Mark::V8_CLOCK.id, Mark::V8_CLOCK),
    (Mark::JDK_SAMPLER.id, Mark::JDK_SAMPLER),
    (Mark::CUT_STACKS.id, Mark::CUT_STACKS),
    (Mark::REDUCED_PROFILES.id, Mark::REDUCED_PROFILES),
    (Mark::SINCE_START.id, Mark::SINCE_START),
];

/// A profile stands for at most an hour, with some delay, because a query looks only that far before its range.
pub const LONGEST_PROFILE_NANOS: i64 = 3_720_000_000_000;
/// A longer duration is a mistake of the sender, such as a missing start time, and counts as none.
pub const MAX_DURATION_NANOS: i64 = 86_400_000_000_000;

/// The labels that [`MarkFinder`] depends on.
pub const MARK_LABELS: [&str; 7] =
    [ASSUMED_LABEL, SCOPE, SANITISED_SCOPE, names::SPY, names::OTEL, names::PERIOD_TYPE, names::PROFILE_TYPE];

/// The longest usual duration of a profile, in milliseconds. A short range can lie within a profile whose time is this much
/// before or after it.
pub const USUAL_DURATION_MS: i64 = 300_000;

/// The event that a profile of perf or async-profiler counts, such as `cycles`.
pub const PERF_EVENT: &str = "perf_event";

/// The name of a Java thread without its numbers.
pub const THREAD_POOL_LABEL: &str = "thread_pool";
/// The id that the operating system has for the thread of a Java sample. Only the recorder asks for it.
pub const THREAD_ID_LABEL: &str = "thread_id";

/// Labels that divide the samples of one process by thread or core.
pub const THREAD_LABELS: [&str; 10] = [
    THREAD_POOL_LABEL,
    "thread.name",
    "thread_name",
    "thread.id",
    "thread_id",
    "thread name",
    "thread id",
    "cpu.logical_number",
    "cpu_logical_number",
    // Versions up to 0.3 stored each thread of a speedscope file as a profile with this label.
    "profile_name",
];

/// The [`THREAD_LABELS`] with numbers. Each thread can run on each core, so they have the most series.
pub const THREAD_ID_LABELS: [&str; 5] =
    ["thread.id", "thread_id", "thread id", "cpu.logical_number", "cpu_logical_number"];

/// The usual labels that name a process, the most specific first.
pub const PROCESS_LABELS: [&str; 10] = [
    "pod",
    "k8s.pod.name",
    "k8s_pod_name",
    "service.instance.id",
    "service_instance_id",
    "instance",
    names::SESSION_ID,
    "hostname",
    "host.name",
    "host",
];

/// The label that names the profiler.
pub const SCOPE: &str = "otel.scope.name";
/// Pyroscope's SDKs send this scope, followed by their language.
pub const SDK_SCOPE_PREFIX: &str = "com.grafana.pyroscope/";
/// The server gives the profiles of Datadog's profilers this scope, followed by their language.
pub const DATADOG_SCOPE_PREFIX: &str = "com.datadoghq/";
/// The value of [`names::SPY`] for their uploads.
pub const DATADOG_SPY: &str = "datadog";
/// The values of [`names::SPY`] that our own programs send too.
pub const GO_SPY: &str = "gospy";
pub const JAVA_SPY: &str = "javaspy";
pub const PYTHON_SPY: &str = "pyspy";
/// The label of the profiles whose CPU time `flamectl record` has measured itself.
pub const RECORDER_LABEL: (&str, &str) = (SCOPE, "flamectl/record");
/// [`SCOPE`] for tenants whose label names are sanitised.
pub const SANITISED_SCOPE: &str = "otel_scope_name";
const ALLOY_SCRAPE: &str = "com.grafana.alloy/pyroscope.scrape";
const ALLOY_EBPF: &str = "com.grafana.alloy/pyroscope.ebpf";
/// In a condition: any value.
const ANY: &str = "*";

/// The relation of the profiles of one series to time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timing {
    /// The profiler rests between two profiles with a duration.
    pub pauses: bool,
    /// It does so only with a setting, which no label shows.
    pub may_pause: bool,
    /// The time for which each profile stands, if the sender says so.
    pub interval_nanos: Option<i64>,
    /// An idle process sends nothing, so a gap is no sign of missing data.
    pub is_silent_when_idle: bool,
    time: Time,
}

/// The moment that the time of a profile names.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Time {
    Start,
    End,
    /// The start of a profile with a duration, and the end of one without, such as a difference between two snapshots.
    EndWithoutDuration,
}

/// A row of [`SENDERS`].
pub struct Sender {
    pub name: &'static str,
    /// Each inner list has conditions that must all hold. An empty value means that the label is absent.
    labels: &'static [&'static [(&'static str, &'static str)]],
    timing: Timing,
    /// Each mark applies to the profile types with one meaning.
    pub marks: &'static [(&'static Meaning, Mark)],
    /// The meaning of its types, for the manual.
    pub types: &'static str,
    /// That of its runtime.
    pub warm_up: WarmUp,
    /// Its live heap has the dead objects of the old generation, until that is collected.
    pub keeps_garbage: bool,
    /// The CPU time of its garbage collector is in a [further part](crate::ProfileType::further_part).
    has_gc_profile: bool,
}

const CONTINUOUS: Timing =
    Timing { pauses: false, may_pause: false, interval_nanos: None, is_silent_when_idle: false, time: Time::Start };
const SILENT_WHEN_IDLE: Timing = Timing { is_silent_when_idle: true, ..CONTINUOUS };

const PYTHON_MARKS: &[(&Meaning, Mark)] =
    &[(&CPU_TIME, Mark::PYTHON_CPU), (&BYTES_IN_USE, Mark::SAMPLED_HEAP), (&OBJECTS_IN_USE, Mark::SAMPLED_HEAP)];
const JAVA_MARKS: &[(&Meaning, Mark)] =
    &[(&LIVE_OBJECTS, Mark::NEW_LIVE_OBJECTS), (&BYTES_IN_USE, Mark::NEW_LIVE_OBJECTS)];

/// The first sender that matches applies.
pub const SENDERS: &[Sender] = &[
    Sender {
        name: "Go SDK: goroutines",
        labels: &[
            &[(SCOPE, "com.grafana.pyroscope/go"), (names::PERIOD_TYPE, "goroutine")],
            &[(names::SPY, GO_SPY), (SCOPE, ""), ("instance", ""), (names::PERIOD_TYPE, "goroutine")],
        ],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[],
        types: "The profile has the name `goroutines`, and from version 1.5 on `goroutine`.",
        ..OTHERS
    },
    Sender {
        name: "Go SDK: CPU",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/go")]],
        timing: CONTINUOUS,
        marks: &[],
        types: "`cpu` is CPU time. `samples` counts the same.",
        ..OTHERS
    },
    Sender {
        name: "Go SDK: memory, mutex, block",
        labels: &[
            &[(SCOPE, "com.grafana.pyroscope/godeltaprof")],
            &[(names::SPY, GO_SPY), (SCOPE, ""), ("instance", ""), (names::PERIOD_TYPE, "space")],
        ],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[],
        types: "Go scales sampled allocations up. The live heap is that of the last garbage collection.",
        ..OTHERS
    },
    Sender {
        name: "Node.js SDK: wall",
        labels: &[&[(names::SPY, "nodespy"), (names::PERIOD_TYPE, "wall")]],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[(&CPU_TIME, Mark::OTHER_THREADS)],
        types: "`wall:cpu` is the CPU time of the whole process, and needs `collectCpuTime`. `wall:wall` lacks idle time.",
        ..OTHERS
    },
    Sender {
        name: "Node.js SDK: heap",
        labels: &[&[(names::SPY, "nodespy")]],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[(&BYTES_IN_USE, Mark::SAMPLED_HEAP), (&OBJECTS_IN_USE, Mark::SAMPLED_HEAP)],
        types: "Buffers are one frame without stacks, `(external)`.",
        ..OTHERS
    },
    Sender {
        name: "Python SDK",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/python")]],
        timing: SILENT_WHEN_IDLE,
        marks: PYTHON_MARKS,
        types: "`cpu` is the time of threads that hold the GIL, or with `gil_only=False` of all running threads, also while \
                they wait for a core. With `oncpu=False` it is wall time under the same name, so sleeping threads cost cores.",
        ..OTHERS
    },
    Sender {
        name: "Rust and Ruby SDKs",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/rust")], &[(SCOPE, "com.grafana.pyroscope/ruby")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is CPU time.",
        ..OTHERS
    },
    Sender {
        name: ".NET SDK",
        labels: &[
            &[(SCOPE, "com.grafana.pyroscope/dotnet")],
            &[("spy_name", "dotnetspy")],
            &[(names::SPY, "dotnetspy")],
        ],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`process_cpu:cpu` lacks the threads of the garbage collector, which are in `gc:cpu`. The short type `cpu` and \
                the search for regressions add both. On .NET 10, `alloc_samples` is scaled up to objects.",
        warm_up: WarmUp::Slow,
        has_gc_profile: true,
        ..OTHERS
    },
    Sender {
        name: "Datadog: Go",
        labels: &[&[(SCOPE, "com.datadoghq/go")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "The types of the Go SDK, without `samples`. It does not upload the last part of a minute when the program exits.",
        ..OTHERS
    },
    Sender {
        name: "Datadog: Java",
        labels: &[&[(SCOPE, "com.datadoghq/java")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is CPU time. `wall` has only the threads within a span. `inuse_space` is the heap that has survived a \
                garbage collection, and includes dead objects until the next one finds them.",
        keeps_garbage: true,
        warm_up: WarmUp::Slow,
        ..OTHERS
    },
    Sender {
        name: "Datadog: Node.js",
        labels: &[&[(SCOPE, "com.datadoghq/node")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[
            (&CPU_TIME, Mark::SHIFTED_CPU),
            (&BYTES_IN_USE, Mark::SAMPLED_HEAP),
            (&OBJECTS_IN_USE, Mark::SAMPLED_HEAP),
        ],
        types: "`cpu` includes the threads of the runtime. `wall` lacks idle time. Buffers are one frame without stacks, \
                `(external)`.",
        ..OTHERS
    },
    Sender {
        name: "Datadog: Python",
        labels: &[&[(SCOPE, "com.datadoghq/python")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[
            (&CPU_TIME, Mark::SHIFTED_CPU),
            (&CPU_TIME, Mark::ROUGH_ENDPOINTS),
            (&BYTES_IN_USE, Mark::SAMPLED_HEAP),
            (&OBJECTS_IN_USE, Mark::SAMPLED_HEAP),
        ],
        types: "`cpu` is CPU time. `wall` includes idle threads.",
        ..OTHERS
    },
    Sender {
        name: "flamectl record: wall",
        labels: &[&[RECORDER_LABEL, (names::PERIOD_TYPE, "wall")]],
        timing: CONTINUOUS,
        marks: &[],
        types: "`wall` is the time of each thread, running or waiting. Idle threads count, too.",
        ..OTHERS
    },
    Sender {
        name: "flamectl record: Python",
        labels: &[&[RECORDER_LABEL, (names::SPY, PYTHON_SPY)]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is the CPU time that the kernel has counted.",
        ..OTHERS
    },
    Sender {
        name: "py-spy",
        labels: &[&[(names::SPY, PYTHON_SPY)]],
        timing: SILENT_WHEN_IDLE,
        marks: PYTHON_MARKS,
        types: "`cpu` is the time of threads that look active, also while they wait for a core. Without `--nonblocking`, \
                py-spy stops the program for each sample. With `--idle` it is wall time under the same name.",
        ..OTHERS
    },
    Sender {
        name: "Java agent",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/java")]],
        timing: Timing { may_pause: true, ..CONTINUOUS },
        marks: JAVA_MARKS,
        types: "Those of the next row. It pauses with `PYROSCOPE_SAMPLING_DURATION`.",
        warm_up: WarmUp::Slow,
        ..OTHERS
    },
    Sender {
        name: "Other Java profilers",
        labels: &[&[(names::SPY, JAVA_SPY)], &[(SCOPE, "com.grafana.alloy/pyroscope.java")]],
        timing: CONTINUOUS,
        marks: JAVA_MARKS,
        types: "`cpu` is CPU time. Allocations inside and outside of thread-local buffers add up. \
                `alloc_sample_objects` counts samples, not objects.",
        warm_up: WarmUp::Slow,
        ..OTHERS
    },
    Sender {
        name: "OpenTelemetry and its eBPF profiler",
        labels: &[&[(names::OTEL, ANY)]],
        timing: SILENT_WHEN_IDLE,
        marks: &[(&OFF_CPU_TIME, Mark::SAMPLED_WAITS)],
        types: "`cpu` is CPU time, including the kernel's. At 20 Hz, one sample is 50 ms.",
        ..OTHERS
    },
    Sender {
        name: "Alloy's eBPF profiler",
        labels: &[&[(SCOPE, ALLOY_EBPF)]],
        timing: Timing { time: Time::EndWithoutDuration, ..SILENT_WHEN_IDLE },
        marks: &[(&OFF_CPU_TIME, Mark::SAMPLED_WAITS)],
        types: "Those of the previous row. Its profiles have no duration, and last from one report to the next.",
        ..OTHERS
    },
    Sender {
        name: "Alloy's scrapes: memory, mutex, block",
        labels: &[
            &[(SCOPE, ALLOY_SCRAPE), (names::PERIOD_TYPE, "space")],
            &[(SCOPE, ALLOY_SCRAPE), (names::PERIOD_TYPE, "contentions")],
        ],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[],
        types: "Those of the next row.",
        ..OTHERS
    },
    Sender {
        name: "Other scrapes: memory, mutex, block",
        labels: &[
            &[("job", ANY), ("instance", ANY), (names::SPY, ""), (SCOPE, ""), (names::PERIOD_TYPE, "space")],
            &[("job", ANY), ("instance", ANY), (names::SPY, ""), (SCOPE, ""), (names::PERIOD_TYPE, "contentions")],
        ],
        timing: Timing { time: Time::EndWithoutDuration, ..CONTINUOUS },
        marks: &[],
        types: "The types of the Go SDK. Differences of counters miss nothing. Allocations appear at the next garbage \
                collection, so the scrapes before it have none.",
        ..OTHERS
    },
    Sender {
        name: "Scrapes of Alloy or Grafana Agent",
        labels: &[&[(SCOPE, ALLOY_SCRAPE)], &[("job", ANY), ("instance", ANY), (names::SPY, ""), (SCOPE, "")]],
        timing: Timing { pauses: true, time: Time::EndWithoutDuration, ..CONTINUOUS },
        marks: &[],
        types: "`cpu` is the CPU time in a part of each interval, 14 s by default.",
        ..OTHERS
    },
];

const OTHERS: Sender = Sender {
    name: "all others",
    labels: &[],
    timing: CONTINUOUS,
    marks: &[],
    types: "",
    warm_up: WarmUp::Quick,
    keeps_garbage: false,
    has_gc_profile: false,
};

/// A row of [`FAMILIES`].
pub struct Family {
    pub kind: ProfilerKind,
    condition: Condition,
    /// It sees processes that were not set up for it, and so usually also those of another profiler.
    pub(crate) is_external: bool,
    /// The label `instance` has another value after each restart of a process.
    instance_is_process: bool,
    /// It sends counts of requests with its profiles, so a time with profiles and without counts had no requests.
    pub counts_requests: bool,
}

enum Condition {
    Scope(&'static str),
    ScopePrefix(&'static str),
    HasLabel(&'static str),
    Always,
}

/// The first family that matches applies.
pub const FAMILIES: &[Family] = &[
    Family {
        kind: ProfilerKind::AlloyEbpf,
        condition: Condition::Scope(ALLOY_EBPF),
        is_external: true,
        ..OTHER_FAMILY
    },
    Family {
        kind: ProfilerKind::Recorder,
        condition: Condition::Scope(RECORDER_LABEL.1),
        is_external: true,
        ..OTHER_FAMILY
    },
    Family { kind: ProfilerKind::Sdk, condition: Condition::ScopePrefix(SDK_SCOPE_PREFIX), ..OTHER_FAMILY },
    Family { kind: ProfilerKind::Alloy, condition: Condition::ScopePrefix("com.grafana.alloy/"), ..OTHER_FAMILY },
    Family {
        kind: ProfilerKind::Datadog,
        condition: Condition::ScopePrefix(DATADOG_SCOPE_PREFIX),
        instance_is_process: true,
        counts_requests: true,
        ..OTHER_FAMILY
    },
    Family {
        kind: ProfilerKind::OpenTelemetry,
        condition: Condition::HasLabel(names::OTEL),
        is_external: true,
        ..OTHER_FAMILY
    },
];

const OTHER_FAMILY: Family = Family {
    kind: ProfilerKind::Other,
    condition: Condition::Always,
    is_external: false,
    instance_is_process: false,
    counts_requests: false,
};

/// A row of [`SPY_NAMES`].
pub struct SpyName {
    /// The value of the label [`names::SPY`], and of the parameter `spyName` of `/ingest`.
    name: &'static str,
    /// Whether it profiles Go. `None` if the name does not tell.
    pub is_go: Option<bool>,
    /// The repairs of its pprof files.
    pub repairs: Spy,
    /// It copies all tags of a host or a container into labels, so it can exceed the limit of labels without a user's doing.
    pub copies_labels: bool,
}

pub const SPY_NAMES: &[SpyName] = &[
    SpyName { name: GO_SPY, is_go: Some(true), ..OTHER_SPY },
    SpyName { name: JAVA_SPY, ..NOT_GO },
    SpyName { name: "grafana-agent.java", ..NOT_GO },
    SpyName { name: "nodespy", ..NOT_GO },
    SpyName { name: "phpspy", ..NOT_GO },
    SpyName { name: "pyroscope-rs", ..NOT_GO },
    SpyName { name: "dotnetspy", repairs: Spy::Dotnet, ..NOT_GO },
    SpyName { name: PYTHON_SPY, repairs: Spy::Pyspy, ..NOT_GO },
    SpyName { name: "rbspy", repairs: Spy::Rbspy, ..NOT_GO },
    SpyName { name: "scripting", repairs: Spy::Scripting, ..OTHER_SPY },
    SpyName { name: DATADOG_SPY, copies_labels: true, ..OTHER_SPY },
];

const OTHER_SPY: SpyName = SpyName { name: "", is_go: None, repairs: Spy::Other, copies_labels: false };
const NOT_GO: SpyName = SpyName { is_go: Some(false), ..OTHER_SPY };

/// The client type, which selects the repairs of a pprof file. The WAL stores its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[repr(u8)]
pub enum Spy {
    #[default]
    Other = 0,
    Pyspy = 1,
    Rbspy = 2,
    /// Other interpreters whose function names are only unique together with the file name.
    Scripting = 3,
    Dotnet = 4,
}

impl Spy {
    /// Returns the client type with this number, which processes send to each other.
    pub fn from_number(number: u32) -> Option<Spy> {
        let all = [Spy::Other, Spy::Pyspy, Spy::Rbspy, Spy::Scripting, Spy::Dotnet];
        all.into_iter().find(|spy| *spy as u32 == number)
    }
}

pub fn spy_named(name: &str) -> &'static SpyName {
    SPY_NAMES.iter().find(|spy| spy.name == name).unwrap_or(&OTHER_SPY)
}

pub fn family_of(labels: &impl LabelLookup) -> &'static Family {
    let scope = scope_of(labels);
    let matches = |family: &&Family| match family.condition {
        Condition::Scope(wanted) => scope == wanted,
        Condition::ScopePrefix(prefix) => scope.starts_with(prefix),
        Condition::HasLabel(name) => labels.get(name).is_some_and(|value| !value.is_empty()),
        Condition::Always => true,
    };
    FAMILIES.iter().find(matches).unwrap_or(&OTHER_FAMILY)
}

fn scope_of(labels: &impl LabelLookup) -> &str {
    labels.get(SCOPE).or_else(|| labels.get(SANITISED_SCOPE)).unwrap_or_default()
}

pub fn sender_of(labels: &impl LabelLookup) -> &'static Sender {
    // Nearly all conditions are about these two.
    let scope = scope_of(labels);
    let spy = labels.get(names::SPY).unwrap_or_default();
    let value = |name: &str| match name {
        SCOPE => scope,
        names::SPY => spy,
        _ => labels.get(name).unwrap_or_default(),
    };
    let holds = |(name, wanted): &(&str, &str)| match *wanted {
        ANY => !value(name).is_empty(),
        wanted => value(name) == wanted,
    };
    let matches = |sender: &&Sender| sender.labels.iter().any(|conditions| conditions.iter().all(holds));
    SENDERS.iter().find(matches).unwrap_or(&OTHERS)
}

/// Returns whether the sender of a series has the CPU time of its garbage collector in a
/// [further part](crate::ProfileType::further_part).
pub fn has_gc_profile(labels: &impl LabelLookup) -> bool {
    sender_of(labels).has_gc_profile
}

/// Returns the id of the process of a series, if its sender has another one after each restart.
pub fn process_id(labels: &impl LabelLookup) -> Option<&str> {
    if family_of(labels).instance_is_process { labels.get("instance") } else { None }
}

/// Returns whether a service with the profile types of these ids is written in Go, however its profiles have arrived.
pub fn has_types_of_go(ids: &[&str]) -> bool {
    // By default, the SDK sends only these beside its CPU time and heap. Datadog's profiler for Java has the first one too.
    const DEFAULT_TYPES: [&str; 2] =
        ["memory:alloc_objects:count:space:bytes", "process_cpu:samples:count:cpu:nanoseconds"];
    // Other profilers lack these, or give them another period.
    let is_only_of_go = |id: &&str| match id.split_once(':') {
        Some(("goroutine" | "goroutines", _)) => true,
        Some(("mutex" | "block", rest)) => rest.ends_with(":contentions:count"),
        _ => false,
    };
    ids.iter().any(is_only_of_go) || DEFAULT_TYPES.iter().all(|id| ids.contains(id))
}

/// Finds the marks of series. It keeps the meaning of the last type, because finding one takes regular expressions.
#[derive(Default)]
pub struct MarkFinder {
    type_id: String,
    meaning: Option<&'static Meaning>,
}

impl MarkFinder {
    /// Returns the marks of all profiles of a series.
    pub fn marks_of(&mut self, labels: &impl LabelLookup) -> Marks {
        let of_type = sender_of(labels).marks.iter().filter(|(of, _)| Some(*of) == self.meaning_of(labels));
        let marks: Marks = of_type.map(|(_, mark)| *mark).collect();
        let Some(assumed) = labels.get(ASSUMED_LABEL) else { return marks };
        // The value of a gauge depends on no time.
        let is_gauge = self.meaning_of(labels).is_some_and(|it| it.kind == QuantityKind::Level);
        let applies = |mark: &Mark| !is_gauge || [Mark::CUT_STACKS, Mark::REDUCED_PROFILES].contains(mark);
        marks | assumed.split(',').filter_map(mark_of_assumption).filter(applies).collect::<Marks>()
    }

    fn meaning_of(&mut self, labels: &impl LabelLookup) -> Option<&'static Meaning> {
        let type_id = labels.get(names::PROFILE_TYPE)?;
        if self.type_id != type_id {
            type_id.clone_into(&mut self.type_id);
            self.meaning = Entry::of(type_id).map(Entry::meaning);
        }
        self.meaning
    }
}

fn mark_of_assumption(word: &str) -> Option<Mark> {
    ASSUMPTIONS.into_iter().find(|(known, _)| *known == word).map(|(_, mark)| mark)
}

impl Timing {
    /// Returns the timing of a series.
    pub fn of(labels: &impl LabelLookup) -> Timing {
        let mut timing = sender_of(labels).timing;
        if let Some(nanos) = labels.get(INTERVAL_LABEL).and_then(parse_interval) {
            timing.pauses = false;
            timing.may_pause = false;
            timing.interval_nanos = (nanos > 0).then_some(nanos);
        }
        if labels.get(TIME_LABEL) == Some(START) {
            timing.time = Time::Start;
        }
        timing
    }

    /// Returns whether the time of a profile is the end of what it has measured.
    pub fn time_is_end(self, has_duration: bool) -> bool {
        match self.time {
            Time::Start => false,
            Time::End => true,
            Time::EndWithoutDuration => !has_duration,
        }
    }
}

fn parse_interval(text: &str) -> Option<i64> {
    if text == "0" { Some(0) } else { parse_duration(text)?.as_nanos().try_into().ok() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Labels;

    fn timing(pairs: &[(&str, &str)]) -> Timing {
        Timing::of(&Labels::from_pairs(pairs.iter().copied()))
    }

    #[test]
    fn only_a_scraper_pauses_although_any_sender_can_have_its_labels() {
        let target = [("job", "pprof"), ("instance", "shop:6060")];
        assert!(timing(&target).pauses);
        assert!(timing(&[(SANITISED_SCOPE, "com.grafana.alloy/pyroscope.scrape")]).pauses);
        for other in [(names::SPY, "unknown"), (SCOPE, "com.grafana.pyroscope/dotnet"), (names::OTEL, "true")] {
            assert!(!timing(&[target[0], target[1], other]).pauses, "{other:?}");
        }
    }

    #[test]
    fn marks_depend_on_the_sender_and_the_type() {
        const CPU: &str = "process_cpu:cpu:nanoseconds:cpu:nanoseconds";
        const HEAP: &str = "memory:inuse_space:bytes:space:bytes";
        let mut finder = MarkFinder::default();
        for (label, type_id, clause) in [
            ((names::SPY, "pyspy"), CPU, " [Approximate CPU time]"),
            ((names::SPY, "nodespy"), HEAP, " [Sampled heap]"),
            ((names::SPY, "javaspy"), HEAP, " [New live objects]"),
            ((names::SPY, "javaspy"), CPU, ""),
            ((names::SPY, "gospy"), HEAP, ""),
            ((names::OTEL, "true"), "off_cpu:off_cpu:nanoseconds::", " [Sampled off-CPU time]"),
            ((ASSUMED_LABEL, "duration,rate,clock"), CPU, " [Guessed duration, Assumed sample rate, Assumed clock]"),
            ((ASSUMED_LABEL, "duration,rate"), HEAP, ""),
            ((ASSUMED_LABEL, "jdk-sampler,cut-stacks,of-a-later-version"), CPU, " [Rough CPU time, Cut stacks]"),
            ((ASSUMED_LABEL, "duration,cut-stacks"), HEAP, " [Cut stacks]"),
        ] {
            let labels = Labels::from_pairs([label, (names::PROFILE_TYPE, type_id)]);
            assert_eq!(finder.marks_of(&labels).clause(), clause, "{label:?} {type_id}");
        }
    }

    #[test]
    fn summaries_read_all_labels_that_decide_a_mark() {
        for sender in SENDERS.iter().filter(|sender| !sender.marks.is_empty()) {
            for (name, _) in sender.labels.concat() {
                assert!(MARK_LABELS.contains(&name), "{name}");
            }
        }
    }

    #[test]
    fn a_family_is_known_by_its_scope_before_its_protocol() {
        let otel = (names::OTEL, "true");
        for (scope, kind) in [
            (ALLOY_EBPF, ProfilerKind::AlloyEbpf),
            (ALLOY_SCRAPE, ProfilerKind::Alloy),
            ("com.grafana.pyroscope/nodejs", ProfilerKind::Sdk),
            ("com.datadoghq/ruby", ProfilerKind::Datadog),
            ("flamectl/record", ProfilerKind::Recorder),
            ("go.opentelemetry.io/ebpf-profiler", ProfilerKind::OpenTelemetry),
        ] {
            assert_eq!(family_of(&Labels::from_pairs([(SANITISED_SCOPE, scope), otel])).kind, kind);
        }
        assert_eq!(family_of(&Labels::from_pairs([(names::SPY, GO_SPY)])).kind, ProfilerKind::Other);
    }

    #[test]
    fn only_an_instance_of_datadog_is_one_process() {
        let labels = |scope| Labels::from_pairs([(SCOPE, scope), ("instance", "a1")]);
        assert_eq!(process_id(&labels("com.datadoghq/ruby")), Some("a1"));
        assert_eq!(process_id(&labels(ALLOY_SCRAPE)), None);
    }

    #[test]
    fn allocated_objects_alone_do_not_make_a_jvm_a_go_program() {
        let with = |id| has_types_of_go(&["memory:alloc_objects:count:space:bytes", id]);
        assert!(!with("mutex:contentions:count:mutex:count"));
        assert!(with("mutex:contentions:count:contentions:count"));
        assert!(with("process_cpu:samples:count:cpu:nanoseconds"));
    }

    #[test]
    fn scraped_counters_do_not_pause() {
        for (period_type, pauses) in [("cpu", true), ("space", false), ("contentions", false)] {
            let timing = timing(&[("job", "pprof"), ("instance", "shop:6060"), (names::PERIOD_TYPE, period_type)]);
            assert_eq!(timing.pauses, pauses, "{period_type}");
            assert!(timing.time_is_end(false) && !timing.time_is_end(true), "{period_type}");
        }
    }

    #[test]
    fn the_label_for_the_interval_overrides_the_table() {
        let with = |interval| timing(&[("job", "pprof"), ("instance", "shop:6060"), (INTERVAL_LABEL, interval)]);
        assert_eq!((with("1m").pauses, with("1m").interval_nanos), (false, Some(60_000_000_000)));
        assert_eq!((with("0").pauses, with("0").interval_nanos), (false, None));
        assert!(with("often").pauses);
    }

    #[test]
    fn the_time_of_node_is_the_end_unless_the_upload_shows_the_start() {
        let node = [(names::SPY, "nodespy"), (names::PERIOD_TYPE, "wall")];
        assert!(timing(&node).time_is_end(true));
        assert!(timing(&[node[0], (names::PERIOD_TYPE, "inuse_space")]).time_is_end(true));
        assert!(!timing(&[node[0], node[1], (TIME_LABEL, START)]).time_is_end(true));
    }
}
