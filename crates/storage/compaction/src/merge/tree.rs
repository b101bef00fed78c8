//! Merges several trees in pre-order into one, in a single pass. It keeps one node per source and level in memory.

use std::cmp::Reverse;

use flamestore_block::read::source::DatasetSource;
use flamestore_model::Fault;

use crate::merge::bits::Bits;
use crate::merge::heap::Heap;
use crate::merge::ids::{Ids, IdsBuilder};

/// A node of a source tree.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Node {
    pub(crate) parent_delta: u32,
    /// Siblings are sorted by this key.
    pub(crate) key: u32,
    pub(crate) payload: u32,
}

/// The path from the root to the last node that was read.
pub(crate) struct Path<T> {
    /// Id, key and data of each node, starting with the root.
    nodes: Vec<(u32, u32, T)>,
    next: u32,
}

impl<T: Default> Path<T> {
    pub(crate) fn root() -> Self {
        Path { nodes: vec![(0, 0, T::default())], next: 1 }
    }

    /// Moves to the next node and returns its id. Returns `None` if the tree is not in pre-order or siblings are not
    /// sorted.
    pub(crate) fn enter(&mut self, node: Node, with: T) -> Option<u32> {
        let id = self.next;
        let parent = id.checked_sub(node.parent_delta).filter(|parent| *parent < id)?;
        let mut sibling = None;
        while self.nodes.last()?.0 > parent {
            sibling = self.nodes.pop();
        }
        let in_order = self.nodes.last()?.0 == parent && sibling.is_none_or(|(_, key, _)| key < node.key);
        self.next = id.checked_add(1)?;
        self.nodes.push((id, node.key, with));
        in_order.then_some(id)
    }

    /// The depth of the current node. The root has depth 0.
    pub(crate) fn depth(&self) -> usize {
        self.nodes.len() - 1
    }

    /// Iterates from the current node upwards, without the root.
    pub(crate) fn upwards(&mut self) -> impl Iterator<Item = (u32, &mut T)> {
        self.nodes.iter_mut().skip(1).rev().map(|(id, _, with)| (*id, with))
    }
}

pub(crate) type Read<'a> = dyn FnMut() -> Result<Option<Node>, Fault> + 'a;
pub(crate) type Translate<'a> = dyn FnMut(Node) -> Result<(u32, u32), Fault> + 'a;

/// One of the trees.
pub(crate) struct Branch<'a> {
    pub(crate) source: &'a DatasetSource,
    /// The name of the table in errors.
    pub(crate) what: &'static str,
    /// Reads the next node, with the ids of the source.
    pub(crate) read: Box<Read<'a>>,
    /// Returns the new key and payload of a node.
    pub(crate) translate: Box<Translate<'a>>,
    pub(crate) used: &'a Bits,
    pub(crate) ids: IdsBuilder,
}

/// The position of a branch. Deeper nodes come first, because open subtrees must be finished, then smaller keys.
type Position = (Reverse<usize>, u32);

/// Calls `to` with parent delta, key and payload of each node of the merged tree. Ids start at 1. Returns the new ids
/// by old ids for each branch, including the root.
pub(crate) fn merge(
    mut branches: Vec<Branch<'_>>,
    to: &mut dyn FnMut(u32, u32, u32) -> Result<(), Fault>,
) -> Result<Vec<Ids>, Fault> {
    let mut paths: Vec<Path<()>> = branches.iter().map(|_| Path::root()).collect();
    let mut positions: Vec<Position> = vec![(Reverse(0), 0); branches.len()];
    let mut payloads = vec![0; branches.len()];
    let mut there = Vec::new();
    for (i, branch) in branches.iter_mut().enumerate() {
        branch.ids.push(0)?;
        if branch.next(&mut paths[i], &mut positions[i], &mut payloads[i])? {
            there.push(i as u32);
        }
    }
    let before = |positions: &[Position], a: u32, b: u32| (positions[a as usize], a) < (positions[b as usize], b);
    let mut heap = Heap::of(there.into_iter(), |a, b| before(&positions, a, b));
    // The ids on the path to the last node that was written.
    let mut open = vec![0u32];
    let mut same_position = Vec::new();
    let mut next = 1u32;
    while let Some(first) = heap.first() {
        let position @ (Reverse(depth), key) = positions[first as usize];
        open.truncate(depth);
        let parent = open.last().copied().unwrap_or(0);
        to(next - parent, key, payloads[first as usize])?;
        open.push(next);
        // All branches at this position are removed before any of them moves on, because children come before siblings.
        same_position.clear();
        while let Some(i) = heap.first().filter(|i| positions[*i as usize] == position) {
            same_position.push(i);
            heap.pop(|a, b| before(&positions, a, b));
        }
        for &i in &same_position {
            let at = i as usize;
            branches[at].ids.push(next)?;
            if branches[at].next(&mut paths[at], &mut positions[at], &mut payloads[at])? {
                heap.push(i, |a, b| before(&positions, a, b));
            }
        }
        next = next.checked_add(1).ok_or_else(too_many)?;
    }
    branches.into_iter().map(|branch| branch.ids.finish()).collect()
}

impl Branch<'_> {
    /// Moves to the next used node. Returns false at the end.
    fn next(&mut self, path: &mut Path<()>, position: &mut Position, payload: &mut u32) -> Result<bool, Fault> {
        while let Some(node) = (self.read)()? {
            let id = path.enter(node, ()).ok_or_else(|| self.source.out_of_order(self.what))?;
            if self.used.get(id) {
                let (key, translated) = (self.translate)(node)?;
                *position = (Reverse(path.depth()), key);
                *payload = translated;
                return Ok(true);
            }
            self.ids.skip()?;
        }
        Ok(false)
    }
}

#[cold]
fn too_many() -> Fault {
    Fault::internal("a service has more than 4294967295 stacks in one block: make smaller blocks")
}
