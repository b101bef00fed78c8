//! The last step of a comparison or a finding: it leads from the stacks that changed to the own code that has the change.
//!
//! It can lead down to an own function, or up to an own caller:
//!
//! ```text
//!   changed stacks                    changed function   result
//!   worker;run;my.job;my.sign;hash    worker             `innermost` is `my.sign`
//!   route;my.list;encode;reflect      reflect            the `site` has the caller `my.list` and its call `encode`
//! ```
//!
//! The *owner* of a stack is the own function that [is responsible](mod@crate::call_sites) for it. An own function *holds* the
//! stacks that it or one of the own functions below it owns. A wrapper of all requests does not hold the requests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use flamestore_model::frame::{RuntimeWork, synthetic, without_position};

use crate::call_sites::{CallSite, CallTree};
use crate::ids::{ByFunction, ByNode, FunctionId, Id, NodeId};
use crate::keys::Layout;
use crate::role::Role;
use crate::sides::Sides;
use crate::stacks::Stacks;

/// A function has a change if it has more than this part of it. An own callee with 90 % of the change of a new thread is the
/// cause. If two callees have 60 and 40 %, their caller is.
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
    /// The kind of the runtime's work that has more of the change than the program and than any other kind.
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
    pub(crate) function: Sides<FunctionId>,
    /// Tells whether the stacks that end in a node belong to them.
    pub(crate) includes: &'a dyn Fn(NodeId) -> bool,
    /// The ratio between the sides in unchanged stacks.
    pub(crate) scale: f64,
}

pub(crate) struct Locator<'a> {
    stacks: &'a Stacks,
    layout: &'a Layout,
    names: &'a ByFunction<Arc<str>>,
    /// The same stacks, with the sum of both sides.
    tree: CallTree<'a>,
    /// Whether a function is own code in most of its stacks.
    is_own: ByFunction<bool>,
    sites: ByNode<CallSite>,
    /// The outermost work of the runtime in the stack of each node.
    runtime_work: ByNode<Option<RuntimeWork>>,
}

/// An outermost node of the changed function, with the part of the change in its subtree.
#[derive(Clone, Copy)]
struct Entry {
    node: NodeId,
    part: f64,
}

/// The stacks of an own function, in relation to the changed function.
#[derive(Default)]
struct Usage {
    /// The part of the change that it holds.
    part: f64,
    /// Its values below the changed function, and elsewhere.
    inside: Sides<f64>,
    outside: Sides<f64>,
}

impl Usage {
    /// Returns whether the function has the change:
    ///
    /// - It holds most of it, but not much more. With much more, it has taken over the work of another function.
    /// - It is no helper that mostly serves other stacks.
    fn has_change(&self, scale: f64) -> bool {
        self.part > MOST_OF_CHANGE
            && self.part < 1.0 / MOST_OF_CHANGE
            && self.outside.overlap(scale) <= self.inside.overlap(scale)
    }
}

impl<'a> Locator<'a> {
    pub(crate) fn new(stacks: &'a Stacks, layout: &'a Layout, names: &'a ByFunction<Arc<str>>) -> Self {
        let tree = CallTree {
            parents: stacks.parent_column(),
            functions: stacks.function_column(),
            is_own: stacks.own_code_votes.values().map(|votes| *votes > 0).collect(),
            is_profiler: stacks.roles.values().map(|role| *role == Role::Profiler).collect(),
            values: stacks.self_values.values().map(|values| values.sum()).collect(),
        };
        let is_own = own_functions(stacks, &tree, names.len());
        let sites = tree.call_sites().into();
        Locator { stacks, layout, names, tree, is_own, sites, runtime_work: runtime_work_by_node(stacks, names) }
    }

    pub(crate) fn is_own(&self, function: FunctionId) -> bool {
        self.is_own[function]
    }

    /// Returns the own function that is responsible for the stacks that end in a node.
    pub(crate) fn owner(&self, node: NodeId) -> Option<FunctionId> {
        self.stacks.function(self.node_of_owner(node)).unless_root()
    }

    fn node_of_owner(&self, node: NodeId) -> NodeId {
        NodeId(self.sites[node].own)
    }

    /// Returns for each node whether its stack contains a function, by either of its names.
    pub(crate) fn within(&self, function: Sides<FunctionId>) -> ByNode<bool> {
        self.tree.within(|node| [function.before, function.after].contains(&self.stacks.function(node)))
    }

    /// Returns the part of the change that ends in each node.
    pub(crate) fn parts(&self, changed: &Changed<'_>) -> ByNode<f64> {
        let change = |node: NodeId| {
            if (changed.includes)(node) { self.stacks.self_values[node].change(changed.scale) } else { 0.0 }
        };
        let changes: ByNode<f64> = self.stacks.nodes().map(change).collect();
        let whole: f64 = changes.values().sum();
        changes.into_vec().into_iter().map(|change| if whole == 0.0 { 0.0 } else { change / whole }).collect()
    }

