//! Estimates how large a difference chance can cause.
//!
//! A set of stacks is tested against the other stacks with a G-test, so that load cancels out. The statistic is divided
//! by a dispersion: the value of one sample, or more if instances, times or single stacks vary more than samples do.

use std::ops::AddAssign;

use flamestore_model::QuantityKind;

use crate::setting::Setting;
use crate::sides::{Side, Sides};
use crate::spread::{Spread, Typical};
use crate::stacks::{ROOT, Stacks, excess};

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
/// A large growth by this factor is neither scatter nor a variation between equal instances, even if only one of them has it.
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

/// The values of a set of stacks on both sides.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Sums {
    pub(crate) before: f64,
    pub(crate) after: f64,
    /// The sum of the squared sizes of the stacks.
    squares: f64,
}

impl Sums {
    pub(crate) const ZERO: Sums = Sums { before: 0.0, after: 0.0, squares: 0.0 };

    /// Returns the sums of a single stack.
    pub(crate) fn of(values: Sides<f64>) -> Sums {
        Sums { before: values.before, after: values.after, squares: values.sum().powi(2) }
    }

    pub(crate) fn total(all: &[Sums]) -> Sums {
        let mut total = Sums::ZERO;
        all.iter().for_each(|sums| total += *sums);
        total
    }

    pub(crate) fn values(self) -> Sides<f64> {
        Sides { before: self.before, after: self.after }
    }

    pub(crate) fn size(self) -> f64 {
        self.before + self.after
    }

    pub(crate) fn without(self, set: Sums) -> Sums {
        Sums {
            before: (self.before - set.before).max(0.0),
            after: (self.after - set.after).max(0.0),
            squares: (self.squares - set.squares).max(0.0),
        }
    }

    pub(crate) fn times(self, factor: f64) -> Sums {
        Sums { before: self.before * factor, after: self.after * factor, squares: self.squares * factor }
    }

    /// Returns the sum of the squared parts that single stacks have of the set: 1 for one stack.
    pub(crate) fn concentration(self) -> f64 {
        if self.size() > 0.0 { self.squares / self.size().powi(2) } else { 0.0 }
    }
}

impl AddAssign for Sums {
    fn add_assign(&mut self, other: Sums) {
        self.before += other.before;
        self.after += other.after;
        self.squares += other.squares;
    }
}

/// Returns the G statistic for the hypothesis that two sets of stacks changed by the same factor. It has the unit of
/// the profile.
pub(crate) fn deviance(set: Sums, rest: Sums) -> f64 {
    let whole = Sides { before: set.before + rest.before, after: set.after + rest.after };
    let cell = |row: Sums, side: Side| {
        let observed = row.values()[side];
        let expected = row.size() * whole[side] / whole.sum();
        if observed > 0.0 { observed * (observed / expected).ln() } else { 0.0 }
    };
    let sum = cell(set, Side::Left) + cell(set, Side::Right) + cell(rest, Side::Left) + cell(rest, Side::Right);
    (2.0 * sum).max(0.0)
}

/// One way to divide both sides into parts.
#[derive(Debug)]
pub(crate) struct Split {
    sides: Sides<Spread>,
    /// The number of such parts on each side, including those that were not measured.
    counts: Sides<f64>,
    /// The side that shows the usual variation: the baseline, if it has enough parts.
    usual: Side,
    typical: Typical,
    /// Whether both sides have the same parts.
    is_shared: bool,
}

impl Split {
    pub(crate) fn new(sides: Sides<Spread>, counts: Sides<f64>, is_shared: bool) -> Split {
        let usual = if sides.before.freedom() == 0.0 { Side::Right } else { Side::Left };
        Split { typical: sides[usual].typical(), counts: counts.map(|count| count.max(1.0)), sides, usual, is_shared }
    }

    pub(crate) fn is_measured(&self) -> bool {
        self.sides[self.usual].freedom() > 0.0
    }

