//! Profiles a JVM with its flight recorder. Each interval is a recording with a time limit, which ends without the recorder.

mod attach;
mod own_threads;

use std::fs;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;

use flamestore_formats::DecodeLimits;
use flamestore_formats::ingest::{self, IngestParams, IngestRequest};
use flamestore_model::Fault;

use crate::account::Account;
use crate::jvm::own_threads::OwnThreads;
use crate::problem::{Problem, Reason};
use crate::process::open_regular;
use crate::recorder::Recording;
use crate::session::{Profiler, Taken};
use crate::stacks::{MAX_PPROF_BYTES, Stacks};
use crate::target::ProfileKind;
use crate::tool::wait_for;

pub(crate) use attach::Jvm;

const MAX_FILE_BYTES: u64 = 32 << 20;
/// If the recorder is killed, the recording ends this long after the interval.
const GRACE: Duration = Duration::from_secs(10);
/// Each event with one of its settings.
pub(crate) const EVENTS: [(ProfileKind, &str, &str, &str); 4] = [
    (ProfileKind::Cpu, "jdk.ExecutionSample", "period", "10 ms"),
    (ProfileKind::Memory, "jdk.ObjectAllocationSample", "throttle", "150/s"),
    (ProfileKind::Mutex, "jdk.JavaMonitorEnter", "threshold", "10 ms"),
    (ProfileKind::Block, "jdk.ThreadPark", "threshold", "10 ms"),
];

pub(crate) struct FlightRecorder {
    recording: Arc<Recording>,
    jvm: Jvm,
    account: Account,
    own_threads: OwnThreads,
    /// The name of the running recording.
    name: Option<String>,
    /// The first allocation sample of a thread has all its earlier bytes, also those from before the recording.
    has_old_allocations: bool,
}

impl FlightRecorder {
    pub(crate) fn start(recording: Arc<Recording>, jvm: Jvm, is_new: bool) -> Result<Self, Problem> {
        let name = Some(begin(&jvm, &recording)?);
        let (account, own_threads) = (Account::open(jvm.process), OwnThreads::open(jvm.process));
        Ok(FlightRecorder { recording, jvm, account, own_threads, name, has_old_allocations: !is_new })
    }

    /// Ends a recording and returns its file. A JVM that has exited has written it already, unless it was killed.
    fn end(&self, name: &str) -> Vec<u8> {
        let _ = self.jvm.command(&format!("JFR.stop name={name}"));
        let (path, mut bytes) = (self.jvm.tmp(&format!("{name}.jfr")), Vec::new());
        let _ = open_regular(&path).and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
        let _ = fs::remove_file(path);
        bytes
    }
}

/// Starts a recording, and returns its name.
fn begin(jvm: &Jvm, recording: &Recording) -> Result<String, Problem> {
    let name = format!("flamestore-{:016x}", recording.parts.rng.next_u64());
    let mut settings = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?><configuration version=\"2.0\">");
    for (_, event, key, value) in EVENTS.iter().filter(|(kind, ..)| recording.target.wants(*kind)) {
        let setting = |(key, value)| format!("<setting name=\"{key}\">{value}</setting>");
        let all = [("enabled", "true"), ("stackTrace", "true"), (*key, *value)].map(setting).concat();
        settings += &format!("<event name=\"{event}\">{all}</event>");
    }
    let _settings = jvm.create(&format!("{name}.jfc"), &(settings + "</configuration>"))?;
    let seconds = (recording.target.interval + GRACE).as_secs();
    let files = format!("settings=/tmp/{name}.jfc filename=/tmp/{name}.jfr");
    let answer = jvm.command(&format!("JFR.start name={name} {files} duration={seconds}s dumponexit=true"))?;
    if !answer.contains("Started recording") {
        let answer = jvm.summary(&answer.replace(&name, "NAME"));
        // A JVM that is shutting down refuses, too.
        if wait_for(Duration::from_secs(1), || !jvm.process.is_alive()) {
            return Err(Problem::new(Reason::Profiler, "the JVM has ended"));
        }
        return Err(Problem::new(
            Reason::Tool,
            format!("the JVM needs the module jdk.jfr and a writable /tmp: {answer}"),
        ));
    }
    Ok(name)
}

impl Profiler for FlightRecorder {
    fn is_running(&mut self) -> bool {
        self.account.update();
        self.own_threads.tick();
        self.name.is_some()
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        // While two recordings overlap, the JVM keeps its sampler and its compiled code. If the next one cannot start,
        // the session starts again and reports why.
        let next = if is_last { None } else { begin(&self.jvm, &self.recording).ok() };
        let file = std::mem::replace(&mut self.name, next).map(|name| self.end(&name)).unwrap_or_default();
        let mut profiles = decode(file).map_err(|fault| Problem::new(Reason::Profiler, fault.to_string()))?;
        let at = profiles.iter().position(|(kind, _)| *kind == ProfileKind::Cpu);
        let mut cpu = at.map_or_else(Stacks::cpu, |at| profiles.remove(at).1);
        self.account.update();
        let own = self.own_threads.take();
        self.account.settle(&mut cpu, own.iter().map(|(_, nanos)| nanos).sum());
        own.into_iter().for_each(|(stack, nanos)| cpu.add(stack, nanos));
        profiles.push((ProfileKind::Cpu, cpu));
        if std::mem::take(&mut self.has_old_allocations) {
            profiles.retain(|(kind, _)| *kind != ProfileKind::Memory);
        }
        Ok(Taken { profiles, problems: Vec::new() })
    }
}

impl Drop for FlightRecorder {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            self.end(&name);
        }
    }
}

fn decode(file: Vec<u8>) -> Result<Vec<(ProfileKind, Stacks)>, Fault> {
    let params = IngestParams::from_pairs([("name", "jvm"), ("format", "jfr")]);
    let caps = DecodeLimits { max_profile_bytes: MAX_PPROF_BYTES, max_samples: 0, ..DecodeLimits::default() };
    let request = IngestRequest {
        params: &params,
        content_type: "",
        content_encoding: "",
        body: file.into(),
        now_nanos: 0,
        caps,
    };
    let mut profiles = Vec::new();
    // Other recordings of the JVM add their events to the file.
    for profile in ingest::read(&request)?.profiles {
        if let Ok(kind) = profile.name().parse() {
            profiles.push((kind, Stacks::decode(&profile.pprof)?));
        }
    }
    Ok(profiles)
}
