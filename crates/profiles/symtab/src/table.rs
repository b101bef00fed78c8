//! The stored table: chunks, then their index. `docs/internals/symbol-table-format.md` describes the format.

mod chunk;
mod index;
mod part;
mod writer;

pub use chunk::Chunk;
pub use index::TableIndex;
pub(crate) use writer::{Names, TableWriter};
