//! The function tree: stacks of many profiles, merged by function name.

use crate::levels::scaled;
use std::borrow::Cow;

use flamestore_model::frame::{function_of, is_allocated_class, is_interpreter_frame, shown_name};
use flamestore_stacks::tables::{ROOT, push, reserve};
use flamestore_stacks::{ChildIndex, Strings};
use hashbrown::HashMap;

use crate::origins::Origins;

/// The name of nodes that stand for truncated siblings. User interfaces check for this exact name. A function may have
/// the same name; use [`Tree::is_cut`] to distinguish them.
pub const OTHER: &str = "other";

/// Returns whether a frame is no call, so that its samples are those of the function above it:
///
/// - the class of an allocation, which some profilers add as a leaf;
/// - the point at which Go interrupts a function. On a busy machine, half of the samples of a function can end there. The work
///   of the scheduler below it keeps its frames.
pub fn counts_as_caller(name: &str) -> bool {
    let is_interruption =
        name.strip_prefix("runtime.asyncPreempt").is_some_and(|rest| !rest.starts_with(char::is_alphanumeric));
    is_interruption || is_allocated_class(name)
}

/// Functions by their path from the root, with their self values. The columns have equal length. Node 0 is the root and
/// has neither a name nor a self value. Parents precede their children, and no two children of a node have the same
/// name.
///
/// Values are not negative, and sums saturate.
#[derive(Debug, Clone)]
pub struct Tree {
    pub(crate) parent: Vec<u32>,
    /// String ids in `names`.
    pub(crate) name: Vec<u32>,
    pub(crate) self_values: Vec<i64>,
    /// Each name once, except for the name of truncated nodes. Name 0 is empty.
    pub(crate) names: Strings,
    /// The name id for truncated nodes, if there are any. Functions never have this id.
    pub(crate) cut_name: Option<u32>,
    /// Number of truncation passes so far.
    pub(crate) cuts: usize,
    /// Whether the tree has only the nodes with the largest totals, because the whole tree did not fit into memory. See
    /// [`crate::runs`].
    pub(crate) is_pruned: bool,
    /// See [`Tree::with_origins`]. Renaming keeps them; merges, truncation and transfers do not.
    pub(crate) origins: Origins,
}

impl Default for Tree {
    fn default() -> Self {
        Tree {
            parent: vec![ROOT],
            name: vec![0],
            self_values: vec![0],
            names: Strings::default(),
            cut_name: None,
            cuts: 0,
            is_pruned: false,
            origins: Origins::default(),
        }
    }
}

impl Tree {
    /// Returns the sum of all values.
    pub fn total(&self) -> i64 {
        self.self_values.iter().fold(0i64, |sum, v| sum.saturating_add(*v))
    }

    /// Multiplies all values by a factor. The total of each node is then off by at most 1.
    pub fn scale(&mut self, factor: f64) {
        scale_stacks(&self.parent, &mut self.self_values, factor);
    }

    pub fn is_empty(&self) -> bool {
        self.parent.len() <= 1
    }

    /// Returns the number of nodes without the root.
    pub fn len(&self) -> usize {
        self.parent.len() - 1
    }

    pub fn parents(&self) -> &[u32] {
        &self.parent
    }

    /// Returns the function name of a node. It is empty for the root.
    pub fn name_of(&self, node: u32) -> &str {
        self.names.get(self.name[node as usize])
    }

    /// Returns the id of the name of each node. Ids are less than [`Tree::name_count`].
    pub fn name_ids(&self) -> &[u32] {
        &self.name
    }

    pub fn name_count(&self) -> usize {
        self.names.len()
    }

    /// Returns whether a node stands for truncated siblings. Such a node has no children.
    pub fn is_cut(&self, node: u32) -> bool {
        self.cut_name == Some(self.name[node as usize])
    }

    pub fn has_cut_nodes(&self) -> bool {
        self.cut_name.is_some_and(|cut| self.name.contains(&cut))
    }

    /// Returns the name id for truncated nodes.
    pub(crate) fn name_for_cut(&mut self) -> u32 {
        let names = &mut self.names;
        *self.cut_name.get_or_insert_with(|| names.push(OTHER))
    }

    /// Returns the value of stacks that end in each node.
    pub fn self_values(&self) -> &[i64] {
        &self.self_values
    }

    /// Returns the value of stacks that contain each node.
    pub fn totals(&self) -> Vec<i64> {
        sum_up(&self.parent, self.self_values.clone())
    }

    /// Joins the frames of each [function](function_of), and those that are [no call](counts_as_caller) with their
    /// callers. Returns `None` if that changes no name.
    pub fn by_function(&self) -> Option<Tree> {
        self.renamed(|name| if counts_as_caller(name) { "".into() } else { function_of(name) })
    }

    /// Gives the frames the [names of a graph](shown_name).
    pub fn into_shown(self) -> Tree {
        self.renamed(shown_name).unwrap_or(self)
    }

