//! The store of one process: start, push, query, flush and shutdown.

use std::error::Error;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_api::{Answer, Ingester, PushedProfile, Query, QueryResult, Reader};
use flamestore_block::Ulid;
use flamestore_clock::{Clock, Rng};
use flamestore_index::{LocalStore, Snapshot};
use flamestore_memory::Budget;
use flamestore_model::{Fault, FaultId, TenantId};
use flamestore_objstore::Bucket;
use flamestore_query::{ReadContext, blocking};
use flamestore_wal::Wal;
use parking_lot::RwLock;
use tokio::sync::Notify;

use crate::config::EngineConfig;
use crate::cuts::Cuts;
use crate::epoch::Epoch;
use crate::observe::{EngineObserver, EngineStats, Replayed};
use crate::push::refuse_all;
use crate::replay::{Flushed, Replay};
use crate::store::{MaxSeries, State, Store, next_number};
use crate::{catalog, flushed, identity, recent_blocks};

/// Interval at which the age of the heads is checked.
const TICK: Duration = Duration::from_secs(1);

/// The configuration and dependencies of an [`Engine`].
#[derive(Clone)]
pub struct EngineParts {
    pub config: EngineConfig,
    pub bucket: Bucket,
    pub reads: Arc<ReadContext>,
    /// The memory budget of the process. Profiles that are not in blocks yet take a share of it.
    pub memory: Budget,
    pub clock: Arc<dyn Clock>,
    pub rng: Arc<dyn Rng>,
    pub observer: Arc<dyn EngineObserver>,
    pub wal_observer: Arc<dyn flamestore_wal::WalObserver>,
}

/// Stores profiles in the log, then in heads, then in blocks, and answers queries from heads and blocks. Each profile
/// counts once.
///
/// Call [`Engine::new`], then [`Engine::start`], which reads the bucket and the log, then [`Engine::run`]. Until the
/// start has finished, every call fails as unavailable. Dropping the engine at any moment loses no acknowledged
/// profile.
pub struct Engine {
    parts: EngineParts,
    max_series: MaxSeries,
    store: OnceLock<Arc<Store>>,
}

impl Engine {
    /// Does no I/O.
    pub fn new(parts: EngineParts) -> Self {
        Engine { parts, max_series: Arc::new(|_| None), store: OnceLock::new() }
    }

    /// Refuses profiles that would exceed this number of series per tenant between two cuts.
    #[must_use]
    pub fn with_max_series(mut self, max_series: MaxSeries) -> Self {
        self.max_series = max_series;
        self
    }

