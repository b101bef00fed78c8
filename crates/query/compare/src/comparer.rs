//! Collects the stacks of both sides.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::QuantityKind;
use flamestore_model::frame::function_of;
use foldhash::HashMap;

use crate::comparison::Comparison;
use crate::keys::{Keys, Layout};
use crate::noise::{Noise, Split, Splits};
use crate::sample_weight::{Values, heap_sample, sample_weight};
use crate::sides::{Side, Sides};
use crate::spread::Spread;
use crate::stacks::{ROOT, Stacks};

/// The memory that a node and a function need at the peak of a comparison. `tests/memory.rs` checks them.
const BYTES_PER_NODE: usize = 240;
const BYTES_PER_FUNCTION: usize = 900;

/// The facts about both sides that their stacks do not show. The left side is first.
#[derive(Debug, Clone, Copy)]
pub struct Setting {
    /// The divisor that turns a sum into the cost of one instance. For a rate, it is the profiled time of all instances.
    pub profiled: [f64; 2],
    pub instances: [f64; 2],
    /// Whether the sides cover the same time, so that they share their variation over time.
    pub same_time: bool,
    /// Whether the sides have the same instances, so that the differences in their load cancel.
    pub same_instances: bool,
    /// The length of the unit in seconds, if the values are times.
    pub unit_seconds: Option<f64>,
    /// The size of the unit in bytes, if the values are memory.
    pub unit_bytes: Option<f64>,
}

impl Setting {
    /// Returns the relative change that the sampling of a heap causes in 1 of 20 comparisons. Successive profiles have
    /// the same sampled objects, so more of them do not reduce it.
    fn heap_noise(&self, baseline: f64, sample: f64) -> f64 {
        let samples_of_instance = baseline / Sides::from(self.profiled).before / sample;
        let variance_of_side = |instances: f64| 1.0 / (samples_of_instance * instances.max(1.0));
        1.96 * Sides::from(self.instances).map(variance_of_side).sum().sqrt()
    }
}

/// Joins the trees of both sides, one at a time. The lines of a [function](function_of) count as one frame.
#[derive(Debug)]
pub struct Comparer {
    quantity: QuantityKind,
    stacks: Stacks,
    names: Vec<Arc<str>>,
    functions: HashMap<Arc<str>, u32>,
    keys: Keys,
    layout: Layout,
    values: Sides<Vec<Values>>,
    slices: Sides<Spread>,
    instances: Sides<Spread>,
    free_bytes: usize,
    is_truncated: bool,
}

impl Comparer {
    /// Creates a comparer that needs about `max_bytes` at most. Frames that do not fit count as their caller.
    pub fn new(quantity: QuantityKind, max_bytes: usize) -> Comparer {
        // A level that grows within a side is what a comparison looks for, so its trend is no noise.
        let over_time = || if quantity == QuantityKind::Level { Spread::without_trend() } else { Spread::default() };
        Comparer {
            quantity,
            stacks: Stacks::default(),
            names: vec!["".into()],
            functions: HashMap::default(),
            keys: Keys::default(),
            layout: Layout::default(),
            values: Default::default(),
            slices: Sides { before: over_time(), after: over_time() },
            instances: Default::default(),
            free_bytes: max_bytes,
            is_truncated: false,
        }
    }

    /// Adds the stacks of a slice of the time range. A side is the sum of its slices, and two or more show its
    /// variation over time. `profiled` is the part of [`Setting::profiled`] in the slice.
    pub fn add_slice(&mut self, side: Side, tree: &Tree, profiled: f64) {
        let own = self.insert(tree);
        for (sum, value) in self.stacks.own.iter_mut().zip(&own) {
            sum[side] += value;
        }
        self.values[side].push(Values::of(tree.self_values()));
        let sums = self.layout.sums(&self.keys, &self.stacks, &own);
        self.slices[side].add(&sums, sums[self.keys.total(ROOT)], profiled);
    }

