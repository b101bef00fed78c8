//! The memory budget for merging the results of one query.

use flamestore_model::{Fault, FaultId};

/// Default maximum heap size of a merged tree or profile in bytes.
pub const MAX_MERGE_BYTES: usize = 512 << 20;
/// Time series cannot be reduced like trees, so they may have this size, a million points, even if a query has less memory.
pub const MIN_SERIES_BYTES: usize = 64 << 20;

/// Returns an error if a merge exceeds its memory budget. Callers check after each added part, so a merge exceeds the
/// budget by one part at most.
pub fn within(bytes: usize, max_bytes: usize) -> Result<(), Fault> {
    if bytes > max_bytes {
        let found = format_args!("the merged result needs {bytes} bytes of memory before truncation");
        return Err(Fault::over(FaultId::MergeTooLarge, found, format_args!("{max_bytes} bytes")));
    }
    Ok(())
}
