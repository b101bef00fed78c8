//! The last step of a comparison or a finding: it leads from the stacks that changed to the own code that has the change.

use std::collections::BTreeMap;
use std::sync::Arc;

use flamestore_model::frame::{RuntimeWork, without_position};

use crate::call_sites::{CallSite, CallTree};
use crate::keys::Layout;
use crate::role::Role;
use crate::sides::Sides;
use crate::stacks::{ROOT, Stacks, excess};

/// A function has a change if it has more than this part of it.
pub(crate) const MOST_OF_CHANGE: f64 = 0.8;

/// The place of a cause in its program. `F` identifies a function.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct CauseSite<F> {
    /// The own function that calls the cause, unless that is own code itself, or work of the runtime.
    pub caller: Option<F>,
    /// The function of a library that the own function calls, if it has most of the change.
    pub call: Option<F>,
    /// The function directly above the cause, if one of the two may be own code of unknown origin.
    pub parent: Option<F>,
    /// Set if most of the change is work of the runtime.
    pub work: Option<RuntimeWork>,
}

impl<F> CauseSite<F> {
    pub(crate) fn map<G>(self, convert: impl Fn(F) -> G) -> CauseSite<G> {
        CauseSite {
            caller: self.caller.map(&convert),
            call: self.call.map(&convert),
            parent: self.parent.map(&convert),
            work: self.work,
        }
    }
}

/// Stacks that have changed.
pub(crate) struct Changed<'a> {
    /// The function that they contain. Its names differ if it was renamed.
    pub(crate) function: Sides<u32>,
    /// Tells whether the stacks that end in a node belong to them.
    pub(crate) includes: &'a dyn Fn(usize) -> bool,
    /// The ratio between the sides in unchanged stacks.
    pub(crate) scale: f64,
}

pub(crate) struct Locator<'a> {
    stacks: &'a Stacks,
    layout: &'a Layout,
    names: &'a [Arc<str>],
    program: CallTree<'a>,
    /// By function: whether most of its stacks have it as own code.
    is_own: Vec<bool>,
    /// By node.
    sites: Vec<CallSite>,
    works: Vec<Option<RuntimeWork>>,
}

impl<'a> Locator<'a> {
    pub(crate) fn new(stacks: &'a Stacks, layout: &'a Layout, names: &'a [Arc<str>]) -> Self {
        let program = CallTree {
            parents: &stacks.parent,
            functions: &stacks.function,
            is_own: stacks.own_code_votes.iter().map(|votes| *votes > 0).collect(),
            is_profiler: stacks.roles.iter().map(|role| *role == Role::Profiler).collect(),
            values: stacks.self_values.iter().map(|values| values.sum()).collect(),
        };
        let of_functions: Vec<Option<RuntimeWork>> = names.iter().map(|name| RuntimeWork::of(name)).collect();
        let mut works = vec![None; stacks.len()];
        for node in 1..stacks.len() {
            works[node] = works[stacks.parent[node] as usize].or(of_functions[stacks.function[node] as usize]);
        }
        let mut own_excess = vec![0.0; names.len()];
        for (node, total) in stacks.totals(&program.values).into_iter().enumerate().skip(1) {
            own_excess[stacks.function[node] as usize] += if program.is_own[node] { total } else { -total };
        }
        let is_own = own_excess.into_iter().map(|excess| excess > 0.0).collect();
        Locator { stacks, layout, names, sites: program.call_sites(), program, is_own, works }
    }

    pub(crate) fn is_own(&self, function: u32) -> bool {
        self.is_own[function as usize]
    }

    /// Returns the own function that is responsible for the stacks that end in a node.
    pub(crate) fn owner(&self, node: usize) -> Option<u32> {
        self.function_at(self.sites[node].own)
    }

    /// Returns whether some subtrees are those of all requests: they have most of the own code, and none is responsible for
    /// most of them.
    pub(crate) fn are_all_requests(&self, function: u32, is_inside: &[bool]) -> bool {
        let values = &self.program.values;
        let held = self.held(values);
        let inside = || (1..is_inside.len()).filter(|node| is_inside[*node]);
        let of_function = (1..held.len()).filter(|node| self.stacks.function[*node] == function);
        of_function.map(|node| held[node]).sum::<f64>() < inside().map(|node| values[node]).sum::<f64>() / 2.0
            && self.program.has_most_own_code(is_inside)
    }

    /// Returns the innermost own function below the changed one that has its change. A helper that mostly served other
    /// stacks before does not count.
    pub(crate) fn innermost(&self, changed: &Changed<'_>) -> Option<u32> {
        let Stacks { parent, function, self_values, .. } = self.stacks;
        let is_inside = self.within(changed.function);
        let held = self.held(&self.parts(changed));
        let totals = self.stacks.totals(self_values);
        let mut uses = BTreeMap::<u32, Use>::new();
        let own_nodes =
            || (1..self_values.len()).filter(|node| self.program.is_own[*node] && self.layout.is_outermost(*node));
        for node in own_nodes() {
            let of_function = uses.entry(function[node]).or_default();
            if is_inside[parent[node] as usize] {
                of_function.part += held[node];
                of_function.inside += totals[node];
            } else {
                of_function.outside += totals[node];
            }
        }
        uses.retain(|_, it| it.has_change(changed.scale));
        // The innermost one is below the most others.
        let mut depths = vec![0_u32; self_values.len()];
        for node in 1..self_values.len() {
            let counts = self.layout.is_outermost(node) && uses.contains_key(&function[node]);
            depths[node] = depths[parent[node] as usize] + u32::from(counts);
        }
        let nodes = own_nodes().filter(|node| uses.contains_key(&function[*node]));
        nodes.max_by(|a, b| depths[*a].cmp(&depths[*b]).then(held[*a].total_cmp(&held[*b]))).map(|node| function[node])
    }

