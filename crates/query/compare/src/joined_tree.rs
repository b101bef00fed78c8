//! Joins the nodes of many trees into one, within a limit of memory.
//!
//! The lines of a [function](function_of) become one frame. Three kinds of frames get no node, and count as their caller:
//!
//! - frames that are [no call](counts_as_caller), such as the class of an allocation;
//! - the frames below `[start-up]`: another profiler has taken them, so they match no other stacks;
//! - frames that do not fit into memory or that their tree has cut, and all frames below them.

use std::sync::Arc;

use flamestore_flamegraph::{Tree, counts_as_caller};
use flamestore_model::frame::function_of;
use flamestore_model::frame::synthetic::START_UP;
use foldhash::HashMap;

use crate::ids::{ByFunction, ByNode, FunctionId, Id, NodeId};
use crate::role::Role;
use crate::stacks::Stacks;

/// The memory that a node and a function need at the peak of a comparison. `tests/memory.rs` checks them.
const BYTES_PER_NODE: usize = 240;
const BYTES_PER_FUNCTION: usize = 900;

#[derive(Debug)]
pub(crate) struct JoinedTree {
    pub(crate) stacks: Stacks,
    pub(crate) names: ByFunction<Arc<str>>,
    functions: HashMap<Arc<str>, FunctionId>,
    free_bytes: usize,
    /// Whether some frames were cut.
    pub(crate) is_truncated: bool,
}

/// A node of the tree that is being added.
#[derive(Clone, Copy)]
struct Source<'a> {
    tree: &'a Tree,
    node: u32,
}

impl<'a> Source<'a> {
    fn name(self) -> &'a str {
        self.tree.name_of(self.node)
    }
}

/// The joined node that gets the value of a [`Source`].
#[derive(Clone, Copy)]
struct Target {
    node: NodeId,
    /// Whether that is the node of an ancestor, because the stack was cut.
    is_cut: bool,
}

impl JoinedTree {
    pub(crate) fn new(max_bytes: usize) -> JoinedTree {
        JoinedTree {
            stacks: Stacks::default(),
            names: vec!["".into()].into(),
            functions: HashMap::default(),
            free_bytes: max_bytes,
            is_truncated: false,
        }
    }

    pub(crate) fn function_named(&self, name: &str) -> Option<FunctionId> {
        self.functions.get(name).copied()
    }

    /// Returns the stacks and the names, and frees the rest.
    pub(crate) fn into_parts(self) -> (Stacks, ByFunction<Arc<str>>) {
        (self.stacks, self.names)
    }

    /// Adds the nodes of a tree, but not its values. Returns its self values by joined node.
    pub(crate) fn insert(&mut self, tree: &Tree) -> ByNode<f64> {
        let targets = self.add_nodes(tree);
        let mut self_values = ByNode::filled(0.0, self.stacks.len());
        for (target, value) in targets.into_iter().zip(tree.self_values()) {
            self_values[target.node] += (*value).max(0) as f64;
        }
        self_values
    }

    /// Returns the target of each node of the tree.
    fn add_nodes(&mut self, tree: &Tree) -> Vec<Target> {
        let mut targets = vec![Target { node: NodeId::ROOT, is_cut: false }; tree.parents().len()];
        // The function of each name of the tree, once it is known.
        let mut functions = vec![None; tree.name_count()];
        let mut last = NodeId::ROOT;
        for node in 1..targets.len() {
            let source = Source { tree, node: node as u32 };
            let parent = targets[tree.parents()[node] as usize];
            let function = &mut functions[tree.name_ids()[node] as usize];
            // Such a frame never gets a function, so a name that has one needs no test.
            if self.is_start_up(parent.node) || (function.is_none() && counts_as_caller(source.name())) {
                targets[node] = parent;
            } else if let Some(child) = self.child(parent, function, source, last) {
                self.note_origin(child, source);
                targets[node] = Target { node: child, is_cut: false };
                last = child;
            } else {
                self.is_truncated = true;
                targets[node] = Target { node: parent.node, is_cut: true };
            }
        }
        targets
    }

    fn is_start_up(&self, node: NodeId) -> bool {
        *self.names[self.stacks.function(node)] == *START_UP
    }

    /// Returns the joined node for a source, unless its stack is cut. `function` remembers the function of its name, and
    /// `last` is the previous result.
    fn child(
        &mut self,
        parent: Target,
        function: &mut Option<FunctionId>,
        source: Source<'_>,
        last: NodeId,
    ) -> Option<NodeId> {
        if parent.is_cut || source.tree.is_cut(source.node) {
            return None;
        }
        // Trees have their nodes in a similar order, so the next one is the most likely.
        let next = NodeId(last.0 + 1);
        if next.index() < self.stacks.len()
            && self.stacks.parent(next) == parent.node
            && Some(self.stacks.function(next)) == *function
        {
            return Some(next);
        }
        *function = function.or_else(|| self.function_named(&function_of(source.name())));
        match *function {
            Some(known) => self.stacks.find(parent.node, known).or_else(|| self.add_node(parent.node, known)),
            None => {
                let child = self.add_node_of_new_function(parent.node, &function_of(source.name()))?;
                *function = Some(self.stacks.function(child));
                Some(child)
            }
        }
    }

    fn add_node(&mut self, parent: NodeId, function: FunctionId) -> Option<NodeId> {
        self.free_bytes = self.free_bytes.checked_sub(BYTES_PER_NODE)?;
        Some(self.stacks.child(parent, function))
    }

    fn add_node_of_new_function(&mut self, parent: NodeId, name: &str) -> Option<NodeId> {
        self.free_bytes = self.free_bytes.checked_sub(BYTES_PER_NODE + BYTES_PER_FUNCTION + 2 * name.len())?;
        let name = Arc::<str>::from(name);
        let function = self.names.push(name.clone());
        self.functions.insert(name, function);
        Some(self.stacks.child(parent, function))
    }

    fn note_origin(&mut self, joined: NodeId, source: Source<'_>) {
        if let Some(is_own) = source.tree.is_own_code(source.node) {
            self.stacks.vote_for_own_code(joined, if is_own { 1 } else { -1 });
            self.stacks.note_role(joined, || Role::of(source.tree, source.node));
        }
    }
}