    /// Joins the siblings that get the same name, and each run of an interpreter's frames. A frame that loses its name joins
    /// its caller. Returns `None` if no name changes.
    pub(crate) fn renamed<'a>(&'a self, rename: impl Fn(&'a str) -> Cow<'a, str>) -> Option<Tree> {
        let stored = (0..self.names.len() as u32).map(|id| self.names.get(id));
        if stored.clone().all(|name| rename(name) == name) {
            return None;
        }
        let mut tree = Tree { cuts: self.cuts, is_pruned: self.is_pruned, ..Tree::default() };
        let mut ids: HashMap<Cow<'_, str>, u32> = HashMap::with_capacity(self.names.len());
        ids.insert("".into(), 0);
        let new_id = |(id, function)| match self.cut_name == Some(id) {
            true => tree.name_for_cut(),
            false => *ids.entry(function).or_insert_with_key(|function| tree.names.push(function)),
        };
        let names: Vec<u32> = (0..).zip(stored.map(rename)).map(new_id).collect();
        let stay_apart = names.iter().copied().eq(0..names.len() as u32);
        if stay_apart && !names.iter().any(|name| is_interpreter_frame(tree.names.get(*name))) {
            tree.parent.clone_from(&self.parent);
            tree.name.clone_from(&self.name);
            tree.self_values.clone_from(&self.self_values);
            tree.origins.clone_from(&self.origins);
            return Some(tree);
        }
        let mut nodes = vec![ROOT; self.parent.len()];
        let mut index = ChildIndex::default();
        for node in 1..nodes.len() {
            let parent = nodes[self.parent[node] as usize];
            let name = names[self.name[node] as usize];
            let continues_run = tree.name[parent as usize] == name && is_interpreter_frame(tree.names.get(name));
            let is_removed = name == 0 && self.name[node] != 0;
            let known = if continues_run || is_removed {
                Some(parent)
            } else {
                index.find(&tree.parent, &tree.name, parent, name)
            };
            nodes[node] = known.unwrap_or_else(|| {
                let child = tree.push(parent, name, 0);
                index.insert(&tree.parent, &tree.name, child);
                child
            });
            let sum = &mut tree.self_values[nodes[node] as usize];
            *sum = sum.saturating_add(self.self_values[node]);
        }
        tree.origins = self.joined_origins(&nodes, tree.parent.len());
        Some(tree)
    }

    /// Adds a node. The parent must not have a child with this name yet.
    #[inline]
    pub(crate) fn push(&mut self, parent: u32, name: u32, self_value: i64) -> u32 {
        push(&mut self.parent, parent);
        push(&mut self.name, name);
        push(&mut self.self_values, self_value);
        self.parent.len() as u32 - 1
    }

    /// Makes room for more nodes.
    pub(crate) fn reserve(&mut self, nodes: usize) {
        reserve(&mut self.parent, nodes);
        reserve(&mut self.name, nodes);
        reserve(&mut self.self_values, nodes);
    }

    /// Removes the names that no node uses.
    pub(crate) fn forget_unused_names(&mut self) {
        let mut names = Strings::default();
        // The empty name stays first.
        let mut places = vec![0u32; self.names.len()];
        for name in self.name.iter_mut().filter(|name| **name != 0) {
            let place = &mut places[*name as usize];
            if *place == 0 {
                *place = names.push(self.names.get(*name));
            }
            *name = *place;
        }
        self.cut_name = self.cut_name.map(|cut| places[cut as usize]).filter(|cut| *cut != 0);
        self.names = names;
    }

    /// Frees unused capacity. Use this before the tree is kept for long.
    pub fn shrink_to_fit(&mut self) {
        self.parent.shrink_to_fit();
        self.name.shrink_to_fit();
        self.self_values.shrink_to_fit();
        self.names.shrink_to_fit();
    }

    /// Heap memory in bytes, for memory budgets.
    pub fn bytes(&self) -> usize {
        let columns = (self.parent.capacity() + self.name.capacity()) * 4 + self.self_values.capacity() * 8;
        columns + self.names.bytes() + self.origins.bytes()
    }
}

/// Converts self values to totals in one pass from the leaves to the root.
pub(crate) fn sum_up(parent: &[u32], mut values: Vec<i64>) -> Vec<i64> {
    for node in (1..parent.len().min(values.len())).rev() {
        let up = parent[node] as usize;
        values[up] = values[up].saturating_add(values[node]);
    }
    values
}

/// Rounds the edges of the nodes in a flame graph instead of their values, so that many small values keep their total.
pub(crate) fn scale_stacks(parent: &[u32], values: &mut [i64], factor: f64) {
    let totals = sum_up(parent, values.to_vec());
    // For each node, the start of its next child.
    let mut next = vec![0i64; values.len()];
    for (node, (value, up)) in values.iter_mut().zip(parent).enumerate() {
        let mut start = 0;
        if node > 0 {
            start = next[*up as usize];
            next[*up as usize] = start.saturating_add(totals[node]);
        }
        next[node] = start.saturating_add(*value);
        *value = scaled(next[node], factor) - scaled(start, factor);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scaling_keeps_the_total_of_each_subtree() {
        // The children of the nodes 1 and 2 alternate.
        let parent = Vec::from_iter([0, 0, 0].into_iter().chain([1, 2].repeat(10)));
        let mut values = Vec::from_iter([0, 0, 0].into_iter().chain([1; 20]));
        scale_stacks(&parent, &mut values, 0.5);
        assert_eq!(sum_up(&parent, values)[..3], [10, 5, 5]);
    }
}
