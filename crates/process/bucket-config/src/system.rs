//! Reads the space of a disk from the operating system.

use std::path::Path;

use crate::disk::{Resource, Space};

#[cfg(not(target_os = "macos"))]
pub(crate) fn space(dir: &Path, resource: Resource) -> rustix::io::Result<Space> {
    let found = rustix::fs::statvfs(dir)?;
    let bytes = |blocks: u64| blocks.saturating_mul(found.f_frsize);
    Ok(match resource {
        Resource::Bytes => Space { total: bytes(found.f_blocks), free: bytes(found.f_bavail) },
        Resource::Files => Space { total: found.f_files, free: found.f_favail },
    })
}

/// The counts of `statvfs` have only 32 bits here. If one overflowed, a large disk could look full and lose blocks.
#[cfg(target_os = "macos")]
pub(crate) fn space(dir: &Path, resource: Resource) -> rustix::io::Result<Space> {
    let found = rustix::fs::statfs(dir)?;
    let bytes = |blocks: u64| blocks.saturating_mul(found.f_bsize.into());
    Ok(match resource {
        Resource::Bytes => Space { total: bytes(found.f_blocks), free: bytes(found.f_bavail) },
        Resource::Files => Space { total: found.f_files, free: found.f_ffree },
    })
}
