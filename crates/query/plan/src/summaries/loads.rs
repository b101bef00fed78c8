//! Answers queries for quantities and for Grafana's time series from the loads of summaries.

use std::ops::Range;
use std::sync::Arc;

use async_trait::async_trait;
use flamestore_contract::{FoundSummary, LoadDecoder, QuantityQuery, QuantitySteps, QueryResult, SeriesQuery};
use flamestore_flamegraph::minutes::{MINUTES_OF_HOUR, StepEnds, StepValues};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_flamegraph::summary::SectionLoad;
use flamestore_model::time::{HOUR_NANOS, MILLISECOND_NANOS, MINUTE_NANOS};
use flamestore_model::{Fault, ProfileType, Select, TimeRange};

use super::execute::{PieceRead, add_reads};
use super::interrupt::Interrupt;
use super::plan::{ChosenSection, Needs, PARALLEL_OF_ONE_SERVICE, Piece, Plan, SummaryContent, whole_buckets};
use super::projection::Projection;
use crate::limits::TenantLimits;
use crate::session::Session;

/// Number of summaries whose load is read concurrently. Each has up to two megabytes for 1,000 services.
const PARALLEL_LOADS: usize = 32;
/// The same for minutes of the hour in all these summaries. Each has about a megabyte for 1,000 services.
const PARALLEL_MINUTES: usize = 128;
/// The minutes of all hours of a day are read, so the samples of a shorter part are cheaper.
const MIN_CUT_NANOS: i64 = 3 * HOUR_NANOS;
/// Number of sums before cuts from which a read takes no further service. Each has 32 bytes.
const CUT_SUMS_PER_READ: usize = 1 << 18;

/// Adds the selected sections of one service in a range to a sum.
type AddService<S> = fn(&mut S, TimeRange, &[SectionLoad]) -> Result<(), Fault>;

pub(super) struct QuantityLoads<'a> {
    query: &'a QuantityQuery,
    steps: Option<StepEnds>,
    cuts: Option<StepEnds>,
    /// The minutes of a day also cut the hours at the ends of the range. That saves opening all blocks of these hours.
    cuts_ends: bool,
}

impl<'a> QuantityLoads<'a> {
    pub(super) fn of(query: &'a QuantityQuery) -> Self {
        let QuantitySteps { range, window, options, .. } = &query.steps;
        let select = &query.points.select;
        let steps = options.step_ms.map(|step_ms| StepEnds {
            start_nanos: range.from_nanos,
            step_nanos: step_ms.max(1).saturating_mul(MILLISECOND_NANOS),
            values: StepValues::Amounts,
        });
        let cuts = cuts_of(steps, select);
        let cuts_ends = cuts.is_some() && options.only_points && is_gauge(select) && window.nanos() >= MIN_CUT_NANOS;
        QuantityLoads { query, steps, cuts, cuts_ends }
    }
}

#[async_trait]
impl Projection for QuantityLoads<'_> {
    fn needs(&self) -> Needs {
        let QuantitySteps { window, options, .. } = &self.query.steps;
        Needs {
            select: Select { range: *window, ..self.query.points.select.clone() },
            labels: options.group_by.clone(),
            annotations: options.step_ms.is_some(),
            prefers_samples: options.exemplars,
            cuts: self.cuts,
            ..Needs::of(SummaryContent::Load)
        }
    }

    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
        if self.cuts_ends && summary.is_detailed {
            return Some(overlap);
        }
        exact_part(self.steps, self.cuts.is_some(), summary, overlap)
    }

    async fn read_pieces(&self, session: &Session, _: &TenantLimits, plan: &Plan) -> Result<QueryResult, Interrupt> {
        let sum = add_loads(plan, self.query.empty_sum(session.max_bytes), QuantitySum::add_sections).await?;
        Ok(QueryResult::Quantities(Box::new(sum)))
    }
}

pub(super) struct SeriesLoads<'a> {
    query: &'a SeriesQuery,
    steps: Option<StepEnds>,
    cuts: Option<StepEnds>,
}

impl<'a> SeriesLoads<'a> {
    pub(super) fn of(query: &'a SeriesQuery) -> Option<Self> {
        let SeriesQuery { points, grid, .. } = query;
        let steps = (grid.start_ms != grid.end_ms).then(|| StepEnds {
            start_nanos: grid.start_ms.saturating_mul(MILLISECOND_NANOS),
            step_nanos: grid.step_ms.max(1).saturating_mul(MILLISECOND_NANOS),
            values: StepValues::Totals,
        });
        let cuts = cuts_of(steps, &points.select);
        let fits_minutes = steps.is_none_or(|steps| steps.are_multiples_of(MINUTE_NANOS));
        (query.is_plain_sum() && (fits_minutes || cuts.is_some())).then_some(SeriesLoads { query, steps, cuts })
    }
}

