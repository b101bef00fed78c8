//! The table of senders: how the profiles of each SDK and agent relate to time, and which of their figures are inexact.
//! It generates docs/reference/senders.md.
//!
//! A sender is recognised by the stored labels of a series, so the table also applies to profiles that are already stored.

use std::fmt::Write;

use crate::labels::{LabelLookup, names};
use crate::marks::{Mark, Marks};
use crate::meaning::table::{BYTES_IN_USE, CPU_TIME, LIVE_OBJECTS, OBJECTS_IN_USE, OFF_CPU_TIME};
use crate::meaning::{Entry, Meaning};
use crate::profile_type::QuantityKind;
use crate::time_text::parse_duration;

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
/// The server gives the profiles of Datadog's profilers this scope, followed by their language.
pub const DATADOG_SCOPE_PREFIX: &str = "com.datadoghq/";
/// The value of [`names::SPY`] for their uploads.
pub const DATADOG_SPY: &str = "datadog";
const DATADOG_JAVA_LABELS: &[&[(&str, &str)]] = &[&[(SCOPE, "com.datadoghq/java")]];
/// The label of the profiles whose CPU time `flamectl record` has measured itself.
pub const RECORDER_LABEL: (&str, &str) = (SCOPE, "flamectl/record");
/// [`SCOPE`] for tenants whose label names are sanitised.
pub(crate) const SANITISED_SCOPE: &str = "otel_scope_name";
const ALLOY_SCRAPE: &str = "com.grafana.alloy/pyroscope.scrape";
pub(crate) const ALLOY_EBPF: &str = "com.grafana.alloy/pyroscope.ebpf";
const DOTNET_LABELS: &[&[(&str, &str)]] =
    &[&[(SCOPE, "com.grafana.pyroscope/dotnet")], &[("spy_name", "dotnetspy")], &[(names::SPY, "dotnetspy")]];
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

