//! Merges values by function name into one [`Tree`]. The input has one value for each function node.
//!
//! This code is performance-critical. `benches/resolve.rs` measures it.

use std::hash::BuildHasher;

use flamestore_model::StackFilter;
use flamestore_stacks::tables::ROOT;
use flamestore_stacks::wanted::wanted;
use flamestore_stacks::{ChildIndex, FnTree, Strings, Symbols};
use foldhash::fast::RandomState;
use hashbrown::HashTable;
use hashbrown::hash_table::Entry;

use crate::profile_merge::View;
use crate::runs::BYTES_PER_NODE;
use crate::tree::Tree;

/// Marks a source node or string that is not in the merged tree (yet).
const NONE: u32 = u32::MAX;

/// Maximum number of nodes that are assumed to be new when a source is added. Larger sources would leave much memory unused
/// if they are not.
const MAX_RESERVED_NODES: usize = 16 << 10;

/// Sums the trees of any number of sources. Because of interning, a source contains each name and each child only once.
/// Therefore the first source needs no lookups.
#[derive(Debug, Clone, Default)]
pub struct TreeMerger {
    tree: Tree,
    /// Created for the second source.
    index: Option<Box<Index>>,
}

/// Index of the nodes and names of a tree.
#[derive(Debug, Clone, Default)]
struct Index {
    nodes: ChildIndex,
    /// String ids by text.
    names: HashTable<u32>,
    hasher: RandomState,
}

impl From<Tree> for TreeMerger {
    /// Starts with a merged tree.
    fn from(tree: Tree) -> Self {
        TreeMerger { tree, index: None }
    }
}

impl TreeMerger {
    /// Adds one dataset. `stack_values[i]` is the value of stack `i`.
    ///
    /// Only stacks that match the filter count. If that [needs files](StackFilter::needs_files), `symbols` needs all tables.
    pub fn add_stacks(&mut self, symbols: &Symbols, mut stack_values: Vec<i64>, filter: &StackFilter) {
        if filter.needs_files() {
            View::from(symbols).apply_filter(filter, &mut stack_values);
            return self.add_stacks(symbols, stack_values, &StackFilter::default());
        }
        let own = fold(&stack_values, &symbols.stacks.fn_node, symbols.fn_tree.parent.len());
        drop(stack_values);
        self.add(&symbols.strings, &symbols.fn_tree, own, filter);
    }

    /// Adds one dataset. `own[i]` is the value of the stacks that fold into node `i` of `fn_tree`. Stacks without functions
    /// fold into the root and are ignored. Values without a node are ignored, too.
    ///
    /// Only stacks that match the filter count.
    pub fn add(&mut self, strings: &Strings, fn_tree: &FnTree, mut own: Vec<i64>, filter: &StackFilter) {
        let FnTree { parent, name } = fn_tree;
        own.resize(parent.len(), 0);
        if let Some(root) = own.first_mut() {
            *root = 0;
        }
        if !filter.wants_all() {
            for (value, wanted) in own.iter_mut().zip(wanted(strings, parent, name, filter)) {
                if !wanted {
                    *value = 0;
                }
            }
        }
        self.insert_and_add(strings, parent, name, &own);
    }

    /// Adds some nodes of a dataset and their ancestors, without values. Returns the merged node for each.
    pub(crate) fn insert_some(&mut self, strings: &Strings, fn_tree: &FnTree, is_wanted: Vec<bool>) -> Vec<u32> {
        self.insert_nodes(strings, &fn_tree.parent, &fn_tree.name, &with_ancestors(&fn_tree.parent, is_wanted))
    }

    /// Adds a merged tree.
    pub fn add_tree(&mut self, tree: &Tree) {
        self.insert_and_add(&tree.names, &tree.parent, &tree.name, &tree.self_values);
    }

    /// Heap memory in bytes, for memory budgets. The index is estimated to be as large as the tree.
    pub fn bytes(&self) -> usize {
        if self.index.is_some() { self.tree.bytes() * 2 } else { self.tree.bytes() }
    }

    pub fn is_empty(&self) -> bool {
        self.tree.is_empty()
    }

    /// Returns the number of nodes without the root.
    pub fn len(&self) -> usize {
        self.tree.len()
    }

    /// Keeps the nodes with the largest totals, in about `max_bytes`. The other nodes are merged into one node `other`
    /// below each parent.
    pub fn prune(&mut self, max_bytes: usize) {
        self.index = None;
        self.tree.prune(max_bytes / BYTES_PER_NODE);
    }

    pub fn finish(self) -> Tree {
        self.tree
    }

    fn insert_and_add(&mut self, strings: &Strings, parent: &[u32], name: &[u32], own: &[i64]) {
        let merged_nodes = self.insert_nodes(strings, parent, name, &with_value(parent, own));
        for (node, value) in merged_nodes.into_iter().zip(own) {
            if node != NONE {
                let sum = &mut self.tree.self_values[node as usize];
                *sum = sum.saturating_add(*value);
            }
        }
    }

