//! A cause under test. Each test adds to its variance, and it is dropped as soon as it is no longer significant.

use std::sync::Arc;

use flamestore_compare::Sides;

use super::MIN_DEVIATION;
use crate::function_shares::FunctionKey;
use crate::statistics::{CERTAIN_SCORE, Share};
use crate::suspect::Suspect;

/// A change is small if it adds less than this to the cost of an instance.
pub(super) const SMALL_CHANGE: f64 = 0.02;
/// The deviation that is assumed for a small change, because single functions differ between builds by more than the
/// scatter shows. A function with 10 % of the cost that grows by a tenth is no finding, while one with 30 % is.
const MIN_DEVIATION_IF_SMALL: f64 = 0.03;

#[derive(Clone)]
pub(super) struct Hypothesis {
    pub(super) suspect: Suspect,
    pub(super) names: Sides<Arc<str>>,
    /// The keys of its whole function, under both names.
    pub(super) function_keys: Vec<FunctionKey>,
    /// The share of the first side whose work it has replaced.
    pub(super) replaced: f64,
    /// The change of its whole function, if that is larger than its own.
    pub(super) function_change: f64,
    /// It counts only if no narrower cause does.
    pub(super) is_fallback: bool,
    /// The standard deviations of sampling that it needs. Those of all other noise are always [`CERTAIN_SCORE`].
    pub(super) min_score: f64,
    /// The shares that its stacks would have if nothing else had changed.
    pub(super) shares: Sides<Share>,
    /// The relative variance that is known so far.
    pub(super) variance: f64,
}

impl Hypothesis {
    /// Returns a cause that has only some of its change.
    pub(super) fn as_cause_of(&self, change: f64) -> Hypothesis {
        let mut cause = Hypothesis { is_fallback: false, function_change: change, ..self.clone() };
        cause.suspect.part *= change / self.suspect.change;
        cause.suspect.change = change;
        cause.shares.after.value = (self.shares.before.value + change) / (1.0 + change);
        cause
    }

    /// Returns whether its change exceeds the noise that is known so far.
    pub(super) fn is_significant(&self) -> bool {
        let assumed = if self.suspect.change < SMALL_CHANGE { MIN_DEVIATION_IF_SMALL } else { MIN_DEVIATION };
        let variance = (self.variance + assumed.powi(2)) * (CERTAIN_SCORE / self.min_score).powi(2);
        self.shares.before.score(self.shares.after, variance) >= self.min_score
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::cause_site::Site;

    /// Returns a function with some share that has grown by a part of itself, in so many samples that these do not
    /// matter.
    pub(in crate::contrast) fn grown(share: f64, growth: f64) -> Hypothesis {
        let change = share * growth;
        let levels = Sides { before: share, after: (share + change) / (1.0 + change) };
        let shares = levels.map(|value| Share { value, samples: 1e9 });
        let suspect = Suspect {
            function: "f".into(),
            keys: Vec::new(),
            beside: Vec::new(),
            levels,
            change,
            part: change / (1.0 + change),
            site: Site::default(),
            has_runtime_stacks: false,
            caller_change: 0.0,
            shares: shares.map(|share| share.estimate(0.0)),
            is_certain: true,
            affected: 1.0,
            instance_variance: 0.0,
        };
        Hypothesis {
            names: Sides::from_fn(|_| suspect.function.clone()),
            suspect,
            function_keys: Vec::new(),
            replaced: 0.0,
            function_change: change,
            is_fallback: false,
            min_score: CERTAIN_SCORE,
            shares,
            variance: 0.0,
        }
    }

    #[test]
    fn a_growth_by_a_tenth_counts_only_in_a_large_function() {
        assert_eq!([0.1, 0.3].map(|share| grown(share, 0.1).is_significant()), [false, true]);
    }

    #[test]
    fn a_growth_by_a_twentieth_is_never_significant() {
        assert!(!grown(0.5, 0.05).is_significant());
    }
}
