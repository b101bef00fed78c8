//! Blocks by tenant, of a bounded number of tenants; the blocks of the others are added up.

use std::cmp::Reverse;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use flamestore_telemetry::metrics::{By, Gauge, OTHER, gauge, metrics};
use parking_lot::Mutex;

/// Tenants that have gauges of their own: those with damaged or lost blocks first, then those whose blocks changed last.
const MAX_TENANTS: usize = 100;

/// Current counts of a tenant.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TenantTotals {
    /// Number of live blocks by level, including levels without blocks.
    pub(crate) by_level: Vec<(u32, usize)>,
    /// Number of marked blocks that wait for the deletion delay.
    pub(crate) marked: usize,
    /// Number of block folders without a `meta.json`.
    pub(crate) partial: usize,
    /// Number of blocks that compaction skips.
    pub(crate) quarantined: usize,
    /// Number of lost blocks.
    pub(crate) lost: usize,
    pub(crate) losses: usize,
    pub(crate) suddenly_expired: usize,
    pub(crate) incomplete_summaries: usize,
    pub(crate) divided_summaries: usize,
    pub(crate) holes: usize,
    /// Time since the last profile of the oldest block that was never compacted. Zero if there is none.
    pub(crate) oldest_uncompacted: Duration,
    /// Number and size of the latest snapshot of the index.
    pub(crate) index_seq: u64,
    pub(crate) index_bytes: u64,
}

/// Compactions of one tenant.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct TenantJobs {
    pub(crate) due: usize,
    pub(crate) left_to_others: usize,
}

metrics! {
    /// [`BlocksByTenant`] bounds the tenants.
    pub(crate) struct TenantGauges("compactor") {
        /// Blocks in the bucket.
        blocks: Gauge["user", "compaction_level"] = "pyroscope_bucket_blocks_count";
        /// Blocks that are marked to be deleted.
        marked: Gauge["user"] = "pyroscope_bucket_blocks_marked_for_deletion_count";
        /// Blocks that were never committed.
        partial: Gauge["user"] = "pyroscope_bucket_blocks_partials_count";
        /// Unreadable blocks in quarantine.
        quarantined: Gauge["tenant"] = "flamestore_compactor_quarantined_blocks";
        /// Blocks lost from the bucket in the last 30 days; queries omit their data.
        lost: Gauge["tenant"] = "flamestore_compactor_lost_blocks";
        /// Lost blocks and logs that make answers partial, until they return, expire or are accepted.
        losses: Gauge["tenant"] = "flamestore_compactor_open_losses";
        /// Blocks and summarised hours that were more than a day past their retention when they were marked, and still exist.
        suddenly_expired: Gauge["tenant"] = "flamestore_compactor_suddenly_expired";
        /// Summaries of hours that lack a service, because it is damaged or too large.
        incomplete_summaries: Gauge["tenant"] = "flamestore_compactor_incomplete_summaries";
        /// Summaries of hours and days that consist of parts, which version 0.7 cannot read.
        divided_summaries: Gauge["tenant"] = "flamestore_compactor_divided_summaries";
        /// Hours whose profiles are gone and whose summaries lack data, without those that a deletion has caused.
        holes: Gauge["tenant"] = "flamestore_compactor_history_holes";
        /// Time since the last profile of the oldest block that was never compacted.
        oldest_uncompacted_seconds: GaugeF64["tenant"] = "flamestore_compactor_oldest_uncompacted_block_age_seconds";
        /// Number of the latest snapshot of the bucket index.
        index_seq: Gauge["tenant"] = "flamestore_index_snapshot_number";
        /// Size of the latest snapshot of the bucket index.
        index_bytes: Gauge["tenant"] = "flamestore_index_snapshot_bytes";
        /// Compaction jobs planned in the last run.
        jobs_due: Gauge["tenant"] = "flamestore_compactor_jobs_due";
        /// Jobs skipped in the last run because another compactor held the lease.
        jobs_left_to_others: Gauge["tenant"] = "flamestore_compactor_jobs_left_to_others";
    }
}

/// The gauges of all tenants.
#[derive(Debug)]
pub(crate) struct BlocksByTenant {
    metrics: Arc<TenantGauges>,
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
    blocks: TenantTotals,
    jobs: TenantJobs,
    /// Grows with each change.
    changed: u64,
}

impl Tenant {
    fn is_damaged(&self) -> bool {
        let TenantTotals { quarantined, lost, losses, suddenly_expired, incomplete_summaries, holes, .. } = self.blocks;
        quarantined + lost + losses + suddenly_expired + incomplete_summaries + holes > 0
    }
}

impl BlocksByTenant {
    pub(crate) fn new(metrics: Arc<TenantGauges>) -> Self {
        BlocksByTenant { metrics, known: Mutex::default() }
    }

    /// Sets the totals of a tenant. Returns whether the tenant has gauges of its own.
    pub(crate) fn set(&self, tenant: &str, blocks: TenantTotals) -> bool {
        self.change(tenant, |known| {
            let age_only =
                TenantTotals { oldest_uncompacted: blocks.oldest_uncompacted, ..known.blocks.clone() } == blocks;
            known.blocks = blocks;
            !age_only
        })
    }

