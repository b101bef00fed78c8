//! The meaning of the samples of a recording, from its `jdk.ActiveSetting` events.
//!
//! async-profiler writes `jdk.ExecutionSample` for every event that it can sample, also for page faults and for calls of
//! a method. Its setting `interval` is in the unit of that event, and 0 stands for the default of the event.

use flamestore_model::time_text;

use crate::gaps::Gaps;
use crate::jfr::chunk::Chunk;
use crate::jfr::metadata::{Record, Slot, Types};
use crate::jfr::pools::Pools;

pub(super) const EXECUTION_SAMPLE: &str = "jdk.ExecutionSample";
pub(super) const WALL_CLOCK_SAMPLE: &str = "profiler.WallClockSample";
const ACTIVE_SETTING: &str = "jdk.ActiveSetting";
/// Maximum length of the name of the sampled event.
const MAX_EVENT_BYTES: usize = 1024;
/// Maximum plausible time between two samples.
const MAX_INTERVAL_NANOS: i64 = 3_600_000_000_000;
/// The default intervals of async-profiler.
const DEFAULT_CPU_NANOS: i64 = 10_000_000;
const DEFAULT_WALL_NANOS: i64 = 50_000_000;
const DEFAULT_ALLOC_BYTES: i64 = 512 << 10;

/// The amount that one execution sample stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Weight {
    Nanos(i64),
    /// Calls of a Java method.
    Calls(i64),
    /// Events of the processor or the kernel, or hits of a breakpoint.
    Events(i64),
}

/// The way in which a recording was sampled.
#[derive(Debug)]
pub(super) struct Sampling {
    /// The event of async-profiler. Empty in recordings of the JDK.
    pub(super) event: String,
    pub(super) execution: Weight,
    /// Time between two wall-clock samples of a thread.
    pub(super) wall_nanos: i64,
    /// The bytes that are allocated between two sampled objects.
    pub(super) alloc_bytes: i64,
    /// Whether wall-clock samples were taken, alone or beside those of another event.
    pub(super) has_wall_clock: bool,
    /// Whether the settings have the interval of execution samples.
    has_interval: bool,
    /// Whether the settings or the times of samples tell the time of an execution sample.
    pub(super) knows_execution: bool,
    /// Whether the settings tell `wall_nanos`.
    pub(super) knows_wall: bool,
}

impl Sampling {
    /// Takes the interval from the times of a chunk's samples if no setting has it. The JDK writes no settings unless
    /// their event is enabled. `requested_nanos` is the period of the request, if it has one.
    pub(super) fn observe(&mut self, chunk: &Chunk<'_>, types: &mut Types, requested_nanos: Option<i64>) {
        if self.has_interval || !matches!(self.execution, Weight::Nanos(_)) {
            return;
        }
        let mut gaps = Gaps::default();
        let mut record = Record::default();
        for (id, mut cursor) in chunk.events().map_while(Result::ok) {
            if types.name(id) == Some(EXECUTION_SAMPLE) && types.value(id, &mut cursor, &mut record).is_ok() {
                gaps.add_sample(record.number(Slot::Thread), chunk.nanos(record.number(Slot::StartTime)));
            }
        }
        if let Some(nanos) = gaps.period_nanos(requested_nanos) {
            self.execution = Weight::Nanos(nanos);
            self.knows_execution = true;
        }
    }
}

/// The settings of a chunk as they were written.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Settings {
    event: Option<String>,
    interval: Option<i64>,
    wall: Option<i64>,
    alloc: Option<i64>,
    /// Whether async-profiler is older than 3.0.
    is_version_2: bool,
}

