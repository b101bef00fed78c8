//! The build id of a file and its best source of names.

use std::fmt;

use flamestore_model::{BuildId, Fault};
use object::elf::{SHT_DYNSYM, SHT_SYMTAB};
use serde::{Deserialize, Serialize};

use crate::elf::Elf;
use crate::pages::ReadAt;
use crate::{dwarf, go, symbols};

const CACHE_BYTES: usize = 256 << 10;

/// The best source of names in a file. A greater one is better.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Quality {
    /// Exported functions only.
    DynamicSymbols,
    /// All functions, without lines.
    Symbols,
    /// Go's functions with lines and inlined calls.
    GoTable,
    /// Functions, lines and inlined calls.
    Dwarf,
}

impl Quality {
    pub const ALL: [Quality; 4] = [Quality::DynamicSymbols, Quality::Symbols, Quality::GoTable, Quality::Dwarf];

    pub const fn as_str(self) -> &'static str {
        match self {
            Quality::DynamicSymbols => "dynamic-symbols",
            Quality::Symbols => "symbols",
            Quality::GoTable => "go-table",
            Quality::Dwarf => "dwarf",
        }
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|quality| quality.as_str() == text)
    }
}

impl fmt::Display for Quality {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileInfo {
    pub build_id: Option<BuildId>,
    /// `None` if the file has no names of functions.
    pub quality: Option<Quality>,
    pub size_bytes: u64,
}

/// Reads the headers of an ELF file, and its symbols up to the first function.
pub fn inspect(file: &dyn ReadAt) -> Result<FileInfo, Fault> {
    let elf = Elf::open(file, CACHE_BYTES)?;
    let quality = if dwarf::is_present(&elf) {
        Some(Quality::Dwarf)
    } else if go::is_present(&elf) {
        Some(Quality::GoTable)
    } else if symbols::has_function(&elf, SHT_SYMTAB)? {
        Some(Quality::Symbols)
    } else {
        symbols::has_function(&elf, SHT_DYNSYM)?.then_some(Quality::DynamicSymbols)
    };
    let build_id = elf.build_id();
    elf.budget().check()?;
    Ok(FileInfo { build_id, quality, size_bytes: file.len() })
}