    pub(crate) fn set_jobs(&self, tenant: &str, jobs: TenantJobs) {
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
    pub(crate) fn choose(&self) {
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
        for (level, count) in &blocks.by_level {
            self.metrics.blocks.with([name, &level.to_string()]).set(gauge(*count));
        }
        for (family, value) in self.gauges().into_iter().zip([
            gauge(blocks.marked),
            gauge(blocks.partial),
            gauge(blocks.quarantined),
            gauge(blocks.lost),
            gauge(blocks.losses),
            gauge(blocks.suddenly_expired),
            gauge(blocks.incomplete_summaries),
            gauge(blocks.divided_summaries),
            gauge(blocks.holes),
            gauge(blocks.index_seq),
            gauge(blocks.index_bytes),
            gauge(jobs.due),
            gauge(jobs.left_to_others),
        ]) {
            family.with([name]).set(value);
        }
        self.metrics.oldest_uncompacted_seconds.with([name]).set(blocks.oldest_uncompacted.as_secs_f64());
    }

    fn remove(&self, name: &str, tenant: &Tenant) {
        for (level, _) in &tenant.blocks.by_level {
            self.metrics.blocks.remove([name, &level.to_string()]);
        }
        self.gauges().into_iter().for_each(|family| family.remove([name]));
        self.metrics.oldest_uncompacted_seconds.remove([name]);
    }

    fn gauges(&self) -> [&By<Gauge, 1>; 13] {
        [
            &self.metrics.marked,
            &self.metrics.partial,
            &self.metrics.quarantined,
            &self.metrics.lost,
            &self.metrics.losses,
            &self.metrics.suddenly_expired,
            &self.metrics.incomplete_summaries,
            &self.metrics.divided_summaries,
            &self.metrics.holes,
            &self.metrics.index_seq,
            &self.metrics.index_bytes,
            &self.metrics.jobs_due,
            &self.metrics.jobs_left_to_others,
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
    total.losses += blocks.losses;
    total.suddenly_expired += blocks.suddenly_expired;
    total.incomplete_summaries += blocks.incomplete_summaries;
    total.divided_summaries += blocks.divided_summaries;
    total.holes += blocks.holes;
    total.oldest_uncompacted = total.oldest_uncompacted.max(blocks.oldest_uncompacted);
    total.index_seq = total.index_seq.max(blocks.index_seq);
    total.index_bytes += blocks.index_bytes;
    sum.jobs.due += jobs.due;
    sum.jobs.left_to_others += jobs.left_to_others;
    sum
}

#[cfg(test)]
mod tests {
    use flamestore_telemetry::Metrics;

    use super::*;

    /// Returns the rest of each line of a scrape that starts with `prefix`.
    fn scraped(metrics: &Metrics, prefix: &str) -> Vec<String> {
        let text = String::from_utf8(metrics.expose(None).body).unwrap();
        text.lines().filter_map(|line| line.strip_prefix(prefix)).map(str::to_owned).collect()
    }

    #[test]
    fn the_blocks_of_a_thousand_tenants_fit_into_a_scrape() {
        let metrics = Metrics::default();
        let blocks = BlocksByTenant::new(metrics.get());
        for i in 0..1000 {
            let by_level = vec![(0, 2), (1, 1), (2, 0), (3, 0)];
            blocks.set(&format!("t{i}"), TenantTotals { by_level, ..TenantTotals::default() });
        }
        blocks.choose();
        let lines = scraped(&metrics, "").len();
        assert!(lines < 1900, "{lines} lines");
        let count = |line: &String| line.split_once("} ").unwrap().1.parse::<u32>().unwrap();
        assert_eq!(scraped(&metrics, "pyroscope_bucket_blocks_count{").iter().map(count).sum::<u32>(), 3000);
    }

    #[test]
    fn damaged_blocks_are_shown_by_tenant_however_many_tenants_there_are() {
        let metrics = Metrics::default();
        let blocks = BlocksByTenant::new(metrics.get());
        let lines = |name: &str| scraped(&metrics, name);
        for i in 0..2 * MAX_TENANTS {
            blocks.set(&format!("t{i}"), TenantTotals { marked: 1, ..TenantTotals::default() });
        }
        let lost = "flamestore_compactor_lost_blocks{tenant=\"t199\"} ";
        assert_eq!(lines(lost), [""; 0]);
        blocks.set("t199", TenantTotals { lost: 1, ..TenantTotals::default() });
        assert_eq!(lines(lost), ["1"], "at once");
        blocks.choose();
        assert_eq!(lines(lost), ["1"]);
        assert_eq!(lines("flamestore_compactor_lost_blocks{tenant=\"other\"} "), ["0"]);
        assert_eq!(lines("flamestore_compactor_lost_blocks{").len(), MAX_TENANTS + 1);
        assert_eq!(lines("pyroscope_bucket_blocks_marked_for_deletion_count{user=\"other\"} "), ["100"]);
    }
}
