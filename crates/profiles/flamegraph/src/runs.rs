//! Merges trees that are too large for the memory. Each tree is written as a run, which is a list of nodes sorted by
//! path. The runs are merged as streams, and the result keeps only the nodes with the largest totals.
//!
//! | for each node, in pre-order, siblings by name | encoding |
//! |---|---|
//! | depth, doubled; odd for what was cut below the parent | varint |
//! | self value, total | varint |
//! | length of the name, name | varint, UTF-8 |

use std::cmp::{Ordering, Reverse};
use std::collections::BinaryHeap;
use std::io::{self, BufRead, ErrorKind, Read, Write};

use flamestore_codec::wire::put_varint;
use flamestore_stacks::tables::ROOT;

use crate::children::Children;
use crate::merge::TreeMerger;
use crate::tree::Tree;

/// Estimated memory for each node of the merged tree, including its name, the node for truncated children, and the
/// index.
pub(crate) const BYTES_PER_NODE: usize = 128;
/// Factor by which the number of nodes is reduced if their names need too much memory.
const FEWER: usize = 4;

impl Tree {
    /// Writes the tree as a run.
    pub fn write_run(&self, to: &mut impl Write) -> io::Result<()> {
        let (children, totals) = (Children::of(self), self.totals());
        let mut todo: Vec<(u32, u32)> = children.get(ROOT).iter().rev().map(|node| (*node, 1)).collect();
        let mut record = Vec::new();
        while let Some((node, depth)) = todo.pop() {
            let at = node as usize;
            let name = if self.is_cut(node) { "" } else { self.name_of(node) };
            write_node(&mut record, depth, self.is_cut(node), self.self_values[at], totals[at], name.as_bytes());
            to.write_all(&record)?;
            todo.extend(children.get(node).iter().rev().map(|child| (*child, depth + 1)));
        }
        Ok(())
    }
}

fn write_node(out: &mut Vec<u8>, depth: u32, is_cut: bool, own: i64, total: i64, name: &[u8]) {
    out.clear();
    put_varint(out, u64::from(depth) * 2 + u64::from(is_cut));
    put_varint(out, own as u64);
    put_varint(out, total as u64);
    put_varint(out, name.len() as u64);
    out.extend_from_slice(name);
}

/// Merges several runs into one.
pub fn merge_runs(runs: Vec<impl BufRead>, to: &mut impl Write) -> io::Result<()> {
    let mut record = Vec::new();
    walk(runs, |node| {
        write_node(&mut record, node.depth, node.is_cut, node.own, node.total, &node.name);
        to.write_all(&record)
    })
}

/// Merges runs into a tree of about `max_bytes` at most. `open` opens all runs at their start, and is called several
/// times.
///
/// The tree has all nodes whose total exceeds a threshold, which depends on `max_bytes`. It also has as many nodes with
/// exactly this total as fit. The other nodes are merged into one node `other` below each parent, so all totals are
/// exact.
pub fn heaviest<R: BufRead>(open: impl Fn() -> io::Result<Vec<R>>, max_bytes: usize) -> io::Result<Tree> {
    let mut max_nodes = (max_bytes / BYTES_PER_NODE).max(1);
    loop {
        let bound = Bound::of(open()?, max_nodes)?;
        // At least one node is kept, even if its name is too long.
        let max_bytes = if max_nodes == 1 { usize::MAX } else { max_bytes };
        if let Some(tree) = collect(open()?, &bound, max_bytes)? {
            return Ok(tree);
        }
        max_nodes = (max_nodes / FEWER).max(1);
    }
}

/// The nodes to keep: all with a larger total than `total`, and `ties` nodes with exactly this total.
struct Bound {
    total: i64,
    ties: usize,
}

impl Bound {
    fn of(runs: Vec<impl BufRead>, max_nodes: usize) -> io::Result<Bound> {
        let mut heaviest: BinaryHeap<Reverse<i64>> = BinaryHeap::new();
        walk(runs, |node| {
            if node.is_cut {
                return Ok(());
            }
            if heaviest.len() < max_nodes {
                heaviest.push(Reverse(node.total));
            } else if let Some(mut least) = heaviest.peek_mut()
                && node.total > least.0
            {
                *least = Reverse(node.total);
            }
            Ok(())
        })?;
        if heaviest.len() < max_nodes {
            return Ok(Bound { total: i64::MIN, ties: 0 });
        }
        let total = heaviest.peek().map_or(0, |least| least.0);
        Ok(Bound { total, ties: heaviest.iter().filter(|kept| kept.0 == total).count() })
    }
}

