//! Bounds the log by its disk. The space of the log is its size plus the free space.
//!
//! At a quarter of that space, everything is flushed. If blocks go to the same disk, pushes are refused at half of it, so that
//! the flush fits.

use std::sync::atomic::Ordering;

use flamestore_model::{Fault, FaultId};

use crate::observe::CutReason;
use crate::small_file;
use crate::store::Store;

const MIB: u64 = 1 << 20;
/// Less space counts as this much, because a block for each push would only fill the disk sooner.
const MIN_SPACE_BYTES: u64 = MIB;

impl Store {
    /// Pushes do not change the space, so they need not ask the file system.
    pub(crate) fn measure_log_space(&self) {
        let space = self.wal.free_bytes().unwrap_or(u64::MAX).saturating_add(self.wal.bytes());
        self.log_space_bytes.store(space.max(MIN_SPACE_BYTES), Ordering::Relaxed);
    }

    /// While flushes fail, more of them would free nothing.
    pub(crate) fn needs_flush_for_space(&self) -> bool {
        self.wal.bytes() > self.log_space_bytes.load(Ordering::Relaxed) / 4
            && !self.has_flush_failed.load(Ordering::Acquire)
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

    pub(crate) fn check_space_for_flush(&self) -> Result<(), Fault> {
        if !self.config.shares_disk_with_bucket {
            return Ok(());
        }
        let log_bytes = self.wal.bytes();
        let lacking_bytes = (2 * log_bytes).saturating_sub(self.log_space_bytes.load(Ordering::Relaxed));
        if lacking_bytes == 0 {
            return Ok(());
        }
        let message = format!(
            "the log has {} MiB, and the rest of its disk is kept for the flush: try again later; if this lasts, free {} MiB \
             on the disk",
            log_bytes.div_ceil(MIB),
            lacking_bytes.div_ceil(MIB)
        );
        Err(Fault::of(FaultId::LogFull, message))
    }

    /// Handles the failed upload of a block. If the log has filled the disk, the reserve may be enough for the next attempt.
    pub(crate) fn upload_failed(&self, fault: Fault, block_bytes: u64) -> Fault {
        if !self.config.shares_disk_with_bucket || !flamestore_objstore::is_disk_full(&fault) {
            return fault;
        }
        let _ = small_file::release_reserve(&self.config.data_dir);
        let message = format!(
            "the disk of {} is full: free {} MiB for this block. Do not delete the log: it has the profiles, and frees its {} \
             MiB after the flush",
            self.config.data_dir.display(),
            block_bytes.div_ceil(MIB) + 1,
            self.wal.bytes().div_ceil(MIB)
        );
        Fault::of(fault.id, message).caused_by(fault)
    }
}
