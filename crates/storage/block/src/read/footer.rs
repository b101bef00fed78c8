//! The parts of a Parquet footer and of its page index that reads need.
//!
//! A large file has thousands of row groups. Its [`Footer`] keeps a few numbers for each, and the [`PageIndex`] of a row
//! group is read only when a query needs its rows.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::Fault;
use parquet::basic::CompressionCodec;
use parquet::file::FOOTER_SIZE;
use parquet::file::metadata::{
    ColumnChunkMetaData, FooterTail, ParquetMetaData, ParquetMetaDataOptions, ParquetMetaDataReader,
    ParquetStatisticsPolicy,
};
use parquet::file::page_index::index_reader::decode_offset_index;
use parquet::file::page_index::offset_index::PageLocation;
use parquet::file::reader::ChunkReader;
use parquet::schema::types::SchemaDescPtr;

use crate::refusal::{corrupt, unreadable};

#[derive(Debug)]
pub(crate) struct Footer {
    schema: SchemaDescPtr,
    /// The dotted path of each leaf column.
    paths: Vec<String>,
    /// The first row of each row group, and the total number of rows.
    pub(crate) group_rows: Vec<u64>,
    /// The chunks of the first row group, then those of the second one, and so on.
    chunks: Vec<Chunk>,
}

/// A column of a row group.
#[derive(Debug)]
struct Chunk {
    /// The offset of its dictionary, or else of its first page.
    start: u64,
    /// The bytes that list its pages.
    index: Range<u64>,
}

/// The pages of each column of one row group.
#[derive(Debug)]
pub(crate) struct PageIndex(Vec<Vec<PageLocation>>);

/// Returns the bytes of a file that have its metadata. Needs only the last bytes of the file.
pub(crate) fn metadata_range(file: &impl ChunkReader, key: &str) -> Result<Range<u64>, Fault> {
    let too_short = || corrupt(key, "it is shorter than its footer");
    let end = file.len().checked_sub(FOOTER_SIZE as u64).ok_or_else(too_short)?;
    let tail =
        file.get_bytes(end, FOOTER_SIZE).and_then(|tail| FooterTail::try_from(&tail[..])).map_err(unreadable(key))?;
    Ok(end.checked_sub(tail.metadata_length() as u64).ok_or_else(too_short)?..end)
}

/// Parses the metadata of a file without its statistics and its page index.
pub(crate) fn metadata(file: &impl ChunkReader, key: &str) -> Result<ParquetMetaData, Fault> {
    let range = metadata_range(file, key)?;
    let bytes = file.get_bytes(range.start, (range.end - range.start) as usize).map_err(unreadable(key))?;
    let options = ParquetMetaDataOptions::new()
        .with_column_stats_policy(ParquetStatisticsPolicy::SkipAll)
        .with_size_stats_policy(ParquetStatisticsPolicy::SkipAll)
        .with_encoding_stats_policy(ParquetStatisticsPolicy::SkipAll);
    ParquetMetaDataReader::decode_metadata_with_options(&bytes, Some(&options)).map_err(unreadable(key))
}

impl Footer {
    /// Reads the footer of `file`. `key` is used in errors.
    pub(crate) fn read(file: &impl ChunkReader, key: &str) -> Result<Self, Fault> {
        let parquet = metadata(file, key)?;
        let schema = parquet.file_metadata().schema_descr_ptr();
        let (mut group_rows, mut chunks) =
            (vec![0u64], Vec::with_capacity(parquet.num_row_groups() * schema.num_columns()));
        for group in parquet.row_groups() {
            let last = group_rows.last().copied().unwrap_or(0);
            let rows = u64::try_from(group.num_rows()).ok().and_then(|n| last.checked_add(n));
            group_rows.push(rows.ok_or_else(|| corrupt(key, "a row group has an invalid size"))?);
            for column in 0..schema.num_columns() {
                let chunk = group.columns().get(column).and_then(|chunk| Chunk::of(chunk, file.len()));
                chunks.push(chunk.ok_or_else(|| corrupt(key, "its page index is incomplete"))?);
            }
        }
        let paths = schema.columns().iter().map(|column| column.path().string()).collect();
        Ok(Footer { schema, paths, group_rows, chunks })
    }

    pub(crate) fn bytes(&self) -> usize {
        /// The schema and the path of a column.
        const COLUMN_BYTES: usize = 384;
        self.paths.len() * COLUMN_BYTES + self.group_rows.capacity() * size_of::<u64>() + size_of_val(&*self.chunks)
    }

