//! The ingester as a role of a process.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_bucket_config::DiskRules;
use flamestore_contract::{AnswerSender, Health, Ingester, Lookup, Presence, Query, Unlisted};
use flamestore_engine::{Engine, EngineParts, Evicted, Replayed, identity};
use flamestore_ingest::{Snapshots, Upload, UploadResult, UploadStore};
use flamestore_memory::{MemoryUse, RequestBudget};
use flamestore_model::{Fault, FaultId, Kind, TenantId};
use flamestore_reads::{ReadMetrics, SharedReads};
use flamestore_recovery::WriterRecord;
use flamestore_remote::IngesterHandler;
use flamestore_ring::{Member, Role};
use flamestore_server::{Component, Context, RoleSpec, process_name, silent_member};
use flamestore_tasks::{Periodic, cores};
use flamestore_telemetry::Metrics;
use flamestore_telemetry::metrics::gauge;
use tokio_util::sync::CancellationToken;

use crate::admission::{Admission, Turn};
use crate::duplicates::Duplicates;
use crate::lookups::Lookups;
use crate::metrics::{HeadMetrics, Recorder, WalMetrics};
use crate::successor::Successor;
use crate::writer::IndexWriter;
use crate::{bucket_disk, config};

/// Delay before a start that needs the bucket is tried again.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// After the last block is listed, queries that use an older index snapshot still need this process.
const LAST_QUERIES: Duration = Duration::from_secs(2);
/// Interval at which an ingester checks whether the copy has its whole log.
const CLAIM_INTERVAL: Duration = Duration::from_millis(250);
/// A push that takes long waits for the bucket if the WAL archive is this far behind.
const SLOW_COPY: Duration = Duration::from_secs(1);
/// The work for any profile, as a size of its file.
const PROFILE_OVERHEAD_BYTES: u64 = 1024;
/// Pushes that are decoded at a time, for each core. A second one keeps the core busy between two turns.
const SLOTS_PER_CORE: usize = 2;

pub const ROLE: RoleSpec = RoleSpec {
    role: Role::Ingester,
    memory: &[MemoryUse::Requests, MemoryUse::Heads, MemoryUse::Queries],
    metrics: &[Metrics::add::<HeadMetrics>, Metrics::add::<WalMetrics>, Metrics::add::<ReadMetrics>],
    needs: None,
    member_id: Some(|config, rng| identity::load_or_make(&config.pyroscopedb.data_path, rng, &process_name(config))),
    ui_constants: None,
    build: |context| Box::pin(build(context)),
};

struct IngesterRole {
    context: Arc<Context>,
    engine: Arc<Engine>,
    /// `None` in a standalone process, whose engine reads all blocks itself.
    writer: Option<IndexWriter>,
    admission: Arc<Admission>,
    uploads: UploadStore,
    disk_rules: Option<DiskRules>,
    shares_disk_with_bucket: bool,
    lookups: Arc<Lookups>,
    successor: Successor,
    recorder: Arc<Recorder>,
    reads: SharedReads,
    /// False while the engine starts, also after it was taken over.
    is_serving: AtomicBool,
    /// A single process has found ingesters of a cluster in the bucket at its start.
    had_cluster: AtomicBool,
}

