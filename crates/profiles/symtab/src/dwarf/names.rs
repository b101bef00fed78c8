//! The name and the first line of a function, which can be spread over entries in several units.

use foldhash::HashMap;
use gimli::UnitOffset;

use super::unit::{EntryId, Units};
use super::{Error, line_number};
use crate::store::{StoreWriter, TextId};

/// A real chain has three entries: the code, its abstract origin, and the declaration.
const MAX_REFERENCES: usize = 16;
/// The memory of an entry in a hash table that has just grown.
const ENTRY_BYTES: usize = 96;

#[derive(Clone, Copy, Default)]
pub(super) struct Function {
    pub(super) name: TextId,
    pub(super) start_line: u32,
}

#[derive(Default)]
struct Found {
    linkage_name: Option<String>,
    name: Option<String>,
    line: Option<u64>,
}

pub(super) struct Functions<'u, 'a> {
    units: &'u Units<'a>,
    shared: Option<&'u Units<'a>>,
    /// A function is often inlined many times.
    recent: HashMap<EntryId, Function>,
    max_recent: usize,
}

impl<'u, 'a> Functions<'u, 'a> {
    pub(super) fn new(units: &'u Units<'a>, shared: Option<&'u Units<'a>>, cache_bytes: usize) -> Self {
        Functions { units, shared, recent: HashMap::default(), max_recent: cache_bytes / ENTRY_BYTES }
    }

    /// The name is empty if it is in a missing companion, or if a reference is broken.
    pub(super) fn get(&mut self, entry: EntryId, store: &mut StoreWriter<'_>) -> Result<Function, Error> {
        if let Some(&function) = self.recent.get(&entry) {
            return Ok(function);
        }
        let (mut found, mut next) = (Found::default(), entry);
        for _ in 0..MAX_REFERENCES {
            match self.visit(next, &mut found) {
                Ok(Some(referred)) if found.linkage_name.is_none() || found.line.is_none() => next = referred,
                _ => break,
            }
        }
        let name = store.symbol(&found.linkage_name.or(found.name).unwrap_or_default())?;
        let function = Function { name, start_line: line_number(found.line) };
        if self.recent.len() >= self.max_recent {
            self.recent.clear();
        }
        self.recent.insert(entry, function);
        Ok(function)
    }

    /// Adds the attributes of an entry that are still missing, and returns the entry that it refers to.
    fn visit(&self, entry: EntryId, found: &mut Found) -> Result<Option<EntryId>, Error> {
        let Some(units) = (if entry.is_shared { self.shared } else { Some(self.units) }) else { return Ok(None) };
        let unit = units.get(entry.offset)?;
        let mut entries = unit.parsed.entries_raw(Some(UnitOffset(entry.offset - unit.parsed.header.offset().0)))?;
        let Some(abbreviation) = entries.read_abbreviation()? else { return Ok(None) };
        unit.budget.spend(abbreviation.attributes().len() as u64)?;
        let mut referred = None;
        for &specification in abbreviation.attributes() {
            let attribute = entries.read_attribute(specification)?;
            match attribute.name() {
                gimli::DW_AT_linkage_name | gimli::DW_AT_MIPS_linkage_name if found.linkage_name.is_none() => {
                    found.linkage_name = unit.text(attribute.value());
                }
                gimli::DW_AT_name if found.name.is_none() && found.linkage_name.is_none() => {
                    found.name = unit.text(attribute.value());
                }
                gimli::DW_AT_decl_line => found.line = found.line.or(attribute.udata_value()),
                gimli::DW_AT_abstract_origin | gimli::DW_AT_specification => {
                    referred = unit.reference(attribute.value())
                }
                _ => {}
            }
        }
        Ok(referred)
    }
}
