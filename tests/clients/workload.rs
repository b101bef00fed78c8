//! The profiles of three pods of the Go SDK, and the arithmetic that gives their right numbers. Times are in seconds.

use std::collections::BTreeMap;
use std::ops::Range;

use flamestore_clock::{Clock, Rng, SeededRng, SystemClock};
use flamestore_pprof::encode::PprofWriter;
use flamestore_tests::client::CPU;
use flamestore_tests::{Client, base64};
use serde_json::{Value, json};

/// Without the name of a service, the server prefers summaries to small blocks.
pub(super) const SELECTOR: &str = r#"{team="sales"}"#;
/// The time for which each pod sends.
pub(super) const RUN: i64 = 600;
/// The heap of each pod is empty in this part of its run.
const EMPTY_HEAP: Range<i64> = 240..360;
const DAY: i64 = 86_400;
const SECOND_NANOS: i64 = 1_000_000_000;

/// The self value of each function.
pub(super) type Functions = BTreeMap<String, f64>;

pub(super) struct Measure {
    pub(super) short_type: &'static str,
    pub(super) profile_type: &'static str,
    pub(super) is_gauge: bool,
    /// The unit in which people read its means, and the size of that unit.
    pub(super) shown_unit: (&'static str, f64),
    /// A stack has 10 to 89 times this, as a level or for each second.
    quantum: i64,
    /// The SDK gives CPU profiles the time of their start, and the others that of their end.
    has_start_time: bool,
}

pub(super) const MEASURES: [Measure; 3] = [
    Measure {
        short_type: "cpu",
        profile_type: CPU,
        is_gauge: false,
        shown_unit: ("cores", 1e9),
        quantum: 10_000_000,
        has_start_time: true,
    },
    Measure {
        short_type: "inuse_space",
        profile_type: "memory:inuse_space:bytes:space:bytes",
        is_gauge: true,
        shown_unit: ("MiB", 1_048_576.0),
        quantum: 1 << 20,
        has_start_time: false,
    },
    Measure {
        short_type: "mutex",
        profile_type: "mutex:delay:nanoseconds:contentions:count",
        is_gauge: false,
        shown_unit: ("threads", 1e9),
        quantum: 200_000_000,
        has_start_time: false,
    },
];

struct Pod {
    name: &'static str,
    interval: i64,
    /// The start of its first profile. No profile starts at a step.
    phase: i64,
    /// Each pod has a stack of its own, so a wrong weight of a pod changes the shares.
    stacks: [&'static str; 2],
    empty_heap: EmptyHeap,
}

/// How a pod sends a heap of 0 bytes.
#[derive(PartialEq, Eq)]
enum EmptyHeap {
    NoSamples,
    Zeros,
    ZerosBesideAllocations,
}

const PODS: [Pod; 3] = [
    Pod {
        name: "a",
        interval: 10,
        phase: 3,
        stacks: ["main;serve;encode", "main;serve"],
        empty_heap: EmptyHeap::NoSamples,
    },
    Pod {
        name: "b",
        interval: 15,
        phase: 7,
        stacks: ["main;serve;encode", "main;sweep"],
        empty_heap: EmptyHeap::Zeros,
    },
    Pod {
        name: "c",
        interval: 60,
        phase: 21,
        stacks: ["main;serve;encode", "main;report"],
        empty_heap: EmptyHeap::ZerosBesideAllocations,
    },
];

/// Its end is excluded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Period {
    pub(super) from: i64,
    pub(super) until: i64,
}

impl Period {
    fn seconds(self) -> i64 {
        self.until - self.from
    }

    fn overlap(self, other: Period) -> i64 {
        (self.until.min(other.until) - self.from.max(other.from)).max(0)
    }
}

struct Profile {
    measure: &'static Measure,
    pod: &'static Pod,
    period: Period,
    /// One for each stack of the pod.
    values: [i64; 2],
}

impl Profile {
    fn time(&self) -> i64 {
        if self.measure.has_start_time { self.period.from } else { self.period.until }
    }

