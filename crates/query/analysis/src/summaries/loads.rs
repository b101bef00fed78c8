//! Answers queries for quantities and for Grafana's time series from the loads of summaries.

use std::sync::Arc;

use flamestore_contract::{FoundSummary, LoadDecoder, QuantityQuery, QuantitySteps, Query, QueryResult, SeriesQuery};
use flamestore_flamegraph::quantity::QuantitySum;
use flamestore_flamegraph::summary::SectionLoad;
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{Fault, Select, TimeRange};
use futures::StreamExt;

use super::plan::{Content, Needs, PARALLEL_OF_ONE_SERVICE, PartOf, Piece, Plan, Skipped};
use super::{Summarised, narrowed};
use crate::limits::TenantLimits;
use crate::session::Session;

/// Number of summaries whose load is read concurrently. Each has up to two megabytes for 1,000 services.
const PARALLEL_LOADS: usize = 32;

/// Adds the selected sections of one service in a range to a sum.
type AddService<S> = fn(&mut S, TimeRange, &[SectionLoad]) -> Result<(), Fault>;

impl Session {
    pub(super) async fn stored_quantities(
        &self,
        tenant: &TenantLimits,
        query: &QuantityQuery,
    ) -> Result<Option<Summarised>, Fault> {
        let QuantitySteps { range, window, options, .. } = &query.steps;
        let select = &query.points.select;
        let mut needs = Needs {
            select: Select { range: *window, ..select.clone() },
            labels: options.group_by.clone(),
            annotations: options.step_ms.is_some(),
            ..Needs::of(Content::Load)
        };
        let step_nanos = options.step_ms.map(|step_ms| step_ms.saturating_mul(1_000_000));
        let part_of = |summary: &FoundSummary, overlap| {
            let bucket = summary.bucket_nanos;
            let fits = step_nanos.is_none_or(|step| step % bucket == 0 && range.from_nanos % bucket == 0);
            fits.then(|| whole_buckets(overlap, bucket))
        };
        needs.prefers_samples = options.exemplars || self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        let empty = query.empty_sum(self.max_bytes);
        let found = self.sum_loads(tenant, &needs, &part_of, empty, |sum, range, of| sum.add_sections(range, of));
        Ok(found.await?.map(|(plan, sum)| Summarised::of_quantities(&plan, query, sum)))
    }

    pub(super) async fn stored_series(
        &self,
        tenant: &TenantLimits,
        query: &SeriesQuery,
    ) -> Result<Option<Summarised>, Fault> {
        let SeriesQuery { points, grid, options } = query;
        let has_one_point = grid.start_ms == grid.end_ms;
        let fits = |bucket_ms: i64| has_one_point || (grid.step_ms % bucket_ms == 0 && grid.start_ms % bucket_ms == 0);
        if !query.is_plain_sum() || !fits(MINUTE_MS) {
            return Ok(None);
        }
        let mut needs = Needs {
            select: points.select.clone(),
            labels: options.group_by.clone(),
            annotations: true,
            ..Needs::of(Content::Load)
        };
        let part_of = |summary: &FoundSummary, overlap| {
            fits(summary.bucket_nanos / 1_000_000).then(|| whole_buckets(overlap, summary.bucket_nanos))
        };
        needs.prefers_samples = self.are_blocks_cheaper(tenant, &needs, &part_of).await?;
        let found = self.sum_loads(tenant, &needs, &part_of, query.empty_sum(), |sum, range, sections| {
            sections.iter().for_each(|section| sum.add_section(range, section));
            Ok(())
        });
        let rest = |(service, range): (Option<&str>, TimeRange)| {
            let mut rest = query.clone();
            rest.points.select.range = range;
            narrowed(&mut rest.points.select, service);
            Query::Series(rest)
        };
        Ok(found.await?.map(|(plan, sum)| Summarised::of(&plan, QueryResult::Series(sum), rest)))
    }

    /// Plans again until all summaries of a plan can be read.
    async fn sum_loads<S: Clone + Send + Sync + 'static>(
        &self,
        tenant: &TenantLimits,
        needs: &Needs,
        part_of: &PartOf<'_>,
        empty: S,
        add: AddService<S>,
    ) -> Result<Option<(Plan, S)>, Fault> {
        let mut skipped = Skipped::default();
        let parallel = if needs.names_service() { PARALLEL_OF_ONE_SERVICE } else { PARALLEL_LOADS };
        while let Some(plan) = self.plan(tenant, needs, &mut skipped, part_of).await? {
            if let Some(sum) = add_pieces(&plan, parallel, empty.clone(), add, &mut skipped).await? {
                return Ok(Some((plan, sum)));
            }
        }
        Ok(None)
    }
}

impl Summarised {
    pub(super) fn of_quantities(plan: &Plan, query: &QuantityQuery, sum: QuantitySum) -> Self {
        Summarised::of(plan, QueryResult::Quantities(Box::new(sum)), |(service, window)| {
            let mut points = query.points.clone();
            narrowed(&mut points.select, service);
            Query::Quantities(QuantityQuery::new(points, QuantitySteps { window, ..query.steps.clone() }))
        })
    }
}

fn whole_buckets(range: TimeRange, bucket_nanos: i64) -> TimeRange {
    TimeRange {
        from_nanos: range.from_nanos + (-range.from_nanos).rem_euclid(bucket_nanos),
        to_nanos: range.to_nanos - (range.to_nanos + 1).rem_euclid(bucket_nanos),
    }
}

/// Returns `None` if a summary cannot be read. It is then in `skipped`.
async fn add_pieces<S: Send + 'static>(
    plan: &Plan,
    parallel: usize,
    mut sum: S,
    add: AddService<S>,
    skipped: &mut Skipped,
) -> Result<Option<S>, Fault> {
    let read = |piece: Arc<Piece>| async move {
        let sections = piece.sections.iter().map(|chosen| chosen.section.clone()).collect();
        (piece.files.loads(sections).await, piece)
    };
    let mut reads = futures::stream::iter(plan.pieces.clone()).map(read).buffered(parallel);
    while let Some((decode, piece)) = reads.next().await {
        let window = piece.window;
        let add = move |decode| add_piece(&mut sum, &piece, decode, add).map(|()| sum);
        let Some(added) = skipped.add_unless_damaged(window, decode, add).await? else { return Ok(None) };
        sum = added;
    }
    Ok(Some(sum))
}

fn add_piece<S>(sum: &mut S, piece: &Piece, decode: LoadDecoder, add: AddService<S>) -> Result<(), Fault> {
    let mut of_service = Vec::new();
    decode(&mut |at, rows| {
        let chosen = &piece.sections[at];
        of_service.push(SectionLoad { group: chosen.labels.clone(), marks: chosen.marks, rows: rows.to_vec() });
        if piece.sections.get(at + 1).is_none_or(|next| next.section.service != chosen.section.service) {
            add(sum, piece.range, &of_service)?;
            of_service.clear();
        }
        Ok(())
    })
}
