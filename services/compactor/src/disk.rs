//! Measures free disk space and decides if blocks must be deleted.

use std::path::Path;
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_model::Fault;

use crate::config::DiskRules;
use crate::system;

/// Number of files that must be free on a large disk, enough for a flush of a thousand tenants.
const MAX_FREE_FILES: u64 = 10_000;

/// A limited resource of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Bytes,
    /// Inodes. Some file systems have a fixed number of them.
    Files,
}

impl Resource {
    pub(crate) const ALL: [Resource; 2] = [Resource::Bytes, Resource::Files];

    /// The unit in the log.
    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Resource::Bytes => "bytes",
            Resource::Files => "files (inodes)",
        }
    }

    /// The part that a block uses.
    pub(crate) fn used_by(self, block: &Meta) -> u64 {
        match self {
            Resource::Bytes => block.stats.bytes,
            // With the folder of the block.
            Resource::Files => block.needed_keys().count().max(block.files.len()) as u64 + 1,
        }
    }
}

/// Size and free space of a file system, in bytes or in files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Space {
    /// 0 if the resource is not limited.
    pub total: u64,
    /// Free space for users other than root.
    pub free: u64,
}

/// Reports the space of the disk that has the blocks.
pub trait Disk: Send + Sync {
    fn space(&self, dir: &Path, resource: Resource) -> Result<Space, Fault>;
}

/// Uses the file system of this machine.
#[derive(Debug, Clone, Copy, Default)]
pub struct FileSystem;

impl Disk for FileSystem {
    fn space(&self, dir: &Path, resource: Resource) -> Result<Space, Fault> {
        system::space(dir, resource).map_err(|e| {
            Fault::unavailable(format!("cannot read the free disk space of {}", dir.display())).caused_by(e)
        })
    }
}

/// The rules for one resource of the disk.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DiskLimit<'a> {
    pub(crate) rules: &'a DiskRules,
    pub(crate) resource: Resource,
}

impl DiskLimit<'_> {
    /// The number of bytes or files that must be free.
    pub(crate) fn required(self, space: Space) -> u64 {
        let share = (space.total as f64 * self.rules.min_free_share.clamp(0.0, 1.0)) as u64;
        match (self.rules.min_free_bytes.min(share), self.resource) {
            (0, _) => 0,
            (asked, Resource::Bytes) => asked.max(self.rules.flush_bytes.min(space.total / 4)),
            (_, Resource::Files) => share.min(MAX_FREE_FILES),
        }
    }

    /// The total size of the newest blocks that are kept even if the disk is full.
    pub(crate) fn min_kept(self, space: Space) -> u64 {
        self.required(space) / 4
    }

    /// Returns whether the disk has less free space than required.
    pub(crate) fn is_short(self, space: Space) -> bool {
        space.free < self.required(space)
    }

    /// Returns whether the disk may be full before the next regular check.
    pub(crate) fn is_urgent(self, space: Space) -> bool {
        space.free < self.required(space) / 16
    }
}

/// Compares the deleted bytes or files with those that became free. Space that other processes use in the meantime is counted
/// separately, so that it does not hide the effect of a deletion.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FreedSpace {
    free: u64,
    deleted: u64,
    freed: u64,
    taken: u64,
    /// Minimum of deleted bytes or files for a conclusion.
    step: u64,
}

impl FreedSpace {
    pub(crate) fn new(space: Space, limit: DiskLimit<'_>) -> Self {
        FreedSpace { free: space.free, deleted: 0, freed: 0, taken: 0, step: limit.required(space) / 64 }
    }

    pub(crate) fn deleted(&mut self, amount: u64) {
        self.deleted = self.deleted.saturating_add(amount);
    }

    pub(crate) fn measured(&mut self, space: Space) {
        self.freed = self.freed.saturating_add(space.free.saturating_sub(self.free));
        self.taken = self.taken.saturating_add(self.free.saturating_sub(space.free));
        self.free = space.free;
    }

    /// Returns whether enough bytes were deleted for a conclusion.
    pub(crate) fn is_conclusive(&self) -> bool {
        self.deleted > 0 && self.deleted >= self.step
    }

    /// Returns whether at least half of the deleted bytes became free.
    pub(crate) fn is_as_expected(&self) -> bool {
        self.freed >= self.deleted / 2
    }

    /// Returns whether other processes wrote so much that they may have used the freed space.
    pub(crate) fn is_inconclusive(&self) -> bool {
        self.taken > 0 && self.taken >= self.deleted.saturating_sub(self.freed) / 2
    }

    /// Starts the next comparison.
    pub(crate) fn restart(&mut self) {
        *self = FreedSpace { deleted: 0, freed: 0, taken: 0, ..*self };
    }
}

/// The result of deleting blocks without freeing space. While it is valid, no more blocks are deleted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FailedAttempt {
    /// Free bytes after the attempt.
    free: u64,
    /// Bytes that were deleted but not freed since the last successful attempt.
    deleted: u64,
    /// Time of the next attempt. Set only if other processes may have used the freed space.
    retry_at_ms: Option<i64>,
    pause: Duration,
}

