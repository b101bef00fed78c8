//! Reads a required column of text page by page. This code is hot: the costs of a fleet read hundreds of millions of names.
//!
//! The library counts a reference for each value, and validates each on its own. That took half of the time of such a query.

use std::ops::Range;

use flamestore_codec::wire::read_varint;
use flamestore_model::Fault;
use parquet::basic::{Encoding, Type};
use parquet::column::page::{Page, PageReader};

use crate::read::columns::Checked;
use crate::refusal::{corrupt, unreadable};

/// The writer puts at most 64 Ki rows into a page. The limit keeps a damaged header from claiming memory.
const MAX_PAGE_ROWS: usize = 1 << 20;

/// It moves forwards only. Rows are those of the file.
pub struct TextCursor<'c> {
    columns: &'c Checked,
    path: &'static str,
    /// The remaining pages of the open row group, which ends before `group_end`.
    pages: Option<Box<dyn PageReader>>,
    group_end: u64,
    dictionary: Texts,
    /// The rows of the last page that was read or skipped.
    rows: Range<u64>,
    values: PageValues,
}

enum PageValues {
    Plain(Texts),
    /// Each is within the dictionary.
    Indexes(Vec<u32>),
}

/// Strings in one allocation.
#[derive(Default)]
struct Texts {
    all: String,
    /// The start of each string and the end of the last one, at boundaries of characters.
    offsets: Vec<usize>,
}

impl<'c> TextCursor<'c> {
    pub fn new(columns: &'c Checked, path: &'static str) -> Self {
        let values = PageValues::Indexes(Vec::new());
        TextCursor { columns, path, pages: None, group_end: 0, dictionary: Texts::default(), rows: 0..0, values }
    }

    /// Decodes the page that has a row. Returns the end of its rows.
    pub fn seek(&mut self, row: u64) -> Result<u64, Fault> {
        if row >= self.group_end {
            self.open_group(row)?;
        }
        while !self.rows.contains(&row) {
            self.next_page(row)?;
        }
        Ok(self.rows.end)
    }

    /// The row must be in the page of the last [`TextCursor::seek`].
    #[inline]
    pub fn get(&self, row: u64) -> &str {
        let at = (row - self.rows.start) as usize;
        match &self.values {
            PageValues::Plain(texts) => texts.get(at),
            PageValues::Indexes(indexes) => self.dictionary.get(indexes[at] as usize),
        }
    }

    fn open_group(&mut self, row: u64) -> Result<(), Fault> {
        let footer = self.columns.footer();
        let (group, _) = footer.by_group(&(row..row + 1)).next().ok_or_else(|| self.damaged())?;
        self.pages = Some(self.columns.pages_of(self.path, group, Type::BYTE_ARRAY)?.pages);
        self.rows = footer.group_rows[group]..footer.group_rows[group];
        self.group_end = footer.group_rows[group + 1];
        self.dictionary = Texts::default();
        Ok(())
    }

    /// Skips the next page if it ends before the row.
    fn next_page(&mut self, row: u64) -> Result<(), Fault> {
        let unreadable = unreadable(self.columns.name());
        let start = self.rows.end;
        let Some(pages) = self.pages.as_mut().filter(|_| row >= start) else { return Err(self.damaged()) };
        let next = pages.peek_next_page().map_err(&unreadable)?;
        let end = next.and_then(|page| page.num_rows).map(|rows| start.saturating_add(rows as u64));
        if let Some(end) = end.filter(|end| *end <= row) {
            self.rows = end..end;
            return pages.skip_next_page().map_err(unreadable);
        }
        let page = pages.get_next_page().map_err(unreadable)?;
        let is_decoded = page.and_then(|page| self.decode(&page)).is_some();
        if is_decoded && end.is_none_or(|end| end == self.rows.end) { Ok(()) } else { Err(self.damaged()) }
    }

    /// Returns `None` if the page is damaged.
    fn decode(&mut self, page: &Page) -> Option<()> {
        let count = Some(page.num_values() as usize).filter(|count| *count <= MAX_PAGE_ROWS)?;
        self.values = match page {
            Page::DictionaryPage { buf, .. } if self.rows.is_empty() => {
                self.dictionary = Texts::decode(buf, count)?;
                return Some(());
            }
            Page::DataPage { buf, encoding: Encoding::PLAIN, .. } => PageValues::Plain(Texts::decode(buf, count)?),
            Page::DataPage { buf, encoding: Encoding::RLE_DICTIONARY, .. } => {
                let indexes = decode_indexes(buf, count)?;
                let largest = indexes.iter().max().map(|index| *index as usize);
                largest.is_none_or(|index| index < self.dictionary.len()).then_some(PageValues::Indexes(indexes))?
            }
            _ => return None,
        };
        self.rows = self.rows.end..self.rows.end + count as u64;
        Some(())
    }

    fn damaged(&self) -> Fault {
        corrupt(self.columns.name(), format_args!("the pages of column {} are not valid text", self.path))
    }
}

