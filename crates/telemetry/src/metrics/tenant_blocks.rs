//! Blocks by tenant, of a bounded number of tenants; the blocks of the others are added up.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};

use parking_lot::Mutex;

use super::bounded::OTHER;
use super::family::{GaugeBy, GaugeF64By};
use super::registrar::Registrar;

/// Tenants that have gauges of their own: those with damaged or lost blocks first, then those whose blocks changed last.
pub const MAX_TENANTS: usize = 100;

/// The blocks of one tenant in the bucket.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct TenantBlocks {
    /// By level; of levels without blocks, too.
    pub by_level: Vec<(u32, u64)>,
    pub marked: u64,
    pub partial: u64,
    pub quarantined: u64,
    pub lost: u64,
    pub oldest_uncompacted_seconds: f64,
    pub index_seq: u64,
    pub index_bytes: u64,
}

/// Compactions of one tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct TenantJobs {
    pub due: u64,
    pub left_to_others: u64,
}

/// The gauges of all tenants.
#[derive(Debug)]
pub struct BlocksByTenant {
    blocks: GaugeBy<2>,
    marked: GaugeBy<1>,
    partial: GaugeBy<1>,
    quarantined: GaugeBy<1>,
    lost: GaugeBy<1>,
    oldest_uncompacted_seconds: GaugeF64By<1>,
    index_seq: GaugeBy<1>,
    index_bytes: GaugeBy<1>,
    jobs_due: GaugeBy<1>,
    jobs_left_to_others: GaugeBy<1>,
    known: Mutex<Known>,
}

#[derive(Debug, Default)]
struct Known {
    tenants: HashMap<Box<str>, Tenant>,
    /// Those that have gauges.
    shown: HashSet<Box<str>>,
    changes: u64,
}

#[derive(Debug, Default)]
struct Tenant {
    blocks: TenantBlocks,
    jobs: TenantJobs,
    /// Grows with each change.
    changed: u64,
}

impl Tenant {
    fn is_damaged(&self) -> bool {
        self.blocks.quarantined > 0 || self.blocks.lost > 0
    }
}

impl BlocksByTenant {
    pub(super) fn register(r: &mut Registrar) -> Self {
        BlocksByTenant {
            blocks: r.gauge_by("pyroscope_bucket_blocks_count", "Blocks in the bucket", ["user", "compaction_level"]),
            marked: r.gauge_by(
                "pyroscope_bucket_blocks_marked_for_deletion_count",
                "Blocks that are marked to be deleted",
                ["user"],
            ),
            partial: r.gauge_by("pyroscope_bucket_blocks_partials_count", "Blocks that were never committed", ["user"]),
            quarantined: r.gauge_by(
                "flamestore_compactor_quarantined_blocks",
                "Unreadable blocks in quarantine",
                ["tenant"],
            ),
            lost: r.gauge_by(
                "flamestore_compactor_lost_blocks",
                "Blocks lost from the bucket in the last 30 days; queries omit their data",
                ["tenant"],
            ),
            oldest_uncompacted_seconds: r.gauge_f64_by(
                "flamestore_compactor_oldest_uncompacted_block_age_seconds",
                "Time since the last profile of the oldest block that was never compacted",
                ["tenant"],
            ),
            index_seq: r.gauge_by(
                "flamestore_index_snapshot_number",
                "Number of the latest snapshot of the bucket index",
                ["tenant"],
            ),
            index_bytes: r.gauge_by(
                "flamestore_index_snapshot_bytes",
                "Size of the latest snapshot of the bucket index",
                ["tenant"],
            ),
            jobs_due: r.gauge_by(
                "flamestore_compactor_jobs_due",
                "Compaction jobs planned in the last run",
                ["tenant"],
            ),
            jobs_left_to_others: r.gauge_by(
                "flamestore_compactor_jobs_left_to_others",
                "Jobs skipped in the last run because another compactor held the lease",
                ["tenant"],
            ),
            known: Mutex::default(),
        }
    }

    /// Sets what a tenant has. Returns whether the tenant has gauges of its own.
    pub fn set(&self, tenant: &str, blocks: TenantBlocks) -> bool {
        self.change(tenant, |known| {
            let age_only =
                TenantBlocks { oldest_uncompacted_seconds: blocks.oldest_uncompacted_seconds, ..known.blocks.clone() }
                    == blocks;
            known.blocks = blocks;
            !age_only
        })
    }

