//! Temporary files for data that does not fit into memory. They have no name in the file system, so the kernel deletes
//! them even if the process crashes.

use std::fs::{self, File};
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Write};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use flamestore_model::Fault;

const BUFFER_BYTES: usize = 32 << 10;

/// The folder for temporary files. It is created with the first file. Clones share the count of written bytes.
#[derive(Debug, Clone)]
pub struct Scratch {
    dir: Arc<Path>,
    setting: &'static str,
    written: Arc<AtomicU64>,
}

impl Scratch {
    /// `setting` is the configuration key of the folder, for error messages.
    pub fn new(dir: impl Into<PathBuf>, setting: &'static str) -> Self {
        Scratch { dir: dir.into().into(), setting, written: Arc::default() }
    }

    /// Returns a value for the same folder with a separate byte count.
    #[must_use]
    pub fn apart(&self) -> Self {
        Scratch { written: Arc::default(), ..self.clone() }
    }

    /// Total number of bytes written by this value and its clones.
    pub fn written_bytes(&self) -> u64 {
        self.written.load(Ordering::Relaxed)
    }

    /// Creates an empty file.
    pub fn file(&self) -> Result<ScratchFile, Fault> {
        self.create().map_err(|e| self.unusable(e))
    }

    /// Creates a file with the content that `fill` writes.
    pub fn write(
        &self,
        fill: impl FnOnce(&mut BufWriter<ScratchFile>) -> io::Result<()>,
    ) -> io::Result<Arc<ScratchFile>> {
        let mut file = BufWriter::with_capacity(BUFFER_BYTES, self.create()?);
        fill(&mut file)?;
        Ok(Arc::new(file.into_inner()?))
    }

    /// Creates an empty file whose bytes are not counted.
    pub fn plain_file(&self) -> io::Result<File> {
        fs::create_dir_all(&self.dir)?;
        tempfile::tempfile_in(&self.dir)
    }

    fn create(&self) -> io::Result<ScratchFile> {
        Ok(ScratchFile { file: self.plain_file()?, len: 0, scratch: self.clone() })
    }

    /// Converts an error of a file in this folder to a fault that names the setting.
    pub fn unusable(&self, e: io::Error) -> Fault {
        let (dir, setting) = (self.dir.display(), self.setting);
        let message = match e.kind() {
            ErrorKind::StorageFull | ErrorKind::QuotaExceeded => {
                format!(
                    "the disk of {dir} ({setting}) is full: free some space there, or point the key to a larger disk"
                )
            }
            _ => format!("the folder {dir} ({setting}) cannot be used"),
        };
        Fault::unavailable(message).caused_by(e)
    }
}

/// An append-only temporary file that can be read at any offset. Its disk space is freed on drop.
#[derive(Debug)]
pub struct ScratchFile {
    file: File,
    len: u64,
    scratch: Scratch,
}

impl ScratchFile {
    pub fn len(&self) -> u64 {
        self.len
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Fills `buffer` with the bytes from `offset` on.
    pub fn read_at(&self, buffer: &mut [u8], offset: u64) -> Result<(), Fault> {
        self.file.read_exact_at(buffer, offset).map_err(|e| self.scratch.unusable(e))
    }

    /// Returns a reader that starts at the beginning. Readers are independent of each other.
    pub fn reader(self: &Arc<Self>) -> BufReader<impl Read + use<>> {
        BufReader::with_capacity(BUFFER_BYTES, Reader { of: self.clone(), at: 0 })
    }

    /// Appends bytes to the file.
    pub fn append(&mut self, bytes: &[u8]) -> Result<(), Fault> {
        self.write_all(bytes).map_err(|e| self.scratch.unusable(e))
    }
}

impl Write for ScratchFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let n = self.file.write(bytes)?;
        self.len += n as u64;
        self.scratch.written.fetch_add(n as u64, Ordering::Relaxed);
        Ok(n)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

struct Reader {
    of: Arc<ScratchFile>,
    at: u64,
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.of.file.read_at(buffer, self.at)?;
        self.at += read as u64;
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn several_readers_read_the_whole_file_and_the_folder_stays_empty() {
        let dir = tempfile::tempdir().unwrap();
        let scratch = Scratch::new(dir.path().join("a"), "pyroscopedb.data_path");
        let text = b"0123456789".repeat(10_000);
        let file = scratch.write(|to| to.write_all(&text)).unwrap();
        let (mut one, mut two) = (file.reader(), file.reader());
        let (mut first, mut all) = ([0; 5], Vec::new());
        one.read_exact(&mut first).unwrap();
        two.read_to_end(&mut all).unwrap();
        one.read_exact(&mut first).unwrap();
        assert_eq!((&first, all), (b"56789", text));
        assert_eq!(fs::read_dir(dir.path().join("a")).unwrap().count(), 0);
    }

    #[test]
    fn files_can_be_read_at_any_offset_and_are_deleted_on_drop() {
        let dir = tempfile::tempdir().unwrap();
        let spill = Scratch::new(dir.path().join("a/b"), "compactor.data_dir");
        let (mut one, mut two) = (spill.file().unwrap(), spill.file().unwrap());
        one.append(b"hello").unwrap();
        two.append(b"world").unwrap();
        two.append(b"!").unwrap();
        let mut read = [0; 3];
        two.read_at(&mut read, 3).unwrap();
        assert_eq!((&read, one.len(), two.len(), spill.written_bytes()), (b"ld!", 5, 6, 11));
        assert!(two.read_at(&mut read, 4).unwrap_err().message.contains("compactor.data_dir"));
        drop((one, two));
        assert_eq!(std::fs::read_dir(dir.path().join("a/b")).unwrap().count(), 0);
    }
}
