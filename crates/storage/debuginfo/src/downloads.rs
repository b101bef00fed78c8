//! Fetches missing files from debuginfod servers in the background.

use std::collections::HashSet;
use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::Clock;
use flamestore_model::{BuildId, Fault, Kind, TenantId};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

use crate::DebuginfoParts;
use crate::catalog::Stored;
use crate::convert::IncomingFile;
use crate::observe::DownloadResult;
use crate::offer::Offer;
use crate::upload::Uploads;

/// Further build ids are not queued. A later query asks for them again.
const MAX_QUEUED: usize = 256;
const MAX_CONCURRENT: usize = 2;
/// Number of build ids whose last attempt is remembered.
const MAX_REMEMBERED: usize = 32_768;
/// Time for which a miss is remembered. The debuginfod client of elfutils has the same default.
const MISS_BACKOFF: Duration = Duration::from_secs(600);
/// The backoff after a failure doubles from the first value to the maximum for a server or a build id.
const FIRST_FAILURE_BACKOFF: Duration = Duration::from_secs(10);
const MAX_SERVER_BACKOFF: Duration = Duration::from_secs(600);
const MAX_BUILD_BACKOFF: Duration = Duration::from_secs(3600);

/// A debuginfod server. `Display` gives its address, without credentials.
pub trait DebugFileServer: Display + Send + Sync {
    fn fetch<'a>(&'a self, build_id: &'a BuildId, artifact: Artifact) -> BoxFuture<'a, ServerAnswer>;
}

/// The files that a server may have for a build id. The number is the fingerprint in catalogs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Artifact {
    Debuginfo = 0,
    Executable = 1,
}

pub enum ServerAnswer {
    Found(Download),
    Missing,
    /// This request has failed. Others may succeed.
    Failed(Fault),
    /// The server is unreachable or overloaded.
    Down(Fault),
}

pub struct Download {
    /// Empty if the server does not tell it.
    pub name: String,
    pub file: IncomingFile,
}

/// The time in which an attempt is not repeated.
#[derive(Debug, Clone, Copy, Default)]
struct Backoff {
    since_nanos: u64,
    length: Duration,
    failures: u32,
}

impl Backoff {
    fn is_over(&self, clock: &dyn Clock) -> bool {
        clock.since(self.since_nanos) >= self.length
    }

    fn after_failure(self, max: Duration, clock: &dyn Clock) -> Self {
        let length = FIRST_FAILURE_BACKOFF.saturating_mul(2_u32.saturating_pow(self.failures)).min(max);
        Backoff { since_nanos: clock.monotonic_nanos(), length, failures: self.failures.saturating_add(1) }
    }
}

type Wanted = (TenantId, BuildId);

pub(crate) struct Downloads {
    parts: Arc<DebuginfoParts>,
    uploads: Arc<Uploads>,
    /// One for each server.
    server_backoffs: Vec<Mutex<Backoff>>,
    build_backoffs: Cache<Wanted, Backoff>,
    /// Waiting or running.
    queued: Mutex<HashSet<Wanted>>,
    running: Semaphore,
    offer: Offer,
}

impl Downloads {
    pub(crate) fn new(parts: Arc<DebuginfoParts>, uploads: Arc<Uploads>) -> Self {
        Downloads {
            server_backoffs: parts.servers.iter().map(|_| Mutex::default()).collect(),
            build_backoffs: Cache::new(MAX_REMEMBERED),
            queued: Mutex::default(),
            running: Semaphore::new(MAX_CONCURRENT),
            offer: Offer::of_debuginfod(Artifact::Debuginfo, String::new()),
            parts,
            uploads,
        }
    }

    /// Queues a download, unless it cannot improve on the stored file or was tried recently.
    pub(crate) fn request(
        self: &Arc<Self>,
        runtime: &Handle,
        tenant: &TenantId,
        build_id: &BuildId,
        stored: Option<&Stored>,
    ) {
        let clock = &*self.parts.clock;
        if stored.is_some_and(|stored| !self.offer.may_improve(stored, clock.now_millis())) {
            return;
        }
        let (wanted, mut queued) = ((tenant.clone(), build_id.clone()), self.queued.lock());
        let backoff = self.build_backoffs.get(&wanted).unwrap_or_default();
        if backoff.is_over(clock) && queued.len() < MAX_QUEUED && queued.insert(wanted.clone()) {
            runtime.spawn(self.clone().run(wanted, backoff));
        }
    }

