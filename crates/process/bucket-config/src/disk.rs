//! The free space that is kept on the disk of a bucket. The compactor deletes blocks for it, and the ingester refuses pushes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use flamestore_config::Config;
use flamestore_config::sections::Backend;
use flamestore_model::Fault;

use crate::system;

/// The blocks of large heads are much smaller than the heads.
const MAX_FLUSH_BYTES: u64 = 128 << 20;
/// Number of files that must be free on a large disk, enough for a flush of a thousand tenants.
const MAX_FREE_FILES: u64 = 10_000;
/// Longer than the commit interval of btrfs and ZFS, after which they free deleted space.
const DISK_SETTLE: Duration = Duration::from_secs(45);

/// A limited resource of a file system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Bytes,
    /// Inodes. Some file systems have a fixed number of them.
    Files,
}

impl Resource {
    pub const ALL: [Resource; 2] = [Resource::Bytes, Resource::Files];

    /// The unit in the log.
    pub const fn as_str(self) -> &'static str {
        match self {
            Resource::Bytes => "bytes",
            Resource::Files => "files (inodes)",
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

impl Space {
    pub fn of(dir: &Path, resource: Resource) -> Result<Self, Fault> {
        system::space(dir, resource).map_err(|e| {
            Fault::unavailable(format!("cannot read the free disk space of {}", dir.display())).caused_by(e)
        })
    }
}

/// The free space to keep on a disk. It is short only if both `min_free_bytes` and `min_free_share` are
/// violated: a share alone would waste much of a large disk, and an absolute size much of a small one.
#[derive(Debug, Clone, PartialEq)]
pub struct DiskRules {
    /// The folder of the tenants.
    pub dir: PathBuf,
    /// The folder of the write-ahead log, which may be on the same disk.
    pub log_dir: PathBuf,
    pub min_free_bytes: u64,
    /// Fraction of the disk, 0 to 1.
    pub min_free_share: f64,
    /// Bytes that a flush may need. They are kept free too, but at most a quarter of the disk.
    pub flush_bytes: u64,
    /// Maximum time until the file system reports deleted bytes as free.
    pub settle: Duration,
}

impl DiskRules {
    /// Returns `None` if the bucket is no directory, or if retention by disk space is disabled.
    pub fn of(config: &Config) -> Option<Self> {
        let db = &config.pyroscopedb;
        if config.storage.backend != Backend::Filesystem || db.disable_enforcement {
            return None;
        }
        Some(DiskRules {
            dir: config.storage.filesystem_dir.join(&config.storage.prefix),
            log_dir: db.data_path.join("wal"),
            min_free_bytes: db.min_free_disk_gb.saturating_mul(1 << 30),
            min_free_share: db.min_disk_available_share,
            flush_bytes: (config.ingester.max_head_bytes as u64).saturating_mul(2).min(MAX_FLUSH_BYTES),
            settle: DISK_SETTLE,
        })
    }

    /// The number of bytes or files that must be free.
    pub fn required(&self, resource: Resource, space: Space) -> u64 {
        let share = (space.total as f64 * self.min_free_share.clamp(0.0, 1.0)) as u64;
        match (self.min_free_bytes.min(share), resource) {
            (0, _) => 0,
            (asked, Resource::Bytes) => asked.max(self.flush_bytes.min(space.total / 4)),
            (_, Resource::Files) => share.min(MAX_FREE_FILES),
        }
    }

    /// Pushes are refused with fewer free bytes. It is well below the required space, so that the compactor acts first if it may.
    pub fn min_bytes_for_pushes(&self, space: Space) -> u64 {
        self.required(Resource::Bytes, space) / 4
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(min_free_bytes: u64, flush_bytes: u64) -> DiskRules {
        let dir = PathBuf::from("/");
        DiskRules {
            log_dir: dir.clone(),
            dir,
            min_free_bytes,
            min_free_share: 0.05,
            flush_bytes,
            settle: Duration::ZERO,
        }
    }

    fn required(rules: &DiskRules, resource: Resource, total: u64) -> u64 {
        rules.required(resource, Space { total, free: 0 })
    }

    #[test]
    fn the_smaller_of_both_rules_applies() {
        assert_eq!([100, 1000].map(|total| required(&rules(10, 0), Resource::Bytes, total)), [5, 10]);
    }

    #[test]
    fn space_for_a_flush_is_required_on_small_disks() {
        let with_flush = |total, flush_bytes| required(&rules(10, flush_bytes), Resource::Bytes, total);
        assert_eq!((with_flush(100, 8), with_flush(100, 80), with_flush(1000, 8)), (8, 25, 10));
        for resource in Resource::ALL {
            assert_eq!(required(&rules(0, 80), resource, 100), 0, "no free space was asked for");
        }
    }

    #[test]
    fn free_files_are_required_where_their_number_is_limited() {
        // btrfs reports a total of 0.
        let files = [1000, 100_000_000, 0].map(|total| required(&rules(10, 0), Resource::Files, total));
        assert_eq!(files, [50, MAX_FREE_FILES, 0]);
    }

    #[test]
    fn a_real_disk_has_a_size() {
        for resource in Resource::ALL {
            let space = Space::of(Path::new("/"), resource).unwrap();
            assert!(space.free <= space.total && (space.total > 0 || resource == Resource::Files));
            assert!(Space::of(Path::new("/no/such/place"), resource).is_err());
        }
    }
}