    /// Inserts some nodes of a source, which must include their parents. Returns the merged node for each source node, or
    /// `u32::MAX` for the others.
    fn insert_nodes(&mut self, strings: &Strings, parent: &[u32], name: &[u32], is_wanted: &[bool]) -> Vec<u32> {
        let mut merged_nodes = vec![NONE; parent.len()];
        if is_wanted.first().is_none_or(|is_wanted| !is_wanted) {
            return merged_nodes;
        }
        let TreeMerger { tree, index } = self;
        let nodes = is_wanted.iter().filter(|is_wanted| **is_wanted).count();
        let mut index = if tree.is_empty() {
            tree.reserve(nodes);
            index.as_mut()
        } else {
            if nodes <= MAX_RESERVED_NODES {
                tree.reserve(nodes);
            }
            Some(index.get_or_insert_with(|| Index::of(tree)))
        };
        let mut name_ids = vec![NONE; strings.len()];
        let first_new = tree.parent.len() as u32;
        merged_nodes[ROOT as usize] = ROOT;
        let mut last = ROOT;
        for node in 1..parent.len() {
            let up = merged_nodes[parent[node] as usize];
            if !is_wanted[node] || up == NONE {
                continue;
            }
            let known = &mut name_ids[name[node] as usize];
            if *known == NONE {
                *known = match (&mut index, strings.get(name[node])) {
                    (_, "") => 0,
                    (Some(index), text) => index.name(tree, text),
                    (None, text) => tree.names.push(text),
                };
            }
            // Sources have similar nodes in a similar order, so the next node is the most likely one.
            let next = last as usize + 1;
            last = match &mut index {
                _ if tree.parent.get(next) == Some(&up) && tree.name[next] == *known => next as u32,
                Some(index) if up < first_new => index.child(tree, up, *known),
                Some(index) => index.push(tree, up, *known),
                None => tree.push(up, *known, 0),
            };
            merged_nodes[node] = last;
        }
        merged_nodes
    }

    /// Inserts the nodes of a tree that have a value. Returns the merged node for each, or `u32::MAX` for the others.
    pub(crate) fn insert_tree(&mut self, tree: &Tree) -> Vec<u32> {
        self.insert_nodes(&tree.names, &tree.parent, &tree.name, &with_value(&tree.parent, &tree.self_values))
    }

    /// Adds a value to the child with this name and returns the child. Creates it if it does not exist.
    pub fn add_child(&mut self, parent: u32, name: &str, value: i64) -> u32 {
        let TreeMerger { tree, index } = self;
        let index = index.get_or_insert_with(|| Index::of(tree));
        let name = if name.is_empty() { 0 } else { index.name(tree, name) };
        let node = index.child(tree, parent, name);
        let sum = &mut tree.self_values[node as usize];
        *sum = sum.saturating_add(value);
        node
    }
}

impl Index {
    fn of(tree: &Tree) -> Box<Index> {
        let hasher = RandomState::default();
        let mut names = HashTable::with_capacity(tree.names.len());
        // A function can have the same name as truncated nodes.
        for id in (1..tree.names.len() as u32).filter(|id| tree.cut_name != Some(*id)) {
            let hash = |id: &u32| hasher.hash_one(tree.names.get(*id));
            names.insert_unique(hash(&id), id, hash);
        }
        let nodes = ChildIndex::of(&tree.parent, &tree.name);
        Box::new(Index { nodes, names, hasher })
    }

    /// Returns the id of a name that is not empty. Adds the name if it is new.
    fn name(&mut self, tree: &mut Tree, text: &str) -> u32 {
        let Index { names, hasher, .. } = self;
        let known = |id: &u32| tree.names.get(*id);
        match names.entry(hasher.hash_one(text), |id| known(id) == text, |id| hasher.hash_one(known(id))) {
            Entry::Occupied(entry) => *entry.get(),
            Entry::Vacant(entry) => {
                let id = tree.names.push(text);
                entry.insert(id);
                id
            }
        }
    }

    /// Returns the child with this name. Creates it if it does not exist.
    fn child(&mut self, tree: &mut Tree, parent: u32, name: u32) -> u32 {
        if let Some(node) = self.nodes.find(&tree.parent, &tree.name, parent, name) {
            return node;
        }
        self.push(tree, parent, name)
    }

    /// Adds a child that does not exist yet.
    fn push(&mut self, tree: &mut Tree, parent: u32, name: u32) -> u32 {
        let node = tree.push(parent, name, 0);
        self.nodes.insert(&tree.parent, &tree.name, node);
        node
    }
}

/// Returns for each stack whether it matches a filter. `symbols` needs the same tables as for [`TreeMerger::add_stacks`].
pub fn wanted_stacks(symbols: &Symbols, filter: &StackFilter) -> Vec<bool> {
    if filter.needs_files() {
        let mut marks = vec![1; symbols.stacks.parent.len()];
        View::from(symbols).apply_filter(filter, &mut marks);
        return marks.into_iter().map(|mark| mark != 0).collect();
    }
    let nodes = wanted(&symbols.strings, &symbols.fn_tree.parent, &symbols.fn_tree.name, filter);
    symbols.stacks.fn_node.iter().map(|node| nodes[*node as usize]).collect()
}

/// Returns for each node whether it or a node below it has a value.
pub(crate) fn with_value(parent: &[u32], own: &[i64]) -> Vec<bool> {
    with_ancestors(parent, own.iter().map(|value| *value != 0).collect())
}

fn with_ancestors(parent: &[u32], mut is_marked: Vec<bool>) -> Vec<bool> {
    for node in (1..parent.len()).rev() {
        is_marked[parent[node] as usize] |= is_marked[node];
    }
    is_marked
}

/// Returns the sum of the stacks of each of the `nodes` function nodes. `fn_node` is
/// [`flamestore_stacks::StackTree::fn_node`].
// With `vec!`, the allocator gets new pages from the system, which costs more than clearing used ones.
#[allow(clippy::slow_vector_initialization)]
fn fold(stack_values: &[i64], fn_node: &[u32], nodes: usize) -> Vec<i64> {
    let mut sums = Vec::new();
    sums.resize(nodes, 0i64);
    for (value, node) in stack_values.iter().zip(fn_node) {
        if *value != 0
            && let Some(sum) = sums.get_mut(*node as usize)
        {
            *sum = sum.saturating_add(*value);
        }
    }
    sums
}
