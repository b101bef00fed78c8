//! Measures how much the shares of keys vary between the parts of a side: its instances, or slices of its time range.
//!
//! The measure is the dispersion: Pearson's χ² for each degree of freedom, in the unit of the profile. If there is only
//! sampling noise, it equals the value of one sample.

/// Maximum number of keys with their own measurement. The others are assumed to vary like keys of the same size.
const MAX_KEYS: usize = 1 << 19;
/// Minimum number of parts for the variance of the cost. Two are enough for keys, because there are many of these.
const MIN_COST_PARTS: usize = 3;
/// A line fits fewer parts by chance.
const MIN_TREND_PARTS: usize = 4;
/// Minimum number of keys for a typical dispersion.
const MIN_KEYS_IN_CLASS: usize = 30;
/// Number of size classes. Each has half the shares of the one before.
const CLASSES: usize = 32;

/// Sums over the parts of one side. The parts themselves are not kept.
#[derive(Debug, Default)]
pub(crate) struct Spread {
    /// For each key, the sum of its values, and the sum of their squares divided by the totals of the parts.
    keys: Vec<[f64; 2]>,
    /// The total and the profiled time of each part.
    parts: Vec<(f64, f64)>,
    total: f64,
    /// For each key, the sums of its level, of that times the number of the part, and of its square.
    trends: Option<Vec<[f64; 3]>>,
}

impl Spread {
    /// Returns a spread of levels in consecutive slices, in which steady growth does not count as variation.
    pub(crate) fn without_trend() -> Spread {
        Spread { trends: Some(Vec::new()), ..Spread::default() }
    }

    /// Adds a part with the values of its keys.
    pub(crate) fn add(&mut self, values: &[f64], total: f64, profiled: f64) {
        if total <= 0.0 {
            return;
        }
        self.keys.resize(values.len().min(MAX_KEYS), [0.0; 2]);
        for ([sum, squares], value) in self.keys.iter_mut().zip(values) {
            *sum += value;
            *squares += value * value / total;
        }
        if let Some(trends) = self.trends.as_mut().filter(|_| profiled > 0.0) {
            trends.resize(self.keys.len(), [0.0; 3]);
            for ([sum, moment, squares], value) in trends.iter_mut().zip(values) {
                let level = value / profiled;
                *sum += level;
                *moment += level * self.parts.len() as f64;
                *squares += level * level;
            }
        }
        self.parts.push((total, profiled));
        self.total += total;
    }

    pub(crate) fn parts(&self) -> usize {
        self.parts.len()
    }

    /// Returns the degrees of freedom.
    pub(crate) fn freedom(&self) -> f64 {
        self.parts().saturating_sub(1) as f64
    }

    pub(crate) fn mean_total(&self) -> f64 {
        self.total / self.parts().max(1) as f64
    }

    /// Returns the dispersion of a key. Returns `None` if it has none or all of the stacks.
    pub(crate) fn dispersion(&self, key: usize) -> Option<f64> {
        let [sum, squares] = *self.keys.get(key)?;
        let share = sum / self.total;
        (self.freedom() > 0.0 && share > 0.0 && share < 1.0 - 1e-9).then(|| {
            let of_shares = (squares - sum * share).max(0.0) / self.freedom();
            self.around_trend(key).map_or(of_shares, |of_levels| of_levels.min(of_shares)) / (share * (1.0 - share))
        })
    }

    /// Returns the variance of the value of a key around a line through its levels, divided by the total of a part.
    fn around_trend(&self, key: usize) -> Option<f64> {
        let [sum, moment, squares] = *self.trends.as_ref()?.get(key)?;
        let count = self.parts() as f64;
        let of_line = (moment - sum * (count - 1.0) / 2.0).powi(2) / (count * (count * count - 1.0) / 12.0);
        let variance = (squares - sum * sum / count - of_line).max(0.0) / (count - 2.0);
        let profiled = self.parts.iter().map(|(_, profiled)| profiled).sum::<f64>() / count;
        (self.parts() >= MIN_TREND_PARTS).then(|| variance * profiled * profiled / self.mean_total())
    }

    /// Returns the typical dispersion of keys by their size.
    pub(crate) fn typical(&self) -> Typical {
        let mut classes = vec![Vec::new(); CLASSES];
        for (key, [sum, _]) in self.keys.iter().enumerate() {
            classes[class_of(sum / self.total)].extend(self.dispersion(key));
        }
        // The median of χ² is below its mean (Wilson and Hilferty).
        let bias = (1.0 - 2.0 / (9.0 * self.freedom().max(1.0))).powi(3);
        let (mut typical, mut pooled, mut end) = ([0.0; CLASSES], Vec::new(), CLASSES);
        // A class with few keys is joined with the next larger one.
        for (class, dispersions) in classes.into_iter().enumerate().rev() {
            pooled.extend(dispersions);
            if pooled.len() >= MIN_KEYS_IN_CLASS || (class == 0 && !pooled.is_empty()) {
                let middle = pooled.len() / 2;
                typical[..end].fill(*pooled.select_nth_unstable_by(middle, f64::total_cmp).1 / bias);
                pooled.clear();
                end = class;
            }
        }
        Typical(typical)
    }

    /// Returns the relative variance of the cost between the parts, with its degrees of freedom.
    pub(crate) fn cost_variance(&self) -> Option<(f64, f64)> {
        let parts: Vec<_> = self.parts.iter().filter(|(_, profiled)| *profiled > 0.0).collect();
        if parts.len() < MIN_COST_PARTS {
            return None;
        }
        let (total, profiled) = parts.iter().fold((0.0, 0.0), |sum, part| (sum.0 + part.0, sum.1 + part.1));
        let squares: f64 = parts.iter().map(|(value, time)| (value / total - time / profiled).powi(2)).sum();
        let count = parts.len() as f64;
        Some((squares * count * count / (count - 1.0), count - 1.0))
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

fn class_of(share: f64) -> usize {
    (-share.min(1.0 - share).max(0.0).log2() as usize).min(CLASSES - 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dispersion_and_cost_variance_match_a_calculation_by_hand() {
        let mut spread = Spread::default();
        for (value, profiled) in [(10.0, 1.0), (20.0, 1.0)] {
            spread.add(&[value], 100.0, profiled);
        }
        assert_eq!(spread.cost_variance(), None);
        spread.add(&[30.0], 100.0, 2.0);
        // χ² is (10² + 0 + 10²) / (100 · 0.2 · 0.8) = 12.5, with two degrees of freedom.
        assert!((spread.dispersion(0).unwrap() - 6.25).abs() < 1e-9);
        // The totals differ from those at the mean cost by 25, 25 and -50 % of the mean total.
        assert!((spread.cost_variance().unwrap().0 - 0.1875).abs() < 1e-9);
    }
}
