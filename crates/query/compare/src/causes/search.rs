//! The state that all strategies share: the stacks that remain unexplained, and the attributions of the others.

use super::attribution::{Attribution, Removal};
use super::candidate::Choice;
use super::input::Input;
use crate::ids::{AttributionId, ByFunction, ByKey, ByNode, Column, FunctionId, Id, KeyId, NodeId};
use crate::locator::{CauseSite, Changed};
use crate::sides::Sides;
use crate::sums::Sums;

/// The size of the constant, in baselines. It is so large that the real stacks hardly move its ratio: a leak that doubles is
/// reported as doubled, also if the few other stacks have doubled too.
const CONSTANT_REFERENCE: f64 = 100.0;

pub(super) struct Search<'a> {
    pub(super) input: &'a Input<'a>,
    /// The self values of the stacks that remain.
    remaining: ByNode<Sums>,
    /// The same values by key. Each change of `remaining` renews them.
    remaining_by_key: ByKey<Sums>,
    pub(super) attributions: Column<AttributionId, Attribution>,
    /// The attribution that has removed the stacks that end in each node.
    pub(super) explained_by: ByNode<Option<AttributionId>>,
    largest_changes: ByFunction<LargestChange>,
    /// The left value of the stacks that a strategy has dropped without a cause, because they do not show the load.
    pub(super) background: f64,
}

/// The attribution that has changed the total of a function most.
#[derive(Debug, Clone, Copy, Default)]
struct LargestChange {
    size: f64,
    attribution: Option<AttributionId>,
}

impl<'a> Search<'a> {
    pub(super) fn new(input: &'a Input<'a>) -> Self {
        let remaining = input.stacks.self_values.map(|values| Sums::of(*values));
        Search {
            input,
            remaining_by_key: input.sum_by_key(&remaining),
            remaining,
            attributions: Column::default(),
            explained_by: ByNode::filled(None, input.stacks.len()),
            largest_changes: ByFunction::filled(LargestChange::default(), input.totals.len()),
            background: 0.0,
        }
    }

    pub(super) fn remaining(&self) -> &ByNode<Sums> {
        &self.remaining
    }

    pub(super) fn remaining_of(&self, key: KeyId) -> Sums {
        self.remaining_by_key[key]
    }

    /// Returns the values of all stacks that remain.
    pub(super) fn all_remaining(&self) -> Sums {
        self.remaining_of(self.input.keys.total(FunctionId::ROOT))
    }

    /// Returns the part of the change of the total that the remaining stacks have.
    pub(super) fn unexplained_part(&self) -> f64 {
        let input = self.input;
        input.change_against_constant(self.all_remaining()) / input.change_against_constant(input.whole())
    }

    /// Returns imagined stacks that have kept their cost.
    pub(super) fn constant(&self) -> Sums {
        let before = CONSTANT_REFERENCE * self.all_remaining().before;
        Sums::of(Sides { before, after: before * self.input.expected_scale })
    }

    /// Returns whether stacks that end in a node remain.
    pub(super) fn remains(&self, node: NodeId) -> bool {
        self.remaining[node] != Sums::ZERO
    }

    /// Removes the stacks of a choice, and records their attribution.
    pub(super) fn explain(&mut self, choice: Choice) {
        let id = AttributionId::at(self.attributions.len());
        for (node, is_member) in self.input.members(choice.best.key).iter() {
            if *is_member && self.remains(node) {
                self.remaining[node] = Sums::ZERO;
                self.explained_by[node] = Some(id);
            }
        }
        let previous = std::mem::replace(&mut self.remaining_by_key, self.input.sum_by_key(&self.remaining));
        let removal =
            Removal { input: self.input, best: choice.best, previous: &previous, now: &self.remaining_by_key };
        for function in self.input.keys.functions() {
            let size = removal.change(self.input.keys.total(function)).abs();
            if size > self.largest_changes[function].size {
                self.largest_changes[function] = LargestChange { size, attribution: Some(id) };
            }
        }
        self.attributions.push(removal.attribution(&choice));
    }

    /// Takes the stacks that end in some nodes out of the search, without an attribution. Returns their self values.
    pub(super) fn set_aside(&mut self, is_taken: impl Fn(NodeId) -> bool) -> ByNode<Sums> {
        let mut taken = ByNode::filled(Sums::ZERO, self.remaining.len());
        for node in self.remaining.ids().filter(|node| is_taken(*node)) {
            taken[node] = std::mem::take(&mut self.remaining[node]);
        }
        self.renew_keys();
        taken
    }

    /// Undoes [`Search::set_aside`].
    pub(super) fn put_back(&mut self, taken: &ByNode<Sums>) {
        for (node, values) in taken.iter() {
            self.remaining[node] += *values;
        }
        self.renew_keys();
    }

    /// Drops all stacks that remain as background, and continues with stacks that were set aside.
    pub(super) fn continue_with(&mut self, taken: ByNode<Sums>) {
        self.background += self.all_remaining().before;
        self.remaining = taken;
        self.renew_keys();
    }

    /// Adds stacks that belong to no function.
    pub(super) fn add_to_root(&mut self, values: Sums) {
        self.remaining[NodeId::ROOT] += values;
        self.renew_keys();
    }

    fn renew_keys(&mut self) {
        self.remaining_by_key = self.input.sum_by_key(&self.remaining);
    }

    /// Returns the attribution that has changed the total of a function most.
    pub(super) fn main_attribution_of(&self, function: FunctionId) -> Option<AttributionId> {
        self.largest_changes[function].attribution
    }

    /// Returns the site of a function in the stacks that some attributions have removed.
    pub(super) fn site(
        &self,
        function: FunctionId,
        scale: f64,
        is_chosen: impl Fn(AttributionId) -> bool,
    ) -> CauseSite<FunctionId> {
        let includes = |node: NodeId| self.explained_by[node].is_some_and(&is_chosen);
        self.input.locator.site(&Changed { function: Sides::both(function), includes: &includes, scale })
    }
}
