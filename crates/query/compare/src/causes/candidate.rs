//! A key whose change may be a cause.

use crate::ids::{FunctionId, KeyId};
use crate::noise::Noise;
use crate::sums::{Sums, deviance};

/// Smaller relative changes of a key are no causes, however many samples show them. A day of a large service would
/// otherwise show a function that went from 40.0 to 40.2 cores.
const MIN_CHANGE: f64 = 0.01;
/// The squared z-score by which a call or a self value must beat a whole function, which is the simpler explanation. If
/// `malloc` doubles below its main caller and gains a third below a rare one, `malloc` is the cause, and not the main caller.
pub(super) const CALL_PENALTY: f64 = 4.0;
/// Explanations whose squared z-scores differ by less are about equally likely. If `a` gains 40 %, `b` keeps its cost,
/// and a small `c` is between them, a slower `a` and a faster `b` tie, and their costs decide.
const TIE: f64 = 8.0;

#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) key: KeyId,
    /// The unexplained stacks of the key.
    pub(super) set: Sums,
    /// The stacks with which they are compared.
    pub(super) rest: Sums,
    pub(super) dispersion: f64,
    /// The deviance, less the penalty of the key. The candidate with the highest score explains the most.
    pub(super) score: f64,
}

impl Candidate {
    /// Returns the ratio between the sides that the key would have without a change of its own.
    pub(super) fn scale(&self) -> f64 {
        self.rest.ratio()
    }

    pub(super) fn change(&self) -> f64 {
        self.set.change(self.scale())
    }

    pub(super) fn has_grown(&self) -> bool {
        self.change() > 0.0
    }

    pub(super) fn is_significant(&self, noise: &Noise) -> bool {
        self.change().abs() >= MIN_CHANGE * self.set.before
            && deviance(self.set, self.rest) >= noise.threshold * self.dispersion
            && noise.has_enough_objects(self.set.values(), self.scale())
    }

    /// Returns the largest difference of scores that is a tie.
    pub(super) fn tie_margin(&self) -> f64 {
        TIE * self.dispersion
    }
}

/// The decision of a strategy: the candidate whose stacks are removed next.
pub(super) struct Choice {
    pub(super) best: Candidate,
    /// The function that is named instead of that of the key, which only passes work on.
    pub(super) instead: Option<FunctionId>,
    /// The candidates among which it was chosen.
    pub(super) candidates: Vec<Candidate>,
}
