//! The versions of a service over time, with their load. It needs only totals, and no stacks.
//!
//! Each version has one span for each time that it was deployed. A rollback starts a new span, and a gap of the whole
//! service does not:
//!
//! ```text
//!   version 1   ######   ########        ########      two spans
//!   version 2                  ############            one span, whose predecessor is the first of version 1
//! ```
//!
//! The search for leaks uses the same type for the timeline of a single instance.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use flamestore_model::time::{DAY_MS, HOUR_MS, MINUTE_MS};

use crate::history::{History, HistoryScope, LoadPoint, VersionSeries};

/// Maximum number of points of a timeline.
const MAX_POINTS: i64 = 1_990;
/// The lengths of steps and cells in minutes. They divide a day, so that stored sums fit.
const LENGTHS_MINUTES: [i64; 13] = [1, 2, 5, 10, 15, 30, 60, 120, 180, 240, 360, 720, 1440];
/// A version that comes back after only others ran for this long is deployed again. A canary that restarts for five
/// minutes keeps its span.
const MIN_ABSENCE_MS: i64 = 15 * MINUTE_MS;

/// Returns the shortest usual length that divides a time into at most `count` parts.
pub fn usual_length(time_ms: i64, count: i64) -> i64 {
    let mut lengths_ms = LENGTHS_MINUTES.into_iter().map(|minutes| minutes * MINUTE_MS);
    lengths_ms.find(|length_ms| length_ms * count >= time_ms).unwrap_or((time_ms / count / DAY_MS + 1) * DAY_MS)
}

pub(crate) fn floor_to(time_ms: i64, step_ms: i64) -> i64 {
    time_ms.div_euclid(step_ms) * step_ms
}

/// A time in which a version ran without a break, except for gaps of the whole service.
#[derive(Debug, Clone)]
pub(crate) struct VersionSpan {
    pub(crate) version: String,
    pub(crate) from_ms: i64,
    pub(crate) until_ms: i64,
    pub(crate) points: Vec<LoadPoint>,
}

impl VersionSpan {
    /// Returns `None` without points. `end_ms` is the end of the data.
    fn of(version: &str, points: &[LoadPoint], step_ms: i64, end_ms: i64) -> Option<VersionSpan> {
        let from_ms = points.first()?.time_ms;
        let until_ms = end_ms.min(points.last()?.time_ms + step_ms);
        Some(VersionSpan { version: version.to_owned(), from_ms, until_ms, points: points.to_vec() })
    }

    /// Returns the profiles of the version in that part of a time range which lies within the span.
    pub(crate) fn scope(&self, from_ms: i64, until_ms: i64) -> HistoryScope {
        let from_ms = from_ms.clamp(self.from_ms, self.until_ms);
        HistoryScope::of_version(&self.version, from_ms, until_ms.clamp(from_ms, self.until_ms))
    }

    /// Returns the name of the version, unless the profiles have none.
    pub(crate) fn name(&self) -> Option<String> {
        Some(self.version.clone()).filter(|version| !version.is_empty())
    }
}

/// The sums of the points of a time range.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Load {
    /// The time that has data.
    pub(crate) covered_ms: f64,
    /// The integral of the value over the milliseconds.
    pub(crate) value: f64,
    /// The time that has data, added up over all instances.
    pub(crate) instance_ms: f64,
    /// The middle of the data, by its value.
    pub(crate) centre_ms: f64,
}

impl Load {
    /// Returns the mean number of instances.
    pub(crate) fn instances(&self) -> f64 {
        self.instance_ms / self.covered_ms.max(1.0)
    }

    /// Returns the mean value of all instances together, or NaN without data.
    pub(crate) fn mean(&self) -> f64 {
        self.value / self.covered_ms
    }

    /// Returns the mean value of one instance, or 0 without data.
    pub(crate) fn per_instance(&self) -> f64 {
        if self.instance_ms > 0.0 { self.value / self.instance_ms } else { 0.0 }
    }
}

#[derive(Debug)]
pub(crate) struct Fleet {
    pub(crate) step_ms: i64,
    /// By their start.
    pub(crate) spans: Vec<VersionSpan>,
    /// All versions together.
    pub(crate) whole: VersionSpan,
    /// The longest time that the profiles of a version stand for.
    pub(crate) profile_ms: i64,
}

impl Fleet {
    /// Returns `None` if the scope has no data.
    pub(crate) async fn read<H: History>(history: &H, scope: &HistoryScope) -> Result<Option<Fleet>, H::Error> {
        let step_ms = usual_length(scope.length(), MAX_POINTS);
        let scope = scope.during(floor_to(scope.from_ms, step_ms), scope.until_ms);
        Ok(Fleet::of(history.timeline(&scope, step_ms).await?, step_ms, scope.until_ms))
    }

