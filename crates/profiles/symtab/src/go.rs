//! Names from Go's table of functions and lines (pclntab). Stripped programs keep it, because the runtime needs it.
//!
//! | Go | change |
//! |---|---|
//! | 1.18 | the oldest format that is read: functions and their data have offsets instead of addresses |
//! | 1.20 | functions and inlined calls have a start line; the module data has two more words |
//! | 1.26 | the header loses the start of the code; the module data gets its own section |

mod function;
mod module;
mod table;
#[cfg(test)]
mod tests;

use flamestore_model::Fault;

use crate::elf::Elf;
use crate::go::function::Functions;
use crate::go::module::Module;
use crate::go::table::Table;
use crate::span::SpanSink;

/// Whether the file seems to have a table. Reads only the section headers.
pub(crate) fn is_present(elf: &Elf<'_>) -> bool {
    table::section(elf).is_some()
}

/// Adds the spans of all Go functions.
pub(crate) fn read(elf: &Elf<'_>, sink: &mut dyn SpanSink) -> Result<(), Fault> {
    let table = Table::find(elf)?;
    let module = Module::find(elf, &table)?;
    let has_dwarf = elf.debug_section(".debug_info").is_some();
    let mut functions = Functions::new(&table, &module, has_dwarf);
    (0..table.function_count).try_for_each(|index| functions.add(index, sink))
}

fn damaged(problem: &str) -> Fault {
    Fault::invalid(format!("the Go function table is damaged: {problem}"))
}
