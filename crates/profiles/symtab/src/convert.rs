//! The conversion of an ELF file to a table.

use std::fs::File;
use std::io::{self, Write};
use std::ops::Range;
use std::rc::Rc;

use flamestore_model::Fault;
use gimli::RunTimeEndian;
use object::elf::SHT_DYNSYM;

use crate::budget::Budget;
use crate::collector::{Collector, SpanCollector};
use crate::companion::{Files, Upload};
use crate::elf::layout;
use crate::inspect::{FileInfo, Quality};
use crate::pages::{Pages, ReadAt};
use crate::store::Store;
use crate::table::TableWriter;
use crate::{dwarf, go, stubs, sweep, symbols};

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
    convert_up_to(Quality::Dwarf, file, options, table)
}

/// Like [`convert`], without the sources that are better than `max_quality`, which take the most time.
pub fn convert_up_to(
    max_quality: Quality,
    file: &dyn ReadAt,
    options: &ConvertOptions<'_>,
    table: &mut dyn Write,
) -> Result<Converted, Fault> {
    // The sorter takes four shares, each of two page caches two, and each of three other caches one. The rest is for the parsers.
    let share = options.max_memory_bytes.clamp(MIN_MEMORY_BYTES, MAX_MEMORY_BYTES) / 16;
    let budget = Rc::new(Budget::new(file.len(), options.is_cancelled));

    let upload = Upload::split(file)?;
    let files = upload.open(2 * share, &budget)?;
    let mut collector = Collector::new(options.scratch, 4 * share, share, &budget)?;
    let quality = read_sources(&files, max_quality, options, share, &mut collector)?;
    let mappings = layout::mappings(&files.elf);
    drop(files);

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
    files: &Files<'_>,
    max_quality: Quality,
    options: &ConvertOptions<'_>,
    share: usize,
    collector: &mut Collector<'_>,
) -> Result<Quality, Fault> {
    let (elf, mut best, mut damage) = (&files.elf, None, None);
    // DWARF is first, so that its sections are inflated while the sorter is empty.
    for source in [Quality::Dwarf, Quality::GoTable, Quality::Symbols, Quality::DynamicSymbols] {
        let (before, mut quality) = (collector.records(), source);
        let outcome = match source {
            _ if source > max_quality => Ok(()),
            Quality::Dwarf if dwarf::is_present(elf) => {
                dwarf::read(files, options.scratch, share, collector, &mut quality)
            }
            Quality::GoTable if go::is_present(elf) => go::read(elf, &mut SpanCollector::new(collector)),
            Quality::Symbols => symbols::read_all(elf, options.scratch, share, collector),
            Quality::DynamicSymbols => symbols::read(elf, SHT_DYNSYM, collector),
            _ => Ok(()),
        };
        elf.budget().check()?;
        best = best.max((collector.records() > before).then_some(quality));
        damage = damage.or(outcome.err());
    }
    let best = best.ok_or_else(|| damage.unwrap_or_else(nameless))?;
    // Stubs alone do not make a file useful, nor do damaged ones make it useless.
    stubs::read(elf, collector).or_else(|_| elf.budget().check())?;
    Ok(best)
}

fn nameless() -> Fault {
    Fault::invalid("the ELF file has no names of functions: use the program before it is stripped, or its debug file")
}
