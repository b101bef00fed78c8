//! Divides the cost of each service among its frames, by their sums in summaries and in the remaining samples.

use std::collections::BTreeSet;
use std::sync::Arc;

use flamestore_contract::{FoundSummary, Query};
use flamestore_flamegraph::ProfileMerge;
use flamestore_flamegraph::summary::{CodeTable, Section};
use flamestore_model::frame::function_of;
use flamestore_model::{Fault, TimeRange};
use flamestore_tasks::blocking;
use foldhash::HashMap;
use futures::StreamExt;

use super::parts::{Part, Parts};
use super::table::Table;
use crate::session::{Session, with_visible_series};
use crate::summaries::plan::{Content, Needs, Piece, Plan, Skipped};

/// The rows of a table are fetched in parts of about this size, and this many parts concurrently.
const ROWS_PER_READ: u64 = 128 << 10;
const PARALLEL_READS: usize = 16;

/// A section of a summary, and the part to which it belongs.
#[derive(Clone)]
struct Stored {
    section: Section,
    part: usize,
    /// The fraction of its window that is in the range.
    fraction: f64,
}

/// Sections of one summary that are read together.
type Batch = (Arc<Piece>, Vec<Stored>);

impl Session {
    pub(super) async fn add_frames(&self, table: Table, parts: Parts) -> Result<Table, Fault> {
        let (choice, parts, mut skipped) = (&table.choice, Arc::new(parts), Skipped::default());
        let code = choice.code();
        // Summaries have no lines, and a part can have profiles of several tenants.
        let has_line = choice.function.as_ref().is_some_and(|function| function_of(function) != **function);
        if let ([tenant], false) = (&self.limits.tenants[..], has_line) {
            let (mut select, labels) = (parts.select.clone(), Vec::from_iter(choice.label().map(str::to_owned)));
            with_visible_series(&mut select, tenant);
            let needs = Needs { select, labels, ..Needs::of(Content::Code(code)) };
            let part_of = |summary: &FoundSummary, overlap| (overlap == summary.window).then_some(overlap);
            while let Some(plan) = self.plan(tenant, &needs, &mut skipped, &part_of).await? {
                let stored = stored_sections(&plan, &parts, choice.label(), code);
                let (table, scales) = self.add_samples(table.clone(), &parts, Some((&plan, &stored))).await?;
                let scales: Arc<[f64]> = scales.into();
                let mut added = add_stored(table, &parts, code, stored, scales.clone(), &mut skipped).await?;
                if let Some(table) = added.take_if(|table| code == CodeTable::Functions && table.needs_libraries()) {
                    let stored = stored_sections(&plan, &parts, choice.label(), CodeTable::Libraries);
                    added = add_stored(table, &parts, CodeTable::Libraries, stored, scales, &mut skipped).await?;
                }
                if let Some(table) = added {
                    self.note(tenant, &plan.answer())?;
                    return Ok(table);
                }
            }
        }
        Ok(self.add_samples(table, &parts, None).await?.0)
    }

    /// Adds the samples that no summary has. Also returns for each part the cost of a value of 1.
    async fn add_samples(
        &self,
        mut table: Table,
        all: &Arc<Parts>,
        summaries: Option<(&Plan, &[Batch])>,
    ) -> Result<(Table, Vec<f64>), Fault> {
        let (mut totals, mut counts, mut queries) = (vec![0.0; all.parts.len()], Vec::new(), Vec::new());
        for stored in summaries.iter().flat_map(|(_, pieces)| pieces.iter()).flat_map(|(_, stored)| stored) {
            totals[stored.part] += stored.section.total as f64 * stored.fraction;
        }
        for Part { service, query, .. } in &all.parts {
            let plan = summaries.filter(|_| query.select.range == all.select.range);
            let ranges = plan.map_or_else(|| vec![query.select.range], |(plan, _)| plan.rest_of(service));
            counts.push(ranges.len());
            for range in ranges {
                let mut query = query.clone();
                query.select.range = range;
                queries.push(Query::Profile(query));
            }
        }
        let (mut profiles, mut scales) = (self.read_all(&queries), Vec::new());
        for (at, (count, stored_total)) in counts.into_iter().zip(totals).enumerate() {
            let mut pieces: Vec<ProfileMerge> = Vec::new();
            for _ in 0..count {
                pieces.push(profiles.next().await?.profile()?.value);
            }
            let total = stored_total + pieces.iter().map(|piece| piece.total() as f64).sum::<f64>();
            let (scale, all) = (all.parts[at].amount / all.seconds / total, all.clone());
            scales.push(scale);
            if !pieces.is_empty() {
                let add = move || {
                    pieces.iter().try_for_each(|it| table.add_profile(it, &all.parts[at], scale)).map(|()| table)
                };
                table = blocking(add).await??;
            }
        }
        Ok((table, scales))
    }
}

