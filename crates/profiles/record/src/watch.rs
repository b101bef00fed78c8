//! Finds the processes of a target, and keeps a session for each.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::thread::JoinHandle;
use std::time::Duration;

use crate::perf::Claims;
use crate::problem::{Problem, Reason};
use crate::process::{Process, Runtime};
use crate::recorder::{Recording, spawn};
use crate::session::Session;
use crate::status::Reporter;
use crate::stop::Stop;
use crate::target::TargetSource;
use crate::tool::is_tool_group;

/// The most profilers of one target.
const MAX_SESSIONS: usize = 32;
/// Searches start often, to catch the start of a command, and become rarer.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const MAX_PAUSE: Duration = Duration::from_secs(1);
/// Among many processes, the pause grows up to this, so that searching takes less than 1 % of a core.
const MAX_SLOW_PAUSE: Duration = Duration::from_secs(10);

struct Running {
    stop: Stop,
    thread: JoinHandle<()>,
}

impl Running {
    fn start(session: Session, attaching: Option<Sender<()>>) -> io::Result<Running> {
        Ok(Running { stop: session.stop.clone(), thread: spawn("record-session", move || session.run(attaching))? })
    }
}

struct Known {
    program: Option<PathBuf>,
    runtime: Runtime,
    /// `None` if the session of the command has the process.
    session: Option<Running>,
}

struct Watch<'a> {
    recording: &'a Arc<Recording>,
    /// The process of a source with an id.
    root: Option<Process>,
    /// Set for a command.
    claims: Option<Claims>,
    known: HashMap<Process, Known>,
    /// Sessions that were told to stop, or that need not be told before the end.
    others: Vec<Running>,
    is_first_search: bool,
}

/// Runs until the recording stops. Drops `attaching` when the profiler of a command is attached.
pub(crate) fn run(recording: &Arc<Recording>, attaching: Sender<()>) {
    let root = match recording.target.source {
        TargetSource::Pid(pid) | TargetSource::Tree(pid) => Process::find(pid).map(|(process, _)| process),
        _ => None,
    };
    let claims = root.filter(|_| matches!(recording.target.source, TargetSource::Tree(_))).map(Claims::new);
    let mut watch = Watch { recording, root, claims, known: HashMap::new(), others: Vec::new(), is_first_search: true };
    if let Some(process) = root.filter(|_| watch.claims.is_some()) {
        let session = Session { is_new: false, ..watch.session(process, Runtime::Native) };
        watch.others.extend(Running::start(session, Some(attaching)));
    } else {
        drop(attaching);
    }
    let mut pause = FIRST_PAUSE;
    loop {
        let started = recording.parts.clock.monotonic_nanos();
        recording.board.report(Reporter::Target, false, watch.search());
        let slow_pause = (recording.parts.clock.since(started) * 100).clamp(MAX_PAUSE, MAX_SLOW_PAUSE);
        if recording.stop.wait(if pause < MAX_PAUSE { pause } else { slow_pause }) {
            break;
        }
        pause = (pause * 6 / 5).min(MAX_PAUSE);
    }
    let all: Vec<Running> = watch.known.into_values().filter_map(|known| known.session).chain(watch.others).collect();
    all.iter().for_each(|session| session.stop.set());
    all.into_iter().for_each(|session| drop(session.thread.join()));
}

impl Watch<'_> {
    fn session(&self, process: Process, runtime: Runtime) -> Session {
        let is_new = !self.is_first_search || self.claims.is_some();
        let (recording, claims) = (self.recording.clone(), self.claims.clone());
        Session { recording, process, runtime, is_new, claims, stop: Stop::default() }
    }

    fn search(&mut self) -> Vec<Problem> {
        let (found, mut problems) = (self.find(), Vec::new());
        // A process keeps its session if it changes its name or loses its parent.
        let ended: Vec<Process> = self.known.keys().copied().filter(|process| !process.is_alive()).collect();
        ended.into_iter().for_each(|process| self.forget(process));
        self.others.retain(|session| !session.thread.is_finished());
        for process in found {
            problems.extend(self.follow(process).err().filter(|_| process.is_alive()));
        }
        if let (TargetSource::Name(name), true) =
            (&self.recording.target.source, self.known.is_empty() && problems.is_empty())
        {
            problems.push(Problem::new(Reason::NotFound, format!("no process is named {name:?}: waiting for one")));
        }
        self.is_first_search = false;
        problems
    }

    fn find(&self) -> Vec<Process> {
        let root = self.root.filter(|root| root.is_alive());
        match &self.recording.target.source {
            TargetSource::Name(name) => {
                let all = Process::all().into_iter().filter(|(_, stat)| !is_tool_group(stat.group));
                all.filter(|(process, stat)| process.is_named(stat, name)).map(|(process, _)| process).collect()
            }
            TargetSource::Tree(_) => root.map(Process::tree).unwrap_or_default(),
            TargetSource::Pid(_) | TargetSource::Url(_) => root.into_iter().collect(),
        }
    }

    /// Starts the session of a process, or replaces it if the process has executed a program of another runtime.
    fn follow(&mut self, process: Process) -> Result<(), Problem> {
        let program = process.program();
        let has_crashed = |known: &Known| known.session.as_ref().is_some_and(|session| session.thread.is_finished());
        if self.known.get(&process).is_some_and(|known| known.program == program && !has_crashed(known)) {
            return Ok(());
        }
        let runtime = match process.runtime() {
            // A process that is ending has no program any more.
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
            runtime => runtime.map_err(|error| Problem::io("read the process", &error))?,
        };
        if let Some(known) =
            self.known.get_mut(&process).filter(|known| known.runtime == runtime && !has_crashed(known))
        {
            known.program = program;
            return Ok(());
        }
        // Without claims, the earlier session has reported the start of the process.
        let is_reported = self.claims.is_none() && self.known.contains_key(&process);
        self.forget(process);
        let mut session = None;
        if self.claims.is_none() || !runtime.uses_perf() {
            if self.known.values().filter(|known| known.session.is_some()).count() >= MAX_SESSIONS {
                return Err(Problem::new(Reason::Limit, format!("only {MAX_SESSIONS} of the processes are profiled")));
            }
            let mut new = self.session(process, runtime);
            new.is_new &= !is_reported;
            let started = Running::start(new, None);
            session = Some(started.map_err(|error| Problem::io("start a thread", &error))?);
        }
        self.known.insert(process, Known { program, runtime, session });
        Ok(())
    }

    fn forget(&mut self, process: Process) {
        if let Some(session) = self.known.remove(&process).and_then(|known| known.session) {
            session.stop.set();
            self.others.push(session);
        }
    }
}