    fn message(&self, service: &str, team: &str) -> Value {
        let parts = Vec::from_iter(self.measure.profile_type.split(':'));
        let mut writer = PprofWriter::new();
        writer.sample_type(parts[1], parts[2]);
        let has_allocations = self.measure.is_gauge && self.pod.empty_heap == EmptyHeap::ZerosBesideAllocations;
        if has_allocations {
            writer.sample_type("alloc_space", "bytes");
        }
        writer.period(parts[3], parts[4], 1);
        writer.time_nanos(self.time() * SECOND_NANOS);
        writer.duration_nanos(self.period.seconds() * SECOND_NANOS);
        for (stack, value) in self.pod.stacks.iter().zip(self.values) {
            let frames = Vec::from_iter(stack.rsplit(';').map(|name| writer.frame(name)));
            if has_allocations {
                writer.sample(&frames, &[value, 4096], &[]);
            } else if value != 0 || self.pod.empty_heap != EmptyHeap::NoSamples {
                writer.sample(&frames, &[value], &[]);
            }
        }
        let scope = if self.measure.has_start_time { "go" } else { "godeltaprof" };
        let labels = json!([
            {"name": "__name__", "value": parts[0]},
            {"name": "__delta__", "value": "false"},
            {"name": "otel.scope.name", "value": format!("com.grafana.pyroscope/{scope}")},
            {"name": "pod", "value": format!("{service}-{}", self.pod.name)},
            {"name": "service_name", "value": service},
            {"name": "team", "value": team},
        ]);
        json!({"labels": labels, "samples": [{"rawProfile": base64(&writer.finish())}]})
    }
}

pub(super) struct Workload {
    /// Five minutes before a whole hour, in a day that has ended.
    pub(super) start: i64,
    profiles: Vec<Profile>,
}

impl Workload {
    pub(super) fn new(seed: u64) -> Workload {
        let rng = SeededRng::new(seed);
        let today = SystemClock::default().now_millis() / 1000 / DAY * DAY;
        let start = today - 3 * DAY + DAY / 2 - RUN / 2;
        let mut profiles = Vec::new();
        for measure in &MEASURES {
            for pod in &PODS {
                let seconds = if measure.is_gauge { 1 } else { pod.interval };
                for offset in (0..RUN).step_by(pod.interval as usize) {
                    let from = start + pod.phase + offset;
                    let mut values = pod.stacks.map(|_| (10 + rng.next_u64() % 80) as i64 * measure.quantum * seconds);
                    if measure.is_gauge && EMPTY_HEAP.contains(&offset) {
                        values = [0, 0];
                    }
                    profiles.push(Profile {
                        measure,
                        pod,
                        period: Period { from, until: from + pod.interval },
                        values,
                    });
                }
            }
        }
        Workload { start, profiles }
    }

    /// Also pushes a service that [`SELECTOR`] does not select.
    pub(super) fn push(&self, client: &Client) {
        for (service, team) in [("shop", "sales"), ("mail", "support")] {
            let series = Vec::from_iter(self.profiles.iter().map(|profile| profile.message(service, team)));
            client.call("push.v1.PusherService/Push", &json!({"series": series}));
        }
    }

    /// Returns whole days around all profiles. They are enough for flame graphs to read summaries.
    pub(super) fn days(&self) -> Period {
        let from = self.start / DAY * DAY - 2 * DAY;
        Period { from, until: from + 4 * DAY }
    }

    /// Returns a period whose ends lie within profiles.
    pub(super) fn minutes(&self) -> Period {
        Period { from: self.start + 120, until: self.start + 480 }
    }

    fn of<'a>(&'a self, measure: &'a Measure) -> impl Iterator<Item = &'a Profile> {
        self.profiles.iter().filter(|profile| profile.measure.profile_type == measure.profile_type)
    }

    /// Returns the work in a period. For a gauge, that is its level times seconds.
    pub(super) fn amounts(&self, measure: &Measure, period: Period) -> Functions {
        self.weighted(measure, |profile| {
            let seconds = profile.period.overlap(period) as f64;
            if measure.is_gauge { seconds } else { seconds / profile.period.seconds() as f64 }
        })
    }

    /// Returns the rates or the levels, over the part of a period in which any pod ran.
    pub(super) fn means(&self, measure: &Measure, period: Period) -> Functions {
        let running = Period { from: self.start + PODS[0].phase, until: self.start + PODS[2].phase + RUN };
        let seconds = running.overlap(period) as f64;
        self.amounts(measure, period).into_iter().map(|(name, amount)| (name, amount / seconds)).collect()
    }

    /// Returns the plain sums of the profiles whose times are in a period. No profile has the time of a step.
    pub(super) fn sums(&self, measure: &Measure, period: Period) -> Functions {
        self.weighted(measure, |profile| f64::from((period.from..period.until).contains(&profile.time())))
    }

    fn weighted(&self, measure: &Measure, weight_of: impl Fn(&Profile) -> f64) -> Functions {
        let mut functions = Functions::new();
        for profile in self.of(measure).filter(|profile| weight_of(profile) > 0.0 && profile.values != [0, 0]) {
            for (stack, value) in profile.pod.stacks.iter().zip(profile.values) {
                *functions.entry(leaf(stack).to_owned()).or_default() += value as f64 * weight_of(profile);
            }
        }
        functions
    }
}

pub(super) fn leaf(stack: &str) -> &str {
    stack.rsplit(';').next().unwrap_or_default()
}
