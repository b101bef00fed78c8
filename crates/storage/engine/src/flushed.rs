//! The epoch below which everything is flushed, saved in the data folder. Without it, an old record in the log could
//! restore profiles that were deleted from their block.
//!
//! The log deletes only whole segments, so records of flushed epochs stay in it for a while. A replay skips an epoch if
//! a block or the index lists it. But if all profiles of a block were deleted on request, neither lists the epoch once
//! the block is deleted.

use std::path::Path;

use flamestore_model::Fault;

use crate::small_file;

const FILE: &str = "flushed-below";

/// Returns the first epoch that may have unflushed profiles, or 0 if unknown.
pub(crate) fn load(dir: &Path) -> Result<u64, Fault> {
    Ok(small_file::read_number(dir, FILE)?.unwrap_or(0))
}

pub(crate) fn store(dir: &Path, epoch: u64) -> Result<(), Fault> {
    small_file::replace(dir, FILE, epoch.to_string().as_bytes())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_epoch_is_saved_and_an_invalid_file_counts_as_unknown() {
        let dir = tempfile::tempdir().unwrap();
        assert_eq!(load(dir.path()).unwrap(), 0);
        store(dir.path(), 1_763_697_600_000).unwrap();
        assert_eq!(load(dir.path()).unwrap(), 1_763_697_600_000);
        std::fs::write(dir.path().join(FILE), "?").unwrap();
        assert_eq!(load(dir.path()).unwrap(), 0);
    }
}
