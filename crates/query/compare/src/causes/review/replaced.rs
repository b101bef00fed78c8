//! Compares work instead of names: a function that replaces others below its caller changes only by the difference.
//!
//! ```text
//!                   before  after
//!   main;zip;old1      500      0
//!   main;zip;old2      500      0
//!   main;zip;new         0  3,000     `new` has replaced 1,000 samples, so it adds 2,000
//! ```
//!
//! The *scope* of a replacement is a function whose other stacks make up for the change, here `zip`. Each attribution has up
//! to two: its nearest large caller, and its own function. The one that makes up for more counts. Savings are treated alike.

use super::Review;
use crate::causes::attribution::{Attribution, MIN_PART};
use crate::ids::{AttributionId, FunctionId};
use crate::noise::LARGE_CHANGE;
use crate::sides::Sides;
use crate::sums::{Sums, deviance};

/// The other stacks of a scope were replaced if their smaller side has at most this part of the larger one. If they lose a
/// third beside a new function, that has taken over their work. If they lose a fifth, the mix of requests may have changed.
const MAX_REMAINING: f64 = 0.75;
/// The squared z-score that their change needs. If they go from 70 to 50 samples, that may be chance, and nothing is subtracted.
const MIN_EVIDENCE: f64 = 4.0;

/// An attribution with its own function: the attributed one or its own caller. Only a function that both sides have counts.
struct Owned<'a> {
    attribution: &'a Attribution,
    owner: Option<FunctionId>,
}

/// The stacks of a scope, divided for one attribution.
#[derive(Clone, Copy)]
struct Scope {
    function: FunctionId,
    /// The change there of all attributions that have the direction of this one.
    attributed_change: f64,
    /// The stacks that may make up for it.
    others: Sums,
}

/// The part of the change of an attribution that the other stacks of a scope make up for.
#[derive(Clone, Copy)]
struct Replacement {
    scope: FunctionId,
    part: f64,
}

impl Owned<'_> {
    /// Returns whether two attributions are in separate own functions. Neither is new or gone, so none has replaced the other.
    fn is_beside(&self, other: &Owned<'_>) -> bool {
        let (Some(owner), Some(other_owner)) = (self.owner, other.owner) else { return false };
        self.attribution.part_in(other_owner).is_none() && other.attribution.part_in(owner).is_none()
    }
}

