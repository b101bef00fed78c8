//! Writes a Parquet file. All columns of a row group are encoded concurrently, row by row.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_memory::Scratch;
use flamestore_model::Fault;
use parking_lot::Mutex;
use parquet::basic::{Compression, Encoding, ZstdLevel};
use parquet::column::page::{CompressedPage, PageWriteSpec, PageWriter};
use parquet::column::writer::{ColumnCloseResult, ColumnWriter, ColumnWriterImpl, get_column_writer};
use parquet::data_type::{ByteArray, DataType, FixedLenByteArray};
use parquet::errors::ParquetError;
use parquet::file::metadata::{KeyValue, SortingColumn};
use parquet::file::properties::{EnabledStatistics, WriterProperties, WriterPropertiesPtr, WriterVersion};
use parquet::file::writer::{SerializedFileWriter, SerializedPageWriter, TrackedWrite};
use parquet::schema::parser::parse_message_type;
use parquet::schema::types::{ColumnDescPtr, ColumnPath, TypePtr};

use crate::layout::{ColumnLayout, Encode, Optional, Packing, REVISION, Table};
use crate::meta::FileMeta;
use crate::refusal::unwritable;
use crate::write::pieces::Checksums;
use crate::write::runs::{MAX_DISTINCT, MAX_GROUP_ROWS, MIN_GROUP_ROWS};
use crate::write::sink::{FileContent, Sink};

/// Number of rows that are buffered before they are encoded.
pub(crate) const BATCH_ROWS: usize = 8 << 10;
/// Maximum size of a page before compression. [`ColumnLayout::page_rows`] limits it too.
const PAGE_BYTES: usize = 1 << 20;
/// Maximum size of a dictionary. Above it, the encoder switches to plain values. Dictionaries of [`MAX_DISTINCT`]
/// values fit.
const DICTIONARY_BYTES: usize = MAX_DISTINCT * size_of::<i64>();

/// Options for encoding the files of a block.
#[derive(Debug, Clone)]
pub(crate) struct EncodeOptions {
    /// The version of the block.
    pub(crate) version: u32,
    pub(crate) packing: Packing,
    /// The folder for large files. If `None`, they stay in memory.
    pub(crate) spill: Option<Scratch>,
}

/// An encoded file.
#[derive(Debug)]
pub struct Encoded {
    pub content: FileContent,
    pub(crate) sums: Checksums,
    /// Size of the page indexes and the footer.
    pub(crate) tail_bytes: u64,
}

impl Encoded {
    /// Returns the description of the file for `meta.json`.
    pub fn describe(&self, path: &str) -> FileMeta {
        FileMeta {
            path: path.to_owned(),
            size: self.sums.size,
            crc32c: self.sums.crc32c,
            tail_bytes: self.tail_bytes,
            piece_bytes: self.sums.piece_bytes,
            piece_crc32c: self.sums.piece_crc32c.clone(),
        }
    }
}

/// The description of a Parquet file.
pub struct TableLayout {
    pub file: &'static str,
    /// In the text form of the Parquet format.
    pub schema: String,
    /// In the order of the schema.
    pub columns: Vec<ColumnLayout>,
    /// The columns that rows are sorted by, as indexes of `columns`.
    pub sorted_by: &'static [i32],
}

pub struct TableWriter {
    layout: TableLayout,
    options: EncodeOptions,
    file: SerializedFileWriter<Sink>,
    open: Option<OpenGroup>,
}

impl TableWriter {
    pub(crate) fn new(table: Table, options: &EncodeOptions) -> Result<Self, Fault> {
        Self::with(table, options, Optional::default())
    }

    /// Creates a table with optional columns.
    pub(crate) fn with(table: Table, options: &EncodeOptions, optional: Optional) -> Result<Self, Fault> {
        let mut columns = table.columns();
        columns.extend(optional.columns());
        let sorted_by = table.sorted_by(options.version);
        Self::create(TableLayout { file: table.file(), schema: table.schema(optional), columns, sorted_by }, options)
    }

    /// Creates a densely packed table that is not part of a block. If it becomes large, it goes to `spill`.
    pub fn dense(layout: TableLayout, spill: &Scratch) -> Result<Self, Fault> {
        Self::create(layout, &EncodeOptions { version: 1, packing: Packing::Dense, spill: Some(spill.clone()) })
    }

    fn create(layout: TableLayout, options: &EncodeOptions) -> Result<Self, Fault> {
        let fault = unwritable(layout.file);
        let schema = parse_message_type(&layout.schema).map(TypePtr::from).map_err(&fault)?;
        let properties = properties(&layout, &[], options).map_err(&fault)?;
        let sink = Sink::new(options.spill.clone());
        let file = SerializedFileWriter::new(sink, schema, properties).map_err(&fault)?;
        Ok(TableWriter { layout, options: options.clone(), file, open: None })
    }

