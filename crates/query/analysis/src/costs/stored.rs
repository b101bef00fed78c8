//! Adds the functions and libraries of summaries to a table.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_contract::{AmountDecoder, CodeDecoder};
use flamestore_flamegraph::summary::{CodeAmount, CodeTable, CodeValues};
use flamestore_model::Fault;
use flamestore_plan::{Interrupt, PieceRead, add_reads};
use flamestore_tasks::blocking;
use futures::StreamExt;

use super::batches::{Batch, PARALLEL_READS};
use super::rows::StoredPlace;
use super::table::Table;

/// The rows of a section that one name selects. Only the stacks tell how often such functions are together.
#[derive(Default)]
struct Namesakes {
    sum: CodeAmount,
    largest_total: f64,
}

impl Namesakes {
    /// Lowers the total of the next row if together they would cost more than their service.
    fn add(&mut self, amount: &mut CodeAmount, of_service: f64) {
        amount.total = amount.total.min(of_service - self.sum.total).max(0.0);
        self.sum.own += amount.own;
        self.sum.total += amount.total;
        self.largest_total = self.largest_total.max(amount.total);
    }

    /// Whether the total of all is certain, because it cannot be less than their sum.
    fn is_exact(&self) -> bool {
        self.sum.total <= self.largest_total.max(self.sum.own) * (1.0 + 1e-9)
    }
}

/// Adds all functions without their names.
pub(super) async fn add_by_ids(mut table: Table, batches: Vec<Arc<Batch>>) -> Result<Table, Interrupt> {
    let read = |batch: Arc<Batch>| async move { (batch.piece.files.function_amounts(batch.to_read()).await, batch) };
    // One thread adds all batches that have arrived, because its caches and its free memory then serve the next one.
    let mut reads = futures::stream::iter(batches).map(read).buffered(PARALLEL_READS).ready_chunks(PARALLEL_READS);
    while let Some(arrived) = reads.next().await {
        let add_all = move || {
            for (decode, batch) in arrived {
                let window = batch.piece.window;
                let decode = decode.map_err(|fault| Interrupt::not_fetched(window, &fault))?;
                add_amounts(&mut table, &batch, decode).map_err(|fault| Interrupt::not_added(window, fault))?;
            }
            Ok::<_, Interrupt>(table)
        };
        table = blocking(add_all).await??;
    }
    Ok(table)
}

fn add_amounts(table: &mut Table, batch: &Batch, decode: AmountDecoder) -> Result<(), Fault> {
    let mut next_row = 0;
    decode(&mut |at, amounts| {
        let stored = &batch.sections[at];
        let row = stored.section.functions.start.max(next_row);
        next_row = row + amounts.len() as u64;
        let place = StoredPlace { batch: batch.number, offset: (row - batch.first_function_row()) as u32 };
        table.rows.add_stored(stored.part(), amounts, stored.scales, place)
    })
}

/// Reads the names of the largest functions that were added by their ids.
pub(super) async fn add_names(table: Table, batches: &[Arc<Batch>]) -> Result<Table, Interrupt> {
    let mut reads = Vec::new();
    for places in table.rows.places_of_names().chunk_by(|a, b| a.batch == b.batch) {
        let batch = batches[places[0].batch as usize].clone();
        let rows = Vec::from_iter(places.iter().map(|place| batch.first_function_row() + u64::from(place.offset)));
        let window = batch.piece.window;
        let fetch = async move { Ok((batch.names(&rows).await?, batch, rows)) };
        reads.push(PieceRead::new(window, fetch, |table: &mut Table, (decode, batch, rows), _| {
            decode(&mut |at, named| table.set_names(&named[0], batch.section_of(rows[at]).part()))
        }));
    }
    add_reads(table, reads, PARALLEL_READS).await
}

/// Adds the rows that the table selects by their names.
pub(super) async fn add_by_names(table: Table, code: CodeTable, batches: Vec<Arc<Batch>>) -> Result<Table, Interrupt> {
    let mut reads = Vec::new();
    for batch in batches {
        let window = batch.piece.window;
        let fetch =
            async move { Ok((batch.piece.files.code(code, batch.to_read(), CodeValues::Amounts).await?, batch)) };
        reads.push(PieceRead::new(window, fetch, move |table: &mut Table, (decode, batch), missed| {
            let uncertain = add_code(table, code, &batch, decode)?;
            if batch.piece.is_final {
                table.has_upper_bounds |= !uncertain.is_empty();
            } else {
                missed.extend(uncertain);
            }
            Ok(())
        }));
    }
    add_reads(table, reads, PARALLEL_READS).await
}

/// Returns the services in which the total of namesakes, or the file of a label, is uncertain.
fn add_code(table: &mut Table, code: CodeTable, batch: &Batch, decode: CodeDecoder) -> Result<BTreeSet<String>, Fault> {
    let joins_functions =
        code == CodeTable::Functions && table.choice.function.is_some() && table.choice.by != "function";
    let mut selected = BTreeMap::<usize, Namesakes>::new();
    let mut uncertain = BTreeSet::new();
    decode(&mut |at, rows| {
        let stored = &batch.sections[at];
        if rows.iter().any(|row| table.choice.may_be_other_file(row)) {
            uncertain.insert(at);
        }
        for row in rows.iter_mut().filter(|row| joins_functions && table.selects(row)) {
            selected.entry(at).or_default().add(&mut row.amount, stored.section.amount);
        }
        table.add_code(code, rows, stored.part(), stored.scales)
    })?;
    uncertain.extend(selected.iter().filter(|(_, namesakes)| !namesakes.is_exact()).map(|(at, _)| *at));
    Ok(uncertain.into_iter().map(|at| batch.sections[at].section.service.to_string()).collect())
}
