//! The main loop of the compactor: compaction, cleanup and disk checks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};
use std::time::Duration;

use flamestore_admin::Admin;
use flamestore_block::Ulid;
use flamestore_clock::Clock;
use flamestore_index::store::KEEP_SNAPSHOTS_FOR;
use flamestore_index::{Index, Loss, Snapshot, View, Why};
use flamestore_memory::{Budget, Scratch};
use flamestore_model::{Fault, HoleCause, TenantId, TimeRange};
use flamestore_objstore::Bucket;
use flamestore_scan::ReadContext;
use flamestore_server::DamageMetrics;
use flamestore_summary::{Period, SummaryInfo};
use flamestore_tasks::{Pacing, Periodic};
use flamestore_telemetry::{Metrics, Traces};
use tokio::sync::Mutex;
use tokio::time::{MissedTickBehavior, interval};

use crate::config::CompactorConfig;
use crate::disk::Disk;
use crate::duplicates::DuplicateRequests;
use crate::forecast::DiskUsage;
use crate::free_space;
use crate::idle::{CHECK_EVERY, Idle};
use crate::index_form::Members;
use crate::lease::Leases;
use crate::metrics::{BlocksByTenant, CompactorMetrics, TenantTotals};
use crate::summaries::{MergeRound, SummaryQueue};
use crate::summary_sweep::CheckedDrafts;

/// A shorter interval of compactions or cleanups would keep a core busy.
const MIN_INTERVAL: Duration = Duration::from_millis(10);

/// The dependencies of a [`Compactor`].
pub struct CompactorParts {
    /// The name of the process. In a standalone process it is also the name of the store.
    pub name: String,
    /// For merging.
    pub memory: Budget,
    pub pacing: Pacing,
    /// For writing summaries.
    pub reads: Arc<ReadContext>,
    pub members: Box<dyn Fn() -> Members + Send + Sync>,
    pub disk: Arc<dyn Disk>,
    pub metrics: Arc<Metrics>,
    pub traces: Traces,
}

/// A tenant and its folders in the bucket.
pub(crate) struct FoundTenant {
    pub(crate) tenant: TenantId,
    folders: BTreeSet<String>,
}

/// Merges and deletes blocks of all tenants. All its persistent state is in the bucket, so it can be restarted on any
/// machine.
pub struct Compactor {
    pub(crate) config: CompactorConfig,
    pub(crate) parts: CompactorParts,
    pub admin: Arc<Admin>,
    pub(crate) bucket: Bucket,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) metrics: Arc<CompactorMetrics>,
    pub(crate) blocks_by_tenant: BlocksByTenant,
    pub(crate) spill: Scratch,
    pub(crate) leases: Leases,
    /// For each [`crate::Resource`].
    pub(crate) disk: Mutex<[free_space::DiskState; 2]>,
    pub(crate) disk_usage: parking_lot::Mutex<BTreeMap<TenantId, DiskUsage>>,
    /// Held while the main loop compacts.
    pub(crate) compacting: Mutex<()>,
    /// The blocks that each running merge writes.
    pub(crate) merging: parking_lot::Mutex<Vec<Weak<[Ulid]>>>,
    pub(crate) idle: Idle,
    /// The tenants that get summaries of five minutes.
    pub(crate) large_tenants: Mutex<BTreeSet<TenantId>>,
    pub(crate) summary_queue: SummaryQueue,
    pub(crate) checked_drafts: CheckedDrafts,
    pub(crate) duplicates: DuplicateRequests,
    /// Start time of this process. Older unfinished files belong to other processes.
    pub(crate) started_ms: i64,
}

