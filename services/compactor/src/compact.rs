//! Compaction of one tenant: merges blocks, uploads the result and commits it in the index.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_block::{Block, Meta, Ulid, upload};
use flamestore_compaction::{BlockLimits, Job, Merge, MergeResources, merge, plan};
use flamestore_index::{Index, Snapshot, View, Why, hidden};
use flamestore_model::{Fault, Kind, TenantId, TimeRange};
use futures::StreamExt;

use crate::job_disk::JobDisk;
use crate::lease::TenantLeases;
use crate::metrics::TenantJobs;
use crate::run::Compactor;

impl Compactor {
    /// Merges blocks, and then queues the tenant for its summaries.
    pub(crate) async fn compact(&self, tenant: &TenantId) -> Result<(), Fault> {
        let index = self.admin.index(tenant);
        let (view, merged) = match Box::pin(self.merge_blocks(&index)).await {
            Ok(Some(view)) => (view, Ok(())),
            merged => (self.admin.view_for_plans(&index).await?, merged.map(drop)),
        };
        let merged = merged.and(Box::pin(self.settle_days(&index, &view)).await);
        self.queue_summaries(tenant, view);
        merged
    }

    /// Merges until no job is due or `max_time_on_tenant` is over. Returns the last view if no job was due in it.
    async fn merge_blocks(&self, index: &Index) -> Result<Option<View>, Fault> {
        let tenant = index.tenant();
        let started = self.clock.monotonic_nanos();
        let is_time_over = || self.config.max_time_on_tenant.is_some_and(|max| self.clock.since(started) > max);
        loop {
            Box::pin(self.serve_waiting_duplicates()).await;
            let mut view = self.admin.view_for_plans(index).await?;
            let planned = self.jobs(tenant, &view).await?;
            if planned.is_empty() {
                self.blocks_by_tenant.set_jobs(tenant.as_str(), TenantJobs::default());
                return Ok(Some(view));
            }
            if view.unlisted > 0 {
                // The commit checks that its sources are still listed, so they must be listed first.
                view.snapshot = Box::pin(self.list(index, &view)).await?;
            }
            let leases = Box::pin(self.leases.tenant_leases(tenant)).await;
            let (free, leased_by_others): (Vec<Job>, Vec<Job>) =
                planned.into_iter().partition(|job| job.sources.iter().all(|source| leases.is_free(source.ulid)));
            let jobs = TenantJobs { due: free.len() + leased_by_others.len(), left_to_others: leased_by_others.len() };
            self.blocks_by_tenant.set_jobs(tenant.as_str(), jobs);
            leased_by_others.iter().for_each(|job| self.report_conflict(tenant, job));
            let mut failed = None;
            let mut done = 0;
            let disk = JobDisk::new(&self.config);
            // A request to merge duplicates goes first, and the next plan has the skipped jobs again. The first job
            // is never skipped, so that requests cannot stop compaction. Running jobs end even if the time is over.
            let run = async |position: usize, job: Job| {
                let _on_disk = disk.reserve(&job).await;
                if position > 0 && (self.duplicates.waiting() > 0 || is_time_over()) {
                    return Ok(0);
                }
                if position > 0 && !Box::pin(self.is_still_free(tenant, &job, &leases)).await {
                    self.report_conflict(tenant, &job);
                    return Ok(0);
                }
                self.leased(index, &view, job, &leases).await
            };
            // The futures are created before the first await, so that the compiler can prove that the combined future
            // is `Send`.
            let running: Vec<_> =
                free.into_iter().enumerate().map(|(position, job)| Box::pin(run(position, job))).collect();
            let mut running = futures::stream::iter(running).buffer_unordered(self.config.concurrency.max(1));
            while let Some(ended) = running.next().await {
                match ended {
                    Ok(n) => done += n,
                    Err(fault) => failed = Some(fault),
                }
            }
            // Jobs that failed, or that another compactor is doing, are retried in the next run, not at once.
            if let Some(fault) = failed {
                return Err(fault);
            }
            if done == 0 || is_time_over() {
                return Ok(None);
            }
        }
    }

    /// Plans the jobs. Quarantined blocks are skipped.
    async fn jobs(&self, tenant: &TenantId, view: &View) -> Result<Vec<Job>, Fault> {
        let mut blocks: Vec<Meta> =
            view.live.iter().filter(|b| !view.snapshot.is_quarantined(b.ulid)).cloned().collect();
        let rewrite = BTreeSet::from_iter(view.snapshot.deletions.iter().flat_map(|d| d.blocks.iter().copied()));
        // The details of sources can change the plan, and bring further blocks into it.
        let mut tried = BTreeSet::new();
        loop {
            let jobs = plan(&blocks, &rewrite, self.clock.now_millis(), &self.config.plan);
            let sources = jobs.iter().flat_map(|job| &job.sources);
            let brief: Vec<Meta> = sources.filter(|meta| meta.is_brief() && tried.insert(meta.ulid)).cloned().collect();
            if brief.is_empty() {
                return Ok(jobs);
            }
            for meta in self.admin.with_details(tenant, &brief).await? {
                if let Ok(at) = blocks.binary_search_by_key(&meta.ulid, |block| block.ulid) {
                    blocks[at] = meta;
                }
            }
        }
    }

