//! Foreign, truncated and damaged files, and failures around a conversion.

use std::cell::Cell;
use std::fs::File;
use std::io;

use flamestore_model::{CodeAddress, Kind};
use flamestore_symtab::{ConvertOptions, Quality, convert, inspect};

use crate::program::{Folder, Table, show};

#[track_caller]
fn assert_refused(file: &[u8], cause: &str) {
    for fault in [inspect(&file).unwrap_err(), Table::of(file).unwrap_err()] {
        assert!(fault.kind == Kind::Invalid && fault.message.contains(cause), "{fault}");
    }
}

#[test]
fn the_error_for_a_foreign_file_names_its_kind() {
    assert_refused(b"", "empty");
    assert_refused(b"MZ\x90\0", "Windows");
    assert_refused(b"\xcf\xfa\xed\xfe\x07", "Mach-O");
    assert_refused(b"\x1f\x8b\x08", "gzip");
    assert_refused(b"<html>Not found</html>\n", "text");
    assert_refused(b"version https://git-lfs.github.com/spec/v1\n", "Git LFS");
    assert_refused(&[0; 100], "unknown");

    let folder = Folder::with_sources();
    folder.run("cc -g -c tax.c");
    let mut file = folder.read("tax.o");
    assert_refused(&file, "object file");
    file[16] = 4;
    assert_refused(&file, "core dump");
}

#[test]
fn truncated_and_nameless_files_are_refused() {
    let folder = Folder::with_program("");
    let file = folder.read("shop");
    for length in [4, 63, 64, 1000, file.len() / 2, file.len() - 1] {
        assert_refused(&file[..length], "truncated");
    }
    folder.run("objcopy --strip-all shop");
    let info = inspect(&folder.read("shop")).unwrap();
    assert!(info.build_id.is_some() && info.quality.is_none());
    assert!(Table::of(&folder.read("shop")).unwrap_err().message.contains("no names"));
}

#[test]
fn damaged_dwarf_leaves_the_symbols_or_is_named() {
    let folder = Folder::with_program("");
    folder.run(
        "echo damaged information > bad; objcopy --update-section .debug_info=bad shop symbols
         objcopy --strip-all --keep-section .debug_info symbols nothing",
    );
    let table = Table::of(&folder.read("symbols")).unwrap();
    assert_eq!(table.converted.quality, Quality::Symbols);
    assert_eq!(show(&table.frames(CodeAddress::Virtual(folder.marks()[0].address))), "checkout@0 :0");
    assert!(Table::of(&folder.read("nothing")).unwrap_err().message.contains("DWARF of the file is damaged"));
}

#[test]
fn a_section_that_inflates_too_much_is_refused() {
    let folder = Folder::with_program("");
    folder.run(
        "head -c 24000000 /dev/zero > zeros; objcopy --update-section .debug_str=zeros shop
         objcopy --compress-debug-sections=zlib shop",
    );
    assert_eq!(Table::of(&folder.read("shop")).unwrap_err().kind, Kind::TooLarge);
}

#[test]
fn cancellation_and_full_disks_are_not_blamed_on_the_file() {
    let file = Folder::with_program("").read("shop");
    let kind = |scratch: &dyn Fn() -> io::Result<File>, is_cancelled: bool, mut out: &mut [u8]| {
        let options = ConvertOptions { max_memory_bytes: 0, scratch, is_cancelled: &|| is_cancelled };
        convert(&file, &options, &mut out).err().map(|fault| fault.kind)
    };
    let out = &mut [0; 1 << 16];
    assert_eq!(kind(&tempfile::tempfile, false, out), None);
    assert_eq!(kind(&tempfile::tempfile, true, out), Some(Kind::Cancelled));
    assert_eq!(kind(&tempfile::tempfile, false, &mut out[..100]), Some(Kind::Unavailable));
    for failing in 1..=3 {
        let created = Cell::new(0);
        let scratch = || {
            created.set(created.get() + 1);
            if created.get() == failing { Err(io::ErrorKind::StorageFull.into()) } else { tempfile::tempfile() }
        };
        assert_eq!(kind(&scratch, false, out), Some(Kind::Unavailable));
    }
}

/// `FLAMESTORE_MUTATIONS` sets the number of mutations of each file, for a longer search.
#[test]
fn mutated_files_give_a_readable_table_or_an_error() {
    let mutations = std::env::var("FLAMESTORE_MUTATIONS").map_or(1500, |count| count.parse().unwrap());
    let mut state = 0x9e37_79b9_7f4a_7c15_u64;
    let mut below = |bound: usize| {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        (state >> 8) as usize % bound
    };
    let folder = Folder::with_sources();
    for flags in ["-gdwarf-4", "-gdwarf-5 -flto", "-gdwarf64", "-gz"] {
        folder.run(&format!(
            "sed -i /asm/d shop.c; cc -O2 -g {flags} -fdebug-prefix-map=$PWD=/src -frandom-seed=1 -shared -fPIC -nostdlib \
             -Wl,--build-id=0x1234,-z,noseparate-code,-z,norelro shop.c tax.c -o shop.so"
        ));
        let (original, mut converted) = (folder.read("shop.so"), 0);
        for _ in 0..mutations {
            let mut file = original.clone();
            for _ in 0..=below(6) {
                let at = below(file.len() - 10);
                match below(4) {
                    0 => file[at..at + 1 + below(10)].fill([0, 0xff, 0x80][below(3)]),
                    1 => file[at] ^= 1 << below(8),
                    _ => file[at] = below(256) as u8,
                }
            }
            let kind = inspect(&file).err().map(|fault| fault.kind);
            assert!(matches!(kind, None | Some(Kind::Invalid | Kind::TooLarge)), "{kind:?}");
            match Table::of(&file) {
                Ok(table) => {
                    converted += 1;
                    (0..0x800)
                        .step_by(0x40)
                        .for_each(|offset| drop(table.frames(CodeAddress::Offset(offset, Default::default()))));
                }
                Err(fault) => assert!(matches!(fault.kind, Kind::Invalid | Kind::TooLarge), "{fault}"),
            }
        }
        assert!(converted > mutations / 4 && converted < mutations, "{flags}: {converted}");
    }
}
