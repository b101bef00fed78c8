//! Finds the time in which a version ran without load: before and after the switch of a blue/green deploy, or until its rollback.
//!
//! ```text
//! minute            1  2  3  4  5  6  7  8
//! load of blue      9  9  9  9  0  0           serves in minutes 1 to 4
//! load of green           0  0  9  9  9  9     serves in minutes 5 to 8
//! ```
//!
//! A side stands by if its instances cost far less than those of the other side at that time, and far less than
//! in its own remaining time. So a baseline beside a canary that costs ten times as much does not.

use std::ops::Range;

use flamestore_flamegraph::quantity::{QuantityPoint, QuantitySeries};

/// An instance on standby costs less than this part of one that serves. One that has lost half of its load to new pods costs more.
const MAX_STANDBY_COST: f64 = 0.25;

/// Returns a period without its time on standby at both ends. Only the first and the last time of its summary are adjusted.
pub(super) fn serving(period: &QuantitySeries, step_ms: i64, of_other_side: &[QuantitySeries]) -> QuantitySeries {
    of_other_side.iter().fold(period.clone(), |rest, other| serving_beside(&rest, step_ms, other))
}

fn serving_beside(side: &QuantitySeries, step_ms: i64, other: &QuantitySeries) -> QuantitySeries {
    let mut steps = side.points.as_slice();
    let mut summary = side.summary;
    if let Some(last_idle) = steps.iter().rposition(|step| is_idle(step, other)) {
        let (idle, busy) = steps.split_at(last_idle + 1);
        if is_standby(idle, busy, other) {
            summary.first_ms = busy[0].time_ms;
            steps = busy;
        }
    }
    if let Some(first_idle) = steps.iter().position(|step| is_idle(step, other)) {
        let (busy, idle) = steps.split_at(first_idle);
        if is_standby(idle, busy, other) {
            summary.last_ms = busy[first_idle - 1].time_ms + step_ms;
            steps = busy;
        }
    }
    QuantitySeries { labels: Vec::new(), summary, points: steps.to_vec() }
}

/// Returns the time on standby between two times in which the side served. Pods that stop, and soon come back under their old
/// names, can look the same.
pub(super) fn pause_ms(side: &QuantitySeries, other: &QuantitySeries) -> Option<Range<i64>> {
    let first_idle = side.points.iter().position(|step| is_idle(step, other))?;
    let last_idle = side.points.iter().rposition(|step| is_idle(step, other))?;
    let earlier = &side.points[..first_idle];
    let idle = &side.points[first_idle..=last_idle];
    let later = &side.points[last_idle + 1..];
    let end_ms = later.first()?.time_ms;
    (is_standby(idle, earlier, other) && is_standby(idle, later, other)).then_some(idle[0].time_ms..end_ms)
}

fn is_idle(step: &QuantityPoint, other: &QuantitySeries) -> bool {
    cost_at(other, step.time_ms).is_some_and(|of_other| cost([step]) < MAX_STANDBY_COST * of_other)
}

/// The means decide, because workers with equal load are also idle in turns.
fn is_standby(idle: &[QuantityPoint], busy: &[QuantityPoint], other: &QuantitySeries) -> bool {
    let of_other = Vec::from_iter(idle.iter().filter_map(|step| cost_at(other, step.time_ms)));
    let mean_of_other = of_other.iter().sum::<f64>() / of_other.len() as f64;
    !busy.is_empty() && cost(idle) < MAX_STANDBY_COST * cost(busy).min(mean_of_other)
}

fn cost_at(side: &QuantitySeries, time_ms: i64) -> Option<f64> {
    if !time_of(side).contains(&time_ms) {
        return None;
    }
    let begun = side.points.partition_point(|step| step.time_ms <= time_ms);
    side.points[..begun].last().map(|step| cost([step]))
}

/// Returns the time from its first profile to its last one.
pub(super) fn time_of(side: &QuantitySeries) -> Range<i64> {
    side.summary.first_ms..side.summary.last_ms
}

/// Returns the cost of an instance in some steps.
pub(super) fn cost<'a>(steps: impl IntoIterator<Item = &'a QuantityPoint> + Clone) -> f64 {
    let value: f64 = steps.clone().into_iter().map(|step| step.value).sum();
    let instances: f64 = steps.into_iter().map(|step| step.instances).sum();
    value / instances
}
