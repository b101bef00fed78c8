//! Recognises attributions whose work has only moved to another caller.
//!
//! ```text
//!              before  after
//!   main;a;f    1,500    500     `a` has lost in `f` what `b` has gained there, so neither is a cause
//!   main;b;f      500  1,500
//! ```

use std::collections::BTreeMap;

use super::Review;
use crate::causes::attribution::Attribution;
use crate::ids::{AttributionId, FunctionId};
use crate::keys::Key;

/// Two opposite changes are one move if they cancel to this degree. If one caller loses 1,000 samples of a function, another
/// one that gains 1,200 has taken over its work. One that gains 1,600 is slower.
const MIN_CANCELLED: f64 = 0.75;

impl Review<'_> {
    /// Marks the pairs of a growth and a saving in which the same functions do the work.
    pub(super) fn pair_opposite_changes(&mut self, ids: &[AttributionId]) {
        let opposites = self.opposites(ids);
        for (id, opposite) in &opposites {
            self.name_other_caller(*id, *opposite);
        }
        for (id, opposite) in opposites {
            self.moved.insert(id, self.attribution(opposite).function);
        }
    }

    /// Pairs each growth with the first free saving that cancels it. Returns each pair in both directions.
    fn opposites(&self, ids: &[AttributionId]) -> BTreeMap<AttributionId, AttributionId> {
        let with_stacks = ids.iter().copied().filter(|id| self.attribution(*id).has_stacks());
        let (growths, mut savings): (Vec<_>, Vec<_>) = with_stacks.partition(|id| self.change_of(*id) > 0.0);
        let mut opposites = BTreeMap::new();
        for growth in growths {
            if let Some(position) = savings.iter().position(|saving| self.cancel(growth, *saving)) {
                let saving = savings.remove(position);
                opposites.insert(growth, saving);
                opposites.insert(saving, growth);
            }
        }
        opposites
    }

    /// Returns whether two opposite changes have about the same size, and are the same work.
    fn cancel(&self, growth: AttributionId, saving: AttributionId) -> bool {
        let gained = self.change_of(growth).abs();
        let lost = self.change_of(saving).abs();
        gained.min(lost) >= MIN_CANCELLED * gained.max(lost)
            && have_same_work(self.attribution(growth), self.attribution(saving))
    }

    /// Makes a pair name both callers. If one attribution is the call from `a` to `f`, and its opposite is `f` itself, the result
    /// would say that work moved from `a` to `f`. So the opposite gets the name of `b`, the main caller of `f` in its stacks.
    fn name_other_caller(&mut self, id: AttributionId, opposite: AttributionId) {
        let key = self.input.key(self.attribution(id).best.key);
        let opposite = &mut self.search.attributions[opposite];
        if matches!(key, Key::Call { callee, .. } if callee == opposite.function) {
            opposite.function = opposite.caller.unwrap_or(opposite.function);
        }
    }

    /// Marks new or vanished stacks as moved if they only give an old function another caller. If `main;f` becomes `main;retry;f`,
    /// and `f` costs as much as before, `retry` is no cause. This needs no opposite attribution.
    pub(super) fn find_changed_callers(&mut self, ids: &[AttributionId]) {
        for &id in ids {
            if let Some(callee) = self.callee_with_other_caller(self.attribution(id)) {
                self.moved.insert(id, callee);
            }
        }
    }

    /// Returns the old function to which some new or vanished stacks give another caller. All of these must be true:
    ///
    /// - it is called within these stacks, and has most of their change;
    /// - that change is most of its former total;
    /// - its total has hardly changed.
    fn callee_with_other_caller(&self, attribution: &Attribution) -> Option<FunctionId> {
        if !attribution.best.set.has_empty_side() {
            return None;
        }
        let size = attribution.change(self.scale).abs();
        let with_most = attribution.parts.iter().filter(|one| one.part >= MIN_CANCELLED).map(|one| one.function);
        with_most.filter(|function| !attribution.callers.contains(function)).find(|callee| {
            let total = self.input.totals[*callee];
            MIN_CANCELLED * total.before <= size && total.change(self.scale).abs() <= (1.0 - MIN_CANCELLED) * size
        })
    }
}

/// Returns whether the self values of the same functions have most of both changes, in opposite directions.
fn have_same_work(growth: &Attribution, saving: &Attribution) -> bool {
    let mut cancelled = 0.0;
    for one in &growth.self_changes {
        let of_saving = saving.self_changes.iter().find(|other| other.function == one.function);
        if let Some(opposite) = of_saving.filter(|other| one.change * other.change < 0.0) {
            cancelled += one.change.abs().min(opposite.change.abs());
        }
    }
    let size = |attribution: &Attribution| attribution.self_changes.iter().map(|one| one.change.abs()).sum::<f64>();
    cancelled >= MIN_CANCELLED * size(growth).max(size(saving))
}