    /// Sets what is to be compacted.
    pub fn set_jobs(&self, tenant: &str, jobs: TenantJobs) {
        self.change(tenant, |known| std::mem::replace(&mut known.jobs, jobs) != jobs);
    }

    fn change(&self, name: &str, change: impl FnOnce(&mut Tenant) -> bool) -> bool {
        let mut known = self.known.lock();
        let next = known.changes + 1;
        let tenant = known.tenants.entry(name.into()).or_default();
        if change(tenant) {
            tenant.changed = next;
        }
        let is_damaged = tenant.is_damaged();
        known.changes = next;
        if known.shown.len() < MAX_TENANTS || is_damaged {
            known.shown.insert(name.into());
        }
        let shown = known.shown.contains(name);
        if let Some(tenant) = known.tenants.get(name).filter(|_| shown) {
            self.show(name, tenant);
        }
        shown
    }

    /// Chooses the tenants that have gauges anew, and adds up the others. To be called when all tenants have been looked at.
    pub fn choose(&self) {
        let mut known = self.known.lock();
        let Known { tenants, shown, .. } = &mut *known;
        let mut order: Vec<(&Box<str>, &Tenant)> = tenants.iter().collect();
        order.sort_unstable_by_key(|(_, tenant)| Reverse((tenant.is_damaged(), tenant.changed)));
        let damaged = order.partition_point(|(_, tenant)| tenant.is_damaged());
        let (own, others) = order.split_at(order.len().min(damaged.max(MAX_TENANTS)));
        for (name, tenant) in others.iter().filter(|(name, _)| shown.contains(*name)) {
            self.remove(name, tenant);
        }
        *shown = own.iter().map(|(name, _)| (*name).clone()).collect();
        own.iter().for_each(|(name, tenant)| self.show(name, tenant));
        if !others.is_empty() {
            self.show(OTHER, &others.iter().fold(Tenant::default(), |sum, (_, tenant)| added(sum, tenant)));
        }
    }

    fn show(&self, name: &str, Tenant { blocks, jobs, .. }: &Tenant) {
        let gauge = |n: u64| i64::try_from(n).unwrap_or(i64::MAX);
        for (level, count) in &blocks.by_level {
            self.blocks.with([name, &level.to_string()]).set(gauge(*count));
        }
        for (family, value) in self.gauges().into_iter().zip([
            blocks.marked,
            blocks.partial,
            blocks.quarantined,
            blocks.lost,
            blocks.index_seq,
            blocks.index_bytes,
            jobs.due,
            jobs.left_to_others,
        ]) {
            family.with([name]).set(gauge(value));
        }
        self.oldest_uncompacted_seconds.with([name]).set(blocks.oldest_uncompacted_seconds);
    }

    fn remove(&self, name: &str, tenant: &Tenant) {
        for (level, _) in &tenant.blocks.by_level {
            self.blocks.remove([name, &level.to_string()]);
        }
        self.gauges().into_iter().for_each(|family| family.remove([name]));
        self.oldest_uncompacted_seconds.remove([name]);
    }

    fn gauges(&self) -> [&GaugeBy<1>; 8] {
        [
            &self.marked,
            &self.partial,
            &self.quarantined,
            &self.lost,
            &self.index_seq,
            &self.index_bytes,
            &self.jobs_due,
            &self.jobs_left_to_others,
        ]
    }
}

/// Sums; of ages and numbers of snapshots, the largest.
fn added(mut sum: Tenant, Tenant { blocks, jobs, .. }: &Tenant) -> Tenant {
    for (level, count) in &blocks.by_level {
        match sum.blocks.by_level.iter_mut().find(|(known, _)| known == level) {
            Some((_, known)) => *known += count,
            None => sum.blocks.by_level.push((*level, *count)),
        }
    }
    let total = &mut sum.blocks;
    total.marked += blocks.marked;
    total.partial += blocks.partial;
    total.quarantined += blocks.quarantined;
    total.lost += blocks.lost;
    total.oldest_uncompacted_seconds = total.oldest_uncompacted_seconds.max(blocks.oldest_uncompacted_seconds);
    total.index_seq = total.index_seq.max(blocks.index_seq);
    total.index_bytes += blocks.index_bytes;
    sum.jobs.due += jobs.due;
    sum.jobs.left_to_others += jobs.left_to_others;
    sum
}
