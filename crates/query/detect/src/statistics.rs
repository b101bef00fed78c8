//! Estimates that a few outliers do not disturb.

use flamestore_report::regressions::ShareEstimate;

/// The standard deviations of a difference that is likely.
pub(crate) const LIKELY_SCORE: f64 = 3.0;
/// The standard deviations of a difference that is clear, such as that between the whole costs of two versions.
pub(crate) const CLEAR_SCORE: f64 = 4.0;
/// The standard deviations of a difference that is certain enough for a finding about one of thousands of functions.
/// They include the scatter of the other functions between two builds. So after an upgrade of the runtime that moves
/// most functions by 10 %, one of them must grow by more than 50 %.
pub(crate) const CERTAIN_SCORE: f64 = 5.0;
/// A value with less than this part of a rise is at its old level.
pub(crate) const MAX_PART_OF_RISE: f64 = 0.25;
/// The quantile at which variances are measured, and its value for χ² with one degree of freedom. It is more precise
/// than the median, and it still ignores a quarter of the values.
const QUANTILE: f64 = 0.75;
const CHI_SQUARED_AT_QUANTILE: f64 = 1.323;
/// The relative error of a variance from this quantile of one value.
const QUANTILE_ERROR: f64 = 1.9;
/// With fewer samples in a share, the error of its measured variation can far exceed the variation itself.
const FEW_SAMPLES: f64 = 100.0;
/// Fewer differences give no variance.
pub(crate) const MIN_DIFFERENCES: usize = 4;

pub(crate) fn quantile(values: impl IntoIterator<Item = f64>, part: f64) -> Option<f64> {
    let mut values: Vec<f64> = values.into_iter().collect();
    let position = values.len().checked_sub(1)? as f64 * part;
    values.sort_unstable_by(f64::total_cmp);
    let (low, high) = (values[position.floor() as usize], values[position.ceil() as usize]);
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
    pub(crate) fn pooled(shares: impl IntoIterator<Item = Share>) -> Share {
        let (hits, samples) =
            shares.into_iter().fold((0.0, 0.0), |sum, s| (sum.0 + s.value * s.samples, sum.1 + s.samples));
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

    /// Returns the multiple of the variance of sampling that a measured variance with a relative error must exceed.
    fn doubt(self, error: f64) -> f64 {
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
        ShareEstimate { share: self.value, error: 1.96 * (sampling + variance * self.sensitivity().powi(2)).sqrt() }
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
    // Each pair gives the variance at which its difference would be at the quantile.
    let implied = |[a, b]: [Share; 2]| {
        let sensitivity = Share::pooled([a, b]).sensitivity();
        let excess =
            (a.value - b.value).powi(2) / CHI_SQUARED_AT_QUANTILE - a.sampling_variance(b) * a.doubt(2.0 * error);
        (sensitivity > 0.0 && a.samples > 0.0 && b.samples > 0.0).then(|| excess / sensitivity.powi(2))
    };
    let implied: Vec<f64> = pairs.into_iter().filter_map(implied).collect();
    if implied.len() < MIN_DIFFERENCES { 0.0 } else { quantile(implied, QUANTILE).unwrap_or(0.0).max(0.0) }
}

/// Returns the relative variance of single shares within their groups, beyond that of sampling.
pub(crate) fn variance_within<'a>(groups: impl IntoIterator<Item = &'a Vec<Share>>) -> f64 {
    let (mut sum, mut freedom) = (0.0, 0.0);
    for group in groups.into_iter().filter(|group| group.len() > 1) {
        let mean = Share::pooled(group.iter().copied());
        let count = group.len() as f64;
        if mean.sensitivity() > 0.0 {
            let squares: f64 = group.iter().map(|share| (share.value - mean.value).powi(2)).sum();
            let sampling: f64 = group.iter().map(|share| mean.sensitivity() / share.samples).sum();
            let sampling =
                sampling * Share { samples: mean.samples / count, ..mean }.doubt((2.0 / (count - 1.0)).sqrt());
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
}
