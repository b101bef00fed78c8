//! Finds the children of tree nodes.

use std::hash::BuildHasher;

use foldhash::fast::RandomState;
use hashbrown::HashTable;

/// An index of the nodes of a tree by parent and key, for example by function name. The tree has a column of parents and
/// one of keys.
///
/// A node directly after its parent is found without the hash table. Most nodes of deep stacks are of this kind, so the
/// index takes little memory, and following a stack needs few hashes.
#[derive(Debug, Clone, Default)]
pub struct ChildIndex {
    /// The other nodes.
    nodes: HashTable<u32>,
    hasher: RandomState,
}

impl ChildIndex {
    /// Creates the index of an existing tree.
    pub fn of(parents: &[u32], keys: &[u32]) -> Self {
        let is_indexed = |node: &u32| !follows_parent(parents, *node);
        let mut index = ChildIndex::default();
        let count = (1..parents.len() as u32).filter(is_indexed).count();
        index.nodes.reserve(count, |_| 0);
        (1..parents.len() as u32).filter(is_indexed).for_each(|node| index.insert(parents, keys, node));
        index
    }

    #[inline]
    pub fn find(&self, parents: &[u32], keys: &[u32], parent: u32, key: u32) -> Option<u32> {
        let next = parent as usize + 1;
        if parents.get(next) == Some(&parent) && keys[next] == key {
            return Some(next as u32);
        }
        let wanted = pair(parent, key);
        self.nodes.find(self.hasher.hash_one(wanted), |&node| pair_of(parents, keys, node) == wanted).copied()
    }

    /// Adds a node that is already in the columns.
    #[inline]
    pub fn insert(&mut self, parents: &[u32], keys: &[u32], node: u32) {
        if follows_parent(parents, node) {
            return;
        }
        let hash = |node: &u32| self.hasher.hash_one(pair_of(parents, keys, *node));
        self.nodes.insert_unique(hash(&node), node, hash);
    }

    /// Heap memory in bytes.
    pub fn bytes(&self) -> usize {
        self.nodes.allocation_size()
    }
}

fn follows_parent(parents: &[u32], node: u32) -> bool {
    parents[node as usize] + 1 == node
}

fn pair_of(parents: &[u32], keys: &[u32], node: u32) -> u64 {
    pair(parents[node as usize], keys[node as usize])
}

fn pair(parent: u32, key: u32) -> u64 {
    u64::from(parent) << 32 | u64::from(key)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn every_child_is_found_and_no_other(steps in proptest::collection::vec((0u32..40, 0u32..5), 0..200)) {
            let (mut parents, mut keys) = (vec![0], vec![u32::MAX]);
            let mut index = ChildIndex::default();
            for (parent, key) in steps {
                let parent = parent % parents.len() as u32;
                let expected = (1..parents.len()).find(|&node| (parents[node], keys[node]) == (parent, key));
                prop_assert_eq!(index.find(&parents, &keys, parent, key), expected.map(|node| node as u32));
                if expected.is_none() {
                    parents.push(parent);
                    keys.push(key);
                    index.insert(&parents, &keys, parents.len() as u32 - 1);
                }
            }
            let rebuilt = ChildIndex::of(&parents, &keys);
            for node in 1..parents.len() {
                prop_assert_eq!(rebuilt.find(&parents, &keys, parents[node], keys[node]), Some(node as u32));
            }
            prop_assert_eq!(rebuilt.nodes.len(), index.nodes.len());
        }
    }

    #[test]
    fn a_single_stack_takes_no_memory() {
        let (parents, keys) = ([0, 0, 1, 2, 3], [0, 7, 7, 7, 7]);
        let index = ChildIndex::of(&parents, &keys);
        assert_eq!((index.bytes(), index.find(&parents, &keys, 3, 7)), (0, Some(4)));
    }
}
