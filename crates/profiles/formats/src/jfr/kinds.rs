//! The events that are read, and the profile types that they become.

use crate::jfr::allocations::ALLOCATION_SAMPLE;
use crate::jfr::datadog;
use crate::jfr::metadata::Slot;
use crate::jfr::sampling::{EXECUTION_SAMPLE, WALL_CLOCK_SAMPLE};

/// Available since JDK 25. If these events exist, CPU time is computed from them only.
pub(super) const CPU_TIME_SAMPLE: &str = "jdk.CPUTimeSample";

/// The profile type of an event type.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum ProfileKind {
    Cpu,
    Wall,
    AllocInNewTlab,
    AllocOutsideTlab,
    AllocSample,
    MonitorEnter,
    ThreadPark,
    Live,
    LiveBytes,
    Malloc,
    MethodTrace,
    MethodCalls,
    PerfEvents,
    DatadogCpu,
    DatadogWall,
    DatadogAllocations,
    DatadogHeap,
}

/// Names and units of a profile type.
pub(super) struct Shape {
    /// `__name__`.
    pub(super) name: &'static str,
    /// Types and units of one or two columns.
    pub(super) columns: &'static [(&'static str, &'static str)],
    pub(super) period_type: (&'static str, &'static str),
}

impl ProfileKind {
    pub(super) fn shape(self) -> Shape {
        type Columns = &'static [(&'static str, &'static str)];
        let (name, columns, period_type): (_, Columns, _) = match self {
            ProfileKind::Cpu | ProfileKind::DatadogCpu => {
                ("process_cpu", &[("cpu", "nanoseconds")], ("cpu", "nanoseconds"))
            }
            ProfileKind::Wall | ProfileKind::DatadogWall => {
                ("wall", &[("wall", "nanoseconds")], ("wall", "nanoseconds"))
            }
            ProfileKind::AllocInNewTlab => (
                "memory",
                &[("alloc_in_new_tlab_objects", "count"), ("alloc_in_new_tlab_bytes", "bytes")],
                ("space", "bytes"),
            ),
            ProfileKind::AllocOutsideTlab => (
                "memory",
                &[("alloc_outside_tlab_objects", "count"), ("alloc_outside_tlab_bytes", "bytes")],
                ("space", "bytes"),
            ),
            ProfileKind::AllocSample => {
                ("memory", &[("alloc_sample_objects", "count"), ("alloc_sample_bytes", "bytes")], ("space", "bytes"))
            }
            ProfileKind::MonitorEnter => {
                ("mutex", &[("contentions", "count"), ("delay", "nanoseconds")], ("mutex", "count"))
            }
            ProfileKind::ThreadPark => {
                ("block", &[("contentions", "count"), ("delay", "nanoseconds")], ("block", "count"))
            }
            ProfileKind::Live => ("memory", &[("live", "count")], ("objects", "count")),
            ProfileKind::LiveBytes => ("memory", &[("inuse_space", "bytes")], ("space", "bytes")),
            ProfileKind::DatadogAllocations => {
                ("memory", &[("alloc_objects", "count"), ("alloc_space", "bytes")], ("space", "bytes"))
            }
            ProfileKind::DatadogHeap => {
                ("memory", &[("inuse_objects", "count"), ("inuse_space", "bytes")], ("space", "bytes"))
            }
            ProfileKind::MethodTrace => ("method", &[("calls", "count"), ("duration", "nanoseconds")], ("", "")),
            ProfileKind::MethodCalls => ("method", &[("calls", "count")], ("", "")),
            ProfileKind::PerfEvents => ("perf", &[("events", "count")], ("", "")),
            ProfileKind::Malloc => ("memory", &[("malloc_objects", "count"), ("malloc_bytes", "bytes")], ("", "")),
        };
        Shape { name, columns, period_type }
    }

    pub(super) fn is_of_datadog(self) -> bool {
        use ProfileKind::{DatadogAllocations, DatadogCpu, DatadogHeap, DatadogWall};
        matches!(self, DatadogCpu | DatadogWall | DatadogAllocations | DatadogHeap)
    }

    /// Returns the kind that measures the same in the chunk of Datadog's profiler. Only that one counts if a recording has both.
    pub(super) fn replacement(self) -> Option<ProfileKind> {
        match self {
            ProfileKind::Cpu => Some(ProfileKind::DatadogCpu),
            ProfileKind::AllocInNewTlab | ProfileKind::AllocOutsideTlab | ProfileKind::AllocSample => {
                Some(ProfileKind::DatadogAllocations)
            }
            _ => None,
        }
    }
}

/// An event type that is read.
#[derive(Debug, Clone, Copy)]
pub(super) enum Event {
    ExecutionSample,
    /// A sample with its CPU time.
    CpuTimeSample,
    CpuTimeSamplesLost,
    WallClockSample,
    AllocationSample,
    /// Counts one, and the amount in a field.
    Amount(ProfileKind, Slot),
    /// Counts one, and its duration in ticks.
    Lasting(ProfileKind),
    /// Counts one, and the bytes that it stands for as another profile type.
    LiveObject,
    /// Counts a number of intervals.
    DatadogSample(ProfileKind),
    DatadogAllocation,
    DatadogLiveObject,
    CpuLoad,
    CpuInformation,
    /// It can have a stack, but has no profile type.
    Ignored,
}

impl Event {
    pub(super) fn of(name: &str) -> Option<Event> {
        Some(match name {
            EXECUTION_SAMPLE => Event::ExecutionSample,
            CPU_TIME_SAMPLE => Event::CpuTimeSample,
            "jdk.CPUTimeSamplesLost" => Event::CpuTimeSamplesLost,
            WALL_CLOCK_SAMPLE => Event::WallClockSample,
            "jdk.ObjectAllocationInNewTLAB" => Event::Amount(ProfileKind::AllocInNewTlab, Slot::TlabSize),
            "jdk.ObjectAllocationOutsideTLAB" => Event::Amount(ProfileKind::AllocOutsideTlab, Slot::AllocationSize),
            ALLOCATION_SAMPLE => Event::AllocationSample,
            "profiler.Malloc" => Event::Amount(ProfileKind::Malloc, Slot::Size),
            "jdk.JavaMonitorEnter" | "profiler.NativeLock" => Event::Lasting(ProfileKind::MonitorEnter),
            "jdk.MethodTrace" => Event::Lasting(ProfileKind::MethodTrace),
            "jdk.ThreadPark" => Event::Lasting(ProfileKind::ThreadPark),
            "profiler.LiveObject" => Event::LiveObject,
            "datadog.ExecutionSample" => Event::DatadogSample(ProfileKind::DatadogCpu),
            "datadog.MethodSample" => Event::DatadogSample(ProfileKind::DatadogWall),
            "datadog.ObjectSample" => Event::DatadogAllocation,
            datadog::LIVE_OBJECT => Event::DatadogLiveObject,
            "jdk.CPULoad" => Event::CpuLoad,
            "jdk.CPUInformation" => Event::CpuInformation,
            _ => return None,
        })
    }
}