async fn build(context: Arc<Context>) -> Result<Arc<dyn Component>, Fault> {
    let bucket = context.bucket()?;
    let recorder = Recorder::new(&context);
    let overrides = context.overrides.clone();
    let clock = context.clock.clone();
    let rng = context.rng.clone();
    let reads = SharedReads::of(&context).await?;
    let engine = Engine::new(EngineParts {
        config: config::engine(&context, &bucket),
        bucket: bucket.clone(),
        reads: reads.context.clone(),
        memory: context.memory.budget.clone(),
        clock: clock.clone(),
        rng: rng.clone(),
        observer: recorder.clone(),
        wal_observer: recorder.clone(),
    });
    let lookups = Lookups::new(context.clone(), bucket.clone());
    let recovery = config::recovery(&context, &bucket, lookups.clone());
    let me = recovery.process.clone();
    let engine =
        engine.with_recovery(recovery).with_max_series(Arc::new(move |tenant| overrides.of(tenant).max_series(1)));
    let engine = Arc::new(engine);
    let writer = (!context.is_standalone).then(|| IndexWriter::new(context.clone(), engine.clone(), bucket.clone()));
    let ingester: Arc<dyn Ingester> = match &writer {
        Some(writer) => Arc::new(writer.clone()),
        None => {
            context.local_store.set(engine.clone());
            context.peers.local.querier.set(engine.clone());
            engine.clone()
        }
    };
    let uploads =
        UploadStore { ingester, overrides: context.overrides.clone(), clock, rng, snapshots: Snapshots::default() };
    let shares_disk_with_bucket = config::shares_disk_with_bucket(&context, &bucket);
    let successor =
        Successor { context: context.clone(), engine: engine.clone(), lookups: lookups.clone(), bucket, me };
    let role = Arc::new(IngesterRole {
        admission: Admission::new(SLOTS_PER_CORE * cores(), context.clock.clone()),
        disk_rules: DiskRules::of(&context.config),
        shares_disk_with_bucket,
        context,
        engine,
        writer,
        uploads,
        lookups,
        successor,
        recorder,
        reads,
        is_serving: false.into(),
        had_cluster: false.into(),
    });
    role.context.peers.local.ingester.set(role.clone());
    Ok(role)
}

#[async_trait]
impl Component for IngesterRole {
    async fn may_join(&self) -> Result<(), Fault> {
        let Some(address) = self.twin().await? else { return Ok(()) };
        let Successor { me: WriterRecord { name, data_dir, .. }, .. } = &self.successor;
        Err(Fault::invalid(format!(
            "{data_dir} is a copy of the data folder of ingester {name}, which is running at {address}: start this process \
             with an empty folder"
        )))
    }

    async fn start(&self) -> Result<(), Fault> {
        if self.writer.is_none() {
            self.had_cluster.store(self.successor.take_over_all().await?, Ordering::Relaxed);
        }
        self.start_engine().await?;
        self.start_serving().await;
        Ok(())
    }

    async fn run(&self, stop: CancellationToken) -> Result<(), Fault> {
        let timeout = self.context.config.server.graceful_shutdown_timeout;
        while let Some(evicted) = self.serve(&stop).await? {
            self.is_serving.store(false, Ordering::Release);
            let stopped =
                || Fault::unavailable("the ingester was stopped while it recovered from a takeover: start it again");
            stop.run_until_cancelled(self.start_again(evicted)).await.ok_or_else(stopped)??;
        }
        if let Some(writer) = &self.writer {
            tokio::time::timeout(timeout, writer.leave()).await.map_err(|_| {
                Fault::unavailable(format!(
                    "the indexes could not be updated in {timeout:?}: start this ingester again"
                ))
            })?;
        }
        if let Err(fault) = self.engine.release().await {
            tracing::warn!(%fault, "cannot delete the WAL archive; the next start or another ingester will");
        }
        if self.writer.is_some() {
            tokio::time::sleep(LAST_QUERIES).await;
        }
        Ok(())
    }

    fn ready(&self) -> Result<(), Fault> {
        self.serving()?;
        self.engine.ready()
    }

    fn update_metrics(&self) {
        let stats = self.engine.stats();
        self.recorder.update(&stats);
        self.reads.update_metrics();
        if self.writer.is_none() {
            self.reads.metrics.blocks_loaded.set(gauge(stats.blocks));
        }
    }
}

impl IngesterRole {
    /// Returns the address of another running process with the name of this ingester.
    async fn twin(&self) -> Result<Option<String>, Fault> {
        let Successor { bucket, me, .. } = &self.successor;
        if self.writer.is_none() {
            return Ok(None);
        }
        let found = WriterRecord::read(bucket, &me.name).await?;
        let Some(other) = found.filter(|found| found.grpc_address != me.grpc_address) else { return Ok(None) };
        let member = Member { grpc_address: other.grpc_address.clone(), ..silent_member(&other) };
        let probed = self.context.peers.at_address(&member).probe(false).await;
        Ok(probed.is_ok().then_some(other.grpc_address))
    }

