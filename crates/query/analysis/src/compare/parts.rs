//! Divides a side into the parts that show its variation: slices of its time range, and some of its instances.

use std::ops::Range;

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantityPoint, Summary};
use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use flamestore_model::{Fault, Matcher, TimeRange, TreeQuery};
use flamestore_plan::{Session, finished};
use flamestore_verdict::comparison::side::{SideFacts, SideLabels, Slice, lasting_instances};

use crate::periods::series_and_period;
use crate::quantities::{QuantitiesRequest, quantity_query};
use crate::select::CheckedSelect;
use crate::stacktraces::MergeRequest;

/// Maximum numbers of slices and of single instances.
const SLICES: i64 = 6;
const INSTANCES: usize = 6;
/// The number of steps that the costs of the slices are computed from.
const STEPS: i64 = 600;
/// Slices begin at whole hours or minutes if they are long enough, so that stored sums and cached results fit.
const ALIGNMENTS_MS: [i64; 2] = [HOUR_MS, MINUTE_MS];
/// A side with this many whole days is cut at midnight. Blocks have the sums of these days, and the daily cycle is no variation.
const MIN_WHOLE_DAYS: i64 = 5;
/// Each day of a week is a slice.
const MAX_SLICES_OF_DAYS: i64 = 7;
/// A day is whole if it lacks at most this time at each end.
const DAY_MARGIN_MS: i64 = 15 * MINUTE_MS;

/// A side of a comparison.
#[derive(Debug, Default)]
pub(super) struct Parts {
    /// `None` if the side cannot be read.
    pub(super) range: Option<TimeRange>,
    pub(super) facts: SideFacts,
    /// By the label of the instances. The total has steps.
    pub(super) quantities: Option<Quantities>,
    /// The slices, which cover the side, and then single instances.
    pub(super) parts: Vec<Part>,
}

#[derive(Debug, Clone)]
pub(super) struct Part {
    pub(super) query: TreeQuery,
    /// The rate or level of an instance.
    pub(super) cost: f64,
    /// The number of instances that the side had at its time.
    pub(super) instances: f64,
    pub(super) kind: PartKind,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PartKind {
    Slice,
    /// A slice before or after the whole days of its side. Both together have one daily cycle.
    PartOfDay,
    Instance,
}

impl Part {
    pub(super) fn is_slice(&self) -> bool {
        self.kind != PartKind::Instance
    }
}

pub(super) async fn parts_of_sides(session: &Session, [left, right]: [&MergeRequest; 2]) -> Result<[Parts; 2], Fault> {
    let parts = async |side, name| Box::pin(parts_of_side(session, side)).await.map_err(|fault| fault.at(name));
    futures::try_join!(parts(left, "left"), parts(right, "right")).map(<[Parts; 2]>::from)
}

async fn parts_of_side(session: &Session, side: &MergeRequest) -> Result<Parts, Fault> {
    // A side that is older than the maximum lookback has no parts.
    let Some(range) = side.range(&session.limits)? else { return Ok(Parts::default()) };
    let (series, period) = series_and_period(session, side.wanted.over(range).select).await?;
    let labels = SideLabels::of(&series, &session.limits.deployment_labels);
    let [start_ms, end_ms] = limits_ms(range);
    let options = by_instance(&labels, range);
    let request = QuantitiesRequest { wanted: side.wanted.clone(), start_ms: side.start_ms, end_ms, options };
    let quantities = finished(session.read(Query::Quantities(request.query(&session.limits)?)).await?).await?;
    let facts = SideFacts::new(start_ms..end_ms, labels, period, &quantities);
    Ok(Parts::new(&side.wanted, range, facts, quantities))
}

/// Divides a side again, within a part of its range.
pub(super) async fn parts_within(
    session: &Session,
    whole: Parts,
    wanted: &CheckedSelect,
    time_ms: Option<Range<i64>>,
) -> Result<Parts, Fault> {
    let Some(time_ms) = time_ms else { return Ok(whole) };
    let SideFacts { labels, period, summary, .. } = whole.facts;
    let range = TimeRange::from_millis(time_ms.start, time_ms.end);
    let query = quantity_query(wanted, range, Some(range), by_instance(&labels, range));
    let quantities = finished(session.read(Query::Quantities(query)).await?).await?;
    let facts = SideFacts { before_narrowing: Some(summary), ..SideFacts::new(time_ms, labels, period, &quantities) };
    Ok(Parts::new(wanted, range, facts, quantities))
}

fn by_instance(labels: &SideLabels, range: TimeRange) -> QuantityOptions {
    let group_by = Vec::from_iter(labels.instance.clone());
    QuantityOptions { step_ms: Some(step_ms(range)), group_by, points_limit: 1, ..Default::default() }
}

/// Returns the length of the steps of a side.
pub(super) fn step_ms(range: TimeRange) -> i64 {
    let [start_ms, end_ms] = limits_ms(range);
    (end_ms - start_ms) / STEPS + 1
}

fn limits_ms(range: TimeRange) -> [i64; 2] {
    let [start_ms, end_ms] = [range.from_nanos, range.to_nanos].map(|nanos| nanos.div_euclid(1_000_000));
    [start_ms, end_ms.max(start_ms + 1)]
}

impl Parts {
    /// Returns its quantities if they are grouped by the label of the instances of a side.
    pub(super) fn by_instances_of(&self, side: &Parts) -> Option<&Quantities> {
        let label = &side.facts.labels.instance;
        if label.is_some() && self.facts.labels.instance == *label { self.quantities.as_ref() } else { None }
    }

