//! Finds the places that have a multiple of their former share.

use flamestore_compare::Sides;

use super::{MIN_RISE_FACTOR, RiseSides, RisenPlace, gainers, neighbour_if_risen};
use crate::finding::Evidence;
use crate::places::AmountsByPlace;
use crate::statistics::CERTAIN_SCORE;

pub(crate) fn risen_places(sides: &RiseSides<'_>) -> Vec<RisenPlace> {
    let totals = sides.totals;
    let places = sides.trees.as_ref().map(|tree| AmountsByPlace::from_tree(tree, tree.self_values(), 1.0, None));
    let mut risen = Vec::new();
    for (function, Sides { before, after }) in gainers(&places, sides.rise.demand) {
        let Some(neighbour) = neighbour_if_risen(&places, function, sides.rise) else { continue };
        let with_callees = sides.shares_of(function);
        let is_certain = with_callees.before.score(with_callees.after, 0.0) >= CERTAIN_SCORE;
        // A share also rises if the rest falls.
        let has_more_cost = after * totals.after >= MIN_RISE_FACTOR * before * totals.before;
        if is_certain && has_more_cost {
            let added = totals.after * (after - before) / (1.0 - before);
            risen.push(RisenPlace {
                function: function.to_owned(),
                neighbour,
                added,
                baseline: totals.after - added,
                evidence: Evidence::Episode,
            });
        }
    }
    risen
}
