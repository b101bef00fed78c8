//! Divides a side into the parts that show its variation: slices of its time range, and some of its instances.

use std::collections::BTreeSet;
use std::ops::Range;

use flamestore_contract::Query;
use flamestore_flamegraph::quantity::{Quantities, QuantityOptions, QuantitySeries, Summary};
use flamestore_model::labels::names::SERVICE_NAME;
use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use flamestore_model::{Fault, LabelSet, Matcher, TimeRange, TreeQuery, value_of};
use flamestore_report::runs::{RUN_LABEL, RunKind};

use crate::confined::has_endpoints;
use crate::instances::{instance_label, splits_processes};
use crate::quantities::{QuantitiesRequest, finished};
use crate::session::Session;
use crate::stacktraces::MergeRequest;
use crate::traffic::warms_up_slowly;

/// Maximum numbers of slices and of single instances.
const SLICES: i64 = 6;
const INSTANCES: usize = 6;
/// A slice of a baseline is set apart only if this many others remain.
const MIN_USUAL_SLICES: usize = 3;
/// The first slice of new processes has their warm-up if it costs this many times as much as each other slice.
const WARM_UP_RATIO: f64 = 1.25;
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
/// Sides have the same instances if they share this part of them.
const MIN_SAME_INSTANCES: f64 = 0.8;

/// A side of a comparison.
#[derive(Debug, Default)]
pub(super) struct Parts {
    /// `None` if the side cannot be read.
    pub(super) range: Option<TimeRange>,
    pub(super) labels: SideLabels,
    pub(super) period: Option<f64>,
    pub(super) summary: Summary,
    /// By the label of the instances.
    quantities: Option<Quantities>,
    /// The number of instances, or of the groups of instances that `parts` has some of.
    pub(super) instances: f64,
    /// The label values of these.
    names: BTreeSet<String>,
    /// The slices, which cover the side, and then single instances.
    pub(super) parts: Vec<Part>,
}

/// The facts that the labels of a side show.
#[derive(Debug, Default)]
pub(super) struct SideLabels {
    /// Empty if there are several.
    pub(super) service: String,
    pub(super) instance: Option<String>,
    pub(super) has_endpoints: bool,
    pub(super) warms_up_slowly: bool,
    /// `None` unless all series have the same one.
    pub(super) run: Option<RunKind>,
}

