//! Moves the timestamps of a Parquet file. They keep their encoding and their pages, and other columns are copied.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use parquet::basic::{Compression, Encoding, LogicalType, ZstdLevel};
use parquet::column::reader::ColumnReaderImpl;
use parquet::column::writer::ColumnCloseResult;
use parquet::data_type::Int64Type;
use parquet::file::metadata::{ColumnChunkMetaData, PageIndexPolicy, ParquetMetaDataReader};
use parquet::file::properties::WriterProperties;
use parquet::file::reader::SerializedPageReader;
use parquet::file::writer::SerializedFileWriter;

use crate::Result;

const PAGE_ROWS: usize = 16 << 10;

fn is_time(chunk: &ColumnChunkMetaData) -> bool {
    matches!(chunk.column_descr().logical_type_ref(), Some(LogicalType::Timestamp { .. }))
}

/// Returns the new file and the size of its page indexes and footer, or `None` if it has no timestamps.
pub(crate) fn shifted(path: &Path, nanos: i64) -> Result<Option<(Vec<u8>, u64)>> {
    let reader = ParquetMetaDataReader::new().with_page_index_policy(PageIndexPolicy::Optional);
    let metadata = reader.parse_and_finish(&File::open(path)?)?;
    let Some(time) = metadata.row_groups().iter().flat_map(|group| group.columns()).find(|it| is_time(it)) else {
        return Ok(None);
    };
    let is_delta = time.encodings().any(|encoding| encoding == Encoding::DELTA_BINARY_PACKED);
    let properties = WriterProperties::builder()
        .set_created_by(metadata.file_metadata().created_by().unwrap_or_default().to_owned())
        .set_compression(Compression::ZSTD(ZstdLevel::default()))
        .set_data_page_row_count_limit(PAGE_ROWS)
        .set_dictionary_enabled(time.dictionary_page_offset().is_some())
        .set_encoding(if is_delta { Encoding::DELTA_BINARY_PACKED } else { Encoding::PLAIN });
    let source = Arc::new(Bytes::from(std::fs::read(path)?));
    let schema = metadata.file_metadata().schema_descr().root_schema_ptr();
    let mut file = SerializedFileWriter::new(Vec::new(), schema, Arc::new(properties.build()))?;
    for (number, group) in metadata.row_groups().iter().enumerate() {
        let (index, rows) = (metadata.page_index_for_row_group(number), group.num_rows() as usize);
        let mut writer = file.next_row_group()?;
        for (column, chunk) in group.columns().iter().enumerate() {
            if !is_time(chunk) {
                let copied = ColumnCloseResult {
                    bytes_written: chunk.compressed_size() as u64,
                    rows_written: rows as u64,
                    metadata: chunk.clone(),
                    bloom_filter: None,
                    column_index: index.column_index(column).cloned(),
                    offset_index: index.offset_index(column).cloned(),
                };
                writer.append_column(&*source, copied)?;
                continue;
            }
            let (pages, mut times) = (SerializedPageReader::new(source.clone(), chunk, rows, None)?, Vec::new());
            let mut reader = ColumnReaderImpl::<Int64Type>::new(chunk.column_descr_ptr(), Box::new(pages));
            reader.read_records(rows, None, None, &mut times)?;
            times.iter_mut().for_each(|time| *time += nanos);
            let mut column = writer.next_column()?.ok_or("a row group has too many columns")?;
            column.typed::<Int64Type>().write_batch(&times, None, None)?;
            column.close()?;
        }
        writer.close()?;
    }
    let data_bytes = file.bytes_written();
    let bytes = file.into_inner()?;
    let tail_bytes = (bytes.len() - data_bytes) as u64;
    Ok(Some((bytes, tail_bytes)))
}