    /// Returns whether some subtrees of a function are those of all requests: they have most of the own code, and the
    /// function holds less than half of them.
    pub(crate) fn are_all_requests(&self, function: FunctionId, is_inside: &ByNode<bool>) -> bool {
        let held = self.held(|node| self.tree.values[node.index()]);
        let of_function = self.stacks.frames().filter(|node| self.stacks.function(*node) == function);
        of_function.map(|node| held[node]).sum::<f64>() < self.tree.sum(|node| is_inside[node]) / 2.0
            && self.tree.has_most_own_code(is_inside)
    }

    /// Returns for each node of own code the sum of the self values that it holds.
    fn held(&self, self_value: impl Fn(NodeId) -> f64) -> ByNode<f64> {
        let mut held = ByNode::filled(0.0, self.stacks.len());
        for node in self.stacks.frames().rev() {
            held[self.node_of_owner(node)] += self_value(node);
            if self.tree.is_own_node(node) {
                let value = held[node];
                held[self.node_of_owner(self.stacks.parent(node))] += value;
            }
        }
        held
    }

    /// Returns the innermost own function below the changed one that has its change.
    pub(crate) fn innermost(&self, changed: &Changed<'_>) -> Option<FunctionId> {
        let parts = self.parts(changed);
        let held = self.held(|node| parts[node]);
        let mut usages = self.usages(changed, &held);
        usages.retain(|_, usage| usage.has_change(changed.scale));
        let has_change =
            |node: NodeId| self.layout.is_outermost(node) && usages.contains_key(&self.stacks.function(node));
        // The depth counts only the functions that have the change.
        let mut depths = ByNode::filled(0_u32, self.stacks.len());
        for node in self.stacks.frames() {
            depths[node] = depths[self.stacks.parent(node)] + u32::from(has_change(node));
        }
        let nodes = self.stacks.frames().filter(|node| self.tree.is_own_node(*node) && has_change(*node));
        let deepest = nodes.max_by(|a, b| depths[*a].cmp(&depths[*b]).then(held[*a].total_cmp(&held[*b])))?;
        Some(self.stacks.function(deepest))
    }

    /// `held` has the part of the change that each node holds.
    fn usages(&self, changed: &Changed<'_>, held: &ByNode<f64>) -> BTreeMap<FunctionId, Usage> {
        let is_inside = self.within(changed.function);
        let totals = self.stacks.totals(&self.stacks.self_values);
        let is_cut = self.cut_stacks();
        let is_called = |node: NodeId| is_inside[self.stacks.parent(node)];
        let called = self.stacks.frames().filter(|node| is_called(*node)).map(|node| self.stacks.function(node));
        let callees = BTreeSet::from_iter(called);
        let mut usages = BTreeMap::<FunctionId, Usage>::new();
        for node in self.stacks.frames().filter(|node| self.tree.is_own_node(*node) && self.layout.is_outermost(*node))
        {
            let usage = usages.entry(self.stacks.function(node)).or_default();
            // A cut stack can start between the changed function and its callee, as in a recursion of both.
            if is_called(node) || (is_cut[node] && callees.contains(&self.stacks.function(node))) {
                usage.part += held[node];
                usage.inside += totals[node];
            } else {
                usage.outside += totals[node];
            }
        }
        usages
    }

    /// Returns for each node whether its stack seems to lack its root. Go cuts a deep stack without a mark, so it starts
    /// with a function that has a caller elsewhere.
    fn cut_stacks(&self) -> ByNode<bool> {
        let is_first = |node: NodeId| self.stacks.parent(node) == NodeId::ROOT;
        let mut has_caller = ByFunction::filled(false, self.names.len());
        for node in self.stacks.frames().filter(|node| !is_first(*node)) {
            has_caller[self.stacks.function(node)] = true;
        }
        let is_no_root = |function: FunctionId| has_caller[function] || &*self.names[function] == synthetic::TRUNCATED;
        self.tree.within(|node| is_first(node) && is_no_root(self.stacks.function(node)))
    }

