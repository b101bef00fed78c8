//! Moves the timestamps of a Parquet column. They keep their encoding and their pages.

use std::fs::File;
use std::sync::Arc;

use parquet::basic::{Compression, Encoding, LogicalType, ZstdLevel};
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::Int64Type;
use parquet::file::metadata::ColumnChunkMetaData;
use parquet::file::properties::{WriterProperties, WriterPropertiesBuilder};
use parquet::file::reader::SerializedPageReader;
use parquet::file::writer::SerializedColumnWriter;

use crate::Result;

const PAGE_ROWS: usize = 16 << 10;

pub(crate) fn is_time(chunk: &ColumnChunkMetaData) -> bool {
    matches!(chunk.column_descr().logical_type_ref(), Some(LogicalType::Timestamp { .. }))
}

/// Returns the settings with which a column of times was written.
pub(crate) fn properties(time: Option<&ColumnChunkMetaData>) -> WriterPropertiesBuilder {
    let Some(time) = time else { return WriterProperties::builder() };
    let is_delta = time.encodings().any(|encoding| encoding == Encoding::DELTA_BINARY_PACKED);
    WriterProperties::builder()
        .set_compression(Compression::ZSTD(ZstdLevel::default()))
        .set_data_page_row_count_limit(PAGE_ROWS)
        .set_dictionary_enabled(time.dictionary_page_offset().is_some())
        .set_encoding(if is_delta { Encoding::DELTA_BINARY_PACKED } else { Encoding::PLAIN })
}

pub(crate) fn write(
    source: &Arc<File>,
    chunk: &ColumnChunkMetaData,
    rows: usize,
    nanos: i64,
    mut to: SerializedColumnWriter<'_>,
) -> Result<()> {
    let pages = SerializedPageReader::new(source.clone(), chunk, rows, None)?;
    let mut reader = ColumnReaderImpl::<Int64Type>::new(chunk.column_descr_ptr(), Box::new(pages));
    let mut times = Vec::new();
    let (mut definitions, mut repetitions) = (Vec::new(), Vec::new());
    reader.read_records(rows, Some(&mut definitions), Some(&mut repetitions), &mut times)?;
    times.iter_mut().for_each(|time| *time += nanos);
    // Only the hours of series are in a list.
    let [definitions, repetitions] = [&definitions, &repetitions].map(|it| Some(&it[..]).filter(|it| !it.is_empty()));
    to.typed::<Int64Type>().write_batch(&times, definitions, repetitions)?;
    Ok(to.close()?)
}
