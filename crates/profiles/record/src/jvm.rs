//! Profiles a JVM with its flight recorder. Each interval is a recording with a time limit, which ends without the recorder.

mod attach;
mod dump;
mod launch;
mod sight;
mod wall;

use std::sync::Arc;
use std::time::Duration;

use flamestore_formats::ingest::{self, IngestRequest};
use flamestore_formats::{DecodeLimits, IngestParams};
use flamestore_model::Fault;
use flamestore_model::senders::THREAD_ID_LABEL;

use crate::account::{Account, Seen, Usage};
use crate::budget::CpuBudget;
use crate::jvm::sight::JavaCode;
use crate::problem::{Problem, Reason};
use crate::recorder::Recording;
use crate::session::{Profiler, Taken};
use crate::stacks::{MAX_PPROF_BYTES, Stacks};
use crate::target::ProfileKind;
use crate::tool::wait_for;
use crate::tree::Claim;

pub(crate) use attach::Jvm;
pub use dump::dumped_threads;
pub use launch::FirstRecording;
pub(crate) use wall::ThreadDumps;

/// If the recorder is killed, the recording ends this long after the interval.
const GRACE: Duration = Duration::from_secs(10);
/// The default is 64. A JVM whose flight recorder has run before keeps its depth.
const STACK_DEPTH: u32 = 1024;
/// A JVM needs about a second to start the recording in its options.
const LAUNCH_TIMEOUT: Duration = Duration::from_secs(10);
const MAX_THREAD_POOLS: usize = 16;
pub(crate) const KINDS: [ProfileKind; 4] =
    [ProfileKind::Cpu, ProfileKind::Memory, ProfileKind::Mutex, ProfileKind::Block];

pub(crate) struct FlightRecorder {
    recording: Arc<Recording>,
    jvm: Jvm,
    account: Account,
    code: JavaCode,
    /// The time before the first recording, until it is in a profile.
    start_up: Option<Usage>,
    /// The name of the running recording.
    name: Option<String>,
    /// The name of the recording that the JVM has started itself.
    first_name: Option<String>,
    /// The first allocation sample of a thread has all its earlier bytes, also those from before the recording.
    has_old_allocations: bool,
}

impl FlightRecorder {
    /// See [`Jvm::attach`] for `was_ignored`.
    pub(crate) fn start(
        recording: Arc<Recording>,
        jvm: Jvm,
        claim: Claim,
        is_new: bool,
        was_ignored: &mut bool,
    ) -> Result<Self, Problem> {
        if let Some(name) = launch::name_of_recording(jvm.process).filter(|_| is_new) {
            return FlightRecorder::adopt(recording, jvm, claim, name, was_ignored);
        }
        jvm.attach(was_ignored)?;
        let code = JavaCode::of(&jvm);
        jvm.command(&format!("JFR.configure stackdepth={STACK_DEPTH}"))?;
        let name = Some(begin(&jvm, &recording)?);
        let mut account = Account::open(&recording, claim);
        let start_up = Some(account.cut(false));
        Ok(FlightRecorder {
            recording,
            jvm,
            account,
            code,
            start_up,
            name,
            first_name: None,
            has_old_allocations: !is_new,
        })
    }

    /// Takes over the recording that a JVM starts itself.
    fn adopt(
        recording: Arc<Recording>,
        jvm: Jvm,
        claim: Claim,
        name: String,
        was_ignored: &mut bool,
    ) -> Result<Self, Problem> {
        // The main thread sets the flight recorder up. Its sampler starts last, just before the program.
        let is_sampling = || jvm.has_thread(|name| name.starts_with("JFR") && name.contains("Samp"));
        let is_ready = || jvm.handles_sigquit() && (is_sampling() || !recording.target.wants(ProfileKind::Cpu));
        wait_for(LAUNCH_TIMEOUT, || is_ready() || !jvm.process.is_alive());
        let mut account = Account::open(&recording, claim);
        let before_program = account.cut(false);
        // The set-up takes over a second of CPU time, in which a short program that is 50 % slower looks 20 % slower. Only the
        // command itself is found so early that this time has none of its program.
        let is_command = recording.tree.as_ref().is_some_and(|tree| tree.root == jvm.process);
        let start_up = if is_command && is_sampling() { None } else { Some(before_program) };
        // A JVM that has ended has written its recording.
        if let Err(problem) = jvm.attach(was_ignored)
            && jvm.process.is_alive()
        {
            return Err(problem);
        }
        let code = JavaCode::of(&jvm);
        let name = Some(name);
        let first_name = name.clone();
        Ok(FlightRecorder { recording, jvm, account, code, start_up, name, first_name, has_old_allocations: false })
    }

