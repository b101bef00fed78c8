//! Describes the stacks that one step of the search has removed.
//!
//! The description is all that the review knows of them. For new stacks `main;checkout;validate;malloc`, it says:
//!
//! | field | value |
//! |---|---|
//! | `function` | `validate` |
//! | `caller`, `callers` | `checkout`; `checkout`, `main` and the root |
//! | `alternatives` | `checkout`, which has made the new call |
//! | `self_changes` | `malloc` has all of the change |
//! | `parts` | each of the four functions has all of the change in its total |
//! | `scope` | `checkout`, if its old stacks are large enough to have had this work |

use flamestore_model::frame::is_closure;

use super::candidate::{Candidate, Choice};
use super::input::{Input, MAX_CALLER_SHARE};
use crate::ids::{ByKey, FunctionId, KeyId};
use crate::keys::Key;
use crate::locator::MOST_OF_CHANGE;
use crate::sums::Sums;

/// A function with this part of a change takes part in it. A large `malloc` that has a fifth of the change of a cause
/// follows that cause, although its own change is within noise. With a twentieth, it is listed as noise.
pub(crate) const MIN_PART: f64 = 0.1;
/// The number of the largest changes of self values that an attribution keeps. They show whether work has only moved:
/// if a new caller gains time in `malloc` and `memcpy`, and an old one loses as much in the same two, neither is a
/// cause.
const MAX_SELF_CHANGES: usize = 64;
/// The length of the chain of main callers, including the function. Recursion can make that chain a circle. A new function
/// can replace the work of a caller that is five calls above it, but not of one that is ten calls above.
const MAX_DEPTH: usize = 8;

/// The stacks that one step has removed, and the function that is responsible for them.
#[derive(Debug, Clone)]
pub(super) struct Attribution {
    pub(super) best: Candidate,
    pub(super) function: FunctionId,
    /// The main caller of the key's function: the one that has most of the change.
    pub(super) caller: Option<FunctionId>,
    /// The chain of main callers, the nearest first. For a call or a self value, it starts with the key's function.
    pub(super) callers: Vec<FunctionId>,
    /// See [`Cause::alternatives`](super::Cause::alternatives).
    pub(super) alternatives: Vec<FunctionId>,
    /// The largest first.
    pub(super) self_changes: Vec<SelfChange>,
    /// The functions whose totals have at least [`MIN_PART`] of the change.
    pub(super) parts: Vec<PartOfChange>,
    /// The nearest main caller that is large enough on both sides to have had this work before, or to have it now.
    pub(super) scope: Option<FunctionId>,
    /// See [`Cause::replaced`](super::Cause::replaced).
    pub(super) replaced: f64,
}

/// The change of the self value of a function.
#[derive(Debug, Clone, Copy)]
pub(super) struct SelfChange {
    pub(super) function: FunctionId,
    pub(super) change: f64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct PartOfChange {
    pub(super) function: FunctionId,
    pub(super) part: f64,
}

impl Attribution {
    /// Returns an attribution that removes no stacks, and so knows nothing of them.
    pub(super) fn without_stacks(best: Candidate, function: FunctionId) -> Attribution {
        Attribution {
            best,
            function,
            caller: None,
            callers: Vec::new(),
            alternatives: Vec::new(),
            self_changes: Vec::new(),
            parts: Vec::new(),
            scope: None,
            replaced: 0.0,
        }
    }

    pub(super) fn has_stacks(&self) -> bool {
        !self.self_changes.is_empty()
    }

    pub(super) fn change(&self, scale: f64) -> f64 {
        self.best.set.change(scale)
    }

    /// Returns the part of the change that the total of a function has, unless it is small.
    pub(super) fn part_in(&self, function: FunctionId) -> Option<f64> {
        self.parts.iter().find(|part| part.function == function).map(|part| part.part)
    }
}

/// The stacks that a step has just removed: the difference between the remaining values before and after it.
pub(super) struct Removal<'a> {
    pub(super) input: &'a Input<'a>,
    pub(super) best: Candidate,
    pub(super) previous: &'a ByKey<Sums>,
    pub(super) now: &'a ByKey<Sums>,
}

