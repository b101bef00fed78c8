//! Adds the functions and libraries of summaries to a table.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_contract::{AmountDecoder, CodeDecoder};
use flamestore_flamegraph::summary::{CodeAmount, CodeTable, Section};
use flamestore_model::Fault;
use futures::StreamExt;

use super::parts::Parts;
use super::rows::{Candidate, StoredPlace};
use super::table::Table;
use crate::summaries::plan::{ChosenSection, Piece, Plan, Skipped, nanos};

/// The rows of a table are fetched in parts of about this size, and this many parts concurrently.
const ROWS_PER_READ: u64 = 128 << 10;
const PARALLEL_READS: usize = 16;

/// A section of a summary, and the part to which it belongs.
#[derive(Clone)]
pub(super) struct Stored {
    pub(super) section: Section,
    pub(super) part: usize,
    /// The fraction of its window that is in the range.
    pub(super) fraction: f64,
}

/// Sections of one summary that are read together.
pub(super) struct Batch {
    piece: Arc<Piece>,
    pub(super) sections: Vec<Stored>,
}

pub(super) fn stored_sections(plan: &Plan, all: &Parts, code: CodeTable) -> Vec<Batch> {
    let numbers = all.numbers();
    let has_label = all.group_by.len() > 1;
    let mut batches: Vec<Batch> = Vec::new();
    for piece in &plan.pieces {
        let fraction = nanos(piece.range) as f64 / nanos(piece.window) as f64;
        let mut stored = Vec::new();
        for ChosenSection { section, labels } in &piece.sections {
            let value = if has_label { labels.first().map_or("", |(_, value)| value) } else { &section.service };
            let part = numbers.get(&(&*section.service, value));
            stored.extend(part.map(|part| Stored { section: section.clone(), part: *part, fraction }));
        }
        let read_of = |stored: &Stored| stored.section.rows(code).start / ROWS_PER_READ;
        batches.extend(
            stored
                .chunk_by(|a, b| read_of(a) == read_of(b))
                .map(|batch| Batch { piece: piece.clone(), sections: batch.to_vec() }),
        );
    }
    // The rows of the same services follow each other, so their sums stay in the cache of the CPU.
    batches.sort_by(|a, b| a.sections[0].section.service.cmp(&b.sections[0].section.service));
    batches
}

impl Batch {
    fn to_read(&self) -> Vec<Section> {
        self.sections.iter().map(|stored| stored.section.clone()).collect()
    }
}

/// Its methods return `None` if they have added to `skipped`, so that the request needs a new plan.
pub(super) struct StoredRows {
    all: Arc<Parts>,
    /// For each part, the cost of an amount of 1.
    scales: Arc<[f64]>,
    /// Some cost may be too high, and no samples remain to tell.
    pub(super) has_upper_bounds: bool,
}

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

impl StoredRows {
    pub(super) fn new(all: Arc<Parts>, scales: Vec<f64>) -> Self {
        StoredRows { all, scales: scales.into(), has_upper_bounds: false }
    }

    /// Adds all functions by their ids, and then reads the names of the largest.
    pub(super) async fn add_by_ids(
        &self,
        mut table: Table,
        batches: Vec<Batch>,
        skipped: &mut Skipped,
    ) -> Result<Option<Table>, Fault> {
        let batches: Arc<[Batch]> = batches.into();
        let read = |number: usize| {
            let batch = &batches[number];
            async move { (number, batch.piece.files.function_amounts(batch.to_read()).await) }
        };
        let mut reads = futures::stream::iter(0..batches.len()).map(read).buffered(PARALLEL_READS);
        while let Some((number, decode)) = reads.next().await {
            let window = batches[number].piece.window;
            let all = self.all.clone();
            let scales = self.scales.clone();
            let batches = batches.clone();
            let add = move |decode: AmountDecoder| {
                decode(&mut |at, amounts| {
                    let Stored { part, fraction, .. } = batches[number].sections[at];
                    let describe = |_| Candidate::stored_in(StoredPlace { batch: number, section: at });
                    table.rows.add(&all.parts[part], amounts, scales[part] * fraction, &describe)
                })?;
                Ok(table)
            };
            let Some(added) = skipped.add_unless_damaged(window, decode, add).await? else { return Ok(None) };
            table = added;
        }
        self.read_names(table, &batches, skipped).await
    }