/// A row of the table.
pub struct Sender {
    pub name: &'static str,
    /// Each inner list has conditions that must all hold. An empty value means that the label is absent.
    labels: &'static [&'static [(&'static str, &'static str)]],
    timing: Timing,
    /// Each mark applies to the profile types with one meaning.
    pub marks: &'static [(&'static Meaning, Mark)],
    /// The meaning of its types, for the manual.
    pub types: &'static str,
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
            &[(names::SPY, "gospy"), (SCOPE, ""), ("instance", ""), (names::PERIOD_TYPE, "goroutine")],
        ],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[],
        types: "The profile has the name `goroutines`, and from version 1.5 on `goroutine`.",
    },
    Sender {
        name: "Go SDK: CPU",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/go")]],
        timing: CONTINUOUS,
        marks: &[],
        types: "`cpu` is CPU time. `samples` counts the same.",
    },
    Sender {
        name: "Go SDK: memory, mutex, block",
        labels: &[
            &[(SCOPE, "com.grafana.pyroscope/godeltaprof")],
            &[(names::SPY, "gospy"), (SCOPE, ""), ("instance", ""), (names::PERIOD_TYPE, "space")],
        ],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[],
        types: "Go scales sampled allocations up. The live heap is that of the last garbage collection.",
    },
    Sender {
        name: "Node.js SDK: wall",
        labels: &[&[(names::SPY, "nodespy"), (names::PERIOD_TYPE, "wall")]],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[(&CPU_TIME, Mark::OTHER_THREADS)],
        types: "`wall:cpu` is the CPU time of the whole process, and needs `collectCpuTime`. `wall:wall` lacks idle time.",
    },
    Sender {
        name: "Node.js SDK: heap",
        labels: &[&[(names::SPY, "nodespy")]],
        timing: Timing { time: Time::End, ..CONTINUOUS },
        marks: &[(&BYTES_IN_USE, Mark::SAMPLED_HEAP), (&OBJECTS_IN_USE, Mark::SAMPLED_HEAP)],
        types: "Buffers are one frame without stacks, `(external)`.",
    },
    Sender {
        name: "Python SDK",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/python")]],
        timing: SILENT_WHEN_IDLE,
        marks: PYTHON_MARKS,
        types: "`cpu` is the time of threads that hold the GIL, or with `gil_only=False` of all running threads, also while \
                they wait for a core. With `oncpu=False` it is wall time under the same name, so sleeping threads cost cores.",
    },
    Sender {
        name: "Rust and Ruby SDKs",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/rust")], &[(SCOPE, "com.grafana.pyroscope/ruby")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is CPU time.",
    },
    Sender {
        name: ".NET SDK",
        labels: DOTNET_LABELS,
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`process_cpu:cpu` lacks the threads of the garbage collector, which are in `gc:cpu`. The short type `cpu` and \
                the search for regressions add both. On .NET 10, `alloc_samples` is scaled up to objects.",
    },
    Sender {
        name: "Datadog: Go",
        labels: &[&[(SCOPE, "com.datadoghq/go")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "The types of the Go SDK, without `samples`. It does not upload the last part of a minute when the program exits.",
    },
    Sender {
        name: "Datadog: Java",
        labels: DATADOG_JAVA_LABELS,
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is CPU time. `wall` has only the threads within a span. `inuse_space` is the heap that has survived a \
                garbage collection, and includes dead objects until the next one finds them.",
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
    },
    Sender {
        name: "flamectl record: wall",
        labels: &[&[RECORDER_LABEL, (names::PERIOD_TYPE, "wall")]],
        timing: CONTINUOUS,
        marks: &[],
        types: "`wall` is the time of each thread, running or waiting. Idle threads count, too.",
    },
    Sender {
        name: "flamectl record: Python",
        labels: &[&[RECORDER_LABEL, (names::SPY, "pyspy")]],
        timing: SILENT_WHEN_IDLE,
        marks: &[],
        types: "`cpu` is the CPU time that the kernel has counted.",
    },
    Sender {
        name: "py-spy",
        labels: &[&[(names::SPY, "pyspy")]],
        timing: SILENT_WHEN_IDLE,
        marks: PYTHON_MARKS,
        types: "`cpu` is the time of threads that look active, also while they wait for a core. Without `--nonblocking`, \
                py-spy stops the program for each sample. With `--idle` it is wall time under the same name.",
    },
    Sender {
        name: "Java agent",
        labels: &[&[(SCOPE, "com.grafana.pyroscope/java")]],
        timing: Timing { may_pause: true, ..CONTINUOUS },
        marks: JAVA_MARKS,
        types: "Those of the next row. It pauses with `PYROSCOPE_SAMPLING_DURATION`.",
    },
    Sender {
        name: "Other Java profilers",
        labels: &[&[(names::SPY, "javaspy")], &[(SCOPE, "com.grafana.alloy/pyroscope.java")]],
        timing: CONTINUOUS,
        marks: JAVA_MARKS,
        types: "`cpu` is CPU time. Allocations inside and outside of thread-local buffers add up. \
                `alloc_sample_objects` counts samples, not objects.",
    },
    Sender {
        name: "OpenTelemetry and its eBPF profiler",
        labels: &[&[(names::OTEL, ANY)]],
        timing: SILENT_WHEN_IDLE,
        marks: &[(&OFF_CPU_TIME, Mark::SAMPLED_WAITS)],
        types: "`cpu` is CPU time, including the kernel's. At 20 Hz, one sample is 50 ms.",
    },
    Sender {
        name: "Alloy's eBPF profiler",
        labels: &[&[(SCOPE, ALLOY_EBPF)]],
        timing: Timing { time: Time::EndWithoutDuration, ..SILENT_WHEN_IDLE },
        marks: &[(&OFF_CPU_TIME, Mark::SAMPLED_WAITS)],
        types: "Those of the previous row. Its profiles have no duration, and last from one report to the next.",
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
    },
    Sender {
        name: "Scrapes of Alloy or Grafana Agent",
        labels: &[&[(SCOPE, ALLOY_SCRAPE)], &[("job", ANY), ("instance", ANY), (names::SPY, ""), (SCOPE, "")]],
        timing: Timing { pauses: true, time: Time::EndWithoutDuration, ..CONTINUOUS },
        marks: &[],
        types: "`cpu` is the CPU time in a part of each interval, 14 s by default.",
    },
];

const OTHERS: Sender = Sender { name: "all others", labels: &[], timing: CONTINUOUS, marks: &[], types: "" };

pub(crate) fn scope_of(labels: &impl LabelLookup) -> &str {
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
    sender_of(labels).labels == DOTNET_LABELS
}

/// Returns whether a series is of a JVM or of .NET. These compile their code for many minutes, and cost more meanwhile.
pub fn warms_up_slowly(labels: &impl LabelLookup) -> bool {
    let sender = sender_of(labels);
    sender.marks == JAVA_MARKS || [DATADOG_JAVA_LABELS, DOTNET_LABELS].contains(&sender.labels)
}

/// Returns the id of the process of a series, if its sender has another one after each restart.
pub fn process_id(labels: &impl LabelLookup) -> Option<&str> {
    labels.get("instance").filter(|_| scope_of(labels).starts_with(DATADOG_SCOPE_PREFIX))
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

/// Returns the page of the manual.
pub fn reference() -> String {
    let mut page = String::from(
        "# Senders\n\n\
         <!-- Generated by `cargo xtask references` from crates/base/model/src/senders.rs. -->\n\n\
         [Rates and gauges](quantities.md) depend on how a sender's profiles relate to time. The labels of a series tell its\n\
         sender, and the first row that matches applies.\n\n\
         | sender | labels | pauses | a gap is | its time is | types | [caveats](#caveats) |\n|---|---|---|---|---|---|---|\n",
    );
    for sender in SENDERS.iter().chain([&OTHERS]) {
        let Sender { name, labels, timing, marks, types } = sender;
        let marks: Vec<String> = marks.iter().map(|(of, mark)| format!("{}: `{}`", of.title, mark.id)).collect();
        let marks = marks.join(", ");
        let labels: Vec<String> = labels.iter().map(|conditions| selector_text(conditions)).collect();
        let pauses = if timing.pauses {
            "yes"
        } else if timing.may_pause {
            "if its times show it"
        } else {
            "no"
        };
        let gap = if timing.is_silent_when_idle { "idle time" } else { "idle time or missing data" };
        let time = match timing.time {
            Time::Start => "the start",
            Time::End => "the end",
            Time::EndWithoutDuration => "the start if it has a duration, otherwise the end",
        };
        let _ = writeln!(page, "| {name} | {} | {pauses} | {gap} | {time} | {types} | {marks} |", labels.join(" or "));
    }
    let list = |labels: &[&str]| labels.iter().map(|name| format!("`{name}`")).collect::<Vec<_>>().join(", ");
    let _ = write!(
        page,
        "\nThe rows for .NET, Ruby, Alloy and eBPF come from their sources and manuals; the others from [the real SDKs](clients.md).\n\
         [A test](../../tests/senders/table.rs) checks each row against a recording.\n\n\
         ## Say that a profiler pauses\n\n\
         If you profile for 10 seconds of every minute, send the label `{INTERVAL_LABEL}=60s`. Each profile then stands for a minute,\n\
         and a rate is [marked as an estimate](quantities.md#estimates). The interval can be up to an hour. With\n\
         `{INTERVAL_LABEL}=0`, a profile stands only for its duration, whoever has sent it.\n\n\
         If `from` and `until` of an upload show that its time is the start, although the table says the end, the server adds the label\n\
         `{TIME_LABEL}={START}`.\n\n\
         ## Threads and processes\n\n\
         Series that differ only in these labels are threads of one instance: {}.\n\n\
         Comparisons and regressions take the first of these labels that has several values as the name of an instance: {}.\n",
        list(&THREAD_LABELS),
        list(&PROCESS_LABELS),
    );
    let _ = write!(
        page,
        "\n## Files\n\n\
         If the server has to guess, or a file shows that it is inexact, the series gets a word in the label `{ASSUMED_LABEL}`.\n\n\
         | word | [caveat](#caveats) |\n|---|---|\n",
    );
    for (word, mark) in ASSUMPTIONS {
        let _ = writeln!(page, "| `{word}` | {} |", mark.title);
    }
    page.push_str(
        "\n## Caveats\n\n\
         An answer has a caveat if it applies to any of its profiles. A caveat changes no value, and fails no query or gate.\n\n\
         | id | title | meaning |\n|---|---|---|\n",
    );
    for Mark { id, title, text, .. } in Mark::ALL {
        let _ = writeln!(page, "| `{id}` | {title} | {text} |");
    }
    page
}

fn selector_text(conditions: &[(&str, &str)]) -> String {
    let text = |(name, value): &(&str, &str)| match *value {
        ANY => format!("{name}!=\"\""),
        value => format!("{name}=\"{value}\""),
    };
    format!("`{}`", conditions.iter().map(text).collect::<Vec<_>>().join(", "))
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