    /// Other compactors may have taken sources of a job since `planned_with` was read, also for jobs of another plan.
    async fn is_still_free(&self, tenant: &TenantId, job: &Job, planned_with: &TenantLeases) -> bool {
        let taken = self.leases.tenant_leases(tenant).await.taken_since(planned_with);
        job.sources.iter().all(|source| !taken.contains(&source.ulid))
    }

    /// Runs a job if its lease is available. Returns the number of finished jobs, 0 or 1.
    pub(crate) async fn leased(
        &self,
        index: &Index,
        view: &View,
        job: Job,
        leases: &TenantLeases,
    ) -> Result<usize, Fault> {
        let sources = job.sources.iter().map(|source| source.ulid).collect();
        let Some(lease) = Box::pin(self.leases.lease(index.tenant(), job.id(), sources, leases)).await else {
            self.report_conflict(index.tenant(), &job);
            return Ok(0);
        };
        let ended = self.leases.hold_during(&lease, Box::pin(self.attempt(index, view, job))).await;
        if ended.is_err() {
            self.leases.release(&lease).await;
        }
        ended.map(|()| 1)
    }

    fn report_conflict(&self, tenant: &TenantId, job: &Job) {
        tracing::debug!(target: "compactor", %tenant, job = %job.id(), "compactor: another compactor is running a job that is due");
        self.metrics.lease_conflicts_total.with([tenant.as_str()]).inc();
    }

    async fn attempt(&self, index: &Index, view: &View, job: Job) -> Result<(), Fault> {
        self.metrics.group_compaction_runs_started_total.inc();
        let started = self.clock.monotonic_nanos();
        match Box::pin(self.run_job(index, view, &job)).await {
            Ok(created) => {
                let tenant = index.tenant();
                let took = self.clock.since(started);
                for created in &created {
                    tracing::info!(
                        target: "compactor", %tenant, block = %created.ulid, level = created.level, sources = job.sources.len(),
                        profiles = created.stats.profiles, bytes = created.stats.bytes, seconds = took.as_secs_f64(),
                        "compactor: blocks compacted"
                    );
                    let counts = [("sources", created.sources.len() as u64), ("bytes", created.stats.bytes)];
                    self.parts.traces.step("compaction", &*self.clock, took, &counts);
                    self.metrics.compacted(created, took);
                }
                Ok(())
            }
            Err(fault) => {
                self.metrics.group_compactions_failures_total.inc();
                if fault.kind == Kind::Corrupt {
                    return Box::pin(self.quarantine(index, view, &job, fault)).await;
                }
                if fault.kind == Kind::NotFound {
                    return Box::pin(self.quarantine_missing(index, view, &job.sources, fault)).await;
                }
                tracing::warn!(
                    target: "compactor", tenant = %index.tenant(), %fault,
                    "compactor: a compaction failed; the next run will retry it"
                );
                Err(fault)
            }
        }
    }

    /// Returns the new blocks. There are none if all profiles of the sources were deleted.
    async fn run_job(&self, index: &Index, view: &View, job: &Job) -> Result<Vec<Meta>, Fault> {
        let tenant = index.tenant();
        let base = &view.snapshot;
        let hidden = hidden(base);
        let mut sources = Vec::with_capacity(job.sources.len());
        for meta in &job.sources {
            let block = self.admin.open(tenant, meta).await?;
            sources.push(hidden.get(&meta.ulid).map_or_else(|| block.clone(), |hidden| block.hiding(hidden.clone())));
        }
        let deletions: BTreeSet<Ulid> =
            job.sources.iter().flat_map(|s| base.deletions_of(s.ulid)).map(|d| d.id).collect();
        let resources = self.resources(job.limits);
        // Boxed because the futures are large and would be part of all their callers' futures.
        let mut merge = Box::pin(Merge::open(&sources, tenant, job.level, &deletions, &job.cuts, &resources)).await?;
        let ids = Arc::<[Ulid]>::from(merge.upcoming());
        let mut created = Vec::new();
        self.merging.lock().retain(|ids| ids.strong_count() > 0);
        self.merging.lock().push(Arc::downgrade(&ids));
        // The plan would have the same job again and again.
        if matches!((&job.sources[..], &ids[..]), ([source], [_]) if source.level == job.level) && deletions.is_empty()
        {
            return Err(Fault::internal(format!("block {} is too large, but cannot be split", job.sources[0].ulid)));
        }
        for id in ids.iter() {
            // A long split continues where an interrupted attempt has ended.
            let stored = if ids.len() > 1 { uploaded_block(index, *id).await? } else { None };
            let before = if stored.is_some() { merge.skip_next() } else { Box::pin(merge.write_next()).await? };
            if let Some(written) = before {
                created.push(upload(&self.bucket, tenant, &written).await?.meta);
            }
            created.extend(stored);
        }
        let (last, cost) = merge.finish();
        self.metrics.merged(&cost);
        if let Some(written) = last {
            created.push(upload(&self.bucket, tenant, &written).await?.meta);
        }
        self.commit(index, view, &job.sources, &deletions, created).await
    }

