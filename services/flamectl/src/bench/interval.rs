//! Estimates a relative change from pairs of runs, with an interval that stays valid if it is read after each pair.
//!
//! An ordinary interval of 95 % that is read again and again excludes the truth sooner or later. This one is the confidence
//! sequence of Lai's t-test (Wang and Ramdas, "Anytime-valid t-tests and confidence sequences for Gaussian means with unknown
//! variance"), for the logarithm of the ratio of each pair. It is about 1.7 times as wide.
//!
//! On a busy machine, a few disturbed runs have most of the variance. So the mean is trimmed, and the variance winsorised, as in
//! the t-test of Tukey and McLaughlin. The confidence of that combination is not proven, but simulated in the tests.

/// The precision of the prior of the effect, in standard deviations. With this value, the interval is narrowest at 10 to 30 pairs.
const PRIOR_PRECISION: f64 = 0.25;
/// Fewer pairs can agree by chance, if a harness prints few digits.
const MIN_PAIRS: f64 = 5.0;
/// One pair in this many is trimmed at each end of the ratios.
const PAIRS_PER_OUTLIER: usize = 10;

/// A relative change: 0.2 means 20 % more.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Interval {
    pub(super) low: f64,
    pub(super) high: f64,
}

impl Interval {
    pub(super) fn excludes_zero(self) -> bool {
        self.low > 0.0 || self.high < 0.0
    }
}

/// The logarithms of the value before, and of the ratio of both values.
#[derive(Debug, Clone, Copy, Default)]
struct Pair {
    before: f64,
    ratio: f64,
}

#[derive(Debug, Clone, Default)]
pub(super) struct Pairs {
    by_ratio: Vec<Pair>,
    /// The number of pairs that are not trimmed.
    kept: f64,
    /// The mean of these pairs.
    mean: Pair,
    /// The sum of the squared deviations of all ratios. A trimmed ratio counts as the nearest one that is kept.
    squares: f64,
}

impl Pairs {
    /// Both values must be positive.
    pub(super) fn add(&mut self, before: f64, after: f64) {
        let pair = Pair { before: before.ln(), ratio: (after / before).ln() };
        let place = self.by_ratio.partition_point(|it| it.ratio < pair.ratio);
        self.by_ratio.insert(place, pair);

        let count = self.count();
        let outliers = count / PAIRS_PER_OUTLIER;
        let kept = &self.by_ratio[outliers..count - outliers];
        self.kept = kept.len() as f64;
        self.mean.before = kept.iter().map(|it| it.before).sum::<f64>() / self.kept;
        self.mean.ratio = kept.iter().map(|it| it.ratio).sum::<f64>() / self.kept;

        let lowest = kept[0].ratio;
        let highest = kept[kept.len() - 1].ratio;
        let winsorised = self.by_ratio.iter().map(|it| it.ratio.clamp(lowest, highest));
        let centre = winsorised.clone().sum::<f64>() / count as f64;
        self.squares = winsorised.map(|ratio| (ratio - centre).powi(2)).sum();
    }

    pub(super) fn count(&self) -> usize {
        self.by_ratio.len()
    }

    /// The geometric mean of the pairs that are not trimmed.
    pub(super) fn before(&self) -> f64 {
        self.mean.before.exp()
    }

    pub(super) fn after(&self) -> f64 {
        (self.mean.before + self.mean.ratio).exp()
    }

    pub(super) fn change(&self) -> f64 {
        self.mean.ratio.exp_m1()
    }

    pub(super) fn untrimmed_change(&self) -> f64 {
        (self.by_ratio.iter().map(|it| it.ratio).sum::<f64>() / self.count() as f64).exp_m1()
    }

    /// `risk` is the probability that any interval of the sequence misses the true change. `None` if the pairs are too few.
    pub(super) fn interval(&self, risk: f64) -> Option<Interval> {
        if self.kept < MIN_PAIRS {
            return None;
        }
        let precision = self.kept + PRIOR_PRECISION;
        let threshold = (risk * risk * PRIOR_PRECISION / precision).powf(1.0 / self.kept);
        let divisor = threshold * precision - PRIOR_PRECISION;
        if divisor <= 0.0 {
            return None;
        }
        let radius = (self.squares / self.kept * (1.0 - threshold) * precision / divisor).sqrt();
        Some(Interval { low: (self.mean.ratio - radius).exp_m1(), high: (self.mean.ratio + radius).exp_m1() })
    }
}

#[cfg(test)]
mod tests {
    use flamestore_clock::{Rng, SeededRng};

    use super::*;

    /// A run varies by 10 %, and one in twenty takes half as long again.
    fn noisy(rng: &SeededRng) -> f64 {
        let uniform = || (rng.next_u64() >> 11) as f64 / (1u64 << 53) as f64;
        (0.95 + 0.1 * uniform()) * if uniform() < 0.05 { 1.5 } else { 1.0 }
    }

    /// Counts the comparisons, of 1,000, in which any of the intervals of 80 pairs has a property.
    fn count(factor: f64, has: impl Fn(Interval) -> bool) -> usize {
        let rng = SeededRng::new(1);
        let has_any = |_: &u32| {
            let mut pairs = Pairs::default();
            (0..80).any(|_| {
                pairs.add(noisy(&rng), factor * noisy(&rng));
                pairs.interval(0.05).is_some_and(&has)
            })
        };
        (0..1000).filter(has_any).count()
    }

    #[test]
    fn looking_after_each_pair_keeps_the_risk() {
        assert!(count(1.0, Interval::excludes_zero) <= 50);
        assert!(count(1.3, |it| it.low > 0.3 || it.high < 0.3) <= 50);
    }

    #[test]
    fn a_tenth_more_is_found() {
        assert!(count(1.1, |it| it.low > 0.0) >= 990);
    }

    #[test]
    fn one_disturbed_run_in_ten_moves_neither_the_change_nor_its_interval() {
        let mut pairs = Pairs::default();
        pairs.add(9.0, 1.1);
        (0..9).for_each(|_| pairs.add(1.0, 1.1));
        let Interval { low, high } = pairs.interval(0.05).unwrap();
        let values = [pairs.before(), pairs.change(), low, high];
        assert_eq!(values.map(|it| format!("{it:.3}")), ["1.000", "0.100", "0.100", "0.100"]);
    }

    #[test]
    fn a_drift_of_the_machine_cancels_and_few_pairs_have_no_interval() {
        let mut pairs = Pairs::default();
        for speed in [1.0, 2.0, 4.0, 8.0, 16.0] {
            assert_eq!(pairs.interval(0.05), None);
            pairs.add(speed, 1.5 * speed);
        }
        let Interval { low, high } = pairs.interval(0.05).unwrap();
        let values = [pairs.before(), pairs.after(), pairs.change(), low, high];
        assert_eq!(values.map(|it| format!("{it:.3}")), ["4.000", "6.000", "0.500", "0.500", "0.500"]);
        assert_eq!(pairs.interval(0.0001), None);
    }
}
