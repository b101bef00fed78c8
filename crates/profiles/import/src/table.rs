//! Reads the columns of a Parquet file by rows.
//!
//! The library finds the pages and checks their checksums. Its decoders allocate what a page claims, so the pages are decoded here.

use std::rc::Rc;
use std::sync::Arc;

use bytes::Bytes;
use flamestore_model::Fault;
use parquet::basic::{CompressionCodec, Encoding, Type};
use parquet::column::page::{Page, PageReader};
use parquet::errors::ParquetError;
use parquet::file::metadata::{ParquetMetaData, ParquetMetaDataReader};
use parquet::file::serialized_reader::SerializedPageReader;
use parquet::schema::types::ColumnDescPtr;

use crate::blob::Blob;
use crate::cursor::Cursor;
use crate::{damaged, packed};

/// Real pages have up to 3 MB.
const MAX_PAGE_VALUES: usize = 1 << 22;
const MAX_ROW_VALUES: usize = 1 << 20;
const MAX_FOOTER_BYTES: u64 = 8 << 20;

pub(crate) struct Table {
    blob: Arc<Blob>,
    metadata: ParquetMetaData,
    /// The first row of each row group, and the number of all rows.
    group_starts: Vec<u64>,
}

/// Returns the size of the footer from the last 8 bytes of a file.
pub(crate) fn footer_bytes(end: &[u8]) -> Result<u64, Fault> {
    let bytes = Cursor(end).little(4).ok().filter(|bytes| *bytes <= MAX_FOOTER_BYTES && end.ends_with(b"PAR1"));
    bytes.ok_or_else(|| damaged("a Parquet file has no valid footer"))
}

pub(crate) fn metadata(footer: &[u8]) -> Result<ParquetMetaData, Fault> {
    ParquetMetaDataReader::decode_metadata(footer).map_err(of_parquet)
}

fn of_parquet(error: ParquetError) -> Fault {
    match error {
        ParquetError::External(cause) => cause.downcast().map_or_else(damaged, |fault: Box<Fault>| *fault),
        error => damaged(error),
    }
}

impl Table {
    pub(crate) fn open(blob: Blob) -> Result<Rc<Self>, Fault> {
        let bytes = footer_bytes(&blob.tail(8)?)?;
        let metadata = metadata(&blob.tail(bytes + 8)?[..bytes as usize])?;
        let mut group_starts = vec![0u64];
        for group in metadata.row_groups() {
            let rows = u32::try_from(group.num_rows()).map_err(|_| damaged("a row group has a wrong size"))?;
            group_starts.push(group_starts[group_starts.len() - 1] + u64::from(rows));
        }
        Ok(Rc::new(Table { blob: Arc::new(blob), metadata, group_starts }))
    }

    pub(crate) fn rows(&self) -> u64 {
        self.group_starts.last().copied().unwrap_or(0)
    }

    pub(crate) fn first_row(&self, group: u64) -> Result<u64, Fault> {
        self.group_starts.get(group as usize).copied().ok_or_else(|| damaged("a row group is missing"))
    }

    pub(crate) fn column(self: &Rc<Self>, path: &str) -> Result<Column, Fault> {
        self.optional_column(path).ok_or_else(|| damaged(format!("the column {path} is missing")))
    }

    /// Ignores the parts `list` and `element` of paths, which depend on the version.
    pub(crate) fn optional_column(self: &Rc<Self>, path: &str) -> Option<Column> {
        let is_wanted = |column: &ColumnDescPtr| {
            column.path().parts().iter().filter(|part| *part != "list" && *part != "element").eq(path.split('.'))
        };
        let columns = self.metadata.file_metadata().schema_descr().columns();
        let index = columns.iter().position(is_wanted)?;
        let (table, description, dictionary, page) =
            (self.clone(), columns[index].clone(), Values::default(), Decoded::default());
        Some(Column { table, index, description, pages: None, group_end: 0, next_row: 0, dictionary, page })
    }
}

/// Numbers, or for a column of bytes the indexes of `texts`.
#[derive(Default)]
struct Values {
    numbers: Vec<i64>,
    texts: Rc<[Bytes]>,
}

/// A data page, and the place in it.
#[derive(Default)]
struct Decoded {
    /// Whether each entry continues a list, and its definition level.
    continues: Vec<bool>,
    levels: Vec<u8>,
    /// Those that are not null.
    values: Values,
    next_entry: usize,
    next_value: usize,
}

