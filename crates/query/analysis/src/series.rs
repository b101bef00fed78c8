//! Time series of profile totals.

use flamestore_contract::{Query, SeriesQuery};
use flamestore_flamegraph::Flamegraph;
use flamestore_flamegraph::series::{Grid, Series, SeriesOptions};
use flamestore_model::time::MINUTE_MS;
use flamestore_model::{Fault, TreeQuery};
use flamestore_tasks::blocking;
use serde::{Deserialize, Serialize};

use crate::select::CheckedSelect;
use crate::session::Session;
use crate::stacktraces::{MergeAnswer, MergeRequest};

/// Maximum number of points of a series.
pub const MAX_POINTS: i64 = 1_000_000;
/// Shorter steps belong to ranges whose samples are quick to read.
const MIN_ALIGNED_STEP_MS: i64 = 5 * MINUTE_MS;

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

impl Session {
    /// Handles `SelectSeries`.
    pub(crate) async fn series(&self, request: SeriesRequest) -> Result<Vec<Series>, Fault> {
        let Some(range) = self.limits.checked(request.start_ms, request.end_ms)? else { return Ok(Vec::new()) };
        let Some(step_ms) = step_ms(request.step_seconds)? else { return Ok(Vec::new()) };
        // If the retention shortens the range, the other points keep their times.
        let from_ms = range.from_nanos / 1_000_000;
        let start_ms = from_ms - (from_ms - request.start_ms.clamp(0, from_ms.max(0))) % step_ms;
        let mut grid = Grid { start_ms, end_ms: range.to_nanos / 1_000_000, step_ms };
        if self.limits.aligns_series {
            grid.start_ms = aligned_start_ms(grid);
        }
        if (grid.end_ms - grid.start_ms) / step_ms > MAX_POINTS {
            return Err(Fault::invalid(format!(
                "step {step_ms} ms results in more than {MAX_POINTS} points: increase the step"
            )));
        }
        self.series_on(request.wanted.over(self.limits.to_read(grid)), grid, request.options).await
    }

    pub(crate) async fn timeline(&self, request: TimelineRequest) -> Result<(Flamegraph, Vec<Series>), Fault> {
        let TimelineRequest { merge, grid, options } = request;
        let profiles = merge.wanted.within(merge.range(&self.limits)?);
        match futures::try_join!(self.stacks(merge), self.series_on(profiles, grid, options))? {
            (MergeAnswer::Flamegraph(graph), series) => Ok((graph, series)),
            _ => Err(Fault::internal("the merge has another format than the requested flame graph")),
        }
    }

    async fn series_on(&self, profiles: TreeQuery, grid: Grid, options: SeriesOptions) -> Result<Vec<Series>, Fault> {
        let sum = self.read(Query::Series(SeriesQuery::new(profiles, grid, options))).await?.series()?.value;
        blocking(move || sum.finish()).await
    }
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
