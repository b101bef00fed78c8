//! Drives the profilers of one runtime: takes their profiles in each interval, and starts them again if one fails.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::Duration;

use flamestore_model::labels::names;
use flamestore_model::senders::{JAVA_SPY, PYTHON_SPY, RECORDER_LABEL};

use crate::jvm::{self, FlightRecorder, Jvm, ThreadDumps};
use crate::perf::Perf;
use crate::problem::{Problem, Reason};
use crate::process::{Process, Runtime};
use crate::python::{PySpy, WallPySpy};
use crate::recorder::Recording;
use crate::stacks::Stacks;
use crate::status::Reporter;
use crate::stop::Stop;
use crate::system::host_name;
use crate::target::ProfileKind;
use crate::tree::ProcessTree;

const TICK: Duration = Duration::from_millis(100);
const MAX_WAIT: Duration = Duration::from_secs(60);
/// A runtime that is starting refuses profilers, and a command may still turn out to need another one.
const SETTLING: Duration = Duration::from_millis(1500);
/// The earlier time of an older process is not recorded.
pub(crate) const MAX_START_UP: Duration = Duration::from_secs(30);
const INSTEAD_OF_WALL: &str = "for Go, record the type goroutines from the URL of /debug/pprof; for Node.js, use its SDK; \
                               for native code, use the off-CPU profiles of an eBPF agent";

pub(crate) trait Profiler {
    /// Called in every tick.
    fn is_running(&mut self) -> bool;

    /// Returns the profiles since the last call, without their times. Unless it `is_last`, the profiler goes on.
    fn take(&mut self, is_last: bool) -> Result<Taken, Problem>;
}

impl Profiler for Vec<Box<dyn Profiler>> {
    fn is_running(&mut self) -> bool {
        self.iter_mut().all(|profiler| profiler.is_running())
    }

    fn take(&mut self, is_last: bool) -> Result<Taken, Problem> {
        let mut all = Taken::default();
        for profiler in self {
            let Taken { profiles, problems } = profiler.take(is_last)?;
            all.profiles.extend(profiles);
            all.problems.extend(problems);
        }
        Ok(all)
    }
}

#[derive(Default)]
pub(crate) struct Taken {
    pub(crate) profiles: Vec<(ProfileKind, Stacks)>,
    pub(crate) problems: Vec<Problem>,
}

pub(crate) struct Session {
    pub(crate) recording: Arc<Recording>,
    pub(crate) tree: Arc<ProcessTree>,
    /// For a runtime that uses perf, this is the root, and the session has the whole tree.
    pub(crate) process: Process,
    pub(crate) runtime: Runtime,
    /// Whether the process has started during the recording, and has no profile yet.
    pub(crate) is_new: bool,
    pub(crate) stop: Stop,
}

impl Session {
    /// Runs until the process ends or `stop` is set. Drops `attaching` after the first attempt to start the profiler.
    pub(crate) fn run(mut self, attaching: Option<Sender<()>>) {
        // Perf may record a process whose own profiler has already failed.
        if self.runtime.uses_perf() {
            self.recording.board.expect(self.reporter());
        }
        if self.kinds().any(|kind| self.recording.target.wants(kind)) {
            self.keep_recording(attaching);
        } else {
            drop(attaching);
            self.stop.wait(SETTLING);
            self.report(false, Vec::new());
            self.stop.wait(Duration::MAX);
        }
        self.recording.board.report(self.reporter(), false, Vec::new());
    }

