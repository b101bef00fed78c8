//! Leads the search from the functions of frameworks and libraries to own code.

use super::{Candidate, Search, TIE};
use crate::keys::Key;
use crate::locator::{CauseSite, Changed};
use crate::noise::Sums;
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
        let includes = |node: usize| members[node] && self.own[node] != Sums::ZERO;
        let changed = Changed { function: Sides::both(key.function()), includes: &includes, scale: best.scale() };
        let inner = self.locator.innermost(&changed).and_then(|function| self.candidate(self.keys.total(function)));
        let inner = inner.filter(|inner| inner.is_significant(self.noise) && inner.has_grown() == best.has_grown());
        let may_be_load = !self.noise.compares_amounts
            && !best.values().has_empty_side()
            && inner.is_none_or(|inner| inner.score < best.score - TIE * best.dispersion);
        if may_be_load && self.locator.are_all_requests(key.function(), &members) {
            return Lead::AllRequests(members);
        }
        Lead::Cause(inner.unwrap_or(best))
    }

    /// Returns the place of a function in the stacks of some findings.
    pub(super) fn site(&self, function: u32, scale: f64, is_chosen: impl Fn(usize) -> bool) -> CauseSite<u32> {
        let includes = |node: usize| self.explained_by[node].is_some_and(|finding| is_chosen(finding.into()));
        self.locator.site(&Changed { function: Sides::both(function), includes: &includes, scale })
    }
}
