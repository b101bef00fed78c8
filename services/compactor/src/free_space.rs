//! Deletes the oldest blocks if profiles have nearly filled the disk, and stops if that does not free space.

use std::time::Duration;

use flamestore_block::{Meta, Ulid};
use flamestore_bucket_config::{Resource, Space};
use flamestore_compaction::{ExpiredBlock, removable};
use flamestore_index::{Index, Snapshot, View};
use flamestore_model::Fault;
use flamestore_tasks::blocking;

use crate::disk::{DiskLimit, FailedAttempt, FreedSpace};
use crate::run::{Compactor, FoundTenant};
use crate::sweep::block_folder;

/// The delays between two measurements of a disk that frees space in the background.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(10);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Check interval for a disk that may be full before the enforcement interval is over.
const URGENT_CHECK_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum wait for freed space while other processes write so much that the measurement is inconclusive anyway.
const MAX_INCONCLUSIVE_WAIT: Duration = Duration::from_secs(1);
/// Number of consecutive inconclusive measurements after which deleting stops.
const MAX_INCONCLUSIVE: u32 = 3;

/// The reason why no more blocks are deleted although the disk is nearly full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionStopped {
    /// Deleting blocks did not free their bytes.
    NothingFreed,
    /// Only the newest blocks are left.
    MinimumKept,
    /// Other files have taken the space, and not the profiles.
    OtherFiles,
}

impl RetentionStopped {
    pub(crate) const ALL: [RetentionStopped; 3] =
        [RetentionStopped::NothingFreed, RetentionStopped::MinimumKept, RetentionStopped::OtherFiles];

    /// The label value in metrics.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            RetentionStopped::NothingFreed => "nothing_freed",
            RetentionStopped::MinimumKept => "minimum_kept",
            RetentionStopped::OtherFiles => "other_files",
        }
    }
}

/// The results of previous checks of one resource of the disk.
#[derive(Debug, Default)]
pub(crate) struct DiskState {
    failed_attempt: Option<FailedAttempt>,
    reported: Option<RetentionStopped>,
    /// The most that profiles have used while the disk was nearly full.
    most_own: u64,
}

/// The blocks of a tenant, and those that were deleted to free disk space.
struct Tenant {
    index: Index,
    view: View,
    expired: Vec<ExpiredBlock>,
    deleted: Vec<Ulid>,
}

impl Compactor {
    /// Frees space on a full disk. It deletes blocks that are already marked first, then the oldest blocks of all
    /// tenants, unless other files have filled the disk. Blocks are deleted before the index is written, because a full
    /// disk cannot store a new snapshot.
    ///
    /// It stops if the disk has enough free space, if deleted bytes do not become free, or if only the newest blocks
    /// are left. The total size of those is a quarter of the required free space. An error of a tenant or a block does
    /// not stop the others; the last error is returned. The same applies to the number of free files.
    pub async fn make_room(&self) -> Result<(), Fault> {
        let Some(rules) = self.config.disk.as_ref().filter(|_| self.config.admin.cleanup_enabled) else {
            return Ok(());
        };
        let mut states = self.disk.lock().await;
        let mut last = Ok(());
        for (resource, state) in Resource::ALL.into_iter().zip(states.iter_mut()) {
            last = last.and(Box::pin(self.make_room_for(DiskLimit { rules, resource }, state)).await);
        }
        self.metrics.retention_stopped(states.iter().find_map(|state| state.reported));
        last
    }

