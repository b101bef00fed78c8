//! Finds the times at which the waiting for locks rose, and the places that wait longer.
//!
//! One lock is often the whole profile, so shares show nothing. The search compares the waiting threads of an instance.
//! The totals give the times, and only these are read as trees. If the total goes from 0.2 to 2.2 threads, a place is a
//! finding if it waits five times as long, and has a quarter of the two further threads.

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::time::HOUR_MS;

use super::gains::places_with_gain;
use super::{LASTING_MS, MIN_RISE_FACTOR, MIN_WAIT_FACTOR, MinRise, Rise, RiseSides, RisenPlace, end_of_rise, idle};
use crate::fleet::{Fleet, VersionSpan};
use crate::history::{HistoryScope, LoadPoint, ValueMeaning, highest};
use crate::places::AmountsByPlace;
use crate::statistics::{MAX_PART_OF_RISE, quantile};
use crate::steps::MAX_COMPARED;
use crate::timeline::{Point, Timeline};

/// A rise adds at least this many waiting threads to an instance. A lock whose waiting goes from 1 to 10 ms in a second
/// has the factor of a finding, but adds only 0.009 threads.
const MIN_THREADS: f64 = 0.05;

/// Returns the largest lasting rises of the total of an instance.
pub(crate) fn rises(fleet: &Fleet, measure: ValueMeaning) -> Vec<Rise<'_>> {
    let mut rises: Vec<Rise<'_>> = fleet.spans.iter().flat_map(|span| rises_of(fleet, span, measure)).collect();
    rises.sort_by(|a, b| b.min_rise.added.total_cmp(&a.min_rise.added));
    rises.truncate(MAX_COMPARED);
    rises
}

pub(crate) fn risen_places(sides: &RiseSides<'_>) -> Vec<RisenPlace> {
    let min_rise = sides.rise.min_rise;
    let places = Sides::from_fn(|side| places(&sides.trees[side], sides.totals[side]));
    let mut risen = Vec::new();
    for (function, amounts) in places_with_gain(&places, min_rise).filter(|(_, amounts)| min_rise.is_met(*amounts)) {
        risen.push(sides.waiting_place(function, places.after.neighbour(function, &places.before), amounts));
    }
    risen
}

/// `amount` is that of the whole tree.
pub(crate) fn places(tree: &Tree, amount: f64) -> AmountsByPlace {
    AmountsByPlace::from_tree(tree, &idle::without_parked_threads(tree), amount, None)
}

/// Returns the total that an instance of some version has had for long enough to be a finding: in three quarters of
/// the last 16 minutes. Returns 0 with less than 12 minutes of data.
pub(crate) fn lasting_total(fleet: &Fleet) -> f64 {
    let points = highest(fleet.spans.iter().flat_map(|span| &span.points));
    let recent = between(&points, fleet.whole.until_ms - 2 * LASTING_MS, fleet.whole.until_ms);
    if (recent.len() as i64 * fleet.step_ms) < LASTING_MS * 3 / 2 {
        return 0.0;
    }
    quantile(recent.iter().map(LoadPoint::per_instance), 0.25).unwrap_or(0.0)
}

/// Returns the total from which an instance waits clearly longer than usual.
pub(crate) fn min_risen_total(usual: f64, measure: ValueMeaning) -> f64 {
    (MIN_RISE_FACTOR * usual).max(usual + min_amount(measure))
}

fn min_amount(measure: ValueMeaning) -> f64 {
    MIN_THREADS / measure.unit_seconds.unwrap_or(1.0)
}

fn between(points: &[LoadPoint], from_ms: i64, until_ms: i64) -> &[LoadPoint] {
    let position = |time_ms: i64| points.partition_point(|point| point.time_ms < time_ms);
    &points[position(from_ms)..position(until_ms)]
}

fn timeline<'a>(fleet: &Fleet, points: impl IntoIterator<Item = &'a LoadPoint>) -> Timeline {
    let point = |point: &LoadPoint| Point::exact(point.time_ms, point.time_ms + fleet.step_ms, point.per_instance());
    Timeline { step_ms: fleet.step_ms, points: points.into_iter().map(point).collect() }
}

/// Returns the lasting rises of the total of one span. Its timeline begins with that of its predecessor, so that a rise
/// in its first minutes has a baseline, and belongs to the deploy.
fn rises_of<'a>(fleet: &'a Fleet, span: &'a VersionSpan, measure: ValueMeaning) -> Vec<Rise<'a>> {
    let predecessor = fleet.predecessor(span).map(|old| &fleet.spans[old]);
    let earlier = predecessor.map_or(&[][..], |old| between(&old.points, old.from_ms, span.from_ms));
    let totals = timeline(fleet, earlier.iter().chain(&span.points));
    let lasting_ms = LASTING_MS.max(2 * fleet.step_ms);
    let mut rises: Vec<Rise<'a>> = Vec::new();
    let mut earliest_ms = totals.points[0].from_ms + LASTING_MS / 2;
    for at in earlier.len()..totals.points.len() {
        let since_ms = totals.points[at].from_ms;
        if since_ms < earliest_ms {
            continue;
        }
        let Some(levels) = totals.rise_at(at, lasting_ms) else { continue };
        if levels.after < min_risen_total(levels.before, measure) {
            continue;
        }
        let replaced = if since_ms < span.from_ms + lasting_ms { predecessor } else { None };
        if replaced.is_none() && timeline(fleet, &fleet.whole.points).is_daily(since_ms, levels, lasting_ms) {
            continue;
        }
        let Some(before) = baseline(fleet, replaced.unwrap_or(span), since_ms, lasting_ms) else { continue };
        let after = span.scope(since_ms, since_ms + lasting_ms);
        let added = min_amount(measure).max(MAX_PART_OF_RISE * (levels.after - levels.before));
        let min_rise = MinRise { factor: MIN_WAIT_FACTOR, added };
        let ended_ms = end(fleet, after.until_ms, levels);
        earliest_ms = after.until_ms;
        rises.push(Rise { span, replaced, before, after, since_ms, ended_ms, min_rise });
    }
    rises
}

/// Returns the hour up to the last point before a rise. That can be long ago, because a JVM sends nothing while no
/// thread waits.
fn baseline(fleet: &Fleet, span: &VersionSpan, since_ms: i64, lasting_ms: i64) -> Option<HistoryScope> {
    let last = between(&span.points, span.from_ms, since_ms).last()?;
    Some(span.scope(last.time_ms - HOUR_MS.max(2 * lasting_ms), last.time_ms + fleet.step_ms))
}

/// Returns the time from which no version has the rise any more.
fn end(fleet: &Fleet, from_ms: i64, levels: Sides<f64>) -> Option<i64> {
    let later = fleet.spans.iter().flat_map(|span| between(&span.points, from_ms, i64::MAX));
    end_of_rise(&timeline(fleet, &highest(later)), levels)
}

#[cfg(test)]
mod tests {
    use flamestore_model::senders::WarmUp;

    use super::*;
    use crate::history::Method;

    #[test]
    fn a_total_must_rise_by_half_and_by_a_twentieth_of_a_thread() {
        let seconds = ValueMeaning {
            method: Method::Locks,
            unit_seconds: Some(1.0),
            unit_bytes: None,
            period: None,
            may_restart: true,
            warm_up: WarmUp::Quick,
            keeps_garbage: false,
        };
        let has_risen = |before: f64, after: f64| after >= min_risen_total(before, seconds);
        assert_eq!([has_risen(0.001, 0.01), has_risen(2.0, 2.8), has_risen(0.2, 2.2)], [false, false, true]);
    }
}
