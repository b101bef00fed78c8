//! Measures free disk space and decides if blocks must be deleted.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_block::Meta;
use flamestore_bucket_config::{DiskRules, Resource, Space};
use flamestore_model::Fault;

/// The unit of `MetadataExt::blocks`.
const SECTOR_BYTES: u64 = 512;

/// Reports the space of the disk that has the blocks.
pub trait Disk: Send + Sync {
    fn space(&self, dir: &Path, resource: Resource) -> Result<Space, Fault>;

    /// Returns how much of the disk of `dir` some folders use. It may block for long.
    fn used_by(&self, dir: &Path, folders: Vec<PathBuf>, resource: Resource) -> u64;
}

/// Uses the file system of this machine.
#[derive(Debug, Clone, Copy, Default)]
pub struct FileSystem;

impl Disk for FileSystem {
    fn space(&self, dir: &Path, resource: Resource) -> Result<Space, Fault> {
        Space::of(dir, resource)
    }

    /// Files that vanish or cannot be read do not count, which can only prevent a deletion.
    fn used_by(&self, dir: &Path, folders: Vec<PathBuf>, resource: Resource) -> u64 {
        let device = |path: &Path| path.metadata().map(|found| found.dev()).ok();
        let mut unread = Vec::from_iter(folders.into_iter().filter(|folder| device(folder) == device(dir)));
        let mut used = 0;
        while let Some(folder) = unread.pop() {
            for entry in folder.read_dir().into_iter().flatten().flatten() {
                let Ok(found) = entry.metadata() else { continue };
                used += match resource {
                    Resource::Bytes => found.blocks() * SECTOR_BYTES,
                    Resource::Files => 1,
                };
                if found.is_dir() {
                    unread.push(entry.path());
                }
            }
        }
        used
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
        self.rules.required(self.resource, space)
    }

    /// The part that a block uses.
    pub(crate) fn used_by(self, block: &Meta) -> u64 {
        match self.resource {
            Resource::Bytes => block.stats.bytes,
            // With the folder of the block.
            Resource::Files => block.needed_keys().count().max(block.files.len()) as u64 + 1,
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

    /// Returns whether pushes may be refused before the next regular check.
    pub(crate) fn is_urgent(self, space: Space) -> bool {
        space.free < self.required(space) / 2
    }

    /// Returns whether the disk is no longer close to the limit at which blocks are deleted.
    pub(crate) fn has_ample_room(self, space: Space) -> bool {
        space.free / 2 >= self.required(space)
    }

    /// Returns how much of the profiles may be deleted. They use `own` now, and have used at most `most_own` since the disk
    /// has had ample room.
    ///
    /// - Profiles with less than two thirds of the used space have not filled the disk. An operating system beside a large
    ///   history passes this test, and a temporary file that has taken the free half does not.
    /// - Deletions make up for the growth of the profiles, and for the required space once. So a growing file of another program
    ///   cannot push the history out bit by bit.
    pub(crate) fn deletable(self, space: Space, own: u64, most_own: u64) -> u64 {
        let of_others = space.total.saturating_sub(space.free).saturating_sub(own);
        if own / 2 < of_others {
            return 0;
        }
        self.required(space).saturating_sub(most_own.saturating_sub(own))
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
        DiskRules {
            dir: "/".into(),
            log_dir: "/".into(),
            min_free_bytes: 10,
            min_free_share: 0.05,
            flush_bytes: 0,
            settle: Duration::ZERO,
        }
    }

    fn limit(rules: &DiskRules, resource: Resource) -> DiskLimit<'_> {
        DiskLimit { rules, resource }
    }

    #[test]
    fn profiles_fill_a_disk_only_with_two_thirds_of_its_used_space() {
        let rules = rules();
        let deletable = |own| limit(&rules, Resource::Bytes).deletable(Space { total: 100, free: 4 }, own, own);
        assert_eq!([10, 55, 63, 64, 96].map(deletable), [0, 0, 0, 5, 5]);
    }

    #[test]
    fn a_growing_file_takes_no_more_than_the_required_space_from_the_profiles() {
        let rules = rules();
        let deletable = |own| limit(&rules, Resource::Bytes).deletable(Space { total: 100, free: 1 }, own, 90);
        assert_eq!([90, 87, 85, 70].map(deletable), [5, 2, 0, 0]);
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
    fn only_the_named_folders_on_the_same_disk_count() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(dir.path().join("tenant/blocks")).unwrap();
        for file in ["tenant/blocks/a", "tenant/b", "of-another-program"] {
            std::fs::write(dir.path().join(file), "1").unwrap();
        }
        let folders = vec![dir.path().join("tenant"), dir.path().join("absent"), "/dev".into()];
        assert_eq!(FileSystem.used_by(dir.path(), folders, Resource::Files), 3);
    }
}
