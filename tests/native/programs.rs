//! Builds the programs that are sampled.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use flamestore_tests::programs::binary;
use flamestore_tests::run::run;

use crate::compat::built;

const LIMIT: Duration = Duration::from_secs(900);

#[derive(Clone, Copy)]
pub(super) enum Language {
    Cpp,
    Go,
    Rust,
}

/// An executable or a shared library.
pub(super) struct Binary {
    pub(super) language: Language,
    /// The file that runs.
    pub(super) stripped: PathBuf,
    /// The file that the server gets.
    pub(super) uploaded: PathBuf,
    /// The file that `llvm-symbolizer` reads.
    pub(super) full: PathBuf,
}

/// Runs a tool that must not download debug information. Returns its output.
pub(super) fn tool(command: &mut Command) -> String {
    run(command.env("DEBUGINFOD_URLS", ""), LIMIT)
}

pub(super) fn sources() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("native/programs")
}

/// Builds a target of the Makefile, once for all tests. Returns the folder of the results.
pub(super) fn make(target: &str) -> PathBuf {
    let dir = built("native");
    let lock = File::create(dir.join(format!("{target}.lock"))).unwrap();
    lock.lock().unwrap();
    tool(Command::new("make").current_dir(&dir).args(["-j2", target, "-f"]).arg(sources().join("Makefile")));
    dir
}

/// Returns `shop-pie` or `shop-fixed` with a separate debug file, and its library with the complete file.
pub(super) fn cpp(program: &str) -> [Binary; 2] {
    let dir = make("shop-files");
    [(program, "debug"), ("libsearch.so", "full")].map(|(name, uploaded)| Binary {
        language: Language::Cpp,
        stripped: dir.join(name),
        uploaded: dir.join(format!("{name}.{uploaded}")),
        full: dir.join(format!("{name}.full")),
    })
}

/// Links the Go program twice, which gives the same code. The server gets the stripped file.
pub(super) fn go(dir: &Path, build_mode: &str, link_mode: &str) -> Binary {
    let name = format!("go-{build_mode}-{link_mode}");
    let build_id: String = name.bytes().cycle().take(20).map(|byte| format!("{byte:02x}")).collect();
    let [stripped, full] = [("", "-s -w"), (".full", "-compressdwarf=false")].map(|(suffix, flags)| {
        let file = dir.join(format!("{name}{suffix}"));
        let mut go = Command::new("go");
        go.current_dir(sources().join("go")).args(["build", "-buildvcs=false", "-buildmode", build_mode, "-ldflags"]);
        tool(go.arg(format!("{flags} -linkmode={link_mode} -B=0x{build_id}")).arg("-o").arg(&file));
        file
    });
    Binary { language: Language::Go, uploaded: stripped.clone(), stripped, full }
}

/// Splits the server into a stripped program and a debug file.
pub(super) fn server(dir: &Path) -> Binary {
    let full = binary();
    let stripped = dir.join("flamestore");
    let uploaded = dir.join("flamestore.debug");
    tool(Command::new("strip").arg(&full).arg("-o").arg(&stripped));
    tool(Command::new("objcopy").arg("--only-keep-debug").arg(&full).arg(&uploaded));
    Binary { language: Language::Rust, stripped, uploaded, full }
}
