//! Finds the places in a program whose amount has multiplied.
//!
//! Each stack has one [place](crate::places). Threads that stay idle keep their amounts, so they drop out.
//! [`locks`], [`episodes`] and [`creep`] find the times of the rises, and [`findings`] compares the places before and after each.
//! [`callers`] divides the waiting of a helper.

mod callers;
pub(crate) mod creep;
pub(crate) mod episodes;
mod idle;
pub(crate) mod locks;

use std::cell::LazyCell;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;
use flamestore_model::time::MINUTE_MS;
use flamestore_report::regressions::Waiting;

use self::callers::Waits;
use crate::cell::Key;
use crate::detection::{Detected, DetectedKind, Sufficiency};
use crate::fleet::{Fleet, Run};
use crate::history::{History, HistoryScope, RateMethod, ValueMeaning};
use crate::places::{AmountsByPlace, Neighbour};
use crate::reader::{Reader, by_function};
use crate::statistics::{CERTAIN_SCORE, MAX_PART_OF_RISE};

/// A place waits this many times as long as before. Twice the traffic gives four times the collisions at a lock.
const MIN_WAIT_FACTOR: f64 = 5.0;
/// Amounts vary with the load, so a rise of one and its end must last this long. A baseline needs half of it.
pub(crate) const LASTING_MS: i64 = 8 * MINUTE_MS;
/// An amount has risen if it has grown by this factor. A total or a cell has more than the place that may be the cause.
const MIN_RISE_FACTOR: f64 = 1.5;
/// The part of one thread by which the waiting of idle ones can differ from their number.
const MAX_WORK_OF_IDLE_THREADS: f64 = 0.03;

/// Two times between which some places may have risen.
pub(crate) struct Rise<'a> {
    run: &'a Run,
    /// The run before it, if the rise began with a deploy.
    replaced: Option<&'a Run>,
    before: HistoryScope,
    after: HistoryScope,
    since_ms: i64,
    ended_ms: Option<i64>,
    demand: Demand,
}

/// The least rise of a place: of its waiting in an instance, or of its share if that is the method.
#[derive(Debug, Clone, Copy)]
struct Demand {
    factor: f64,
    added: f64,
}

impl Demand {
    fn is_met(self, Sides { before, after }: Sides<f64>) -> bool {
        after >= self.factor * before && after - before >= self.added
    }
}

/// The additional amount of an instance, and the amount that it would have without that.
struct Increase {
    added: f64,
    baseline: f64,
}

impl Increase {
    /// Returns `None` if the share has risen only because the rest has fallen.
    fn of_share(shares: Sides<f64>, totals: Sides<f64>) -> Option<Increase> {
        let added = totals.after * (shares.after - shares.before) / (1.0 - shares.before);
        let has_risen = shares.after * totals.after >= MIN_RISE_FACTOR * shares.before * totals.before;
        has_risen.then_some(Increase { added, baseline: totals.after - added })
    }
}

pub(crate) fn sufficiency(fleet: &Fleet) -> Sufficiency {
    let has_baseline = fleet.whole.until_ms - fleet.whole.from_ms >= 2 * LASTING_MS;
    if has_baseline { Sufficiency::Enough } else { Sufficiency::TooShort }
}

/// Returns the causes of some rises. A place that has not fallen back is not found again.
pub(crate) async fn findings<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    mut rises: Vec<Rise<'_>>,
) -> Result<Vec<Detected>, H::Error> {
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
    Ok(found)
}

/// Returns whether the function of a finding still waits in a run.
pub(crate) async fn still_waits<H: History>(
    history: &H,
    method: RateMethod,
    fleet: &Fleet,
    run: &Run,
    known: &Detected,
    waiting: Waiting,
) -> Result<bool, H::Error> {
    let scope = run.scope(run.from_ms, run.until_ms);
    let amount = fleet.load(run, scope.from_ms, scope.until_ms).per_instance();
    let mut held = 0.0;
    let note = |tree: Tree| {
        let tree = by_function(tree);
        let places = places(&tree, method, amount);
        held = match known.call.as_ref().filter(|call| places.is_own_code(call)) {
            Some(helper) => Waits::of(&tree, amount).callers(helper).amount(&known.function),
            None => places.amount(&known.function),
        };
    };
    history.trees_with_origins(std::slice::from_ref(&scope), note).await?;
    Ok(held * f64::from(known.affected_instances)
        >= waiting.before + MAX_PART_OF_RISE * (waiting.after - waiting.before))
}