impl Settings {
    /// Reads the settings of a chunk, which may follow its samples. Returns `None` if it has none: async-profiler writes
    /// them only into the first chunk.
    pub(super) fn read<'a>(chunk: &Chunk<'a>, types: &mut Types, pools: &Pools<'a>) -> Option<Settings> {
        if !types.has_name(ACTIVE_SETTING) {
            return None;
        }
        let mut settings = Settings::default();
        let mut record = Record::default();
        for (id, mut cursor) in chunk.events().map_while(Result::ok) {
            if types.name(id) != Some(ACTIVE_SETTING) || types.value(id, &mut cursor, &mut record).is_err() {
                continue;
            }
            let name = pools.resolve(record.text(Slot::Name)).unwrap_or_default();
            let value = pools.resolve(record.text(Slot::Value)).unwrap_or_default();
            // Values like `everyChunk` are not intervals.
            let nanos = || i64::try_from(time_text::parse_duration(&value)?.as_nanos()).ok().filter(|n| *n > 0);
            let number = || value.trim().parse().ok().or_else(nanos);
            match (&*name, types.name(record.number(Slot::Id))) {
                ("event", _) if value.len() <= MAX_EVENT_BYTES => settings.event = Some(value.to_string()),
                ("alloc", _) => settings.alloc = number().or(settings.alloc),
                ("version", _) => settings.is_version_2 = value.starts_with("2."),
                ("wall", Some(EXECUTION_SAMPLE)) | ("wall" | "interval" | "period", Some(WALL_CLOCK_SAMPLE)) => {
                    settings.wall = number().or(settings.wall);
                }
                ("interval" | "period", Some(EXECUTION_SAMPLE)) => settings.interval = number().or(settings.interval),
                _ => {}
            }
        }
        (settings != Settings::default()).then_some(settings)
    }

    /// Interprets the settings. `period_nanos` applies to times for which they have no interval.
    pub(super) fn sampling(self, period_nanos: i64) -> Sampling {
        let event = self.event.unwrap_or_default();
        let nanos = |interval: Option<i64>, default: i64| match interval {
            Some(0) => default,
            Some(nanos @ 1..=MAX_INTERVAL_NANOS) => nanos,
            _ => period_nanos,
        };
        let is_wall = event == "wall";
        let is_valid = |interval: Option<i64>| matches!(interval, Some(0..=MAX_INTERVAL_NANOS));
        let wall = self.wall.or(self.interval.filter(|_| is_wall));
        let wall_nanos = nanos(wall, DEFAULT_WALL_NANOS);
        let count = self.interval.filter(|count| *count > 0);
        let execution = match event.as_str() {
            "wall" => Weight::Nanos(wall_nanos),
            "" | "cpu" | "cpu-clock" | "itimer" | "ctimer" => Weight::Nanos(nanos(self.interval, DEFAULT_CPU_NANOS)),
            method if method.contains('.') && !method.contains(':') => Weight::Calls(count.unwrap_or(1)),
            other => Weight::Events(count.unwrap_or_else(|| default_count(other, self.is_version_2))),
        };
        Sampling {
            event,
            execution,
            wall_nanos,
            alloc_bytes: self.alloc.filter(|bytes| *bytes > 0).unwrap_or(DEFAULT_ALLOC_BYTES),
            has_wall_clock: is_wall || self.wall.is_some(),
            has_interval: self.interval.is_some(),
            knows_execution: is_valid(self.interval),
            knows_wall: is_valid(wall),
        }
    }
}

/// Returns the number of events between two samples if async-profiler is not given an interval.
fn default_count(event: &str, is_version_2: bool) -> i64 {
    let is_register = event.strip_prefix('r').is_some_and(|number| u64::from_str_radix(number, 16).is_ok());
    match event {
        "cycles" | "bus-cycles" | "ref-cycles" | "instructions" | "branches" | "branch-instructions" => 1_000_000,
        "cache-references" | "L1-dcache-load-misses" => 1_000_000,
        "cache-misses" | "branch-misses" | "LLC-load-misses" | "dTLB-load-misses" => 1000,
        "context-switches" if !is_version_2 => 2,
        // A counter by its number, or as `unit/descriptor/`.
        _ if is_register || event.ends_with('/') => 1000,
        _ => 1,
    }
}
