//! Finds the places that have a multiple of their former share.
//!
//! A place counts if its rise exceeds sampling, and if its cost has grown too. If it goes from 10 to 40 % of an
//! instance that now needs 1.5 cores, it has added 0.5 cores: without them, it would still have 10 %.

use flamestore_compare::{Sides, runtime_work};
use flamestore_report::regressions::MeasuredChange;

use super::gains::{neighbour_if_risen, places_with_gain};
use super::{MIN_RISE_FACTOR, RiseSides, RisenPlace};
use crate::effects::{runtime_change, runtime_share};
use crate::finding::Evidence;
use crate::function_shares::FunctionKey;
use crate::places::AmountsByPlace;
use crate::statistics::CERTAIN_SCORE;

pub(crate) fn risen_places(sides: &RiseSides<'_>) -> Vec<RisenPlace> {
    let totals = sides.totals;
    let places = sides.trees.as_ref().map(|tree| AmountsByPlace::from_tree(tree, tree.self_values(), 1.0, None));
    let mut risen = Vec::new();
    for (function, Sides { before, after }) in places_with_gain(&places, sides.rise.min_rise) {
        let Some(neighbour) = neighbour_if_risen(&places, function, sides.rise) else { continue };
        let with_callees = sides.shares_of(function);
        let exceeds_sampling = with_callees.before.score(with_callees.after, 0.0) >= CERTAIN_SCORE;
        // A share also rises if the rest falls.
        let has_more_cost = after * totals.after >= MIN_RISE_FACTOR * before * totals.before;
        if exceeds_sampling && has_more_cost {
            let added = totals.after * (after - before) / (1.0 - before);
            risen.push(RisenPlace {
                function: function.to_owned(),
                neighbour,
                added,
                baseline: totals.after - added,
                measured: Some(measured_change(sides, function, added)),
                evidence: Evidence::Episode,
            });
        }
    }
    risen
}

/// Divides the change of the cost of an instance, to which a place has added an amount.
fn measured_change(sides: &RiseSides<'_>, function: &str, added: f64) -> MeasuredChange {
    let RiseSides { trees, shares, totals, .. } = sides;
    let keys = [FunctionKey::total(function)];
    let runtime = Sides::from_fn(|side| runtime_share(&trees[side], &runtime_work(&trees[side]), &keys, &shares[side]));
    let cost_ratio = totals.after / totals.before;
    let of_function = added / totals.before;
    // The rest includes the runtime's work, so it overstates the load.
    let runtime = runtime_change(runtime, cost_ratio, cost_ratio - of_function);
    MeasuredChange::new(cost_ratio - 1.0, of_function, runtime, 0.0)
}
