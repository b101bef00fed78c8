//! Measures how much the other functions differ between two sides. That shows how much builds differ.
//!
//! The work of the runtime is left out, because a regression also causes more of that.

use flamestore_compare::{CauseStacks, Explanation, MAX_CALLER_SHARE, Side, Sides};

use super::MAX_CAUSES;
use super::proposal::{Proposal, keys_of};
use crate::cause_site::lost_share;
use crate::function_shares::{FunctionShares, Key, values_without};
use crate::statistics::{Share, excess_variance};
use crate::suspect::Suspect;

/// If a caller has lost code with this part of the change of a cause, it must grow by this many standard deviations of sampling.
const MIN_LOST: f64 = 0.25;
const MIN_CALLER_SCORE: f64 = 2.0;
/// Unchanged code scatters by less than this relative deviation. Another runtime or compiler can do more.
const GROSS_SCATTER: f64 = 0.15;
/// A cause with a larger relative change is never noise, so it does not count for the scatter.
const GROSS_CHANGE: f64 = 0.3;
/// The shares of the functions that show the scatter.
const SCATTER_SHARES: std::ops::Range<f64> = 0.005..0.6;

impl Proposal<'_> {
    /// Returns the relative variance of some stacks by the scatter of the other ones.
    pub(super) fn scatter_beside(&self, keys: &[Key]) -> f64 {
        let Explanation { causes, scale, .. } = &self.explanation;
        let is_gross =
            |cause: &&CauseStacks| (cause.values.after / scale / cause.values.before).ln().abs() >= GROSS_CHANGE;
        let mut changed: Vec<Key> = causes.iter().filter(is_gross).take(MAX_CAUSES).flat_map(keys_of).collect();
        changed.extend(keys);
        let rest = Sides::from_fn(|side| self.program_without(side, &changed));
        let variance = |is_wanted| excess_variance(common_shares(&rest.before, &rest.after, is_wanted));
        // The self values of functions vary more than their totals, and count by the concentration of the tested stacks.
        variance(Key::is_total).max(variance(Key::is_self_value) * self.concentration(keys))
    }

    fn program_without(&self, side: Side, keys: &[Key]) -> FunctionShares {
        let tree = self.trees[side];
        let values = values_without(tree, keys).into_iter().zip(&self.is_runtime[side]);
        let values = Vec::from_iter(values.map(|(value, is_runtime)| if *is_runtime { 0.0 } else { value }));
        FunctionShares::of_values(tree, &values, self.contrast.shares[side].sample())
    }

    /// Where a caller has lost code, or all functions have changed, a cause may be old work under another name. It is new
    /// work only if that caller has grown too, beyond sampling and by more than the other functions scatter.
    pub(super) fn is_new_work(&self, suspect: &Suspect) -> bool {
        let Some(caller) = &suspect.site.caller else { return true };
        let keys = [Key::total(caller)];
        let Sides { before: old, after: new } = self.contrast.shares_of(&keys);
        let scatter = self.scatter_beside(&keys);
        let has_lost = || lost_share(self.trees, caller, &self.explanation.moved) >= MIN_LOST * suspect.change;
        if old.value >= MAX_CALLER_SHARE || !(scatter >= GROSS_SCATTER.powi(2) || has_lost()) {
            return true;
        }
        let totals = self.contrast.shares.as_ref().map(|side| side.total);
        let growth = new.value * totals.after / totals.before / self.explanation.scale - old.value;
        let grown = Share { value: (old.value + growth) / (1.0 + growth), ..new };
        let variance = if suspect.is_certain { scatter / MIN_CALLER_SCORE.powi(2) } else { 0.0 };
        growth >= suspect.change / 2.0 && old.score(grown, variance) >= MIN_CALLER_SCORE
    }

    /// Returns the sum of the squared parts that the leaf functions have of some stacks: 1 for a single leaf.
    fn concentration(&self, keys: &[Key]) -> f64 {
        let all = &self.contrast.shares.before;
        let rest = FunctionShares::without(self.trees.before, keys, 1.0);
        let leaves = all.shares().filter(|(key, _)| key.is_self_value());
        let values = leaves.map(|(key, share)| share * all.total - rest.share(&[key]).value * rest.total);
        (values.map(|value| value * value).sum::<f64>() / (all.total - rest.total).max(1.0).powi(2)).min(1.0)
    }
}

/// Returns the shares that the larger functions of one tree have in it and in another one.
pub(super) fn common_shares(
    left: &FunctionShares,
    right: &FunctionShares,
    is_wanted: fn(Key) -> bool,
) -> Vec<[Share; 2]> {
    let keys = left.shares().filter(|(key, share)| is_wanted(*key) && SCATTER_SHARES.contains(share));
    let mut pairs: Vec<[Share; 2]> = keys.map(|(key, _)| [left.share(&[key]), right.share(&[key])]).collect();
    // Renamed functions have no counterpart, and a chain of functions with the same stacks counts once.
    pairs.retain(|[_, other]| other.value > 0.0);
    pairs.sort_by(|[a, _], [b, _]| a.value.total_cmp(&b.value));
    pairs.dedup();
    pairs
}