    fn resources(&self, limits: BlockLimits) -> MergeResources {
        MergeResources {
            max_bytes: self.config.plan.max_memory_bytes,
            limits,
            spill: self.spill.clone(),
            memory: self.parts.memory.clone(),
            pacing: self.parts.pacing.clone(),
        }
    }

    /// Writes a snapshot that lists the new blocks instead of their sources, which makes them live. Fails if a source is no
    /// longer listed, because another process has replaced or removed it, or if a new deletion request applies to a
    /// source.
    async fn commit(
        &self,
        index: &Index,
        view: &View,
        sources: &[Meta],
        deletions: &BTreeSet<Ulid>,
        created: Vec<Meta>,
    ) -> Result<Vec<Meta>, Fault> {
        let why = if created.is_empty() { Why::Deletion } else { Why::Compaction };
        let now_ms = self.admin.deletion_clock.now_millis();
        let range = sources.iter().map(Meta::range).reduce(TimeRange::span).unwrap_or(TimeRange::ALL);
        self.admin
            .edit_within(index, view, range, |snapshot| {
                if created.iter().any(|created| snapshot.block(created.ulid).is_some()) {
                    return Ok(());
                }
                if let Some(missing) = sources.iter().find(|s| snapshot.block(s.ulid).is_none()) {
                    return Err(Fault::new(
                        Kind::Conflict,
                        format!("block {} was replaced or removed in the meantime", missing.ulid),
                    ));
                }
                let is_gone = |id: &Ulid| snapshot.is_dead(*id) || snapshot.is_lost(*id);
                if let Some(gone) = created.iter().map(|created| created.ulid).find(is_gone) {
                    return Err(Fault::new(
                        Kind::Conflict,
                        format!("block {gone} of an earlier attempt is being deleted: the compaction will be repeated"),
                    ));
                }
                let asked = sources.iter().flat_map(|s| snapshot.deletions_of(s.ulid));
                if let Some(late) = asked.map(|d| d.id).find(|id| !deletions.contains(id)) {
                    return Err(Fault::new(
                        Kind::Conflict,
                        format!("deletion {late} was requested in the meantime: the compaction will be repeated"),
                    ));
                }
                for source in sources {
                    snapshot.kill(source.ulid, why, now_ms);
                }
                created.iter().for_each(|created| snapshot.add(created.clone()));
                Ok(())
            })
            .await?;
        sources.iter().for_each(|_| self.metrics.marked(why));
        Ok(created)
    }

    /// Quarantines the sources that cannot be read, so that they do not block the compaction of others.
    async fn quarantine(&self, index: &Index, view: &View, job: &Job, fault: Fault) -> Result<(), Fault> {
        let mut bad = Vec::new();
        for meta in &job.sources {
            // Read twice, because the first error may be in the transfer.
            if self.damage(index.tenant(), meta, job.level).await?.is_some()
                && let Some(found) = self.damage(index.tenant(), meta, job.level).await?
            {
                bad.push((meta.ulid, found, self.last_written(index.tenant(), meta.ulid).await?));
            }
        }
        if bad.is_empty() {
            return Err(fault);
        }
        let now_ms = self.clock.now_millis();
        for (block, fault, _) in &bad {
            tracing::error!(
                target: "compactor", tenant = %index.tenant(), %block, %fault,
                "compactor: a block cannot be read, so compaction skips it; restore its files from a copy, or delete its folder"
            );
            self.admin.parts.observer.corrupt(index.tenant(), fault);
        }
        let edit = |snapshot: &mut Snapshot| {
            bad.iter().for_each(|(ulid, fault, written_ms)| snapshot.quarantine(*ulid, fault, now_ms, *written_ms));
            Ok(())
        };
        self.admin.edit(index, view, edit).await.map(drop)
    }

    /// Returns the error if a block is damaged or missing, and `None` if it can be read.
    pub(crate) async fn damage(&self, tenant: &TenantId, meta: &Meta, level: u32) -> Result<Option<Fault>, Fault> {
        let read = async {
            let blocks: [Block; 1] = [self.admin.open(tenant, meta).await?];
            Box::pin(merge(&blocks, tenant, level, &BTreeSet::new(), &self.resources(BlockLimits::default()))).await
        };
        match read.await {
            Err(found) if found.is_data_loss() => Ok(Some(found)),
            Err(other) => Err(other),
            Ok(_) => Ok(None),
        }
    }
}

/// Returns a block that an earlier attempt has uploaded completely.
async fn uploaded_block(index: &Index, id: Ulid) -> Result<Option<Meta>, Fault> {
    match index.read_meta(id).await {
        Err(fault) if fault.is_data_loss() => Ok(None),
        read => read,
    }
}
