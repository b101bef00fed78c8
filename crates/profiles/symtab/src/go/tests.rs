//! Tests with generated tables of each format. `tests/native` has real programs.

use flamestore_model::{Kind, SourceFrame};

use super::table::{MAGIC_1_18, MAGIC_1_20};
use super::*;
use crate::testing::Spans;

const TEXT: u64 = 0x1000;
const TABLE: u64 = 0x2000;
const FUNCDATA: u64 = 0x3000;
const DATA: u64 = 0x4000;

/// The name, the address and the bytes of each section.
type Sections = Vec<(&'static str, u64, Vec<u8>)>;

fn words(values: &[u64]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_le_bytes()).collect()
}

fn fields(values: &[u32]) -> Vec<u8> {
    values.iter().flat_map(|value| value.to_le_bytes()).collect()
}

/// Encodes a 64-bit executable.
fn file(sections: &Sections) -> Vec<u8> {
    let (mut bytes, mut names, mut headers) = (vec![0; 64], b"\0".to_vec(), vec![0; 64]);
    let mut add = |name: usize, address: u64, data: &[u8]| {
        headers.extend(fields(&[name as u32, 1]));
        headers.extend(words(&[2, address, bytes.len() as u64, data.len() as u64, 0, 8, 0]));
        bytes.extend(data);
    };
    for (name, address, data) in sections {
        add(names.len(), *address, data);
        names.extend([name.as_bytes(), b"\0"].concat());
    }
    add(0, 0, &names);
    let (count, headers_at) = (sections.len() as u32 + 2, bytes.len() as u64);
    let sizes = fields(&[0, 64, 64 << 16, count | (count - 1) << 16]);
    let header =
        [b"\x7fELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x02\0\x3e\0\x01\0\0\0", &words(&[0, 0, headers_at])[..], &sizes];
    bytes[..64].copy_from_slice(&header.concat());
    [bytes, headers].concat()
}

/// Returns a program with `main.main`, in which `main.Map` and its callee `lib.add` are inlined, and a C function.
fn program(magic: u32, header_text: u64) -> Sections {
    let is_old = magic == MAGIC_1_18;
    let names = b"main.main\0main.Map[go.shape.[]int]\0lib.add\0malloc\0".to_vec();
    // Changes in zigzag encoding and lengths: of files from 1, of lines from 8, and of inlined calls from 18.
    let values = vec![0, 2, 8, 2, 4, 1, 4, 0, 22, 4, 20, 4, 0xb0, 0x02, 4, 0xc1, 0x02, 4, 0, 4, 2, 4, 2, 4, 3, 4, 0];
    let record = |entry: u32, name: u32, files: u32, lines: u32, lists: &[u32]| {
        let counts = lists.len() as u32 / 2;
        let start_line: &[u32] = if is_old { &[] } else { &[9] };
        let fixed = [&[entry, name, 0, 0, 0, files, lines, counts, 1], start_line, &[counts << 24]];
        [fields(&fixed.concat()), fields(lists)].concat()
    };
    let (go, c) = (record(0, 0, 1, 8, &[0, 0, 18, 0, !0, !0, !0, 4]), record(32, 43, 0, 0, &[]));
    let functions = [fields(&[0, 20, 32, 20 + go.len() as u32, 64]), go, c].concat();
    let mut parts = Vec::new();
    let starts = [names, fields(&[!0, 0, 8]), b"main.go\0lib.go\0".to_vec(), values, functions].map(|part| {
        parts.extend(&part);
        (72 + parts.len() - part.len()) as u64
    });
    let table = [fields(&[magic, 0x0801_0000]), words(&[2, 2, header_text]), words(&starts), parts].concat();

    let tree: &[u32] = if is_old { &[0, 0, 0, 10, 0, 0, 0, 0, 35, 4] } else { &[0, 10, 0, 19, 0, 35, 4, 170] };
    let mut module = [0; 44];
    (module[0], module[1], module[21], module[22]) = (TABLE, TABLE + 72, TEXT + 64, TEXT);
    module[if is_old { 38 } else { 40 }] = FUNCDATA;
    vec![
        (".gopclntab", TABLE, table),
        (".rodata", FUNCDATA, [fields(&[0]), fields(tree)].concat()),
        // The first word is not the module data, although it has the address of the table.
        (".noptrdata", DATA, [words(&[TABLE]), words(&module)].concat()),
        (".text", TEXT, vec![0; 64]),
    ]
}