    /// Returns the site of the changed function. If its stacks disagree, those with the largest part of the change decide.
    pub(crate) fn site(&self, changed: &Changed<'_>) -> CauseSite<FunctionId> {
        let parts = self.parts(changed);
        let is_inside = self.within(changed.function);
        let inside = self.stacks.frames().filter(|node| is_inside[*node]);
        let entries = self.entries(&is_inside, &parts);
        let work = plurality(inside.clone().map(|node| (self.runtime_work[node], parts[node])));
        let is_own = plurality_of_entries(&entries, |node| Some(self.tree.is_own_node(node))) == Some(true);
        let mut site = CauseSite { work, ..CauseSite::default() };
        if !is_own && work.is_none() {
            site.caller = plurality_of_entries(&entries, |node| self.owner(node));
            site.caller = site.caller.or_else(|| self.caller_of_async_twin(&entries));
            site.parent = plurality_of_entries(&entries, |node| self.parent_if_origin_is_unknown(node));
        }
        site.call = self.main_call_of(site.caller.unwrap_or(changed.function.after), inside, &parts);
        site
    }

    fn entries(&self, is_inside: &ByNode<bool>, parts: &ByNode<f64>) -> Vec<Entry> {
        let totals = self.stacks.totals(parts);
        let outermost = self.stacks.frames().filter(|node| is_inside[*node] && !is_inside[self.stacks.parent(*node)]);
        outermost.map(|node| Entry { node, part: totals[node] }).collect()
    }

    fn parent_if_origin_is_unknown(&self, node: NodeId) -> Option<FunctionId> {
        let roles = [node, self.stacks.parent(node)].map(|node| self.stacks.roles[node]);
        if roles.contains(&Role::Unknown) { self.stacks.caller(node).unless_root() } else { None }
    }

    /// Returns the library call of an own function that has most of the change of some nodes.
    fn main_call_of(
        &self,
        owner: FunctionId,
        nodes: impl Iterator<Item = NodeId>,
        parts: &ByNode<f64>,
    ) -> Option<FunctionId> {
        let call_in = |node: NodeId| self.stacks.function(NodeId(self.sites[node].call)).unless_root();
        let owned = nodes.filter(|node| self.owner(*node) == Some(owner));
        let calls = tally(owned.map(|node| (call_in(node), parts[node])));
        plurality(calls.into_iter().filter(|(_, part)| *part > 0.5))
    }

    /// Asynchronous SQLAlchemy runs `Session.execute` in a greenlet, whose stacks start there and have no own code. The
    /// stacks of its caller have the twin `AsyncSession.execute`. Returns the own code that calls the twin of the function
    /// with which the changed stacks start.
    fn caller_of_async_twin(&self, entries: &[Entry]) -> Option<FunctionId> {
        let mut starts = ByNode::filled(FunctionId::ROOT, self.stacks.len());
        for node in self.stacks.frames() {
            starts[node] = starts[self.stacks.parent(node)].unless_root().unwrap_or(self.stacks.function(node));
        }
        let start = without_position(&self.names[plurality_of_entries(entries, |node| Some(starts[node]))?]);
        let is_twin = |node: &NodeId| {
            self.names[self.stacks.function(*node)].strip_prefix("Async").map(without_position) == Some(start)
        };
        let totals = self.stacks.totals(&self.stacks.self_values);
        plurality(self.stacks.frames().filter(is_twin).map(|node| (self.owner(node), totals[node].after)))
    }
}

/// Returns for each function whether its nodes of own code have a larger total than its other nodes.
fn own_functions(stacks: &Stacks, tree: &CallTree<'_>, function_count: usize) -> ByFunction<bool> {
    let totals = stacks.totals(&stacks.self_values.map(|values| values.sum()));
    let mut balances = ByFunction::filled(0.0, function_count);
    for node in stacks.frames() {
        balances[stacks.function(node)] += if tree.is_own_node(node) { totals[node] } else { -totals[node] };
    }
    balances.map(|balance| *balance > 0.0)
}

fn runtime_work_by_node(stacks: &Stacks, names: &ByFunction<Arc<str>>) -> ByNode<Option<RuntimeWork>> {
    let of_functions = names.map(|name| RuntimeWork::of(name));
    let mut of_nodes = ByNode::filled(None, stacks.len());
    for node in stacks.frames() {
        of_nodes[node] = of_nodes[stacks.parent(node)].or(of_functions[stacks.function(node)]);
    }
    of_nodes
}

/// Sums the weights of votes by their answers.
fn tally<T: Ord>(votes: impl Iterator<Item = (T, f64)>) -> BTreeMap<T, f64> {
    let mut sums = BTreeMap::new();
    for (answer, weight) in votes {
        *sums.entry(answer).or_default() += weight;
    }
    sums
}

/// Returns the answer whose votes have the largest weight. `None` is an answer too, and can win.
fn plurality<T: Ord>(votes: impl Iterator<Item = (Option<T>, f64)>) -> Option<T> {
    let (answer, _) = tally(votes).into_iter().max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    answer
}

fn plurality_of_entries<T: Ord>(entries: &[Entry], answer: impl Fn(NodeId) -> Option<T>) -> Option<T> {
    plurality(entries.iter().map(|entry| (answer(entry.node), entry.part)))
}
