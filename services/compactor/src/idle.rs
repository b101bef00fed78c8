//! Detects idle tenants, which most rounds skip to save requests to the bucket.
//!
//! A tenant becomes idle when a cleanup finds nothing to do. It stays idle until the store in the same process has
//! other blocks, a query finds objects missing, this process changes the index, its retention changes, or something is due
//! (retention, a deletion delay, or a time window to compact). Other processes may change the bucket, too. Therefore every
//! [`CHECK_EVERY`]th round compares two bucket listings with the previous ones. For tenants with blocks of other
//! stores, every round does.

use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

use flamestore_admin::Admin;
use flamestore_block::{Meta, Origin, Ulid};
use flamestore_compaction::next_due;
use flamestore_index::View;
use flamestore_index::store::{KEEP_SNAPSHOTS, KEEP_SNAPSHOTS_FOR};
use flamestore_model::TenantId;
use parking_lot::Mutex;

use crate::index_form::Members;
use crate::lease::SWEEP_AFTER;
use crate::metrics::TenantTotals;
use crate::run::Compactor;

/// Interval, in rounds, at which idle tenants are compared with the bucket.
pub const CHECK_EVERY: u64 = 4;

/// The state of tenants since the start of this process.
#[derive(Default)]
pub(crate) struct Idle(Mutex<HashMap<TenantId, Tenant>>);

#[derive(Default)]
struct Tenant {
    /// Blocks in which queries found missing objects and that no cleanup has checked yet.
    missed: BTreeSet<Ulid>,
    /// Set if the tenant is idle.
    rest: Option<Rest>,
}

/// The state of an idle tenant at its last cleanup.
#[derive(Clone)]
pub(crate) struct Rest {
    /// Number and write time of the latest index snapshot.
    snapshot: Option<(u64, i64)>,
    look: Look,
    /// The blocks that have objects in the bucket.
    folders: BTreeSet<Ulid>,
    /// Time of the last profile of the oldest block.
    oldest_nanos: Option<i64>,
    /// Time of the last profile of the oldest block that was never compacted.
    oldest_uncompacted_nanos: Option<i64>,
    /// Whether other stores have flushed blocks of the tenant.
    is_shared: bool,
    /// Time at which these values were determined.
    since_ms: i64,
    /// Time of the next necessary cleanup.
    clean_at_ms: i64,
    /// Time of the next compaction. `None` if none is planned.
    compact_at_ms: Option<i64>,
    counted: TenantTotals,
}

/// The state at the start of a cleanup, to detect later changes.
#[derive(Clone, PartialEq)]
pub(crate) struct Look {
    changes: u64,
    store: BTreeSet<Ulid>,
    /// Of profiles and of summaries. Longer ones take marks back.
    retention: [Option<Duration>; 2],
    /// They decide about the form of the index.
    members: Members,
}

impl Idle {
    /// Removes tenants that are no longer in the bucket.
    pub(crate) fn keep(&self, tenants: &BTreeSet<TenantId>) {
        self.0.lock().retain(|tenant, _| tenants.contains(tenant));
    }

    fn rest(&self, tenant: &TenantId) -> Option<Rest> {
        self.0.lock().get(tenant).and_then(|tenant| tenant.rest.clone())
    }
}

impl Compactor {
    /// Must be called at the start of a cleanup.
    pub(crate) fn begin_look(&self, tenant: &TenantId) -> Look {
        self.idle.0.lock().entry(tenant.clone()).or_default().rest = None;
        self.look(tenant)
    }

    fn look(&self, tenant: &TenantId) -> Look {
        let limits = self.admin.parts.overrides.of(tenant);
        Look {
            changes: self.admin.changes(tenant),
            store: self.admin.local_blocks(tenant).into_iter().collect(),
            retention: [limits.retention(), limits.summary_retention_period.enabled()],
            members: (self.parts.members)(),
        }
    }

    /// Marks a tenant as idle after a cleanup if `view` shows that there is nothing to do.
    pub(crate) fn end_look(&self, tenant: &TenantId, view: &View, look: Look, has_leases: bool) {
        let Some(clean_at_ms) = self.next_cleanup(tenant, view, has_leases) else { return };
        let oldest = |level: u32| view.live.iter().filter(|b| b.level <= level).map(|b| b.max_time_nanos).min();
        let rest = Rest {
            snapshot: view.modified_ms.map(|modified_ms| (view.snapshot.seq, modified_ms)),
            look,
            folders: view
                .live
                .iter()
                .map(|block| block.ulid)
                .chain(view.snapshot.dead.iter().filter(|dead| dead.bytes > 0).map(|dead| dead.ulid))
                .collect(),
            oldest_nanos: oldest(u32::MAX),
            oldest_uncompacted_nanos: oldest(0),
            is_shared: self.is_shared(view),
            since_ms: self.clock.now_millis(),
            clean_at_ms,
            compact_at_ms: (next_due(&view.live, self.clock.now_millis(), &self.config.plan).into_iter())
                .chain(self.next_summary_ms(tenant, &view.snapshot))
                .min(),
            counted: self.counted(tenant, view),
        };
        let mut tenants = self.idle.0.lock();
        if let Some(tenant) = tenants.get_mut(tenant) {
            tenant.rest = Some(rest);
        }
    }