    /// Loads the list of blocks and replays the log. Call it once.
    pub async fn start(&self) -> Result<Replayed, Fault> {
        let EngineParts { config, bucket, reads, memory, clock, rng, observer, wal_observer } = self.parts.clone();
        let started = clock.monotonic_nanos();
        let (wal, log, ingester, flushed_below, recent_blocks, cuts) = {
            let (config, clock, rng) = (config.clone(), clock.clone(), rng.clone());
            blocking(move || {
                // The log's lock protects the whole data folder from a second process.
                let dir = config.data_dir.join("wal");
                let (wal, log) = Wal::open(&dir, config.wal, clock, rng.clone(), wal_observer)?;
                let ingester = identity::load_or_make(&config.data_dir, &*rng, "")?;
                let flushed_below = flushed::load(&config.data_dir)?;
                let recent_blocks = recent_blocks::load(&config.data_dir)?;
                let cuts = Cuts::load(&config.data_dir)?;
                Ok::<_, Fault>((wal, log, ingester, flushed_below, recent_blocks, cuts))
            })
            .await??
        };
        let source = catalog::Source {
            bucket: &bucket,
            cache: &reads.cache,
            clock: &clock,
            ingester: &ingester,
            observer: &*reads.observer,
            parallel_metas: config.max_parallel_metas,
        };
        let has_written = !recent_blocks.is_empty();
        let found = catalog::load(source, recent_blocks).await?;
        let budget = memory.part("heads", config.max_memory_bytes);
        let flush_budget = memory.part("flush", usize::MAX);
        let last_epoch = found.last_epoch.max(flushed_below);
        if found.is_empty && has_written {
            tracing::error!(
                data_dir = %config.data_dir.display(),
                "the bucket is empty, but the store of this data folder has written blocks: if profiles are missing, storage.* \
                 names another bucket or prefix than before"
            );
        }
        let flushed = Flushed {
            committed: found.committed,
            below: flushed_below,
            absent: found.absent,
            ingester: ingester.clone(),
        };
        let threads = std::thread::available_parallelism().map_or(1, |n| n.get());
        let mut replay = Replay::new(log, flushed, cuts, budget.clone(), config.max_replay_head_bytes, threads);
        // A placeholder: it is replaced after the replay, before the first push.
        let current = Epoch::new(0, wal.next_lsn(), budget.clone());
        let store = Store {
            config,
            bucket,
            clock,
            observer,
            max_series: self.max_series.clone(),
            ingester,
            wal,
            recent_blocks: found.recent_blocks,
            reads,
            budget: budget.clone(),
            flush_budget,
            state: RwLock::new(State { current, flushing: Vec::new(), blocks: found.blocks }),
            wake_flusher: Notify::new(),
            flush_lock: tokio::sync::Mutex::new(()),
            flushed_below: flushed_below.into(),
            needs_trim: false.into(),
            closing: false.into(),
        };
        let rest = loop {
            let round;
            (replay, round) = blocking(move || {
                let round = replay.round();
                (replay, round)
            })
            .await?;
            let round = round?;
            match round.stopped_at {
                Some(last_lsn) => store.flush_part(&round.epochs, &mut replay.cuts, last_lsn).await,
                None => break round.epochs,
            }
        };
        {
            let number = next_number(replay.last_epoch.max(last_epoch), store.clock.now_millis());
            let mut state = store.state.write();
            state.current = Epoch::new(number, store.wal.next_lsn(), budget);
            state.flushing = rest;
        }
        let took = store.clock.since(started);
        let replayed = Replayed { took, ..replay.found() };
        store.observer.replayed(&replayed);
        if replayed.damaged == 0 {
            // Skipped records are no longer needed. If records are damaged, the log stays for inspection until the next
            // flush.
            if let Err(fault) = store.trim() {
                tracing::warn!(
                    error = &fault as &(dyn Error + 'static),
                    "the log could not be trimmed; it is tried again"
                );
            }
        }
        if self.store.set(Arc::new(store)).is_err() {
            return Err(Fault::internal("the store was started twice"));
        }
        Ok(replayed)
    }

    /// Cuts and flushes heads until `stop` resolves, then refuses pushes, flushes everything and returns. It returns an
    /// error if the final flush exceeds its timeout; the log still has the unflushed profiles.
    pub async fn run(&self, stop: impl Future<Output = ()> + Send) -> Result<(), Fault> {
        let store = self.started()?;
        let working = async {
            loop {
                store.cut_if_old();
                let rest = match store.flush_all().await {
                    Ok(()) => TICK,
                    Err(_) => store.config.flush_retry,
                };
                // The timeout is needed because heads also become due by age, without a notification.
                let _ = tokio::time::timeout(rest, store.wake_flusher.notified()).await;
            }
        };
        tokio::select! {
            () = stop => {}
            () = working => {}
        }
        store.close().await
    }

    /// Cuts the heads now and waits until every profile pushed so far is in the bucket.
    pub async fn flush(&self) -> Result<(), Fault> {
        self.started()?.flush_now().await
    }

    pub fn reads(&self) -> &ReadContext {
        &self.parts.reads
    }

    /// The name of this store. It is kept in the data folder. `None` before the start.
    pub fn name(&self) -> Option<&str> {
        self.store.get().map(|store| store.ingester.as_str())
    }

    /// Returns `Ok` while the store serves pushes and queries.
    pub fn ready(&self) -> Result<(), Fault> {
        let store = self.started()?;
        if store.is_closing() {
            return Err(Fault::of(FaultId::Stopping, "the server is stopping: send it again in a moment"));
        }
        store.wal.ready()
    }

    /// All zeros before the start.
    pub fn stats(&self) -> EngineStats {
        self.store.get().map(|store| store.stats()).unwrap_or_default()
    }

    pub(crate) fn store(&self) -> Option<&Arc<Store>> {
        self.store.get()
    }

    pub(crate) fn started(&self) -> Result<&Arc<Store>, Fault> {
        self.store.get().ok_or_else(|| {
            Fault::of(FaultId::Starting, "the store is starting: it replays its log; try again in a moment")
        })
    }
}

#[async_trait]
impl Ingester for Engine {
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<(), Fault>> {
        let count = profiles.len();
        let store = match self.started() {
            Ok(store) => store.clone(),
            Err(fault) => return refuse_all(count, &fault),
        };
        // A separate task, so that the push completes if the caller disconnects.
        match tokio::spawn(store.push(tenant.clone(), profiles)).await {
            Ok((results, syncing)) => {
                self.parts.observer.synced(syncing);
                results
            }
            Err(_) => refuse_all(count, &Fault::internal("a push panicked: this is a bug, see the log")),
        }
    }
}

#[async_trait]
impl Reader for Engine {
    async fn read(&self, tenant: &TenantId, query: &Query) -> Result<Answer<QueryResult>, Fault> {
        let store = self.started()?;
        store.reads.read(tenant, store.snapshot(tenant), query).await
    }
}

impl LocalStore for Engine {
    fn follow(&self, tenant: &TenantId, now: &Snapshot) -> Result<(), Fault> {
        // A store that is still starting reads the index later.
        self.store.get().map_or(Ok(()), |store| store.follow(tenant, now))
    }

    fn block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        self.store.get().map(|store| store.block_ids(tenant)).unwrap_or_default()
    }

    fn pending_block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        self.store.get().map(|store| store.pending_block_ids(tenant)).unwrap_or_default()
    }
}
