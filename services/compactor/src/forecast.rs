//! Estimates how much history the disk of the bucket holds, to warn before blocks are deleted for space.

use std::collections::BTreeSet;
use std::time::Duration;

use flamestore_bucket_config::Resource;
use flamestore_index::View;
use flamestore_model::TenantId;

use crate::disk::DiskLimit;
use crate::run::Compactor;

/// The growth is the mean of this time, which includes a weekend.
const GROWTH_WINDOW: Duration = Duration::from_hours(7 * 24);
/// A shorter history says too little about the growth.
const MIN_HISTORY: Duration = Duration::from_hours(1);
/// The oldest blocks with this part of the bytes do not count, because a trial before the rollout would dilute the growth.
const IGNORED_SHARE: f64 = 0.05;
/// The earliest warning before the disk is full.
const NOTICE: Duration = Duration::from_hours(14 * 24);

/// The blocks of a tenant at its last cleanup.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DiskUsage {
    live_bytes: u64,
    /// A full disk loses these first, which costs no history.
    marked_bytes: u64,
    bytes_per_second: f64,
}

impl DiskUsage {
    pub(crate) fn of(view: &View, now_nanos: i64) -> Self {
        let age_seconds = |nanos: i64| now_nanos.saturating_sub(nanos) as f64 / 1e9;
        let mut recent = Vec::new();
        for block in view.live.iter().filter(|block| age_seconds(block.max_time_nanos) < GROWTH_WINDOW.as_secs_f64()) {
            recent
                .push(RecentBlock { age_seconds: age_seconds(block.min_time_nanos), bytes: block.stats.bytes as f64 });
        }
        DiskUsage {
            live_bytes: view.live.iter().map(|block| block.stats.bytes).sum(),
            marked_bytes: view.snapshot.dead.iter().map(|dead| dead.bytes).sum(),
            bytes_per_second: growth(recent),
        }
    }

    /// The size at which the limits of the tenant end its growth. Infinite if they do not.
    fn final_bytes(self, retention: Option<Duration>, max_bytes: Option<u64>) -> f64 {
        if self.bytes_per_second == 0.0 {
            return self.live_bytes as f64;
        }
        let by_age = retention.map_or(f64::INFINITY, |period| period.as_secs_f64() * self.bytes_per_second);
        max_bytes.map_or(by_age, |bytes| by_age.min(bytes as f64))
    }
}

struct RecentBlock {
    /// That of its first profile.
    age_seconds: f64,
    bytes: f64,
}

/// Returns bytes per second, or 0 if the history is too short.
fn growth(mut blocks: Vec<RecentBlock>) -> f64 {
    blocks.sort_by(|a, b| a.age_seconds.total_cmp(&b.age_seconds));
    let all_bytes: f64 = blocks.iter().map(|block| block.bytes).sum();
    let mut bytes = 0.0;
    for block in blocks {
        bytes += block.bytes;
        if bytes >= (1.0 - IGNORED_SHARE) * all_bytes {
            let is_known = block.age_seconds >= MIN_HISTORY.as_secs_f64();
            return if is_known { bytes / block.age_seconds } else { 0.0 };
        }
    }
    0.0
}

/// Sums of all tenants.
#[derive(Debug, Clone, Copy, Default)]
struct Forecast {
    /// The size of live blocks at which deletion for space begins.
    capacity_bytes: f64,
    live_bytes: f64,
    final_bytes: f64,
    bytes_per_second: f64,
}

impl Forecast {
    /// 0 if the growth is unknown.
    fn history_seconds(self) -> f64 {
        if self.bytes_per_second > 0.0 { (self.capacity_bytes / self.bytes_per_second).max(1.0) } else { 0.0 }
    }

    /// Waits until half of the capacity is used, because blocks that are not compacted yet overstate the growth.
    fn is_too_small(self) -> bool {
        let left_bytes = self.capacity_bytes - self.live_bytes;
        self.bytes_per_second > 0.0
            && self.final_bytes > self.capacity_bytes
            && left_bytes < self.live_bytes.min(self.bytes_per_second * NOTICE.as_secs_f64())
    }
}

impl Compactor {
    /// Called after a cleanup of all `tenants`.
    pub(crate) fn report_forecast(&self, tenants: &BTreeSet<TenantId>) {
        self.disk_usage.lock().retain(|tenant, _| tenants.contains(tenant));
        let Some(forecast) = self.forecast() else { return };
        let is_too_small = forecast.is_too_small();
        self.metrics.disk_history_seconds.set(forecast.history_seconds() as i64);
        let was_too_small = self.metrics.disk_too_small.set(i64::from(is_too_small)) > 0;
        if is_too_small && !was_too_small {
            tracing::warn!(
                target: "compactor", holds_hours = forecast.history_seconds() as u64 / 3600,
                "compactor: retention: the disk is too small for the retention period, so the oldest blocks will be deleted \
                 early, or pushes refused: enlarge it, or shorten the retention"
            );
        }
    }

    /// `None` if the bucket is on no disk that can be measured.
    fn forecast(&self) -> Option<Forecast> {
        let limit = DiskLimit { rules: self.config.disk.as_ref()?, resource: Resource::Bytes };
        let space = self.space(limit).ok().filter(|space| space.total > 0)?;
        let mut sum =
            Forecast { capacity_bytes: space.free as f64 - limit.required(space) as f64, ..Forecast::default() };
        for (tenant, usage) in self.disk_usage.lock().iter() {
            let retention = self.admin.parts.overrides.of(tenant).retention();
            sum.capacity_bytes += (usage.live_bytes + usage.marked_bytes) as f64;
            sum.live_bytes += usage.live_bytes as f64;
            sum.final_bytes += usage.final_bytes(retention, self.config.admin.max_tenant_bytes);
            sum.bytes_per_second += usage.bytes_per_second;
        }
        Some(sum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY_SECONDS: u64 = 86_400;

    /// The tenant grows by a byte a second.
    fn warns(capacity_days: u64, stored_days: u64, retention_days: Option<u64>) -> bool {
        let usage = DiskUsage { live_bytes: stored_days * DAY_SECONDS, marked_bytes: 0, bytes_per_second: 1.0 };
        let forecast = Forecast {
            capacity_bytes: (capacity_days * DAY_SECONDS) as f64,
            live_bytes: usage.live_bytes as f64,
            final_bytes: usage.final_bytes(retention_days.map(|days| Duration::from_hours(days * 24)), None),
            bytes_per_second: usage.bytes_per_second,
        };
        forecast.is_too_small()
    }

    #[test]
    fn a_small_old_block_does_not_dilute_the_growth() {
        let day = DAY_SECONDS as f64;
        let blocks =
            [(6.5, 100.0), (1.0, day), (2.0, day)].map(|(days, bytes)| RecentBlock { age_seconds: days * day, bytes });
        assert!((growth(blocks.into()) - 1.0).abs() < 1e-9);
    }

    #[test]
    fn the_warning_comes_when_half_of_a_small_disk_is_used() {
        assert!(!warns(10, 4, Some(31)));
        assert!(warns(10, 6, Some(31)));
        assert!(!warns(32, 31, Some(31)), "the retention ends the growth in time");
    }

    #[test]
    fn without_a_retention_the_warning_comes_two_weeks_ahead() {
        assert!(!warns(400, 385, None));
        assert!(warns(400, 387, None));
    }
}