impl Review<'_> {
    /// Reduces each attribution by the work that it has replaced. Marks it as moved if only noise remains.
    pub(super) fn subtract_replaced_work(&mut self, ids: &[AttributionId]) {
        let all: Vec<Owned<'_>> = ids.iter().map(|id| self.owned(*id)).collect();
        let replacements = Vec::from_iter(all.iter().map(|one| self.largest_replacement(one, &all)));
        for (id, replacement) in ids.iter().zip(replacements) {
            if let Some(replacement) = replacement.filter(|replacement| replacement.part >= MIN_PART) {
                self.subtract(*id, replacement);
            }
        }
    }

    fn subtract(&mut self, id: AttributionId, replacement: Replacement) {
        let Sides { before, after } = self.attribution(id).best.set.values();
        let replaced = replacement.part * self.change_of(id);
        // The replaced work is added to the side that lacks it.
        let net = Sums::of(Sides { before: before + replaced.max(0.0), after: after - replaced.min(0.0) * self.scale });
        if !self.is_mostly_new(id, replaced) && self.is_noise(id, net) {
            self.moved.insert(id, replacement.scope);
        } else {
            let attribution = &mut self.search.attributions[id];
            attribution.best.set = net;
            attribution.replaced = replaced.max(0.0);
        }
    }

    /// Returns whether the change that remains is large, and larger than the replaced work.
    fn is_mostly_new(&self, id: AttributionId, replaced: f64) -> bool {
        (self.change_of(id) - replaced).abs() > replaced.abs().max(LARGE_CHANGE * self.input.baseline())
    }

    /// Both sides have the work of `net`, so it has the noise of such stacks, which can exceed that of new ones.
    fn is_noise(&self, id: AttributionId, net: Sums) -> bool {
        let noise = self.input.noise;
        let best = self.attribution(id).best;
        let dispersion = best.dispersion.max(noise.dispersion(best.key, net, self.rest));
        deviance(net, self.rest) < noise.threshold * dispersion
    }

    fn owned(&self, id: AttributionId) -> Owned<'_> {
        let attribution = self.attribution(id);
        let is_own = self.input.locator.is_own(attribution.function);
        let owner = if is_own { Some(attribution.function) } else { self.own_caller_of(id) };
        Owned { attribution, owner: owner.filter(|owner| !self.input.totals[*owner].has_empty_side()) }
    }

    fn largest_replacement(&self, one: &Owned<'_>, all: &[Owned<'_>]) -> Option<Replacement> {
        let attribution = one.attribution;
        let in_caller =
            attribution.scope.map(|caller| self.replacement(attribution, self.scope_of_caller(caller, one, all)));
        let in_owner = one.owner.map(|owner| self.replacement(attribution, self.scope_of_owner(owner, attribution)));
        let part_in_caller = in_caller.map_or(0.0, |replacement| replacement.part);
        in_owner.filter(|replacement| replacement.part >= part_in_caller).or(in_caller)
    }

    /// Divides the stacks for which an own function is responsible, however large it is. Its own callees do not count.
    fn scope_of_owner(&self, owner: FunctionId, attribution: &Attribution) -> Scope {
        let stacks = self.input.stacks;
        let has_same_direction = |other: AttributionId| self.change_of(other) * attribution.change(self.scale) > 0.0;
        let mut scope = Scope { function: owner, attributed_change: 0.0, others: Sums::ZERO };
        for node in stacks.frames().filter(|node| self.input.locator.owner(*node) == Some(owner)) {
            let values = stacks.self_values[node];
            if self.search.explained_by[node].is_some_and(has_same_direction) {
                scope.attributed_change += values.change(self.scale);
            } else {
                scope.others += Sums::of(values);
            }
        }
        scope
    }

    /// Divides all stacks of a caller. Opposite changes that are independent of the attribution belong to neither group.
    fn scope_of_caller(&self, caller: FunctionId, one: &Owned<'_>, all: &[Owned<'_>]) -> Scope {
        let direction = one.attribution.change(self.scale).signum();
        let agreement = |other: &Owned<'_>| other.attribution.change(self.scale) * direction;
        let mut scope = Scope { function: caller, attributed_change: 0.0, others: self.input.totals[caller] };
        for alike in all.iter().filter(|other| agreement(other) > 0.0) {
            let part = alike.attribution.part_in(caller).map_or(0.0, |part| part.min(1.0));
            scope.others = scope.others.without(alike.attribution.best.set.times(part));
            scope.attributed_change += part * alike.attribution.change(self.scale);
        }
        for opposite in all.iter().filter(|other| agreement(other) < 0.0) {
            if let Some(part) = opposite.attribution.part_in(caller)
                && (self.reaches_far_beyond(caller, part, one.attribution) || one.is_beside(opposite))
            {
                scope.others = scope.others.without(opposite.attribution.best.set.times(part));
            }
        }
        scope
    }

    /// Returns whether an opposite change has clearly less of itself below a caller than an attribution has. Work that has
    /// also changed far outside the caller was not replaced there.
    fn reaches_far_beyond(&self, caller: FunctionId, opposite_part: f64, attribution: &Attribution) -> bool {
        !self.is_small(attribution) && opposite_part <= MAX_REMAINING * attribution.part_in(caller).unwrap_or(0.0)
    }

    /// A small change is more likely another choice of a compiler, so it needs fewer signs of a replacement.
    fn is_small(&self, attribution: &Attribution) -> bool {
        attribution.change(self.scale).abs() < LARGE_CHANGE * self.input.baseline()
    }

    fn replacement(&self, attribution: &Attribution, scope: Scope) -> Replacement {
        let part = if self.has_replaced_work(attribution, scope) && scope.attributed_change != 0.0 {
            (-scope.others.change(self.scale) / scope.attributed_change).min(1.0)
        } else {
            0.0
        };
        Replacement { scope: scope.function, part }
    }

    /// Returns whether the other stacks of a scope have changed as replaced work does:
    ///
    /// - Their cost has changed against the attribution, unless that is small. Work that has kept its cost is still done.
    /// - Their share has changed by much, and beyond sampling noise.
    /// - The scope is not a wrapper of all requests.
    fn has_replaced_work(&self, attribution: &Attribution, scope: Scope) -> bool {
        let locator = &self.input.locator;
        let direction = attribution.change(self.scale).signum();
        let has_opposite_cost = self.input.change_against_constant(scope.others) * direction < 0.0;
        let expected = scope.others.before * self.scale;
        let observed = scope.others.after;
        (self.is_small(attribution) || has_opposite_cost)
            && expected.min(observed) <= MAX_REMAINING * expected.max(observed)
            && deviance(scope.others, self.rest) >= MIN_EVIDENCE * self.input.noise.sample_weight
            && !locator.are_all_requests(scope.function, &locator.within(Sides::both(scope.function)))
    }
}
