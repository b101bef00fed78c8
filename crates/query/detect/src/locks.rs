//! Finds functions that wait much longer for locks than before.
//!
//! One lock is often the whole profile, so shares show nothing. The search compares the waiting threads of an instance.
//! The totals give the times, and only these are read as trees.

use flamestore_flamegraph::Tree;
use flamestore_report::regressions::Waiting;

use crate::cell::Key;
use crate::detection::{Detected, DetectedKind, Sufficiency};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope, LoadPoint, ValueMeaning, highest};
use crate::holders::Holders;
use crate::reader::{Reader, by_function};
use crate::statistics::quantile;
use crate::{DAY, HOUR, MINUTE};

/// A rise adds at least this many waiting threads to an instance.
const MIN_THREADS: f64 = 0.05;
/// A function waits this many times as long as before. Twice the traffic gives four times the collisions.
const MIN_FACTOR: f64 = 5.0;
/// The stacks are read if the total rises by this factor.
const MIN_TOTAL_FACTOR: f64 = 1.5;
/// A rise and its end must last this long. A baseline needs half of it.
const LASTING: i64 = 8 * MINUTE;
/// A finding has ended if less than this part of its rise is left.
const BACK: f64 = 0.25;
/// Maximum number of rises whose stacks are read. The largest ones are kept.
const MAX_RISES: usize = 12;

/// A lasting rise of the total of an instance.
struct Rise<'a> {
    run: &'a Run,
    /// The run before it, if the rise began with a deploy.
    replaced: Option<&'a Run>,
    before: HistoryScope,
    after: HistoryScope,
    usual: f64,
    added: f64,
}

pub(crate) async fn regressions<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
) -> Result<(Vec<Detected>, Sufficiency), H::Error> {
    let measure = reader.measure;
    let mut rises: Vec<Rise<'_>> = fleet.runs.iter().flat_map(|run| rises_of(fleet, run, measure)).collect();
    rises.sort_by(|a, b| b.added.total_cmp(&a.added));
    rises.truncate(MAX_RISES);
    rises.sort_by_key(|rise| rise.after.from_ms);
    let mut found: Vec<Detected> = Vec::new();
    for rise in &rises {
        for cause in causes(reader, fleet, rise).await? {
            let is_open = |known: &Detected| known.ended_ms.is_none_or(|ended_ms| cause.since_ms < ended_ms);
            if !found.iter().any(|known| known.function == cause.function && is_open(known)) {
                found.push(cause);
            }
        }
    }
    let has_baseline = fleet.whole.until_ms - fleet.whole.from_ms >= 2 * LASTING;
    Ok((found, if has_baseline { Sufficiency::Enough } else { Sufficiency::TooShort }))
}

/// Returns whether the function of a finding still waits in a run.
pub(crate) async fn still_waits<H: History>(
    history: &H,
    fleet: &Fleet,
    run: &Run,
    known: &Detected,
    waiting: Waiting,
) -> Result<bool, H::Error> {
    let scope = run.scope(run.from_ms, run.until_ms);
    let amount = fleet.load(run, scope.from_ms, scope.until_ms).per_instance();
    let mut held = 0.0;
    let note = |tree: Tree| held = holders(&by_function(tree), amount).amount(&known.function);
    history.trees_with_origins(std::slice::from_ref(&scope), note).await?;
    Ok(held * f64::from(known.affected_instances) >= waiting.before + BACK * (waiting.after - waiting.before))
}

/// Returns the total that an instance of some version has had for long enough to be a finding.
pub(crate) fn lasting_total(fleet: &Fleet) -> f64 {
    let points = highest(fleet.runs.iter().flat_map(|run| &run.points));
    let recent = between(&points, fleet.whole.until_ms - 2 * LASTING, fleet.whole.until_ms);
    if recent.len() as i64 * fleet.step >= LASTING * 3 / 2 { level(recent, 0.25) } else { 0.0 }
}

