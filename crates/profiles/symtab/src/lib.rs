//! Converts ELF files to lookup tables of functions and lines, and reads these tables.
//!
//! The memory of a conversion does not depend on the size of the file. Each source of names (`go`, `dwarf`, `symbols`, `stubs`)
//! reads the file through a page cache and gives address ranges to the `collector`, which keeps them in scratch files. The `sweep`
//! reads them in the order of their addresses and decides between those that overlap.
//! `docs/internals/symbol-table-format.md` describes the result.

mod budget;
mod collector;
mod companion;
mod convert;
mod demangle;
mod dwarf;
mod elf;
mod go;
mod inspect;
mod pages;
mod scratch;
mod sort;
mod span;
mod store;
mod stubs;
mod sweep;
mod symbols;
mod table;
#[cfg(test)]
mod testing;

pub use companion::{Companion, Link, trailer};
pub use convert::{ConvertOptions, Converted, MIN_MEMORY_BYTES, convert, convert_up_to, memory_for};
pub use demangle::{demangle, demangle_with_cost};
pub use elf::call_frames::{CallFrames, LoadedSection};
pub use inspect::{FileInfo, Quality, inspect};
pub use pages::ReadAt;
pub use table::{Chunk, TableIndex};
