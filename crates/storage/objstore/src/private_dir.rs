//! Creates the folders that hold profiles. Other users of the machine could read those without any credential.

use std::fs::{self, DirBuilder, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
use std::path::Path;

const OWNER: u32 = 0o700;
const GROUP_WRITE: u32 = 0o020;
const OTHERS: u32 = 0o007;
/// Marks a folder that all users share, such as `/tmp`.
const STICKY: u32 = 0o1000;

/// Creates a folder and its missing parents, with access only for the user of this process.
///
/// An existing folder keeps its mode, unless it is open to all users and still unused, like a new volume.
pub fn create_private_dir(dir: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(OWNER).create(dir)?;
    let mode = fs::metadata(dir)?.permissions().mode();
    if mode & OTHERS != 0 && mode & STICKY == 0 && is_unused(dir) {
        // A group that may write was chosen on purpose, as with the `fsGroup` of Kubernetes.
        let closed = if mode & GROUP_WRITE == 0 { mode & OWNER } else { mode & !OTHERS };
        // This fails if another user owns the volume, or if its file system has no modes. Its owner then decides.
        let _ = fs::set_permissions(dir, Permissions::from_mode(closed));
    }
    Ok(())
}

/// Private folders do not count: a volume has `lost+found`, and one data folder can be inside another.
fn is_unused(dir: &Path) -> bool {
    let is_private_folder = |entry: io::Result<fs::DirEntry>| {
        let found = entry.and_then(|entry| entry.metadata());
        found.is_ok_and(|found| found.is_dir() && found.permissions().mode() & 0o777 == OWNER)
    };
    fs::read_dir(dir).is_ok_and(|mut entries| entries.all(is_private_folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mode_of(dir: &Path) -> u32 {
        fs::metadata(dir).unwrap().permissions().mode() & 0o1777
    }

    fn existing(mode: u32) -> tempfile::TempDir {
        let dir = tempfile::tempdir().unwrap();
        fs::set_permissions(dir.path(), Permissions::from_mode(mode)).unwrap();
        dir
    }

    #[test]
    fn new_folders_are_private_and_existing_parents_keep_their_mode() {
        let parent = existing(0o755);
        create_private_dir(&parent.path().join("data/local")).unwrap();
        assert_eq!(["", "data", "data/local"].map(|dir| mode_of(&parent.path().join(dir))), [0o755, 0o700, 0o700]);
    }

    #[test]
    fn an_unused_volume_becomes_private_also_after_a_data_folder_inside_it() {
        let volume = existing(0o755);
        create_private_dir(&volume.path().join("local")).unwrap();
        create_private_dir(volume.path()).unwrap();
        assert_eq!(mode_of(volume.path()), 0o700);
    }

    #[test]
    fn a_read_only_folder_does_not_become_writable() {
        let volume = existing(0o555);
        create_private_dir(volume.path()).unwrap();
        assert_eq!(mode_of(volume.path()), 0o500);
    }

    #[test]
    fn an_unused_volume_keeps_a_group_that_may_write() {
        let volume = existing(0o777);
        create_private_dir(volume.path()).unwrap();
        assert_eq!(mode_of(volume.path()), 0o770);
    }

    #[test]
    fn a_folder_with_data_keeps_its_mode() {
        let with_file = existing(0o755);
        fs::write(with_file.path().join("ingester-id"), "a").unwrap();
        let with_tenant = existing(0o755);
        fs::rename(existing(0o755).keep(), with_tenant.path().join("anonymous")).unwrap();
        for dir in [with_file, with_tenant] {
            create_private_dir(dir.path()).unwrap();
            assert_eq!(mode_of(dir.path()), 0o755);
        }
    }

    #[test]
    fn a_folder_that_was_prepared_for_a_group_or_for_all_programs_keeps_its_mode() {
        for mode in [0o750, 0o1777] {
            let dir = existing(mode);
            create_private_dir(dir.path()).unwrap();
            assert_eq!(mode_of(dir.path()), mode);
        }
    }
}
