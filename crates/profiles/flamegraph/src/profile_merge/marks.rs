//! Sums the stacks that contain marked locations. A stack counts once for each mark, also with recursion.

use flamestore_stacks::tables::ROOT;

use crate::profile_merge::{NONE, ProfileMerge};
use crate::tree::sum_up;

/// The cost of a piece of code.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CodeCost {
    /// The value of the stacks that end in the code.
    pub self_value: i64,
    /// The value of the stacks that contain the code.
    pub total: i64,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Mark {
    pub(super) location: u32,
    /// The index of the cost that the location adds to.
    pub(super) key: usize,
    /// Whether stacks that end in the location end in the marked code. They do not if it has an inlined call there.
    pub(super) is_leaf: bool,
}

impl ProfileMerge {
    /// Returns the cost of each of `keys` keys. `marks` must be sorted by location, and a location may have only one
    /// leaf mark for a key.
    pub(super) fn cost_of_marks(&self, marks: &[Mark], keys: usize) -> Vec<CodeCost> {
        let mut costs = vec![CodeCost::default(); keys];
        let (parent, location) = (&self.tables.parent, &self.tables.location);
        if marks.is_empty() || self.values.len() < parent.len() {
            return costs;
        }
        let mut first_mark = vec![0u32; self.tables.locations.len() + 1];
        marks.iter().for_each(|mark| first_mark[mark.location as usize + 1] += 1);
        (1..first_mark.len()).for_each(|at| first_mark[at] += first_mark[at - 1]);
        let marks_of = |node: usize| {
            let at = location[node] as usize;
            &marks[first_mark[at] as usize..first_mark[at + 1] as usize]
        };
        let (mut next_child, mut sibling) = (vec![NONE; parent.len()], vec![NONE; parent.len()]);
        for node in 1..parent.len() {
            sibling[node] = std::mem::replace(&mut next_child[parent[node] as usize], node as u32);
        }
        let totals = sum_up(parent, self.values.clone());
        // The number of marks of each key on the path to the current node.
        let mut open = vec![0u32; keys];
        let mut node = ROOT as usize;
        loop {
            let child = next_child[node];
            if child != NONE {
                next_child[node] = sibling[child as usize];
                node = child as usize;
                for mark in marks_of(node) {
                    let cost = &mut costs[mark.key];
                    if mark.is_leaf {
                        cost.self_value = cost.self_value.saturating_add(self.values[node]);
                    }
                    if open[mark.key] == 0 {
                        cost.total = cost.total.saturating_add(totals[node]);
                    }
                    open[mark.key] += 1;
                }
            } else if node == ROOT as usize {
                return costs;
            } else {
                marks_of(node).iter().for_each(|mark| open[mark.key] -= 1);
                node = parent[node] as usize;
            }
        }
    }
}
