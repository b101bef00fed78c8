//! Events of the compactor, for metrics.

use std::time::Duration;

use flamestore_block::Meta;
use flamestore_compaction::MergeCost;
use flamestore_index::Why;
use flamestore_model::{Fault, TenantId};

use crate::lease::LeaseObserver;

/// Current counts of a tenant.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TenantTotals {
    /// Number of live blocks by level, including levels without blocks.
    pub by_level: Vec<(u32, usize)>,
    /// Number of marked blocks that wait for the deletion delay.
    pub marked: usize,
    /// Number of block folders without a `meta.json`.
    pub partial: usize,
    /// Number of blocks that compaction skips.
    pub quarantined: usize,
    /// Number of lost blocks.
    pub lost: usize,
    /// Time since the last profile of the oldest block that was never compacted. Zero if there is none.
    pub oldest_uncompacted: Duration,
    /// Number and size of the latest snapshot of the index.
    pub index_seq: u64,
    pub index_bytes: u64,
}

/// The reason why no more blocks are deleted although the disk is nearly full.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RetentionStopped {
    /// Deleting blocks did not free their bytes.
    NothingFreed,
    /// Only the newest blocks are left.
    MinimumKept,
}

impl RetentionStopped {
    pub const ALL: [RetentionStopped; 2] = [RetentionStopped::NothingFreed, RetentionStopped::MinimumKept];

    /// The label value in metrics.
    pub const fn as_str(self) -> &'static str {
        match self {
            RetentionStopped::NothingFreed => "nothing_freed",
            RetentionStopped::MinimumKept => "minimum_kept",
        }
    }
}

/// Receives events of the compactor, for metrics.
pub trait CompactorObserver: LeaseObserver {
    fn run_started(&self) {}
    /// `failed` is the number of `tenants` with an error. The configuration excludes `skipped` further ones.
    fn run_ended(&self, _tenants: usize, _failed: usize, _skipped: usize) {}
    fn compaction_started(&self) {}
    fn compacted(&self, _tenant: &TenantId, _made: &Meta, _took: Duration) {}
    /// Called after a merge, before the upload, which may still fail.
    fn merged(&self, _tenant: &TenantId, _cost: &MergeCost) {}
    fn compaction_failed(&self, _tenant: &TenantId, _fault: &Fault) {}
    fn cleanup_started(&self) {}
    fn cleanup_ended(&self, _failed: bool) {}
    fn marked(&self, _tenant: &TenantId, _why: Why) {}
    fn deleted(&self, _tenant: &TenantId) {}
    /// Called after each check of the disk.
    fn retention_stopped(&self, _why: Option<RetentionStopped>) {}
    /// A block could not be deleted. The next cleanup retries it.
    fn delete_failed(&self, _tenant: &TenantId, _fault: &Fault) {}
    fn counted(&self, _tenant: &TenantId, _counted: &TenantTotals) {}
    /// `due` is the number of due jobs, and `left` the number of those that another compactor is doing.
    fn planned(&self, _tenant: &TenantId, _due: usize, _left: usize) {}
}
