//! Names and lines of native code, from the local files. A file is converted to a lookup table when it has its first sample.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::BufWriter;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::ptr;
use std::sync::{Arc, OnceLock};

use flamestore_model::{CodeAddress, MappedBytes, SourceFrame};
use flamestore_symtab::{
    CallFrames, Chunk, ConvertOptions, FileInfo, MIN_MEMORY_BYTES, Quality, TableIndex, convert_up_to, inspect,
};
use parking_lot::Mutex;

use crate::perf::image::Mapping;
use crate::perf::unwind::UnwindTable;
use crate::process::{file_name, open_regular};
use crate::stacks::{Frame, Location};

/// Each has up to three open files.
const MAX_BINARIES: usize = 300;
/// The unwind tables of files that no process maps any more are dropped beyond this size.
const MAX_UNUSED_TABLE_BYTES: usize = 16 << 20;
/// A file with a larger `.eh_frame` is unwound by its frame pointers.
const MAX_SECTION_BYTES: usize = 64 << 20;

/// Device, inode, size, and the time of the last change in seconds and nanoseconds.
type FileId = (u64, u64, u64, i64, i64);

fn id_of(file: &File) -> Option<FileId> {
    file.metadata().ok().map(|of| (of.dev(), of.ino(), of.size(), of.mtime(), of.mtime_nsec()))
}

pub(crate) struct Binaries {
    scratch_dir: PathBuf,
    open: Mutex<HashMap<FileId, Arc<Binary>>>,
    /// One conversion at a time bounds the memory.
    converting: Mutex<()>,
}

/// It stays open, so it has names also after it was replaced or deleted.
pub(super) struct Binary {
    file: File,
    id: FileId,
    /// The root folder of its first process.
    root: PathBuf,
    /// `None` if the file was overwritten before its conversion.
    names: OnceLock<Option<Names>>,
    /// The names without DWARF, which serve until a caller wants all.
    symbols: OnceLock<Option<Names>>,
    unwind_table: OnceLock<Option<UnwindTable>>,
}

impl Binary {
    pub(super) fn unwind_table(&self) -> Option<&UnwindTable> {
        let read =
            || CallFrames::read(&self.file, MAX_SECTION_BYTES).ok().filter(|_| id_of(&self.file) == Some(self.id));
        self.unwind_table.get_or_init(|| read().map(UnwindTable::new)).as_ref()
    }
}

#[derive(Default)]
struct Names {
    build_id: String,
    table: Option<(TableIndex, File)>,
}

/// The chunk of the last lookup, with its table and its position in it.
pub(super) type LastChunk = Option<(*const TableIndex, u64, Chunk)>;

impl Binaries {
    pub(crate) fn new(scratch_dir: PathBuf) -> Self {
        Binaries { scratch_dir, open: Mutex::default(), converting: Mutex::default() }
    }

    /// Opens the file that a process has mapped.
    pub(super) fn open(
        &self,
        pid: u32,
        &Mapping { start, limit, ref path, inode, .. }: &Mapping,
    ) -> Option<Arc<Binary>> {
        let of_process = |name: &str| PathBuf::from(format!("/proc/{pid}/{name}"));
        let root = of_process("root");
        let relative = path.strip_prefix('/')?;
        let file = match fs::read_link(of_process("exe")) {
            Ok(program) if program == Path::new(path) => File::open(of_process("exe")).ok(),
            _ if path.ends_with(" (deleted)") => {
                let link = of_process(&format!("map_files/{start:x}-{limit:x}"));
                File::open(link.metadata().ok().filter(fs::Metadata::is_file).map(|_| link)?).ok()
            }
            _ => None,
        };
        // The process may have ended, or have another root, so our file of this name may be a different one. Overlay file systems
        // change the high bits of an inode.
        let is_mapped = |file: &File| id_of(file).zip(inode).is_some_and(|(id, inode)| id.1 as u32 == inode as u32);
        let file = file.or_else(|| open_regular(root.join(relative)).ok());
        let file = file.or_else(|| open_regular(path).ok().filter(is_mapped))?;
        let key = id_of(&file)?;
        let mut open = self.open.lock();
        if !open.contains_key(&key) {
            // A deleted file takes space on its disk as long as it is open.
            let unused = open.values().filter(|binary| Arc::strong_count(binary) == 1);
            let tables = unused.filter_map(|binary| binary.unwind_table.get()?.as_ref());
            let is_full =
                open.len() >= MAX_BINARIES || tables.map(UnwindTable::bytes).sum::<usize>() > MAX_UNUSED_TABLE_BYTES;
            let is_linked = |binary: &Binary| binary.file.metadata().is_ok_and(|metadata| metadata.nlink() > 0);
            open.retain(|_, binary| Arc::strong_count(binary) > 1 || (!is_full && is_linked(binary)));
            if open.len() < MAX_BINARIES {
                open.insert(
                    key,
                    Arc::new(Binary {
                        file,
                        id: key,
                        root,
                        names: OnceLock::new(),
                        symbols: OnceLock::new(),
                        unwind_table: OnceLock::new(),
                    }),
                );
            }
        }
        open.get(&key).cloned()
    }

