//! Decodes columns of fetched rows.

use std::any::Any;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use flamestore_model::Fault;
use parking_lot::Mutex;
use parquet::basic::Type;
use parquet::column::page::PageReader;
use parquet::column::reader::ColumnReaderImpl;
use parquet::data_type::{
    BoolType, ByteArray, ByteArrayType, DataType, DoubleType, FixedLenByteArray, FixedLenByteArrayType, Int32Type,
    Int64Type,
};
use parquet::file::reader::SerializedPageReader;
use parquet::schema::types::ColumnDescPtr;

use crate::read::footer::{Footer, PageIndex};
use crate::read::local::Local;
use crate::read::object::{Fetched, Sparse};
use crate::read::pages::decompressed;
use crate::refusal::{corrupt, unreadable};

/// Page indexes by row group.
pub(crate) type PageIndexes = BTreeMap<usize, Arc<PageIndex>>;

/// Encoded parts of columns. They can be sent to another thread.
pub struct Columns {
    footer: Arc<Footer>,
    indexes: PageIndexes,
    source: BlockSource,
    pages: Arc<AtomicU64>,
}

enum BlockSource {
    Fetched(Fetched),
    Checked(Arc<Sparse>),
}

impl Columns {
    pub(crate) fn fetched(footer: Arc<Footer>, indexes: PageIndexes, fetched: Fetched, pages: Arc<AtomicU64>) -> Self {
        Columns { footer, indexes, source: BlockSource::Fetched(fetched), pages }
    }

    pub(crate) fn cached(footer: Arc<Footer>, indexes: PageIndexes, whole: Arc<Sparse>, pages: Arc<AtomicU64>) -> Self {
        Columns { footer, indexes, source: BlockSource::Checked(whole), pages }
    }

    /// Verifies the checksums. This takes CPU time, so it must not run on async worker threads.
    pub fn check(self) -> Result<Checked, Fault> {
        let sparse = match self.source {
            BlockSource::Fetched(fetched) => Arc::new(fetched.check()?),
            BlockSource::Checked(sparse) => sparse,
        };
        Ok(Checked {
            footer: self.footer,
            indexes: self.indexes,
            bytes: At::Some(sparse),
            cursors: Mutex::default(),
            pages: self.pages,
        })
    }
}

/// Parts of columns whose checksums were verified.
pub struct Checked {
    footer: Arc<Footer>,
    indexes: PageIndexes,
    bytes: At,
    /// The cursor at the last position that was read, by column. So if consecutive reads are in ascending order, a page
    /// with rows for several of them is decoded only once.
    cursors: Mutex<HashMap<usize, Box<dyn Any + Send>>>,
    /// Number of pages that were decompressed.
    pages: Arc<AtomicU64>,
}

/// The source of the bytes.
enum At {
    Some(Arc<Sparse>),
    Whole(Arc<Local>),
}

/// The pages of one column of one row group.
pub(crate) struct ColumnPages {
    column: usize,
    descriptor: ColumnDescPtr,
    pub(crate) pages: Box<dyn PageReader>,
}

/// Decoded values of some rows. The levels are empty if the column is required or not repeated.
pub struct Decoded<V> {
    pub values: Vec<V>,
    pub definition_levels: Vec<i16>,
    pub repetition_levels: Vec<i16>,
}

impl<V: Clone> Decoded<V> {
    /// Returns one entry per row. Only for columns that are not repeated.
    pub(crate) fn optional(self) -> Vec<Option<V>> {
        if self.definition_levels.is_empty() {
            return self.values.into_iter().map(Some).collect();
        }
        let mut values = self.values.into_iter();
        self.definition_levels.iter().map(|level| if *level > 0 { values.next() } else { None }).collect()
    }
}

impl Checked {
    /// Opens all columns of a local file. Reads its footer.
    pub(crate) fn local(file: Local, pages: Arc<AtomicU64>) -> Result<Self, Fault> {
        let footer = Arc::new(Footer::read(&file, &file.key)?);
        let indexes = footer.read_indexes(&file, &file.key)?.into_iter().enumerate().collect();
        Ok(Checked { footer, indexes, bytes: At::Whole(Arc::new(file)), cursors: Mutex::default(), pages })
    }

