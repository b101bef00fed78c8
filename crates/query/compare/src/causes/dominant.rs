//! Finds the change of a function that has most of a level, such as a leak that fills a heap.
//!
//! The share of such a function can hardly change, and the few other stacks cannot show whether the load has.

use flamestore_model::QuantityKind;
use flamestore_model::frame::{CodeKind, Frame, OwnCode};

use super::{Candidate, STEADY_COST, Search};
use crate::noise::{Sums, deviance};
use crate::sides::Sides;
use crate::stacks::{ROOT, excess};

/// A dominant function has these parts of the baseline and of the change.
const MIN_PART_OF_BASELINE: f64 = 0.5;
const MIN_PART_OF_CHANGE: f64 = 0.9;
/// The size of the constant reference, in baselines. The real stacks then hardly move its ratio.
const REFERENCE: f64 = 100.0;

impl Search<'_> {
    /// Returns the smallest dominant function, if a level has changed and nothing suggests load. It is compared with a
    /// constant level, which stays in the root as the reference of the later rounds.
    pub(super) fn dominant_change(&mut self) -> Option<Candidate> {
        let whole = self.whole();
        let change = self.change_of(whole);
        let has_changed = change.abs() > self.noise.of_cost.max(STEADY_COST) * whole.before;
        if self.noise.quantity != QuantityKind::Level || !has_changed {
            return None;
        }
        let baseline = self.totals[ROOT as usize].before;
        let before = REFERENCE * baseline;
        let constant = Sums::of(Sides { before, after: before * self.expected_scale });
        let candidate = |function: u32| {
            let key = self.keys.total(function);
            let set = self.sums[key];
            let is_dominant =
                set.before >= MIN_PART_OF_BASELINE * baseline && self.change_of(set) / change >= MIN_PART_OF_CHANGE;
            // All goroutines wait in the runtime, so that names none of them.
            if function == ROOT || !is_dominant || self.is_runtime(function) {
                return None;
            }
            Some(Candidate { key, set, rest: constant, dispersion: self.noise.weight, score: deviance(set, constant) })
        };
        let mut chain: Vec<Candidate> = self.functions().filter_map(candidate).collect();
        let smallest = chain.iter().map(|c| c.set.size()).reduce(f64::min)?;
        chain.retain(|c| c.set.size() <= smallest * (1.0 + 1e-9));
        let best = self.end_of_chain(&chain).filter(|best| best.is_significant(self.noise))?;
        if self.suggests_load(&best) {
            return None;
        }
        self.own[ROOT as usize] += constant;
        self.sums = self.layout.sums(self.keys, self.stacks, &self.own);
        Some(best)
    }

    /// The other stacks suggest load if they have changed at least half as much as a dominant function. That must be beyond
    /// noise, unless the callees of the function have changed together too.
    fn suggests_load(&self, dominant: &Candidate) -> bool {
        let others = self.whole().without(dominant.set);
        let change_under_load = others.before * self.change_of(dominant.set) / dominant.set.before;
        let has_others = others.before > dominant.set.before * 1e-9;
        let have_followed = has_others && self.change_of(others) / change_under_load >= 0.5;
        if self.is_spread(dominant) {
            have_followed || !has_others
        } else {
            have_followed && deviance(others, dominant.rest) >= self.noise.threshold * self.noise.weight
        }
    }

    /// Returns whether the change of a function is in several callees, and not in its own code and one callee.
    fn is_spread(&self, candidate: &Candidate) -> bool {
        let function = self.keys.all[candidate.key].function();
        let part = |key: usize| self.change_of(self.sums[key]) / self.change_of(candidate.set);
        let calls = self.functions().filter_map(|callee| self.keys.call(function, callee));
        part(self.keys.own(function)) + calls.map(part).fold(0.0, f64::max) < MIN_PART_OF_CHANGE
    }

    /// Returns the change of some stacks against a constant level.
    fn change_of(&self, set: Sums) -> f64 {
        excess(set.values(), self.expected_scale)
    }

    fn is_runtime(&self, function: u32) -> bool {
        let frame = Frame { name: &self.names[function as usize], ..Frame::default() };
        frame.origin(OwnCode::default()).kind == CodeKind::Runtime
    }
}