    /// Returns the dispersion that the variation between parts adds to the comparison of a key. If its change is gross, the
    /// right side cannot raise that.
    fn excess(&self, key: usize, share: f64, weight: f64, whole: Sides<f64>, is_gross: bool) -> f64 {
        if !self.is_measured() {
            return 0.0;
        }
        // This variation averages out with the number of parts, and not with the number of samples.
        let part = (1.0 / self.counts.before + 1.0 / self.counts.after) / (1.0 / whole.before + 1.0 / whole.after);
        let scaled =
            |side: Side, dispersion: f64| (dispersion - weight) * (part / self.sides[side].mean_total()).max(1.0);
        let typical = scaled(self.usual, self.typical.of(share)).max(0.0);
        let mut sum = typical * TYPICAL_FREEDOM;
        let mut freedom = TYPICAL_FREEDOM;
        let mut limit = f64::INFINITY;
        let mut most = f64::INFINITY;
        let sides: &[Side] = if self.usual == Side::Left { &[Side::Left, Side::Right] } else { &[Side::Right] };
        for &side in sides {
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
        let squared_errors = self.sides.as_ref().map(|side| {
            let (variance, freedom) = side.cost_variance()?;
            // The first terms of the series for the 97.5 % quantile of Student's t.
            Some((1.96 + 2.37 / freedom + 2.82 / freedom.powi(2) + 2.56 / freedom.powi(3)).powi(2) * variance)
        });
        let usual = squared_errors.before.or(squared_errors.after).unwrap_or(0.0);
        let limit = (MAX_RIGHT_DISPERSION * usual).max(COST_NOISE_OF_NEW_INSTANCE.powi(2));
        let after = match squared_errors.after {
            Some(own) if counts_right => own.max(usual).min(limit),
            _ => usual,
        };
        (usual / self.counts.before + after / self.counts.after).sqrt()
    }
}

#[derive(Debug)]
pub(crate) struct Splits {
    pub(crate) by_time: Split,
    pub(crate) by_instance: Split,
}

/// The sampling of a heap. Successive profiles have the same sampled objects, so more of them do not reduce its noise.
#[derive(Debug, Clone, Copy)]
pub(crate) struct HeapSampling {
    /// The value that one sampled object adds to each side.
    object: Sides<f64>,
    /// The ratio between the sides at an equal level.
    scale: f64,
    /// Whether the sides have the same processes, and so the same old objects.
    shares_objects: bool,
}

impl HeapSampling {
    pub(crate) fn new(sample: f64, setting: &Setting) -> HeapSampling {
        let profiled = Sides::from(setting.profiled);
        let instances = Sides::from(setting.instances);
        HeapSampling {
            object: Sides::from_fn(|side| sample * profiled[side] / instances[side].max(1.0)),
            scale: profiled.ratio(),
            shares_objects: setting.same_instances,
        }
    }

    /// Returns the relative change of the whole heap that sampling causes in 1 of 20 comparisons.
    fn cost_noise(&self, baseline: f64) -> f64 {
        1.96 * ((self.object.before + self.object.after / self.scale) / baseline).sqrt()
    }

    /// Returns the squared z-score of the change of some stacks against the others, which have the ratio `scale`.
    fn evidence(&self, values: Sides<f64>, scale: f64) -> f64 {
        let change = excess(values, scale);
        let variance = if self.shares_objects {
            change.abs() * self.object.before
        } else {
            values.before * self.object.before + values.after * self.object.after / scale.powi(2)
        };
        change.powi(2) / variance
    }
}

/// The noise of one comparison.
#[derive(Debug)]
pub(crate) struct Noise {
    pub(crate) quantity: QuantityKind,
    /// Whether a few functions can have all of the values, so that only their amounts show a change.
    pub(crate) compares_amounts: bool,
    heap: Option<HeapSampling>,
    /// The value of one sample.
    pub(crate) weight: f64,
    /// The value that `deviance / dispersion` must reach.
    pub(crate) threshold: f64,
    /// A relative change of the cost of an instance up to this size is noise.
    pub(crate) of_cost: f64,
    /// The variance of the logarithmic change of single stacks, beyond sampling.
    scatter: f64,
    whole: Sides<f64>,
    splits: Splits,
}

impl Noise {
    pub(crate) fn is_waiting(&self) -> bool {
        self.compares_amounts && self.quantity == QuantityKind::Rate
    }

    /// `keys` are the values of all keys.
    pub(crate) fn new(
        stacks: &Stacks,
        keys: &[Sides<f64>],
        weight: f64,
        heap: Option<HeapSampling>,
        splits: Splits,
        quantity: QuantityKind,
        is_waiting: bool,
    ) -> Noise {
        let whole = stacks.totals(&stacks.self_values)[ROOT as usize];
        let tests = keys.iter().filter(|values| values.sum() >= MIN_TESTED_SAMPLES * weight).count();
        let mut of_cost = sampling_error(whole, weight).max(heap.map_or(0.0, |heap| heap.cost_noise(whole.before)));
        // New instances can differ more than old ones. But a change within the time of the right side is no noise.
        if !splits.by_time.is_shared {
            of_cost = of_cost.max(splits.by_time.cost_noise(false));
        }
        if !splits.by_instance.is_shared {
            of_cost = of_cost.max(splits.by_instance.cost_noise(true));
        }
        Noise {
            quantity,
            compares_amounts: is_waiting || quantity == QuantityKind::Level,
            heap,
            weight,
            threshold: threshold(tests),
            of_cost,
            scatter: scatter(stacks, weight),
            whole,
            splits,
        }
    }

    /// Returns false for a change of a heap that is only a few sampled objects.
    pub(crate) fn has_enough_objects(&self, values: Sides<f64>, scale: f64) -> bool {
        self.heap.is_none_or(|heap| heap.evidence(values, scale) >= self.threshold)
    }

