//! Measures how much the shares of keys vary between the parts of a side: its instances, or slices of its time range.
//!
//! The measure is the dispersion: Pearson's χ² for each degree of freedom, in the unit of the profile. If there is only
//! sampling noise, it equals the value of one sample. A key with 10, 20 and 30 of 100 samples in three parts has 6.25 times that.
//!
//! A few parts give a poor estimate for one key. So keys of a similar share also form a *size class*, whose median is the
//! [`Typical`] dispersion.

use crate::ids::{ByKey, Id, KeyId};

/// Maximum number of keys with their own measurement, which bounds the memory. In a tree with a million keys, the later
/// half is assumed to vary like other keys of their size.
const MAX_KEYS: usize = 1 << 19;
/// Minimum number of parts for the variance of the cost. Two instances can have the same cost by chance. For keys, two are
/// enough, because there are many of these.
const MIN_COST_PARTS: usize = 3;
/// Minimum number of parts for a trend. A level of 10, 20 and 30 can lie on a line by chance, and counts as variation. With a
/// fourth value of 40, it is steady growth.
const MIN_TREND_PARTS: usize = 4;
/// Minimum number of keys for a typical dispersion. Five small keys that vary much are too few to speak for their class, and
/// are pooled with the next larger keys.
const MIN_KEYS_IN_CLASS: usize = 30;
/// Number of size classes. Each has half the shares of the one before.
const CLASSES: usize = 32;

/// Sums over the parts of one side. The values of the keys in each part are not kept.
#[derive(Debug, Default)]
pub(crate) struct Spread {
    /// By key, up to [`MAX_KEYS`].
    keys: Vec<KeySums>,
    /// Likewise, if steady growth does not count as variation.
    trends: Option<Vec<TrendSums>>,
    parts: Vec<Part>,
    total: f64,
}

/// An instance or a slice.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Part {
    pub(crate) total: f64,
    /// See [`Setting::profiled`](crate::Setting::profiled).
    pub(crate) profiled: f64,
    /// The number of instances that its side had at its time.
    pub(crate) instances: f64,
}

/// The cost whose variation is measured. If two pods take over the load of four, only that of one instance varies.
#[derive(Debug, Clone, Copy)]
pub(crate) enum CostOf {
    OneInstance,
    AllInstances,
}

impl Part {
    /// Returns the divisor that turns the total into a cost.
    fn divisor(&self, cost: CostOf) -> f64 {
        match cost {
            CostOf::OneInstance => self.profiled,
            CostOf::AllInstances => self.profiled / self.instances,
        }
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct KeySums {
    values: f64,
    /// Of the squared values, each divided by the total of its part.
    squares: f64,
}

/// The sums for a linear regression of the level of a key on the number of the part.
#[derive(Debug, Clone, Copy, Default)]
struct TrendSums {
    levels: f64,
    /// Of each level times the number of its part.
    products: f64,
    squares: f64,
}

/// The relative variance of the cost between parts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) struct CostVariance {
    pub(crate) variance: f64,
    pub(crate) degrees_of_freedom: f64,
}

impl Spread {
    /// Returns a spread of levels in consecutive slices, in which steady growth does not count as variation.
    pub(crate) fn without_trend() -> Spread {
        Spread { trends: Some(Vec::new()), ..Spread::default() }
    }

    /// Adds a part with the values of its keys. An empty part does not count.
    pub(crate) fn add(&mut self, values: &ByKey<f64>, part: Part) {
        if part.total <= 0.0 {
            return;
        }
        self.keys.resize(values.len().min(MAX_KEYS), KeySums::default());
        for (sums, value) in self.keys.iter_mut().zip(values.values()) {
            sums.values += value;
            sums.squares += value * value / part.total;
        }
        if let Some(trends) = &mut self.trends
            && part.profiled > 0.0
        {
            trends.resize(self.keys.len(), TrendSums::default());
            for (sums, value) in trends.iter_mut().zip(values.values()) {
                let level = value / part.profiled;
                sums.levels += level;
                sums.products += level * self.parts.len() as f64;
                sums.squares += level * level;
            }
        }
        self.parts.push(part);
        self.total += part.total;
    }

    pub(crate) fn parts(&self) -> usize {
        self.parts.len()
    }

    pub(crate) fn degrees_of_freedom(&self) -> f64 {
        self.parts().saturating_sub(1) as f64
    }

    pub(crate) fn mean_total(&self) -> f64 {
        self.total / self.parts().max(1) as f64
    }

    /// Returns the dispersion of a key. Returns `None` if it is not measured, or has none or all of the stacks.
    pub(crate) fn dispersion(&self, key: KeyId) -> Option<f64> {
        let KeySums { values, squares } = *self.keys.get(key.index())?;
        let share = values / self.total;
        (self.degrees_of_freedom() > 0.0 && share > 0.0 && share < 1.0 - 1e-9).then(|| {
            let around_share = (squares - values * share).max(0.0) / self.degrees_of_freedom();
            let variance = self.around_trend(key).map_or(around_share, |around_trend| around_trend.min(around_share));
            variance / (share * (1.0 - share))
        })
    }

    /// Returns the variance of the value of a key around a line through its levels, divided by the total of a part.
    fn around_trend(&self, key: KeyId) -> Option<f64> {
        let TrendSums { levels, products, squares } = *self.trends.as_ref()?.get(key.index())?;
        if self.parts() < MIN_TREND_PARTS {
            return None;
        }
        let count = self.parts() as f64;
        let explained_by_line =
            (products - levels * (count - 1.0) / 2.0).powi(2) / (count * (count * count - 1.0) / 12.0);
        let variance = (squares - levels * levels / count - explained_by_line).max(0.0) / (count - 2.0);
        let profiled = self.parts.iter().map(|part| part.profiled).sum::<f64>() / count;
        Some(variance * profiled * profiled / self.mean_total())
    }

