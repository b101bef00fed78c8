//! Heatmaps of the values of profiles or spans.

use flamestore_contract::{Answer, Query, QueryResult};
use flamestore_flamegraph::heatmap::{Heatmap, HeatmapOptions, HeatmapSum, Observations, ValueRange, heatmap};
use flamestore_flamegraph::series::Grid;
use flamestore_model::{Fault, FaultId, SpanQuery};
use flamestore_plan::Session;
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::select::CheckedSelect;
use crate::series::step_ms;

/// The kind of observations that a heatmap counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum HeatmapValue {
    Profiles,
    Spans,
}

/// A heatmap request, not validated yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct HeatmapRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    pub step_seconds: f64,
    pub counted: HeatmapValue,
    pub options: HeatmapOptions,
}

/// Handles `SelectHeatmap`.
pub(crate) async fn answer_heatmap(session: &Session, request: HeatmapRequest) -> Result<Heatmap, Fault> {
    let HeatmapRequest { wanted, start_ms, end_ms, step_seconds, counted, options } = request;
    if start_ms == end_ms {
        return Err(Fault::invalid("the start of a heatmap must be before its end, but both are equal"));
    }
    let Some(range) = session.limits.checked(start_ms, end_ms)? else { return Ok(Heatmap::default()) };
    let Some(step_ms) = step_ms(step_seconds)? else { return Ok(Heatmap::default()) };
    let grid = Grid { start_ms: range.from_nanos / 1_000_000, end_ms: range.to_nanos / 1_000_000, step_ms };
    let profiles = wanted.over(session.limits.to_read(grid));
    let query = match counted {
        HeatmapValue::Profiles => Query::Points(profiles),
        HeatmapValue::Spans => Query::Spans(SpanQuery::all(profiles.select)),
    };
    match session.read(query.clone()).await.and_then(observations) {
        Ok(observed) => blocking(move || heatmap(&observed, grid, &options)).await,
        Err(fault) if fault.id == FaultId::MergeTooLarge => heatmap_in_parts(session, query, grid, options).await,
        Err(fault) => Err(fault),
    }
}

/// Observations that do not fit into memory are read twice, because the buckets depend on the smallest and the
/// largest value.
async fn heatmap_in_parts(
    session: &Session,
    query: Query,
    grid: Grid,
    options: HeatmapOptions,
) -> Result<Heatmap, Fault> {
    let widened = session.fold(query.clone(), (None, grid, options), |(values, grid, options), part| {
        let more = ValueRange::of(&observations(part)?, *grid, options);
        *values = values.iter().copied().chain(more).reduce(ValueRange::span);
        Ok(())
    });
    let (Some(values), _, options) = widened.await? else { return Ok(Heatmap::default()) };
    let add = |sum: &mut HeatmapSum, part| observations(part).map(|observed| sum.add(&observed));
    let sum = session.fold(query, HeatmapSum::new(grid, options, values), add).await?;
    blocking(move || sum.finish()).await
}

fn observations(answer: Answer<QueryResult>) -> Result<Observations, Fault> {
    match answer.value {
        QueryResult::Spans(mut spans) => {
            // A trace can have samples without a span.
            spans.iter_mut().for_each(|series| series.observed.retain(|one| one.span_id != 0));
            spans.retain(|series| !series.observed.is_empty());
            Ok(Observations::Spans(spans))
        }
        _ => Ok(Observations::Profiles(answer.points()?.value)),
    }
}
