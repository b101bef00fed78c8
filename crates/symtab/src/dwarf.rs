//! Functions, inlined calls and lines from DWARF 2 to 5.

mod lines;
mod names;
mod scopes;
mod unit;

use std::ops::Range;

use flamestore_model::Fault;
use gimli::{DebugInfoOffset, SectionId};

use crate::collector::{Collector, GO_UNIT};
use crate::elf::Elf;
use crate::elf::inflate::{inflate, is_compressed};
use crate::elf::layout::Code;
use crate::pages::{Data, Pages};
use crate::scratch::{NewFile, Scratch};
use lines::Lines;
use names::Functions;
use unit::Units;

type Dwarf<'a> = gimli::Dwarf<Data<'a>>;
type Value<'a> = gimli::AttributeValue<Data<'a>>;

/// The sections that are read. The others describe variables and types, or are indexes.
const SECTIONS: [SectionId; 9] = [
    SectionId::DebugAbbrev,
    SectionId::DebugAddr,
    SectionId::DebugInfo,
    SectionId::DebugLine,
    SectionId::DebugLineStr,
    SectionId::DebugRanges,
    SectionId::DebugRngLists,
    SectionId::DebugStr,
    SectionId::DebugStrOffsets,
];

/// Ends the reading of a unit. The budget knows whether it also ends the conversion.
enum Error {
    Dwarf(gimli::Error),
    Other(Fault),
}

impl From<gimli::Error> for Error {
    fn from(error: gimli::Error) -> Self {
        Error::Dwarf(error)
    }
}

impl From<Fault> for Error {
    fn from(fault: Fault) -> Self {
        Error::Other(fault)
    }
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        match error {
            Error::Dwarf(error) => Fault::invalid(format!("the DWARF of the file is damaged: {error}")),
            Error::Other(fault) => fault,
        }
    }
}

pub(crate) fn is_present(elf: &Elf<'_>) -> bool {
    elf.debug_section(SectionId::DebugInfo.name()).is_some()
}

/// Reads all units that are intact, and returns the first damage. It uses up to four times `share_bytes` for caches.
pub(crate) fn read(
    elf: &Elf<'_>,
    new_file: NewFile<'_>,
    share_bytes: usize,
    collector: &mut Collector<'_>,
) -> Result<(), Fault> {
    let budget = elf.budget();
    let mut scratch = Scratch::new(new_file, budget)?;
    let mut inflated: Vec<(SectionId, Range<u64>)> = Vec::new();
    for id in SECTIONS {
        if let Some(section) = elf.debug_section(id.name()).filter(|section| is_compressed(section)) {
            inflated.push((id, inflate(elf, section, &mut scratch)?));
        }
    }
    let scratch = scratch.finish()?;
    let pages = Pages::new(&scratch, elf.byte_order(), 2 * share_bytes, budget.clone());
    let dwarf = Dwarf::load(|id| match inflated.iter().find(|(other, _)| *other == id) {
        Some((_, range)) => pages.all().slice(range.clone()),
        None => Ok(elf.debug_section(id.name()).map_or(pages.all().none(), |section| elf.data(section))),
    })?;

    let (units, mut damage) = Units::find(&dwarf, budget, share_bytes)?;
    let mut reader = UnitReader { functions: Functions::new(&units, share_bytes), code: Code::of(elf), collector };
    for &offset in units.offsets() {
        let outcome = reader.read(&units, DebugInfoOffset(offset));
        budget.check()?;
        damage = damage.or(outcome.err());
    }
    damage.map_or(Ok(()), |error| Err(error.into()))
}

struct UnitReader<'r, 'a, 'c> {
    functions: Functions<'a>,
    code: Code,
    collector: &'r mut Collector<'c>,
}

impl<'a> UnitReader<'_, 'a, '_> {
    fn read(&mut self, units: &'a Units<'a>, offset: DebugInfoOffset<u64>) -> Result<(), Error> {
        let unit = units.get(offset)?;
        // Units of types, and the shared units that dwz and GCC's LTO write, only repeat the line table of another unit.
        if !unit.has_code {
            return Ok(());
        }
        // Line tables are in the order of linking, and the linker keeps the first of equal functions. Units may share a table.
        let offset = unit.line_table.and_then(|offset| u32::try_from(offset.0).ok());
        let number = offset.map_or(u32::MAX, |offset| offset.saturating_add(GO_UNIT + 1));
        let (mut lines, damage) = match Lines::open(&unit) {
            Ok(lines) => (lines, Ok(())),
            Err(error) => (Lines::none(&unit), Err(error)),
        };
        let rows = lines.read(number, &self.code, self.collector);
        scopes::read(&unit, number, &self.code, &mut lines, &mut self.functions, self.collector).and(rows).and(damage)
    }
}

/// Line numbers that do not fit are unknown.
fn line_number(value: Option<u64>) -> u32 {
    value.and_then(|line| u32::try_from(line).ok()).unwrap_or(0)
}
