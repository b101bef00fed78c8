//! The store of one process: start, push, query, flush and shutdown.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use flamestore_block::Ulid;
use flamestore_clock::{Clock, Rng};
use flamestore_contract::{
    Answer, AnswerSender, BlockSize, FoundSummary, Ingester, Presence, Pushed, PushedProfile, Query, Reader,
    ResultCache, SummarySearch,
};
use flamestore_index::{LocalStore, Loss, Root, Snapshot};
use flamestore_memory::Budget;
use flamestore_model::{Completeness, Fault, FaultId, Hole, Missing, ProfileId, Select, TenantId};
use flamestore_objstore::Bucket;
use flamestore_recovery::WriterRecord;
use flamestore_scan::{ReadContext, ReadSnapshot};
use parking_lot::RwLock;
use tokio::sync::Notify;

use crate::config::EngineConfig;
use crate::generation;
use crate::log_copy::{Evicted, not_copied};
use crate::observe::{EngineObserver, EngineStats};
use crate::push::refuse_all;
use crate::recovery::Recovery;
use crate::store::{MaxSeries, Store};

/// Interval at which the age of the heads is checked.
const TICK: Duration = Duration::from_secs(1);
const PUSH_POLL_INTERVAL: Duration = Duration::from_millis(20);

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
    pub(crate) parts: EngineParts,
    pub(crate) max_series: MaxSeries,
    pub(crate) recovery: Recovery,
    /// `None` before the start and after an eviction.
    pub(crate) store: RwLock<Option<Arc<Store>>>,
    missing: RwLock<Vec<String>>,
    pub(crate) has_duplicates: AtomicBool,
}

impl Engine {
    /// Does no I/O.
    pub fn new(parts: EngineParts) -> Self {
        let (recovery, store, missing, has_duplicates) = Default::default();
        Engine { parts, max_series: Arc::new(|_| None), recovery, store, missing, has_duplicates }
    }

    /// Refuses profiles that would exceed this number of series per tenant between two cuts.
    #[must_use]
    pub fn with_max_series(mut self, max_series: MaxSeries) -> Self {
        self.max_series = max_series;
        self
    }

    #[must_use]
    pub fn with_recovery(mut self, recovery: Recovery) -> Self {
        self.recovery = recovery;
        self
    }

    /// Cuts and flushes heads until `stop` resolves, then refuses pushes, flushes everything and returns `None`. It
    /// returns an error if the final flush exceeds its timeout; the log still has the unflushed profiles.
    ///
    /// If the store is evicted before that, it drops its heads and returns the reason.
    pub async fn run(&self, stop: impl Future<Output = ()> + Send) -> Result<Option<Evicted>, Fault> {
        let store = self.started()?;
        let flushing = async {
            loop {
                store.cut_for_space().await;
                store.cut_if_old();
                store.absent_logs.forget_unused(&*store.clock);
                let rest = match store.flush_all().await {
                    Ok(()) => TICK,
                    Err(_) => store.config.flush_retry,
                };
                // The timeout is needed because heads also become due by age, without a notification.
                let _ = tokio::time::timeout(rest, store.wake_flusher.notified()).await;
            }
        };
        let working = async {
            tokio::select! {
                () = stop => {}
                () = flushing => {}
            }
            store.close().await
        };
        let Some(copier) = &store.copier else { return working.await.map(|()| None) };
        let evicted = tokio::select! {
            closed = working => return closed.map(|()| None),
            evicted = copier.run() => evicted,
        };
        *self.store.write() = None;
        let _no_flush_runs = store.flush_lock.lock().await;
        // A request that still has the store must not delay the next start.
        store.wal.abandon();
        Ok(Some(evicted))
    }

    /// Deletes the record of the store and the copy of its log. Call this after the last flush, when no index lists the
    /// store as a writer.
    pub async fn release(&self) -> Result<(), Fault> {
        let store = self.started()?;
        // A cluster that has started meanwhile reads only listed blocks.
        if self.recovery.process.is_standalone
            && WriterRecord::all(&store.bucket).await?.iter().any(|writer| !writer.is_standalone)
        {
            let tenants: Vec<TenantId> = store.state.read().blocks.keys().cloned().collect();
            Box::pin(store.list_blocks_of_single_process(&tenants)).await?;
        }
        let Some(copier) = &store.copier else { return Ok(()) };
        generation::forget(&store.config.data_dir)?;
        copier.release().await
    }

