//! Reads the functions and libraries of a summary.

use std::ops::Range;
use std::slice;

use flamestore_block::tables::{Checked, Columns, TextCursor, corrupt};
use flamestore_flamegraph::CodeCost;
use flamestore_flamegraph::summary::{CodeAmount, CodeRow, CodeTable, CodeValues, CodeVisitor, Section};
use flamestore_model::Fault;
use flamestore_model::frame::CodeKind;

use super::{SummaryReader, scope_of, table_of, version1};
use crate::layout::Table;

/// Maximum number of rows that are decoded at once. They fit into the first cache of a core.
const DECODED_ROWS: u64 = 256;

/// Fetched rows of functions or libraries.
pub struct EncodedCode {
    columns: Columns,
    table: CodeTable,
    sections: Vec<Section>,
    is_version1: bool,
    values: CodeValues,
}

/// The columns of text. A table of libraries has no functions, and version 1 has no files.
struct Names<'c> {
    library: Option<TextCursor<'c>>,
    kind: Option<TextCursor<'c>>,
    function: Option<TextCursor<'c>>,
    file: Option<TextCursor<'c>>,
}

impl SummaryReader {
    /// Fetches the functions or libraries of some sections, which must have the same scope and be in their stored order.
    pub async fn code(
        &self,
        table: CodeTable,
        sections: Vec<Section>,
        values: CodeValues,
    ) -> Result<EncodedCode, Fault> {
        // Version 1 has no amounts.
        let values = if self.is_version1() { CodeValues::All } else { values };
        let skipped: &[&str] = match values {
            CodeValues::None => &["function_id", "self", "total", "self_amount", "total_amount"],
            CodeValues::Amounts => &["function_id", "self", "total"],
            CodeValues::All => &["function_id"],
            CodeValues::Totals => &["function_id", "self", "self_amount", "library", "kind"],
        };
        let rows: Vec<_> = sections.iter().map(|section| section.rows(table)).collect();
        let columns = self.columns(Table(scope_of(&sections), table_of(table)), skipped, &rows).await?;
        Ok(EncodedCode { columns, table, sections, is_version1: self.is_version1(), values })
    }
}

impl EncodedCode {
    /// It blocks.
    pub fn decode(self, found: &mut CodeVisitor<'_>) -> Result<(), Fault> {
        let columns = &self.columns.check()?;
        let has_functions = self.table == CodeTable::Functions;
        let has_origins = self.values != CodeValues::Totals;
        let mut names = Names {
            library: has_origins.then(|| TextCursor::new(columns, "library")),
            kind: has_origins.then(|| TextCursor::new(columns, "kind")),
            function: has_functions.then(|| TextCursor::new(columns, "function")),
            file: (has_functions && !self.is_version1).then(|| TextCursor::new(columns, "file")),
        };
        for (at, section) in self.sections.iter().enumerate() {
            let mut left = section.rows(self.table);
            while !left.is_empty() {
                let rows = left.start..names.seek(left.start)?.min(left.end).min(left.start + DECODED_ROWS);
                left.start = rows.end;
                let decoded = names.rows(rows.clone());
                let mut decoded = decoded.ok_or_else(|| corrupt(columns.name(), "it has an unknown kind of code"))?;
                match self.values {
                    CodeValues::None => {}
                    CodeValues::Totals => set_totals(&mut decoded, columns, &rows)?,
                    CodeValues::Amounts => set_amounts(&mut decoded, columns, &rows)?,
                    CodeValues::All if self.is_version1 => {
                        set_plain_sums(&mut decoded, columns, &rows)?;
                        decoded.iter_mut().for_each(|row| row.amount = version1::code_amount(section, row.cost));
                    }
                    CodeValues::All => {
                        set_plain_sums(&mut decoded, columns, &rows)?;
                        set_amounts(&mut decoded, columns, &rows)?;
                    }
                }
                found(at, &mut decoded)?;
            }
        }
        Ok(())
    }
}

impl Names<'_> {
    /// Moves to a row. Returns the end of the rows that all columns have decoded.
    fn seek(&mut self, row: u64) -> Result<u64, Fault> {
        let cursors = [&mut self.library, &mut self.kind, &mut self.function, &mut self.file].into_iter().flatten();
        let mut end = u64::MAX;
        for cursor in cursors {
            end = end.min(cursor.seek(row)?);
        }
        Ok(end)
    }

    /// Returns rows without values, or `None` if a kind is unknown.
    fn rows(&self, rows: Range<u64>) -> Option<Vec<CodeRow<'_>>> {
        let mut decoded = Vec::with_capacity((rows.end - rows.start) as usize);
        for row in rows {
            let library = self.library.as_ref().map_or("", |column| column.get(row));
            let kind = match &self.kind {
                Some(column) => CodeKind::of_stored(column.get(row), library)?,
                None => CodeKind::Unknown,
            };
            decoded.push(CodeRow {
                function: self.function.as_ref().map_or("", |column| column.get(row)),
                file: self.file.as_ref().map_or("", |column| column.get(row)),
                library,
                kind,
                cost: CodeCost::default(),
                amount: CodeAmount::default(),
            });
        }
        Some(decoded)
    }
}

fn set_plain_sums(decoded: &mut [CodeRow<'_>], columns: &Checked, rows: &Range<u64>) -> Result<(), Fault> {
    let own = columns.i64s("self", slice::from_ref(rows))?;
    let total = columns.i64s("total", slice::from_ref(rows))?;
    for (at, row) in decoded.iter_mut().enumerate() {
        row.cost = CodeCost { self_value: own[at], total: total[at] };
    }
    Ok(())
}

fn set_totals(decoded: &mut [CodeRow<'_>], columns: &Checked, rows: &Range<u64>) -> Result<(), Fault> {
    let total = columns.i64s("total", slice::from_ref(rows))?;
    let amount = columns.f64s("total_amount", slice::from_ref(rows))?;
    for (at, row) in decoded.iter_mut().enumerate() {
        row.cost.total = total[at];
        row.amount.total = amount[at];
    }
    Ok(())
}

fn set_amounts(decoded: &mut [CodeRow<'_>], columns: &Checked, rows: &Range<u64>) -> Result<(), Fault> {
    let own = columns.f64s("self_amount", slice::from_ref(rows))?;
    let total = columns.f64s("total_amount", slice::from_ref(rows))?;
    for (at, row) in decoded.iter_mut().enumerate() {
        row.amount = CodeAmount { own: own[at], total: total[at] };
    }
    Ok(())
}
