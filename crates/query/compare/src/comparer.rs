//! Collects the stacks of both sides, and their variation within each side.
//!
//! A caller adds each side as slices of its time range, and again as single instances. The slices add up to the side. The
//! instances only show how much equal processes differ. No tree is kept.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::QuantityKind;

use crate::comparison::Comparison;
use crate::ids::{ByKey, ByNode, FunctionId};
use crate::joined_tree::JoinedTree;
use crate::keys::{Keys, Layout};
use crate::locator::{CauseSite, Changed, Locator};
use crate::noise::{Noise, Sampling, Split, Splits};
use crate::sample_weight::ValueSummary;
use crate::setting::Setting;
use crate::sides::{Side, Sides};
use crate::spread::{Part, Spread};

/// The result of [`Comparer::locate`].
#[derive(Debug, Clone, Default)]
pub struct Located {
    /// The innermost own callee that has the change of the given function. If there is one, it is the cause instead.
    pub inner: Option<Arc<str>>,
    pub site: CauseSite<Arc<str>>,
    /// The given function wraps all requests, so its growth may be load.
    pub wraps_all_requests: bool,
}

/// The size of a slice or of an instance. A bare number stands for a side whose number of instances does not vary.
#[derive(Debug, Clone, Copy)]
pub struct PartSize {
    /// Its part of [`Setting::profiled`].
    pub profiled: f64,
    /// The number of instances that its side had at its time.
    pub instances: f64,
}

impl From<f64> for PartSize {
    fn from(profiled: f64) -> PartSize {
        PartSize { profiled, instances: 1.0 }
    }
}

/// Joins the trees of both sides, one at a time. The lines of a function count as one frame.
#[derive(Debug)]
pub struct Comparer {
    quantity: QuantityKind,
    joined: JoinedTree,
    keys: Keys,
    layout: Layout,
    /// A summary of the self values of each slice. They show the value of one sample.
    values: Sides<Vec<ValueSummary>>,
    slices: Sides<Spread>,
    instances: Sides<Spread>,
}

impl Comparer {
    /// Creates a comparer that needs about `max_bytes` at most. Frames that do not fit count as their caller.
    pub fn new(quantity: QuantityKind, max_bytes: usize) -> Comparer {
        // A level that grows within a side is what a comparison looks for, so its trend is no noise.
        let over_time = |_| if quantity == QuantityKind::Level { Spread::without_trend() } else { Spread::default() };
        Comparer {
            quantity,
            joined: JoinedTree::new(max_bytes),
            keys: Keys::default(),
            layout: Layout::default(),
            values: Default::default(),
            slices: Sides::from_fn(over_time),
            instances: Default::default(),
        }
    }

    /// Adds the stacks of a slice of the time range. A side is the sum of its slices, and two or more show its
    /// variation over time.
    pub fn add_slice(&mut self, side: Side, tree: &Tree, size: impl Into<PartSize>) {
        let self_values = self.add_to_side(side, tree);
        let sums = self.sum_by_key(&self_values);
        let part = self.part(&sums, size.into());
        self.slices[side].add(&sums, part);
    }

    /// Adds a slice to the sum of its side, but not to its variation. An example is the warm-up of a baseline.
    pub fn add_unusual_slice(&mut self, side: Side, tree: &Tree) {
        self.add_to_side(side, tree);
    }

    /// Adds the stacks of one instance, which the slices contain too. Two or more show the variation between instances.
    pub fn add_instance(&mut self, side: Side, tree: &Tree, size: impl Into<PartSize>) {
        let self_values = self.insert(tree);
        let sums = self.sum_by_key(&self_values);
        let part = self.part(&sums, size.into());
        self.instances[side].add(&sums, part);
    }

    /// Treats no function that was added as own code. Otherwise the origins of the trees decide.
    pub fn forget_own_code(&mut self) {
        self.joined.stacks.own_code_votes = ByNode::filled(0, self.joined.stacks.len());
    }

    /// Finds the own code that is responsible for the change of each function, such as the handler that calls a slower
    /// `json.Marshal`. A function has a name on each side, because it may have been renamed. `scale` is the ratio between the
    /// sides in unchanged stacks.
    pub fn locate(&self, functions: &[Sides<Arc<str>>], scale: f64) -> Vec<Located> {
        let locator = Locator::new(&self.joined.stacks, &self.layout, &self.joined.names);
        functions.iter().map(|names| self.locate_one(&locator, names, scale)).collect()
    }

    fn locate_one(&self, locator: &Locator<'_>, names: &Sides<Arc<str>>, scale: f64) -> Located {
        let function = names.as_ref().map(|name| self.joined.function_named(name).unwrap_or(FunctionId::ROOT));
        let members = locator.within(function);
        let changed = Changed { function, includes: &|node| members[node], scale };
        let inner = locator.innermost(&changed);
        let site = locator.site(&Changed { function: inner.map_or(function, Sides::both), ..changed });
        let wraps_all_requests = locator.are_all_requests(function.after, &members);
        let name = |function: FunctionId| self.joined.names[function].clone();
        Located { inner: inner.map(name), site: site.map(name), wraps_all_requests }
    }

    pub fn finish(self, setting: Setting) -> Comparison {
        let Comparer { quantity, joined, mut keys, layout, values, slices, instances } = self;
        let is_truncated = joined.is_truncated;
        // The search needs the memory of all that only served to add trees.
        let (stacks, names) = joined.into_parts();
        drop(layout);
        let sums = keys.layout(&stacks).sums(&keys, &stacks, &stacks.self_values);
        let slice_counts = slices.as_ref().map(|slices| slices.parts() as f64);
        let splits = Splits {
            by_time: Split::new(slices, slice_counts, setting.same_time),
            by_instance: Split::new(instances, setting.instances.into(), setting.same_instances),
        };
        let sampling = Sampling::estimate(&values, sums[keys.total(FunctionId::ROOT)], &splits, quantity, &setting);
        let noise = Noise::new(&stacks, &sums, sampling, splits, quantity, setting.is_waiting);
        let mut comparison = Comparison::new(stacks, names, keys, sums, &noise, &setting);
        comparison.is_truncated = is_truncated;
        comparison
    }

    /// Adds the nodes and the values of a tree. Returns its self values by joined node.
    fn add_to_side(&mut self, side: Side, tree: &Tree) -> ByNode<f64> {
        let self_values = self.insert(tree);
        for (sum, value) in self.joined.stacks.self_values.values_mut().zip(self_values.values()) {
            sum[side] += value;
        }
        self.values[side].push(ValueSummary::of(tree.self_values()));
        self_values
    }

    /// Adds the nodes of a tree and their keys. Returns its self values by joined node.
    fn insert(&mut self, tree: &Tree) -> ByNode<f64> {
        let self_values = self.joined.insert(tree);
        if self.layout.len() != self.joined.stacks.len() {
            self.layout = self.keys.layout(&self.joined.stacks);
        }
        self_values
    }

    fn part(&self, sums: &ByKey<f64>, size: PartSize) -> Part {
        Part { total: sums[self.keys.total(FunctionId::ROOT)], profiled: size.profiled, instances: size.instances }
    }

    fn sum_by_key(&self, self_values: &ByNode<f64>) -> ByKey<f64> {
        self.layout.sums(&self.keys, &self.joined.stacks, self_values)
    }
}