    async fn make_room_for(&self, limit: DiskLimit<'_>, state: &mut DiskState) -> Result<(), Fault> {
        let space = self.space(limit)?;
        if !limit.is_short(space) {
            state.failed_attempt = None;
            if limit.has_ample_room(space) {
                state.most_own = 0;
            }
            report_stopped(state, None, space, limit);
            return Ok(());
        }
        if state.failed_attempt.is_some_and(|failed_attempt| !failed_attempt.is_over(space, self.clock.now_millis())) {
            return Ok(());
        }
        self.clear_unfinished().await;
        let mut freed_space = FreedSpace::new(space, limit);
        let mut has_swept = false;
        let mut last = Ok(());
        let mut tenants = Vec::new();
        for FoundTenant { tenant, .. } in self.tenants().await? {
            let index = self.admin.index(&tenant);
            match self.admin.view(&index).await {
                Ok(view) => {
                    let (deleted, swept) = self.sweep(&index, &view, true).await;
                    let amount = match limit.resource {
                        Resource::Bytes => deleted.bytes,
                        // The index does not say how many files they had. One each is certain.
                        Resource::Files => deleted.blocks,
                    };
                    freed_space.deleted(amount);
                    has_swept |= amount > 0;
                    freed_space.measured(self.space(limit)?);
                    last = last.and(swept);
                    tenants.push(Tenant { index, view, expired: vec![], deleted: vec![] });
                }
                Err(fault) => last = Err(fault),
            }
        }
        if !has_swept {
            freed_space.restart();
        }
        let deletable = self.deletable(limit, state, &tenants).await?;
        let (stopped, deleted) = self.delete_oldest(limit, deletable, &mut tenants, &mut freed_space).await;
        last = last.and(deleted);
        for tenant in tenants.iter().filter(|t| !t.expired.is_empty()) {
            last = last.and(self.mark_deleted(tenant).await);
        }
        state.failed_attempt =
            (stopped == Some(RetentionStopped::NothingFreed) && !freed_space.is_as_expected()).then(|| {
                FailedAttempt::new(
                    &freed_space,
                    state.failed_attempt,
                    self.clock.now_millis(),
                    self.config.enforcement_interval,
                )
            });
        let space = self.space(limit)?;
        if stopped.is_some() || !limit.is_short(space) {
            report_stopped(state, stopped, space, limit);
        }
        last
    }

    /// Checks the disk once per enforcement interval, and more often if it is nearly full. Runs until it is dropped.
    pub(crate) async fn watch_disk_space(&self) {
        let interval = self.config.enforcement_interval;
        let check_interval = interval.min(URGENT_CHECK_INTERVAL).max(Duration::from_millis(10));
        let mut since = interval;
        loop {
            let is_urgent = |resource| {
                let limit = DiskLimit { rules: self.config.disk.as_ref()?, resource };
                Some(limit.is_urgent(self.space(limit).ok()?))
            };
            if since >= interval || Resource::ALL.into_iter().any(|resource| is_urgent(resource) == Some(true)) {
                // The error has been logged, and the next check retries.
                let _ = self.make_room().await;
                since = Duration::ZERO;
            }
            tokio::time::sleep(check_interval).await;
            since += check_interval;
        }
    }

    pub(crate) fn space(&self, limit: DiskLimit<'_>) -> Result<Space, Fault> {
        self.parts.disk.space(&limit.rules.dir, limit.resource)
    }

    /// Returns how much of the profiles may be deleted.
    async fn deletable(&self, limit: DiskLimit<'_>, state: &mut DiskState, tenants: &[Tenant]) -> Result<u64, Fault> {
        let DiskLimit { rules, resource } = limit;
        if !limit.is_short(self.space(limit)?) {
            return Ok(0);
        }
        // Other programs may write beside these folders.
        let mut names = self.bucket.list_dirs("").await?;
        names.retain(|name| name.ends_with("@flamestore"));
        names.extend(tenants.iter().map(|tenant| tenant.index.tenant().to_string()));
        let folders = names.iter().map(|name| rules.dir.join(name)).chain([rules.log_dir.clone()]).collect();
        let disk = self.parts.disk.clone();
        let dir = rules.dir.clone();
        let own = blocking(move || disk.used_by(&dir, folders, resource)).await?;
        state.most_own = state.most_own.max(own);
        Ok(limit.deletable(self.space(limit)?, own, state.most_own))
    }