impl SideLabels {
    fn of(series: &[LabelSet]) -> SideLabels {
        let services = BTreeSet::from_iter(series.iter().filter_map(|labels| value_of(labels, SERVICE_NAME)));
        let runs = BTreeSet::from_iter(series.iter().map(|labels| value_of(labels, RUN_LABEL)));
        SideLabels {
            service: if services.len() == 1 { services.into_iter().collect() } else { String::new() },
            instance: instance_label(series, &[]),
            has_endpoints: has_endpoints(series),
            warms_up_slowly: warms_up_slowly(series),
            run: if runs.len() == 1 { runs.into_iter().flatten().find_map(RunKind::parse) } else { None },
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Part {
    pub(super) query: TreeQuery,
    /// The rate or level of an instance.
    pub(super) cost: f64,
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

impl Session {
    pub(super) async fn parts_of_sides(&self, [left, right]: [&MergeRequest; 2]) -> Result<[Parts; 2], Fault> {
        let parts = async |side, name| Box::pin(self.parts_of_side(side)).await.map_err(|fault| fault.at(name));
        futures::try_join!(parts(left, "left"), parts(right, "right")).map(<[Parts; 2]>::from)
    }

    async fn parts_of_side(&self, side: &MergeRequest) -> Result<Parts, Fault> {
        // A side that is older than the maximum lookback has no parts.
        let Some(range) = side.range(&self.limits)? else { return Ok(Parts::default()) };
        let (series, period) = self.series_and_period(side.wanted.over(range).select).await?;
        let labels = SideLabels::of(&series);
        let [start_ms, end_ms] = limits_ms(range);
        let step_ms = Some((end_ms - start_ms) / STEPS + 1);
        let group_by = Vec::from_iter(labels.instance.clone());
        let options = QuantityOptions { step_ms, group_by, points_limit: 1, ..Default::default() };
        let request = QuantitiesRequest { wanted: side.wanted.clone(), start_ms: side.start_ms, end_ms, options };
        let quantities = finished(self.read(Query::Quantities(request.query(&self.limits)?)).await?).await?;
        Ok(Parts { period, ..Parts::new(side, range, labels, quantities) })
    }
}

fn limits_ms(range: TimeRange) -> [i64; 2] {
    let [start_ms, end_ms] = [range.from_nanos, range.to_nanos].map(|nanos| nanos.div_euclid(1_000_000));
    [start_ms, end_ms.max(start_ms + 1)]
}

impl Parts {
    /// Whether both sides have mostly the same instances.
    pub(super) fn has_instances_of(&self, other: &Parts) -> bool {
        let shared = self.names.intersection(&other.names).count();
        shared > 0 && shared as f64 >= MIN_SAME_INSTANCES * self.names.len().max(other.names.len()) as f64
    }

    /// Returns its quantities if they are grouped by the label of the instances of a side.
    pub(super) fn by_instances_of(&self, side: &Parts) -> Option<&Quantities> {
        self.quantities
            .as_ref()
            .filter(|_| side.labels.instance.is_some() && self.labels.instance == side.labels.instance)
    }

    /// Returns false if the instance labels show that the other side has other processes.
    pub(super) fn may_continue_in(&self, other: &Parts) -> bool {
        self.names.is_empty() || other.names.is_empty() || self.has_instances_of(other)
    }

    /// Returns the slices of a baseline that do not show its usual variation, as long as enough others do. These are the
    /// last one, in which the change of an adjacent side may have begun, and the first one, if it has a warm-up.
    pub(super) fn unusual_slices(&self, later: &Parts) -> Vec<usize> {
        let (Some(range), Some(later_range)) = (self.range, later.range) else { return Vec::new() };
        let costs = Vec::from_iter(self.parts.iter().filter(|part| part.is_slice()).map(|part| part.cost));
        let [first, others @ ..] = costs.as_slice() else { return Vec::new() };
        let [start_ms, end_ms] = limits_ms(range);
        let is_adjacent = end_ms == limits_ms(later_range)[0];
        let has_warm_up = start_ms < self.summary.first_ms && others.iter().all(|cost| *first > WARM_UP_RATIO * cost);
        let last = self.parts.iter().rposition(|part| part.kind == PartKind::Slice);
        let unusual = [if is_adjacent { last } else { None }, has_warm_up.then_some(0)].into_iter().flatten();
        unusual.take(costs.len().saturating_sub(MIN_USUAL_SLICES)).collect()
    }

    /// Returns whether the data begins and ends within the range.
    pub(super) fn is_within_range(&self) -> bool {
        let limits = self.range.map(limits_ms);
        limits.is_some_and(|[start_ms, end_ms]| start_ms < self.summary.first_ms && self.summary.last_ms < end_ms)
    }

    fn new(side: &MergeRequest, range: TimeRange, labels: SideLabels, quantities: Quantities) -> Parts {
        let [start_ms, end_ms] = limits_ms(range);
        let summary = quantities.total.summary;
        let query = |from_ms: i64, until_ms: i64| {
            let TimeRange { from_nanos, to_nanos } = TimeRange::from_millis(from_ms, until_ms);
            side.wanted.over(TimeRange { from_nanos, to_nanos: to_nanos.saturating_sub(1) })
        };
        let cycles = if has_whole_cycles(&summary) { whole_days(&summary) } else { None };
        let slice = |limits: &[i64]| {
            let points = quantities.total.points.iter().filter(|point| (limits[0]..limits[1]).contains(&point.time_ms));
            let (value, instances) = points.fold((0.0, 0.0), |sum, p| (sum.0 + p.value, sum.1 + p.instances));
            let cost = if instances > 0.0 { value / instances } else { 0.0 };
            let is_beside = |days: &Range<i64>| limits[1] <= days.start * DAY_MS || days.end * DAY_MS <= limits[0];
            let kind = if cycles.as_ref().is_some_and(is_beside) { PartKind::PartOfDay } else { PartKind::Slice };
            Part { query: query(limits[0], limits[1]), cost, kind }
        };
        let mut parts: Vec<Part> = slice_limits(start_ms, end_ms, &summary).windows(2).map(slice).collect();
        let groups = instances(&quantities);
        let count = groups.len().min(INSTANCES);
        for group in (0..count).map(|n| groups[n * groups.len() / count]) {
            let mut query = query(start_ms, end_ms);
            query.select.selector.matchers.extend(group.labels.iter().map(|(name, value)| Matcher::equal(name, value)));
            parts.push(Part { query, cost: group.summary.per_instance, kind: PartKind::Instance });
        }
        let names = groups.iter().flat_map(|group| &group.labels).map(|(_, value)| value.clone()).collect();
        let instances = if count > 0 { groups.len() as f64 } else { summary.instances };
        Parts {
            period: None,
            range: Some(range),
            labels,
            summary,
            quantities: Some(quantities),
            names,
            instances,
            parts,
        }
    }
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

/// Returns the groups that are instances, by name. Those that ran only briefly are left out. Returns none if the label
/// divides the samples of each process instead.
fn instances(quantities: &Quantities) -> Vec<&QuantitySeries> {
    let seconds = |group: &QuantitySeries| group.summary.profiled_seconds;
    let sum: f64 = quantities.groups.iter().map(seconds).sum();
    let is_long = |group: &&QuantitySeries| seconds(group) * quantities.groups.len() as f64 >= sum / 2.0;
    let mut groups: Vec<_> =
        quantities.groups.iter().filter(|group| !group.labels.is_empty()).filter(is_long).collect();
    if groups.len() < 2 || splits_processes(quantities) {
        return Vec::new();
    }
    groups.sort_by(|a, b| a.labels.cmp(&b.labels));
    groups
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