    /// Implements [`Ingester::push`]. A push can outlast the call, and keeps `held` until its profiles are in heads.
    pub async fn push_holding(
        &self,
        tenant: &TenantId,
        profiles: Vec<PushedProfile>,
        held: impl Send + 'static,
    ) -> Vec<Result<Pushed, Fault>> {
        let count = profiles.len();
        let store = match self.started() {
            Ok(store) => store,
            Err(fault) => return refuse_all(count, &fault),
        };
        if profiles.iter().all(|profile| profile.is_imported)
            && let Err(fault) = store.give_way().await
        {
            return refuse_all(count, &fault);
        }
        let overdue = Arc::new(Notify::new());
        let pushing = {
            let tenant = tenant.clone();
            let overdue = overdue.clone();
            tokio::spawn(async move {
                let _held = held;
                store.push_once(tenant, profiles, &overdue).await
            })
        };
        tokio::select! {
            biased;
            pushed = pushing => match pushed {
                Ok((results, syncing)) => {
                    self.parts.observer.synced(syncing);
                    results
                }
                Err(_) => refuse_all(count, &Fault::internal("a push panicked: this is a bug, see the log")),
            },
            () = overdue.notified() => refuse_all(count, &not_copied()),
        }
    }

    /// Returns the state of profiles in this store.
    pub async fn lookup(&self, ids: &[ProfileId]) -> Result<Vec<Presence>, Fault> {
        Ok(self.started()?.lookup(ids).await)
    }

    /// Returns the ids that the store of a cluster has stored or loaded since the last call, if a retry gets them again.
    pub fn take_new_ids(&self) -> Vec<ProfileId> {
        self.store().map(|store| std::mem::take(&mut store.ids.lock().new)).unwrap_or_default()
    }

    /// Like [`Engine::take_new_ids`], for the profiles that it has written to blocks in takeovers.
    pub fn take_ids_of_takeovers(&self) -> Vec<ProfileId> {
        self.store().map(|store| std::mem::take(&mut store.ids.lock().taken_over)).unwrap_or_default()
    }

    /// Returns those ids that this store has, whether or not their push could be acknowledged yet.
    pub fn stored_among(&self, ids: &[ProfileId]) -> Vec<ProfileId> {
        let Some(store) = self.store() else { return Vec::new() };
        let known = store.ids.lock();
        ids.iter().copied().filter(|id| known.stored.contains(*id)).collect()
    }

    /// Whether the requests for the copy of the log fail or take very long.
    pub fn is_log_copy_failing(&self) -> bool {
        self.store().is_some_and(|store| store.copier.as_ref().is_some_and(|copier| copier.is_failing()))
    }

    /// Returns the last LSN while a copy that may lag has the whole log. The caller must tell the cluster, and ask again within a second.
    pub fn claim_copied_lsn(&self) -> Option<u64> {
        self.store()?.copier.as_ref()?.claim()
    }

    /// Cuts the heads now and waits until every profile pushed so far is in the bucket.
    pub async fn flush(&self) -> Result<(), Fault> {
        self.started()?.flush_now().await
    }

    /// Makes the next flush remove all records so far from the log. Call this before a deletion. Other flushes keep the
    /// open segment, whose records are replayed if a restored bucket lacks their blocks.
    pub async fn end_segment(&self) {
        let Some(store) = self.store() else { return };
        // The log reports a failure itself, and has then ended its segment too.
        let _ = store.wal.end_segment().await;
    }

    /// Tells the store of a cluster the latest snapshot. New profiles stay apart from those that precede its deletions, and
    /// queries may use it even if the index has gone back. Calls for one tenant must not overlap with a hand-over.
    pub fn note_latest(&self, tenant: &TenantId, latest: &Root) {
        let Some(store) = self.store() else { return };
        store.continue_from(latest.first_epoch_after_deletions());
        if let Some(blocks) = store.state.write().blocks.get_mut(tenant) {
            blocks.oldest_snapshot = blocks.oldest_snapshot.min(latest.seq());
        }
    }

    /// Marks the answers of a single process as partial, because these ingesters of a cluster use its bucket. Returns
    /// whether that is a change.
    pub fn set_missing_ingesters(&self, ingesters: &[String]) -> bool {
        std::mem::replace(&mut *self.missing.write(), ingesters.to_vec()) != ingesters
    }

    /// Marks the answers of an ingester of a cluster while another ingester has copies of some of its profiles.
    pub fn set_has_duplicates(&self, has_duplicates: bool) {
        self.has_duplicates.store(has_duplicates, Ordering::Relaxed);
    }

    /// The marks of this ingester's answers for profiles that another one may have too.
    pub fn marks_of_duplicates(&self) -> Completeness {
        // A second copy is found before its ingester stops being unasked, so the order matters.
        let mut marks: Completeness = self.recovery.others.unasked().into_iter().map(Missing::Unasked).collect();
        marks.add_if(self.has_duplicates.load(Ordering::Relaxed), Missing::Deduplication);
        marks
    }

    /// Waits for the end of the pushes that are running now.
    pub async fn until_running_pushes_end(&self) {
        let Some(store) = self.store() else { return };
        let running = Vec::from_iter(store.ids.lock().claimed.keys().copied());
        for id in running {
            while store.ids.lock().claimed.contains_key(&id) {
                tokio::time::sleep(PUSH_POLL_INTERVAL).await;
            }
        }
    }