#[async_trait]
impl Projection for SeriesLoads<'_> {
    fn needs(&self) -> Needs {
        Needs {
            select: self.query.points.select.clone(),
            labels: self.query.options.group_by.clone(),
            annotations: true,
            cuts: self.cuts,
            ..Needs::of(SummaryContent::Load)
        }
    }

    fn part_of(&self, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
        exact_part(self.steps, self.cuts.is_some(), summary, overlap)
    }

    async fn read_pieces(&self, _: &Session, _: &TenantLimits, plan: &Plan) -> Result<QueryResult, Interrupt> {
        let sum = add_loads(plan, self.query.empty_sum(), |sum, range, sections| {
            sections.iter().for_each(|section| sum.add_section(range, section));
            Ok(())
        });
        Ok(QueryResult::Series(sum.await?))
    }
}

/// Returns the steps if the hours of a day must be cut for them, and can be.
fn cuts_of(steps: Option<StepEnds>, select: &Select) -> Option<StepEnds> {
    steps.filter(|steps| !steps.are_multiples_of(HOUR_NANOS) && steps.can_cut(is_gauge(select)))
}

fn is_gauge(select: &Select) -> bool {
    select.profile_type.as_ref().is_some_and(ProfileType::is_gauge)
}

/// Returns the part of an overlap for which a summary has the sums of all steps.
fn exact_part(steps: Option<StepEnds>, can_cut: bool, summary: &FoundSummary, overlap: TimeRange) -> Option<TimeRange> {
    let part = whole_buckets(overlap, summary.bucket_nanos);
    let is_cut = can_cut && summary.is_detailed && !part.is_empty() && part.nanos() >= MIN_CUT_NANOS;
    (is_cut || steps.is_none_or(|steps| steps.are_multiples_of(summary.bucket_nanos))).then_some(part)
}

/// A read needs more memory if the steps end in many minutes of the hour.
fn parallel_reads(needs: &Needs) -> usize {
    let divides_hour = |nanos: i64| HOUR_NANOS % nanos == 0 || nanos % HOUR_NANOS == 0;
    let minutes = match needs.cuts.map(|steps| steps.step_nanos) {
        _ if needs.names_service() => return PARALLEL_OF_ONE_SERVICE,
        None => 1,
        Some(step_nanos) if divides_hour(step_nanos) => (HOUR_NANOS / step_nanos) as usize,
        Some(_) => MINUTES_OF_HOUR,
    };
    PARALLEL_LOADS.min(PARALLEL_MINUTES / minutes.max(1))
}

async fn add_loads<S: Send + 'static>(plan: &Plan, sum: S, add: AddService<S>) -> Result<S, Interrupt> {
    let mut reads = Vec::new();
    for (piece, part) in plan.pieces.iter().flat_map(|piece| parts_of(piece, &plan.needs)) {
        let fetch = fetch_loads(piece.clone(), part.clone(), plan.needs.cuts_in(piece.window));
        reads.push(PieceRead::new(piece.window, fetch, move |sum, decode, _| {
            add_sections(sum, piece.range, &piece.sections[part], decode, add)
        }));
    }
    add_reads(sum, reads, parallel_reads(&plan.needs)).await
}

async fn fetch_loads(piece: Arc<Piece>, part: Range<usize>, cuts: Option<StepEnds>) -> Result<LoadDecoder, Fault> {
    let sections = piece.sections[part].iter().map(|chosen| chosen.section.clone()).collect();
    match cuts {
        Some(steps) => piece.files.cut_loads(sections, steps.cuts(piece.range), steps.values).await,
        None => piece.files.loads(sections).await,
    }
}

/// Divides the sections of a piece among reads. Those of one service stay together.
fn parts_of(piece: &Arc<Piece>, needs: &Needs) -> Vec<(Arc<Piece>, Range<usize>)> {
    let cuts = needs.cuts_in(piece.window).map_or(0, |steps| steps.cuts(piece.range).len());
    let mut parts = Vec::new();
    let mut part = 0..0;
    for of_service in piece.sections.chunk_by(|a, b| a.section.service == b.section.service) {
        part.end += of_service.len();
        if part.len() * cuts >= CUT_SUMS_PER_READ || part.end == piece.sections.len() {
            parts.push((piece.clone(), part.clone()));
            part.start = part.end;
        }
    }
    parts
}

fn add_sections<S>(
    sum: &mut S,
    range: TimeRange,
    sections: &[ChosenSection],
    decode: LoadDecoder,
    add: AddService<S>,
) -> Result<(), Fault> {
    let mut of_service = Vec::new();
    decode(&mut |at, rows| {
        let chosen = &sections[at];
        of_service.push(SectionLoad { group: chosen.labels.clone(), marks: chosen.marks, rows: rows.to_vec() });
        if sections.get(at + 1).is_none_or(|next| next.section.service != chosen.section.service) {
            add(sum, range, &of_service)?;
            of_service.clear();
        }
        Ok(())
    })
}
