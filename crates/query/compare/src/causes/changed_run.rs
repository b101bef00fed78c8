//! The strategy for two runs whose totals clearly differ, although the usual search has found no cause for that.
//!
//! Two runs do the same work, or their counts give the ratio of their work. So a total that differs by more than the speed
//! of a machine proves a change, and only its function is unknown. While most of that change has no cause, two steps follow:
//!
//! 1. One more round runs with half of the noise, because a short run has too few samples to prove the change of a share.
//! 2. The [dominant](super::dominant) functions are compared with a constant, because the share of a function that is nearly
//!    the whole run cannot change.
//!
//! ```text
//!   step   function   before   after   all others
//!   1      slow           30      75   140 become 182     18 % became 29 %: too little for the usual threshold
//!   2      pack          113     354     8 become 11      93 % became 97 %, but `pack` has nearly all of the growth
//! ```

use flamestore_report::runs::MAX_MACHINE_CHANGE;

use super::dominant::Dominant;
use super::round::Round;
use super::search::Search;

/// The factor on the noise of each key in step 1. With it, `slow` in the example above is a cause.
pub(super) const NOISE_FACTOR: f64 = 0.5;

pub(super) struct ChangedRun<'s, 'a> {
    search: &'s mut Search<'a>,
}

impl<'s, 'a> ChangedRun<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        ChangedRun { search }
    }

    pub(super) fn run(mut self) {
        if !self.applies() {
            return;
        }
        if self.is_mostly_unexplained() {
            self.run_round_with_less_noise();
        }
        if self.is_mostly_unexplained() {
            Dominant::new(self.search).explain_dominant_functions();
        }
    }

    /// Returns whether the sides are runs whose totals differ by more than a machine causes. Levels and waiting are left out,
    /// because the search has begun with their dominant functions.
    fn applies(&self) -> bool {
        let input = self.search.input;
        let has_changed = input.cost_change(input.whole()) >= MAX_MACHINE_CHANGE.ln_1p();
        input.is_of_runs && !input.noise.compares_amounts && has_changed
    }

    /// Returns whether the stacks without a cause have more than half of the change of the total.
    fn is_mostly_unexplained(&self) -> bool {
        self.search.unexplained_part() > 0.5
    }

    /// Explains the best candidate, if there is one. Unlike a usual round, this one never takes a change of all requests for
    /// load, because the work of the runs is known.
    fn run_round_with_less_noise(&mut self) {
        let round = Round::with_noise_factor(self.search, NOISE_FACTOR);
        let Some(best) = round.best() else { return };
        let own_function = round.own_function_of(best, &self.search.input.members(best.key));
        let choice = round.choose(own_function.unwrap_or(best));
        self.search.explain(choice);
    }
}
