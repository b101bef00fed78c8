//! Finds the times at which the waiting for locks rose.
//!
//! One lock is often the whole profile, so shares show nothing. The search compares the waiting threads of an instance.
//! The totals give the times, and only these are read as trees.

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::time::HOUR_MS;

use super::{
    Demand, LASTING_MS, MIN_RISE_FACTOR, MIN_WAIT_FACTOR, Rise, RiseSides, RisenPlace, end_of_rise, gainers, idle,
};
use crate::fleet::{Fleet, VersionSpan};
use crate::history::{LoadPoint, ValueMeaning, highest};
use crate::places::AmountsByPlace;
use crate::statistics::MAX_PART_OF_RISE;
use crate::statistics::quantile;
use crate::steps::MAX_COMPARED;
use crate::timeline::{Point, Timeline};

/// A rise adds at least this many waiting threads to an instance. A lock whose waiting goes from 1 to 10 ms in a second
/// has the factor of a finding, but adds only 0.009 threads.
const MIN_THREADS: f64 = 0.05;

/// Returns the largest lasting rises of the total of an instance.
pub(crate) fn rises(fleet: &Fleet, measure: ValueMeaning) -> Vec<Rise<'_>> {
    let mut rises: Vec<Rise<'_>> = fleet.spans.iter().flat_map(|span| rises_of(fleet, span, measure)).collect();
    rises.sort_by(|a, b| b.demand.added.total_cmp(&a.demand.added));
    rises.truncate(MAX_COMPARED);
    rises
}

pub(crate) fn risen_places(sides: &RiseSides<'_>) -> Vec<RisenPlace> {
    let demand = sides.rise.demand;
    let places = Sides::from_fn(|side| places(&sides.trees[side], sides.totals[side]));
    let mut risen = Vec::new();
    for (function, amounts) in gainers(&places, demand).filter(|(_, amounts)| demand.is_met(*amounts)) {
        risen.push(sides.waiting_place(function, places.after.neighbour(function, &places.before), amounts));
    }
    risen
}

/// `amount` is that of the whole tree.
pub(crate) fn places(tree: &Tree, amount: f64) -> AmountsByPlace {
    AmountsByPlace::from_tree(tree, &idle::without_parked_threads(tree), amount, None)
}

/// Returns the total that an instance of some version has had for long enough to be a finding.
pub(crate) fn lasting_total(fleet: &Fleet) -> f64 {
    let points = highest(fleet.spans.iter().flat_map(|span| &span.points));
    let recent = between(&points, fleet.whole.until_ms - 2 * LASTING_MS, fleet.whole.until_ms);
    if (recent.len() as i64 * fleet.step_ms) < LASTING_MS * 3 / 2 {
        return 0.0;
    }
    quantile(recent.iter().map(LoadPoint::per_instance), 0.25).unwrap_or(0.0)
}

/// Returns the total from which an instance waits clearly longer than usual.
pub(crate) fn raised(usual: f64, measure: ValueMeaning) -> f64 {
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

/// The first minutes of a version are compared with its predecessor.
fn rises_of<'a>(fleet: &'a Fleet, span: &'a VersionSpan, measure: ValueMeaning) -> Vec<Rise<'a>> {
    let predecessor = fleet.predecessor(span).map(|old| &fleet.spans[old]);
    let earlier = predecessor.map_or(&[][..], |old| between(&old.points, old.from_ms, span.from_ms));
    let totals = timeline(fleet, earlier.iter().chain(&span.points));
    let lasting_ms = LASTING_MS.max(2 * fleet.step_ms);
    let mut rises: Vec<Rise<'a>> = Vec::new();
    let mut next_ms = totals.points[0].from_ms + LASTING_MS / 2;
    for at in earlier.len()..totals.points.len() {
        let since_ms = totals.points[at].from_ms;
        if since_ms < next_ms {
            continue;
        }
        let Some(levels) = totals.rise_at(at, lasting_ms) else { continue };
        let replaced = if since_ms < span.from_ms + lasting_ms { predecessor } else { None };
        let is_daily =
            || replaced.is_none() && timeline(fleet, &fleet.whole.points).is_daily(since_ms, levels, lasting_ms);
        if levels.after < raised(levels.before, measure) || is_daily() {
            continue;
        }
        // A JVM sends nothing while no thread waits, so the baseline ends with its last point.
        let old = replaced.unwrap_or(span);
        let Some(last) = between(&old.points, old.from_ms, since_ms).last() else { continue };
        let before = old.scope(last.time_ms - HOUR_MS.max(2 * lasting_ms), last.time_ms + fleet.step_ms);
        let after = span.scope(since_ms, since_ms + lasting_ms);
        let added = min_amount(measure).max(MAX_PART_OF_RISE * (levels.after - levels.before));
        let demand = Demand { factor: MIN_WAIT_FACTOR, added };
        next_ms = after.until_ms;
        rises.push(Rise { span, replaced, before, after, since_ms, ended_ms: end(fleet, next_ms, levels), demand });
    }
    rises
}

/// Returns the time from which no version has the rise any more.
fn end(fleet: &Fleet, from_ms: i64, levels: Sides<f64>) -> Option<i64> {
    let later = fleet.spans.iter().flat_map(|span| between(&span.points, from_ms, i64::MAX));
    end_of_rise(&timeline(fleet, &highest(later)), levels)
}
