//! Recognises the code of profilers, and of the agents that contain them.
//!
//! | code | example | counts as profiling |
//! |---|---|---|
//! | a [profiler](PROFILERS) | `com.datadoghq` | all stacks through it, also below own code |
//! | an [agent](AGENTS) | `ddtrace` | its own work, if no own code calls it |
//!
//! An agent also traces. So it wraps the calls of other libraries, whose work stays theirs, and own code can call it too
//! often.

use super::known::{has, has_start_of};

/// The one library of the native code of all profilers.
pub(super) const NATIVE_PROFILER: &str = "native profiler";

/// The libraries that record, serve and upload profiles, or their first parts.
pub const PROFILERS: [&str; 18] = [
    "@datadog/pprof",
    "@google-cloud/profiler",
    "@pyroscope",
    "@sentry/profiling-node",
    "codeguru_profiler_agent",
    "com.datadog",
    "com.datadoghq",
    "github.com/felixge/fgprof",
    "github.com/grafana/pyroscope-go",
    "github.com/pyroscope-io/client",
    "googlecloudprofiler",
    "io.pyroscope",
    "jdk.jfr",
    NATIVE_PROFILER,
    "net/http/pprof",
    "one.profiler",
    "pyroscope",
    "stackprof",
];

/// The libraries of agents that have a profiler, with their clients for metrics.
pub const AGENTS: [&str; 15] = [
    "@datadog",
    "Datadog",
    "DDTrace",
    "com.appdynamics",
    "com.dynatrace",
    "com.newrelic",
    "com.splunk",
    "com.timgroup",
    "datadog",
    "dd-trace",
    "ddtrace",
    "github.com/DataDog/datadog-go",
    "github.com/DataDog/dd-trace-go",
    "gopkg.in/DataDog",
    "newrelic",
];

/// The starts of the names of binaries. Agents for Java unpack theirs under a name with a random end.
const BINARIES: &str = "Datadog.Profiler.Native Pyroscope.Profiler.Native datadog-profiling dd_pprof libasyncProfiler \
    libdatadog_profiling libdd_profiling libdd_wrapper libjavaProfiler";

/// The C++ classes of async-profiler, and of Datadog's profiler, which derives from it.
const CLASSES_IN_JVM: &str = "BaseWallClock CTimer CallTraceStorage FlightRecorder ITimer LivenessTracker LockTracer \
    ObjectSampler PerfEvents ProfiledThread Profiler Recording StackWalker ThreadFilter WallClock WallClockASGCT \
    WallClockJVMTI";

/// The starts of their native methods, and of the functions of the JDK's flight recorder.
const STARTS_IN_JVM: &str =
    "JavaCritical_com_datadoghq_ Java_com_datadoghq_ Java_one_profiler_ Jfr jfr_ recorderthread_entry";

pub fn is_profiler(library: &str) -> bool {
    is_within(&PROFILERS, library)
}

pub fn is_agent(library: &str) -> bool {
    is_within(&AGENTS, library)
}

fn is_within(list: &[&str], library: &str) -> bool {
    let mut rests = list.iter().filter_map(|listed| library.strip_prefix(listed));
    rests.any(|rest| rest.is_empty() || rest.starts_with(['.', '/', '\\']))
}

pub(super) fn is_binary_of_profiler(file: &str) -> bool {
    has_start_of(BINARIES, file)
}

/// Returns whether a native function in a JVM is a profiler's. A flight recording can lack its binary.
pub(super) fn is_profiler_in_jvm(function: &str) -> bool {
    let class = function.split_once("::").map(|(class, _)| class);
    class.is_some_and(|class| has(CLASSES_IN_JVM, class)) || has_start_of(STARTS_IN_JVM, function)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::frame::{CodeKind, Frame, OwnCode};

    /// Each line has a name, a file, and what the frame is.
    const FRAMES: &str = r"
        .WallClockASGCT::sharedSignalHandler||profiler
        .Java_com_datadoghq_profiler_JavaProfiler_dump0||profiler
        .JfrRecorderService::flushpoint||profiler
        /tmp/libjavaProfiler8841.so.Profiler::recordSample||profiler
        libasyncProfiler-linux-x64.so.WallClock::timerLoop||profiler
        com/datadog/debugger/sink/ProbeStatusSink.flush||profiler
        jdk/jfr/internal/PlatformRecorder.periodicTask||profiler
        datadog/trace/util/AgentTaskScheduler$Worker.run||agent
        com/timgroup/statsd/StatsDSender$1.run||agent
        github.com/DataDog/dd-trace-go/v2/profiler.(*profiler).collect||agent
        github.com/DataDog/datadog-go/v5/statsd.(*ClientEx).watch||agent
        gopkg.in/DataDog/dd-trace-go.v1/profiler.Start||agent
        periodic|ddtrace/profiling/scheduler.py|agent
        flush|/app/node_modules/dd-trace/packages/dd-trace/src/writer.js|agent
        flush|/usr/local/bundle/gems/datadog-2.1.0/lib/datadog/profiling/exporter.rb|agent
        Datadog.Trace.Agent.AgentWriter.Flush||agent
        DDTrace\Integrations\Integration::load||agent
        .Monitor::wait||other
        .ProfileData::print||other
        com/datadoghouse/Kennel.open||other
        github.com/DataDog/zstd.Compress||other
        Profiler::start||other";

    #[test]
    fn profilers_and_agents_are_recognised_in_each_language() {
        for line in FRAMES.lines().skip(1) {
            let [name, file, expected] = line.trim().split('|').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let origin = Frame { name, file, ..Frame::default() }.origin(OwnCode::default());
            let found = match &*origin.library {
                _ if origin.kind == CodeKind::Own => "other",
                library if is_profiler(library) => "profiler",
                library if is_agent(library) => "agent",
                _ => "other",
            };
            assert_eq!(found, expected, "{name}: {origin:?}");
        }
    }
}
