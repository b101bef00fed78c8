//! Truncation: the heaviest nodes are kept, and the others become one node `other` per parent.
//!
//! Only the final merged tree is truncated. Truncating parts before merging would lose nodes that are light in each
//! part but heavy in the sum.

use crate::tree::Tree;

/// Marks a truncated node.
const CUT: u32 = u32::MAX;

/// Number of truncation passes. After the first pass, each parent that lost children has a node `other`, so there may
/// be twice as many nodes as requested. The second pass counts these nodes, too. Exactly two passes reproduce the
/// recorded responses of Pyroscope, which truncates at least in the block and in the response.
const CUTS: usize = 2;

impl Tree {
    /// Keeps about `max_nodes` nodes, not counting the root. 0 keeps all.
    ///
    /// The threshold is the `max_nodes`-th largest total. Nodes with the same total are kept, so the result may have
    /// more nodes. The removed children of a parent become one child `other`, which also includes the `other` of an
    /// earlier truncation. The result is then truncated again in the same way. The total does not change.
    pub fn truncate(&mut self, max_nodes: usize) {
        for _ in self.cuts..CUTS {
            self.cut(max_nodes, usize::MAX);
        }
        self.cuts = CUTS;
    }

    /// Keeps about `max_nodes` nodes during merging, to limit the memory. Nodes that are added later are not merged
    /// with the removed ones.
    pub(crate) fn prune(&mut self, max_nodes: usize) {
        self.cut(max_nodes.max(1), max_nodes);
        self.is_pruned = true;
        self.forget_unused_names();
    }

    /// Truncates the tree once. Keeps `ties` of the nodes whose total equals the threshold.
    fn cut(&mut self, max_nodes: usize, mut ties: usize) {
        if max_nodes == 0 || self.len() <= max_nodes {
            return;
        }
        let totals = self.totals();
        // Nodes that represent pruned nodes do not count, because the exact tree does not have them.
        let counts = |node: &u32| !self.is_pruned || !self.is_cut(*node);
        let counted = (1..totals.len() as u32).filter(counts).map(|node| totals[node as usize]);
        let min = smallest_kept(counted.collect(), max_nodes);

        let names = std::mem::take(&mut self.names);
        let mut kept = Tree { names, cut_name: self.cut_name, cuts: self.cuts, ..Tree::default() };
        let mut cut_below = vec![0i64];
        let mut new_nodes = vec![CUT; self.parent.len()];
        new_nodes[0] = 0;
        for node in 1..self.parent.len() {
            let up = new_nodes[self.parent[node] as usize];
            if up == CUT {
                continue;
            }
            let is_kept = totals[node] > min || (totals[node] == min && ties > 0);
            if is_kept && !self.is_cut(node as u32) {
                ties -= usize::from(totals[node] == min);
                new_nodes[node] = kept.parent.len() as u32;
                kept.push(up, self.name[node], self.self_values[node]);
                cut_below.push(0);
            } else {
                let other = &mut cut_below[up as usize];
                *other = other.saturating_add(totals[node]);
            }
        }
        let other = kept.name_for_cut();
        for (node, value) in cut_below.into_iter().enumerate() {
            if value != 0 {
                kept.push(node as u32, other, value);
            }
        }
        *self = kept;
    }
}

/// Returns the `max_nodes`-th largest total, or 0 if there are not more nodes than that.
///
/// A child is never heavier than its parent. Therefore all ancestors of a node that reaches this total reach it, too.
pub(crate) fn smallest_kept(mut totals: Vec<i64>, max_nodes: usize) -> i64 {
    if max_nodes == 0 || totals.len() <= max_nodes {
        return 0;
    }
    *totals.select_nth_unstable_by(max_nodes - 1, |a, b| b.cmp(a)).1
}
