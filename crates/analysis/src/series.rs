//! Time series of profile totals.

use flamestore_api::{Answer, Query};
use flamestore_flamegraph::series::{Grid, Series, SeriesOptions, SeriesSum};
use flamestore_model::{Fault, TimeRange, TreeQuery};
use flamestore_query::blocking;

use crate::frontend::{Analyzer, Caller};
use crate::range;
use crate::select::CheckedSelect;
use crate::steps::Steps;

/// Maximum number of points of a series.
pub const MAX_POINTS: i64 = 1_000_000;

/// A series request, not validated yet.
#[derive(Debug, Clone)]
pub struct SeriesRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    pub step_seconds: f64,
    pub options: SeriesOptions,
}

impl Analyzer {
    /// Handles `SelectSeries`.
    pub async fn select_series(&self, caller: &Caller, request: SeriesRequest) -> Result<Vec<Series>, Fault> {
        let limits = self.limits(caller);
        let Some(range) = range::checked(request.start_ms, request.end_ms, &limits, self.now_ms())? else {
            return Ok(Vec::new());
        };
        let Some(step_ms) = step_ms(request.step_seconds)? else { return Ok(Vec::new()) };
        let grid = Grid { start_ms: range.from_nanos / 1_000_000, end_ms: range.to_nanos / 1_000_000, step_ms };
        if (grid.end_ms - grid.start_ms) / step_ms > MAX_POINTS {
            return Err(Fault::invalid(format!(
                "step {step_ms} ms results in more than {MAX_POINTS} points: increase the step"
            )));
        }
        let range = range::to_read(grid, &limits, self.now_ms());
        self.series_on(caller, &request.wanted, range, grid, request.options).await
    }

    /// Returns the series of a validated range at the points of a grid. If the profiles need more memory than a query
    /// may use, the range is read in steps.
    pub async fn series_on(
        &self,
        caller: &Caller,
        wanted: &CheckedSelect,
        range: TimeRange,
        grid: Grid,
        options: SeriesOptions,
    ) -> Result<Vec<Series>, Fault> {
        if range.from_nanos > range.to_nanos {
            return Ok(Vec::new());
        }
        // Other queries wait until this one needs no more memory.
        let querier = self.admit(caller).await?;
        // Exemplars have all labels of their series.
        let group_by = (!options.exemplars).then(|| options.group_by.clone());
        let mut sum = SeriesSum::new(grid, options);
        let mut steps = Steps::new(range);
        while let Some(range) = steps.next() {
            let query = TreeQuery { group_by: group_by.clone(), ..wanted.over(range) };
            let points = match querier.read(Query::Points(query)).await.and_then(Answer::points) {
                Ok(answer) => answer.value,
                Err(fault) => {
                    steps.split(range, fault)?;
                    continue;
                }
            };
            let add = move || {
                sum.add(&points);
                sum
            };
            sum = blocking(add).await?;
        }
        blocking(move || sum.finish()).await
    }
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
