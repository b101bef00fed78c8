//! Buckets in a local directory.

use std::fs::File;
use std::path::{Path as FsPath, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use flamestore_clock::SystemClock;
use flamestore_model::Fault;
use flamestore_tasks::blocking;
use object_store::ObjectStore;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use parking_lot::Mutex;

use super::Bucket;
use crate::{durable, refusal};

/// Minimum age of unfinished files before they are deleted while other processes use the directory.
const LEFT_AFTER: Duration = Duration::from_secs(3600);
/// This name is that of an unfinished file, so listings omit it, and a start deletes a leftover.
const CASE_TEST_FILE: &str = "case-test#0";

#[derive(Debug)]
pub(super) struct Local {
    pub(super) store: Arc<dyn ObjectStore>,
    files: Arc<LocalFileSystem>,
    root: PathBuf,
    /// The open directory with a shared lock. All processes that write to it hold this lock.
    in_use: Mutex<Option<File>>,
}

impl Local {
    pub(super) fn open(dir: &FsPath) -> Result<Self, Fault> {
        let refuse = |e: Box<dyn std::error::Error + Send + Sync>| {
            let cause = refusal::cause(&*e);
            Fault::invalid(format!("the storage directory {} cannot be used: {cause}", dir.display())).caused_by(e)
        };
        durable::make_dir(dir).map_err(|e| refuse(e.into()))?;
        let root = dir.canonicalize().map_err(|e| refuse(e.into()))?;
        let syncs_dirs = durable::sync_dir(&root).map_err(|e| refuse(e.into()))?;
        if !syncs_dirs {
            tracing::warn!(
                dir = %root.display(),
                "the file system of the bucket cannot sync directories: what was written last may be lost when the machine \
                 crashes"
            );
        }
        let files = LocalFileSystem::new_with_prefix(&root).map_err(|e| refuse(e.into()))?;
        // Empty directories are deleted, as in a remote store.
        let files = Arc::new(files.with_fsync(syncs_dirs).with_automatic_cleanup(true));
        Ok(Local { store: files.clone(), files, root, in_use: Mutex::default() })
    }

    pub(super) async fn sync(&self, path: &Path, key: &str) -> Result<(), Fault> {
        let file = self.files.path_to_filesystem(path).map_err(|e| refusal::of(e, "find", key))?;
        let root = self.root.clone();
        let synced = blocking(move || durable::sync_up_to(&root, &file)).await?;
        synced.map_err(|e| Fault::unavailable(format!("bucket: {key:?} cannot be synced to disk: {e}")).caused_by(e))
    }

    /// Returns whether no other process uses the directory. Also marks the directory as used by this process.
    fn is_alone(&self) -> bool {
        let mut in_use = self.in_use.lock();
        if in_use.is_none() {
            *in_use = File::open(&self.root).ok();
        }
        let Some(dir) = &*in_use else { return false };
        let is_alone = dir.try_lock().is_ok();
        // If the file system has no locks, the result is false, so the age of a file decides.
        dir.lock_shared().is_ok() && is_alone
    }

    fn ignores_case(&self) -> bool {
        let file = self.root.join(CASE_TEST_FILE);
        let is_found = File::create(&file).is_ok() && self.root.join(CASE_TEST_FILE.to_uppercase()).exists();
        // Another process may have deleted it.
        let _ = std::fs::remove_file(file);
        is_found
    }

    /// Returns the number of deleted bytes.
    fn clear_unfinished(&self, started_ms: i64, now_ms: i64) -> std::io::Result<u64> {
        let oldest_in_use = if self.is_alone() { started_ms } else { now_ms - LEFT_AFTER.as_millis() as i64 };
        let (mut dirs, mut bytes) = (vec![self.root.clone()], 0);
        while let Some(dir) = dirs.pop() {
            // Directories and files may be deleted concurrently, so errors are ignored.
            let Ok(entries) = std::fs::read_dir(&dir) else { continue };
            for entry in entries {
                let entry = entry?;
                let Ok(kind) = entry.file_type() else { continue };
                if kind.is_dir() {
                    dirs.push(entry.path());
                } else if kind.is_file() && is_unfinished(&entry.file_name().to_string_lossy()) {
                    let Ok(meta) = entry.metadata() else { continue };
                    if SystemClock::nanos_at(meta.modified()?) / 1_000_000 < oldest_in_use {
                        std::fs::remove_file(entry.path())?;
                        bytes += meta.len();
                    }
                }
            }
        }
        Ok(bytes)
    }
}

/// Returns whether other hard links would keep at least half of the bytes in this directory after its files are
/// deleted.
#[cfg(unix)]
fn is_held(dir: &FsPath) -> std::io::Result<bool> {
    use std::os::unix::fs::MetadataExt;

    let (mut held, mut bytes) = (0, 0);
    for entry in std::fs::read_dir(dir)? {
        let meta = entry?.metadata()?;
        if meta.is_file() {
            bytes += meta.len();
            held += if meta.nlink() > 1 { meta.len() } else { 0 };
        }
    }
    Ok(held > 0 && held >= bytes / 2)
}

#[cfg(not(unix))]
fn is_held(_: &FsPath) -> std::io::Result<bool> {
    Ok(false)
}

/// Returns whether a file name belongs to an unfinished write. Writes use the name of the object with `#` and a number,
/// and rename the file at the end.
fn is_unfinished(name: &str) -> bool {
    name.split_once('#').is_some_and(|(_, n)| !n.is_empty() && n.bytes().all(|c| c.is_ascii_digit()))
}

impl Bucket {
    /// Returns whether this is a directory in which keys that differ only in case name the same file.
    pub async fn ignores_case(&self) -> bool {
        let Some(local) = self.local.clone() else { return false };
        blocking(move || local.ignores_case()).await.unwrap_or(false)
    }

    /// Returns whether deleting the objects of a folder would free no space, because hard links (for example of a
    /// backup) keep the files.
    pub async fn is_held_by_links(&self, folder: &str) -> bool {
        let (Some(local), Ok(path)) = (&self.local, self.path(folder)) else { return false };
        let Ok(dir) = local.files.path_to_filesystem(&path) else { return false };
        blocking(move || is_held(&dir).unwrap_or(false)).await.unwrap_or(false)
    }

    /// Deletes unfinished files that killed processes have left. Only local buckets have such files. Returns their
    /// total size. `started_ms` is the start time of this process, which protects its own files.
    pub async fn clear_unfinished(&self, started_ms: i64, now_ms: i64) -> Result<u64, Fault> {
        let Some(local) = self.local.clone() else { return Ok(0) };
        let root = local.root.display().to_string();
        blocking(move || local.clear_unfinished(started_ms, now_ms)).await?.map_err(|e| {
            Fault::unavailable(format!("bucket: unfinished files in {root} cannot be deleted: {e}")).caused_by(e)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn folders_with_hard_linked_files_are_detected() {
        let dir = tempfile::tempdir().unwrap();
        let bucket = Bucket::filesystem(dir.path().join("bucket")).unwrap();
        bucket.put("a/large", vec![1; 1000].into()).await.unwrap();
        bucket.put("a/small", vec![1; 10].into()).await.unwrap();
        let link =
            |name: &str| std::fs::hard_link(dir.path().join("bucket/a").join(name), dir.path().join(name)).unwrap();
        assert!(!bucket.is_held_by_links("a").await);
        link("small");
        assert!(!bucket.is_held_by_links("a").await, "most of the space would be freed");
        link("large");
        assert!(bucket.is_held_by_links("a").await);
        assert!(!bucket.is_held_by_links("nothing/there").await);
    }

    #[tokio::test]
    async fn only_unfinished_files_of_killed_processes_are_deleted() {
        let dir = tempfile::tempdir().unwrap();
        let bucket = Bucket::filesystem(dir.path()).unwrap();
        bucket.put("t/blocks/b/samples", "there".into()).await.unwrap();
        let folder = dir.path().join("t/blocks/b");
        let names = || {
            let entries = std::fs::read_dir(&folder).unwrap();
            let mut names: Vec<_> = entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
            names.sort();
            names
        };
        for name in ["samples#1", "meta.json#23", "a#b", "a#"] {
            std::fs::write(folder.join(name), "left").unwrap();
        }
        let written = std::fs::metadata(folder.join("samples#1")).unwrap().modified().unwrap();
        let written_ms = SystemClock::nanos_at(written) / 1_000_000;
        assert_eq!(
            bucket.clear_unfinished(written_ms - 1000, written_ms).await.unwrap(),
            0,
            "files of this process are kept"
        );
        // Another process uses the directory, so only old files are deleted.
        let other = Bucket::filesystem(dir.path()).unwrap();
        assert_eq!(other.clear_unfinished(written_ms + 1000, written_ms + 1000).await.unwrap(), 0);
        assert_eq!(names().len(), 5);
        assert_eq!(other.clear_unfinished(0, written_ms + 4_000_000).await.unwrap(), 8);
        assert_eq!(names(), ["a#", "a#b", "samples"]);
        drop(other);
        std::fs::write(folder.join("samples#1"), "left").unwrap();
        assert_eq!(
            bucket.clear_unfinished(written_ms + 1_000_000, 0).await.unwrap(),
            4,
            "no other process uses the directory"
        );
    }
}