    /// Lookups are fastest in the order of their addresses.
    pub(super) fn locate(
        &self,
        mapping: &Mapping,
        address: u64,
        wanted: Quality,
        last: &mut LastChunk,
    ) -> Arc<Location> {
        if mapping.path.starts_with('[') {
            return Location::named(&mapping.path);
        }
        let names = match mapping.binary.as_ref().map(|binary| self.names(binary, wanted)) {
            Some(None) => return Location::named(&format!("[{}, overwritten]", file_name(&mapping.path))),
            found => found.flatten(),
        };
        let frames = names.and_then(|names| {
            let (index, table) = names.table.as_ref()?;
            let bytes = |bytes: u64| u32::try_from(bytes).unwrap_or(u32::MAX);
            let around = MappedBytes { before: bytes(address - mapping.start), after: bytes(mapping.limit - address) };
            let address =
                index.address(CodeAddress::Offset((address - mapping.start).checked_add(mapping.offset)?, around))?;
            let range = index.chunk_of(address)?;
            if last.as_ref().is_none_or(|(of, start, _)| (*of, *start) != (ptr::from_ref(index), range.start)) {
                *last = Some((ptr::from_ref(index), range.start, Chunk::decode(&read(table, range)?).ok()?));
            }
            Some(last.as_ref()?.2.frames(address)).filter(|frames| !frames.is_empty())
        });
        let frame = |SourceFrame { function, file, line, start_line }| Frame {
            function,
            file,
            line: line.into(),
            start_line: start_line.into(),
        };
        Arc::new(match frames {
            Some(frames) => Location::Named {
                frames: frames.into_iter().map(frame).collect(),
                binary: Some(mapping.path.as_str().into()),
            },
            None => Location::Address {
                address: start_of_function(mapping, address).unwrap_or(address),
                start: mapping.start,
                limit: mapping.limit,
                offset: mapping.offset,
                file: mapping.path.clone(),
                build_id: names.map(|names| names.build_id.clone()).unwrap_or_default(),
            },
        })
    }

    fn names<'a>(&self, binary: &'a Binary, wanted: Quality) -> Option<&'a Names> {
        let has_all = wanted == Quality::Dwarf || binary.names.get().is_some();
        let names = if has_all { &binary.names } else { &binary.symbols };
        names.get_or_init(|| self.read_names(binary, wanted)).as_ref()
    }

    fn read_names(&self, binary: &Binary, wanted: Quality) -> Option<Names> {
        let names = inspect(&binary.file).map(|info| {
            let _one_at_a_time = self.converting.lock();
            let table = debug_file(binary, &info)
                .and_then(|file| self.table(&file, wanted))
                .or_else(|| self.table(&binary.file, wanted));
            Names { build_id: info.build_id.map(|id| id.to_string()).unwrap_or_default(), table }
        });
        (id_of(&binary.file) == Some(binary.id)).then(|| names.unwrap_or_default())
    }

    fn table(&self, file: &File, wanted: Quality) -> Option<(TableIndex, File)> {
        let scratch = || fs::create_dir_all(&self.scratch_dir).and_then(|()| tempfile::tempfile_in(&self.scratch_dir));
        let options = ConvertOptions { max_memory_bytes: MIN_MEMORY_BYTES, scratch: &scratch, is_cancelled: &|| false };
        let table = scratch().ok()?;
        let converted = convert_up_to(wanted, file, &options, &mut BufWriter::new(&table)).ok()?;
        Some((TableIndex::decode(&read(&table, converted.index)?).ok()?, table))
    }
}

/// Gives all addresses of a function without a name one frame.
fn start_of_function(mapping: &Mapping, address: u64) -> Option<u64> {
    let (table, linked) = mapping.unwind_table(address)?;
    address.checked_sub(linked - table.start_of_function(linked)?).filter(|start| *start >= mapping.start)
}

/// Returns the file of a debug package, if it has better names.
fn debug_file(binary: &Binary, info: &FileInfo) -> Option<File> {
    let (first, rest) = info.build_id.as_ref()?.as_str().split_at_checked(2)?;
    let path = format!("usr/lib/debug/.build-id/{first}/{rest}.debug");
    let open = |root: &Path| File::open(Some(root.join(&path)).filter(|path| path.is_file())?).ok();
    let file = open(&binary.root).or_else(|| open(Path::new("/")))?;
    inspect(&file).is_ok_and(|debug| debug.build_id == info.build_id && debug.quality > info.quality).then_some(file)
}

fn read(table: &File, range: Range<u64>) -> Option<Vec<u8>> {
    let mut bytes = vec![0; usize::try_from(range.end - range.start).ok()?];
    table.read_exact_at(&mut bytes, range.start).ok().map(|()| bytes)
}
