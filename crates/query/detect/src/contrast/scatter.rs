//! Measures the *scatter*: how much the other functions differ between the two sides.
//!
//! Two builds of nearly the same code differ in all functions, by inlining and by the layout of memory. If most
//! functions move by 2 %, one that grows by 30 % is a cause. After an upgrade of the runtime that moves most by 10 %,
//! it is not. The work of the runtime is left out, because a regression also causes more of that.

use flamestore_compare::{CauseStacks, MAX_CALLER_SHARE, Side, Sides};

use super::MAX_CAUSES;
use super::proposal::{Proposal, keys_of};
use crate::cause_site::lost_share;
use crate::function_shares::{FunctionKey, FunctionShares, values_without};
use crate::statistics::{FEW_SAMPLES, MIN_DIFFERENCES, Share, excess_variance};
use crate::suspect::Suspect;

/// A cause may be old work if its caller has lost code with this part of its change. So a new `encode` with 4 % is
/// doubted if a `marshal` with 1 % is gone below the same caller, and does not count as renamed or inlined.
const MIN_LOST: f64 = 0.25;
/// The caller of a doubted cause must grow by this many standard deviations of sampling.
const MIN_CALLER_SCORE: f64 = 2.0;
/// Unchanged code scatters by less than this relative deviation. With more, as with another runtime or compiler, all
/// causes are doubted.
const GROSS_SCATTER: f64 = 0.15;
/// A cause whose logarithm changes by this much does not count for the scatter. A function that has doubled would
/// otherwise hide a second regression, whose share has also risen.
const GROSS_CHANGE: f64 = 0.3;
/// The shares of the functions that show the scatter. Smaller ones show mostly sampling, and the share of `main` cannot
/// vary.
const SCATTER_SHARES: std::ops::Range<f64> = 0.005..0.6;

impl Proposal<'_> {
    /// Returns the relative variance of some stacks by the scatter of the other ones.
    pub(super) fn scatter_beside(&self, keys: &[FunctionKey]) -> f64 {
        let gross = self.explanation.causes.iter().filter(|cause| self.is_gross(cause));
        let mut changed = Vec::from_iter(gross.take(MAX_CAUSES).flat_map(keys_of));
        changed.extend(keys);
        let rest = Sides::from_fn(|side| self.program_without(side, &changed));
        let variance =
            |is_wanted| excess_variance(common_shares(&rest.before, &rest.after, is_wanted, SCATTER_SHARES.start));
        // Self values vary more than totals. That matters for stacks that end in one function, and averages out over
        // many.
        variance(FunctionKey::is_total).max(variance(FunctionKey::is_self_value) * self.concentration(keys))
    }

    fn is_gross(&self, cause: &CauseStacks) -> bool {
        (cause.values.after / self.explanation.scale / cause.values.before).ln().abs() >= GROSS_CHANGE
    }

    /// Returns the shares of a side without some keys, and without the work of the runtime or a profiler.
    pub(super) fn program_without(&self, side: Side, keys: &[FunctionKey]) -> FunctionShares {
        let tree = self.trees[side];
        let mut values = values_without(tree, keys);
        for (node, value) in values.iter_mut().enumerate() {
            if self.is_runtime[side][node] || self.is_profiling[side][node] {
                *value = 0.0;
            }
        }
        FunctionShares::of_values(tree, &values, self.contrast.shares[side].sample_value())
    }

    /// Returns the Herfindahl index of the leaf functions of some stacks: 1 for a single leaf, and 0.1 for ten equal
    /// ones.
    fn concentration(&self, keys: &[FunctionKey]) -> f64 {
        let all = &self.contrast.shares.before;
        let rest = FunctionShares::without(self.trees.before, keys, 1.0);
        let leaves = all.iter().filter(|(key, _)| key.is_self_value());
        let values = leaves.map(|(key, share)| share * all.total - rest.value(&[key]));
        (values.map(|value| value * value).sum::<f64>() / (all.total - rest.total).max(1.0).powi(2)).min(1.0)
    }

    /// Returns false if a suspect may be old work under another name. That is possible if its caller has lost code, or
    /// if all functions have changed. The caller must then have half of the change, beyond sampling and beyond the
    /// scatter.
    pub(super) fn is_new_work(&self, suspect: &Suspect) -> bool {
        let Some(caller) = &suspect.site.caller else { return true };
        let keys = [FunctionKey::total(caller)];
        let Sides { before, after } = self.contrast.shares_of(&keys);
        if before.value >= MAX_CALLER_SHARE {
            return true;
        }
        let scatter = self.scatter_beside(&keys);
        let is_doubted = scatter >= GROSS_SCATTER.powi(2)
            || lost_share(self.trees, caller, &self.explanation) >= MIN_LOST * suspect.change;
        if !is_doubted {
            return true;
        }
        let totals = self.contrast.totals();
        let growth = after.value * totals.after / totals.before / self.explanation.scale - before.value;
        let grown = Share { value: (before.value + growth) / (1.0 + growth), ..after };
        let variance = if suspect.is_certain { scatter / MIN_CALLER_SCORE.powi(2) } else { 0.0 };
        growth >= suspect.change / 2.0 && before.score(grown, variance) >= MIN_CALLER_SCORE
    }
}