    /// Heap memory of the open row group, and of the file if it is not on disk.
    pub(crate) fn held_bytes(&self) -> usize {
        self.file.inner().held_bytes() + self.open.as_ref().map_or(0, OpenGroup::held_bytes)
    }

    /// Closes the open row group and opens another. The columns in `dictionaries` use a dictionary in the new one.
    pub(crate) fn open(&mut self, dictionaries: &[usize]) -> Result<(), Fault> {
        self.close()?;
        let fault = unwritable(self.layout.file);
        let properties = properties(&self.layout, dictionaries, &self.options).map_err(&fault)?;
        let schema = self.file.schema_descr();
        let columns =
            (0..self.layout.columns.len()).map(|i| ColumnBuffer::new(schema.column(i), properties.clone())).collect();
        self.open = Some(OpenGroup { file: self.layout.file, columns, waiting: 0, rows: 0 });
        Ok(())
    }

    /// Returns the open row group.
    pub(crate) fn group(&mut self) -> Result<&mut OpenGroup, Fault> {
        if self.open.is_none() {
            self.open(&[])?;
        }
        self.open.as_mut().ok_or_else(|| Fault::internal("block writer: no row group is open"))
    }

    /// Starts a dataset. It continues the open row group if that is small.
    pub fn dataset(&mut self) -> Result<(), Fault> {
        match &self.open {
            Some(group) if group.rows < MIN_GROUP_ROWS => Ok(()),
            _ => self.open(&[]),
        }
    }

    /// Returns the row group for the next row. Opens a new one if the current one is full.
    pub fn next_row(&mut self) -> Result<&mut OpenGroup, Fault> {
        if self.open.as_ref().is_some_and(|group| group.rows >= MAX_GROUP_ROWS) {
            self.open(&[])?;
        }
        self.group()
    }

    fn close(&mut self) -> Result<(), Fault> {
        let Some(mut group) = self.open.take() else { return Ok(()) };
        group.flush()?;
        let fault = unwritable(self.layout.file);
        let closed = group.columns.into_iter().map(ColumnBuffer::close);
        let closed: Vec<_> = closed.collect::<Result<_, _>>().map_err(&fault)?;
        let mut row_group = self.file.next_row_group().map_err(&fault)?;
        for (bytes, closed) in closed {
            row_group.append_column(&bytes, closed).map_err(&fault)?;
        }
        row_group.close().map_err(&fault)?;
        Ok(())
    }

    pub fn finish(mut self) -> Result<Encoded, Fault> {
        self.close()?;
        let before = self.file.bytes_written() as u64;
        let sink = self.file.into_inner().map_err(unwritable(self.layout.file))?;
        let (content, sums) = sink.finish();
        Ok(Encoded { tail_bytes: sums.size - before, content, sums })
    }
}

/// The version string has the form that parquet-java can parse. Otherwise it rejects pages encoded as DELTA_BYTE_ARRAY.
fn created_by(version: u32) -> String {
    format!("flamestore version {version}.0.{REVISION} (build {REVISION})")
}

fn properties(
    layout: &TableLayout,
    dictionaries: &[usize],
    &EncodeOptions { version, packing, .. }: &EncodeOptions,
) -> parquet::errors::Result<WriterPropertiesPtr> {
    let sorted = layout.sorted_by.iter();
    let sorted = sorted.map(|i| SortingColumn { column_idx: *i, descending: false, nulls_first: false }).collect();
    let mut b = WriterProperties::builder()
        .set_writer_version(WriterVersion::PARQUET_1_0)
        .set_created_by(created_by(version))
        .set_key_value_metadata(Some(vec![KeyValue::new("flamestore.version".into(), version.to_string())]))
        .set_sorting_columns(Some(sorted))
        .set_max_row_group_row_count(None)
        .set_dictionary_enabled(false)
        .set_dictionary_page_size_limit(DICTIONARY_BYTES)
        .set_data_page_size_limit(PAGE_BYTES);
    for (i, column) in layout.columns.iter().enumerate() {
        let path = || ColumnPath::new(column.path.split('.').map(str::to_owned).collect());
        let encode = if dictionaries.contains(&i) { Encode::Dictionary } else { column.encode };
        let statistics = if column.statistics { EnabledStatistics::Page } else { EnabledStatistics::Chunk };
        b = b
            .set_column_compression(path(), Compression::ZSTD(ZstdLevel::try_new(column.zstd_level(packing))?))
            .set_column_data_page_row_count_limit(path(), column.page_rows(packing))
            .set_column_statistics_enabled(path(), statistics)
            .set_column_dictionary_enabled(path(), encode == Encode::Dictionary)
            .set_column_encoding(
                path(),
                match encode {
                    // The fallback if a dictionary is too large.
                    Encode::Dictionary | Encode::Plain => Encoding::PLAIN,
                    Encode::Delta => Encoding::DELTA_BINARY_PACKED,
                    Encode::FrontCoded => Encoding::DELTA_BYTE_ARRAY,
                },
            );
    }
    Ok(Arc::new(b.build()))
}

