//! The frames at addresses that a running program reports.

use flamestore_model::CodeAddress::{Offset, Virtual};
use flamestore_model::MappedBytes;
use flamestore_symtab::{Quality, inspect};

use crate::program::{Folder, LLD, Table, show};

const INLINED: &str = "round_up@5 shop.c:6 < price@9 shop.c:10 < checkout@20 shop.c:21";
const DIRECT: &str = "checkout@20 shop.c:22";
const TAX: &str = "tax@4 tax.c:5";
const TWINS: [&str; 2] = ["first_twin@9 tax.c:10", "second_twin@14 tax.c:15"];
const ALL: [&str; 5] = [INLINED, DIRECT, TAX, TWINS[0], TWINS[1]];

/// Returns the frames of all marks, which must be the same by offset and by address.
#[track_caller]
fn marked(folder: &Folder, file: &str) -> Vec<String> {
    let table = Table::of(&folder.read(file)).unwrap();
    let mut shown = Vec::new();
    for mark in folder.marks() {
        assert_eq!(
            table.index.address(Offset(mark.offset, MappedBytes::default())),
            Some(mark.address),
            "{}",
            mark.name
        );
        let frames = table.frames(Virtual(mark.address));
        let line = frames.first().map_or(0, |frame| frame.line);
        assert!(line == 0 || mark.line == 0 || line == mark.line, "{}", mark.name);
        shown.push(show(&frames));
    }
    shown
}

#[test]
fn each_linker_and_version_gives_inlined_calls_also_from_a_separate_debug_file() {
    for flags in ["-gdwarf-4 -no-pie", "-gdwarf-5 -gdwarf64", LLD, &format!("{LLD} -no-pie -Wl,-z,max-page-size=65536")]
    {
        let folder = Folder::with_program(flags);
        folder.run("objcopy --only-keep-debug shop shop.debug");
        assert_eq!(marked(&folder, "shop"), ALL, "{flags}");
        assert_eq!(marked(&folder, "shop.debug"), ALL, "{flags}");
        let [program, debug] = ["shop", "shop.debug"].map(|file| inspect(&folder.read(file)).unwrap());
        assert_eq!((&program.build_id, program.quality), (&debug.build_id, Some(Quality::Dwarf)));
        assert!(folder.run("readelf -n shop").contains(&format!("Build ID: {}\n", debug.build_id.unwrap())));
    }
}

#[test]
fn compressed_sections_give_the_same_table() {
    let folder = Folder::with_program("");
    let plain = Table::of(&folder.read("shop")).unwrap();
    for method in ["zlib", "zlib-gnu", "zstd"] {
        folder.run(&format!("objcopy --compress-debug-sections={method} shop small"));
        assert!(folder.read("small").len() < folder.read("shop").len() - 500, "{method}");
        assert_eq!(Table::of(&folder.read("small")).unwrap().bytes, plain.bytes, "{method}");
    }
    let file = &plain.frames(Virtual(folder.marks()[0].address))[0].file;
    assert_eq!(**file, format!("{}/shop.c", folder.run("pwd").trim()));
}

#[test]
fn link_time_optimisation_inlines_across_units() {
    let folder = Folder::with_program("-flto");
    assert_eq!(marked(&folder, "shop")[..3], [INLINED, DIRECT, &format!("{TAX} < checkout@20 shop.c:23")]);
}

#[test]
fn discarded_functions_do_not_name_the_code() {
    for flags in ["-gdwarf-4", "-gdwarf-5", LLD] {
        let folder = Folder::with_program(&format!("{flags} -ffunction-sections -Wl,--gc-sections"));
        assert!(!folder.run("nm shop").contains("unused"));
        assert_eq!(marked(&folder, "shop"), ALL, "{flags}");
        let table = Table::of(&folder.read("shop")).unwrap();
        assert_eq!(table.frames(Virtual(16)), []);
    }
}

#[test]
fn folded_functions_have_one_name() {
    let folder = Folder::with_program(&format!("{LLD} -ffunction-sections -Wl,--icf=all"));
    let marks = folder.marks();
    assert_eq!(marks[3].address, marks[4].address);
    // The last symbol, with the lines of the copy that the linker kept.
    assert_eq!(marked(&folder, "shop")[3..], ["second_twin@9 tax.c:10"; 2]);
}

#[test]
fn split_dwarf_gives_lines_with_the_names_of_symbols() {
    let folder = Folder::with_program("-gsplit-dwarf");
    assert_eq!(marked(&folder, "shop")[..3], ["checkout@0 shop.c:6", "checkout@0 shop.c:22", "tax@0 tax.c:5"]);
}

