//! Estimates how large a difference chance can cause.
//!
//! A set of stacks is tested against the other stacks with a G-test, so that load cancels out. It has changed if
//! `deviance / dispersion` reaches a threshold, which grows with the number of tests.
//!
//! The dispersion is the value of one sample (`sampling`), plus the largest of three estimates of further variation:
//!
//! - between the slices of time of a side (`split`);
//! - between its instances (`split`);
//! - between the changes of neighbouring stacks (`scatter`), which two single profiles show too.

mod sampling;
mod scatter;
mod split;

use flamestore_model::QuantityKind;

use crate::ids::{ByKey, KeyId, NodeId};
use crate::sides::Sides;
use crate::spread::CostOf;
use crate::stacks::Stacks;
use crate::sums::{Sums, deviance};
use sampling::HeapSampling;
pub(crate) use sampling::Sampling;
use scatter::Scatter;
use split::TestedKey;
pub(crate) use split::{Split, Splits};

/// The intended probability that a comparison of equal programs names any cause. With 100 keys, it needs a z-score of 3.9.
const FALSE_ALARMS: f64 = 0.01;
/// A key with fewer samples hardly ever reaches the threshold, so it does not count as a test. Otherwise thousands of stacks with
/// one sample would raise the threshold for all others.
const MIN_TESTED_SAMPLES: f64 = 10.0;
/// Compilers and runtimes make processes of equal code differ by less than this part of the baseline. A function that
/// adds 3 % of the baseline in one of three new instances may be such a difference. With 10 %, it is a cause.
pub(crate) const LARGE_CHANGE: f64 = 0.05;
/// A large growth by this factor is neither scatter nor a variation between equal instances, even if only one of them has it.
/// If many stacks double or halve, one more that doubles is noise, but one that grows twentyfold is a cause.
const GROSS_GROWTH: f64 = 3.0;
/// Measured variation counts this many times, because it is an estimate from a few parts. A job that varies between 800 and
/// 1,200 samples in six slices is slower at 1,450, but not yet at 1,330.
const MARGIN: f64 = 1.5;

/// The noise of one comparison.
#[derive(Debug)]
pub(crate) struct Noise {
    pub(crate) quantity: QuantityKind,
    /// Whether a few functions can have all of the values, so that only their amounts show a change. That holds for levels
    /// and for waiting.
    pub(crate) compares_amounts: bool,
    /// The value of one sample.
    pub(crate) sample_weight: f64,
    /// The value that `deviance / dispersion` must reach.
    pub(crate) threshold: f64,
    /// A relative change of the cost of an instance up to this size is noise.
    pub(crate) of_cost: f64,
    /// The same for the cost of all instances together.
    pub(crate) of_total: f64,
    heap: Option<HeapSampling>,
    scatter: Scatter,
    splits: Splits,
    /// The values of all stacks.
    whole: Sides<f64>,
}

impl Noise {
    /// `sums` are the values of all keys.
    pub(crate) fn new(
        stacks: &Stacks,
        sums: &ByKey<Sides<f64>>,
        sampling: Sampling,
        splits: Splits,
        quantity: QuantityKind,
        is_waiting: bool,
    ) -> Noise {
        let whole = stacks.totals(&stacks.self_values)[NodeId::ROOT];
        let tests = sums.values().filter(|values| values.sum() >= MIN_TESTED_SAMPLES * sampling.weight).count();
        Noise {
            quantity,
            compares_amounts: is_waiting || quantity == QuantityKind::Level,
            sample_weight: sampling.weight,
            threshold: threshold(tests),
            of_cost: sampling.cost_noise(whole).max(splits.cost_noise(CostOf::OneInstance)),
            of_total: sampling.cost_noise(whole).max(splits.cost_noise(CostOf::AllInstances)),
            heap: sampling.heap,
            scatter: Scatter::measure(stacks, sampling.weight, splits.by_instance.is_measured()),
            splits,
            whole,
        }
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.compares_amounts && self.quantity == QuantityKind::Rate
    }

    /// Returns false for a change of a heap that is only a few sampled objects.
    pub(crate) fn has_enough_objects(&self, values: Sides<f64>, scale: f64) -> bool {
        self.heap.is_none_or(|heap| heap.evidence(values, scale) >= self.threshold)
    }

    /// Returns the dispersion for the test of a key, whose stacks have the values `set`, against `rest`.
    pub(crate) fn dispersion(&self, key: KeyId, set: Sums, rest: Sums) -> f64 {
        let is_gross = self.is_gross_growth(set, rest);
        let tested = TestedKey { key, share: set.size() / self.whole.sum(), is_gross };
        let of_stacks = if is_gross { 0.0 } else { self.scatter.dispersion(set, rest) };
        let of_times = self.splits.by_time.dispersion(tested, self.sample_weight, self.whole);
        let of_instances = self.splits.by_instance.dispersion(tested, self.sample_weight, self.whole);
        // Each estimate contains much of the others, so they are not added.
        self.sample_weight + MARGIN * of_stacks.max(of_times).max(of_instances)
    }

    fn is_gross_growth(&self, set: Sums, rest: Sums) -> bool {
        let after = set.after * rest.before / rest.after;
        after >= GROSS_GROWTH * set.before && after - set.before >= LARGE_CHANGE * self.whole.before
    }

    /// Returns the dispersion of a key among all stacks, if the squared z-score of its change is at least `threshold`.
    pub(crate) fn dispersion_if_changed(&self, key: KeyId, values: Sides<f64>, threshold: f64) -> Option<f64> {
        let set = Sums::of_many(values);
        let rest = Sums::of_many(self.whole).without(set);
        let deviance = deviance(set, rest);
        // The dispersion takes longer to compute, and is never below the value of a sample.
        if deviance >= threshold * self.sample_weight {
            let dispersion = self.dispersion(key, set, rest);
            (deviance >= threshold * dispersion).then_some(dispersion)
        } else {
            None
        }
    }
}

/// Returns the value that χ² with one degree of freedom exceeds in any of the tests with the probability
/// [`FALSE_ALARMS`] (Bonferroni).
fn threshold(tests: usize) -> f64 {
    let bound = 2.0 * (tests.max(1) as f64 / FALSE_ALARMS).ln();
    bound - (bound * std::f64::consts::FRAC_PI_2).ln()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_close_to_the_quantiles_of_chi_squared() {
        for (tests, quantile) in [(1, 6.63), (100, 15.14), (10_000, 23.93)] {
            assert!((threshold(tests) - quantile).abs() < 0.15, "{tests}: {}", threshold(tests));
        }
    }
}
