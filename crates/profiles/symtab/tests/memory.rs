//! The memory of a conversion. It is a program of its own, because it counts all allocations.

use std::fs::{self, File};
use std::process::Command;

use flamestore_model::CodeAddress;
use flamestore_symtab::{Chunk, ConvertOptions, MIN_MEMORY_BYTES, TableIndex, convert};
use peak_alloc::PeakAlloc;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// The sorter needs 32 bytes for each, so they exceed its memory and that of the conversion.
const ROWS: u64 = 1_000_000;

#[test]
fn a_unit_of_any_size_converts_in_the_least_memory() {
    let folder = tempfile::tempdir().unwrap();
    let source = format!(
        ".file 1 \"long.c\"\n.text\n.globl long\n.type long, %function\nlong:\n.rept {}\n\
         .loc 1 7 view -0\n.long 0\n.loc 1 9 view -0\n.long 0\n.endr\n.size long, . - long\n",
        ROWS / 2
    );
    fs::write(folder.path().join("long.s"), source).unwrap();
    let flags = "-g -shared -nostdlib -Wl,-Ttext=0x100000 long.s -o long.so";
    assert!(Command::new("cc").args(flags.split(' ')).current_dir(&folder).status().unwrap().success());

    let options =
        ConvertOptions { max_memory_bytes: MIN_MEMORY_BYTES, scratch: &tempfile::tempfile, is_cancelled: &|| false };
    let mut table = Vec::new();
    let converted = convert(&File::open(folder.path().join("long.so")).unwrap(), &options, &mut table).unwrap();
    assert!(ALLOCATOR.peak_usage() < MIN_MEMORY_BYTES, "{} bytes", ALLOCATOR.peak_usage());
    assert_eq!(converted.spans, ROWS);

    let index = TableIndex::decode(&table[converted.index.start as usize..]).unwrap();
    // Includes both sides of the ends of chunks.
    for row in (0..ROWS).step_by(4096).flat_map(|row| [row, row.saturating_sub(1)]).chain([ROWS - 1]) {
        let address = index.address(CodeAddress::Virtual(0x10_0000 + 4 * row + 3)).unwrap();
        let chunk = index.chunk_of(address).unwrap();
        let frames = Chunk::decode(&table[chunk.start as usize..chunk.end as usize]).unwrap().frames(address);
        assert_eq!((&*frames[0].function, frames[0].line), ("long", if row % 2 == 0 { 7 } else { 9 }));
    }
    assert_eq!(index.chunk_of(0x10_0000 + 4 * ROWS), None);
}