    fn is_shared(&self, view: &View) -> bool {
        let own = &self.parts.name;
        // The origins of a store have its name, sometimes followed by a dot and the number of a part of an epoch.
        let is_own = |name: &str| name.strip_prefix(own).is_some_and(|part| part.is_empty() || part.starts_with('.'));
        view.live.iter().flat_map(Meta::origins).map(Origin::flushed_by).any(|name| !name.is_empty() && !is_own(name))
    }

    /// Returns the time of the next necessary cleanup. Returns `None` if every round has to check the tenant.
    fn next_cleanup(&self, tenant: &TenantId, view: &View, has_leases: bool) -> Option<i64> {
        let View { snapshot, orphans, partial, unreadable, missing, returned, removed, damaged, .. } = view;
        let has_losses = !snapshot.lost.is_empty() || !snapshot.losses.is_empty();
        let is_sound = snapshot.quarantined.is_empty() && !has_losses && damaged.is_none();
        let has_loose_ends = !(orphans.is_empty()
            && partial.is_empty()
            && unreadable.is_empty()
            && missing.is_empty()
            && returned.is_empty()
            && removed.is_empty());
        if !is_sound || has_loose_ends || view.unlisted > 0 || Admin::has_unfinished_request(snapshot) {
            return None;
        }
        let now_ms = self.clock.now_millis();
        let after = |from_ms: i64, delay: Duration| {
            from_ms.saturating_add(i64::try_from(delay.as_millis()).unwrap_or(i64::MAX))
        };
        let receipts = self.admin.next_expiry(tenant, snapshot);
        let dead = snapshot.dead.iter().map(|dead| after(dead.marked_ms, self.config.admin.deletion_delay)).min();
        let leases = has_leases.then(|| after(now_ms, SWEEP_AFTER));
        let trim = Some(after(snapshot.written_ms, KEEP_SNAPSHOTS_FOR))
            .filter(|at| (snapshot.seq > KEEP_SNAPSHOTS as u64 || !snapshot.deletions.is_empty()) && *at >= now_ms);
        // Summaries expire by the hour, and the conversion of an index may wait for other members.
        let summaries = snapshot.all_summaries().next().map(|_| after(now_ms, Duration::from_secs(3600)));
        if self.needs_conversion(snapshot) {
            return None;
        }
        Some([receipts, dead, leases, trim, summaries].into_iter().flatten().min().unwrap_or(i64::MAX))
    }

    /// Returns whether a cleanup can skip a tenant. If `checks` is false, only shared tenants are compared with the
    /// bucket.
    pub(crate) async fn is_idle(&self, tenant: &TenantId, checks: bool) -> bool {
        let Some(rest) = self.idle.rest(tenant) else { return false };
        let rules = self.admin.rules(&self.admin.parts.overrides.of(tenant));
        let is_old = |nanos: i64| rules.older_than_nanos.is_some_and(|oldest| nanos < oldest);
        let now_ms = self.clock.now_millis();
        // After the clock was set back, the times of the rest are wrong.
        if rest.clean_at_ms <= now_ms
            || rest.since_ms > now_ms
            || rest.oldest_nanos.is_some_and(is_old)
            || !self.is_unchanged(tenant, &rest)
        {
            return false;
        }
        if (checks || rest.is_shared) && !self.is_as_seen(tenant, &rest).await {
            return false;
        }
        let counted = TenantTotals { oldest_uncompacted: self.age(rest.oldest_uncompacted_nanos), ..rest.counted };
        self.show(tenant, counted);
        true
    }

    /// Returns whether there is nothing to compact, without checking for changes of other processes.
    pub(crate) fn has_no_jobs(&self, tenant: &TenantId) -> bool {
        self.idle.rest(tenant).is_some_and(|rest| {
            rest.compact_at_ms.is_none_or(|at| at > self.clock.now_millis()) && self.is_unchanged(tenant, &rest)
        })
    }

    fn is_unchanged(&self, tenant: &TenantId, rest: &Rest) -> bool {
        let misses = self.idle.0.lock().get(tenant).is_some_and(|known| !known.missed.is_empty());
        !misses && self.look(tenant) == rest.look
    }

    /// Returns whether the bucket listings are the same as at the last cleanup. Returns false if a listing fails.
    async fn is_as_seen(&self, tenant: &TenantId, rest: &Rest) -> bool {
        let index = self.admin.index(tenant);
        let (snapshot, folders) = futures::join!(index.newest(), index.block_folders());
        snapshot.is_ok_and(|now| now == rest.snapshot) && folders.is_ok_and(|now| now == rest.folders)
    }

    /// Makes the next cleanup check a block in which a query found missing objects.
    pub fn note_missed(&self, tenant: &TenantId, block: Ulid) {
        self.idle.0.lock().entry(tenant.clone()).or_default().missed.insert(block);
    }

    /// Returns the blocks in which queries found missing objects since the last call.
    pub(crate) fn take_missed(&self, tenant: &TenantId) -> BTreeSet<Ulid> {
        self.idle.0.lock().get_mut(tenant).map(|known| std::mem::take(&mut known.missed)).unwrap_or_default()
    }
}