impl Removal<'_> {
    pub(super) fn attribution(&self, choice: &Choice) -> Attribution {
        let caller = self.main_caller_of(self.function());
        let callers = self.main_callers();
        let mut alternatives = self.alternatives(caller, &choice.candidates);
        alternatives.retain(|other| Some(*other) != choice.instead);
        Attribution {
            best: self.best,
            function: choice.instead.or_else(|| self.callee_of_new_closure()).unwrap_or(self.function()),
            caller,
            scope: self.scope(&callers),
            callers,
            alternatives,
            self_changes: self.self_changes(),
            parts: self.parts(),
            replaced: 0.0,
        }
    }

    /// Returns the change of a key within the removed stacks.
    pub(super) fn change(&self, key: KeyId) -> f64 {
        let mut removed = self.previous[key].values();
        removed -= self.now[key].values();
        removed.change(self.best.scale())
    }

    /// Returns the part of the removed change that a key has.
    fn part(&self, key: KeyId) -> f64 {
        self.change(key) / self.change(self.best.key)
    }

    fn has_most(&self, key: KeyId) -> bool {
        self.part(key) > 0.5
    }

    fn key(&self) -> Key {
        self.input.key(self.best.key)
    }

    fn function(&self) -> FunctionId {
        self.key().function()
    }

    fn previous_total(&self, function: FunctionId) -> Sums {
        self.previous[self.input.keys.total(function)]
    }

    fn main_caller_of(&self, function: FunctionId) -> Option<FunctionId> {
        self.input.keys.all.iter().find_map(|(id, key)| match *key {
            Key::Call { caller, callee } if callee == function && caller != callee && self.has_most(id) => Some(caller),
            _ => None,
        })
    }

    fn main_callers(&self) -> Vec<FunctionId> {
        let chain = std::iter::successors(Some(self.function()), |callee| self.main_caller_of(*callee)).take(MAX_DEPTH);
        if self.key().is_total() { chain.skip(1).collect() } else { chain.collect() }
    }

    /// The other end of the changed call comes first. The candidates that tie with the best one follow, by their scores.
    fn alternatives(&self, caller: Option<FunctionId>, candidates: &[Candidate]) -> Vec<FunctionId> {
        let other_end = self.other_end_of_call(caller);
        let mut tied: Vec<&Candidate> = candidates.iter().filter(|candidate| self.is_tied(candidate)).collect();
        tied.sort_by(|a, b| b.score.total_cmp(&a.score));
        let functions = tied.iter().map(|candidate| self.input.key(candidate.key).function());
        let others = functions.filter(|other| *other != self.function() && Some(*other) != other_end);
        other_end.into_iter().chain(others).collect()
    }

    /// Returns whether a candidate explains the same change about as well, but with other stacks.
    fn is_tied(&self, candidate: &Candidate) -> bool {
        candidate.score >= self.best.score - self.best.tie_margin()
            && candidate.set.values() != self.best.set.values()
            && self.has_most(candidate.key)
    }

    /// Returns the caller or callee that may be the cause instead. Samples do not show whether a function is called more often, or
    /// takes longer.
    ///
    /// | the key is | the other end is |
    /// |---|---|
    /// | a call | the callee |
    /// | new, or a function without callees | the main caller, if it [was specific](Self::was_specific) |
    /// | anything else | the main caller, if it has no other stacks |
    fn other_end_of_call(&self, caller: Option<FunctionId>) -> Option<FunctionId> {
        if let Key::Call { callee, .. } = self.key() {
            return Some(callee);
        }
        let is_new = self.best.set.before == 0.0;
        let has_no_callees = self.previous[self.input.keys.self_value(self.function())] == self.best.set;
        if is_new || has_no_callees {
            caller.filter(|caller| self.was_specific(*caller))
        } else {
            caller.filter(|caller| self.previous_total(*caller) == self.best.set)
        }
    }

    /// Returns whether a function had at most [`MAX_CALLER_SHARE`] of the stacks that remained before this step. A larger one,
    /// such as `main`, says too little about a change.
    fn was_specific(&self, function: FunctionId) -> bool {
        // The remaining stacks can exceed the baseline, because `dominant` adds a constant reference to them.
        let baseline = self.previous_total(FunctionId::ROOT).before.min(self.input.baseline());
        self.previous_total(function).before <= MAX_CALLER_SHARE * baseline
    }

    fn self_changes(&self) -> Vec<SelfChange> {
        let keys = self.input.keys;
        let all =
            keys.functions().map(|function| SelfChange { function, change: self.change(keys.self_value(function)) });
        let mut changes: Vec<SelfChange> = all.filter(|one| one.change != 0.0).collect();
        changes.sort_by(|a, b| b.change.abs().total_cmp(&a.change.abs()));
        changes.truncate(MAX_SELF_CHANGES);
        changes.shrink_to_fit();
        changes
    }

    fn parts(&self) -> Vec<PartOfChange> {
        let keys = self.input.keys;
        let all = keys.functions().map(|function| PartOfChange { function, part: self.part(keys.total(function)) });
        all.filter(|one| one.part >= MIN_PART).collect()
    }

    /// Prefers a caller that could have had half of the work to a nearer one that could have had only a little.
    fn scope(&self, callers: &[FunctionId]) -> Option<FunctionId> {
        self.nearest_with(0.5, callers).or_else(|| self.nearest_with(MIN_PART, callers))
    }

    /// Returns the nearest caller whose total on each side is at least `part` of the change. Returns `None` if that caller is too
    /// large to be [specific](Input::is_specific).
    fn nearest_with(&self, part: f64, callers: &[FunctionId]) -> Option<FunctionId> {
        let needed = part * self.change(self.best.key).abs();
        let on_both_sides = |caller: FunctionId| self.input.totals[caller].values().overlap(self.best.scale());
        let nearest = callers.iter().copied().find(|caller| on_both_sides(*caller) >= needed)?;
        self.input.is_specific(nearest).then_some(nearest)
    }

    /// If the function is a new closure of a library, such as that of a decorator, returns the wrapped function that has most of
    /// the change. That one is then the cause. The locator has already done this for closures in own code.
    fn callee_of_new_closure(&self) -> Option<FunctionId> {
        let function = self.function();
        let is_new = self.input.totals[function].before == 0.0;
        if self.input.locator.is_own(function) || !is_new || !is_closure(&self.input.names[function]) {
            return None;
        }
        self.input.keys.all.iter().find_map(|(id, key)| match *key {
            Key::Call { caller, callee } if caller == function && self.part(id) > MOST_OF_CHANGE => Some(callee),
            _ => None,
        })
    }
}
