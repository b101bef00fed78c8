//! The stored format.

use std::fs;
use std::path::{Path, PathBuf};

use flamestore_model::{CodeAddress, Kind, MappedBytes};
use flamestore_symtab::{Chunk, Quality, TableIndex};

use crate::program::{Folder, Table, frames, show};

fn golden() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/golden/symbol-tables")
}

/// Reads `OFFSET`, or `OFFSET,BEFORE,AFTER` with the mapped bytes around it.
fn code_address(text: &str) -> CodeAddress {
    let mut numbers = text.split(',').map(|number| number.parse::<u32>().unwrap());
    let mut next = || numbers.next().unwrap_or(0);
    CodeAddress::Offset(next().into(), MappedBytes { before: next(), after: next() })
}

/// The first line of `answers.txt` is the offset of the index. Each other has a file offset and its frames.
#[test]
fn tables_of_all_versions_stay_readable() {
    let generations: Vec<_> = fs::read_dir(golden()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert!(!generations.is_empty());
    for generation in generations {
        let table = fs::read(generation.join("table")).unwrap();
        let answers = fs::read_to_string(generation.join("answers.txt")).unwrap();
        let (index, answers) = answers.split_once('\n').unwrap();
        let index = TableIndex::decode(&table[index.parse().unwrap()..]).unwrap();
        for (offset, expected) in answers.lines().map(|line| line.split_once(' ').unwrap()) {
            assert_eq!(show(&frames(&table, &index, code_address(offset))), expected);
        }
    }
}

#[test]
#[ignore = "writes the generation that FLAMESTORE_GENERATION names"]
fn write_a_generation() {
    let generation = golden().join(std::env::var("FLAMESTORE_GENERATION").unwrap());
    fs::create_dir(&generation).expect("generations must not be overwritten");
    let folder = Folder::with_program("-no-pie -fdebug-prefix-map=$PWD=/src");
    let table = Table::of(&folder.read("shop")).unwrap();
    let mut answers = format!("{}\n", table.converted.index.start);
    for mark in folder.marks() {
        answers +=
            &format!("{} {}\n", mark.offset, show(&table.frames(CodeAddress::Offset(mark.offset, Default::default()))));
    }
    fs::write(generation.join("table"), table.bytes).unwrap();
    fs::write(generation.join("answers.txt"), answers).unwrap();
}

#[test]
fn every_changed_or_missing_byte_is_detected() {
    let table = Table::of(&Folder::with_program("").read("shop")).unwrap();
    let (chunk, index) = table.bytes.split_at(table.converted.index.start as usize);
    let kinds = |bytes: &[u8]| [Chunk::decode(bytes).err(), TableIndex::decode(bytes).err()].map(|f| f.map(|f| f.kind));
    assert_eq!([kinds(chunk), kinds(index)], [[None, Some(Kind::Corrupt)], [Some(Kind::Corrupt), None]]);
    for (part, at) in [chunk, index].into_iter().flat_map(|part| (0..part.len()).map(move |at| (part, at))) {
        let mut changed = part.to_vec();
        changed[at] ^= 0x10;
        assert_eq!([kinds(&changed), kinds(&part[..at])], [[Some(Kind::Corrupt); 2]; 2]);
    }
}

#[test]
fn qualities_keep_their_names_and_order() {
    let qualities = ["dynamic-symbols", "symbols", "partial-dwarf", "go-table", "dwarf"].map(Quality::parse);
    assert!(qualities == Quality::ALL.map(Some) && qualities.is_sorted());
}