    fn keep_recording(&mut self, mut attaching: Option<Sender<()>>) {
        let clock = self.recording.parts.clock.clone();
        let started = clock.monotonic_nanos();
        let mut wait = TICK;
        let mut was_ignored = false;
        loop {
            let attempt = clock.monotonic_nanos();
            let age = self.process.age().filter(|age| self.is_new && *age < MAX_START_UP);
            self.is_new = age.is_some();
            let profiler = self.start(&mut was_ignored);
            drop(attaching.take());
            let failure = profiler.and_then(|mut profiler| self.record(&mut profiler, attempt, age)).err();
            if clock.since(attempt) > MAX_WAIT {
                wait = TICK;
            }
            if clock.since(started) >= SETTLING && self.is_alive() {
                self.report(false, failure.iter().cloned().collect());
            }
            if self.stop.wait(wait) || !self.is_alive() || self.has_other_runtime() {
                // A short command must tell what it lacked, too. Other failures may be due to its end.
                return self.report(false, failure.into_iter().filter(|why| why.reason != Reason::Profiler).collect());
            }
            wait = (wait * 2).min(MAX_WAIT);
        }
    }

    fn start(&self, was_ignored: &mut bool) -> Result<Vec<Box<dyn Profiler>>, Problem> {
        let Session { recording, tree, process, is_new, .. } = self;
        let wants = |kind: ProfileKind| recording.target.wants(kind);
        let mut profilers = Vec::<Box<dyn Profiler>>::new();
        // A claim that no profiler keeps still tells the session of the tree that this one reports the types.
        let claim = || tree.claim(*process, *is_new);
        match self.runtime {
            Runtime::Native | Runtime::Node | Runtime::Dotnet => {
                profilers.push(Box::new(Perf::start(recording, tree, *is_new)?))
            }
            Runtime::Python => {
                let claim = claim();
                if wants(ProfileKind::Cpu) {
                    profilers.push(Box::new(PySpy::start(recording, claim)?));
                }
                if wants(ProfileKind::Wall) {
                    profilers.push(Box::new(WallPySpy::start(recording, *process)?));
                }
            }
            Runtime::Jvm => {
                let claim = claim();
                if jvm::KINDS.into_iter().any(wants) {
                    let jvm = Jvm::open(*process)?;
                    profilers.push(Box::new(FlightRecorder::start(
                        recording.clone(),
                        jvm,
                        claim,
                        *is_new,
                        was_ignored,
                    )?));
                }
                if wants(ProfileKind::Wall) {
                    let jvm = Jvm::open(*process)?;
                    jvm.attach(was_ignored)?;
                    profilers.push(Box::new(ThreadDumps::start(recording, jvm)?));
                }
            }
        }
        // Wall time starts last and is taken first, so that it lacks the time that the other profiler needs for both.
        profilers.reverse();
        Ok(profilers)
    }

    fn is_alive(&self) -> bool {
        if self.runtime.uses_perf() { self.tree.is_alive() } else { self.process.is_alive() }
    }

    /// Submits profiles until the profiler, the process or the session ends. `age` is that of a new process at the `attempt`.
    fn record(&mut self, profiler: &mut dyn Profiler, attempt: u64, age: Option<Duration>) -> Result<(), Problem> {
        let recording = self.recording.clone();
        let clock = &recording.parts.clock;
        let target = &recording.target;
        let host = host_name();
        let mut version = Version::default();
        let instance = format!("{host}:{}", self.process.pid);
        let mut start_nanos = clock.now_nanos();
        let mut started = clock.monotonic_nanos();
        let mut has_reported = false;
        // The first profile also has the time before the profiler had attached.
        let earlier = match age {
            None if self.runtime.uses_perf() => Duration::ZERO,
            age => age.unwrap_or_default() + clock.since(attempt),
        };
        let mut earlier_nanos = i64::try_from(earlier.as_nanos()).unwrap_or_default();
        loop {
            let (is_last, has_stopped) = loop {
                version.update(self.process);
                let is_last = self.stop.wait(TICK) || !self.is_alive() || self.has_left_runtime(&version);
                // Asking can move time into the next profile, so one must follow.
                let has_stopped = !is_last && !profiler.is_running();
                if is_last || has_stopped || clock.since(started) >= target.interval {
                    break (is_last, has_stopped);
                }
                // A profiler that fails at once must not clear its problem for a moment.
                if !has_reported && clock.since(started) >= SETTLING {
                    self.report(true, Vec::new());
                    has_reported = true;
                }
            };
            let end_nanos = clock.now_nanos();
            let ended = clock.monotonic_nanos();
            let Taken { profiles, problems } = profiler.take(is_last)?;
            self.is_new = false;
            let labels = [
                ("host", host.as_str()),
                ("instance", &instance),
                ("version", &version.text),
                (names::SPY, self.spy()),
                RECORDER_LABEL,
            ];
            for (kind, mut stacks) in profiles.into_iter().filter(|(kind, _)| target.wants(*kind)) {
                // The kernel has no account of earlier wall time.
                let earlier_nanos = if kind == ProfileKind::Wall { 0 } else { earlier_nanos };
                stacks.start_nanos = start_nanos - earlier_nanos;
                stacks.duration_nanos = ended.saturating_sub(started).cast_signed() + earlier_nanos;
                recording.submit(kind, &stacks, &labels);
            }
            earlier_nanos = 0;
            self.report(true, problems);
            // Naming the addresses of a large program takes seconds. If it has ended meanwhile, its last samples remain.
            if is_last || (has_stopped && self.is_alive()) {
                return Ok(());
            }
            start_nanos = end_nanos;
            started = ended;
            has_reported = true;
        }
    }

