//! Tests of differences between shares, and estimates of their noise that a few outliers do not disturb.
//!
//! A *score* is a difference in standard deviations. Its variance has two parts. That of *sampling* is binomial, and
//! follows from the numbers of samples. The *excess* is all other variation, and is relative: 0.01 means that the cost
//! of the stacks varies by 10 %, so a share of 20 % varies by 1.6 points.

use flamestore_report::INTERVAL_SCORE;
use flamestore_report::regressions::ShareEstimate;

/// The standard deviations of a difference that is likely, such as that of a known suspect in one slice or instance.
pub(crate) const LIKELY_SCORE: f64 = 3.0;
/// The standard deviations of a difference that is clear, such as that between the whole costs of two versions.
pub(crate) const CLEAR_SCORE: f64 = 4.0;
/// The standard deviations of a difference that is certain enough for a finding about one of thousands of functions.
/// They include the scatter of the other functions between two builds. So after an upgrade of the runtime that moves
/// most functions by 10 %, one of them must grow by about half.
pub(crate) const CERTAIN_SCORE: f64 = 5.0;
/// A value with less than this part of a rise is at its old level. After a rise from 1 to 9 waiting threads, 2.5 is,
/// and 4 is not.
pub(crate) const MAX_PART_OF_RISE: f64 = 0.25;
/// The quantile at which variances are measured, and its value for χ² with one degree of freedom. It is more precise
/// than the median, and it still ignores a quarter of the values.
const QUANTILE: f64 = 0.75;
const CHI_SQUARED_AT_QUANTILE: f64 = 1.323;
/// The relative error of a variance from this quantile of one value.
const QUANTILE_ERROR: f64 = 1.9;
/// A function with fewer samples gets a margin on its variance of sampling. If it has 20 in each pod, chance alone can
/// make the pods seem to differ by far more than they do.
pub(crate) const FEW_SAMPLES: f64 = 100.0;
/// Fewer differences give no variance. Among three, one step would decide the quantile.
pub(crate) const MIN_DIFFERENCES: usize = 4;

pub(crate) fn quantile(values: impl IntoIterator<Item = f64>, part: f64) -> Option<f64> {
    let mut values: Vec<f64> = values.into_iter().collect();
    let position = values.len().checked_sub(1)? as f64 * part;
    values.sort_unstable_by(f64::total_cmp);
    let low = values[position.floor() as usize];
    let high = values[position.ceil() as usize];
    Some(low + (high - low) * position.fract())
}

pub(crate) fn median(values: impl IntoIterator<Item = f64>) -> Option<f64> {
    quantile(values, 0.5)
}

/// A share, with the number of samples that it is a share of.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(crate) struct Share {
    pub(crate) value: f64,
    pub(crate) samples: f64,
}

impl Share {
    /// Returns the share in all samples together.
    pub(crate) fn pooled(shares: impl IntoIterator<Item = Share>) -> Share {
        let mut hits = 0.0;
        let mut samples = 0.0;
        for share in shares {
            hits += share.value * share.samples;
            samples += share.samples;
        }
        Share { value: if samples > 0.0 { hits / samples } else { 0.0 }, samples }
    }

    /// Returns the share that the same samples have in a part of all samples.
    pub(crate) fn of_part(self, part: f64) -> Share {
        Share { value: (self.value / part).min(1.0), samples: self.samples * part }
    }

    /// Returns the change of the share for a small relative change of its stacks.
    pub(crate) fn sensitivity(self) -> f64 {
        (self.value * (1.0 - self.value)).max(0.0)
    }

    /// Returns the factor for the variance of sampling before it is subtracted from a measured variance, whose relative
    /// error is given.
    fn sampling_margin(self, error: f64) -> f64 {
        if self.value * self.samples < FEW_SAMPLES { 1.0 + error } else { 1.0 }
    }

    /// Returns the variance that sampling gives the difference to another share.
    pub(crate) fn sampling_variance(self, other: Share) -> f64 {
        Share::pooled([self, other]).sensitivity() * (1.0 / self.samples + 1.0 / other.samples)
    }

    /// Returns the share with its 95 % interval. `variance` is relative, and beyond sampling.
    pub(crate) fn estimate(self, variance: f64) -> ShareEstimate {
        let samples = self.samples.max(1.0);
        let sampling = self.sensitivity().max(1.0 / samples) / samples;
        ShareEstimate {
            share: self.value,
            error: INTERVAL_SCORE * (sampling + variance * self.sensitivity().powi(2)).sqrt(),
        }
    }

