//! The frames that `llvm-symbolizer` finds.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use super::programs::{Binary, Language, tool};

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Frame {
    pub(super) function: String,
    pub(super) file: PathBuf,
    pub(super) line: i64,
}

impl Frame {
    /// A file counts only with a line. Without DWARF, LLVM reports the name of the object file.
    pub(super) fn new(function: String, file: &str, line: i64) -> Frame {
        Frame { function, file: if line > 0 { file.into() } else { PathBuf::new() }, line }
    }
}

/// Returns the frames at each virtual address, the innermost first.
pub(super) fn frames(binary: &Binary, addresses: &[u64]) -> Vec<Vec<Frame>> {
    let mut llvm = Command::new("llvm-symbolizer");
    llvm.args(["--output-style=JSON", "--inlines", "--no-demangle", "--obj"]).arg(&binary.full);
    let output = tool(llvm.args(addresses.iter().map(|address| format!("{address:#x}"))));
    let frame = |symbol: &Value| {
        let [function, file] = ["FunctionName", "FileName"].map(|key| symbol[key].as_str().unwrap());
        // LLVM extends `_init` or `_fini`, which have no size, over the stubs for calls of libraries.
        let is_named = !matches!(function, "" | "_init" | "_fini");
        is_named.then(|| Frame::new(function.into(), file.trim_start_matches("./"), symbol["Line"].as_i64().unwrap()))
    };
    let chain =
        |found: &Value| -> Vec<Frame> { found["Symbol"].as_array().unwrap().iter().filter_map(frame).collect() };
    let mut chains: Vec<_> = serde_json::from_str::<Vec<Value>>(&output).unwrap().iter().map(chain).collect();
    assert_eq!(chains.len(), addresses.len());
    if let Language::Go = binary.language {
        add_lines_of_go(binary, addresses, &mut chains);
    }
    demangle(binary.language, chains.iter_mut().flatten().map(|frame| &mut frame.function).collect());
    chains
}

/// Go's DWARF lacks some wrappers, such as those of method values. `go tool addr2line` knows no inlined calls.
fn add_lines_of_go(binary: &Binary, addresses: &[u64], chains: &mut [Vec<Frame>]) {
    let lacking = addresses.iter().zip(chains).filter(|(_, chain)| matches!(chain[..], [Frame { line: 0, .. }]));
    let (addresses, chains): (Vec<String>, Vec<_>) = lacking.map(|(at, chain)| (format!("{at:#x}"), chain)).unzip();
    let output = filter(&["go".as_ref(), "tool".as_ref(), "addr2line".as_ref(), binary.full.as_ref()], &addresses);
    for (chain, place) in chains.into_iter().zip(output.lines().skip(1).step_by(2)) {
        if let Some((file, Ok(line @ 1..))) = place.rsplit_once(':').map(|(file, line)| (file, line.parse())) {
            (chain[0].file, chain[0].line) = (file.into(), line);
        }
    }
}

/// Runs a command with these lines as its input.
fn filter(command: &[&OsStr], lines: &[impl AsRef<str>]) -> String {
    let input = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&input, lines.iter().flat_map(|line| [line.as_ref(), "\n"]).collect::<String>()).unwrap();
    tool(Command::new("sh").args(["-c", r#""$@" <"$0""#]).arg(input.path()).args(command))
}

/// Demanglers differ in the parameters that they print inside a C++ name, such as those of the owner of a lambda.
pub(super) fn without_parameters(name: &str) -> String {
    let mut depth = 0;
    let is_outside = |c: &char| {
        depth += i32::from(*c == '(') - i32::from(*c == ')');
        depth == 0 && *c != ')'
    };
    name.replace(") const::", ")::").chars().filter(is_outside).collect()
}

/// Gives names the form that the manual describes: without parameters, hashes, shapes and suffixes of the compiler.
fn demangle(language: Language, names: Vec<&mut String>) {
    match language {
        Language::Cpp => {
            let symbols: Vec<&str> = names.iter().filter_map(|name| name.split('.').next()).collect();
            let output = filter(&["c++filt", "--no-params"].map(OsStr::new), &symbols);
            names.into_iter().zip(output.lines()).for_each(|(name, demangled)| *name = without_parameters(demangled));
        }
        Language::Go => {
            let shapes = regex::Regex::new(r"\[go\.shape\..*\]|\.abi0$").unwrap();
            names.into_iter().for_each(|name| *name = shapes.replace_all(name, "").into_owned());
        }
        Language::Rust => names.into_iter().for_each(|name| *name = format!("{:#}", rustc_demangle::demangle(name))),
    }
}