    /// Ends a recording and returns its file. A JVM that has exited has written it already, unless it was killed.
    fn end(&self, name: &str) -> Vec<u8> {
        if self.first_name.as_deref() == Some(name) {
            // The JVM chooses a name with the same start if it exits.
            let start = format!("hotspot-pid-{}-", self.jvm.inner_pid);
            let _ = self.jvm.command(&format!("JFR.stop name={name} filename=/tmp/{name}/{start}stopped.jfr"));
            return self.jvm.take_file_in(name, &start).unwrap_or_default();
        }
        let _ = self.jvm.command(&format!("JFR.stop name={name}"));
        self.jvm.take_file(&format!("{name}.jfr")).unwrap_or_default()
    }
}

/// The flight recorder takes whole milliseconds.
fn period_millis(budget: &CpuBudget) -> i64 {
    budget.shortest_period_nanos() / 1_000_000
}

/// Returns each event with one of its settings.
fn events(period: &str) -> [(ProfileKind, &str, &str, &str); KINDS.len()] {
    [
        (ProfileKind::Cpu, "jdk.ExecutionSample", "period", period),
        (ProfileKind::Memory, "jdk.ObjectAllocationSample", "throttle", "150/s"),
        (ProfileKind::Mutex, "jdk.JavaMonitorEnter", "threshold", "10ms"),
        (ProfileKind::Block, "jdk.ThreadPark", "threshold", "10ms"),
    ]
}

/// Starts a recording, and returns its name.
fn begin(jvm: &Jvm, recording: &Recording) -> Result<String, Problem> {
    let name = format!("flamestore-{:016x}", recording.parts.rng.next_u64());
    let mut settings = String::from("<?xml version=\"1.0\" encoding=\"UTF-8\"?><configuration version=\"2.0\">");
    let period = format!("{}ms", period_millis(&recording.budget));
    for (_, event, key, value) in events(&period).into_iter().filter(|(kind, ..)| recording.target.wants(*kind)) {
        let setting = |(key, value)| format!("<setting name=\"{key}\">{value}</setting>");
        let all = [("enabled", "true"), ("stackTrace", "true"), (key, value)].map(setting).concat();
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
        self.name.is_some()
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        // While two recordings overlap, the JVM keeps its sampler and its compiled code. If the next one cannot start,
        // the session starts again and reports why.
        let next = if is_last || self.name.is_none() { None } else { begin(&self.jvm, &self.recording).ok() };
        let usage = self.account.cut(next.is_none());
        let file = std::mem::replace(&mut self.name, next).map(|name| self.end(&name)).unwrap_or_default();
        let mut seen = Seen { period_nanos: period_millis(&self.recording.budget) * 1_000_000, ..Seen::default() };
        let mut profiles = Vec::new();
        let mut problems = Vec::new();
        let decoded = decode(file, seen.period_nanos);
        let unreadable = |fault: Fault| problems.push(Problem::new(Reason::Profiler, fault.to_string()));
        for (kind, stacks) in decoded.map_err(unreadable).unwrap_or_default() {
            let mut all = Stacks::default();
            for (thread, stacks) in stacks.split_by(THREAD_ID_LABEL) {
                match kind {
                    ProfileKind::Cpu => seen.by_thread.entry(thread.as_deref().and_then(kernel_thread)).or_default(),
                    _ => &mut all,
                }
                .add_all(stacks);
            }
            profiles.push((kind, all));
        }
        let mut cpu = Stacks::cpu();
        if let Some(start_up) = self.start_up.take() {
            self.account.add_start_up(&start_up, &mut cpu);
        }
        self.account.divide(&usage, seen, &self.code, &mut cpu);
        problems.extend(self.account.take_advice(&cpu).filter(|_| self.recording.target.wants(ProfileKind::Cpu)));
        profiles.push((ProfileKind::Cpu, cpu));
        if std::mem::take(&mut self.has_old_allocations) {
            profiles.retain(|(kind, _)| *kind != ProfileKind::Memory);
        }
        Ok(Taken { profiles, problems })
    }
}

/// A virtual thread has the id 0, and its samples do not name its carrier. All threads are then settled together.
fn kernel_thread(id: &str) -> Option<u32> {
    id.parse().ok().filter(|id| *id != 0)
}

impl Drop for FlightRecorder {
    fn drop(&mut self) {
        if let Some(name) = self.name.take() {
            self.end(&name);
        }
    }
}

fn decode(file: Vec<u8>, period_nanos: i64) -> Result<Vec<(ProfileKind, Stacks)>, Fault> {
    let rate = (1_000_000_000 / period_nanos).to_string();
    let params = IngestParams::from_pairs([("name", "jvm"), ("format", "jfr"), ("sampleRate", &rate)]);
    let caps = DecodeLimits {
        max_profile_bytes: MAX_PPROF_BYTES,
        max_samples: 0,
        max_depth: 0,
        max_thread_pools: MAX_THREAD_POOLS,
        has_details: true,
        ..DecodeLimits::default()
    };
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
        if let Some(kind) = KINDS.into_iter().find(|kind| kind.profile_name() == profile.name()) {
            profiles.push((kind, Stacks::decode(&profile.pprof)?));
        }
    }
    Ok(profiles)
}