    /// Goes from the smallest keys to the largest, and pools classes until they have enough keys for a median. That median
    /// also stands for the smaller classes in the pool. The classes that remain at the end are pooled whatever their size.
    pub(crate) fn typical(&self) -> Typical {
        // The median of χ² is below its mean (Wilson and Hilferty).
        let bias = (1.0 - 2.0 / (9.0 * self.degrees_of_freedom().max(1.0))).powi(3);
        let mut typical = [0.0; CLASSES];
        let mut pool = Vec::new();
        let mut end_of_pool = CLASSES;
        for (class, dispersions) in self.dispersions_by_class().into_iter().enumerate().rev() {
            pool.extend(dispersions);
            if pool.len() >= MIN_KEYS_IN_CLASS || (class == 0 && !pool.is_empty()) {
                // Later pools overwrite the larger classes, unless these have no keys.
                typical[..end_of_pool].fill(median(&mut pool) / bias);
                pool.clear();
                end_of_pool = class;
            }
        }
        Typical(typical)
    }

    fn dispersions_by_class(&self) -> Vec<Vec<f64>> {
        let mut classes = vec![Vec::new(); CLASSES];
        for (key, sums) in self.keys.iter().enumerate() {
            classes[class_of(sums.values / self.total)].extend(self.dispersion(KeyId::at(key)));
        }
        classes
    }

    pub(crate) fn cost_variance(&self, cost: CostOf) -> Option<CostVariance> {
        let parts: Vec<&Part> = self.parts.iter().filter(|part| part.profiled > 0.0).collect();
        if parts.len() < MIN_COST_PARTS {
            return None;
        }
        let total: f64 = parts.iter().map(|part| part.total).sum();
        let divisor: f64 = parts.iter().map(|part| part.divisor(cost)).sum();
        let squares: f64 = parts.iter().map(|part| (part.total / total - part.divisor(cost) / divisor).powi(2)).sum();
        let count = parts.len() as f64;
        Some(CostVariance { variance: squares * count * count / (count - 1.0), degrees_of_freedom: count - 1.0 })
    }
}

/// The median dispersion of each size class.
#[derive(Debug)]
pub(crate) struct Typical([f64; CLASSES]);

impl Typical {
    pub(crate) fn of(&self, share: f64) -> f64 {
        self.0[class_of(share)]
    }
}

/// A higher class has smaller shares. A share near 1 varies like its complement, and has the class of that.
fn class_of(share: f64) -> usize {
    (-share.min(1.0 - share).max(0.0).log2() as usize).min(CLASSES - 1)
}

/// Returns the middle value, or the upper of two. Reorders the values.
pub(crate) fn median(values: &mut [f64]) -> f64 {
    let (_, median, _) = values.select_nth_unstable_by(values.len() / 2, f64::total_cmp);
    *median
}

#[cfg(test)]
mod tests {
    use super::*;

    const PART: Part = Part { total: 100.0, profiled: 1.0, instances: 1.0 };

    #[test]
    fn dispersion_and_cost_variance_match_a_calculation_by_hand() {
        let mut spread = Spread::default();
        for value in [10.0, 20.0] {
            spread.add(&vec![value].into(), PART);
        }
        assert_eq!(spread.cost_variance(CostOf::OneInstance), None);
        spread.add(&vec![30.0].into(), Part { profiled: 2.0, instances: 2.0, ..PART });
        // χ² is (10² + 0 + 10²) / (100 · 0.2 · 0.8) = 12.5, with two degrees of freedom.
        assert!((spread.dispersion(KeyId(0)).unwrap() - 6.25).abs() < 1e-9);
        // The totals differ from those at the mean cost by 25, 25 and -50 % of the mean total.
        assert!((spread.cost_variance(CostOf::OneInstance).unwrap().variance - 0.1875).abs() < 1e-9);
        // The last part has twice the instances at half the cost.
        assert!(spread.cost_variance(CostOf::AllInstances).unwrap().variance < 1e-9);
    }

    #[test]
    fn a_line_through_four_levels_is_a_trend_and_one_through_three_is_not() {
        let mut spread = Spread::without_trend();
        for level in [10.0, 20.0, 30.0] {
            spread.add(&vec![level].into(), PART);
        }
        assert!(spread.dispersion(KeyId(0)).unwrap() > 6.0);
        spread.add(&vec![40.0].into(), PART);
        assert!(spread.dispersion(KeyId(0)).unwrap() < 1e-9);
    }

    #[test]
    fn a_few_keys_do_not_speak_for_their_class() {
        let typical_of_small = |small_keys: usize| {
            let mut spread = Spread::default();
            for small in [0.5, 1.5] {
                spread.add(&[vec![10.0; 40], vec![small; small_keys]].concat().into(), PART);
            }
            spread.typical().of(0.01)
        };
        assert_eq!(typical_of_small(5), 0.0);
        assert!(typical_of_small(35) > 0.5);
    }

    #[test]
    fn the_later_half_of_a_million_keys_is_not_measured() {
        let mut spread = Spread::default();
        for value in [10.0, 20.0] {
            spread.add(&ByKey::filled(value, 1_000_000), PART);
        }
        assert_eq!([500_000, 550_000].map(|key| spread.dispersion(KeyId(key)).is_some()), [true, false]);
    }
}
