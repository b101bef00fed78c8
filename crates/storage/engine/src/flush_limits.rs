//! Limits the concurrency of flushes, and with it their memory.

use flamestore_model::Fault;
use tokio::sync::{Mutex, Semaphore, SemaphorePermit};

/// Number of tenants that are flushed concurrently. Latency dominates the flush of small blocks to a remote bucket.
pub(crate) const PARALLEL_TENANTS: usize = 16;
/// A tenant with more than this many bytes in heads takes the place of several tenants, so that the blocks that wait
/// for the bucket have bounded memory.
const SMALL_HEADS_BYTES: usize = 1 << 20;

/// Limits how much of the flush of an epoch runs concurrently.
#[derive(Debug)]
pub(crate) struct FlushLimits {
    tenants: Semaphore,
    /// Held while a block is encoded, because the buffers of the writers are larger than most blocks.
    pub(crate) encoding: Mutex<()>,
}

impl Default for FlushLimits {
    fn default() -> Self {
        FlushLimits { tenants: Semaphore::new(PARALLEL_TENANTS), encoding: Mutex::default() }
    }
}

impl FlushLimits {
    /// Waits until the heads of a tenant can be flushed.
    pub(crate) async fn admit(&self, head_bytes: usize) -> Result<SemaphorePermit<'_>, Fault> {
        let places = (head_bytes / SMALL_HEADS_BYTES).clamp(1, PARALLEL_TENANTS) as u32;
        self.tenants.acquire_many(places).await.map_err(|e| Fault::internal("flushes are not possible").caused_by(e))
    }
}
