//! Describes the layout of a Parquet file, for diagnostics.

use flamestore_model::Fault;
use serde::Serialize;

use crate::layout::Table;
use crate::read::Block;
use crate::read::footer::{Footer, metadata};
use crate::refusal::corrupt;

/// The layout of a Parquet file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ParquetLayout {
    pub rows: u64,
    pub row_groups: Vec<RowGroup>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct RowGroup {
    pub rows: u64,
    pub columns: Vec<ColumnChunk>,
}

/// A column of a row group.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ColumnChunk {
    /// Dotted path in the schema.
    pub name: String,
    /// The Parquet name, as for the next two fields.
    pub physical_type: String,
    pub compression: String,
    pub encodings: Vec<String>,
    pub pages: usize,
    /// Number of values, including nulls.
    pub values: u64,
    pub bytes: u64,
    /// Encoded size before compression.
    pub uncompressed_bytes: u64,
}

impl Block {
    /// Returns the layout of a file of the block. Reads only its footer. Returns `None` if this program does not know
    /// the file.
    pub async fn inside(&self, file: &str) -> Result<Option<ParquetLayout>, Fault> {
        let Some(table) = Table::known().find(|t| t.file() == file) else { return Ok(None) };
        let (stored, key) = (self.meta.file(table)?, self.meta.key(file));
        let tail = stored.size.saturating_sub(stored.tail_bytes)..stored.size;
        let tail = self.fetch(key.clone(), stored, std::slice::from_ref(&tail)).await?.check()?;
        let (footer, parquet) = (Footer::read(&tail, &key)?, metadata(&tail, &key)?);
        let number = |n: i64| u64::try_from(n).map_err(|_| corrupt(&key, "its footer has a negative number"));
        let mut row_groups = Vec::new();
        for (g, group) in parquet.row_groups().iter().enumerate() {
            let index = footer.read_index(&tail, g, &key)?;
            let mut columns = Vec::with_capacity(group.columns().len());
            for (c, column) in group.columns().iter().enumerate() {
                columns.push(ColumnChunk {
                    name: column.column_path().string(),
                    physical_type: column.column_type().to_string(),
                    compression: column.compression_codec().to_string(),
                    encodings: column.encodings().map(|e| e.to_string()).collect(),
                    pages: index.pages(c).len(),
                    values: number(column.num_values())?,
                    bytes: number(column.compressed_size())?,
                    uncompressed_bytes: number(column.uncompressed_size())?,
                });
            }
            row_groups.push(RowGroup { rows: number(group.num_rows())?, columns });
        }
        Ok(Some(ParquetLayout { rows: footer.rows(), row_groups }))
    }
}