impl Compactor {
    /// Does no I/O.
    pub fn new(config: CompactorConfig, admin: Arc<Admin>, parts: CompactorParts) -> Self {
        let spill = Scratch::new(&config.data_dir, "compactor.data_dir");
        let bucket = admin.parts.bucket.clone();
        let clock = admin.parts.clock.clone();
        let metrics = CompactorMetrics::initialised(&parts.metrics);
        let leases = Leases::new(parts.name.clone(), &admin.parts, metrics.clone());
        let started_ms = clock.now_millis();
        Compactor {
            blocks_by_tenant: BlocksByTenant::new(parts.metrics.get()),
            metrics,
            config,
            parts,
            admin,
            bucket,
            clock,
            spill,
            leases,
            disk: Mutex::default(),
            disk_usage: Default::default(),
            compacting: Mutex::default(),
            merging: Default::default(),
            idle: Idle::default(),
            large_tenants: Mutex::default(),
            summary_queue: SummaryQueue::default(),
            checked_drafts: CheckedDrafts::default(),
            duplicates: DuplicateRequests::new(),
            started_ms,
        }
    }

    /// Runs until `stop` resolves. A running compaction is aborted, and the next run repeats it.
    pub async fn run(&self, stop: impl Future<Output = ()> + Send) {
        for mistake in self.config.mistakes() {
            tracing::warn!(target: "compactor", "{mistake}");
        }
        self.clear_unfinished().await;
        let mut compact = interval(self.config.compaction_interval.max(MIN_INTERVAL));
        let mut round = 0;
        compact.set_missed_tick_behavior(MissedTickBehavior::Delay);
        // Errors have been reported, and the next round retries.
        let cleanups = Periodic::every(self.config.admin.cleanup_interval.max(MIN_INTERVAL)).run(|| {
            let checks = round % CHECK_EVERY == 0;
            round += 1;
            async move { drop(self.clean_changed(checks).await) }
        });
        let compactions = async {
            loop {
                let duplicates = tokio::select! {
                    biased;
                    Some(request) = self.duplicates.next() => Some(request),
                    _ = compact.tick() => None,
                };
                let _compacting = self.compacting.lock().await;
                match duplicates {
                    Some(request) => self.serve_duplicates(request).await,
                    None => drop(self.compact_round(true).await),
                }
            }
        };
        tokio::select! {
            biased;
            () = stop => {}
            () = cleanups => {}
            () = compactions => {}
            () = self.summarise_continually() => {}
            () = self.watch_large_tenants() => {}
            // Runs concurrently, because the disk may fill up during a merge, also because of it.
            () = self.watch_disk_space() => {}
        }
    }

    /// Deletes unfinished files of killed processes, if the bucket is a local directory.
    pub(crate) async fn clear_unfinished(&self) {
        match self.bucket.clear_unfinished(self.started_ms, self.clock.now_millis()).await {
            Ok(0) => {}
            Ok(bytes) => tracing::info!(
                target: "compactor", bytes, "compactor: cleanup: deleted unfinished files that a killed process has left"
            ),
            Err(fault) => tracing::warn!(target: "compactor", %fault, "compactor: cleanup failed"),
        }
    }

    /// Compacts all tenants once. Returns the last error.
    pub async fn compact_all(&self) -> Result<(), Fault> {
        let merged = self.compact_round(false).await;
        merged.and(self.summarise_queued().await)
    }

    /// Compacts the tenants that are not idle, once. Returns the last error.
    pub async fn compact_changed(&self) -> Result<(), Fault> {
        let merged = self.compact_round(true).await;
        merged.and(self.summarise_queued().await)
    }

    /// Merges the blocks of the tenants, and queues their summaries.
    async fn compact_round(&self, passes_over_idle: bool) -> Result<(), Fault> {
        self.metrics.runs_started_total.inc();
        let tenants = self.tenant_names().await.inspect_err(|fault| {
            tracing::warn!(target: "compactor", %fault, "compactor: the tenants cannot be listed");
            self.metrics.run_ended(0, 1, 0, self.clock.now_millis());
        })?;
        let mut processed = 0;
        let mut failed = BTreeSet::new();
        let mut last = Ok(());
        for tenant in tenants.iter().filter(|t| self.config.compacts(t)) {
            let compacted = match passes_over_idle && self.has_no_jobs(tenant) {
                true => Ok(true),
                false => Box::pin(self.compact_found(tenant)).await,
            };
            processed += usize::from(!matches!(compacted, Ok(false)));
            if let Err(fault) = compacted {
                failed.insert(tenant.clone());
                last = Err(fault);
            }
        }
        let skipped = tenants.iter().filter(|t| !self.config.compacts(t)).count();
        self.blocks_by_tenant.choose();
        self.queue_end_of_run(MergeRound { processed, failed, skipped });
        last
    }