    async fn run(self: Arc<Self>, wanted: Wanted, last: Backoff) {
        let _running = self.running.acquire().await;
        let ((tenant, build_id), clock) = (&wanted, &*self.parts.clock);
        let is_settled = self.download(tenant, build_id).await.unwrap_or_else(|fault| {
            tracing::warn!(%tenant, %build_id, %fault, "cannot store debug information from debuginfod");
            false
        });
        let backoff = match is_settled {
            true => Backoff { since_nanos: clock.monotonic_nanos(), length: MISS_BACKOFF, failures: 0 },
            false => last.after_failure(MAX_BUILD_BACKOFF, clock),
        };
        self.build_backoffs.insert(wanted.clone(), backoff);
        self.queued.lock().remove(&wanted);
    }

    /// Returns false if a server that may have the file has not answered.
    async fn download(&self, tenant: &TenantId, build_id: &BuildId) -> Result<bool, Fault> {
        let mut asked: Vec<_> = self.parts.servers.iter().zip(&self.server_backoffs).collect();
        let mut is_settled = Ok(true);
        // All servers are asked for the better file first.
        for artifact in [Artifact::Debuginfo, Artifact::Executable] {
            let offer = |name| Offer::of_debuginfod(artifact, name);
            if !self.uploads.decide(tenant, build_id, &offer(String::new())).await?.should_upload() {
                break;
            }
            for (server, backoff) in std::mem::take(&mut asked) {
                match self.ask(&**server, backoff, build_id, artifact).await {
                    ServerAnswer::Failed(_) | ServerAnswer::Down(_) => is_settled = is_settled.and(Ok(false)),
                    ServerAnswer::Missing => asked.push((server, backoff)),
                    ServerAnswer::Found(Download { name, file }) => {
                        // The offer comes after the answer, so that a miss writes nothing. Only one process reads the body.
                        if !self.uploads.offer(tenant, build_id, offer(name)).await?.should_upload() {
                            return is_settled;
                        }
                        match self.uploads.upload(tenant, build_id, file, Some(&**server)).await {
                            Ok(_) => return Ok(true),
                            // The next server may have an intact copy.
                            Err(fault) => is_settled = Err(fault),
                        }
                    }
                }
            }
            // A catalog remembers one refusal for a build id. That of an executable must not replace this one.
            if is_settled.is_err() {
                break;
            }
        }
        is_settled
    }

    /// A server that was down recently is not asked.
    async fn ask(
        &self,
        server: &dyn DebugFileServer,
        backoff: &Mutex<Backoff>,
        build_id: &BuildId,
        artifact: Artifact,
    ) -> ServerAnswer {
        let (clock, last) = (&*self.parts.clock, *backoff.lock());
        if !last.is_over(clock) {
            return ServerAnswer::Down(Fault::unavailable("the server was down recently"));
        }
        let timeout = self.uploads.converter.config.receive_timeout;
        let answer = tokio::time::timeout(timeout, server.fetch(build_id, artifact)).await;
        let answer = answer.unwrap_or_else(|_| {
            ServerAnswer::Down(Fault::new(Kind::TimedOut, "no answer (debug_info.upload_timeout)"))
        });
        *backoff.lock() = match answer {
            ServerAnswer::Down(_) => last.after_failure(MAX_SERVER_BACKOFF, clock),
            _ => Backoff::default(),
        };
        self.parts.observer.asked_server(match &answer {
            ServerAnswer::Found(_) => DownloadResult::Found,
            ServerAnswer::Missing => DownloadResult::Missing,
            ServerAnswer::Failed(fault) | ServerAnswer::Down(fault) => {
                tracing::warn!(%server, %build_id, %fault, "a request to debuginfod failed; it will be retried");
                DownloadResult::Failure
            }
        });
        answer
    }
}
