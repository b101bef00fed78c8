//! The strategy for the few functions that hold most of a level or of the waiting, such as a leak or a lock.
//!
//! Their share can hardly change, and the few other stacks cannot show whether the load has. So they are compared with a
//! constant:
//!
//! ```text
//!                     before  after
//!   serve;remember       196    336     98 % became 99 %, but the heap grew by 70 %, and `remember` holds all of that
//!   start;table            4      4
//! ```

use flamestore_model::frame::CodeKind;

use super::STEADY_COST;
use super::candidate::{Candidate, Choice};
use super::input::Input;
use super::search::Search;
use crate::ids::{ByFunction, ByNode, FunctionId};
use crate::noise::LARGE_CHANGE;
use crate::role::kind_by_name;
use crate::sums::{Sums, deviance};

/// Functions are dominant if this many of them hold this part of all changes. If a heap doubles in three functions, each is
/// a cause. If it doubles in five, that is load.
const MAX_DOMINANT: usize = 3;
const MIN_PART_OF_CHANGE: f64 = 0.9;
/// A stack has changed with the level if its relative change is at least this part of that of the level. If a heap doubles,
/// a cache that gains 10 % is steady, and one that gains 40 % is not.
const MIN_FOLLOWED: f64 = 0.25;
/// The usual search compares each function with the stacks that have kept their level, and needs this many samples of
/// them. If a function goes from 30 to 70 samples beside 50 steady ones, its share proves nothing. Against a constant,
/// it is a cause.
const MIN_STEADY_SAMPLES: f64 = 100.0;

pub(super) struct Dominant<'s, 'a> {
    search: &'s mut Search<'a>,
    input: &'a Input<'a>,
}

/// The size of the change of the stacks that a function holds.
struct HeldChange {
    function: FunctionId,
    size: f64,
}

impl<'s, 'a> Dominant<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        Dominant { input: search.input, search }
    }

    /// Returns whether it has found a cause. Otherwise it leaves the search as it was.
    pub(super) fn run(self) -> bool {
        self.input.noise.compares_amounts && self.lacks_steady_stacks() && self.explain_dominant_functions()
    }

    /// Explains the dominant functions that have changed against the constant, and returns whether there are some.
    pub(super) fn explain_dominant_functions(self) -> bool {
        let constant = self.search.constant();
        let mut functions = self.dominant_functions();
        functions.retain(|function| self.against(constant, *function).is_significant(self.input.noise));
        if functions.is_empty() {
            return false;
        }
        // The smaller function goes first, so that a caller does not take the stacks of its callee.
        functions.sort_by(|a, b| self.input.totals[*a].size().total_cmp(&self.input.totals[*b].size()));
        // The review tests each attribution against the stacks that remain, so these must have the constant too.
        self.search.add_to_root(constant);
        for function in functions {
            let best = self.against(constant, function);
            self.search.explain(Choice { best, instead: None, candidates: Vec::new() });
        }
        true
    }

    /// Returns whether the level has changed, and too little of its baseline is steady. Otherwise the shares show the cause.
    fn lacks_steady_stacks(&self) -> bool {
        let noise = self.input.noise;
        let whole = self.search.all_remaining();
        let relative_change = self.input.change_against_constant(whole) / whole.before;
        let has_followed = |stack: &&Sums| {
            self.input.change_against_constant(**stack) / relative_change >= MIN_FOLLOWED * stack.before
        };
        let followed: f64 = self.search.remaining().values().filter(has_followed).map(|stack| stack.before).sum();
        let steady = whole.before - followed;
        let is_too_little = steady <= whole.before / 2.0 || steady < MIN_STEADY_SAMPLES * noise.sample_weight;
        relative_change.abs() > noise.of_cost.max(STEADY_COST) && is_too_little
    }

    fn against(&self, constant: Sums, function: FunctionId) -> Candidate {
        let key = self.input.keys.total(function);
        let set = self.search.remaining_of(key);
        Candidate {
            key,
            set,
            rest: constant,
            dispersion: self.input.noise.sample_weight,
            score: deviance(set, constant),
        }
    }

    /// Returns the functions that hold a large change, or none if the changes are spread over many.
    fn dominant_functions(&self) -> Vec<FunctionId> {
        let held = self.held_stacks();
        let size_of = |function: FunctionId| self.input.change_against_constant(held[function]).abs();
        let mut changes = Vec::from_iter(held.ids().map(|function| HeldChange { function, size: size_of(function) }));
        let all: f64 = changes.iter().map(|change| change.size).sum();
        let large = LARGE_CHANGE * self.search.all_remaining().before;
        changes.retain(|change| change.function != FunctionId::ROOT && change.size >= large);
        changes.sort_by(|a, b| b.size.total_cmp(&a.size));
        let largest: f64 = changes.iter().take(MAX_DOMINANT).map(|change| change.size).sum();
        if largest < MIN_PART_OF_CHANGE * all {
            return Vec::new();
        }
        changes.into_iter().map(|change| change.function).collect()
    }

    /// Returns the remaining stacks by the function that holds them. That is the first of these that a stack has:
    ///
    /// 1. its innermost own function;
    /// 2. its innermost function outside the runtime and the standard library;
    /// 3. its outermost function of the standard library.
    fn held_stacks(&self) -> ByFunction<Sums> {
        let stacks = self.input.stacks;
        let kinds = self.input.names.map(|name| kind_by_name(name));
        let mut holders = ByNode::filled(FunctionId::ROOT, stacks.len());
        let mut held = ByFunction::filled(Sums::ZERO, self.input.totals.len());
        for node in stacks.frames() {
            let function = stacks.function(node);
            let outer = holders[stacks.parent(node)];
            holders[node] = match kinds[function] {
                CodeKind::Runtime => outer,
                CodeKind::StandardLibrary if outer != FunctionId::ROOT => outer,
                _ => function,
            };
            held[self.input.locator.owner(node).unwrap_or(holders[node])] += self.search.remaining()[node];
        }
        held
    }
}
