//! Estimates how large a difference chance can cause.
//!
//! A set of stacks is tested against the other stacks with a G-test, so that load cancels out. The statistic is divided
//! by a dispersion: the value of one sample, or more if instances, times or single stacks vary more than samples do.

use flamestore_model::QuantityKind;

use crate::spread::{Spread, Typical};
use crate::stacks::{Pair, Stacks};

/// The intended probability that a comparison of equal programs names any cause.
const FALSE_ALARMS: f64 = 0.01;
/// A key with fewer samples cannot reach the threshold, so it does not count as a test.
const MIN_TESTED_SAMPLES: f64 = 10.0;
/// The weight of the typical dispersion against that of a key itself, in degrees of freedom.
const TYPICAL_FREEDOM: f64 = 4.0;
/// The right side counts with at most this multiple of the baseline's dispersion. A regression that begins within its
/// range, or in some of its instances, would otherwise hide itself.
const MAX_RIGHT_DISPERSION: f64 = 3.0;
/// Compilers and runtimes make processes of equal code differ by less than this part of the baseline.
pub(crate) const LARGE_CHANGE: f64 = 0.05;
/// A large growth by this factor is no variation between equal instances, even if only one of them has it.
const GROSS_GROWTH: f64 = 3.0;
/// Beside a baseline that hardly varies, the cost of one new instance may still be off by this part.
const COST_NOISE_OF_NEW_INSTANCE: f64 = 0.4;
/// Measured variation counts this many times, because it is an estimate from a few parts.
const MARGIN: f64 = 1.5;
/// The number of the largest stacks whose scatter is measured, and the minimum for a measurement.
const SCATTER_STACKS: usize = 200;
const MIN_SCATTER_STACKS: usize = 30;
/// If no instances show how processes differ, this part of the scatter of stacks is assumed not to average out.
const SHARED_SCATTER: f64 = 0.25;
/// A share that one side can lack by chance.
const RARE_SHARE: f64 = 0.002;
/// The median of χ² with one degree of freedom.
const MEDIAN_CHI_SQUARED: f64 = 0.455;

/// The values of a set of stacks on both sides, and the sum of the squared sizes of these stacks.
pub(crate) type Sums = [f64; 3];

pub(crate) fn sums_of([left, right]: Pair) -> Sums {
    [left, right, (left + right).powi(2)]
}

pub(crate) fn without(whole: Sums, set: Sums) -> Sums {
    [0, 1, 2].map(|i| (whole[i] - set[i]).max(0.0))
}

/// Returns the sum of the squared parts that single stacks have of a set: 1 for one stack.
pub(crate) fn concentration([left, right, squares]: Sums) -> f64 {
    if left + right > 0.0 { squares / (left + right).powi(2) } else { 0.0 }
}

/// Returns the G statistic for the hypothesis that two sets of stacks changed by the same factor. It has the unit of
/// the profile.
pub(crate) fn deviance(set: Sums, rest: Sums) -> f64 {
    let sides = [set[0] + rest[0], set[1] + rest[1]];
    let cell = |row: Sums, side: usize| {
        let expected = (row[0] + row[1]) * sides[side] / (sides[0] + sides[1]);
        if row[side] > 0.0 { row[side] * (row[side] / expected).ln() } else { 0.0 }
    };
    (2.0 * (cell(set, 0) + cell(set, 1) + cell(rest, 0) + cell(rest, 1))).max(0.0)
}

/// One way to divide both sides into parts.
#[derive(Debug)]
pub(crate) struct Split {
    sides: [Spread; 2],
    /// The number of such parts on each side, including those that were not measured.
    counts: Pair,
    /// The side that shows the usual variation: the baseline, if it has enough parts.
    usual: usize,
    typical: Typical,
}

impl Split {
    pub(crate) fn new(sides: [Spread; 2], counts: Pair) -> Split {
        let usual = usize::from(sides[0].freedom() == 0.0);
        Split { typical: sides[usual].typical(), counts: counts.map(|count| count.max(1.0)), sides, usual }
    }

    pub(crate) fn is_measured(&self) -> bool {
        self.sides[self.usual].freedom() > 0.0
    }