fn spans(sections: &Sections) -> Result<Vec<String>, Fault> {
    let (file, mut spans) = (file(sections), Spans::default());
    let elf = Elf::open(&file, 1 << 16, crate::budget::Budget::new(0, &|| false).into())?;
    assert!(is_present(&elf));
    read(&elf, &mut spans)?;
    let frame = |f: &SourceFrame| format!("{} {}:{}/{}", f.function, f.file, f.line, f.start_line);
    let frames = |frames: &[SourceFrame]| frames.iter().map(frame).collect::<Vec<_>>().join(" < ");
    Ok(spans.0.iter().map(|(addresses, all)| format!("{addresses:x?} {}", frames(all))).collect())
}

const SPANS: [&str; 4] = [
    "1000..1004 main.main main.go:10/9",
    "1004..1008 main.Map main.go:20/19 < main.main main.go:10/9",
    "1008..100c lib.add lib.go:172/170 < main.Map main.go:20/19 < main.main main.go:10/9",
    "100c..1010 main.main main.go:11/9",
];

#[test]
fn inlined_calls_have_their_files_and_lines() {
    assert_eq!(spans(&program(MAGIC_1_20, TEXT)).unwrap(), SPANS);
    let mut of_1_26 = program(MAGIC_1_20, 0);
    of_1_26[2].0 = ".go.module";
    assert_eq!(spans(&of_1_26).unwrap(), SPANS);
}

#[test]
fn go_1_18_has_no_start_lines() {
    let expected = SPANS.map(|span| span.replace("/9", "/0").replace("/19", "/0").replace("/170", "/0"));
    assert_eq!(spans(&program(MAGIC_1_18, TEXT)).unwrap(), expected);
}

#[test]
fn a_table_in_a_shared_section_is_found_with_pointers_in_relocations() {
    let mut sections = program(MAGIC_1_20, 0);
    sections[0] = (".data.rel.ro", TABLE - 16, [fields(&[MAGIC_1_20, 7, 7, 7]), sections[0].2.clone()].concat());
    let pointers = std::mem::replace(&mut sections[2].2, vec![0; 45 * 8]);
    let values = pointers.chunks(8).map(|word| u64::from_le_bytes(word.try_into().unwrap()));
    let relocations = (0..).zip(values).skip(1).flat_map(|(index, value)| words(&[DATA + 8 * index, 8, value]));
    sections.extend([(".rela.dyn", 0x5000, relocations.collect()), (".go.buildinfo", 0x6000, vec![0])]);
    assert_eq!(spans(&sections).unwrap(), SPANS);
}

#[test]
fn without_data_sections_inlined_code_has_no_line_or_is_left_to_dwarf() {
    let mut sections = program(MAGIC_1_20, 0);
    sections.drain(1..3);
    let unknown = ["1004..1008 main.main main.go:0/9", "1008..100c main.main main.go:0/9"];
    assert_eq!(spans(&sections).unwrap(), [SPANS[0], unknown[0], unknown[1], SPANS[3]]);
    sections.push((".debug_info", 0, vec![0]));
    assert_eq!(spans(&sections).unwrap(), [SPANS[0], SPANS[3]]);
    sections.push((".init", 0x800, vec![0]));
    assert!(spans(&sections).unwrap_err().message.contains("upload the complete file"));
}

#[test]
fn a_cycle_of_inlined_calls_loses_only_the_callers_at_its_addresses() {
    let mut sections = program(MAGIC_1_20, TEXT);
    // The call site of `lib.add` is in its own code.
    sections[1].2[28..32].copy_from_slice(&8u32.to_le_bytes());
    let mut expected = SPANS;
    expected[2] = "1008..100c lib.add lib.go:172/170 < main.main :0/9";
    assert_eq!(spans(&sections).unwrap(), expected);
}

#[test]
fn other_formats_and_contradictions_are_errors() {
    let changed = |section: usize, at: usize, value: u32| {
        let mut sections = program(MAGIC_1_20, TEXT);
        sections[section].2[at..at + 4].copy_from_slice(&value.to_le_bytes());
        sections
    };
    for (sections, words) in [
        (program(0xffff_fffa, TEXT), "older than Go 1.18"),
        (program(0xffff_fff2, TEXT), "unknown format 0xfffffff2"),
        (changed(0, 8, 1 << 30), "outside the section"),
        (changed(2, 22 * 8, 0x9000), "does not end where"),
    ] {
        let fault = spans(&sections).unwrap_err();
        assert!(fault.kind == Kind::Invalid && fault.message.contains(words), "{words}: {fault}");
    }
}

#[test]
fn no_changed_byte_and_no_truncation_panics() {
    let whole = program(MAGIC_1_20, TEXT);
    for section in 0..3 {
        for at in 0..whole[section].2.len() {
            let mut sections = whole.clone();
            for byte in [0, 1, 0x7f, 0x80, 0xff] {
                sections[section].2[at] = byte;
                let _ = spans(&sections);
            }
            sections[section].2.truncate(at + 1);
            let _ = spans(&sections);
        }
    }
}
