//! Computes the keys that the work of one-sided functions would have if all of them were inlined into their callers.
//!
//! With `f` and `g` on only one side, and `a` and `x` on both:
//!
//! ```text
//!   stack        would be   so `f` contributes to
//!   a;f;g        a          the self value of `a`
//!   a;f;g;x;…    a;x;…      the call of `x` by `a`
//! ```
//!
//! Consecutive one-sided frames form a *chain*. Its outermost function, the *head*, stands for all of it. The key to which a
//! head contributes most is its *position*.

use std::collections::BTreeMap;

use foldhash::HashMap;

use super::Rewriter;
use crate::ids::{ByNode, FunctionId};
use crate::keys::Key;
use crate::sides::Sides;
use crate::stacks::Stacks;

pub(super) struct IfInlined {
    /// The head of the chain of each node. The root stands for none.
    pub(super) heads: ByNode<FunctionId>,
    /// The value of each contribution.
    pub(super) contributions: BTreeMap<Contribution, f64>,
    /// The values of each key that gets a contribution.
    pub(super) values: HashMap<Key, InlinedValues>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Contribution {
    pub(super) head: FunctionId,
    pub(super) key: Key,
}

#[derive(Clone, Copy, Default)]
pub(super) struct InlinedValues {
    /// The value that the key has without inlining.
    pub(super) direct: Sides<f64>,
    /// The value that all heads contribute.
    pub(super) contributed: Sides<f64>,
}

impl IfInlined {
    fn contribute(&mut self, head: FunctionId, key: Key, value: Sides<f64>) {
        if head != FunctionId::ROOT && value != Sides::ZERO {
            *self.contributions.entry(Contribution { head, key }).or_default() += value.sum();
            self.values.entry(key).or_default().contributed += value;
        }
    }

    fn add_direct_values(&mut self, stacks: &Stacks, totals: &ByNode<Sides<f64>>) {
        for node in stacks.frames().filter(|node| self.heads[*node] == FunctionId::ROOT) {
            let function = stacks.function(node);
            if let Some(values) = self.values.get_mut(&Key::SelfValue(function)) {
                values.direct += stacks.self_values[node];
            }
            if let Some(values) = self.values.get_mut(&Key::Call { caller: stacks.caller(node), callee: function }) {
                values.direct += totals[node];
            }
        }
    }

    /// Returns the position of each head. Of equal contributions, the first counts.
    fn positions(&self) -> BTreeMap<FunctionId, Key> {
        let mut largest = BTreeMap::<FunctionId, Contribution>::new();
        for (contribution, value) in &self.contributions {
            let known = largest.entry(contribution.head).or_insert(*contribution);
            if *value > self.contributions[known] {
                *known = *contribution;
            }
        }
        largest.into_values().map(|Contribution { head, key }| (head, key)).collect()
    }
}

impl Rewriter {
    pub(super) fn if_inlined(&self) -> IfInlined {
        let stacks = &self.moves.stacks;
        let totals = stacks.totals(&stacks.self_values);
        let heads = ByNode::filled(FunctionId::ROOT, stacks.len());
        let mut result = IfInlined { heads, contributions: BTreeMap::new(), values: HashMap::default() };
        // The innermost function in the stack of each node that both sides have.
        let mut shared = ByNode::filled(FunctionId::ROOT, stacks.len());
        for node in stacks.frames() {
            let parent = stacks.parent(node);
            let function = stacks.function(node);
            if self.only_side(function).is_some() {
                shared[node] = shared[parent];
                result.heads[node] = result.heads[parent].unless_root().unwrap_or(function);
                result.contribute(result.heads[node], Key::SelfValue(shared[node]), stacks.self_values[node]);
            } else {
                shared[node] = function;
                let call = Key::Call { caller: shared[parent], callee: function };
                result.contribute(result.heads[parent], call, totals[node]);
            }
        }
        result.add_direct_values(stacks, &totals);
        result
    }

    /// Groups the heads by position and by side. Leaves out those that a side may lack by chance.
    pub(super) fn by_position(&self, if_inlined: &IfInlined) -> BTreeMap<Key, Sides<Vec<FunctionId>>> {
        let mut groups: BTreeMap<Key, Sides<Vec<FunctionId>>> = BTreeMap::new();
        for (head, position) in if_inlined.positions() {
            if let Some(side) = self.certain_only_side(head) {
                groups.entry(position).or_default()[side].push(head);
            }
        }
        groups
    }
}
