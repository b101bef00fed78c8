//! Adds the functions and libraries of summaries to a table.
//!
//! Each function returns `None` if it has added to `skipped`, so that the request needs a new plan.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_contract::{AmountDecoder, CodeDecoder};
use flamestore_flamegraph::summary::{CodeAmount, CodeTable, CodeValues};
use flamestore_model::{Fault, TimeRange};
use flamestore_tasks::blocking;
use futures::StreamExt;

use super::batches::{Batch, PARALLEL_READS};
use super::rows::StoredPlace;
use super::table::Table;
use crate::summaries::plan::Skipped;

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

/// The summary of a window could not be read, or not be added. The second can also be due to the limits of the request.
enum Failed {
    Read(TimeRange, Fault),
    Add(TimeRange, Fault),
}

/// Adds all functions without their names.
pub(super) async fn add_by_ids(
    mut table: Table,
    batches: Vec<Arc<Batch>>,
    skipped: &mut Skipped,
) -> Result<Option<Table>, Fault> {
    let read = |batch: Arc<Batch>| async move { (batch.piece.files.function_amounts(batch.to_read()).await, batch) };
    // One thread adds all batches that have arrived, because its caches and its free memory then serve the next one.
    let mut reads = futures::stream::iter(batches).map(read).buffered(PARALLEL_READS).ready_chunks(PARALLEL_READS);
    while let Some(arrived) = reads.next().await {
        let add_all = move || {
            for (decode, batch) in arrived {
                let window = batch.piece.window;
                let decode = decode.map_err(|fault| Failed::Read(window, fault))?;
                add_amounts(&mut table, &batch, decode).map_err(|fault| Failed::Add(window, fault))?;
            }
            Ok(table)
        };
        table = match blocking(add_all).await? {
            Ok(table) => table,
            Err(Failed::Add(_, fault)) if !fault.is_data_loss() => return Err(fault),
            Err(Failed::Read(window, fault) | Failed::Add(window, fault)) => {
                return Ok(skipped.unless_read(window, Err(fault)));
            }
        };
    }
    Ok(Some(table))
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
pub(super) async fn add_names(
    mut table: Table,
    batches: &[Arc<Batch>],
    skipped: &mut Skipped,
) -> Result<Option<Table>, Fault> {
    let mut reads = Vec::new();
    for places in table.rows.places_of_names().chunk_by(|a, b| a.batch == b.batch) {
        let batch = batches[places[0].batch as usize].clone();
        let rows = Vec::from_iter(places.iter().map(|place| batch.first_function_row() + u64::from(place.offset)));
        reads.push(async move { (batch.names(&rows).await, batch, rows) });
    }
    let mut reads = futures::stream::iter(reads).buffered(PARALLEL_READS);
    while let Some((decode, batch, rows)) = reads.next().await {
        let window = batch.piece.window;
        let add = move |decode: CodeDecoder| {
            decode(&mut |at, named| table.set_names(&named[0], batch.section_of(rows[at]).part())).map(|()| table)
        };
        let Some(added) = skipped.add_unless_damaged(window, decode, add).await? else { return Ok(None) };
        table = added;
    }
    Ok(Some(table))
}

/// Adds the rows that the table selects by their names.
pub(super) async fn add_by_names(
    mut table: Table,
    code: CodeTable,
    batches: Vec<Arc<Batch>>,
    skipped: &mut Skipped,
) -> Result<Option<Table>, Fault> {
    let read = |batch: Arc<Batch>| async move {
        (batch.piece.files.code(code, batch.to_read(), CodeValues::Amounts).await, batch)
    };
    let mut reads = futures::stream::iter(batches).map(read).buffered(PARALLEL_READS);
    let mut is_complete = true;
    while let Some((decode, batch)) = reads.next().await {
        let piece = batch.piece.clone();
        let add = move |decode| add_code(&mut table, code, &batch, decode).map(|uncertain| (table, uncertain));
        let Some((added, uncertain)) = skipped.add_unless_damaged(piece.window, decode, add).await? else {
            return Ok(None);
        };
        table = added;
        if uncertain.is_empty() {
            continue;
        }
        if piece.is_final {
            table.has_upper_bounds = true;
        } else {
            is_complete = false;
            skipped.services.entry(piece.window).or_default().extend(uncertain);
        }
    }
    Ok(is_complete.then_some(table))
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
