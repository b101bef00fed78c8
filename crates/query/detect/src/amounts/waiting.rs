//! Finds the places that wait a multiple of their former time, in profiles that also have idle threads.
//!
//! [Idle workers](idle) do not count. If a place is a shared helper, its [callers] are named instead. A new loop that
//! sleeps is no finding.

use std::cell::LazyCell;

use flamestore_compare::Sides;
use flamestore_flamegraph::Tree;

use super::callers::{self, Waits};
use super::gains::{neighbour_if_risen, places_with_gain};
use super::{RiseSides, RisenPlace, idle};
use crate::history::ValueMeaning;
use crate::places::{AmountsByPlace, Neighbour};

/// The part of one thread by which the waiting of idle ones can differ from their number. A new loop with 1.98 threads
/// is two that sleep, and one with 1.6 waits for something.
const MAX_WORK_OF_IDLE_THREADS: f64 = 0.03;

pub(crate) fn risen_places(sides: &RiseSides<'_>) -> Vec<RisenPlace> {
    let RiseSides { rise, trees, totals, .. } = sides;
    let places = Sides::from_fn(|side| places(&trees[side], totals[side]));
    let waits = LazyCell::new(|| Sides::from_fn(|side| Waits::of(&trees[side], totals[side])));
    let mut risen = Vec::new();
    for (function, amounts) in places_with_gain(&places, rise.min_rise) {
        let of_callers = Sides::from_fn(|side| waits[side].callers(function));
        let callers = callers::risen(&of_callers, rise.min_rise);
        for caller in &callers {
            let helper = Neighbour { call: Some(function.to_owned()), caller: None };
            risen.push(sides.waiting_place(caller.name, helper, caller.amounts));
        }
        if callers.is_empty()
            && let Some(neighbour) = neighbour_if_risen(&places, function, rise)
            && !is_new_loop(sides, function, amounts)
        {
            risen.push(sides.waiting_place(function, neighbour, amounts));
        }
    }
    risen
}

/// Returns the waiting of a function in a tree whose whole amount is given. `call` is that of its finding.
pub(crate) fn amount_of(tree: &Tree, amount: f64, function: &str, call: Option<&str>) -> f64 {
    let places = places(tree, amount);
    match call.filter(|call| places.is_own_code(call)) {
        Some(helper) => Waits::of(tree, amount).callers(helper).amount(function),
        None => places.amount(function),
    }
}

fn places(tree: &Tree, amount: f64) -> AmountsByPlace {
    AmountsByPlace::from_tree(tree, &idle::without_idle_workers(tree), amount, None)
}

/// A new loop that sleeps between its rounds waits with whole threads. So do handlers that hang, but they are no loops.
fn is_new_loop(sides: &RiseSides<'_>, function: &str, amounts: Sides<f64>) -> bool {
    amounts.before == 0.0
        && is_whole_threads(amounts.after, sides.measure)
        && idle::is_loop_of_threads(&sides.trees.after, function)
}

fn is_whole_threads(amount: f64, measure: ValueMeaning) -> bool {
    let threads = amount * measure.unit_seconds.unwrap_or(1.0);
    (threads - threads.round()).abs() <= MAX_WORK_OF_IDLE_THREADS
}
