//! Heatmaps of the values of profiles or spans.

use flamestore_api::Query;
use flamestore_flamegraph::heatmap::{Heatmap, HeatmapOptions, HeatmapSum, Observations, ValueRange, heatmap};
use flamestore_flamegraph::series::Grid;
use flamestore_model::{Fault, TimeRange};
use flamestore_query::blocking;

use crate::fan_out::Admitted;
use crate::frontend::{Analyzer, Caller};
use crate::range;
use crate::select::CheckedSelect;
use crate::series::step_ms;
use crate::steps::Steps;

/// The kind of observations that a heatmap counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HeatmapValue {
    Profiles,
    Spans,
}

/// A heatmap request, not validated yet.
#[derive(Debug, Clone)]
pub struct HeatmapRequest {
    pub wanted: CheckedSelect,
    pub start_ms: i64,
    pub end_ms: i64,
    pub step_seconds: f64,
    pub counted: HeatmapValue,
    pub options: HeatmapOptions,
}

impl Analyzer {
    /// Handles `SelectHeatmap`.
    pub async fn select_heatmap(&self, caller: &Caller, request: HeatmapRequest) -> Result<Heatmap, Fault> {
        let limits = self.limits(caller);
        if request.start_ms == request.end_ms {
            return Err(Fault::invalid("the start of a heatmap must be before its end, but both are equal"));
        }
        let Some(range) = range::checked(request.start_ms, request.end_ms, &limits, self.now_ms())? else {
            return Ok(Heatmap::default());
        };
        let Some(step_ms) = step_ms(request.step_seconds)? else { return Ok(Heatmap::default()) };
        let grid = Grid { start_ms: range.from_nanos / 1_000_000, end_ms: range.to_nanos / 1_000_000, step_ms };
        let range = range::to_read(grid, &limits, self.now_ms());
        // Other queries wait until this one needs no more memory.
        let reader = HeatmapReader { querier: self.admit(caller).await?, request: &request, grid };
        match reader.read(range).await {
            Ok(observed) => {
                let options = request.options.clone();
                blocking(move || heatmap(&observed, grid, &options)).await
            }
            Err(fault) => reader.heatmap_in_steps(Steps::halves_of(range, fault)?).await,
        }
    }
}

/// Reads the observations of one request.
struct HeatmapReader<'a> {
    querier: Admitted<'a>,
    request: &'a HeatmapRequest,
    grid: Grid,
}

impl HeatmapReader<'_> {
    async fn read(&self, range: TimeRange) -> Result<Observations, Fault> {
        let query = self.request.wanted.over(range);
        Ok(match self.request.counted {
            HeatmapValue::Profiles => {
                Observations::Profiles(self.querier.read(Query::Points(query)).await?.points()?.value)
            }
            HeatmapValue::Spans => {
                Observations::Spans(self.querier.read(Query::Spans(query.select)).await?.spans()?.value)
            }
        })
    }

    /// Reads a range in steps, because its observations need more memory than a query may use. They are read twice: the
    /// buckets depend on the smallest and the largest value.
    async fn heatmap_in_steps(&self, steps: Steps) -> Result<Heatmap, Fault> {
        let (grid, options) = (self.grid, self.request.options.clone());
        let widen = move |values: Option<ValueRange>, observed: &Observations| {
            values.into_iter().chain(ValueRange::of(observed, grid, &options)).reduce(ValueRange::span)
        };
        let (values, steps) = self.fold(steps, None, widen).await?;
        let Some(values) = values else { return Ok(Heatmap::default()) };
        let sum = HeatmapSum::new(grid, self.request.options.clone(), values);
        let add = |mut sum: HeatmapSum, observed: &Observations| {
            sum.add(observed);
            sum
        };
        let (sum, _) = self.fold(steps, sum, add).await?;
        blocking(move || sum.finish()).await
    }

    /// Reads the steps one after the other and adds each to `sum`. Also returns the steps that were read, which may be
    /// shorter than the given ones.
    async fn fold<S: Send + 'static>(
        &self,
        mut steps: Steps,
        mut sum: S,
        add: impl Fn(S, &Observations) -> S + Clone + Send + 'static,
    ) -> Result<(S, Steps), Fault> {
        let mut read = Vec::new();
        while let Some(range) = steps.next() {
            match self.read(range).await {
                Ok(observed) => {
                    let add = add.clone();
                    sum = blocking(move || add(sum, &observed)).await?;
                    read.push(range);
                }
                Err(fault) => steps.split(range, fault)?,
            }
        }
        Ok((sum, Steps::of(read)))
    }
}