    /// Takes the cursor that the last read of a column has left.
    pub(crate) fn take_cursor<T: DataType>(&self, path: &str) -> Option<Cursor<T>> {
        let cursor = self.cursors.lock().remove(&self.footer.column(path)?)?;
        cursor.downcast().ok().map(|cursor| *cursor)
    }

    /// Leaves a cursor for the next read of its column, unless it is at the end of its row group.
    pub(crate) fn keep_cursor<T: DataType>(&self, cursor: Option<Cursor<T>>) {
        if let Some(cursor) = cursor.filter(|cursor| cursor.row < cursor.group_rows) {
            self.cursors.lock().insert(cursor.column, Box::new(cursor));
        }
    }

    /// Frees the pages of all cursors that are not in use.
    pub(crate) fn drop_cursors(&self) {
        self.cursors.lock().clear();
    }

    pub fn name(&self) -> &str {
        match &self.bytes {
            At::Some(sparse) => &sparse.key,
            At::Whole(local) => &local.key,
        }
    }

    pub fn has(&self, path: &str) -> bool {
        self.footer.column(path).is_some()
    }

    pub(crate) fn footer(&self) -> &Arc<Footer> {
        &self.footer
    }

    /// Memory of the footer and the page indexes.
    pub(crate) fn footer_bytes(&self) -> usize {
        self.footer.bytes() + self.indexes.values().map(|index| index.bytes()).sum::<usize>()
    }

