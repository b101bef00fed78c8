//! Measures how much the changes of single stacks differ beyond sampling.
//!
//! If most stacks of a program gain or lose 20 % between the sides, one that gains 30 % is no cause. This needs neither slices
//! nor instances, so it also works for two single profiles. Only neighbours in the tree are compared, because a real change
//! affects them alike.

use super::MIN_TESTED_SAMPLES;
use crate::sides::Sides;
use crate::spread::median;
use crate::stacks::Stacks;
use crate::sums::Sums;

/// The number of the largest stacks whose scatter is measured. Sampling hides the scatter of small ones, so 1,000 small steady
/// stacks must not outvote 200 large ones that scatter.
const SCATTER_STACKS: usize = 200;
/// Fewer stacks show no scatter. If 20 stacks gain and lose 50 % in turn, there are causes. Among 40, that is scatter.
const MIN_SCATTER_STACKS: usize = 30;
/// If no instances show how processes differ, this part of the scatter is assumed not to average out. So in two single
/// profiles whose stacks scatter by 10 %, a function with 100 stacks that gains 25 % is no cause.
const SHARED_SCATTER: f64 = 0.25;
/// A share that one side can lack by chance. If stacks scatter by 30 %, a new one with 0.1 % of the samples is noise, and one with
/// 4 % is a cause.
const RARE_SHARE: f64 = 0.002;
/// The median of χ² with one degree of freedom.
const MEDIAN_CHI_SQUARED: f64 = 0.455;

#[derive(Debug)]
pub(super) struct Scatter {
    /// The variance of the logarithmic change of single stacks, beyond sampling.
    variance: f64,
    /// The part of it that a set of any number of stacks keeps.
    shared: f64,
}

impl Scatter {
    pub(super) fn measure(stacks: &Stacks, sample_weight: f64, has_instances: bool) -> Scatter {
        let shared = if has_instances { 0.0 } else { SHARED_SCATTER };
        let largest = largest_stacks(stacks, sample_weight);
        if largest.len() < MIN_SCATTER_STACKS {
            return Scatter { variance: 0.0, shared };
        }
        let mut variances =
            Vec::from_iter(largest.windows(2).map(|pair| implied_variance(pair[0], pair[1], sample_weight)));
        Scatter { variance: median(&mut variances).max(0.0), shared }
    }

    /// Returns the dispersion that scatter adds to the test of `set` against `rest`.
    pub(super) fn dispersion(&self, set: Sums, rest: Sums) -> f64 {
        let share = set.size() / (set.size() + rest.size());
        // The scatter of many stacks averages out.
        let variance = self.variance * (set.concentration() + rest.concentration()).max(self.shared);
        let sampling = 1.0 / (set.before + rest.before) + 1.0 / (set.after + rest.after);
        balance(set, rest) * variance * share * (1.0 - share) / sampling
    }
}

/// Returns the self values of the largest stacks that both sides have, in the order of a depth-first walk.
fn largest_stacks(stacks: &Stacks, sample_weight: f64) -> Vec<Sides<f64>> {
    let mut values: Vec<Sides<f64>> = stacks.preorder().into_iter().map(|node| stacks.self_values[node]).collect();
    values.retain(|stack| stack.before.min(stack.after) >= MIN_TESTED_SAMPLES * sample_weight);
    let size = |position: &usize| values[*position].before * values[*position].after;
    let mut positions = Vec::from_iter(0..values.len());
    positions.sort_by(|a, b| size(b).total_cmp(&size(a)));
    positions.truncate(SCATTER_STACKS);
    positions.sort_unstable();
    positions.into_iter().map(|position| values[position]).collect()
}

/// Returns the scatter at which the difference between the changes of two stacks would be the median one. Twice the sampling
/// variance is subtracted, so that the error of this estimate does not look like scatter.
fn implied_variance(a: Sides<f64>, b: Sides<f64>, weight: f64) -> f64 {
    let sampling = weight / a.before + weight / a.after + weight / b.before + weight / b.after;
    ((a.after / a.before * b.before / b.after).ln().powi(2) / MEDIAN_CHI_SQUARED - 2.0 * sampling) / 2.0
}

/// Scatter changes stacks by a factor, so it explains less of a change the more one side lacks them. Returns 1 if the set has
/// the same share on both sides, and nearly 0 if it is large and new.
fn balance(set: Sums, rest: Sums) -> f64 {
    let share_before = set.before / (set.before + rest.before) + RARE_SHARE;
    let share_after = set.after / (set.after + rest.after) + RARE_SHARE;
    2.0 * (share_before * share_after).sqrt() / (share_before + share_after)
}
