//! The units of `.debug_info`, and a cache of those that were parsed.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::sync::Arc;

use flamestore_model::{Fault, Kind};
use foldhash::HashMap;
use gimli::{AttributeValue, DebugInfoOffset, DebugLineOffset, UnitOffset};

use super::{Dwarf, Error, Value};
use crate::budget::Budget;
use crate::pages::Data;

const MAX_UNITS: usize = 1 << 18;
/// Abbreviations take about one read for each byte. Real units have a few thousand.
const MAX_ABBREVIATION_READS: u64 = 1 << 17;
/// The memory of parsed abbreviations for each read, and of a unit without them.
const BYTES_PER_READ: usize = 16;
const UNIT_BYTES: usize = 512;

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct EntryId {
    /// Whether it is in the shared file of dwz.
    pub(super) is_shared: bool,
    /// In `.debug_info`.
    pub(super) offset: u64,
}

pub(super) struct Unit<'a> {
    pub(super) dwarf: Rc<Dwarf<'a>>,
    pub(super) budget: &'a Budget<'a>,
    /// Without its line table, which is large and not needed for references from other units.
    pub(super) parsed: gimli::Unit<Data<'a>>,
    pub(super) line_table: Option<DebugLineOffset<u64>>,
    pub(super) has_code: bool,
    is_shared: bool,
}

impl<'a> Unit<'a> {
    /// Returns `None` for a string in a missing companion.
    pub(super) fn text(&self, value: Value<'a>) -> Option<String> {
        self.dwarf.attr_string(&self.parsed, value).and_then(|text| text.text()).ok()
    }

    pub(super) fn global(&self, offset: UnitOffset<u64>) -> EntryId {
        EntryId { is_shared: self.is_shared, offset: self.parsed.header.offset().0.saturating_add(offset.0) }
    }

    pub(super) fn reference(&self, value: Value<'a>) -> Option<EntryId> {
        match value {
            AttributeValue::UnitRef(offset) => Some(self.global(offset)),
            AttributeValue::DebugInfoRef(offset) => Some(EntryId { is_shared: self.is_shared, offset: offset.0 }),
            AttributeValue::DebugInfoRefSup(offset) => Some(EntryId { is_shared: true, offset: offset.0 }),
            _ => None,
        }
    }
}

pub(super) struct Units<'a> {
    dwarf: Rc<Dwarf<'a>>,
    budget: &'a Budget<'a>,
    is_shared: bool,
    offsets: Vec<u64>,
    cache: RefCell<HashMap<u64, Rc<Unit<'a>>>>,
    cached_bytes: Cell<usize>,
    max_cached_bytes: usize,
}

impl<'a> Units<'a> {
    /// Finds the units before the first damaged header, and also returns that damage.
    pub(super) fn find(
        dwarf: Dwarf<'a>,
        budget: &'a Budget<'a>,
        cache_bytes: usize,
    ) -> Result<(Self, Option<Error>), Fault> {
        let (mut headers, mut offsets) = (dwarf.units(), Vec::new());
        let damage = loop {
            match headers.next() {
                Ok(Some(_)) if offsets.len() == MAX_UNITS => {
                    let message = format!("the DWARF of the file has more than {MAX_UNITS} units");
                    return Err(budget.fail(Fault::new(Kind::TooLarge, message)));
                }
                Ok(Some(header)) => offsets.push(header.offset().0),
                Ok(None) => break None,
                Err(error) => break Some(error.into()),
            }
        };
        Ok((Self::new(dwarf, budget, offsets, cache_bytes), damage))
    }

    fn new(dwarf: Dwarf<'a>, budget: &'a Budget<'a>, offsets: Vec<u64>, max_cached_bytes: usize) -> Self {
        let (cache, cached_bytes) = Default::default();
        Units { dwarf: Rc::new(dwarf), budget, is_shared: false, offsets, cache, cached_bytes, max_cached_bytes }
    }

    pub(super) fn into_shared(self) -> Self {
        Units { is_shared: true, ..self }
    }

