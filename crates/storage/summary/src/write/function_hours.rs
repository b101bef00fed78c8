//! Writes function_hours.parquet of a day.

use flamestore_block::tables::TableWriter;
use flamestore_flamegraph::summary::FunctionHour;
use flamestore_memory::Scratch;
use flamestore_model::Fault;
use parquet::data_type::ByteArray;

use super::code_sums::CodeSums;
use super::{next_row, without_noise};
use crate::layout::Table;

pub(super) struct HourWriter {
    pub(super) table: TableWriter,
    rows: u64,
}

impl HourWriter {
    pub(super) fn new(spill: &Scratch) -> Result<Self, Fault> {
        Ok(HourWriter { table: Table::FUNCTION_HOURS.writer(spill)?, rows: 0 })
    }

    /// Returns the first row of the section.
    pub(super) fn add(&mut self, key: &[ByteArray; 2], functions: &CodeSums) -> Result<u64, Fault> {
        let first = self.rows;
        self.table.dataset()?;
        for FunctionHour { total, extra_share } in functions.hours() {
            let row = next_row(&mut self.table, key)?;
            row.i64(2, *total);
            row.f64(3, without_noise(*extra_share));
            row.rows(1)?;
            self.rows += 1;
        }
        Ok(first)
    }
}
