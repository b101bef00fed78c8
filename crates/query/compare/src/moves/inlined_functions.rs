//! Inlines the one-sided functions whose work the other side has at the same position.
//!
//! ```text
//!             before  after
//!   a;f;x         60      0     `f` would contribute 60 to the call of `x`, and 40 to the self value of `a`.
//!   a;f           40      0     The right side has that much more in both, so `f` was inlined.
//!   a;x            0     60
//!   a             50     90
//! ```
//!
//! [`if_inlined`](super::if_inlined) defines heads, contributions and positions.

use foldhash::{HashMap, HashSet};

use super::if_inlined::{Contribution, IfInlined, InlinedValues};
use super::{MIN_MATCHED, Rewriter};
use crate::ids::{ByNode, FunctionId, NodeId};
use crate::sides::Side;

/// Weighted sums over the keys to which a head contributes.
#[derive(Default)]
struct Match {
    /// The value that the side of the head has in one-sided frames.
    contributed: f64,
    /// The value that the other side has beyond the direct value of the head's side.
    found: f64,
}

/// The inlined nodes of a function.
#[derive(Default)]
struct InlinedNodes {
    sum: f64,
    /// The total of the largest one, and the function that gets its work.
    largest: f64,
    caller_of_largest: FunctionId,
}

impl Rewriter {
    pub(super) fn inline_functions(&mut self, if_inlined: IfInlined) {
        let matched = self.matched_heads(&if_inlined);
        self.pair_by_size(&if_inlined, &matched);
        let is_inlined = |node: NodeId| matched.contains(&if_inlined.heads[node]);
        let inlined = self.inlined_nodes(is_inlined);
        for (function, nodes) in &inlined {
            if nodes.sum >= MIN_MATCHED * self.totals[*function].sum() {
                self.moves.moved.entry(*function).or_insert(nodes.caller_of_largest);
            }
        }
        if !inlined.is_empty() {
            self.moves.stacks = self.moves.stacks.inlined(is_inlined);
        }
    }

    /// Returns the heads for which the other side has enough of the work.
    fn matched_heads(&self, if_inlined: &IfInlined) -> HashSet<FunctionId> {
        let mut matches: HashMap<FunctionId, Match> = HashMap::default();
        for (Contribution { head, key }, value) in &if_inlined.contributions {
            let Some(side) = self.only_side(*head) else { continue };
            let InlinedValues { direct, contributed } = if_inlined.values[key];
            let to_this_side = if side == Side::Right { self.scale } else { 1.0 / self.scale };
            let on_other_side = (direct[side.other()] + contributed[side.other()]) * to_this_side;
            // A key counts less if other stacks add their noise to it.
            let weight = value / (direct[side] + contributed[side]);
            let sums = matches.entry(*head).or_default();
            sums.found += weight * (on_other_side - direct[side]);
            sums.contributed += weight * contributed[side];
        }
        matches.retain(|_, sums| sums.found >= MIN_MATCHED * sums.contributed);
        matches.into_keys().collect()
    }

    /// Several functions at one position may have been renamed. They are inlined, but each row names the function of the
    /// other side that has the same rank by size.
    fn pair_by_size(&mut self, if_inlined: &IfInlined, matched: &HashSet<FunctionId>) {
        for mut group in self.by_position(if_inlined).into_values() {
            for heads in [&mut group.before, &mut group.after] {
                heads.retain(|head| matched.contains(head));
                heads.sort_by(|a, b| self.size(*b).total_cmp(&self.size(*a)));
            }
            for (old, new) in group.before.into_iter().zip(group.after) {
                self.moves.moved.insert(old, new);
                self.moves.moved.insert(new, old);
            }
        }
    }

    fn inlined_nodes(&self, is_inlined: impl Fn(NodeId) -> bool) -> HashMap<FunctionId, InlinedNodes> {
        let stacks = &self.moves.stacks;
        let totals = stacks.totals(&stacks.self_values);
        // The function that has the work of each node after the inlining.
        let mut hosts: ByNode<FunctionId> = stacks.nodes().map(|node| stacks.function(node)).collect();
        let mut by_function: HashMap<FunctionId, InlinedNodes> = HashMap::default();
        for node in stacks.frames().filter(|node| is_inlined(*node)) {
            hosts[node] = hosts[stacks.parent(node)];
            let total = totals[node].sum();
            let nodes = by_function.entry(stacks.function(node)).or_default();
            nodes.sum += total;
            if total > nodes.largest {
                nodes.largest = total;
                nodes.caller_of_largest = hosts[node];
            }
        }
        by_function
    }
}
