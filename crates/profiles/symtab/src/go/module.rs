//! Finds the two addresses to which the offsets of the table refer.

use flamestore_model::Fault;

use super::damaged;
use super::table::{Table, word_at, word_bytes};
use crate::elf::Elf;
use crate::pages::Data;

/// Words of the runtime's `moduledata`.
const CODE_END_WORD: u64 = 21;
const TEXT_WORD: u64 = 22;
/// The size of an `Elf64_Rela`: address, type, value.
const RELOCATION_BYTES: u64 = 24;

pub(super) struct Module<'a> {
    /// The address of the first Go function.
    pub(super) text: u64,
    /// The bytes from `go:func.*`, which has the inline trees. A file without its data sections lacks them.
    pub(super) funcdata: Option<Data<'a>>,
}

impl<'a> Module<'a> {
    pub(super) fn find(elf: &'a Elf<'_>, table: &Table<'_>) -> Result<Self, Fault> {
        let code_bytes = table.entry(table.function_count)?;
        let (text, funcdata) = match module_data(elf, table)? {
            Some(address) => {
                let word = |index: u64| pointer(elf, address.wrapping_add(index * word_bytes(elf)));
                let text = word(TEXT_WORD)?;
                if word(CODE_END_WORD)? != text.wrapping_add(code_bytes) {
                    // An external linker moves parts of very large programs for 32-bit ARM and POWER.
                    return Err(damaged("the code does not end where the module data says"));
                }
                (text, Some(word(table.format.funcdata_word)?))
            }
            None => (text_without_module_data(elf, table)?, elf.symbol(table.format.funcdata_symbol)?),
        };
        if text.checked_add(code_bytes).is_none() {
            return Err(damaged("the code ends after the last address"));
        }
        Ok(Module { text, funcdata: funcdata.and_then(|address| elf.data_at(address)) })
    }
}

/// Returns the address of `moduledata`, which is the only object that starts with the addresses of the table.
fn module_data(elf: &Elf<'_>, table: &Table<'_>) -> Result<Option<u64>, Fault> {
    let Some(section) = elf.section(".go.module").or_else(|| elf.section(".noptrdata")) else { return Ok(None) };
    let (data, size, [header, names]) = (elf.data(section), word_bytes(elf), table.addresses);
    for offset in (0..data.size().saturating_sub(2 * size)).step_by(size as usize) {
        if word_at(elf, data, offset)? == header && word_at(elf, data, offset + size)? == names {
            return Ok(Some(section.address.wrapping_add(offset)));
        }
    }
    let is_inside = |address: u64| address.wrapping_sub(section.address) < data.size();
    Ok(find_relocation(elf, |address, value| value == header && is_inside(address))?.map(|(address, _)| address))
}

/// Reads a pointer. In a position-independent program, lld leaves it 0 and has its value only in a relocation.
fn pointer(elf: &Elf<'_>, address: u64) -> Result<u64, Fault> {
    let data = elf.data_at(address).ok_or_else(|| damaged("the module data is cut off"))?;
    match word_at(elf, data, 0)? {
        0 => Ok(find_relocation(elf, |at, _| at == address)?.map_or(0, |(_, value)| value)),
        value => Ok(value),
    }
}

/// Returns the address and the value of the first matching relocation. In 32-bit files, all values are in place.
fn find_relocation(elf: &Elf<'_>, matches: impl Fn(u64, u64) -> bool) -> Result<Option<(u64, u64)>, Fault> {
    let Some(section) = elf.section(".rela.dyn").filter(|_| elf.is_64) else { return Ok(None) };
    let data = elf.data(section);
    for offset in (0..data.size() / RELOCATION_BYTES).map(|index| index * RELOCATION_BYTES) {
        let (address, value) = (data.u64_at(offset)?, data.u64_at(offset + 16)?);
        if matches(address, value) {
            return Ok(Some((address, value)));
        }
    }
    Ok(None)
}

/// Agents can remove the data sections before an upload.
fn text_without_module_data(elf: &Elf<'_>, table: &Table<'_>) -> Result<u64, Fault> {
    if table.text != 0 {
        return Ok(table.text);
    }
    // An external linker adds `.init`, and puts C code at the start of `.text`.
    let own_section = elf.section(".text").filter(|_| elf.section(".init").is_none());
    elf.symbol("runtime.text")?
        .or(own_section.map(|section| section.address))
        .ok_or_else(|| Fault::invalid("the Go program lacks its data sections: upload the complete file"))
}
