//! Takes the requests that pass through a new or removed middleware out of it, so that only its own work remains.
//!
//! A dispatcher calls each middleware, which calls the dispatcher again for the next one. Inlining cannot undo that, because the
//! stacks would still have one more frame of the dispatcher.

use std::collections::BTreeMap;

use super::{MIN_MATCHED, Undoing};
use crate::sides::Sides;
use crate::stacks::{ROOT, excess};

/// Maximum number of calls from a middleware back to its dispatcher. Express has five.
const MAX_CALLS: usize = 8;
/// A side can have this part of a new middleware, if its range reaches a little beyond the change.
const MAX_OTHER_SIDE: f64 = 0.1;

impl Undoing {
    /// Returns whether the stacks have changed.
    pub(super) fn bypass_middleware(&mut self) -> bool {
        let stacks = &self.moves.stacks;
        let middleware_nodes = Vec::from_iter((0..stacks.len()).map(|node| self.middleware_above(node)));
        let totals = stacks.totals(&stacks.self_values);
        // The values that each middleware passes back to a dispatcher.
        let mut passed = BTreeMap::<(u32, u32), Sides<f64>>::new();
        for (node, above) in middleware_nodes.iter().enumerate() {
            if let Some(above) = above {
                *passed.entry((stacks.function[*above], stacks.function[node])).or_default() += totals[node];
            }
        }
        passed.retain(|(middleware, dispatcher), values| self.is_old_work(*middleware, *dispatcher, *values));
        if passed.is_empty() {
            return false;
        }
        let bypass = |node: usize| {
            let above = middleware_nodes[node]?;
            passed.contains_key(&(stacks.function[above], stacks.function[node])).then(|| stacks.parent[above])
        };
        self.moves.stacks = stacks.joined_with_ancestors(bypass);
        for ((middleware, _), values) in passed {
            self.totals[middleware as usize] -= values;
        }
        true
    }

    /// Returns the nearest node above one that is new or gone, and whose caller has the function of that one.
    fn middleware_above(&self, node: usize) -> Option<usize> {
        let stacks = &self.moves.stacks;
        let parent = |node: &usize| Some(stacks.parent[*node] as usize).filter(|parent| *parent != ROOT as usize);
        let dispatcher = stacks.function[node];
        let ancestors = std::iter::successors(parent(&node), parent).take(MAX_CALLS);
        let mut between = ancestors.take_while(|above| stacks.function[*above] != dispatcher);
        between.find(|above| stacks.caller(*above) == dispatcher && self.is_nearly_one_sided(stacks.function[*above]))
    }

    fn is_nearly_one_sided(&self, function: u32) -> bool {
        let Sides { before, after } = self.totals[function as usize];
        let after = after / self.scale;
        before.min(after) <= MAX_OTHER_SIDE * before.max(after) && self.expected(function) >= self.min_value
    }

    /// A new template that includes others also calls the function that has called it. But that adds work to this function.
    fn is_old_work(&self, middleware: u32, dispatcher: u32, passed: Sides<f64>) -> bool {
        let change_of = |function: u32| excess(self.totals[function as usize], self.scale);
        let passed = excess(passed, self.scale);
        let own_work = change_of(middleware) - passed;
        (change_of(dispatcher) - own_work) / passed < MIN_MATCHED
    }
}
