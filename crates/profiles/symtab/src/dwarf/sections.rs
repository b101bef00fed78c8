//! The DWARF sections of a file, of which the compressed ones are inflated into a scratch file.

use std::ops::Range;

use flamestore_model::Fault;
use gimli::{DwarfPackage, SectionId};

use super::{Dwarf, Error};
use crate::elf::Elf;
use crate::elf::inflate::{inflate, is_compressed};
use crate::pages::Data;
use crate::scratch::Scratch;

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

pub(super) struct Sections<'e, 'a> {
    elf: &'e Elf<'a>,
    /// The name of a section, and its place in the scratch file.
    inflated: Vec<(&'e str, Range<u64>)>,
}

impl<'e, 'a> Sections<'e, 'a> {
    pub(super) fn inflate(elf: &'e Elf<'a>, scratch: &mut Scratch<'_>) -> Result<Self, Fault> {
        // gimli checks the index of a package against all of its sections.
        let of_package = elf.sections.iter().filter(|s| s.name.ends_with(".dwo") || s.name.ends_with("u_index"));
        let sections = SECTIONS.iter().filter_map(|id| elf.debug_section(id.name())).chain(of_package);
        let inflated = sections
            .filter(|section| is_compressed(section))
            .map(|section| Ok((section.name.as_str(), inflate(elf, section, scratch)?)));
        Ok(Sections { elf, inflated: inflated.collect::<Result<_, Fault>>()? })
    }

    pub(super) fn dwarf(&self, scratch: Data<'e>) -> Result<Dwarf<'e>, Fault> {
        Dwarf::load(|id| self.data(id.name(), scratch))
    }

    pub(super) fn package(&self, scratch: Data<'e>) -> Result<DwarfPackage<Data<'e>>, Error> {
        DwarfPackage::load(|id| Ok(self.data(id.dwo_name().unwrap_or(id.name()), scratch)?), scratch.none())
    }

    fn data(&self, name: &str, scratch: Data<'e>) -> Result<Data<'e>, Fault> {
        let Some(section) = self.elf.debug_section(name) else { return Ok(scratch.none()) };
        match self.inflated.iter().find(|(name, _)| *name == section.name) {
            Some((_, range)) => scratch.slice(range.clone()),
            None => Ok(self.elf.data(section)),
        }
    }
}
