//! Time series: sums of the profiles in each step, or means.

mod functions;
mod means;

use flamestore_contract::{Answer, Query, QueryResult, SeriesQuery};
use flamestore_flamegraph::Flamegraph;
use flamestore_flamegraph::series::{Aggregation, Grid, Series, SeriesOptions};
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{Fault, FaultId, TimeRange};
use flamestore_plan::Session;
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::quantities::MAX_STEPS;
use crate::select::CheckedSelect;
use crate::stacktraces::{MergeAnswer, MergeRequest, answer_stacks};
pub(crate) use functions::FUNCTION;
use functions::series_by_function;
use means::{finish_means, means_query, needs_means};

/// Maximum number of points of a series.
pub const MAX_POINTS: i64 = 1_000_000;
/// Shorter steps belong to ranges whose samples are quick to read.
const MIN_ALIGNED_STEP_MS: i64 = 5 * MINUTE_MS;
/// Means need memory for each step of each group. If that is too much, the range gets this number of steps.
const FEW_STEPS: i64 = 100;

/// A series request, not validated yet.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SeriesRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    pub step_seconds: f64,
    pub options: SeriesOptions,
}

/// Asks for a flame graph, and for the series of the same profiles.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct TimelineRequest {
    pub merge: MergeRequest,
    pub grid: Grid,
    pub options: SeriesOptions,
}

/// Handles `SelectSeries`.
pub(crate) async fn answer_series(session: &Session, request: SeriesRequest) -> Result<Vec<Series>, Fault> {
    if let Some(series) = Box::pin(series_by_function(session, &request)).await? {
        return Ok(series);
    }
    Ok(series_batch(session, vec![request]).await?.pop().unwrap_or_default())
}

/// Answers requests that group by real labels, with one read.
pub(crate) async fn series_batch(session: &Session, requests: Vec<SeriesRequest>) -> Result<Vec<Vec<Series>>, Fault> {
    match read_series(session, &requests, MAX_STEPS).await {
        Err(fault) if fault.id == FaultId::MergeTooLarge && requests.iter().any(|it| needs_means(session, it)) => {
            read_series(session, &requests, FEW_STEPS).await
        }
        found => found,
    }
}

/// `max_steps` applies to means.
async fn read_series(session: &Session, requests: &[SeriesRequest], max_steps: i64) -> Result<Vec<Vec<Series>>, Fault> {
    let mut queries = Vec::new();
    let mut grids = Vec::new();
    for request in requests {
        let grid = grid_of(session, request)?;
        grids.push(grid);
        let Some(grid) = grid else { continue };
        let SeriesRequest { wanted, options, .. } = request;
        let sums = || Query::Series(SeriesQuery::new(wanted.over(session.limits.to_read(grid)), grid, options.clone()));
        queries.push(means_query(session, wanted, grid, options, max_steps).map_or_else(sums, Query::Quantities));
    }
    let mut results = session.read_all(&queries);
    let mut queries = queries.iter();
    let mut all = Vec::new();
    for grid in grids {
        if let Some(grid) = grid
            && let Some(query) = queries.next()
        {
            all.push(finish_series(session, query, grid, results.next().await?).await?);
        } else {
            all.push(Vec::new());
        }
    }
    Ok(all)
}

/// Returns `None` if the series can have no points.
fn grid_of(session: &Session, request: &SeriesRequest) -> Result<Option<Grid>, Fault> {
    let Some(range) = session.limits.checked(request.start_ms, request.end_ms)? else { return Ok(None) };
    let Some(step_ms) = step_ms(request.step_seconds)? else { return Ok(None) };
    // If the retention shortens the range, the other points keep their times.
    let from_ms = range.from_nanos / 1_000_000;
    let start_ms = from_ms - (from_ms - request.start_ms.clamp(0, from_ms.max(0))) % step_ms;
    let mut grid = Grid { start_ms, end_ms: range.to_nanos / 1_000_000, step_ms };
    if session.limits.aligns_series {
        grid.start_ms = aligned_start_ms(grid);
    }
    if (grid.end_ms - grid.start_ms) / step_ms > MAX_POINTS {
        return Err(Fault::invalid(format!(
            "step {step_ms} ms results in more than {MAX_POINTS} points: increase the step"
        )));
    }
    Ok(Some(grid))
}

pub(crate) async fn answer_timeline(
    session: &Session,
    request: TimelineRequest,
) -> Result<(Flamegraph, Vec<Series>), Fault> {
    let TimelineRequest { merge, grid, options } = request;
    let query = timeline_query(session, &merge.wanted, merge.range(&session.limits)?, grid, options);
    let series = async { finish_series(session, &query, grid, session.read(query.clone()).await?).await };
    match futures::try_join!(answer_stacks(session, merge), series)? {
        (MergeAnswer::Flamegraph(graph), mut series) => {
            // A timeline has whole numbers, and would cut a mean of 9.999 down to 9.
            if matches!(query, Query::Quantities(_)) {
                series.iter_mut().flat_map(|one| &mut one.points).for_each(|it| it.value = it.value.round());
            }
            Ok((graph, series))
        }
        _ => Err(Fault::internal("the merge has another format than the requested flame graph")),
    }
}

/// Only the profiles of `range` count, also if the grid is longer.
fn timeline_query(
    session: &Session,
    wanted: &CheckedSelect,
    range: Option<TimeRange>,
    grid: Grid,
    options: SeriesOptions,
) -> Query {
    if options.aggregation == Aggregation::Sum && session.limits.values.averages(&wanted.profile_type) {
        return Query::Quantities(means::query(wanted, grid, range, &options));
    }
    Query::Series(SeriesQuery::new(wanted.within(range), grid, options))
}

/// `asked` is the grid of the client.
async fn finish_series(
    session: &Session,
    query: &Query,
    asked: Grid,
    answer: Answer<QueryResult>,
) -> Result<Vec<Series>, Fault> {
    if let Query::Quantities(query) = query {
        return finish_means(session, query, asked, answer).await;
    }
    let sum = answer.series()?.value;
    blocking(move || sum.finish()).await
}

/// Moves the start of long steps back to a whole minute or hour, for `align_series_steps`.
fn aligned_start_ms(Grid { start_ms, step_ms, .. }: Grid) -> i64 {
    let unit_ms = [60 * MINUTE_MS, MINUTE_MS].into_iter().find(|unit_ms| step_ms % unit_ms == 0);
    unit_ms
        .filter(|_| step_ms >= MIN_ALIGNED_STEP_MS)
        .map_or(start_ms, |unit_ms| start_ms - start_ms.rem_euclid(unit_ms))
}

/// Converts the step to milliseconds. Returns `None` if it is NaN: the series then have no points.
pub fn step_ms(seconds: f64) -> Result<Option<i64>, Fault> {
    if seconds.is_nan() {
        return Ok(None);
    }
    if seconds < 0.001 {
        return Err(Fault::invalid(format!("step is {seconds} s but must be at least 1 ms")));
    }
    Ok(Some((seconds * 1000.0).min(i64::MAX as f64 / 4.0) as i64))
}