    /// Deletes blocks one by one until the disk has enough free space. Returns the reason if it stopped earlier, and
    /// the last error.
    async fn delete_oldest(
        &self,
        limit: DiskLimit<'_>,
        mut deletable: u64,
        tenants: &mut [Tenant],
        freed_space: &mut FreedSpace,
    ) -> (Option<RetentionStopped>, Result<(), Fault>) {
        let mut last = Ok(());
        let flushing = self.blocks_of_unfinished_flushes(tenants);
        let mut space = match self.space(limit) {
            Ok(space) => space,
            Err(fault) => return (None, Err(fault)),
        };
        let blocks: Vec<Meta> = tenants.iter().flat_map(|t| t.view.live.iter().cloned()).collect();
        let mut removable = removable(&blocks, limit.min_kept(space), |block| limit.used_by(block))
            .into_iter()
            .filter(|block| !flushing.contains(&block.ulid));
        let mut deleted = 0;
        let mut inconclusive = 0;
        loop {
            if !limit.is_short(space) {
                return (None, last);
            }
            if freed_space.is_conclusive() {
                match self.wait_until_freed(limit, freed_space).await {
                    Ok(true) => {
                        freed_space.restart();
                        inconclusive = 0;
                    }
                    Ok(false) if freed_space.is_inconclusive() && inconclusive < MAX_INCONCLUSIVE => {
                        freed_space.restart();
                        inconclusive += 1;
                    }
                    Ok(false) => return (Some(RetentionStopped::NothingFreed), last),
                    Err(fault) => return (None, Err(fault)),
                }
            }
            if deletable == 0 {
                return (Some(RetentionStopped::OtherFiles), last);
            }
            let Some(block) = removable.next() else { return (Some(RetentionStopped::MinimumKept), last) };
            let has_block = |t: &&mut Tenant| t.view.live.binary_search_by_key(&block.ulid, |b| b.ulid).is_ok();
            let Some(tenant) = tenants.iter_mut().find(has_block) else { continue };
            // Deleting a block does not free its bytes while a copy has hard links to them.
            if self.bucket.is_held_by_links(&block_folder(tenant.index.tenant(), block.ulid)).await {
                return (Some(RetentionStopped::NothingFreed), last);
            }
            if deleted == 0 {
                tracing::warn!(
                    target: "compactor", free = space.free, unit = limit.resource.as_str(), dir = %limit.rules.dir.display(),
                    "compactor: retention: the disk is nearly full, deleting the oldest blocks \
                     (pyroscopedb.retention_policy_min_free_disk_gb, pyroscopedb.retention_policy_min_disk_available_percentage)"
                );
            }
            deleted += 1;
            let meta = tenant.view.live.iter().find(|meta| meta.ulid == block.ulid);
            let used = meta.map_or(0, |meta| limit.used_by(meta));
            tenant.expired.push(block);
            match self.delete_at_once(limit, tenant, block, used, freed_space).await {
                Ok(()) => deletable = deletable.saturating_sub(used),
                Err(fault) => last = last.and(Err(fault)),
            }
            match self.space(limit) {
                Ok(now) => space = now,
                Err(fault) => return (None, Err(fault)),
            }
            freed_space.measured(space);
        }
    }

    /// The log still has their profiles, and frees that space when the flush ends.
    fn blocks_of_unfinished_flushes(&self, tenants: &[Tenant]) -> Vec<Ulid> {
        let Some(store) = &self.admin.parts.store else { return Vec::new() };
        tenants.iter().flat_map(|tenant| store.pending_block_ids(tenant.index.tenant())).collect()
    }

    async fn delete_at_once(
        &self,
        limit: DiskLimit<'_>,
        tenant: &mut Tenant,
        block: ExpiredBlock,
        used: u64,
        freed_space: &mut FreedSpace,
    ) -> Result<(), Fault> {
        self.remove_block(tenant, block.ulid).await?;
        self.report_marked(tenant.index.tenant(), &[block]);
        // Measured immediately before and after a deletion, so that few other writes are included.
        let measure = || {
            if let Ok(space) = self.space(limit) {
                freed_space.measured(space);
            }
        };
        self.delete_block_measured(tenant.index.tenant(), block.ulid, measure).await?;
        tenant.deleted.push(block.ulid);
        freed_space.deleted(used);
        Ok(())
    }