    /// Ends the session if Python or a JVM has executed a program of another runtime. The next search may be a second away.
    fn has_left_runtime(&self, version: &Version) -> bool {
        let has_left = self.process.program() != version.programs[0] && self.has_other_runtime();
        if has_left {
            self.stop.set();
        }
        has_left
    }

    fn has_other_runtime(&self) -> bool {
        !self.runtime.uses_perf() && self.process.runtime().is_ok_and(|runtime| runtime != self.runtime)
    }

    fn kinds(&self) -> impl Iterator<Item = ProfileKind> {
        let wall = (!self.runtime.uses_perf()).then_some(ProfileKind::Wall);
        jvm::KINDS.into_iter().filter(|kind| self.runtime == Runtime::Jvm || *kind == ProfileKind::Cpu).chain(wall)
    }

    fn spy(&self) -> &'static str {
        match self.runtime {
            Runtime::Native | Runtime::Node | Runtime::Dotnet => "perf",
            Runtime::Python => PYTHON_SPY,
            Runtime::Jvm => JAVA_SPY,
        }
    }

    fn reporter(&self) -> Reporter {
        if self.runtime.uses_perf() { Reporter::Tree(self.process.pid) } else { Reporter::Process(self.process.pid) }
    }

    /// Adds the profile types that the runtime lacks.
    fn report(&self, is_recording: bool, mut problems: Vec<Problem>) {
        // Python processes and JVMs report their own types, and may be all that a tree has.
        let has_others = self.runtime.uses_perf() && self.tree.has_had_claims();
        if !is_recording && has_others && !self.tree.needs_perf() {
            problems.clear();
        }
        let wanted = self.recording.target.kinds.iter().filter(|_| !has_others);
        for kind in wanted.filter(|wanted| self.kinds().all(|kind| kind != **wanted)) {
            let advice = if *kind == ProfileKind::Wall {
                INSTEAD_OF_WALL
            } else {
                "use its SDK, or for Go the URL of /debug/pprof"
            };
            let message = format!("the profiler of this runtime gives no {} profiles: {advice}", kind.as_str());
            problems.push(Problem::new(Reason::ProfileType, message));
        }
        self.recording.board.report(self.reporter(), is_recording, problems);
    }
}

/// The version of a process, which changes if it executes another program.
#[derive(Default)]
struct Version {
    /// In the last two ticks.
    programs: [Option<PathBuf>; 2],
    text: String,
}

impl Version {
    fn update(&mut self, process: Process) {
        let program = process.program();
        // A program has no environment in its first moment, so it is read twice. A command starts as a copy of the recorder.
        if program.is_some() && program != self.programs[0] && program != std::env::current_exe().ok() {
            self.text = process.version().unwrap_or_default();
        }
        self.programs = [self.programs[1].take(), program];
    }
}
