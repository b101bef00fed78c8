//! Flame graph levels: the form in which user interfaces receive a tree.
//!
//! This code is performance-critical. `benches/resolve.rs` measures it.

use serde::{Deserialize, Serialize};

use crate::children::Children;
use crate::tree::{OTHER, Tree};

/// A tree in levels. Level 0 is one node, `total`. A node on level `i + 1` is below its parent on level `i` and within
/// its width.
///
/// A level is a list of nodes from left to right, with four numbers each:
///
/// | number | meaning |
/// |---|---|
/// | offset | distance from the end of the previous node on this level (first node: from 0) |
/// | total  | width |
/// | self   | the part of the total that belongs to no child; it is drawn on the left |
/// | name   | index in `names` |
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Flamegraph {
    /// Each name once, in the order of a depth-first traversal that visits the last child first. The first name is
    /// `total`. Truncated nodes have their own entry `other`, even if a function has the same name.
    pub names: Vec<String>,
    pub levels: Vec<Vec<i64>>,
    pub total: i64,
    /// The largest self value of a node.
    pub max_self: i64,
}

impl Flamegraph {
    /// Multiplies all values. The edges of the nodes are rounded, so they still add up. Nodes without a width are removed.
    pub fn scale(&mut self, factor: f64) {
        let scaled = |value: i64| scaled(value, factor);
        self.max_self = 0;
        for (depth, level) in self.levels.iter_mut().enumerate() {
            let mut end = 0;
            let mut scaled_end = 0;
            for &[offset, total, own, name] in std::mem::take(level).as_chunks().0 {
                let start = end + offset;
                end = start + total;
                let [left, middle, right] = [start, start + own, end].map(scaled);
                if right > left || depth == 0 {
                    level.extend([left - scaled_end, right - left, middle - left, name]);
                    scaled_end = right;
                    self.max_self = self.max_self.max(middle - left);
                }
            }
        }
        self.total = scaled(self.total);
        self.levels.retain(|level| !level.is_empty());
    }
}

pub(crate) fn scaled(value: i64, factor: f64) -> i64 {
    (value as f64 * factor).round() as i64
}

/// The name of the root.
pub(crate) const TOTAL: &str = "total";

impl Tree {
    /// Draws the tree. Children are sorted by name, and the node for truncated nodes is last. An empty tree is a root
    /// of width 0.
    pub fn flamegraph(&self) -> Flamegraph {
        let totals = self.totals();
        let children = Children::of(self);
        let mut names = NameList::new(self);
        let mut levels = Levels::<4>::default();
        let mut max_self = 0;
        // (node, level, x)
        let mut todo = vec![(0u32, 0usize, 0i64)];
        while let Some((node, level, x)) = todo.pop() {
            let i = node as usize;
            let own = self.self_values[i];
            max_self = max_self.max(own);
            levels.push(level, [x, totals[i], own, names.index(self, node)]);
            let mut x = x.saturating_add(own);
            for child in children.get(node) {
                todo.push((*child, level + 1, x));
                x = x.saturating_add(totals[*child as usize]);
            }
        }
        Flamegraph { names: names.list, levels: levels.finish([0]), total: totals[0], max_self }
    }
}

/// Names in order of first use.
pub(crate) struct NameList {
    pub(crate) list: Vec<String>,
    /// For each name id of the tree, its index in `list` or -1.
    index: Vec<i64>,
    /// Index in `list` of the name for nodes that were truncated during drawing and are not in the tree.
    cut: Option<i64>,
}

impl NameList {
    /// Creates a list with the name of the root. A function with the same name uses the same entry.
    pub(crate) fn new(tree: &Tree) -> Self {
        let mut index = vec![-1; tree.names.len()];
        if let Some(shared) = (1..tree.names.len() as u32).find(|id| tree.names.get(*id) == TOTAL) {
            index[shared as usize] = 0;
        }
        NameList { list: vec![TOTAL.to_owned()], index, cut: None }
    }

    pub(crate) fn index(&mut self, tree: &Tree, node: u32) -> i64 {
        if node == 0 {
            return 0;
        }
        let name = tree.name[node as usize];
        let known = &mut self.index[name as usize];
        if *known < 0 {
            *known = self.list.len() as i64;
            self.list.push(tree.names.get(name).to_owned());
        }
        *known
    }

    /// Returns the index of the name for truncated nodes.
    pub(crate) fn cut_index(&mut self) -> i64 {
        let list = &mut self.list;
        *self.cut.get_or_insert_with(|| {
            list.push(OTHER.to_owned());
            list.len() as i64 - 1
        })
    }
}

/// Levels during drawing, with `N` numbers per node. Each level is stored from right to left and has absolute offsets.
#[derive(Default)]
pub(crate) struct Levels<const N: usize>(Vec<Vec<[i64; N]>>);

impl<const N: usize> Levels<N> {
    pub(crate) fn push(&mut self, level: usize, group: [i64; N]) {
        if level >= self.0.len() {
            self.0.resize_with(level + 1, Vec::new);
        }
        self.0[level].push(group);
    }

    /// Reverses the levels and makes offsets relative. `sides` are the indexes of the offsets in a group; each is
    /// followed by the width.
    pub(crate) fn finish<const SIDES: usize>(self, sides: [usize; SIDES]) -> Vec<Vec<i64>> {
        let finish_level = |groups: Vec<[i64; N]>| {
            let mut end = [0i64; SIDES];
            let mut values = Vec::with_capacity(groups.len() * N);
            for mut group in groups.into_iter().rev() {
                for (end, x) in end.iter_mut().zip(sides) {
                    let start = group[x];
                    group[x] = start.saturating_sub(*end);
                    *end = start.saturating_add(group[x + 1]);
                }
                values.extend_from_slice(&group);
            }
            values
        };
        self.0.into_iter().map(finish_level).collect()
    }
}