    pub(crate) fn of(mut series: Vec<VersionSeries>, step_ms: i64, until_ms: i64) -> Option<Fleet> {
        for VersionSeries { points, .. } in &mut series {
            points.retain(|point| point.time_ms < until_ms && point.instances > 0.0 && point.value.is_finite());
            points.sort_by_key(|point| point.time_ms);
        }
        let whole = VersionSpan::of("", &sums_by_time(&series), step_ms, until_ms)?;
        // Only the points of the whole service count as an absence of a version, so a gap splits no span.
        let position = |point: &LoadPoint| whole.points.partition_point(|other| other.time_ms < point.time_ms) as i64;
        let continues = |a: &LoadPoint, b: &LoadPoint| (position(b) - position(a) - 1) * step_ms < MIN_ABSENCE_MS;
        let mut spans = Vec::new();
        for VersionSeries { version, points, .. } in &series {
            spans.extend(points.chunk_by(continues).filter_map(|run| VersionSpan::of(version, run, step_ms, until_ms)));
        }
        spans.sort_by(|a, b| (a.from_ms, &a.version).cmp(&(b.from_ms, &b.version)));
        Some(Fleet { step_ms, spans, whole, profile_ms: series.iter().map(|series| series.profile_ms).max()? })
    }

    /// Returns the load of all versions in all the time.
    pub(crate) fn whole_load(&self) -> Load {
        self.load(&self.whole, self.whole.from_ms, self.whole.until_ms)
    }

    /// Returns the load of all versions in the time range of a scope.
    pub(crate) fn load_of_all(&self, scope: &HistoryScope) -> Load {
        self.load(&self.whole, scope.from_ms, scope.until_ms)
    }

    pub(crate) fn load(&self, span: &VersionSpan, from_ms: i64, until_ms: i64) -> Load {
        let first = span.points.partition_point(|point| point.time_ms + self.step_ms <= from_ms);
        let mut load = Load::default();
        for point in span.points[first..].iter().take_while(|point| point.time_ms < until_ms) {
            let start = point.time_ms.max(from_ms);
            let end = (point.time_ms + self.step_ms).min(until_ms);
            let length = (end - start) as f64;
            load.covered_ms += length;
            load.value += point.value * length;
            load.instance_ms += point.instances * length;
            load.centre_ms += point.value * length * (start as f64 + length / 2.0);
        }
        Load { centre_ms: if load.value > 0.0 { load.centre_ms / load.value } else { from_ms as f64 }, ..load }
    }

    /// Returns the part of a span in a time range, if that has data.
    pub(crate) fn part_of_span(&self, span: &VersionSpan, from_ms: i64, until_ms: i64) -> Option<VersionSpan> {
        let overlaps = |point: &&LoadPoint| point.time_ms + self.step_ms > from_ms && point.time_ms < until_ms;
        let points = Vec::from_iter(span.points.iter().filter(overlaps).copied());
        let has_data = from_ms < until_ms && !points.is_empty();
        has_data.then(|| VersionSpan { version: span.version.clone(), from_ms, until_ms, points })
    }

    /// Returns the end of the data before a time.
    pub(crate) fn last_before(&self, time_ms: i64) -> Option<i64> {
        let before = self.whole.points.partition_point(|point| point.time_ms < time_ms);
        Some(time_ms.min(self.whole.points[..before].last()?.time_ms + self.step_ms))
    }

    /// Returns the index of the span that a new one replaces: the largest in the last ten minutes with data before it.
    pub(crate) fn predecessor(&self, new: &VersionSpan) -> Option<usize> {
        self.largest_before(&new.version, new.from_ms)
    }

    /// Returns whether a span has a version that first ran before another span.
    pub(crate) fn is_rollback(&self, span: &VersionSpan, other: &VersionSpan) -> bool {
        self.spans.iter().any(|old| old.version == span.version && old.from_ms < other.from_ms)
    }

    fn largest_before(&self, version: &str, from_ms: i64) -> Option<usize> {
        let last_ms = self.last_before(from_ms)?;
        let size = |index: &usize| self.load(&self.spans[*index], last_ms - HOUR_MS / 6, last_ms).instance_ms;
        let others = (0..self.spans.len()).filter(|index| self.spans[*index].version != version && size(index) > 0.0);
        others.max_by(|a, b| size(a).total_cmp(&size(b)))
    }

    /// Returns whether the service has data for some minutes after a time. Instances stop and resume up to a profile
    /// apart, which ends nothing.
    pub(crate) fn continues_after(&self, time_ms: i64) -> bool {
        self.load(&self.whole, time_ms, self.whole.until_ms).covered_ms
            >= (2 * MINUTE_MS).max(2 * self.profile_ms) as f64
    }