    /// Returns the dispersion for the test of a key, whose stacks have the values `set`, against `rest`.
    pub(crate) fn dispersion(&self, key: usize, set: Sums, rest: Sums) -> f64 {
        let share = set.size() / (set.size() + rest.size());
        let sampling = 1.0 / (set.before + rest.before) + 1.0 / (set.after + rest.after);
        let shared = if self.splits.by_instance.is_measured() { 0.0 } else { SHARED_SCATTER };
        let variance = self.scatter * (set.concentration() + rest.concentration()).max(shared);
        // Scatter changes stacks by a factor, so it explains less of a change the more one side lacks them.
        let share_before = set.before / (set.before + rest.before) + RARE_SHARE;
        let share_after = set.after / (set.after + rest.after) + RARE_SHARE;
        let balance = 2.0 * (share_before * share_after).sqrt() / (share_before + share_after);
        let after = set.after * rest.before / rest.after;
        let is_gross = after >= GROSS_GROWTH * set.before && after - set.before >= LARGE_CHANGE * self.whole.before;
        let of_stacks = if is_gross { 0.0 } else { balance * variance * share * (1.0 - share) / sampling };
        let share = set.size() / self.whole.sum();
        let of_times = self.splits.by_time.excess(key, share, self.weight, self.whole, is_gross);
        let of_instances = self.splits.by_instance.excess(key, share, self.weight, self.whole, is_gross);
        // Each estimate contains much of the others, so they are not added.
        self.weight + MARGIN * of_stacks.max(of_times).max(of_instances)
    }

    /// Returns the dispersion of a key among all stacks, if the squared z-score of its change is at least `threshold`.
    pub(crate) fn dispersion_if_changed(&self, key: usize, values: Sides<f64>, threshold: f64) -> Option<f64> {
        let set = Sums { before: values.before, after: values.after, squares: 0.0 };
        let whole = Sums { before: self.whole.before, after: self.whole.after, squares: 0.0 };
        let rest = whole.without(set);
        let deviance = deviance(set, rest);
        if deviance >= threshold * self.weight {
            let dispersion = self.dispersion(key, set, rest);
            (deviance >= threshold * dispersion).then_some(dispersion)
        } else {
            None
        }
    }
}

/// Returns the relative change of some stacks that sampling causes in 1 of 20 comparisons. `weight` is the value of a sample.
fn sampling_error(values: Sides<f64>, weight: f64) -> f64 {
    1.96 * (weight / values.before + weight / values.after).sqrt()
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
    let on_both_sides = |own: &Sides<f64>| own.before.min(own.after) >= MIN_TESTED_SAMPLES * weight;
    let ordered = stacks.preorder().into_iter().map(|node| stacks.self_values[node as usize]);
    let mut largest: Vec<(usize, Sides<f64>)> = ordered.filter(on_both_sides).enumerate().collect();
    if largest.len() < MIN_SCATTER_STACKS {
        return 0.0;
    }
    largest.sort_by(|(_, a), (_, b)| (b.before * b.after).total_cmp(&(a.before * a.after)));
    largest.truncate(SCATTER_STACKS);
    largest.sort_by_key(|(position, _)| *position);
    // Each pair gives the scatter at which its difference would be the median. Twice the sampling variance is
    // subtracted, so that the error of this estimate does not look like scatter.
    let implied = |pair: &[(usize, Sides<f64>)]| {
        let (_, a) = pair[0];
        let (_, b) = pair[1];
        let sampling = weight / a.before + weight / a.after + weight / b.before + weight / b.after;
        ((a.after / a.before * b.before / b.after).ln().powi(2) / MEDIAN_CHI_SQUARED - 2.0 * sampling) / 2.0
    };
    let mut implied: Vec<f64> = largest.windows(2).map(implied).collect();
    let middle = implied.len() / 2;
    let (_, median, _) = implied.select_nth_unstable_by(middle, f64::total_cmp);
    median.max(0.0)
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
    fn a_sampled_object_of_a_function_counts_once_in_any_number_of_profiles() {
        for profiles in [1.0, 100.0] {
            let heap = HeapSampling::new(1.0, &Setting { profiled: [profiles; 2], ..Setting::default() });
            let evidence = heap.evidence(Sides { before: 10.0 * profiles, after: 15.0 * profiles }, 1.0);
            // 5² / (10 + 15)
            assert!((evidence - 1.0).abs() < 1e-9, "{evidence}");
        }
    }

    #[test]
    fn deviance_ignores_load() {
        let sums = |before, after| Sums::of(Sides { before, after });
        assert!(deviance(sums(10.0, 30.0), sums(70.0, 210.0)) < 1e-9);
        // 2 · (200 ln(200/272.7) + 400 ln(400/327.3) + 800 ln(800/727.3) + 800 ln(800/872.7))
        assert!((deviance(sums(200.0, 400.0), sums(800.0, 800.0)) - 49.75).abs() < 0.01);
    }
}
