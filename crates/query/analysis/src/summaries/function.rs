//! Answers the history of one function from summaries, if its steps are whole hours.
//!
//! In each summary, the function gets its share of the load of its service, as it does in costs. In a day that has several
//! steps, it does so in each hour.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use flamestore_contract::{
    Answer, CodeDecoder, FoundSummary, HourDecoder, LoadDecoder, QuantityQuery, QuantitySteps, Query, QueryResult,
};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_flamegraph::summary::{CodeTable, CodeValues, FunctionHour, LoadRow, Section, SectionLoad, share};
use flamestore_model::frame::{Frame, function_of};
use flamestore_model::labels::names::is_within_service;
use flamestore_model::time::{DAY_NANOS, HOUR_NANOS};
use flamestore_model::{Fault, FramePatterns, Select, StackFilter, TimeRange};
use futures::StreamExt;

use super::borders::crossing_queries;
use super::plan::{ChosenSection, Content, Needs, PARALLEL_OF_ONE_SERVICE, Piece, Plan, Skipped, whole_buckets};
use super::whole::WholeServices;
use crate::limits::TenantLimits;
use crate::session::Session;

/// Number of summaries that are read concurrently.
const PARALLEL_READS: usize = 16;
/// More days than this are not read all at once, because each has 24 rows for a function.
const PARALLEL_DAYS: usize = 31;
/// Maximum number of functions that are fetched with one read, unless they are those of one service.
const ROWS_PER_READ: u64 = 64 << 10;
/// A summary counts the functions of a profile at its time, while samples spread them over its duration. So a profile may
/// stand for at most this part of a step.
const MAX_PROFILE_SHARE: f64 = 0.01;

/// The sum of the summaries that were read so far.
struct History {
    function: String,
    steps: HourSteps,
    sum: QuantitySum,
    has_function: bool,
}

#[derive(Clone, Copy)]
struct HourSteps {
    from_nanos: i64,
    step_nanos: i64,
}

impl HourSteps {
    fn splits(self, window: TimeRange) -> bool {
        let step_of = |time_nanos: i64| time_nanos.saturating_sub(self.from_nanos) / self.step_nanos;
        step_of(window.from_nanos) != step_of(window.to_nanos)
    }
}

/// The fetched rows of a batch.
struct Rows {
    code: CodeDecoder,
    loads: LoadDecoder,
    /// Only if the steps split its day.
    hours: Option<HourDecoder>,
}

/// Some services of a piece.
pub(super) struct Batch {
    pub(super) piece: Arc<Piece>,
    sections: Range<usize>,
}

/// The rows of a section that the name selects.
#[derive(Clone, Copy, Default)]
pub(super) struct Matches {
    rows: usize,
    /// The index of the last one in its section.
    index: Option<u64>,
    /// The name is a label, and some row may be of another file.
    may_be_other_file: bool,
    amount: f64,
    pub(super) plain_sum: i64,
}

impl Session {
    pub(super) async fn stored_function(
        &self,
        tenant: &TenantLimits,
        query: &QuantityQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let QuantitySteps { range, window, options, .. } = &query.steps;
        let Some(function) = only_function(&query.points.stacks) else { return Ok(None) };
        let step_nanos = options.step_ms.unwrap_or(0).saturating_mul(1_000_000);
        if options.exemplars || step_nanos <= 0 || step_nanos % HOUR_NANOS != 0 || range.from_nanos % HOUR_NANOS != 0 {
            return Ok(None);
        }
        let steps = HourSteps { from_nanos: range.from_nanos, step_nanos };
        let mut needs = Needs {
            select: Select { range: *window, ..query.points.select.clone() },
            labels: options.group_by.clone(),
            annotations: true,
            prefers_hours: step_nanos % DAY_NANOS != 0 || range.from_nanos % DAY_NANOS != 0,
            ..Needs::of(Content::Code(CodeTable::Functions))
        };
        let mut names = needs.select.selector.matchers.iter().map(|matcher| &matcher.name).chain(&needs.labels);
        let has_whole_services = !names.any(|name| is_within_service(name));
        let part_of = |summary: &FoundSummary, overlap| {
            if !steps.splits(summary.window) {
                return (overlap == summary.window && summary.window.nanos() >= HOUR_NANOS).then_some(overlap);
            }
            (summary.is_detailed && has_whole_services).then(|| whole_buckets(overlap, HOUR_NANOS))
        };
        needs.prefers_samples = self.are_blocks_cheaper(tenant, &needs, &part_of).await?;

        let mut skipped = Skipped::default();
        let mut whole = WholeServices::default();
        while let Some(mut plan) = self.plan(tenant, &needs, &mut skipped, &part_of).await? {
            if !whole.take_from(&mut plan) {
                needs.prefers_samples = true;
                continue;
            }
            let empty = History {
                function: function.to_owned(),
                steps,
                sum: query.empty_sum(self.max_bytes).estimated(),
                has_function: false,
            };
            let borders = if needs.prefers_samples { Vec::new() } else { crossing_queries(query, &plan) };
            let mut has_uneven_borders = false;
            let of_pieces = async {
                let history = empty.add_plan(&plan, &needs, &mut skipped).await?;
                let Some(History { sum, has_function, .. }) = history else { return Ok(None) };
                // Only the frames of samples may have a name that no summary has.
                if !has_function {
                    skipped.skip_all();
                    return Ok(None);
                }
                has_uneven_borders = self.has_much_work_at_borders(tenant, &borders, &sum).await?;
                Ok((!has_uneven_borders).then(|| QueryResult::Quantities(Box::new(sum))))
            };
            if let Some(answer) = self.answer_plan(tenant, &Query::Quantities(query.clone()), &plan, of_pieces).await?
                && !whole.add_divided(&plan, &answer)
            {
                return Ok(Some(answer));
            }
            needs.prefers_samples |= has_uneven_borders;
        }
        Ok(None)
    }
}