    /// Returns the last time of a finding as its end, or `None` if the data ends there too.
    pub(crate) fn as_end(&self, time_ms: i64) -> Option<i64> {
        self.continues_after(time_ms).then_some(time_ms)
    }
}

fn sums_by_time(series: &[VersionSeries]) -> Vec<LoadPoint> {
    let mut sums: BTreeMap<i64, LoadPoint> = BTreeMap::new();
    for point in series.iter().flat_map(|series| &series.points) {
        let sum = sums.entry(point.time_ms).or_insert(LoadPoint { value: 0.0, instances: 0.0, ..*point });
        sum.value += point.value;
        sum.instances += point.instances;
    }
    sums.into_values().collect()
}

/// A time in which a version has data whenever the service has.
#[derive(Debug)]
pub struct Rollout {
    pub version: String,
    /// The version with which findings compare it. `None` at the start of the data.
    pub previous: Option<String>,
    pub from_ms: i64,
    pub until_ms: i64,
}

/// Returns the newest starts of versions, the newest first. A rollback is one, however soon it follows.
pub fn rollouts(series: Vec<VersionSeries>, step_ms: i64, until_ms: i64, limit: usize) -> Vec<Rollout> {
    let Some(fleet) = Fleet::of(series, step_ms, until_ms) else { return Vec::new() };
    let mut found = Vec::new();
    for span in &fleet.spans {
        for points in span.points.chunk_by(|a, b| fleet.last_before(b.time_ms) <= Some(a.time_ms + step_ms)) {
            found.push(Rollout {
                version: span.version.clone(),
                previous: None,
                from_ms: points[0].time_ms,
                until_ms: points[points.len() - 1].time_ms + step_ms,
            });
        }
    }
    found.sort_by_key(|rollout| Reverse(rollout.from_ms));
    found.truncate(limit);
    for rollout in &mut found {
        let previous = fleet.largest_before(&rollout.version, rollout.from_ms);
        rollout.previous = previous.map(|index| fleet.spans[index].version.clone());
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn series(version: &str, minutes: impl Iterator<Item = i64>) -> VersionSeries {
        let point = |minute| LoadPoint { time_ms: minute * MINUTE_MS, value: 6.0, instances: 2.0 };
        VersionSeries { version: version.to_owned(), points: minutes.map(point).collect(), profile_ms: 5 * MINUTE_MS }
    }

    #[test]
    fn a_quick_rollback_is_a_rollout_and_a_brief_version_is_no_predecessor() {
        let all = vec![series("1", (0..5).chain(20..30).chain(34..50)), series("2", 30..32), series("3", 32..34)];
        let found = rollouts(all, MINUTE_MS, DAY_MS, 10);
        let starts = Vec::from_iter(found.iter().map(|one| (one.version.as_str(), one.from_ms / MINUTE_MS)));
        assert_eq!(starts, [("1", 34), ("3", 32), ("2", 30), ("1", 0)]);
        assert_eq!([1, 2, 3].map(|index| found[index].previous.as_deref()), [Some("1"), Some("1"), None]);
    }

    #[test]
    fn a_version_has_not_ended_if_only_its_last_profile_is_missing() {
        let continues = |until| Fleet::of(vec![series("1", 0..until), series("2", 10..30)], MINUTE_MS, DAY_MS).unwrap();
        assert_eq!([35, 40].map(|until| continues(until).continues_after(30 * MINUTE_MS)), [false, true]);
    }

    #[test]
    fn a_rollback_starts_a_span_and_a_gap_does_not() {
        let all = vec![series("1", (0..30).chain(90..120).chain(150..160)), series("2", 118..152)];
        let fleet = Fleet::of(all, MINUTE_MS, DAY_MS).unwrap();
        let spans: Vec<_> = fleet
            .spans
            .iter()
            .map(|span| (span.from_ms / MINUTE_MS, span.until_ms / MINUTE_MS, fleet.predecessor(span)))
            .collect();
        assert_eq!(spans, [(0, 120, None), (118, 152, Some(0)), (150, 160, Some(1))]);
        let load = fleet.load(&fleet.whole, 116 * MINUTE_MS, 120 * MINUTE_MS);
        assert_eq!((load.instances(), load.per_instance()), (3.0, 3.0));
    }

    #[test]
    fn a_canary_that_restarts_for_five_minutes_keeps_its_span() {
        let spans = |back: i64| {
            let all = vec![series("1", 0..60), series("2", (10..20).chain(back..60))];
            Fleet::of(all, MINUTE_MS, DAY_MS).unwrap().spans.len()
        };
        assert_eq!([25, 35].map(spans), [2, 3]);
    }
}
