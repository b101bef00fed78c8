//! Syncs files and directories of a local bucket.

use std::fs::File;
use std::io;
use std::path::Path;

use crate::create_private_dir;

/// Syncs `file` and all its parent directories up to and including `root`.
///
/// The store syncs only what it has created itself. This adds directories that a concurrent put has created, and
/// existing files whose writer may have crashed before its sync.
pub(crate) fn sync_up_to(root: &Path, file: &Path) -> io::Result<()> {
    File::open(file)?.sync_all()?;
    let mut dir = file.parent();
    while let Some(d) = dir {
        sync_dir(d)?;
        if d == root {
            break;
        }
        dir = d.parent();
    }
    Ok(())
}

/// Creates a private directory and its parents, and syncs it and its parent.
pub(crate) fn make_dir(dir: &Path) -> io::Result<()> {
    create_private_dir(dir)?;
    sync_dir(dir)?;
    match dir.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_dir(parent).map(drop),
        _ => Ok(()),
    }
}

/// Syncs a directory. Returns false if the file system does not support that, like some shared folders of virtual
/// machines.
pub(crate) fn sync_dir(dir: &Path) -> io::Result<bool> {
    // Only Unix can open and sync a directory.
    if !cfg!(unix) {
        return Ok(true);
    }
    match File::open(dir)?.sync_all() {
        Ok(()) => Ok(true),
        Err(e) if matches!(e.kind(), io::ErrorKind::InvalidInput | io::ErrorKind::Unsupported) => Ok(false),
        Err(e) => Err(e),
    }
}
