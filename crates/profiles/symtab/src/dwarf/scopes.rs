//! The functions of a unit and the calls that were inlined into them.

use std::ops::Range;

use gimli::{Abbreviation, AttributeValue, EntriesRaw};

use super::lines::Lines;
use super::names::Functions;
use super::unit::{EntryId, Unit};
use super::{Error, Value, line_number};
use crate::collector::Collector;
use crate::elf::layout::Code;
use crate::pages::Data;
use crate::span::MAX_DEPTH;
use crate::store::{Position, Scope, ScopeId};

/// A function or an inlined call whose children are being read.
struct Parent {
    /// Its level in the tree of entries.
    level: isize,
    /// `None` if it has no code in the program.
    scope: Option<ScopeId>,
}

#[derive(Default)]
struct Attributes<'a> {
    low_pc: Option<Value<'a>>,
    high_pc: Option<Value<'a>>,
    ranges: Option<Value<'a>>,
    origin: Option<EntryId>,
    call_file: Option<u64>,
    call_line: u32,
}

pub(super) fn read<'a>(
    unit: &Unit<'a>,
    number: u32,
    code: &Code,
    lines: &mut Lines<'_, 'a>,
    functions: &mut Functions<'_, 'a>,
    collector: &mut Collector<'_>,
) -> Result<(), Error> {
    let mut entries = unit.parsed.entries_raw(None)?;
    let mut parents: Vec<Parent> = Vec::new();
    while !entries.is_empty() {
        let (offset, level) = (unit.global(entries.next_offset()), entries.next_depth());
        let Some(abbreviation) = entries.read_abbreviation()? else { continue };
        // Attributes without bytes are not read, but take time.
        unit.budget.spend(abbreviation.attributes().len() as u64)?;
        while parents.pop_if(|parent| parent.level >= level).is_some() {}
        let caller = match (abbreviation.tag(), parents.last().and_then(|parent| parent.scope)) {
            (gimli::DW_TAG_subprogram, _) if parents.len() < MAX_DEPTH => None,
            (gimli::DW_TAG_inlined_subroutine, Some(caller)) if parents.len() < MAX_DEPTH => Some(caller),
            _ => {
                entries.skip_attributes(abbreviation.attributes())?;
                continue;
            }
        };
        let attributes = Attributes::read(unit, &mut entries, abbreviation)?;
        let mut has_code = false;
        if caller.is_none() {
            attributes.visit_ranges(unit, code, |_| {
                has_code = true;
                Ok(())
            })?;
        }
        // An inlined call without addresses can have children with addresses.
        let scope = if has_code || caller.is_some() {
            let store = &mut collector.store;
            let function = functions.get(attributes.origin.filter(|_| caller.is_some()).unwrap_or(offset), store)?;
            let file = attributes.call_file.map(|file| lines.file(file, store)).transpose()?.unwrap_or_default();
            let call = Position { file, line: attributes.call_line };
            let scope = store.scope(&Scope { caller, name: function.name, start_line: function.start_line, call })?;
            attributes.visit_ranges(unit, code, |addresses| Ok(collector.add_scope(number, addresses, scope)?))?;
            Some(scope)
        } else {
            None
        };
        parents.push(Parent { level, scope });
    }
    Ok(())
}

impl<'a> Attributes<'a> {
    fn read(
        unit: &Unit<'a>,
        entries: &mut EntriesRaw<'_, Data<'a>>,
        abbreviation: &Abbreviation,
    ) -> gimli::Result<Self> {
        let mut found = Attributes::default();
        for &specification in abbreviation.attributes() {
            let attribute = entries.read_attribute(specification)?;
            match attribute.name() {
                gimli::DW_AT_low_pc => found.low_pc = Some(attribute.value()),
                gimli::DW_AT_high_pc => found.high_pc = Some(attribute.value()),
                gimli::DW_AT_ranges => found.ranges = Some(attribute.value()),
                gimli::DW_AT_abstract_origin => found.origin = unit.reference(attribute.value()),
                // File 0 means none before DWARF 5.
                gimli::DW_AT_call_file => {
                    found.call_file = attribute.udata_value().filter(|&file| file > 0 || unit.parsed.version() >= 5);
                }
                gimli::DW_AT_call_line => found.call_line = line_number(attribute.udata_value()),
                _ => {}
            }
        }
        Ok(found)
    }

    /// Visits the addresses of the entry that are in the code.
    fn visit_ranges(
        &self,
        unit: &Unit<'a>,
        code: &Code,
        mut visit: impl FnMut(Range<u64>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let (dwarf, unit) = (&unit.dwarf, &unit.parsed);
        let mut visit = |range| code.clip(range).map_or(Ok(()), &mut visit);
        if let Some(ranges) = self.ranges {
            let Some(mut ranges) = dwarf.attr_ranges(unit, ranges)? else { return Ok(()) };
            while let Some(range) = ranges.next()? {
                visit(range.begin..range.end)?;
            }
        } else if let (Some(low_pc), Some(high_pc)) = (self.low_pc, self.high_pc)
            && let Some(start) = dwarf.attr_address(unit, low_pc)?
        {
            let end = match high_pc {
                AttributeValue::Udata(size) => start.checked_add(size),
                address => dwarf.attr_address(unit, address)?,
            };
            visit(start..end.unwrap_or(start))?;
        }
        Ok(())
    }
}
