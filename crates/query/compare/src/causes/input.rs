//! The facts that a search reads and never changes.

use std::sync::Arc;

use super::pass_through::PassThrough;
use crate::ids::{ByFunction, ByKey, ByNode, FunctionId, KeyId};
use crate::keys::{Key, Keys, Layout};
use crate::locator::Locator;
use crate::noise::Noise;
use crate::stacks::Stacks;
use crate::sums::{Sums, log_distance};

/// A caller with more of the baseline says too little about a change of its callees. Two new callees of a function with
/// 40 % of the baseline are one change of that function. Below one with 60 %, such as `main`, they are two causes.
pub const MAX_CALLER_SHARE: f64 = 0.5;

pub(super) struct Input<'a> {
    pub(super) stacks: &'a Stacks,
    pub(super) names: &'a ByFunction<Arc<str>>,
    pub(super) keys: &'a Keys,
    pub(super) layout: &'a Layout,
    pub(super) locator: Locator<'a>,
    pub(super) pass_through: PassThrough<'a>,
    pub(super) noise: &'a Noise,
    /// The ratio between the sides at equal cost.
    pub(super) expected_scale: f64,
    /// Whether the sides are runs, in which unchanged code has kept its amount, apart from the speed of the machine.
    pub(super) is_of_runs: bool,
    /// The values of all stacks of each function, whether they are explained or not.
    pub(super) totals: ByFunction<Sums>,
}

impl<'a> Input<'a> {
    pub(super) fn new(
        stacks: &'a Stacks,
        names: &'a ByFunction<Arc<str>>,
        keys: &'a Keys,
        layout: &'a Layout,
        noise: &'a Noise,
        expected_scale: f64,
        is_of_runs: bool,
    ) -> Self {
        let locator = Locator::new(stacks, layout, names);
        let pass_through = PassThrough::new(stacks, names);
        let sums = layout.sums(keys, stacks, &stacks.self_values.map(|values| Sums::of(*values)));
        let totals = keys.functions().map(|function| sums[keys.total(function)]).collect();
        Input { stacks, names, keys, layout, locator, pass_through, noise, expected_scale, is_of_runs, totals }
    }

    /// Returns the values of all stacks.
    pub(super) fn whole(&self) -> Sums {
        self.totals[FunctionId::ROOT]
    }

    pub(super) fn baseline(&self) -> f64 {
        self.whole().before
    }

    pub(super) fn key(&self, key: KeyId) -> Key {
        self.keys.all[key]
    }

    /// Returns for each node whether the stacks that end in it belong to a key.
    pub(super) fn members(&self, key: KeyId) -> ByNode<bool> {
        self.layout.members(self.keys, self.stacks, key)
    }

    pub(super) fn sum_by_key<T: Copy + Default + std::ops::AddAssign>(&self, self_values: &ByNode<T>) -> ByKey<T> {
        self.layout.sums(self.keys, self.stacks, self_values)
    }

    /// Returns whether a function is small enough to be named for a change of its callees.
    pub(super) fn is_specific(&self, function: FunctionId) -> bool {
        self.totals[function].before <= MAX_CALLER_SHARE * self.baseline()
    }

    /// Returns by how much the cost of some stacks has grown or shrunk, as the absolute logarithm of the factor.
    pub(super) fn cost_change(&self, stacks: Sums) -> f64 {
        log_distance(stacks.ratio(), self.expected_scale)
    }

    /// Returns the change of some stacks against a constant cost.
    pub(super) fn change_against_constant(&self, stacks: Sums) -> f64 {
        stacks.change(self.expected_scale)
    }
}
