//! Names from `.symtab`, MiniDebugInfo and `.dynsym`.

use std::ops::{ControlFlow, Range};

use flamestore_model::Fault;
use object::elf;

use crate::collector::Collector;
use crate::elf::Elf;
use crate::elf::inflate::{MINI_DEBUG_INFO, inflate};
use crate::elf::layout::Code;
use crate::elf::symbols::Symbol;
use crate::scratch::{NewFile, Scratch};
use crate::sort::Layer;

pub(crate) fn has_function(elf: &Elf<'_>, table: elf::SectionType) -> Result<bool, Fault> {
    let code = Code::of(elf);
    let found = elf.visit_symbols(table, |symbol| {
        Ok(function(elf, &code, table, &symbol)?.map_or(ControlFlow::Continue(()), |_| ControlFlow::Break(())))
    })?;
    Ok(found.is_some())
}

pub(crate) fn read(elf: &Elf<'_>, table: elf::SectionType, collector: &mut Collector<'_>) -> Result<(), Fault> {
    let code = Code::of(elf);
    let layer = if table == elf::SHT_SYMTAB { Layer::Symbol } else { Layer::DynamicSymbol };
    elf.visit_symbols::<()>(table, |symbol| {
        if let Some((addresses, name)) = function(elf, &code, table, &symbol)? {
            let name = collector.store.symbol(&name)?;
            collector.add_symbol(if symbol.size == 0 { Layer::Label } else { layer }, addresses, name)?;
        }
        Ok(ControlFlow::Continue(()))
    })?;
    Ok(())
}

/// Reads `.symtab`, or that of the embedded file which replaces it.
pub(crate) fn read_all(
    elf: &Elf<'_>,
    new_file: NewFile<'_>,
    cache_bytes: usize,
    collector: &mut Collector<'_>,
) -> Result<(), Fault> {
    let embedded = elf.debug_section(MINI_DEBUG_INFO).filter(|_| elf.symbol_table(elf::SHT_SYMTAB).is_none());
    let Some(embedded) = embedded else { return read(elf, elf::SHT_SYMTAB, collector) };
    let mut scratch = Scratch::new(new_file, elf.budget())?;
    inflate(elf, embedded, &mut scratch)?;
    read(&Elf::open(&scratch.finish()?, cache_bytes, elf.budget().clone())?, elf::SHT_SYMTAB, collector)
}

/// Returns the addresses and the name of a symbol that names code. One without a size reaches to the next symbol, unless
/// the table has only exported ones: other functions can follow it then, so only its first byte is certain.
fn function(
    elf: &Elf<'_>,
    code: &Code,
    table: elf::SectionType,
    symbol: &Symbol<'_>,
) -> Result<Option<(Range<u64>, String)>, Fault> {
    if ![elf::STT_FUNC, elf::STT_GNU_IFUNC, elf::STT_NOTYPE].contains(&symbol.kind) {
        return Ok(None);
    }
    // On 32-bit ARM, the lowest bit selects the instruction set.
    let start = if elf.machine == elf::EM_ARM.0 { symbol.address & !1 } else { symbol.address };
    let is_open = symbol.size == 0 && table == elf::SHT_SYMTAB;
    let end = if is_open { u64::MAX } else { start.saturating_add(symbol.size.max(1)) };
    let Some(addresses) = code.clip(start..end) else { return Ok(None) };
    let name = symbol.name()?;
    // Assemblers and annobin mark kinds of instructions and local jump targets with such names.
    let is_marker = symbol.kind == elf::STT_NOTYPE && name.starts_with(['$', '.']);
    Ok((!name.is_empty() && !is_marker).then_some((addresses, name)))
}
