//! One round of the search: it tests every key against the other remaining stacks, and chooses one.
//!
//! The key with the highest score wins. Three rules decide what scores cannot:
//!
//! - If some stacks grew against the others, these shrank against them. If one of the two has kept its cost, it can be
//!   the *reference*, which is no cause. [`Round::is_reference`] has the conditions.
//! - If the best growth and the best saving tie, the costs decide between them.
//! - Keys with the same stacks, as in a chain of calls, have the same score. Their position decides.
//!
//! `own_code` and `actual_cause` then look for a function that says more than that of the key.

mod actual_cause;
mod own_code;

use std::collections::BTreeMap;

use flamestore_model::QuantityKind;

use super::candidate::{CALL_PENALTY, Candidate};
use super::input::Input;
use super::search::Search;
use super::{STEADIER, STEADY_COST};
use crate::ids::{FunctionId, KeyId, NodeId};
use crate::sums::deviance;
pub(super) use own_code::Meaning;

/// A change of a cost that cannot be mistaken for a steady one, if it is also [`STEADIER`] times as large. If most of a
/// program keeps its cost while the rest doubles, the rest is slower, and the majority is not faster.
const GROSS_COST: f64 = 0.25;
/// A smaller part of the baseline shows the load only if it has kept its cost. If ten handlers gain 20 % while two threads of
/// the runtime, with 7 % of the baseline, lose a quarter, that is more load, and no slower program.
const MIN_REFERENCE: f64 = 0.15;

pub(super) struct Round<'a> {
    search: &'a Search<'a>,
    input: &'a Input<'a>,
    /// The factor on the noise of each key. It is 1, except in the extra round of a [changed run](super::changed_run).
    noise_factor: f64,
    /// The keys whose change is beyond sampling noise. It can still be within the variation of the key.
    pub(super) candidates: Vec<Candidate>,
}

impl<'a> Round<'a> {
    pub(super) fn new(search: &'a Search<'a>) -> Self {
        Round::with_noise_factor(search, 1.0)
    }

    pub(super) fn with_noise_factor(search: &'a Search<'a>, noise_factor: f64) -> Self {
        let mut round = Round { search, input: search.input, noise_factor, candidates: Vec::new() };
        round.candidates = search.input.keys.all.ids().filter_map(|key| round.test(key)).collect();
        round
    }

    /// Returns a key as a candidate if its change is beyond sampling noise.
    fn test(&self, key: KeyId) -> Option<Candidate> {
        let noise = self.input.noise;
        let set = self.search.remaining_of(key);
        let whole = self.search.all_remaining();
        let rest = whole.without(set);
        // The factors allow for rounding errors.
        let has_rest = rest.before > whole.before * 1e-9 && rest.after > whole.after * 1e-9;
        if set.size() == 0.0 || !has_rest || self.input.key(key).function() == FunctionId::ROOT {
            return None;
        }
        let deviance = deviance(set, rest);
        if deviance >= noise.threshold * noise.sample_weight * self.noise_factor {
            let penalty = if self.input.key(key).is_total() { 0.0 } else { CALL_PENALTY * noise.sample_weight };
            let dispersion = noise.dispersion(key, set, rest) * self.noise_factor;
            Some(Candidate { key, set, rest, dispersion, score: deviance - penalty })
        } else {
            None
        }
    }

    /// Returns the most likely cause among all candidates.
    pub(super) fn best(&self) -> Option<Candidate> {
        self.best_of(&self.candidates)
    }

    pub(super) fn best_of(&self, candidates: &[Candidate]) -> Option<Candidate> {
        let grown = self.highest_score(candidates.iter().filter(|candidate| candidate.has_grown()));
        let shrunk = self.highest_score(candidates.iter().filter(|candidate| !candidate.has_grown()));
        match (grown, shrunk) {
            (Some(grown), Some(shrunk)) => Some(self.growth_or_saving(grown, shrunk)),
            _ => grown.or(shrunk),
        }
    }

