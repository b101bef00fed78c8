//! Collects the stacks of both sides.

use std::sync::Arc;

use flamestore_flamegraph::Tree;
use flamestore_model::QuantityKind;
use flamestore_model::frame::synthetic::START_UP;
use flamestore_model::frame::{function_of, is_allocated_class};
use foldhash::HashMap;

use crate::comparison::Comparison;
use crate::keys::{Keys, Layout};
use crate::locator::{CauseSite, Changed, Locator};
use crate::noise::{HeapSampling, Noise, Split, Splits};
use crate::role::Role;
use crate::sample_weight::{Values, heap_sample, sample_weight, throttled_sample};
use crate::setting::Setting;
use crate::sides::{Side, Sides};
use crate::spread::Spread;
use crate::stacks::{ROOT, Stacks};

/// The memory that a node and a function need at the peak of a comparison. `tests/memory.rs` checks them.
const BYTES_PER_NODE: usize = 240;
const BYTES_PER_FUNCTION: usize = 900;

/// The result of [`Comparer::locate`].
#[derive(Debug, Clone, Default)]
pub struct Located {
    /// An own function below the given one that has its change. It is then the cause.
    pub inner: Option<Arc<str>>,
    pub site: CauseSite<Arc<str>>,
    /// The given function wraps all requests, so its growth may be load.
    pub wraps_all_requests: bool,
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
        let self_values = self.add_to_side(side, tree);
        let sums = self.layout.sums(&self.keys, &self.stacks, &self_values);
        self.slices[side].add(&sums, sums[self.keys.total(ROOT)], profiled);
    }

    /// Adds a slice that does not count as the variation of its side.
    pub fn add_unusual_slice(&mut self, side: Side, tree: &Tree) {
        self.add_to_side(side, tree);
    }

    /// Adds the stacks of one instance, which the slices contain too. Two or more show the variation between instances.
    pub fn add_instance(&mut self, side: Side, tree: &Tree, profiled: f64) {
        let self_values = self.insert(tree);
        let sums = self.layout.sums(&self.keys, &self.stacks, &self_values);
        self.instances[side].add(&sums, sums[self.keys.total(ROOT)], profiled);
    }

    /// Treats no function that was added as own code. Otherwise the origins of the trees decide.
    pub fn forget_own_code(&mut self) {
        self.stacks.own_code_votes.fill(0);
    }

    /// Leads from each of some functions to the own code that has its change. `scale` is the ratio between the sides in
    /// unchanged stacks.
    pub fn locate(&self, functions: &[Sides<Arc<str>>], scale: f64) -> Vec<Located> {
        let locator = Locator::new(&self.stacks, &self.layout, &self.names);
        let name = |function: u32| self.names[function as usize].clone();
        let locate = |names: &Sides<Arc<str>>| {
            let function = names.as_ref().map(|name| self.functions.get(name).copied().unwrap_or(ROOT));
            let members = locator.within(function);
            let changed = Changed { function, includes: &|node| members[node], scale };
            let inner = locator.innermost(&changed);
            let site = locator.site(&Changed { function: inner.map_or(function, Sides::both), ..changed });
            let wraps_all_requests = locator.are_all_requests(function.after, &members);
            Located { inner: inner.map(name), site: site.map(name), wraps_all_requests }
        };
        functions.iter().map(locate).collect()
    }

    pub fn finish(self, setting: Setting) -> Comparison {
        let Comparer { stacks, names, functions, mut keys, layout, values, slices, instances, is_truncated, .. } = self;
        drop((functions, layout));
        let sums = keys.layout(&stacks).sums(&keys, &stacks, &stacks.self_values);
        let counts = slices.as_ref().map(|slices| slices.parts() as f64);
        let splits = Splits {
            by_time: Split::new(slices, counts, setting.same_time),
            by_instance: Split::new(instances, setting.instances.into(), setting.same_instances),
        };
        let has_variation = splits.by_time.is_measured() || splits.by_instance.is_measured();
        let is_level = self.quantity == QuantityKind::Level;
        // The variation of allocations shows their noise. Without it, they are as coarse as the heap.
        let heap_unit = setting.unit_bytes.filter(|_| is_level || !has_variation);
        let period = setting.periods.into_iter().flatten().reduce(f64::max);
        let heap_sample =
            heap_unit.and_then(|bytes| heap_sample(values.before.iter().chain(&values.after), bytes, period));
        let periods = Sides::from(setting.periods);
        let weights =
            Sides::from_fn(|side| sample_weight(&values[side], setting.unit_seconds, periods[side], has_variation));
        let mut weight = weights.before.max(weights.after).max(heap_sample.unwrap_or(0.0));
        if setting.has_throttled_samples {
            weight = weight.max(throttled_sample(sums[keys.total(ROOT)], setting.profiled.into()));
        }
        let heap = heap_sample.filter(|_| is_level).map(|sample| HeapSampling::new(sample, &setting));
        let noise = Noise::new(&stacks, &sums, weight, heap, splits, self.quantity, setting.is_waiting);
        let mut comparison = Comparison::new(stacks, names, keys, sums, &noise, &setting);
        comparison.is_truncated = is_truncated;
        comparison
    }

    /// Returns the self values of the tree by joined node.
    fn add_to_side(&mut self, side: Side, tree: &Tree) -> Vec<f64> {
        let self_values = self.insert(tree);
        for (sum, value) in self.stacks.self_values.iter_mut().zip(&self_values) {
            sum[side] += value;
        }
        self.values[side].push(Values::of(tree.self_values()));
        self_values
    }

    /// Adds the nodes of a tree. Returns its self values by joined node.
    fn insert(&mut self, tree: &Tree) -> Vec<f64> {
        // The joined node of each node, and whether that stands for an ancestor.
        let mut nodes = vec![(ROOT, false); tree.parents().len()];
        let (mut functions, mut next) = (vec![None; tree.name_count()], 1);
        for node in 1..nodes.len() {
            let (parent, is_cut) = nodes[tree.parents()[node] as usize];
            let function = &mut functions[tree.name_ids()[node] as usize];
            // Another profiler has taken the stacks of the start-up, so they match no others.
            let is_in_start_up = *self.names[self.stacks.function[parent as usize] as usize] == *START_UP;
            // A class never gets a function, so known names need no test.
            if is_in_start_up || (function.is_none() && is_allocated_class(tree.name_of(node as u32))) {
                nodes[node] = (parent, is_cut);
                continue;
            }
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
            if let Some((child, is_own)) = child.zip(tree.is_own_code(node as u32)) {
                self.stacks.vote_for_own_code(child, if is_own { 1 } else { -1 });
                self.stacks.note_role(child, || Role::of(tree, node as u32));
            }
            nodes[node] = (child.unwrap_or(parent), child.is_none());
        }
        let mut self_values = vec![0.0; self.stacks.len()];
        for ((node, _), value) in nodes.into_iter().zip(tree.self_values()) {
            self_values[node as usize] += (*value).max(0) as f64;
        }
        if self.layout.len() != self.stacks.len() {
            self.layout = self.keys.layout(&self.stacks);
        }
        self_values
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
