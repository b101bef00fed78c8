//! Streams the samples of a selection as Arrow IPC.
//!
//! An export is a sequence of small, ordinary queries. It lists the profiles of a time window, and then reads the tree
//! of each. So each query waits in the queue and has the timeout, while the export holds no place in the queue.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use flamestore_api::{Answer, Query, QueryResult};
use flamestore_flamegraph::Tree;
use flamestore_memory::Reservation;
use flamestore_model::{Fault, FaultId, Kind, TenantId, TimeRange};
use futures::future::try_join_all;
use futures::{StreamExt, stream};
use tokio::sync::{Semaphore, mpsc};

use crate::export::arrow::ArrowEncoder;
use crate::export::listing::{ListedProfile, ListingWindows};
use crate::frontend::{Analyzer, Caller};
use crate::select::CheckedSelect;
use crate::stacktraces::MergeRequest;

/// Number of exports that can run for each query that can.
const EXPORTS_PER_QUERY: usize = 2;
/// Number of profiles that are read at the same time, with one place in the queue.
const PARALLEL_READS: usize = 4;
/// Rows are sent after this time even if their batch is not full, so that clients and proxies see progress.
const MAX_BATCH_AGE: Duration = Duration::from_secs(1);
/// Wait after the queue was full.
const RETRY_AFTER_SECS: u32 = 1;

/// Limits the number of exports, because each one holds memory for as long as its client reads.
pub struct ExportSlots {
    free: Arc<Semaphore>,
    count: usize,
}

impl ExportSlots {
    pub fn new(max_concurrent_queries: usize) -> Self {
        let count = max_concurrent_queries.saturating_mul(EXPORTS_PER_QUERY).min(Semaphore::MAX_PERMITS);
        ExportSlots { free: Arc::new(Semaphore::new(count)), count }
    }
}

/// A piece of the response.
enum Chunk {
    More(Bytes),
    Last(Bytes),
}

impl Analyzer {
    /// Returns the samples of a selection as a streamed body. A failure before the first batch is returned. A later one
    /// breaks the body off.
    pub async fn export_samples(self: &Arc<Self>, caller: &Caller, request: MergeRequest) -> Result<Body, Fault> {
        if request.max_nodes.is_some() {
            return Err(Fault::invalid("format=arrow has all samples: omit max-nodes"));
        }
        let range = request.range(&self.limits(caller), self.now_ms())?;
        let slot = self.exports.free.clone().try_acquire_owned().map_err(|_| {
            let count = self.exports.count;
            Fault::over(FaultId::TooManyQueries, format_args!("{count} exports are running"), count)
                .again_after(RETRY_AFTER_SECS)
        })?;
        let (sender, mut chunks) = mpsc::channel(1);
        let export = Export {
            frontend: self.clone(),
            caller: caller.clone(),
            encoder: ArrowEncoder::new(&request.wanted.profile_type)?,
            wanted: request.wanted,
            sender: sender.clone(),
            sent_nanos: self.context.clock.monotonic_nanos(),
            memory: self.context.memory.budget.empty(),
        };
        tokio::spawn(async move {
            let ended = tokio::select! {
                () = sender.closed() => return,
                ended = export.run(range) => ended,
            };
            drop(slot);
            if let Err(fault) = &ended {
                tracing::warn!(%fault, "an export has failed");
            }
            // The send fails only if the client has gone.
            let _ = sender.send(ended.map(Chunk::Last)).await;
        });
        let first = match next(&mut chunks).await? {
            Chunk::More(bytes) => bytes,
            Chunk::Last(bytes) => return Ok(Body::from(bytes)),
        };
        let rest = stream::try_unfold(Some(chunks), |chunks| async move {
            let Some(mut chunks) = chunks else { return Ok::<_, Fault>(None) };
            Ok(Some(match next(&mut chunks).await? {
                Chunk::More(bytes) => (bytes, Some(chunks)),
                Chunk::Last(bytes) => (bytes, None),
            }))
        });
        Ok(Body::from_stream(stream::iter([Ok(first)]).chain(rest)))
    }
}

async fn next(chunks: &mut mpsc::Receiver<Result<Chunk, Fault>>) -> Result<Chunk, Fault> {
    chunks.recv().await.unwrap_or_else(|| Err(Fault::internal("an export panicked: this is a bug, see the log")))
}

