//! One call tree with the values of both sides.

use std::ops::AddAssign;

use flamestore_stacks::ChildIndex;

use crate::ids::{ByNode, FunctionId, Id, NodeId, ids};
use crate::role::Role;
use crate::sides::Sides;

/// A call tree. Parents precede their children, so a loop over the nodes visits callers first.
#[derive(Debug)]
pub(crate) struct Stacks {
    /// These two columns have plain numbers, because `ChildIndex` and `CallTree` also read those of other trees.
    parents: Vec<u32>,
    functions: Vec<u32>,
    /// The value of the stacks that end in the node.
    pub(crate) self_values: ByNode<Sides<f64>>,
    /// The number of added trees in which the node is own code, less those in which it is known not to be.
    pub(crate) own_code_votes: ByNode<i16>,
    /// The role that the node has in the first added tree that knows it.
    pub(crate) roles: ByNode<Role>,
    index: ChildIndex,
}

/// The treatment of a node when a tree is [rebuilt](Stacks::rebuilt).
pub(crate) enum NewNode {
    /// It stays a node, with this function.
    Of(FunctionId),
    /// It becomes a part of this ancestor, which gets its self value and its children.
    MergedInto(NodeId),
}

impl Default for Stacks {
    fn default() -> Self {
        Stacks {
            parents: vec![NodeId::ROOT.0],
            functions: vec![FunctionId::ROOT.0],
            self_values: vec![Sides::ZERO].into(),
            own_code_votes: vec![0].into(),
            roles: vec![Role::Unknown].into(),
            index: ChildIndex::default(),
        }
    }
}

impl Stacks {
    /// Returns the number of nodes, including the root.
    pub(crate) fn len(&self) -> usize {
        self.parents.len()
    }

    /// Returns all nodes, including the root.
    pub(crate) fn nodes(&self) -> impl DoubleEndedIterator<Item = NodeId> + Clone + use<> {
        ids(0..self.len())
    }

    /// Returns the nodes below the root.
    pub(crate) fn frames(&self) -> impl DoubleEndedIterator<Item = NodeId> + Clone + use<> {
        ids(1..self.len())
    }

    #[inline]
    pub(crate) fn parent(&self, node: NodeId) -> NodeId {
        NodeId(self.parents[node.index()])
    }

    #[inline]
    pub(crate) fn function(&self, node: NodeId) -> FunctionId {
        FunctionId(self.functions[node.index()])
    }

    #[inline]
    pub(crate) fn caller(&self, node: NodeId) -> FunctionId {
        self.function(self.parent(node))
    }

    pub(crate) fn parent_column(&self) -> &[u32] {
        &self.parents
    }

    pub(crate) fn function_column(&self) -> &[u32] {
        &self.functions
    }

    /// Returns a node and its ancestors without the root, the innermost first.
    pub(crate) fn stack_of(&self, node: NodeId) -> impl Iterator<Item = NodeId> {
        std::iter::successors(Some(node), |node| Some(self.parent(*node))).take_while(|node| *node != NodeId::ROOT)
    }

    pub(crate) fn find(&self, parent: NodeId, function: FunctionId) -> Option<NodeId> {
        self.index.find(&self.parents, &self.functions, parent.0, function.0).map(NodeId)
    }

    /// Returns a child. Creates it if it does not exist.
    pub(crate) fn child(&mut self, parent: NodeId, function: FunctionId) -> NodeId {
        self.find(parent, function).unwrap_or_else(|| {
            self.parents.push(parent.0);
            self.functions.push(function.0);
            self.own_code_votes.push(0);
            self.roles.push(Role::Unknown);
            let node = self.self_values.push(Sides::ZERO);
            self.index.insert(&self.parents, &self.functions, node.0);
            node
        })
    }

    pub(crate) fn vote_for_own_code(&mut self, node: NodeId, votes: i16) {
        let sum = &mut self.own_code_votes[node];
        *sum = sum.saturating_add(votes);
    }

    /// Sets the role of a node, unless it is known.
    pub(crate) fn note_role(&mut self, node: NodeId, role: impl FnOnce() -> Role) {
        let known = &mut self.roles[node];
        if *known == Role::Unknown {
            *known = role();
        }
    }

    /// Returns for each node the sum of the self values in its subtree.
    pub(crate) fn totals<T: Copy + AddAssign>(&self, self_values: &ByNode<T>) -> ByNode<T> {
        let mut totals = self_values.clone();
        for node in self.frames().rev() {
            let value = totals[node];
            totals[self.parent(node)] += value;
        }
        totals
    }

    /// Returns the nodes in the order of a depth-first walk.
    pub(crate) fn preorder(&self) -> Vec<NodeId> {
        let subtree_sizes = self.totals(&ByNode::filled(1_u32, self.len()));
        let mut order = vec![NodeId::ROOT; self.len()];
        let mut next_child_positions = ByNode::filled(1_u32, self.len());
        for node in self.frames() {
            let position = next_child_positions[self.parent(node)];
            next_child_positions[self.parent(node)] += subtree_sizes[node];
            next_child_positions[node] = position + 1;
            order[position as usize] = node;
        }
        order
    }

    /// Returns the tree in which some nodes are merged into their parents.
    pub(crate) fn inlined(&self, is_inlined: impl Fn(NodeId) -> bool) -> Stacks {
        self.rebuilt(|node| {
            if is_inlined(node) { NewNode::MergedInto(self.parent(node)) } else { NewNode::Of(self.function(node)) }
        })
    }

    /// Returns the tree in which each node has become `new_node`. Siblings with the same function become one.
    pub(crate) fn rebuilt(&self, new_node: impl Fn(NodeId) -> NewNode) -> Stacks {
        let mut new = Stacks::default();
        new.self_values[NodeId::ROOT] = self.self_values[NodeId::ROOT];
        let mut new_nodes = ByNode::filled(NodeId::ROOT, self.len());
        for node in self.frames() {
            match new_node(node) {
                NewNode::MergedInto(ancestor) => new_nodes[node] = new_nodes[ancestor],
                NewNode::Of(function) => {
                    new_nodes[node] = new.child(new_nodes[self.parent(node)], function);
                    new.vote_for_own_code(new_nodes[node], self.own_code_votes[node]);
                    new.note_role(new_nodes[node], || self.roles[node]);
                }
            }
            new.self_values[new_nodes[node]] += self.self_values[node];
        }
        new
    }
}
