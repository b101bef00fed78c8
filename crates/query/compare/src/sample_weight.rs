//! Estimates the value of one sample. Sampling noise depends on it.
//!
//! Profiles store sums, and not the number of samples. For times, the value of a sample is the period of the profiler, of which
//! all sums are multiples. For other values, the small stacks of a large profile show it.
//!
//! The stored period is only what a file declares: a converter may have written its default. So values that clearly have another
//! divisor overrule it.

use std::collections::BTreeSet;

use crate::sides::Sides;

/// With fewer different values in few stacks, a common divisor may be a coincidence. Two stacks of 150 and 300 ms do not show
/// a period of 150 ms, but 18 different multiples of 50 ms show one of 50 ms.
const MIN_DISTINCT: usize = 8;
/// With this many stacks, a sampled profile has some with a single sample. So the median of 200 stacks of allocations is about
/// one sample, while that of 20 can be thousands.
const MIN_STACKS: usize = 100;
/// The period in seconds of profiles without a stored one, and the range of periods that profilers use: 10 to 10,000 Hz. A
/// stored period of a second or a nanosecond is the default of a converter.
const USUAL_PERIOD: f64 = 0.01;
const PERIODS: std::ops::RangeInclusive<f64> = 0.000_099..=0.101;
/// The shortest distance between two samples of a heap. A profile that has a stack of 4 KiB is exact, and not sampled.
const MIN_HEAP_SAMPLE_BYTES: f64 = (32 << 10) as f64;
/// The default distance in Go, Python and Node.js. A heap whose smallest stack has 50 MiB is sampled at that distance.
const HEAP_SAMPLE_BYTES: f64 = (512 << 10) as f64;
/// The JDK takes up to 300 allocation samples a second, and each has the bytes since the one before. Their values differ so much
/// that they are as precise as 6 to 40 equal ones. In a run of six seconds, one sample can add 4 % to a function.
const THROTTLED_SAMPLES_PER_SECOND: f64 = 10.0;

/// A summary of the positive self values of one tree.
#[derive(Debug)]
pub(crate) struct ValueSummary {
    total: f64,
    /// The greatest common divisor.
    divisor: f64,
    /// Whether there are too few values to trust the divisor.
    may_be_coincidence: bool,
    smallest: f64,
    /// `None` if there are few stacks.
    median: Option<f64>,
}

impl ValueSummary {
    pub(crate) fn of(values: &[i64]) -> ValueSummary {
        let mut values: Vec<u64> =
            values.iter().filter(|value| **value > 0).map(|value| value.unsigned_abs()).collect();
        let count = values.len();
        let smallest = values.iter().min().map_or(1.0, |value| *value as f64);
        let total = values.iter().map(|value| *value as f64).sum();
        // Most values are equal to the divisor, and need no division.
        let divisor =
            values.iter().fold(0, |divisor, value| if *value == divisor { divisor } else { gcd(*value, divisor) });
        let median = (count >= MIN_STACKS).then(|| *values.select_nth_unstable(count / 2).1 as f64);
        let may_be_coincidence = count < MIN_STACKS && BTreeSet::from_iter(values).len() < MIN_DISTINCT;
        ValueSummary { total, divisor: divisor.max(1) as f64, may_be_coincidence, smallest, median }
    }

    fn sample_weight(&self, unit_seconds: Option<f64>, stored: Option<f64>, has_variation: bool) -> f64 {
        let of_unequal_samples = self.weight_of_unequal_samples(has_variation);
        match unit_seconds {
            Some(seconds) => {
                let usual = usual_period(seconds, stored);
                self.period(seconds, usual).or(of_unequal_samples).unwrap_or(usual.min(self.smallest))
            }
            None => of_unequal_samples.unwrap_or(if self.may_be_coincidence { 1.0 } else { self.divisor }),
        }
    }

    /// Returns the period of which all times are multiples. That is the `usual` one if it fits, and the divisor is a
    /// coincidence or too long for a period. Otherwise it is the divisor, if profilers use such a period.
    fn period(&self, unit_seconds: f64, usual: f64) -> Option<f64> {
        let divisor_seconds = self.divisor * unit_seconds;
        if self.divisor % usual == 0.0 && (self.may_be_coincidence || divisor_seconds > *PERIODS.end()) {
            Some(usual)
        } else {
            PERIODS.contains(&divisor_seconds).then_some(self.divisor)
        }
    }

    /// Samples of allocations and locks have different values. If the variation within a side is known, it shows their
    /// noise, and the smallest value is enough. Otherwise the median is the safer estimate. Few stacks show neither.
    fn weight_of_unequal_samples(&self, has_variation: bool) -> Option<f64> {
        self.median.map(|median| if has_variation { self.smallest } else { median })
    }
}

/// Returns the period of times whose values do not show it: the stored one if that is plausible. An exported CPU profile
/// declares a whole second.
pub fn usual_period(unit_seconds: f64, stored: Option<f64>) -> f64 {
    let plausible = stored.filter(|period| PERIODS.contains(&(period * unit_seconds)));
    plausible.unwrap_or((USUAL_PERIOD / unit_seconds).round().max(1.0))
}

