//! The strategy for two runs whose totals clearly differ, if the usual search has not explained that.
//!
//! The runs did the same work, or the work that their counts give. So the totals already prove a change, and the search only
//! has to name its place. It tries one more round with less noise, and then the [dominant](super::dominant) functions.

use flamestore_report::runs::MAX_MACHINE_CHANGE;

use super::dominant::Dominant;
use super::round::Round;
use super::search::Search;

/// The factor on the noise of a function, if the totals show that something has changed. With 170 samples that become 257,
/// a function that goes from 30 to 75 is the likely cause, although its share alone would not prove a change.
const TOLERANCE_OF_KNOWN_CHANGE: f64 = 0.5;

pub(super) struct ChangedRun<'s, 'a> {
    search: &'s mut Search<'a>,
}

impl<'s, 'a> ChangedRun<'s, 'a> {
    pub(super) fn new(search: &'s mut Search<'a>) -> Self {
        ChangedRun { search }
    }

    pub(super) fn run(mut self) {
        let input = self.search.input;
        if !input.is_of_runs || input.noise.compares_amounts {
            return;
        }
        if self.lacks_cause() {
            self.explain_likely_cause();
        }
        // The share of a function that is nearly the whole run cannot change.
        if self.lacks_cause() {
            Dominant::new(self.search).explain_dominant_functions();
        }
    }

    /// Returns whether the totals differ by more than a machine causes, and the remaining stacks have most of that.
    fn lacks_cause(&self) -> bool {
        let input = self.search.input;
        let unexplained = input.change_against_constant(self.search.all_remaining());
        input.cost_change(input.whole()) >= MAX_MACHINE_CHANGE.ln_1p()
            && unexplained / input.change_against_constant(input.whole()) > 0.5
    }

    /// Runs have no load, so in this round all requests together can be the cause too.
    fn explain_likely_cause(&mut self) {
        let round = Round::with_noise_factor(self.search, TOLERANCE_OF_KNOWN_CHANGE);
        let Some(best) = round.best() else { return };
        let own = round.own_function_of(best, &self.search.input.members(best.key));
        let choice = round.choose(own.unwrap_or(best));
        self.search.explain(choice);
    }
}