impl FailedAttempt {
    pub(crate) fn new(
        freed_space: &FreedSpace,
        before: Option<FailedAttempt>,
        now_ms: i64,
        first_pause: Duration,
    ) -> Self {
        let not_freed = freed_space.deleted.saturating_sub(freed_space.freed);
        let pause = before.map_or(first_pause, |b| b.pause.saturating_mul(2));
        let pause_ms = i64::try_from(pause.as_millis()).unwrap_or(i64::MAX);
        FailedAttempt {
            free: freed_space.free,
            deleted: before.map_or(0, |b| b.deleted).saturating_add(not_freed),
            retry_at_ms: freed_space.is_inconclusive().then(|| now_ms.saturating_add(pause_ms)),
            pause,
        }
    }

    /// Returns whether deleting blocks should be tried again: the deleted space has become free after all, or the last
    /// attempt was inconclusive and its pause is over.
    pub(crate) fn is_over(&self, space: Space, now_ms: i64) -> bool {
        space.free >= self.free.saturating_add(self.deleted.max(1)) || self.retry_at_ms.is_some_and(|at| at <= now_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules() -> DiskRules {
        DiskRules { dir: "/".into(), min_free_bytes: 10, min_free_share: 0.05, flush_bytes: 0, settle: Duration::ZERO }
    }

    fn limit(rules: &DiskRules, resource: Resource) -> DiskLimit<'_> {
        DiskLimit { rules, resource }
    }

    #[test]
    fn a_disk_is_short_only_if_both_rules_are_violated() {
        let is_short = |total, free| limit(&rules(), Resource::Bytes).is_short(Space { total, free });
        assert!(!is_short(100, 6), "5 of 100 are enough");
        assert!(is_short(100, 3));
        assert!(!is_short(1000, 10), "10 are enough free space, regardless of the fraction");
        assert!(is_short(1000, 4));
    }

    #[test]
    fn space_for_a_flush_is_required_on_small_disks() {
        let space = |total| Space { total, free: 0 };
        let required =
            |total, flush_bytes| limit(&DiskRules { flush_bytes, ..rules() }, Resource::Bytes).required(space(total));
        assert_eq!((required(100, 8), required(100, 80), required(1000, 8)), (8, 25, 10));
        let nothing = DiskRules { min_free_bytes: 0, flush_bytes: 80, ..rules() };
        for resource in Resource::ALL {
            assert_eq!(limit(&nothing, resource).required(space(100)), 0, "nobody asked for free space");
        }
    }

    #[test]
    fn free_files_are_required_where_their_number_is_limited() {
        let rules = rules();
        let files = limit(&rules, Resource::Files);
        let required = |total| files.required(Space { total, free: 0 });
        assert_eq!((required(1000), required(100_000_000), required(0)), (50, MAX_FREE_FILES, 0));
        assert!(!files.is_short(Space { total: 0, free: 0 }), "btrfs has no such limit");
    }

    fn freed_space(frees: &[u64]) -> FreedSpace {
        let space = |free| Space { total: 1000, free };
        let mut freed_space = FreedSpace::new(space(frees[0]), limit(&rules(), Resource::Bytes));
        freed_space.deleted(100);
        frees[1..].iter().for_each(|free| freed_space.measured(space(*free)));
        freed_space
    }

    #[test]
    fn writes_of_others_do_not_hide_freed_space() {
        assert!(freed_space(&[0, 100]).is_as_expected());
        assert!(freed_space(&[200, 260, 0]).is_as_expected());
        assert!(freed_space(&[200, 100, 160, 50]).is_as_expected());
        assert!(!freed_space(&[200, 240, 200]).is_as_expected());
    }

    #[test]
    fn after_a_failed_attempt_the_next_waits_for_the_deleted_space() {
        let minute = Duration::from_secs(60);
        let space = |free| Space { total: 1000, free };
        let first = FailedAttempt::new(&freed_space(&[5, 5]), None, 0, minute);
        assert!(!first.is_over(space(104), i64::MAX), "an attempt without other writes is not retried");
        assert!(first.is_over(space(105), 0));
        let second = FailedAttempt::new(&freed_space(&[5, 5]), Some(first), 0, minute);
        assert!(!second.is_over(space(204), i64::MAX), "bytes of both failed attempts must become free");
        assert!(second.is_over(space(205), 0));
    }

    #[test]
    fn an_inconclusive_attempt_is_retried_with_growing_delays() {
        let minute = Duration::from_secs(60);
        let space = Space { total: 1000, free: 0 };
        let first = FailedAttempt::new(&freed_space(&[500, 400]), None, 0, minute);
        assert!(!first.is_over(space, 59_999) && first.is_over(space, 60_000));
        let second = FailedAttempt::new(&freed_space(&[500, 400]), Some(first), 60_000, minute);
        assert!(!second.is_over(space, 179_999) && second.is_over(space, 180_000));
    }

    #[test]
    fn a_real_disk_has_a_size() {
        for resource in Resource::ALL {
            let space = FileSystem.space(Path::new("/"), resource).unwrap();
            assert!(space.free <= space.total && (space.total > 0 || resource == Resource::Files));
            assert!(FileSystem.space(Path::new("/no/such/place"), resource).is_err());
        }
    }
}