/// Returns the distance between two samples of a heap, in its unit. A shorter stored one does not count, so that an exact profile
/// does not turn a few bytes into a leak.
pub fn heap_period(unit_bytes: f64, stored: Option<f64>) -> f64 {
    (HEAP_SAMPLE_BYTES / unit_bytes).max(stored.unwrap_or(0.0))
}

/// Returns the value of one sample of a side. Its trees can have different periods; each counts by its total.
/// `unit_seconds` is the length of the unit if the values are times.
pub(crate) fn sample_weight(
    trees: &[ValueSummary],
    unit_seconds: Option<f64>,
    stored: Option<f64>,
    has_variation: bool,
) -> f64 {
    let total: f64 = trees.iter().map(|tree| tree.total).sum();
    let sum: f64 = trees.iter().map(|tree| tree.total * tree.sample_weight(unit_seconds, stored, has_variation)).sum();
    if total > 0.0 { sum / total } else { 1.0 }
}

/// Returns the value of equal samples that would make a difference of shares as noisy as the JDK's allocation samples do.
pub(crate) fn throttled_sample(totals: Sides<f64>, seconds: Sides<f64>) -> f64 {
    let variance = seconds.map(|seconds| 1.0 / (THROTTLED_SAMPLES_PER_SECOND * seconds.max(1.0))).sum();
    variance / totals.map(|total| 1.0 / total).sum()
}

/// Returns the value of one sample of a heap, unless its values are too small to be sampled. The smallest stack has one
/// sample, but it can be the sum of several profiles.
pub(crate) fn heap_sample<'a>(
    trees: impl Iterator<Item = &'a ValueSummary>,
    unit_bytes: f64,
    stored: Option<f64>,
) -> Option<f64> {
    let smallest = trees.filter(|tree| tree.total > 0.0).map(|tree| tree.smallest);
    let sample = smallest.fold(heap_period(unit_bytes, stored), f64::min);
    (sample * unit_bytes >= MIN_HEAP_SAMPLE_BYTES).then_some(sample)
}

/// Estimates the value of one sample from the self values of a tree. `unit_seconds` is the length of the unit if the
/// values are times.
pub fn sample_value(self_values: &[i64], unit_seconds: Option<f64>, stored: Option<f64>) -> f64 {
    ValueSummary::of(self_values).sample_weight(unit_seconds, stored, unit_seconds.is_some())
}

fn gcd(mut a: u64, mut b: u64) -> u64 {
    while b != 0 {
        (a, b) = (b, a % b);
    }
    a
}

#[cfg(test)]
mod tests {
    use super::*;

    fn weight(values: impl IntoIterator<Item = i64>, unit_seconds: Option<f64>) -> f64 {
        sample_weight(&[ValueSummary::of(&values.into_iter().collect::<Vec<_>>())], unit_seconds, None, false).round()
    }

    #[test]
    fn the_period_is_the_common_divisor_of_many_times() {
        assert_eq!(weight((2..20).map(|n| n * 52_631_578), Some(1e-9)), 52_631_578.0);
        assert_eq!(weight((2..20).map(|n| n * 50), Some(1e-3)), 50.0);
        assert_eq!(weight((2..20).map(|n| n * 1_000), Some(1e-6)), 1_000.0);
    }

    #[test]
    fn slices_with_different_periods_count_by_their_totals() {
        // 10 s in samples of 10 ms, and 30 s in samples of 50 ms.
        let slices = [(10, 1000), (50, 600)].map(|(period, samples)| ValueSummary::of(&vec![period; samples]));
        assert_eq!(sample_weight(&slices, Some(1e-3), None, true), 40.0);
    }

    #[test]
    fn the_stored_period_decides_unless_the_values_show_another() {
        let in_ms = |values: &[i64], stored| sample_value(values, Some(1e-3), stored);
        assert_eq!(in_ms(&[150, 300], None), 10.0);
        assert_eq!(in_ms(&[150, 300], Some(50.0)), 50.0);
        assert_eq!(in_ms(&[150, 300], Some(1.0)), 1.0);
        assert_eq!(in_ms(&Vec::from_iter((1..20).map(|samples| 50 * samples)), Some(10.0)), 50.0);
        assert_eq!(sample_value(&[150_000_000], Some(1e-9), Some(1.0)), 1e7);
        assert_eq!(in_ms(&[2000, 3000], Some(1000.0)), 10.0);
    }

    #[test]
    fn a_few_round_times_have_the_usual_period() {
        assert_eq!(weight([1_000_000_000, 8_000_000_000], Some(1e-9)), 1e7);
        assert_eq!(weight([100, 800], None), 1.0);
    }

    #[test]
    fn a_few_stacks_do_not_show_the_weight_of_unequal_samples() {
        assert_eq!(weight((0..20).map(|n| 524_288_000 + n), None), 1.0);
    }

    #[test]
    fn a_heap_with_a_small_stack_is_exact_and_one_without_has_the_default_distance() {
        let sample = |smallest: i64| heap_sample([ValueSummary::of(&[smallest, 1 << 30])].iter(), 1.0, None);
        assert_eq!([4 << 10, 64 << 10, 50 << 20].map(sample), [None, Some(65_536.0), Some(524_288.0)]);
    }

    #[test]
    fn samples_with_different_values_weigh_as_much_as_the_median_stack() {
        assert_eq!(weight((0..201).map(|n| 524_288 + n), None), 524_388.0);
    }
}
