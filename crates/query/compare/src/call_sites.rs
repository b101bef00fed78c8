//! Finds the own code that is responsible for each stack: its innermost own function, and the library call below it.
//! Comparisons, findings, growth and advice all name own code by this rule.
//!
//! There are two exceptions. A *wrapper* of all requests, such as a middleware, is responsible for its own work, but not for
//! the call that passes the requests on. And no own code is responsible for the work of a profiler.
//!
//! ```text
//!   stack                                          own function   call
//!   serve;my.trace;route;my.list;encode;reflect    my.list        encode
//!   serve;my.trace;route;my.list                   my.list        none
//!   serve;my.trace;uuid                            my.trace       uuid
//!   serve;my.trace;route;template                  none           none      `route` runs all handlers
//! ```

use std::collections::{BTreeMap, BTreeSet};

use flamestore_flamegraph::Tree;

use crate::ids::{ByNode, FunctionId, Id, NodeId, ids};
use crate::role::Role;

/// Maximum number of calls that are tested for wrapping all requests. Each test visits the whole tree. A chain of ten
/// middlewares needs ten tests.
const MAX_WRAPPERS: usize = 32;

/// Two nodes of a stack. The root stands for none.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CallSite {
    /// The innermost own function.
    pub own: u32,
    /// The function that it calls.
    pub call: u32,
}

/// Returns the site of the stacks that end in each node of a tree.
pub fn call_sites(tree: &Tree) -> Vec<CallSite> {
    let is_own = (0..=tree.len() as u32).map(|node| node > 0 && tree.is_own_code(node) == Some(true)).collect();
    let values = tree.self_values().iter().map(|value| *value as f64).collect();
    let is_profiler = tree.nodes_with_origin(|origin| Role::of_origin(origin) == Role::Profiler);
    CallTree { parents: tree.parents(), functions: tree.name_ids(), is_own, is_profiler, values }.call_sites()
}

/// A call tree. The columns have one entry for each node, and parents precede their children.
#[derive(Debug)]
pub struct CallTree<'a> {
    pub parents: &'a [u32],
    pub functions: &'a [u32],
    pub is_own: Vec<bool>,
    pub is_profiler: Vec<bool>,
    /// The self values.
    pub values: Vec<f64>,
}

/// The call of a function of a library by an own function.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct LibraryCall {
    own: FunctionId,
    library: FunctionId,
}

impl CallTree<'_> {
    /// Returns the site of the stacks that end in each node.
    pub fn call_sites(&self) -> Vec<CallSite> {
        let wrappers = self.wrappers();
        let leads_to_own_code = self.leads_to_own_code();
        let mut sites = ByNode::filled(CallSite::default(), self.parents.len());
        for node in self.frames() {
            // An SDK also calls the own code to which it gives labels. That is no work of the profiler.
            let is_profiling = self.is_profiler[node.index()] && !leads_to_own_code[node];
            sites[node] = match self.library_call(node) {
                _ if is_profiling => CallSite::default(),
                Some(call) if wrappers.contains(&call) => CallSite::default(),
                Some(_) => CallSite { own: self.parent(node).0, call: node.0 },
                None if self.is_own_node(node) => CallSite { own: node.0, call: NodeId::ROOT.0 },
                None => sites[self.parent(node)],
            };
        }
        sites.into_vec()
    }

    /// Returns the calls below which a library runs most of the own code.
    fn wrappers(&self) -> BTreeSet<LibraryCall> {
        let has_own_code = self.within(|node| self.is_own_node(node));
        let half = self.sum(|node| has_own_code[node]) / 2.0;
        let large = self.totals_of_library_calls().into_iter().filter(|(_, total)| *total > half);
        let is_wrapper =
            |call: &LibraryCall| self.has_most_own_code(&self.within(|node| self.library_call(node) == Some(*call)));
        large.map(|(call, _)| call).take(MAX_WRAPPERS).filter(is_wrapper).collect()
    }

    fn totals_of_library_calls(&self) -> BTreeMap<LibraryCall, f64> {
        let mut totals = ByNode::from(self.values.clone());
        let mut calls = BTreeMap::new();
        for node in self.frames().rev() {
            let total = totals[node];
            totals[self.parent(node)] += total;
            if let Some(call) = self.library_call(node) {
                *calls.entry(call).or_default() += total;
            }
        }
        calls
    }

    /// Returns whether some subtrees have most of the own code, both by the number of functions and by value.
    pub(crate) fn has_most_own_code(&self, is_inside: &ByNode<bool>) -> bool {
        let has_own_code = self.within(|node| self.is_own_node(node));
        self.has_most_own_functions(is_inside)
            && self.sum(|node| has_own_code[node] && is_inside[node]) > self.sum(|node| has_own_code[node]) / 2.0
    }

    /// Returns whether some subtrees have several own functions, and more than are only beside them. Those above them do
    /// not count.
    fn has_most_own_functions(&self, is_inside: &ByNode<bool>) -> bool {
        let mut is_above = ByNode::filled(false, is_inside.len());
        for node in self.frames().rev() {
            is_above[self.parent(node)] |= is_inside[node] || is_above[node];
        }
        let mut inside = BTreeSet::new();
        let mut beside = BTreeSet::new();
        for node in self.frames().filter(|node| self.is_own_node(*node)) {
            if is_inside[node] {
                inside.insert(self.function(node));
            } else if !is_above[node] {
                beside.insert(self.function(node));
            }
        }
        inside.len() > beside.difference(&inside).count().max(1)
    }

    /// Returns for each node whether it or one of its ancestors is chosen.
    pub(crate) fn within(&self, is_chosen: impl Fn(NodeId) -> bool) -> ByNode<bool> {
        let mut is_within = ByNode::filled(false, self.parents.len());
        for node in self.frames() {
            is_within[node] = is_within[self.parent(node)] || is_chosen(node);
        }
        is_within
    }

    /// Returns for each node whether it or one of its descendants is own code.
    fn leads_to_own_code(&self) -> ByNode<bool> {
        let mut leads = ByNode::from(self.is_own.clone());
        for node in self.frames().rev() {
            leads[self.parent(node)] |= leads[node];
        }
        leads
    }

    fn library_call(&self, node: NodeId) -> Option<LibraryCall> {
        let parent = self.parent(node);
        let leaves_own_code = self.is_own_node(parent) && !self.is_own_node(node);
        leaves_own_code.then(|| LibraryCall { own: self.function(parent), library: self.function(node) })
    }

    /// Returns the sum of the self values of some nodes.
    pub(crate) fn sum(&self, is_chosen: impl Fn(NodeId) -> bool) -> f64 {
        self.frames().filter(|node| is_chosen(*node)).map(|node| self.values[node.index()]).sum()
    }

    /// Returns the nodes below the root.
    fn frames(&self) -> impl DoubleEndedIterator<Item = NodeId> + use<> {
        ids(1..self.parents.len())
    }

    fn parent(&self, node: NodeId) -> NodeId {
        NodeId(self.parents[node.index()])
    }

    fn function(&self, node: NodeId) -> FunctionId {
        FunctionId(self.functions[node.index()])
    }

    pub(crate) fn is_own_node(&self, node: NodeId) -> bool {
        self.is_own[node.index()]
    }
}