    /// Returns the difference to a later share in standard deviations. `variance` is relative, and beyond sampling.
    pub(crate) fn score(self, later: Share, variance: f64) -> f64 {
        let variance = self.sampling_variance(later) + variance * self.sensitivity().powi(2);
        if variance > 0.0 { (later.value - self.value) / variance.sqrt() } else { 0.0 }
    }
}

/// Returns the relative variance of the differences within pairs, beyond that of sampling.
pub(crate) fn excess_variance(pairs: impl IntoIterator<Item = [Share; 2]>) -> f64 {
    let pairs: Vec<[Share; 2]> = pairs.into_iter().collect();
    let error = QUANTILE_ERROR / (pairs.len() as f64).sqrt();
    let implied = Vec::from_iter(pairs.into_iter().filter_map(|[a, b]| implied_variance(a, b, error)));
    if implied.len() < MIN_DIFFERENCES { 0.0 } else { quantile(implied, QUANTILE).unwrap_or(0.0).max(0.0) }
}

/// Returns the excess variance at which the difference of two shares would lie at the [`QUANTILE`].
fn implied_variance(a: Share, b: Share, error: f64) -> Option<f64> {
    let sensitivity = Share::pooled([a, b]).sensitivity();
    let sampling = a.sampling_variance(b) * a.sampling_margin(2.0 * error);
    let excess = (a.value - b.value).powi(2) / CHI_SQUARED_AT_QUANTILE - sampling;
    (sensitivity > 0.0 && a.samples > 0.0 && b.samples > 0.0).then(|| excess / sensitivity.powi(2))
}

/// Returns the pooled relative variance of single shares within their groups, beyond that of sampling.
pub(crate) fn variance_within<'a>(groups: impl IntoIterator<Item = &'a Vec<Share>>) -> f64 {
    let mut sum = 0.0;
    let mut freedom = 0.0;
    for group in groups.into_iter().filter(|group| group.len() > 1) {
        let mean = Share::pooled(group.iter().copied());
        let count = group.len() as f64;
        if mean.sensitivity() > 0.0 {
            let squares: f64 = group.iter().map(|share| (share.value - mean.value).powi(2)).sum();
            let margin = Share { samples: mean.samples / count, ..mean }.sampling_margin((2.0 / (count - 1.0)).sqrt());
            let sampling = group.iter().map(|share| mean.sensitivity() / share.samples).sum::<f64>() * margin;
            sum += (squares - sampling * (count - 1.0) / count) / mean.sensitivity().powi(2);
            freedom += count - 1.0;
        }
    }
    if freedom > 0.0 { (sum / freedom).max(0.0) } else { 0.0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn share(value: f64) -> Share {
        Share { value, samples: 10_000.0 }
    }

    #[test]
    fn quantiles_interpolate() {
        assert_eq!(median([4.0, 1.0, 2.0, 3.0]), Some(2.5));
        assert_eq!(quantile([0.0, 4.0], 0.75), Some(3.0));
        assert_eq!(median([]), None);
    }

    #[test]
    fn a_score_has_the_variance_of_sampling_and_the_relative_one() {
        // The variances are 0.25 · 0.75 · 2 / 10,000 and 0.01 · (0.2 · 0.8)².
        assert!((share(0.2).score(share(0.3), 0.01) - 0.1 / (0.000_037_5_f64 + 0.000_256).sqrt()).abs() < 1e-9);
    }

    #[test]
    fn a_step_does_not_count_as_variation() {
        let series = [0.1, 0.1, 0.1, 0.1, 0.3, 0.3, 0.3, 0.3].map(share);
        assert_eq!(excess_variance(series.windows(2).map(|pair| [pair[0], pair[1]])), 0.0);
    }

    #[test]
    fn the_variance_within_groups_matches_a_calculation_by_hand() {
        // (2 · 0.1² − 0.25 / 10,000) / 0.25²
        assert!((variance_within(&[vec![share(0.4), share(0.6)], vec![share(0.9)]]) - 0.3196).abs() < 1e-9);
    }

    #[test]
    fn three_differences_give_no_variance() {
        let variance = |count: usize| excess_variance(vec![[share(0.1), share(0.2)]; count]);
        assert_eq!([3, 4].map(|count| variance(count) > 0.0), [false, true]);
    }

    #[test]
    fn the_same_score_is_variation_only_in_a_function_with_many_samples() {
        // Both pairs differ by 1.4 standard deviations of sampling.
        let variance = |hits: [f64; 2]| variance_within(&[hits.map(|hits| share(hits / 10_000.0)).to_vec()]);
        assert_eq!(variance([16.0, 25.0]), 0.0);
        assert!(variance([400.0, 440.0]) > 0.0);
    }
}
