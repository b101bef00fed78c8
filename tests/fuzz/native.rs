//! Files with debug information, and the names in them.

use std::fs::File;
use std::io;

use flamestore_model::{CodeAddress, KernelStart, MappedBytes};
use flamestore_symtab::{Chunk, ConvertOptions, MIN_MEMORY_BYTES, TableIndex, convert, inspect};

const TEXT: u64 = 0x1000;
/// A name is cut at this length.
const MAX_NAME_BYTES: usize = 4096;

fn scratch() -> io::Result<File> {
    tempfile::tempfile_in("/dev/shm").or_else(|_| tempfile::tempfile())
}

/// Whole uploads. A table must be readable, and must not be better than announced.
pub(crate) fn elf(bytes: &[u8]) {
    let Ok(info) = inspect(&bytes) else { return };
    let options = ConvertOptions { max_memory_bytes: MIN_MEMORY_BYTES, scratch: &scratch, is_cancelled: &|| false };
    let mut table = Vec::new();
    let Ok(converted) = convert(&bytes, &options, &mut table) else { return };
    assert!(Some(converted.quality) <= info.quality);
    let index = TableIndex::decode(&table[converted.index.start as usize..]).expect("the index is valid");
    for at in (TEXT..TEXT + 0x200).step_by(0x40) {
        let offset = CodeAddress::Offset(at, MappedBytes { before: 0, after: 0x1000 });
        let addresses = [CodeAddress::Virtual(at), offset, CodeAddress::Kernel(KernelStart::Text, at)];
        for address in addresses.into_iter().filter_map(|address| index.address(address)) {
            let Some(chunk) = index.chunk_of(address) else { continue };
            let chunk = Chunk::decode(&table[chunk.start as usize..chunk.end as usize]).expect("the chunk is valid");
            assert!(chunk.frames(address).iter().all(|frame| frame.function.len() <= MAX_NAME_BYTES));
        }
    }
}

pub(crate) fn dwarf(bytes: &[u8]) {
    let names = ["abbrev", "info", "line", "str", "line_str", "rnglists", "ranges", "addr", "str_offsets"];
    elf(&program(&names.map(|name| format!(".debug_{name}")), bytes));
}

pub(crate) fn go_table(bytes: &[u8]) {
    elf(&program(&[".gopclntab", ".rodata", ".noptrdata"].map(String::from), bytes));
}

pub(crate) fn demangle(bytes: &[u8]) {
    assert!(flamestore_symtab::demangle(&String::from_utf8_lossy(bytes)).len() <= MAX_NAME_BYTES);
}

/// Returns a 64-bit program with code from [`TEXT`] on, and sections at the multiples of 1 MiB. `|||` separates their data,
/// so that a change of its length leaves the file valid.
fn program(sections: &[String], mut bytes: &[u8]) -> Vec<u8> {
    let (mut file, mut headers, mut names) = (vec![0; 64], vec![0; 64], b"\0.text\0".to_vec());
    let mut add = |name: usize, kind: u64, flags: u64, address: u64, offset: usize, size: usize| {
        let fields = [kind << 32 | name as u64, flags, address, offset as u64, size as u64, 0, 1, 0];
        headers.extend(fields.into_iter().flat_map(u64::to_le_bytes));
    };
    add(1, 8, 6, TEXT, 0, 1 << 16);
    for (name, number) in sections.iter().zip(1..) {
        let data = &bytes[..bytes.windows(3).position(|word| word == b"|||").unwrap_or(bytes.len())];
        bytes = bytes.get(data.len() + 3..).unwrap_or_default();
        add(names.len(), 1, 2, number << 20, file.len(), data.len());
        names.extend(name.bytes().chain([0]));
        file.extend_from_slice(data);
    }
    add(0, 3, 0, 0, file.len(), names.len());
    file.extend(names);
    let (offset, count) = (file.len() as u64, sections.len() as u16 + 3);
    file[..7].copy_from_slice(b"\x7fELF\x02\x01\x01");
    file[16..20].copy_from_slice(&[2, 0, 62, 0]);
    file[40..48].copy_from_slice(&offset.to_le_bytes());
    file[58..64].copy_from_slice([64, count, count - 1].map(u16::to_le_bytes).as_flattened());
    [file, headers].concat()
}