    /// Returns the dispersion that the variation between parts adds to the comparison of a key. If its change is gross, the
    /// right side cannot raise that.
    fn excess(&self, key: usize, share: f64, weight: f64, whole: Pair, is_gross: bool) -> f64 {
        if !self.is_measured() {
            return 0.0;
        }
        // This variation averages out with the number of parts, and not with the number of samples.
        let part = (1.0 / self.counts[0] + 1.0 / self.counts[1]) / (1.0 / whole[0] + 1.0 / whole[1]);
        let scaled =
            |side: usize, dispersion: f64| (dispersion - weight) * (part / self.sides[side].mean_total()).max(1.0);
        let typical = scaled(self.usual, self.typical.of(share)).max(0.0);
        let mut sum = typical * TYPICAL_FREEDOM;
        let mut freedom = TYPICAL_FREEDOM;
        let mut limit = f64::INFINITY;
        let mut most = f64::INFINITY;
        for side in self.usual..2 {
            let measured = self.sides[side].dispersion(key).map(|dispersion| scaled(side, dispersion).min(limit));
            if let Some(measured) = measured {
                sum += measured * self.sides[side].freedom();
                freedom += self.sides[side].freedom();
            }
            limit = (measured.unwrap_or(0.0).max(typical) + weight) * MAX_RIGHT_DISPERSION - weight;
            if is_gross && side == self.usual {
                most = sum / freedom;
            }
        }
        (sum / freedom).min(most).max(typical)
    }

    /// Returns the relative change of the cost that the variation between parts causes in 1 of 20 comparisons.
    /// The right side varies like the baseline, or within a limit more if its own variation counts.
    fn cost_noise(&self, counts_right: bool) -> f64 {
        let [left, right] = self.sides.each_ref().map(|side| {
            let (variance, freedom) = side.cost_variance()?;
            // The first terms of the series for the 97.5 % quantile of Student's t.
            Some((1.96 + 2.37 / freedom + 2.82 / freedom.powi(2) + 2.56 / freedom.powi(3)).powi(2) * variance)
        });
        let usual = left.or(right).unwrap_or(0.0);
        let limit = (MAX_RIGHT_DISPERSION * usual).max(COST_NOISE_OF_NEW_INSTANCE.powi(2));
        let right = right.filter(|_| counts_right).map_or(usual, |own| own.max(usual).min(limit));
        (usual / self.counts[0] + right / self.counts[1]).sqrt()
    }
}

/// The noise of one comparison.
#[derive(Debug)]
pub(crate) struct Noise {
    pub(crate) quantity: QuantityKind,
    /// The value of one sample.
    pub(crate) weight: f64,
    /// The value that `deviance / dispersion` must reach.
    pub(crate) threshold: f64,
    /// A relative change of the cost of an instance up to this size is noise.
    pub(crate) of_cost: f64,
    /// The variance of the logarithmic change of single stacks, beyond sampling.
    scatter: f64,
    whole: Pair,
    /// By time, and by instance.
    splits: [Split; 2],
}

impl Noise {
    /// `keys` are the values of all keys. `is_shared` says for each split whether both sides have the same parts.
    pub(crate) fn new(
        stacks: &Stacks,
        keys: &[Pair],
        weight: f64,
        splits: [Split; 2],
        is_shared: [bool; 2],
        quantity: QuantityKind,
    ) -> Noise {
        let whole = stacks.totals(&stacks.own)[0];
        let tests = keys.iter().filter(|[left, right]| left + right >= MIN_TESTED_SAMPLES * weight).count();
        let sampling = 1.96 * (weight / whole[0] + weight / whole[1]).sqrt();
        // New instances can differ more than old ones. But a change within the time of the right side is no noise.
        let of_parts = [splits[0].cost_noise(false), splits[1].cost_noise(true)].into_iter().zip(is_shared);
        let of_cost = of_parts.filter(|(_, is_shared)| !is_shared).fold(sampling, |most, (noise, _)| most.max(noise));
        Noise {
            quantity,
            weight,
            threshold: threshold(tests),
            of_cost,
            scatter: scatter(stacks, weight),
            whole,
            splits,
        }
    }