    async fn start_engine(&self) -> Result<(), Fault> {
        let Replayed { profiles, skipped, torn_bytes, damaged, absent_blocks, took } = self.engine.start().await?;
        let blocks = self.engine.stats().blocks;
        let seconds = took.as_secs_f64();
        tracing::info!(blocks, profiles, skipped, torn_bytes, damaged, absent_blocks, seconds, "log replayed");
        Ok(())
    }

    /// Updates the indexes, until that succeeds or the engine is evicted.
    async fn start_serving(&self) {
        if let Some(writer) = &self.writer {
            while let Err(fault) = writer.start().await {
                if fault.id == FaultId::Starting {
                    return;
                }
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
        self.forget_series();
        self.is_serving.store(true, Ordering::Release);
    }

    /// Other ingesters may have stored any series while they could not ask this one.
    fn forget_series(&self) {
        self.lookups.forget_series();
        self.uploads.snapshots.forget_all();
    }

    /// Runs until the last flush or an eviction.
    async fn serve(&self, stop: &CancellationToken) -> Result<Option<Evicted>, Fault> {
        let storing = self.engine.run(stop.cancelled());
        let Some(writer) = &self.writer else {
            return tokio::select! {
                biased;
                stored = storing => stored,
                () = self.successor.watch_for_cluster(self.had_cluster.load(Ordering::Relaxed)) => Ok(None),
            };
        };
        let succeeding = async {
            stop.run_until_cancelled(self.successor.run()).await;
            std::future::pending::<()>().await;
        };
        let claims =
            Periodic::pausing(CLAIM_INTERVAL).run(|| self.context.announce_copied_lsn(self.engine.claim_copied_lsn()));
        let duplicates = Duplicates::new(&self.context, &self.engine, &self.lookups);
        tokio::select! {
            biased;
            stored = storing => stored,
            _ = async { tokio::join!(writer.run(), self.lookups.run(), duplicates.run(), succeeding, claims) } => Ok(None),
        }
    }

    /// Starts the engine with a new log, and stores the profiles that only the old one has.
    async fn start_again(&self, evicted: Evicted) -> Result<(), Fault> {
        tracing::warn!("this ingester was taken over or forgotten: it joins again");
        loop {
            let started = async {
                if evicted == Evicted::Superseded || self.twin().await?.is_some() {
                    self.engine.give_up_name()?;
                    return Err(Fault::invalid(
                        "another process has started from a copy of this data folder: start this one again, and it continues \
                         with a new name",
                    ));
                }
                self.start_engine().await
            };
            match started.await {
                Err(fault) if fault.kind == Kind::Unavailable => {
                    tracing::warn!(%fault, "cannot join again; will retry")
                }
                started => break started?,
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
        self.start_serving().await;
        Ok(())
    }

    fn serving(&self) -> Result<(), Fault> {
        let starting = || {
            Fault::of(FaultId::Starting, "the store is starting: it replays its write-ahead log; try again in a moment")
        };
        self.is_serving.load(Ordering::Acquire).then_some(()).ok_or_else(starting)
    }

    /// Refuses a push that cannot be stored in time. One of this process has already waited for the memory for decoding.
    async fn admit(&self, tenant: &TenantId, bytes: u64, time_left: Option<Duration>) -> Result<Option<Turn>, Fault> {
        self.serving()?;
        if let Some(rules) = &self.disk_rules {
            bucket_disk::check(rules, || if self.shares_disk_with_bucket { self.engine.stats().log_bytes } else { 0 })?;
        }
        if !self.context.is_standalone {
            self.engine.check_memory()?;
        }
        let Some(time_left) = time_left else { return Ok(None) };
        self.admission.admit(tenant, bytes, time_left).await.map(Some)
    }

    /// Returns shortly before the caller gives up a push, if that has waited for the bucket. The caller would otherwise take this
    /// process for unreachable.
    async fn until_bucket_is_late(&self, tenant: &TenantId, time_left: Option<Duration>) -> Fault {
        let Some(time_left) = time_left else { return std::future::pending().await };
        let mut has_waited = false;
        // A push can wait for the index first, and then for the archive.
        for _ in 0..3 {
            tokio::time::sleep(time_left * 3 / 10).await;
            has_waited |= self.engine.stats().copy_lag >= SLOW_COPY
                || self.writer.as_ref().is_some_and(|writer| writer.is_changing_index(tenant));
        }
        if !has_waited {
            return std::future::pending().await;
        }
        Fault::of(FaultId::PushPending, "the bucket is slow, so the profile is not confirmed yet: send it again")
    }

    fn is_degraded(&self) -> bool {
        self.engine.ready().is_err()
            || self.engine.is_log_copy_failing()
            || self.context.peers.local.is_waiting_for_bucket()
            || self.recorder.is_disk_slow()
    }
}

#[async_trait]
impl IngesterHandler for IngesterRole {
    async fn upload(
        &self,
        tenant: &TenantId,
        uploads: Vec<Upload>,
        budget: &RequestBudget,
        time_left: Option<Duration>,
    ) -> Vec<UploadResult> {
        let bytes = uploads.iter().map(|upload| upload.profile.pprof.len() as u64 + PROFILE_OVERHEAD_BYTES).sum();
        let sizes: Vec<usize> = uploads.iter().map(|upload| upload.profile.pprof.len()).collect();
        let store = async {
            let turn = self.admit(tenant, bytes, time_left).await?;
            Ok::<_, Fault>(self.uploads.store(tenant, uploads, budget, turn).await)
        };
        let stored = tokio::select! {
            biased;
            stored = store => stored,
            fault = self.until_bucket_is_late(tenant, time_left) => Err(fault),
        };
        let mut results = stored
            .unwrap_or_else(|fault| sizes.iter().map(|size| UploadResult::refused(fault.again(), *size)).collect());
        let is_degraded = self.is_degraded();
        for result in &mut results {
            result.is_degraded = is_degraded;
            if result.fault.is_none() && !result.left_out.dropped_labels.is_empty() {
                self.recorder.sample_labels_dropped(tenant);
            }
            if result.report.has_lost_labels {
                self.recorder.surplus_dropped(tenant);
            }
        }
        results
    }

    async fn read(
        &self,
        tenant: &TenantId,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        self.serving()?;
        let read = self.engine.read_unlisted(tenant, unlisted, queries, out).await;
        if read.as_ref().is_err_and(|fault| fault.id == FaultId::IndexMoved) {
            self.writer.iter().for_each(|writer| writer.check_soon(tenant));
        }
        read
    }

    async fn read_copy(
        &self,
        tenant: &TenantId,
        ingester: &str,
        unlisted: &Unlisted,
        queries: &[Query],
        out: &AnswerSender,
    ) -> Result<(), Fault> {
        self.serving()?;
        self.context.metrics.get::<WalMetrics>().stand_in_reads_total.inc();
        self.engine.read_copy(tenant, ingester, unlisted, queries, out).await
    }

    async fn flush(&self, tenant: Option<&TenantId>) -> Result<(), Fault> {
        self.serving()?;
        // Only a deletion names a tenant.
        if tenant.is_some() {
            self.engine.end_segment().await;
        }
        match &self.writer {
            Some(writer) => writer.flush(tenant).await,
            None => self.engine.flush().await,
        }
    }

    fn probe(&self, was_unreachable: bool) -> Health {
        if was_unreachable {
            self.forget_series();
        }
        match self.serving() {
            Err(_) => Health::Starting,
            Ok(()) if self.is_degraded() => Health::Degraded,
            Ok(()) => Health::Ready,
        }
    }

    async fn lookup(&self, lookup: &Lookup) -> Result<Vec<Presence>, Fault> {
        self.lookups.asked(lookup);
        let is_of_new_profiles = !lookup.writer.is_empty() && !lookup.in_doubt;
        if is_of_new_profiles {
            self.uploads.snapshots.forget_series_of(&lookup.ids);
        }
        self.engine.lookup(&lookup.ids).await
    }
}