    async fn read_names(
        &self,
        mut table: Table,
        batches: &[Batch],
        skipped: &mut Skipped,
    ) -> Result<Option<Table>, Fault> {
        let places = Vec::from_iter(table.rows.places_of_names());
        let by_batch = Vec::from_iter(places.chunk_by(|a, b| a.batch == b.batch).map(<[_]>::to_vec));
        let read = |places: Vec<StoredPlace>| async move {
            let Batch { piece, sections } = &batches[places[0].batch];
            let sections = places.iter().map(|place| sections[place.section].clone()).collect();
            let batch = Batch { piece: piece.clone(), sections };
            (piece.files.code(CodeTable::Functions, batch.to_read()).await, batch, places)
        };
        let mut reads = futures::stream::iter(by_batch).map(read).buffered(PARALLEL_READS);
        while let Some((decode, Batch { piece, sections }, places)) = reads.next().await {
            let all = self.all.clone();
            let add = move |decode: CodeDecoder| {
                decode(&mut |at, rows| {
                    table.add_names(places[at], rows, &all.parts[sections[at].part]);
                    Ok(())
                })?;
                Ok(table)
            };
            let Some(added) = skipped.add_unless_damaged(piece.window, decode, add).await? else { return Ok(None) };
            table = added;
        }
        let Some(unnamed) = table.rows.places_of_names().pop_first() else { return Ok(Some(table)) };
        let Batch { piece, sections } = &batches[unnamed.batch];
        let service = &sections[unnamed.section].section.service;
        let fault = Fault::corrupt(format!("the id of a function of {service} does not fit its names"));
        tracing::warn!(window = ?piece.window, %fault, "a summary cannot be read: the samples are read instead");
        Ok(skipped.unless_read(piece.window, Err(fault)))
    }

    /// Adds the rows that the table selects by their names.
    pub(super) async fn add(
        &mut self,
        mut table: Table,
        code: CodeTable,
        batches: Vec<Batch>,
        skipped: &mut Skipped,
    ) -> Result<Option<Table>, Fault> {
        let read = move |batch: Batch| async move { (batch.piece.files.code(code, batch.to_read()).await, batch) };
        let mut reads = futures::stream::iter(batches).map(read).buffered(PARALLEL_READS);
        let joins_functions =
            code == CodeTable::Functions && table.choice.function.is_some() && table.choice.by != "function";
        let mut is_complete = true;
        while let Some((decode, Batch { piece, sections })) = reads.next().await {
            let all = self.all.clone();
            let scales = self.scales.clone();
            let add = move |decode: CodeDecoder| {
                let mut selected = BTreeMap::<usize, Namesakes>::new();
                decode(&mut |at, rows| {
                    let Stored { section, part, fraction } = &sections[at];
                    for row in rows.iter_mut().filter(|row| joins_functions && table.selects(row)) {
                        selected.entry(at).or_default().add(&mut row.amount, section.amount);
                    }
                    table.add_code(code, rows, &all.parts[*part], scales[*part] * fraction)
                })?;
                let uncertain = selected.iter().filter(|(_, namesakes)| !namesakes.is_exact());
                let services: BTreeSet<String> =
                    uncertain.map(|(at, _)| sections[*at].section.service.to_string()).collect();
                Ok::<_, Fault>((table, services))
            };
            let Some((added, uncertain)) = skipped.add_unless_damaged(piece.window, decode, add).await? else {
                return Ok(None);
            };
            table = added;
            if uncertain.is_empty() {
                continue;
            }
            if piece.is_final {
                self.has_upper_bounds = true;
            } else {
                is_complete = false;
                skipped.services.entry(piece.window).or_default().extend(uncertain);
            }
        }
        Ok(is_complete.then_some(table))
    }
}
