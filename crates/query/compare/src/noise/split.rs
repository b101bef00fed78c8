//! Turns the [spread](crate::spread) between the slices or the instances of each side into the noise of a comparison.
//!
//! The dispersion of a key is a weighted mean of three estimates: the typical one for its size, its own in the baseline, and
//! its own on the right side. The last one has a limit, because a regression is also a variation of the right side.

use flamestore_report::INTERVAL_SCORE;

use crate::ids::KeyId;
use crate::sides::{Side, Sides};
use crate::spread::{CostOf, CostVariance, Spread, Typical};

/// The weight of the typical dispersion against that of a key itself, in degrees of freedom. If a job has 700 and 1,300 samples
/// in only two slices while all other functions are steady, most of that counts as chance, and 2,200 is a regression.
const TYPICAL_FREEDOM: f64 = 4.0;
/// The right side counts with at most this multiple of the baseline's dispersion. A regression that begins within its
/// range, or in some of its instances, would otherwise hide itself.
const MAX_RIGHT_DISPERSION: f64 = 3.0;
/// Beside a baseline that hardly varies, the cost of one new instance may still be off by this part. After three equal
/// instances, new ones with 90, 100 and 140 % of their cost are no growth. With 100, 100 and 300 %, they are.
const COST_NOISE_OF_NEW_INSTANCE: f64 = 0.4;

#[derive(Debug)]
pub(crate) struct Splits {
    pub(crate) by_time: Split,
    pub(crate) by_instance: Split,
}

impl Splits {
    /// Returns the relative change of the cost that the variation between parts causes in 1 of 20 comparisons. Parts that
    /// both sides have cause none.
    pub(super) fn cost_noise(&self, cost: CostOf) -> f64 {
        // New instances can differ more than old ones. But a change within the time of the right side is no noise.
        let of_times = if self.by_time.is_shared { 0.0 } else { self.by_time.cost_noise_like_baseline(cost) };
        let of_instances =
            if self.by_instance.is_shared { 0.0 } else { self.by_instance.cost_noise_of_both_sides(cost) };
        of_times.max(of_instances)
    }
}

/// One way to divide both sides into parts.
#[derive(Debug)]
pub(crate) struct Split {
    sides: Sides<Spread>,
    /// The number of such parts on each side, including those that were not measured.
    counts: Sides<f64>,
    /// The side that shows the usual variation: the baseline, if it has enough parts.
    usual: Side,
    /// That of the usual side.
    typical: Typical,
    /// Whether both sides have the same parts.
    is_shared: bool,
}

#[derive(Clone, Copy)]
pub(super) struct TestedKey {
    pub(super) key: KeyId,
    /// Its share of both sides together.
    pub(super) share: f64,
    /// Whether its growth is too large for a variation. The right side then cannot raise its dispersion.
    pub(super) is_gross: bool,
}

/// The weighted mean of several estimates of a dispersion.
#[derive(Clone, Copy)]
struct Pooled {
    sum: f64,
    degrees_of_freedom: f64,
}

impl Pooled {
    fn with(self, estimate: Option<f64>, side: &Spread) -> Pooled {
        let Some(estimate) = estimate else { return self };
        let weight = side.degrees_of_freedom();
        Pooled { sum: self.sum + estimate * weight, degrees_of_freedom: self.degrees_of_freedom + weight }
    }

    fn mean(self) -> f64 {
        self.sum / self.degrees_of_freedom
    }
}

impl Split {
    pub(crate) fn new(sides: Sides<Spread>, counts: Sides<f64>, is_shared: bool) -> Split {
        let usual = if sides.before.degrees_of_freedom() == 0.0 { Side::Right } else { Side::Left };
        Split { typical: sides[usual].typical(), counts: counts.map(|count| count.max(1.0)), sides, usual, is_shared }
    }

    pub(super) fn is_measured(&self) -> bool {
        self.sides[self.usual].degrees_of_freedom() > 0.0
    }

    /// Returns the dispersion that the variation between parts adds to the test of a key. It is never below the typical one.
    pub(super) fn dispersion(&self, tested: TestedKey, sample_weight: f64, whole: Sides<f64>) -> f64 {
        if !self.is_measured() {
            return 0.0;
        }
        let part_total = self.effective_part_total(whole);
        let beyond_sampling = |side: Side, dispersion: f64| {
            (dispersion - sample_weight) * (part_total / self.sides[side].mean_total()).max(1.0)
        };
        let measured = |side: Side| self.sides[side].dispersion(tested.key).map(|own| beyond_sampling(side, own));

        let typical = beyond_sampling(self.usual, self.typical.of(tested.share)).max(0.0);
        let on_usual_side = measured(self.usual);
        let prior = Pooled { sum: typical * TYPICAL_FREEDOM, degrees_of_freedom: TYPICAL_FREEDOM };
        let usual = prior.with(on_usual_side, &self.sides[self.usual]);
        if self.usual == Side::Right {
            return usual.mean().max(typical);
        }
        let limit = (on_usual_side.unwrap_or(0.0).max(typical) + sample_weight) * MAX_RIGHT_DISPERSION - sample_weight;
        let both = usual.with(measured(Side::Right).map(|own| own.min(limit)), &self.sides.after);
        let mean = if tested.is_gross { both.mean().min(usual.mean()) } else { both.mean() };
        mean.max(typical)
    }

    /// The variation between parts averages out with their number, and not with the number of samples. So its dispersion
    /// grows with the total of a part. Returns the mean of that total for the difference between the sides.
    fn effective_part_total(&self, whole: Sides<f64>) -> f64 {
        (1.0 / self.counts.before + 1.0 / self.counts.after) / (1.0 / whole.before + 1.0 / whole.after)
    }

    /// Assumes that the parts of the right side vary like those of the baseline.
    fn cost_noise_like_baseline(&self, cost: CostOf) -> f64 {
        self.cost_noise(Sides::both(self.usual_squared_cost_error(cost)))
    }

    /// Lets the parts of the right side vary more than those of the baseline, within a limit.
    fn cost_noise_of_both_sides(&self, cost: CostOf) -> f64 {
        let usual = self.usual_squared_cost_error(cost);
        let limit = (MAX_RIGHT_DISPERSION * usual).max(COST_NOISE_OF_NEW_INSTANCE.powi(2));
        let after = self.squared_cost_error(Side::Right, cost).map_or(usual, |own| own.max(usual).min(limit));
        self.cost_noise(Sides { before: usual, after })
    }

    fn cost_noise(&self, squared_errors: Sides<f64>) -> f64 {
        (squared_errors.before / self.counts.before + squared_errors.after / self.counts.after).sqrt()
    }

    fn usual_squared_cost_error(&self, cost: CostOf) -> f64 {
        self.squared_cost_error(Side::Left, cost).or(self.squared_cost_error(Side::Right, cost)).unwrap_or(0.0)
    }

    /// Returns the square of the relative error that the cost of 1 in 20 parts exceeds.
    fn squared_cost_error(&self, side: Side, cost: CostOf) -> Option<f64> {
        let CostVariance { variance, degrees_of_freedom: freedom } = self.sides[side].cost_variance(cost)?;
        // The first terms of the series for the 97.5 % quantile of Student's t.
        Some((INTERVAL_SCORE + 2.37 / freedom + 2.82 / freedom.powi(2) + 2.56 / freedom.powi(3)).powi(2) * variance)
    }
}
