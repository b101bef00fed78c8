//! Reads the totals of the functions of some libraries, without the names of any function.

use std::slice;

use flamestore_block::tables::{Checked, Columns, TextFilter, joined};
use flamestore_flamegraph::summary::{CodeAmount, CodeTable, CodeValues, FunctionTotal, LibraryFilter, Section};
use flamestore_model::Fault;

use super::{EncodedCode, SummaryReader};

/// Fetched rows of functions.
pub struct EncodedTotals {
    source: Source,
    sections: Vec<Section>,
}

enum Source {
    Ids(Columns),
    /// The ids are not stored.
    Names(EncodedCode),
}

impl SummaryReader {
    /// Fetches the functions of some sections, which must have the same scope and be in their stored order.
    pub async fn function_totals(&self, sections: Vec<Section>) -> Result<EncodedTotals, Fault> {
        let source = if self.has_function_ids(&sections) {
            Source::Ids(
                self.function_columns(&["library", "function_id", "self_amount", "total_amount"], &sections).await?,
            )
        } else {
            Source::Names(Box::pin(self.code(CodeTable::Functions, sections.clone(), CodeValues::Amounts)).await?)
        };
        Ok(EncodedTotals { source, sections })
    }
}

impl EncodedTotals {
    /// Returns the functions whose library is wanted, in their stored order. It blocks.
    pub fn decode(self, is_wanted: LibraryFilter) -> Result<Vec<FunctionTotal>, Fault> {
        match self.source {
            Source::Ids(columns) => decode_ids(&columns.check()?, &self.sections, is_wanted),
            Source::Names(code) => decode_names(code, &self.sections, is_wanted),
        }
    }
}

fn decode_ids(columns: &Checked, sections: &[Section], is_wanted: LibraryFilter) -> Result<Vec<FunctionTotal>, Fault> {
    let mut libraries = TextFilter::new(columns, "library", is_wanted);
    let mut found = Vec::new();
    for mut left in joined(sections.iter().map(|section| section.functions.clone())) {
        while !left.is_empty() {
            let wanted = libraries.take_page(&mut left)?;
            let Some((first, last)) = wanted.first().zip(wanted.last()) else { continue };
            let rows = *first..*last + 1;
            let ids = columns.i64s("function_id", slice::from_ref(&rows))?;
            let own = columns.f64s("self_amount", slice::from_ref(&rows))?;
            let totals = columns.f64s("total_amount", slice::from_ref(&rows))?;
            for row in wanted {
                let at = (row - rows.start) as usize;
                found.push(FunctionTotal {
                    row,
                    id: ids[at] as u64,
                    amount: CodeAmount { own: own[at], total: totals[at] },
                });
            }
        }
    }
    Ok(found)
}

fn decode_names(
    code: EncodedCode,
    sections: &[Section],
    is_wanted: LibraryFilter,
) -> Result<Vec<FunctionTotal>, Fault> {
    let mut rows = sections.iter().flat_map(|section| section.functions.clone());
    let mut found = Vec::new();
    code.decode(&mut |_, functions| {
        for (function, row) in functions.iter().zip(&mut rows) {
            if is_wanted(function.library) {
                found.push(FunctionTotal { row, id: function.id(), amount: function.amount });
            }
        }
        Ok(())
    })?;
    Ok(found)
}