    fn highest_score<'c>(&self, candidates: impl Iterator<Item = &'c Candidate> + Clone) -> Option<Candidate> {
        let possible = candidates.filter(|candidate| self.may_be_cause(candidate));
        let highest = possible.clone().map(|candidate| candidate.score).reduce(f64::max)?;
        // The factor allows for rounding errors.
        let chain = possible.filter(|candidate| candidate.score >= highest - highest.abs() * 1e-9);
        self.end_of_chain(&Vec::from_iter(chain.copied()))
    }

    fn may_be_cause(&self, candidate: &Candidate) -> bool {
        candidate.is_significant(self.input.noise) && !self.is_reference(candidate)
    }

    /// Returns whether the stacks of a candidate are the unchanged ones, and the rest has changed.
    ///
    /// - New and vanished stacks are never the reference.
    /// - In two runs, stacks of any size are, if the cost of the rest has changed grossly, and more than theirs.
    /// - Otherwise they must be the majority, and the cost of the rest must have changed grossly, and far more than theirs.
    ///   A rest below [`MIN_REFERENCE`] that is concentrated in fewer stacks only needs a cost that is not steady.
    fn is_reference(&self, candidate: &Candidate) -> bool {
        let Candidate { set, rest, .. } = *candidate;
        if set.has_empty_side() {
            return false;
        }
        let set_change = self.input.cost_change(set);
        let rest_change = self.input.cost_change(rest);
        if self.input.is_of_runs {
            return rest_change > GROSS_COST.max(set_change);
        }
        let is_whole_program =
            rest.before < MIN_REFERENCE * self.input.baseline() && set.concentration() < rest.concentration();
        let limit = if is_whole_program { STEADY_COST } else { GROSS_COST.max(STEADIER * set_change) };
        set.before > rest.before && rest_change > limit
    }

    /// Shares cannot tell whether a function grew or all others shrank. In a tie, the cause is the candidate beside which the
    /// other stacks have kept their cost. If that holds for both or for neither, it is the smaller one.
    fn growth_or_saving(&self, grown: Candidate, shrunk: Candidate) -> Candidate {
        if (grown.score - shrunk.score).abs() > grown.tie_margin().max(shrunk.tie_margin()) {
            return if grown.score > shrunk.score { grown } else { shrunk };
        }
        let rank = |candidate: &Candidate| (self.has_unsteady_rest(candidate), candidate.set.size());
        if rank(&grown) <= rank(&shrunk) { grown } else { shrunk }
    }

    fn has_unsteady_rest(&self, candidate: &Candidate) -> bool {
        let noise = self.input.noise;
        let steady = if noise.quantity == QuantityKind::Rate { noise.of_cost.max(STEADY_COST) } else { STEADY_COST };
        self.input.cost_change(candidate.rest) > steady
    }

    /// Chooses among candidates with the same stacks. New or vanished code is named by its outermost function. Otherwise the
    /// innermost one does the work.
    fn end_of_chain(&self, chain: &[Candidate]) -> Option<Candidate> {
        let [first, _, ..] = chain else { return chain.first().copied() };
        let heights = self.heights_in_a_stack_of(first.key);
        chain.iter().copied().max_by_key(|candidate| {
            let height = *heights.get(&self.input.key(candidate.key).function())?;
            Some(if candidate.set.has_empty_side() { height } else { -height })
        })
    }

    /// Returns the distance of each function from the leaf, in the first remaining stack of a key. In other stacks, a shared
    /// function can have any depth. Of recursive calls, the outermost one counts.
    fn heights_in_a_stack_of(&self, key: KeyId) -> BTreeMap<FunctionId, i64> {
        let stacks = self.input.stacks;
        let members = self.input.members(key);
        let leaf = stacks.nodes().find(|node| members[*node] && self.search.remains(*node)).unwrap_or(NodeId::ROOT);
        let mut heights = BTreeMap::new();
        for (node, height) in stacks.stack_of(leaf).zip(0..) {
            heights.insert(stacks.function(node), height);
        }
        heights
    }

    /// Returns all stacks of a function as a candidate, if they have changed in the direction of `best`. That change is
    /// already known to be real, so they are tested with its dispersion.
    fn whole_function(&self, function: FunctionId, best: Candidate) -> Option<Candidate> {
        let whole = Candidate { dispersion: best.dispersion, ..self.test(self.input.keys.total(function))? };
        (whole.has_grown() == best.has_grown() && self.may_be_cause(&whole)).then_some(whole)
    }
}
