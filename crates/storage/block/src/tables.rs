//! The Parquet writer and reader of blocks, for other formats. Such a format gets the same checksums, caches and range reads.
//!
//! It describes each file with a [`TableLayout`], writes it with a [`TableWriter`], and reads it through a [`TableFolder`].

pub use crate::layout::{ColumnLayout, Encode, bulk, column, sums};
pub use crate::read::columns::{Checked, Columns, Decoded};
pub use crate::read::folder::{DecodedKey, TableFolder};
pub use crate::read::pieces::joined;
pub use crate::read::symbols::{MAX_TEXT_BYTES, read_parents};
pub use crate::read::texts::{TextCursor, TextFilter};
pub use crate::refusal::corrupt;
pub use crate::upload::put_file;
pub use crate::write::table::{Encoded, OpenGroup, TableLayout, TableWriter};
