//! Stubs, the kernel, and DWARF in two files.

use flamestore_model::CodeAddress::{Kernel, Virtual};
use flamestore_model::KernelStart;
use flamestore_symtab::{Companion, Quality, inspect, trailer};

use crate::program::{Folder, LLD, Table, show};

fn hex(text: &str) -> u64 {
    u64::from_str_radix(text.trim(), 16).unwrap()
}

#[test]
fn each_stub_has_the_name_that_objdump_gives_it() {
    // IBT belongs to x86. On arm64, lld then makes longer stubs than objdump 2.40 assumes.
    let with_ibt = ["-Wl,-z,ibtplt", &format!("{LLD} -Wl,-z,force-ibt")];
    let with_ibt = if cfg!(target_arch = "x86_64") { &with_ibt[..] } else { &[] };
    for flags in [&["", "-no-pie", "-Wl,-z,now", LLD][..], with_ibt].concat() {
        let folder = Folder::with_program(flags);
        let table = Table::of(&folder.read("shop")).unwrap();
        let stubs = folder.run(r"objdump -d shop | sed -n 's/^\(.*\) <\([a-z_]*@plt\)>:$/\1 \2/p'");
        assert!(stubs.contains("printf@plt"), "{flags}");
        for (start, name) in stubs.lines().filter_map(|line| line.split_once(' ')) {
            for address in [hex(start), hex(start) + 7] {
                assert_eq!(show(&table.frames(Virtual(address))), format!("{name}@0 :0"), "{flags}");
            }
        }
    }
}

#[test]
#[cfg(target_arch = "x86_64")]
fn addresses_of_the_kernel_count_from_its_first_symbols() {
    let folder = Folder::with_sources();
    let tax = folder.run(
        r"printf '.text\n.globl _text, _stext, mark\n_text: .fill 408\n_stext: mark: ret\n' > head.s
          cc -O2 -g -fno-pie -no-pie -mcmodel=kernel -nostdlib -static -Wl,-e,_text,-Ttext=0xffffffff81000000 head.s tax.c -o vmlinux
          objcopy --only-keep-debug vmlinux; nm vmlinux | sed -n 's/ T tax//p'",
    );
    let (table, distance) = (Table::of(&folder.read("vmlinux")).unwrap(), hex(&tax) - 0xffff_ffff_8100_0000);
    for address in [Kernel(KernelStart::Text, distance), Kernel(KernelStart::Stext, distance - 408)] {
        assert_eq!(show(&table.frames(address)), "tax@4 tax.c:4");
    }
    let program = Table::of(&Folder::with_program("").read("shop")).unwrap();
    assert_eq!(program.index.address(Kernel(KernelStart::Text, 0x100)), None);
}

#[test]
fn split_dwarf_is_partial_without_its_package_and_refuses_that_of_another_build() {
    for version in [4, 5] {
        let folder = Folder::with_sources();
        let start = folder.run(&format!(
            "printf '#[inline(always)] fn inner(n: u64) -> u64 {{ n.wrapping_mul(n) >> 3 }}\n\
                     #[unsafe(no_mangle)] pub fn outer(n: u64) -> u64 {{ inner(n) }}' > a.rs
             sed s/inner/other/g a.rs > b.rs
             for n in a b; do rustc -O -g -Cdwarf-version={version} -Csplit-debuginfo=packed --crate-type cdylib $n.rs; done
             nm liba.so | sed -n 's/ T outer//p'"
        ));
        let (file, package) = (folder.read("liba.so"), folder.read("liba.so.dwp"));
        let with = |package: &[u8]| [&file, package, &trailer(file.len() as u64)].concat();
        let alone = inspect(&file).unwrap();
        assert_eq!(alone.quality, Some(Quality::PartialDwarf));
        assert_eq!(alone.missing.map(|link| link.companion), Companion::of_file(&package));
        assert!(inspect(&package).unwrap_err().message.contains("the .dwp package, which has no names alone"));

        let table = Table::of(&with(&package)).unwrap();
        assert_eq!(table.converted.quality, Quality::Dwarf);
        let shown: Vec<String> = (0..8).map(|at| show(&table.frames(Virtual(hex(&start) + at)))).collect();
        assert!(shown.iter().any(|frames| frames.ends_with("a::inner@1 a.rs:1 < outer@2 a.rs:2")), "{shown:?}");
        let other = Table::of(&with(&folder.read("libb.so.dwp"))).unwrap_err();
        assert!(other.message.contains("belongs to another build"), "{other}");
        assert!(Table::of(&with(&package[..package.len() / 2])).unwrap_err().message.contains("truncated"));
        assert!(Table::of(&with(&file)).unwrap_err().message.contains("not the one that the DWARF refers to"));
    }
}

#[test]
fn damaged_mini_debug_info_is_named() {
    let folder = Folder::with_program("");
    folder.run("strip shop; objcopy --add-section .gnu_debugdata=tax.c shop");
    let fault = Table::of(&folder.read("shop")).unwrap_err();
    assert!(fault.message.contains(r#"".gnu_debugdata" cannot be inflated"#), "{fault}");
}