    pub(crate) fn rows(&self) -> u64 {
        self.group_rows.last().copied().unwrap_or(0)
    }

    /// The index of a leaf column. `None` if the file does not have it.
    pub(crate) fn column(&self, path: &str) -> Option<usize> {
        self.paths.iter().position(|known| known == path)
    }

    /// Splits a range of rows by row group. Returns (group, rows within it).
    pub(crate) fn by_group(&self, rows: &Range<u64>) -> impl Iterator<Item = (usize, Range<u64>)> + '_ {
        let rows = rows.clone();
        let first = self.group_rows.partition_point(|start| *start <= rows.start).saturating_sub(1);
        self.group_rows.windows(2).enumerate().skip(first).map_while(move |(g, bounds)| {
            let (start, end) = (rows.start.max(bounds[0]), rows.end.min(bounds[1]));
            (start < rows.end).then(|| (g, start - bounds[0]..end.max(start) - bounds[0]))
        })
    }

    fn chunks_of(&self, group: usize) -> &[Chunk] {
        &self.chunks[group * self.paths.len()..][..self.paths.len()]
    }

    /// The bytes that [`Footer::read_index`] needs.
    pub(crate) fn index_ranges(&self, group: usize) -> impl Iterator<Item = Range<u64>> {
        self.chunks_of(group).iter().map(|chunk| chunk.index.clone())
    }

    pub(crate) fn read_index(&self, file: &impl ChunkReader, group: usize, key: &str) -> Result<Arc<PageIndex>, Fault> {
        let pages = |range: Range<u64>| {
            let bytes = file.get_bytes(range.start, (range.end - range.start) as usize)?;
            Ok(decode_offset_index(&bytes)?.page_locations)
        };
        let columns = self.index_ranges(group).map(pages).collect::<Result<_, _>>();
        Ok(Arc::new(PageIndex(columns.map_err(unreadable(key))?)))
    }

    /// Reads the page indexes of all row groups.
    pub(crate) fn read_indexes(&self, file: &impl ChunkReader, key: &str) -> Result<Vec<Arc<PageIndex>>, Fault> {
        (0..self.group_rows.len() - 1).map(|group| self.read_index(file, group, key)).collect()
    }

    /// Describes a chunk as far as a reader with the locations of its pages needs it.
    pub(crate) fn describe(&self, group: usize, column: usize) -> parquet::errors::Result<ColumnChunkMetaData> {
        let start = self.chunks_of(group)[column].start;
        let builder = ColumnChunkMetaData::builder(self.schema.column(column));
        // `pages` decompresses them.
        builder.set_compression_codec(CompressionCodec::UNCOMPRESSED).set_data_page_offset(start.cast_signed()).build()
    }

    /// Adds the byte ranges of the pages with some rows of a chunk, and that of its dictionary. Returns `None` if the
    /// index is damaged.
    pub(crate) fn add_pages(
        &self,
        (group, index): (usize, &PageIndex),
        column: usize,
        rows: &Range<u64>,
        to: &mut Vec<Range<u64>>,
    ) -> Option<()> {
        let (pages, start) = (index.pages(column), self.chunks_of(group)[column].start);
        let first_page = u64::try_from(pages.first()?.offset).ok()?;
        if start < first_page {
            to.push(start..first_page);
        }
        let from = pages.partition_point(|p| p.first_row_index as u64 <= rows.start).saturating_sub(1);
        for page in pages[from..].iter().take_while(|p| (p.first_row_index as u64) < rows.end) {
            let at = u64::try_from(page.offset).ok()?;
            to.push(at..at + u64::try_from(page.compressed_page_size).ok()?);
        }
        Some(())
    }
}

impl Chunk {
    fn of(chunk: &ColumnChunkMetaData, file_bytes: u64) -> Option<Chunk> {
        let start = u64::try_from(chunk.dictionary_page_offset().unwrap_or(chunk.data_page_offset())).ok()?;
        let index_start = u64::try_from(chunk.offset_index_offset()?).ok()?;
        let index = index_start..index_start + u64::try_from(chunk.offset_index_length()?).ok()?;
        (index.end <= file_bytes).then_some(Chunk { start, index })
    }
}

impl PageIndex {
    pub(crate) fn pages(&self, column: usize) -> &[PageLocation] {
        &self.0[column]
    }

    pub(crate) fn bytes(&self) -> usize {
        self.0.iter().map(|pages| size_of_val(pages) + pages.capacity() * size_of::<PageLocation>()).sum()
    }
}
