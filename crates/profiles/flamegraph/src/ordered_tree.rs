//! The form in which a summary stores a tree. Trees of similar days then have their nodes in a similar order, and a
//! [merge](crate::TreeMerger) finds most of them without a lookup.

use flamestore_stacks::tables::ROOT;
use flamestore_stacks::{FnTree, Strings};

use crate::children::Children;
use crate::tree::Tree;

/// Its names are sorted, its nodes are in depth-first order, and siblings are sorted by name.
#[derive(Debug, Default)]
pub struct OrderedTree {
    pub names: Strings,
    pub nodes: FnTree,
    /// The self value of each node. That of the root is 0.
    pub values: Vec<i64>,
}

impl OrderedTree {
    /// The tree must have no truncated nodes.
    pub fn of(tree: &Tree) -> Self {
        let mut ordered = OrderedTree { values: vec![0], ..OrderedTree::default() };
        let mut sorted = Vec::from_iter(1..tree.names.len() as u32);
        sorted.sort_unstable_by_key(|name| tree.names.get(*name));
        let mut new_name = vec![0; tree.names.len()];
        for name in sorted {
            new_name[name as usize] = ordered.names.push(tree.names.get(name));
        }
        let children = Children::of(tree);
        let below = |node: u32, new_id: u32| children.get(node).iter().rev().map(move |child| (*child, new_id));
        let mut pending = Vec::from_iter(below(ROOT, ROOT));
        while let Some((node, parent)) = pending.pop() {
            pending.extend(below(node, ordered.values.len() as u32));
            ordered.nodes.parent.push(parent);
            ordered.nodes.name.push(new_name[tree.name[node as usize] as usize]);
            ordered.values.push(tree.self_values[node as usize]);
        }
        ordered
    }
}
