//! Reads the hours of the functions of a day.

use std::ops::Range;
use std::slice;

use flamestore_block::tables::Columns;
use flamestore_flamegraph::summary::{FunctionHour, Section};
use flamestore_model::Fault;

use super::SummaryReader;
use crate::layout::Table;

const ROWS: u64 = FunctionHour::ROWS as u64;

/// Fetched rows of function_hours.parquet.
pub struct EncodedHours {
    columns: Columns,
    /// Those of each section.
    rows: Vec<Range<u64>>,
}

impl SummaryReader {
    /// Fetches the hours of all functions of some sections. Looking for one function first would cost a round trip.
    pub async fn function_hours(&self, sections: &[Section]) -> Result<EncodedHours, Fault> {
        let rows_of = |section: &Section| {
            let count = (section.functions.end - section.functions.start).saturating_mul(ROWS);
            section.first_function_hour.map_or(0..0, |first| first..first.saturating_add(count))
        };
        let rows = Vec::from_iter(sections.iter().map(rows_of));
        let stored = Vec::from_iter(rows.iter().filter(|rows| !rows.is_empty()).cloned());
        let columns =
            Box::pin(self.files.columns(Table::FUNCTION_HOURS.file(), &["total", "extra_share"], &stored)).await?;
        Ok(EncodedHours { columns, rows })
    }
}

impl EncodedHours {
    /// Takes the index of a function in each section, and returns its hours. It blocks.
    pub fn decode(self, functions: &[Option<u64>]) -> Result<Vec<Vec<FunctionHour>>, Fault> {
        let columns = self.columns.check()?;
        let mut found = Vec::new();
        for (section, function) in self.rows.iter().zip(functions) {
            let Some(function) = function else {
                found.push(vec![FunctionHour::default(); FunctionHour::ROWS]);
                continue;
            };
            let first = section.start + function * ROWS;
            let rows = first..first + ROWS;
            let totals = columns.i64s("total", slice::from_ref(&rows))?;
            let extra_shares = columns.f64s("extra_share", slice::from_ref(&rows))?;
            let hours = totals.into_iter().zip(extra_shares);
            found.push(hours.map(|(total, extra_share)| FunctionHour { total, extra_share }).collect());
        }
        Ok(found)
    }
}
