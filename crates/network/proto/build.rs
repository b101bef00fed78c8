//! Compiles `proto/` with protox, so that no protoc is needed.

use std::error::Error;
use std::path::{Path, PathBuf};

use prost::Message;
use prost_types::FileDescriptorSet;

fn main() -> Result<(), Box<dyn Error>> {
    let root = PathBuf::from(std::env::var("CARGO_MANIFEST_DIR")?).join("../../../proto");
    println!("cargo::rerun-if-changed={}", root.display());
    let mut files = Vec::new();
    find(&root, &mut files)?;
    files.sort();

    // Comments are left out of the descriptors: they would only make the binary larger.
    let mut descriptors = protox::compile(&files, [&root])?;
    let out = PathBuf::from(std::env::var("OUT_DIR")?);
    for file in &mut descriptors.file {
        file.source_code_info = None;
    }
    // Clients are told nothing of calls between the processes of a cluster.
    let (internal, public): (Vec<_>, Vec<_>) =
        descriptors.file.iter().cloned().partition(|file| file.package().starts_with("flamestore.internal"));
    let internal = FileDescriptorSet { file: internal };
    std::fs::write(out.join("descriptors.bin"), FileDescriptorSet { file: public }.encode_to_vec())?;
    std::fs::write(out.join("internal-descriptors.bin"), internal.encode_to_vec())?;

    let mut methods = String::new();
    for file in &internal.file {
        for service in &file.service {
            methods.extend(
                service.method.iter().map(|m| format!("/{}.{}/{}\n", file.package(), service.name(), m.name())),
            );
        }
    }
    std::fs::write(out.join("internal-methods.txt"), methods)?;

    tonic_prost_build::configure()
        .bytes(".")
        .codec_path("crate::codec::Codec")
        .emit_rerun_if_changed(false)
        .include_file("packages.rs")
        .compile_fds(descriptors)?;
    Ok(())
}

fn find(folder: &Path, files: &mut Vec<PathBuf>) -> Result<(), Box<dyn Error>> {
    for entry in std::fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            find(&path, files)?;
        } else if path.extension().is_some_and(|e| e == "proto") {
            files.push(path);
        }
    }
    Ok(())
}
