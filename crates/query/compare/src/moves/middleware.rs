//! Takes the requests that pass through a new or removed middleware out of it, so that only its own work remains.
//!
//! A *dispatcher* calls each middleware, which calls the dispatcher again for the next one. Inlining cannot undo that, because
//! the stacks would still have one more frame of the dispatcher.
//!
//! ```text
//!   serve;next;log;next;handler    becomes  serve;next;handler
//!   serve;next;log;write           stays, and is the cost of `log`
//! ```

use std::collections::BTreeMap;

use super::{MIN_MATCHED, Rewriter};
use crate::ids::{ByNode, FunctionId, NodeId};
use crate::sides::Sides;
use crate::stacks::NewNode;

/// Maximum number of calls from a middleware back to its dispatcher. Express has five.
const MAX_CALLS: usize = 8;
/// A side can have this part of a new middleware. A baseline whose range reaches a little beyond the deploy has 1 % of it.
const MAX_OTHER_SIDE: f64 = 0.1;

/// The way from a middleware back to its dispatcher.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Reentry {
    middleware: FunctionId,
    dispatcher: FunctionId,
}

impl Rewriter {
    /// Returns whether the stacks have changed.
    pub(super) fn bypass_middleware(&mut self) -> bool {
        let stacks = &self.moves.stacks;
        let middleware_nodes: ByNode<Option<NodeId>> = stacks.nodes().map(|node| self.middleware_above(node)).collect();
        let mut passed = self.passed_values(&middleware_nodes);
        passed.retain(|reentry, values| self.is_old_work(*reentry, *values));
        if passed.is_empty() {
            return false;
        }
        self.moves.stacks = stacks.rebuilt(|node| match middleware_nodes[node] {
            Some(above) if passed.contains_key(&self.reentry(above, node)) => NewNode::MergedInto(stacks.parent(above)),
            _ => NewNode::Of(stacks.function(node)),
        });
        for (reentry, values) in passed {
            self.totals[reentry.middleware] -= values;
        }
        true
    }

    /// Takes the function of a node for a dispatcher, and returns the node of the middleware that has led back to it: the
    /// nearest ancestor that is new or gone, and that this function has called.
    fn middleware_above(&self, node: NodeId) -> Option<NodeId> {
        let stacks = &self.moves.stacks;
        let dispatcher = stacks.function(node);
        let ancestors = stacks.stack_of(stacks.parent(node)).take(MAX_CALLS);
        let mut between = ancestors.take_while(|above| stacks.function(*above) != dispatcher);
        between.find(|above| stacks.caller(*above) == dispatcher && self.is_nearly_one_sided(stacks.function(*above)))
    }

    fn is_nearly_one_sided(&self, function: FunctionId) -> bool {
        let Sides { before, after } = self.totals[function];
        let after = after / self.scale;
        before.min(after) <= MAX_OTHER_SIDE * before.max(after) && self.is_frequent(function)
    }

    fn reentry(&self, middleware: NodeId, dispatcher: NodeId) -> Reentry {
        Reentry {
            middleware: self.moves.stacks.function(middleware),
            dispatcher: self.moves.stacks.function(dispatcher),
        }
    }

    /// Returns the values that each middleware passes back to a dispatcher.
    fn passed_values(&self, middleware_nodes: &ByNode<Option<NodeId>>) -> BTreeMap<Reentry, Sides<f64>> {
        let totals = self.moves.stacks.totals(&self.moves.stacks.self_values);
        let mut passed = BTreeMap::new();
        for (node, above) in middleware_nodes.iter() {
            if let Some(above) = above {
                *passed.entry(self.reentry(*above, node)).or_default() += totals[node];
            }
        }
        passed
    }

    /// Returns whether the dispatcher has most of the passed work on the other side too. A new template that includes others
    /// also calls the function that has called it, but that adds work to this function.
    fn is_old_work(&self, reentry: Reentry, passed: Sides<f64>) -> bool {
        let change_of = |function: FunctionId| self.totals[function].change(self.scale);
        let passed = passed.change(self.scale);
        let own_work = change_of(reentry.middleware) - passed;
        (change_of(reentry.dispatcher) - own_work) / passed < MIN_MATCHED
    }
}
