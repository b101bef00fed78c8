//! Measures a growth that is *spread*: many functions have grown against the others, and each can be too uncertain for a
//! cause.
//!
//! More load and a slower machine raise all functions alike, so neither explains it. Another mix of requests can. So it
//! becomes a finding only if a [canary](crate::canary) or [counts of requests](crate::unexplained) confirm its cost.
//!
//! The self value of the median function shows the load and the machine. The growth of the program beyond that is spread.
//!
//! | the cost of an instance | spread growth |
//! |---|---|
//! | all functions gain 15 % | none |
//! | a third of them gain 45 % | 15 % |
//! | a third gain 45 %, and a third lose as much | none |

use flamestore_compare::Sides;
use flamestore_report::regressions::ALL_FUNCTIONS;

use super::instances::weighted_median_ratio;
use super::proposal::Proposal;
use super::scatter::common_shares;
use super::{CLEARLY_MORE, MIN_DEVIATION};
use crate::cause_site::Site;
use crate::function_shares::{FunctionShares, Key, Portion};
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, MIN_DIFFERENCES, Share};
use crate::suspect::Suspect;

impl Proposal<'_> {
    /// Returns the functions that a deploy has made slower as one suspect, if all of these hold:
    ///
    /// - The program has grown by [`CLEARLY_MORE`] against its median function. The runtime and a profiler do not count, because
    ///   they need more on a busy machine and in a young process.
    /// - That exceeds sampling, and the variation of the slower functions over time.
    /// - The other functions scatter by less than the growth. Otherwise their median is uncertain.
    pub(super) fn spread_growth(&self) -> Option<Suspect> {
        if !self.contrast.is_of_deploy() {
            return None;
        }
        let program = Sides::from_fn(|side| self.program_without(side, &[]));
        let pairs = common_shares(&program.before, &program.after, Key::is_self_value);
        if pairs.len() < MIN_DIFFERENCES {
            return None;
        }
        let growth = 1.0 / weighted_median_ratio(pairs)? - 1.0;
        let change = growth * program.before.total / self.contrast.totals().before;
        if change < CLEARLY_MORE {
            return None;
        }
        let keys = risen_self_values(&program);
        let shares = self.contrast.shares_of(&keys);
        let grown = Share { value: (shares.before.value + change) / (1.0 + change), ..shares.after };
        let variance = self.variance_over_time(Portion::from(&keys)) + MIN_DEVIATION.powi(2);
        let is_certain = shares.after.value > shares.before.value
            && shares.before.score(grown, variance) >= CERTAIN_SCORE
            && self.scatter_beside(&keys).sqrt() < growth;
        is_certain.then(|| Suspect {
            function: ALL_FUNCTIONS.into(),
            keys,
            beside: Vec::new(),
            levels: shares.map(|share| share.value),
            change,
            part: change / (1.0 + change),
            site: Site::default(),
            has_runtime_stacks: false,
            caller_change: 0.0,
            shares: shares.map(|share| share.estimate(0.0)),
            is_certain,
            affected: 1.0,
            instance_variance: 0.0,
        })
    }
}

/// Self values do not overlap, so their shares add up.
fn risen_self_values(sides: &Sides<FunctionShares>) -> Vec<Key> {
    let keys = sides.after.iter().map(|(key, _)| key).filter(|key| key.is_self_value());
    keys.filter(|key| sides.before.share(&[*key]).score(sides.after.share(&[*key]), 0.0) >= LIKELY_SCORE).collect()
}