    /// Compacts a tenant. Returns false if the folder does not belong to a tenant.
    async fn compact_found(&self, tenant: &TenantId) -> Result<bool, Fault> {
        match self.found(tenant.clone()).await? {
            Some(_) => Box::pin(self.compact(tenant)).await.map(|()| true),
            None => Ok(false),
        }
    }

    /// Applies retention and deletes marked blocks of all tenants. Returns the last error.
    pub async fn clean_all(&self) -> Result<(), Fault> {
        self.clean_round(None).await
    }

    /// Like [`Compactor::clean_all`], but skips idle tenants. If `checks` is set, it also detects changes of other
    /// processes, which costs two requests per tenant.
    pub async fn clean_changed(&self, checks: bool) -> Result<(), Fault> {
        let checks = checks || self.admin.parts.store.is_none();
        self.clean_round(Some(checks)).await
    }

    /// If `idle_checks` is `None`, no tenants are skipped. Otherwise it is the parameter `checks` of
    /// [`Compactor::is_idle`].
    async fn clean_round(&self, idle_checks: Option<bool>) -> Result<(), Fault> {
        if !self.config.admin.cleanup_enabled {
            return Ok(());
        }
        self.metrics.block_cleanup_started_total.inc();
        let mut last = Ok(());
        match self.tenant_names().await {
            Err(fault) => last = Err(fault),
            Ok(tenants) => {
                self.idle.keep(&tenants);
                for tenant in &tenants {
                    if let Some(checks) = idle_checks
                        && self.is_idle(tenant, checks).await
                    {
                        continue;
                    }
                    if let Err(fault) = Box::pin(self.clean_found(tenant)).await {
                        tracing::warn!(target: "compactor", %tenant, %fault, "compactor: cleanup failed; it will be retried");
                        last = Err(fault);
                    }
                }
                self.report_forecast(&tenants);
            }
        }
        self.blocks_by_tenant.choose();
        self.metrics.cleanup_ended(last.is_err(), self.clock.now_millis());
        last
    }

    async fn clean_found(&self, tenant: &TenantId) -> Result<(), Fault> {
        match self.found(tenant.clone()).await? {
            Some(found) => Box::pin(self.clean(&found)).await,
            None => Ok(()),
        }
    }