#[test]
fn inlined_functions_without_names_count_as_their_calls() {
    // The names are as unreadable as those in the supplementary file of dwz.
    let folder = Folder::with_program("");
    folder.run("objcopy --remove-section .debug_str shop nameless");
    let table = Table::of(&folder.read("nameless")).unwrap();
    assert_eq!(show(&table.frames(Virtual(folder.marks()[0].address))), "checkout@20 shop.c:21");
}

#[test]
fn a_shared_library_falls_back_to_its_symbols() {
    let folder = Folder::with_sources();
    folder.run(
        "cc -O2 -g -shared -fPIC shop.c tax.c -o full.so; cc mark.c ./full.so -o shop
         objcopy --strip-debug full.so symbols.so; objcopy --strip-all full.so dynamic.so",
    );
    assert_eq!(marked(&folder, "full.so"), ALL);
    for (file, quality) in [("symbols.so", Quality::Symbols), ("dynamic.so", Quality::DynamicSymbols)] {
        assert_eq!(marked(&folder, file)[..3], ["checkout@0 :0", "checkout@0 :0", "tax@0 :0"]);
        assert_eq!(inspect(&folder.read(file)).unwrap().quality, Some(quality));
        assert_eq!(Table::of(&folder.read(file)).unwrap().converted.quality, quality);
    }
}

#[test]
fn an_exported_symbol_without_a_size_does_not_name_the_code_after_it() {
    let folder = Folder::with_sources();
    let address = folder.run(
        r"printf '.text\n.globl swap\nswap: nop\nhidden: nop\n' > swap.s; cc -shared -nostdlib swap.s -o full.so
          objcopy --strip-all full.so dynamic.so; nm full.so | sed -n 's/ T swap//p'",
    );
    let start = u64::from_str_radix(address.trim(), 16).unwrap();
    let table = Table::of(&folder.read("dynamic.so")).unwrap();
    assert_eq!([0, 1].map(|n| show(&table.frames(Virtual(start + n)))), ["swap@0 :0", ""]);
}

#[test]
#[cfg(target_arch = "x86_64")]
fn a_32_bit_library_has_the_same_frames() {
    let folder = Folder::with_sources();
    folder.run("cc -m32 -O2 -g -gz -shared -fPIC -nostdlib shop.c tax.c -o full.so");
    let start = folder.run("nm full.so | sed -n 's/ T checkout//p'");
    let start = u64::from_str_radix(start.trim(), 16).unwrap();
    let table = Table::of(&folder.read("full.so")).unwrap();
    let shown: Vec<String> = (start..start + 400).map(|address| show(&table.frames(Virtual(address)))).collect();
    assert!(ALL.iter().all(|frames| shown.iter().any(|other| other == frames)), "{shown:?}");
}

#[test]
#[cfg(target_arch = "x86_64")]
fn files_of_alloy_without_segments_and_sizes_are_placed_by_the_mapping_of_the_process() {
    let [padded, large_pages] =
        ["separate-code", "max-page-size=65536,-z,separate-code"].map(|z| format!("{LLD} -Wl,-z,{z}"));
    let shared = format!("{LLD} -Wl,--no-rosegment");
    // The third has the layout of mold.
    for flags in [
        "",
        "-no-pie",
        "-Wl,--section-start=.init=0x2000",
        "-Wl,-z,noseparate-code",
        LLD,
        &padded,
        &large_pages,
        &shared,
    ] {
        let folder = Folder::with_program(flags);
        folder.run("objcopy --only-keep-debug shop shop.debug");
        let mut file = folder.read("shop.debug");
        // The fields e_phnum, e_shoff, sh_type and sh_size.
        file[56..58].fill(0);
        let sections = u64::from_le_bytes(file[40..48].try_into().unwrap()) as usize;
        file[sections..].chunks_mut(64).filter(|header| header[4] == 8).for_each(|header| header[32..40].fill(0));
        let table = Table::of(&file).unwrap();
        let segment = folder.run("readelf -lW shop | awk '/LOAD.*R E/ { print $2, $5 }' | xargs printf '%d %d'");
        let [start, size] = [0, 1].map(|at| segment.split(' ').nth(at).unwrap().parse::<u32>().unwrap());
        let offset = folder.marks()[0].offset as u32;
        let mapped =
            MappedBytes { before: offset - start / 4096 * 4096, after: (start + size).next_multiple_of(4096) - offset };
        assert_eq!(show(&table.frames(Offset(offset.into(), mapped))), INLINED, "{flags}");
    }
}
