//! Decides whether the gain of a place between two sides is a finding.
//!
//! The place, or its one call that has most of the gain, must meet a [`MinRise`]. If `render` has 4 threads, and its call
//! of a database goes from 0.1 to 1, that call does. A gain is harmless if the place is a thread of a library, or only
//! has a new name.

use flamestore_compare::Sides;

use super::{MinRise, Rise};
use crate::places::{AmountsByPlace, Neighbour};

/// Returns the places that have gained at least `min_rise.added`, each with its amounts. The factor is not tested.
pub(super) fn places_with_gain(
    places: &Sides<AmountsByPlace>,
    min_rise: MinRise,
) -> impl Iterator<Item = (&str, Sides<f64>)> {
    let all = places.after.functions().map(|function| (function, places.as_ref().map(|side| side.amount(function))));
    all.filter(move |(_, amounts)| amounts.after - amounts.before >= min_rise.added)
}

/// Returns the neighbour of a place if the place or that call has risen enough, and if the rise is not harmless.
pub(super) fn neighbour_if_risen(places: &Sides<AmountsByPlace>, function: &str, rise: &Rise<'_>) -> Option<Neighbour> {
    let neighbour = places.after.neighbour(function, &places.before);
    let of_place = places.as_ref().map(|side| side.amount(function));
    // One call can multiply in a place that has much other work.
    let of_call = places.as_ref().map(|side| side.part(function, &neighbour));
    let has_risen = rise.min_rise.is_met(of_place) || rise.min_rise.is_met(of_call);
    let is_harmless = || is_background(&places.after, function) || is_renamed(places, function, rise.is_deploy());
    (has_risen && !is_harmless()).then_some(neighbour)
}

/// In a program with own code, a place without any is a thread of a library. These follow the requests, such as one for
/// each open connection.
fn is_background(all: &AmountsByPlace, function: &str) -> bool {
    all.has_own_code() && !all.is_own_code(function)
}

/// Returns whether a place is new, and one with about its amount is gone. That also happens if all handlers hang in the
/// new place, so without a known deploy, both must call the same library function.
fn is_renamed(places: &Sides<AmountsByPlace>, function: &str, is_deploy: bool) -> bool {
    let Sides { before: old, after: new } = places;
    let nothing = AmountsByPlace::default();
    let has_same_call = |other: &str| old.neighbour(other, &nothing).call == new.neighbour(function, &nothing).call;
    let is_gone = |other: &str| new.amount(other) == 0.0 && old.amount(other) >= new.amount(function) / 2.0;
    let is_replaced = |other: &str| is_gone(other) && (is_deploy || has_same_call(other));
    old.amount(function) == 0.0 && old.functions().any(is_replaced)
}