    /// Cleans up one tenant. If there is nothing to do, this costs four listings and four reads. Two of the reads are
    /// for objects that do not exist.
    async fn clean(&self, FoundTenant { tenant, folders }: &FoundTenant) -> Result<(), Fault> {
        let look = self.begin_look(tenant);
        let index = self.admin.index(tenant);
        let mut view = self.admin.view(&index).await?;
        let published = Box::pin(self.publish(&index, &view)).await?;
        if self.correct_marks(&index, &view).await? {
            view = self.admin.view(&index).await?;
        }
        let is_listed = view.snapshot.all_summaries().next().is_some() || !view.snapshot.holes.is_empty();
        let has_summaries =
            folders.contains("summaries") || is_listed || view.snapshot.summaries_unlisted_since.is_some();
        let new_summaries = if has_summaries { Box::pin(self.sweep_summaries(&index, &view)).await } else { Ok(0) };
        // After an eviction, a summary that the index has lost would look like one that was replaced.
        let may_evict = new_summaries.is_ok() || !self.ages(tenant, &view.snapshot).keeps_history();
        let marked = may_evict && self.retain(&index, &view).await?;
        let missing_checked = Box::pin(self.check_missing_blocks(&index, &view)).await;
        let all_readable =
            view.missing.is_empty() && view.snapshot.quarantined.is_empty() && view.snapshot.lost.is_empty();
        if published.seq != view.snapshot.seq || marked || !all_readable {
            view = self.admin.view(&index).await?;
        }
        // An error of one of these steps does not prevent the others.
        let requests = if folders.contains("deletions") || !view.snapshot.deletions.is_empty() {
            Box::pin(self.admin.keep_requests(&index, &view)).await
        } else {
            Ok(())
        };
        let converted = Box::pin(self.maintain_index(&index, &view)).await;
        // Orphans go first, because they count as new flushes once no dead block names their origins.
        let orphans = Box::pin(self.sweep_orphans(&index, &view)).await;
        // With an outdated list of ids, SQL would miss the blocks that have replaced the deleted ones.
        let may_sweep = converted.is_ok() || !view.has_live_ids;
        let swept = if may_sweep { self.sweep(&index, &view, false).await.1 } else { Ok(()) };
        // A summary that is not listed may have deleted profiles.
        let is_settled = matches!(new_summaries, Ok(0));
        let finished = if is_settled { Box::pin(self.finish_requests(&index, &view)).await } else { Ok(()) };
        let leases = if folders.contains("leases") { Box::pin(self.leases.sweep_leases(tenant)).await } else { Ok(0) };
        // Trimming is skipped if the index has not changed for a while, because it was trimmed before.
        let unchanged_for =
            Duration::from_millis(u64::try_from(self.clock.now_millis() - view.snapshot.written_ms).unwrap_or(0));
        let trimmed = if unchanged_for < 2 * KEEP_SNAPSHOTS_FOR + 2 * self.config.admin.cleanup_interval {
            index.trim(view.snapshot.deletions.iter().filter_map(|deletion| deletion.done_ms).max()).await
        } else {
            Ok(0)
        };
        self.count(tenant, &view);
        let has_leases = !matches!(leases, Ok(0));
        let cleaned = missing_checked
            .and(requests)
            .and(swept)
            .and(orphans)
            .and(new_summaries.map(drop))
            .and(finished)
            .and(converted)
            .and(leases.map(drop))
            .and(trimmed.map(drop));
        if cleaned.is_ok() && is_settled {
            self.end_look(tenant, &view, look, has_leases);
        }
        cleaned
    }

    /// `before` is the view from before the sweeps.
    async fn finish_requests(&self, index: &Index, before: &View) -> Result<(), Fault> {
        if !before.snapshot.deletions.iter().any(|deletion| deletion.awaits_cleanup() && deletion.blocks.is_empty()) {
            return Ok(());
        }
        self.admin.finish_requests(index, &self.admin.view(index).await?).await
    }

