//! A cause under test.

use std::sync::Arc;

use flamestore_compare::Sides;

use super::MIN_DEVIATION;
use crate::function_shares::Key;
use crate::statistics::{CERTAIN_SCORE, Share};
use crate::suspect::Suspect;

/// Single functions differ between builds by more than the scatter shows. Below this change, the assumed deviation is
/// therefore larger.
pub(super) const SMALL_CHANGE: f64 = 0.02;
const MIN_DEVIATION_IF_SMALL: f64 = 0.03;

pub(super) struct Hypothesis {
    pub(super) suspect: Suspect,
    pub(super) names: Sides<Arc<str>>,
    /// The keys of its whole function.
    pub(super) function: Vec<Key>,
    /// The share of the first side that it has replaced.
    pub(super) replaced: f64,
    /// The change of its whole function, if that is larger.
    pub(super) extent: f64,
    /// It counts only if no narrower cause does.
    pub(super) is_fallback: bool,
    /// The standard deviations of sampling that it needs.
    pub(super) min_score: f64,
    /// The shares of its stacks among those and the unchanged ones.
    pub(super) shares: Sides<Share>,
    /// The relative variance that is known so far.
    pub(super) variance: f64,
}

impl Hypothesis {
    /// Returns whether its change exceeds the noise that is known so far.
    pub(super) fn stands(&self) -> bool {
        let assumed = if self.suspect.change < SMALL_CHANGE { MIN_DEVIATION_IF_SMALL } else { MIN_DEVIATION };
        let variance = (self.variance + assumed.powi(2)) * (CERTAIN_SCORE / self.min_score).powi(2);
        self.shares.before.score(self.shares.after, variance) >= self.min_score
    }
}