    /// Returns the dispersion for the test of a key, whose stacks have the values `set`, against `rest`.
    pub(crate) fn dispersion(&self, key: usize, set: Sums, rest: Sums) -> f64 {
        let size = |sums: Sums| sums[0] + sums[1];
        let share = size(set) / (size(set) + size(rest));
        let sampling = 1.0 / (set[0] + rest[0]) + 1.0 / (set[1] + rest[1]);
        let shared = if self.splits[1].is_measured() { 0.0 } else { SHARED_SCATTER };
        let variance = self.scatter * (concentration(set) + concentration(rest)).max(shared);
        // Scatter changes stacks by a factor, so it explains less of a change the more one side lacks them.
        let [left, right] = [0, 1].map(|side| set[side] / (set[side] + rest[side]) + RARE_SHARE);
        let balance = 2.0 * (left * right).sqrt() / (left + right);
        let of_stacks = balance * variance * share * (1.0 - share) / sampling;
        let share = size(set) / (self.whole[0] + self.whole[1]);
        let after = set[1] * rest[0] / rest[1];
        let is_gross = after >= GROSS_GROWTH * set[0] && after - set[0] >= LARGE_CHANGE * self.whole[0];
        let of_parts = self.splits.iter().map(|split| split.excess(key, share, self.weight, self.whole, is_gross));
        // Each estimate contains much of the others, so they are not added.
        self.weight + MARGIN * of_parts.fold(of_stacks, f64::max)
    }

    /// Returns the dispersion of a key among all stacks, if the squared z-score of its change is at least `threshold`.
    pub(crate) fn dispersion_if_changed(&self, key: usize, [left, right]: Pair, threshold: f64) -> Option<f64> {
        let set = [left, right, 0.0];
        let rest = without([self.whole[0], self.whole[1], 0.0], set);
        let deviance = Some(deviance(set, rest)).filter(|deviance| *deviance >= threshold * self.weight)?;
        Some(self.dispersion(key, set, rest)).filter(|dispersion| deviance >= threshold * dispersion)
    }
}

/// Returns the value that χ² with one degree of freedom exceeds in any of the tests with the probability
/// [`FALSE_ALARMS`] (Bonferroni).
fn threshold(tests: usize) -> f64 {
    let bound = 2.0 * (tests.max(1) as f64 / FALSE_ALARMS).ln();
    bound - (bound * std::f64::consts::FRAC_PI_2).ln()
}

/// Measures how much the changes of the largest stacks differ beyond sampling. This needs no parts, so it also works
/// for two single profiles. Only neighbours in the tree are compared, because a real change affects them alike.
fn scatter(stacks: &Stacks, weight: f64) -> f64 {
    let on_both_sides = |[left, right]: &Pair| left.min(*right) >= MIN_TESTED_SAMPLES * weight;
    let ordered = stacks.preorder().into_iter().map(|node| stacks.own[node as usize]);
    let mut largest: Vec<(usize, Pair)> = ordered.filter(on_both_sides).enumerate().collect();
    if largest.len() < MIN_SCATTER_STACKS {
        return 0.0;
    }
    largest.sort_by(|(_, a), (_, b)| (b[0] * b[1]).total_cmp(&(a[0] * a[1])));
    largest.truncate(SCATTER_STACKS);
    largest.sort_by_key(|(position, _)| *position);
    // Each pair gives the scatter at which its difference would be the median. Twice the sampling variance is
    // subtracted, so that the error of this estimate does not look like scatter.
    let implied = |pair: &[(usize, Pair)]| {
        let a = pair[0].1;
        let b = pair[1].1;
        let sampling: f64 = a.iter().chain(&b).map(|value| weight / value).sum();
        ((a[1] / a[0] * b[0] / b[1]).ln().powi(2) / MEDIAN_CHI_SQUARED - 2.0 * sampling) / 2.0
    };
    let mut implied: Vec<f64> = largest.windows(2).map(implied).collect();
    let middle = implied.len() / 2;
    implied.select_nth_unstable_by(middle, f64::total_cmp).1.max(0.0)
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

    #[test]
    fn deviance_ignores_load() {
        assert!(deviance([10.0, 30.0, 0.0], [70.0, 210.0, 0.0]) < 1e-9);
        // 2 · (200 ln(200/272.7) + 400 ln(400/327.3) + 800 ln(800/727.3) + 800 ln(800/872.7))
        assert!((deviance([200.0, 400.0, 0.0], [800.0, 800.0, 0.0]) - 49.75).abs() < 0.01);
    }
}
