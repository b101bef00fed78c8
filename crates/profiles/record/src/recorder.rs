//! Starts and ends the threads of a target.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use flamestore_clock::{Clock, Rng};
use flamestore_memory::Budget;
use flamestore_model::labels::names;
use http::Uri;
use parking_lot::Mutex;
use tokio::runtime::{Builder, Runtime};
use tokio_util::sync::CancellationToken;

use crate::backlog::{Backlog, Recorded, Sink};
use crate::budget::CpuBudget;
use crate::perf::Binaries;
use crate::problem::Problem;
use crate::scrape::{Fetch, ScrapeMemory, ScrapeParts, ScrapeTarget, Scraper};
use crate::stacks::Stacks;
use crate::status::{Board, Status};
use crate::stop::Stop;
use crate::target::{ProfileKind, Target, TargetSource};
use crate::tool::wait_for;
use crate::tree::ProcessTree;
use crate::watch;

/// The dependencies that all recorders of a process share.
pub struct RecorderParts {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) rng: Arc<dyn Rng>,
    fetch: Arc<dyn Fetch>,
    pub(crate) binaries: Binaries,
}

impl RecorderParts {
    /// `scratch_dir` gets the lookup tables of native code, as files without names.
    pub fn new(clock: Arc<dyn Clock>, rng: Arc<dyn Rng>, fetch: Arc<dyn Fetch>, scratch_dir: PathBuf) -> Arc<Self> {
        Arc::new(RecorderParts { clock, rng, fetch, binaries: Binaries::new(scratch_dir) })
    }
}

/// The state that the threads of one target share.
pub(crate) struct Recording {
    pub(crate) target: Target,
    pub(crate) parts: Arc<RecorderParts>,
    pub(crate) board: Arc<Board>,
    pub(crate) budget: CpuBudget,
    /// Set for a source with an id.
    pub(crate) tree: Option<Arc<ProcessTree>>,
    pub(crate) stop: Stop,
    backlog: Backlog,
}

impl Recording {
    /// Queues a profile for the sink, unless it is empty.
    pub(crate) fn submit(&self, kind: ProfileKind, stacks: &Stacks, found: &[(&str, &str)]) {
        let labels = self.target.labels_with(found).chain([(names::PROFILE_NAME, kind.profile_name())]);
        let has_own_period = self.target.sample_rate.is_some() && matches!(kind, ProfileKind::Cpu | ProfileKind::Wall);
        let changed = has_own_period.then(|| stacks.with_period(self.budget.shortest_period_nanos()));
        if let Some(profile) = Recorded::of(changed.as_ref().unwrap_or(stacks), labels, &*self.parts.rng) {
            self.backlog.add(profile, &self.board);
        }
    }

    /// Returns the cores that one profiler of a process may use. Those of CPU time and of wall time share its allowance.
    pub(crate) fn allowance(&self, pid: u32, used_cores: f64) -> f64 {
        let cores = self.budget.allowance(pid, used_cores);
        if self.target.wants(ProfileKind::Cpu) && self.target.wants(ProfileKind::Wall) { cores / 2.0 } else { cores }
    }

    /// Runs a scraper on a runtime of its own, until `stop`.
    fn scrape(self: Arc<Self>, url: &Uri, runtime: Runtime, stop: &CancellationToken) {
        let RecorderParts { clock, rng, fetch, .. } = &*self.parts;
        let memory = ScrapeMemory::new(&Budget::unlimited());
        let parts = ScrapeParts { clock: clock.clone(), rng: rng.clone(), fetch: fetch.clone(), memory };
        let target = Arc::new(ScrapeTarget::of_url(&self.target, url));
        let board = self.board.clone();
        let scraper = Scraper::new(target, &parts, board, Box::new(move |it| self.backlog.add(it, &self.board)));
        runtime.block_on(scraper.run(stop));
        // A request to a service that hangs must not delay the end of the recording.
        runtime.shutdown_background();
    }
}

pub struct TargetRecorder {
    recording: Arc<Recording>,
    stop_scraper: CancellationToken,
    /// `None` after `finish`.
    watcher: Mutex<Option<JoinHandle<()>>>,
}

impl TargetRecorder {
    /// For a [`TargetSource::Tree`], it returns when the profiler has been attached or has failed. `log` gets each problem once.
    pub fn start(
        target: Target,
        parts: Arc<RecorderParts>,
        sink: Sink,
        log: impl Fn(&Problem) + Send + Sync + 'static,
    ) -> io::Result<TargetRecorder> {
        let board = Arc::new(Board::new(log));
        let budget = CpuBudget::new(target.cpu_budget, target.sample_rate);
        let tree = watch::tree_of(&target.source);
        let recording = Arc::new(Recording {
            target,
            parts,
            board,
            budget,
            tree,
            stop: Stop::default(),
            backlog: Backlog::default(),
        });
        let stop_scraper = CancellationToken::new();
        let own = recording.clone();
        spawn("record-push", move || own.backlog.send(sink, &own.board, &*own.parts.rng))?;
        let own = recording.clone();
        let (attaching, attached) = mpsc::channel();
        let watcher = match recording.target.source.clone() {
            TargetSource::Url(url) => {
                let runtime = Builder::new_current_thread().enable_time().build()?;
                let stop = stop_scraper.clone();
                spawn("record-scrape", move || own.scrape(&url, runtime, &stop))?
            }
            _ => spawn("record-watch", move || watch::run(&own, attaching))?,
        };
        if matches!(recording.target.source, TargetSource::Tree(_)) {
            let _ = attached.recv();
        }
        Ok(TargetRecorder { recording, stop_scraper, watcher: Mutex::new(Some(watcher)) })
    }

    /// From now on, `keep` gets each profile that the sink has refused for good, or that has waited too long.
    pub fn keep_dropped(&self, keep: impl Fn(&Recorded) + Send + 'static) {
        self.recording.backlog.keep_dropped(Box::new(keep));
    }

    pub fn target(&self) -> &Target {
        &self.recording.target
    }

    /// Returns the running processes of a source with an id.
    pub fn pids(&self) -> Vec<u32> {
        self.recording.tree.iter().flat_map(|tree| tree.refresh()).map(|process| process.pid).collect()
    }

    pub fn status(&self) -> Status {
        self.recording.board.status()
    }

    /// Ends the profilers, and waits up to `patience` for their last profiles, and as long again until these are pushed.
    pub fn finish(&self, patience: Duration) -> Status {
        self.recording.stop.set();
        self.stop_scraper.cancel();
        // A second call must not wait for the lock.
        let watcher = self.watcher.lock().take();
        if let Some(watcher) = watcher {
            wait_for(patience, || watcher.is_finished());
        }
        self.recording.backlog.close(patience, &self.recording.board);
        self.status()
    }
}

pub(crate) fn spawn<T: Send + 'static>(
    name: &str,
    work: impl FnOnce() -> T + Send + 'static,
) -> io::Result<JoinHandle<T>> {
    thread::Builder::new().name(name.to_owned()).spawn(work)
}
