//! Settings of the local directory, of retention and of compaction.

use std::path::PathBuf;
use std::time::Duration;

use flamestore_limits::HumanDuration;

use crate::key::{active, ours};
use crate::setting::{at_least_one, positive, section};

section! {
    /// The local directory, block size and retention by disk.
    pub struct PyroscopedbSection {
        /// Directory of the write-ahead log.
        data_path: PathBuf = "./data", active("pyroscopedb.data_path", "pyroscopedb.data-path");
        /// Maximum time that a head collects profiles before it is flushed.
        max_block_duration: Duration = "1h", active("pyroscopedb.max_block_duration", "pyroscopedb.max-block-duration"),
            positive;
        /// Free-space threshold of retention by disk space, in GiB.
        min_free_disk_gb: u64 = "10",
            active("pyroscopedb.min_free_disk_gb", "pyroscopedb.retention-policy-min-free-disk-gb")
            .also(&["pyroscopedb.retention_policy_min_free_disk_gb"]);
        /// Free-space threshold of retention by disk space, as a fraction of the disk from 0 to 1.
        min_disk_available_share: f64 = "0.05",
            active("pyroscopedb.min_disk_available_percentage",
                "pyroscopedb.retention-policy-min-disk-available-percentage")
            .also(&["pyroscopedb.retention_policy_min_disk_available_percentage"]), share;
        /// Interval between checks of free disk space.
        enforcement_interval: Duration = "5m",
            active("pyroscopedb.enforcement_interval", "pyroscopedb.retention-policy-enforcement-interval")
            .also(&["pyroscopedb.retention_policy_enforcement_interval"]), positive;
        /// Disables retention by disk space, and the refusal of pushes on a nearly full disk.
        disable_enforcement: bool = "false",
            active("pyroscopedb.disable_enforcement", "pyroscopedb.retention-policy-disable")
            .also(&["pyroscopedb.retention_policy_disable"]);
    }
}

section! {
    pub struct CompactorSection {
        /// Interval between compaction runs.
        compaction_interval: Duration = "30m", active("compactor.compaction_interval", "compactor.compaction-interval"),
            positive;
        /// Time ranges of compacted blocks, each a multiple of the previous one.
        block_ranges: Vec<Duration> = "1h,6h,24h", active("compactor.block_ranges", "compactor.block-ranges"),
            durations;
        /// Maximum concurrent compactions; auto = the number of cores, or half of it beside other roles.
        compaction_concurrency: usize = "auto",
            active("compactor.compaction_concurrency", "compactor.compaction-concurrency"), at_least_one;
        /// Maximum time spent on one tenant in a run; 0 = unlimited.
        max_compaction_time: Option<Duration> = "1h",
            active("compactor.max_compaction_time", "compactor.max-compaction-time");
        /// Interval between cleanups, which apply retention and delete marked blocks.
        cleanup_interval: Duration = "15m", active("compactor.cleanup_interval", "compactor.cleanup-interval"),
            positive;
        /// Delay between marking a block for deletion and deleting its objects.
        deletion_delay: Duration = "12h", active("compactor.deletion_delay", "compactor.deletion-delay");
        /// Tenants to compact; empty = all.
        enabled_tenants: Vec<String> = "", active("compactor.enabled_tenants", "compactor.enabled-tenants");
        /// Tenants not to compact.
        disabled_tenants: Vec<String> = "", active("compactor.disabled_tenants", "compactor.disabled-tenants");
        /// Deletes blocks that are past retention or replaced; false keeps everything.
        block_cleanup_enabled: bool = "true",
            ours("compactor.block_cleanup_enabled", "compactor.block-cleanup-enabled");
        /// Stores the index entries of earlier days in separate objects; false converts indexes back, for a rollback to 0.7.
        index_manifests: bool = "true", ours("compactor.index_manifests", "compactor.index-manifests");
        /// Memory budget of one compaction; the excess spills to compactor.data_dir. auto = a share of the memory
        /// limit.
        max_memory_bytes: u64 = "auto", ours("compactor.max_memory_bytes", "compactor.max-memory-bytes");
        /// Size above which compacted blocks are split by service. 0 = never.
        max_block_bytes: u64 = "536870912", ours("compactor.max_block_bytes", "compactor.max-block-bytes");
        /// Services in a part of a large tenant's summaries. 0 = no parts, and existing ones are joined, as 0.7 needs it.
        summary_part_services: usize = "64", ours("compactor.summary_part_services", "compactor.summary-part-services");
        /// Directory for temporary compaction files, exclusive to one process; empty = compactor in
        /// pyroscopedb.data_path.
        data_dir: PathBuf = "", active("compactor.data_dir", "compactor.data-dir");
        /// Maximum total size of a tenant's blocks; above it, the oldest are deleted. 0 = unlimited.
        max_tenant_bytes: u64 = "0", ours("compactor.max_tenant_bytes", "compactor.max-tenant-bytes");
    }
}

impl PyroscopedbSection {
    /// The folder for temporary files of queries, conversions and profiles.
    pub fn scratch_dir(&self) -> PathBuf {
        self.data_path.join("scratch")
    }
}

fn share(share: f64) -> Result<f64, String> {
    if (0.0..1.0).contains(&share) { Ok(share) } else { Err(format!("{share} is not a share from 0 to 1")) }
}

fn durations(texts: Vec<String>) -> Result<Vec<Duration>, String> {
    texts.iter().map(|text| Ok(text.parse::<HumanDuration>()?.0)).collect()
}