/// Returns the total from which an instance waits clearly longer than usual.
pub(crate) fn raised(usual: f64, measure: ValueMeaning) -> f64 {
    (MIN_TOTAL_FACTOR * usual).max(usual + min_amount(measure))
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

fn rises_of<'a>(fleet: &'a Fleet, run: &'a Run, measure: ValueMeaning) -> Vec<Rise<'a>> {
    let predecessor = fleet.predecessor(run).map(|old| &fleet.runs[old]);
    let lasting = LASTING.max(2 * fleet.step);
    let mut rises: Vec<Rise<'a>> = Vec::new();
    for point in &run.points {
        let time_ms = point.time_ms;
        if rises.last().is_some_and(|last| time_ms < last.after.until_ms) {
            continue;
        }
        let replaced = if time_ms < run.from_ms + lasting { predecessor } else { None };
        let old = replaced.unwrap_or(run);
        // A JVM sends nothing while no thread waits, so the baseline ends with its last point.
        let Some(last) = between(&old.points, old.from_ms, time_ms).last() else { continue };
        let before = old.scope(last.time_ms - HOUR.max(2 * lasting), last.time_ms + fleet.step);
        let usual = level(between(&old.points, before.from_ms, before.until_ms), 0.75);
        let later = between(&run.points, time_ms, time_ms + lasting);
        let total = level(later, 0.25);
        let has_data = time_ms - old.from_ms >= LASTING / 2 && later.len() as i64 * fleet.step >= lasting;
        if !has_data || total.min(point.per_instance()) < raised(usual, measure) {
            continue;
        }
        let yesterday = between(&fleet.whole.points, time_ms - DAY, time_ms - DAY + 2 * lasting);
        let is_daily = replaced.is_none() && level(yesterday, 0.75) >= (usual + total) / 2.0;
        if !is_daily {
            let after = run.scope(time_ms, time_ms + lasting);
            rises.push(Rise { run, replaced, before, after, usual, added: total - usual });
        }
    }
    rises
}

async fn causes<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    rise: &Rise<'_>,
) -> Result<Vec<Detected>, H::Error> {
    let [(old_tree, old_cell), (new_tree, new_cell)] = reader.sides([&rise.before, &rise.after]).await?;
    let old_load = fleet.load(rise.replaced.unwrap_or(rise.run), rise.before.from_ms, rise.before.until_ms);
    let new_load = fleet.load(rise.run, rise.after.from_ms, rise.after.until_ms);
    let old = holders(&old_tree, old_load.per_instance());
    let new = holders(&new_tree, new_load.per_instance());
    let ended_ms = end_of(fleet, rise);
    // A rollout may have gone on since the rise.
    let until_ms = ended_ms.unwrap_or(i64::MAX).min(rise.run.until_ms);
    let instances = |run: &Run| fleet.load(run, until_ms - LASTING, until_ms).instances().round().max(1.0);
    let affected = instances(rise.run);
    let version = rise.replaced.and(rise.run.name());
    let mut found = Vec::new();
    for function in new.functions() {
        let before = old.amount(function);
        let after = new.amount(function);
        if after < MIN_FACTOR * before || after - before < min_amount(reader.measure).max(BACK * rise.added) {
            continue;
        }
        let neighbour = new.neighbour(function, &old);
        found.push(Detected {
            kind: if version.is_some() { DetectedKind::Deploy } else { DetectedKind::Step },
            function: function.to_owned(),
            caller: neighbour.caller,
            call: neighbour.call,
            version: version.clone(),
            previous_version: version.as_ref().and(rise.replaced).and_then(Run::name),
            since_ms: if version.is_some() { rise.run.from_ms } else { rise.after.from_ms },
            ended_ms,
            before: old_cell.share(&[Key::total(function)]).estimate(0.0),
            after: new_cell.share(&[Key::total(function)]).estimate(0.0),
            change: (after - before) / old_load.per_instance().max(1.0),
            cost: (after - before) * affected,
            waiting: Some(Waiting { before: before * affected, after: after * affected }),
            affected_instances: affected as u32,
            instances: instances(&fleet.whole).max(affected) as u32,
            baseline: rise.before.clone(),
            regressed: rise.after.clone(),
            ..Detected::default()
        });
    }
    Ok(found)
}

/// Returns the time from which no version has had the rise for some minutes.
fn end_of(fleet: &Fleet, rise: &Rise<'_>) -> Option<i64> {
    let points = highest(fleet.runs.iter().flat_map(|run| between(&run.points, rise.after.until_ms, i64::MAX)));
    let limit = rise.usual + BACK * rise.added;
    let mut windows = points.windows((LASTING / fleet.step).max(1) as usize);
    windows.find(|window| window.iter().all(|point| point.value < limit)).map(|window| window[0].time_ms)
}

/// A JVM also parks idle threads. Only those that acquire a lock count.
fn holders(tree: &Tree, amount: f64) -> Holders {
    let mut values = tree.self_values().to_vec();
    let mut acquires = vec![false; values.len()];
    for (node, value) in values.iter_mut().enumerate().skip(1) {
        let name = tree.name_of(node as u32);
        let is_lock = ["Lock.lock", "Lock.tryLock", "StampedLock."].iter().any(|method| name.contains(method));
        acquires[node] = is_lock || acquires[tree.parents()[node] as usize];
        if name.contains("Unsafe.park") && !acquires[node] {
            *value = 0;
        }
    }
    Holders::of(tree, &values, amount, None)
}
