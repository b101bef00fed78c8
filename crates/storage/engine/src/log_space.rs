//! Bounds the log by its disk. The space of the log is its size plus the free space.
//!
//! At a quarter of that space, everything is flushed. Meanwhile pushes can use the rest, except what the blocks need.

use std::sync::atomic::Ordering;
use std::time::Duration;

use flamestore_model::{Fault, FaultId};

use crate::epoch::Epoch;
use crate::observe::CutReason;
use crate::small_file::{self, RESERVE_BYTES};
use crate::store::Store;

const MIB: u64 = 1 << 20;
/// A smaller log is never flushed for space, because a block for each push would only fill the disk sooner.
const MIN_LARGE_LOG_BYTES: u64 = MIB;
const SPACE_POLL: Duration = Duration::from_millis(50);

impl Store {
    /// Pushes do not change the space, so they need not ask the file system while the log is small.
    pub(crate) fn measure_log_space(&self) {
        let space = self.wal.free_bytes().unwrap_or(u64::MAX).saturating_add(self.wal.bytes());
        self.log_space_bytes.store(space, Ordering::Relaxed);
    }

    fn is_log_large(&self) -> bool {
        self.wal.bytes() > MIN_LARGE_LOG_BYTES.max(self.log_space_bytes.load(Ordering::Relaxed) / 4)
    }

    /// While flushes fail, more of them would free nothing.
    pub(crate) fn needs_flush_for_space(&self) -> bool {
        self.is_log_large() && !self.has_flush_failed.load(Ordering::Acquire)
    }

    /// If the log is too large for its disk, makes the next flush trim all of it.
    pub(crate) async fn cut_for_space(&self) {
        self.measure_log_space();
        if self.needs_flush_for_space() {
            // The log reports a failure itself, and has then ended its segment too.
            let _ = self.wal.end_segment().await;
            self.end_epoch(CutReason::Disk);
        }
    }

    /// Lets a push wait while a flush needs the rest of the disk, as it waits for memory.
    pub(crate) async fn wait_for_space(&self) -> Result<(), Fault> {
        let mut waited = Duration::ZERO;
        while let Some(lacking_bytes) = self.bytes_lacking_for_flush() {
            if waited >= self.config.max_push_wait || self.has_flush_failed.load(Ordering::Acquire) {
                let message = format!(
                    "the log has {} MiB, and the rest of its disk is kept for the flush: try again later; if this lasts, \
                     free {} MiB on the disk",
                    self.wal.bytes().div_ceil(MIB),
                    lacking_bytes.div_ceil(MIB)
                );
                return Err(Fault::of(FaultId::LogFull, message));
            }
            tokio::time::sleep(SPACE_POLL).await;
            waited += SPACE_POLL;
        }
        Ok(())
    }

    fn bytes_lacking_for_flush(&self) -> Option<u64> {
        if !self.config.shares_disk_with_bucket || !self.is_log_large() {
            return None;
        }
        let free_bytes = self.wal.free_bytes()?;
        let needed_bytes = self.estimated_flush_bytes();
        (needed_bytes > free_bytes).then(|| needed_bytes - free_bytes)
    }

    /// The blocks of all epochs must fit, because these can share a segment of the log.
    fn estimated_flush_bytes(&self) -> u64 {
        let state = self.state.read();
        state.flushing.iter().chain([&state.current]).map(|epoch| estimated_block_bytes(epoch)).sum()
    }

    /// Names the bucket in the error of a failed write to the log, if the log cannot be trimmed because of it.
    pub(crate) fn explain_log_failure(&self, mut fault: Fault) -> Fault {
        if fault.id != FaultId::LogFailing || self.config.shares_disk_with_bucket {
            return fault;
        }
        let is_bucket_failing = self.has_flush_failed.load(Ordering::Acquire) || self.bucket.is_suspect();
        if is_bucket_failing && !self.state.read().flushing.is_empty() {
            let message = format!(
                "{fault}. If the disk is full, check the bucket first: it is down or too slow, and the log keeps its \
                 {} MiB until a flush succeeds",
                self.wal.bytes().div_ceil(MIB)
            );
            fault.message = message.into();
        }
        fault
    }

    /// Handles the failed upload of a block. If the disk is full, the next attempt of a small block gets the reserve.
    pub(crate) fn upload_failed(&self, fault: Fault, block_bytes: u64) -> Fault {
        if !self.config.shares_disk_with_bucket || !flamestore_objstore::is_disk_full(&fault) {
            return fault;
        }
        if block_bytes < RESERVE_BYTES as u64 {
            // An earlier attempt may have released it.
            let _ = small_file::release_reserve(&self.config.data_dir);
        }
        let has_more_blocks = self.tenants_in_heads().len() > 1;
        let needed_bytes = if has_more_blocks { block_bytes.max(self.estimated_flush_bytes()) } else { block_bytes };
        let message = format!(
            "the disk of {} is full: free {} MiB for the flush, or inodes if it lacks those. Do not delete the log: it has \
             the profiles, and frees its {} MiB afterwards",
            self.config.data_dir.display(),
            needed_bytes.div_ceil(MIB) + 1,
            self.wal.bytes().div_ceil(MIB)
        );
        Fault::of(fault.id, message).caused_by(fault)
    }
}

/// Blocks are smaller than their heads. If no stack repeats, they can be somewhat larger than the compressed pushes.
fn estimated_block_bytes(epoch: &Epoch) -> u64 {
    (epoch.head_bytes() as u64).min(epoch.log_bytes().saturating_mul(2))
}
