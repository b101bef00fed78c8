//! The children of each node, in drawing order.

use crate::tree::Tree;

/// The children of each node, sorted by name. The node that stands for truncated nodes is last.
#[derive(Debug)]
pub(crate) struct Children {
    /// The children of node `i` are `nodes[first[i]..first[i + 1]]`.
    first: Vec<u32>,
    nodes: Vec<u32>,
}

impl Children {
    /// Uses two counting sorts, so that only the distinct names have to be compared.
    pub(crate) fn of(tree: &Tree) -> Children {
        let (parent, count) = (&tree.parent, tree.name.len());
        let by_name = stable_order(count, 1..count as u32, tree.names.len(), &rank(tree));
        let mut first = vec![0u32; parent.len() + 1];
        for up in &parent[1..] {
            first[*up as usize + 1] += 1;
        }
        for i in 1..first.len() {
            first[i] += first[i - 1];
        }
        let mut free = first.clone();
        let mut nodes = vec![0; by_name.len()];
        for node in by_name {
            let slot = &mut free[parent[node as usize] as usize];
            nodes[*slot as usize] = node;
            *slot += 1;
        }
        Children { first, nodes }
    }

    pub(crate) fn get(&self, node: u32) -> &[u32] {
        &self.nodes[self.first[node as usize] as usize..self.first[node as usize + 1] as usize]
    }
}

/// Returns the rank of each node's name among the sorted names.
fn rank(tree: &Tree) -> Vec<u32> {
    let names = &tree.names;
    let mut sorted: Vec<(bool, &str, u32)> =
        (0..names.len() as u32).map(|id| (tree.cut_name == Some(id), names.get(id), id)).collect();
    sorted.sort_unstable();
    let mut rank_of = vec![0u32; names.len()];
    for (slot, (.., id)) in sorted.into_iter().enumerate() {
        rank_of[id as usize] = slot as u32;
    }
    tree.name.iter().map(|id| rank_of[*id as usize]).collect()
}

/// Sorts the items of `all` by `key[item]`, which must be less than `keys`. The sort is stable.
fn stable_order(len: usize, all: std::ops::Range<u32>, keys: usize, key: &[u32]) -> Vec<u32> {
    let mut free = vec![0u32; keys + 1];
    for item in all.clone() {
        free[key[item as usize] as usize + 1] += 1;
    }
    for i in 1..free.len() {
        free[i] += free[i - 1];
    }
    let mut order = vec![0; len.saturating_sub(1)];
    for item in all {
        let slot = &mut free[key[item as usize] as usize];
        order[*slot as usize] = item;
        *slot += 1;
    }
    order
}
