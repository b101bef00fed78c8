//! Recognises causes whose work has only moved to another caller.

use std::collections::BTreeMap;

use super::{Attribution, Search};
use crate::stacks::excess;

/// Two opposite changes are one move if their self values cancel to this degree.
const MIN_CANCELLED: f64 = 0.75;

impl Attribution {
    /// Returns whether the opposite change has about the same size, and is the same work.
    fn is_cancelled_by(&self, other: &Attribution, scale: f64) -> bool {
        let sizes = [self, other].map(|one| one.change(scale).abs());
        let mut cancelled = 0.0;
        for (function, change) in &self.leaves {
            if let Some((_, opposite)) =
                other.leaves.iter().find(|(leaf, opposite)| leaf == function && change * opposite < 0.0)
            {
                cancelled += change.abs().min(opposite.abs());
            }
        }
        let of_leaves = |one: &Attribution| one.leaves.iter().map(|(_, change)| change.abs()).sum::<f64>();
        let has_same_work = cancelled >= MIN_CANCELLED * of_leaves(self).max(of_leaves(other));
        sizes[0].min(sizes[1]) >= MIN_CANCELLED * sizes[0].max(sizes[1]) && has_same_work
    }
}

impl Search<'_> {
    /// Pairs the attributions whose work only moved: the same functions do it, below another caller.
    pub(super) fn moved(&self, attributions: &[usize], scale: f64) -> BTreeMap<usize, usize> {
        let change = |i: usize| self.attributions[i].change(scale);
        let cancels = |a: usize, b: usize| self.attributions[a].is_cancelled_by(&self.attributions[b], scale);
        let with_leaves = attributions.iter().copied().filter(|i| !self.attributions[*i].leaves.is_empty());
        let (grown, mut shrunk): (Vec<usize>, Vec<usize>) = with_leaves.partition(|i| change(*i) > 0.0);
        let mut pairs = BTreeMap::new();
        for a in grown {
            if let Some(position) = shrunk.iter().position(|b| cancels(a, *b)) {
                let b = shrunk.remove(position);
                pairs.extend([(a, b), (b, a)]);
            }
        }
        pairs
    }

    /// Returns the callee that has most of some new or vanished stacks, if these are most of it and it has kept its cost.
    /// Only its caller has changed then.
    pub(super) fn function_with_other_caller(&self, attribution: &Attribution, scale: f64) -> Option<u32> {
        let size = attribution.change(scale).abs();
        let has_kept_cost = |function: u32| {
            let total = self.totals[function as usize].values();
            MIN_CANCELLED * total.before <= size && excess(total, scale).abs() <= (1.0 - MIN_CANCELLED) * size
        };
        let mut holders =
            attribution.within.iter().filter(|(_, part)| *part >= MIN_CANCELLED).map(|(holder, _)| *holder);
        let holder = holders.find(|holder| !attribution.callers.contains(holder) && has_kept_cost(*holder));
        holder.filter(|_| attribution.best.values().has_empty_side())
    }
}
