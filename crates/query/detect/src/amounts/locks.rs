//! Finds the times at which the waiting for locks rose.
//!
//! One lock is often the whole profile, so shares show nothing. The search compares the waiting threads of an instance.
//! The totals give the times, and only these are read as trees.

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::time::{DAY_MS, HOUR_MS};

use super::{Demand, LASTING_MS, MIN_RISE_FACTOR, MIN_WAIT_FACTOR, Rise, RiseSides, RisenPlace, gainers, idle};
use crate::fleet::{Fleet, VersionSpan};
use crate::history::{LoadPoint, ValueMeaning, highest};
use crate::places::AmountsByPlace;
use crate::statistics::MAX_PART_OF_RISE;
use crate::statistics::quantile;
use crate::steps::MAX_COMPARED;

/// A rise adds at least this many waiting threads to an instance.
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
    if recent.len() as i64 * fleet.step_ms >= LASTING_MS * 3 / 2 { level(recent, 0.25) } else { 0.0 }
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

fn level(points: &[LoadPoint], part: f64) -> f64 {
    quantile(points.iter().map(LoadPoint::per_instance), part).unwrap_or(0.0)
}

fn rises_of<'a>(fleet: &'a Fleet, span: &'a VersionSpan, measure: ValueMeaning) -> Vec<Rise<'a>> {
    let predecessor = fleet.predecessor(span).map(|old| &fleet.spans[old]);
    let lasting = LASTING_MS.max(2 * fleet.step_ms);
    let mut rises: Vec<Rise<'a>> = Vec::new();
    for point in &span.points {
        let time_ms = point.time_ms;
        if rises.last().is_some_and(|last| time_ms < last.after.until_ms) {
            continue;
        }
        let replaced = if time_ms < span.from_ms + lasting { predecessor } else { None };
        let old = replaced.unwrap_or(span);
        // A JVM sends nothing while no thread waits, so the baseline ends with its last point.
        let Some(last) = between(&old.points, old.from_ms, time_ms).last() else { continue };
        let before = old.scope(last.time_ms - HOUR_MS.max(2 * lasting), last.time_ms + fleet.step_ms);
        let usual = level(between(&old.points, before.from_ms, before.until_ms), 0.75);
        let later = between(&span.points, time_ms, time_ms + lasting);
        let total = level(later, 0.25);
        let has_data = time_ms - old.from_ms >= LASTING_MS / 2 && later.len() as i64 * fleet.step_ms >= lasting;
        if !has_data || total.min(point.per_instance()) < raised(usual, measure) {
            continue;
        }
        let yesterday = between(&fleet.whole.points, time_ms - DAY_MS, time_ms - DAY_MS + 2 * lasting);
        let is_daily = replaced.is_none() && level(yesterday, 0.75) >= (usual + total) / 2.0;
        if !is_daily {
            let after = span.scope(time_ms, time_ms + lasting);
            let ended_ms = end_of(fleet, after.until_ms, usual + MAX_PART_OF_RISE * (total - usual));
            let demand =
                Demand { factor: MIN_WAIT_FACTOR, added: min_amount(measure).max(MAX_PART_OF_RISE * (total - usual)) };
            rises.push(Rise { span, replaced, before, since_ms: after.from_ms, after, ended_ms, demand });
        }
    }
    rises
}

/// Returns the time from which no version has had a total of `limit` for some minutes.
fn end_of(fleet: &Fleet, from_ms: i64, limit: f64) -> Option<i64> {
    let points = highest(fleet.spans.iter().flat_map(|span| between(&span.points, from_ms, i64::MAX)));
    let mut windows = points.windows((LASTING_MS / fleet.step_ms).max(1) as usize);
    windows.find(|window| window.iter().all(|point| point.value < limit)).map(|window| window[0].time_ms)
}
