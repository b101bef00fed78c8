//! Series whose points are the quantities of the web UI. Their height depends neither on the step nor on the intervals of senders.

use flamestore_contract::{Answer, QuantityQuery, QueryResult};
use flamestore_flamegraph::quantity::{Quantities, QuantityKind, QuantityOptions, QuantityPoint, QuantitySeries};
use flamestore_flamegraph::series::{Aggregation, Exemplar, Grid, Series, SeriesOptions, SeriesPoint};
use flamestore_model::time::{HOUR_MS, MINUTE_MS};
use flamestore_model::{Fault, TimeRange};
use flamestore_plan::{RatePoints, Session, ValueRules};
use flamestore_tasks::blocking;

use super::{SeriesRequest, step_ms};
use crate::known_time::DataTimes;
use crate::quantities::quantity_query;
use crate::select::CheckedSelect;

/// From this length of a range, the steps of a rate are moved so that summaries can answer them.
const MIN_ALIGNED_RANGE_MS: i64 = 3 * HOUR_MS;
/// From this step on, the sums of senders with the usual intervals are about even.
const EVEN_STEP_MS: i64 = 5 * MINUTE_MS;
/// The lengths of the rows of summaries, the cheapest first.
const ROWS_MS: [i64; 3] = [HOUR_MS, 5 * MINUTE_MS, MINUTE_MS];

/// Whether the points of a request weight the profiles by time, instead of adding them up.
pub(crate) fn needs_means(session: &Session, request: &SeriesRequest) -> bool {
    let step_ms = step_ms(request.step_seconds).ok().flatten();
    step_ms.is_some_and(|step_ms| is_weighted(session.limits.values, &request.wanted, step_ms, &request.options))
}

/// Returns `None` if the client gets sums.
pub(super) fn means_query(
    session: &Session,
    wanted: &CheckedSelect,
    asked: Grid,
    options: &SeriesOptions,
    max_steps: i64,
) -> Option<QuantityQuery> {
    let values = session.limits.values;
    if !is_weighted(values, wanted, asked.step_ms, options) {
        return None;
    }
    // The mean of a longer step has the same height, but its amount has not.
    let mut grid = with_at_most(asked, max_steps);
    if !wanted.profile_type.is_gauge() {
        grid = for_summaries(grid);
        if values.rate_points == RatePoints::Amounts && grid != asked {
            return None;
        }
    }
    let readable = session.limits.moved_back(TimeRange::from_millis(grid.start_ms, grid.end_ms), 0);
    Some(query(wanted, grid, readable, options))
}

/// `asked` is the grid of the client.
pub(super) async fn finish_means(
    session: &Session,
    query: &QuantityQuery,
    asked: Grid,
    answer: Answer<QueryResult>,
) -> Result<Vec<Series>, Fault> {
    let sum = answer.quantities()?.value;
    let values = session.limits.values;
    let now_ms = session.limits.now_ms;
    let options = query.steps.options.clone();
    // The series of a function is subtracted from that of the total, so it must keep the points that the total has.
    let is_of_function = !query.points.stacks.frames.patterns().leaves.is_empty();
    blocking(move || {
        let mut found = sum.finish();
        let form = PointForm {
            step_ms: options.step_ms.unwrap_or(asked.step_ms),
            end_ms: asked.end_ms,
            has_amounts: found.kind == QuantityKind::Rate && values.rate_points == RatePoints::Amounts,
            factor: if values.divides_by_step { asked.step_ms as f64 / 1e3 } else { 1.0 },
            group_by: options.group_by,
        };
        if let Some(data) = DataTimes::of(&found)
            && !is_of_function
            && !form.has_amounts
        {
            found.drop_unfinished_points(form.step_ms, data.complete_until_ms(now_ms));
            found.drop_false_spikes(form.step_ms, form.end_ms, now_ms);
        }
        form.all_series(found)
    })
    .await
}

fn is_weighted(values: ValueRules, wanted: &CheckedSelect, step_ms: i64, options: &SeriesOptions) -> bool {
    if options.aggregation != Aggregation::Sum {
        return false;
    }
    if wanted.profile_type.is_gauge() {
        return values.averages_gauges;
    }
    match values.rate_points {
        RatePoints::Sums => false,
        RatePoints::Amounts => step_ms < EVEN_STEP_MS,
        RatePoints::Means => true,
    }
}

/// Asks for the steps of a grid, of which only `readable` is read.
pub(super) fn query(
    wanted: &CheckedSelect,
    grid: Grid,
    readable: Option<TimeRange>,
    options: &SeriesOptions,
) -> QuantityQuery {
    let options = QuantityOptions {
        step_ms: Some(grid.step_ms),
        group_by: options.group_by.clone(),
        limit: options.limit,
        exemplars: options.exemplars,
        exemplar_labels: options.exemplars,
        only_points: true,
        ..QuantityOptions::default()
    };
    quantity_query(wanted, TimeRange::from_millis(grid.start_ms, grid.end_ms), readable, options)
}