    /// Returns whether the index of a tenant listed this store as a writer at its start.
    pub fn was_writer(&self, tenant: &TenantId) -> bool {
        self.store().is_some_and(|store| store.writer_in.contains(tenant))
    }

    pub fn reads(&self) -> &ReadContext {
        &self.parts.reads
    }

    /// The name of this store. It is kept in the data folder. `None` before the start.
    pub fn name(&self) -> Option<String> {
        self.store().map(|store| store.ingester.clone())
    }

    /// Returns `Ok` while the store serves pushes and queries.
    pub fn ready(&self) -> Result<(), Fault> {
        let store = self.started()?;
        if store.is_closing() {
            return Err(Fault::of(FaultId::Stopping, "the server is stopping: send it again in a moment"));
        }
        store.wal.ready().map_err(|fault| store.explain_log_failure(fault))
    }

    /// Fails at once while the memory for profiles stays full, so that a push need not be decoded and wait to learn that.
    pub fn check_memory(&self) -> Result<(), Fault> {
        self.started()?.check_memory()
    }

    /// All zeros before the start.
    pub fn stats(&self) -> EngineStats {
        self.store().map(|store| store.stats()).unwrap_or_default()
    }

    pub(crate) fn store(&self) -> Option<Arc<Store>> {
        self.store.read().clone()
    }

    pub(crate) fn started(&self) -> Result<Arc<Store>, Fault> {
        self.store().ok_or_else(|| {
            Fault::of(FaultId::Starting, "the store is starting: it replays its write-ahead log; try again in a moment")
        })
    }
}

#[async_trait]
impl Ingester for Engine {
    async fn push(&self, tenant: &TenantId, profiles: Vec<PushedProfile>) -> Vec<Result<Pushed, Fault>> {
        self.push_holding(tenant, profiles, ()).await
    }
}

#[async_trait]
impl Reader for Engine {
    async fn read(&self, tenant: &TenantId, queries: &[Query], out: &AnswerSender) -> Result<(), Fault> {
        let store = self.started()?;
        let snapshot = store.snapshot(tenant);
        let mut missing: Completeness =
            self.missing.read().iter().map(|ingester| Missing::ingester(ingester)).collect();
        let ranges = queries.iter().filter_map(Query::range);
        missing.merge(&Loss::missing_in(&store.index_summaries(tenant).losses, ranges));
        store.read_lacking(tenant, snapshot, &missing, queries, out).await
    }

    async fn summaries(
        &self,
        tenant: &TenantId,
        search: SummarySearch<'_>,
    ) -> Result<Answer<Vec<FoundSummary>>, Fault> {
        let store = self.started()?;
        let index = store.index_summaries(tenant);
        let all = index.listed.iter().chain(index.recent.iter().filter(|_| search.with_recent));
        let listed: Vec<_> = all.filter(|it| it.info.window().overlaps(search.range)).cloned().collect();
        if listed.is_empty() || !self.missing.read().is_empty() {
            return Ok(Answer::whole(Vec::new()));
        }
        let snapshot = store.snapshot(tenant);
        let new = snapshot.blocks.iter().filter(|it| it.meta().level == 0 && !index.flushes.contains(&it.meta().ulid));
        let blocks = Arc::new(new.cloned().collect());
        let unlisted = store.reads.reader(ReadSnapshot { blocks, ..snapshot });
        let mut found = store.reads.summaries(tenant).find(listed, &unlisted, search.select).await?;
        found.completeness.merge(&Loss::missing_in(&index.losses, [search.range]));
        Ok(found)
    }

    async fn block_sizes(&self, tenant: &TenantId, select: &Select, max_blocks: usize) -> Option<Vec<BlockSize>> {
        let store = self.store()?;
        let blocks = store.snapshot(tenant).blocks;
        let metas = blocks.iter().map(|block| &**block.meta()).collect();
        store.reads.block_sizes(tenant, metas, select, max_blocks).await
    }

    fn result_cache(&self) -> Option<Arc<dyn ResultCache>> {
        Some(self.store()?.reads.clone())
    }

    async fn holes(&self, tenant: &TenantId) -> Result<Vec<Hole>, Fault> {
        Ok(self.started()?.index_summaries(tenant).holes.clone())
    }
}

impl LocalStore for Engine {
    fn follow(&self, tenant: &TenantId, now: &Snapshot) -> Result<(), Fault> {
        // A store that is still starting reads the index later.
        self.store().map_or(Ok(()), |store| store.follow(tenant, now))
    }

    fn block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        self.store().map(|store| store.block_ids(tenant)).unwrap_or_default()
    }

    fn pending_block_ids(&self, tenant: &TenantId) -> Vec<Ulid> {
        self.store().map(|store| store.pending_block_ids(tenant)).unwrap_or_default()
    }

    fn tenants_in_heads(&self) -> Vec<TenantId> {
        self.store().map(|store| store.tenants_in_heads()).unwrap_or_default()
    }
}
