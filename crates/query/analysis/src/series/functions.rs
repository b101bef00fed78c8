//! Groups time series by the pseudo label `function`. Each series is the self value of one function, and `other` has the rest, so
//! they add up to the series without a grouping.

use std::sync::Arc;

use flamestore_flamegraph::origins::LeafFunction;
use flamestore_flamegraph::series::{Aggregation, Grid, Series, SeriesOptions, SeriesPoint};
use flamestore_flamegraph::tree::OTHER;
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::{Fault, LabelQuery, LabelsWanted, value_of};
use flamestore_plan::{Session, TreeDetails, ValueRules};
use flamestore_tasks::blocking;

use super::means::needs_means;
use super::{MAX_POINTS, SeriesRequest, grid_of, series_batch};
use crate::quantities::{MAX_STEPS, weighted_merge};
use crate::stacktraces::read_tree;

pub(crate) const FUNCTION: &str = "function";
const DEFAULT_FUNCTIONS: usize = 10;
/// Each function reads the samples.
const MAX_FUNCTIONS: usize = 50;
/// A smaller part of a mean is an error of rounding. Sums have none.
const MIN_REST_SHARE: f64 = 1e-6;

/// Returns `None` unless the request groups by the pseudo label. A real label of that name has precedence.
pub(super) async fn series_by_function(
    session: &Session,
    request: &SeriesRequest,
) -> Result<Option<Vec<Series>>, Fault> {
    if !request.options.group_by.iter().any(|name| name == FUNCTION) {
        return Ok(None);
    }
    let Some(grid) = grid_of(session, request)? else { return Ok(None) };
    let select = request.wanted.over(session.limits.to_read(grid)).select;
    let wanted = LabelsWanted::Of(vec![FUNCTION.to_owned(), SERVICE_NAME.to_owned()]);
    let sets = session.labels(LabelQuery { select, wanted }).await?;
    if sets.iter().any(|set| value_of(set, FUNCTION).is_some()) {
        return Ok(None);
    }
    let count = match function_count(session, request, grid) {
        // The request may be meant for a real label, which a range without profiles does not have.
        Err(_) if sets.is_empty() => return Ok(None),
        count => count?,
    };
    let sums = SeriesRequest { options: SeriesOptions::default(), ..request.clone() };
    let series = match request.options.aggregation {
        Aggregation::Sum => largest_functions(session, sums, grid, count).await?,
        Aggregation::Average => averages_of_functions(session, sums, grid, count).await?,
    };
    Ok(Some(series))
}

/// Validates the options of a request.
fn function_count(session: &Session, request: &SeriesRequest, grid: Grid) -> Result<usize, Fault> {
    let SeriesOptions { group_by, limit, exemplars, .. } = &request.options;
    if let Some(label) = group_by.iter().find(|name| *name != FUNCTION) {
        return Err(Fault::invalid(format!(
            "group_by has function and {label:?}: group by function alone, and select a value of the label"
        )));
    }
    if *exemplars {
        return Err(Fault::invalid("series by function have no exemplars: turn exemplars off"));
    }
    if *limit > MAX_FUNCTIONS {
        return Err(Fault::invalid(format!("limit is {limit}, but at most {MAX_FUNCTIONS} with function")));
    }
    let count = if *limit == 0 { DEFAULT_FUNCTIONS } else { *limit };
    let steps = (grid.end_ms - grid.start_ms) / grid.step_ms;
    let points = if needs_means(session, request) { steps.min(MAX_STEPS) } else { steps };
    if points * count as i64 > MAX_POINTS {
        return Err(Fault::invalid(format!(
            "step {} ms results in more than {MAX_POINTS} points for {count} functions: increase the step",
            grid.step_ms
        )));
    }
    Ok(count)
}

