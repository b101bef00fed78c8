//! Reads the functions of a summary by their ids. This code is hot: a month of a fleet has hundreds of millions of rows.

use std::slice;

use flamestore_block::tables::{Checked, Columns};
use flamestore_flamegraph::summary::{AmountVisitor, CodeAmount, CodeTable, CodeValues, FunctionAmount, Section};
use flamestore_model::Fault;

use super::{EncodedCode, SummaryReader};

/// Maximum number of rows that are decoded at once.
const DECODED_ROWS: usize = 2048;

/// Fetched rows of functions.
pub struct EncodedAmounts(Source);

enum Source {
    Ids(Columns, Vec<Section>),
    /// The ids are not stored.
    Names(EncodedCode),
}

impl SummaryReader {
    /// Fetches the functions of some sections, which must have the same scope and be in their stored order.
    pub async fn function_amounts(&self, sections: Vec<Section>) -> Result<EncodedAmounts, Fault> {
        if !self.has_function_ids(&sections) {
            let names = Box::pin(self.code(CodeTable::Functions, sections, CodeValues::Amounts)).await?;
            return Ok(EncodedAmounts(Source::Names(names)));
        }
        let columns = self.function_columns(&["function_id", "self_amount", "total_amount"], &sections).await?;
        Ok(EncodedAmounts(Source::Ids(columns, sections)))
    }
}

impl EncodedAmounts {
    /// It blocks.
    pub fn decode(self, found: &mut AmountVisitor<'_>) -> Result<(), Fault> {
        match self.0 {
            Source::Ids(columns, sections) => decode_ids(&columns.check()?, &sections, found),
            Source::Names(code) => code.decode(&mut |at, rows| {
                let amounts = rows.iter().map(|row| FunctionAmount { id: row.id(), amount: row.amount });
                found(at, &Vec::from_iter(amounts))
            }),
        }
    }
}

fn decode_ids(columns: &Checked, sections: &[Section], found: &mut AmountVisitor<'_>) -> Result<(), Fault> {
    let mut decoded = Vec::with_capacity(DECODED_ROWS);
    for (at, section) in sections.iter().enumerate() {
        for start in section.functions.clone().step_by(DECODED_ROWS) {
            let rows = start..section.functions.end.min(start + DECODED_ROWS as u64);
            let ids = columns.i64s("function_id", slice::from_ref(&rows))?;
            let own = columns.f64s("self_amount", slice::from_ref(&rows))?;
            let total = columns.f64s("total_amount", slice::from_ref(&rows))?;
            let amounts = own.into_iter().zip(total).map(|(own, total)| CodeAmount { own, total });
            decoded.clear();
            decoded.extend(ids.into_iter().zip(amounts).map(|(id, amount)| FunctionAmount { id: id as u64, amount }));
            found(at, &decoded)?;
        }
    }
    Ok(())
}