    /// The one unit that a package has for a skeleton. It takes its addresses from there.
    pub(super) fn of_skeleton(dwarf: Dwarf<'a>, skeleton: &Unit<'a>) -> gimli::Result<Self> {
        let units = Self::new(dwarf, skeleton.budget, vec![0], 0);
        let mut unit = units.budget.with_max_reads(MAX_ABBREVIATION_READS, || units.parse(0)).0?;
        unit.parsed.copy_relocated_attributes(&skeleton.parsed);
        units.cache.borrow_mut().insert(0, Rc::new(unit));
        Ok(units)
    }

    pub(super) fn offsets(&self) -> &[u64] {
        &self.offsets
    }

    /// Returns the unit that contains an offset.
    pub(super) fn get(&self, offset: u64) -> gimli::Result<Rc<Unit<'a>>> {
        let before = &self.offsets[..self.offsets.partition_point(|&start| start <= offset)];
        let &start = before.last().ok_or(gimli::Error::NoEntryAtGivenOffset(offset))?;
        let mut cache = self.cache.borrow_mut();
        if let Some(unit) = cache.get(&start) {
            return Ok(unit.clone());
        }
        let (unit, reads) = self.budget.with_max_reads(MAX_ABBREVIATION_READS, || self.parse(start));
        let unit = Rc::new(unit?);
        if self.cached_bytes.get() > self.max_cached_bytes {
            cache.clear();
            self.cached_bytes.set(0);
        }
        self.cached_bytes.set(self.cached_bytes.get() + UNIT_BYTES + reads as usize * BYTES_PER_READ);
        cache.insert(start, unit.clone());
        Ok(unit)
    }

    /// Like `gimli::Unit::new`, which always parses the header of the line table.
    fn parse(&self, offset: u64) -> gimli::Result<Unit<'a>> {
        let dwarf = &self.dwarf;
        let header = dwarf.unit_header(DebugInfoOffset(offset))?;
        let abbreviations = Arc::new(header.abbreviations(&dwarf.debug_abbrev)?);
        let root = header.entry(&abbreviations, header.root_offset())?;
        let (encoding, file_type) = (header.encoding(), dwarf.file_type);
        let dwo_id = if let gimli::UnitType::Skeleton(id) = header.type_() { Some(id) } else { None };
        let mut unit = gimli::Unit {
            header,
            abbreviations,
            name: None,
            comp_dir: None,
            low_pc: 0,
            str_offsets_base: gimli::DebugStrOffsetsBase::default_for_encoding_and_file(encoding, file_type),
            addr_base: gimli::DebugAddrBase(0),
            loclists_base: gimli::DebugLocListsBase(0),
            rnglists_base: gimli::DebugRngListsBase::default_for_encoding_and_file(encoding, file_type),
            line_program: None,
            dwo_id,
        };
        let mut line_table = None;
        for attribute in root.attrs() {
            match attribute.value() {
                AttributeValue::DebugLineRef(offset) => line_table = Some(offset),
                AttributeValue::DebugStrOffsetsBase(base) => unit.str_offsets_base = base,
                AttributeValue::DebugAddrBase(base) => unit.addr_base = base,
                AttributeValue::DebugRngListsBase(base) => unit.rnglists_base = base,
                AttributeValue::DwoId(id) => unit.dwo_id = Some(id),
                _ => {}
            }
        }
        let text = |name| root.attr_value(name).and_then(|value| dwarf.attr_string(&unit, value).ok());
        (unit.name, unit.comp_dir) = (text(gimli::DW_AT_name), text(gimli::DW_AT_comp_dir));
        if let Some(low_pc) = root.attr_value(gimli::DW_AT_low_pc) {
            unit.low_pc = dwarf.attr_address(&unit, low_pc)?.unwrap_or(0);
        }
        let has_code = root.has_attr(gimli::DW_AT_high_pc) || root.has_attr(gimli::DW_AT_ranges);
        Ok(Unit {
            dwarf: dwarf.clone(),
            budget: self.budget,
            parsed: unit,
            line_table,
            has_code,
            is_shared: self.is_shared,
        })
    }
}
