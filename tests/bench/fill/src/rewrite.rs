//! Writes a Parquet file again with other times, names and ids. Columns without them are copied as they are.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use parquet::column::writer::ColumnCloseResult;
use parquet::file::metadata::{PageIndexPolicy, ParquetMetaDataReader};
use parquet::file::writer::SerializedFileWriter;

use crate::pages::{EditedChunk, edited};
use crate::{Change, Result, shift};

pub(crate) struct Rewritten {
    pub(crate) bytes: Vec<u8>,
    /// The size of the page indexes and the footer.
    pub(crate) tail_bytes: u64,
}

/// Returns `None` if nothing in the file changes.
pub(crate) fn rewritten(path: &Path, change: &Change) -> Result<Option<Rewritten>> {
    let source = Arc::new(File::open(path)?);
    let reader = ParquetMetaDataReader::new().with_page_index_policy(PageIndexPolicy::Optional);
    let metadata = reader.parse_and_finish(&*source)?;
    let mut edits: Vec<Option<EditedChunk>> = Vec::new();
    for (number, group) in metadata.row_groups().iter().enumerate() {
        let index = metadata.page_index_for_row_group(number);
        for (column, chunk) in group.columns().iter().enumerate() {
            let pages = index.offset_index(column).ok_or("a column has no offset index")?;
            edits.push(edited(&source, chunk, pages, group.num_rows() as usize, change)?);
        }
    }
    let chunks = || metadata.row_groups().iter().flat_map(|group| group.columns());
    let time = chunks().find(|chunk| change.shift_nanos != 0 && shift::is_time(chunk));
    if time.is_none() && edits.iter().all(Option::is_none) {
        return Ok(None);
    }

    let created_by = metadata.file_metadata().created_by().unwrap_or_default().to_owned();
    let properties = shift::properties(time).set_created_by(created_by).build();
    let schema = metadata.file_metadata().schema_descr().root_schema_ptr();
    let mut file = SerializedFileWriter::new(Vec::new(), schema, Arc::new(properties))?;
    let mut edits = edits.into_iter();
    for (number, group) in metadata.row_groups().iter().enumerate() {
        let index = metadata.page_index_for_row_group(number);
        let rows = group.num_rows() as usize;
        let mut writer = file.next_row_group()?;
        for (column, chunk) in group.columns().iter().enumerate() {
            if let Some(edit) = edits.next().flatten() {
                writer.append_column(&edit.bytes, edit.description)?;
            } else if time.is_some() && shift::is_time(chunk) {
                let column = writer.next_column()?.ok_or("a row group has too many columns")?;
                shift::write(&source, chunk, rows, change.shift_nanos, column)?;
            } else {
                let copied = ColumnCloseResult {
                    bytes_written: chunk.compressed_size() as u64,
                    rows_written: rows as u64,
                    metadata: chunk.clone(),
                    bloom_filter: None,
                    column_index: index.column_index(column).cloned(),
                    offset_index: index.offset_index(column).cloned(),
                };
                writer.append_column(&*source, copied)?;
            }
        }
        writer.close()?;
    }
    let data_bytes = file.bytes_written();
    let bytes = file.into_inner()?;
    let tail_bytes = (bytes.len() - data_bytes) as u64;
    Ok(Some(Rewritten { bytes, tail_bytes }))
}