/// Finds the rows whose text passes a test. Each entry of a dictionary is tested once.
pub struct TextFilter<'c> {
    cursor: TextCursor<'c>,
    is_wanted: fn(&str) -> bool,
    /// For each entry of the dictionary of the cursor.
    verdicts: Vec<bool>,
}

impl<'c> TextFilter<'c> {
    pub fn new(columns: &'c Checked, path: &'static str, is_wanted: fn(&str) -> bool) -> Self {
        TextFilter { cursor: TextCursor::new(columns, path), is_wanted, verdicts: Vec::new() }
    }

    /// Removes the rows of one page from the start of `left`, and returns the wanted ones.
    pub fn take_page(&mut self, left: &mut Range<u64>) -> Result<Vec<u64>, Fault> {
        let TextFilter { cursor, is_wanted, verdicts } = self;
        let is_new_group = left.start >= cursor.group_end;
        let rows = left.start..cursor.seek(left.start)?.min(left.end);
        left.start = rows.end;
        if is_new_group || verdicts.len() != cursor.dictionary.len() {
            *verdicts = (0..cursor.dictionary.len()).map(|index| is_wanted(cursor.dictionary.get(index))).collect();
        }
        Ok(match &cursor.values {
            PageValues::Plain(_) => rows.filter(|row| is_wanted(cursor.get(*row))).collect(),
            PageValues::Indexes(indexes) => {
                rows.filter(|row| verdicts[indexes[(row - cursor.rows.start) as usize] as usize]).collect()
            }
        })
    }
}

impl Texts {
    /// Decodes Parquet's plain encoding, in which each string follows its length.
    fn decode(mut bytes: &[u8], count: usize) -> Option<Self> {
        let mut all = Vec::with_capacity(bytes.len());
        let mut offsets = Vec::with_capacity(count + 1);
        offsets.push(0);
        for _ in 0..count {
            let (length, rest) = bytes.split_first_chunk()?;
            let (text, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
            all.extend_from_slice(text);
            offsets.push(all.len());
            bytes = rest;
        }
        let all = String::from_utf8(all).ok()?;
        offsets.iter().all(|offset| all.is_char_boundary(*offset)).then_some(Texts { all, offsets })
    }

    fn len(&self) -> usize {
        self.offsets.len().saturating_sub(1)
    }

    #[inline]
    fn get(&self, index: usize) -> &str {
        &self.all[self.offsets[index]..self.offsets[index + 1]]
    }
}

/// Decodes Parquet's `RLE_DICTIONARY`: a bit width, and then runs that are either one repeated value or bit-packed.
fn decode_indexes(bytes: &[u8], count: usize) -> Option<Vec<u32>> {
    let (width, mut bytes) = bytes.split_first().filter(|(width, _)| **width <= 32)?;
    let width = usize::from(*width);
    let mut indexes = Vec::with_capacity(count);
    while indexes.len() < count {
        let header = u32::try_from(read_varint(&mut bytes)?).ok()? as usize;
        let left = count - indexes.len();
        let run_bytes = if header.is_multiple_of(2) {
            indexes.resize(indexes.len() + left.min(header / 2), bits_at(bytes, 0, width));
            width.div_ceil(8)
        } else {
            let values = left.min(header / 2 * 8);
            indexes.extend((0..values).map(|at| bits_at(bytes, at * width, width)));
            (values * width).div_ceil(8)
        };
        bytes = bytes.get(run_bytes..)?;
    }
    Some(indexes)
}

/// Bits beyond the end are 0.
#[inline]
fn bits_at(bytes: &[u8], first_bit: usize, width: usize) -> u32 {
    let rest = bytes.get(first_bit / 8..).unwrap_or_default();
    let word = match rest.first_chunk() {
        Some(word) => u64::from_le_bytes(*word),
        None => rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    };
    ((word >> (first_bit % 8)) & ((1 << width) - 1)) as u32
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn repeated_and_packed_runs_follow_each_other() {
        // The packed run is the example of Parquet's specification.
        let page = [3, 0b110, 5, 0b11, 0b1000_1000, 0b1100_0110, 0b1111_1010, 0x80, 0x02, 1];
        let expected = [vec![5; 3], (0..8).collect(), vec![1; 128]].concat();
        assert_eq!(decode_indexes(&page, expected.len()), Some(expected));
        assert_eq!(decode_indexes(&page[..6], 11), None);
    }

    #[test]
    fn a_character_must_not_span_two_strings() {
        assert_eq!(Texts::decode(b"\x02\0\0\0\xc3\xa4\0\0\0\0", 2).unwrap().get(0), "\u{e4}");
        assert!(Texts::decode(b"\x01\0\0\0\xc3\x01\0\0\0\xa4", 2).is_none());
    }

    proptest! {
        #[test]
        fn any_page_gives_all_its_values_or_none(bytes in prop::collection::vec(0u8..40, 0..60), count in 0usize..50) {
            prop_assert!(decode_indexes(&bytes, count).is_none_or(|indexes| indexes.len() == count));
            prop_assert!(Texts::decode(&bytes, count).is_none_or(|texts| texts.len() == count));
        }
    }
}