/// Returns a finding for each place that has risen.
async fn causes<H: History>(
    reader: &mut Reader<'_, H>,
    fleet: &Fleet,
    rise: &Rise<'_>,
) -> Result<Vec<Detected>, H::Error> {
    let method = reader.measure.method;
    let is_of_shares = method == RateMethod::Shares;
    let [(old_tree, old_cell), (new_tree, new_cell)] = reader.sides([&rise.before, &rise.after]).await?;
    let old_total =
        fleet.load(rise.replaced.unwrap_or(rise.run), rise.before.from_ms, rise.before.until_ms).per_instance();
    let new_total = fleet.load(rise.run, rise.after.from_ms, rise.after.until_ms).per_instance();
    let totals = Sides { before: old_total, after: new_total };
    // A rollout may have gone on since the rise.
    let until_ms = rise.ended_ms.unwrap_or(i64::MAX).min(rise.run.until_ms);
    let instances = |run: &Run| fleet.load(run, until_ms - LASTING_MS, until_ms).instances().round().max(1.0);
    let affected = instances(rise.run);
    let version = rise.replaced.and(rise.run.name());
    let trees = Sides { before: &old_tree, after: &new_tree };
    let all_places = Sides::from_fn(|side| places(trees[side], method, if is_of_shares { 1.0 } else { totals[side] }));
    let risen = risen_places(trees, &all_places, totals, rise, reader.measure);
    let mut found = Vec::new();
    for (function, neighbour, amounts @ Sides { before, after }) in risen {
        let old_share = old_cell.share(&[Key::total(function)]);
        let new_share = new_cell.share(&[Key::total(function)]);
        let increase = match method {
            RateMethod::Shares if old_share.score(new_share, 0.0) < CERTAIN_SCORE => None,
            RateMethod::Shares => Increase::of_share(amounts, totals),
            RateMethod::Locks | RateMethod::Waits => Some(Increase { added: after - before, baseline: totals.before }),
        };
        let Some(Increase { added, baseline }) = increase else { continue };
        found.push(Detected {
            kind: if version.is_some() { DetectedKind::Deploy } else { DetectedKind::Step },
            function: function.to_owned(),
            caller: neighbour.caller,
            call: neighbour.call,
            version: version.clone(),
            previous_version: version.as_ref().and(rise.replaced).and_then(Run::name),
            since_ms: if version.is_some() { rise.run.from_ms } else { rise.since_ms },
            ended_ms: rise.ended_ms,
            before: old_share.estimate(0.0),
            after: new_share.estimate(0.0),
            change: added / baseline.max(1.0),
            cost: added * affected,
            waiting: (!is_of_shares).then_some(Waiting { before: before * affected, after: after * affected }),
            affected_instances: affected as u32,
            instances: instances(&fleet.whole).max(affected) as u32,
            baseline: rise.before.clone(),
            regressed: rise.after.clone(),
            ..Detected::default()
        });
    }
    Ok(found)
}

/// Returns the places that meet the demand of a rise, each with its amounts.
fn risen_places<'a>(
    trees: Sides<&'a Tree>,
    Sides { before: old, after: new }: &'a Sides<AmountsByPlace>,
    totals: Sides<f64>,
    rise: &Rise<'_>,
    measure: ValueMeaning,
) -> Vec<(&'a str, Neighbour, Sides<f64>)> {
    let method = measure.method;
    let is_deploy = rise.replaced.is_some();
    let waits = LazyCell::new(|| Sides::from_fn(|side| Waits::of(trees[side], totals[side])));
    let mut risen = Vec::new();
    for function in new.functions() {
        let amounts = Sides { before: old.amount(function), after: new.amount(function) };
        let Sides { before, after } = amounts;
        if after - before < rise.demand.added {
            continue;
        }
        if method == RateMethod::Waits {
            let sides = Sides::from_fn(|side| waits[side].callers(function));
            let callers = callers::risen(&sides, rise.demand);
            let helper = Neighbour { call: Some(function.to_owned()), caller: None };
            if !callers.is_empty() {
                risen.extend(callers.into_iter().map(|(caller, amounts)| (caller, helper.clone(), amounts)));
                continue;
            }
        }
        // One call can multiply in a place that has much other work.
        let neighbour = new.neighbour(function, old);
        let of_call = Sides { before: old.part(function, &neighbour), after: new.part(function, &neighbour) };
        let is_of_call = method != RateMethod::Locks && rise.demand.is_met(of_call);
        if !rise.demand.is_met(amounts) && !is_of_call {
            continue;
        }
        let is_harmless = || is_background(new, function) || is_renamed(old, new, function, is_deploy);
        if method != RateMethod::Locks && is_harmless() {
            continue;
        }
        let is_new_loop = || before == 0.0 && idle::is_loop_of_threads(trees.after, function);
        if method == RateMethod::Waits && is_whole_threads(after, measure) && is_new_loop() {
            continue;
        }
        risen.push((function, neighbour, amounts));
    }
    risen
}

/// The threads of libraries follow the requests, such as one for each open connection.
fn is_background(all: &AmountsByPlace, function: &str) -> bool {
    all.has_own_code() && !all.is_own_code(function)
}

/// A new loop that sleeps between its rounds waits with whole threads. So do handlers that hang.
fn is_whole_threads(amount: f64, measure: ValueMeaning) -> bool {
    let threads = amount * measure.unit_seconds.unwrap_or(1.0);
    (threads - threads.round()).abs() <= MAX_WORK_OF_IDLE_THREADS
}

/// Returns whether a place is new, and one with about its amount is gone. That also happens if all handlers hang in the new
/// place, so without a known deploy, both must call the same library function.
fn is_renamed(old: &AmountsByPlace, new: &AmountsByPlace, function: &str, is_deploy: bool) -> bool {
    let nothing = AmountsByPlace::default();
    let has_same_call = |other: &str| old.neighbour(other, &nothing).call == new.neighbour(function, &nothing).call;
    let is_gone = |other: &str| new.amount(other) == 0.0 && old.amount(other) >= new.amount(function) / 2.0;
    let is_replaced = |other: &str| is_gone(other) && (is_deploy || has_same_call(other));
    old.amount(function) == 0.0 && old.functions().any(is_replaced)
}

fn places(tree: &Tree, method: RateMethod, amount: f64) -> AmountsByPlace {
    let values = match method {
        RateMethod::Shares => tree.self_values().to_vec(),
        RateMethod::Locks => idle::without_parked_threads(tree),
        RateMethod::Waits => idle::without_idle_workers(tree),
    };
    AmountsByPlace::from_tree(tree, &values, amount, None)
}