struct Export {
    frontend: Arc<Analyzer>,
    caller: Caller,
    wanted: CheckedSelect,
    encoder: ArrowEncoder,
    sender: mpsc::Sender<Result<Chunk, Fault>>,
    /// Monotonic time of the last chunk.
    sent_nanos: u64,
    /// Counts the list of profiles and the trees, which stay in memory while the client is slow.
    memory: Reservation,
}

impl Export {
    /// Sends all chunks but the last one, which it returns.
    async fn run(mut self, range: Option<TimeRange>) -> Result<Bytes, Fault> {
        for tenant in self.caller.tenants.clone() {
            let mut windows = ListingWindows::new(range);
            while let Some(window) = windows.current() {
                let listed = self.read(&tenant, vec![Query::Points(self.wanted.over(window))]).await;
                let answers = match listed {
                    Err(fault) if fault.id == FaultId::MergeTooLarge && windows.shorten() => continue,
                    listed => listed?,
                };
                for answer in answers {
                    self.write_profiles(&tenant, &windows.advance(answer.points()?.value)).await?;
                }
                self.send_if_due().await?;
            }
        }
        self.encoder.finish()
    }

    async fn write_profiles(&mut self, tenant: &TenantId, profiles: &[ListedProfile]) -> Result<(), Fault> {
        let listed_bytes: usize = profiles.iter().map(ListedProfile::bytes).sum();
        let shown_tenant = (self.caller.tenants.len() > 1).then(|| tenant.as_str());
        for some in profiles.chunks(PARALLEL_READS) {
            let queries = some.iter().map(|profile| Query::Tree(profile.query(&self.wanted))).collect();
            let answers = self.read(tenant, queries).await?;
            let trees = answers.into_iter().map(|answer| Ok(answer.tree()?.value));
            let trees = trees.collect::<Result<Vec<Tree>, Fault>>()?;
            self.memory.set(listed_bytes + trees.iter().map(Tree::bytes).sum::<usize>());
            for (profile, tree) in some.iter().zip(&trees) {
                profile.check(tree)?;
                let mut from = Some(0);
                while let Some(node) = from {
                    from = self.encoder.add(profile.time_nanos, &profile.labels, shown_tenant, tree, node)?;
                    self.send_if_due().await?;
                }
            }
        }
        Ok(())
    }

    /// Runs queries with one place in the queue. A partial answer is an error, because a file cannot be marked as
    /// partial after its start has been sent.
    async fn read(&self, tenant: &TenantId, queries: Vec<Query>) -> Result<Vec<Answer<QueryResult>>, Fault> {
        let read = async {
            let admitted = loop {
                match self.frontend.admit(&self.caller).await {
                    Err(fault) if fault.id == FaultId::TooManyQueries => {}
                    admitted => break admitted?,
                }
                tokio::time::sleep(Duration::from_secs(RETRY_AFTER_SECS.into())).await;
            };
            let tenants = std::slice::from_ref(tenant);
            let reads: Vec<_> = queries.into_iter().map(|query| admitted.read_tenants(tenants, query)).collect();
            try_join_all(reads).await
        };
        let answers = self.within_timeout("a query of the export", read).await??;
        if let Some(answer) = answers.iter().find(|answer| answer.partial) {
            let missing = if answer.missing.is_empty() { "a block".to_owned() } else { answer.missing.join(", ") };
            let message = format!("the export would be incomplete: cannot read {missing}");
            return Err(Fault::of(FaultId::PartialResult, message));
        }
        Ok(answers)
    }

    async fn send_if_due(&mut self) -> Result<(), Fault> {
        let clock = &self.frontend.context.clock;
        if !self.encoder.is_full() && clock.since(self.sent_nanos) < MAX_BATCH_AGE {
            return Ok(());
        }
        let chunk = Chunk::More(self.encoder.take()?);
        let sent = self.within_timeout("the client of the export", self.sender.send(Ok(chunk))).await?;
        self.sent_nanos = clock.monotonic_nanos();
        sent.map_err(|_| Fault::unavailable("the client of the export has gone"))
    }

    async fn within_timeout<T>(&self, what: &str, work: impl Future<Output = T>) -> Result<T, Fault> {
        let limit = self.frontend.context.config.querier.timeout;
        tokio::time::timeout(limit, work).await.map_err(|_| {
            let millis = limit.as_millis();
            Fault::new(Kind::TimedOut, format!("{what} made no progress for {millis} ms (querier.timeout)"))
        })
    }
}