    /// Returns the positions of the slices of a baseline that do not show its usual variation.
    pub(super) fn unusual_slices(&self, later: &Parts) -> Vec<usize> {
        let slices = self.parts.iter().filter(|part| part.is_slice());
        let slices = slices.map(|part| Slice { cost: part.cost, is_part_of_day: part.kind == PartKind::PartOfDay });
        self.facts.unusual_slices(&Vec::from_iter(slices), &later.facts)
    }

    fn new(wanted: &CheckedSelect, range: TimeRange, facts: SideFacts, quantities: Quantities) -> Parts {
        let [start_ms, end_ms] = limits_ms(range);
        let summary = quantities.total.summary;
        let query = |from_ms: i64, until_ms: i64| {
            let TimeRange { from_nanos, to_nanos } = TimeRange::from_millis(from_ms, until_ms);
            wanted.over(TimeRange { from_nanos, to_nanos: to_nanos.saturating_sub(1) })
        };
        let cycles = if has_whole_cycles(&summary) { whole_days(&summary) } else { None };
        let slice = |limits: &[i64]| {
            let steps = steps_within(&quantities, limits[0]..limits[1]);
            let instances = mean(&steps, |step| step.instances).unwrap_or(summary.instances);
            let cost = mean(&steps, |step| step.value).map_or(0.0, |value| value / instances);
            let is_beside = |days: &Range<i64>| limits[1] <= days.start * DAY_MS || days.end * DAY_MS <= limits[0];
            let kind = if cycles.as_ref().is_some_and(is_beside) { PartKind::PartOfDay } else { PartKind::Slice };
            Part { query: query(limits[0], limits[1]), cost, instances, kind }
        };
        let mut parts: Vec<Part> = slice_limits(start_ms, end_ms, &summary).windows(2).map(slice).collect();
        let groups = lasting_instances(&quantities);
        let count = groups.len().min(INSTANCES);
        for group in (0..count).map(|n| groups[n * groups.len() / count]) {
            let mut query = query(start_ms, end_ms);
            query.select.selector.matchers.extend(group.labels.iter().map(|(name, value)| Matcher::equal(name, value)));
            // An instance has 1/n of the load in each step, so its cost follows the harmonic mean of n.
            let steps = steps_within(&quantities, group.summary.first_ms..group.summary.last_ms);
            let instances = mean(&steps, |step| step.instances.recip()).map_or(summary.instances, f64::recip);
            parts.push(Part { query, cost: group.summary.per_instance, instances, kind: PartKind::Instance });
        }
        Parts { range: Some(range), facts, quantities: Some(quantities), parts }
    }
}

/// Returns the steps of the total that begin in a time, and have instances.
fn steps_within(quantities: &Quantities, time_ms: Range<i64>) -> Vec<&QuantityPoint> {
    quantities.total.points.iter().filter(|step| time_ms.contains(&step.time_ms) && step.instances > 0.0).collect()
}

fn mean(steps: &[&QuantityPoint], value_of: impl Fn(&QuantityPoint) -> f64) -> Option<f64> {
    (!steps.is_empty()).then(|| steps.iter().map(|step| value_of(step)).sum::<f64>() / steps.len() as f64)
}

/// Returns the limits of the slices. These divide the time that has data, and together they cover the range.
fn slice_limits(start_ms: i64, end_ms: i64, summary: &Summary) -> Vec<i64> {
    let inner = whole_days(summary).map_or_else(|| even_limits(summary), midnights);
    let mut limits = vec![start_ms];
    limits.extend(inner.into_iter().filter(|ms| (start_ms..end_ms).contains(ms)));
    limits.push(end_ms);
    limits.dedup();
    limits
}

fn even_limits(summary: &Summary) -> Vec<i64> {
    let count = i64::try_from(summary.profiles).unwrap_or(SLICES).clamp(1, SLICES);
    let length = summary.last_ms.saturating_sub(summary.first_ms) / count;
    let alignment = ALIGNMENTS_MS.into_iter().find(|alignment| length >= 2 * alignment).unwrap_or(1);
    (1..count).map(|n| (summary.first_ms + n * length + alignment / 2).div_euclid(alignment) * alignment).collect()
}

fn midnights(days: Range<i64>) -> Vec<i64> {
    let length = days.end - days.start;
    let count = length.min(MAX_SLICES_OF_DAYS);
    (0..=count).map(|n| (days.start + n * length / count) * DAY_MS).collect()
}

/// Returns the numbers of the days in UTC that the data covers, if they are enough to be the slices.
fn whole_days(summary: &Summary) -> Option<Range<i64>> {
    let first = summary.first_ms.saturating_sub(DAY_MARGIN_MS).div_euclid(DAY_MS) + 1;
    let end = summary.last_ms.saturating_add(DAY_MARGIN_MS).div_euclid(DAY_MS);
    let is_mostly_covered =
        2.0 * summary.covered_seconds * 1e3 >= summary.last_ms.saturating_sub(summary.first_ms) as f64;
    (end - first >= MIN_WHOLE_DAYS && is_mostly_covered).then_some(first..end)
}

/// Returns whether the data has each hour of the day equally often. Otherwise the daily cycle changes its cost, and is noise.
fn has_whole_cycles(summary: &Summary) -> bool {
    let rest_ms = summary.last_ms.saturating_sub(summary.first_ms).rem_euclid(DAY_MS);
    rest_ms.min(DAY_MS - rest_ms) <= 2 * DAY_MARGIN_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_divide_the_time_with_data_and_cover_the_range() {
        const MINUTE: i64 = 60_000;
        let data = Summary { first_ms: 30 * MINUTE + 5, last_ms: 60 * MINUTE + 5, profiles: 120, ..Summary::default() };
        assert_eq!(slice_limits(0, 90 * MINUTE, &data), [0, 35, 40, 45, 50, 55, 90].map(|minutes| minutes * MINUTE));
        assert_eq!(slice_limits(0, 90 * MINUTE, &Summary { profiles: 1, ..data }), [0, 90 * MINUTE]);
        assert_eq!(slice_limits(7, 8, &Summary::default()), [7, 8]);
    }

    #[test]
    fn a_long_side_is_cut_at_midnight() {
        let hours = |from: i64, until: i64| {
            let data = Summary {
                first_ms: from * HOUR_MS + 7,
                last_ms: until * HOUR_MS - 7,
                covered_seconds: (until - from) as f64 * 3600.0,
                ..Summary::default()
            };
            Vec::from_iter(slice_limits(from * HOUR_MS, until * HOUR_MS, &data).into_iter().map(|ms| ms / HOUR_MS))
        };
        assert_eq!(hours(9, 177), [9, 24, 48, 72, 96, 120, 144, 168, 177]);
        assert_eq!(hours(0, 168), [0, 24, 48, 72, 96, 120, 144, 168]);
        assert_eq!(hours(9, 369), [9, 24, 72, 120, 168, 216, 264, 312, 360, 369]);
        let two_runs = Summary { first_ms: 0, last_ms: 7 * DAY_MS, covered_seconds: 3600.0, ..Summary::default() };
        assert_eq!(whole_days(&two_runs), None);
    }
}
