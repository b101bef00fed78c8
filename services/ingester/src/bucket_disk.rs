//! Refuses pushes while the disk of the bucket is nearly full. The compactor prevents that if profiles fill the disk, so the
//! cause is usually another program.

use flamestore_bucket_config::{DiskRules, Resource, Space};
use flamestore_model::{Fault, FaultId};

const MIB: u64 = 1 << 20;

/// `log_bytes` returns the size of the log on this disk. A flush frees it, and the engine keeps the room for that.
pub(crate) fn check(rules: &DiskRules, log_bytes: impl FnOnce() -> u64) -> Result<(), Fault> {
    // The flush reports a bucket that cannot be used.
    let Ok(space) = Space::of(&rules.dir, Resource::Bytes) else { return Ok(()) };
    let needed_bytes = rules.min_bytes_for_pushes(space);
    if space.free >= needed_bytes || space.free + log_bytes() >= needed_bytes {
        return Ok(());
    }
    let message = format!(
        "the disk of {} is nearly full: pushes need {} MiB of free space, and it has {} MiB. Delete other files, enlarge \
         the disk, shorten the retention or set compactor.max_tenant_bytes; old profiles are deleted for space only if they fill \
         the disk themselves",
        rules.dir.display(),
        needed_bytes.div_ceil(MIB),
        space.free / MIB
    );
    Err(Fault::of(FaultId::LogFull, message))
}
