//! Leads the search from the functions of frameworks and libraries to own code.

use std::collections::BTreeMap;

use super::{Attribution, Candidate, STEADIER, Search, TIE};
use crate::keys::Key;
use crate::locator::{CauseSite, Changed, MOST_OF_CHANGE};
use crate::noise::{Sums, deviance};
use crate::sides::Sides;

/// A call with this share of its callee's samples counts as its only call.
/// Samplers that do not stop the program record a few torn stacks.
const ONLY_CALL: f64 = 0.98;

/// The meaning of the most likely change of a round.
pub(super) enum Lead {
    Cause(Candidate),
    /// All requests grew against the work in the background, as they do with more load. Marks their nodes.
    AllRequests(Vec<bool>),
}

impl Search<'_> {
    pub(super) fn follow(&self, best: Candidate, candidates: &[Candidate]) -> Lead {
        let key = self.keys.all[best.key];
        if let Key::Call(caller, callee) = key
            && self.locator.is_own(caller)
            && self.locator.is_own(callee)
        {
            let is_only_call = |whole: &Candidate| best.set.size() >= ONLY_CALL * whole.set.size();
            return Lead::Cause(self.in_place_of(best, callee).filter(is_only_call).unwrap_or(best));
        }
        let members = self.layout.members(self.keys, self.stacks, best.key);
        let is_of_all_requests = !self.noise.compares_amounts
            && !best.values().has_empty_side()
            && self.locator.are_all_requests(key.function(), &members);
        if is_of_all_requests && !self.has_unmoved_own_code(best, &members) {
            return Lead::AllRequests(members);
        }
        let handler = || if is_of_all_requests { self.handler_like(best, candidates) } else { None };
        Lead::Cause(self.own_function_of(best, &members).or_else(handler).unwrap_or(best))
    }

    /// Returns the own function below or above a candidate that has its change. `members` marks the nodes of the candidate.
    pub(super) fn own_function_of(&self, best: Candidate, members: &[bool]) -> Option<Candidate> {
        let includes = |node: usize| members[node] && self.self_values[node] != Sums::ZERO;
        let function = Sides::both(self.keys.all[best.key].function());
        let changed = Changed { function, includes: &includes, scale: best.scale() };
        if let Some(inner) = self.locator.innermost(&changed) {
            return self.in_place_of(best, inner);
        }
        // The own caller is the cause if the change is more evident in all of its stacks.
        let caller = self.in_place_of(best, self.locator.site(&changed).caller?)?;
        (caller.score > best.score + TIE * best.dispersion).then_some(caller)
    }

    /// Returns whether much own code, within the changed stacks or beside them, has not followed them. Load would change it too.
    fn has_unmoved_own_code(&self, best: Candidate, members: &[bool]) -> bool {
        let mut unmoved = Sums::ZERO;
        let mut within = BTreeMap::new();
        for (node, stored) in self.stacks.self_values.iter().enumerate() {
            match self.locator.owner(node) {
                // An earlier round may have removed a handler that kept its cost, as if it had shrunk.
                Some(owner) if members[node] => *within.entry(owner).or_insert(Sums::ZERO) += Sums::of(*stored),
                Some(_) => unmoved += self.self_values[node],
                None => {}
            }
        }
        let differs = |sums: Sums| deviance(best.set, sums) > TIE * best.dispersion;
        let change = |sums: Sums| (sums.after / sums.before / best.scale()).ln().abs();
        for sums in within.into_values() {
            if STEADIER * change(sums) < change(best.set) && differs(sums) {
                unmoved += sums;
            }
        }
        unmoved.before > (1.0 - MOST_OF_CHANGE) * best.set.before && differs(unmoved)
    }

    /// Returns the own function with the most evident change like that of a wrapper of all requests, unless it wraps them too.
    fn handler_like(&self, wrapper: Candidate, candidates: &[Candidate]) -> Option<Candidate> {
        let handlers = candidates.iter().copied().filter(|candidate| {
            matches!(self.keys.all[candidate.key], Key::Total(function) if self.locator.is_own(function))
                && candidate.set.before < MOST_OF_CHANGE * wrapper.set.before
                && candidate.has_grown() == wrapper.has_grown()
        });
        self.choose(&Vec::from_iter(handlers))
    }

    /// Returns all stacks of a function, if they have the change of a candidate. That change is already known to be real.
    pub(super) fn in_place_of(&self, best: Candidate, function: u32) -> Option<Candidate> {
        let whole = Candidate { dispersion: best.dispersion, ..self.candidate(self.keys.total(function))? };
        let has_change = whole.is_significant(self.noise) && whole.has_grown() == best.has_grown();
        (has_change && !self.is_reference(&whole)).then_some(whole)
    }

    /// Returns the function of an attribution if that is own code, or else its own caller.
    pub(super) fn owner_of(&self, attribution: usize, scale: f64) -> Option<u32> {
        let Attribution { function, leaves, .. } = &self.attributions[attribution];
        if self.locator.is_own(*function) {
            return Some(*function);
        }
        // Only the attributions of rounds have nodes.
        if leaves.is_empty() { None } else { self.site(*function, scale, |other| other == attribution).caller }
    }

    /// Returns the place of a function in the stacks of some attributions.
    pub(super) fn site(&self, function: u32, scale: f64, is_chosen: impl Fn(usize) -> bool) -> CauseSite<u32> {
        let includes = |node: usize| self.explained_by[node].is_some_and(|attribution| is_chosen(attribution.into()));
        self.locator.site(&Changed { function: Sides::both(function), includes: &includes, scale })
    }
}
