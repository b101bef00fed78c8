//! Measures a growth that is *spread*: many functions have grown against the others, and each can be too uncertain for a
//! cause.
//!
//! More load raises all functions alike, so it explains none. One node can slow down only some functions, as a neighbour that takes
//! the cache does, so several instances must have it. Another mix of requests can explain it too. So it becomes a finding only if a
//! [canary](crate::canary) or [counts of requests](crate::unexplained) confirm its cost.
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

use super::hypothesis::Hypothesis;
use super::proposal::Proposal;
use super::scatter::median_ratio;
use super::{CLEARLY_MORE, Contrast, instances};
use crate::cause_site::Site;
use crate::function_shares::{FunctionKey, FunctionShares, Portion};
use crate::grid::Grid;
use crate::history::History;
use crate::reader::Reader;
use crate::statistics::{CERTAIN_SCORE, LIKELY_SCORE, Share};
use crate::suspect::Suspect;

impl Proposal<'_> {
    /// Returns the functions that a deploy has made slower as one hypothesis, if all of these hold:
    ///
    /// - The program has grown by [`CLEARLY_MORE`] against its median function. The runtime and a profiler do not count, because
    ///   they need more on a busy machine and in a young process.
    /// - That exceeds sampling, and the variation of the slower functions over time.
    /// - The other functions scatter by less than the growth. Otherwise their median is uncertain.
    pub(super) fn spread_growth(&self) -> Option<Hypothesis> {
        if !self.contrast.is_of_deploy() {
            return None;
        }
        let program = Sides::from_fn(|side| self.program_without(side, &[]));
        let growth = 1.0 / median_ratio(&program.before, &program.after)? - 1.0;
        let change = growth * program.before.total / self.contrast.totals().before;
        if change < CLEARLY_MORE {
            return None;
        }
        let keys = risen_self_values(&program);
        let shares = self.contrast.shares_of(&keys);
        let grown = Share { value: (shares.before.value + change) / (1.0 + change), ..shares.after };
        let is_spread = shares.after.value > shares.before.value && self.scatter_beside(&keys).sqrt() < growth;
        let suspect = Suspect {
            function: ALL_FUNCTIONS.into(),
            keys: keys.clone(),
            beside: Vec::new(),
            levels: shares.map(|share| share.value),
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
        let hypothesis = Hypothesis {
            names: Sides::from_fn(|_| suspect.function.clone()),
            suspect,
            variance: self.variance_over_time(Portion::from(&keys)),
            function_keys: keys,
            replaced: 0.0,
            function_change: change,
            is_fallback: false,
            min_score: CERTAIN_SCORE,
            shares: Sides { before: shares.before, after: grown },
        };
        (is_spread && hypothesis.is_significant()).then_some(hypothesis)
    }
}

/// Returns a spread growth that exceeds the variation between instances, and that several of them have.
pub(super) async fn confirm<H: History>(
    reader: &mut Reader<'_, H>,
    grid: &Grid,
    contrast: &Contrast,
    spread: Option<Hypothesis>,
) -> Result<Option<Suspect>, H::Error> {
    let confirmed = instances::confirm(reader, grid, contrast, Vec::from_iter(spread)).await?.pop();
    Ok(confirmed.filter(|suspect| (suspect.affected * contrast.windows.after.load.instances()).round() > 1.0))
}

/// Self values do not overlap, so their shares add up.
fn risen_self_values(sides: &Sides<FunctionShares>) -> Vec<FunctionKey> {
    let keys = sides.after.iter().map(|(key, _)| key).filter(|key| key.is_self_value());
    keys.filter(|key| sides.before.share(&[*key]).score(sides.after.share(&[*key]), 0.0) >= LIKELY_SCORE).collect()
}
