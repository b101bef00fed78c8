//! Limits the repetitions of pushes that an ingester has refused for its load.
//!
//! A repetition that another ingester accepts is free. Those that are refused again may be a tenth of all pushes, so that they
//! do not multiply an overload of all ingesters.

use std::sync::atomic::{AtomicI64, Ordering};

/// The number of pushes that pay for one refused repetition.
const PRICE: i64 = 10;
const MAX_BALANCE: i64 = 20 * PRICE;

pub(crate) struct RepeatBudget(AtomicI64);

impl RepeatBudget {
    pub(crate) fn new() -> Self {
        RepeatBudget(MAX_BALANCE.into())
    }

    pub(crate) fn note_pushes(&self, count: usize) {
        self.add(count as i64);
    }

    pub(crate) fn note_refused_repetition(&self) {
        self.add(-PRICE);
    }

    pub(crate) fn allows_repetition(&self) -> bool {
        self.0.load(Ordering::Relaxed) >= PRICE
    }

    fn add(&self, amount: i64) {
        let add = |balance: i64| Some((balance + amount).clamp(-MAX_BALANCE, MAX_BALANCE));
        // It cannot fail, because `add` always has a value.
        let _ = self.0.fetch_update(Ordering::Relaxed, Ordering::Relaxed, add);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_repetitions_are_a_tenth_of_the_pushes() {
        let budget = RepeatBudget::new();
        let mut repetitions = 0;
        for _ in 0..1000 {
            budget.note_pushes(1);
            while budget.allows_repetition() {
                budget.note_refused_repetition();
                repetitions += 1;
            }
        }
        assert_eq!(repetitions, 20 + 99);
    }
}
