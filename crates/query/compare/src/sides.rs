//! A value for each side of a comparison.

use std::iter::Sum;
use std::ops::{AddAssign, Index, IndexMut, SubAssign};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    /// The baseline.
    Left = 0,
    Right = 1,
}

impl Side {
    pub(crate) fn other(self) -> Side {
        match self {
            Side::Left => Side::Right,
            Side::Right => Side::Left,
        }
    }
}

/// A value for each [`Side`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Sides<T> {
    /// The left side, which is the baseline.
    pub before: T,
    /// The right side.
    pub after: T,
}

impl<T> Sides<T> {
    pub fn from_fn(mut f: impl FnMut(Side) -> T) -> Sides<T> {
        Sides { before: f(Side::Left), after: f(Side::Right) }
    }

    pub fn map<U>(self, mut f: impl FnMut(T) -> U) -> Sides<U> {
        Sides { before: f(self.before), after: f(self.after) }
    }

    pub fn as_ref(&self) -> Sides<&T> {
        Sides { before: &self.before, after: &self.after }
    }
}

impl<T: Copy> Sides<T> {
    pub(crate) fn both(value: T) -> Sides<T> {
        Sides { before: value, after: value }
    }
}

impl Sides<f64> {
    pub(crate) const ZERO: Self = Sides { before: 0.0, after: 0.0 };

    pub(crate) fn sum(self) -> f64 {
        self.before + self.after
    }

    pub fn ratio(self) -> f64 {
        self.after / self.before
    }

    pub(crate) fn has_empty_side(self) -> bool {
        self.before == 0.0 || self.after == 0.0
    }

    /// Returns the growth beyond `scale`, the ratio of unchanged values, in the units of the left side. If 100 become 300
    /// while everything else doubles, the change is 50.
    pub(crate) fn change(self, scale: f64) -> f64 {
        self.after / scale - self.before
    }

    /// Returns the amount that both sides have, in the units of the left side.
    pub(crate) fn overlap(self, scale: f64) -> f64 {
        self.before.min(self.after / scale)
    }
}

impl<T> From<[T; 2]> for Sides<T> {
    fn from([before, after]: [T; 2]) -> Self {
        Sides { before, after }
    }
}

impl<T> Index<Side> for Sides<T> {
    type Output = T;

    fn index(&self, side: Side) -> &T {
        match side {
            Side::Left => &self.before,
            Side::Right => &self.after,
        }
    }
}

impl<T> IndexMut<Side> for Sides<T> {
    fn index_mut(&mut self, side: Side) -> &mut T {
        match side {
            Side::Left => &mut self.before,
            Side::Right => &mut self.after,
        }
    }
}

impl AddAssign for Sides<f64> {
    fn add_assign(&mut self, other: Self) {
        self.before += other.before;
        self.after += other.after;
    }
}

impl Sum for Sides<f64> {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Sides::ZERO, |sum, one| Sides { before: sum.before + one.before, after: sum.after + one.after })
    }
}

impl SubAssign for Sides<f64> {
    fn sub_assign(&mut self, other: Self) {
        self.before -= other.before;
        self.after -= other.after;
    }
}
