//! Atomic writes of small files in the data folder.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::Path;

use flamestore_model::Fault;
use flamestore_wal::sync_dir;

/// A placeholder file that is deleted if the disk is full. Trimming the log frees space, but must write a few lines
/// first.
const RESERVE: &str = "reserved-space";
pub(crate) const RESERVE_BYTES: usize = 256 << 10;

/// Replaces `dir/name` atomically. After a crash the file has either the old or the new content.
pub(crate) fn replace(dir: &Path, name: &str, bytes: &[u8]) -> Result<(), Fault> {
    let written = write(dir, name, bytes).or_else(|e| match e.kind() {
        ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
            release_reserve(dir).map_err(|_| e)?;
            write(dir, name, bytes)
        }
        _ => Err(e),
    });
    written.map_err(|e| failed(&dir.join(name), e))?;
    reserve(dir);
    Ok(())
}

/// Deletes `dir/name` if it exists.
pub(crate) fn remove(dir: &Path, name: &str) -> Result<(), Fault> {
    let path = dir.join(name);
    existing(&path, fs::remove_file(&path).and_then(|()| sync_dir(dir))).map(drop)
}

/// Reads a file with one number. Returns `None` if it does not exist or has another content.
pub(crate) fn read_number(dir: &Path, name: &str) -> Result<Option<u64>, Fault> {
    let path = dir.join(name);
    let Some(text) = existing(&path, fs::read_to_string(&path))? else { return Ok(None) };
    let number = text.trim().parse().ok();
    if number.is_none() {
        tracing::error!(path = %path.display(), "this file does not hold a number: it is ignored and written again");
    }
    Ok(number)
}

/// Converts the result of an operation on a file to `None` if the file does not exist.
pub(crate) fn existing<T>(path: &Path, result: io::Result<T>) -> Result<Option<T>, Fault> {
    match result {
        Err(e) if e.kind() == ErrorKind::NotFound => Ok(None),
        result => result.map(Some).map_err(|e| failed(path, e)),
    }
}

fn write(dir: &Path, name: &str, bytes: &[u8]) -> io::Result<()> {
    let draft = dir.join(format!("{name}.draft"));
    let write = || {
        let mut file = File::create(&draft)?;
        file.write_all(bytes)?;
        file.sync_all()?;
        fs::rename(&draft, dir.join(name))
    };
    write().inspect_err(|_| drop(fs::remove_file(&draft)))?;
    sync_dir(dir)
}

pub(crate) fn release_reserve(dir: &Path) -> io::Result<()> {
    fs::remove_file(dir.join(RESERVE))
}

/// Creates the placeholder file again if the disk has space for it.
fn reserve(dir: &Path) {
    let path = dir.join(RESERVE);
    if fs::metadata(&path).is_ok_and(|file| file.len() == RESERVE_BYTES as u64) {
        return;
    }
    // Some file systems allocate no space for zeros.
    let pattern: Vec<u8> = (0..RESERVE_BYTES).map(|i| ((i * 31) >> 3) as u8 | 1).collect();
    if fs::write(&path, pattern).is_err() {
        let _ = fs::remove_file(&path);
    }
}

/// The error for a file that cannot be read or written.
pub(crate) fn failed(path: &Path, e: io::Error) -> Fault {
    Fault::unavailable(format!("cannot read or write {}: check the folder's owner and the disk", path.display()))
        .caused_by(e)
}
