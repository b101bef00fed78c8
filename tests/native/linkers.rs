//! One program from each linker, in each form of debug information and from each kind of profiler.

use std::fs;
use std::path::Path;
use std::process::Command;

use flamestore_tests::Server;

use super::have;
use super::programs::{Binary, Language, sources, tool};
use super::recording::Recording;
use super::trial::{Detail, Trial};

const FORMS: [(&str, Detail); 13] = [
    ("whole", Detail::Frames),
    ("objcopy", Detail::Frames),
    ("eu-strip", Detail::Frames),
    ("alloy", Detail::Frames),
    ("patchelf", Detail::Frames),
    ("dwz", Detail::Frames),
    ("dwz-5", Detail::Frames),
    ("dwp", Detail::Frames),
    ("dwz-alone", Detail::Function),
    ("dwp-alone", Detail::Function),
    ("symbols", Detail::Function),
    ("mini", Detail::Function),
    ("exports", Detail::Function),
];

fn check(linker: &str) {
    let tools = [&format!("ld.{linker}"), "dwz", "dwp", "eu-strip", "patchelf", "xz"];
    if !have(&tools.map(|tool| (tool, "--version"))) {
        return;
    }
    let (dir, server) = (tempfile::tempdir().unwrap(), Server::start(&[]));
    for position in ["-pie", "-no-pie"] {
        for (form, detail) in FORMS {
            let name = format!("{linker}{position}-{form}");
            let mut script = Command::new(sources().join("forms.sh"));
            tool(script.current_dir(&dir).args([&name, form, position, &format!("-fuse-ld={linker}")]));
            let [stripped, uploaded, full] = ["", ".upload", ".full"].map(|end| dir.path().join(name.clone() + end));
            if form == "alloy" {
                remove_segments(&uploaded);
            }
            let binaries = [Binary { language: Language::Cpp, stripped, uploaded, full }];
            let trial = Trial::new(&binaries, Recording::of_functions(&binaries[0], "(scan|step)_|main$"));
            trial.push(&server.client());
            trial.upload(&server.client());
            let absent = trial.check_no_wrong_names(&server.client(), detail);
            println!("{name}: {} of {} addresses have no name", absent.len(), trial.addresses());
            // Only the static functions are not exported.
            let may_be_absent = |function: &str| form == "exports" && function.starts_with("scan_");
            assert!(absent.iter().all(|function| may_be_absent(function)), "{name}: {:?}", absent.first());
        }
    }
}

/// Does what Alloy does to a 64-bit file when it removes the code.
fn remove_segments(path: &Path) {
    let mut file = fs::read(path).unwrap();
    // The fields e_phnum, e_shoff, sh_type and sh_size.
    file[56..58].fill(0);
    let sections = u64::from_le_bytes(file[40..48].try_into().unwrap()) as usize;
    file[sections..].chunks_mut(64).filter(|header| header[4] == 8).for_each(|header| header[32..40].fill(0));
    fs::write(path, file).unwrap();
}

#[test]
#[ignore = "needs LLVM, dwz, elfutils and patchelf"]
fn gnu_ld_gives_no_wrong_name() {
    check("bfd");
}

#[test]
#[ignore = "long: repeats the test of GNU ld; needs LLVM, dwz, elfutils and patchelf"]
fn gold_gives_no_wrong_name() {
    check("gold");
}

#[test]
#[ignore = "long: repeats the test of GNU ld; needs lld, LLVM, dwz, elfutils and patchelf"]
fn lld_gives_no_wrong_name() {
    check("lld");
}

#[test]
#[ignore = "long: repeats the test of GNU ld; needs mold, LLVM, dwz, elfutils and patchelf"]
fn mold_gives_no_wrong_name() {
    check("mold");
}