/// One row group. Columns are identified by their index. A row is complete when every column has its value.
pub struct OpenGroup {
    file: &'static str,
    columns: Vec<ColumnBuffer>,
    /// Number of rows that are not encoded yet.
    waiting: usize,
    rows: u64,
}

/// The buffered values of a column and its encoder.
struct ColumnBuffer {
    writer: ColumnWriter<'static>,
    pages: Pages,
    values: Values,
    /// Definition levels: 1 for a value, 0 for null or an empty map. Empty for required columns.
    definition_levels: Vec<i16>,
    /// Repetition levels: 1 if the value belongs to the previous row. Empty for columns that are not repeated.
    repetition_levels: Vec<i16>,
}

/// The encoded pages of one column of a row group, in memory. Shared with the encoder.
#[derive(Clone)]
struct Pages(Arc<Mutex<TrackedWrite<Vec<u8>>>>);

impl PageWriter for Pages {
    fn write_page(&mut self, page: CompressedPage) -> parquet::errors::Result<PageWriteSpec> {
        SerializedPageWriter::new(&mut self.0.lock()).write_page(page)
    }

    fn close(&mut self) -> parquet::errors::Result<()> {
        Ok(())
    }
}

enum Values {
    U32(Vec<i32>),
    I64(Vec<i64>),
    F64(Vec<f64>),
    Bool(Vec<bool>),
    Text(Vec<ByteArray>),
    Fixed(Vec<FixedLenByteArray>),
}

impl ColumnBuffer {
    fn new(column: ColumnDescPtr, properties: WriterPropertiesPtr) -> Self {
        let pages = Pages(Arc::new(Mutex::new(TrackedWrite::new(Vec::new()))));
        let writer = get_column_writer(column, properties, Box::new(pages.clone()));
        let values = match &writer {
            ColumnWriter::BoolColumnWriter(_) => Values::Bool(Vec::new()),
            ColumnWriter::Int32ColumnWriter(_) => Values::U32(Vec::new()),
            ColumnWriter::DoubleColumnWriter(_) => Values::F64(Vec::new()),
            ColumnWriter::ByteArrayColumnWriter(_) => Values::Text(Vec::new()),
            ColumnWriter::FixedLenByteArrayColumnWriter(_) => Values::Fixed(Vec::new()),
            _ => Values::I64(Vec::new()),
        };
        ColumnBuffer { writer, pages, values, definition_levels: Vec::new(), repetition_levels: Vec::new() }
    }

    /// Finishes the column and returns its bytes.
    fn close(self) -> parquet::errors::Result<(Bytes, ColumnCloseResult)> {
        let closed = self.writer.close()?;
        let pages = Arc::into_inner(self.pages.0)
            .ok_or_else(|| ParquetError::General("the pages of a column are still in use".into()))?;
        Ok((pages.into_inner().into_inner()?.into(), closed))
    }

    fn held_bytes(&self) -> usize {
        let values = match &self.values {
            Values::U32(v) => v.capacity() * 4,
            Values::I64(v) => v.capacity() * 8,
            Values::F64(v) => v.capacity() * 8,
            Values::Bool(v) => v.capacity(),
            Values::Text(v) => v.capacity() * size_of::<ByteArray>(),
            Values::Fixed(v) => v.capacity() * (size_of::<FixedLenByteArray>() + 16),
        };
        values
            + (self.definition_levels.capacity() + self.repetition_levels.capacity()) * 2
            + self.pages.0.lock().inner().capacity()
    }

