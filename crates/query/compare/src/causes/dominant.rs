//! Finds the change of a function that has most of a level, such as a leak that fills a heap.
//!
//! The share of such a function can hardly change, and the few other stacks cannot show whether the load has.

use flamestore_model::QuantityKind;
use flamestore_model::frame::{CodeKind, Frame, OwnCode};

use super::{Candidate, STEADY_COST, Search};
use crate::keys::Key;
use crate::noise::{Sums, deviance};
use crate::sides::Sides;
use crate::stacks::{ROOT, excess};

/// A dominant function has these parts of the baseline and of the change.
const MIN_BASELINE: f64 = 0.5;
const MIN_CHANGE: f64 = 0.9;
/// The size of the constant reference, in baselines. The real stacks then hardly move its ratio.
const REFERENCE: f64 = 100.0;

impl Search<'_> {
    /// Returns the smallest dominant function, if a level has changed and its other stacks have not. It is compared with a
    /// constant level, which stays in the root as the reference of the later rounds.
    pub(super) fn dominant_change(&mut self) -> Option<Candidate> {
        let whole = self.whole();
        let change = excess(whole.values(), self.expected_scale);
        let has_changed = change.abs() > self.noise.of_cost.max(STEADY_COST) * whole.before;
        if self.noise.quantity != QuantityKind::Level || !has_changed {
            return None;
        }
        let baseline = self.totals[ROOT as usize].before;
        let before = REFERENCE * baseline;
        let constant = Sums::of(Sides { before, after: before * self.expected_scale });
        let is_dominant = |key: &usize| {
            let set = self.sums[*key];
            set.before >= MIN_BASELINE * baseline && excess(set.values(), self.expected_scale) / change >= MIN_CHANGE
        };
        let candidate = |key: usize| {
            let set = self.sums[key];
            Candidate { key, set, rest: constant, dispersion: self.noise.weight, score: deviance(set, constant) }
        };
        let keys = (0..self.keys.all.len()).filter(is_dominant).filter(|key| self.is_nameable(*key));
        let mut chain: Vec<Candidate> = keys.map(candidate).collect();
        let smallest = chain.iter().map(|c| c.set.size()).reduce(f64::min)?;
        chain.retain(|c| c.set.size() <= smallest * (1.0 + 1e-9));
        let best = self.end_of_chain(&chain).filter(|best| best.is_significant(self.noise))?;

        let others = whole.without(best.set);
        let have_followed = excess(others.values(), self.expected_scale) * change > 0.0
            && deviance(others, constant) >= self.noise.threshold * self.noise.weight;
        if have_followed {
            return None;
        }
        self.own[ROOT as usize] += constant;
        self.sums = self.layout.sums(self.keys, self.stacks, &self.own);
        Some(best)
    }

    /// A function that starts all stacks says nothing about them. Nor does the runtime, in which all goroutines wait.
    fn is_nameable(&self, key: usize) -> bool {
        let function = self.keys.all[key].function();
        let has_all = self.totals[function as usize].size() >= self.totals[ROOT as usize].size() * (1.0 - 1e-9);
        let is_specific = match self.keys.all[key] {
            Key::Total(_) => !has_all,
            Key::Own(_) => true,
            Key::Call(..) => false,
        };
        let frame = Frame { name: &self.names[function as usize], ..Frame::default() };
        function != ROOT && is_specific && frame.origin(OwnCode::default()).kind != CodeKind::Runtime
    }
}
