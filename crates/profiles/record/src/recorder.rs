//! Starts and ends the threads of a target.

use std::collections::BTreeMap;
use std::io::{self, Write};
use std::path::PathBuf;
use std::sync::{Arc, mpsc};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use flamestore_clock::{Clock, Rng};
use flamestore_model::labels::names;
use flate2::Compression;
use flate2::write::GzEncoder;
use parking_lot::Mutex;

use crate::backlog::{Backlog, Recorded, Sink};
use crate::perf::Binaries;
use crate::problem::Problem;
use crate::scrape::Fetch;
use crate::stacks::Stacks;
use crate::status::{Board, Status};
use crate::stop::Stop;
use crate::target::{ProfileKind, Target, TargetSource};
use crate::tool::wait_for;
use crate::{scrape, watch};

/// The dependencies that all recorders of a process share.
pub struct RecorderParts {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) rng: Arc<dyn Rng>,
    pub(crate) fetch: Fetch,
    pub(crate) binaries: Binaries,
}

impl RecorderParts {
    /// `scratch_dir` gets the lookup tables of native code, as files without names.
    pub fn new(clock: Arc<dyn Clock>, rng: Arc<dyn Rng>, fetch: Fetch, scratch_dir: PathBuf) -> Arc<Self> {
        Arc::new(RecorderParts { clock, rng, fetch, binaries: Binaries::new(scratch_dir) })
    }
}

/// The state that the threads of one target share.
pub(crate) struct Recording {
    pub(crate) target: Target,
    pub(crate) parts: Arc<RecorderParts>,
    pub(crate) board: Board,
    pub(crate) stop: Stop,
    backlog: Backlog,
}

impl Recording {
    /// Queues a profile for the sink, unless it is empty.
    pub(crate) fn submit(&self, kind: ProfileKind, stacks: &Stacks, found: &[(&str, &str)]) {
        if stacks.is_empty() {
            return;
        }
        let given = self.target.labels.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let fixed = [
            (names::PROFILE_NAME, kind.profile_name()),
            (names::SERVICE_NAME, &self.target.service),
            (names::DELTA, "false"),
        ];
        let labels: BTreeMap<&str, &str> = found.iter().copied().chain(given).chain(fixed).collect();
        let labels = labels.into_iter().filter(|(_, value)| !value.is_empty());
        let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
        let Ok(pprof) = gzip.write_all(&stacks.encode()).and_then(|()| gzip.finish()) else {
            return self.board.count(0, 1);
        };
        let profile = Recorded {
            id: format!("{:032x}", self.parts.rng.next_u128()),
            labels: labels.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
            pprof,
        };
        self.backlog.add(profile, &self.board);
    }
}

pub struct TargetRecorder {
    recording: Arc<Recording>,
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
        let (board, stop, backlog) = (Board::new(log), Stop::default(), Backlog::default());
        let recording = Arc::new(Recording { target, parts, board, stop, backlog });
        let own = recording.clone();
        spawn("record-push", move || own.backlog.send(sink, &own.board, &*own.parts.rng))?;
        let (own, (attaching, attached)) = (recording.clone(), mpsc::channel());
        let watcher = match recording.target.source.clone() {
            TargetSource::Url(url) => spawn("record-scrape", move || scrape::run(&own, &url))?,
            _ => spawn("record-watch", move || watch::run(&own, attaching))?,
        };
        if matches!(recording.target.source, TargetSource::Tree(_)) {
            let _ = attached.recv();
        }
        Ok(TargetRecorder { recording, watcher: Mutex::new(Some(watcher)) })
    }

    pub fn target(&self) -> &Target {
        &self.recording.target
    }

    pub fn status(&self) -> Status {
        self.recording.board.status()
    }

    /// Ends the profilers, and waits up to `patience` for their last profiles, and as long again until these are pushed.
    pub fn finish(&self, patience: Duration) -> Status {
        self.recording.stop.set();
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