    pub(crate) fn site(&self, changed: &Changed<'_>) -> CauseSite<u32> {
        let parts = self.parts(changed);
        let totals = self.stacks.totals(&parts);
        let is_inside = self.within(changed.function);
        let nodes = || (1..parts.len()).filter(|node| is_inside[*node]);
        let entries = || nodes().filter(|node| !is_inside[self.stacks.parent[*node] as usize]);
        let work = largest(nodes().map(|node| (self.works[node], parts[node])));
        let function = changed.function.after;
        let is_own = largest(entries().map(|node| (Some(self.program.is_own[node]), totals[node])));
        let needs_caller = is_own != Some(true) && work.is_none();
        let caller = if needs_caller {
            largest(entries().map(|node| (self.owner(node), totals[node])))
                .or_else(|| self.caller_of_async_twin(entries().map(|node| (node, totals[node]))))
        } else {
            None
        };
        let unknown_parent = |node: usize| {
            let parent = self.stacks.parent[node];
            let roles = [node, parent as usize].map(|node| self.stacks.roles[node]);
            if roles.contains(&Role::Unknown) { self.function_at(parent) } else { None }
        };
        let parent =
            if needs_caller { largest(entries().map(|node| (unknown_parent(node), totals[node]))) } else { None };
        let owner = caller.unwrap_or(function);
        let owned = nodes().filter(|node| self.owner(*node) == Some(owner));
        let calls = sums(owned.map(|node| (self.function_at(self.sites[node].call), parts[node])));
        let call = largest(calls.into_iter().filter(|(_, part)| *part > 0.5));
        CauseSite { caller, call, parent, work }
    }

    /// Asynchronous SQLAlchemy runs `Session.execute` in a greenlet, whose stacks start there. The stacks of its caller have
    /// `AsyncSession.execute`. Returns the own code that calls such a twin of the stacks of some nodes.
    fn caller_of_async_twin(&self, nodes: impl Iterator<Item = (usize, f64)>) -> Option<u32> {
        let mut starts = self.stacks.function.clone();
        for (node, parent) in self.stacks.parent.iter().enumerate().filter(|(_, parent)| **parent != ROOT) {
            starts[node] = starts[*parent as usize];
        }
        let start = largest(nodes.map(|(node, part)| (Some(starts[node]), part)))?;
        let start = without_position(&self.names[start as usize]);
        let is_twin = |node: &usize| {
            let name = &self.names[self.stacks.function[*node] as usize];
            name.strip_prefix("Async").map(without_position) == Some(start)
        };
        let totals = self.stacks.totals(&self.stacks.self_values);
        largest((1..totals.len()).filter(is_twin).map(|node| (self.owner(node), totals[node].after)))
    }

    /// Returns the part of the change that ends in each node.
    pub(crate) fn parts(&self, changed: &Changed<'_>) -> Vec<f64> {
        let change = |(node, values)| if (changed.includes)(node) { excess(values, changed.scale) } else { 0.0 };
        let changes: Vec<f64> = self.stacks.self_values.iter().copied().enumerate().map(change).collect();
        let whole: f64 = changes.iter().sum();
        changes.into_iter().map(|change| if whole == 0.0 { 0.0 } else { change / whole }).collect()
    }

    /// Sums self values for each node of own code, without those below a wrapper of all requests.
    fn held(&self, values: &[f64]) -> Vec<f64> {
        let mut held = vec![0.0; values.len()];
        for node in (1..values.len()).rev() {
            held[self.sites[node].own as usize] += values[node];
            if self.program.is_own[node] {
                held[self.sites[self.stacks.parent[node] as usize].own as usize] += held[node];
            }
        }
        held
    }

    pub(crate) fn within(&self, function: Sides<u32>) -> Vec<bool> {
        self.program.within(|node| [function.before, function.after].contains(&self.stacks.function[node]))
    }

    fn function_at(&self, node: u32) -> Option<u32> {
        (node != ROOT).then(|| self.stacks.function[node as usize])
    }
}

/// The stacks of an own function.
#[derive(Default)]
struct Use {
    /// Its part of the change.
    part: f64,
    /// Its values below the changed function, and elsewhere.
    inside: Sides<f64>,
    outside: Sides<f64>,
}

impl Use {
    fn has_change(&self, scale: f64) -> bool {
        let on_both_sides = |values: Sides<f64>| values.before.min(values.after / scale);
        // A function with much more than the whole change has taken over the work of another one.
        self.part > MOST_OF_CHANGE
            && self.part < 1.0 / MOST_OF_CHANGE
            && on_both_sides(self.outside) <= on_both_sides(self.inside)
    }
}

fn sums<T: Ord>(values: impl Iterator<Item = (T, f64)>) -> BTreeMap<T, f64> {
    let mut sums = BTreeMap::new();
    for (item, value) in values {
        *sums.entry(item).or_default() += value;
    }
    sums
}

/// Returns the item with the largest sum.
fn largest<T: Ord>(values: impl Iterator<Item = (Option<T>, f64)>) -> Option<T> {
    let (item, _) = sums(values).into_iter().max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    item
}
