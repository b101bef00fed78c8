//! Configuration of the compactor.

use std::path::PathBuf;
use std::time::Duration;

use flamestore_admin::AdminConfig;
use flamestore_bucket_config::DiskRules;
use flamestore_compaction::{BlockLimits, PlanConfig};
use flamestore_config::Config;
use flamestore_model::TenantId;

use crate::index_form::ManifestRules;

/// Time for the flush, added to the maximum age of a head. After that, no more blocks of a past window are expected.
const SETTLE_BEYOND_HEAD: Duration = Duration::from_secs(300);

/// Memory that a query needs per stack and per function node of the data that it reads.
const QUERY_BYTES_PER_NODE: usize = 64;
/// A query then reads the profiles of a service in a block in about ten parts.
const QUERY_BYTES_PER_PROFILE: usize = 8;

#[derive(Debug, Clone)]
pub struct CompactorConfig {
    pub admin: AdminConfig,
    pub compaction_interval: Duration,
    pub enforcement_interval: Duration,
    pub plan: PlanConfig,
    /// Folder for temporary files of merges. Other processes must not use it.
    pub data_dir: PathBuf,
    /// Number of concurrent jobs.
    pub concurrency: usize,
    /// Maximum time spent on one tenant per run. `None` means no limit.
    pub max_time_on_tenant: Option<Duration>,
    /// Number of usual services in a new part of a summary. 0 keeps summaries whole.
    pub summary_part_services: usize,
    /// Rules for free disk space. `None` disables the check.
    pub disk: Option<DiskRules>,
    /// `None` keeps each index in one object, which version 0.7 can read.
    pub manifests: Option<ManifestRules>,
    /// Tenants to compact. If empty, all.
    pub enabled_tenants: Vec<String>,
    pub disabled_tenants: Vec<String>,
}

impl CompactorConfig {
    pub fn of(config: &Config) -> Self {
        let compactor = &config.compactor;
        let db = &config.pyroscopedb;
        let longest = compactor.block_ranges.iter().copied().fold(Duration::from_hours(24), Duration::max);
        let in_a_query = |bytes_each: usize| match config.querier.max_query_bytes {
            0 => u64::MAX,
            bytes => (bytes / bytes_each) as u64,
        };
        CompactorConfig {
            admin: AdminConfig::of(config),
            compaction_interval: compactor.compaction_interval,
            enforcement_interval: db.enforcement_interval,
            plan: PlanConfig {
                ranges: compactor.block_ranges.clone(),
                settle: db.max_block_duration.min(config.ingester.max_head_age) + SETTLE_BEYOND_HEAD,
                max_memory_bytes: compactor.max_memory_bytes,
                limits: BlockLimits {
                    max_bytes: Some(compactor.max_block_bytes).filter(|bytes| *bytes > 0).unwrap_or(u64::MAX),
                    max_service_nodes: in_a_query(QUERY_BYTES_PER_NODE),
                    max_service_profiles: in_a_query(QUERY_BYTES_PER_PROFILE),
                    day_nanos: i64::try_from(longest.as_nanos()).unwrap_or(i64::MAX),
                    max_version: flamestore_block::VERSION,
                },
            },
            data_dir: compactor.data_dir.clone(),
            concurrency: compactor.compaction_concurrency,
            max_time_on_tenant: compactor.max_compaction_time,
            summary_part_services: compactor.summary_part_services,
            disk: DiskRules::of(config),
            manifests: compactor.index_manifests.then(ManifestRules::default),
            enabled_tenants: compactor.enabled_tenants.clone(),
            disabled_tenants: compactor.disabled_tenants.clone(),
        }
    }

    /// Returns warnings about valid settings that are probably mistakes.
    pub fn mistakes(&self) -> Vec<String> {
        let mut mistakes = Vec::new();
        for (shorter, longer) in self.plan.ranges.iter().zip(self.plan.ranges.iter().skip(1)) {
            if shorter.is_zero() || longer.as_nanos() % shorter.as_nanos() != 0 || longer <= shorter {
                mistakes.push(format!(
                    "compactor.block_ranges: {longer:?} is not a multiple of {shorter:?}: blocks will reach over the ends of \
                     the longer ranges, and more of them are read and merged than need be"
                ));
            }
        }
        if self.admin.cleanup_enabled && self.admin.deletion_delay < self.admin.cleanup_interval {
            mistakes.push(format!(
                "compactor.deletion_delay ({:?}) is shorter than compactor.cleanup_interval ({:?}): blocks may be deleted \
                 while other servers on the bucket still read them",
                self.admin.deletion_delay, self.admin.cleanup_interval
            ));
        }
        mistakes
    }

    pub(crate) fn compacts(&self, tenant: &TenantId) -> bool {
        let named = |list: &[String]| list.iter().any(|name| name == tenant.as_str());
        (self.enabled_tenants.is_empty() || named(&self.enabled_tenants)) && !named(&self.disabled_tenants)
    }
}

#[cfg(test)]
mod tests {
    use flamestore_config::{LoadContext, Loaded, load};

    use super::*;

    fn mistakes(flags: &[&str]) -> Vec<String> {
        let flags: Vec<String> = flags.iter().map(|f| (*f).to_owned()).collect();
        let Ok(Loaded::Run(config)) = load(&flags, &LoadContext::of_process("")) else {
            panic!("{flags:?} are refused")
        };
        CompactorConfig::of(&config).mistakes()
    }

    #[test]
    fn probable_mistakes_are_reported() {
        assert_eq!(mistakes(&[]), [] as [String; 0]);
        let ranges = mistakes(&["-compactor.block-ranges=1h,6h,20h"]);
        assert!(ranges.len() == 1 && ranges[0].contains("block_ranges"), "{ranges:?}");
        let delay = mistakes(&["-compactor.deletion-delay=5m", "-compactor.cleanup-interval=15m"]);
        assert!(delay.len() == 1 && delay[0].contains("deletion_delay"), "{delay:?}");
    }
}
