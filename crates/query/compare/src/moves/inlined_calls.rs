//! Inlines a call on both sides if its caller changed by the opposite amount in the same callees.
//!
//! Compilers inline a function into some of its callers, or in some of the time. Both sides then have the function:
//!
//! ```text
//!           before  after
//!   a;f      1,000      0     The call of `f` by `a` has lost 1,000. Inlined, it would contribute that change to the
//!   a          500  1,500     self value of `a`, which has gained as much.
//!   b;f      1,000  1,000
//! ```
//!
//! A call contributes to several keys of its caller. A regression over them gives the part of its change that they cancel.

use std::collections::BTreeMap;

use super::{MIN_MATCHED, Rewriter};
use crate::ids::{ByKey, KeyId, NodeId};
use crate::keys::{Key, Keys, Layout};
use crate::noise::Noise;
use crate::sides::Sides;
use crate::stacks::Stacks;

/// Minimum squared z-score of the change of a call, and of the opposite change in the caller if both sides have the call. If a
/// call gains 300 samples, a caller whose 50,000 lose as many may have done so by chance, and the call stays a cause.
const MIN_EVIDENCE: f64 = 16.0;

/// The keys of the current stacks.
struct Calls<'a> {
    stacks: &'a Stacks,
    keys: &'a Keys,
    layout: Layout,
    sums: ByKey<Sides<f64>>,
    /// The dispersion of each key that has changed.
    dispersions: ByKey<Option<f64>>,
    scale: f64,
}

/// A changed call, and a key of its caller that would get some of its stacks.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Contribution {
    call: KeyId,
    key: Key,
}

/// A weighted regression through the origin: of the opposite change of each key on the change that a call would contribute.
#[derive(Default)]
struct Fit {
    products: f64,
    squares: f64,
}

impl Fit {
    /// Returns the part of the change of the call that its caller cancels.
    fn slope(&self) -> f64 {
        self.products / self.squares
    }

    /// Returns the squared z-score of the slope.
    fn evidence(&self) -> f64 {
        self.slope() * self.products
    }
}

impl Rewriter {
    pub(super) fn inline_calls(&mut self, keys: &mut Keys, noise: &Noise) {
        let calls = Calls::new(&self.moves.stacks, keys, noise, self.scale);
        let mut is_inlined = ByKey::filled(false, calls.keys.all.len());
        for (call, fit) in calls.fits(noise) {
            if let Key::Call { caller, callee } = calls.keys.all[call]
                && calls.is_cancelled(call, &fit)
            {
                is_inlined[call] = true;
                self.moves.moved.entry(callee).or_insert(caller);
            }
        }
        if is_inlined.values().any(|is_inlined| *is_inlined) {
            self.moves.stacks =
                calls.stacks.inlined(|node| calls.layout.call(node).is_some_and(|call| is_inlined[call]));
        }
    }
}

impl<'a> Calls<'a> {
    fn new(stacks: &'a Stacks, keys: &'a mut Keys, noise: &Noise, scale: f64) -> Self {
        let layout = keys.layout(stacks);
        let sums = layout.sums(keys, stacks, &stacks.self_values);
        let dispersions =
            sums.iter().map(|(key, values)| noise.dispersion_if_changed(key, *values, MIN_EVIDENCE)).collect();
        Calls { stacks, keys, layout, sums, dispersions, scale }
    }

    fn is_cancelled(&self, call: KeyId, fit: &Fit) -> bool {
        let is_evident = self.sums[call].has_empty_side() || fit.evidence() >= MIN_EVIDENCE;
        is_evident && (MIN_MATCHED..=1.0 / MIN_MATCHED).contains(&fit.slope())
    }

    /// Returns the fit of each changed call.
    fn fits(&self, noise: &Noise) -> BTreeMap<KeyId, Fit> {
        let mut fits = BTreeMap::<KeyId, Fit>::new();
        for (Contribution { call, key }, change) in
            self.contributions().into_iter().filter(|(_, change)| *change != 0.0)
        {
            // A recursive call contributes to itself, which is no evidence.
            let direct = self.keys.find(key).filter(|key| *key != call).map_or(Sides::ZERO, |key| self.sums[key]);
            let dispersion = self.dispersions[call].unwrap_or(noise.sample_weight);
            let variance = dispersion * (direct.sum() / self.scale).max(change.abs());
            let fit = fits.entry(call).or_default();
            fit.products += -change * direct.change(self.scale) / variance;
            fit.squares += change * change / variance;
        }
        fits
    }

    /// Returns the change of each contribution. The self value of the callee would become that of the caller, and the calls
    /// of the callee would become calls of the caller.
    fn contributions(&self) -> BTreeMap<Contribution, f64> {
        let stacks = self.stacks;
        let totals = stacks.totals(&stacks.self_values);
        let mut changes = BTreeMap::new();
        for node in stacks.frames() {
            if let Some(call) = self.changed_call(node) {
                let key = Key::SelfValue(stacks.caller(node));
                *changes.entry(Contribution { call, key }).or_default() += stacks.self_values[node].change(self.scale);
            }
            let parent = stacks.parent(node);
            if let Some(call) = self.changed_call(parent) {
                let key = Key::Call { caller: stacks.caller(parent), callee: stacks.function(node) };
                *changes.entry(Contribution { call, key }).or_default() += totals[node].change(self.scale);
            }
        }
        changes
    }

    /// Returns the call that leads to a node, if it has changed.
    fn changed_call(&self, node: NodeId) -> Option<KeyId> {
        self.layout.call(node).filter(|call| self.dispersions[*call].is_some())
    }
}