pub(crate) struct Column {
    table: Rc<Table>,
    index: usize,
    description: ColumnDescPtr,
    /// Of the row group that ends at `group_end`.
    pages: Option<SerializedPageReader<Blob>>,
    group_end: u64,
    next_row: u64,
    dictionary: Values,
    page: Decoded,
}

impl Column {
    /// A null is 0. Like all reads, this is fastest in the order of rows.
    pub(crate) fn number(&mut self, row: u64) -> Result<i64, Fault> {
        let mut found = 0;
        self.visit(row, |number, _| found = number.unwrap_or(0)).map(|()| found)
    }

    pub(crate) fn numbers(&mut self, row: u64, out: &mut Vec<i64>) -> Result<(), Fault> {
        out.clear();
        self.visit(row, |number, _| out.push(number.unwrap_or(0)))
    }

    /// A null is empty.
    pub(crate) fn texts(&mut self, row: u64, out: &mut Vec<Bytes>) -> Result<(), Fault> {
        out.clear();
        self.visit(row, |index, texts| {
            out.push(index.and_then(|at| texts.get(at as usize).cloned()).unwrap_or_default())
        })
    }

    fn visit(&mut self, row: u64, mut visit: impl FnMut(Option<i64>, &[Bytes])) -> Result<(), Fault> {
        if row < self.next_row || row >= self.group_end {
            self.open_group(row)?;
        }
        while self.next_row < row {
            if !self.skip_page(row)? {
                self.next(|_, _| {})?;
            }
        }
        self.next(&mut visit)
    }

    fn open_group(&mut self, row: u64) -> Result<(), Fault> {
        let starts = &self.table.group_starts;
        let number = starts.partition_point(|start| *start <= row) - 1;
        let group = self.table.metadata.row_groups().get(number).ok_or_else(|| damaged("a row is missing"))?;
        let chunk = group.columns().get(self.index).ok_or_else(|| damaged("a column is missing"))?;
        if chunk.compression_codec() != CompressionCodec::UNCOMPRESSED {
            return Err(damaged("a column is compressed, which no known version does"));
        }
        // The library panics for these.
        if chunk.data_page_offset().min(chunk.dictionary_page_offset().unwrap_or(0)).min(chunk.compressed_size()) < 0 {
            return Err(damaged("a column has a negative offset"));
        }
        let pages = SerializedPageReader::new(self.table.blob.clone(), chunk, group.num_rows() as usize, None);
        (self.pages, self.next_row, self.group_end) =
            (Some(pages.map_err(of_parquet)?), starts[number], starts[number + 1]);
        (self.dictionary, self.page) = Default::default();
        Ok(())
    }

    /// Skips the next page if it ends before `row`.
    fn skip_page(&mut self, row: u64) -> Result<bool, Fault> {
        let Some(pages) = self.pages.as_mut().filter(|_| self.page.next_entry == self.page.levels.len()) else {
            return Ok(false);
        };
        let rows =
            pages.peek_next_page().map_err(of_parquet)?.filter(|page| !page.is_dict).and_then(|page| page.num_rows);
        let Some(rows) = rows.map(|rows| rows as u64).filter(|rows| *rows <= row - self.next_row) else {
            return Ok(false);
        };
        self.next_row += rows;
        pages.skip_next_page().map_err(of_parquet).map(|()| true)
    }

    /// Visits the values of the next row.
    fn next(&mut self, mut visit: impl FnMut(Option<i64>, &[Bytes])) -> Result<(), Fault> {
        let (is_list, full_level) = (self.description.max_rep_level() > 0, self.description.max_def_level() as u8);
        self.next_row += 1;
        for count in 0..MAX_ROW_VALUES {
            while self.page.next_entry == self.page.levels.len() {
                if (count > 0 && !is_list) || !self.read_page()? {
                    return if count > 0 { Ok(()) } else { Err(damaged("a column has too few rows")) };
                }
            }
            let Decoded { continues, levels, values, next_entry, next_value } = &mut self.page;
            if count > 0 && !continues[*next_entry] {
                return Ok(());
            }
            if levels[*next_entry] == full_level {
                visit(Some(values.numbers[*next_value]), &values.texts);
                *next_value += 1;
            } else if !is_list || levels[*next_entry] > 0 {
                visit(None, &[]);
            }
            *next_entry += 1;
        }
        Err(damaged(format!("a row has {MAX_ROW_VALUES} values or more")))
    }

