//! The conversion of an ELF file to a table.

use std::fs::File;
use std::io::{self, Write};
use std::ops::Range;
use std::rc::Rc;

use flamestore_model::Fault;
use gimli::RunTimeEndian;
use object::elf::{SHT_DYNSYM, SHT_SYMTAB};

use crate::budget::Budget;
use crate::collector::{Collector, SpanCollector};
use crate::elf::{Elf, layout};
use crate::inspect::{FileInfo, Quality};
use crate::pages::{Pages, ReadAt};
use crate::store::Store;
use crate::table::TableWriter;
use crate::{dwarf, go, sweep, symbols};

/// A conversion uses this much memory even if its options allow less.
pub const MIN_MEMORY_BYTES: usize = 24 << 20;
/// More memory does not make a conversion faster.
const MAX_MEMORY_BYTES: usize = 64 << 20;

pub struct ConvertOptions<'a> {
    pub max_memory_bytes: usize,
    /// Creates an empty file for reading and writing, which disappears when it is closed. A conversion needs up to three.
    pub scratch: &'a dyn Fn() -> io::Result<File>,
    /// Called every few milliseconds.
    pub is_cancelled: &'a dyn Fn() -> bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Converted {
    /// Lower than that of `inspect` if a source is unusable.
    pub quality: Quality,
    /// The bytes of the table that `TableIndex::decode` needs.
    pub index: Range<u64>,
    pub table_bytes: u64,
    /// The number of address ranges with names.
    pub spans: u64,
}

/// The memory to reserve for the conversion of a file.
pub fn memory_for(info: &FileInfo) -> usize {
    MIN_MEMORY_BYTES + (info.size_bytes / 4).min((MAX_MEMORY_BYTES - MIN_MEMORY_BYTES) as u64) as usize
}

/// Writes the table of an ELF file. After a fault, the written bytes are useless.
pub fn convert(file: &dyn ReadAt, options: &ConvertOptions<'_>, table: &mut dyn Write) -> Result<Converted, Fault> {
    // The sorter takes four shares, each of two page caches two, and each of three other caches one. The rest is for the parsers.
    let share = options.max_memory_bytes.clamp(MIN_MEMORY_BYTES, MAX_MEMORY_BYTES) / 16;
    let budget = Rc::new(Budget::new(file.len(), options.is_cancelled));

    let elf = Elf::with_budget(file, 2 * share, budget.clone())?;
    let mut collector = Collector::new(options.scratch, 4 * share, share, &budget)?;
    let quality = read_sources(&elf, options, share, &mut collector)?;
    let mappings = layout::mappings(&elf);
    drop(elf);

    let (records, store) = collector.finish()?;
    let pages = Pages::new(&store, RunTimeEndian::Little, 4 * share, budget.clone());
    let mut writer = TableWriter::new(Store::new(pages.all()), table, &budget);
    sweep::run(records, &mut writer)?;
    let (index, spans) = writer.finish(&mappings)?;
    if spans == 0 {
        return Err(nameless());
    }
    Ok(Converted { quality, table_bytes: index.end, index, spans })
}

/// Returns the best source that has names. A damaged source is a fault only if there is none.
fn read_sources(
    elf: &Elf<'_>,
    options: &ConvertOptions<'_>,
    share: usize,
    collector: &mut Collector<'_>,
) -> Result<Quality, Fault> {
    let (mut best, mut damage) = (None, None);
    // DWARF is first, so that its sections are inflated while the sorter is empty.
    for source in Quality::ALL.into_iter().rev() {
        let before = collector.records();
        let outcome = match source {
            Quality::Dwarf if dwarf::is_present(elf) => dwarf::read(elf, options.scratch, share, collector),
            Quality::GoTable if go::is_present(elf) => go::read(elf, &mut SpanCollector::new(collector)),
            Quality::Symbols => symbols::read(elf, SHT_SYMTAB, collector),
            Quality::DynamicSymbols => symbols::read(elf, SHT_DYNSYM, collector),
            Quality::Dwarf | Quality::GoTable => Ok(()),
        };
        elf.budget().check()?;
        best = best.or((collector.records() > before).then_some(source));
        damage = damage.or(outcome.err());
    }
    best.ok_or_else(|| damage.unwrap_or_else(nameless))
}

fn nameless() -> Fault {
    Fault::invalid("the ELF file has no names of functions: use the program before it is stripped, or its debug file")
}
