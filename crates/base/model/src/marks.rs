//! Marks: the reasons why a figure is inexact, or is less than the name of its type says. All clients show these words.
//!
//! A mark changes no value, and does not make an answer partial.

use std::ops::{BitOr, BitOrAssign};

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Mark {
    /// Its place in [`Marks`]. Processes of different versions exchange it, so it never changes.
    #[serde(skip)]
    bit: u8,
    pub id: &'static str,
    pub title: &'static str,
    /// The title is a better name for the figure than that of its profile type.
    pub names_type: bool,
    pub text: &'static str,
}

impl Mark {
    pub const GUESSED_DURATION: Mark = Mark {
        bit: 0,
        id: "guessed-duration",
        title: "Guessed duration",
        names_type: false,
        text: "Some profiles came without a duration, so their rates are estimates. Send from and until.",
    };
    pub const ASSUMED_RATE: Mark = Mark {
        bit: 1,
        id: "assumed-rate",
        title: "Assumed sample rate",
        names_type: false,
        text: "Some profiles came without a sample rate, so their times are estimates. Send the rate.",
    };
    pub const LONG_PROFILE: Mark = Mark {
        bit: 2,
        id: "long-profile",
        title: "Long profile",
        names_type: false,
        text: "A profile of more than 62 minutes counts whole in its first 62 minutes, so the rate is too high there \
               and missing afterwards.",
    };
    pub const SAMPLED_HEAP: Mark = Mark {
        bit: 3,
        id: "sampled-heap",
        title: "Sampled heap",
        names_type: true,
        text: "Python and Node.js sample only objects allocated since the profiler started. The process uses more memory.",
    };
    pub const NEW_LIVE_OBJECTS: Mark = Mark {
        bit: 4,
        id: "new-live-objects",
        title: "New live objects",
        names_type: true,
        text: "Java reports only the surviving objects of one interval, not the heap. A steady leak looks flat.",
    };
    pub const SAMPLED_WAITS: Mark = Mark {
        bit: 5,
        id: "sampled-waits",
        title: "Sampled off-CPU time",
        names_type: true,
        text: "eBPF profilers record a share of the waits and do not scale them up. The real time is longer.",
    };
    pub const PYTHON_CPU: Mark = Mark {
        bit: 6,
        id: "python-cpu",
        title: "Approximate CPU time",
        names_type: false,
        text: "Unless the Python SDK has gil_only=False, it misses native code that releases the GIL, such as NumPy and \
               PyTorch. Python's profilers report too little on an idle machine, and too much on a busy one, where threads \
               wait for a core.",
    };
    pub const OTHER_THREADS: Mark = Mark {
        bit: 7,
        id: "main-thread",
        title: "Threads without stacks",
        names_type: false,
        text: "The Node.js SDK has the right total. But the CPU time of workers and background threads is one frame, Non JS \
               threads activity, and much of that of the main thread can be on the frame (idle).",
    };
    pub const PART_OF_RANGE: Mark = Mark {
        bit: 8,
        id: "part-of-range",
        title: "Data for a part of the range",
        names_type: false,
        text: "Time without data counts as 0, so some costs are lower than while their programs ran.",
    };
    pub const ROUGH_DIVISION: Mark = Mark {
        bit: 9,
        id: "rough-division",
        title: "Approximate functions",
        names_type: false,
        text: "Some cost may be in wrong functions, because the profiles are long for this range or their interval \
               changes in it. Choose a longer range, or one without such a change.",
    };
    pub const TWO_PROFILERS: Mark = Mark {
        bit: 10,
        id: "two-profilers",
        title: "Two profilers",
        names_type: false,
        text: "The labels or the summaries do not tell whether two profilers of a service have seen the same processes, so \
               the figures can be too low or too high. Give both the label pod, or select one of them.",
    };
    pub const UNEQUAL_TIMES: Mark = Mark {
        bit: 11,
        id: "unequal-times",
        title: "Unequal times",
        names_type: false,
        text: "The earlier costs are means over a time of another length, so a job can seem to have changed.",
    };
    pub const POSSIBLE_PAUSES: Mark = Mark {
        bit: 12,
        id: "possible-pauses",
        title: "Possible pauses",
        names_type: false,
        text: "Profiles of the Java agent have regular gaps, which count as idle time. If the agent pauses, the rate is too \
               low. Send the label profile_interval.",
    };
    pub const ASSUMED_CLOCK: Mark = Mark {
        bit: 13,
        id: "assumed-clock",
        title: "Assumed clock",
        names_type: false,
        text: "Some profiles count as CPU time, but may be wall time, which includes waiting. Name their type: cpu or wall.",
    };
    pub const REFUSED_PROFILES: Mark = Mark {
        bit: 14,
        id: "refused-profiles",
        title: "Refused profiles",
        names_type: false,
        text: "The server has refused some profiles. Unless their sender has repeated them, the figures are too low. \
               Status and flamectl refusals say why.",
    };

