//! The symbol tables of an ELF file, and its relocations.

use std::ops::ControlFlow;

use flamestore_model::Fault;
use object::read::elf::Sym;
use object::{Endianness, elf};

use super::{Elf, Section, damaged, read_pod};
use crate::pages::Data;

const RELOCATION_BYTES: u64 = size_of::<elf::Rela64<Endianness>>() as u64;
const SYMBOL_BYTES: u64 = size_of::<elf::Sym64<Endianness>>() as u64;

/// An entry of `.symtab` or `.dynsym`.
pub(crate) struct Symbol<'a> {
    pub(crate) address: u64,
    pub(crate) size: u64,
    pub(crate) kind: elf::SymbolType,
    names: Data<'a>,
    name_offset: u32,
}

impl Symbol<'_> {
    pub(crate) fn name(&self) -> Result<String, Fault> {
        self.names.text_at(self.name_offset.into())
    }
}

impl Elf<'_> {
    pub(crate) fn symbol_table(&self, kind: elf::SectionType) -> Option<&Section> {
        self.sections.iter().find(|section| section.kind == kind && section.has_data())
    }

    /// Returns the address of a symbol in `.symtab`.
    pub(crate) fn symbol(&self, name: &str) -> Result<Option<u64>, Fault> {
        self.visit_symbols(elf::SHT_SYMTAB, |symbol| {
            Ok(if symbol.name()? == name { ControlFlow::Break(symbol.address) } else { ControlFlow::Continue(()) })
        })
    }

    /// Visits the defined symbols of `.symtab` or `.dynsym`.
    pub(crate) fn visit_symbols<T>(
        &self,
        kind: elf::SectionType,
        visit: impl FnMut(Symbol<'_>) -> Result<ControlFlow<T>, Fault>,
    ) -> Result<Option<T>, Fault> {
        match self.symbol_table(kind) {
            None => Ok(None),
            Some(table) if self.is_64 => self.visit_table::<elf::Sym64<Endianness>, T>(table, visit),
            Some(table) => self.visit_table::<elf::Sym32<Endianness>, T>(table, visit),
        }
    }

    fn visit_table<S: Sym<Endian = Endianness>, T>(
        &self,
        table: &Section,
        mut visit: impl FnMut(Symbol<'_>) -> Result<ControlFlow<T>, Fault>,
    ) -> Result<Option<T>, Fault> {
        let (endian, names, entries, entry_bytes) =
            (self.endian(), self.names_of(table)?, self.data(table), size_of::<S>());
        for index in 0..entries.size() / entry_bytes as u64 {
            let entry: S = read_pod(entries, index * entry_bytes as u64)?;
            if entry.st_shndx(endian) == elf::SHN_UNDEF {
                continue;
            }
            let (address, size) = (entry.st_value(endian).into(), entry.st_size(endian).into());
            let symbol = Symbol { address, size, kind: entry.st_type(), names, name_offset: entry.st_name(endian) };
            if let ControlFlow::Break(found) = visit(symbol)? {
                return Ok(Some(found));
            }
        }
        Ok(None)
    }

    fn names_of(&self, table: &Section) -> Result<Data<'_>, Fault> {
        let names = self.sections.get(table.link as usize).filter(|names| names.has_data());
        Ok(self.data(names.ok_or_else(|| damaged(&format!("its section {:?} has no names", table.name)))?))
    }

    /// Visits the address and the number of the symbol of each relocation that the loader of a 64-bit file applies.
    pub(crate) fn visit_relocations(&self, mut visit: impl FnMut(u64, u64) -> Result<(), Fault>) -> Result<(), Fault> {
        for section in self.sections.iter().filter(|s| self.is_64 && s.kind == elf::SHT_RELA && s.is_loaded()) {
            let entries = self.data(section);
            for at in (0..entries.size() / RELOCATION_BYTES).map(|index| index * RELOCATION_BYTES) {
                visit(entries.u64_at(at)?, entries.u64_at(at + 8)? >> 32)?;
            }
        }
        Ok(())
    }

    /// Returns the name of a symbol in the `.dynsym` of a 64-bit file, or nothing.
    pub(crate) fn dynamic_symbol_name(&self, number: u64) -> Result<String, Fault> {
        let Some(table) = self.symbol_table(elf::SHT_DYNSYM) else { return Ok(String::new()) };
        self.names_of(table)?.text_at(self.data(table).u32_at(number * SYMBOL_BYTES)?.into())
    }
}
