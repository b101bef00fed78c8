//! Reads one column of a range of rows sequentially.

use std::ops::Range;
use std::sync::Arc;

use flamestore_model::Fault;
use parquet::data_type::DataType;

use crate::read::columns::{Checked, Cursor, Decoded};
use crate::refusal::corrupt;

/// A sequential cursor in a column. It keeps one page in memory.
pub(crate) struct Column<T: DataType> {
    columns: Arc<Checked>,
    path: &'static str,
    cursor: Option<Cursor<T>>,
    next: u64,
}

impl<T: DataType> Column<T> {
    pub(crate) fn from(columns: &Arc<Checked>, path: &'static str, first: u64) -> Self {
        Column { columns: columns.clone(), path, cursor: columns.take_cursor(path), next: first }
    }

    pub(crate) fn skip(&mut self, rows: u64) {
        self.next += rows;
    }

    /// Replaces the content of `out` by the next rows.
    pub(crate) fn read(&mut self, rows: u64, out: &mut Decoded<T::T>) -> Result<(), Fault> {
        out.values.clear();
        out.definition_levels.clear();
        out.repetition_levels.clear();
        let end = self.next + rows;
        for (group, part) in self.columns.footer().by_group(&(self.next..end)) {
            let cursor = Cursor::at(&mut self.cursor, &self.columns, self.path, group, part.start)?;
            cursor.read(part.end - part.start, out)?;
        }
        self.next = end;
        Ok(())
    }

    /// Replaces `values` with those of some rows, of a column without nulls.
    pub(crate) fn values_of(&mut self, rows: Range<u64>, values: &mut Vec<T::T>) -> Result<(), Fault> {
        let mut decoded = Decoded { values: std::mem::take(values), ..Decoded::none() };
        self.next = rows.start;
        self.required(rows.end - rows.start, &mut decoded)?;
        *values = decoded.values;
        Ok(())
    }

    /// Like [`Column::read`], for a column without nulls.
    pub(crate) fn required(&mut self, rows: u64, out: &mut Decoded<T::T>) -> Result<(), Fault> {
        self.read(rows, out)?;
        if out.values.len() as u64 != rows {
            let what = format_args!("column {} does not have one value per row", self.path);
            return Err(corrupt(self.columns.name(), what));
        }
        Ok(())
    }
}

impl<T: DataType> Drop for Column<T> {
    fn drop(&mut self) {
        self.columns.keep_cursor(self.cursor.take());
    }
}

impl<V: Clone> Decoded<V> {
    pub(crate) fn none() -> Self {
        Decoded { values: Vec::new(), definition_levels: Vec::new(), repetition_levels: Vec::new() }
    }

    /// The value of row `i`. `*next` is the number of values of the previous rows.
    pub(crate) fn take(&self, i: usize, next: &mut usize) -> Option<&V> {
        if !self.definition_levels.is_empty() && self.definition_levels.get(i).is_none_or(|level| *level == 0) {
            return None;
        }
        let value = self.values.get(*next);
        *next += 1;
        value
    }
}

/// Splits rows into portions that are decoded at once.
pub(crate) struct Portions {
    left: Range<u64>,
    most: u64,
    /// Number of rows of the current portion, and how many of them were read.
    pub(crate) rows: usize,
    pub(crate) taken: usize,
}

impl Portions {
    pub(crate) fn of(left: Range<u64>, most: u64) -> Self {
        Portions { left, most, rows: 0, taken: 0 }
    }

    /// Returns whether there is another row. If the second value is `Some(n)`, the caller must first decode the next
    /// `n` rows.
    pub(crate) fn more(&mut self) -> (bool, Option<u64>) {
        if self.taken < self.rows {
            return (true, None);
        }
        let n = self.most.min(self.left.end.saturating_sub(self.left.start));
        if n == 0 {
            return (false, None);
        }
        self.left.start += n;
        (self.rows, self.taken) = (n as usize, 0);
        (true, Some(n))
    }

    /// Advances to the next row and returns its index in the portion.
    pub(crate) fn take(&mut self) -> usize {
        self.taken += 1;
        self.taken - 1
    }
}
