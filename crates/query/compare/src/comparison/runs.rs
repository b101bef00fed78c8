//! Tells two runs that end from two recordings of a service that have different lengths.
//!
//! The functions without a change decide. In a slower run, they have kept their amount, and the run takes longer. In a slower
//! service, they have kept their rate, and the service needs more in each second.

use super::Comparison;
use crate::causes::{self, STEADIER, STEADY_COST};
use crate::ids::FunctionId;
use crate::noise::Noise;
use crate::setting::Runs;
use crate::stacks::Stacks;
use crate::sums::log_distance;

impl Comparison {
    pub(super) fn are_runs(&mut self, runs: Runs, stacks: &Stacks, noise: &Noise) -> bool {
        match runs {
            Runs::No => false,
            Runs::Perhaps => !self.is_changed_service(stacks, noise) && self.has_rest_kept_its_amount(stacks, noise),
            Runs::Likely => !self.is_changed_service(stacks, noise),
            Runs::Yes | Runs::Measured => true,
        }
    }

    /// Returns whether the rate of the whole has changed, while the stacks without a cause have kept theirs.
    fn is_changed_service(&mut self, stacks: &Stacks, noise: &Noise) -> bool {
        let lengths = self.profiled.ratio();
        log_distance(self.total(FunctionId::ROOT).ratio(), lengths) > steady_cost(noise)
            && log_distance(self.scale_of_rest(stacks, noise, lengths), lengths) <= steady_cost(noise)
    }

    /// Returns whether the stacks without a cause have changed their rate, and far more than their amount.
    fn has_rest_kept_its_amount(&mut self, stacks: &Stacks, noise: &Noise) -> bool {
        let scale = self.scale_of_rest(stacks, noise, 1.0);
        log_distance(scale, self.profiled.ratio()) > steady_cost(noise).max(STEADIER * scale.ln().abs())
    }

    /// Runs a search that expects a scale, and returns the ratio between the sides in the stacks that it does not explain.
    fn scale_of_rest(&mut self, stacks: &Stacks, noise: &Noise, expected_scale: f64) -> f64 {
        causes::find(stacks, &self.names, &mut self.keys, noise, expected_scale, Runs::No).scale
    }
}

fn steady_cost(noise: &Noise) -> f64 {
    noise.of_cost.max(STEADY_COST)
}