/// Returns the median ratio between the shares of the self values in two trees, unless they have too few in common.
///
/// Each is weighted by its first share, because a single handler can have most of the functions. Small ones count as far as they have
/// enough samples: in a flat profile, one job can outweigh all large ones.
pub(super) fn median_ratio(left: &FunctionShares, right: &FunctionShares) -> Option<f64> {
    let min_share = SCATTER_SHARES.start.min(FEW_SAMPLES / left.samples.min(right.samples));
    let mut pairs = common_shares(left, right, FunctionKey::is_self_value, min_share);
    if pairs.len() < MIN_DIFFERENCES {
        return None;
    }
    let ratio = |[usual, share]: &[Share; 2]| share.value / usual.value;
    pairs.sort_by(|a, b| ratio(a).total_cmp(&ratio(b)));
    let mut remaining = pairs.iter().map(|[usual, _]| usual.value).sum::<f64>() / 2.0;
    for pair @ [usual, _] in &pairs {
        remaining -= usual.value;
        if remaining <= 0.0 {
            return Some(ratio(pair));
        }
    }
    None
}

/// Returns the shares that the larger functions of one tree have in it and in another one.
fn common_shares(
    left: &FunctionShares,
    right: &FunctionShares,
    is_wanted: fn(FunctionKey) -> bool,
    min_share: f64,
) -> Vec<[Share; 2]> {
    let keys = left.iter().filter(|(key, share)| is_wanted(*key) && (min_share..SCATTER_SHARES.end).contains(share));
    let mut pairs: Vec<[Share; 2]> = keys.map(|(key, _)| [left.share(&[key]), right.share(&[key])]).collect();
    // Renamed functions have no counterpart, and a chain of functions with the same stacks counts once.
    pairs.retain(|[_, other]| other.value > 0.0);
    pairs.sort_by(|[a, _], [b, _]| a.value.total_cmp(&b.value));
    pairs.dedup();
    pairs
}

#[cfg(test)]
mod tests {
    use flamestore_flamegraph::TreeMerger;

    use super::*;

    #[test]
    fn neither_tiny_functions_nor_main_show_the_scatter() {
        let mut merger = TreeMerger::default();
        let main = merger.add_child(0, "main", 0);
        for samples in [4, 6, 440, 550] {
            merger.add_child(main, &format!("f{samples}"), samples);
        }
        let shares = FunctionShares::without(&merger.finish(), &[], 1.0);
        let used = common_shares(&shares, &shares, FunctionKey::is_total, SCATTER_SHARES.start).into_iter();
        assert_eq!(Vec::from_iter(used.map(|[share, _]| (1000.0 * share.value).round())), [6.0, 440.0, 550.0]);
    }
}
