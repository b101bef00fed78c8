//! The build id of a file and its best source of names.

use std::fmt;
use std::rc::Rc;

use flamestore_model::{BuildId, Fault};
use object::elf::{SHT_DYNSYM, SHT_SYMTAB};
use serde::{Deserialize, Serialize};

use crate::budget::Budget;
use crate::companion::{Files, Link, Upload};
use crate::elf::inflate::MINI_DEBUG_INFO;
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
    /// Functions and lines of DWARF whose companion is missing, without most inlined calls.
    PartialDwarf,
    /// Go's functions with lines and inlined calls.
    GoTable,
    /// Functions, lines and inlined calls.
    Dwarf,
}

impl Quality {
    pub const ALL: [Quality; 5] =
        [Quality::DynamicSymbols, Quality::Symbols, Quality::PartialDwarf, Quality::GoTable, Quality::Dwarf];

    pub const fn as_str(self) -> &'static str {
        match self {
            Quality::DynamicSymbols => "dynamic-symbols",
            Quality::Symbols => "symbols",
            Quality::PartialDwarf => "partial-dwarf",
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
    /// The companion that would complete the DWARF.
    pub missing: Option<Link>,
    pub size_bytes: u64,
}

/// Reads the headers of an ELF file, and its symbols up to the first function.
pub fn inspect(file: &dyn ReadAt) -> Result<FileInfo, Fault> {
    let upload = Upload::split(file)?;
    let Files { elf, link, companion } = upload.open(CACHE_BYTES, &Rc::new(Budget::new(file.len(), &|| false)))?;
    let missing = link.filter(|_| companion.is_none() && dwarf::is_present(&elf));
    let quality = if dwarf::is_present(&elf) && missing.is_none() {
        Some(Quality::Dwarf)
    } else if go::is_present(&elf) {
        Some(Quality::GoTable)
    } else if missing.is_some() {
        Some(Quality::PartialDwarf)
    } else if elf.debug_section(MINI_DEBUG_INFO).is_some() || symbols::has_function(&elf, SHT_SYMTAB)? {
        Some(Quality::Symbols)
    } else {
        symbols::has_function(&elf, SHT_DYNSYM)?.then_some(Quality::DynamicSymbols)
    };
    let build_id = elf.build_id();
    elf.budget().check()?;
    Ok(FileInfo { build_id, quality, missing, size_bytes: file.len() })
}