/// Joins neighbouring steps if there are too many.
fn with_at_most(grid: Grid, max_steps: i64) -> Grid {
    let steps = grid.end_ms.saturating_sub(grid.start_ms) / grid.step_ms;
    Grid { step_ms: grid.step_ms * (steps / max_steps + 1), ..grid }
}

/// Summaries have the amounts of a rate only for whole minutes. So the steps of a long range become whole minutes, and start
/// at the coarsest row that fits into them.
fn for_summaries(grid: Grid) -> Grid {
    if grid.step_ms < MINUTE_MS || grid.end_ms.saturating_sub(grid.start_ms) < MIN_ALIGNED_RANGE_MS {
        return grid;
    }
    let step_ms = (grid.step_ms + MINUTE_MS / 2) / MINUTE_MS * MINUTE_MS;
    let row_ms = ROWS_MS.into_iter().find(|row_ms| step_ms % row_ms == 0).unwrap_or(MINUTE_MS);
    Grid { start_ms: grid.start_ms - grid.start_ms.rem_euclid(row_ms), step_ms, ..grid }
}

/// Converts quantities to the series of a client.
struct PointForm {
    step_ms: i64,
    end_ms: i64,
    has_amounts: bool,
    /// Applies to means.
    factor: f64,
    group_by: Vec<String>,
}

impl PointForm {
    fn all_series(&self, found: Quantities) -> Vec<Series> {
        let Quantities { total, mut groups, .. } = found;
        if self.group_by.is_empty() {
            groups = vec![total];
        } else {
            move_annotations(total, &mut groups);
        }
        groups.into_iter().filter(|group| !group.points.is_empty()).map(|group| self.series(group)).collect()
    }

    fn series(&self, QuantitySeries { labels, points, .. }: QuantitySeries) -> Series {
        let mut points = Vec::from_iter(points.into_iter().map(|point| self.point(point)));
        // A long profile is the largest of several steps, but is listed once.
        let mut previous = None;
        for point in &mut points {
            let id = point.exemplar.as_ref().map(|exemplar| exemplar.profile_id);
            if std::mem::replace(&mut previous, id) == id {
                point.exemplar = None;
            }
        }
        Series { labels, points }
    }

    fn point(&self, point: QuantityPoint) -> SeriesPoint {
        let exemplar = point.exemplar.map(|exemplar| {
            // It is drawn on the axis of the series.
            let mean = exemplar.value.unwrap_or(point.value) * self.factor;
            Exemplar {
                time_ms: exemplar.time_ms,
                profile_id: exemplar.profile_id,
                value: if self.has_amounts { exemplar.total } else { mean.round() as i64 },
                labels: exemplar.labels(&self.group_by),
            }
        });
        SeriesPoint {
            // The point of a series stands at the end of its step.
            time_ms: point.time_ms.saturating_add(self.step_ms).min(self.end_ms),
            value: if self.has_amounts { (point.value * point.seconds).round() } else { point.value * self.factor },
            exemplar,
            annotations: point.annotations,
        }
    }
}

/// Only the total has annotations. Each goes to the first group that has a point at its time.
fn move_annotations(total: QuantitySeries, groups: &mut [QuantitySeries]) {
    for point in total.points.into_iter().filter(|point| !point.annotations.is_empty()) {
        for group in groups.iter_mut() {
            if let Ok(at) = group.points.binary_search_by_key(&point.time_ms, |it| it.time_ms) {
                group.points[at].annotations = point.annotations;
                break;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_MS: i64 = 500_000 * HOUR_MS + 17 * MINUTE_MS + 123;

    #[test]
    fn long_steps_of_long_ranges_fit_the_rows_of_summaries() {
        let moved = |hours: i64, step_ms| {
            let grid = for_summaries(Grid { start_ms: START_MS, end_ms: START_MS + hours * HOUR_MS, step_ms });
            (START_MS - grid.start_ms, grid.step_ms)
        };
        assert_eq!(moved(720, 2 * HOUR_MS), (17 * MINUTE_MS + 123, 2 * HOUR_MS));
        assert_eq!(moved(720, 20 * MINUTE_MS), (2 * MINUTE_MS + 123, 20 * MINUTE_MS));
        assert_eq!(moved(48, 100_500), (123, 2 * MINUTE_MS));
        assert_eq!(moved(12, 30_000), (0, 30_000));
        assert_eq!(moved(1, 100_500), (0, 100_500));
    }

    #[test]
    fn too_many_steps_are_joined() {
        let step_of = |end_ms| with_at_most(Grid { start_ms: 0, end_ms, step_ms: 10 }, 100).step_ms;
        assert_eq!([0, 999, 1001, 2500].map(step_of), [10, 10, 20, 30]);
    }
}
