//! The folder of the disk cache. Each page is a file named by its hash, in one of 256 subfolders.

use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::Id;
use crate::create_private_dir;

/// The folder name for this layout. A different layout must use another name.
const LAYOUT: &str = "pages-v1";
/// Subfolder for pages that are being written.
const NEW: &str = "new";

pub(super) struct Folder {
    dir: PathBuf,
}

impl Folder {
    /// Opens or creates the folder and deletes unfinished pages.
    pub(super) fn open(dir: &Path) -> io::Result<Self> {
        let dir = dir.join(LAYOUT);
        let new = dir.join(NEW);
        create_private_dir(&new)?;
        for half_written in fs::read_dir(&new)? {
            fs::remove_file(half_written?.path())?;
        }
        Ok(Folder { dir })
    }

    /// All pages and their lengths, oldest first.
    pub(super) fn pages(&self) -> io::Result<Vec<(Id, u32)>> {
        let mut found: Vec<(SystemTime, Id, u32)> = Vec::new();
        for subfolder in fs::read_dir(&self.dir)? {
            let subfolder = subfolder?;
            if !subfolder.file_type()?.is_dir() || subfolder.file_name() == NEW {
                continue;
            }
            for file in fs::read_dir(subfolder.path())? {
                let file = file?;
                // Files with other names do not belong to the cache.
                let Some(id) = file.file_name().to_str().and_then(|name| Id::from_str_radix(name, 16).ok()) else {
                    continue;
                };
                let Ok(about) = file.metadata() else { continue };
                if self.path(id) == file.path() {
                    let bytes = u32::try_from(about.len()).unwrap_or(u32::MAX);
                    found.push((about.modified().unwrap_or(SystemTime::UNIX_EPOCH), id, bytes));
                }
            }
        }
        found.sort_unstable();
        Ok(found.into_iter().map(|(_, id, bytes)| (id, bytes)).collect())
    }

    /// Reads a page. Fails if its length is not `len`.
    pub(super) fn read(&self, id: Id, len: u64) -> io::Result<Vec<u8>> {
        let file = File::open(self.path(id))?;
        let mut bytes = Vec::with_capacity(usize::try_from(len).unwrap_or(0) + 1);
        file.take(len + 1).read_to_end(&mut bytes)?;
        if bytes.len() as u64 == len { Ok(bytes) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }

    /// Writes a page atomically: after a crash it is complete or does not exist.
    pub(super) fn write(&self, id: Id, bytes: &[u8]) -> io::Result<()> {
        let new = self.dir.join(NEW).join(name(id));
        let path = self.path(id);
        let written = fs::write(&new, bytes).and_then(|()| match fs::rename(&new, &path) {
            Err(e) if e.kind() == io::ErrorKind::NotFound => {
                create_private_dir(path.parent().unwrap_or(&self.dir))?;
                fs::rename(&new, &path)
            }
            renamed => renamed,
        });
        written.inspect_err(|_| drop(fs::remove_file(&new)))
    }

    /// If deleting fails, the next start finds the page again.
    pub(super) fn remove(&self, id: Id) {
        drop(fs::remove_file(self.path(id)));
    }

    fn path(&self, id: Id) -> PathBuf {
        let name = name(id);
        self.dir.join(name.get(..2).unwrap_or_default()).join(name)
    }
}

fn name(id: Id) -> String {
    format!("{id:032x}")
}