/// Returns the function if it is the only condition of a filter. Summaries have no lines.
pub(super) fn only_function(stacks: &StackFilter) -> Option<&str> {
    let patterns = stacks.frames.patterns();
    let name = patterns.include.first()?;
    let is_alone = *patterns == FramePatterns { include: vec![name.clone()], ..FramePatterns::default() };
    (is_alone && stacks.call_site.is_empty() && function_of(name) == **name).then_some(name)
}

pub(super) fn parallel_reads(needs: &Needs) -> usize {
    if needs.names_service() { PARALLEL_OF_ONE_SERVICE } else { PARALLEL_READS }
}

/// Returns the rows that a function selects in each of some sections.
pub(super) fn matches(function: &str, code: CodeDecoder, sections: usize) -> Result<Vec<Matches>, Fault> {
    let mut found = vec![Matches::default(); sections];
    // Version 0.4 has a row for each address of an interpreter.
    let is_similar = |name: &str| name.contains(function) || name.contains(['<', '[', '+']);
    let is_selected =
        |frame: Frame<'_>| frame.has_label(function) || (is_similar(frame.name) && frame.is_selected_by(function));
    let mut seen_rows = vec![0; sections];
    code(&mut |at, rows| {
        for (index, row) in (seen_rows[at]..).zip(rows.iter()) {
            let frame = Frame { file: row.file, ..Frame::named(row.function) };
            let may_be_other_file = frame.may_have_label(function);
            if may_be_other_file || is_selected(frame) {
                found[at] = Matches {
                    rows: found[at].rows + 1,
                    index: Some(index),
                    may_be_other_file,
                    amount: row.amount.total,
                    plain_sum: row.cost.total,
                };
            }
        }
        seen_rows[at] += rows.len() as u64;
        Ok(())
    })?;
    Ok(found)
}

pub(super) fn batches(plan: &Plan) -> Vec<Batch> {
    let mut batches = Vec::new();
    for piece in &plan.pieces {
        let mut start = 0;
        for same in piece.sections.chunk_by(|a, b| {
            let is_near = a.section.functions.start / ROWS_PER_READ == b.section.functions.start / ROWS_PER_READ;
            is_near || a.section.service == b.section.service
        }) {
            batches.push(Batch { piece: piece.clone(), sections: start..start + same.len() });
            start += same.len();
        }
    }
    batches
}

impl Batch {
    pub(super) fn chosen(&self) -> &[ChosenSection] {
        &self.piece.sections[self.sections.clone()]
    }

    fn to_read(&self) -> Vec<Section> {
        self.chosen().iter().map(|chosen| chosen.section.clone()).collect()
    }

    pub(super) async fn functions(&self) -> Result<CodeDecoder, Fault> {
        self.piece.files.code(CodeTable::Functions, self.to_read(), CodeValues::Totals).await
    }

    async fn fetch(self, steps: HourSteps) -> (Result<Rows, Fault>, Batch) {
        let files = &self.piece.files;
        let hours = async {
            if steps.splits(self.piece.window) {
                files.function_hours(self.to_read()).await.map(Some)
            } else {
                Ok(None)
            }
        };
        let fetched = futures::try_join!(self.functions(), files.loads(self.to_read()), hours);
        (fetched.map(|(code, loads, hours)| Rows { code, loads, hours }), self)
    }
}

