//! Finds the table in a file, and splits it into its parts.

use flamestore_model::Fault;

use super::damaged;
use crate::elf::{Elf, Section};
use crate::pages::Data;

const MAGIC_1_2: u32 = 0xffff_fffb;
const MAGIC_1_16: u32 = 0xffff_fffa;
pub(super) const MAGIC_1_18: u32 = 0xffff_fff0;
pub(super) const MAGIC_1_20: u32 = 0xffff_fff1;

/// Up to Go 1.25, an external linker merges the table of a position-independent program into this section.
const SHARED_SECTION: &str = ".data.rel.ro";

/// The positions of fields that differ between formats. They are in bytes, unless the name says otherwise.
pub(super) struct Format {
    /// The fixed part of a function record. Its last byte is the number of funcdata entries.
    pub(super) function_bytes: u64,
    pub(super) function_start_line: Option<u64>,
    pub(super) call_bytes: u64,
    pub(super) call_name: u64,
    pub(super) call_site: u64,
    pub(super) call_start_line: Option<u64>,
    /// The word of the module data with the address of `go:func.*`.
    pub(super) funcdata_word: u64,
    pub(super) funcdata_symbol: &'static str,
}

const FORMAT_1_18: Format = Format {
    function_bytes: 40,
    function_start_line: None,
    call_bytes: 20,
    call_name: 12,
    call_site: 16,
    call_start_line: None,
    funcdata_word: 38,
    funcdata_symbol: "go.func.*",
};

const FORMAT_1_20: Format = Format {
    function_bytes: 44,
    function_start_line: Some(36),
    call_bytes: 16,
    call_name: 4,
    call_site: 8,
    call_start_line: Some(12),
    funcdata_word: 40,
    funcdata_symbol: "go:func.*",
};

pub(super) struct Table<'a> {
    pub(super) format: &'static Format,
    /// The virtual addresses of the header and of the names. The module data starts with them.
    pub(super) addresses: [u64; 2],
    /// The unit of distances between instructions, in bytes.
    pub(super) quantum: u64,
    pub(super) function_count: u64,
    /// The address of the first function, or 0 if the header lacks it.
    pub(super) text: u64,
    pub(super) names: Data<'a>,
    /// For each file of each compilation unit, an offset in `files`.
    pub(super) units: Data<'a>,
    pub(super) files: Data<'a>,
    /// The encoded values of files, lines and inlined calls by instruction.
    pub(super) values: Data<'a>,
    /// For each function, the offsets of its code and of its record. Then the end of the code, and the records.
    pub(super) functions: Data<'a>,
}

/// Returns the section that contains the table.
pub(super) fn section<'a>(elf: &'a Elf<'_>) -> Option<&'a Section> {
    let own = elf.section(".gopclntab").or_else(|| elf.section(".data.rel.ro.gopclntab"));
    let shared = || elf.section(".go.buildinfo").and(elf.section(SHARED_SECTION));
    own.or_else(shared).filter(|section| section.has_data())
}

pub(super) fn word_bytes(elf: &Elf<'_>) -> u64 {
    if elf.is_64 { 8 } else { 4 }
}

pub(super) fn word_at(elf: &Elf<'_>, data: Data<'_>, offset: u64) -> Result<u64, Fault> {
    if elf.is_64 { data.u64_at(offset) } else { data.u32_at(offset).map(u64::from) }
}

impl<'a> Table<'a> {
    pub(super) fn find(elf: &'a Elf<'_>) -> Result<Self, Fault> {
        let missing = || Fault::invalid("the file has no function table of Go 1.18 or later");
        let section = section(elf).ok_or_else(missing)?;
        let data = elf.data(section);
        if section.name != SHARED_SECTION {
            return Self::parse(elf, data, section.address);
        }
        for offset in (0..data.size().saturating_sub(8)).step_by(word_bytes(elf) as usize) {
            if matches!(data.u32_at(offset)?, MAGIC_1_18 | MAGIC_1_20)
                && let Ok(table) = Self::parse(elf, data.tail(offset)?, section.address.wrapping_add(offset))
            {
                return Ok(table);
            }
        }
        Err(missing())
    }

    fn parse(elf: &Elf<'_>, data: Data<'a>, address: u64) -> Result<Self, Fault> {
        let format = match data.u32_at(0)? {
            MAGIC_1_18 => &FORMAT_1_18,
            MAGIC_1_20 => &FORMAT_1_20,
            MAGIC_1_2 | MAGIC_1_16 => {
                return Err(Fault::invalid("the program is older than Go 1.18: upload a file that is not stripped"));
            }
            magic => return Err(Fault::invalid(format!("the Go function table has the unknown format {magic:#x}"))),
        };
        let (quantum, size) = (u64::from(data.u8_at(6)?), word_bytes(elf));
        if data.u16_at(4)? != 0 || !matches!(quantum, 1 | 2 | 4) || u64::from(data.u8_at(7)?) != size {
            return Err(damaged("its header is invalid"));
        }
        let word = |index: u64| word_at(elf, data, 8 + index * size);
        let (function_count, starts) = (word(0)?, [word(3)?, word(4)?, word(5)?, word(6)?, word(7)?]);
        let [names, units, files, values, functions] = starts;
        let fits = functions <= data.size() && function_count < (data.size() - functions) / 8;
        if names < 8 + 8 * size || !starts.is_sorted() || !fits {
            return Err(damaged("its parts are outside the section"));
        }
        Ok(Table {
            format,
            addresses: [address, address.wrapping_add(names)],
            quantum,
            function_count,
            text: word(2)?,
            names: data.slice(names..units)?,
            units: data.slice(units..files)?,
            files: data.slice(files..values)?,
            values: data.slice(values..functions)?,
            functions: data.tail(functions)?,
        })
    }

    /// Returns the offset of a function in the code. The index after the last function gives the end of the code.
    pub(super) fn entry(&self, index: u64) -> Result<u64, Fault> {
        self.functions.u32_at(index * 8).map(u64::from)
    }
}