fn stored_sections(plan: &Plan, all: &Parts, label: Option<&str>, code: CodeTable) -> Vec<Batch> {
    let whole = all.parts.iter().zip(0..).filter(|(part, _)| part.query.select.range == all.select.range);
    let numbers: HashMap<(&str, &str), usize> = whole.map(|(part, at)| ((&*part.service, &*part.value), at)).collect();
    let nanos = |range: TimeRange| (range.to_nanos - range.from_nanos + 1) as f64;
    let mut batches = Vec::new();
    for piece in &plan.pieces {
        let mut stored = Vec::new();
        for (section, labels) in piece.sections() {
            let value = label.and_then(|label| labels.value(label)).unwrap_or(&section.service);
            let (part, fraction) = (numbers.get(&(&*section.service, value)), nanos(piece.range) / nanos(piece.window));
            stored.extend(part.map(|part| Stored { section: section.clone(), part: *part, fraction }));
        }
        let read_of = |stored: &Stored| stored.section.rows(code).start / ROWS_PER_READ;
        batches.extend(stored.chunk_by(|a, b| read_of(a) == read_of(b)).map(|batch| (piece.clone(), batch.to_vec())));
    }
    batches
}

/// Returns `None` if it has added to `skipped`, so that the request needs a new plan.
async fn add_stored(
    mut table: Table,
    all: &Arc<Parts>,
    code: CodeTable,
    batches: Vec<Batch>,
    scales: Arc<[f64]>,
    skipped: &mut Skipped,
) -> Result<Option<Table>, Fault> {
    let read = move |(piece, stored): Batch| async move {
        let rows = stored.iter().map(|stored| stored.section.rows(code)).collect();
        (piece.files.code(code, rows).await, piece, stored)
    };
    let (mut reads, mut is_complete) = (futures::stream::iter(batches).map(read).buffered(PARALLEL_READS), true);
    while let Some((decode, piece, stored)) = reads.next().await {
        let Some(decode) = skipped.unless_read(piece.window, decode) else { return Ok(None) };
        // If a name selects several functions, only the stacks tell how often they are together.
        let needs_one = table.choice.function.is_some() && table.choice.by != "function" && !piece.is_final;
        let (all, scales) = (all.clone(), scales.clone());
        let add = move || {
            let (mut last, mut ambiguous) = (None, BTreeSet::new());
            decode(&mut |at, row| {
                let Stored { section, part, fraction } = &stored[at];
                let counts = table.add_code(code, row, &all.parts[*part], scales[*part] * fraction)?;
                if counts && needs_one && last.replace(at) == Some(at) {
                    ambiguous.insert(section.service.to_string());
                }
                Ok(())
            })?;
            Ok::<_, Fault>((table, ambiguous))
        };
        let Some((added, ambiguous)) = skipped.unless_damaged(piece.window, blocking(add).await?)? else {
            return Ok(None);
        };
        (table, is_complete) = (added, is_complete && ambiguous.is_empty());
        skipped.services.entry(piece.window).or_default().extend(ambiguous);
    }
    Ok(is_complete.then_some(table))
}