    /// Returns false at the end of the row group.
    fn read_page(&mut self) -> Result<bool, Fault> {
        let page = self.pages.as_mut().map(PageReader::get_next_page).transpose().map_err(of_parquet)?;
        let Some(page) = page.flatten() else { return Ok(false) };
        let (count, mut input) = (page.num_values() as usize, Cursor(page.buffer()));
        if count > MAX_PAGE_VALUES {
            return Err(damaged(format!("a page has more than {MAX_PAGE_VALUES} values")));
        }
        let lengths = match page {
            Page::DictionaryPage { .. } => {
                self.dictionary = self.values(page.buffer().clone(), Encoding::PLAIN, count)?;
                return Ok(true);
            }
            Page::DataPageV2 { rep_levels_byte_len, def_levels_byte_len, .. } => {
                [Some(rep_levels_byte_len), Some(def_levels_byte_len)]
            }
            Page::DataPage { .. } => [None, None],
        };
        let mut levels = |length: Option<u32>, max_level: i16| {
            let length = if max_level == 0 {
                Ok(length.unwrap_or(0).into())
            } else {
                length.map_or_else(|| input.little(4), |n| Ok(n.into()))
            };
            let (bytes, mut levels) = (Cursor(input.take(length?)?), Vec::with_capacity(count));
            match max_level.checked_ilog2() {
                Some(bits) => packed::runs(bytes, bits as u8 + 1, count, |level| levels.push(level as u8))?,
                None => levels.resize(count, 0),
            }
            Ok::<_, Fault>(levels)
        };
        let continues =
            levels(lengths[0], self.description.max_rep_level())?.into_iter().map(|level| level > 0).collect();
        let levels = levels(lengths[1], self.description.max_def_level())?;
        let present = levels.iter().filter(|level| **level == self.description.max_def_level() as u8).count();
        let values = self.values(page.buffer().slice_ref(input.0), page.encoding(), present)?;
        self.page = Decoded { continues, levels, values, next_entry: 0, next_value: 0 };
        Ok(true)
    }

    /// Decodes exactly `count` values.
    fn values(&self, bytes: Bytes, encoding: Encoding, count: usize) -> Result<Values, Fault> {
        let (mut input, mut numbers, mut texts) = (Cursor(&bytes), Vec::new(), Vec::new());
        match (encoding, self.description.physical_type()) {
            _ if count == 0 => {}
            (Encoding::RLE_DICTIONARY | Encoding::PLAIN_DICTIONARY, _) => {
                let (width, known) = (input.u8()? as u8, &self.dictionary);
                packed::runs(input, width.min(32), count, |index| numbers.extend(known.numbers.get(index as usize)))?;
                let values = (numbers.len() == count).then(|| Values { numbers, texts: known.texts.clone() });
                return values.ok_or_else(|| damaged("a value is not in its dictionary"));
            }
            (Encoding::DELTA_BINARY_PACKED, _) => packed::delta(&mut input, count, &mut numbers)?,
            (Encoding::PLAIN, Type::BOOLEAN) => packed::unpack(&bytes, 1, count, |n| numbers.push(n as i64))?,
            (Encoding::PLAIN, Type::INT32) => packed::unpack(&bytes, 32, count, |n| numbers.push(n as i64))?,
            (Encoding::PLAIN, Type::INT64) => packed::unpack(&bytes, 64, count, |n| numbers.push(n as i64))?,
            (Encoding::PLAIN, kind @ (Type::BYTE_ARRAY | Type::FIXED_LEN_BYTE_ARRAY)) => {
                for index in 0..count {
                    let length = if kind == Type::BYTE_ARRAY {
                        input.little(4)?
                    } else {
                        self.description.type_length().max(1) as u64
                    };
                    texts.push(bytes.slice_ref(input.take(length)?));
                    numbers.push(index as i64);
                }
            }
            (encoding, kind) => return Err(damaged(format!("a column of {kind} has the unknown encoding {encoding}"))),
        }
        Ok(Values { numbers, texts: texts.into() })
    }
}
