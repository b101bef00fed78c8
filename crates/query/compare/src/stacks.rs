//! One call tree with the values of both sides.

use std::ops::AddAssign;

use flamestore_stacks::ChildIndex;

use crate::role::Role;
use crate::sides::Sides;

/// The root node, and its function. No other node has this function.
pub(crate) const ROOT: u32 = 0;

/// The columns have one entry for each node. Parents precede their children.
#[derive(Debug)]
pub(crate) struct Stacks {
    pub(crate) parent: Vec<u32>,
    pub(crate) function: Vec<u32>,
    /// The value of the stacks that end in the node.
    pub(crate) self_values: Vec<Sides<f64>>,
    /// The number of trees in which the node is own code, less those in which it is known not to be.
    pub(crate) own_code_votes: Vec<i16>,
    /// That of the first tree that knows it.
    pub(crate) roles: Vec<Role>,
    index: ChildIndex,
}

impl Default for Stacks {
    fn default() -> Self {
        Stacks {
            parent: vec![ROOT],
            function: vec![ROOT],
            self_values: vec![Sides::ZERO],
            own_code_votes: vec![0],
            roles: vec![Role::Unknown],
            index: ChildIndex::default(),
        }
    }
}

impl Stacks {
    /// Returns the number of nodes, including the root.
    pub(crate) fn len(&self) -> usize {
        self.parent.len()
    }

    pub(crate) fn caller(&self, node: usize) -> u32 {
        self.function[self.parent[node] as usize]
    }

    pub(crate) fn find(&self, parent: u32, function: u32) -> Option<u32> {
        self.index.find(&self.parent, &self.function, parent, function)
    }

    /// Returns a child. Creates it if it does not exist.
    pub(crate) fn child(&mut self, parent: u32, function: u32) -> u32 {
        self.find(parent, function).unwrap_or_else(|| {
            let node = self.len() as u32;
            self.parent.push(parent);
            self.function.push(function);
            self.self_values.push(Sides::ZERO);
            self.own_code_votes.push(0);
            self.roles.push(Role::Unknown);
            self.index.insert(&self.parent, &self.function, node);
            node
        })
    }

    pub(crate) fn vote_for_own_code(&mut self, node: u32, votes: i16) {
        let sum = &mut self.own_code_votes[node as usize];
        *sum = sum.saturating_add(votes);
    }

    pub(crate) fn note_role(&mut self, node: u32, role: impl FnOnce() -> Role) {
        let known = &mut self.roles[node as usize];
        if *known == Role::Unknown {
            *known = role();
        }
    }

    /// Converts the self values of the nodes to totals.
    pub(crate) fn totals<T: Copy + AddAssign>(&self, self_values: &[T]) -> Vec<T> {
        let mut totals = self_values.to_vec();
        for node in (1..self.len()).rev() {
            let value = totals[node];
            totals[self.parent[node] as usize] += value;
        }
        totals
    }

    /// Returns the nodes in the order of a depth-first walk.
    pub(crate) fn preorder(&self) -> Vec<u32> {
        let mut sizes = vec![1u32; self.len()];
        for node in (1..self.len()).rev() {
            sizes[self.parent[node] as usize] += sizes[node];
        }
        let mut order = vec![ROOT; self.len()];
        // The position of the next child of each node.
        let mut next = vec![1u32; self.len()];
        for node in 1..self.len() {
            let position = next[self.parent[node] as usize];
            next[self.parent[node] as usize] += sizes[node];
            next[node] = position + 1;
            order[position as usize] = node as u32;
        }
        order
    }

    /// Returns the tree with another function for each node. `None` inlines a node into its caller.
    pub(crate) fn rewritten(&self, function_of: impl Fn(usize) -> Option<u32>) -> Stacks {
        self.rebuilt(|node| function_of(node).map_or(NewNode::Joined(self.parent[node]), NewNode::Of))
    }

    /// Returns the tree in which some nodes have become one with an ancestor, which gets their children.
    pub(crate) fn joined_with_ancestors(&self, ancestor_of: impl Fn(usize) -> Option<u32>) -> Stacks {
        self.rebuilt(|node| ancestor_of(node).map_or(NewNode::Of(self.function[node]), NewNode::Joined))
    }

    fn rebuilt(&self, new_node: impl Fn(usize) -> NewNode) -> Stacks {
        let mut new = Stacks::default();
        new.self_values[0] = self.self_values[0];
        let mut new_nodes = vec![ROOT; self.len()];
        for node in 1..self.len() {
            match new_node(node) {
                NewNode::Joined(ancestor) => new_nodes[node] = new_nodes[ancestor as usize],
                NewNode::Of(function) => {
                    new_nodes[node] = new.child(new_nodes[self.parent[node] as usize], function);
                    new.vote_for_own_code(new_nodes[node], self.own_code_votes[node]);
                    new.note_role(new_nodes[node], || self.roles[node]);
                }
            }
            new.self_values[new_nodes[node] as usize] += self.self_values[node];
        }
        new
    }
}

enum NewNode {
    /// It has this function.
    Of(u32),
    /// It is part of this ancestor.
    Joined(u32),
}

/// Returns how much the right value exceeds the left one, if the right side is `scale` times as large as the left. The
/// result has the scale of the left side.
pub(crate) fn excess(values: Sides<f64>, scale: f64) -> f64 {
    values.after / scale - values.before
}
