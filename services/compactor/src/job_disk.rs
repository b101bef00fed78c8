//! Bounds the total size of the sources that concurrent jobs keep in `compactor.data_dir`.

use flamestore_compaction::Job;
use tokio::sync::{Semaphore, SemaphorePermit};

use crate::config::CompactorConfig;

/// The sources of all jobs have at most this many full blocks for each concurrent job, or the size of the largest job.
const BLOCKS_PER_JOB: u64 = 2;
/// The number of permits into which the space is divided.
const PERMITS: u32 = 1 << 16;

pub(crate) struct JobDisk {
    max_bytes: u64,
    permits: Semaphore,
}

impl JobDisk {
    pub(crate) fn new(config: &CompactorConfig) -> Self {
        let limits = config.plan.limits;
        let blocks = BLOCKS_PER_JOB.saturating_mul(config.concurrency as u64);
        Self::of(limits.max_bytes.saturating_mul(blocks).max(limits.max_job_bytes()))
    }

    fn of(max_bytes: u64) -> Self {
        JobDisk { max_bytes: max_bytes.max(1), permits: Semaphore::new(PERMITS as usize) }
    }

    /// Waits until the sources of a job fit beside those of the running ones. A job that never fits runs alone.
    pub(crate) async fn reserve(&self, job: &Job) -> Option<SemaphorePermit<'_>> {
        let permits = u128::from(job.bytes().min(self.max_bytes)) * u128::from(PERMITS) / u128::from(self.max_bytes);
        self.permits.acquire_many(permits as u32).await.ok()
    }
}

#[cfg(test)]
mod tests {
    use flamestore_block::Meta;
    use flamestore_compaction::BlockLimits;
    use futures::FutureExt;

    use super::*;

    fn job(bytes: u64) -> Job {
        let mut source = Meta::default();
        source.stats.bytes = bytes;
        Job { level: 1, sources: vec![source], cuts: Vec::new(), limits: BlockLimits::default() }
    }

    #[test]
    fn a_job_waits_until_its_sources_fit() {
        let disk = JobDisk::of(100);
        let first = disk.reserve(&job(60)).now_or_never().unwrap();
        assert!(disk.reserve(&job(40)).now_or_never().is_some());
        assert!(disk.reserve(&job(41)).now_or_never().is_none());
        drop(first);
        assert!(disk.reserve(&job(500)).now_or_never().is_some());
    }
}