    pub fn u32s(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<i32>, Fault> {
        self.required::<Int32Type>(path, rows)
    }

    pub fn i64s(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<i64>, Fault> {
        self.required::<Int64Type>(path, rows)
    }

    pub fn f64s(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<f64>, Fault> {
        self.required::<DoubleType>(path, rows)
    }

    pub fn required_texts(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<ByteArray>, Fault> {
        self.required::<ByteArrayType>(path, rows)
    }

    pub fn bools(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<bool>, Fault> {
        self.required::<BoolType>(path, rows)
    }

    pub(crate) fn optional_u32s(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<Option<i32>>, Fault> {
        Ok(self.decode::<Int32Type>(path, rows)?.optional())
    }

    pub(crate) fn optional_i64s(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<Option<i64>>, Fault> {
        Ok(self.decode::<Int64Type>(path, rows)?.optional())
    }

    pub fn u32_lists(&self, path: &str, rows: &[Range<u64>]) -> Result<Decoded<i32>, Fault> {
        self.decode::<Int32Type>(path, rows)
    }

    pub fn i64_lists(&self, path: &str, rows: &[Range<u64>]) -> Result<Decoded<i64>, Fault> {
        self.decode::<Int64Type>(path, rows)
    }

    pub fn f64_lists(&self, path: &str, rows: &[Range<u64>]) -> Result<Decoded<f64>, Fault> {
        self.decode::<DoubleType>(path, rows)
    }

    pub(crate) fn texts(&self, path: &str, rows: &[Range<u64>]) -> Result<Decoded<ByteArray>, Fault> {
        self.decode::<ByteArrayType>(path, rows)
    }

    pub(crate) fn fixed(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<FixedLenByteArray>, Fault> {
        self.required::<FixedLenByteArrayType>(path, rows)
    }

    pub(crate) fn optional_fixed(
        &self,
        path: &str,
        rows: &[Range<u64>],
    ) -> Result<Vec<Option<FixedLenByteArray>>, Fault> {
        Ok(self.decode::<FixedLenByteArrayType>(path, rows)?.optional())
    }

    /// Decodes a value as text.
    pub fn text<'b>(&self, bytes: &'b ByteArray) -> Result<&'b str, Fault> {
        bytes.as_utf8().map_err(unreadable(self.name()))
    }

    pub(crate) fn pages_of(&self, path: &str, group: usize, physical_type: Type) -> Result<ColumnPages, Fault> {
        let name = self.name();
        let column = self.footer.column(path).ok_or_else(|| corrupt(name, format_args!("it has no column {path}")))?;
        let index = self.indexes.get(&group).ok_or_else(|| corrupt(name, "it has too few row groups"))?;
        let chunk = &self.footer.describe(group, column).map_err(unreadable(name))?;
        if chunk.column_type() != physical_type {
            return Err(corrupt(name, format_args!("column {path} has another type")));
        }
        let rows = (self.footer.group_rows[group + 1] - self.footer.group_rows[group]) as usize;
        let locations = Some(index.pages(column).to_vec());
        let pages = match &self.bytes {
            At::Some(sparse) => SerializedPageReader::new(sparse.clone(), chunk, rows, locations)
                .map(|it| decompressed(it, &self.pages)),
            At::Whole(local) => {
                SerializedPageReader::new(local.clone(), chunk, rows, locations).map(|it| decompressed(it, &self.pages))
            }
        };
        Ok(ColumnPages { column, descriptor: chunk.column_descr_ptr(), pages: pages.map_err(unreadable(name))? })
    }

    /// Decodes a required column, which must have exactly one value per row.
    fn required<T: DataType>(&self, path: &str, rows: &[Range<u64>]) -> Result<Vec<T::T>, Fault> {
        let values = self.decode::<T>(path, rows)?.values;
        if values.len() as u64 != rows.iter().map(|r| r.end - r.start).sum::<u64>() {
            return Err(corrupt(self.name(), format_args!("column {path} does not have one value per row")));
        }
        Ok(values)
    }

    fn decode<T: DataType>(&self, path: &str, rows: &[Range<u64>]) -> Result<Decoded<T::T>, Fault> {
        let mut out = Decoded { values: Vec::new(), definition_levels: Vec::new(), repetition_levels: Vec::new() };
        let mut cursor = self.take_cursor(path);
        for range in rows {
            for (group, rows) in self.footer.by_group(range) {
                let cursor = Cursor::<T>::at(&mut cursor, self, path, group, rows.start)?;
                cursor.read(rows.end - rows.start, &mut out)?;
            }
        }
        self.keep_cursor(cursor);
        Ok(out)
    }
}

/// A forward-only cursor in one column of one row group.
pub(crate) struct Cursor<T: DataType> {
    reader: ColumnReaderImpl<T>,
    name: String,
    column: usize,
    group: usize,
    group_rows: u64,
    row: u64,
}

impl<T: DataType> Cursor<T> {
    /// Moves the cursor to a row. Opens a new cursor if the row is in another row group or before the current one.
    pub(crate) fn at<'c>(
        slot: &'c mut Option<Self>,
        columns: &Checked,
        path: &str,
        group: usize,
        row: u64,
    ) -> Result<&'c mut Self, Fault> {
        let here = slot.take().filter(|c| c.group == group && c.row <= row);
        let mut cursor = match here {
            Some(cursor) => cursor,
            None => Self::open(columns, path, group)?,
        };
        let skip = row - cursor.row;
        if skip > 0 {
            let skipped = cursor.reader.skip_records(skip as usize).map_err(unreadable(&cursor.name))?;
            if skipped as u64 != skip {
                return Err(corrupt(&cursor.name, "a column is shorter than its row group"));
            }
            cursor.row = row;
        }
        Ok(slot.insert(cursor))
    }

    fn open(columns: &Checked, path: &str, group: usize) -> Result<Self, Fault> {
        let ColumnPages { column, descriptor, pages } = columns.pages_of(path, group, T::get_physical_type())?;
        let group_rows = columns.footer.group_rows[group + 1] - columns.footer.group_rows[group];
        let reader = ColumnReaderImpl::<T>::new(descriptor, pages);
        Ok(Cursor { reader, name: columns.name().to_owned(), column, group, group_rows, row: 0 })
    }

    /// Appends the next rows to `out`.
    pub(crate) fn read(&mut self, rows: u64, out: &mut Decoded<T::T>) -> Result<(), Fault> {
        let (read, _, _) = self
            .reader
            .read_records(
                rows as usize,
                Some(&mut out.definition_levels),
                Some(&mut out.repetition_levels),
                &mut out.values,
            )
            .map_err(unreadable(&self.name))?;
        if read as u64 != rows {
            return Err(corrupt(&self.name, "a column is shorter than its row group"));
        }
        self.row += rows;
        Ok(())
    }
}