impl History {
    /// Returns `None` if it has added to `skipped`, so that the query needs a new plan.
    async fn add_plan(mut self, plan: &Plan, needs: &Needs, skipped: &mut Skipped) -> Result<Option<Self>, Fault> {
        let steps = self.steps;
        let mut is_complete = true;
        let days = Vec::from_iter(plan.pieces.iter().filter(|piece| steps.splits(piece.window)));
        for piece in &days {
            if !has_function_hours(piece) {
                skipped.skip(piece.window);
                is_complete = false;
            }
        }
        if !is_complete {
            return Ok(None);
        }
        let reads = futures::stream::iter(batches(plan)).map(|batch| batch.fetch(steps));
        let mut reads = reads.buffered(if days.len() > PARALLEL_DAYS { PARALLEL_READS } else { parallel_reads(needs) });
        while let Some((fetched, batch)) = reads.next().await {
            let window = batch.piece.window;
            let add = move |rows| self.add_batch(&batch, rows).map(|missed| (self, missed));
            let Some((added, missed)) = skipped.add_unless_damaged(window, fetched, add).await? else {
                return Ok(None);
            };
            self = added;
            is_complete &= missed.is_empty();
            skipped.services.entry(window).or_default().extend(missed);
        }
        Ok(is_complete.then_some(self))
    }

    /// Returns the services that it cannot answer for.
    fn add_batch(&mut self, batch: &Batch, Rows { code, loads, hours }: Rows) -> Result<BTreeSet<String>, Fault> {
        let sections = batch.chosen();
        let matches = matches(&self.function, code, sections.len())?;
        self.has_function |= matches.iter().any(|found| found.rows > 0);
        let hours = hours.map(|decode| decode(&Vec::from_iter(matches.iter().map(|found| found.index)))).transpose()?;
        let mut missed = BTreeSet::new();
        let mut of_service = Vec::new();
        loads(&mut |at, rows| {
            let section = &sections[at].section;
            let Matches { amount, plain_sum, .. } = matches[at];
            let (has_long_profiles, rows) = match &hours {
                Some(hours) => (by_hour(rows).any(|rows| self.has_long_profiles(rows)), hourly_loads(rows, &hours[at])),
                None => (self.has_long_profiles(rows), scaled_loads(rows, share(amount, section.amount), plain_sum)),
            };
            if matches[at].is_ambiguous() || (has_long_profiles && !batch.piece.is_final) {
                missed.insert(section.service.to_string());
            }
            of_service.push(SectionLoad { group: sections[at].labels.clone(), marks: sections[at].marks, rows });
            if sections.get(at + 1).is_none_or(|next| next.section.service != section.service) {
                self.sum.add_sections(batch.piece.range, &std::mem::take(&mut of_service))?;
            }
            Ok(())
        })?;
        Ok(missed)
    }

    /// If no profile starts in the window, the load is the end of an earlier one.
    fn has_long_profiles(&self, loads: &[LoadRow]) -> bool {
        let seconds: f64 = loads.iter().map(|load| load.profiled_seconds).sum();
        let profiles: u64 = loads.iter().map(|load| load.profiles).sum();
        seconds / profiles.max(1) as f64 > self.steps.step_nanos as f64 / 1e9 * MAX_PROFILE_SHARE
    }
}

impl Matches {
    /// Only the stacks tell how often several functions of one name are together.
    pub(super) fn is_ambiguous(self) -> bool {
        self.rows > 1 || self.may_be_other_file
    }
}

/// A section without functions needs none.
fn has_function_hours(day: &Piece) -> bool {
    let sections = || day.sections.iter().map(|chosen| &chosen.section);
    sections().any(|section| section.first_function_hour.is_some())
        && sections().all(|section| section.first_function_hour.is_some() || section.functions.is_empty())
}

fn by_hour(loads: &[LoadRow]) -> impl Iterator<Item = &[LoadRow]> {
    loads.chunk_by(|a, b| a.from_nanos.div_euclid(HOUR_NANOS) == b.from_nanos.div_euclid(HOUR_NANOS))
}

/// Returns the load of a function in a day, from that of its service.
fn hourly_loads(loads: &[LoadRow], hours: &[FunctionHour]) -> Vec<LoadRow> {
    let mut found = Vec::with_capacity(loads.len());
    for of_hour in by_hour(loads) {
        let hour = hours[(of_hour[0].from_nanos.rem_euclid(DAY_NANOS) / HOUR_NANOS) as usize];
        let of_all = of_hour.iter().map(|load| load.total).fold(0, i64::saturating_add);
        found.extend(scaled_loads(of_hour, hour.share(of_all), hour.total));
    }
    found
}

/// Returns the load of a function with a share of the amount, and with a plain sum.
fn scaled_loads(loads: &[LoadRow], share: f64, plain_sum: i64) -> Vec<LoadRow> {
    let mut loads = loads.to_vec();
    for load in &mut loads {
        load.amount *= share;
        load.measured_amount *= share;
        load.total = 0;
    }
    if let Some(first) = loads.iter_mut().find(|load| load.profiles > 0) {
        first.total = plain_sum;
    }
    loads
}