/// Divides the series of a request without a grouping.
async fn largest_functions(
    session: &Session,
    total: SeriesRequest,
    grid: Grid,
    count: usize,
) -> Result<Vec<Series>, Fault> {
    let has_means = needs_means(session, &total);
    let tree = if has_means {
        let range = session.limits.checked(total.start_ms, total.end_ms)?;
        weighted_merge(session, &total.wanted, range, TreeDetails::FILES, None).await?.tree
    } else {
        read_tree(session, TreeDetails::FILES.of(total.wanted.over(session.limits.to_read(grid)))).await?
    };
    let mut labels = Vec::new();
    let mut requests = Vec::new();
    for LeafFunction { label, frames } in blocking(move || tree.largest_leaves(count)).await? {
        let mut request = total.clone();
        request.wanted.stacks.frames = request.wanted.stacks.frames.ending_in(frames);
        labels.push(label);
        requests.push(request);
    }
    // The total is read last, so it has every profile that a function has.
    requests.push(total);
    let mut found = Vec::from_iter(series_batch(session, requests).await?.into_iter().map(only_points));
    let total = found.pop().unwrap_or_default();
    let min_rest_share = if has_means { MIN_REST_SHARE } else { 0.0 };
    blocking(move || divided(total, labels.into_iter().zip(found), min_rest_share)).await
}

/// The average of a filter leaves out the profiles without its stacks, so such averages would exceed that of the total.
async fn averages_of_functions(
    session: &Session,
    sums: SeriesRequest,
    grid: Grid,
    count: usize,
) -> Result<Vec<Series>, Fault> {
    let mut summing = session.fork();
    Arc::make_mut(&mut summing.limits).values = ValueRules::default();
    let mut series = largest_functions(&summing, sums.clone(), grid, count).await?;
    let options = SeriesOptions { aggregation: Aggregation::Average, ..SeriesOptions::default() };
    let averages = series_batch(session, vec![SeriesRequest { options, ..sums }]).await?.pop().unwrap_or_default();
    blocking(move || {
        scale_to(&mut series, &only_points(averages));
        series
    })
    .await
}

/// Takes the answer to a request without a grouping.
fn only_points(mut series: Vec<Series>) -> Vec<SeriesPoint> {
    series.pop().map(|series| series.points).unwrap_or_default()
}

fn value_at(points: &[SeriesPoint], time_ms: i64) -> f64 {
    points.binary_search_by_key(&time_ms, |point| point.time_ms).map_or(0.0, |at| points[at].value)
}

/// Returns a series for each function, and one for the rest if there is any. All have the times of the total, and the first has
/// its annotations.
fn divided(
    mut rest: Vec<SeriesPoint>,
    functions: impl Iterator<Item = (String, Vec<SeriesPoint>)>,
    min_rest_share: f64,
) -> Vec<Series> {
    let labelled = |label: String, points| Series { labels: vec![(FUNCTION.to_owned(), label)], points };
    let totals = Vec::from_iter(rest.iter().map(|point| point.value));
    let mut series = Vec::new();
    for (label, found) in functions {
        let mut points = Vec::with_capacity(rest.len());
        for point in &mut rest {
            // Rounded functions can exceed their total.
            let value = value_at(&found, point.time_ms).min(point.value);
            point.value -= value;
            let annotations = std::mem::take(&mut point.annotations);
            points.push(SeriesPoint { time_ms: point.time_ms, value, exemplar: None, annotations });
        }
        series.push(labelled(label, points));
    }
    let has_rest = rest.iter().zip(totals).any(|(point, total)| point.value > total * min_rest_share);
    if has_rest || series.is_empty() {
        series.push(labelled(OTHER.to_owned(), rest));
    }
    series.retain(|series| !series.points.is_empty());
    series
}

/// Multiplies series with equal times so that they add up to a total.
fn scale_to(series: &mut [Series], total: &[SeriesPoint]) {
    for at in 0..series.first().map_or(0, |first| first.points.len()) {
        let sum: f64 = series.iter().map(|one| one.points[at].value).sum();
        for point in series.iter_mut().map(|one| &mut one.points[at]).filter(|point| point.value > 0.0) {
            point.value *= value_at(total, point.time_ms) / sum;
        }
    }
}
