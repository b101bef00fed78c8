//! Answers the history of one function from summaries, if its steps are whole hours.
//!
//! In each summary, the function gets its share of the load of its service, as it does in costs. In a day that has several
//! steps, it does so in each hour.

use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_contract::{
    CodeDecoder, FoundSummary, HourDecoder, LoadDecoder, QuantityQuery, QuantitySteps, QueryResult,
};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_flamegraph::summary::{CodeTable, CodeValues, FunctionHour, LoadRow, Section, SectionLoad, share};
use flamestore_model::frame::{Frame, function_of};
use flamestore_model::labels::names::is_within_service;
use flamestore_model::time::{DAY_NANOS, HOUR_NANOS};
use flamestore_model::{Fault, FramePatterns, Select, StackFilter, TimeRange};

use super::borders::crossing_queries;
use super::execute::{MissedServices, PieceRead, add_reads};
use super::interrupt::Interrupt;
use super::plan::{ChosenSection, Needs, PARALLEL_OF_ONE_SERVICE, Piece, Plan, SummaryContent, whole_buckets};
use super::projection::Projection;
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
#[derive(Clone)]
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

pub(super) struct FunctionHistory<'a> {
    query: &'a QuantityQuery,
    function: &'a str,
    steps: HourSteps,
    /// No label of the query divides a service.
    has_whole_services: bool,
}

impl<'a> FunctionHistory<'a> {
    pub(super) fn of(query: &'a QuantityQuery) -> Option<Self> {
        let QuantitySteps { range, options, .. } = &query.steps;
        let function = only_function(&query.points.stacks)?;
        let step_nanos = options.step_ms.unwrap_or(0).saturating_mul(1_000_000);
        if options.exemplars || step_nanos <= 0 || step_nanos % HOUR_NANOS != 0 || range.from_nanos % HOUR_NANOS != 0 {
            return None;
        }
        let steps = HourSteps { from_nanos: range.from_nanos, step_nanos };
        let matchers = &query.points.select.selector.matchers;
        let mut names = matchers.iter().map(|matcher| &matcher.name).chain(&options.group_by);
        let has_whole_services = !names.any(|name| is_within_service(name));
        Some(FunctionHistory { query, function, steps, has_whole_services })
    }
}

#[async_trait]
impl Projection for FunctionHistory<'_> {
    fn needs(&self) -> Needs {
        let QuantitySteps { window, options, .. } = &self.query.steps;
        Needs {
            select: Select { range: *window, ..self.query.points.select.clone() },
            labels: options.group_by.clone(),
            annotations: true,
            prefers_hours: self.steps.step_nanos % DAY_NANOS != 0 || self.steps.from_nanos % DAY_NANOS != 0,
            ..Needs::of(SummaryContent::Code(CodeTable::Functions))
        }
    }

    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
        if !self.steps.splits(summary.window) {
            return (overlap == summary.window && summary.window.nanos() >= HOUR_NANOS).then_some(overlap);
        }
        (summary.is_detailed && self.has_whole_services).then(|| whole_buckets(overlap, HOUR_NANOS))
    }

    async fn read_pieces(
        &self,
        session: &Session,
        tenant: &TenantLimits,
        plan: &Plan,
    ) -> Result<QueryResult, Interrupt> {
        let empty = History {
            function: self.function.to_owned(),
            steps: self.steps,
            sum: self.query.empty_sum(session.max_bytes).estimated(),
            has_function: false,
        };
        let History { sum, has_function, .. } = empty.add_plan(plan).await?;
        // Only the frames of samples may have a name that no summary has.
        if !has_function {
            return Err(Interrupt::without_summaries());
        }
        let borders = if plan.needs.prefers_samples { Vec::new() } else { crossing_queries(self.query, plan) };
        if session.has_much_work_at_borders(tenant, &borders, &sum).await? {
            return Err(Interrupt::preferring_samples());
        }
        Ok(QueryResult::Quantities(Box::new(sum)))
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

    async fn fetch(self, steps: HourSteps) -> Result<Rows, Fault> {
        let files = &self.piece.files;
        let hours = async {
            if steps.splits(self.piece.window) {
                files.function_hours(self.to_read()).await.map(Some)
            } else {
                Ok(None)
            }
        };
        let (code, loads, hours) = futures::try_join!(self.functions(), files.loads(self.to_read()), hours)?;
        Ok(Rows { code, loads, hours })
    }
}

impl History {
    async fn add_plan(self, plan: &Plan) -> Result<Self, Interrupt> {
        let steps = self.steps;
        let days = Vec::from_iter(plan.pieces.iter().filter(|piece| steps.splits(piece.window)));
        let without_hours = Vec::from_iter(days.iter().filter(|day| !has_function_hours(day)).map(|day| day.window));
        if !without_hours.is_empty() {
            return Err(Interrupt::without(without_hours));
        }
        let mut reads = Vec::new();
        for batch in batches(plan) {
            let fetch = batch.clone().fetch(steps);
            reads.push(PieceRead::new(batch.piece.window, fetch, move |history: &mut History, rows, missed| {
                history.add_batch(&batch, rows, missed)
            }));
        }
        let parallel = if days.len() > PARALLEL_DAYS { PARALLEL_READS } else { parallel_reads(&plan.needs) };
        add_reads(self, reads, parallel).await
    }

    fn add_batch(&mut self, batch: &Batch, rows: Rows, missed: &mut MissedServices) -> Result<(), Fault> {
        let Rows { code, loads, hours } = rows;
        let sections = batch.chosen();
        let matches = matches(&self.function, code, sections.len())?;
        self.has_function |= matches.iter().any(|found| found.rows > 0);
        let hours = hours.map(|decode| decode(&Vec::from_iter(matches.iter().map(|found| found.index)))).transpose()?;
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
        })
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