/// Merges the nodes to keep into a tree. Returns `None` if it needs more than `max_bytes`.
fn collect(runs: Vec<impl BufRead>, bound: &Bound, max_bytes: usize) -> io::Result<Option<Tree>> {
    let mut merger = TreeMerger::default();
    let mut cut_below = vec![0i64];
    let mut ties = bound.ties;
    // The kept nodes on the path to the last node.
    let mut open = vec![ROOT];
    let mut skipped_depth = u32::MAX;
    let mut fits = true;
    walk(runs, |node| {
        if node.depth > skipped_depth || !fits {
            return Ok(());
        }
        skipped_depth = u32::MAX;
        open.truncate(node.depth as usize);
        let parent = open.last().copied().unwrap_or(ROOT);
        let is_tie = node.total == bound.total;
        if node.is_cut || node.total < bound.total || (is_tie && ties == 0) {
            let cut = &mut cut_below[parent as usize];
            *cut = cut.saturating_add(node.total);
            skipped_depth = node.depth;
            return Ok(());
        }
        ties -= usize::from(is_tie);
        let name = std::str::from_utf8(&node.name).map_err(|e| io::Error::new(ErrorKind::InvalidData, e))?;
        open.push(merger.add_child(parent, name, node.own));
        cut_below.push(0);
        fits = merger.bytes() + cut_below.capacity() * size_of::<i64>() <= max_bytes;
        Ok(())
    })?;
    if !fits {
        return Ok(None);
    }
    let mut tree = merger.finish();
    if cut_below.iter().any(|cut| *cut != 0) {
        let other = tree.name_for_cut();
        for (parent, cut) in (0u32..).zip(cut_below).filter(|(_, cut)| *cut != 0) {
            tree.push(parent, other, cut);
        }
        tree.is_pruned = true;
    }
    Ok(Some(tree))
}

/// A node of a run, or the sum of the nodes with the same path in several runs.
#[derive(Debug, Default)]
struct Node {
    /// Depth of the node. Children of the root have depth 1.
    depth: u32,
    is_cut: bool,
    own: i64,
    total: i64,
    name: Vec<u8>,
}

impl Node {
    /// Compares the next nodes of two runs. Deeper nodes come first, because they are below a node that was already
    /// read.
    fn order(&self, other: &Node) -> Ordering {
        let key = |node: &Node| (Reverse(node.depth), node.is_cut);
        key(self).cmp(&key(other)).then_with(|| self.name.cmp(&other.name))
    }
}

struct Run<R> {
    from: R,
    next: Node,
}

impl<R: BufRead> Run<R> {
    /// Reads the next node. Returns false at the end.
    fn advance(&mut self) -> io::Result<bool> {
        if self.from.fill_buf()?.is_empty() {
            return Ok(false);
        }
        let damaged = |_| io::Error::from(ErrorKind::InvalidData);
        let depth = self.number()?;
        self.next.is_cut = depth % 2 == 1;
        self.next.depth = u32::try_from(depth / 2).map_err(damaged)?;
        self.next.own = i64::try_from(self.number()?).map_err(damaged)?;
        self.next.total = i64::try_from(self.number()?).map_err(damaged)?;
        let len = self.number()?;
        self.next.name.clear();
        let read = self.from.by_ref().take(len).read_to_end(&mut self.next.name)?;
        if read as u64 == len { Ok(true) } else { Err(ErrorKind::UnexpectedEof.into()) }
    }

    fn number(&mut self) -> io::Result<u64> {
        let mut value = 0u64;
        for shift in (0..64).step_by(7) {
            let mut byte = [0];
            self.from.read_exact(&mut byte)?;
            value |= u64::from(byte[0] & 0x7f) << shift;
            if byte[0] & 0x80 == 0 {
                return Ok(value);
            }
        }
        Err(ErrorKind::InvalidData.into())
    }
}

/// Calls `to` once for each path of the runs, in their order, with the sum of its nodes.
fn walk(runs: Vec<impl BufRead>, mut to: impl FnMut(&Node) -> io::Result<()>) -> io::Result<()> {
    let mut left = Vec::with_capacity(runs.len());
    for from in runs {
        let mut run = Run { from, next: Node::default() };
        if run.advance()? {
            left.push(run);
        }
    }
    let mut sum = Node::default();
    while let Some(first) = (0..left.len()).min_by(|a, b| left[*a].next.order(&left[*b].next)) {
        std::mem::swap(&mut sum, &mut left[first].next);
        let mut ended = !left[first].advance()?;
        if ended {
            drop(left.swap_remove(first));
        }
        let mut i = 0;
        while i < left.len() {
            // A run has each path only once.
            if left[i].next.order(&sum).is_ne() {
                i += 1;
                continue;
            }
            sum.own = sum.own.saturating_add(left[i].next.own);
            sum.total = sum.total.saturating_add(left[i].next.total);
            ended = !left[i].advance()?;
            if ended {
                drop(left.swap_remove(i));
            } else {
                i += 1;
            }
        }
        to(&sum)?;
    }
    Ok(())
}
