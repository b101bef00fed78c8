//! Selects the folder with the built UI. If it is empty, the server has a page that explains how to build the UI.
//!
//! In a clone, the folder is `services/ui/dist`, which `cargo xtask ui` writes, and this script runs no program. With
//! `cargo install --git` no such step can come first, so this script builds the UI if Node.js is installed.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::SystemTime;
use std::{env, fs, io};

/// Cargo creates this file at the top of its own git checkouts.
const CARGO_CHECKOUT_MARKER: &str = "../../../.cargo-ok";
const ROOT: &str = "../../..";
const SOURCES: &str = "services/ui";
/// The UI takes its snippets from a guide.
const GUIDES: &str = "docs/using";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let out = PathBuf::from(env::var("OUT_DIR")?);
    let dist = if Path::new(CARGO_CHECKOUT_MARKER).exists() {
        let copy = out.join("ui");
        if let Err(error) = build_in(&copy) {
            println!("cargo::warning=building without the web UI, which needs Node.js 20.19 or later: {error}");
        }
        copy.join(SOURCES).join("dist")
    } else {
        let dist = Path::new(ROOT).join(SOURCES).join("dist");
        // A missing folder would count as changed at each build, and one with the current time at the next build.
        if !dist.exists() {
            fs::create_dir_all(&dist)?;
            fs::File::open(&dist)?.set_modified(SystemTime::UNIX_EPOCH)?;
        }
        println!("cargo::rerun-if-changed={}", dist.display());
        dist
    };
    println!("cargo::rerun-if-env-changed=FLAMESTORE_REQUIRE_UI");
    if env::var_os("FLAMESTORE_REQUIRE_UI").is_some() && !dist.join("index.html").exists() {
        return Err("the web UI is not built: install Node.js and, in a clone, run `cargo xtask ui`".into());
    }
    let code =
        format!("#[derive(rust_embed::RustEmbed)]\n#[folder = {dist:?}]\n#[allow_missing = true]\nstruct Dist;\n");
    Ok(fs::write(out.join("dist.rs"), code)?)
}

/// Builds the UI in a copy of its sources, because Cargo shares its checkouts between builds.
fn build_in(copy: &Path) -> io::Result<()> {
    for folder in [SOURCES, GUIDES] {
        copy_folder(&Path::new(ROOT).join(folder), &copy.join(folder))?;
    }
    for args in [&["ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund"][..], &["run", "build"]] {
        // Cargo interprets the standard output of a build script.
        match Command::new("npm").args(args).current_dir(copy.join(SOURCES)).stdout(io::stderr()).status() {
            Ok(status) if status.success() => {}
            Ok(status) => return Err(io::Error::other(format!("npm {}: {status}", args.join(" ")))),
            Err(error) => return Err(io::Error::other(format!("npm: {error}"))),
        }
    }
    Ok(())
}

fn copy_folder(from: &Path, to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &to.join(entry.file_name()))?;
        } else {
            fs::copy(entry.path(), to.join(entry.file_name()))?;
        }
    }
    Ok(())
}
