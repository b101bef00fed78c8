//! Leads the search from the functions of frameworks and libraries to own code.

use super::{Candidate, Search, TIE};
use crate::keys::Key;
use crate::locator::{CauseSite, Changed, MOST_OF_CHANGE};
use crate::noise::{Sums, deviance};
use crate::sides::Sides;

/// The meaning of the most likely change of a round.
pub(super) enum Lead {
    Cause(Candidate),
    /// All requests grew against the work in the background, as they do with more load. Marks their nodes.
    AllRequests(Vec<bool>),
}

impl Search<'_> {
    pub(super) fn follow(&self, best: Candidate) -> Lead {
        let key = self.keys.all[best.key];
        if matches!(key, Key::Call(caller, callee) if self.locator.is_own(caller) && self.locator.is_own(callee)) {
            return Lead::Cause(best);
        }
        let members = self.layout.members(self.keys, self.stacks, best.key);
        if self.may_be_load(best, &members) {
            return Lead::AllRequests(members);
        }
        let includes = |node: usize| members[node] && self.own[node] != Sums::ZERO;
        let changed = Changed { function: Sides::both(key.function()), includes: &includes, scale: best.scale() };
        let own = match self.locator.innermost(&changed) {
            Some(inner) => self.in_place_of(best, inner),
            // The own caller is the cause if the change is more evident in all of its stacks.
            None => (self.locator.site(&changed).caller)
                .and_then(|caller| self.in_place_of(best, caller))
                .filter(|caller| caller.score > best.score + TIE * best.dispersion),
        };
        Lead::Cause(own.unwrap_or(best))
    }

    /// Returns false if much own code beside the changed stacks has not followed them, as other endpoints would.
    fn may_be_load(&self, best: Candidate, members: &[bool]) -> bool {
        let mut beside = Sums::ZERO;
        for node in (0..members.len()).filter(|node| !members[*node] && self.locator.owner(*node).is_some()) {
            beside += self.own[node];
        }
        let is_refuted = beside.before > (1.0 - MOST_OF_CHANGE) * best.set.before
            && deviance(best.set, beside) > TIE * best.dispersion;
        !self.noise.compares_amounts
            && !best.values().has_empty_side()
            && !is_refuted
            && self.locator.are_all_requests(self.keys.all[best.key].function(), members)
    }

    /// Returns all stacks of a function, if they have the change of a candidate. That change is already known to be real.
    fn in_place_of(&self, best: Candidate, function: u32) -> Option<Candidate> {
        let whole = Candidate { dispersion: best.dispersion, ..self.candidate(self.keys.total(function))? };
        let has_change = whole.is_significant(self.noise) && whole.has_grown() == best.has_grown();
        (has_change && !self.is_reference(&whole)).then_some(whole)
    }

    /// Returns the place of a function in the stacks of some findings.
    pub(super) fn site(&self, function: u32, scale: f64, is_chosen: impl Fn(usize) -> bool) -> CauseSite<u32> {
        let includes = |node: usize| self.explained_by[node].is_some_and(|finding| is_chosen(finding.into()));
        self.locator.site(&Changed { function: Sides::both(function), includes: &includes, scale })
    }
}
