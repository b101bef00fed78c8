//! Functions, inlined calls and lines from DWARF 2 to 5.

mod lines;
mod names;
mod scopes;
mod sections;
mod unit;

use flamestore_model::Fault;
use gimli::{DwarfPackage, SectionId};

use crate::collector::{Collector, GO_UNIT};
use crate::companion::{Companion, Files};
use crate::elf::Elf;
use crate::elf::layout::Code;
use crate::inspect::Quality;
use crate::pages::{Data, Pages};
use crate::scratch::{NewFile, Scratch};
use lines::Lines;
use names::Functions;
use sections::Sections;
use unit::{Unit, Units};

type Dwarf<'a> = gimli::Dwarf<Data<'a>>;
type Value<'a> = gimli::AttributeValue<Data<'a>>;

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

/// Reads all units that are intact, and returns the first damage. It lowers `quality` if a companion or a part of it is
/// missing, and uses up to four times `share_bytes` for caches.
pub(crate) fn read(
    files: &Files<'_>,
    new_file: NewFile<'_>,
    share_bytes: usize,
    collector: &mut Collector<'_>,
    quality: &mut Quality,
) -> Result<(), Fault> {
    let (elf, budget) = (&files.elf, files.elf.budget());
    let mut scratch = Scratch::new(new_file, budget)?;
    let sections = Sections::inflate(elf, &mut scratch)?;
    let companion = files.companion.as_ref().map(|companion| Sections::inflate(companion, &mut scratch)).transpose()?;
    let scratch = scratch.finish()?;
    let pages = Pages::new(&scratch, elf.byte_order(), 2 * share_bytes, budget.clone());

    let cache_bytes = if companion.is_some() { share_bytes / 2 } else { share_bytes };
    let (mut dwarf, mut package, mut shared) = (sections.dwarf(pages.all())?, None, None);
    match (files.link.as_ref().map(|link| &link.companion), &companion) {
        (None, _) => {}
        (Some(_), None) => *quality = Quality::PartialDwarf,
        (Some(Companion::Package), Some(sections)) => {
            package = Some(sections.package(pages.all()).map_err(|error| budget.fail(error.into()))?);
        }
        (Some(Companion::Shared(_)), Some(sections)) => {
            dwarf.set_sup(sections.dwarf(pages.all())?);
            let (units, damage) = Units::find(sections.dwarf(pages.all())?, budget, cache_bytes)?;
            damage.map_or(Ok(()), |error| Err(budget.fail(error.into())))?;
            shared = Some(units.into_shared());
        }
    }
    let (units, mut damage) = Units::find(dwarf, budget, cache_bytes)?;
    let functions = Functions::new(&units, shared.as_ref(), cache_bytes);
    let mut reader =
        UnitReader { functions, package, code: Code::of(elf), collector, cache_bytes, skeletons: 0, split_units: 0 };
    for &offset in units.offsets() {
        let outcome = units.get(offset).map_err(Error::from).and_then(|unit| reader.read(&unit));
        budget.check()?;
        damage = damage.or(outcome.err());
    }
    if reader.split_units < reader.skeletons {
        *quality = Quality::PartialDwarf;
        if reader.split_units == 0 && reader.package.is_some() {
            return Err(budget.fail(Fault::invalid("the .dwp package is damaged, or belongs to another build")));
        }
    }
    damage.map_or(Ok(()), |error| Err(error.into()))
}

struct UnitReader<'r, 'a, 'c> {
    functions: Functions<'r, 'a>,
    package: Option<DwarfPackage<Data<'a>>>,
    code: Code,
    collector: &'r mut Collector<'c>,
    cache_bytes: usize,
    /// The units whose functions are in a package, and how many of these it had.
    skeletons: usize,
    split_units: usize,
}

impl<'a> UnitReader<'_, 'a, '_> {
    fn read(&mut self, unit: &Unit<'a>) -> Result<(), Error> {
        // Units of types, and the shared units that dwz and GCC's LTO write, only repeat the line table of another unit.
        if !unit.has_code {
            return Ok(());
        }
        // Line tables are in the order of linking, and the linker keeps the first of equal functions. Units may share a table.
        let offset = unit.line_table.and_then(|offset| u32::try_from(offset.0).ok());
        let number = offset.map_or(u32::MAX, |offset| offset.saturating_add(GO_UNIT + 1));
        let (mut lines, damage) = match Lines::open(unit) {
            Ok(lines) => (lines, Ok(())),
            Err(error) => (Lines::none(unit), Err(error)),
        };
        let rows = lines.read(number, &self.code, self.collector);
        let scopes = match self.split_unit(unit)? {
            None => scopes::read(unit, number, &self.code, &mut lines, &mut self.functions, self.collector),
            Some(split) => {
                let mut functions = Functions::new(&split, None, self.cache_bytes);
                scopes::read(&*split.get(0)?, number, &self.code, &mut lines, &mut functions, self.collector)
            }
        };
        scopes.and(rows).and(damage)
    }

    /// Finds the functions of a skeleton in the package.
    fn split_unit(&mut self, skeleton: &Unit<'a>) -> Result<Option<Units<'a>>, Error> {
        let Some(id) = skeleton.parsed.dwo_id else { return Ok(None) };
        self.skeletons += 1;
        let Some(package) = &self.package else { return Ok(None) };
        let Some(dwarf) = package.find_cu(id, &skeleton.dwarf)? else { return Ok(None) };
        let units = Units::of_skeleton(dwarf, skeleton)?;
        self.split_units += 1;
        Ok(Some(units))
    }
}

/// Line numbers that do not fit are unknown.
fn line_number(value: Option<u64>) -> u32 {
    value.and_then(|line| u32::try_from(line).ok()).unwrap_or(0)
}