    fn flush(&mut self) -> parquet::errors::Result<()> {
        let definition_levels = (!self.definition_levels.is_empty()).then_some(self.definition_levels.as_slice());
        let repetition_levels = (!self.repetition_levels.is_empty()).then_some(self.repetition_levels.as_slice());
        match (&mut self.writer, &mut self.values) {
            (ColumnWriter::BoolColumnWriter(w), Values::Bool(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            (ColumnWriter::Int32ColumnWriter(w), Values::U32(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            (ColumnWriter::Int64ColumnWriter(w), Values::I64(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            (ColumnWriter::DoubleColumnWriter(w), Values::F64(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            (ColumnWriter::ByteArrayColumnWriter(w), Values::Text(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            (ColumnWriter::FixedLenByteArrayColumnWriter(w), Values::Fixed(v)) => {
                move_all(w, v, definition_levels, repetition_levels)?
            }
            _ => return Err(ParquetError::General("a column got values of another type".into())),
        }
        self.definition_levels.clear();
        self.repetition_levels.clear();
        Ok(())
    }
}

fn move_all<T: DataType>(
    writer: &mut ColumnWriterImpl<'_, T>,
    values: &mut Vec<T::T>,
    definition_levels: Option<&[i16]>,
    repetition_levels: Option<&[i16]>,
) -> parquet::errors::Result<()> {
    writer.write_batch(values, definition_levels, repetition_levels)?;
    values.clear();
    Ok(())
}

impl OpenGroup {
    pub fn u32(&mut self, column: usize, value: u32) {
        if let Values::U32(v) = &mut self.columns[column].values {
            v.push(value as i32);
        }
    }

    pub fn u64(&mut self, column: usize, value: u64) {
        self.i64(column, value as i64);
    }

    pub fn i64(&mut self, column: usize, value: i64) {
        if let Values::I64(v) = &mut self.columns[column].values {
            v.push(value);
        }
    }

    pub fn f64(&mut self, column: usize, value: f64) {
        if let Values::F64(v) = &mut self.columns[column].values {
            v.push(value);
        }
    }

    pub fn bool(&mut self, column: usize, value: bool) {
        if let Values::Bool(v) = &mut self.columns[column].values {
            v.push(value);
        }
    }

    pub fn text(&mut self, column: usize, value: &ByteArray) {
        if let Values::Text(v) = &mut self.columns[column].values {
            v.push(value.clone());
        }
    }

    pub(crate) fn fixed(&mut self, column: usize, value: &[u8]) {
        if let Values::Fixed(v) = &mut self.columns[column].values {
            v.push(ByteArray::from(value).into());
        }
    }

    /// Sets whether the next value of an optional column exists. If so, the caller must add it next.
    pub(crate) fn set_present(&mut self, column: usize, present: bool) {
        self.columns[column].definition_levels.push(i16::from(present));
    }

    /// Starts a list of structs, whose fields have these columns. The caller must add `len` values to each.
    pub fn list(&mut self, columns: Range<usize>, len: usize) {
        for column in &mut self.columns[columns] {
            column.definition_levels.extend(std::iter::repeat_n(i16::from(len > 0), len.max(1)));
            column.repetition_levels.extend((0..len.max(1)).map(|i| i16::from(i > 0)));
        }
    }

    /// Adds a map of text to text, which has two columns.
    pub(crate) fn map<'l>(
        &mut self,
        keys: usize,
        values: usize,
        pairs: impl ExactSizeIterator<Item = (&'l str, &'l str)>,
    ) {
        self.list(keys..values + 1, pairs.len());
        for (key, value) in pairs {
            self.text(keys, &ByteArray::from(key));
            self.text(values, &ByteArray::from(value));
        }
    }

    /// Adds the same text for `n` rows.
    pub(crate) fn same_text(&mut self, column: usize, value: &ByteArray, n: usize) {
        if let Values::Text(v) = &mut self.columns[column].values {
            v.extend(std::iter::repeat_n(value, n).cloned());
        }
    }

    pub(crate) fn same_u32(&mut self, column: usize, value: u32, n: usize) {
        if let Values::U32(v) = &mut self.columns[column].values {
            v.extend(std::iter::repeat_n(value as i32, n));
        }
    }

    pub(crate) fn u32s(&mut self, column: usize, values: &[u32]) {
        if let Values::U32(v) = &mut self.columns[column].values {
            v.extend(values.iter().map(|value| *value as i32));
        }
    }

    pub(crate) fn i64s(&mut self, column: usize, values: flamestore_model::Values<'_>) {
        if let Values::I64(v) = &mut self.columns[column].values {
            match values {
                flamestore_model::Values::Narrow(values) => v.extend(values.iter().map(|value| i64::from(*value))),
                flamestore_model::Values::Wide(values) => v.extend_from_slice(values),
            }
        }
    }

    /// Ends `n` rows.
    pub fn rows(&mut self, n: usize) -> Result<(), Fault> {
        self.rows += n as u64;
        self.waiting += n;
        if self.waiting >= BATCH_ROWS {
            self.flush()?;
        }
        Ok(())
    }

    fn held_bytes(&self) -> usize {
        self.columns.iter().map(ColumnBuffer::held_bytes).sum()
    }

    /// Encodes the buffered rows.
    pub(crate) fn flush(&mut self) -> Result<(), Fault> {
        self.waiting = 0;
        self.columns.iter_mut().try_for_each(ColumnBuffer::flush).map_err(unwritable(self.file))
    }
}