    /// Waits until about as many bytes are free as were deleted, because some file systems free space later. Returns
    /// false if that does not happen.
    async fn wait_until_freed(&self, limit: DiskLimit<'_>, freed_space: &mut FreedSpace) -> Result<bool, Fault> {
        let mut waited = Duration::ZERO;
        let mut pause = MIN_POLL_INTERVAL;
        let max_wait = |freed_space: &FreedSpace| {
            if freed_space.is_inconclusive() {
                limit.rules.settle.min(MAX_INCONCLUSIVE_WAIT)
            } else {
                limit.rules.settle
            }
        };
        while !freed_space.is_as_expected() && waited < max_wait(freed_space) {
            tokio::time::sleep(pause).await;
            waited += pause;
            pause = (pause * 2).min(MAX_POLL_INTERVAL);
            freed_space.measured(self.space(limit)?);
        }
        Ok(freed_space.is_as_expected())
    }

    /// Removes a block that is about to be deleted from the index and from new queries, which needs no free space.
    async fn remove_block(&self, tenant: &Tenant, block: Ulid) -> Result<(), Fault> {
        let _publishing = self.admin.publish_lock.lock().await;
        if let Err(fault) = tenant.index.remove(block).await {
            // Some file systems need space for a new name. The block is deleted all the same, because the server cannot
            // store profiles otherwise.
            tracing::warn!(
                target: "compactor", tenant = %tenant.index.tenant(), %block, %fault,
                "compactor: retention: a block cannot be removed from the index before it is deleted: answers are partial \
                 until the index can be written"
            );
        }
        let latest = tenant.index.latest().await?;
        let mut now = latest.snapshot.ok().filter(|s| s.seq > 0).unwrap_or_else(|| tenant.view.snapshot.clone());
        tenant.view.list_in(&mut now);
        for block in &tenant.expired {
            now.kill(block.ulid, block.why, 0);
        }
        self.admin.follow(tenant.index.tenant(), &now);
        Ok(())
    }

    /// Marks the blocks that were deleted to free space. They stay in the list of dead blocks for the deletion delay,
    /// with a size of 0, so that a process with outdated data does not list them again.
    async fn mark_deleted(&self, Tenant { index, view, expired, deleted }: &Tenant) -> Result<(), Fault> {
        let now_ms = self.admin.deletion_clock.now_millis();
        let mut holes = Vec::new();
        let edit = |snapshot: &mut Snapshot| {
            view.list_in(snapshot);
            for block in expired {
                snapshot.kill(block.ulid, block.why, now_ms);
            }
            self.end_expired_losses_for_space(index.tenant(), snapshot);
            holes = self.new_holes(index.tenant(), snapshot, &view.snapshot.holes);
            snapshot.dead.iter_mut().filter(|d| deleted.contains(&d.ulid)).for_each(|d| d.bytes = 0);
            Ok(())
        };
        self.admin.edit(index, view, edit).await?;
        self.report_holes(index.tenant(), &holes);
        for block in deleted {
            index.forget_removed(*block).await?;
        }
        Ok(())
    }
}

/// Logs whether deleting has stopped, if that changed.
fn report_stopped(state: &mut DiskState, stopped: Option<RetentionStopped>, space: Space, limit: DiskLimit<'_>) {
    if state.reported == stopped {
        return;
    }
    let dir = limit.rules.dir.display();
    let free = space.free;
    let required = limit.required(space);
    let unit = limit.resource.as_str();
    match stopped {
        Some(RetentionStopped::NothingFreed) => tracing::error!(
            target: "compactor", %dir, free, required, unit,
            "compactor: retention: the disk is nearly full, and deleting blocks does not free it: something else holds \
             their bytes (hard links of a backup, snapshots of the file system) or fills the disk. No more blocks are \
             deleted until there is more free space"
        ),
        Some(RetentionStopped::MinimumKept) => tracing::error!(
            target: "compactor", %dir, free, required, unit,
            "compactor: retention: the disk is nearly full, and only the newest blocks are left, which are kept: \
             the write-ahead log or something else fills the disk"
        ),
        Some(RetentionStopped::OtherFiles) => tracing::error!(
            target: "compactor", %dir, free, required, unit,
            "compactor: retention: the disk is nearly full, but other files have filled it, so no more profiles are \
             deleted: free space or shorten the retention, or pushes will be refused"
        ),
        None => tracing::info!(
            target: "compactor", %dir, free, required, unit, "compactor: retention: the disk has enough free space again"
        ),
    }
    state.reported = stopped;
}
