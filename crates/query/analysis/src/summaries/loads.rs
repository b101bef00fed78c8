//! Answers queries for quantities and for Grafana's time series from the loads of summaries.

use std::ops::Range;
use std::sync::Arc;

use flamestore_contract::{
    Answer, FoundSummary, LoadDecoder, QuantityQuery, QuantitySteps, Query, QueryResult, SeriesQuery,
};
use flamestore_flamegraph::minutes::{MINUTES_OF_HOUR, StepEnds, StepValues};
use flamestore_flamegraph::summary::SectionLoad;
use flamestore_model::time::{HOUR_NANOS, MILLISECOND_NANOS, MINUTE_NANOS};
use flamestore_model::{Fault, ProfileType, Select, TimeRange};
use futures::{StreamExt, TryFutureExt};

use super::plan::{
    ChosenSection, Content, Needs, PARALLEL_OF_ONE_SERVICE, PartOf, Piece, Plan, Skipped, whole_buckets,
};
use super::whole::WholeServices;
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

/// How the loads become the result of a query.
struct LoadSum<S> {
    empty: S,
    add: AddService<S>,
    finish: fn(S) -> QueryResult,
}

impl Session {
    pub(super) async fn stored_quantities(
        &self,
        tenant: &TenantLimits,
        query: &QuantityQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let QuantitySteps { range, window, options, .. } = &query.steps;
        let select = &query.points.select;
        let mut needs = Needs {
            select: Select { range: *window, ..select.clone() },
            labels: options.group_by.clone(),
            annotations: options.step_ms.is_some(),
            ..Needs::of(Content::Load)
        };
        let steps = options.step_ms.map(|step_ms| StepEnds {
            start_nanos: range.from_nanos,
            step_nanos: step_ms.max(1).saturating_mul(MILLISECOND_NANOS),
            values: StepValues::Amounts,
        });
        needs.cuts = cuts_of(steps, select);
        let can_cut = needs.cuts.is_some();
        // The minutes of a day can also cut the hours at the ends of the range. That saves opening all blocks of these hours.
        let cuts_ends = can_cut && options.only_points && is_gauge(select) && window.nanos() >= MIN_CUT_NANOS;
        let part_of = |summary: &FoundSummary, overlap| match cuts_ends && summary.is_detailed {
            true => Some(overlap),
            false => exact_part(steps, can_cut, summary, overlap),
        };
        needs.prefers_samples = options.exemplars || self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        let sum = LoadSum {
            empty: query.empty_sum(self.max_bytes),
            add: |sum, range, sections| sum.add_sections(range, sections),
            finish: |sum| QueryResult::Quantities(Box::new(sum)),
        };
        self.sum_loads(tenant, &Query::Quantities(query.clone()), needs, &part_of, sum).await
    }

    pub(super) async fn stored_series(
        &self,
        tenant: &TenantLimits,
        query: &SeriesQuery,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let SeriesQuery { points, grid, options } = query;
        let steps = (grid.start_ms != grid.end_ms).then(|| StepEnds {
            start_nanos: grid.start_ms.saturating_mul(MILLISECOND_NANOS),
            step_nanos: grid.step_ms.max(1).saturating_mul(MILLISECOND_NANOS),
            values: StepValues::Totals,
        });
        let cuts = cuts_of(steps, &points.select);
        let fits_minutes = steps.is_none_or(|steps| steps.are_multiples_of(MINUTE_NANOS));
        if !query.is_plain_sum() || !(fits_minutes || cuts.is_some()) {
            return Ok(None);
        }
        let mut needs = Needs {
            select: points.select.clone(),
            labels: options.group_by.clone(),
            annotations: true,
            cuts,
            ..Needs::of(Content::Load)
        };
        let part_of = |summary: &FoundSummary, overlap| exact_part(steps, cuts.is_some(), summary, overlap);
        needs.prefers_samples = self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        let sum = LoadSum {
            empty: query.empty_sum(),
            add: |sum, range, sections| {
                sections.iter().for_each(|section| sum.add_section(range, section));
                Ok(())
            },
            finish: QueryResult::Series,
        };
        self.sum_loads(tenant, &Query::Series(query.clone()), needs, &part_of, sum).await
    }

    /// Plans again until all summaries of a plan can be read.
    async fn sum_loads<S: Clone + Send + Sync + 'static>(
        &self,
        tenant: &TenantLimits,
        query: &Query,
        mut needs: Needs,
        part_of: &PartOf<'_>,
        LoadSum { empty, add, finish }: LoadSum<S>,
    ) -> Result<Option<Answer<QueryResult>>, Fault> {
        let mut skipped = Skipped::default();
        let mut whole = WholeServices::default();
        while let Some(mut plan) = self.plan(tenant, &needs, &mut skipped, part_of).await? {
            if !whole.take_from(&mut plan) {
                needs.prefers_samples = true;
                continue;
            }
            let of_pieces = add_pieces(&plan, &needs, empty.clone(), add, &mut skipped).map_ok(|sum| sum.map(finish));
            if let Some(answer) = self.answer_plan(tenant, query, &plan, of_pieces).await?
                && !whole.add_divided(&plan, &answer)
            {
                return Ok(Some(answer));
            }
        }
        Ok(None)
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

/// Returns `None` if a summary cannot be read. It is then in `skipped`.
async fn add_pieces<S: Send + 'static>(
    plan: &Plan,
    needs: &Needs,
    mut sum: S,
    add: AddService<S>,
    skipped: &mut Skipped,
) -> Result<Option<S>, Fault> {
    let read = |(piece, part): (Arc<Piece>, Range<usize>)| async move {
        let sections = piece.sections[part.clone()].iter().map(|chosen| chosen.section.clone()).collect();
        let loads = match needs.cuts_in(piece.window) {
            Some(steps) => piece.files.cut_loads(sections, steps.cuts(piece.range), steps.values).await,
            None => piece.files.loads(sections).await,
        };
        (loads, piece, part)
    };
    let parts = Vec::from_iter(plan.pieces.iter().flat_map(|piece| parts_of(piece, needs)));
    let mut reads = futures::stream::iter(parts).map(read).buffered(parallel_reads(needs));
    while let Some((decode, piece, part)) = reads.next().await {
        let window = piece.window;
        let add = move |decode| add_sections(&mut sum, piece.range, &piece.sections[part], decode, add).map(|()| sum);
        let Some(added) = skipped.add_unless_damaged(window, decode, add).await? else { return Ok(None) };
        sum = added;
    }
    Ok(Some(sum))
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
