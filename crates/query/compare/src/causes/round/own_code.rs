//! Leads from the best candidate of a round to own code, or recognises it as load.
//!
//! The best key is often one of a framework, because it has the same stacks as the own function below it:
//!
//! ```text
//!   worker;run;my.job;my.sign;hash        new stacks: `my.sign` is the cause, and not `worker`
//!   serve;route;my.list, my.show, …       all handlers grew against the timers: that is load, and `serve` is no cause
//! ```

use std::collections::BTreeMap;

use super::Round;
use crate::causes::STEADIER;
use crate::causes::candidate::Candidate;
use crate::ids::{ByNode, FunctionId, NodeId};
use crate::keys::Key;
use crate::locator::{Changed, MOST_OF_CHANGE};
use crate::sides::Sides;
use crate::sums::{Sums, deviance, log_distance};

/// A call with this share of its callee's samples counts as its only call. Samplers that do not stop the program record a
/// few torn stacks: one sample of `my.sign` below a wrong caller must not move the cause to its real caller.
const ONLY_CALL: f64 = 0.98;

/// The meaning of the best candidate of a round.
pub(in crate::causes) enum Meaning {
    Cause(Candidate),
    /// All requests changed against the work in the background, as they do with the load. Marks their nodes.
    AllRequests(ByNode<bool>),
}

impl Round<'_> {
    pub(in crate::causes) fn meaning_of(&self, best: Candidate) -> Meaning {
        let locator = &self.input.locator;
        if let Key::Call { caller, callee } = self.input.key(best.key)
            && locator.is_own(caller)
            && locator.is_own(callee)
        {
            return Meaning::Cause(self.callee_of_only_call(best, callee).unwrap_or(best));
        }
        let members = self.input.members(best.key);
        if !self.has_all_requests(best, &members) {
            return Meaning::Cause(self.own_function_of(best, &members).unwrap_or(best));
        }
        if !self.has_much_steady_own_code(best, &members) {
            return Meaning::AllRequests(members);
        }
        Meaning::Cause(self.own_function_of(best, &members).or_else(|| self.handler_like(best)).unwrap_or(best))
    }

    /// Returns the own function that has the change of a candidate: the innermost one below it, or else its own caller, if
    /// the change is clearly more evident in all stacks of that. `members` marks the nodes of the candidate.
    pub(in crate::causes) fn own_function_of(&self, best: Candidate, members: &ByNode<bool>) -> Option<Candidate> {
        let locator = &self.input.locator;
        let includes = |node: NodeId| members[node] && self.search.remains(node);
        let function = Sides::both(self.input.key(best.key).function());
        let changed = Changed { function, includes: &includes, scale: best.scale() };
        if let Some(inner) = locator.innermost(&changed) {
            return self.whole_function(inner, best);
        }
        let caller = self.whole_function(locator.site(&changed).caller?, best)?;
        (caller.score > best.score + best.tie_margin()).then_some(caller)
    }

    /// Returns the whole callee of a changed call, if it has no other calls.
    fn callee_of_only_call(&self, call: Candidate, callee: FunctionId) -> Option<Candidate> {
        self.whole_function(callee, call).filter(|whole| call.set.size() >= ONLY_CALL * whole.set.size())
    }

    fn has_all_requests(&self, best: Candidate, members: &ByNode<bool>) -> bool {
        !self.input.noise.compares_amounts
            && !best.set.has_empty_side()
            && self.input.locator.are_all_requests(self.input.key(best.key).function(), members)
    }

    /// Returns whether much own code, within the changed stacks or beside them, has not changed with them. Load would change
    /// it too. So two slower handlers beside a steady third one are no load.
    fn has_much_steady_own_code(&self, best: Candidate, members: &ByNode<bool>) -> bool {
        let mut steady = Sums::ZERO;
        let mut within_by_owner = BTreeMap::<FunctionId, Sums>::new();
        for (node, stored) in self.input.stacks.self_values.iter() {
            match self.input.locator.owner(node) {
                // Explained stacks count here: an earlier round may have removed a steady handler, as if it had shrunk.
                Some(owner) if members[node] => *within_by_owner.entry(owner).or_default() += Sums::of(*stored),
                Some(_) => steady += self.search.remaining()[node],
                None => {}
            }
        }
        let differs_from_best = |stacks: Sums| deviance(best.set, stacks) > best.tie_margin();
        let change = |stacks: Sums| log_distance(stacks.ratio(), best.scale());
        for stacks in within_by_owner.into_values() {
            if STEADIER * change(stacks) < change(best.set) && differs_from_best(stacks) {
                steady += stacks;
            }
        }
        steady.before > (1.0 - MOST_OF_CHANGE) * best.set.before && differs_from_best(steady)
    }

    /// Returns the best own function that has changed in the direction of a wrapper of all requests, and is no such wrapper.
    fn handler_like(&self, wrapper: Candidate) -> Option<Candidate> {
        let handlers = self.candidates.iter().copied().filter(|candidate| {
            matches!(self.input.key(candidate.key), Key::Total(function) if self.input.locator.is_own(function))
                && candidate.set.before < MOST_OF_CHANGE * wrapper.set.before
                && candidate.has_grown() == wrapper.has_grown()
        });
        self.best_of(&Vec::from_iter(handlers))
    }
}