    /// Updates the index: adds blocks that were flushed since the last snapshot, so that a start finds them even with
    /// an outdated listing, replaces a damaged snapshot, and removes old deletion requests and losses. The local store also receives
    /// the changes of other processes.
    async fn publish(&self, index: &Index, view: &View) -> Result<Snapshot, Fault> {
        let expired_requests = self.admin.expired_requests(index.tenant(), &view.snapshot);
        for (_, listed_in) in &expired_requests {
            index.forget(*listed_in).await?;
        }
        let ages = self.ages(index.tenant(), &view.snapshot);
        // A corrected retention may restore marked blocks, and the losses between them must then still be known.
        let marked = view.snapshot.dead.iter().filter(|dead| dead.why == Why::Retention);
        let marked_from_nanos = marked.map(|dead| dead.evicted_before_nanos.unwrap_or(i64::MIN)).min();
        let is_over = |Loss { range, part }: &Loss| {
            !part.is_for_space()
                && ages.is_expired(TimeRange { from_nanos: range.to_nanos, ..*range })
                && marked_from_nanos.is_none_or(|from_nanos| range.to_nanos < from_nanos)
                && view.live.iter().all(|block| block.min_time_nanos > range.to_nanos)
        };
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            snapshot.deletions.retain(|d| !expired_requests.iter().any(|(id, _)| *id == d.id));
            snapshot.losses.retain(|loss| !is_over(loss));
            self.end_expired_losses_for_space(index.tenant(), snapshot);
            Ok(())
        };
        let published = self.admin.edit(index, view, edit).await?;
        for block in &view.removed {
            index.forget_removed(*block).await?;
        }
        Ok(published)
    }

    /// Adds the blocks that were flushed since the last snapshot to the index. Returns the new snapshot.
    pub(crate) async fn list(&self, index: &Index, view: &View) -> Result<Snapshot, Fault> {
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            Ok(())
        };
        self.admin.edit(index, view, edit).await
    }

    pub(crate) fn count(&self, tenant: &TenantId, view: &View) {
        self.disk_usage.lock().insert(tenant.clone(), DiskUsage::of(view, self.clock.now_nanos()));
        self.show(tenant, self.counted(tenant, view));
    }

    pub(crate) fn show(&self, tenant: &TenantId, totals: TenantTotals) {
        if self.blocks_by_tenant.set(tenant.as_str(), totals) {
            // Counters are created with 0, because alerts on an increase would miss the first event otherwise.
            self.parts.metrics.get::<DamageMetrics>().corrupt_objects_total.with([tenant.as_str()]);
            self.metrics.lease_conflicts_total.with([tenant.as_str()]);
            self.metrics.lease_failures_total.with([tenant.as_str()]);
        }
    }

    pub(crate) fn counted(&self, tenant: &TenantId, view: &View) -> TenantTotals {
        let levels = 0..=u32::try_from(self.config.plan.ranges.len()).unwrap_or(0);
        let mut by_level: BTreeMap<u32, usize> = levels.map(|level| (level, 0)).collect();
        view.live.iter().for_each(|b| *by_level.entry(b.level).or_default() += 1);
        let oldest = view.live.iter().filter(|b| b.level == 0).map(|b| b.max_time_nanos).min();
        let is_incomplete = |it: &&SummaryInfo| it.period == Period::Hour && it.failure.is_some();
        TenantTotals {
            by_level: by_level.into_iter().collect(),
            marked: view.snapshot.dead.len(),
            partial: view.partial.len(),
            quarantined: view.snapshot.quarantined.len(),
            lost: view.snapshot.lost.len(),
            // A size limit renews its loss every day, and a full disk has an alert of its own.
            losses: view.snapshot.losses.iter().filter(|loss| !loss.part.is_for_space()).count(),
            suddenly_expired: self.suddenly_expired(tenant, &view.snapshot),
            divided_summaries: view.snapshot.summaries.iter().filter(|it| it.is_divided()).count(),
            incomplete_summaries: view.snapshot.summaries.iter().filter(is_incomplete).count(),
            holes: view
                .snapshot
                .holes
                .iter()
                .filter(|hole| hole.cause != HoleCause::Deletion && !hole.is_accepted)
                .count(),
            oldest_uncompacted: self.age(oldest),
            index_seq: view.snapshot.seq,
            index_bytes: view.bytes,
        }
    }

    /// Returns the time since a profile, or zero if there is none.
    pub(crate) fn age(&self, time_nanos: Option<i64>) -> Duration {
        let age = time_nanos.map_or(0, |time| self.clock.now_nanos().saturating_sub(time));
        Duration::from_nanos(u64::try_from(age).unwrap_or(0))
    }

    /// Returns all tenants with the names of their subfolders.
    pub(crate) async fn tenants(&self) -> Result<Vec<FoundTenant>, Fault> {
        let mut tenants = Vec::new();
        for tenant in self.tenant_names().await? {
            tenants.extend(self.found(tenant).await?);
        }
        Ok(tenants)
    }

    /// Returns the folders in the bucket whose names are valid tenant ids. Some of them may have another purpose.
    async fn tenant_names(&self) -> Result<BTreeSet<TenantId>, Fault> {
        let names = self.bucket.list_dirs("").await?;
        Ok(names.iter().filter_map(|name| TenantId::parse(name).ok()).collect())
    }

    /// Lists the subfolders of a tenant. Returns `None` if the folder does not belong to a tenant.
    async fn found(&self, tenant: TenantId) -> Result<Option<FoundTenant>, Fault> {
        let folders: BTreeSet<String> = self.bucket.list_dirs(tenant.as_str()).await?.into_iter().collect();
        // If all blocks were deleted by hand, there is only an index, which still has to be updated.
        let is_tenant = ["blocks", "index", "summaries"].iter().any(|name| folders.contains(*name));
        Ok(is_tenant.then_some(FoundTenant { tenant, folders }))
    }
}