    /// Adds the stacks of one instance, which the slices contain too. Two or more show the variation between instances.
    pub fn add_instance(&mut self, side: Side, tree: &Tree, profiled: f64) {
        let own = self.insert(tree);
        let sums = self.layout.sums(&self.keys, &self.stacks, &own);
        self.instances[side].add(&sums, sums[self.keys.total(ROOT)], profiled);
    }

    pub fn finish(self, setting: Setting) -> Comparison {
        let Comparer { stacks, names, functions, mut keys, layout, values, slices, instances, is_truncated, .. } = self;
        drop((functions, layout));
        let sums = keys.layout(&stacks).sums(&keys, &stacks, &stacks.own);
        let counts = slices.as_ref().map(|slices| slices.parts() as f64);
        let splits = Splits {
            by_time: Split::new(slices, counts, setting.same_time),
            by_instance: Split::new(instances, setting.instances.into(), setting.same_instances),
        };
        let has_variation = splits.by_time.is_measured() || splits.by_instance.is_measured();
        let heap_unit = setting.unit_bytes.filter(|_| self.quantity == QuantityKind::Level);
        let heap_sample = heap_unit.and_then(|bytes| heap_sample(values.before.iter().chain(&values.after), bytes));
        let weights = values.map(|values| sample_weight(&values, setting.unit_seconds, has_variation));
        let weight = weights.before.max(weights.after).max(heap_sample.unwrap_or(0.0));
        let heap_noise = heap_sample.map_or(0.0, |sample| setting.heap_noise(sums[keys.total(ROOT)].before, sample));
        let noise = Noise::new(&stacks, &sums, weight, heap_noise, splits, self.quantity);
        Comparison::new(stacks, names, keys, sums, &noise, setting.profiled.into(), is_truncated)
    }

    /// Adds the nodes of a tree. Returns its self values by joined node.
    fn insert(&mut self, tree: &Tree) -> Vec<f64> {
        // The joined node of each node, and whether that stands for an ancestor.
        let mut nodes = vec![(ROOT, false); tree.parents().len()];
        let (mut functions, mut next) = (vec![None; tree.name_count()], 1);
        for node in 1..nodes.len() {
            let (parent, is_cut) = nodes[tree.parents()[node] as usize];
            let function = &mut functions[tree.name_ids()[node] as usize];
            // Trees have their nodes in a similar order, so the next one is the most likely.
            let is_next =
                self.stacks.parent.get(next) == Some(&parent) && *function == Some(self.stacks.function[next]);
            let child = match is_cut || tree.is_cut(node as u32) {
                true => None,
                false if is_next => Some(next as u32),
                false => self.child(parent, function, tree, node as u32),
            };
            next = child.map_or(next, |child| child as usize + 1);
            self.is_truncated |= child.is_none();
            nodes[node] = (child.unwrap_or(parent), child.is_none());
        }
        let mut own = vec![0.0; self.stacks.len()];
        for ((node, _), value) in nodes.into_iter().zip(tree.self_values()) {
            own[node as usize] += (*value).max(0) as f64;
        }
        if self.layout.len() != self.stacks.len() {
            self.layout = self.keys.layout(&self.stacks);
        }
        own
    }

    /// Returns the joined child for a node of a tree. Creates it if the memory allows that. `known` remembers its function.
    fn child(&mut self, parent: u32, known: &mut Option<u32>, tree: &Tree, node: u32) -> Option<u32> {
        *known = known.or_else(|| self.functions.get(&*function_of(tree.name_of(node))).copied());
        if let Some(node) = known.and_then(|function| self.stacks.find(parent, function)) {
            return Some(node);
        }
        let name = if known.is_some() { "".into() } else { function_of(tree.name_of(node)) };
        let bytes = BYTES_PER_NODE + if known.is_some() { 0 } else { BYTES_PER_FUNCTION + 2 * name.len() };
        self.free_bytes = self.free_bytes.checked_sub(bytes)?;
        let function = *known.get_or_insert_with(|| {
            let (name, function) = (Arc::<str>::from(name), self.names.len() as u32);
            self.names.push(name.clone());
            self.functions.insert(name, function);
            function
        });
        Some(self.stacks.child(parent, function))
    }
}
