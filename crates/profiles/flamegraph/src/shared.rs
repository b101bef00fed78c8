//! Merges datasets whose functions are mostly the same, like those of one service in many small blocks. Their function
//! trees are merged once, into a shared tree. Queries then only add values by node number, and need the names once per
//! shared tree.

use std::hash::{Hash, Hasher};
use std::ptr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use flamestore_model::StackFilter;
use flamestore_stacks::Symbols;
use foldhash::fast::RandomState;
use hashbrown::HashMap;
use parking_lot::RwLock;

use crate::merge::TreeMerger;
use crate::origins::may_need_files;

/// The merged function tree of several datasets. It only grows, so node numbers stay valid.
#[derive(Debug)]
pub struct SharedTree {
    /// The values of this tree are 0.
    nodes: RwLock<TreeMerger>,
    /// The memory of all shared trees of a cache.
    used_bytes: Arc<AtomicUsize>,
}

impl SharedTree {
    /// Creates an empty tree, which adds its heap memory to `used_bytes` until it is dropped.
    pub fn new(used_bytes: Arc<AtomicUsize>) -> Self {
        let nodes = TreeMerger::default();
        used_bytes.fetch_add(nodes.bytes(), Ordering::Relaxed);
        SharedTree { nodes: RwLock::new(nodes), used_bytes }
    }

    /// Returns the number of nodes without the root.
    pub fn len(&self) -> usize {
        self.nodes.read().len()
    }

    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }
}

impl Drop for SharedTree {
    fn drop(&mut self) {
        self.used_bytes.fetch_sub(self.nodes.get_mut().bytes(), Ordering::Relaxed);
    }
}

/// The stacks of one dataset as nodes of a shared tree.
#[derive(Debug)]
pub struct SharedStacks {
    tree: Arc<SharedTree>,
    /// The node of each stack.
    nodes: Vec<u32>,
    may_need_files: bool,
}

impl SharedStacks {
    /// Adds the functions of a dataset to the tree. `symbols` needs the same tables as for [`TreeMerger::add_stacks`].
    pub fn new(tree: Arc<SharedTree>, symbols: &Symbols) -> Self {
        let of_function = {
            let mut nodes = tree.nodes.write();
            let before = nodes.bytes();
            let inserted = nodes.insert_all(&symbols.strings, &symbols.fn_tree);
            tree.used_bytes.fetch_add(nodes.bytes() - before, Ordering::Relaxed);
            inserted
        };
        let nodes = symbols.stacks.fn_node.iter().map(|node| of_function[*node as usize]).collect();
        SharedStacks { tree, nodes, may_need_files: may_need_files(&symbols.strings) }
    }

    /// See [`may_need_files`].
    pub fn may_need_files(&self) -> bool {
        self.may_need_files
    }

    /// Heap memory without the shared tree.
    pub fn bytes(&self) -> usize {
        self.nodes.capacity() * size_of::<u32>()
    }
}

/// The sums of many datasets by node of their shared trees.
#[derive(Debug, Clone, Default)]
pub struct SharedSums {
    by_tree: HashMap<ByAddress, Vec<i64>, RandomState>,
}

/// A key that is equal only to itself.
#[derive(Debug, Clone)]
struct ByAddress(Arc<SharedTree>);

impl PartialEq for ByAddress {
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for ByAddress {}

impl Hash for ByAddress {
    fn hash<H: Hasher>(&self, state: &mut H) {
        ptr::hash(Arc::as_ptr(&self.0), state);
    }
}

impl SharedSums {
    pub fn is_empty(&self) -> bool {
        self.by_tree.is_empty()
    }

    /// Adds one dataset. `stack_values[i]` is the value of stack `i`.
    pub fn add(&mut self, stacks: &SharedStacks, stack_values: &[i64]) {
        let sums = self.by_tree.entry(ByAddress(stacks.tree.clone())).or_default();
        for (value, node) in stack_values.iter().zip(&stacks.nodes) {
            if *value != 0 {
                let node = *node as usize;
                if node >= sums.len() {
                    sums.resize(node + 1, 0);
                }
                sums[node] = sums[node].saturating_add(*value);
            }
        }
    }

    pub fn merge(&mut self, other: &SharedSums) {
        for (tree, values) in &other.by_tree {
            let Some(sums) = self.by_tree.get_mut(tree) else {
                self.by_tree.insert(tree.clone(), values.clone());
                continue;
            };
            if sums.len() < values.len() {
                sums.resize(values.len(), 0);
            }
            for (sum, value) in sums.iter_mut().zip(values) {
                *sum = sum.saturating_add(*value);
            }
        }
    }

    /// Removes the sums of one tree and adds them to `into`. Returns `false` if there are none.
    ///
    /// Only stacks that match the filter count.
    pub fn move_next(&mut self, filter: &StackFilter, into: &mut TreeMerger) -> bool {
        let next = self.by_tree.extract_if(|_, _| true).next();
        let Some((ByAddress(tree), sums)) = next else { return false };
        into.add_nodes_of(&tree.nodes.read(), sums, filter);
        true
    }

    pub fn shrink_to_fit(&mut self) {
        self.by_tree.values_mut().for_each(Vec::shrink_to_fit);
        self.by_tree.shrink_to_fit();
    }

    /// Heap memory without the shared trees.
    pub fn bytes(&self) -> usize {
        let values = self.by_tree.values().map(|sums| sums.capacity() * size_of::<i64>()).sum::<usize>();
        self.by_tree.allocation_size() + values
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tree::Tree;

    /// Symbols with one stack for each path of functions.
    fn dataset(paths: &[&[&str]]) -> Symbols {
        let mut merger = TreeMerger::default();
        let mut symbols = Symbols::default();
        for path in paths {
            let node = path.iter().fold(0, |node, name| merger.add_child(node, name, 0));
            symbols.stacks.fn_node.push(node);
        }
        let Tree { parent, name, names, .. } = merger.finish();
        symbols.fn_tree.parent = parent;
        symbols.fn_tree.name = name;
        symbols.strings = names;
        symbols
    }

    #[test]
    fn shared_sums_equal_merged_datasets() {
        let datasets = [
            (dataset(&[&["main", "a"], &["main", "b", "c"]]), vec![0, 1, 2]),
            (dataset(&[&["main", "b"], &["main", "b", "c"], &["init"], &[]]), vec![0, 4, 8, 0, 100]),
            (dataset(&[&["main", "a"]]), vec![0, i64::MAX]),
        ];
        let used_bytes = Arc::default();
        let tree = Arc::new(SharedTree::new(Arc::clone(&used_bytes)));
        let (mut merged, mut sums) = (TreeMerger::default(), SharedSums::default());
        for (symbols, values) in &datasets {
            merged.add_stacks(symbols, values.clone(), &StackFilter::default());
            let mut one = SharedSums::default();
            one.add(&SharedStacks::new(tree.clone(), symbols), values);
            sums.merge(&one);
        }
        assert_eq!(tree.len(), 5);
        assert!(used_bytes.load(Ordering::Relaxed) > 0);
        let mut shared = TreeMerger::default();
        while sums.move_next(&StackFilter::default(), &mut shared) {}
        assert_eq!(shared.finish().to_bytes(), merged.finish().to_bytes());
        drop((sums, tree));
        assert_eq!(used_bytes.load(Ordering::Relaxed), 0);
    }
}
