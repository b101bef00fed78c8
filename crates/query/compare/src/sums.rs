//! The values of a set of stacks, and the test of one set against another.

use std::iter::Sum;
use std::ops::AddAssign;

use crate::sides::{Side, Sides};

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

    /// Returns the sums of so many small stacks that their concentration is 0.
    pub(crate) fn of_many(values: Sides<f64>) -> Sums {
        Sums { before: values.before, after: values.after, squares: 0.0 }
    }

    pub(crate) fn values(self) -> Sides<f64> {
        Sides { before: self.before, after: self.after }
    }

    pub(crate) fn size(self) -> f64 {
        self.before + self.after
    }

    pub(crate) fn ratio(self) -> f64 {
        self.values().ratio()
    }

    /// See [`Sides::change`].
    pub(crate) fn change(self, scale: f64) -> f64 {
        self.values().change(scale)
    }

    pub(crate) fn has_empty_side(self) -> bool {
        self.values().has_empty_side()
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

    /// Returns the Herfindahl index of the set: 1 for one stack, and 1/n for n equal stacks.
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

impl Sum for Sums {
    fn sum<I: Iterator<Item = Sums>>(all: I) -> Sums {
        let mut total = Sums::ZERO;
        all.for_each(|sums| total += sums);
        total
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

/// Returns the distance between two ratios on a logarithmic scale, on which a half is as far as a double.
pub(crate) fn log_distance(ratio: f64, other: f64) -> f64 {
    (ratio / other).ln().abs()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deviance_ignores_load() {
        let sums = |before, after| Sums::of(Sides { before, after });
        assert!(deviance(sums(10.0, 30.0), sums(70.0, 210.0)) < 1e-9);
        // 2 · (200 ln(200/272.7) + 400 ln(400/327.3) + 800 ln(800/727.3) + 800 ln(800/872.7))
        assert!((deviance(sums(200.0, 400.0), sums(800.0, 800.0)) - 49.75).abs() < 0.01);
    }
}