    pub const V8_CLOCK: Mark = Mark {
        bit: 15,
        id: "v8-clock",
        title: "Includes waiting",
        names_type: false,
        text: "V8 samples by the wall clock, so synchronous calls such as execSync, and waits for a core, count as CPU \
               time. flamectl record measures the CPU time.",
    };
    pub const JDK_SAMPLER: Mark = Mark {
        bit: 16,
        id: "jdk-sampler",
        title: "Rough CPU time",
        names_type: false,
        text: "The JDK's sampler misses native code and some of many busy threads, and counts waits for a core, so the \
               total can be off by half. Use flamectl record, async-profiler, or jdk.CPUTimeSample of JDK 25.",
    };
    pub const CUT_STACKS: Mark = Mark {
        bit: 17,
        id: "cut-stacks",
        title: "Cut stacks",
        names_type: false,
        text: "The profiler has cut deep stacks. They start with [truncated], so the totals of their callers are too low. \
               For the JDK, set -XX:FlightRecorderOptions:stackdepth=1024.",
    };
    pub const SHIFTED_CPU: Mark = Mark {
        bit: 18,
        id: "shifted-cpu",
        title: "Shifted CPU time",
        names_type: false,
        text: "Datadog's profilers for Python and Node.js give the CPU time since the previous sample to the current stack. \
               The total is right, but short calls lose time to waiting frames, most of all on a busy machine.",
    };
    pub const ROUGH_ENDPOINTS: Mark = Mark {
        bit: 19,
        id: "rough-endpoints",
        title: "Approximate endpoints",
        names_type: false,
        text: "Datadog's profiler for Python misses much of the time of short handlers, so comparisons and findings do \
               not use its counts of requests.",
    };
    pub const WRONG_COUNTS: Mark = Mark {
        bit: 20,
        id: "wrong-counts",
        title: "Minutes left out",
        names_type: false,
        text: "In some minutes, the counts of requests do not fit the profiles, as after a spike of a counter. The \
               requests and the cost of each follow from the other minutes.",
    };
    pub const SINCE_START: Mark = Mark {
        bit: 25,
        id: "since-start",
        title: "Since the start of a process",
        names_type: false,
        text: "The server knew no earlier file of a Go process, so one file counts all allocations or waits since the \
               process started. The rate is too high there, and a total can have that time twice.",
    };
    pub const MIXED_EVENTS: Mark = Mark {
        bit: 26,
        id: "mixed-events",
        title: "Mixed events",
        names_type: false,
        text: "The figures add up different events, such as cycles and page faults. Select one with the label perf_event.",
    };
    pub const REDUCED_PROFILES: Mark = Mark {
        bit: 24,
        id: "reduced-profiles",
        title: "Reduced profiles",
        names_type: false,
        text: "Some profiles exceeded a limit of size. Their totals are exact, but cheap spans have lost their ids, and \
               the figures of rare stacks can be estimates.",
    };
    pub const NEARLY_IDLE: Mark = Mark {
        bit: 27,
        id: "nearly-idle",
        title: "May be undercounted",
        names_type: false,
        text: "In a nearly idle program, below 20 mcores, the profiler of Go can miss half of the CPU time, or more.",
    };

    pub const ALL: [Mark; 25] = [
        Mark::GUESSED_DURATION,
        Mark::ASSUMED_RATE,
        Mark::ASSUMED_CLOCK,
        Mark::LONG_PROFILE,
        Mark::SAMPLED_HEAP,
        Mark::NEW_LIVE_OBJECTS,
        Mark::SAMPLED_WAITS,
        Mark::PYTHON_CPU,
        Mark::OTHER_THREADS,
        Mark::V8_CLOCK,
        Mark::JDK_SAMPLER,
        Mark::CUT_STACKS,
        Mark::SHIFTED_CPU,
        Mark::ROUGH_ENDPOINTS,
        Mark::WRONG_COUNTS,
        Mark::PART_OF_RANGE,
        Mark::ROUGH_DIVISION,
        Mark::TWO_PROFILERS,
        Mark::UNEQUAL_TIMES,
        Mark::POSSIBLE_PAUSES,
        Mark::REFUSED_PROFILES,
        Mark::REDUCED_PROFILES,
        Mark::SINCE_START,
        Mark::MIXED_EVENTS,
        Mark::NEARLY_IDLE,
    ];

