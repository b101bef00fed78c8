//! The state of a target, which its threads report.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use crate::backlog::Refusal;
use crate::problem::{Problem, Reason};

/// A target logs this many different messages for each reason.
const MAX_LOGGED: usize = 8;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Status {
    /// The processes that are being profiled, or 1 for a URL that answers.
    pub instances: usize,
    /// It is not known yet whether perf works.
    pub is_starting: bool,
    pub pushed: u64,
    /// Profiles that did not fit into the backlog, or that the server refused.
    pub dropped: u64,
    pub problems: BTreeSet<Problem>,
}

/// The thread that reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reporter {
    Target,
    Backlog,
    Tree(u32),
    Process(u32),
}

impl Reporter {
    fn pid(self) -> Option<u32> {
        match self {
            Reporter::Tree(pid) | Reporter::Process(pid) => Some(pid),
            Reporter::Target | Reporter::Backlog => None,
        }
    }
}

pub struct Board {
    state: Mutex<State>,
    log: Box<dyn Fn(&Problem) + Send + Sync>,
}

#[derive(Default)]
struct State {
    reports: BTreeMap<Reporter, (bool, Vec<Problem>)>,
    starting: BTreeSet<Reporter>,
    logged: BTreeMap<Reason, BTreeSet<String>>,
    pushed: u64,
    dropped: u64,
}

impl Board {
    pub fn new(log: impl Fn(&Problem) + Send + Sync + 'static) -> Self {
        Board { state: Mutex::default(), log: Box::new(log) }
    }

    /// Announces the first report of a session.
    pub(crate) fn expect(&self, reporter: Reporter) {
        self.state.lock().starting.insert(reporter);
    }

    /// Replaces the earlier report, and logs the problems that have never been logged.
    pub(crate) fn report(&self, reporter: Reporter, is_recording: bool, problems: Vec<Problem>) {
        let mut state = self.state.lock();
        state.starting.remove(&reporter);
        for problem in &problems {
            let logged = state.logged.entry(problem.reason).or_default();
            if logged.len() < MAX_LOGGED && logged.insert(problem.message.clone()) {
                (self.log)(problem);
            }
        }
        match is_recording || !problems.is_empty() {
            true => state.reports.insert(reporter, (is_recording, problems)),
            false => state.reports.remove(&reporter),
        };
    }

    /// Reports the outcome of the last push.
    pub fn report_push(&self, refusal: Option<&Refusal>) {
        let problem = refusal.map(|refusal| {
            let fate = if refusal.is_temporary { "profiles wait for the server" } else { "a profile was refused" };
            Problem::new(Reason::Push, format!("{fate}: {}", refusal.message))
        });
        self.report(Reporter::Backlog, false, problem.into_iter().collect());
    }

    pub fn count(&self, pushed: u64, dropped: u64) {
        let mut state = self.state.lock();
        state.pushed += pushed;
        state.dropped += dropped;
    }

    pub fn status(&self) -> Status {
        let state = self.state.lock();
        let recording = state.reports.iter().filter(|(_, (is_recording, _))| *is_recording);
        Status {
            instances: BTreeSet::from_iter(recording.map(|(reporter, _)| reporter.pid())).len(),
            is_starting: !state.starting.is_empty(),
            pushed: state.pushed,
            dropped: state.dropped,
            problems: state.reports.values().flat_map(|(_, problems)| problems).cloned().collect(),
        }
    }
}
