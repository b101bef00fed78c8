//! The strategy for two runs whose totals are those of alternating, timed runs, as in `flamectl bench`.
//!
//! The speed of the machine has cancelled in such totals, so a change that all functions share is one of the code too. The
//! stacks that the usual search has left are compared with a constant, and the root of those that have changed is the cause:
//!
//! ```text
//!                        before  after
//!   main;hash;expand        300    450    no share has changed much, but `hash` has all of the measured growth
//!   main;hash;encipher      600    900
//!   main;load               100    100
//! ```

use flamestore_model::frame::synthetic::{NOT_SAMPLED, START_UP};

use super::candidate::Candidate;
use super::changed_run::NOISE_FACTOR;
use super::round::Round;
use super::search::Search;
use crate::locator::MOST_OF_CHANGE;

/// Each round names one root, such as that of the program and then that of the compiler's threads.
const MAX_ROUNDS: usize = 3;

pub(super) struct MeasuredRun<'s, 'a> {
    search: &'s mut Search<'a>,
}

impl<'s, 'a> MeasuredRun<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        MeasuredRun { search }
    }

    pub(super) fn run(self) {
        // The review then also tests the earlier attributions against the constant, and finds no change of the machine.
        self.search.add_to_root(self.search.constant());
        for _ in 0..MAX_ROUNDS {
            if self.search.unexplained_part() <= 1.0 - MOST_OF_CHANGE {
                return;
            }
            let round = Round::with_noise_factor(self.search, NOISE_FACTOR);
            let Some(best) = self.best_of(&round) else { return };
            let own_function = round.own_function_of(best, &self.search.input.members(best.key));
            let choice = round.choose(own_function.unwrap_or(best));
            self.search.explain(choice);
        }
    }

    /// Returns the best function that has changed in the direction of the total. The change itself is proven, so only the noise
    /// of sampling counts.
    fn best_of(&self, round: &Round<'_>) -> Option<Candidate> {
        let input = self.search.input;
        let has_grown = input.change_against_constant(input.whole()) > 0.0;
        let dispersion = NOISE_FACTOR * input.noise.sample_weight;
        let mut candidates = Vec::new();
        for candidate in &round.candidates {
            let key = input.key(candidate.key);
            let has_stacks = ![NOT_SAMPLED, START_UP].contains(&&*input.names[key.function()]);
            if key.is_total() && has_stacks && candidate.has_grown() == has_grown {
                candidates.push(Candidate { dispersion, ..*candidate });
            }
        }
        round.best_of(&candidates)
    }
}
