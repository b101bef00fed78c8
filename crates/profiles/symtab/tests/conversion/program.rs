//! Builds, runs and converts the sample program.

use std::fs;
use std::path::Path;
use std::process::Command;

use flamestore_model::{CodeAddress, Fault, SourceFrame};
use flamestore_symtab::{Chunk, ConvertOptions, Converted, MIN_MEMORY_BYTES, TableIndex, convert};
use tempfile::TempDir;

pub(crate) struct Folder(TempDir);

/// A call of `mark`, as the running program reported it.
pub(crate) struct Mark {
    pub(crate) name: String,
    pub(crate) line: u32,
    pub(crate) address: u64,
    pub(crate) offset: u64,
}

impl Folder {
    pub(crate) fn with_sources() -> Self {
        let folder = tempfile::tempdir().unwrap();
        for name in ["shop.c", "tax.c", "mark.c"] {
            fs::copy(
                Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/conversion").join(name),
                folder.path().join(name),
            )
            .unwrap();
        }
        Folder(folder)
    }

    /// Builds the program `shop`.
    pub(crate) fn with_program(flags: &str) -> Self {
        let folder = Self::with_sources();
        folder.run(&format!("cc -O2 -g -Wl,--build-id shop.c tax.c mark.c -o shop {flags}"));
        folder
    }

    pub(crate) fn run(&self, script: &str) -> String {
        let output = Command::new("sh").args(["-ec", script]).current_dir(self.0.path()).output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap()
    }

    pub(crate) fn read(&self, name: &str) -> Vec<u8> {
        fs::read(self.0.path().join(name)).unwrap()
    }

    pub(crate) fn marks(&self) -> Vec<Mark> {
        let parse = |line: &str| {
            let [name, line, address, offset] = line.split(',').collect::<Vec<_>>()[..] else { panic!("{line}") };
            let (address, offset) = (address.parse().unwrap(), offset.parse().unwrap());
            Mark { name: name.to_owned(), line: line.parse().unwrap(), address, offset }
        };
        self.run("./shop").lines().map(parse).collect()
    }
}

/// The flags for the lld that comes with Rust.
pub(crate) const LLD: &str = "-fuse-ld=lld -B$(rustc --print target-libdir)/../bin/gcc-ld";

#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) bytes: Vec<u8>,
    pub(crate) converted: Converted,
    pub(crate) index: TableIndex,
}

impl Table {
    pub(crate) fn of(file: &[u8]) -> Result<Self, Fault> {
        let options = ConvertOptions {
            max_memory_bytes: MIN_MEMORY_BYTES,
            scratch: &tempfile::tempfile,
            is_cancelled: &|| false,
        };
        let mut bytes = Vec::new();
        let converted = convert(&file, &options, &mut bytes)?;
        assert_eq!(converted.table_bytes, bytes.len() as u64);
        let index = TableIndex::decode(&bytes[converted.index.start as usize..]).unwrap();
        Ok(Table { bytes, converted, index })
    }

    pub(crate) fn frames(&self, address: CodeAddress) -> Vec<SourceFrame> {
        frames(&self.bytes, &self.index, address)
    }
}

pub(crate) fn frames(table: &[u8], index: &TableIndex, address: CodeAddress) -> Vec<SourceFrame> {
    let Some(address) = index.address(address) else { return Vec::new() };
    let Some(chunk) = index.chunk_of(address) else { return Vec::new() };
    Chunk::decode(&table[chunk.start as usize..chunk.end as usize]).unwrap().frames(address)
}

/// Shows each frame as `function@start line file:line`, without the folder of the file.
pub(crate) fn show(frames: &[SourceFrame]) -> String {
    let show = |frame: &SourceFrame| {
        let file = frame.file.rsplit('/').next().unwrap();
        format!("{}@{} {file}:{}", frame.function, frame.start_line, frame.line)
    };
    frames.iter().map(show).collect::<Vec<_>>().join(" < ")
}