    pub fn with_id(id: &str) -> Option<Mark> {
        Mark::ALL.into_iter().find(|mark| mark.id == id)
    }
}

/// A set of marks. A message between processes flattens it into its own fields, and the API has it [`described`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "MarkFields", into = "MarkFields")]
pub struct Marks(u32);

/// The encoding between processes: `marks` has the lower 16 bits, and `more_marks` the upper ones.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct MarkFields {
    #[serde(skip_serializing_if = "is_zero")]
    marks: u16,
    #[serde(skip_serializing_if = "is_zero")]
    more_marks: u16,
}

fn is_zero(bits: &u16) -> bool {
    *bits == 0
}

impl From<Marks> for MarkFields {
    fn from(Marks(bits): Marks) -> Self {
        MarkFields { marks: bits as u16, more_marks: (bits >> u16::BITS) as u16 }
    }
}

impl From<MarkFields> for Marks {
    fn from(fields: MarkFields) -> Self {
        Marks(u32::from(fields.marks) | u32::from(fields.more_marks) << u16::BITS)
    }
}

impl Marks {
    pub fn is_empty(&self) -> bool {
        self.0 == 0
    }

    pub fn insert(&mut self, mark: Mark) {
        self.0 |= 1 << mark.bit;
    }

    pub fn set(&mut self, mark: Mark, applies: bool) {
        self.0 = (self.0 & !(1 << mark.bit)) | (u32::from(applies) << mark.bit);
    }

    /// Leaves out the marks that concern only the time by which a sum is divided.
    pub fn of_sums(mut self) -> Marks {
        self.set(Mark::GUESSED_DURATION, false);
        self.set(Mark::LONG_PROFILE, false);
        self
    }

    pub fn contains(self, mark: Mark) -> bool {
        self.0 & (1 << mark.bit) != 0
    }

    pub fn iter(self) -> impl Iterator<Item = Mark> {
        Mark::ALL.into_iter().filter(move |mark| self.contains(*mark))
    }

    /// Returns the titles as a clause after a figure, and nothing without marks.
    pub fn clause(self) -> String {
        let titles: Vec<&str> = self.iter().map(|mark| mark.title).collect();
        if titles.is_empty() { String::new() } else { format!(" [{}]", titles.join(", ")) }
    }

    /// Returns one line for each mark.
    pub fn notes(self) -> impl Iterator<Item = String> {
        self.iter().map(|mark| format!("{}: {}", mark.title, mark.text))
    }
}

impl BitOr for Marks {
    type Output = Marks;

    fn bitor(self, other: Marks) -> Marks {
        Marks(self.0 | other.0)
    }
}

impl BitOrAssign for Marks {
    #[inline]
    fn bitor_assign(&mut self, other: Marks) {
        self.0 |= other.0;
    }
}

impl FromIterator<Mark> for Marks {
    fn from_iter<I: IntoIterator<Item = Mark>>(all: I) -> Marks {
        let mut marks = Marks::default();
        for mark in all {
            marks.insert(mark);
        }
        marks
    }
}

/// For `#[serde(with)]`: a list of marks with their words. Reading skips the marks of newer versions.
pub mod described {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    use super::{Mark, Marks};

    #[derive(Deserialize)]
    struct Named {
        id: String,
    }

    pub fn serialize<S: Serializer>(marks: &Marks, serializer: S) -> Result<S::Ok, S::Error> {
        Vec::from_iter(marks.iter()).serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Marks, D::Error> {
        let all = Vec::<Named>::deserialize(deserializer)?;
        Ok(all.iter().filter_map(|named| Mark::with_id(&named.id)).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_mark_has_its_own_bit_and_id() {
        for mark in Mark::ALL {
            assert_eq!(Vec::from_iter(Marks::from_iter([mark]).iter()), [mark]);
            assert_eq!(Mark::with_id(mark.id), Some(mark));
        }
    }

    #[test]
    fn a_mark_of_a_newer_version_is_not_shown() {
        assert_eq!(Marks(0x8000_0001).clause(), " [Guessed duration]");
    }
}
