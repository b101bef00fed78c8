//! Shared libraries that replace functions of the C library in a server.

use std::fs;
use std::path::Path;
use std::process::Command;

/// Compiles C source in a folder, and returns the value for `LD_PRELOAD`.
pub fn library(dir: &Path, source: &str) -> String {
    let (file, library) = (dir.join("preload.c"), dir.join("preload.so"));
    fs::write(&file, source).expect("a file");
    let built = Command::new("cc").args(["-shared", "-fPIC", "-o"]).arg(&library).arg(&file).arg("-ldl").output();
    assert!(built.as_ref().is_ok_and(|b| b.status.success()), "the C compiler failed: {built:?}");
    library.display().to_string()
}
