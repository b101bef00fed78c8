//! Writes a new format only if all members of the cluster can read it.

use std::time::Duration;

use flamestore_compaction::Job;

use crate::run::Compactor;

/// The first protocol whose members read version 3 of the index and version 4 of summaries.
const BRIEF_INDEX_SINCE: u32 = 5;
/// The first protocol whose members read version 2 of blocks.
const BLOCKS_2_SINCE: u32 = 7;
/// The first protocol whose members keep the mark of a detailed day when they edit an index.
const DETAILS_SINCE: u32 = 8;
/// A smaller block is fast in any version.
const MIN_SAMPLES_TO_WAIT: u64 = 4 << 20;
const CHECK_MEMBERS_EVERY: Duration = Duration::from_secs(1);

impl Compactor {
    /// Returns whether all members can read a brief index and current summaries.
    pub(crate) fn is_upgraded(&self) -> bool {
        (self.parts.oldest_protocol)().is_some_and(|oldest| oldest >= BRIEF_INDEX_SINCE)
    }

    /// Returns whether a day that gets its details now would stay marked as detailed.
    pub(crate) fn keeps_details(&self) -> bool {
        (self.parts.oldest_protocol)().is_some_and(|oldest| oldest >= DETAILS_SINCE)
    }

    /// Returns the newest version that the blocks of a job may have. A block keeps its version for months, so a large job waits
    /// until the members are known. That takes at most a minute after the start.
    pub(crate) async fn max_block_version(&self, job: &Job) -> u32 {
        let configured = self.config.plan.limits.max_version;
        let samples: u64 = job.sources.iter().map(|source| source.stats.samples).sum();
        let waits = configured > 1 && job.level > 1 && samples >= MIN_SAMPLES_TO_WAIT;
        loop {
            match (self.parts.oldest_protocol)() {
                None if waits => tokio::time::sleep(CHECK_MEMBERS_EVERY).await,
                Some(oldest) if oldest >= BLOCKS_2_SINCE => return configured,
                _ => return 1,
            }
        }
    }
}
